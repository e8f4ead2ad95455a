//! The `manifest.json` of a backup.

use std::fs;
use std::path::Path;

use cli_shared::failure::Failure;
use grid::elastic::Policy;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::salvage::losses::Losses;

/// The newest format that this build reads.
const FORMAT: u32 = 1;
pub(super) const MANIFEST: &str = "manifest.json";

/// The content of `manifest.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    format: u32,
    /// The grid that was backed up.
    pub(crate) grid_id: Uuid,
    pub(crate) partitions: u32,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) no_apps: bool,
    pub(crate) created_at: String,
    /// The version of the build that made the backup.
    pub(crate) version: String,
    /// The highest that this build supports. Absent before 1.0.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) feature_level: Option<u16>,
    /// One file per partition.
    pub(crate) files: Vec<BackupFile>,
    /// Whether the backup includes `ticket.key`.
    pub(crate) ticket_key: bool,
    /// The checksum of `safeguards.bin`. Absent up to 1.0.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) safeguards: Option<String>,
    /// Leader preferences, dedicated sales and scaling settings. Absent in older backups, and if the grid had none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) policy: Option<Policy>,
    /// The possible data loss, if the backup was salvaged from surviving nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) salvage: Option<Losses>,
}

impl Manifest {
    /// The manifest of a backup that has the ticket key, and is not salvaged.
    /// A restore reports changes after `began` as lost, so it must not be the end of a long copy.
    pub(super) fn new(
        grid_id: Uuid,
        began: jiff::Timestamp,
        has_apps: bool,
        files: Vec<BackupFile>,
        policy: Option<Policy>,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            format: FORMAT,
            grid_id,
            partitions: u32::try_from(files.len())?,
            no_apps: !has_apps,
            created_at: began.to_string(),
            version: grid::program_version().to_owned(),
            feature_level: Some(processing_unit::LEVEL_NEWEST),
            files,
            ticket_key: true,
            safeguards: None,
            policy: policy.map(portable),
            salvage: None,
        })
    }
}

/// One partition's file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BackupFile {
    pub(crate) partition: u32,
    /// The file name within the backup directory.
    pub(crate) file: String,
    /// The last log index that the snapshot includes.
    pub(crate) index: u64,
    pub(crate) bytes: u64,
    /// The file's checksum, in hexadecimal.
    pub(crate) blake3: String,
    /// The running state hash at its index.
    pub(crate) state_hash: String,
}

/// The parts of a policy that apply to another grid. The rest describes the old nodes, their load and their logs.
pub(super) fn portable(mut policy: Policy) -> Policy {
    for reservation in &mut policy.reservations {
        reservation.pin = None;
    }
    Policy {
        serial: policy.serial,
        leaders: policy.leaders,
        reservations: policy.reservations,
        scaling: policy.scaling,
        ..Policy::default()
    }
}

pub(super) fn unusable(directory: &Path, why: &str) -> anyhow::Error {
    Failure::BadInput(format!("the backup in {} {why}", directory.display())).into()
}

pub(super) fn read_manifest(directory: &Path) -> anyhow::Result<Manifest> {
    let text = fs::read(directory.join(MANIFEST)).map_err(|error| {
        unusable(
            directory,
            &format!("has no readable manifest, so it is incomplete: {error}"),
        )
    })?;
    let damaged = |error| unusable(directory, &format!("has a damaged manifest: {error}"));
    #[derive(Deserialize)]
    struct Format {
        format: u32,
    }
    let Format { format } = serde_json::from_slice(&text).map_err(damaged)?;
    if format > FORMAT {
        let why =
            format!("has format {format}, this build reads up to {FORMAT}; use a newer build");
        return Err(unusable(directory, &why));
    }
    let manifest: Manifest = serde_json::from_slice(&text).map_err(damaged)?;
    let is_complete = manifest
        .files
        .iter()
        .map(|file| file.partition)
        .eq(0..manifest.partitions);
    if let Some(problem) = manifest
        .policy
        .as_ref()
        .and_then(|policy| policy.scaling.mistake())
    {
        return Err(unusable(
            directory,
            &format!("has a damaged manifest: {problem}"),
        ));
    }
    if !is_complete {
        return Err(unusable(directory, "does not have one file per partition"));
    }
    Ok(manifest)
}
