//! A backup's copy of the grid's [`Safeguards`], and the check of its keys against them.

use std::fs;
use std::path::Path;

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use cli_shared::api::Api;
use cli_shared::failure::Failure;
use grid::Safeguards;
use serde::Deserialize;

use super::manifest::Manifest;
use super::restore_keys::{self, FILES, RestoreKey, TICKET_KEY};
use crate::commands::server::shared_keys::{KeyFit, fit};

pub(super) const FILE: &str = "safeguards.bin";

/// `None` from a build that cannot send them.
pub(super) async fn fetch(api: &Api) -> anyhow::Result<Option<Safeguards>> {
    #[derive(Deserialize)]
    struct Reply {
        safeguards: String,
    }
    match api.get::<Reply>("/admin/v1/safeguards").await {
        Ok(reply) => Ok(Some(Safeguards::decode(
            &STANDARD.decode(reply.safeguards)?,
        )?)),
        Err(error) => match error.downcast_ref() {
            Some(Failure::Refused { code, .. }) if code == "not_found" => Ok(None),
            _ => Err(error),
        },
    }
}

/// Returns the file's content, whose checksum the manifest gets.
pub(super) fn encode(safeguards: &Safeguards, manifest: &mut Manifest) -> anyhow::Result<Vec<u8>> {
    let bytes = safeguards.encode()?;
    manifest.safeguards = Some(blake3::hash(&bytes).to_hex().to_string());
    Ok(bytes)
}

/// `None` for a backup of an earlier release.
pub(super) fn read(directory: &Path, manifest: &Manifest) -> Result<Option<Safeguards>, Failure> {
    let Some(checksum) = &manifest.safeguards else {
        return Ok(None);
    };
    let reading = || {
        let bytes = fs::read(directory.join(FILE)).context("cannot be read")?;
        anyhow::ensure!(
            blake3::hash(&bytes).to_hex().as_str() == checksum,
            "has another checksum"
        );
        Safeguards::decode(&bytes).context("cannot be decoded")
    };
    let damaged = |error| {
        Failure::BadInput(format!(
            "the backup in {} is damaged: {FILE} {error:#}",
            directory.display()
        ))
    };
    reading().map(Some).map_err(damaged)
}

pub(super) fn content<'a>(keys: &'a [RestoreKey], name: &str) -> Option<&'a [u8]> {
    keys.iter()
        .find(|(other, _)| *other == name)
        .map(|(_, text)| text.as_slice())
}

/// Drops outdated keys and those of another grid, which would seem to make a backup complete.
pub(super) fn keep_own_keys(keys: &mut Vec<RestoreKey>, safeguards: &Safeguards) {
    keys.retain(|(name, text)| {
        fit(safeguards, name, Some(text)).is_none_or(|fit| fit == KeyFit::Fits)
    });
}

/// The keys that the grid used, and the backup lacks.
pub(super) fn missing_keys(keys: &[RestoreKey], safeguards: &Safeguards) -> Vec<&'static str> {
    // Every grid has a ticket key. A backup without it was made away from all the keys.
    let has_none = content(keys, TICKET_KEY).is_none();
    let is_missing = |name: &&str| {
        content(keys, name).is_none() && (has_none || fit(safeguards, name, None).is_some())
    };
    FILES.into_iter().filter(is_missing).collect()
}

pub(crate) fn read_missing_keys(
    directory: &Path,
    manifest: &Manifest,
) -> Result<Vec<&'static str>, Failure> {
    let safeguards = read(directory, manifest)?.unwrap_or_default();
    Ok(missing_keys(
        &restore_keys::read_all(directory)?,
        &safeguards,
    ))
}

/// Warns on standard error, so that a script's log has it too.
pub(crate) fn warn_of_missing_keys(missing: &[&str], remedy: &str) {
    let effect = |name: &&str| match *name {
        TICKET_KEY => "sold tickets are rejected at the doors",
        "identity.key" => "users must log in again",
        _ => "the audit trail continues under another key",
    };
    if !missing.is_empty() {
        let effects: Vec<&str> = missing.iter().map(effect).collect();
        eprintln!(
            "warning: the backup lacks the grid's {}. In a grid without these keys, {}. {remedy}",
            missing.join(", "),
            effects.join("; ")
        );
    }
}
