//! A process's cached view of the grid, and its connections to the nodes.
//!
//! Both nodes and client-only processes (see [`crate::client::connection`]) have one, and the routing client needs nothing
//! else. The view holds no replica and is not authoritative: it may be stale, and every caller must tolerate that.
//!
//! Invariants: the epoch of `map` only increases; `leaderships` has an entry for every group of the grid.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;
use grid_core::{PartitionId, SlotLayout, SpaceKind, codec};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::watch;

use super::elastic::policy::{Policy, Rank};
use super::gateways::Gateways;
use super::map::{ClusterMap, META};
use super::readiness_table::ReadinessTable;
use super::revocations::{RevocationUpdate, Revocations};
use super::routes::{Routes, forwarding_service};
use super::service_stage::{Retirement, ServiceStage};
use crate::health::smoothed_delay::SmoothedDelay;
use crate::health::status::NodeStatus;
use crate::jobs::Jobs;
use crate::leadership::Leadership;
use crate::node_id::NodeId;
use crate::platform::whole_ms;
use crate::service::wire::{ForwardHeader, SERVICE_STATUS};
use crate::transport::{Lane, PendingReply, Transport, TransportError};

/// Builds of this feature level and later know the placement policy, filtered feeds, batched queries and traced commands.
const ELASTIC_LEVEL: u16 = 22;
/// Builds of this feature level and later let a gathered command of another process wait for an entry.
const GATHERING_LEVEL: u16 = 35;
/// Builds of this feature level and later check keys.
const KEY_CHECK_LEVEL: u16 = 34;
/// Builds of this feature level and later confirm a follower's reads.
const FOLLOWER_READS_LEVEL: u16 = 39;
/// Builds of this feature level and later open a log whose segments were reused without zeroing.
const LEFTOVERS_LEVEL: u16 = 39;

pub(crate) struct GridView {
    /// This node's ID. A client-only process uses an ID that no node has.
    pub(crate) node: NodeId,
    pub(crate) grid_id: u128,
    pub(crate) layout: SlotLayout,
    pub(crate) leaderships: BTreeMap<PartitionId, watch::Sender<Leadership>>,
    pub(crate) map: watch::Sender<Option<Arc<ClusterMap>>>,
    /// The local copy of the revocation list.
    pub(crate) revocations: watch::Sender<Arc<Revocations>>,
    /// The local copy of the placement policy.
    pub(crate) policy: watch::Sender<Arc<Policy>>,
    pub(crate) retirement: watch::Sender<Retirement>,
    /// A space with fewer levels has each of the grid's features at its newest one.
    newest_level: u16,
    /// The client connections of this process's gateway.
    pub(crate) connections: AtomicU64,
    /// The client requests that this process's gateway answers.
    pub(crate) requests_per_s: AtomicU64,
    /// The live standalone gateways.
    pub(crate) gateways: Gateways,
    pub(super) readiness: ReadinessTable,
    /// This process's background jobs.
    pub(crate) jobs: Jobs,
    /// Latency of the commands from this process's clients, on whichever node they execute.
    pub(crate) command_delay: SmoothedDelay,
    pub(crate) transport: Transport,
    pub(crate) routes: Routes,
}

impl GridView {
    /// Creates a view with no map and no known leaders.
    pub(crate) fn new(
        kind: &dyn SpaceKind,
        node: NodeId,
        grid_id: u128,
        layout: SlotLayout,
        transport: Transport,
    ) -> Self {
        let groups = layout.iter().chain([META]);
        Self {
            node,
            grid_id,
            layout,
            leaderships: groups
                .map(|group| (group, watch::Sender::new(Leadership::default())))
                .collect(),
            map: watch::Sender::new(None),
            revocations: watch::Sender::new(Arc::default()),
            policy: watch::Sender::new(Arc::default()),
            retirement: watch::Sender::default(),
            newest_level: kind.feature_level(),
            connections: AtomicU64::new(0),
            requests_per_s: AtomicU64::new(0),
            gateways: Gateways::default(),
            readiness: ReadinessTable::default(),
            jobs: Jobs::default(),
            command_delay: SmoothedDelay::for_commands(),
            transport,
            routes: Routes::default(),
        }
    }

    /// The newest cluster map seen here; `None` before the grid is founded.
    pub(crate) fn current_map(&self) -> Option<Arc<ClusterMap>> {
        self.map.borrow().clone()
    }

    pub(crate) fn current_policy(&self) -> Arc<Policy> {
        self.policy.borrow().clone()
    }

    /// Replaces the cached policy if `policy` has a higher serial.
    pub(crate) fn learn_policy(&self, policy: Policy) {
        self.policy.send_if_modified(|cached| {
            let is_newer = cached.serial < policy.serial;
            if is_newer {
                *cached = Arc::new(policy);
            }
            is_newer
        });
    }

    /// Whether all nodes have the services of [`ELASTIC_LEVEL`].
    pub(crate) fn has_elastic_services(&self) -> bool {
        self.has_level(ELASTIC_LEVEL)
    }

    /// [`ELASTIC_LEVEL`], or the newest level of a space that has fewer.
    pub(super) fn elastic_level(&self) -> u16 {
        self.newest_level.min(ELASTIC_LEVEL)
    }

    /// Whether all nodes have the service of [`GATHERING_LEVEL`].
    pub(crate) fn has_gathered_commands(&self) -> bool {
        self.has_level(GATHERING_LEVEL)
    }

    pub(super) fn has_key_checks(&self) -> bool {
        self.has_level(KEY_CHECK_LEVEL)
    }

    pub(crate) fn has_follower_reads(&self) -> bool {
        self.has_level(FOLLOWER_READS_LEVEL)
    }

    pub(crate) fn allows_leftovers(&self) -> bool {
        self.has_level(LEFTOVERS_LEVEL)
    }

    fn has_level(&self, level: u16) -> bool {
        let map = self.map.borrow();
        map.as_ref()
            .is_some_and(|map| map.rules >= level.min(self.newest_level))
    }

    /// How suitable a node is to lead a group, according to the cached policy.
    pub(crate) fn rank(&self, partition: PartitionId, node: NodeId) -> Rank {
        let rank = |map: Arc<ClusterMap>| self.current_policy().rank(&map, partition, node);
        self.current_map().map_or(Rank::Preferred, rank)
    }

    /// The nodes with a replica of a group, according to the cached map.
    pub(crate) fn holders(&self, partition: PartitionId) -> Vec<NodeId> {
        let map = self.map.borrow();
        map.as_ref()
            .and_then(|map| map.groups.get(&partition))
            .map(|group| group.holders().collect())
            .unwrap_or_default()
    }

    /// All members in the cached map, or only this node if there is no map yet.
    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        match &*self.map.borrow() {
            Some(map) => map.members().map(|(node, _)| node).collect(),
            None => vec![self.node],
        }
    }

    /// The connected members, excluding this node. Those that have fallen silent come last.
    pub(crate) fn reachable(&self) -> Vec<NodeId> {
        let mut nodes = self.nodes();
        nodes.retain(|node| *node != self.node && self.transport.is_reachable(*node));
        nodes.sort_by_key(|node| !self.is_responsive(*node));
        nodes
    }

    /// Whether `node` is this node, or answers on the direct link.
    pub(crate) fn is_responsive(&self, node: NodeId) -> bool {
        node == self.node || self.transport.is_responsive(node, Lane::Control)
    }

    /// See [`Routes::detour`].
    pub(crate) fn detour(&self, node: NodeId) -> Option<NodeId> {
        self.routes.detour(node, |node| self.is_responsive(node))
    }

    pub(crate) fn has_route(&self, node: NodeId) -> bool {
        self.is_responsive(node) || self.detour(node).is_some()
    }

    /// The last known leader of a group. A stale replica misses elections, so a peer's newer report overrides it.
    pub(crate) fn leader(&self, partition: PartitionId) -> Option<NodeId> {
        let known = *self.leaderships.get(&partition)?.borrow();
        match self.routes.leader(partition) {
            Some((term, leader))
                if leader != self.node && (term > known.term || known.leader.is_none()) =>
            {
                Some(leader)
            }
            _ => known.leader,
        }
    }

    /// Caches the leader of a group in which this process is not a voter. A term of 0 means unknown.
    pub(crate) fn record_leader(&self, partition: PartitionId, leader: Option<NodeId>, term: u64) {
        if let Some(cached) = self.leaderships.get(&partition) {
            cached.send_if_modified(|cached| {
                let is_older = leader.is_some() && term != 0 && term < cached.term;
                if is_older || (cached.leader == leader && term <= cached.term) {
                    return false;
                }
                *cached = Leadership {
                    leader,
                    term: cached.term.max(term),
                    is_local: false,
                };
                true
            });
        }
    }

    /// Replaces the cached map if `map` has a higher epoch.
    pub(crate) fn learn_map(&self, map: ClusterMap) {
        self.map.send_if_modified(|cached| {
            let is_newer = cached
                .as_ref()
                .is_none_or(|cached| cached.epoch < map.epoch);
            if is_newer {
                *cached = Some(Arc::new(map));
            }
            is_newer
        });
    }

    /// Merges revocations from the local replica or from another node.
    pub(crate) fn learn_revocations(&self, update: RevocationUpdate) {
        self.revocations
            .send_if_modified(|cached| Arc::make_mut(cached).learn(update));
    }

    /// Sends a request on the control lane, through the peer `detour` if there is one and the service allows it.
    pub(crate) fn send(
        &self,
        (to, detour): (NodeId, Option<NodeId>),
        service: u8,
        payload: Bytes,
        wait: Duration,
    ) -> Result<PendingReply, TransportError> {
        let Some((peer, forwarding)) = detour.zip(forwarding_service(service)) else {
            return self
                .transport
                .send_request(to, Lane::Control, service, payload);
        };
        let header = ForwardHeader {
            to,
            service,
            remaining_ms: whole_ms(wait),
        };
        let mut request =
            codec::encode(&header).map_err(|_| TransportError::Unreachable { peer })?;
        request.extend_from_slice(&payload);
        self.transport
            .send_request(peer, Lane::Control, forwarding, request.into())
    }

    /// Sends a request by the current route, with `wait` as its timeout.
    pub(crate) async fn request(
        &self,
        peer: NodeId,
        service: u8,
        payload: Vec<u8>,
        wait: Duration,
    ) -> Result<Bytes, TransportError> {
        let reply = self.send((peer, self.detour(peer)), service, payload.into(), wait)?;
        let replied = tokio::time::timeout(wait, reply).await;
        replied.unwrap_or(Err(TransportError::Timeout { peer }))
    }

    /// Fetches a node's status; `None` if it does not respond in time.
    pub(crate) async fn status_of(&self, node: NodeId, wait: Duration) -> Option<NodeStatus> {
        let reply = self.request(node, SERVICE_STATUS, Vec::new(), wait);
        serde_json::from_slice(&reply.await.ok()?).ok()
    }

    /// Like [`Self::request`], but encodes the request and decodes the reply. `None` on any failure.
    pub(crate) async fn call<A: DeserializeOwned>(
        &self,
        peer: NodeId,
        service: u8,
        request: &impl Serialize,
        wait: Duration,
    ) -> Option<A> {
        let payload = codec::encode(request).ok()?;
        let reply = self.request(peer, service, payload, wait).await;
        codec::decode(&reply.ok()?).ok()
    }

    /// Like [`Self::call`], for the services whose messages are JSON.
    pub(crate) async fn call_json<A: DeserializeOwned>(
        &self,
        peer: NodeId,
        service: u8,
        request: &impl Serialize,
        wait: Duration,
    ) -> Option<A> {
        let payload = serde_json::to_vec(request).ok()?;
        let reply = self.request(peer, service, payload, wait).await;
        serde_json::from_slice(&reply.ok()?).ok()
    }
}

impl GridView {
    pub(super) fn learn_retirement(&self, new: Retirement) {
        let is_changed = self.retirement.send_if_modified(|known| {
            let is_newer = new.rank() > known.rank();
            if is_newer {
                *known = new;
            }
            is_newer
        });
        match new.stage {
            _ if !is_changed => {}
            ServiceStage::Retired => {
                self.jobs.fence();
                tracing::error!(successor = ?new.successor, "this grid is fenced and retired: a restored grid replaces it. Stop its nodes and gateways");
            }
            stage => tracing::warn!(?stage, "a handover has changed the grid's stage"),
        }
    }

    /// For a standalone gateway, which follows the nodes.
    pub(super) fn follow_service(&self, is_serving: bool) {
        let known = *self.retirement.borrow();
        if known.is_serving() != is_serving {
            let stage = if is_serving {
                ServiceStage::Serving
            } else {
                ServiceStage::Paused
            };
            self.learn_retirement(Retirement {
                stage,
                serial: known.serial + 1,
                ..known
            });
        }
    }
}
