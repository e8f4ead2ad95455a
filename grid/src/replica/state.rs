//! One replica's in-memory state, shared by the Raft group that applies entries and by all readers.

mod outage;

use std::any::Any;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use grid_core::erased::{Batch, Outcomes, View};
use grid_core::{
    ApplyError, Cursor, Partition, PartitionId, PartitionState, Space, SpaceKind, StateHash,
    Timestamp,
};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Semaphore, watch};

use crate::REQUEST_LOG;
use crate::cluster::META;
use crate::health::smoothed_delay::SmoothedDelay;
use crate::health::status::Divergence;
use crate::memory::Memory;
use crate::platform::{self, DeferredDrop, monotonic_now};
use crate::recovery::replay_cost::{ReplayCost, ReplayMark};
use crate::replica::halt::{ApplyFailure, HaltFile, apply_caught};
use crate::replica::hash_trail::HashTrail;
use crate::replica::sync_point::PendingSyncPoint;
use crate::trace::ApplyTimes;
pub(crate) use outage::Outage;

/// The most batches that one feed read returns.
const FEED_BATCHES_MAX: usize = 4_096;
/// A feed read ends with the batch that brings it to this many changes. One entry may have hundreds.
const FEED_CHANGES_MAX: usize = 20_000;
/// A feed read also ends with the batch that brings it to this many bytes.
const FEED_READ_BYTES_MAX: usize = 8 << 20;

/// Every entry frees expired idempotency records. A partition without an entry for this long after an expiry gets a tick.
const RECORD_CLEAN_UP_DELAY_MS: u64 = 1_000;
/// How many slow queries a replica computes at a time; the others wait until their deadlines.
const SLOW_QUERIES_MAX: usize = 1;

/// The memory that a batch takes in addition to its changes.
const BATCH_OVERHEAD_BYTES: usize = 128;

/// Changes older than this are subject to the smaller budget of [`FEED_OLD_SHARE`].
const FEED_FRESH_MS: u64 = 600_000;
/// Old changes are kept only while the ring uses at most its capacity divided by this. So a quiet partition keeps days of
/// changes.
const FEED_OLD_SHARE: usize = 32;

/// The recent changes, oldest first.
///
/// Invariant: it holds every batch of entries in `floor + 1 ..= upto`.
struct Ring {
    batches: VecDeque<(Arc<dyn Batch>, usize)>,
    bytes: usize,
    bytes_max: usize,
    floor: u64,
    upto: u64,
    /// The last entry that arrived while the ring had more than twice the budget for old changes. Changes up to it are all dropped
    /// once they are old: they are scattered over the heap of a peak, and would keep three times their size resident.
    burst_upto: u64,
}

/// The result of reading the ring after a log index.
pub(crate) enum RecentChanges {
    /// The batches, and the log index up to which they are complete.
    Slice(Vec<Arc<dyn Batch>>, u64),
    /// No later entry has been applied yet.
    Nothing,
    /// The ring no longer reaches back to the index.
    TooOld,
    /// The index is beyond the last applied entry.
    Ahead,
}

/// The values from the state that trigger a leader's background work: ticks, the relay and outbox jobs.
#[derive(Clone, Copy)]
struct LeaderWork {
    deadline: Option<Timestamp>,
    messages_sent: u64,
    jobs_opened: u64,
}

impl LeaderWork {
    fn of(state: &dyn Partition) -> Self {
        let expiry = state.next_record_expiry();
        let clean_up = expiry.map(|expiry| expiry + RECORD_CLEAN_UP_DELAY_MS);
        Self {
            deadline: state.next_tick().into_iter().chain(clean_up).min(),
            messages_sent: state.post().messages().sent(),
            jobs_opened: state.post().outbox().opened(),
        }
    }
}

/// Stores `value`, and wakes the watchers only if it has changed.
fn send_if_changed<T: PartialEq>(sender: &watch::Sender<T>, value: T) {
    sender.send_if_modified(|current| {
        let has_changed = *current != value;
        *current = value;
        has_changed
    });
}

/// A partition's state on this replica, with its recent changes, hash trail and change notifications.
pub(crate) struct ReplicaState {
    partition: PartitionId,
    state: RwLock<DeferredDrop<Box<dyn Partition>>>,
    /// Whether `state` is only an empty placeholder. It changes under the state's write lock.
    is_discarded: AtomicBool,
    /// Earlier states of this replica may have applied the entries up to this index.
    applied_before: AtomicU64,
    /// Begins when the state is discarded, and ends when a new state has caught up.
    outage: watch::Sender<Option<Outage>>,
    pub(crate) kind: &'static dyn SpaceKind,
    pub(crate) halts: Arc<HaltFile>,
    pub(crate) memory: Arc<Memory>,
    ring: Mutex<DeferredDrop<Ring>>,
    applied: watch::Sender<u64>,
    deadline: watch::Sender<Option<Timestamp>>,
    /// The total number of cross-partition messages sent. `jobs_opened` is the same for outbox jobs.
    messages_sent: watch::Sender<u64>,
    jobs_opened: watch::Sender<u64>,
    fault: Mutex<Option<String>>,
    pending_sync_point: PendingSyncPoint,
    trail: Mutex<HashTrail>,
    divergence: Mutex<Option<Divergence>>,
    /// An atomic flag, because every read and submission checks it.
    has_diverged: AtomicBool,
    /// The newest index at which another replica had the same hash; 0 for none.
    compared_index: AtomicU64,
    apply_seconds: metrics::Histogram,
    pub(crate) apply_times: ApplyTimes,
    commit_delay: SmoothedDelay,
    replay_cost: ReplayCost,
    slow_queries: Arc<Semaphore>,
}

impl ReplicaState {
    /// Starts at the applied index of `state`, with an empty feed of at most `feed_bytes_max` bytes.
    pub(crate) fn new(
        kind: &'static dyn SpaceKind,
        state: Box<dyn Partition>,
        halts: HaltFile,
        memory: Arc<Memory>,
        feed_bytes_max: usize,
    ) -> Self {
        let (index, work) = (state.applied_index(), LeaderWork::of(&*state));
        let ring = Ring::at(index, feed_bytes_max);
        let mut trail = HashTrail::default();
        trail.restart(index, state.hash());
        Self {
            partition: state.partition(),
            is_discarded: AtomicBool::new(false),
            applied_before: AtomicU64::new(0),
            outage: watch::Sender::new(None),
            kind,
            halts: Arc::new(halts),
            memory,
            trail: Mutex::new(trail),
            divergence: Mutex::default(),
            has_diverged: AtomicBool::new(false),
            compared_index: AtomicU64::new(0),
            apply_seconds: metrics::histogram!("grid_apply_seconds"),
            applied: watch::Sender::new(index),
            deadline: watch::Sender::new(work.deadline),
            messages_sent: watch::Sender::new(work.messages_sent),
            jobs_opened: watch::Sender::new(work.jobs_opened),
            state: RwLock::new(DeferredDrop::new(state)),
            ring: Mutex::new(DeferredDrop::new(ring)),
            fault: Mutex::new(None),
            pending_sync_point: PendingSyncPoint::default(),
            apply_times: ApplyTimes::default(),
            commit_delay: SmoothedDelay::for_entries(),
            replay_cost: ReplayCost::default(),
            slow_queries: Arc::new(Semaphore::new(SLOW_QUERIES_MAX)),
        }
    }

    pub(crate) fn partition(&self) -> PartitionId {
        self.partition
    }

    /// Applies an entry and publishes its changes. Returns `None` if the replica has no state, or halts at this entry.
    ///
    /// # Errors
    /// The log is damaged, or the cluster map has failed. The node must stop.
    pub(crate) fn apply(
        &self,
        index: u64,
        bytes: &[u8],
    ) -> Result<Option<Box<dyn Outcomes>>, ApplyFailure> {
        let started = monotonic_now();
        let (applied, work) = {
            let mut state = self.state.write();
            if self.is_discarded.load(Ordering::Relaxed) {
                return Ok(None);
            }
            let applied = match apply_caught(self.kind, &mut ***state, index, bytes) {
                Err(ApplyFailure::Space(halt)) if self.partition != META => {
                    self.halt_locked(&mut state, *halt);
                    return Ok(None);
                }
                applied => applied?,
            };
            self.trail.lock().push(index, state.hash());
            self.replay_cost.applied(bytes.len(), state.last_work());
            (applied, LeaderWork::of(&***state))
        };
        let took = platform::since(started);
        self.apply_seconds.record(took.as_secs_f64());
        self.apply_times.record(index, started, started + took);
        if tracing::enabled!(target: REQUEST_LOG, tracing::Level::DEBUG) {
            self.log_commands(index, bytes);
        }
        {
            let mut ring = self.ring.lock();
            ring.push(applied.batch, applied.batch_bytes + BATCH_OVERHEAD_BYTES);
        }
        #[cfg(feature = "sim")]
        self.observe(Some(Some(bytes)));
        self.publish(index, work);
        for preparation in applied.preparations {
            // If no thread is available, the command that needs the result computes it.
            tokio::spawn(platform::in_background(|| preparation.run()));
        }
        Ok(Some(applied.outcomes))
    }

    /// Logs each command of an entry, so that a request can be traced to its log index.
    fn log_commands(&self, index: u64, bytes: &[u8]) {
        let Ok(entry) = grid_core::Entry::decode(bytes) else {
            return;
        };
        for record in &entry.commands {
            tracing::debug!(
                target: REQUEST_LOG,
                command = %format_args!("{:032x}", record.key.0),
                partition = %self.partition,
                index,
                "applied"
            );
        }
    }

    /// Applies a blank or membership entry, which has no payload for the space.
    ///
    /// # Errors
    /// See [`ApplyError`]; the replica must stop.
    pub(crate) fn apply_blank(&self, index: u64) -> Result<(), ApplyError> {
        let work = {
            let mut state = self.state.write();
            if self.is_discarded.load(Ordering::Relaxed) {
                return Ok(());
            }
            state.apply_blank(index)?;
            self.trail.lock().push(index, state.hash());
            LeaderWork::of(&***state)
        };
        self.replay_cost.applied(0, 0);
        self.ring.lock().upto = index;
        #[cfg(feature = "sim")]
        self.observe(Some(None));
        self.publish(index, work);
        Ok(())
    }

    /// Replaces the state between two entries. An outage lasts until [`Self::end_outage`].
    pub(crate) fn replace(&self, state: Box<dyn Partition>) {
        let (index, hash, work) = (state.applied_index(), state.hash(), LeaderWork::of(&*state));
        {
            let mut current = self.state.write();
            *current = DeferredDrop::new(state);
            self.is_discarded.store(false, Ordering::Relaxed);
            let mut ring = self.ring.lock();
            // If the new state equals the discarded one, the feed's readers continue without a replay.
            if ring.upto != index || self.hash_at(index) != Some(hash) {
                self.trail.lock().restart(index, hash);
                *ring = DeferredDrop::new(Ring::at(index, ring.bytes_max));
            }
        }
        #[cfg(feature = "sim")]
        self.observe(None);
        self.publish(index, work);
    }

    /// The running hash after an entry, if it is still known.
    pub(crate) fn hash_at(&self, index: u64) -> Option<StateHash> {
        self.trail.lock().at(index)
    }

    /// The latest mark at or before `index`. All replicas keep the hashes of marks for a long time.
    pub(crate) fn mark_before(&self, index: u64) -> Option<u64> {
        self.trail.lock().mark_before(index)
    }

    /// Whether this replica has diverged from the others and therefore does not serve.
    pub(crate) fn has_diverged(&self) -> bool {
        self.has_diverged.load(Ordering::Relaxed)
    }

    /// The recorded divergence, whether decided or undecided.
    pub(crate) fn divergence(&self) -> Option<Divergence> {
        self.divergence.lock().clone()
    }

    /// Records a divergence. If it is decided, the replica stops serving.
    pub(crate) fn set_divergence(&self, divergence: Divergence) {
        let mut current = self.divergence.lock();
        // Keep the first divergence, which is the one to investigate. Only a decided one replaces an undecided one.
        let is_newer = current
            .as_ref()
            .is_none_or(|known| divergence.decided && !known.decided);
        if is_newer {
            self.has_diverged
                .store(divergence.decided, Ordering::Relaxed);
            *current = Some(divergence);
        }
    }

    /// Records that the replica matches the others again.
    pub(crate) fn clear_divergence(&self) {
        *self.divergence.lock() = None;
        self.has_diverged.store(false, Ordering::Relaxed);
    }

    /// Clears the divergence if it is undecided.
    pub(crate) fn forget_undecided(&self) {
        let mut current = self.divergence.lock();
        if current.as_ref().is_some_and(|found| !found.decided) {
            *current = None;
        }
    }

    /// Records that all replicas that responded had this replica's hash at `index`.
    pub(crate) fn note_compared(&self, index: u64) {
        self.forget_undecided();
        self.compared_index.fetch_max(index, Ordering::Relaxed);
    }

    /// The newest index at which another replica's hash was found equal.
    pub(crate) fn compared_index(&self) -> Option<u64> {
        Some(self.compared_index.load(Ordering::Relaxed)).filter(|index| *index > 0)
    }

    #[cfg(feature = "sim")]
    fn observe(&self, entry: Option<Option<&[u8]>>) {
        // The simulation's model covers only the data partitions, not the cluster map.
        if self.partition == META {
            return;
        }
        let (index, hash) = self.read(|state| (state.applied_index(), state.hash()));
        platform::simulated::observe(self.partition, index, hash, entry);
    }

    fn publish(&self, index: u64, work: LeaderWork) {
        self.applied.send_replace(index);
        send_if_changed(&self.deadline, work.deadline);
        send_if_changed(&self.messages_sent, work.messages_sent);
        send_if_changed(&self.jobs_opened, work.jobs_opened);
    }

    /// Calls `read` under the state's read lock.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&dyn Partition) -> T) -> T {
        read(&***self.state.read())
    }

    /// Reads the state as that of space `S`. `None` during an outage, or if it belongs to another space.
    pub(crate) fn read_as<S: Space, T>(
        &self,
        read: impl FnOnce(&PartitionState<S>) -> T,
    ) -> Option<T> {
        self.read_loaded(|state| (state as &dyn Any).downcast_ref().map(read))?
    }

    pub(crate) fn slow_queries(&self) -> Arc<Semaphore> {
        Arc::clone(&self.slow_queries)
    }

    /// The memory of the recent changes, in bytes.
    pub(crate) fn feed_bytes(&self) -> usize {
        self.ring.lock().bytes
    }

    /// The time of the oldest recent change.
    pub(crate) fn feed_starts_at(&self) -> Option<Timestamp> {
        self.ring
            .lock()
            .batches
            .front()
            .map(|(batch, _)| batch.at())
    }

    /// See [`Ring::trim`].
    pub(crate) fn trim_feed(&self, bytes: usize, upto_index: u64, before: Timestamp) -> usize {
        self.ring.lock().trim(bytes, upto_index, before)
    }

    /// Tracks the log bytes that a restart would replay; see [`ReplayCost`].
    pub(crate) fn replay_cost(&self) -> &ReplayCost {
        &self.replay_cost
    }

    /// A view for a snapshot, with the matching [`ReplayMark`]. Must be called between two entries.
    pub(crate) fn view_with_replay_mark(&self) -> Option<(Box<dyn View>, ReplayMark)> {
        self.read_loaded(|state| (state.view(), self.replay_cost.mark()))
    }

    /// Watches the index of the last applied entry.
    pub(crate) fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// Watches the time at which the state next needs a tick.
    pub(crate) fn deadline(&self) -> watch::Receiver<Option<Timestamp>> {
        self.deadline.subscribe()
    }

    /// Watches the total number of cross-partition messages sent.
    pub(crate) fn messages_sent(&self) -> watch::Receiver<u64> {
        self.messages_sent.subscribe()
    }

    /// Watches the total number of outbox jobs created.
    pub(crate) fn jobs_opened(&self) -> watch::Receiver<u64> {
        self.jobs_opened.subscribe()
    }

    /// The slot for a request to snapshot this partition at a given time.
    pub(crate) fn pending_sync_point(&self) -> &PendingSyncPoint {
        &self.pending_sync_point
    }

    /// The smoothed commit latency of the entries that this replica proposes.
    pub(crate) fn commit_delay(&self) -> &SmoothedDelay {
        &self.commit_delay
    }

    /// Why the replica stopped, if it did.
    pub(crate) fn fault(&self) -> Option<String> {
        self.fault.lock().clone()
    }

    /// Records why the replica stops. Only the first fault is kept.
    pub(crate) fn set_fault(&self, fault: String) {
        self.fault.lock().get_or_insert(fault);
    }

    /// Records that the replica has left this node, and wakes its readers so that they switch to another replica.
    pub(crate) fn retire(&self, fault: &str) {
        self.set_fault(fault.to_owned());
        self.applied.send_modify(|_| {});
    }

    /// Whether [`Self::recent`] has all changes after `index`, even if there are none.
    pub(crate) fn is_recent(&self, index: u64) -> bool {
        let ring = self.ring.lock();
        (ring.floor..=ring.upto).contains(&index)
    }

    /// The recent changes of entries after `index`.
    pub(crate) fn recent(&self, index: u64) -> RecentChanges {
        let ring = self.ring.lock();
        if index > ring.upto {
            return RecentChanges::Ahead;
        }
        if index < ring.floor {
            return RecentChanges::TooOld;
        }
        if index == ring.upto {
            return RecentChanges::Nothing;
        }
        let (batches, upto) = ring.after(index);
        RecentChanges::Slice(batches, upto)
    }
}

impl Ring {
    /// An empty ring that starts after `index`.
    const fn at(index: u64, bytes_max: usize) -> Self {
        Self {
            batches: VecDeque::new(),
            bytes: 0,
            bytes_max,
            floor: index,
            upto: index,
            burst_upto: 0,
        }
    }

    /// The batches after `index`, within the limits of one read, and the index up to which they are complete.
    fn after(&self, index: u64) -> (Vec<Arc<dyn Batch>>, u64) {
        let start = self
            .batches
            .partition_point(|(batch, _)| batch.index() <= index);
        let all = self.batches.len() - start;
        let (mut changes, mut bytes) = (0, 0);
        let batches: Vec<_> = self
            .batches
            .range(start..)
            .take(FEED_BATCHES_MAX)
            .take_while(|(batch, batch_bytes)| {
                let has_room = changes < FEED_CHANGES_MAX && bytes < FEED_READ_BYTES_MAX;
                bytes += batch_bytes;
                changes += batch.count();
                has_room
            })
            .map(|(batch, _)| Arc::clone(batch))
            .collect();
        let upto = match batches.last() {
            Some(last) if all > batches.len() => last.index(),
            _ => self.upto,
        };
        (batches, upto)
    }

    /// An entry without changes also drops old batches, so that ticks free the ring of a partition whose rush is over.
    fn push(&mut self, batch: Arc<dyn Batch>, bytes: usize) {
        self.upto = batch.index();
        let (now, old_bytes_max) = (batch.at(), self.bytes_max / FEED_OLD_SHARE);
        if batch.count() > 0 {
            self.bytes += bytes;
            self.batches.push_back((batch, bytes));
        }
        while self.batches.len() > 1
            && let Some((oldest, _)) = self.batches.front()
        {
            let room = match now.millis_since(oldest.at()) > FEED_FRESH_MS {
                true if oldest.index() <= self.burst_upto => 0,
                true => old_bytes_max,
                false => self.bytes_max,
            };
            if self.bytes <= room {
                break;
            }
            self.pop_oldest();
        }
        if self.bytes > 2 * old_bytes_max {
            self.burst_upto = self.upto;
        }
    }

    /// Frees about `bytes` of the batches up to an index and before a time, and returns the bytes freed. The ring keeps the share
    /// of a quiet partition.
    fn trim(&mut self, bytes: usize, upto_index: u64, before: Timestamp) -> usize {
        let bytes_before = self.bytes;
        let room = bytes_before
            .saturating_sub(bytes)
            .max(self.bytes_max / FEED_OLD_SHARE);
        while self.bytes > room
            && self.batches.len() > 1
            && let Some((oldest, _)) = self.batches.front()
            && oldest.index() <= upto_index
            && oldest.at() < before
        {
            self.pop_oldest();
        }
        bytes_before - self.bytes
    }

    fn pop_oldest(&mut self) {
        if let Some((oldest, bytes)) = self.batches.pop_front() {
            self.bytes -= bytes;
            self.floor = oldest.index();
            crate::memory::release_spare_capacity(&mut self.batches);
        }
    }
}

/// The index after which a reader at `cursor` resumes. A partly read entry is read again.
pub(crate) fn resume_after(cursor: Cursor) -> u64 {
    if cursor.seq == u32::MAX {
        cursor.index
    } else {
        cursor.index.saturating_sub(1)
    }
}

#[cfg(test)]
mod tests {
    use grid_core::idempotency::LIFETIME_MS;
    use grid_core::{ChangeBatch, CommandRecord, Entry, IdempotencyKey, PartitionState, codec};

    use super::*;
    use crate::cluster::space::{MapCommand, MapSpace};

    #[test]
    fn an_idle_partition_gets_ticks_until_its_expired_records_are_freed() {
        let mut state = PartitionState::<MapSpace>::new(PartitionId(0));
        let body = codec::encode(&MapCommand::ForgetRemoved).expect("the command encodes");
        let mut apply = |now, keys: std::ops::Range<u128>| {
            let mut entry = Entry::tick(now, 0);
            entry.commands.extend(keys.map(|key| CommandRecord {
                key: IdempotencyKey(key),
                fingerprint: 0,
                body: &body,
            }));
            let bytes = entry.encode().expect("the entry encodes");
            let index = state.applied_index() + 1;
            state.apply(index, &bytes).expect("the entry applies");
            (state.remembered_commands(), LeaderWork::of(&state).deadline)
        };
        let [early, late] = [1_000, 60_000].map(Timestamp::from_millis);
        let due = |written| written + (LIFETIME_MS + 1 + RECORD_CLEAN_UP_DELAY_MS);
        assert_eq!(apply(early, 0..1000), (1000, None));
        assert_eq!(apply(early, 1000..2000), (2000, Some(due(early))));
        assert_eq!(apply(late, 2000..2050), (2050, Some(due(early))));
        assert_eq!(apply(due(early), 0..0), (1026, Some(due(late))));
        // A chunk that is not full stays, and must not cause ticks without end.
        assert_eq!(apply(due(late), 0..0), (2, None));
    }

    fn batch(index: u64, at_ms: u64, changes: usize) -> Arc<dyn Batch> {
        Arc::new(ChangeBatch {
            index,
            at: Timestamp::from_millis(at_ms),
            hash: StateHash::default(),
            changes: vec![(); changes],
        })
    }

    #[test]
    fn a_burst_is_dropped_once_it_is_old_and_a_quiet_partition_keeps_old_changes() {
        let mut ring = Ring::at(0, 100 * FEED_OLD_SHARE);
        let mut push = |index, at_ms| {
            ring.push(batch(index, at_ms, 1), 10);
            ring.floor
        };
        assert_eq!((1..=99).map(|index| push(index, 0)).max(), Some(0));
        assert_eq!(push(100, FEED_FRESH_MS), 0);
        assert_eq!(push(101, FEED_FRESH_MS + 1), 99);
        let floors = (102..=120).map(|index| push(index, index * FEED_FRESH_MS));
        assert_eq!(floors.max(), Some(110));
    }

    #[test]
    fn an_entry_without_changes_drops_an_old_burst() {
        let mut ring = Ring::at(0, 100 * FEED_OLD_SHARE);
        for index in 1..=99 {
            ring.push(batch(index, 0, 1), 10);
        }
        ring.push(batch(100, FEED_FRESH_MS, 0), 10);
        assert_eq!((ring.floor, ring.bytes), (0, 990));
        ring.push(batch(101, FEED_FRESH_MS + 1, 0), 10);
        assert_eq!((ring.floor, ring.upto, ring.bytes), (98, 101, 10));
    }

    #[test]
    fn trimming_keeps_unpumped_and_fresh_changes_and_a_quiet_share() {
        let mut ring = Ring::at(0, 100 * FEED_OLD_SHARE);
        for index in 1..=100 {
            ring.push(batch(index, index, 1), 10);
        }
        let mut trim = |bytes, upto_index, before_ms| {
            let freed = ring.trim(bytes, upto_index, Timestamp::from_millis(before_ms));
            (freed, ring.floor)
        };
        assert_eq!(trim(45, 100, 999), (50, 5));
        assert_eq!(trim(999, 20, 999), (150, 20));
        assert_eq!(trim(999, 100, 31), (100, 30));
        assert_eq!(trim(999, 100, 999), (600, 90));
    }

    #[test]
    fn one_read_ends_with_the_batch_that_makes_it_long_enough() {
        let mut ring = Ring::at(0, usize::MAX);
        for index in 1..=5 {
            ring.push(batch(index, 0, FEED_CHANGES_MAX / 2), 1);
        }
        ring.upto = 9;
        let read = |after| {
            let (batches, upto) = ring.after(after);
            let indexes: Vec<u64> = batches.iter().map(|batch| batch.index()).collect();
            (indexes, upto)
        };
        assert_eq!(read(0), (vec![1, 2], 2));
        assert_eq!(read(2), (vec![3, 4], 4));
        assert_eq!(read(4), (vec![5], 9), "the later entries have no changes");

        ring.batches[2].1 = FEED_READ_BYTES_MAX;
        assert_eq!(ring.after(2).1, 3, "one large batch fills a read");
    }
}
