//! Commits results that no caller waits for in batches, so that a wave of such jobs needs no log entry for each.
//!
//! If the leader changes before a result's commit, its job runs again with the same key.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use grid::GridClient;
use grid::jobs::{JobSpec, Task};
use grid_core::PartitionId;
use grid_core::relay::outbox::JobUpdate;
use processing_unit::Platform;
use tokio::sync::mpsc;

/// The pause after a batch. The first result after a quiet time is committed at once.
const BATCH_PAUSE: Duration = Duration::from_millis(500);
/// The most results that wait. A job commits any further result itself.
const WAITING_MAX: usize = 4_096;
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// A job whose result was queued runs again after this long, if it still exists. It covers two batches that time out.
pub(super) const RECHECK_AFTER: Duration = Duration::from_secs(12);

static JOB: JobSpec = JobSpec::internal("outbox_results", "commits batches of outbox results");

#[derive(Clone, Debug)]
pub(super) struct BatchedResults(mpsc::Sender<(PartitionId, JobUpdate)>);

impl BatchedResults {
    /// Also returns the task that commits the batches.
    pub(super) fn new(client: GridClient<Platform>) -> (Self, Task) {
        let (sender, mut waiting) = mpsc::channel(WAITING_MAX);
        let jobs = client.jobs().clone();
        let committing = jobs.run(&JOB, |job| async move {
            let mut batch = Vec::new();
            while waiting.recv_many(&mut batch, WAITING_MAX).await > 0 {
                job.working();
                let deadline = Instant::now() + COMMIT_TIMEOUT;
                let mut commits = Vec::with_capacity(batch.len());
                for (partition, update) in batch.drain(..) {
                    commits.push(client.update_job(partition, update, deadline));
                }
                join_all(commits).await;
                job.succeeded();
                tokio::time::sleep(BATCH_PAUSE).await;
            }
            job.finish();
        });
        (Self(sender), committing)
    }

    /// Returns false if the queue is full.
    pub(super) fn try_queue(&self, partition: PartitionId, update: &JobUpdate) -> bool {
        self.0.try_send((partition, update.clone())).is_ok()
    }
}
