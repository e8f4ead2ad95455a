//! A running replica with its components, and its status report.

mod queries;
mod submission;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use grid_core::Cursor;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use crate::error::OperationError;
use crate::feed::{FeedSource, Reader, ReplayPriority, ReplaySlots};
use crate::health::status::{PostStatus, ReplicaRole, ReplicaStatus};
use crate::leadership::Leadership;
use crate::proposer::Submission;
use crate::proposer::admission::Admission;
use crate::proposer::backlog::Backlog;
use crate::raft::Group;
use crate::replica::staleness::Staleness;
use crate::replica::state::{Outage, ReplicaState};
use crate::snapshot::SnapshotStore;
use crate::wal::Wal;

pub(crate) use queries::ReplicaAnswer;
pub(crate) use submission::{CommitReceiver, OutcomeReceiver};

/// One replica with its Raft group, state, snapshots and proposer queue.
pub(crate) struct RaftMember {
    pub(crate) group: Group,
    pub(crate) replica: Arc<ReplicaState>,
    pub(crate) snapshots: SnapshotStore,
    pub(crate) submissions: mpsc::Sender<Submission>,
    pub(crate) admission: Arc<Admission>,
    /// Shared by all replicas of the node.
    pub(crate) backlog: Arc<Backlog>,
    pub(crate) leadership: watch::Receiver<Leadership>,
    pub(crate) replays: ReplaySlots,
    pub(crate) wal: Arc<Wal>,
    /// Whether the replica has been a voter. Until then its state may be arbitrarily stale, or empty.
    pub(crate) serving: Arc<AtomicBool>,
    pub(crate) staleness: Staleness,
    /// Counts the queries received.
    pub(crate) queries: metrics::Counter,
    /// Stops this replica's background tasks.
    pub(crate) stop: CancellationToken,
}

impl RaftMember {
    /// Whether the replica has been a voter. Until then it may still be catching up.
    pub(crate) fn is_serving(&self) -> bool {
        self.serving.load(Ordering::Relaxed)
    }

    /// Whether subscribers may follow this replica; see [`Group::is_fresh`].
    pub(crate) fn is_fresh(&self) -> bool {
        self.is_serving() && self.replica.is_in_service() && self.group.is_fresh()
    }

    /// See [`Group::is_current`].
    pub(crate) fn is_current(&self) -> bool {
        self.is_serving() && self.replica.is_in_service() && self.group.is_current()
    }

    /// Checks that the state may be copied.
    pub(crate) fn check_in_service(&self) -> Result<(), OperationError> {
        match self.replica.outage() {
            _ if self.replica.has_diverged() => Err(OperationError::Diverged),
            Some(outage) => Err(OperationError::Failed(format!(
                "the replica is out of service, see `grid doctor`: {outage}"
            ))),
            None => Ok(()),
        }
    }

    /// Reads this replica's changes.
    pub(crate) fn feed(&self, from: Option<Cursor>, priority: ReplayPriority) -> Reader {
        let source = FeedSource {
            replica: Arc::clone(&self.replica),
            group: self.group.clone(),
            snapshots: self.snapshots.clone(),
            replays: self.replays.clone(),
            priority,
        };
        Reader::local(source, from)
    }

    pub(crate) fn status(&self) -> ReplicaStatus {
        let group = self.group.state();
        let (applied_index, hash, pumped_index, remembered) = self.replica.read(|state| {
            (
                state.applied_index(),
                state.hash(),
                state.pumped_index(),
                state.remembered_commands() as u64,
            )
        });
        let outage = self.replica.outage();
        let halt = match &outage {
            Some(Outage::Halted(halt)) => Some(halt.clone()),
            _ => None,
        };
        ReplicaStatus {
            partition: self.replica.partition(),
            role: group.role,
            term: group.term,
            leader: group.leader,
            last_log_index: group.last_log_index,
            applied_index: halt
                .as_ref()
                .map_or(applied_index, |halt| halt.index.saturating_sub(1)),
            snapshot_index: self.snapshots.newest_index().unwrap_or(0),
            purged_index: group.purged_index,
            pumped_index,
            state_hash: hash.to_string(),
            remembered_commands: remembered,
            proposal_queue: self.admission.waiting() as u64,
            refuses_new: self.admission.refuses_new(),
            is_unloaded: matches!(outage, Some(Outage::Unloaded(_))),
            fault: self
                .replica
                .fault()
                .or(group.fault)
                .or(outage.map(|outage| outage.to_string())),
            halt,
            voters: group.voters,
            learners: group.learners,
            voters_change: group.voters_change,
            quorum_silent_ms: group.quorum_silent_ms,
            missing_until: group.missing_until,
            followers: group.followers,
            post: self.replica.read(|state| PostStatus::of(state.post())),
            compared_index: self.replica.compared_index(),
            divergence: self.replica.divergence(),
            snapshots: self.snapshots.list(),
            snapshot_failure: self.snapshots.failure(),
            largest_entities: match group.role {
                ReplicaRole::Leader => self.replica.read(|state| state.largest_entities()),
                _ => Vec::new(),
            },
            remembered_bytes: self.replica.read(|state| state.remembered_bytes()) as u64,
            feed_bytes: self.replica.feed_bytes() as u64,
        }
    }
}
