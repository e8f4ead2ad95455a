//! The replicas of one node and its place among its peers; both change while it runs.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Instant;

use grid_core::{PartitionId, SpaceKind};
use parking_lot::{Mutex, RwLock};

use crate::backlog::Backlog;
use crate::cluster::{Deposits, Disks, Leaving, NodeInfo, Reconciling};
use crate::held::Held;
use crate::identity::NodeDirectory;
use crate::node_id::NodeId;
use crate::opening::Opener;
use crate::outlook::Outlook;
use crate::platform::{self, fs, wall_now, whole_ms};
use crate::status::{DiskTrouble, NodeStatus, ScrubStatus, StartStatus, WalStatus};
use crate::wal::Wal;

/// A node's replicas and its place among its peers.
pub(crate) struct Members {
    /// What its partitions are made of.
    pub(crate) kind: &'static dyn SpaceKind,
    /// What it knows of the grid, shared with its clients.
    pub(crate) outlook: Arc<Outlook>,
    pub(crate) started: Instant,
    pub(crate) held: Arc<Held>,
    /// What this node says of itself.
    pub(crate) info: NodeInfo,
    pub(crate) directory: NodeDirectory,
    pub(crate) opener: Opener,
    /// Addresses given on the command line, tried beside those of the map.
    pub(crate) given_addresses: BTreeMap<NodeId, String>,
    pub(crate) reconciling: Mutex<Reconciling>,
    /// The epoch of the last map that this node has acted upon.
    pub(crate) adopted_epoch: AtomicU64,
    /// How far this node is with leaving the grid.
    pub(crate) leaving: Leaving,
    /// Whether the grid has removed this node.
    pub(crate) removed: AtomicBool,
    pub(crate) wal: Arc<Wal>,
    /// What waits for the database.
    pub(crate) backlog: Arc<Backlog>,
    /// One replica at a time is rebuilt.
    pub(crate) rebuilding: tokio::sync::Semaphore,
    pub(crate) attached: RwLock<BTreeMap<&'static str, Attachment>>,
    /// Whoever keeps what gateways hand in.
    pub(crate) deposits: Deposits,
    /// Set when the node gives its leaderships away and takes no more.
    pub(crate) draining: AtomicBool,
    /// Why the disk is not fit to lead, if so.
    pub(crate) disk_trouble: Mutex<Option<DiskTrouble>>,
    /// What reading the stored files again has found.
    pub(crate) scrub: Mutex<ScrubStatus>,
    /// What the others say of their disks.
    pub(crate) disks: Disks,
    /// Log records up to this one may be missing here: an operator goes on without them.
    pub(crate) forgone_records: u64,
    /// How this node came up.
    pub(crate) start: Mutex<StartStatus>,
}

/// What a node knows of the grid is asked of the node itself.
impl Deref for Members {
    type Target = Outlook;

    fn deref(&self) -> &Outlook {
        &self.outlook
    }
}

/// Says something for the status.
pub(crate) type Attachment = Box<dyn Fn() -> serde_json::Value + Send + Sync>;

impl Members {
    /// Remembers who leads a group that this node has no vote in.
    pub(crate) fn note_leader(&self, partition: PartitionId, leader: Option<NodeId>, term: u64) {
        if !self.held.is_serving(partition) {
            self.hear_of_leader(partition, leader, term);
        }
    }

    /// Notes that the grid has removed this node, which ends it.
    pub(crate) fn note_removed(&self) {
        self.removed.store(true, Ordering::Relaxed);
        let text = format!("node {} was removed from the grid", self.node);
        self.opener.failure.send_if_modified(|failure| {
            let is_first = failure.is_none();
            failure.get_or_insert(text);
            is_first
        });
    }

    /// What this node says of itself.
    pub(crate) fn status(&self) -> NodeStatus {
        let wal = self.wal.stats();
        let room = fs::room(self.directory.path());
        NodeStatus {
            node_id: self.node,
            grid_id: format!("{:032x}", self.grid_id),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            rules_known: self.kind.rules(),
            rules_followed: self.opener.rules.load(Ordering::Relaxed),
            uptime_ms: whole_ms(platform::since(self.started)),
            draining: self.draining.load(Ordering::SeqCst),
            start: Some(*self.start.lock()),
            wal: WalStatus {
                segments: wal.segments,
                bytes: wal.bytes,
                syncs: wal.syncs,
                last_sync_us: wal.last_sync_us,
                slowest_sync_us: wal.slowest_sync_us,
                pinned_by: self.wal.pinned_by().map(|(_, group)| group),
                writable: self.wal.writable(),
                spare_ready: wal.spare_ready,
                segment_bytes: wal.segment_bytes,
                disk_free_bytes: room.map(|room| room.free_bytes),
                disk_total_bytes: room.map(|room| room.total_bytes),
                disk_reserve_bytes: self.opener.settings.disk_reserve_bytes,
                usual_sync_us: wal.usual_sync_us,
                trouble: *self.disk_trouble.lock(),
                scrub: self.scrub.lock().clone(),
            },
            backlog: self.backlog.status(),
            clock_ms: wall_now().as_millis(),
            clock_jump: self.opener.clock.jump(),
            database_clock_ahead_ms: self.opener.clock.database_ahead_ms(),
            lease_ms: self.opener.cluster.election_timeout_max_ms,
            attached: self
                .attached
                .read()
                .iter()
                .map(|(name, say)| ((*name).to_owned(), say()))
                .collect(),
            replicas: self
                .held
                .replicas()
                .iter()
                .map(|(_, member)| member.status())
                .collect(),
            unreachable: self.transport.unreachable(),
            encrypted: self.transport.is_encrypted(),
            refused_connections: self.transport.refused_counts(),
            gateways: self.gateways.present(),
            refusals: self
                .nodes()
                .iter()
                .filter_map(|node| self.refusal(*node))
                .collect(),
        }
    }

    fn refusal(&self, node: NodeId) -> Option<String> {
        let refused = || Some(self.transport.refusal(node)?.detail);
        let why = self.disks.trouble(node).or_else(refused)?;
        Some(format!("node {node}: {why}"))
    }
}
