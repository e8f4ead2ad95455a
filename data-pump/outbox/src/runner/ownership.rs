//! Decides whether this grid may run a partition's outbox jobs.
//!
//! A partition records the ID of the grid that runs its jobs. A restored grid has a new ID, so it holds every job until
//! `grid outbox release` records that ID. A partition that never had a job records no grid. It is claimed with its first
//! job, unless the rest of the grid is still held.

use std::time::{Duration, Instant};

use grid::GridClient;
use processing_unit::Platform;

/// How long other nodes may take to report their partitions.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a report is reused, so that a burst of jobs does not become a burst of status requests.
const STATUS_AGE_MAX: Duration = Duration::from_secs(1);

/// Whether the grid is restored and not yet released, and when that was last checked.
#[derive(Debug, Default)]
pub(crate) struct RestoreHold(Option<(bool, Instant)>);

impl RestoreHold {
    /// Whether any reachable replica still names another grid as the owner of its jobs.
    pub(crate) async fn is_active(&mut self, client: &GridClient<Platform>) -> bool {
        if let Some((is_held, _)) = self.0.filter(|(_, at)| at.elapsed() < STATUS_AGE_MAX) {
            return is_held;
        }
        let nodes = client.cluster_status(Instant::now() + STATUS_TIMEOUT).await;
        let mut statuses = nodes.iter().filter_map(|node| node.status.as_ref());
        let is_held = statuses.any(|status| {
            let replicas = status.replicas.iter();
            let mut owners = replicas.filter_map(|replica| replica.post.errands_grid.as_ref());
            owners.any(|owner| *owner != status.grid_id)
        });
        self.0 = Some((is_held, Instant::now()));
        is_held
    }
}
