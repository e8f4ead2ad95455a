//! `grid restore`: creates a new grid from the log that the pump has archived in the database. With `--backup`, a backup
//! supplies the partitions that it is newer for (see `restore_backup`).
//!
//! ```text
//!   check the archive's extent ─► per partition, several at a time: newest snapshot ─► replay later blocks
//!   ─► install on the partition's nodes ─► find the consistent cut, and redo the partitions that exceed it
//!   ─► transfer the database to the new grid ─► grid.json
//! ```
//!
//! One transaction fences the old grid out of the database and checks that its pump has not written meanwhile. A crash before
//! `grid.json` is written leaves no grid, and the restore can be repeated in another directory: the database records which grid
//! it was last transferred to.
//!
//! In a point-in-time restore, the tables contain later changes, so the new grid cannot continue with them. The database stays
//! with the old grid. Such a restore, like that of a staging copy, only reads it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::Args;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::rolling::millis;
use data_pump::archive::{
    ArchiveError, ArchiveExtent, ArchiveKey, ArchiveReader, Cut, MessageHistory, PartitionExtent,
    PartitionReadiness, RestoreRecord, Target,
};
use grid_core::PartitionId;
use grid_core::restore::{is_staging_id, staging_id};
use serde::Serialize;
use uuid::Uuid;

use crate::application::Build;
use crate::common::to_failure::ToFailure;
use crate::comparison;
use crate::recovery::new_grid::{NewGrid, timestamp};
use crate::recovery::restore_backup::{BackupReport, BackupSource, database_failure};
use crate::recovery::restore_keys::{RestoreKeys, write_all};
use crate::recovery::restore_partitions::{BackupState, Job, RestoredPartition, Restorer};
use crate::recovery::torn_messages::TornMessages;

/// How long a grid without a clean shutdown must stay away from its database. By default, a running pump retries twice as often.
const RECONNECT_WAIT: Duration = Duration::from_secs(10);

/// `grid restore`
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// URL of the database that the old grid's data pump wrote to (or set DATABASE_URL)
    #[arg(long, value_name = "URL")]
    pub(crate) database_url: Option<String>,
    /// Directory with a backup of the same grid, older or newer than the database. Each partition is restored from the newer
    /// of the two, and the keys from the backup. `grid backup verify --unpack` makes a directory of a scheduled backup
    #[arg(long, value_name = "DIR", conflicts_with = "until")]
    backup: Option<PathBuf>,
    /// Number of nodes in the new grid; further nodes can join it with empty directories
    #[arg(long, value_name = "N", default_value_t = 3,
        value_parser = clap::value_parser!(u32).range(1..=16))]
    nodes: u32,
    /// Configuration file of the new grid, which sets its replica count
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Restore to this point in time, such as 2026-11-21T20:15:00Z. The database keeps the later changes and still belongs
    /// to the old grid, so the new grid needs another database
    #[arg(long, value_name = "TIME")]
    until: Option<jiff::Timestamp>,
    /// Create a staging copy, which has its own keys, simulates payments and can never affect the original. The database is only read
    #[arg(long)]
    staging: bool,
    /// Restore even if the old grid may have accepted commands that never reached the database
    #[arg(long)]
    accept_data_loss: bool,
    /// Keep every archived entry, even if a transfer between partitions is then half applied, and list each such message.
    /// Without this flag, the restore leaves out the fewest entries that make the state consistent
    #[arg(long)]
    keep_all: bool,
    /// Directory with the old grid's ticket.key, identity.key and audit.key. The ticket key decrypts the log archive in the
    /// database and keeps tickets valid; the other two keep users logged in and continue the audit trail under the same key
    #[arg(long, value_name = "DIR")]
    keys: Option<PathBuf>,
    /// The old grid's ticket.key, if you restore without the other keys
    #[arg(long, value_name = "FILE")]
    ticket_key: Option<PathBuf>,
}

impl RestoreArgs {
    fn takes_database(&self) -> bool {
        self.until.is_none() && !self.staging
    }
}

/// The result of a restore from the database.
#[derive(Debug, Serialize)]
pub(crate) struct RestoredGrid {
    /// The new grid.
    pub(crate) grid_id: Uuid,
    /// The grid that wrote the database.
    pub(crate) from_grid: Uuid,
    pub(crate) nodes: u32,
    pub(crate) data_dir: PathBuf,
    pub(crate) until: Option<jiff::Timestamp>,
    /// Whether the new grid continues with the same database.
    pub(crate) continued: bool,
    /// Whether the old grid may have accepted commands that are not in the database.
    pub(crate) accepted_data_loss: bool,
    /// The number of entries that the old pump knew of but had not written.
    pub(crate) missing_entries: u64,
    /// The file names of the secret keys copied from the old grid.
    pub(crate) keys: Vec<&'static str>,
    pub(crate) took_ms: u64,
    pub(crate) partitions: Vec<RestoredPartition>,
    /// `None` if the restored state is consistent.
    pub(crate) torn: Option<TornMessages>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) backup: Option<BackupReport>,
}

/// The data that may be missing from the database, according to its own records.
#[derive(Debug, Default, PartialEq, Eq)]
struct MissingData {
    /// The number of partitions that were not shut down cleanly.
    partitions: usize,
    /// The number of entries that the pump knew of but had not written.
    known_entries: u64,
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
fn assess(extent: &ArchiveExtent) -> Result<MissingData, Failure> {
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
    fn is_empty(&self) -> bool {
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

/// Finds how far the restore reaches, and checks that it has the keys and the operator's consent. Changes nothing.
async fn survey(
    build: Build,
    database_url: &str,
    options: &RestoreArgs,
    archive_keys: &[ArchiveKey],
    backup: &mut Option<BackupSource>,
) -> Result<(ArchiveExtent, MissingData), Failure> {
    let connecting = ArchiveReader::connect(build.apps.sql(), database_url, archive_keys.to_vec());
    let mut reader = connecting.await.map_err(|error| match options.backup {
        Some(_) => database_failure(error),
        None => error.failure(),
    })?;
    if options.takes_database() {
        reader.wait_for_pumps().await.map_err(ToFailure::failure)?;
    }
    let extent = match backup.as_mut() {
        Some(backup) => backup.combine(&mut reader).await?,
        None => reader.extent().await.map_err(ToFailure::failure)?,
    };
    let missing_data = match options.until {
        Some(until) => {
            check_until(&extent, until)?;
            MissingData::default()
        }
        None => assess(&extent)?,
    };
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
    if options.takes_database() && !missing_data.is_empty() {
        // To the database, a grid that is cut off looks like one that was killed, until it reconnects.
        tokio::time::sleep(RECONNECT_WAIT).await;
        let stopped = reader.check_stopped(extent.grid_id).await;
        stopped.map_err(ToFailure::failure)?;
    }
    reader.close().await;
    Ok((extent, missing_data))
}

fn backup_state(backup: Option<&BackupSource>, found: &PartitionExtent) -> Option<BackupState> {
    backup?.states.get(&found.partition).cloned()
}

pub(crate) async fn restore(
    build: Build,
    context: &mut Context,
    database_url: &str,
    options: &RestoreArgs,
) -> anyhow::Result<RestoredGrid> {
    let started = Instant::now();
    let mut backup = match options.backup.clone() {
        Some(directory) => Some(BackupSource::open(build, directory, context.output).await?),
        None => None,
    };
    let backup_keys = backup.as_ref().and_then(BackupSource::key_directory);
    let key_files = RestoreKeys {
        directory: options.keys.clone().or(backup_keys),
        ticket_key: options.ticket_key.clone(),
    };
    let keys = key_files.read()?;
    let archive_keys = key_files.archive_keys()?;
    let (extent, missing_data) =
        survey(build, database_url, options, &archive_keys, &mut backup).await?;
    // The choice is permanent, so an unreadable database must not fall back to this build's default.
    let has_apps = data_pump::schema::has_apps(database_url).await;
    let has_apps = has_apps.map_err(|error| comparison::database(&error))?;
    let apps = build.select(has_apps.unwrap_or(build.has_apps()))?;
    let config = options.config.as_deref();
    let mut new = NewGrid::begin(build, context, extent.partitions, options.nodes, config)?;
    if options.staging || is_staging_id(extent.grid_id.as_u128()) {
        new.grid_id = staging_id(new.grid_id);
    }
    let keys = super::staging::keys_for(new.grid_id, keys)?;
    if let Some(directory) = &options.backup {
        new.install_copies(directory)?;
    }
    let restorer = Restorer {
        sql: apps.sql(),
        database_url: database_url.to_owned(),
        archive_keys,
        new: Arc::new(new),
        output: context.output,
    };
    let (partitions, cut) =
        restore_partitions(options, &extent, backup.as_ref(), &restorer).await?;
    let torn = TornMessages::list(&restorer, &cut).await?;
    let is_complete = options.until.is_none() && missing_data.is_empty();
    let state_at = state_time(&partitions, backup.as_ref(), is_complete);
    let marker = restorer.new.record(extent.grid_id, state_at);
    restorer.mark(&partitions, marker).await?;
    let continued = options.takes_database();
    let mut record = RestoreRecord {
        by: context.user.to_string(),
        from_grid: extent.grid_id,
        to_grid: restorer.new.grid_id,
        until: options.until.map(timestamp),
        accepted_data_loss: !missing_data.is_empty(),
        missing_entries: missing_data.known_entries,
        indexes: partitions
            .iter()
            .map(|one| (PartitionId(one.partition), one.end_index()))
            .collect(),
        left_out: partitions
            .iter()
            .filter_map(RestoredPartition::removal)
            .collect(),
    };
    let mut report = None;
    if let Some(backup) = backup {
        report = Some(backup.prepare_takeover(&restorer, continued).await?);
        record.indexes = backup.checkpoints;
    }
    if continued {
        let (mut reader, _bar) = restorer.begin_step("updating the database").await?;
        let recorded = reader.record_restore(&record).await;
        recorded.map_err(ToFailure::failure)?;
        reader.close().await;
    }
    write_all(context.data_dir.path(), &keys)?;
    let new = Arc::into_inner(restorer.new).context("a partition is still being restored")?;
    let (grid_id, data_dir) = (new.grid_id, new.path());
    new.finish(apps.sql().has_apps())?;
    check_clock(&extent, &partitions);
    Ok(RestoredGrid {
        grid_id,
        from_grid: extent.grid_id,
        nodes: options.nodes,
        data_dir,
        until: options.until,
        continued,
        accepted_data_loss: !missing_data.is_empty(),
        missing_entries: missing_data.known_entries,
        keys: keys.into_iter().map(|(name, _)| name).collect(),
        took_ms: millis(started.elapsed()),
        partitions,
        torn,
        backup: report,
    })
}

fn check_clock(extent: &ArchiveExtent, partitions: &[RestoredPartition]) {
    let written = extent.by_partition.iter().map(|found| found.updated_at_ms);
    let written = written.filter_map(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    let logged = partitions
        .iter()
        .map(|one| one.left_out.map_or(one.at, |entries| entries.last_at));
    super::clock::warn_if_behind(written.chain(logged));
}

/// The time up to which every partition is complete. After a crash, that is known only of a backup and of each last entry.
fn state_time(
    partitions: &[RestoredPartition],
    backup: Option<&BackupSource>,
    is_complete: bool,
) -> jiff::Timestamp {
    let times = partitions
        .iter()
        .map(|one| one.at)
        .filter(|at| at.as_millisecond() > 0);
    let logged = if is_complete {
        times.max()
    } else {
        times.min()
    };
    logged
        .max(backup.and_then(BackupSource::created_at))
        .unwrap_or_default()
}

/// How far a partition is to be restored.
fn target(options: &RestoreArgs, found: &PartitionExtent) -> Target {
    Target {
        upto_index: found.applied_index,
        until: options.until.map(timestamp),
    }
}

/// Restores all partitions up to their targets. Unless all entries are kept, then redoes those that exceed the consistent cut.
async fn restore_partitions(
    options: &RestoreArgs,
    extent: &ArchiveExtent,
    backup: Option<&BackupSource>,
    restorer: &Restorer,
) -> anyhow::Result<(Vec<RestoredPartition>, Cut)> {
    let jobs = extent.by_partition.iter().map(|found| Job {
        partition: found.partition,
        target: target(options, found),
        backup: backup_state(backup, found),
        first_pass: None,
    });
    let mut histories = vec![MessageHistory::empty(extent.partitions); extent.partitions as usize];
    let mut restored = BTreeMap::new();
    for (one, history) in restorer.run(jobs.collect(), "bytes replayed").await? {
        let slot = histories.get_mut(one.partition as usize);
        *slot.context("the database has a checkpoint of a partition that the grid lacks")? =
            history;
        restored.insert(PartitionId(one.partition), one);
    }
    let mut cut = Cut::new(histories);
    if !options.keep_all {
        let (mut reader, _bar) = restorer.begin_step("finding a consistent state").await?;
        reader.make_consistent(&mut cut).await.map_err(|error| {
            Failure::Database(format!(
                "no consistent state was found: {error}; --keep-all restores without one"
            ))
        })?;
        reader.close().await;
    }
    let beyond = restored
        .iter()
        .filter(|(partition, one)| cut.index(**partition) < one.index);
    let jobs = beyond.map(|(partition, one)| Job {
        partition: *partition,
        target: Target::entry(cut.index(*partition)),
        backup: None,
        first_pass: Some(one.clone()),
    });
    for (one, _) in restorer
        .run(jobs.collect(), "bytes replayed up to the consistent state")
        .await?
    {
        restored.insert(PartitionId(one.partition), one);
    }
    Ok((restored.into_values().collect(), cut))
}

#[cfg(test)]
mod tests {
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
