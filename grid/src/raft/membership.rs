//! A Raft group's membership (voters, learners and leader), read and changed on the leader.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use openraft::impls::ChangeMembers;
use serde::{Deserialize, Serialize};

use super::group::Group;
use super::linearizable::ReadRejection;
use crate::cluster::GroupView;

/// Timeout for a membership change. The change may still commit afterwards.
const CHANGE_TIMEOUT: Duration = Duration::from_millis(5_000);

/// A change of a group's membership, to be made by its leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum MembershipChange {
    /// Replicate to this node as a non-voter.
    AddLearner(u64),
    /// Make a learner a voter.
    Promote(u64),
    /// Replace the voter set. Other voters are removed from the group.
    SetVoters(BTreeSet<u64>),
    /// Stop replicating to this node.
    DropLearner(u64),
    /// Leave a joint configuration that an interrupted change left behind.
    Flatten,
    /// Transfer the leadership to this voter.
    TransferLeader(u64),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub(crate) enum MembershipError {
    /// This replica does not lead. Retry on the given leader, if one is known.
    #[error("not the leader")]
    NotLeader(Option<u64>),
    /// An earlier change is not yet committed. Retry later.
    #[error("an earlier change is under way")]
    InProgress,
    /// The change timed out, or openraft rejected it. Read the membership again before retrying.
    #[error("{0}")]
    Failed(String),
}

impl Group {
    /// Reads the group's committed membership linearizably.
    pub(crate) async fn view(&self) -> Result<GroupView, MembershipError> {
        self.await_linearizable()
            .await
            .map_err(|rejection| match rejection {
                ReadRejection::NotLeader(leader) => MembershipError::NotLeader(leader),
                ReadRejection::NoQuorum => MembershipError::NotLeader(None),
            })?;
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let Some(replication) = &metrics.replication else {
            return Err(MembershipError::NotLeader(metrics.current_leader));
        };
        if metrics.membership_config.log_id() != metrics.committed_membership_config.log_id() {
            return Err(MembershipError::InProgress);
        }
        let membership = metrics.membership_config.membership();
        Ok(GroupView {
            leader: metrics.id,
            voters: membership.voter_ids().collect(),
            learners: membership.non_write_voter_ids().collect(),
            is_joint: membership.get_joint_config().len() > 1,
            last_index: metrics.last_log_index.unwrap_or(0),
            matched: replication
                .iter()
                .map(|(node, matched)| (*node, matched.map_or(0, |id| id.index)))
                .collect(),
        })
    }

    /// Applies a change. On success a membership change is committed, whereas a leadership transfer has only begun.
    pub(crate) async fn change_membership(
        &self,
        change: MembershipChange,
    ) -> Result<(), MembershipError> {
        if !self.raft.is_leader() {
            return Err(MembershipError::NotLeader(self.state().leader));
        }
        let members = match change {
            MembershipChange::TransferLeader(to) => {
                self.begin_handover(to).await;
                return Ok(());
            }
            MembershipChange::AddLearner(node) => ChangeMembers::AddNodes([(node, ())].into()),
            MembershipChange::Promote(node) => ChangeMembers::AddVoterIds([node].into()),
            MembershipChange::SetVoters(voters) => ChangeMembers::ReplaceAllVoters(voters),
            MembershipChange::DropLearner(node) => ChangeMembers::RemoveNodes([node].into()),
            // An empty change turns a joint configuration into a uniform one with the newer voter set.
            MembershipChange::Flatten => ChangeMembers::AddVoterIds(BTreeSet::new()),
        };
        let changing = self.raft.change_membership(members, false);
        match tokio::time::timeout(CHANGE_TIMEOUT, changing).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(match error.forward_to_leader() {
                Some(forward) => MembershipError::NotLeader(forward.leader_id),
                None => MembershipError::Failed(error.to_string()),
            }),
            Err(_) => Err(MembershipError::Failed(
                "the change was not committed in time".to_owned(),
            )),
        }
    }
}
