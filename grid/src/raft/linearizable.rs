//! Linearizable reads: when a leader may serve them locally, and how it confirms its leadership otherwise.
//!
//! Under the leader lease (see `leadership`) a read needs no message. Without a lease, as at the start of a
//! term, the leader sends heartbeats to obtain one. openraft could do that too, but its acknowledgement times
//! are unreliable (see `acknowledgements`).

use std::time::{Duration, Instant};

use openraft::ServerState;
use openraft::async_runtime::watch::WatchReceiver;

use super::group::Group;
use crate::platform::boot_clock_now;

/// How long a linearizable read waits for a quorum and for the state to catch up.
const READ_WAIT: Duration = Duration::from_millis(2_000);

/// Why a linearizable read is not possible here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadRejection {
    /// This replica does not lead. Retry on the given leader, if one is known.
    NotLeader(Option<u64>),
    /// No quorum confirmed the leadership in time.
    NoQuorum,
}

impl Group {
    /// Returns once this replica's state reflects every write acknowledged before the call.
    pub(crate) async fn await_linearizable(&self) -> Result<(), ReadRejection> {
        let arrived_at = boot_clock_now();
        if self.held_lease_at(arrived_at) {
            return Ok(());
        }
        let waiting = tokio::time::timeout(READ_WAIT, self.await_lease(arrived_at));
        waiting.await.unwrap_or(Err(ReadRejection::NoQuorum))
    }

    /// Waits until it is certain that no other node led when the read arrived, and this leader has applied the first
    /// entry of its term. With slow responses, the proof may arrive only after that lease has expired again.
    async fn await_lease(&self, arrived_at: Instant) -> Result<(), ReadRejection> {
        let mut metrics = self.raft.metrics();
        let mut has_requested = false;
        loop {
            let acknowledged = self.lease.acknowledged.next();
            tokio::pin!(acknowledged);
            // Register now, so that no later acknowledgement is missed.
            acknowledged.as_mut().enable();
            {
                let metrics = metrics.borrow_and_update();
                let leads = metrics.state == ServerState::Leader
                    && !self.lease.has_ended_for(metrics.current_term);
                if !leads {
                    let other = metrics
                        .current_leader
                        .filter(|leader| *leader != metrics.id);
                    return Err(ReadRejection::NotLeader(other));
                }
            }
            if self.held_lease_at(arrived_at) {
                return Ok(());
            }
            if !std::mem::replace(&mut has_requested, true) {
                let response = self.raft.trigger().heartbeat().await;
                response.map_err(|_| ReadRejection::NotLeader(None))?;
            }
            tokio::select! {
                () = acknowledged => {}
                changed = metrics.changed() => {
                    changed.map_err(|_| ReadRejection::NotLeader(None))?;
                }
            }
        }
    }

    /// Whether this replica leads, no other node can lead right now, and the state holds every acknowledged write. Sends no
    /// message and does not wait.
    pub(crate) fn holds_lease(&self) -> bool {
        self.held_lease_at(boot_clock_now())
    }

    /// Whether no entry of the local log waits to be applied. Only a hint, which may be out of date.
    pub(crate) fn has_applied_its_log(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_log_index <= metrics.last_applied.map(|id| id.index)
    }

    /// Like [`Self::holds_lease`] for a past `moment`: whether this replica leads now, and the acknowledgements received so far
    /// prove that no other node could lead then.
    fn held_lease_at(&self, moment: Instant) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let term = metrics.current_term;
        #[cfg(feature = "planted-bugs")]
        if crate::platform::simulated::is_planted("endless-lease") {
            return metrics.state == ServerState::Leader;
        }
        let has_applied_own = metrics
            .last_applied
            .is_some_and(|id| id.leader_id.term == term);
        metrics.state == ServerState::Leader
            && metrics.running_state.is_ok()
            && metrics.vote.committed
            && metrics.vote.leader_id.voted_for == metrics.id
            && has_applied_own
            && !self.lease.has_ended_for(term)
            && self.lease.acknowledged.are_within(
                self.lease.length,
                moment,
                (metrics.id, term),
                metrics.membership_config.membership().get_joint_config(),
            )
    }
}
