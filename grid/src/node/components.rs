//! The components of a node, and the queries that need several of them.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use grid_core::{PartitionId, SpaceKind};
use parking_lot::{Mutex, RwLock};

use crate::cluster::deposits::Deposits;
use crate::cluster::grid_view::GridView;
use crate::cluster::inquiries::Inquiries;
use crate::cluster::local_state::LocalState;
use crate::cluster::map::NodeInfo;
use crate::cluster::observers::Observers;
use crate::cluster::service_stage;
use crate::health::link_reports::{LINKS, STALE_PARTITIONS};
use crate::health::status::GRID_TIME;
use crate::health::status::{NodeStatus, StartStatus};
use crate::jobs::remote::GatewayJobs;
use crate::node::replica_table::ReplicaTable;
use crate::node::resources::NodeResources;
use crate::node_id::NodeId;
use crate::platform::{self, wall_now, whole_ms};
use crate::storage::Storage;

pub(crate) struct Components {
    /// The type of state machine that the partitions run.
    pub(crate) kind: &'static dyn SpaceKind,
    /// This node's entry for the cluster map.
    pub(crate) info: NodeInfo,
    /// The node's view of the grid, shared with its clients.
    pub(crate) grid_view: Arc<GridView>,
    pub(crate) resources: NodeResources,
    pub(crate) replicas: Arc<ReplicaTable>,
    pub(crate) storage: Arc<Storage>,
    pub(crate) local_state: LocalState,
    pub(crate) deposits: Deposits,
    pub(crate) inquiries: Inquiries,
    pub(crate) observers: Observers,
    pub(crate) gateway_jobs: GatewayJobs,
    pub(crate) attached: RwLock<BTreeMap<&'static str, Attachment>>,
    pub(crate) started: Instant,
    /// Timings and replay counts of this node's startup.
    pub(crate) start: Mutex<StartStatus>,
}

/// Exposes the node's view of the grid directly.
impl Deref for Components {
    type Target = GridView;

    fn deref(&self) -> &GridView {
        &self.grid_view
    }
}

/// A callback that contributes a JSON value to the node's status.
pub(crate) type Attachment = Box<dyn Fn() -> serde_json::Value + Send + Sync>;

impl Components {
    /// Caches a group's leader, unless the local replica tracks the leader itself.
    pub(crate) fn note_leader(&self, partition: PartitionId, leader: Option<NodeId>, term: u64) {
        if !self.replicas.is_serving(partition) {
            self.record_leader(partition, leader, term);
        }
    }

    /// Records that the grid has removed this node, and signals the node to stop.
    pub(crate) fn note_removed(&self) {
        self.local_state.removed.store(true, Ordering::Relaxed);
        let text = format!("node {} was removed from the grid", self.node);
        self.resources.failure.send_if_modified(|failure| {
            let is_first = failure.is_none();
            failure.get_or_insert(text);
            is_first
        });
    }

    /// Whether `node` is this node, or one that it is connected to.
    pub(crate) fn can_reach(&self, node: NodeId) -> bool {
        node == self.node || self.transport.is_reachable(node)
    }

    /// Whether the local replica of a partition has a working leader; `None` without a local replica.
    pub(crate) fn has_live_leader(&self, partition: PartitionId) -> Option<bool> {
        let member = self.replicas.get(partition)?;
        Some(member.group.has_live_leader(|node| self.can_reach(node)))
    }

    /// The number of a partition's replicas that this node can reach.
    pub(crate) fn reachable_replicas(&self, partition: PartitionId) -> usize {
        let holders = self.holders(partition).into_iter();
        holders.filter(|node| self.can_reach(*node)).count()
    }

    pub(crate) fn status(&self) -> NodeStatus {
        let replicas = self.replicas.partitions();
        let stale = replicas
            .iter()
            .filter(|(_, member)| !member.group.is_fresh());
        let stale: Vec<_> = stale.map(|(partition, _)| partition).collect();
        let own_reports = [
            (LINKS.to_owned(), serde_json::json!(self.transport.links())),
            (STALE_PARTITIONS.to_owned(), serde_json::json!(stale)),
            (
                GRID_TIME.to_owned(),
                self.resources
                    .clock
                    .now()
                    .unwrap_or_default()
                    .as_millis()
                    .into(),
            ),
        ];
        let retirement = Some(*self.retirement.borrow()).filter(|it| !it.is_serving());
        let retirement =
            retirement.map(|it| (service_stage::NAME.to_owned(), serde_json::json!(it)));
        NodeStatus {
            node_id: self.node,
            grid_id: format!("{:032x}", self.grid_id),
            version: crate::program_version().to_owned(),
            rules_known: self.kind.feature_level(),
            rules_followed: self.resources.feature_level.load(Ordering::Relaxed),
            uptime_ms: whole_ms(platform::since(self.started)),
            draining: self.local_state.is_draining(),
            start: Some(*self.start.lock()),
            wal: self
                .storage
                .status(self.resources.settings.disk_reserve_bytes),
            backlog: self.resources.backlog.status(),
            memory: Some(self.resources.memory.status()),
            clock_ms: wall_now().as_millis(),
            clock_jump: self.resources.clock.jump(),
            database_clock_ahead_ms: self.resources.clock.database_ahead_ms(),
            lease_ms: self.resources.cluster.election_timeout_max_ms,
            attached: self
                .attached
                .read()
                .iter()
                .map(|(name, provider)| ((*name).to_owned(), provider()))
                .chain(own_reports)
                .chain(retirement)
                .collect(),
            replicas: replicas.iter().map(|(_, member)| member.status()).collect(),
            unreachable: self.transport.unreachable(),
            encrypted: self.transport.is_encrypted(),
            refused_connections: self.transport.rejection_counts(),
            gateways: self.gateways.live(),
            jobs: self.jobs.statuses_with_process(),
            gateway_jobs: self.gateway_jobs.by_url(),
            refusals: self
                .nodes()
                .iter()
                .filter_map(|node| self.rejection(*node))
                .collect(),
        }
    }

    fn rejection(&self, node: NodeId) -> Option<String> {
        let handshake_rejection = || Some(self.transport.rejection(node)?.detail);
        let why = self
            .local_state
            .disks
            .problem(node)
            .or_else(handshake_rejection)?;
        Some(format!("node {node}: {why}"))
    }
}
