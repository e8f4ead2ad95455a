//! The log and state machine that a group starts with, replayed up to the known commit index.

use std::sync::Arc;

use grid_core::PartitionId;

use super::log_store::LogStore;
use super::state_machine::StateMachine;
use super::types::SnapshotPosition;
use crate::error::StartError;
use crate::replica::state::ReplicaState;
use crate::snapshot::SnapshotStore;
use crate::wal::{RecoveredGroup, Wal};

/// The storage of a group that has not started yet.
pub(crate) struct GroupStore {
    pub(super) log: LogStore,
    pub(super) machine: StateMachine,
    pub(super) snapshots: SnapshotStore,
}

impl GroupStore {
    /// Opens a group from its recovered WAL state. `restored` is the position of the snapshot that `replica` was loaded from.
    ///
    /// # Errors
    /// [`StartError::Damaged`] when the stored vote or positions do not decode.
    pub(crate) fn open(
        wal: Arc<Wal>,
        group: PartitionId,
        recovered: Option<&RecoveredGroup>,
        replica: Arc<ReplicaState>,
        snapshots: SnapshotStore,
        restored: Option<SnapshotPosition>,
    ) -> Result<Self, StartError> {
        let log = LogStore::open(wal, group.0, recovered)
            .map_err(|error| StartError::Damaged(error.to_string()))?;
        Ok(Self {
            log: log.with_skips(Arc::clone(&replica.halts)),
            machine: StateMachine::new(replica, snapshots.clone(), restored),
            snapshots,
        })
    }

    /// Replays the log up to its commit index. Returns the number of entries applied.
    ///
    /// # Errors
    /// [`StartError::Raft`] when the log cannot be read or an entry cannot be applied.
    pub(crate) fn replay(&mut self) -> Result<u64, StartError> {
        let replayed = self.machine.replay(&self.log);
        replayed.map_err(|error| StartError::Raft(error.to_string()))
    }
}
