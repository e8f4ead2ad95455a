//! Rotates to the next segment, and frees the segments that are no longer needed.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::Writer;
use crate::platform::monotonic_now;
use crate::wal::checkpoint;
use crate::wal::free_space::FreeSpaceLevel;
use crate::wal::header::HEADER_BYTES;
use crate::wal::options::WalOptions;
use crate::wal::record::{self, Kind};
use crate::wal::segment::Segment;
use crate::wal::shared::Shared;
use crate::wal::zeros::{Leftovers, SpareFile};

impl Writer {
    pub(super) fn rotate_if_requested(&mut self) -> io::Result<()> {
        // Waiting for a spare on a full disk would hold up the purges that free space.
        if !self.shared.spares.is_ready() && self.shared.free_space_level() > FreeSpaceLevel::Plenty
        {
            return Ok(());
        }
        if self
            .shared
            .rotation_requested
            .swap(false, Ordering::Relaxed)
        {
            return self.rotate(0);
        }
        Ok(())
    }

    pub(super) fn rotate(&mut self, span: u64) -> io::Result<()> {
        // Sync even if batches are not synced: only the last segment may have a torn tail.
        self.flush(true)?;
        let checkpoint = checkpoint::encode(&self.groups);
        let needed = HEADER_BYTES + record::span(checkpoint.len()) as u64 + span;
        if needed > self.options.segment_bytes {
            return Err(io::Error::other("a record is larger than a segment"));
        }
        let next = self.active.header.segment + 1;
        // Report the next segment's space now. Otherwise callers would briefly see a full segment and no spare during the
        // rotation, and would reject writes.
        if self.shared.spares.is_ready() {
            let room = self.options.segment_bytes;
            self.shared.free_space.set_left_in_segment(room);
        }
        let spare = self.spares.take()?;
        if let Some(since) = self.active_since.replace(monotonic_now()) {
            self.active
                .records
                .get_or_init(|| Leftovers::new(self.offset, since));
        }
        self.active = open_next(&self.options, &self.shared, &spare, next, self.number + 1)?;
        self.manifest.set_newest(next, self.active.bytes)?;
        self.offset = HEADER_BYTES;
        self.publish_space_left();
        self.append_record(Kind::Checkpoint, 0, (&checkpoint, &[]));
        Ok(())
    }

    /// Frees the segments before the oldest one that holds a live entry.
    ///
    /// The checkpoint, purge or truncation that allows this must be durable first.
    pub(super) fn free_segments(&mut self) -> io::Result<()> {
        let active = self.active.header.segment;
        let oldest = self
            .shared
            .pins
            .lock()
            .oldest()
            .map_or(active, |(segment, _)| segment);
        let oldest = oldest.min(active);
        let first = self.shared.segments.lock().keys().next().copied();
        if first.is_none_or(|first| first >= oldest) {
            return Ok(());
        }
        self.flush(true)?;
        self.manifest.set_oldest(oldest)?;
        let freed = {
            let mut segments = self.shared.segments.lock();
            let retained = segments.split_off(&oldest);
            std::mem::replace(&mut *segments, retained)
        };
        let allows_leftovers = self.shared.allows_leftovers.load(Ordering::Relaxed);
        // Oldest first: a crash in between must not leave a gap.
        for segment in freed.into_values() {
            let leftovers = segment.records.get().copied().filter(|_| allows_leftovers);
            self.spares.recycle(&segment.path, leftovers);
        }
        Ok(())
    }
}

pub(super) fn open_next(
    options: &WalOptions,
    shared: &Shared,
    spare: &SpareFile,
    segment: u64,
    first_number: u64,
) -> io::Result<Arc<Segment>> {
    let opened = Arc::new(Segment::create(options, spare, segment, first_number)?);
    shared.segments.lock().insert(segment, Arc::clone(&opened));
    Ok(opened)
}
