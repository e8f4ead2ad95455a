//! openraft's state machine: applies entries to the partition, publishes their changes, and builds and installs snapshots.
//!
//! At start-up the state machine replays the log up to the commit index before openraft starts. openraft would do that too, but
//! one group at a time and on a thread that serves other groups.
//!
//! An impossible input is an error that stops the group, and with it the node. Such inputs are an out-of-order
//! entry (which the partition detects), an entry of an earlier term, a snapshot older than the state, and a
//! snapshot whose state does not match its declared position. A failure of the space only halts the replica, and the state
//! machine then passes over entries until it is given a new state.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use grid_core::erased::{Partition, View};
use openraft::RaftSnapshotBuilder;
use openraft::entry::EntryPayload;
use openraft::storage::{EntryResponder, RaftStateMachine, Snapshot};
use tokio::sync::{oneshot, watch};

use super::log_store::LogStore;
use super::types::SnapshotPosition;
use super::types::{
    ApplyReply, Entry, LeaderTerm, LogId, Members, Membership, SnapshotMeta, TypeConfig,
};
use crate::cluster::META;
use crate::platform;
use crate::recovery::replay_cost::ReplayMark;
use crate::replica::state::ReplicaState;
use crate::replica::sync_point::WRITING;
use crate::snapshot::{SnapshotFile, SnapshotStore};

/// Bytes of entries per log read during a replay.
const REPLAY_READ_BYTES: usize = 1 << 20;
/// The time that a backup gets to open its snapshot's file.
const BACKUP_OPEN_WAIT: Duration = Duration::from_secs(5);

type StoredSnapshot = Snapshot<LeaderTerm, Members, SnapshotFile>;

/// One replica's state machine. The state itself is shared with the readers.
pub(crate) struct StateMachine {
    replica: Arc<ReplicaState>,
    snapshots: SnapshotStore,
    last_applied: Option<LogId>,
    membership: Membership,
    snapshots_ended: watch::Sender<u64>,
}

impl StateMachine {
    /// `restored` is the position of the snapshot that `replica` was loaded from, if any.
    pub(crate) fn new(
        replica: Arc<ReplicaState>,
        snapshots: SnapshotStore,
        restored: Option<SnapshotPosition>,
    ) -> Self {
        let meta = restored.unwrap_or_default().0;
        Self {
            replica,
            snapshots,
            last_applied: meta.last_log_id,
            membership: meta.last_membership,
            snapshots_ended: watch::Sender::new(0),
        }
    }

    /// Changes with each snapshot that was written, installed, or could not be written.
    pub(crate) fn snapshots_ended(&self) -> watch::Receiver<u64> {
        self.snapshots_ended.subscribe()
    }

    /// Applies the log up to its commit index and returns the number of entries applied. Blocks until done.
    pub(crate) fn replay(&mut self, log: &LogStore) -> io::Result<u64> {
        self.replica
            .note_log_at_start(log.last()?.map_or(0, |last| last.index));
        let Some(committed) = log.committed() else {
            return Ok(0);
        };
        let mut replayed = 0;
        loop {
            let next = self.last_applied.map_or(0, |last| last.index + 1);
            if next > committed.index {
                return Ok(replayed);
            }
            let entries = log.read(next..=committed.index, REPLAY_READ_BYTES)?;
            if entries.is_empty() {
                // openraft reports the missing entries itself.
                return Ok(replayed);
            }
            for entry in entries {
                self.apply_entry(entry)?;
                replayed += 1;
                if self.replica.partition() != META
                    && self.replica.is_in_service()
                    && let Err(error) = self.replica.memory.check_load()
                {
                    self.replica.unload(&error.to_string());
                }
            }
        }
    }

    /// See [`Group::resume`](super::Group::resume).
    pub(super) fn resume(&mut self, log: &LogStore, state: Box<dyn Partition>) -> io::Result<u64> {
        // A state that stays behind would stop the node at the next entry.
        self.catch_up(log, state)
            .inspect_err(|error| self.replica.unload(&error.to_string()))
    }

    fn catch_up(&self, log: &LogStore, state: Box<dyn Partition>) -> io::Result<u64> {
        // An empty state also lacks entry 0.
        let mut next = match state.applied_index() {
            0 => 0,
            index => index + 1,
        };
        let end = self.last_applied.map_or(0, |last| last.index + 1);
        self.replica.replace(state);
        while next != end {
            let entries = if next < end {
                log.read_for_replay(next, end - 1, REPLAY_READ_BYTES)?
            } else {
                Vec::new()
            };
            if entries.is_empty() {
                return Err(io::Error::other(format!(
                    "the log does not continue at entry {next}"
                )));
            }
            for (index, payload) in entries {
                match payload {
                    Some(bytes) => drop(
                        self.replica
                            .apply(index, &bytes)
                            .map_err(io::Error::other)?,
                    ),
                    None => self.replica.apply_blank(index).map_err(io::Error::other)?,
                }
                next = index + 1;
            }
        }
        self.replica.end_outage();
        Ok(end.saturating_sub(1))
    }

    fn apply_entry(&mut self, entry: Entry) -> io::Result<ApplyReply> {
        let LogId { leader_id, index } = entry.log_id;
        if let Some(last) = self.last_applied.filter(|last| leader_id < last.leader_id) {
            let (term, before) = (*leader_id, *last.leader_id);
            return Err(self.stop(format!(
                "entry {index} of term {term} follows term {before}"
            )));
        }
        let reply = match entry.payload {
            EntryPayload::Normal(bytes) => {
                if let Some(on_written) = self.replica.pending_sync_point().take_if_passed(&bytes.0)
                {
                    self.snapshot_sync_point(on_written);
                }
                let outcomes = self.replica.apply(index, &bytes.0);
                let outcomes = outcomes.map_err(|error| self.stop(error))?;
                ApplyReply { outcomes }
            }
            EntryPayload::Membership(membership) => {
                self.replica
                    .apply_blank(index)
                    .map_err(|error| self.stop(error))?;
                self.membership = Membership::new(Some(entry.log_id), membership);
                ApplyReply::default()
            }
            EntryPayload::Blank => {
                self.replica
                    .apply_blank(index)
                    .map_err(|error| self.stop(error))?;
                ApplyReply::default()
            }
        };
        self.last_applied = Some(entry.log_id);
        Ok(reply)
    }

    /// Snapshots the current state in the background, and sends its index to `on_written` once it is written.
    fn snapshot_sync_point(&self, on_written: oneshot::Sender<u64>) {
        let mut builder = self.builder();
        tokio::spawn(async move {
            let position = builder.meta.last_log_id;
            let _reserved = position.map(|last| builder.snapshots.reserve(last.index));
            let permit = WRITING.acquire().await;
            let written = builder.build_snapshot().await;
            drop(permit);
            // If the disk was full, `written` is an older snapshot and no index is sent. The receiver may be gone.
            if let (Ok(written), Some(last)) = (written, position)
                && written.meta.last_log_id == position
            {
                let _ = on_written.send(last.index);
                drop(builder);
                tokio::time::sleep(BACKUP_OPEN_WAIT).await;
            }
        });
    }

    fn builder(&self) -> Builder {
        let meta = SnapshotMeta {
            last_log_id: self.last_applied,
            last_membership: self.membership.clone(),
        };
        Builder {
            view: self.replica.view_with_replay_mark(),
            meta,
            snapshots: self.snapshots.clone(),
            ended: self.snapshots_ended.clone(),
            replica: Arc::clone(&self.replica),
        }
    }

    fn stop(&self, error: impl std::fmt::Display) -> io::Error {
        let fault = error.to_string();
        tracing::error!(partition = %self.replica.partition(), fault, "the replica stops");
        self.replica.set_fault(fault.clone());
        io::Error::other(fault)
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotFile;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, Membership), io::Error> {
        Ok((self.last_applied, self.membership.clone()))
    }

    async fn apply<E>(&mut self, mut entries: E) -> Result<(), io::Error>
    where
        E: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + Send,
    {
        while let Some(item) = entries.next().await {
            let (entry, responder) = item?;
            let reply = self.apply_entry(entry)?;
            if let Some(responder) = responder {
                responder.send(reply);
            }
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, _force: bool) -> Option<Builder> {
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        self.builder()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotFile,
    ) -> Result<(), io::Error> {
        let snapshots = self.snapshots.clone();
        let position = SnapshotPosition(meta.clone());
        let index = position.index();
        if let Some(last) = self.last_applied.filter(|last| index < last.index) {
            let applied = last.index;
            return Err(self.stop(format!(
                "a snapshot at entry {index} came after entry {applied}"
            )));
        }
        let replica = Arc::clone(&self.replica);
        let position = platform::blocking(move || {
            let state = match snapshots.take_decoded() {
                Some(state) => state,
                None => snapshots.load(&snapshot, &replica.memory)?,
            };
            check_position(&position, state.applied_index())?;
            snapshots.adopt(&snapshot, &position)?;
            // The snapshot is on the local disk, so a restart replays no earlier entries.
            replica.replay_cost().covered(replica.replay_cost().mark());
            let passes_halt = replica
                .halts
                .record()
                .halt
                .is_none_or(|halt| halt.index <= index);
            if passes_halt && replica.forget_halt().is_ok() {
                replica.replace(state);
                replica.end_outage();
            }
            io::Result::Ok(position)
        })
        .await
        .map_err(io::Error::other)??;
        self.snapshots_ended.send_modify(|ended| *ended += 1);
        self.last_applied = position.0.last_log_id;
        self.membership = position.0.last_membership;
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<StoredSnapshot>, io::Error> {
        // Return the oldest retained snapshot, not the newest. A peer that starts from it has every entry that the pump may still
        // need once that peer leads.
        let Some((position, snapshot)) = self.snapshots.oldest() else {
            return Ok(None);
        };
        Ok(Some(StoredSnapshot {
            meta: position.0,
            snapshot,
        }))
    }
}

/// Must pass before a snapshot is stored. A snapshot replaces older snapshots and the log, so one with a wrong
/// position would make every start fail.
pub(super) fn check_position(position: &SnapshotPosition, applied: u64) -> io::Result<()> {
    let index = position.index();
    if index == applied {
        return Ok(());
    }
    let message = format!("a snapshot at entry {index} holds the state after entry {applied}");
    Err(io::Error::other(message))
}

/// Writes one view of the state to a snapshot file, on a low-priority thread.
pub(crate) struct Builder {
    /// `None` if the replica has no state.
    view: Option<(Box<dyn View>, ReplayMark)>,
    meta: SnapshotMeta,
    snapshots: SnapshotStore,
    ended: watch::Sender<u64>,
    replica: Arc<ReplicaState>,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = SnapshotFile;

    async fn build_snapshot(&mut self) -> Result<StoredSnapshot, io::Error> {
        let Some((view, mark)) = self.view.take() else {
            self.ended.send_modify(|ended| *ended += 1);
            return Ok(self.previous());
        };
        let position = SnapshotPosition(self.meta.clone());
        check_position(&position, view.applied_index())?;
        let snapshots = self.snapshots.clone();
        let written = platform::in_background(move || snapshots.write(&*view, &position)).await;
        self.ended.send_modify(|ended| *ended += 1);
        match written.flatten() {
            Ok(snapshot) => {
                self.replica.replay_cost().covered(mark);
                Ok(StoredSnapshot {
                    meta: self.meta.clone(),
                    snapshot,
                })
            }
            // The earlier snapshots and their log remain. The status reports the failure, and the snapshot is retried.
            Err(error) => {
                tracing::error!(partition = %self.replica.partition(), %error, "a snapshot has failed");
                Ok(self.previous())
            }
        }
    }
}

impl Builder {
    /// The newest existing snapshot. Returning it after a failure leaves openraft's snapshot position unchanged.
    fn previous(&self) -> StoredSnapshot {
        match self.snapshots.newest() {
            Some((position, snapshot)) => StoredSnapshot {
                meta: position.0,
                snapshot,
            },
            None => StoredSnapshot {
                meta: SnapshotMeta::default(),
                snapshot: SnapshotFile {
                    path: PathBuf::new(),
                },
            },
        }
    }
}

#[cfg(not(feature = "sim"))]
#[cfg(test)]
mod tests {
    use grid_core::Space;

    use super::*;
    use crate::cluster::MapSpace;
    use crate::replica::halt::HaltFile;

    fn blank(term: u64, index: u64) -> Entry {
        Entry {
            log_id: LogId {
                leader_id: LeaderTerm::new(term),
                index,
            },
            payload: EntryPayload::Blank,
        }
    }

    /// A state machine that has applied entries of term 2 up to `last`.
    fn machine_at(last: u64) -> (StateMachine, tempfile::TempDir) {
        let (kind, directory) = (MapSpace::kind(), tempfile::tempdir().unwrap());
        let snapshots = SnapshotStore::open(directory.path().to_owned(), 7, META, kind).unwrap();
        let replica = Arc::new(ReplicaState::new(
            kind,
            kind.begin(META),
            HaltFile::default(),
            Arc::default(),
            1 << 10,
        ));
        let mut machine = StateMachine::new(replica, snapshots, None);
        for index in 0..=last {
            machine.apply_entry(blank(2, index)).unwrap();
        }
        (machine, directory)
    }

    #[test]
    fn an_entry_after_a_gap_or_of_an_earlier_term_stops_the_replica() {
        for (entry, message) in [
            (blank(2, 5), "entry 5 does not follow entry 3"),
            (blank(1, 4), "entry 4 of term 1 follows term 2"),
        ] {
            let (mut machine, _directory) = machine_at(3);
            assert!(machine.apply_entry(entry).is_err());
            assert_eq!(machine.replica.fault().as_deref(), Some(message));
        }
    }

    #[tokio::test]
    async fn a_snapshot_is_installed_only_if_it_is_newer_and_matches_its_position() {
        let (sender, _directory) = machine_at(5);
        let sent = sender.builder().build_snapshot().await.unwrap();
        let mut elsewhere = sent.meta.clone();
        elsewhere.last_log_id = Some(blank(2, 9).log_id);
        for (applied, meta, message) in [
            (6, &sent.meta, "a snapshot at entry 5 came after entry 6"),
            (
                3,
                &elsewhere,
                "a snapshot at entry 9 holds the state after entry 5",
            ),
        ] {
            let (mut machine, _directory) = machine_at(applied);
            let installed = machine.install_snapshot(meta, sent.snapshot.clone()).await;
            assert_eq!(installed.unwrap_err().to_string(), message);
            assert_eq!(machine.snapshots.newest_index(), None);
        }
        let (mut machine, _directory) = machine_at(3);
        let installing = machine.install_snapshot(&sent.meta, sent.snapshot);
        installing.await.unwrap();
        machine.apply_entry(blank(3, 6)).unwrap();
    }

    #[tokio::test]
    async fn a_snapshot_that_fails_stops_nothing_and_is_reported() {
        let (mut machine, directory) = machine_at(3);
        let earlier = machine.builder().build_snapshot().await.unwrap();
        machine.apply_entry(blank(2, 4)).unwrap();
        std::fs::create_dir(directory.path().join("0000000000000004.part")).unwrap();
        let built = machine.builder().build_snapshot().await.unwrap();
        assert_eq!(built.meta, earlier.meta);
        assert!(machine.snapshots.failure().is_some());
        assert_eq!(machine.replica.fault(), None);
    }

    #[tokio::test]
    async fn a_state_is_not_written_under_another_position() {
        let (machine, _directory) = machine_at(3);
        machine.replica.apply_blank(4).unwrap();
        assert!(machine.builder().build_snapshot().await.is_err());
        assert_eq!(machine.snapshots.newest_index(), None);
    }
}
