//! Whether a group has a working leader right now.
//!
//! Raft's own state does not show this. With pre-vote, a replica without a quorum never starts a new term, so it
//! reports its last leader indefinitely.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::group::Group;
use crate::health::status::ReplicaRole;
use crate::node_id::NodeId;
use crate::platform::{monotonic_now, since, whole_ms};

/// A leader counts as lost after this many election timeouts of silence. One timeout would flap on a busy machine.
const SILENT_TIMEOUTS_MAX: u32 = 2;

/// When this replica last received a heartbeat, entries or a snapshot chunk from a leader.
#[derive(Debug)]
pub(super) struct LeaderContact {
    last: Mutex<Option<Instant>>,
    silence_max: Duration,
}

impl LeaderContact {
    pub(super) fn new(election_timeout_max_ms: u64) -> Self {
        Self {
            last: Mutex::default(),
            silence_max: Duration::from_millis(election_timeout_max_ms) * SILENT_TIMEOUTS_MAX,
        }
    }

    pub(super) fn record(&self) {
        *self.last.lock() = Some(monotonic_now());
    }

    fn is_recent(&self) -> bool {
        let last = *self.last.lock();
        last.is_some_and(|last| since(last) <= self.silence_max)
    }
}

impl Group {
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
