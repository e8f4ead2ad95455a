//! Rebuilds a replica's state from a snapshot of its leader, while the replica stays in its Raft group.
//!
//! ```text
//!   leader: a snapshot ──chunks──► file ─► state ─► + own log up to the present ─► swapped in
//! ```
//!
//! The leader sends its oldest snapshot that the replica's own log continues from. If the replica later becomes leader, it can
//! replay from that snapshot every change event that the pump may still need.
//!
//! Only the state and the snapshots are replaced. The log and the vote are still correct and must stay: other replicas rely on
//! this replica's acknowledgements. A voter that lost them could help elect a leader that lacks acknowledged writes.
//!
//! Invariants: the old state is freed before the new one is loaded. A crash at any point leaves either the old
//! state, still marked as diverged, or the new state.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use grid_core::{PartitionId, codec};
use serde::{Deserialize, Serialize};
#[cfg(not(feature = "sim"))]
use tokio::io::AsyncReadExt;

use crate::error::OperationError;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, AsyncFile, monotonic_now};
use crate::raft::SnapshotPosition;
use crate::recovery::replay;
use crate::replica::member::RaftMember;
use crate::service::wire::SERVICE_FETCH;
use crate::snapshot::{discard, transfer};
use crate::storage::retention;
use crate::transport::{Lane, StreamReceiver, StreamSender};

const CHUNK_BYTES: usize = 1 << 20;
/// The most chunks that may be sent but unacknowledged.
const CHUNKS_IN_FLIGHT_MAX: usize = 8;
/// While the leader takes a snapshot, it sends a keep-alive at this interval. Older builds cannot read that, but time out soon after.
const KEEP_ALIVE_PERIOD: Duration = Duration::from_secs(60);
/// A peer that sends nothing for this long has failed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(70);
/// How long to wait for the replica to apply the snapshot's index, or its first entry.
const CATCH_UP_WAIT: Duration = Duration::from_secs(30);
const CATCH_UP_POLL: Duration = Duration::from_millis(20);

/// A follower's request for a snapshot of the leader.
#[derive(Serialize, Deserialize)]
pub(crate) struct FetchRequest {
    pub(crate) partition: PartitionId,
    /// The snapshot must be at or after this index.
    index_min: u64,
}

/// The first message of a snapshot transfer.
#[derive(Serialize, Deserialize)]
struct FetchHeader {
    position: SnapshotPosition,
    bytes: u64,
}

/// The result of a successful replica rebuild.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebuilt {
    /// The partition whose replica was rebuilt.
    pub partition: PartitionId,
    /// The node that holds the rebuilt replica.
    pub node_id: NodeId,
    /// The leader that sent the snapshot.
    pub from_node: NodeId,
    /// The log index of the leader's snapshot.
    pub snapshot_index: u64,
    /// The replica's applied index when it resumed serving.
    pub index: u64,
}

fn failed(error: impl std::fmt::Display) -> OperationError {
    OperationError::Failed(error.to_string())
}

/// Rebuilds this node's replica of a partition.
///
/// # Errors
/// See [`OperationError`]. The replica keeps its old state, or loads it again.
pub(crate) async fn rebuild(
    components: &Components,
    partition: PartitionId,
) -> Result<Rebuilt, OperationError> {
    rebuild_from(components, partition, 0).await
}

/// Like [`rebuild`], with a snapshot at or after `index_min`.
pub(super) async fn rebuild_from(
    components: &Components,
    partition: PartitionId,
    index_min: u64,
) -> Result<Rebuilt, OperationError> {
    let member = components
        .replicas
        .get(partition)
        .ok_or(OperationError::NotHeld)?;
    let locked = components.replicas.rebuilding.try_lock();
    let _rebuilding = locked.map_err(|_| OperationError::Busy)?;
    let _loading = member
        .snapshots
        .loading()
        .try_lock()
        .map_err(|_| OperationError::Busy)?;
    let leader = member.leadership.borrow().leader;
    let from = match leader {
        Some(node) if node == components.node => return Err(OperationError::Leads),
        Some(node) => node,
        None => return Err(OperationError::NoLeader),
    };
    let started = monotonic_now();
    let replaced = async {
        let position = fetch(components, &member, from, index_min).await?;
        Ok((position.index(), replace_state(&member, position).await?))
    };
    // The disk may be full, so remove the partial file.
    let replaced: Result<_, OperationError> = replaced.await;
    let (snapshot_index, index) =
        replaced.inspect_err(|_| discard(&member.snapshots.incoming().path))?;
    let took = platform::since(started);
    metrics::histogram!("grid_rebuild_seconds").record(took.as_secs_f64());
    tracing::info!(%partition, from, snapshot_index, index, "a replica was rebuilt");
    Ok(Rebuilt {
        partition,
        node_id: components.node,
        from_node: from,
        snapshot_index,
        index,
    })
}

/// Loads the fetched snapshot and the log after it. Returns the index at which the replica serves again.
async fn replace_state(
    member: &Arc<RaftMember>,
    position: SnapshotPosition,
) -> Result<u64, OperationError> {
    let reached = async {
        while member.group.state().applied_index < position.index() {
            tokio::time::sleep(CATCH_UP_POLL).await;
        }
    };
    tokio::time::timeout(CATCH_UP_WAIT, reached)
        .await
        .map_err(|_| OperationError::TimedOut)?;
    let rebuilt = Arc::clone(member);
    let loading = platform::blocking(move || {
        let RaftMember {
            snapshots,
            replica,
            group,
            ..
        } = &*rebuilt;
        replica.unload("the replica is being rebuilt");
        let mut state = snapshots.load(&snapshots.incoming(), &replica.memory)?;
        replay::catch_up(group, replica, &mut *state).map(|()| state)
    });
    let state = loading.await.map_err(failed)?.map_err(failed)?;
    let RaftMember {
        snapshots,
        replica,
        group,
        ..
    } = &**member;
    // From here on, a restart uses the fetched snapshot.
    snapshots
        .adopt(&snapshots.incoming(), &position)
        .map_err(failed)?;
    snapshots.unmark_diverged().map_err(failed)?;
    replica.forget_halt().map_err(failed)?;
    replica.clear_divergence();
    group.set_may_lead(true);
    let index = group.resume(state).await.map_err(failed)?;
    member.check_in_service().map(|()| index)
}

/// Downloads a snapshot from the leader into the store's `incoming` file.
async fn fetch(
    components: &Components,
    member: &RaftMember,
    from: NodeId,
    index_min: u64,
) -> Result<SnapshotPosition, OperationError> {
    let request = FetchRequest {
        partition: member.replica.partition(),
        index_min: index_min.max(member.group.state().purged_index),
    };
    let header = codec::encode(&request).map_err(failed)?;
    let (sender, mut receiver) = components
        .transport
        .open_stream(from, Lane::Bulk, SERVICE_FETCH, header.into())
        .map_err(|_| OperationError::Unreachable { node: from })?;
    let header: FetchHeader = loop {
        let message = transfer::next(&mut receiver, IDLE_TIMEOUT)
            .await
            .map_err(failed)?;
        if !message.is_empty() {
            break codec::decode(&message).map_err(failed)?;
        }
    };
    member.snapshots.check_room(header.bytes).map_err(failed)?;
    let file = member.snapshots.incoming();
    transfer::receive(
        &file,
        header.bytes,
        (&sender, &mut receiver),
        IDLE_TIMEOUT,
        || (),
    )
    .await
    .map_err(failed)?;
    Ok(header.position)
}

/// Takes a snapshot at the applied index, unless one exists there. Returns the snapshot's index.
pub(crate) async fn take_snapshot(member: &RaftMember) -> Result<u64, OperationError> {
    member.check_in_service()?;
    // A new group has no state to snapshot until it has applied its first leader's entry.
    let mut applied = member.replica.applied();
    let begun = applied.wait_for(|applied| *applied > 0);
    let begun = tokio::time::timeout(CATCH_UP_WAIT, begun).await;
    let applied = *begun
        .map_err(|_| OperationError::TimedOut)?
        .map_err(failed)?;
    let newest = member.snapshots.newest_index().unwrap_or(0);
    if newest < applied && !retention::take(member, newest).await {
        let failure = member.snapshots.failure();
        return Err(failure.map_or(OperationError::TimedOut, |failure| failed(failure.reason)));
    }
    member
        .snapshots
        .newest_index()
        .ok_or(OperationError::TimedOut)
}

/// The leader's side of [`fetch`]. An error ends the stream.
pub(crate) async fn serve_fetch(
    member: &RaftMember,
    request: FetchRequest,
    sender: StreamSender,
    mut receiver: StreamReceiver,
) {
    if let Err(error) = send(member, &request, &sender, &mut receiver).await {
        tracing::warn!(%error, partition = %member.replica.partition(), "a snapshot was not sent");
    }
}

async fn send(
    member: &RaftMember,
    request: &FetchRequest,
    sender: &StreamSender,
    receiver: &mut StreamReceiver,
) -> io::Result<()> {
    member.check_in_service().map_err(io::Error::other)?;
    let mut stored = member.snapshots.oldest_from(request.index_min);
    if stored.is_none() {
        transfer::keep_alive(sender, KEEP_ALIVE_PERIOD, take_snapshot(member))
            .await
            .map_err(io::Error::other)?;
        stored = member.snapshots.newest();
    }
    let (position, snapshot) = stored.ok_or_else(|| io::Error::other("there is no snapshot"))?;
    // Retention may remove the file during the transfer. The open handle stays valid.
    let mut file = AsyncFile::open(&snapshot.path).await?;
    let mut left = file.metadata().await?.len();
    let header = FetchHeader {
        position,
        bytes: left,
    };
    let header = codec::encode(&header).map_err(|error| io::Error::other(error.to_string()))?;
    sender.send(header.into()).await.map_err(io::Error::other)?;
    let mut unacknowledged = 0;
    while left > 0 || unacknowledged > 0 {
        while left > 0 && unacknowledged < CHUNKS_IN_FLIGHT_MAX {
            let length = CHUNK_BYTES.min(usize::try_from(left).unwrap_or(CHUNK_BYTES));
            let mut chunk = vec![0; length];
            file.read_exact(&mut chunk).await?;
            left -= chunk.len() as u64;
            unacknowledged += 1;
            sender.send(chunk.into()).await.map_err(io::Error::other)?;
        }
        transfer::next(receiver, IDLE_TIMEOUT).await?;
        unacknowledged -= 1;
    }
    Ok(())
}
