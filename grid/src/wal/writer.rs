//! The WAL's writer: encodes operations into a batch, writes the batch and syncs it. `segments` rotates and frees the files.
//!
//! The writer holds no lock while it writes, syncs, renames or waits.

mod segments;

use std::collections::BTreeMap;
use std::io;
#[cfg(feature = "sim")]
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::header::HEADER_BYTES;
use super::locations::RecordLocation;
use super::manifest::{Bounds, Manifest};
use super::record::{self, Kind};
use super::recovery::Tail;
use super::segment::Segment;
use super::shared::{Operation, Shared};
#[cfg(feature = "sim")]
use super::spare::SpareState;
use super::spare::Spares;
use super::{DurableCallback, RecoveredGroup, WalEntry, WalError, WalOptions, checkpoint};
use crate::platform::fs::FileExt as _;
use crate::platform::monotonic_now;
use segments::open_next;

/// A batch takes no more operations once it has reached this size.
const BATCH_BYTES_MAX: usize = 8 << 20;
/// The page size of the operating system. Writing part of an uncached page forces a read of that page first.
const PAGE_BYTES: u64 = 4096;
/// How long a new log waits for disk space for its first segment.
const FIRST_SEGMENT_WAIT: Duration = Duration::from_secs(10);

/// The state owned by the writer thread, or by the writer task in a simulation.
pub(super) struct Writer {
    options: WalOptions,
    shared: Arc<Shared>,
    groups: BTreeMap<u32, RecoveredGroup>,
    active: Arc<Segment>,
    /// `None` if an earlier run has begun it.
    active_since: Option<Instant>,
    /// The offset of the next batch in the active segment.
    offset: u64,
    number: u64,
    synced: u64,
    batch: Vec<u8>,
    spares: Spares,
    manifest: Manifest,
}

/// Operations that were written together and are not synced yet.
pub(super) struct WriteBatch {
    result: io::Result<()>,
    sync: bool,
    /// The index's operation number of the newest append in the batch.
    durable: u64,
    done: Vec<DurableCallback>,
}

impl Writer {
    /// Opens the active segment. The recovered records must already be synced.
    pub(super) fn open(
        options: WalOptions,
        shared: Arc<Shared>,
        groups: BTreeMap<u32, RecoveredGroup>,
        tail: Tail,
    ) -> Result<Self, WalError> {
        let io = |what: &str| {
            let what = what.to_owned();
            move |source| WalError::Io { what, source }
        };
        let state = Arc::clone(&shared.spares);
        let mut spares = Spares::start(&options, state).map_err(io("cannot prepare segments"))?;
        let number = tail.number;
        let active_since = tail.segment.is_none().then(monotonic_now);
        let (active, offset) = match tail.segment {
            Some(found) => found,
            None => {
                let spare = spares
                    .take_within(FIRST_SEGMENT_WAIT)
                    .map_err(io("cannot open the first segment"))?;
                let first = open_next(&options, &shared, &spare, 1, number + 1)
                    .map_err(io("cannot open the first segment"))?;
                (first, HEADER_BYTES)
            }
        };
        let newest = active.header.segment;
        let oldest = shared.segments.lock().keys().next().copied();
        let bounds = Bounds {
            oldest: oldest.unwrap_or(newest),
            newest,
            newest_bytes: active.bytes,
        };
        let manifest = Manifest::open(&options.directory, bounds)
            .map_err(io("cannot write the log's manifest"))?;
        shared.synced_number.store(number, Ordering::Relaxed);
        let mut writer = Self {
            options,
            shared,
            groups,
            active,
            active_since,
            offset,
            number,
            synced: number,
            batch: Vec::new(),
            spares,
            manifest,
        };
        if offset == HEADER_BYTES {
            // A crash may have come before the checkpoint was written. Without a checkpoint, the votes would be lost when the
            // earlier segments are freed.
            let body = checkpoint::encode(&writer.groups);
            writer.append_record(Kind::Checkpoint, 0, (&body, &[]));
            writer
                .flush(true)
                .map_err(io("cannot write a checkpoint"))?;
        }
        writer.publish_space_left();
        Ok(writer)
    }

    /// Encodes and writes one batch: `first`, then operations from `more` until there are none or the batch is full.
    pub(super) fn write(
        &mut self,
        first: Operation,
        mut more: impl FnMut() -> Option<Operation>,
    ) -> WriteBatch {
        self.shared.times.lock().batch_began = Some(monotonic_now());
        let mut done: Vec<DurableCallback> = Vec::new();
        let mut result = check_not_failed(self.shared.failure.borrow().as_deref());
        if result.is_ok() {
            result = self
                .rotate_if_requested()
                .and_then(|()| self.encode_committed());
        }
        let mut next = Some(first);
        let mut sync = false;
        let mut durable = 0;
        while let Some(operation) = next.take() {
            self.shared
                .queued_bytes
                .fetch_sub(operation.bytes(), Ordering::Relaxed);
            sync |= operation.kind.needs_sync();
            durable = durable.max(operation.number);
            if result.is_ok() {
                result = self.encode_operation(&operation);
            }
            done.extend(operation.done);
            if self.batch.len() < BATCH_BYTES_MAX {
                next = more();
            }
        }
        metrics::histogram!("grid_wal_batch_records").record(done.len() as f64);
        let result = result.and_then(|()| self.flush(false));
        if sync && self.options.sync {
            self.shared.times.lock().begin(monotonic_now());
        }
        WriteBatch {
            result,
            sync,
            durable,
            done,
        }
    }

    /// Syncs a written batch, runs its callbacks, and frees the segments that are no longer needed.
    pub(super) fn sync_and_complete(&mut self, batch: WriteBatch) {
        let sync = batch.sync && self.options.sync;
        let result = batch.result.and_then(|()| self.flush(sync));
        match &result {
            Ok(()) => self.shared.index.lock().durable(batch.durable),
            Err(error) => self.fail(error),
        }
        for done in batch.done {
            done(match &result {
                Ok(()) => Ok(()),
                Err(error) => Err(io::Error::new(error.kind(), error.to_string())),
            });
        }
        if result.is_ok()
            && let Err(error) = self.free_segments()
        {
            self.fail(&error);
        }
        self.shared.times.lock().batch_began = None;
    }

    /// Whether an operation fits in the active segment, or a spare is ready.
    #[cfg(feature = "sim")]
    pub(super) fn has_room_for(&self, operation: &Operation) -> bool {
        // Leave a margin for the committed positions, which are written first.
        let margin = self.options.segment_bytes / 16;
        let span = record::span(operation.body_bytes()) as u64;
        self.shared.spares.is_ready() || self.offset + span + margin <= self.active.bytes
    }

    /// The shared state that shows whether a spare segment is ready.
    #[cfg(feature = "sim")]
    pub(super) fn spare_state(&self) -> Arc<SpareState> {
        Arc::clone(&self.shared.spares)
    }

    #[cfg(feature = "sim")]
    pub(super) fn directory(&self) -> &Path {
        &self.options.directory
    }

    /// Retries creating the spare segment.
    #[cfg(feature = "sim")]
    pub(super) fn prepare_spare(&mut self) {
        self.spares.prepare();
    }

    /// Writes and syncs the pending committed positions at a clean shutdown, although no caller waits for them.
    pub(super) fn finish(&mut self) {
        if !self.shared.has_failed()
            && let Err(error) = self.encode_committed().and_then(|()| self.flush(true))
        {
            tracing::error!(%error, "cannot sync the log at its end");
        }
    }

    fn encode_committed(&mut self) -> io::Result<()> {
        let committed = std::mem::take(&mut *self.shared.committed.lock());
        for (group, position) in committed {
            self.encode_operation(&Operation::new(Kind::Committed, group, position.into()))?;
        }
        Ok(())
    }

    /// Poisons the log and keeps the first error. Nothing is written or synced afterwards. After a failed sync the kernel may
    /// mark unwritten pages as clean, so a second sync could succeed without writing them.
    fn fail(&mut self, error: &io::Error) {
        if !self.shared.has_failed() {
            let text = format!("the log failed at {}: {error}", self.active.path.display());
            tracing::error!("{text}; the node must stop");
            self.shared.failure.send_replace(Some(text));
        }
    }

    fn encode_operation(&mut self, operation: &Operation) -> io::Result<()> {
        let span = record::span(operation.body_bytes()) as u64;
        if self.offset + self.batch.len() as u64 + span > self.active.bytes {
            self.rotate(span)?;
        }
        self.update_group_state(operation);
        let group = operation.group;
        match operation.kind {
            Kind::Entries => {
                if let Some((first_index, count)) = record::entries_range(&operation.body) {
                    let segment = self.active.header.segment;
                    let offset = (self.offset + self.batch.len() as u64) as u32;
                    let location = RecordLocation {
                        first_index,
                        segment,
                        offset,
                        span: span as u32,
                        count,
                    };
                    self.shared.index.lock().record_location(group, location);
                    self.shared.pins.lock().pin_record(group, &location);
                }
            }
            Kind::TruncateAfter => {
                if let Some(last) = record::decode_truncate(&operation.body) {
                    let end = last.map_or(0, |last| last.saturating_add(1));
                    self.shared.index.lock().truncate_locations(group, end);
                    self.shared.pins.lock().truncate(group, end);
                }
            }
            Kind::PurgeTo => {
                if let Some((purged, _)) = record::decode_purge(&operation.body) {
                    self.shared.index.lock().purge_to(group, purged);
                    self.shared.pins.lock().purge(group, purged);
                }
            }
            Kind::Forget => {
                self.shared.committed.lock().remove(&group);
                self.shared.index.lock().forget(group);
                self.shared.pins.lock().forget(group);
            }
            Kind::Vote
            | Kind::Committed
            | Kind::Checkpoint
            | Kind::CheckpointWithoutFloors
            | Kind::End => {}
        }
        self.append_record(operation.kind, group, (&operation.body, &operation.entries));
        Ok(())
    }

    fn append_record(&mut self, kind: Kind, group: u32, body: (&[u8], &[WalEntry])) {
        self.number += 1;
        record::encode(
            &mut self.batch,
            &self.active.header,
            self.number,
            self.synced,
            (kind, group),
            body,
        );
    }

    /// Updates the group state that the next checkpoint must contain.
    fn update_group_state(&mut self, operation: &Operation) {
        let body = || Bytes::copy_from_slice(&operation.body);
        if operation.kind == Kind::Forget {
            match checkpoint::decode_forget(&operation.body).flatten() {
                Some(retained) => self.groups.insert(operation.group, retained),
                None => self.groups.remove(&operation.group),
            };
            return;
        }
        let state = self.groups.entry(operation.group).or_default();
        match operation.kind {
            Kind::Vote => state.vote = Some(body()),
            Kind::Committed => state.committed = Some(body()),
            Kind::PurgeTo => state.advance_purged(record::decode_purge(&operation.body)),
            Kind::Entries
            | Kind::TruncateAfter
            | Kind::Checkpoint
            | Kind::CheckpointWithoutFloors
            | Kind::Forget
            | Kind::End => {}
        }
    }

    /// Writes the encoded batch, and syncs it if `sync` is set.
    fn flush(&mut self, sync: bool) -> io::Result<()> {
        if !self.batch.is_empty() {
            let encoded_bytes = self.batch.len();
            self.mark_end();
            self.fill_page();
            self.write_batch()?;
            self.offset += encoded_bytes as u64;
            metrics::counter!("grid_wal_bytes_total").increment(encoded_bytes as u64);
            self.batch.clear();
            self.publish_space_left();
        }
        if !sync || self.synced >= self.number {
            if sync {
                self.shared.times.lock().cancel();
            }
            return Ok(());
        }
        self.shared.times.lock().begin(monotonic_now());
        #[cfg(feature = "planted-bugs")]
        let skip = crate::platform::simulated::is_planted("skip-fsync");
        #[cfg(not(feature = "planted-bugs"))]
        let skip = false;
        if !skip {
            sync_segment(&self.active)?;
        }
        self.synced = self.number;
        self.shared
            .synced_number
            .store(self.number, Ordering::Relaxed);
        let took = self.shared.times.lock().end(monotonic_now());
        metrics::histogram!("grid_wal_fsync_seconds").record(took.as_secs_f64());
        Ok(())
    }

    /// Separates the batch from leftovers. Without room for the marker, the padding reaches the segment's end.
    fn mark_end(&mut self) {
        let end = self.offset + (self.batch.len() + record::span(0)) as u64;
        let header = &self.active.header;
        if header.has_leftovers && end <= self.active.bytes {
            record::encode_end(&mut self.batch, header, self.number + 1, self.synced);
        }
    }

    /// Pads the batch with zeros to the end of the page, so that the kernel need not read the page before writing it. The next
    /// batch overwrites the padding.
    fn fill_page(&mut self) {
        let end = self.offset + self.batch.len() as u64;
        let page_end = end.next_multiple_of(PAGE_BYTES).min(self.active.bytes);
        let zeros = page_end.saturating_sub(end) as usize;
        self.batch.resize(self.batch.len() + zeros, 0);
    }

    /// Writes the encoded batch. Segments are preallocated, but copy-on-write file systems allocate new blocks for every write,
    /// so this waits and retries on a full disk. Rewriting the same bytes is safe, because they are not acknowledged until
    /// synced.
    fn write_batch(&self) -> io::Result<()> {
        loop {
            match self.active.file.write_all_at(&self.batch, self.offset) {
                Err(error)
                    if error.kind() == io::ErrorKind::StorageFull
                        && self.spares.wait_for_room() => {}
                result => return result,
            }
        }
    }

    fn publish_space_left(&self) {
        let left = self.active.bytes.saturating_sub(self.offset);
        self.shared.free_space.set_left_in_segment(left);
    }
}

fn sync_segment(segment: &Segment) -> io::Result<()> {
    #[cfg(feature = "planted-bugs")]
    if crate::platform::simulated::is_planted("ignore-sync-error") {
        return segment.file.sync_data().or(Ok(()));
    }
    segment.file.sync_data()
}

fn check_not_failed(failure: Option<&str>) -> io::Result<()> {
    match failure {
        None => Ok(()),
        Some(failure) => Err(io::Error::other(format!(
            "the log failed before: {failure}"
        ))),
    }
}
