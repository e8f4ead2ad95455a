//! The cluster map: the nodes, their addresses, and the placement of replicas.
//!
//! One value, replicated in the meta group. It records the *desired* placement; each group's Raft
//! membership is the actual one. The two differ for at most one group at a time: the one that is being moved.
//!
//! Invariants:
//! * `epoch` increases with every change, so any two maps of a grid are ordered;
//! * a node that holds a replica, or is still leaving a group, is in `nodes` and not removed;
//! * every member supports the grid's feature level, which never decreases;
//! * a node's `incarnation` identifies its disk. With a different disk it counts as a new node that reuses an ID, and is
//!   admitted only after every group has removed the old incarnation.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::{PartitionId, SpaceKind};
use serde::{Deserialize, Serialize};

use crate::error::StartError;
use crate::node_id::NodeId;

/// The group that replicates the cluster map. It is placed and moved like any partition.
pub const META: PartitionId = PartitionId(u32::MAX);

/// A group's name in messages for operators.
pub(super) fn group_name(group: PartitionId) -> String {
    match group == META {
        true => "the cluster map".to_owned(),
        false => format!("partition {group}"),
    }
}

/// A node's membership state, which determines whether it receives replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeState {
    /// The node receives its share of replicas.
    Active,
    /// The node's replicas are being moved to other nodes.
    Draining,
    /// The node holds no replicas, and the other nodes reject its connections.
    Removed,
}

/// A node's entry in the cluster map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeEntry {
    /// The address for node-to-node traffic, as `host:port`.
    pub peer_address: String,
    /// The URL of the node's gateway; empty if it has none.
    pub gateway_address: String,
    /// Its failure domain, such as a rack; empty for none.
    pub zone: String,
    /// Whether the node is active, draining or removed.
    pub state: NodeState,
    /// A random number that identifies the node's disk.
    pub incarnation: u64,
    /// The incarnation of a new disk that the node has returned with. It is admitted once no group includes the old disk.
    pub returning: Option<u64>,
    /// Whether to remove the node as soon as it holds no replicas.
    pub remove_when_empty: bool,
    /// The preferred target for this node's replicas while it drains.
    pub replaced_by: Option<NodeId>,
    /// The highest feature level that the node's build supports, as last announced.
    pub rules: u16,
}

impl NodeEntry {
    /// Whether replicas may be placed on this node.
    #[must_use]
    pub fn is_eligible(&self) -> bool {
        self.state == NodeState::Active && self.returning.is_none()
    }
}

/// The placement of one Raft group: a partition or the meta group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupEntry {
    /// The nodes that should hold a replica.
    pub replicas: Vec<NodeId>,
    /// Nodes dropped from `replicas` that may still be voters.
    pub leaving: Vec<NodeId>,
    /// Whether the group's Raft membership is confirmed to match `replicas`.
    pub settled: bool,
    /// Starts at 1, and increases with every change of `replicas`.
    pub epoch: u64,
}

impl GroupEntry {
    /// All nodes that may have a replica: `replicas` and `leaving`.
    pub fn holders(&self) -> impl Iterator<Item = NodeId> {
        self.replicas.iter().chain(&self.leaving).copied()
    }
}

/// The grid's nodes and the desired placement of replicas, as replicated in the meta group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterMap {
    /// Starts at 1, and increases with every change.
    pub epoch: u64,
    /// Reserved for moving slots between partitions, which is not implemented yet.
    pub slots_epoch: u64,
    /// The number of partitions, not counting the meta group.
    pub partitions: u32,
    /// The desired replica count of each group.
    pub replicas: u32,
    /// The feature level that leaders stamp on entries; see [`grid_core::Space::RULES`].
    pub rules: u16,
    /// The members, and removed nodes for as long as the map has room for them.
    pub nodes: BTreeMap<NodeId, NodeEntry>,
    /// Every partition, and the map itself under [`META`].
    pub groups: BTreeMap<PartitionId, GroupEntry>,
}

/// A node's description of itself when it joins or restarts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NodeInfo {
    pub(crate) node: NodeId,
    pub(crate) incarnation: u64,
    pub(crate) peer_address: String,
    pub(crate) gateway_address: String,
    pub(crate) zone: String,
    /// The highest feature level that the node's build supports.
    pub(crate) rules: u16,
}

impl NodeInfo {
    pub(super) fn entry(self) -> NodeEntry {
        NodeEntry {
            peer_address: self.peer_address,
            gateway_address: self.gateway_address,
            zone: self.zone,
            state: NodeState::Active,
            incarnation: self.incarnation,
            returning: None,
            remove_when_empty: false,
            replaced_by: None,
            rules: self.rules,
        }
    }

    /// Whether the node's entry in `map` matches this description.
    pub(crate) fn is_known_to(&self, map: &ClusterMap) -> bool {
        map.nodes.get(&self.node).is_some_and(|entry| {
            entry.incarnation == self.incarnation
                && entry.peer_address == self.peer_address
                && entry.gateway_address == self.gateway_address
                && entry.zone == self.zone
                && entry.rules == self.rules
        })
    }
}

impl ClusterMap {
    /// Whether a node holds, or may still hold, a replica.
    #[must_use]
    pub fn holds_anything(&self, node: NodeId) -> bool {
        self.groups
            .values()
            .any(|group| group.holders().any(|holder| holder == node))
    }

    /// The number of replicas assigned to a node.
    #[must_use]
    pub fn load(&self, node: NodeId) -> usize {
        let holds = |group: &&GroupEntry| group.replicas.contains(&node);
        self.groups.values().filter(holds).count()
    }

    /// The nodes that replicas may be placed on.
    #[must_use]
    pub fn eligible(&self) -> BTreeSet<NodeId> {
        let eligible = self.nodes.iter().filter(|(_, entry)| entry.is_eligible());
        eligible.map(|(node, _)| *node).collect()
    }

    /// The nodes that are not removed.
    pub fn members(&self) -> impl Iterator<Item = (NodeId, &NodeEntry)> {
        self.nodes
            .iter()
            .filter(|(_, entry)| entry.state != NodeState::Removed)
            .map(|(node, entry)| (*node, entry))
    }

    /// Whether a node is marked for removal and fully drained.
    #[must_use]
    pub fn is_leaving(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|entry| {
            entry.state == NodeState::Draining
                && entry.remove_when_empty
                && entry.returning.is_none()
                && !self.holds_anything(node)
        })
    }

    /// The highest feature level that any member supports.
    #[must_use]
    pub fn newest_feature_level(&self) -> u16 {
        let known = self.members().map(|(_, entry)| entry.rules);
        known.max().unwrap_or(self.rules)
    }

    /// The group that is being moved, if one is.
    #[must_use]
    pub fn moving(&self) -> Option<(PartitionId, &GroupEntry)> {
        self.groups
            .iter()
            .find(|(_, group)| !group.settled)
            .map(|(partition, group)| (*partition, group))
    }

    /// Whether this incarnation of `node` should have a replica of the group open.
    #[must_use]
    pub fn is_holder(&self, partition: PartitionId, node: NodeId, incarnation: u64) -> bool {
        self.admits(node, incarnation)
            && self
                .groups
                .get(&partition)
                .is_some_and(|group| group.holders().any(|holder| holder == node))
    }

    /// Whether this incarnation of `node` is a member.
    #[must_use]
    pub fn admits(&self, node: NodeId, incarnation: u64) -> bool {
        self.nodes.get(&node).is_some_and(|entry| {
            entry.state != NodeState::Removed && entry.incarnation == incarnation
        })
    }

    /// Whether this incarnation of `node` was permanently removed.
    #[must_use]
    pub fn has_removed(&self, node: NodeId, incarnation: u64) -> bool {
        self.nodes.get(&node).is_some_and(|entry| {
            entry.state == NodeState::Removed && entry.incarnation == incarnation
        })
    }

    /// Rejects a build that does not support the grid's feature level.
    pub(crate) fn check_build(&self, build: &dyn SpaceKind) -> Result<(), StartError> {
        let (followed, known) = (self.rules, build.feature_level());
        match followed > known {
            true => Err(StartError::OlderBuild { followed, known }),
            false => Ok(()),
        }
    }

    /// Checks the module's invariants.
    ///
    /// # Errors
    /// A description of the first violated invariant.
    pub fn check(&self) -> Result<(), String> {
        for (partition, group) in &self.groups {
            if group.replicas.is_empty() {
                return Err(format!("group {partition} has no replicas"));
            }
            let holders: Vec<NodeId> = group.holders().collect();
            let distinct: BTreeSet<NodeId> = holders.iter().copied().collect();
            if distinct.len() != holders.len() {
                return Err(format!("group {partition} names a node twice"));
            }
            if group.settled && !group.leaving.is_empty() {
                return Err(format!("group {partition} is settled and left"));
            }
            for node in holders {
                let state = self.nodes.get(&node).map(|entry| entry.state);
                if state.is_none_or(|state| state == NodeState::Removed) {
                    return Err(format!("group {partition} is held by node {node}"));
                }
            }
        }
        if let Some((node, _)) = self.members().find(|(_, entry)| entry.rules < self.rules) {
            return Err(format!(
                "node {node} does not support feature level {}",
                self.rules
            ));
        }
        let moving = self.groups.values().filter(|group| !group.settled).count();
        if moving > 1 {
            return Err(format!("{moving} groups are moved at once"));
        }
        Ok(())
    }
}
