//! Chooses a group's next step towards its desired replicas. A pure function of the group's Raft membership, so a reconciler
//! can resume after a crash without saved state.
//!
//! ```text
//!   add learner ─► catch up ─► promote ─► transfer leadership, if the leader is leaving ─► demote ─► settle
//! ```
//!
//! Invariants: a membership is proposed only while a majority of its voters is reachable; a leader transfers its leadership
//! before it is removed; a learner is promoted only after it has replicated an entry, because it may need a leader to open its
//! replica.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::node_id::NodeId;

/// A learner is promoted when it lags the leader by at most this many entries. It catches up on the rest as a voter.
const CATCH_UP_ENTRIES_MAX: u64 = 256;

/// A group's Raft membership and replication progress, as seen by its leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupView {
    pub(crate) leader: NodeId,
    pub(crate) voters: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
    /// The group is in joint consensus: a change of voters is in progress or was interrupted.
    pub(crate) is_joint: bool,
    pub(crate) last_index: u64,
    /// Each follower's match index.
    pub(crate) matched: BTreeMap<NodeId, u64>,
}

impl GroupView {
    /// Whether a follower is close enough to the leader to take over.
    pub(crate) fn is_caught_up(&self, node: NodeId) -> bool {
        let matched = self.matched.get(&node).copied().unwrap_or(0);
        self.last_index.saturating_sub(matched) <= CATCH_UP_ENTRIES_MAX
    }

    /// Whether a quorum of voters has replicated the leader's log up to `index`.
    pub(crate) fn is_on_quorum(&self, index: u64) -> bool {
        let has_entry = |node: &&NodeId| match **node == self.leader {
            true => self.last_index >= index,
            false => self
                .matched
                .get(*node)
                .is_some_and(|matched| *matched >= index),
        };
        self.voters.iter().filter(has_entry).count() > self.voters.len() / 2
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Leave joint consensus, completing an interrupted change of voters.
    LeaveJoint,
    AddLearner(NodeId),
    /// Wait for `node`, which lags by `behind` entries.
    CatchUp {
        node: NodeId,
        behind: u64,
    },
    Promote(NodeId),
    TransferLeader(NodeId),
    /// Make these the only voters.
    SetVoters(BTreeSet<NodeId>),
    DropLearner(NodeId),
    /// The membership matches the desired one.
    Settle,
    /// The next change would leave the group without a reachable quorum.
    NoQuorum,
}

/// The progress text shown to operators.
impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LeaveJoint => f.write_str("a change of its voters is finished"),
            Self::AddLearner(node) => write!(f, "node {node} gets a copy"),
            Self::CatchUp { node, behind } => write!(f, "node {node} is {behind} entries behind"),
            Self::Promote(node) => write!(f, "node {node} gets a vote"),
            Self::TransferLeader(node) => write!(f, "node {node} takes the lead"),
            Self::SetVoters(_) => f.write_str("its voters change"),
            Self::DropLearner(node) => write!(f, "node {node} lets go of its copy"),
            Self::Settle => f.write_str("it is in its place"),
            Self::NoQuorum => f.write_str("too few of its voters answer"),
        }
    }
}

fn has_quorum(voters: &BTreeSet<NodeId>, down: &BTreeSet<NodeId>) -> bool {
    voters.difference(down).count() > voters.len() / 2
}

/// The next step from the membership in `view` towards the voters in `wanted`, given the unreachable nodes in `down`.
pub(crate) fn next_step(
    wanted: &BTreeSet<NodeId>,
    view: &GroupView,
    down: &BTreeSet<NodeId>,
) -> Step {
    if view.is_joint {
        return Step::LeaveJoint;
    }
    let behind = |node: &NodeId| {
        let matched = view.matched.get(node).copied().unwrap_or(0);
        view.last_index.saturating_sub(matched)
    };
    if let Some(node) = wanted.difference(&view.voters).next().copied() {
        if !view.learners.contains(&node) {
            return Step::AddLearner(node);
        }
        let has_entries = view.matched.get(&node).is_some_and(|matched| *matched > 0);
        if down.contains(&node) || !has_entries || behind(&node) > CATCH_UP_ENTRIES_MAX {
            return Step::CatchUp {
                node,
                behind: behind(&node),
            };
        }
        let mut after = view.voters.clone();
        after.insert(node);
        return if has_quorum(&after, down) {
            Step::Promote(node)
        } else {
            Step::NoQuorum
        };
    }
    if view.voters != *wanted {
        if !has_quorum(wanted, down) {
            return Step::NoQuorum;
        }
        if wanted.contains(&view.leader) {
            return Step::SetVoters(wanted.clone());
        }
        let successor = wanted
            .iter()
            .filter(|node| !down.contains(node))
            .min_by_key(|node| behind(node));
        return match successor.copied() {
            None => Step::NoQuorum,
            Some(node) if behind(&node) > CATCH_UP_ENTRIES_MAX => Step::CatchUp {
                node,
                behind: behind(&node),
            },
            Some(node) => Step::TransferLeader(node),
        };
    }
    match view.learners.difference(wanted).next() {
        Some(node) => Step::DropLearner(*node),
        None => Step::Settle,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn set(nodes: &[NodeId]) -> BTreeSet<NodeId> {
        nodes.iter().copied().collect()
    }

    fn view(leader: NodeId, voters: &[NodeId], learners: &[NodeId]) -> GroupView {
        GroupView {
            leader,
            voters: set(voters),
            learners: set(learners),
            is_joint: false,
            last_index: 1_000,
            matched: voters.iter().map(|node| (*node, 1_000)).collect(),
        }
    }

    #[test]
    fn a_replica_moves_step_by_step() {
        let wanted = set(&[1, 2, 4]);
        let none = set(&[]);
        let mut group = view(3, &[1, 2, 3], &[]);
        assert_eq!(next_step(&wanted, &group, &none), Step::AddLearner(4));
        group.learners.insert(4);
        let caught_up = next_step(&wanted, &group, &none);
        assert_eq!(
            caught_up,
            Step::CatchUp {
                node: 4,
                behind: 1_000
            }
        );
        group.matched.insert(4, 990);
        assert_eq!(next_step(&wanted, &group, &none), Step::Promote(4));
        group = view(3, &[1, 2, 3, 4], &[]);
        assert_eq!(next_step(&wanted, &group, &none), Step::TransferLeader(1));
        group.leader = 1;
        assert_eq!(
            next_step(&wanted, &group, &none),
            Step::SetVoters(wanted.clone())
        );
        group = view(1, &[1, 2, 4], &[3]);
        assert_eq!(next_step(&wanted, &group, &none), Step::DropLearner(3));
        group.learners.clear();
        assert_eq!(next_step(&wanted, &group, &none), Step::Settle);
    }

    #[test]
    fn a_dead_voter_is_replaced_and_a_dead_learner_is_waited_for() {
        let down = set(&[3]);
        let group = view(1, &[1, 2, 3, 4], &[]);
        let wanted = set(&[1, 2, 4]);
        assert_eq!(
            next_step(&wanted, &group, &down),
            Step::SetVoters(wanted.clone())
        );
        let group = view(1, &[1, 2, 3], &[4]);
        let waits = next_step(&wanted, &group, &set(&[4]));
        assert!(matches!(waits, Step::CatchUp { node: 4, .. }), "{waits:?}");
    }

    #[test]
    fn a_learner_without_entries_is_not_promoted() {
        let mut group = view(1, &[1], &[2]);
        group.last_index = 3;
        let wanted = set(&[1, 2]);
        for matched in [None, Some(0)] {
            group.matched.extend(matched.map(|index| (2, index)));
            let waits = next_step(&wanted, &group, &set(&[]));
            assert_eq!(waits, Step::CatchUp { node: 2, behind: 3 });
        }
        group.matched.insert(2, 1);
        assert_eq!(next_step(&wanted, &group, &set(&[])), Step::Promote(2));
    }

    #[test]
    fn entries_on_a_majority_of_voters_count_as_durable() {
        let mut group = view(1, &[1, 2, 3], &[]);
        group.matched = [(2, 990), (3, 980)].into();
        assert!(group.is_on_quorum(990) && !group.is_on_quorum(991));
        assert!(view(1, &[1], &[]).is_on_quorum(1_000));
    }

    #[test]
    fn a_joint_configuration_is_finished_first() {
        let mut group = view(1, &[1, 2, 3, 4], &[]);
        group.is_joint = true;
        assert_eq!(
            next_step(&set(&[1, 2, 4]), &group, &set(&[])),
            Step::LeaveJoint
        );
    }

    proptest! {
        /// From any membership with a reachable quorum, the steps terminate, and every intermediate membership has a reachable
        /// quorum. They settle only at the desired membership.
        #[test]
        fn steps_end_and_keep_a_majority(
            voters in proptest::collection::btree_set(1_u64..6, 1..4),
            wanted in proptest::collection::btree_set(1_u64..6, 1..4),
            learners in proptest::collection::btree_set(1_u64..6, 0..3),
            down in proptest::collection::btree_set(1_u64..6, 0..2),
        ) {
            let leader = voters.iter().find(|node| !down.contains(node)).copied();
            prop_assume!(leader.is_some() && has_quorum(&voters, &down));
            let mut group = GroupView {
                leader: leader.unwrap_or_default(),
                learners: learners.difference(&voters).copied().collect(),
                voters,
                is_joint: false,
                last_index: 1,
                matched: (1..6).map(|node| (node, 1)).collect(),
            };
            for _ in 0..32 {
                match next_step(&wanted, &group, &down) {
                    Step::LeaveJoint => group.is_joint = false,
                    Step::AddLearner(node) => { group.learners.insert(node); }
                    Step::CatchUp { node, .. } => {
                        prop_assert!(down.contains(&node));
                        return Ok(());
                    }
                    Step::Promote(node) => {
                        group.learners.remove(&node);
                        group.voters.insert(node);
                    }
                    Step::TransferLeader(node) => {
                        prop_assert!(group.voters.contains(&node) && !down.contains(&node));
                        group.leader = node;
                    }
                    Step::SetVoters(voters) => {
                        prop_assert!(voters.contains(&group.leader));
                        group.voters = voters;
                    }
                    Step::DropLearner(node) => { group.learners.remove(&node); }
                    Step::Settle => {
                        prop_assert_eq!(&group.voters, &wanted);
                        prop_assert!(group.learners.is_empty());
                        return Ok(());
                    }
                    Step::NoQuorum => return Ok(()),
                }
                prop_assert!(has_quorum(&group.voters, &down));
            }
            prop_assert!(false, "the steps do not end");
        }
    }
}
