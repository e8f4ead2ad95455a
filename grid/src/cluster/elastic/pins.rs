//! Chooses the nodes of a hot dedicated sale, and checks which nodes the rest of the grid can spare.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use grid_core::PartitionId;

use super::policy::{LeaderPreferences, Pin, Rank};
use crate::cluster::map::ClusterMap;
use crate::node_id::NodeId;

/// The number of failure domains among these nodes. A node without a zone is a domain of its own.
fn zone_count(map: &ClusterMap, nodes: &BTreeSet<NodeId>) -> usize {
    let domain = |node: &NodeId| match map.nodes.get(node).map(|entry| entry.zone.as_str()) {
        Some(zone) if !zone.is_empty() => (zone, 0),
        _ => ("", *node),
    };
    nodes.iter().map(domain).collect::<BTreeSet<_>>().len()
}

/// The reason why the partitions on `nodes` cannot do without `node`, or `None` if they can.
pub(super) fn why_needed(
    map: &ClusterMap,
    leaders: &LeaderPreferences,
    nodes: &BTreeSet<NodeId>,
    node: NodeId,
) -> Option<&'static str> {
    let mut rest = nodes.clone();
    rest.remove(&node);
    let replicas = map.replicas as usize;
    let best_rank =
        |nodes: &BTreeSet<NodeId>| nodes.iter().map(|node| leaders.rank(map, *node)).min();
    if rest.len() < replicas {
        Some("fewer nodes than replicas would be left")
    } else if zone_count(map, &rest) < zone_count(map, nodes).min(replicas) {
        Some("it is the last node of its zone")
    } else if best_rank(&rest) > best_rank(nodes) {
        Some("it is the last node that should lead")
    } else {
        None
    }
}

/// Hands out nodes to one hot sale after another.
pub(super) struct Pinner<'a> {
    map: &'a ClusterMap,
    leaders: &'a LeaderPreferences,
    down: &'a BTreeSet<NodeId>,
    /// The eligible nodes that no sale has to itself.
    shared: BTreeSet<NodeId>,
    /// The shared nodes that lead a sale.
    leading: BTreeSet<NodeId>,
}

impl<'a> Pinner<'a> {
    pub(super) fn new(
        map: &'a ClusterMap,
        leaders: &'a LeaderPreferences,
        down: &'a BTreeSet<NodeId>,
    ) -> Self {
        Self {
            map,
            leaders,
            down,
            shared: map.eligible(),
            leading: BTreeSet::new(),
        }
    }

    fn rank(&self, node: NodeId) -> Rank {
        self.leaders.rank(self.map, node)
    }

    /// Keeps as much of `current` as is still valid, since every change moves data.
    pub(super) fn pin(&mut self, partition: PartitionId, current: &Pin) -> Pin {
        let nodes = self.take_nodes(current);
        let leader = self.choose_leader(partition, &nodes, current.leader);
        self.leading
            .extend(leader.filter(|leader| !nodes.contains(leader)));
        Pin { leader, nodes }
    }

    fn take_nodes(&mut self, current: &Pin) -> BTreeSet<NodeId> {
        let replicas = self.map.replicas as usize;
        let per_zone_max = replicas.div_ceil(zone_count(self.map, &self.map.eligible()).max(1));
        let zone = |node: &NodeId| {
            self.map
                .nodes
                .get(node)
                .map_or("", |entry| entry.zone.as_str())
        };
        let is_usable = |node: &NodeId| current.nodes.contains(node) || !self.down.contains(node);
        let mut candidates: Vec<NodeId> = self
            .shared
            .difference(&self.leading)
            .copied()
            .filter(is_usable)
            .collect();
        // The newest nodes have the fewest replicas to give up.
        candidates.sort_by_key(|node| {
            (
                !current.nodes.contains(node),
                self.rank(*node),
                self.map.load(*node),
                Reverse(*node),
            )
        });
        let mut nodes = BTreeSet::new();
        for node in candidates {
            let neighbours = nodes
                .iter()
                .filter(|other| !zone(other).is_empty() && zone(other) == zone(&node));
            let has_room = nodes.len() < replicas && neighbours.count() < per_zone_max;
            if has_room
                && why_needed(self.map, self.leaders, &self.shared, node).is_none()
                && self.leaves_a_leader(node)
            {
                self.shared.remove(&node);
                nodes.insert(node);
            }
        }
        nodes
    }

    /// Whether another shared node can lead the remaining partitions as well as `node` could.
    fn leaves_a_leader(&self, node: NodeId) -> bool {
        let mut others = self.shared.difference(&self.leading);
        others.any(|other| *other != node && self.rank(*other) <= self.rank(node))
    }

    fn choose_leader(
        &self,
        partition: PartitionId,
        own: &BTreeSet<NodeId>,
        current: Option<NodeId>,
    ) -> Option<NodeId> {
        let holders = self
            .map
            .groups
            .get(&partition)
            .map(|group| group.replicas.as_slice());
        let has_room = own.len() < self.map.replicas as usize;
        let shared = holders.unwrap_or_default().iter().filter(|node| {
            has_room
                && self.shared.contains(node)
                && !self.leading.contains(node)
                && self.leaves_a_leader(**node)
        });
        let candidates = own.iter().chain(shared).copied();
        candidates
            .filter(|node| self.rank(*node) != Rank::Never && !self.down.contains(node))
            .min_by_key(|node| {
                (
                    self.rank(*node),
                    !own.contains(node),
                    Some(*node) != current,
                    Reverse(*node),
                )
            })
    }
}
