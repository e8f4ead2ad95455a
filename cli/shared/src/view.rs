//! The parts of the nodes' status that both `grid` and `grid-load` use.
//!
//! `grid` shows the whole document, and its tests check these types against the nodes' output.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::api::Api;

/// A node's ID, starting at 1.
pub type NodeId = u64;

/// The response of `GET /admin/v1/status`.
#[derive(Clone, Debug, Deserialize)]
pub struct ClusterView {
    /// One report per node.
    pub nodes: Vec<NodeReport>,
}

/// The result of one node querying another for its status.
#[derive(Clone, Debug, Deserialize)]
pub struct NodeReport {
    /// The queried node.
    pub node_id: NodeId,
    /// The node's status; `None` if it did not answer in time.
    pub status: Option<NodeView>,
}

/// One node's status.
#[derive(Clone, Debug, Deserialize)]
pub struct NodeView {
    /// The reporting node.
    pub node_id: NodeId,
    /// Startup statistics, if reported.
    #[serde(default)]
    pub start: Option<Start>,
    /// The size of the write-ahead log.
    pub wal: Bytes,
    /// The size of the part of the log that is not yet written to the database.
    #[serde(default)]
    pub backlog: Bytes,
    /// The replicas on this node.
    pub replicas: Vec<ReplicaView>,
    /// The other services in the node's process.
    #[serde(default)]
    pub attached: AttachedServices,
}

/// A size, as the status document nests it.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Bytes {
    /// The size in bytes.
    pub bytes: u64,
}

/// A node's startup statistics.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Start {
    /// How long reading the log took, in milliseconds.
    pub log_ms: u64,
    /// How long starting the replicas took after that, in milliseconds.
    pub replicas_ms: u64,
    /// The number of log entries replayed.
    pub replayed_entries: u64,
}

/// A replica's role in its Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Accepts the partition's writes.
    Leader,
    /// A voter that follows the leader.
    Follower,
    /// A learner, a candidate or a stopped replica.
    #[serde(other)]
    Other,
}

/// One replica; indexes are log indexes.
#[derive(Clone, Debug, Deserialize)]
pub struct ReplicaView {
    /// The replica's partition.
    pub partition: u32,
    /// The replica's Raft role.
    pub role: Role,
    /// The highest term that the replica has seen.
    pub term: u64,
    /// The leader, as far as the replica knows.
    pub leader: Option<NodeId>,
    /// The index of the last log entry.
    pub last_log_index: u64,
    /// The index of the last applied entry.
    pub applied_index: u64,
    /// The log is purged up to and including this index.
    pub purged_index: u64,
    /// The number of idempotency records kept for retries.
    pub remembered_commands: u64,
    /// The snapshots on the node's disk, oldest first.
    #[serde(default)]
    pub snapshots: Vec<SnapshotView>,
}

/// A snapshot on a node's disk.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct SnapshotView {
    /// The last log index that the snapshot includes.
    pub index: u64,
    /// The size in bytes.
    pub bytes: u64,
}

/// The other services in a node's process.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct AttachedServices {
    /// The pump's status, if reported.
    pub pump: Option<PumpView>,
    /// Whether the grid runs without the applications.
    pub no_apps: bool,
    /// The node's view of the cluster map, if reported.
    pub placement: Option<PlacementView>,
}

/// A node's view of the cluster map.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct PlacementView {
    /// The nodes that are due to get replicas which the grid is short of, and how many.
    pub awaited_replicas: BTreeMap<NodeId, usize>,
}

/// The status of a node's pump.
#[derive(Clone, Debug, Deserialize)]
pub struct PumpView {
    /// Whether the node is configured to write to a database.
    pub wanted: bool,
    /// One writer per partition; empty until the database is known.
    #[serde(rename = "lanes")]
    pub writers: Vec<WriterView>,
}

/// The status of one partition writer on a node.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct WriterView {
    /// Whether the node leads the partition, which makes this the active writer.
    pub active: bool,
    /// All entries up to this index are in the database; `None` until the checkpoint has been read.
    pub checkpoint_index: Option<u64>,
    /// The number of log entries not yet in the database.
    pub behind_entries: Option<u64>,
    /// The age of the oldest unwritten change event.
    pub behind_ms: u64,
    /// Whether an operator has paused the writer.
    pub paused: bool,
    /// Whether the writer is backfilling the tables from the grid's memory.
    pub filling: bool,
    /// The results of the checkpoint comparisons at each start of the writer.
    #[serde(rename = "fence")]
    pub comparisons: CheckpointComparisons,
    /// Why the last attempt failed.
    pub last_error: Option<String>,
    /// The category of `last_error`.
    #[serde(rename = "trouble")]
    pub error_kind: Option<String>,
    /// Whether the writer needs an operator's intervention.
    pub stuck: bool,
}

/// Counts how the database's checkpoint compared with the last known one, each time a partition writer started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub struct CheckpointComparisons {
    /// The checkpoint was as expected.
    pub equal: u64,
    /// The checkpoint was ahead.
    pub ahead: u64,
    /// The checkpoint was behind.
    pub behind: u64,
}

impl WriterView {
    /// Whether the writer is active and paused, but not stuck.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.active && self.paused && !self.stuck
    }

    /// Whether the writer is healthy: writing, or idle with nothing to write.
    #[must_use]
    pub fn is_healthy(&self) -> bool {
        let is_held_up = self.stuck || self.paused || self.filling || self.last_error.is_some();
        self.active && !is_held_up && self.checkpoint_index.is_some()
    }
}

impl ClusterView {
    /// Fetches the cluster's status from any gateway.
    ///
    /// # Errors
    /// As [`Api::get`].
    pub async fn fetch(api: &Api) -> anyhow::Result<Self> {
        api.get("/admin/v1/status").await
    }

    /// The statuses of the nodes that answered.
    pub fn statuses(&self) -> impl Iterator<Item = &NodeView> {
        self.nodes.iter().filter_map(|node| node.status.as_ref())
    }

    /// The pumps of the nodes that have one.
    pub fn pumps(&self) -> impl Iterator<Item = &PumpView> {
        self.statuses()
            .filter_map(|status| status.attached.pump.as_ref())
    }

    /// Every partition that some node holds.
    #[must_use]
    pub fn partitions(&self) -> BTreeSet<u32> {
        let replicas = self.statuses().flat_map(|status| &status.replicas);
        replicas.map(|replica| replica.partition).collect()
    }

    /// The leader replicas, with their nodes.
    pub fn leaders(&self) -> impl Iterator<Item = (NodeId, &ReplicaView)> {
        self.statuses().flat_map(|status| {
            let replicas = status.replicas.iter();
            let leading = replicas.filter(|replica| replica.role == Role::Leader);
            leading.map(move |replica| (status.node_id, replica))
        })
    }

    /// The applied index of each partition's leader. Partitions without a leader are omitted.
    #[must_use]
    pub fn applied(&self) -> BTreeMap<u32, u64> {
        self.leaders()
            .map(|(_, replica)| (replica.partition, replica.applied_index))
            .collect()
    }

    /// The partition whose applied index grew most since `earlier`, and its leader.
    #[must_use]
    pub fn busiest_since(&self, earlier: &Self) -> Option<(u32, NodeId)> {
        let before = earlier.applied();
        let grown = |replica: &ReplicaView| {
            let before = before.get(&replica.partition).copied().unwrap_or(0);
            replica.applied_index.saturating_sub(before)
        };
        let (node, replica) = self.leaders().max_by_key(|(_, replica)| grown(replica))?;
        Some((replica.partition, node))
    }
}
