//! Decides how long a partition writer collects changes for one transaction.
//!
//! Single changes and short bursts wait only briefly. A partition that stays busy is written once a period. Its transactions then
//! share their fixed cost among more rows, and a seat that is held and released within the period needs no update. Each partition
//! has its own phase within the period, so that their transactions do not take all CPUs at the same moment.
//!
//! The *period* is a multiple of `pump.flush_interval_ms`, and a *phase* is an offset within it.

use std::time::{Duration, Instant};

/// The upper limit when the flush interval is scaled by the number of active writers.
const SHORT_WAIT_MAX: Duration = Duration::from_millis(250);
/// The period of a busy partition, in flush intervals.
const PERIOD_INTERVALS: u64 = 20;
const PERIOD_MS_MAX: u64 = 1_000;
/// A partition is busy once it has had this rate of changes for `BUSY_AFTER`.
const BUSY_CHANGES_PER_S: f64 = 16.0;
const BUSY_AFTER: Duration = Duration::from_secs(2);
/// In a load spike, a partition is busy sooner: after this many changes. Small transactions would take CPU time from commands.
const BUSY_AFTER_CHANGES: f64 = 1_000.0;

pub(super) struct Batching {
    interval: Duration,
    period_ms: u64,
    phase_ms: u64,
    /// When the last batch was closed.
    closed_at: Instant,
    /// The progress towards `BUSY_AFTER`.
    busy_for: Duration,
    /// Only a full batch is closed before this time.
    next_at: Instant,
}

impl Batching {
    pub(super) fn new(interval_ms: u64, partition: u32, partitions: u32, now: Instant) -> Self {
        let period_ms = interval_ms
            .saturating_mul(PERIOD_INTERVALS)
            .clamp(1, PERIOD_MS_MAX);
        Self {
            interval: Duration::from_millis(interval_ms),
            period_ms,
            phase_ms: period_ms * u64::from(partition) / u64::from(partitions),
            closed_at: now,
            busy_for: Duration::ZERO,
            next_at: now,
        }
    }

    /// How long any change waits. An fsync costs the same for one row as for a thousand, so a node's writers together commit about
    /// once per interval.
    pub(super) fn short_wait(&self, writers: usize) -> Duration {
        let writers = u32::try_from(writers.max(1)).unwrap_or(u32::MAX);
        let wait = self.interval.saturating_mul(writers);
        wait.min(self.interval.max(SHORT_WAIT_MAX))
    }

    pub(super) fn next_at(&self) -> Instant {
        self.next_at
    }

    /// Records a complete batch. Phases follow the wall clock, which the nodes share.
    pub(super) fn close(&mut self, changes: usize, now: Instant, now_ms: u64) {
        let elapsed = now.duration_since(self.closed_at);
        // Idle time before a burst must not count.
        let by_time = elapsed.min(self.interval.max(SHORT_WAIT_MAX));
        let by_changes = BUSY_AFTER.mul_f64(changes as f64 / BUSY_AFTER_CHANGES);
        self.busy_for = match changes as f64 >= BUSY_CHANGES_PER_S * elapsed.as_secs_f64() {
            true => self.busy_for + by_time.max(by_changes),
            false => Duration::ZERO,
        };
        (self.closed_at, self.next_at) = (now, now);
        if self.busy_for >= BUSY_AFTER {
            let until_phase_ms = self.period_ms - (now_ms + self.phase_ms) % self.period_ms;
            // Waiting at least 3/4 of a period avoids a small batch. Reaching the phase may then take several periods.
            self.next_at += Duration::from_millis(until_phase_ms.max(self.period_ms * 3 / 4));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times, in milliseconds, at which batches of these sizes are closed.
    fn closing_times(interval_ms: u64, partition: u32, batches: &[usize]) -> Vec<u64> {
        let start = Instant::now();
        let mut batching = Batching::new(interval_ms, partition, 10, start);
        let mut now = start;
        let close = |changes: &usize| {
            now = batching.next_at().max(now + batching.short_wait(8));
            let now_ms = (now - start).as_millis() as u64;
            batching.close(*changes, now, now_ms);
            now_ms
        };
        batches.iter().map(close).collect()
    }

    #[test]
    fn busy_partitions_are_written_once_a_period_at_different_times() {
        let times = |partition| closing_times(50, partition, &[100; 11]);
        assert_eq!(times(0)[6..], [1_750, 2_000, 3_000, 4_000, 5_000]);
        assert_eq!(times(4)[6..], [1_750, 2_000, 2_750, 3_600, 4_600]);
    }

    #[test]
    fn a_rush_is_written_once_a_period_almost_from_its_start() {
        assert_eq!(closing_times(50, 0, &[600; 4]), [250, 500, 1_250, 2_000]);
    }

    #[test]
    fn a_partition_with_few_changes_is_written_promptly() {
        assert_eq!(closing_times(50, 0, &[2; 20])[19], 5_000);
        let mut ending = [100; 10];
        ending[8] = 2;
        assert_eq!(closing_times(50, 0, &ending)[7..], [2_000, 3_000, 3_250]);
    }

    #[test]
    fn a_shorter_flush_interval_shortens_the_period() {
        let times = closing_times(10, 0, &[100; 40]);
        assert_eq!(times[39] - times[38], 200);
    }
}
