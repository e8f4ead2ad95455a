//! The placement policy: the operator's preferences and the controller's decisions, replicated beside the cluster map.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use grid_core::{PartitionId, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::settings::ScalingSettings;
use crate::cluster::decisions::Decision;
use crate::cluster::map::ClusterMap;
use crate::node_id::NodeId;

const HISTORY_MAX: usize = 32;

/// The placement policy of a grid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Policy {
    /// Increases with every change; 0 for a grid that has never had a policy.
    pub serial: u64,
    /// The nodes that should lead.
    pub leaders: LeaderPreferences,
    /// The weights of busy partitions. Every other partition weighs 1.
    pub weights: BTreeMap<PartitionId, u32>,
    /// Current reservations, and those released so recently that a client may still retry a creation from their time.
    pub reservations: Vec<Reservation>,
    /// The autoscaler's settings.
    pub scaling: ScalingSettings,
    /// The size that drivers bring the grid to; `None` while the autoscaler is off.
    pub target: Option<ScaleTarget>,
    /// The latest changes of the target, oldest first.
    pub history: VecDeque<ScaleEvent>,
    /// Whether a large peak is starting, so that only repairs may move replicas.
    pub is_frozen: bool,
    /// The partitions whose leader has halted at a faulty entry.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub halted: BTreeSet<PartitionId>,
    /// The latest decisions of operators about such entries, oldest first.
    #[serde(skip_serializing_if = "VecDeque::is_empty")]
    pub decisions: VecDeque<Decision>,
}

/// The operator's preferences for leaders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LeaderPreferences {
    /// Nodes in other zones lead only while no node of these zones can. Empty for no preference.
    pub zones: BTreeSet<String>,
    /// Nodes that vote, and lead only for the moment in which no other node can be elected.
    pub never: BTreeSet<NodeId>,
}

/// A partition that is reserved for one sale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation {
    /// Derived from the creating request, so that a retry finds this reservation.
    pub token: Uuid,
    /// The sale's ID, which belongs to the partition.
    pub entity: Uuid,
    /// The reserved partition.
    pub partition: PartitionId,
    /// When the partition was reserved.
    pub made_at: Timestamp,
    /// When the reservation ended.
    pub released_at: Option<Timestamp>,
    /// The sale's nodes, while it is hot.
    pub pin: Option<Pin>,
}

/// The nodes of a hot dedicated sale.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin {
    /// Leads this partition and no other. `None` if the grid cannot spare a leader.
    pub leader: Option<NodeId>,
    /// Hold a replica of this partition and of no other. Fewer than the replica count if the grid is small.
    pub nodes: BTreeSet<NodeId>,
}

/// A size of the grid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScaleTarget {
    /// The number of nodes.
    pub nodes: u32,
    /// The number of standalone gateways.
    pub gateways: u32,
}

/// A change of the autoscaler's target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScaleEvent {
    /// When the target changed.
    pub at: Timestamp,
    /// The new target.
    pub target: ScaleTarget,
    /// The reason, for operators.
    pub reason: String,
}

/// A policy as the meta group stores and sends it. The text is JSON, so that a later build can add fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredPolicy {
    pub(crate) serial: u64,
    pub(crate) json: String,
}

/// How suitable a node is to lead a partition, best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    Pinned,
    Preferred,
    OtherZone,
    PinnedElsewhere,
    Never,
}

impl LeaderPreferences {
    pub(crate) fn rank(&self, map: &ClusterMap, node: NodeId) -> Rank {
        let is_in_zones = || {
            map.nodes
                .get(&node)
                .is_some_and(|entry| self.zones.contains(&entry.zone))
        };
        if self.never.contains(&node) {
            Rank::Never
        } else if self.zones.is_empty() || is_in_zones() {
            Rank::Preferred
        } else {
            Rank::OtherZone
        }
    }
}

impl Policy {
    /// Whether the autoscaler is off because an operator has turned it off, and not because it was never on.
    #[must_use]
    pub fn was_turned_off(&self) -> bool {
        !self.scaling.enabled && !self.history.is_empty()
    }

    pub(super) fn record(&mut self, event: ScaleEvent) {
        if self.history.len() >= HISTORY_MAX {
            self.history.pop_front();
        }
        self.history.push_back(event);
    }

    /// Whether a new sale must avoid this partition.
    #[must_use]
    pub fn is_reserved(&self, partition: PartitionId) -> bool {
        self.active()
            .any(|reservation| reservation.partition == partition)
    }

    /// Whether the partition is reserved, or was while a creation that may still be retried was first sent.
    #[must_use]
    pub fn was_reserved(&self, partition: PartitionId) -> bool {
        self.reservations
            .iter()
            .any(|reservation| reservation.partition == partition)
    }

    /// The reservations that have not been released.
    pub fn active(&self) -> impl Iterator<Item = &Reservation> {
        self.reservations
            .iter()
            .filter(|reservation| reservation.released_at.is_none())
    }

    /// The hot dedicated partitions with their nodes.
    pub(crate) fn pins(&self) -> impl Iterator<Item = (PartitionId, &Pin)> {
        self.active()
            .filter_map(|reservation| Some((reservation.partition, reservation.pin.as_ref()?)))
    }

    pub(crate) fn weight(&self, partition: PartitionId) -> u32 {
        self.weights.get(&partition).copied().unwrap_or(1)
    }

    pub(crate) fn rank(&self, map: &ClusterMap, partition: PartitionId, node: NodeId) -> Rank {
        let rank = self.leaders.rank(map, node);
        match self.pins().find(|(_, pin)| pin.leader == Some(node)) {
            Some((own, _)) if rank != Rank::Never && own == partition => Rank::Pinned,
            Some(_) => rank.max(Rank::PinnedElsewhere),
            None => rank,
        }
    }

    /// Counts the replicas among `nodes` that are on another sale's nodes, and the partition's own nodes that have none.
    pub(crate) fn misplaced(&self, partition: PartitionId, nodes: &[NodeId]) -> usize {
        let count = |(pinned, pin): (PartitionId, &Pin)| match pinned == partition {
            true => pin
                .nodes
                .iter()
                .chain(&pin.leader)
                .filter(|node| !nodes.contains(node))
                .count(),
            false => pin.nodes.iter().filter(|node| nodes.contains(node)).count(),
        };
        self.pins().map(count).sum()
    }
}
