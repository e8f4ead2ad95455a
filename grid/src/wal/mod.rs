//! The write-ahead log (WAL). Each node has one, shared by all its Raft groups.
//!
//! ```text
//!   append / save_vote / truncate / purge ─► bounded queue ─► one writer thread:
//!        │                                        encode into a batch ─► one write ─► one fdatasync
//!        └─► cache (readable at once)                                  └─► callbacks, in order
//! ```
//!
//! A segment is a 64 MiB file. A second thread zeroes it in advance, so that a sync changes no metadata and a rotation does not
//! wait. Freed segments are reused. A busy log does not zero them first, and ends each write with a marker that separates it from
//! the *leftovers*. Every segment begins with a checkpoint of all votes and purge marks, so an old segment can be freed even if
//! it held a group's last vote. Truncating, purging and forgetting a whole group each append a record and delete nothing in place.
//!
//! Invariants:
//! * A callback reports success only after its record and all earlier records are synced.
//! * Records carry a sequence number and a checksum that is salted per use of the segment, so stale bytes never pass as a record.
//! * A record with a bad checksum is a torn tail only if no later record shows that it had been synced. Otherwise it is
//!   corruption, and the log does not open. The log also does not open if a segment listed in its manifest is missing.
//! * A failed write or sync poisons the log: nothing is retried, and every later call fails. A full disk is not a failure: the
//!   log rejects new work early (see [`FreeSpaceLevel`]), and waits if space runs out anyway.
//!
//! The WAL treats payloads as opaque bytes. It does not repair corruption: `scrubber` gets corrupt segments freed. It does not
//! compact the live entries of a slow group: `retention` makes that group take a snapshot.

mod checkpoint;
mod error;
mod free_space;
mod header;
mod index;
mod locations;
mod manifest;
mod options;
mod pins;
#[cfg(feature = "sim")]
#[path = "read_ahead_inline.rs"]
mod read_ahead;
#[cfg(not(feature = "sim"))]
mod read_ahead;
mod record;
mod recovery;
mod scan;
mod scrub;
mod segment;
mod shared;
#[cfg(feature = "sim")]
#[path = "spare_inline.rs"]
mod spare;
#[cfg(not(feature = "sim"))]
mod spare;
mod sync_times;
#[cfg(test)]
mod tests;
mod types;
#[cfg(feature = "sim")]
#[path = "worker_task.rs"]
mod worker;
#[cfg(not(feature = "sim"))]
mod worker;
mod writer;
mod zeros;

use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use grid_core::Timestamp;
use parking_lot::Mutex;
use tokio::sync::watch;

pub(crate) use error::WalError;
pub(crate) use free_space::FreeSpaceLevel;
pub(crate) use options::WalOptions;
pub(crate) use scrub::{ScrubTarget, SegmentCheck};
pub(crate) use types::{DurableCallback, Recovered, RecoveredGroup, TornTail, WalEntry, WalStats};

use error::lost;
use index::{Index, Source};
use locations::RecordLocation;
use pins::Pins;
use record::Kind;
use shared::{Operation, Shared};
use worker::{Queue, Worker};
use writer::Writer;

use crate::platform::fs::{self, File, TryLockError};

/// With this much queued for the writer, the log takes no entries from other leaders. The queue is bounded by rejecting work,
/// because a caller that blocked on a hung disk would stop the whole node.
const QUEUE_BYTES_FOR_ENTRIES_MAX: usize = 64 << 20;
/// The same for new commands. It is higher, so that a replica that catches up causes no rejections.
const QUEUE_BYTES_FOR_COMMANDS_MAX: usize = 256 << 20;

/// An append is split into records of at most the segment size divided by this. No entry may be larger.
const RECORD_DIVISOR: u64 = 2;
/// The length of an entry's `meta` is stored in one byte.
const META_BYTES_MAX: usize = u8::MAX as usize;

/// A handle to the WAL. Dropping it stops the writer once the queued operations are written.
#[derive(Debug)]
pub(crate) struct Wal {
    shared: Arc<Shared>,
    /// Locked while an operation is added to the index and queued, so that the index and the writer see the same order.
    queue: Mutex<Option<Queue>>,
    record_bytes_max: usize,
    writer: Mutex<Option<Worker>>,
    /// Keeps other processes out until the log is closed.
    lock: Mutex<Option<File>>,
}

impl Wal {
    /// Opens or creates the log in a directory, and recovers its contents.
    ///
    /// # Errors
    /// See [`WalError`]. A corrupt log is left unchanged.
    pub(crate) fn open(options: WalOptions) -> Result<(Self, Recovered), WalError> {
        let directory = options.directory.clone();
        let io = |what: &str| {
            let what = format!("{what} {}", directory.display());
            move |source| WalError::Io {
                what: what.clone(),
                source,
            }
        };
        fs::create_dir_all(&directory).map_err(io("cannot create"))?;
        let lock = File::create(directory.join("lock")).map_err(io("cannot lock"))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(WalError::InUse(directory)),
            Err(TryLockError::Error(error)) => return Err(io("cannot lock")(error)),
        }
        let recovery = recovery::recover(&options)?;
        let recovered = Recovered {
            groups: recovery.groups.clone(),
            torn_tail: recovery.torn_tail.clone(),
        };
        let pins = Pins::of(&recovery.entries, &recovery.groups);
        let index = Index::new(recovery.entries, &recovery.groups, options.cache_bytes_max);
        let shared = Arc::new(Shared::new(
            index,
            recovery.segments,
            pins,
            options.segment_bytes,
        ));
        let record_bytes_max = (options.segment_bytes / RECORD_DIVISOR) as usize;
        let (queue, operations) = worker::queue();
        let writer = Writer::open(options, Arc::clone(&shared), recovery.groups, recovery.tail)?;
        let writer = Worker::start(writer, operations).map_err(io("cannot start a writer in"))?;
        let wal = Self {
            shared,
            queue: Mutex::new(Some(queue)),
            record_bytes_max,
            writer: Mutex::new(Some(writer)),
            lock: Mutex::new(Some(lock)),
        };
        Ok((wal, recovered))
    }

    /// Runs `update_index` on the index and queues the operations that it returns, in one total order with all other submissions.
    fn submit(
        &self,
        done: Option<DurableCallback>,
        update_index: impl FnOnce(&mut Index) -> Vec<Operation>,
    ) {
        let queue = self.queue.lock();
        let rejected = match &*queue {
            None => done,
            Some(sender) => {
                let mut operations = update_index(&mut self.shared.index.lock());
                if let Some(last) = operations.last_mut() {
                    last.done = done;
                }
                let bytes = operations.iter().map(Operation::bytes).sum();
                self.shared.queued_bytes.fetch_add(bytes, Ordering::Relaxed);
                let rejected = operations
                    .into_iter()
                    .find_map(|next| sender.send(next).err());
                rejected.and_then(|error| error.0.done)
            }
        };
        drop(queue);
        if let Some(done) = rejected {
            done(Err(io::Error::other("the log is closed")));
        }
    }

    /// Appends entries after the group's last entry. They are readable at once, before they are durable.
    ///
    /// `done` receives [`io::ErrorKind::InvalidInput`] if the indexes are not contiguous, or if an entry is larger than half a
    /// segment. The log is then unchanged. `done` runs on the writer's thread and must not call the log.
    pub(crate) fn append(&self, group: u32, entries: Vec<WalEntry>, done: DurableCallback) {
        if entries.is_empty() {
            return done(Ok(()));
        }
        let reject = |done: DurableCallback, what: &str| {
            done(Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                format!("group {group}: {what}"),
            )));
        };
        let fits = |entry: &WalEntry| {
            entry.meta.len() <= META_BYTES_MAX
                && record::entry_bytes(entry) <= self.record_bytes_max
        };
        if !entries.iter().all(fits) {
            return reject(done, "an entry is too large for the log");
        }
        let follows = |pair: &[WalEntry]| pair[0].index.checked_add(1) == Some(pair[1].index);
        let last = self.shared.index.lock().last_index(group);
        let first = entries[0].index;
        if last.is_some_and(|last| last + 1 != first) || !entries.windows(2).all(follows) {
            return reject(done, "entries do not follow without a gap");
        }
        let chunks = self.chunks(entries);
        self.submit(Some(done), |index| {
            let append = |entries: Vec<WalEntry>| Operation {
                kind: Kind::Entries,
                group,
                body: record::entries_head(&entries),
                number: index.append(group, entries.clone()),
                entries,
                done: None,
            };
            chunks.into_iter().map(append).collect()
        });
    }

    /// Splits entries into chunks that each fit in one record.
    fn chunks(&self, entries: Vec<WalEntry>) -> Vec<Vec<WalEntry>> {
        let mut chunks = Vec::with_capacity(1);
        let mut chunk = Vec::with_capacity(entries.len());
        let mut bytes = 0;
        for entry in entries {
            let more = record::entry_bytes(&entry);
            if bytes + more > self.record_bytes_max && !chunk.is_empty() {
                chunks.push(std::mem::take(&mut chunk));
                bytes = 0;
            }
            bytes += more;
            chunk.push(entry);
        }
        chunks.push(chunk);
        chunks
    }

    pub(crate) fn save_vote(&self, group: u32, vote: Bytes, done: DurableCallback) {
        self.submit(Some(done), |_| {
            vec![Operation::new(Kind::Vote, group, vote.into())]
        });
    }

    /// Persists a group's committed position with the next batch, or at a clean shutdown. The position is only a hint, so it does
    /// not trigger a write.
    pub(crate) fn save_committed(&self, group: u32, committed: Bytes) {
        self.shared.committed.lock().insert(group, committed);
    }

    /// Removes a group's entries after `last`, or all of them if `last` is `None`.
    pub(crate) fn truncate_after(&self, group: u32, last: Option<u64>, done: DurableCallback) {
        self.submit(Some(done), |index| {
            index.truncate_after(group, last);
            vec![Operation::new(
                Kind::TruncateAfter,
                group,
                record::encode_truncate(last),
            )]
        });
    }

    /// Purges a group's entries up to and including `index`. `meta` is the metadata of the entry at `index`.
    pub(crate) fn purge_to(&self, group: u32, index: u64, meta: &[u8], done: DurableCallback) {
        let body = record::encode_purge(index, meta);
        self.submit(Some(done), |entries| {
            entries.purge_to(group, index);
            vec![Operation::new(Kind::PurgeTo, group, body)]
        });
    }

    /// Removes a group's entries and marks, and retains only the vote and the floor in `retained`. The caller must not append to
    /// the group until `done` has been called.
    pub(crate) fn forget(&self, group: u32, retained: &RecoveredGroup, done: DurableCallback) {
        let body = checkpoint::encode_forget(retained);
        self.submit(Some(done), |_| {
            vec![Operation::new(Kind::Forget, group, body)]
        });
    }

    /// Reads a group's entries in a range. Stops early at the end of the log or at `bytes_max`, but returns at least one entry if
    /// there is one.
    ///
    /// # Errors
    /// [`WalError::Purged`] if the range begins at a purged entry. Otherwise corruption or an I/O error.
    pub(crate) fn read(
        &self,
        group: u32,
        range: Range<u64>,
        bytes_max: usize,
    ) -> Result<Vec<WalEntry>, WalError> {
        let mut entries: Vec<WalEntry> = Vec::new();
        let mut bytes = 0;
        let mut next = range.start;
        while next < range.end && (entries.is_empty() || bytes < bytes_max) {
            let found = self
                .shared
                .index
                .lock()
                .look_up(group, next, range.end, bytes_max)?;
            let run = match found {
                Source::End => break,
                Source::Cached(run) => run,
                Source::Lost => return Err(lost(group, next)),
                Source::OnDisk(location) => match self.read_record(&location, group, next) {
                    Ok(run) => run,
                    Err(error) => {
                        // A purge or truncation may have freed the segment meanwhile.
                        let again = self
                            .shared
                            .index
                            .lock()
                            .look_up(group, next, range.end, 1)?;
                        match again {
                            Source::OnDisk(same) if same == location => return Err(error),
                            _ => continue,
                        }
                    }
                },
            };
            let before = next;
            for entry in run {
                if entry.index < next {
                    continue;
                }
                if entry.index >= range.end || (!entries.is_empty() && bytes >= bytes_max) {
                    break;
                }
                bytes += entry.payload.len();
                next = entry.index + 1;
                entries.push(entry);
            }
            if next == before {
                return Err(lost(group, next));
            }
        }
        Ok(entries)
    }

    fn read_record(
        &self,
        location: &RecordLocation,
        group: u32,
        index: u64,
    ) -> Result<Vec<WalEntry>, WalError> {
        let segment = self.shared.segments.lock().get(&location.segment).cloned();
        segment
            .ok_or_else(|| lost(group, index))?
            .read_entries(location)
    }

    /// The index of a group's last entry, or `None` if it has no entries.
    pub(crate) fn last_index(&self, group: u32) -> Option<u64> {
        self.shared.index.lock().last_index(group)
    }

    /// The index and metadata of a group's last entry, or `None` if it has no entries.
    pub(crate) fn last_entry(&self, group: u32) -> Result<Option<(u64, Bytes)>, WalError> {
        let Some(last) = self.last_index(group) else {
            return Ok(None);
        };
        let entry = self
            .read(group, last..last.saturating_add(1), usize::MAX)?
            .pop();
        let entry = entry.ok_or_else(|| lost(group, last))?;
        Ok(Some((entry.index, entry.meta)))
    }

    /// Whether to accept new commands: the log keeps up, and they would not use the reserve that is needed to free space.
    /// See [`FreeSpaceLevel`].
    pub(crate) fn writable(&self) -> bool {
        self.keeps_up(QUEUE_BYTES_FOR_COMMANDS_MAX)
            && self.shared.free_space_level() == FreeSpaceLevel::Plenty
    }

    /// Whether to accept entries replicated from leaders on other nodes.
    pub(crate) fn accepts_entries(&self) -> bool {
        self.keeps_up(QUEUE_BYTES_FOR_ENTRIES_MAX)
            && self.shared.free_space_level() < FreeSpaceLevel::Scarce
    }

    fn keeps_up(&self, queue_bytes_max: usize) -> bool {
        !self.shared.has_failed()
            && self.shared.queued_bytes.load(Ordering::Relaxed) < queue_bytes_max
    }

    /// The lower of the free space on the disk and in the segments, as a level.
    pub(crate) fn free_space_level(&self) -> FreeSpaceLevel {
        self.shared.free_space_level()
    }

    /// Sets the disk's level of free space, as measured by the disk guard.
    pub(crate) fn set_disk_level(&self, level: FreeSpaceLevel) {
        self.shared.free_space.set_disk(level);
    }

    /// A watch channel that holds the reason for the log's failure, once it has failed.
    pub(crate) fn failure(&self) -> watch::Receiver<Option<String>> {
        self.shared.failure.subscribe()
    }

    /// The segments for the scrubber to verify: all of them, the active one up to its last synced record.
    pub(crate) fn scrub_targets(&self) -> Vec<ScrubTarget> {
        let synced = self.synced_records();
        let segments = self.shared.segments.lock();
        let next = segments.values().skip(1).map(Some).chain([None]);
        segments
            .values()
            .zip(next)
            .map(|(segment, next)| ScrubTarget {
                segment: Arc::clone(segment),
                last_number: next.map_or(synced, |next| next.header.first_number - 1),
            })
            .collect()
    }

    /// Whether a segment is still needed.
    pub(crate) fn has_segment(&self, segment: u64) -> bool {
        self.shared.segments.lock().contains_key(&segment)
    }

    /// Requests a rotation, so that purged entries in the active segment do not stay on disk until it is full.
    pub(crate) fn request_rotation(&self) {
        self.shared
            .rotation_requested
            .store(true, Ordering::Relaxed);
    }

    /// Lets segments be reused without zeroing. Builds before that format could not open the log afterwards.
    pub(crate) fn allow_leftovers(&self) {
        self.shared.allows_leftovers.store(true, Ordering::Relaxed);
    }

    /// Deletes the freed segments that have been waiting for reuse since before `before`, or are no longer needed. Blocking.
    pub(crate) fn delete_expired_freed(&self, before: Timestamp) {
        self.shared.spares.delete_expired_freed(before);
    }

    /// Marks a segment as corrupt. The writer rotates away from it, and retention makes its groups take snapshots (see
    /// [`Self::groups_to_unpin`]).
    pub(crate) fn mark_corrupt(&self, segment: u64) {
        self.shared
            .newest_corrupt
            .fetch_max(segment, Ordering::Relaxed);
        let newest = self.shared.segments.lock().keys().next_back().copied();
        if newest == Some(segment) {
            self.shared
                .rotation_requested
                .store(true, Ordering::Relaxed);
        }
    }

    /// The groups whose live entries pin a corrupt segment or an earlier one, or any but the newest `segments_max` segments.
    pub(crate) fn groups_to_unpin(&self, segments_max: usize) -> Vec<u32> {
        let surplus = self
            .shared
            .segments
            .lock()
            .keys()
            .nth_back(segments_max)
            .copied();
        let newest_corrupt = self.shared.newest_corrupt.load(Ordering::Relaxed);
        self.shared
            .pins
            .lock()
            .up_to(newest_corrupt.max(surplus.unwrap_or(0)))
    }

    /// The number of the last synced record. It never decreases, even after a purge or truncation.
    pub(crate) fn synced_records(&self) -> u64 {
        self.shared.synced_number.load(Ordering::Relaxed)
    }

    pub(crate) fn stats(&self) -> WalStats {
        self.shared.stats()
    }

    /// Estimates the bytes of a group's log after `index`.
    pub(crate) fn bytes_after(&self, group: u32, index: u64) -> u64 {
        self.shared.index.lock().bytes_after(group, index)
    }

    /// The oldest pinned segment, and the group whose live entries pin it.
    pub(crate) fn pinned_by(&self) -> Option<(u64, u32)> {
        self.shared.pins.lock().oldest()
    }

    /// Writes and syncs the queued operations, then stops the writer. Later operations fail.
    pub(crate) fn close(&self) {
        self.shared.spares.close();
        self.queue.lock().take();
        if let Some(writer) = self.writer.lock().take() {
            writer.join();
        }
        self.lock.lock().take();
    }
}

impl Drop for Wal {
    fn drop(&mut self) {
        self.close();
    }
}
