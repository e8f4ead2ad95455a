//! Libraries that are preloaded into a node to override functions of the C library. They are built with the machine's C compiler.
//! Without one, their tests are reported as skipped.

use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) const VARIABLE: &str = "LD_PRELOAD";

/// Builds a library. Returns `None` without a C compiler.
pub(crate) fn build(directory: &Path, name: &str, source_text: &str) -> Option<PathBuf> {
    let source = directory.join(name).with_extension("c");
    let library = source.with_extension("so");
    std::fs::write(&source, source_text).expect("written");
    let built = Command::new("cc")
        .args(["-shared", "-fPIC", "-O1", "-o"])
        .args([&library, &source])
        .arg("-ldl")
        .status();
    built
        .is_ok_and(|status| status.success())
        .then_some(library)
}
