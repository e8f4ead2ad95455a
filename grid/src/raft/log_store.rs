//! One group's log and vote inside the node's write-ahead log.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use grid_core::codec;
use openraft::RaftLogReader;
use openraft::entry::EntryPayload;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::purge_delay::PurgeDelay;
use super::types::{Entry, EntryBytes, LeaderTerm, LogId, TypeConfig, Vote};
use super::wire;
use crate::platform::monotonic_now;
use crate::replica::halt::HaltFile;
use crate::wal::{DurableCallback, RecoveredGroup, Wal, WalEntry};

/// The most bytes of entries that are read from the log at once to be sent to one peer. Small appends let the
/// partitions take turns on a narrow link.
const READ_BYTES_MAX: usize = 128 << 10;

/// How long a leader's entries wait for free disk space before their append stream ends. Shorter than the sender's timeout.
const ROOM_WAIT: Duration = Duration::from_millis(1_500);
/// Polling interval while waiting for disk space.
const DISK_SPACE_POLL: Duration = Duration::from_millis(100);
/// How often an outdated replication stream checks whether its follower has installed a snapshot.
const OUTDATED_STREAM_PAUSE: Duration = Duration::from_millis(100);

const KIND_BLANK: u8 = 0;
const KIND_NORMAL: u8 = 1;
const KIND_MEMBERSHIP: u8 = 2;

/// A handle on one group's part of the WAL. Clones share their state.
#[derive(Clone)]
pub(crate) struct LogStore {
    wal: Arc<Wal>,
    group: u32,
    metadata: Arc<Mutex<LogMetadata>>,
    delay: Arc<Mutex<PurgeDelay>>,
    halts: Arc<HaltFile>,
}

/// A decoded cache of values that are read often and change rarely.
#[derive(Debug, Default)]
struct LogMetadata {
    vote: Option<Vote>,
    committed: Option<LogId>,
    purged: Option<LogId>,
    floor: Option<LogId>,
    /// The database has the entries up to this index, so they are committed.
    database_index: u64,
}

fn invalid(error: impl std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error.to_string())
}

impl LogStore {
    /// Opens the group's log from its recovered WAL state.
    pub(crate) fn open(
        wal: Arc<Wal>,
        group: u32,
        recovered: Option<&RecoveredGroup>,
    ) -> Result<Self, io::Error> {
        let mut metadata = LogMetadata::default();
        if let Some(recovered) = recovered {
            metadata.vote = decoded::<wire::Vote, _>(recovered.vote.as_deref())?;
            metadata.committed = decoded::<wire::LogId, _>(recovered.committed.as_deref())?;
            if let Some((index, meta)) = &recovered.purged {
                metadata.purged = Some(log_id(*index, meta)?);
            }
            metadata.floor = decoded::<wire::LogId, _>(recovered.floor.as_deref())?;
        }
        // The commit marker is flushed with the next WAL write. It may reach the disk before the entries that it covers, if other
        // replicas synced those first. After a power cut it can therefore point beyond the end of the log. Such a marker is
        // ignored: no entry of this log may be applied on its authority, and the next leader supplies the commit index.
        let end = wal
            .last_index(group)
            .max(metadata.purged.map(|purged| purged.index));
        metadata.committed = metadata.committed.filter(|mark| Some(mark.index) <= end);
        Ok(Self {
            wal,
            group,
            metadata: Arc::new(Mutex::new(metadata)),
            delay: Arc::default(),
            halts: Arc::default(),
        })
    }

    /// Makes every read include the skips of `halts`.
    pub(crate) fn with_skips(self, halts: Arc<HaltFile>) -> Self {
        Self { halts, ..self }
    }

    fn read_with_skips(
        &self,
        range: std::ops::Range<u64>,
        bytes_max: usize,
    ) -> io::Result<Vec<WalEntry>> {
        let mut entries = self
            .wal
            .read(self.group, range, bytes_max)
            .map_err(invalid)?;
        for entry in entries
            .iter_mut()
            .filter(|entry| entry.meta.last() == Some(&KIND_NORMAL))
        {
            self.halts.amend(entry.index, &mut entry.payload)?;
        }
        Ok(entries)
    }

    /// The node that this replica last voted for or followed, possibly itself.
    pub(super) fn voted_for(&self) -> Option<u64> {
        let vote = self.metadata.lock().vote;
        vote.map(|vote| vote.leader_id.voted_for)
    }

    /// The *floor*: this replica's last log ID when the group last left this node or, if the replica started empty, the end of
    /// the group's log at that time. Other nodes may rely on this node having acknowledged all entries up to the floor. Those
    /// entries also contain old memberships, in which this node may be the only voter. So until its log reaches the floor, the
    /// replica must neither lead nor vote for a candidate whose log ends below it.
    pub(super) fn floor(&self) -> Option<LogId> {
        self.metadata.lock().floor
    }

    /// Whether a candidate must be denied this node's vote, because its log ends below the floor or the database's position.
    pub(super) fn must_deny_vote(&self, candidate_last: Option<&LogId>) -> bool {
        let index = candidate_last.map_or(0, |last| last.index);
        candidate_last < self.floor().as_ref() || index < self.metadata.lock().database_index
    }

    /// Records that the database has the entries up to `index`, so they are committed.
    pub(super) fn set_database_index(&self, index: u64) {
        let mut metadata = self.metadata.lock();
        metadata.database_index = metadata.database_index.max(index);
    }

    /// The last index that the database has, if this log ends before it.
    pub(super) fn missing_until(&self) -> Option<u64> {
        let database_index = self.metadata.lock().database_index;
        let last = || self.last().ok().flatten().map_or(0, |last| last.index);
        (database_index > 0 && last() < database_index).then_some(database_index)
    }

    /// Whether the log ends below the floor or the database's position. An unreadable log counts as empty.
    pub(crate) fn is_below_floor(&self) -> bool {
        let floor = self.floor();
        let is_below = floor.is_some() && self.last().ok().flatten() < floor;
        is_below || self.missing_until().is_some()
    }

    /// The ID of the last stored entry or, if there is none, of the last purged entry.
    pub(super) fn last(&self) -> io::Result<Option<LogId>> {
        match self.wal.last_entry(self.group).map_err(invalid)? {
            Some((index, meta)) => Ok(Some(log_id(index, &meta)?)),
            None => Ok(self.metadata.lock().purged),
        }
    }

    /// Whether this node has a record of the entries that other nodes may rely on: entries, a purge marker or a floor.
    pub(crate) fn has_history(&self) -> bool {
        let metadata = self.metadata.lock();
        let has_marks = metadata.purged.is_some() || metadata.floor.is_some();
        has_marks || self.wal.last_index(self.group).is_some()
    }

    /// Whether the group has left this node: a floor remains, but no entries.
    pub(crate) fn has_left(&self) -> bool {
        let metadata = self.metadata.lock();
        let is_empty = metadata.purged.is_none() && self.wal.last_index(self.group).is_none();
        is_empty && metadata.floor.is_some()
    }

    /// Drops all entries and markers, because this node no longer hosts the group. Returns the state that
    /// remains in the WAL: the vote and the floor.
    pub(crate) async fn leave(&self) -> io::Result<RecoveredGroup> {
        self.forget(self.floor().max(self.last()?)).await
    }

    /// Sets the floor of a group that has no data on this node. Returns the group's resulting WAL state.
    pub(crate) async fn set_voting_floor(&self, floor: LogId) -> io::Result<RecoveredGroup> {
        self.forget(Some(floor)).await
    }

    async fn forget(&self, floor: Option<LogId>) -> io::Result<RecoveredGroup> {
        let vote = self.metadata.lock().vote;
        let remains = RecoveredGroup {
            vote: encoded(vote.map(wire::Vote::from).as_ref())?,
            floor: encoded(floor.map(wire::LogId::from).as_ref())?,
            ..RecoveredGroup::default()
        };
        let (done, receiver) = completion();
        self.wal.forget(self.group, &remains, done);
        completed(receiver).await?;
        Ok(remains)
    }

    pub(crate) fn group(&self) -> u32 {
        self.group
    }

    /// Waits up to [`ROOM_WAIT`] for the WAL to have space for a leader's entries. Returns whether it has.
    pub(super) async fn wait_for_room(&self) -> bool {
        let deadline = tokio::time::Instant::now() + ROOM_WAIT;
        while !self.wal.accepts_entries() {
            if tokio::time::Instant::now() >= deadline {
                return false;
            }
            tokio::time::sleep(DISK_SPACE_POLL).await;
        }
        true
    }

    /// Frees the purged entries whose grace period is over; see [`PurgeDelay`].
    pub(crate) fn free_purged(&self) {
        let due = self.delay.lock().take_due(monotonic_now());
        if let Some(upto) = due {
            self.free(upto);
        }
    }

    /// Whether purged entries still wait to be freed.
    pub(crate) fn is_freeing(&self) -> bool {
        self.delay.lock().is_waiting()
    }

    fn free(&self, upto: LogId) {
        // The purge need not be durable: losing it only leaves entries that a snapshot covers. Waiting for the
        // sync would block the group's heartbeats.
        let group = self.group;
        let done = Box::new(move |result: io::Result<()>| {
            if let Err(error) = result {
                tracing::debug!(%error, group, "a purge was not stored");
            }
        });
        self.wal
            .purge_to(group, upto.index, &meta(&upto, KIND_BLANK), done);
    }

    /// Reads the payloads of the committed entries `first..=last` for a replay. Blank and membership entries yield `None`.
    ///
    /// # Errors
    /// When the log does not reach back to `first` or cannot be read.
    pub(crate) fn read_for_replay(
        &self,
        first: u64,
        last: u64,
        bytes_max: usize,
    ) -> Result<Vec<(u64, Option<Bytes>)>, io::Error> {
        let entries = self.read_with_skips(first..last + 1, bytes_max)?;
        let normal = |entry: &WalEntry| entry.meta.last() == Some(&KIND_NORMAL);
        Ok(entries
            .into_iter()
            .map(|entry| (entry.index, normal(&entry).then_some(entry.payload)))
            .collect())
    }

    /// The term and index of the last entry, if there is one.
    #[cfg(not(feature = "sim"))]
    pub(crate) fn end(&self) -> io::Result<Option<(u64, u64)>> {
        Ok(self.last()?.map(|last| (*last.leader_id, last.index)))
    }

    /// The highest index that this replica knew to be committed.
    #[cfg(not(feature = "sim"))]
    pub(crate) fn committed_index(&self) -> u64 {
        self.committed().map_or(0, |committed| committed.index)
    }

    /// The last entry that is known to be committed.
    pub(super) fn committed(&self) -> Option<LogId> {
        self.metadata.lock().committed
    }

    /// Reads the entries in `range`, stopping early at the end of the log or at `bytes_max`.
    ///
    /// # Errors
    /// When the log does not reach back so far or cannot be read.
    pub(super) fn read(
        &self,
        range: impl RangeBounds<u64>,
        bytes_max: usize,
    ) -> io::Result<Vec<Entry>> {
        let first = match range.start_bound() {
            Bound::Included(&first) => first,
            Bound::Excluded(&before) => before + 1,
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(&last) => last.saturating_add(1),
            Bound::Excluded(&end) => end,
            Bound::Unbounded => u64::MAX,
        };
        let entries = self.read_with_skips(first..end, bytes_max)?;
        entries.into_iter().map(from_wal).collect()
    }
}

fn encoded<T: serde::Serialize>(value: Option<&T>) -> io::Result<Option<Bytes>> {
    let encoded = value.map(codec::encode).transpose().map_err(invalid)?;
    Ok(encoded.map(Bytes::from))
}

fn decoded<W: serde::de::DeserializeOwned, T: From<W>>(
    bytes: Option<&[u8]>,
) -> io::Result<Option<T>> {
    let stored = bytes.map(codec::decode::<W>).transpose().map_err(invalid)?;
    Ok(stored.map(T::from))
}

fn log_id(index: u64, meta: &[u8]) -> io::Result<LogId> {
    let term = meta.get(..8).and_then(|bytes| bytes.try_into().ok());
    let term = term.ok_or_else(|| invalid("an entry's term is missing"))?;
    Ok(LogId {
        leader_id: LeaderTerm::new(u64::from_le_bytes(term)),
        index,
    })
}

fn meta(log_id: &LogId, kind: u8) -> Bytes {
    let mut meta = BytesMut::with_capacity(9);
    meta.put_u64_le(*log_id.leader_id);
    meta.put_u8(kind);
    meta.freeze()
}

fn to_wal(entry: Entry) -> io::Result<WalEntry> {
    let (kind, payload) = match entry.payload {
        EntryPayload::Blank => (KIND_BLANK, Bytes::new()),
        EntryPayload::Normal(bytes) => (KIND_NORMAL, bytes.0),
        EntryPayload::Membership(membership) => (
            KIND_MEMBERSHIP,
            codec::encode(&wire::Members::from(&membership))
                .map_err(invalid)?
                .into(),
        ),
    };
    Ok(WalEntry {
        index: entry.log_id.index,
        meta: meta(&entry.log_id, kind),
        payload,
    })
}

fn from_wal(entry: WalEntry) -> io::Result<Entry> {
    let log_id = log_id(entry.index, &entry.meta)?;
    let payload = match entry.meta.get(8) {
        Some(&KIND_BLANK) => EntryPayload::Blank,
        Some(&KIND_NORMAL) => EntryPayload::Normal(EntryBytes(entry.payload)),
        Some(&KIND_MEMBERSHIP) => {
            let members: wire::Members = codec::decode(&entry.payload).map_err(invalid)?;
            EntryPayload::Membership(members.into())
        }
        _ => return Err(invalid("an entry's kind is unknown")),
    };
    Ok(Entry { log_id, payload })
}

/// A WAL callback, and the receiver on which an async caller awaits it.
fn completion() -> (DurableCallback, oneshot::Receiver<io::Result<()>>) {
    let (sender, receiver) = oneshot::channel();
    let done = move |result| {
        // The caller may have stopped waiting. The write takes effect regardless.
        let _ = sender.send(result);
    };
    (Box::new(done), receiver)
}

async fn completed(receiver: oneshot::Receiver<io::Result<()>>) -> io::Result<()> {
    receiver
        .await
        .unwrap_or_else(|_| Err(io::Error::other("the log's writer has stopped")))
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry>, io::Error> {
        self.read(range, usize::MAX)
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        let read = self.read(start..end, READ_BYTES_MAX);
        let purged = self.metadata.lock().purged;
        if read.is_err() && purged.is_some_and(|purged| start <= purged.index) {
            // Only an outdated stream asks for these entries, and an error would stop the node; see `purge_delay`.
            tokio::time::sleep(OUTDATED_STREAM_PAUSE).await;
            return Ok(Vec::new());
        }
        read
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.metadata.lock().vote)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let purged = self.metadata.lock().purged;
        Ok(LogState {
            last_purged_log_id: purged,
            last_log_id: self.last()?,
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let bytes = codec::encode(&wire::Vote::from(*vote)).map_err(invalid)?;
        let (done, receiver) = completion();
        self.wal.save_vote(self.group, bytes.into(), done);
        completed(receiver).await?;
        self.metadata.lock().vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        if let Some(committed) = committed {
            let bytes = codec::encode(&wire::LogId::from(committed)).map_err(invalid)?;
            self.wal.save_committed(self.group, bytes.into());
            self.metadata.lock().committed = Some(committed);
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.metadata.lock().committed)
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + Send,
        I::IntoIter: Send,
    {
        let entries = entries
            .into_iter()
            .map(to_wal)
            .collect::<io::Result<Vec<_>>>()?;
        let done = Box::new(move |result| callback.io_completed(result));
        self.wal.append(self.group, entries, done);
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        let (done, receiver) = completion();
        self.wal
            .truncate_after(self.group, last.map(|id| id.index), done);
        completed(receiver).await
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), io::Error> {
        self.metadata.lock().purged = Some(upto);
        let last = self.wal.last_index(self.group);
        if last.is_none_or(|last| last < upto.index) {
            // The log ends before the purge point, so the next entry would leave a gap. Free the old entries now.
            self.delay.lock().clear();
            self.free(upto);
        } else {
            self.delay.lock().schedule(upto, monotonic_now());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use openraft::storage::RaftLogStorageExt;

    use super::super::types::at;
    use super::*;
    use crate::wal::WalOptions;

    const GROUP: u32 = 5;

    fn open(directory: &std::path::Path) -> LogStore {
        let (wal, recovered) = Wal::open(WalOptions {
            directory: directory.to_owned(),
            grid_id: 7,
            node_id: 3,
            has_manifest: false,
            sync: false,
            segment_bytes: 1 << 20,
            cache_bytes_max: 1 << 20,
            keep_free_bytes: 0,
        })
        .unwrap();
        LogStore::open(Arc::new(wal), GROUP, recovered.groups.get(&GROUP)).unwrap()
    }

    async fn with_entries(directory: &std::path::Path, last: u64) -> LogStore {
        let mut store = open(directory);
        let entries: Vec<_> = (1..=last)
            .map(|index| Entry {
                log_id: at(index),
                payload: EntryPayload::Blank,
            })
            .collect();
        store.blocking_append(entries).await.unwrap();
        store
    }

    #[tokio::test]
    async fn replication_can_still_read_recently_purged_entries() {
        let directory = tempfile::tempdir().unwrap();
        let mut store = with_entries(directory.path(), 10).await;
        store.purge(at(8)).await.unwrap();
        let state = store.get_log_state().await.unwrap();
        assert_eq!(state.last_purged_log_id, Some(at(8)));
        store.free_purged();
        let read = store.clone().limited_get_log_entries(5, 11).await.unwrap();
        assert_eq!(read.first().map(|entry| entry.log_id), Some(at(5)));
        assert!(store.is_freeing());
    }

    #[tokio::test]
    async fn a_log_that_ends_before_the_snapshot_is_freed_at_once() {
        let directory = tempfile::tempdir().unwrap();
        let mut store = with_entries(directory.path(), 10).await;
        store.purge(at(8)).await.unwrap();
        store.purge(at(20)).await.unwrap();
        assert!(!store.is_freeing());
        let after = Entry {
            log_id: at(21),
            payload: EntryPayload::Blank,
        };
        store.blocking_append([after]).await.unwrap();
        let state = store.get_log_state().await.unwrap();
        assert_eq!(state.last_log_id, Some(at(21)));
        assert!(store.try_get_log_entries(5..22).await.is_err());
        let replicated = store.limited_get_log_entries(5, 22).await;
        assert!(replicated.unwrap().is_empty());
    }

    #[tokio::test]
    async fn a_group_that_left_and_returned_remembers_its_log_position() {
        let directory = tempfile::tempdir().unwrap();
        let mut store = with_entries(directory.path(), 10).await;
        store.save_vote(&Vote::new(2, 3)).await.unwrap();
        store.save_committed(Some(at(9))).await.unwrap();
        assert!(!store.is_below_floor() && !store.has_left());
        store.leave().await.unwrap();
        drop(store);

        let mut store = open(directory.path());
        assert!(store.has_left() && store.is_below_floor());
        assert!(store.must_deny_vote(None) && store.must_deny_vote(Some(&at(9))));
        assert!(!store.must_deny_vote(Some(&at(10))));
        assert_eq!(store.read_vote().await.unwrap(), Some(Vote::new(2, 3)));
        let state = store.get_log_state().await.unwrap();
        assert_eq!((state.last_purged_log_id, state.last_log_id), (None, None));
        assert_eq!(store.read_committed().await.unwrap(), None);

        // The group returns, receives four entries and leaves again. The floor must not drop.
        let entry = |index| Entry {
            log_id: at(index),
            payload: EntryPayload::Blank,
        };
        store.blocking_append((1..=4).map(entry)).await.unwrap();
        assert!(store.is_below_floor() && !store.has_left());
        store.leave().await.unwrap();
        assert_eq!(open_again(store, directory.path()).floor(), Some(at(10)));

        let mut store = open(directory.path());
        store.blocking_append((1..=10).map(entry)).await.unwrap();
        assert!(!store.is_below_floor());
    }

    fn open_again(store: LogStore, directory: &std::path::Path) -> LogStore {
        drop(store);
        open(directory)
    }

    #[tokio::test]
    async fn a_stored_commit_index_beyond_the_end_of_the_log_is_ignored() {
        let directory = tempfile::tempdir().unwrap();
        let mut store = with_entries(directory.path(), 10).await;
        store.save_committed(Some(at(7))).await.unwrap();
        // The next write flushes the commit marker.
        store.save_vote(&Vote::new(1, 3)).await.unwrap();
        drop(store);
        let mut store = open(directory.path());
        assert_eq!(store.read_committed().await.unwrap(), Some(at(7)));

        store.save_committed(Some(at(12))).await.unwrap();
        store.save_vote(&Vote::new(2, 3)).await.unwrap();
        drop(store);
        let mut store = open(directory.path());
        assert_eq!(store.read_committed().await.unwrap(), None);
        let state = store.get_log_state().await.unwrap();
        assert_eq!(state.last_log_id, Some(at(10)));
    }
}
