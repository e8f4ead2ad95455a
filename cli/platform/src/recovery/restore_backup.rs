//! `grid restore --backup`: combines a backup of the grid with a database that is older or newer.
//!
//! Both hold a prefix of each partition's log, and each partition is restored from the longer one:
//!
//! ```text
//!   the backup is ahead                      its snapshot; the new grid's pump records a gap and refills the tables
//!   the database is ahead                    the log archive, as without a backup
//!   …and its archive is off or incomplete    the snapshot; the later changes are left out of the tables
//! ```
//!
//! The backup is a consistent cut, so the greatest consistent cut never ends before it.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;

use cli_shared::failure::Failure;
use cli_shared::output::Output;
use data_pump::archive::{
    ArchiveError, ArchiveExtent, ArchiveReader, PartitionExtent, PartitionReadiness,
};
use data_pump::pump::PumpOperator;
use grid_core::PartitionId;
use serde::Serialize;

use crate::application::Build;
use crate::common::to_failure::ToFailure;
use crate::recovery::backup;
use crate::recovery::manifest::Manifest;
use crate::recovery::restore_partitions::{BackupState, LeftOutEntries, Restorer};
use crate::recovery::safeguards::Inheritance;

/// A verified backup, and the partitions that are restored from it.
pub(super) struct BackupSource {
    directory: PathBuf,
    manifest: Manifest,
    pub(super) states: BTreeMap<PartitionId, BackupState>,
    /// The database's own positions, at which it is taken over.
    pub(super) checkpoints: BTreeMap<PartitionId, u64>,
}

/// Entries whose effects are restored, and whose change events are lost.
#[derive(Debug, Serialize)]
struct Gap {
    partition: u32,
    first_index: u64,
    last_index: u64,
}

/// The backup's part in a restore.
#[derive(Debug, Serialize)]
pub(crate) struct BackupReport {
    created_at: String,
    /// The partitions that are restored from the backup.
    partitions: Vec<u32>,
    gaps: Vec<Gap>,
    /// The partitions whose later changes are left out, because the log archive lacks their entries.
    rolled_back: Vec<u32>,
    dropped_never_lead: Vec<u64>,
}

impl BackupSource {
    pub(super) async fn open(
        build: Build,
        directory: PathBuf,
        output: Output,
    ) -> anyhow::Result<Self> {
        let path = directory.clone();
        let manifest =
            tokio::task::spawn_blocking(move || backup::verify(build, &path, output)).await??;
        if manifest.salvage.is_some() {
            let text = "a salvaged backup may have entries that the grid never committed, so it cannot continue the database; \
                        leave out --backup, or use `grid backup restore` and a new database";
            return Err(Failure::Usage(text.to_owned()).into());
        }
        Ok(Self {
            directory,
            manifest,
            states: BTreeMap::new(),
            checkpoints: BTreeMap::new(),
        })
    }

    /// The directory with the old grid's keys, if the backup has them.
    pub(super) fn key_directory(&self) -> Option<PathBuf> {
        self.manifest.ticket_key.then(|| self.directory.clone())
    }

    pub(super) fn inheritance(&self) -> Result<Inheritance, Failure> {
        Inheritance::of_backup(&self.directory, &self.manifest)
    }

    /// Whether changes that the database has are left out.
    pub(super) fn rolls_back(&self) -> bool {
        self.states.values().any(|state| state.left_out.is_some())
    }

    pub(super) fn created_at(&self) -> Option<jiff::Timestamp> {
        self.manifest.created_at.parse().ok()
    }

    /// Chooses each partition's source, and returns how far the two sources reach together.
    pub(super) async fn combine(
        &mut self,
        reader: &mut ArchiveReader,
    ) -> Result<ArchiveExtent, Failure> {
        let (grid_id, partitions) = (self.manifest.grid_id, self.manifest.partitions);
        let mut extent = reader
            .extent_or(Some(partitions))
            .await
            .map_err(database_failure)?;
        if (extent.grid_id, extent.partitions) != (grid_id, partitions) {
            let text = format!(
                "the backup is of grid {grid_id} ({partitions} partitions), and the database belongs to grid {} ({} partitions). \
                 If an earlier attempt has taken the database over, restore it from its own backup again; otherwise choose a \
                 backup of its grid, or leave out --backup",
                extent.grid_id, extent.partitions
            );
            return Err(Failure::refused("different_grids", text));
        }
        let found = extent.by_partition.iter().map(|found| found.partition.0);
        if !found.eq(0..partitions) {
            return Err(database_failure(ArchiveError::NoArchive));
        }
        let created_at = self.manifest.created_at.parse::<jiff::Timestamp>();
        let created_at = created_at.map_err(|error| {
            Failure::BadInput(format!("the backup has a damaged manifest: {error}"))
        })?;
        for (found, file) in extent.by_partition.iter_mut().zip(&self.manifest.files) {
            self.checkpoints
                .insert(found.partition, found.applied_index);
            let left_out = (found.applied_index > file.index).then(|| LeftOutEntries {
                first_index: file.index + 1,
                last_index: found.applied_index,
                last_at: jiff::Timestamp::from_millisecond(found.updated_at_ms)
                    .unwrap_or(created_at),
            });
            if overlay(found, file.index, created_at.as_millisecond()) {
                let path = self.directory.join(&file.file);
                self.states.insert(
                    found.partition,
                    BackupState {
                        path,
                        grid_id,
                        left_out,
                    },
                );
            }
        }
        Ok(extent)
    }

    /// Requests the refills. This precedes the takeover, so that no crash leaves the new grid
    /// with outdated tables and no request.
    pub(super) async fn prepare_takeover(
        &self,
        restorer: &Restorer,
        takes_database: bool,
        dropped_never_lead: Vec<u64>,
    ) -> anyhow::Result<BackupReport> {
        let positions = self.manifest.files.iter().zip(self.checkpoints.values());
        let gaps: Vec<Gap> = positions
            .filter(|(file, checkpoint)| file.index > **checkpoint)
            .map(|(file, checkpoint)| Gap {
                partition: file.partition,
                first_index: checkpoint + 1,
                last_index: file.index,
            })
            .collect();
        if takes_database {
            let behind: Vec<u32> = gaps.iter().map(|gap| gap.partition).collect();
            let mut operator = PumpOperator::connect(&restorer.database_url)
                .await
                .map_err(ToFailure::failure)?;
            operator.refill(&behind).await.map_err(ToFailure::failure)?;
            operator.close().await;
        }
        let rolled_back = self
            .states
            .iter()
            .filter(|(_, state)| state.left_out.is_some());
        Ok(BackupReport {
            created_at: self.manifest.created_at.clone(),
            partitions: self.states.keys().map(|partition| partition.0).collect(),
            gaps,
            rolled_back: rolled_back.map(|(partition, _)| partition.0).collect(),
            dropped_never_lead,
        })
    }
}

/// With a backup the archive is optional, so its lack means that the database was not restored.
pub(super) fn database_failure(error: ArchiveError) -> Failure {
    let text = "the database lacks the grid's tables or checkpoints: restore all of it from its own backup first. If there is none, \
                use `grid backup restore` and a new database";
    match error {
        ArchiveError::NoArchive => Failure::Database(text.to_owned()),
        error => error.failure(),
    }
}

/// Ends a partition's extent at the backup's snapshot, unless the archive reaches further. Returns whether the snapshot is used.
fn overlay(found: &mut PartitionExtent, index: u64, created_at_ms: i64) -> bool {
    if found.applied_index > index && found.readiness() != PartitionReadiness::Broken {
        return false;
    }
    found.is_drained &= found.applied_index == index;
    found.applied_index = index;
    found.newest_base_index = Some(index);
    found.updated_at_ms = created_at_ms;
    true
}

impl BackupReport {
    pub(crate) fn text(&self) -> String {
        let mut text = format!(
            "{} partitions come from the backup of {}, and any others from the database\n",
            self.partitions.len(),
            self.created_at
        );
        for Gap {
            partition,
            first_index,
            last_index,
        } in &self.gaps
        {
            let _ = writeln!(
                text,
                "partition {partition}: the database lacks entries {first_index} to {last_index}"
            );
        }
        if !self.gaps.is_empty() {
            text.push_str(
                "Their effects are restored, and the grid refills the tables when it starts. Their history is lost, as are the \
                 pictures that were uploaded in that time\n",
            );
        }
        for partition in &self.rolled_back {
            let _ = writeln!(
                text,
                "partition {partition} goes back to the backup: the database is newer, but its log archive is off or incomplete"
            );
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_comes_from_the_source_that_reaches_further() {
        let behind = |known_entries| PartitionReadiness::Behind { known_entries };
        for (archived, backup_index, expected) in [
            (Some(30), 20, (false, 30, PartitionReadiness::Complete)),
            (Some(30), 30, (true, 30, PartitionReadiness::Complete)),
            // The grid ran again after the clean shutdown that the database remembers.
            (Some(30), 40, (true, 40, behind(0))),
            (None, 20, (true, 20, behind(10))),
        ] {
            let mut found = PartitionExtent {
                partition: PartitionId(0),
                applied_index: 30,
                first_index: archived.and(Some(0)),
                last_index: archived,
                known_index: 30,
                is_drained: true,
                is_paused: false,
                updated_at_ms: 0,
                bases: 0,
                newest_base_index: None,
                earliest_ms: None,
                block_bytes: 0,
            };
            let is_used = overlay(&mut found, backup_index, 0);
            assert_eq!((is_used, found.applied_index, found.readiness()), expected);
        }
    }
}
