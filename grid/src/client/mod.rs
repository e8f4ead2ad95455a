//! The routing client: finds a partition's leader, sends it the command, and retries with the same idempotency
//! key until the deadline.
//!
//! This file has the routing. `commands` executes commands, `reads` runs queries and opens change feeds, and `relay` sends
//! cross-partition messages. A [`Router`] offers these to any process that can reach the nodes. A [`NodeClient`] exists only on a
//! node, and adds access to local replicas and the node administration in `admin`. Neither is generic over the space, so both are
//! compiled once. [`SpaceClient`] is a thin typed wrapper around either of them.

pub(crate) mod admin;
mod commands;
pub(crate) mod connection;
pub(crate) mod doubt;
mod each;
pub(crate) mod follower_reads;
mod gateway_clock;
mod gathering;
mod inquiries;
mod jobs;
pub(crate) mod leader_commands;
mod observers;
pub(crate) mod pack_copies;
mod reads;
mod relay;
pub(crate) mod restore_time;
pub(crate) mod route_finder;
pub(crate) mod snapshot_stream;

use std::marker::PhantomData;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use grid_core::entry::LEVEL_FIRST;
use grid_core::{PartitionId, SlotLayout};
use tokio::sync::watch;

use crate::cluster::grid_view::GridView;
use crate::error::GridError;
use crate::leadership::Leadership;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::remaining;
use crate::raft::ProposalError;
use crate::replica::member::{CommitReceiver, RaftMember};
use crate::transport::Lane;
use follower_reads::FollowerRead;

pub use crate::proposer::command::EncodedCommand;
pub use commands::{CommandRequest, Executed};
pub use reads::{Answered, LogError, LoggedEntry, Read};
pub use relay::OpenJobs;

/// The timeout of one attempt to reach a leader. After it, the client looks up the leader again.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(3_000);
/// How often a pending attempt checks whether its route is still the right one.
const ROUTE_CHECK_PERIOD: Duration = Duration::from_millis(250);
/// The pause before a retry, unless the leader changes sooner.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// The node that gets a request, and the peer that forwards it, if any.
type Route = (NodeId, Option<NodeId>);

/// An untyped handle on the grid for any process that can reach its nodes. It is cheap to clone. Commands, queries and change
/// feeds need the space's types, and go through a [`SpaceClient`].
#[derive(Clone)]
pub struct Router {
    pub(crate) grid_view: Arc<GridView>,
    /// The local node, if this process is a node.
    components: Option<Arc<Components>>,
    gathering: Arc<gathering::Gathering>,
    exchanges: Arc<follower_reads::Exchanges>,
    fails_fast: bool,
}

impl std::fmt::Debug for Router {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Router({})", self.grid_view.node)
    }
}

impl Router {
    /// Starts a linearizable read on the local follower. `None` if that would probably only delay it: send a query instead.
    #[must_use]
    pub fn begin_follower_read(&self, partition: PartitionId) -> Option<FollowerRead> {
        let member = self.replica(partition)?;
        self.exchanges.join(&self.grid_view, member)
    }
}

impl AsRef<Self> for Router {
    fn as_ref(&self) -> &Self {
        self
    }
}

/// A [`Router`] on a node, with access to the local replicas and to node administration. It is cheap to clone.
#[derive(Clone)]
pub struct NodeClient {
    router: Router,
    pub(crate) components: Arc<Components>,
}

impl std::fmt::Debug for NodeClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "NodeClient(node {})", self.components.node)
    }
}

impl AsRef<Router> for NodeClient {
    fn as_ref(&self) -> &Router {
        &self.router
    }
}

impl Deref for NodeClient {
    type Target = Router;

    fn deref(&self) -> &Router {
        &self.router
    }
}

/// A typed client for the commands, queries and change feeds of the space `S`. It is cheap to clone.
pub struct SpaceClient<S, H> {
    handle: H,
    space: PhantomData<fn() -> S>,
}

/// A typed client for any process that can reach the nodes.
pub type RoutingClient<S> = SpaceClient<S, Router>;

/// A typed client on a node, which also offers access to the local replicas and node administration.
pub type GridClient<S> = SpaceClient<S, NodeClient>;

impl<S, H> SpaceClient<S, H> {
    pub(crate) fn of(handle: H) -> Self {
        Self {
            handle,
            space: PhantomData,
        }
    }
}

impl<S, H: Clone> SpaceClient<S, H> {
    /// A client of the same grid with the types of another space. The grid's own space must encode the messages that are used in
    /// the same way. Only `next_erased` reads a feed of another space.
    #[must_use]
    pub fn for_space<T>(&self) -> SpaceClient<T, H> {
        SpaceClient::of(self.handle.clone())
    }
}

impl<S, H: Clone> Clone for SpaceClient<S, H> {
    fn clone(&self) -> Self {
        Self::of(self.handle.clone())
    }
}

impl<S, H: std::fmt::Debug> std::fmt::Debug for SpaceClient<S, H> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.handle.fmt(f)
    }
}

impl<S, H> Deref for SpaceClient<S, H> {
    type Target = H;

    fn deref(&self) -> &H {
        &self.handle
    }
}

impl<S> RoutingClient<S> {
    /// Makes requests fail before their deadline while this process [is cut off](Router::is_cut_off) from their partition, so that
    /// callers can turn to another gateway.
    #[must_use]
    pub fn failing_fast(mut self) -> Self {
        self.handle.fails_fast = true;
        self
    }
}

impl<S> GridClient<S> {
    /// Returns a client with only the operations that need no local node.
    #[must_use]
    pub fn routing(&self) -> RoutingClient<S> {
        SpaceClient::of(self.handle.router.clone())
    }
}

impl NodeClient {
    pub(crate) fn new(components: Arc<Components>) -> Self {
        Self {
            router: Router {
                grid_view: Arc::clone(&components.grid_view),
                components: Some(Arc::clone(&components)),
                gathering: Arc::default(),
                exchanges: Arc::default(),
                fails_fast: false,
            },
            components,
        }
    }

    /// The ID of the local node.
    #[must_use]
    pub fn node_id(&self) -> NodeId {
        self.components.node
    }

    /// The partitions that have a replica on this node, at this moment.
    pub fn local_partitions(&self) -> impl Iterator<Item = PartitionId> + use<> {
        let replicas = self.components.replicas.partitions();
        replicas.into_iter().map(|(partition, _)| partition)
    }

    /// The smoothed current latency of the partition's writes, from proposal to apply. It is zero if this node is not the leader
    /// or there are no writes. Background work uses it to throttle itself.
    #[must_use]
    pub fn commit_delay(&self, partition: PartitionId) -> Duration {
        let member = self.replica(partition);
        member.map_or(Duration::ZERO, |member| {
            member.replica.commit_delay().average()
        })
    }

    /// The smoothed current latency of the commands sent through this node, regardless of which node applies
    /// them. It is zero if there are no commands.
    #[must_use]
    pub fn command_delay(&self) -> Duration {
        self.grid_view.command_delay.average()
    }
}

impl Router {
    pub(crate) fn without_node(grid_view: Arc<GridView>) -> Self {
        Self {
            grid_view,
            components: None,
            gathering: Arc::default(),
            exchanges: Arc::default(),
            fails_fast: false,
        }
    }

    /// The mapping from keys to partitions.
    #[must_use]
    pub fn layout(&self) -> SlotLayout {
        self.grid_view.layout
    }

    /// The grid's ID. A grid that is restored from a backup gets a new ID.
    #[must_use]
    pub fn grid_id(&self) -> u128 {
        self.grid_view.grid_id
    }

    /// The grid's feature level, as last seen by this process; see [`grid_core::Space::RULES`].
    #[must_use]
    pub fn feature_level(&self) -> u16 {
        let map = self.grid_view.map.borrow();
        map.as_ref().map_or(LEVEL_FIRST, |map| map.rules)
    }

    /// The client-facing URLs of the live gateways: that of this process, those of reachable nodes that are not about to leave,
    /// and the standalone gateways. Nodes without a gateway are omitted.
    #[must_use]
    pub fn gateways(&self) -> Vec<String> {
        let own = self.grid_view.node;
        let map = self.grid_view.current_map();
        let node_gateways = map.iter().flat_map(|map| map.members());
        let node_gateways = node_gateways.filter(|(node, entry)| {
            let is_reachable = *node == own || self.grid_view.transport.is_reachable(*node);
            is_reachable && entry.is_eligible() && !entry.gateway_address.is_empty()
        });
        let node_gateways = node_gateways.map(|(_, entry)| entry.gateway_address.clone());
        let others = self.grid_view.gateways.live().into_iter();
        node_gateways.chain(others.map(|entry| entry.url)).collect()
    }

    /// Watches a partition's leadership. Without a local replica, changes arrive slightly later and the term may be unknown.
    ///
    /// # Errors
    /// [`GridError::UnknownPartition`].
    pub fn leadership(
        &self,
        partition: PartitionId,
    ) -> Result<watch::Receiver<Leadership>, GridError> {
        self.grid_view
            .leaderships
            .get(&partition)
            .map(watch::Sender::subscribe)
            .ok_or(GridError::UnknownPartition)
    }

    /// Whether requests for a partition can be routed. With a local replica, the leader must be known. A node without a replica
    /// is ready, because it finds the leader on demand. Any other process must reach a node that has a replica.
    #[must_use]
    pub fn is_ready_for(&self, partition: PartitionId) -> bool {
        let has_leader = self.grid_view.leader(partition).is_some();
        match &self.components {
            Some(components) if components.replicas.get(partition).is_some() => has_leader,
            // The founders of a restored grid still load their replicas when the gateway starts.
            Some(components) => {
                components.local_state.has_applied_map()
                    || !self
                        .grid_view
                        .holders(partition)
                        .contains(&self.grid_view.node)
            }
            None => self
                .nearest(partition, &[])
                .is_ok_and(|node| node.is_some()),
        }
    }

    /// The local node, if this process is a node.
    pub(crate) fn node(&self) -> Option<&Arc<Components>> {
        self.components.as_ref()
    }

    /// The local replica of a partition.
    pub(crate) fn replica(&self, partition: PartitionId) -> Option<Arc<RaftMember>> {
        self.components.as_ref()?.replicas.get(partition)
    }

    /// The local replica, if it can serve reads. A diverged, halted or unloaded replica cannot.
    fn serving_replica(&self, partition: PartitionId) -> Option<Arc<RaftMember>> {
        let own = self.replica(partition);
        own.filter(|member| member.is_serving() && member.replica.is_in_service())
    }

    pub(crate) fn check_partition(&self, partition: PartitionId) -> Result<(), GridError> {
        if partition.0 < self.grid_view.layout.partitions() {
            Ok(())
        } else {
            Err(GridError::UnknownPartition)
        }
    }

    /// The last known leader of a partition. Without one, and without a serving local replica, any reachable node with a replica.
    fn leader(&self, partition: PartitionId) -> Result<Option<NodeId>, GridError> {
        self.check_partition(partition)?;
        let leader = self.grid_view.leader(partition);
        let components = self.components.as_ref();
        if leader.is_some()
            || components.is_some_and(|components| components.replicas.is_serving(partition))
        {
            return Ok(leader);
        }
        Ok(self
            .remote_replicas(partition, Lane::Control)
            .first()
            .copied())
    }

    /// A reachable node that has a replica and is not in `excluded`. Prefers this node, unless its replica is stale and another
    /// is known to be fresh.
    fn nearest(
        &self,
        partition: PartitionId,
        excluded: &[NodeId],
    ) -> Result<Option<NodeId>, GridError> {
        self.check_partition(partition)?;
        let own = self.serving_replica(partition);
        let own = own.filter(|_| !excluded.contains(&self.grid_view.node));
        let is_outdated = |member: &RaftMember| {
            self.grid_view.routes.leader(partition).is_some() && !member.is_current()
        };
        if own.as_deref().is_some_and(|member| !is_outdated(member)) {
            return Ok(Some(self.grid_view.node));
        }
        let mut others = self.remote_replicas(partition, Lane::Control).into_iter();
        let other = others.find(|node| !excluded.contains(node));
        let behind_detour = || {
            self.grid_view.leader(partition).filter(|leader| {
                !excluded.contains(leader) && self.grid_view.detour(*leader).is_some()
            })
        };
        Ok(other
            .or(own.map(|_| self.grid_view.node))
            .or_else(behind_detour))
    }

    /// The connected nodes with a replica, best first: those that answer on `lane`, those that are known to be fresh, the leader.
    fn remote_replicas(&self, partition: PartitionId, lane: Lane) -> Vec<NodeId> {
        let view = &self.grid_view;
        let (leader, fresh) = (
            view.leader(partition),
            view.routes.fresh_replicas(partition),
        );
        let followers = view
            .holders(partition)
            .into_iter()
            .filter(|node| Some(*node) != leader);
        let mut nodes: Vec<_> = leader.into_iter().chain(followers).collect();
        nodes.retain(|node| view.transport.is_reachable(*node));
        nodes.sort_by_cached_key(|node| {
            (
                !view.transport.is_responsive(*node, lane),
                !fresh.contains(node),
            )
        });
        nodes
    }

    fn route_to(&self, node: NodeId) -> Route {
        (node, self.grid_view.detour(node))
    }

    /// Returns when an attempt on the route `taken` should be abandoned: `target` names another node, the direct link has been
    /// replaced by a detour, or this process is cut off. A node that is merely slow keeps its requests.
    async fn until_rerouted(
        &self,
        partition: PartitionId,
        taken: Route,
        target: impl Fn() -> Option<NodeId>,
    ) {
        let is_better = |route: Route| route.0 != taken.0 || (route != taken && route.1.is_some());
        loop {
            tokio::time::sleep(ROUTE_CHECK_PERIOD).await;
            self.grid_view
                .routes
                .has_slow_request
                .store(true, Ordering::Relaxed);
            if self.gives_up_on(partition)
                || target().is_some_and(|node| is_better(self.route_to(node)))
            {
                return;
            }
        }
    }

    /// Takes the hint of a node that did not serve a request as leader; `None` clears the cached leader. A late reply of an earlier
    /// leader changes nothing.
    fn redirect(&self, partition: PartitionId, asked: Option<NodeId>, hint: Option<NodeId>) {
        let known = self.grid_view.leader(partition);
        if known.is_none() || known == asked {
            self.cache_leader(partition, hint, 0);
        }
    }

    /// Caches the leader of a partition without a local replica.
    fn cache_leader(&self, partition: PartitionId, leader: Option<NodeId>, term: u64) {
        match &self.components {
            Some(components) => components.note_leader(partition, leader, term),
            None => self.grid_view.record_leader(partition, leader, term),
        }
    }

    /// Requests for a halted partition fail early, so that they do not use up the concurrency slots of requests for other partitions.
    fn is_halted(&self, partition: PartitionId) -> bool {
        self.grid_view.policy.borrow().halted.contains(&partition)
    }

    /// Pauses before a retry, and returns early if the leader changes.
    async fn pause(&self, partition: PartitionId, deadline: Instant) {
        let pause = RETRY_PAUSE.min(remaining(deadline));
        if let Some(member) = self.replica(partition) {
            let mut leadership = member.leadership.clone();
            leadership.borrow_and_update();
            let changed = tokio::time::timeout(pause, leadership.changed()).await;
            // A stopped replica's channel is closed and returns immediately, so sleep instead.
            if let Ok(Err(_)) = changed {
                tokio::time::sleep(pause).await;
            }
        } else {
            tokio::time::sleep(pause).await;
        }
    }
}

/// Waits until a submission that has no reply, such as a checkpoint or a delivery, is committed.
async fn await_commit(commit_receiver: CommitReceiver, deadline: Instant) -> Result<(), GridError> {
    match tokio::time::timeout_at(deadline.into(), commit_receiver).await {
        Ok(Ok(Err(ProposalError::Unknown)) | Err(_)) | Err(_) => Err(GridError::OutcomeUnknown),
        Ok(Ok(result)) => result.map_err(|_| GridError::Unavailable),
    }
}
