//! Keeps purged log entries readable for a grace period.
//!
//! openraft purges a log range when no replication stream is sending it. It has overlooked streams that had just restarted, which
//! stops the group, and no test reproduces that race at will. So the log store frees entries later than
//! openraft requests. If such an outdated stream outlasts the grace period, it reads no entries, `pacing` ends it, and its
//! follower continues from the snapshot that openraft is sending.
//!
//! `purge` records the purge point here. The retention task runs once per second and frees the points that are old enough.
//!
//! Invariant: the purge points ascend, and so do the times at which they were recorded.
//!
//! Pending purges do not survive a restart. Their entries remain in the log, and a snapshot covers them.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::types::LogId;

/// How long purged entries stay readable. Longer than a replication stream survives without a response.
pub(super) const GRACE: Duration = Duration::from_secs(10);
/// The most pending purge points. At the limit a new point replaces the latest one, whose entries then stay longer.
const POINTS_MAX: usize = 32;

/// Pending purge points, oldest first.
#[derive(Debug, Default)]
pub(super) struct PurgeDelay {
    points: VecDeque<(Instant, LogId)>,
}

impl PurgeDelay {
    /// Records that the entries up to `upto` may be freed after the grace period.
    pub(super) fn schedule(&mut self, upto: LogId, now: Instant) {
        if self.points.len() >= POINTS_MAX {
            self.points.pop_back();
        }
        self.points.push_back((now, upto));
    }

    /// Removes the purge points whose grace period is over, and returns the highest.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<LogId> {
        let is_due = |scheduled_at: Instant| now.saturating_duration_since(scheduled_at) >= GRACE;
        let mut due = None;
        while let Some((_, upto)) = self
            .points
            .pop_front_if(|(scheduled_at, _)| is_due(*scheduled_at))
        {
            due = Some(upto);
        }
        due
    }

    /// Drops all pending points. Used when the log is freed at once, beyond all of them.
    pub(super) fn clear(&mut self) {
        self.points.clear();
    }

    /// Whether a purge is pending.
    pub(super) fn is_waiting(&self) -> bool {
        !self.points.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::super::types::at;
    use super::*;

    #[test]
    fn a_purge_is_due_after_its_delay_and_includes_older_ones() {
        let start = Instant::now();
        let mut delay = PurgeDelay::default();
        delay.schedule(at(10), start);
        delay.schedule(at(20), start + Duration::from_secs(1));
        delay.schedule(at(30), start + Duration::from_secs(2));
        let before = start + GRACE - Duration::from_millis(1);
        assert_eq!(delay.take_due(before), None);
        let second = start + GRACE + Duration::from_secs(1);
        assert_eq!(delay.take_due(second), Some(at(20)));
        assert_eq!(delay.take_due(second), None);
        assert!(delay.is_waiting());
        assert_eq!(delay.take_due(second + GRACE), Some(at(30)));
        assert!(!delay.is_waiting());
    }

    #[test]
    fn the_number_of_delayed_purges_is_bounded() {
        let start = Instant::now();
        let mut delay = PurgeDelay::default();
        for index in 0..2 * POINTS_MAX as u64 {
            delay.schedule(at(index), start);
        }
        assert_eq!(delay.points.len(), POINTS_MAX);
        let last = at(2 * POINTS_MAX as u64 - 1);
        assert_eq!(delay.take_due(start + GRACE), Some(last));
    }
}
