//! Decides which writes the log accepts, based on the free space on its disk and in its segments.
//!
//! | room | new commands | entries from other leaders | votes, purges, marks |
//! |---|---|---|---|
//! | plenty | yes | yes | yes |
//! | low: less than the reserve is free, or there is no spare segment and the active one is mostly full | no | yes | yes |
//! | scarce: less than half the reserve is free, or there is no spare and the active segment is nearly full | no | no | yes |
//!
//! The rejected writes would use up space that is needed to free more: a snapshot must be written before old segments can be
//! freed, and a purge is itself a record.

use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};

/// Without a spare segment, the level is low when the active segment has at most its size divided by this left.
const LOW_DIVISOR: u64 = 4;
/// The same threshold for the scarce level.
const SCARCE_DIVISOR: u64 = 8;

/// The level of free space for the log. See the table in the module documentation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FreeSpaceLevel {
    /// All writes are accepted.
    #[default]
    Plenty,
    /// New commands are rejected, because they would use up the reserve.
    Low,
    /// The remaining space is reserved for votes, purges and marks.
    Scarce,
}

/// The log's free space. The disk guard sets the disk's level, and the writer sets the bytes left in the segment.
#[derive(Debug)]
pub(super) struct FreeSpace {
    disk: AtomicU8,
    left_in_segment: AtomicU64,
    segment_bytes: u64,
}

impl FreeSpace {
    pub(super) fn new(segment_bytes: u64) -> Self {
        Self {
            disk: AtomicU8::new(0),
            left_in_segment: AtomicU64::new(0),
            segment_bytes,
        }
    }

    pub(super) fn set_disk(&self, level: FreeSpaceLevel) {
        self.disk.store(level as u8, Ordering::Relaxed);
    }

    pub(super) fn set_left_in_segment(&self, bytes: u64) {
        self.left_in_segment.store(bytes, Ordering::Relaxed);
    }

    /// The worse of the disk's level and the segments' level.
    pub(super) fn level(&self, spare_ready: bool) -> FreeSpaceLevel {
        let disk = match self.disk.load(Ordering::Relaxed) {
            0 => FreeSpaceLevel::Plenty,
            1 => FreeSpaceLevel::Low,
            _ => FreeSpaceLevel::Scarce,
        };
        let left = self.left_in_segment.load(Ordering::Relaxed);
        let segments = if spare_ready || left > self.segment_bytes / LOW_DIVISOR {
            FreeSpaceLevel::Plenty
        } else if left > self.segment_bytes / SCARCE_DIVISOR {
            FreeSpaceLevel::Low
        } else {
            FreeSpaceLevel::Scarce
        };
        disk.max(segments)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worse_of_disk_and_segments_counts() {
        let room = FreeSpace::new(1_000);
        let level = |left, spare| {
            room.set_left_in_segment(left);
            room.level(spare)
        };
        assert_eq!(level(900, false), FreeSpaceLevel::Plenty);
        assert_eq!(level(200, false), FreeSpaceLevel::Low);
        assert_eq!(level(100, false), FreeSpaceLevel::Scarce);
        assert_eq!(level(100, true), FreeSpaceLevel::Plenty);
        room.set_disk(FreeSpaceLevel::Low);
        assert_eq!(level(900, true), FreeSpaceLevel::Low);
        assert_eq!(level(100, false), FreeSpaceLevel::Scarce);
        room.set_disk(FreeSpaceLevel::Scarce);
        assert_eq!(level(900, true), FreeSpaceLevel::Scarce);
        room.set_disk(FreeSpaceLevel::Plenty);
        assert_eq!(level(900, true), FreeSpaceLevel::Plenty);
    }
}
