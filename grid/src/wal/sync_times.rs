//! Tracks the WAL's sync latency: the recent maximum, for operators, and the usual one, which is used to detect a slow disk.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The minimum time for which the slowest sync is remembered.
const SLOWEST_WINDOW: Duration = Duration::from_secs(10);
/// Older syncs are left out of the median, since they do not reflect the disk's current state.
const MEDIAN_WINDOW: Duration = Duration::from_secs(10);
/// The median uses at most this many of the latest syncs.
const RECENT_MAX: usize = 64;
/// The median needs at least this many syncs.
const RECENT_MIN: usize = 3;
/// A sync that has been running for this long counts before it ends.
const HANGING: Duration = Duration::from_secs(1);

/// Latency statistics of recent syncs, in microseconds.
#[derive(Debug)]
pub(super) struct SyncTimes {
    window_began: Instant,
    /// The maxima of the current and the previous window.
    slowest_us: (u64, u64),
    recent: VecDeque<(Instant, u64)>,
    /// The start time of the running sync, if any.
    began: Option<Instant>,
    /// The start time of the running batch. A disk can also hang in a write, and then no sync begins.
    pub(super) batch_began: Option<Instant>,
    pub(super) count: u64,
    pub(super) last_us: u64,
}

impl SyncTimes {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            window_began: now,
            slowest_us: (0, 0),
            recent: VecDeque::new(),
            began: None,
            batch_began: None,
            count: 0,
            last_us: 0,
        }
    }

    /// Starts timing a sync, unless one is already being timed.
    pub(super) fn begin(&mut self, now: Instant) {
        self.began.get_or_insert(now);
    }

    /// Records the end of the sync and returns its duration.
    pub(super) fn end(&mut self, now: Instant) -> Duration {
        let began = self.began.take().unwrap_or(now);
        let took = now.saturating_duration_since(began);
        let us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.roll(now);
        self.slowest_us.0 = self.slowest_us.0.max(us);
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back((now, us));
        self.count += 1;
        self.last_us = us;
        took
    }

    /// Stops timing without a sample, because there was nothing to sync.
    pub(super) fn cancel(&mut self) {
        self.began = None;
    }

    fn roll(&mut self, now: Instant) {
        let age = now.saturating_duration_since(self.window_began);
        if age >= SLOWEST_WINDOW {
            let is_adjacent = age < SLOWEST_WINDOW * 2;
            self.slowest_us = (0, if is_adjacent { self.slowest_us.0 } else { 0 });
            self.window_began = now;
        }
    }

    /// The longest sync time of the last ten to twenty seconds.
    pub(super) fn slowest_us(&mut self, now: Instant) -> u64 {
        self.roll(now);
        self.slowest_us.0.max(self.slowest_us.1)
    }

    /// The median time of the latest syncs, or more if the disk has just become slow or hangs. `None` without enough evidence.
    pub(super) fn usual_us(&self, now: Instant) -> Option<u64> {
        let running = self.batch_began.or(self.began);
        let age = running.map(|began| now.saturating_duration_since(began));
        let hanging = age.filter(|age| *age >= HANGING);
        let hanging_us = hanging.map(|age| u64::try_from(age.as_micros()).unwrap_or(u64::MAX));
        let latest_us = self.latest_us(now, running.is_some());
        self.median_us(now).max(hanging_us).max(latest_us)
    }

    /// The faster of the last two syncs, while they are current. A slow disk yields few samples, so the earlier fast ones
    /// dominate the median until they expire.
    fn latest_us(&self, now: Instant, is_running: bool) -> Option<u64> {
        let mut latest = self.recent.iter().rev();
        let (ended, last_us) = *latest.next()?;
        if now.saturating_duration_since(ended) > HANGING {
            return None;
        }
        // A sync that hung keeps counting until the next one can show whether it hangs too.
        if is_running && Duration::from_micros(last_us) >= HANGING {
            return Some(last_us);
        }
        Some(last_us.min(latest.next()?.1))
    }

    fn median_us(&self, now: Instant) -> Option<u64> {
        let mut recent: Vec<u64> = self
            .recent
            .iter()
            .filter(|(at, _)| now.saturating_duration_since(*at) <= MEDIAN_WINDOW)
            .map(|(_, us)| *us)
            .collect();
        if recent.len() < RECENT_MIN {
            return None;
        }
        recent.sort_unstable();
        recent.get(recent.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(number: u64) -> Duration {
        Duration::from_millis(number)
    }

    fn sync(times: &mut SyncTimes, at: Instant, took: Duration) {
        times.begin(at);
        times.end(at + took);
    }

    #[test]
    fn one_slow_sync_raises_the_maximum_but_not_the_median() {
        let start = Instant::now();
        let mut times = SyncTimes::new(start);
        assert_eq!(times.usual_us(start), None);
        for number in 0..20 {
            let took = if number == 10 { ms(800) } else { ms(2) };
            sync(&mut times, start + ms(number * 10), took);
        }
        assert_eq!(times.usual_us(start + ms(1_000)), Some(2_000));
        assert_eq!(times.slowest_us(start + ms(1_000)), 800_000);
        assert_eq!((times.count, times.last_us), (20, 2_000));
    }

    #[test]
    fn repeated_slow_syncs_raise_the_median_until_they_expire() {
        let start = Instant::now();
        let mut times = SyncTimes::new(start);
        for number in 0..5 {
            sync(&mut times, start + ms(number * 600), ms(500));
        }
        assert_eq!(times.usual_us(start + ms(3_000)), Some(500_000));
        assert_eq!(times.usual_us(start + ms(30_000)), None);
        assert_eq!(times.slowest_us(start + ms(60_000)), 0);
    }

    #[test]
    fn a_busy_disk_that_turns_slow_shows_after_two_syncs() {
        let start = Instant::now();
        let mut times = SyncTimes::new(start);
        for number in 0..100 {
            sync(&mut times, start + ms(number), ms(1));
        }
        sync(&mut times, start + ms(100), ms(300));
        assert_eq!(times.usual_us(start + ms(400)), Some(1_000));
        sync(&mut times, start + ms(400), ms(300));
        assert_eq!(times.usual_us(start + ms(700)), Some(300_000));
    }

    #[test]
    fn a_sync_that_hangs_counts_before_it_ends() {
        let start = Instant::now();
        let mut times = SyncTimes::new(start);
        times.begin(start);
        assert_eq!(times.usual_us(start + ms(900)), None);
        assert_eq!(times.usual_us(start + ms(5_000)), Some(5_000_000));
        times.cancel();
        assert_eq!(times.usual_us(start + ms(5_000)), None);
    }
}
