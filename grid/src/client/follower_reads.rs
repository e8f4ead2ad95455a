//! Linearizable reads on a follower's own replica, so that no value travels between nodes.
//!
//! An *exchange* asks one peer for the applied index of partitions whose lease it holds. A read joins only an exchange that has not
//! been sent, and is answered if the local replica is exactly at that index. A later state would not do: a leader may apply an
//! entry after its followers, and its own reads would then go back in time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use grid_core::PartitionId;
use grid_core::erased::Partition;
use parking_lot::Mutex;
use tokio::sync::SetOnce;

use super::{ROUTE_CHECK_PERIOD, Router};
use crate::cluster::grid_view::GridView;
use crate::node_id::NodeId;
use crate::replica::member::RaftMember;
use crate::service::wire::SERVICE_APPLIED_INDEXES;

/// Reads gather while the peer's previous exchange is in flight, but no longer than this.
const GATHER_TIME_MAX: Duration = Duration::from_millis(5);

type Indexes = Arc<SetOnce<BTreeMap<PartitionId, u64>>>;

#[derive(Default)]
struct Peer {
    /// The partitions of the exchange that has not been sent, and the place for its result.
    unsent: Option<(BTreeSet<PartitionId>, Indexes)>,
    in_flight: Arc<tokio::sync::Mutex<()>>,
}

/// The exchanges of a router and its clones.
#[derive(Default)]
pub(super) struct Exchanges(Mutex<BTreeMap<NodeId, Peer>>);

impl Exchanges {
    async fn send(
        self: Arc<Self>,
        view: Arc<GridView>,
        node: NodeId,
        in_flight: Arc<tokio::sync::Mutex<()>>,
    ) {
        let _turn = tokio::time::timeout(GATHER_TIME_MAX, in_flight.lock()).await;
        let unsent = self
            .0
            .lock()
            .get_mut(&node)
            .and_then(|peer| peer.unsent.take());
        if let Some((partitions, indexes)) = unsent {
            let reply = view.call(
                node,
                SERVICE_APPLIED_INDEXES,
                &partitions,
                ROUTE_CHECK_PERIOD,
            );
            // Only this task sets the result.
            let _ = indexes.set(reply.await.unwrap_or_default());
        }
    }
}

impl Router {
    /// Calls `read` with the state of the local follower, if the leader confirms that it has the same. Such a read is
    /// linearizable. `read` must be quick, because it blocks new entries from being applied. After `None`, send a query.
    pub async fn read_on_follower<T>(
        &self,
        partition: PartitionId,
        read: impl FnOnce(&dyn Partition) -> T,
    ) -> Option<T> {
        let member = self.replica(partition)?;
        let index = *self
            .join_exchange(&member, partition)?
            .wait()
            .await
            .get(&partition)?;
        let answer = member.replica.read_loaded(|state| {
            (state.applied_index() == index && !member.replica.has_diverged()).then(|| read(state))
        })??;
        member.queries.increment(1);
        Some(answer)
    }

    /// `None` if an exchange would probably only delay the read.
    fn join_exchange(&self, member: &RaftMember, partition: PartitionId) -> Option<Indexes> {
        let view = &self.grid_view;
        let leader = member
            .leadership
            .borrow()
            .leader
            .filter(|leader| *leader != view.node)?;
        if !(member.is_serving() && member.group.has_applied_its_log() && view.has_follower_reads())
            || view.detour(leader).is_some()
        {
            return None;
        }
        let mut peers = self.exchanges.0.lock();
        let Peer { unsent, in_flight } = peers.entry(leader).or_default();
        let (partitions, indexes) = unsent.get_or_insert_with(|| {
            // In the caller's task, a blocked or closed connection would stall the other callers.
            tokio::spawn(Arc::clone(&self.exchanges).send(
                Arc::clone(view),
                leader,
                Arc::clone(in_flight),
            ));
            Default::default()
        });
        partitions.insert(partition);
        Some(Arc::clone(indexes))
    }
}
