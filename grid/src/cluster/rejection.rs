//! Reasons for which the cluster map rejects a change. Variants are encoded by position: add new ones last.

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use super::map::group_name;
use crate::node_id::NodeId;

/// Why a membership change was rejected. The message suggests a remedy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Rejection {
    /// There is no map yet.
    #[error("the grid is not founded yet; try again when its first nodes run")]
    NotFounded,
    /// No such node.
    #[error("there is no node {node}; `grid node list` shows those there are")]
    UnknownNode {
        /// The unknown node ID.
        node: NodeId,
    },
    /// The node was removed.
    #[error("node {node} was removed; give it an empty directory or another number to join again")]
    Removed {
        /// The removed node.
        node: NodeId,
    },
    /// Another running process uses this node ID.
    #[error("node {node} is running already at {address}; choose another number")]
    InUse {
        /// The node ID in use.
        node: NodeId,
        /// The peer address of the running process.
        address: String,
    },
    /// The cluster map has no room for another node.
    #[error("the grid has as many nodes as it may have; remove one first, and finish any upgrade")]
    TooManyNodes,
    /// An address, zone or key name is invalid, the node ID is 0, or the key table is full.
    #[error("{what} is not valid")]
    Invalid {
        /// The invalid field.
        what: String,
    },
    /// No active node would be left.
    #[error("node {node} is the last that can hold data; add another before")]
    LastNode {
        /// The last node that can hold replicas.
        node: NodeId,
    },
    /// Fewer active nodes than the replica count would remain.
    #[error(
        "without node {node} only {nodes} nodes are left for {replicas} copies of each partition; add a \
         node before, or accept fewer copies (--fewer-copies)"
    )]
    FewerCopies {
        /// The node to drain.
        node: NodeId,
        /// The number of active nodes that would remain.
        nodes: u32,
        /// The grid's replica count.
        replicas: u32,
    },
    /// The node holds replicas.
    #[error(
        "node {node} holds {replicas} replicas; drain it before (grid node drain {node}), or have that \
         done as well (--drain)"
    )]
    HoldsReplicas {
        /// The node to remove.
        node: NodeId,
        /// The number of replicas on the node.
        replicas: u32,
    },
    /// The successor cannot take replicas.
    #[error("node {node} cannot take replicas over: it drains, is removed or is coming back")]
    NotEligible {
        /// The proposed successor.
        node: NodeId,
    },
    /// The node's build does not support the grid's feature level.
    #[error(
        "node {node} supports feature levels up to {known}, but the grid is at {followed}; start it with a \
         newer build"
    )]
    OlderRules {
        /// The node with the older build.
        node: NodeId,
        /// The node's feature level.
        known: u16,
        /// The grid's feature level.
        followed: u16,
    },
    /// Some members do not support the requested feature level.
    #[error(
        "nodes {nodes:?} do not support feature level {rules} yet; start them with the newer build, or remove them"
    )]
    OlderNodes {
        /// The requested feature level.
        rules: u16,
        /// The nodes with an older build.
        nodes: Vec<NodeId>,
    },
    /// The command is based on an outdated map.
    #[error("the cluster map has changed meanwhile")]
    Outdated,
    /// The required moves are impossible, because these partitions would lack a reachable quorum.
    #[error("{} would be without a majority that answers: {why}", names_of(.partitions))]
    NoQuorum {
        /// The groups that cannot be moved.
        partitions: Vec<PartitionId>,
        /// The nodes that are down or have disk problems.
        why: String,
    },
    /// A key differs from the one that the grid uses.
    #[error("the grid uses another {name} key")]
    OtherKey {
        /// The key's name.
        name: String,
    },
    /// The replica count is not one of 1, 3, 5 and 7.
    #[error("the replica count must be 1, 3, 5 or 7, not {replicas}")]
    ReplicaCount {
        /// The requested count.
        replicas: u32,
    },
    /// There are fewer active nodes than requested replicas.
    #[error(
        "{replicas} replicas need {replicas} active nodes, and the grid has {nodes}; add nodes first"
    )]
    TooFewNodes {
        /// Active nodes.
        nodes: u32,
        /// The requested count.
        replicas: u32,
    },
    /// Some members may run a build that cannot read the command.
    #[error(
        "this needs feature level {needed}, and the grid is at {followed}; upgrade all nodes, then run \
         `grid upgrade finish`"
    )]
    UpgradeUnfinished {
        /// The grid's feature level.
        followed: u16,
        /// The feature level that the command requires.
        needed: u16,
    },
    /// A setting of the placement policy is not valid.
    #[error("{mistake}")]
    Policy {
        /// The setting and its rule.
        mistake: String,
    },
    /// As many partitions are reserved as the grid allows.
    #[error(
        "this grid has room for {most} dedicated sales at a time, and none is free; release one with `grid placement \
         release`, or create the sale without `dedicated`"
    )]
    NoPartitionFree {
        /// Half of the partitions.
        most: u32,
    },
    /// No node that could take these partitions has the memory for them.
    #[error("no other node has the memory for {}; add a node, or delete or archive data", names_of(.partitions))]
    NoMemory {
        /// The groups that cannot be moved.
        partitions: Vec<PartitionId>,
    },
    /// An operator cannot be added or revoked.
    #[error("{reason}")]
    Operator {
        /// The cause and its remedy.
        reason: String,
    },
}

fn names_of(groups: &[PartitionId]) -> String {
    let names: Vec<String> = groups.iter().copied().map(group_name).collect();
    names.join(", ")
}

impl Rejection {
    /// A stable, machine-readable error code.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::NotFounded => "not_founded",
            Self::UnknownNode { .. } => "unknown_node",
            Self::Removed { .. } => "removed",
            Self::InUse { .. } => "in_use",
            Self::TooManyNodes => "too_many_nodes",
            Self::Invalid { .. } => "invalid",
            Self::LastNode { .. } => "last_node",
            Self::FewerCopies { .. } => "fewer_copies",
            Self::HoldsReplicas { .. } => "holds_replicas",
            Self::NotEligible { .. } => "not_eligible",
            Self::OlderRules { .. } => "older_rules",
            Self::OlderNodes { .. } => "older_nodes",
            Self::Outdated => "outdated",
            Self::NoQuorum { .. } => "no_quorum",
            Self::OtherKey { .. } => "other_key",
            Self::ReplicaCount { .. } => "replica_count",
            Self::TooFewNodes { .. } => "too_few_nodes",
            Self::UpgradeUnfinished { .. } => "upgrade_unfinished",
            Self::Policy { .. } => "invalid_policy",
            Self::NoPartitionFree { .. } => "no_partition_free",
            Self::NoMemory { .. } => "no_memory",
            Self::Operator { .. } => "invalid_operator",
        }
    }
}
