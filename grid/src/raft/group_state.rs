//! The status of a Raft group as this node sees it.

use std::time::Instant;

use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::metrics::RaftMetrics;

use super::group::Group;
use super::types::{LogId, TypeConfig};
use crate::health::status::{FollowerStatus, ReplicaRole};
use crate::leadership::Leadership;
use crate::platform::{boot_clock_now, whole_ms};

/// A point-in-time copy of a group's status on this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupState {
    pub(crate) role: ReplicaRole,
    pub(crate) term: u64,
    pub(crate) leader: Option<u64>,
    pub(crate) last_log_index: u64,
    pub(crate) applied_index: u64,
    pub(crate) purged_index: u64,
    pub(crate) fault: Option<String>,
    pub(crate) voters: Vec<u64>,
    pub(crate) learners: Vec<u64>,
    pub(crate) voters_change: bool,
    pub(crate) quorum_silent_ms: Option<u64>,
    pub(crate) followers: Vec<FollowerStatus>,
    pub(crate) missing_until: Option<u64>,
}

impl GroupState {
    /// The voting follower with the highest matched index. `None` if this replica does not lead or is the only voter.
    pub(super) fn successor(&self) -> Option<u64> {
        let followers = self.followers.iter();
        followers
            .filter(|follower| self.voters.contains(&follower.node_id))
            .max_by_key(|follower| follower.matched_index)
            .map(|follower| follower.node_id)
    }
}

/// The replication status of the other replicas; empty unless this replica leads.
fn followers(
    metrics: &RaftMetrics<TypeConfig>,
    silent_ms: impl Fn(u64) -> Option<u64>,
) -> Vec<FollowerStatus> {
    let Some(replication) = &metrics.replication else {
        return Vec::new();
    };
    replication
        .iter()
        .filter(|(node, _)| **node != metrics.id)
        .map(|(node, matched)| FollowerStatus {
            node_id: *node,
            matched_index: matched.map_or(0, |id| id.index),
            silent_ms: silent_ms(*node),
        })
        .collect()
}

fn role_of(state: ServerState) -> ReplicaRole {
    match state {
        ServerState::Shutdown => ReplicaRole::Stopped,
        ServerState::Leader => ReplicaRole::Leader,
        ServerState::Follower => ReplicaRole::Follower,
        ServerState::Candidate => ReplicaRole::Candidate,
        ServerState::Learner => ReplicaRole::Learner,
    }
}

impl Group {
    pub(crate) fn state(&self) -> GroupState {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        let index = |id: &Option<LogId>| id.map_or(0, |id| id.index);
        let fault = metrics
            .running_state
            .as_ref()
            .err()
            .map(ToString::to_string);
        // openraft's own acknowledgement times are unreliable; see `acknowledgements`.
        let acknowledged = &self.lease.acknowledged;
        let (own, term) = (metrics.id, metrics.current_term);
        let now = boot_clock_now();
        let silent_ms = |since: Instant| whole_ms(now.saturating_duration_since(since));
        let quorum = match metrics.state {
            ServerState::Leader => {
                acknowledged.latest_of_majority((own, term), membership.get_joint_config())
            }
            _ => None,
        };
        GroupState {
            role: match fault {
                Some(_) => ReplicaRole::Stopped,
                None => role_of(metrics.state),
            },
            term: metrics.current_term,
            leader: metrics.current_leader,
            last_log_index: metrics.last_log_index.unwrap_or(0),
            applied_index: index(&metrics.last_applied),
            purged_index: index(&metrics.purged),
            fault,
            voters: membership.voter_ids().collect(),
            learners: membership.non_write_voter_ids().collect(),
            voters_change: membership.get_joint_config().len() > 1,
            quorum_silent_ms: quorum.map(silent_ms),
            missing_until: self.log.missing_until(),
            followers: followers(&metrics, |node| {
                acknowledged.latest_of(node, term).map(silent_ms)
            }),
        }
    }

    /// Calls `on_change` with the leadership and the role, at once and after each change, until the group stops.
    pub(crate) async fn watch_leadership(
        &self,
        mut on_change: impl FnMut(Leadership, ReplicaRole) + Send,
    ) {
        // Watch `server_metrics()`, because `metrics()` changes with every entry. Read the values from it too: `metrics()` is
        // published later and would still be stale.
        let mut metrics = self.raft.server_metrics();
        loop {
            let (leadership, role) = {
                let metrics = metrics.borrow_and_update();
                let leader = metrics.current_leader;
                let leadership = Leadership {
                    leader,
                    term: metrics.vote.leader_id.term,
                    is_local: metrics.state == ServerState::Leader && leader == Some(metrics.id),
                };
                (leadership, role_of(metrics.state))
            };
            on_change(leadership, role);
            if metrics.changed().await.is_err() {
                return;
            }
        }
    }
}
