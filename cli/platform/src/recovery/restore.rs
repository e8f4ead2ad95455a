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
use std::time::Instant;

use anyhow::Context as _;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::rolling::millis;
use data_pump::archive::{ArchiveExtent, Cut, MessageHistory, RestoreRecord, Target};
use grid_core::{PartitionId, Timestamp};
use serde::Serialize;
use uuid::Uuid;

use crate::application::Build;
use crate::common::time_format::to_jiff;
use crate::common::to_failure::ToFailure;
use crate::comparison;
use crate::recovery::new_grid::{NewGrid, timestamp};
use crate::recovery::restore_args::{Purpose, RestoreArgs};
use crate::recovery::restore_backup::{BackupReport, BackupSource};
use crate::recovery::restore_keys::{RestoreKeys, write_all};
use crate::recovery::restore_partitions::{Job, RestoredPartition, Restorer};
use crate::recovery::restore_survey::{Survey, backup_state, survey, target};
use crate::recovery::safeguards::{Inheritance, RestoredHistory, SafeguardsReport};
use crate::recovery::torn_messages::TornMessages;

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
    /// The grid has every write that was acknowledged by this time.
    pub(crate) complete_until: jiff::Timestamp,
    /// `None` for a staging copy.
    pub(crate) safeguards: Option<SafeguardsReport>,
    /// Nodes of `--never-lead` that the new grid lacks, or needs as leaders.
    pub(crate) dropped_never_lead: Vec<u64>,
    /// The file names of the secret keys copied from the old grid.
    pub(crate) keys: Vec<&'static str>,
    pub(crate) took_ms: u64,
    pub(crate) partitions: Vec<RestoredPartition>,
    /// `None` if the restored state is consistent.
    pub(crate) torn: Option<TornMessages>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) backup: Option<BackupReport>,
}

#[expect(
    clippy::too_many_lines,
    reason = "the steps of a restore, in their order"
)]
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
    let Survey {
        extent,
        missing_data,
        safeguards,
        complete_at,
    } = survey(build, database_url, options, &archive_keys, &mut backup).await?;
    // The choice is permanent, so an unreadable database must not fall back to this build's default.
    let has_apps = data_pump::schema::has_apps(database_url).await;
    let has_apps = has_apps.map_err(|error| comparison::database(&error))?;
    let apps = build.select(has_apps.unwrap_or(build.has_apps()))?;
    let config = options.config.as_deref();
    let mut new = NewGrid::begin(build, context, extent.partitions, options.nodes, config)?;
    new.descend_from(extent.grid_id, options.staging);
    let mut inheritance = backup
        .as_ref()
        .map_or_else(|| Ok(Inheritance::default()), BackupSource::inheritance)?;
    if let Some(archived) = safeguards {
        inheritance.add_database(archived, options.purpose != Purpose::Restore);
    }
    if !new.is_staging() {
        inheritance.check_keys(&keys, options.purpose == Purpose::Rehearsal)?;
    }
    let (_, dropped_never_lead) = new.install_policy(inheritance.policy.as_ref())?;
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
    let state_at = state_time(&partitions, backup.as_ref(), is_complete)
        .max(complete_at.map(to_jiff).unwrap_or_default());
    let history = history(
        &restorer.new,
        extent.grid_id,
        &partitions,
        (state_at, is_complete),
    );
    restorer.mark(&partitions, history.restore).await?;
    let safeguards = (!history.restore.is_staging)
        .then(|| inheritance.install(&restorer.new, history, options.end_logins))
        .transpose()?;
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
        report = Some(
            backup
                .prepare_takeover(&restorer, continued, dropped_never_lead.clone())
                .await?,
        );
        record.indexes = backup.checkpoints;
    }
    if continued {
        take_database(&restorer, &record).await?;
    }
    let new = Arc::into_inner(restorer.new).context("a partition is still being restored")?;
    let (grid_id, data_dir) = (new.grid_id, new.path());
    if options.purpose != Purpose::Rehearsal {
        write_all(&data_dir, &keys)?;
        new.finish(apps.sql().has_apps())?;
    }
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
        complete_until: state_at,
        safeguards,
        dropped_never_lead,
        keys: keys.into_iter().map(|(name, _)| name).collect(),
        took_ms: millis(started.elapsed()),
        partitions,
        torn,
        backup: report,
    })
}

async fn take_database(restorer: &Restorer, record: &RestoreRecord) -> Result<(), Failure> {
    let (mut reader, _bar) = restorer.begin_step("updating the database").await?;
    reader
        .record_restore(record)
        .await
        .map_err(ToFailure::failure)?;
    reader.close().await;
    Ok(())
}

fn history(
    new: &NewGrid,
    from_grid: Uuid,
    partitions: &[RestoredPartition],
    (state_at, is_lossless): (jiff::Timestamp, bool),
) -> RestoredHistory {
    let last_entry_at = partitions
        .iter()
        .map(|one| timestamp(one.at))
        .max()
        .unwrap_or_default();
    let earlier = partitions.iter().filter_map(|one| one.earlier_restore);
    RestoredHistory {
        restore: new.record(from_grid, state_at, last_entry_at),
        last_entry_at,
        old_restored_at: earlier
            .map(|restore| restore.restored_at)
            .max()
            .unwrap_or(Timestamp::ZERO),
        is_lossless,
    }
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
