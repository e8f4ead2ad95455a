//! Decides whether a node's disk is fit for leading groups. The rules are pure, with hysteresis against oscillation.
//!
//! | problem | begins | ends |
//! |---|---|---|
//! | full | free space is below the reserve | free space is 25% above the reserve, or above it in [`CHECKS_UNTIL_ROOM`] consecutive checks |
//! | slow | syncs are slow in [`CHECKS_UNTIL_SLOW`] consecutive checks | syncs are fast in [`CHECKS_UNTIL_RECOVERED`] consecutive checks |
//!
//! Syncs are slow if their typical latency exceeds the threshold and is at least [`SLOWER_TIMES`] times another node's.
//! They are fast if it is below half the threshold.
//!
//! The comparison with other nodes keeps leaderships from circulating among nodes that share one slow disk. It also keeps two
//! nodes from trading a leadership back and forth, because they cannot both be that much slower than the other.

use crate::health::status::{DiskProblem, NodeStatus};
use crate::platform::DiskSpace;
use crate::wal::FreeSpaceLevel;

/// A disk counts as slow only if another node's disk is this many times as fast.
const SLOWER_TIMES: u64 = 4;
/// Consecutive checks, one per second, before a disk is declared slow.
const CHECKS_UNTIL_SLOW: u32 = 3;
/// Consecutive checks before a slow disk is declared healthy again.
const CHECKS_UNTIL_RECOVERED: u32 = 30;

/// Consecutive checks after which free space just above a threshold is enough. A small disk may never reach the margin.
const CHECKS_UNTIL_ROOM: u32 = 10;

/// Decides the level of free space from successive checks.
#[derive(Debug, Default)]
pub(crate) struct FullDiskDetector {
    pub(crate) level: FreeSpaceLevel,
    /// Consecutive checks in which only the hysteresis has kept the level.
    contrary_checks: u32,
}

impl FullDiskDetector {
    pub(crate) fn record(&mut self, room: Option<DiskSpace>, reserve_bytes: u64) -> FreeSpaceLevel {
        let without_hysteresis = free_space_level(FreeSpaceLevel::Plenty, room, reserve_bytes);
        self.level = free_space_level(self.level, room, reserve_bytes);
        self.contrary_checks += 1;
        if self.level == without_hysteresis || self.contrary_checks >= CHECKS_UNTIL_ROOM {
            (self.level, self.contrary_checks) = (without_hysteresis, 0);
        }
        self.level
    }
}

/// Classifies the free space against the reserve. `before` is the previous level, for hysteresis.
fn free_space_level(
    before: FreeSpaceLevel,
    room: Option<DiskSpace>,
    reserve_bytes: u64,
) -> FreeSpaceLevel {
    let Some(room) = room else {
        return FreeSpaceLevel::Plenty;
    };
    let begins_below = |level: FreeSpaceLevel| match level {
        FreeSpaceLevel::Plenty => u64::MAX,
        FreeSpaceLevel::Low => reserve_bytes,
        FreeSpaceLevel::Scarce => reserve_bytes / 2,
    };
    let holds = |level: FreeSpaceLevel| {
        let bound = begins_below(level);
        // Leaving a level takes 25% more free space than the threshold for entering it.
        let bound = if before >= level {
            bound.saturating_add(bound / 4)
        } else {
            bound
        };
        room.free_bytes < bound
    };
    let levels = [FreeSpaceLevel::Scarce, FreeSpaceLevel::Low];
    let found = levels.into_iter().find(|level| holds(*level));
    found.unwrap_or(FreeSpaceLevel::Plenty)
}

/// Whether `other` is fit to take the leaderships that this node gives up because of `problem`.
pub(crate) fn is_better(other: &NodeStatus, problem: DiskProblem, own_sync_us: u64) -> bool {
    let is_fit = !other.draining && other.wal.writable && other.wal.trouble.is_none();
    is_fit
        && match problem {
            DiskProblem::Full => true,
            DiskProblem::Slow => is_much_faster(other, own_sync_us),
        }
}

fn is_much_faster(other: &NodeStatus, own_sync_us: u64) -> bool {
    // The other node may have too few recent syncs because this one holds up the writes.
    let theirs_us = other.wal.usual_sync_us.unwrap_or(other.wal.last_sync_us);
    theirs_us.saturating_mul(SLOWER_TIMES) < own_sync_us
}

/// Decides from successive checks of sync latency whether the disk is slow.
#[derive(Debug)]
pub(crate) struct SlowDiskDetector {
    threshold_us: u64,
    is_slow: bool,
    /// Consecutive checks that contradict `is_slow`.
    contrary_checks: u32,
}

impl SlowDiskDetector {
    /// `threshold_ms` is the sync latency threshold; 0 disables the detection.
    pub(crate) fn new(threshold_ms: u64) -> Self {
        Self {
            threshold_us: threshold_ms.saturating_mul(1_000),
            is_slow: false,
            contrary_checks: 0,
        }
    }

    /// Whether this sync latency exceeds the threshold, so that it is worth comparing with other nodes.
    pub(crate) fn exceeds_threshold(&self, own_us: Option<u64>) -> bool {
        self.threshold_us > 0 && own_us.is_some_and(|us| us > self.threshold_us)
    }

    pub(crate) fn is_slow(&self) -> bool {
        self.is_slow
    }

    /// Records one check and returns whether the disk now counts as slow. `own_us` is this node's typical sync latency, and
    /// `is_other_faster` is whether another node's disk is much faster.
    pub(crate) fn record(&mut self, own_us: Option<u64>, is_other_faster: bool) -> bool {
        let contradicts_verdict = if self.is_slow {
            own_us.is_some_and(|us| us < self.threshold_us / 2)
        } else {
            self.exceeds_threshold(own_us) && is_other_faster
        };
        self.contrary_checks = if contradicts_verdict {
            self.contrary_checks + 1
        } else {
            0
        };
        let needed = if self.is_slow {
            CHECKS_UNTIL_RECOVERED
        } else {
            CHECKS_UNTIL_SLOW
        };
        if self.contrary_checks >= needed {
            self.is_slow = !self.is_slow;
            self.contrary_checks = 0;
        }
        self.is_slow
    }
}

/// Whether another node syncs at least [`SLOWER_TIMES`] times as fast as this node, whose latency is `own_us`.
pub(crate) fn any_much_faster<'a>(
    others: impl IntoIterator<Item = &'a NodeStatus>,
    own_us: u64,
) -> bool {
    others
        .into_iter()
        .any(|other| is_much_faster(other, own_us))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn free(free_bytes: u64) -> Option<DiskSpace> {
        Some(DiskSpace {
            free_bytes,
            total_bytes: 10_000,
        })
    }

    #[test]
    fn disk_space_levels_have_hysteresis() {
        use FreeSpaceLevel::{Low, Plenty, Scarce};
        let level = |before, bytes| free_space_level(before, free(bytes), 1_000);
        assert_eq!(level(Plenty, 1_000), Plenty);
        assert_eq!(level(Plenty, 999), Low);
        assert_eq!(level(Low, 1_249), Low, "just above is not enough");
        assert_eq!(level(Low, 1_250), Plenty);
        assert_eq!(level(Low, 499), Scarce);
        assert_eq!(level(Scarce, 624), Scarce);
        assert_eq!(level(Scarce, 625), Low);
        assert_eq!(level(Scarce, 5_000), Plenty);
        assert_eq!(free_space_level(Scarce, None, 1_000), Plenty);
        assert_eq!(free_space_level(Plenty, free(0), 0), Plenty, "no reserve");
    }

    #[test]
    fn a_disk_that_stays_just_above_its_reserve_becomes_writable() {
        let mut detector = FullDiskDetector::default();
        assert_eq!(detector.record(free(999), 1_000), FreeSpaceLevel::Low);
        for _ in 1..CHECKS_UNTIL_ROOM {
            assert_eq!(detector.record(free(1_100), 1_000), FreeSpaceLevel::Low);
        }
        assert_eq!(detector.record(free(1_100), 1_000), FreeSpaceLevel::Plenty);
    }

    #[test]
    fn a_disk_counts_as_slow_only_if_it_stays_slower_than_others() {
        let mut detector = SlowDiskDetector::new(100);
        let slow = Some(500_000);
        assert!(!detector.record(slow, true) && !detector.record(slow, true));
        assert!(
            !detector.record(Some(2_000), true),
            "a brief slowdown does not count"
        );
        assert!(!detector.record(slow, true) && !detector.record(slow, true));
        assert!(detector.record(slow, true));
        for _ in 0..CHECKS_UNTIL_RECOVERED - 1 {
            assert!(detector.record(Some(1_000), true));
        }
        assert!(
            detector.record(Some(60_000), true),
            "the disk has not recovered enough"
        );
        for _ in 0..CHECKS_UNTIL_RECOVERED - 1 {
            assert!(detector.record(Some(1_000), true));
        }
        assert!(!detector.record(Some(1_000), true));

        for _ in 0..10 {
            assert!(!detector.record(slow, false), "all are slow");
            assert!(!SlowDiskDetector::new(0).record(slow, true), "switched off");
        }
    }
}
