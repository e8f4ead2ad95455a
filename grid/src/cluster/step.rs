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
    pub(crate) fn is_kept(&self, index: u64) -> bool {
        let has = |node: &&NodeId| match **node == self.leader {
            true => self.last_index >= index,
            false => self
                .matched
                .get(*node)
                .is_some_and(|matched| *matched >= index),
        };
        self.voters.iter().filter(has).count() > self.voters.len() / 2
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Leave joint consensus, completing an interrupted change of voters.
    Flatten,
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
            Self::Flatten => f.write_str("a change of its voters is finished"),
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
        return Step::Flatten;
    }
    let behind = |node: &NodeId| {
        let matched = view.matched.get(node).copied().unwrap_or(0);
        view.last_index.saturating_sub(matched)
    };
    if let Some(node) = wanted.difference(&view.voters).next().copied() {
        if !view.learners.contains(&node) {
            return Step::AddLearner(node);
        }
        let has_begun = view.matched.get(&node).is_some_and(|matched| *matched > 0);
        if down.contains(&node) || !has_begun || behind(&node) > CATCH_UP_ENTRIES_MAX {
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
        let heir = wanted
            .iter()
            .filter(|node| !down.contains(node))
            .min_by_key(|node| behind(node));
        return match heir.copied() {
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
        let mut now = view(3, &[1, 2, 3], &[]);
        assert_eq!(next_step(&wanted, &now, &none), Step::AddLearner(4));
        now.learners.insert(4);
        let caught_up = next_step(&wanted, &now, &none);
        assert_eq!(
            caught_up,
            Step::CatchUp {
                node: 4,
                behind: 1_000
            }
        );
        now.matched.insert(4, 990);
        assert_eq!(next_step(&wanted, &now, &none), Step::Promote(4));
        now = view(3, &[1, 2, 3, 4], &[]);
        assert_eq!(next_step(&wanted, &now, &none), Step::TransferLeader(1));
        now.leader = 1;
        assert_eq!(
            next_step(&wanted, &now, &none),
            Step::SetVoters(wanted.clone())
        );
        now = view(1, &[1, 2, 4], &[3]);
        assert_eq!(next_step(&wanted, &now, &none), Step::DropLearner(3));
        now.learners.clear();
        assert_eq!(next_step(&wanted, &now, &none), Step::Settle);
    }

    #[test]
    fn a_dead_voter_is_replaced_and_a_dead_learner_is_waited_for() {
        let down = set(&[3]);
        let now = view(1, &[1, 2, 3, 4], &[]);
        let wanted = set(&[1, 2, 4]);
        assert_eq!(
            next_step(&wanted, &now, &down),
            Step::SetVoters(wanted.clone())
        );
        let now = view(1, &[1, 2, 3], &[4]);
        let waits = next_step(&wanted, &now, &set(&[4]));
        assert!(matches!(waits, Step::CatchUp { node: 4, .. }), "{waits:?}");
    }

    #[test]
    fn a_learner_without_entries_is_not_promoted() {
        let mut now = view(1, &[1], &[2]);
        now.last_index = 3;
        let wanted = set(&[1, 2]);
        for matched in [None, Some(0)] {
            now.matched.extend(matched.map(|index| (2, index)));
            let waits = next_step(&wanted, &now, &set(&[]));
            assert_eq!(waits, Step::CatchUp { node: 2, behind: 3 });
        }
        now.matched.insert(2, 1);
        assert_eq!(next_step(&wanted, &now, &set(&[])), Step::Promote(2));
    }

    #[test]
    fn entries_on_a_majority_of_voters_count_as_durable() {
        let mut now = view(1, &[1, 2, 3], &[]);
        now.matched = [(2, 990), (3, 980)].into();
        assert!(now.is_kept(990) && !now.is_kept(991));
        assert!(view(1, &[1], &[]).is_kept(1_000));
    }

    #[test]
    fn a_joint_configuration_is_finished_first() {
        let mut now = view(1, &[1, 2, 3, 4], &[]);
        now.is_joint = true;
        assert_eq!(next_step(&set(&[1, 2, 4]), &now, &set(&[])), Step::Flatten);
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
            let mut now = GroupView {
                leader: leader.unwrap_or_default(),
                learners: learners.difference(&voters).copied().collect(),
                voters,
                is_joint: false,
                last_index: 1,
                matched: (1..6).map(|node| (node, 1)).collect(),
            };
            for _ in 0..32 {
                match next_step(&wanted, &now, &down) {
                    Step::Flatten => now.is_joint = false,
                    Step::AddLearner(node) => { now.learners.insert(node); }
                    Step::CatchUp { node, .. } => {
                        prop_assert!(down.contains(&node));
                        return Ok(());
                    }
                    Step::Promote(node) => {
                        now.learners.remove(&node);
                        now.voters.insert(node);
                    }
                    Step::TransferLeader(node) => {
                        prop_assert!(now.voters.contains(&node) && !down.contains(&node));
                        now.leader = node;
                    }
                    Step::SetVoters(voters) => {
                        prop_assert!(voters.contains(&now.leader));
                        now.voters = voters;
                    }
                    Step::DropLearner(node) => { now.learners.remove(&node); }
                    Step::Settle => {
                        prop_assert_eq!(&now.voters, &wanted);
                        prop_assert!(now.learners.is_empty());
                        return Ok(());
                    }
                    Step::NoQuorum => return Ok(()),
                }
                prop_assert!(has_quorum(&now.voters, &down));
            }
            prop_assert!(false, "the steps do not end");
        }
    }
}
