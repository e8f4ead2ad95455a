//! The checks before a restore from the database: how far the archive reaches, what is lost, and whether the old grid has stopped.

use std::time::Duration;

use cli_shared::failure::Failure;
use data_pump::archive::{
    ArchiveError, ArchiveExtent, ArchiveKey, ArchiveReader, ArchivedSafeguards, PartitionExtent,
    PartitionReadiness, Target,
};
use grid_core::PartitionId;

use crate::application::Build;
use crate::common::to_failure::ToFailure;
use crate::recovery::new_grid::timestamp;
use crate::recovery::restore_args::{Purpose, RestoreArgs};
use crate::recovery::restore_backup::{BackupSource, database_failure};
use crate::recovery::restore_partitions::BackupState;

/// How long a grid without a clean shutdown must stay away from its database. By default, a running pump retries twice as often.
const RECONNECT_WAIT: Duration = Duration::from_secs(10);

/// The data that may be missing from the database, according to its own records.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct MissingData {
    /// The number of partitions that were not shut down cleanly.
    partitions: usize,
    /// The number of entries that the pump knew of but had not written.
    pub(super) known_entries: u64,
    /// The number of partitions whose pump was paused.
    paused: usize,
    /// The earliest last-write time among the affected partitions.
    written_at_ms: Option<i64>,
}

impl ToFailure for ArchiveError {
    fn failure(self) -> Failure {
        let hint = match &self {
            ArchiveError::GridRunning(_) => {
                return Failure::refused("grid_running", self.to_string());
            }
            ArchiveError::NoArchive => {
                "; a grid of this build writes one, unless pump.archive is off"
            }
            _ => "",
        };
        Failure::Database(format!("{self}{hint}"))
    }
}

/// Builds an error that explains which key is missing and where to find it.
fn no_key(error: &ArchiveError, named: &[ArchiveKey]) -> Failure {
    let named = match named {
        [] => "No ticket.key was named".to_owned(),
        named => {
            let ids: Vec<String> = named.iter().map(|key| key.id().to_string()).collect();
            format!("The ticket.key that was named gives {}", ids.join(" and "))
        }
    };
    Failure::Refused {
        code: "missing_key".to_owned(),
        message: format!(
            "{error}. {named}; the restore needs the key of the grid that wrote the archive, which is in \
             its data directory (for a service: /var/lib/spacegrid, or `secrets` there), in each backup, \
             and where you keep copies. Name the folder with --keys"
        ),
    }
}

fn time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map_or_else(|_| ms.to_string(), |at| at.to_string())
}

/// Checks that every partition can be rebuilt up to the tables' checkpoint, and reports the data that would still be missing.
pub(crate) fn assess(extent: &ArchiveExtent) -> Result<MissingData, Failure> {
    let mut missing_data = MissingData::default();
    for partition in (0..extent.partitions).map(PartitionId) {
        let Some(found) = extent
            .by_partition
            .iter()
            .find(|found| found.partition == partition)
        else {
            // The partition's pump never wrote, so the extent of the loss is unknown.
            missing_data.partitions += 1;
            continue;
        };
        match found.readiness() {
            PartitionReadiness::Complete => {}
            PartitionReadiness::Behind { known_entries } => {
                missing_data.partitions += 1;
                missing_data.known_entries += known_entries;
                missing_data.paused += usize::from(found.is_paused);
                let written_at_ms = missing_data.written_at_ms.unwrap_or(i64::MAX);
                missing_data.written_at_ms = Some(written_at_ms.min(found.updated_at_ms));
            }
            PartitionReadiness::Broken => {
                let text = format!(
                    "partition {partition} cannot be rebuilt up to entry {}, which the tables have: \
                     entries are missing in the archive, and no later snapshot is archived yet. While the \
                     grid runs, its pump archives one automatically; otherwise an earlier moment can be \
                     restored with --until",
                    found.applied_index
                );
                return Err(Failure::Database(text));
            }
        }
    }
    Ok(missing_data)
}

impl MissingData {
    pub(super) fn is_empty(&self) -> bool {
        self.partitions == 0
    }

    /// Fails if data may be lost and the operator has not accepted that.
    fn check(&self, is_accepted: bool) -> Result<(), Failure> {
        if self.is_empty() || is_accepted {
            return Ok(());
        }
        let known = match self.known_entries {
            0 => "its pump had written all entries that it knew of".to_owned(),
            entries => format!("its pump knew of {entries} log entries that it had not written"),
        };
        let since = self
            .written_at_ms
            .map(|at| format!(", and commands accepted after {} are missing", time(at)))
            .unwrap_or_default();
        let paused = match self.paused {
            0 => String::new(),
            paused => format!(" (the pump of {paused} partitions is paused)"),
        };
        Err(Failure::Refused {
            code: "data_loss".to_owned(),
            message: format!(
                "the database may be behind the grid: {} partitions were not shut down cleanly; \
                 {known}{since}{paused}. If a node's data directory is left, start that instead; \
                 otherwise add --accept-data-loss. Entries that depend on lost ones are then left out \
                 too, unless you add --keep-all",
                self.partitions
            ),
        })
    }
}

/// Rejects a time before the start of the archive.
fn check_until(extent: &ArchiveExtent, until: jiff::Timestamp) -> Result<(), Failure> {
    let latest = extent
        .by_partition
        .iter()
        .max_by_key(|partition| partition.earliest_ms);
    match latest.and_then(|partition| partition.earliest_ms) {
        Some(earliest) if earliest > until.as_millisecond() => {
            let is_empty =
                |partition: &PartitionExtent| partition.first_index.is_none_or(|first| first <= 1);
            // If the archive starts with the log's first entry, the partition was empty before that.
            if extent
                .by_partition
                .iter()
                .filter(|partition| partition.earliest_ms > Some(until.as_millisecond()))
                .all(is_empty)
            {
                return Ok(());
            }
            let text = format!(
                "the earliest moment that can be restored is {}",
                time(earliest)
            );
            Err(Failure::Usage(text))
        }
        _ => Ok(()),
    }
}

/// What the database has for a restore.
pub(super) struct Survey {
    pub(super) extent: ArchiveExtent,
    pub(super) missing_data: MissingData,
    pub(super) safeguards: Option<ArchivedSafeguards>,
    /// The archive has every write that was acknowledged by this time.
    pub(super) complete_at: Option<grid_core::Timestamp>,
}

/// Finds how far the restore reaches, and checks that it has the keys and the operator's consent. Changes nothing.
pub(super) async fn survey(
    build: Build,
    database_url: &str,
    options: &RestoreArgs,
    archive_keys: &[ArchiveKey],
    backup: &mut Option<BackupSource>,
) -> Result<Survey, Failure> {
    let connecting = ArchiveReader::connect(build.apps.sql(), database_url, archive_keys.to_vec());
    let mut reader = connecting.await.map_err(|error| match options.backup {
        Some(_) => database_failure(error),
        None => error.failure(),
    })?;
    if options.takes_database() {
        reader.wait_for_pumps().await.map_err(ToFailure::failure)?;
    }
    // Before the extent, which must not be older than the heartbeat.
    let safeguards = reader.safeguards().await.map_err(ToFailure::failure)?;
    let extent = match backup.as_mut() {
        Some(backup) => backup.combine(&mut reader).await?,
        None => reader.extent().await.map_err(ToFailure::failure)?,
    };
    let mut missing_data = match options.until {
        Some(until) => {
            check_until(&extent, until)?;
            MissingData::default()
        }
        None => assess(&extent)?,
    };
    let is_whole_archive =
        options.until.is_none() && backup.as_ref().is_none_or(|backup| !backup.rolls_back());
    let heartbeat = safeguards.as_ref().map(|found| &found.heartbeat);
    let heartbeat =
        heartbeat.filter(|heartbeat| is_whole_archive && heartbeat.grid_id == extent.grid_id);
    if heartbeat.is_some_and(|heartbeat| heartbeat.is_handed_over) {
        missing_data = MissingData::default();
    }
    let complete_at = heartbeat.and_then(|heartbeat| heartbeat.complete_at);
    missing_data.check(options.accept_data_loss || options.staging)?;
    if options.takes_database() {
        reader
            .check_stopped(extent.grid_id)
            .await
            .map_err(ToFailure::failure)?;
    }
    for found in &extent.by_partition {
        if backup_state(backup.as_ref(), found).is_some() {
            continue;
        }
        let checked = reader.check_keys(found.partition, target(options, found));
        checked.await.map_err(|error| match error {
            ArchiveError::NoKey { .. } => no_key(&error, archive_keys),
            error => error.failure(),
        })?;
    }
    if options.takes_database() && options.purpose == Purpose::Restore && !missing_data.is_empty() {
        // To the database, a grid that is cut off looks like one that was killed, until it reconnects.
        tokio::time::sleep(RECONNECT_WAIT).await;
        let stopped = reader.check_stopped(extent.grid_id).await;
        stopped.map_err(ToFailure::failure)?;
    }
    reader.close().await;
    Ok(Survey {
        extent,
        missing_data,
        safeguards,
        complete_at,
    })
}

pub(super) fn backup_state(
    backup: Option<&BackupSource>,
    found: &PartitionExtent,
) -> Option<BackupState> {
    backup?.states.get(&found.partition).cloned()
}

/// How far a partition is to be restored.
pub(super) fn target(options: &RestoreArgs, found: &PartitionExtent) -> Target {
    Target {
        upto_index: found.applied_index,
        until: options.until.map(timestamp),
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn partition(partition: u32, applied_index: u64, is_drained: bool) -> PartitionExtent {
        PartitionExtent {
            partition: PartitionId(partition),
            applied_index,
            first_index: Some(0),
            last_index: Some(applied_index),
            known_index: applied_index + 7,
            is_drained,
            is_paused: false,
            updated_at_ms: 1_760_000_000_000 + i64::from(partition),
            bases: 0,
            newest_base_index: None,
            earliest_ms: Some(1_750_000_000_000),
            block_bytes: 100,
        }
    }

    fn extent(partitions: u32, by_partition: Vec<PartitionExtent>) -> ArchiveExtent {
        ArchiveExtent {
            grid_id: Uuid::nil(),
            partitions,
            by_partition,
        }
    }

    #[test]
    fn a_clean_shutdown_loses_no_data() {
        let all = extent(2, vec![partition(0, 9, true), partition(1, 30, true)]);
        let missing_data = assess(&all).expect("whole");
        assert!(missing_data.is_empty());
        missing_data.check(false).expect("nothing to accept");
    }

    #[test]
    fn possible_data_loss_must_be_accepted() {
        let behind = extent(3, vec![partition(0, 9, true), partition(1, 30, false)]);
        let missing_data = assess(&behind).expect("usable");
        assert_eq!(
            (missing_data.partitions, missing_data.known_entries),
            (2, 7)
        );
        let rejection = missing_data.check(false).expect_err("refused").to_string();
        for part in [
            "2 partitions",
            "7 log entries",
            "2025-10-09T08:53:20",
            "--accept-data-loss",
        ] {
            assert!(rejection.contains(part), "{part}: {rejection}");
        }
        missing_data.check(true).expect("accepted");
    }

    #[test]
    fn an_archive_gap_is_an_error_unless_a_later_snapshot_exists() {
        let gap = PartitionExtent {
            first_index: Some(20),
            ..partition(0, 30, true)
        };
        let refused = assess(&extent(1, vec![gap.clone()])).expect_err("refused");
        assert!(matches!(refused, Failure::Database(_)), "{refused}");
        let bridged = PartitionExtent {
            newest_base_index: Some(22),
            ..gap
        };
        assess(&extent(1, vec![bridged])).expect("a state after the gap");
    }

    #[test]
    fn a_time_before_the_archive_is_rejected_unless_the_partition_was_empty() {
        let early = jiff::Timestamp::from_millisecond(1_749_999_999_999).expect("a time");
        let late = jiff::Timestamp::from_millisecond(1_750_000_000_000).expect("a time");
        let whole = extent(1, vec![partition(0, 30, true)]);
        check_until(&whole, early).expect("nothing had happened");
        let pruned = PartitionExtent {
            first_index: Some(20),
            ..partition(0, 30, true)
        };
        let pruned = extent(1, vec![pruned]);
        check_until(&pruned, late).expect("just there");
        let refused = check_until(&pruned, early).expect_err("too early");
        assert!(
            refused.to_string().contains("2025-06-15T15:06:40Z"),
            "{refused}"
        );
    }
}
