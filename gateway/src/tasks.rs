//! Tracks the gateway's tasks, and ends them at shutdown.

use std::time::Duration;

use grid::jobs::Task;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Tasks {
    /// Cancelled when the gateway stops accepting connections.
    pub(crate) closing: CancellationToken,
    /// Cancelled when the gateway stops.
    pub stopping: CancellationToken,
    running: TaskTracker,
}

impl Tasks {
    /// Runs a background job until the gateway stops.
    pub fn start(&self, job: Task) {
        self.spawn_until_stop(job);
    }

    /// Spawns the work of one connection or request, which runs to completion.
    pub(crate) fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.running.spawn(work);
    }

    /// Spawns a task that is cancelled when the gateway stops.
    pub(crate) fn spawn_until_stop(&self, work: impl Future<Output = ()> + Send + 'static) {
        let stopping = self.stopping.clone();
        self.running.spawn(async move {
            stopping.run_until_cancelled(work).await;
        });
    }

    /// Waits up to `timeout` for all tasks. Returns the number still running.
    pub async fn end(&self, timeout: Duration) -> usize {
        self.running.close();
        let ended = tokio::time::timeout(timeout, self.running.wait()).await;
        ended.map_or_else(|_| self.running.len(), |()| 0)
    }
}
