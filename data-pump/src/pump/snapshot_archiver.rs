//! The background task of the archive: periodically writes a partition's snapshot to the database, and deletes expired data.
//!
//! It handles one partition at a time and one chunk per transaction, and pauses as long as it has worked, so that writers and
//! commands come first. It reads the node's snapshot files, which are complete and verified, and requests a new snapshot if none
//! is recent enough. Interrupted work restarts in the next round.
//!
//! A node's first round in a term checks that its key decrypts the data that a restore would read. That fails after a key change,
//! or if a node with a different encryption key wrote before the cluster rejected it. A snapshot under the current key is then due.

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid::backup::{BackupError, summarize_snapshot};
use grid::jobs::{Job, JobSpec};
use grid_core::{PartitionId, Timestamp};

use super::connections::WRITE_WAIT;
use super::error::WriteError;
use super::jobs::{DATABASE_FINDINGS, MAINTENANCE_GRACE, MAINTENANCE_TIMEOUT};
use super::shared::{PumpContext, acquire};
use crate::archive::chunks::next_chunk;
use crate::archive::snapshots::{self, Owner, SnapshotPolicy, chunk_position};
use crate::archive::{Target, keys_used};
use crate::database::within;

/// How often the task checks whether a snapshot is due.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How often the task deletes expired data.
const PRUNE_INTERVAL: Duration = Duration::from_secs(60);
/// A snapshot is also due after this many blocks (rows of archived log entries) of any size, because a restore reads them one by one.
const BLOCKS_MAX: u64 = 200_000;
/// A snapshot is also due this many times per retention period, even with little activity.
const SNAPSHOTS_PER_RETENTION: u64 = 4;
/// The timeout for taking a requested snapshot.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(60);

pub(super) static JOB: JobSpec = JobSpec::new(
    "log_archive",
    "stores snapshots in the log archive and prunes it",
    "fix the cause in PostgreSQL or on the node's disk; the job resumes automatically. Until \
     then the archive grows, and a restore from it takes longer or lacks a starting point",
)
.grace(MAINTENANCE_GRACE)
.timeout(MAINTENANCE_TIMEOUT)
.explained_by(DATABASE_FINDINGS);

/// Why a partition's maintenance ended early. The next round starts from the beginning.
#[derive(Debug, thiserror::Error)]
enum MaintenanceError {
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Database(#[from] sqlx::Error),
    #[error("the snapshot cannot be taken: {0}")]
    Snapshot(#[from] grid::OperationError),
    #[error("the snapshot cannot be read: {0}")]
    Read(#[from] BackupError),
}

impl From<std::io::Error> for MaintenanceError {
    fn from(error: std::io::Error) -> Self {
        Self::Read(error.into())
    }
}

/// Archives snapshots and deletes expired data until the pump stops.
pub(super) async fn run(shared: Arc<PumpContext>, job: Job) {
    let mut stop = shared.stop.clone();
    if !shared.settings.archive {
        return job.finish();
    }
    let mut pruned_at = Instant::now();
    let mut key_checked_terms = BTreeMap::new();
    loop {
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return,
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
        // The tables may not exist yet. The writers report a database that is down.
        if !shared.has_schema() {
            job.idle();
            continue;
        }
        // A round without pruning must not hide that pruning fails.
        let should_prune = pruned_at.elapsed() >= PRUNE_INTERVAL || job.is_failing();
        if should_prune {
            pruned_at = Instant::now();
        }
        let mut outcome = Ok(());
        for partition in shared.client.layout().iter() {
            job.working();
            tokio::select! {
                biased;
                _ = stop.wait_for(|stop| *stop) => return,
                done = maintain(&shared, partition, should_prune, &mut key_checked_terms) => {
                    if let Err(error) = done {
                        outcome = Err(format!("partition {partition}: {error}"));
                    }
                }
            }
        }
        job.report(outcome);
    }
}

/// Records a clean shutdown in the database for each partition whose whole log is archived, so that a restore knows it loses nothing.
pub(super) async fn mark_drained(shared: &PumpContext) -> Result<(), WriteError> {
    if shared.drained.is_empty() {
        return Ok(());
    }
    let mut lease = acquire(shared).await?;
    let (client, grid_id) = (&shared.client, shared.grid_id);
    shared.drained.mark(&mut lease, client, grid_id).await?;
    lease.release().await;
    Ok(())
}

/// This node's fencing identity for a partition; `None` if it is not the leader.
fn owner(shared: &PumpContext, partition: PartitionId) -> Option<Owner> {
    let leadership = shared.client.leadership(partition).ok()?;
    let leadership = leadership.borrow();
    leadership.is_local.then(|| Owner {
        grid_id: shared.grid_id,
        partition,
        epoch: i64::try_from(leadership.term).unwrap_or(i64::MAX),
    })
}

/// Archives and prunes one partition, if this node leads it. `key_checked_terms` maps each partition to the term in which this node
/// verified that its key decrypts the archive.
async fn maintain(
    shared: &PumpContext,
    partition: PartitionId,
    should_prune: bool,
    key_checked_terms: &mut BTreeMap<PartitionId, i64>,
) -> Result<(), MaintenanceError> {
    let Some((owner, now)) = owner(shared, partition).zip(grid::time::if_agreed()) else {
        return Ok(());
    };
    let keep_ms = shared.settings.archive_keep_hours.saturating_mul(3_600_000);
    let now_ms = now.as_millis();
    let policy = SnapshotPolicy {
        entry_bytes_max: shared.settings.archive_state_every_bytes,
        blocks_max: BLOCKS_MAX,
        older_than: match keep_ms {
            0 => Timestamp::ZERO,
            // Without new snapshots, the data in an idle partition's last snapshot would never expire.
            keep_ms => {
                Timestamp::from_millis(now_ms.saturating_sub(keep_ms / SNAPSHOTS_PER_RETENTION))
            }
        },
    };
    let mut lease = acquire(shared).await?;
    let mut due = within(WRITE_WAIT, snapshots::due(&mut lease, partition, policy)).await?;
    if due.is_none()
        && key_checked_terms.get(&partition) != Some(&owner.epoch)
        && within(WRITE_WAIT, snapshots::owns_checkpoint(&mut lease, owner)).await?
    {
        let used = within(WRITE_WAIT, keys_used(&mut lease, partition, Target::END)).await?;
        // `seal` encrypts the archive. Only its current key counts here.
        if used.iter().all(|id| shared.seal.has_key(*id)) {
            key_checked_terms.insert(partition, owner.epoch);
        } else {
            due = shared.client.applied_index(partition);
        }
    }
    lease.release().await;
    if let Some(index_min) = due {
        archive_snapshot(shared, owner, index_min).await?;
    }
    let keep_from = Timestamp::from_millis(now_ms.saturating_sub(keep_ms));
    while should_prune && keep_ms > 0 && !*shared.stop.borrow() {
        let started = Instant::now();
        let mut lease = acquire(shared).await?;
        let pruned = snapshots::prune(&mut lease, partition, keep_from);
        let pruned = within(WRITE_WAIT, pruned).await?;
        lease.release().await;
        if pruned == 0 {
            break;
        }
        tokio::time::sleep(started.elapsed()).await;
    }
    Ok(())
}

/// Writes the partition's newest snapshot, one at or after `index_min`, to the database.
async fn archive_snapshot(
    shared: &PumpContext,
    owner: Owner,
    index_min: u64,
) -> Result<(), MaintenanceError> {
    let partition = owner.partition;
    let client = &shared.client;
    let newest = client.newest_snapshot(partition);
    if newest.as_ref().is_none_or(|(index, _)| *index < index_min) {
        let deadline = Instant::now() + SNAPSHOT_WAIT;
        let node = client.node_id();
        client.take_snapshot(node, partition, deadline).await?;
    }
    let Some((index, path)) = client
        .newest_snapshot(partition)
        .filter(|(index, _)| *index >= index_min)
    else {
        return Ok(());
    };
    let grid_id = owner.grid_id.as_u128();
    let opening = tokio::task::spawn_blocking(move || {
        // An open file stays readable even after a newer snapshot replaces it.
        let file = File::open(&path)?;
        Ok::<_, MaintenanceError>((file, summarize_snapshot(&path, grid_id, partition)?))
    });
    let Ok(opened) = opening.await else {
        return Ok(());
    };
    let (mut file, summary) = opened?;
    loop {
        let mut lease = acquire(shared).await?;
        let cleared = within(
            WRITE_WAIT,
            snapshots::clear_unfinished(&mut lease, partition),
        )
        .await?;
        lease.release().await;
        if cleared == 0 {
            break;
        }
    }
    let mut chunks = 0;
    loop {
        // A deposed leader could not commit the snapshot, and its chunks would collide with those of its successor.
        if self::owner(shared, partition) != Some(owner) {
            return Ok(());
        }
        let started = Instant::now();
        let (cipher, position) = (
            shared.seal.clone(),
            chunk_position(partition, index, chunks),
        );
        let reading = tokio::task::spawn_blocking(move || {
            let chunk = next_chunk(&mut file, &cipher, &position)?;
            Ok::<_, std::io::Error>((file, chunk))
        });
        let Ok(read) = reading.await else {
            return Ok(());
        };
        let (returned_file, chunk) = read?;
        file = returned_file;
        let Some(chunk) = chunk else { break };
        let mut lease = acquire(shared).await?;
        let writing = snapshots::write_chunk(&mut lease, partition, index, chunks, &chunk);
        within(WRITE_WAIT, writing).await?;
        lease.release().await;
        chunks += 1;
        tokio::time::sleep(started.elapsed()).await;
    }
    let mut lease = acquire(shared).await?;
    let finished = snapshots::finish(&mut lease, owner, summary, chunks);
    let finished = within(WRITE_WAIT, finished).await?;
    lease.release().await;
    if finished {
        metrics::counter!("pump_archived_states_total", "partition" => partition.to_string())
            .increment(1);
        tracing::info!(%partition, index, chunks, "a state is archived");
    }
    Ok(())
}
