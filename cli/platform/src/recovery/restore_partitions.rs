//! Rebuilds partitions from the log archive or a backup, several at a time, and installs them on the nodes of a new grid.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use cli_shared::failure::Failure;
use cli_shared::output::Output;
use cli_shared::rolling::millis;
use data_pump::archive::{ArchiveKey, ArchiveReader, DiscardedTail, MessageHistory, Target};
use grid_core::{Partition, PartitionId, Restore};
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::common::time_format::to_jiff;
use crate::common::to_failure::ToFailure;
use crate::recovery::new_grid::{NewGrid, load_state};

/// The lower bound of partitions restored concurrently, regardless of the number of cores.
const AT_A_TIME_MIN: usize = 2;
/// The upper bound: each restore holds a state in memory and a database connection.
const AT_A_TIME_MAX: usize = 8;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct RestoredPartition {
    pub(crate) partition: u32,
    /// The index of the last restored entry.
    pub(crate) index: u64,
    /// The time of that entry.
    pub(crate) at: jiff::Timestamp,
    /// The running state hash after that entry.
    pub(crate) state_hash: String,
    /// The last index at which the state hash was verified against the old grid's.
    pub(crate) proven_index: u64,
    /// The index of the archived snapshot that the replay started from; 0 for the start of the log.
    pub(crate) base_index: u64,
    /// The number of entries replayed.
    pub(crate) entries: u64,
    /// The size of the replayed entries in the database.
    pub(crate) block_bytes: u64,
    pub(crate) took_ms: u64,
    pub(crate) left_out: Option<LeftOutEntries>,
    /// Archived entities that neither the database nor the backup has.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) lost_entities: Vec<Uuid>,
    /// The restore that created the old grid, if one did.
    #[serde(skip)]
    pub(super) earlier_restore: Option<Restore>,
    /// The installed state, on one of its nodes.
    #[serde(skip)]
    snapshot: PathBuf,
}

/// The archived entries after the consistent cut.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct LeftOutEntries {
    pub(crate) first_index: u64,
    pub(crate) last_index: u64,
    pub(crate) last_at: jiff::Timestamp,
}

impl RestoredPartition {
    /// The index after which the new grid's log continues.
    pub(super) fn end_index(&self) -> u64 {
        self.left_out
            .map_or(self.index, |entries| entries.last_index)
    }

    /// The part of the log that a takeover must remove from the database.
    pub(super) fn removal(&self) -> Option<DiscardedTail> {
        self.left_out.map(|_| DiscardedTail {
            partition: PartitionId(self.partition),
            kept_index: self.index,
            snapshot: self.snapshot.clone(),
        })
    }
}

/// A partition's snapshot in a backup.
#[derive(Clone)]
pub(super) struct BackupState {
    pub(super) path: PathBuf,
    pub(super) grid_id: Uuid,
    /// Later entries that the tables have, and the archive cannot replay.
    pub(super) left_out: Option<LeftOutEntries>,
}

/// One partition to rebuild.
pub(super) struct Job {
    pub(super) partition: PartitionId,
    pub(super) target: Target,
    /// The state at `target`, if it does not come from the archive.
    pub(super) backup: Option<BackupState>,
    /// The installed state that this job replaces with an earlier one.
    pub(super) first_pass: Option<RestoredPartition>,
}

/// The source and the destination of a restore.
#[derive(Clone)]
pub(super) struct Restorer {
    pub(super) sql: &'static dyn data_pump::SqlApplication,
    pub(super) database_url: String,
    pub(super) archive_keys: Vec<ArchiveKey>,
    pub(super) new: Arc<NewGrid>,
    pub(super) output: Output,
}

impl Restorer {
    /// Each step has its own connection, because an idle one may not outlive a long replay.
    async fn connect(&self) -> Result<ArchiveReader, Failure> {
        let connecting =
            ArchiveReader::connect(self.sql, &self.database_url, self.archive_keys.clone());
        connecting.await.map_err(ToFailure::failure)
    }

    /// Connects for a step of unknown length, whose name is shown until the bar is dropped.
    pub(super) async fn begin_step(
        &self,
        name: &str,
    ) -> Result<(ArchiveReader, ProgressBar), Failure> {
        let bar = self
            .output
            .bar(0, name)
            .with_style(ProgressStyle::default_spinner());
        Ok((self.connect().await?, bar))
    }

    /// Runs the jobs, with concurrency based on the number of cores. Partitions with an empty log have no result.
    pub(super) async fn run(
        &self,
        jobs: Vec<Job>,
        what: &str,
    ) -> anyhow::Result<Vec<(RestoredPartition, MessageHistory)>> {
        let (mut reader, bar) = (self.connect().await?, self.output.bar(0, what));
        for job in jobs.iter().filter(|job| job.backup.is_none()) {
            let bytes = reader.stored_bytes(job.partition, Some(job.target)).await;
            bar.inc_length(bytes.map_err(ToFailure::failure)?);
        }
        reader.close().await;
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let at_a_time = cores.clamp(AT_A_TIME_MIN, AT_A_TIME_MAX);
        let permits = Arc::new(Semaphore::new(at_a_time));
        let mut restores = JoinSet::new();
        for job in jobs {
            let (restorer, permits, bar) = (self.clone(), Arc::clone(&permits), bar.clone());
            restores.spawn(async move {
                restorer
                    .restore(job, bar, permits.acquire_owned().await?)
                    .await
            });
        }
        let mut restored = Vec::new();
        while let Some(ended) = restores.join_next().await {
            match ended? {
                Ok(one) => restored.extend(one),
                Err(error) => {
                    // Cancel the other restores, then wait for writes in progress, whose files would otherwise survive the cleanup.
                    restores.shutdown().await;
                    let _all = permits.acquire_many(u32::try_from(at_a_time)?).await;
                    return Err(error);
                }
            }
        }
        bar.finish_and_clear();
        Ok(restored)
    }

    async fn load(
        &self,
        partition: PartitionId,
        backup: BackupState,
    ) -> anyhow::Result<Box<dyn Partition>> {
        let space = self.sql.kind().space();
        let reading = tokio::task::spawn_blocking(move || {
            load_state(space, &backup.path, backup.grid_id, partition)
        });
        reading.await?
    }

    /// Adds the record to the installed states. Its time is known only once all of them are rebuilt.
    pub(super) async fn mark(
        &self,
        partitions: &[RestoredPartition],
        restore: Restore,
    ) -> anyhow::Result<()> {
        let bar = self
            .output
            .bar(partitions.len() as u64, "partitions put on hold");
        for one in partitions {
            let (space, new) = (self.sql.kind().space(), Arc::clone(&self.new));
            let (partition, path) = (PartitionId(one.partition), one.snapshot.clone());
            let marking = tokio::task::spawn_blocking(move || {
                let mut state = load_state(space, &path, new.grid_id, partition)?;
                state.mark_restored(restore);
                new.remove_partition(partition)?;
                new.install_state(&*state)
            });
            marking.await??;
            bar.inc(1);
        }
        bar.finish_and_clear();
        Ok(())
    }

    /// The permit is held until all writes finish, even if the task is cancelled.
    async fn restore(
        self,
        job: Job,
        bar: ProgressBar,
        permit: OwnedSemaphorePermit,
    ) -> anyhow::Result<Option<(RestoredPartition, MessageHistory)>> {
        let started = Instant::now();
        let mut left_out = job.backup.as_ref().and_then(|backup| backup.left_out);
        let loaded = match job.backup.clone() {
            Some(backup) => Some(self.load(job.partition, backup).await?),
            None => None,
        };
        let mut reader = self
            .connect()
            .await?
            .with_progress(move |bytes| bar.inc(bytes));
        let rebuilding = match loaded {
            Some(state) => reader.replay_with_history(state, self.new.partitions, job.target),
            None => reader.rebuild_with_history(job.partition, self.new.partitions, job.target),
        };
        let (rebuilt, history) = rebuilding.await.map_err(ToFailure::failure)?;
        let mut lost_entities = Vec::new();
        if job.backup.is_some() {
            let copies = self.new.copies_folder(job.partition);
            let lost = reader.lost_entities(&*rebuilt.state, copies).await;
            lost_entities = lost.map_err(ToFailure::failure)?;
        }
        reader.close().await;
        let (mut state, new) = (rebuilt.state, self.new);
        let (index, at, state_hash) = (
            state.applied_index(),
            to_jiff(state.clock()),
            state.hash().to_string(),
        );
        let earlier_restore = state.post().outbox().restore();
        let mut proven_index = rebuilt.proven_index;
        if let Some(first) = &job.first_pass {
            // The running hash of a later entry also proves the entries before it.
            if first.base_index <= index {
                proven_index = proven_index.max(first.proven_index.min(index));
            }
            left_out = Some(LeftOutEntries {
                first_index: index + 1,
                last_index: first.end_index(),
                last_at: first.at,
            });
            new.remove_partition(job.partition)?;
        }
        if let Some(entries) = left_out {
            (index + 1..=entries.last_index).try_for_each(|blank| state.apply_blank(blank))?;
        } else if index == 0 {
            return Ok(None);
        }
        let planting = tokio::task::spawn_blocking(move || {
            let planted = new.install_state(&*state);
            drop((state, new, permit));
            planted
        });
        let restored = RestoredPartition {
            partition: job.partition.0,
            index,
            at,
            state_hash,
            proven_index,
            base_index: rebuilt.base_index,
            entries: rebuilt.progress.entries,
            block_bytes: rebuilt.progress.block_bytes,
            left_out,
            lost_entities,
            earlier_restore,
            snapshot: planting.await??,
            took_ms: millis(started.elapsed()) + job.first_pass.map_or(0, |first| first.took_ms),
        };
        Ok(Some((restored, history)))
    }
}
