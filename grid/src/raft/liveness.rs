//! Whether a group has a working leader right now, and whether this replica keeps up with it.
//!
//! Raft's own state does not show this. With pre-vote, a replica without a quorum never starts a new term, so it
//! reports its last leader indefinitely.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;
use parking_lot::Mutex;

use super::group::Group;
use super::types::LogId;
use crate::health::status::ReplicaRole;
use crate::node_id::NodeId;
use crate::platform::{boot_clock_now, monotonic_now, since, whole_ms};
use crate::transport::Lane;

/// A leader counts as lost after this many election timeouts of silence. One timeout would flap on a busy machine.
const SILENT_TIMEOUTS_MAX: u32 = 2;
/// The number of heartbeats that are stored for that time. More frequent ones are skipped.
const HEARTBEATS_MAX: u32 = 32;

/// When this replica last received a heartbeat, entries or a snapshot chunk from a leader.
#[derive(Debug)]
pub(super) struct LeaderContact {
    last: Mutex<Option<Instant>>,
    /// The arrival and the commit position of recent heartbeats, newest first.
    heartbeats: Mutex<VecDeque<(Instant, Option<LogId>)>>,
    silence_max: Duration,
}

impl LeaderContact {
    pub(super) fn new(election_timeout_max_ms: u64) -> Self {
        Self {
            last: Mutex::default(),
            heartbeats: Mutex::default(),
            silence_max: Duration::from_millis(election_timeout_max_ms) * SILENT_TIMEOUTS_MAX,
        }
    }

    pub(super) fn record(&self) {
        *self.last.lock() = Some(monotonic_now());
    }

    fn record_heartbeat(&self, arrived_at: Instant, committed: Option<LogId>) {
        let mut heartbeats = self.heartbeats.lock();
        let spacing = self.silence_max / HEARTBEATS_MAX;
        if heartbeats
            .front()
            .is_none_or(|(newest, _)| *newest + spacing <= arrived_at)
        {
            heartbeats.truncate(HEARTBEATS_MAX as usize);
            heartbeats.push_front((arrived_at, committed));
        }
    }

    /// The arrival of the newest heartbeat whose committed entries have all been applied.
    fn complete_at(&self, applied: Option<LogId>) -> Option<Instant> {
        let heartbeats = self.heartbeats.lock();
        let newest = heartbeats
            .iter()
            .find(|(_, committed)| *committed <= applied);
        newest.map(|(arrived_at, _)| *arrived_at)
    }

    fn is_recent(&self) -> bool {
        let last = *self.last.lock();
        last.is_some_and(|last| since(last) <= self.silence_max)
    }
}

impl Group {
    /// Records an accepted heartbeat. A leader that is cut off together with this replica still sends some, and they do not count.
    pub(super) fn record_heartbeat(
        &self,
        leader: NodeId,
        arrived_at: Instant,
        committed: Option<LogId>,
    ) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let is_up = |node: &&NodeId| {
            [leader, metrics.id].contains(node)
                || self.transport.is_responsive(**node, Lane::Control)
        };
        let mut voter_sets = metrics
            .membership_config
            .membership()
            .get_joint_config()
            .iter();
        if voter_sets.all(|voters| 2 * voters.iter().filter(is_up).count() > voters.len()) {
            self.contact.record_heartbeat(arrived_at, committed);
        }
    }

    /// Whether this replica has applied everything that a working leader had committed two election timeouts ago.
    pub(crate) fn is_fresh(&self) -> bool {
        self.was_complete_within(self.contact.silence_max)
    }

    /// Like [`Self::is_fresh`], for one election timeout. The difference keeps readers from moving back and forth.
    pub(crate) fn is_current(&self) -> bool {
        self.was_complete_within(self.contact.silence_max / SILENT_TIMEOUTS_MAX)
    }

    fn was_complete_within(&self, age_max: Duration) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let voters = metrics.membership_config.membership().get_joint_config();
        // The previous term covers the moments after a leadership transfer.
        let terms = [metrics.current_term, metrics.current_term.saturating_sub(1)];
        let led_at = |term| {
            self.lease
                .acknowledged
                .latest_of_majority((metrics.id, term), voters)
        };
        let is_recent = |at: Instant| since(at) <= age_max;
        let is_recently_sent = |at| boot_clock_now().saturating_duration_since(at) <= age_max;
        self.contact
            .complete_at(metrics.last_applied)
            .is_some_and(is_recent)
            || terms.into_iter().filter_map(led_at).any(is_recently_sent)
            || (metrics.state == ServerState::Leader
                && voters.iter().flatten().all(|voter| *voter == metrics.id))
    }

    /// On the leader: whether a quorum has acknowledged it recently. On another replica: whether a leader has
    /// contacted it recently and a majority of the voters passes `is_up`. The second check is needed because a
    /// leader that has lost its quorum still sends heartbeats.
    pub(crate) fn has_live_leader(&self, is_up: impl Fn(NodeId) -> bool) -> bool {
        let state = self.state();
        match state.role {
            ReplicaRole::Stopped => false,
            ReplicaRole::Leader => {
                let silence_max_ms = whole_ms(self.contact.silence_max);
                let is_in_contact = state
                    .quorum_silent_ms
                    .is_some_and(|ms| ms <= silence_max_ms);
                is_in_contact || state.voters.len() == 1
            }
            ReplicaRole::Follower | ReplicaRole::Candidate | ReplicaRole::Learner => {
                let up = state.voters.iter().filter(|voter| is_up(**voter)).count();
                state.leader.is_some() && self.contact.is_recent() && 2 * up > state.voters.len()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::types::at;
    use super::*;

    #[test]
    fn heartbeats_count_only_once_their_entries_are_applied() {
        let (contact, start) = (LeaderContact::new(1_000), Instant::now());
        let time = |number: u64| start + Duration::from_millis(150 * number);
        for number in 0..100 {
            contact.record_heartbeat(time(number), Some(at(10 * number)));
        }
        assert_eq!(contact.complete_at(Some(at(990))), Some(time(99)));
        assert_eq!(contact.complete_at(Some(at(905))), Some(time(90)));
        assert_eq!(contact.complete_at(Some(at(5))), None);
    }
}
