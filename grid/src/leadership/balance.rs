//! Plans the leadership transfers that give every node an equal share of leaderships. The planner is pure.
//!
//! A group's leader does most of the group's work, so nodes that lead equally many groups are about equally
//! busy. The plan has hysteresis to prevent oscillation: a leadership moves only if one node leads at least two
//! more groups than another. The plan is empty while the grid recovers, that is, while a group has no leader or
//! a live replica lags. [`View::obstacles`] lists those cases.
//!
//! This module does not execute the plan, and it ignores load and zones: the balancer adds those.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use crate::health::status::{NodeStatus, ReplicaRole, ReplicaStatus};
use crate::node_id::NodeId;

/// A follower that lags by at most this many entries counts as caught up: it gets the rest within milliseconds.
pub(crate) const LAG_ENTRIES_MAX: u64 = 64;

/// A leadership moves only between nodes whose leadership counts differ by at least this much.
const DIFFERENCE_MIN: u32 = 2;

/// One planned leadership transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Move {
    /// The partition whose leadership moves.
    pub partition: PartitionId,
    /// The current leader.
    pub from: NodeId,
    /// The intended leader.
    pub to: NodeId,
}

/// A Raft group with its leader and the nodes that could take over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Led {
    /// The partition that the group replicates.
    pub partition: PartitionId,
    /// The current leader.
    pub leader: NodeId,
    /// Followers that are caught up and in service, on nodes that are not draining and have no disk problem.
    pub candidates: BTreeSet<NodeId>,
}

/// The cluster state that [`plan`] takes as input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// Nodes that respond, are not draining, and have a disk fit to lead.
    pub nodes: BTreeSet<NodeId>,
    /// Every group that has a leader.
    pub led: Vec<Led>,
    /// Human-readable reasons why no leadership may move now.
    pub obstacles: Vec<String>,
}

impl View {
    /// Builds the view from the nodes' status reports. The status is `None` for a node that did not respond.
    #[must_use]
    pub fn of<'a>(nodes: impl IntoIterator<Item = (NodeId, Option<&'a NodeStatus>)>) -> Self {
        let mut view = Self::default();
        let mut groups: BTreeMap<PartitionId, Vec<(NodeId, bool, &ReplicaStatus)>> =
            BTreeMap::new();
        for (node, status) in nodes {
            let Some(status) = status else {
                continue;
            };
            let is_ineligible = status.draining || status.wal.trouble.is_some();
            if !is_ineligible {
                view.nodes.insert(node);
            }
            for replica in &status.replicas {
                let group = groups.entry(replica.partition).or_default();
                group.push((node, is_ineligible, replica));
            }
        }
        for (partition, replicas) in groups {
            // If two replicas claim to be leader, the one with the higher term is right.
            let leader = replicas
                .iter()
                .filter(|(_, _, replica)| replica.role == ReplicaRole::Leader)
                .max_by_key(|(_, _, replica)| replica.term);
            let Some((leader, _, led)) = leader else {
                let text = format!("partition {partition} has no leader");
                view.obstacles.push(text);
                continue;
            };
            let mut candidates = BTreeSet::new();
            for (node, is_ineligible, replica) in &replicas {
                if node == leader {
                    continue;
                }
                let lag = led.last_log_index.saturating_sub(replica.last_log_index);
                if replica.role != ReplicaRole::Follower || lag > LAG_ENTRIES_MAX {
                    let text =
                        format!("node {node} is {lag} entries behind in partition {partition}");
                    view.obstacles.push(text);
                } else if !is_ineligible && crate::health::serves(replica) {
                    candidates.insert(*node);
                }
            }
            view.led.push(Led {
                partition,
                leader: *leader,
                candidates,
            });
        }
        view
    }

    /// How many groups each node leads.
    #[must_use]
    pub fn leads(&self) -> BTreeMap<NodeId, u32> {
        let mut leads: BTreeMap<NodeId, u32> = self.nodes.iter().map(|node| (*node, 0)).collect();
        for group in &self.led {
            *leads.entry(group.leader).or_insert(0) += 1;
        }
        leads
    }
}

/// Returns transfers in execution order. After them, no node leads two or more groups more than a node that could take one over.
/// The plan is empty while the view has obstacles.
#[must_use]
pub fn plan(view: &View) -> Vec<Move> {
    if !view.obstacles.is_empty() {
        return Vec::new();
    }
    let mut led = view.led.clone();
    let mut leads = view.leads();
    let mut moves = Vec::new();
    // Every chain narrows the gap between two nodes, so the number of groups bounds the number of chains.
    for _ in 0..led.len() {
        let Some(chain) = chain(&view.nodes, &led, &leads) else {
            break;
        };
        for step in chain {
            let Some(group) = led
                .iter_mut()
                .find(|group| group.partition == step.partition)
            else {
                continue;
            };
            group.candidates.insert(step.from);
            group.candidates.remove(&step.to);
            group.leader = step.to;
            *leads.entry(step.from).or_insert(1) -= 1;
            *leads.entry(step.to).or_insert(0) += 1;
            moves.push(step);
        }
    }
    moves
}

/// Finds the shortest chain of transfers from the busiest node to a node that leads at least two fewer groups. If the two share
/// no group, an intermediate node takes one leadership and gives up another.
pub(super) fn chain(
    nodes: &BTreeSet<NodeId>,
    led: &[Led],
    leads: &BTreeMap<NodeId, u32>,
) -> Option<Vec<Move>> {
    let mut busiest: Vec<(NodeId, u32)> =
        leads.iter().map(|(node, leads)| (*node, *leads)).collect();
    busiest.sort_by_key(|(node, leads)| (std::cmp::Reverse(*leads), *node));
    busiest
        .iter()
        .find_map(|(node, start_count)| chain_from(*node, *start_count, nodes, led, leads))
}

fn chain_from(
    start: NodeId,
    start_count: u32,
    nodes: &BTreeSet<NodeId>,
    led: &[Led],
    leads: &BTreeMap<NodeId, u32>,
) -> Option<Vec<Move>> {
    let mut reached: BTreeMap<NodeId, Option<Move>> = BTreeMap::from([(start, None)]);
    let mut waiting = VecDeque::from([start]);
    while let Some(node) = waiting.pop_front() {
        // The nodes one transfer away, those with the fewest leaderships first.
        let mut next: Vec<Move> = led
            .iter()
            .filter(|group| group.leader == node)
            .flat_map(|group| {
                group.candidates.intersection(nodes).map(|to| Move {
                    partition: group.partition,
                    from: node,
                    to: *to,
                })
            })
            .collect();
        next.sort_by_key(|step| (leads.get(&step.to).copied(), step.to, step.partition));
        for step in next {
            if reached.contains_key(&step.to) {
                continue;
            }
            reached.insert(step.to, Some(step));
            waiting.push_back(step.to);
            let target_count = leads.get(&step.to).copied().unwrap_or(0);
            if target_count + DIFFERENCE_MIN <= start_count {
                let mut chain = Vec::new();
                let mut at = step.to;
                while let Some(Some(step)) = reached.get(&at) {
                    chain.push(*step);
                    at = step.from;
                }
                // The chain runs from its far end, so that no intermediate node ever leads more groups than at the start.
                return Some(chain);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn led(partition: u32, leader: NodeId, others: &[NodeId]) -> Led {
        Led {
            partition: PartitionId(partition),
            leader,
            candidates: others.iter().copied().collect(),
        }
    }

    fn after_moves(view: &View, moves: &[Move]) -> View {
        let mut view = view.clone();
        for step in moves {
            let group = view
                .led
                .iter_mut()
                .find(|group| group.partition == step.partition)
                .expect("a group of the view");
            assert_eq!(group.leader, step.from);
            assert!(group.candidates.remove(&step.to), "{step:?}");
            group.candidates.insert(step.from);
            group.leader = step.to;
        }
        view
    }

    #[test]
    fn a_node_that_comes_back_gets_its_share() {
        let view = View {
            nodes: BTreeSet::from([1, 2, 3]),
            led: (0..16)
                .map(|partition| {
                    let leader = 1 + u64::from(partition % 2);
                    led(partition, leader, &[3 - leader, 3])
                })
                .collect(),
            obstacles: Vec::new(),
        };
        let moves = plan(&view);
        assert_eq!(moves.len(), 5);
        let after = after_moves(&view, &moves).leads();
        assert!(
            after.values().all(|leads| (5..=6).contains(leads)),
            "{after:?}"
        );
        // A difference of one leadership triggers no transfer.
        assert!(plan(&after_moves(&view, &moves)).is_empty());
    }

    #[test]
    fn nothing_moves_during_recovery_and_nothing_to_a_node_that_stops() {
        let mut view = View {
            nodes: BTreeSet::from([1, 2]),
            led: (0..6).map(|partition| led(partition, 1, &[2, 3])).collect(),
            obstacles: Vec::new(),
        };
        assert!(plan(&view).iter().all(|step| step.to == 2));
        view.obstacles.push("partition 9 has no leader".to_owned());
        assert!(plan(&view).is_empty());
    }

    #[test]
    fn leadership_moves_through_a_third_node_if_two_share_no_group() {
        let view = View {
            nodes: BTreeSet::from([1, 2, 3]),
            led: vec![led(0, 1, &[2]), led(1, 1, &[2]), led(2, 2, &[3])],
            obstacles: Vec::new(),
        };
        let moves = plan(&view);
        let after = after_moves(&view, &moves).leads();
        assert!(after.values().all(|leads| *leads == 1), "{after:?}");
        assert_eq!(
            moves[0].from, 2,
            "a node transfers a leadership before it receives one"
        );
    }

    fn views() -> impl Strategy<Value = View> {
        let group = (1..6_u64, prop::collection::btree_set(1..6_u64, 0..4));
        prop::collection::vec(group, 0..40).prop_map(|groups| View {
            nodes: (1..6).collect(),
            led: (0..)
                .zip(groups)
                .map(|(partition, (leader, mut others))| {
                    others.remove(&leader);
                    led(partition, leader, &others.into_iter().collect::<Vec<_>>())
                })
                .collect(),
            obstacles: Vec::new(),
        })
    }

    proptest! {
        #[test]
        fn a_plan_is_executable_and_needs_no_second_plan(view in views()) {
            let after = after_moves(&view, &plan(&view));
            prop_assert!(plan(&after).is_empty(), "{after:?}");
            let busiest = |view: &View| view.leads().into_values().max();
            prop_assert!(busiest(&after) <= busiest(&view));
        }
    }
}
