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

use crate::cluster::grid_view::GridView;
use crate::coalescer::Coalescer;
use crate::node_id::NodeId;
use crate::replica::member::RaftMember;
use crate::service::wire::SERVICE_APPLIED_INDEXES;

/// After this time, the reads of an exchange become queries, which find a new leader.
const EXCHANGE_TIMEOUT: Duration = Duration::from_millis(250);

type Indexes = Arc<SetOnce<BTreeMap<PartitionId, u64>>>;

#[derive(Default)]
struct Exchange {
    partitions: BTreeSet<PartitionId>,
    indexes: Indexes,
}

impl Exchange {
    async fn send(self, view: Arc<GridView>, node: NodeId) {
        let service = SERVICE_APPLIED_INDEXES;
        let reply = view.call(node, service, &self.partitions, EXCHANGE_TIMEOUT);
        // Only this task sets the result.
        let _ = self.indexes.set(reply.await.unwrap_or_default());
    }
}

/// The exchanges of a router and its clones, by peer.
#[derive(Default)]
pub(super) struct Exchanges(Mutex<BTreeMap<NodeId, Arc<Coalescer<Exchange>>>>);

impl Exchanges {
    pub(super) fn join(
        &self,
        view: &Arc<GridView>,
        member: Arc<RaftMember>,
    ) -> Option<FollowerRead> {
        let leader = member.leadership.borrow().leader;
        let leader = leader.filter(|leader| *leader != view.node)?;
        if !(member.is_serving() && member.group.has_applied_its_log() && view.has_follower_reads())
            || view.detour(leader).is_some()
        {
            return None;
        }
        let add = |exchange: &mut Exchange| {
            exchange.partitions.insert(member.replica.partition());
            Arc::clone(&exchange.indexes)
        };
        let sender = || {
            let view = Arc::clone(view);
            move |exchange: Exchange| exchange.send(view, leader)
        };
        let indexes = self.0.lock().entry(leader).or_default().join(add, sender);
        Some(FollowerRead { member, indexes })
    }
}

/// A read whose exchange is under way, whether or not anybody awaits it.
pub struct FollowerRead {
    member: Arc<RaftMember>,
    indexes: Indexes,
}

impl std::fmt::Debug for FollowerRead {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "FollowerRead({})", self.member.replica.partition())
    }
}

impl FollowerRead {
    /// Calls `read` with the follower's state, if the leader confirms that it has the same. `read` must be quick, because it
    /// blocks new entries from being applied. After `None`, send a query.
    pub async fn finish<T>(&self, read: impl FnOnce(&dyn Partition) -> T) -> Option<T> {
        let replica = &self.member.replica;
        let index = *self.indexes.wait().await.get(&replica.partition())?;
        let answer = replica.read_loaded(|state| {
            (state.applied_index() == index && !replica.has_diverged()).then(|| read(state))
        })??;
        self.member.queries.increment(1);
        Some(answer)
    }
}
