//! Restores a replica's state from this node's disk: loads the newest snapshot, then replays the log up to the last index known
//! to be committed.
//!
//! ```text
//!   snapshots ─► newest readable one ─► does the log continue from it? ─► apply the committed entries
//! ```
//!
//! A restore blocks, so it runs on a blocking thread. Several replicas are restored in parallel, and never on a thread that
//! serves open replicas.
//!
//! A restore is invisible to other nodes. The replica takes part in Raft only once its group starts.

use std::path::PathBuf;
use std::sync::Arc;

use grid_core::{PartitionId, SpaceKind};

use crate::error::StartError;
use crate::memory::Memory;
use crate::node::identity::file_error;
use crate::raft::{GroupStore, SnapshotPosition};
use crate::replica::halt::HaltFile;
use crate::replica::state::ReplicaState;
use crate::snapshot::SnapshotStore;
use crate::wal::{RecoveredGroup, Wal};

/// The inputs for restoring one replica.
pub(crate) struct RestoreSource {
    pub(crate) kind: &'static dyn SpaceKind,
    pub(crate) partition: PartitionId,
    /// The replica's snapshot directory.
    pub(crate) directory: PathBuf,
    pub(crate) grid_id: u128,
    pub(crate) wal: Arc<Wal>,
    /// The group's vote and log positions, as found by WAL recovery.
    pub(crate) recovered: Option<RecoveredGroup>,
    /// The memory limit for recent change events.
    pub(crate) feed_bytes_max: usize,
    pub(crate) memory: Arc<Memory>,
}

/// A restored replica whose Raft group has not started yet.
pub(crate) struct Restored {
    pub(crate) replica: Arc<ReplicaState>,
    pub(crate) snapshots: SnapshotStore,
    /// The storage that the Raft group starts with.
    pub(crate) store: GroupStore,
    /// The number of entries replayed from the log.
    pub(crate) replayed: u64,
}

impl RestoreSource {
    /// Loads the snapshot, checks that the log continues from it, and replays the log.
    ///
    /// # Errors
    /// [`StartError::Damaged`] if the snapshots and the log do not fit together. Other errors if they cannot be read.
    pub(crate) fn run(self) -> Result<Restored, StartError> {
        let (partition, directory) = (self.partition, &self.directory);
        let snapshots = SnapshotStore::open(directory.clone(), self.grid_id, partition, self.kind)
            .map_err(file_error("cannot open", directory))?;
        let halts = HaltFile::open(directory).map_err(file_error("cannot read", directory))?;
        let restored = match halts.record().halt {
            Some(halt) => Err(halt.to_string()),
            None => snapshots
                .restore_newest(&self.memory)
                .map_err(|error| error.to_string()),
        };
        let position = snapshots.newest().map(|(position, _)| position);
        self.check_log_continuity(&snapshots, position.as_ref())?;
        let unload_reason = restored.as_ref().err().cloned();
        let state = restored
            .ok()
            .flatten()
            .unwrap_or_else(|| self.kind.begin(partition));
        let replica = Arc::new(ReplicaState::new(
            self.kind,
            state,
            halts,
            self.memory,
            self.feed_bytes_max,
        ));
        if let Some(reason) = unload_reason {
            replica.unload(&reason);
        }
        #[cfg(feature = "sim")]
        if partition != crate::cluster::META {
            crate::platform::simulated::observe_opened(partition);
        }
        let mut store = GroupStore::open(
            self.wal,
            partition,
            self.recovered.as_ref(),
            Arc::clone(&replica),
            snapshots.clone(),
            position,
        )?;
        let replayed = store.replay()?;
        Ok(Restored {
            replica,
            snapshots,
            store,
            replayed,
        })
    }

    /// Checks that the log continues from the restored snapshot. Removes older snapshots that it does not continue from.
    fn check_log_continuity(
        &self,
        snapshots: &SnapshotStore,
        restored: Option<&SnapshotPosition>,
    ) -> Result<(), StartError> {
        let restored_index = restored.map_or(0, SnapshotPosition::index);
        let purged = self.recovered.as_ref();
        let purged = purged.and_then(|group| group.purged.as_ref());
        if let Some(&(purged, _)) = purged {
            if purged > restored_index {
                return Err(StartError::Damaged(format!(
                    "partition {} has no snapshot at or after log entry {purged}, before which the \
                     log is gone",
                    self.partition
                )));
            }
            snapshots.forget_before(purged);
        }
        // A snapshot from a peer skipped a gap in the log, and the machine stopped before the removal of the older snapshots was
        // durable. They are useless, because no replay can cross the gap.
        let last = self.wal.last_index(self.partition.0);
        if restored.is_some() && last.is_none_or(|last| last < restored_index) {
            snapshots.forget_before(restored_index);
        }
        Ok(())
    }
}
