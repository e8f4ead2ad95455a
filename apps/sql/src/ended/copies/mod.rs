//! Keeps new packs on the nodes' disks, because a database failover may lose the last transactions.
//!
//! A *copy* is an immutable file with the encrypted packs that one write stored for one partition.
//!
//! ```text
//!   eviction ─► store ─ replication ─► the stores of the partition's replicas
//!                 └──── repair ──────► the database, if it lacks a pack that the grid uses
//! ```
//!
//! Invariants:
//! - From feature level 25, a new pack's entity is evicted only after a majority of its replicas has synced the copy.
//! - Every node with a copy replicates it and repairs from it, so neither depends on a leader.
//! - A copy expires after [`BACKED_UP_AFTER`], and is then deleted once the database is seen to have its packs.
//! - A replaced pack is never written again, so erased data does not return.

mod repair;
mod replication;

use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::archive::pump_api::{CopyId, CopyRequest, PumpRequest, PumpResponse};
use grid::NodeId;
use grid::jobs::Job;

use super::error::PackError;
use super::shared::Shared;
pub(super) use repair::request_repair;
pub(super) use replication::create;
pub(crate) use replication::hand_over;

/// After this long, a nightly database backup includes a pack.
pub(super) const BACKED_UP_AFTER: Duration = Duration::from_secs(25 * 3_600);

/// Replicates this node's copies until the pump stops.
pub(super) async fn keep_replicating(shared: Arc<Shared>, job: Job) {
    let replicating = Box::pin(replication::run(&shared, &job));
    shared.pump.until_stopped(replicating).await;
}

/// Repairs the database from this node's copies, and deletes expired ones, until the pump stops.
pub(super) async fn keep_repairing(shared: Arc<Shared>, job: Job) {
    let repairing = Box::pin(repair::run(&shared, &job));
    shared.pump.until_stopped(repairing).await;
}

/// Serves another pump's request.
pub(super) async fn serve(
    shared: &Arc<Shared>,
    request: CopyRequest,
) -> Result<PumpResponse, PackError> {
    match request {
        CopyRequest::Append {
            copy,
            offset,
            piece,
        } => {
            let stored = replication::append(shared, copy, offset, piece.into_vec()).await;
            Ok(PumpResponse::Appended(
                stored.map_err(|error| error.to_string()),
            ))
        }
        CopyRequest::Repair(pack) => repair::repair_pack(shared, pack).await,
    }
}

/// Returns `None` if the node is unreachable or busy, has no pump, or runs an older build.
async fn request(
    shared: &Shared,
    node: NodeId,
    request: CopyRequest,
    deadline: Instant,
) -> Option<PumpResponse> {
    let payload = PumpRequest::Copy(request).encode().ok()?;
    let response = shared.client.inquire_node(node, payload.into(), deadline);
    PumpResponse::decode(&response.await?).ok()
}

/// Zero without an agreed time, so that no copy expires.
fn age(copy: CopyId) -> Duration {
    let now = grid::time::if_agreed().unwrap_or_default();
    Duration::from_millis(now.as_millis().saturating_sub(copy.created_ms))
}
