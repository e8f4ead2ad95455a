//! Turns an uploaded file into a [`Release`]. A gateway does this once, before the log sees the module.

mod initial_state;
mod meter;
pub(crate) mod rewrite;
mod writes;

use std::collections::BTreeMap;
use std::sync::Arc;

use sha2::{Digest as _, Sha256};

use crate::limits::{FILE_BYTES_MAX, MODULE_BYTES_MAX};
use crate::manifest::Manifest;
use crate::release::Release;
use crate::runtime::Program;

/// Validates a module, adds the metering code, and runs its `spacegrid_init` and `spacegrid_describe`.
/// The release has no URLs for webhooks and services yet.
///
/// # Errors
/// A message for the unit's author.
pub fn prepare(file: &[u8]) -> Result<(Release, Manifest), String> {
    if file.len() > FILE_BYTES_MAX {
        return Err(format!(
            "the file is larger than {} MiB: build it with --release",
            FILE_BYTES_MAX >> 20
        ));
    }
    let rewritten = rewrite::rewrite(file)?;
    let mut module = rewritten.module;
    if module.len() > MODULE_BYTES_MAX {
        return Err(format!(
            "the module has {} KiB of code and data, and the limit is {} KiB: build it with --release, or use fewer libraries",
            module.len() >> 10,
            MODULE_BYTES_MAX >> 10
        ));
    }
    if rewritten.has_initialiser {
        module = initial_state::embed(&module, &Program::initialise(&module)?)?;
        if module.len() > MODULE_BYTES_MAX {
            return Err(format!(
                "the module has {} KiB with the data that its initialiser builds, and the limit is {} KiB: build less there",
                module.len() >> 10,
                MODULE_BYTES_MAX >> 10
            ));
        }
    }
    let program = Arc::new(Program::new(module));
    let json = program.describe()?;
    let manifest = Manifest::parse(&json)?;
    if manifest.space.is_some() {
        return Err("the manifest is invalid: missing field `entities`".to_owned());
    }
    if manifest.version != rewritten.interface {
        return Err(format!(
            "the module imports version {0} of the module interface, so its manifest needs \"interface\": {0}",
            rewritten.interface
        ));
    }
    let release = Release {
        program,
        digest: hex::encode(Sha256::digest(file)),
        manifest: json,
        interface: manifest.interface(),
        webhooks: BTreeMap::new(),
        services: BTreeMap::new(),
        space: None,
    };
    Ok((release, manifest))
}
