//! Plans replica placement and the order of moves. A pure function of the map, the placement policy, the unreachable nodes,
//! the disk problems and the nodes' memory.
//!
//! A plan is a list of moves, each of one replica of one group. The priorities are: evict replicas from nodes that are
//! draining, being removed or back with an empty disk; add missing replicas; drop surplus replicas; separate replicas that
//! share a zone; follow the policy; relieve nodes that are short of memory; balance the weights.
//!
//! Each move is chosen on the map that results from the previous moves. So
//! the first move is always the next step, and planning again resumes an interrupted plan.
//!
//! Invariants:
//! * no move leaves a group without a reachable quorum, or with fewer replicas than the eligible nodes allow;
//! * no replica moves to a node where it does not fit, and only a repair may take a node past its memory warning;
//! * planning terminates: a replica is moved for balance only if that brings two nodes' loads closer together.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grid_core::PartitionId;
use grid_core::entry::LEVEL_FIRST;
use serde::{Deserialize, Serialize};

use super::capacity::{Capacity, Usage};
use super::elastic::policy::{Policy, Rank};
use super::map::{ClusterMap, GroupEntry, META, NodeEntry, NodeInfo};
use crate::health::status::DiskProblem;
use crate::leadership::transfers::gain;
use crate::node_id::NodeId;

const MOVES_MAX: usize = 4_096;

/// Why a replica is moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MoveReason {
    /// The source node is draining, is being removed, or has returned with an empty disk.
    Leaving,
    /// The group has fewer replicas than the replica count.
    MissingCopy,
    /// The group has more replicas than the replica count.
    SurplusCopy,
    /// Two replicas of the group share a zone.
    Zone,
    /// The source node holds more than its share of replicas, by weight or by memory.
    Balance,
    /// The group has no replica on a node that should lead.
    LeaderZone,
    /// A hot dedicated sale moves to its nodes, or another group leaves them.
    Dedicated,
}

/// One replica's move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The group; `4294967295` is the cluster map's own.
    pub partition: PartitionId,
    /// The node that loses its replica; `None` if the move only adds one.
    pub from: Option<NodeId>,
    /// The node that gains a replica; `None` if the move only drops one.
    pub to: Option<NodeId>,
    /// Why the planner chose this move.
    pub reason: MoveReason,
}

impl Move {
    /// The replica list after this move.
    pub(super) fn applied_to(&self, replicas: &[NodeId]) -> Vec<NodeId> {
        let mut after: Vec<NodeId> = Vec::with_capacity(replicas.len() + 1);
        for &node in replicas {
            if Some(node) == self.from {
                after.extend(self.to);
            } else {
                after.push(node);
            }
        }
        if self.from.is_none() {
            after.extend(self.to);
        }
        after
    }
}

/// The planner's inputs that the map does not record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Conditions {
    /// Unreachable nodes.
    pub(crate) down: BTreeSet<NodeId>,
    /// Reported disk problems. A disk without a report counts as healthy.
    pub(crate) disks: BTreeMap<NodeId, DiskProblem>,
    pub(super) capacity: Capacity,
    pub(crate) policy: Arc<Policy>,
}

impl Conditions {
    /// For finding out whether memory is what blocks a move.
    pub(super) fn without_memory(&self) -> Self {
        Self {
            capacity: Capacity::default(),
            ..self.clone()
        }
    }

    /// Describes the problems for operators; empty if there are none.
    pub(super) fn describe(&self) -> String {
        let unreachable = self.down.iter();
        let unreachable = unreachable.map(|node| format!("node {node} does not answer"));
        let unfit = self.disks.iter().map(|(node, problem)| {
            let problem = match problem {
                DiskProblem::Full => "full",
                DiskProblem::Slow => "slow",
            };
            format!("the disk of node {node} is {problem}")
        });
        let all: Vec<String> = unreachable.chain(unfit).collect();
        all.join(", ")
    }

    /// Conditions with these nodes unreachable and no disk problems.
    #[cfg(test)]
    pub(crate) fn with_down(down: &BTreeSet<NodeId>) -> Self {
        Self {
            down: down.clone(),
            ..Self::default()
        }
    }
}

/// All pending moves, in order, up to [`MOVES_MAX`].
pub(crate) fn plan(map: &ClusterMap, conditions: &Conditions) -> Vec<Move> {
    let mut map = map.clone();
    let mut moves = Vec::new();
    while moves.len() < MOVES_MAX {
        let Some(next) = next_move(&map, conditions) else {
            break;
        };
        if let Some(group) = map.groups.get_mut(&next.partition) {
            group.replicas = next.applied_to(&group.replicas);
        }
        moves.push(next);
    }
    moves
}

/// The most urgent move.
pub(crate) fn next_move(map: &ClusterMap, conditions: &Conditions) -> Option<Move> {
    let planner = Planner::new(map, conditions);
    planner
        .evict()
        .or_else(|| planner.grow())
        .or_else(|| planner.shrink())
        .or_else(|| planner.lower_penalty())
        .or_else(|| planner.relieve_memory())
        .or_else(|| planner.balance())
}

/// The replicas of a partition in a new grid of these nodes without zones. The initial leader comes first.
pub(crate) fn initial_replicas(
    partition: PartitionId,
    nodes: &[NodeId],
    partitions: u32,
    replicas: u32,
) -> Vec<NodeId> {
    let infos = nodes.iter().map(|&node| NodeInfo {
        node,
        incarnation: 0,
        peer_address: String::new(),
        gateway_address: String::new(),
        zone: String::new(),
        rules: LEVEL_FIRST,
    });
    let map = initial_map(infos.collect(), partitions, replicas);
    let group = map.groups.get(&partition);
    group
        .map(|group| group.replicas.clone())
        .unwrap_or_default()
}

/// Builds the map of a new grid. Replicas go on consecutive nodes of a ring, and are then adjusted for zones and balance. The
/// feature level is the highest that all nodes support.
pub(crate) fn initial_map(nodes: Vec<NodeInfo>, partitions: u32, replicas: u32) -> ClusterMap {
    let rules = nodes.iter().map(|info| info.rules).min();
    let nodes: BTreeMap<NodeId, NodeEntry> = nodes
        .into_iter()
        .map(|info| (info.node, info.entry()))
        .collect();
    let ring: Vec<NodeId> = nodes.keys().copied().collect();
    let place = |first: usize| GroupEntry {
        replicas: (0..(replicas as usize).min(ring.len()))
            .map(|step| ring[(first + step) % ring.len()])
            .collect(),
        leaving: Vec::new(),
        settled: true,
        epoch: 1,
    };
    let mut groups: BTreeMap<PartitionId, GroupEntry> = (0..partitions)
        .map(|partition| (PartitionId(partition), place(partition as usize)))
        .collect();
    groups.insert(META, place(partitions as usize));
    let mut map = ClusterMap {
        epoch: 1,
        slots_epoch: 1,
        partitions,
        replicas,
        rules: rules.unwrap_or(LEVEL_FIRST),
        nodes,
        groups,
    };
    for next in plan(&map, &Conditions::default()) {
        if let Some(group) = map.groups.get_mut(&next.partition) {
            group.replicas = next.applied_to(&group.replicas);
        }
    }
    map
}

/// How far a group's replicas are from the ideal. The fields are in order of importance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Penalty {
    /// The pairs of replicas that share a zone.
    collisions: usize,
    /// The rank of the best leader among the replicas.
    leader: Option<Rank>,
    /// See [`Policy::misplaced`].
    misplaced: usize,
}

struct Planner<'a> {
    map: &'a ClusterMap,
    policy: &'a Policy,
    down: &'a BTreeSet<NodeId>,
    disks: &'a BTreeMap<NodeId, DiskProblem>,
    capacity: &'a Capacity,
    memory: BTreeMap<NodeId, Usage<'a>>,
    eligible: BTreeSet<NodeId>,
    /// The sum of the weights of each node's replicas.
    loads: BTreeMap<NodeId, u32>,
    /// The replica count, capped by the number of eligible nodes.
    replica_count: usize,
}

impl<'a> Planner<'a> {
    fn new(map: &'a ClusterMap, conditions: &'a Conditions) -> Self {
        let eligible = map.eligible();
        let mut loads: BTreeMap<NodeId, u32> = eligible.iter().map(|node| (*node, 0)).collect();
        for (partition, group) in &map.groups {
            for node in &group.replicas {
                if let Some(load) = loads.get_mut(node) {
                    *load += conditions.policy.weight(*partition);
                }
            }
        }
        let replica_count = (map.replicas as usize).min(eligible.len());
        Self {
            map,
            policy: &conditions.policy,
            down: &conditions.down,
            disks: &conditions.disks,
            capacity: &conditions.capacity,
            memory: conditions.capacity.usage(map),
            eligible,
            loads,
            replica_count,
        }
    }

    fn load(&self, node: NodeId) -> u32 {
        self.loads.get(&node).copied().unwrap_or(0)
    }

    fn zone(&self, node: NodeId) -> Option<&str> {
        let zone = self.map.nodes.get(&node)?.zone.as_str();
        (!zone.is_empty()).then_some(zone)
    }

    /// How many pairs of these nodes share a zone.
    fn collisions(&self, nodes: &[NodeId]) -> usize {
        let pairs = nodes.iter().enumerate().flat_map(|(place, one)| {
            nodes[place + 1..]
                .iter()
                .map(move |other| (self.zone(*one), self.zone(*other)))
        });
        pairs
            .filter(|(one, other)| one.is_some() && one == other)
            .count()
    }

    fn penalty(&self, partition: PartitionId, nodes: &[NodeId]) -> Penalty {
        let rank = |node: &NodeId| self.policy.leaders.rank(self.map, *node);
        Penalty {
            collisions: self.collisions(nodes),
            leader: nodes.iter().map(rank).min(),
            misplaced: self.policy.misplaced(partition, nodes),
        }
    }

    /// Whether a majority of these nodes is reachable.
    fn has_quorum(&self, nodes: &[NodeId]) -> bool {
        let up = nodes.iter().filter(|node| !self.down.contains(node));
        up.count() > nodes.len() / 2
    }

    fn allowed(&self, group: &GroupEntry, candidate: &Move) -> bool {
        let after = candidate.applied_to(&group.replicas);
        // A group without a quorum cannot change its membership at all.
        !after.is_empty() && self.has_quorum(&group.replicas) && self.has_quorum(&after)
    }

    /// Whether a node can take a replica: it is reachable, its disk is not full, and it has the memory.
    fn can_take(&self, node: NodeId, partition: PartitionId) -> bool {
        !self.down.contains(&node)
            && self.disks.get(&node) != Some(&DiskProblem::Full)
            && self
                .memory
                .get(&node)
                .is_none_or(|usage| usage.fits(self.capacity.bytes_of(partition)))
    }

    fn fits_easily(&self, node: NodeId, partition: PartitionId) -> bool {
        self.memory
            .get(&node)
            .is_none_or(|usage| usage.fits_easily(self.capacity.bytes_of(partition)))
    }

    fn is_slow(&self, node: NodeId) -> bool {
        self.disks.get(&node) == Some(&DiskProblem::Slow)
    }

    /// The best node for a replica in addition to `others`. Prefers the lowest penalty, then ample memory, then a disk that
    /// is not slow, then the lowest load.
    fn best_target(&self, partition: PartitionId, others: &[NodeId]) -> Option<NodeId> {
        let candidates = self
            .eligible
            .iter()
            .copied()
            .filter(|node| !others.contains(node) && self.can_take(*node, partition));
        candidates.min_by_key(|node| {
            let mut with: Vec<NodeId> = others.to_vec();
            with.push(*node);
            let is_slow = self.is_slow(*node);
            (
                self.penalty(partition, &with),
                !self.fits_easily(*node, partition),
                is_slow,
                self.load(*node),
                *node,
            )
        })
    }

    fn groups(&self) -> impl Iterator<Item = (PartitionId, &'a GroupEntry)> {
        // The meta group comes first: while it lacks replicas, every other move is at risk.
        let meta = self.map.groups.get_key_value(&META);
        let others = self.map.groups.iter().filter(|(id, _)| **id != META);
        meta.into_iter()
            .chain(others)
            .map(|(id, group)| (*id, group))
    }

    fn evict(&self) -> Option<Move> {
        self.groups().find_map(|(partition, group)| {
            let leaving_node = group
                .replicas
                .iter()
                .copied()
                .find(|node| !self.eligible.contains(node))?;
            let others: Vec<NodeId> = group
                .replicas
                .iter()
                .copied()
                .filter(|node| *node != leaving_node)
                .collect();
            let successor = self
                .map
                .nodes
                .get(&leaving_node)
                .and_then(|entry| entry.replaced_by)
                .filter(|node| {
                    self.eligible.contains(node)
                        && !others.contains(node)
                        && self.can_take(*node, partition)
                });
            let to = successor.or_else(|| self.best_target(partition, &others));
            let is_surplus = others.len() >= self.replica_count;
            let candidate = Move {
                partition,
                from: Some(leaving_node),
                to: if is_surplus { None } else { to },
                reason: MoveReason::Leaving,
            };
            // Without a usable target the replica stays, unless the group needs no replacement for it.
            let is_possible = candidate.to.is_some() || is_surplus;
            let is_due = is_possible && !self.waits_for_zone(group, &candidate);
            (is_due && self.allowed(group, &candidate)).then_some(candidate)
        })
    }

    /// Whether a move would give up a zone only because that zone's other nodes are down or full just now. Scaling in is never
    /// urgent, so the replica stays until one of them can take it.
    fn waits_for_zone(&self, group: &GroupEntry, candidate: &Move) -> bool {
        let is_scaled_in = |node: NodeId| {
            let entry = self.map.nodes.get(&node);
            entry.is_some_and(|entry| entry.remove_when_empty && entry.returning.is_none())
                && !self.down.contains(&node)
        };
        if !self.policy.scaling.enabled || !candidate.from.is_some_and(is_scaled_in) {
            return false;
        }
        let collisions = |to| {
            self.collisions(
                &Move {
                    to,
                    ..candidate.clone()
                }
                .applied_to(&group.replicas),
            )
        };
        let mut others = self
            .eligible
            .iter()
            .filter(|node| !group.replicas.contains(node));
        others.any(|node| collisions(Some(*node)) < collisions(candidate.to))
    }

    fn grow(&self) -> Option<Move> {
        self.groups().find_map(|(partition, group)| {
            if group.replicas.len() >= self.replica_count {
                return None;
            }
            let candidate = Move {
                partition,
                from: None,
                to: Some(self.best_target(partition, &group.replicas)?),
                reason: MoveReason::MissingCopy,
            };
            self.allowed(group, &candidate).then_some(candidate)
        })
    }

    fn shrink(&self) -> Option<Move> {
        self.groups().find_map(|(partition, group)| {
            if group.replicas.len() <= self.replica_count {
                return None;
            }
            let without = |node: NodeId| -> Vec<NodeId> {
                group
                    .replicas
                    .iter()
                    .copied()
                    .filter(|other| *other != node)
                    .collect()
            };
            let from = group.replicas.iter().copied().min_by_key(|node| {
                let is_up = !self.down.contains(node);
                let load = std::cmp::Reverse(self.load(*node));
                (is_up, self.penalty(partition, &without(*node)), load, *node)
            })?;
            let candidate = Move {
                partition,
                from: Some(from),
                to: None,
                reason: MoveReason::SurplusCopy,
            };
            self.allowed(group, &candidate).then_some(candidate)
        })
    }

    /// A swap that lowers a group's penalty. While the policy is frozen, only zones are a reason.
    fn lower_penalty(&self) -> Option<Move> {
        self.groups().find_map(|(partition, group)| {
            let current = self.penalty(partition, &group.replicas);
            if (current.collisions, current.leader, current.misplaced)
                == (0, Some(Rank::Preferred), 0)
            {
                return None;
            }
            let swaps = self.swaps(partition, group, MoveReason::Zone);
            let better = swaps.filter_map(|mut candidate| {
                let penalty = self.penalty(partition, &candidate.applied_to(&group.replicas));
                if penalty.collisions == current.collisions {
                    candidate.reason = match penalty.leader == current.leader {
                        _ if self.policy.is_frozen => return None,
                        true => MoveReason::Dedicated,
                        false => MoveReason::LeaderZone,
                    };
                }
                (penalty < current && self.allowed(group, &candidate))
                    .then_some((candidate, penalty))
            });
            better
                .min_by_key(|(candidate, penalty)| {
                    let from = candidate.from.map_or(0, |node| self.load(node));
                    let to = candidate.to.map_or(0, |node| self.load(node));
                    (*penalty, to, std::cmp::Reverse(from))
                })
                .map(|(candidate, _)| candidate)
        })
    }

    /// The swap of the largest replica that can leave a node past its memory warning. A freeze does not delay it, because a full
    /// node would stop the sale.
    fn relieve_memory(&self) -> Option<Move> {
        let swaps = self.groups().flat_map(|(partition, group)| {
            let bytes = self.capacity.bytes_of(partition);
            self.swaps(partition, group, MoveReason::Balance)
                .filter_map(move |candidate| {
                    self.memory
                        .get(&candidate.from?)
                        .filter(|usage| usage.is_relieved_by(bytes))?;
                    let penalty = self.penalty(partition, &candidate.applied_to(&group.replicas));
                    let rank = (penalty, std::cmp::Reverse(bytes), self.load(candidate.to?));
                    (penalty.collisions <= self.collisions(&group.replicas)
                        && self.allowed(group, &candidate))
                    .then_some((rank, candidate))
                })
        });
        swaps
            .min_by_key(|(rank, _)| *rank)
            .map(|(_, candidate)| candidate)
    }

    /// The swap that evens out the loads most without raising a penalty. It never targets a slow disk.
    fn balance(&self) -> Option<Move> {
        let groups = self.groups().filter(|_| !self.policy.is_frozen);
        let gains = groups.flat_map(|(partition, group)| {
            let current = self.penalty(partition, &group.replicas);
            let weight = self.policy.weight(partition);
            self.swaps(partition, group, MoveReason::Balance)
                .filter_map(move |candidate| {
                    let (from, to) = candidate.from.zip(candidate.to)?;
                    let gain = gain(weight, self.load(from), self.load(to))?;
                    let is_harmless =
                        self.penalty(partition, &candidate.applied_to(&group.replicas)) <= current;
                    (is_harmless && !self.is_slow(to) && self.allowed(group, &candidate))
                        .then_some((gain, candidate))
                })
        });
        // Ties go to the first candidate, so that the choice is deterministic.
        gains
            .reduce(|best, next| if next.0 > best.0 { next } else { best })
            .map(|(_, candidate)| candidate)
    }

    /// All swaps of one replica to an available node that has no replica of the group.
    fn swaps(
        &self,
        partition: PartitionId,
        group: &'a GroupEntry,
        reason: MoveReason,
    ) -> impl Iterator<Item = Move> {
        let targets = self
            .eligible
            .iter()
            .copied()
            .filter(|node| !group.replicas.contains(node))
            .filter(move |node| {
                self.can_take(*node, partition) && self.fits_easily(*node, partition)
            });
        targets.flat_map(move |to| {
            group.replicas.iter().map(move |from| Move {
                partition,
                from: Some(*from),
                to: Some(to),
                reason,
            })
        })
    }
}
