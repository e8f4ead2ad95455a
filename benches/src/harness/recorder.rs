//! The counters and latency histograms of a run.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use serde::Serialize;
use spacegrid_client::Code;

/// Longer latencies are recorded as this value, in µs.
const LATENCY_US_MAX: u64 = 120_000_000;
const SIGNIFICANT_DIGITS: u8 = 3;
/// The histograms are sharded to reduce lock contention between connections.
const SHARDS: usize = 4;
/// The timeline extends this many seconds past the end, for late responses.
const TIMELINE_SECONDS_EXTRA: u64 = 120;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Hold,
    Confirm,
    Release,
    Bid,
    Unit,
}

/// The names of the request kinds, in the order of [`Kind`].
const KINDS: [&str; 5] = ["hold", "confirm", "release", "bid", "unit"];

#[derive(Debug)]
struct Shard {
    latencies: [Histogram<u64>; KINDS.len()],
    /// The latencies of all kinds since the last window was taken.
    window: Histogram<u64>,
    send_delays: Histogram<u64>,
}

/// Measures the time between successes, which is the downtime that buyers see in a failover.
#[derive(Debug, Default)]
struct GapMeter {
    last_us: AtomicU64,
    longest_us: AtomicU64,
    longest_at_us: AtomicU64,
    /// The longest gap that has ended since the last window was taken.
    window_us: AtomicU64,
}

impl GapMeter {
    fn success(&self, now_us: u64) {
        let last = self.last_us.swap(now_us, Ordering::Relaxed);
        let gap = now_us.saturating_sub(last);
        if gap > self.longest_us.fetch_max(gap, Ordering::Relaxed) {
            self.longest_at_us.store(last, Ordering::Relaxed);
        }
        self.window_us.fetch_max(gap, Ordering::Relaxed);
    }

    /// Returns and resets the window's longest gap, including one that is still open.
    fn take_window(&self, now_us: u64) -> u64 {
        let open_us = now_us.saturating_sub(self.last_us.load(Ordering::Relaxed));
        self.window_us.swap(0, Ordering::Relaxed).max(open_us)
    }
}

#[derive(Debug)]
pub(crate) struct Recorder {
    start: Instant,
    shards: Vec<Mutex<Shard>>,
    succeeded: [AtomicU64; KINDS.len()],
    refusals: [AtomicU64; Code::ALL.len()],
    errors: [AtomicU64; Code::ALL.len()],
    other_errors: Mutex<BTreeMap<String, u64>>,
    disconnects: AtomicU64,
    unreachable: AtomicU64,
    goodbyes: AtomicU64,
    retries: AtomicU64,
    failed: AtomicU64,
    gave_up: AtomicU64,
    last_answer_us: AtomicU64,
    timeline: Vec<AtomicU32>,
    slowest_us: Vec<AtomicU32>,
    gaps: Vec<GapMeter>,
    window_start: Mutex<WindowStart>,
}

/// The counters' values when the last window was taken.
#[derive(Clone, Copy, Debug, Default)]
struct WindowStart {
    at_us: u64,
    succeeded: u64,
    failed: u64,
    errors: u64,
    goodbyes: u64,
    retries: u64,
}

/// The measurements of one interval of a run.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Window {
    pub(crate) seconds: f64,
    /// Successful requests.
    pub(crate) succeeded: u64,
    /// Requests that failed permanently.
    pub(crate) failed: u64,
    /// Errors that led to a retry, including lost connections.
    pub(crate) errors: u64,
    /// Connections that a gateway closed gracefully.
    pub(crate) goodbyes: u64,
    pub(crate) retries: u64,
    /// Covers the requests that completed in the window, measured from their scheduled times.
    pub(crate) latency: Latency,
    /// The longest time without a success for any one event.
    pub(crate) longest_gap_ms: f64,
}

/// Latencies of one kind, in milliseconds.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Latency {
    pub(crate) count: u64,
    pub(crate) mean_ms: f64,
    pub(crate) p50_ms: f64,
    pub(crate) p90_ms: f64,
    pub(crate) p99_ms: f64,
    pub(crate) p999_ms: f64,
    pub(crate) max_ms: f64,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct RunStats {
    /// From the first request to the last response.
    pub(crate) seconds: f64,
    /// Completed requests: successes and business rejections.
    pub(crate) requests: u64,
    pub(crate) requests_per_s: f64,
    /// Successes by kind.
    pub(crate) succeeded: BTreeMap<&'static str, u64>,
    pub(crate) succeeded_per_s: BTreeMap<&'static str, f64>,
    /// Covers all completed requests.
    pub(crate) latency: Latency,
    pub(crate) latency_by_kind: BTreeMap<&'static str, Latency>,
    /// From a request's scheduled time until it is sent. Includes waiting for the connection's previous response or handshake.
    pub(crate) send_delay: Latency,
    /// Business rejections, by code.
    pub(crate) refusals: BTreeMap<&'static str, u64>,
    /// Errors of the grid, by code.
    pub(crate) errors: BTreeMap<&'static str, u64>,
    /// The codes behind the error `other`, such as `quota_exceeded`.
    pub(crate) other_errors: BTreeMap<String, u64>,
    /// Connections that broke without a `goodbye` message.
    pub(crate) disconnects: u64,
    /// Connection attempts that failed because the gateway was unreachable.
    pub(crate) unreachable: u64,
    /// Connections that a gateway closed gracefully.
    pub(crate) goodbyes: u64,
    pub(crate) retries: u64,
    /// Requests that failed permanently: those in `gave_up`, and those with a non-retryable error.
    pub(crate) failed: u64,
    /// Requests without an answer within their deadline; their outcome is unknown.
    pub(crate) gave_up: u64,
    /// The longest time without a success for any one event or auction.
    pub(crate) longest_gap_ms: f64,
    /// The start of that gap, in seconds after the start of the run.
    pub(crate) longest_gap_at_s: f64,
    /// Successes in every second.
    pub(crate) timeline: Vec<u32>,
    /// The highest latency in each second, in milliseconds. It shows whether slow responses were clustered or spread out.
    pub(crate) slowest_timeline_ms: Vec<f64>,
}

impl RunStats {
    pub(crate) fn error_count(&self) -> u64 {
        self.errors.values().sum::<u64>() + self.disconnects + self.unreachable
    }
}

impl Recorder {
    /// `subjects` is the number of events or auctions whose gaps are measured separately. The time before `start` is a
    /// warm-up, in which only errors count.
    pub(crate) fn new(start: Instant, duration: Duration, subjects: usize) -> anyhow::Result<Self> {
        let histogram = Histogram::new_with_bounds(1, LATENCY_US_MAX, SIGNIFICANT_DIGITS)?;
        let shard = || {
            Mutex::new(Shard {
                latencies: std::array::from_fn(|_| histogram.clone()),
                window: histogram.clone(),
                send_delays: histogram.clone(),
            })
        };
        let seconds = duration.as_secs() + TIMELINE_SECONDS_EXTRA;
        Ok(Self {
            start,
            shards: std::iter::repeat_with(shard).take(SHARDS).collect(),
            succeeded: Default::default(),
            refusals: Default::default(),
            errors: Default::default(),
            other_errors: Mutex::default(),
            disconnects: AtomicU64::default(),
            unreachable: AtomicU64::default(),
            goodbyes: AtomicU64::default(),
            retries: AtomicU64::default(),
            failed: AtomicU64::default(),
            gave_up: AtomicU64::default(),
            last_answer_us: AtomicU64::default(),
            timeline: (0..seconds).map(|_| AtomicU32::default()).collect(),
            slowest_us: (0..seconds).map(|_| AtomicU32::default()).collect(),
            gaps: (0..subjects.max(1)).map(|_| GapMeter::default()).collect(),
            window_start: Mutex::default(),
        })
    }

    fn record_latency(&self, kind: Kind, connection: usize, due: Instant) -> Option<u64> {
        let now = Instant::now();
        let now_us = now.checked_duration_since(self.start)?.as_micros() as u64;
        let latency_us = now.saturating_duration_since(due).as_micros() as u64;
        if let Ok(mut shard) = self.shards[connection % SHARDS].lock() {
            shard.latencies[kind as usize].saturating_record(latency_us.max(1));
            shard.window.saturating_record(latency_us.max(1));
        }
        self.last_answer_us.fetch_max(now_us, Ordering::Relaxed);
        if let Some(slowest_us) = self.slowest_us.get((now_us / 1_000_000) as usize) {
            let latency_us = u32::try_from(latency_us).unwrap_or(u32::MAX);
            slowest_us.fetch_max(latency_us, Ordering::Relaxed);
        }
        Some(now_us)
    }

    /// Records how long after its scheduled time a request is sent.
    pub(crate) fn sent(&self, connection: usize, due: Instant, now: Instant) {
        let delay = now.saturating_duration_since(due);
        if now >= self.start
            && let Ok(mut shard) = self.shards[connection % SHARDS].lock()
        {
            shard
                .send_delays
                .saturating_record((delay.as_micros() as u64).max(1));
        }
    }

    /// Counts a successful request.
    pub(crate) fn succeeded(&self, kind: Kind, connection: usize, due: Instant) {
        let Some(now_us) = self.record_latency(kind, connection, due) else {
            return;
        };
        self.succeeded[kind as usize].fetch_add(1, Ordering::Relaxed);
        if let Some(second) = self.timeline.get((now_us / 1_000_000) as usize) {
            second.fetch_add(1, Ordering::Relaxed);
        }
        self.gaps[connection % self.gaps.len()].success(now_us);
    }

    /// Counts a business rejection, such as a bid that is too low. It is a completed request, but does not end a gap.
    pub(crate) fn rejected(&self, kind: Kind, connection: usize, due: Instant, code: Code) {
        if self.record_latency(kind, connection, due).is_some() {
            self.refusals[code as usize].fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn other_error(&self, code: &str) {
        if let Ok(mut counts) = self.other_errors.lock() {
            *counts.entry(code.to_owned()).or_default() += 1;
        }
    }

    pub(crate) fn error(&self, code: Code) {
        self.errors[code as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a connection that broke without a `goodbye` message.
    pub(crate) fn disconnected(&self) {
        self.disconnects.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a failed connection attempt.
    pub(crate) fn unreachable(&self) {
        self.unreachable.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a connection that a gateway closed gracefully.
    pub(crate) fn goodbye(&self) {
        self.goodbyes.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a request that failed permanently.
    pub(crate) fn failed(&self) {
        self.failed.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn retried(&self) {
        self.retries.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn gave_up(&self) {
        self.gave_up.fetch_add(1, Ordering::Relaxed);
    }

    /// The measurements since the previous call, or since the start.
    pub(crate) fn take_window(&self) -> anyhow::Result<Window> {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let sum = |counters: &[AtomicU64]| counters.iter().map(read).sum::<u64>();
        let mut latencies =
            Histogram::<u64>::new_with_bounds(1, LATENCY_US_MAX, SIGNIFICANT_DIGITS)?;
        for shard in &self.shards {
            if let Ok(mut shard) = shard.lock() {
                latencies.add(&shard.window)?;
                shard.window.reset();
            }
        }
        let now_us = self.start.elapsed().as_micros() as u64;
        let now = WindowStart {
            at_us: now_us,
            succeeded: sum(&self.succeeded),
            failed: read(&self.failed) + read(&self.gave_up),
            errors: sum(&self.errors) + read(&self.disconnects) + read(&self.unreachable),
            goodbyes: read(&self.goodbyes),
            retries: read(&self.retries),
        };
        let mut window_start = self
            .window_start
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let before = std::mem::replace(&mut *window_start, now);
        let longest_us = self.gaps.iter().map(|gap| gap.take_window(now_us)).max();
        Ok(Window {
            seconds: (now_us - before.at_us.min(now_us)) as f64 / 1e6,
            succeeded: now.succeeded - before.succeeded,
            failed: now.failed - before.failed,
            errors: now.errors - before.errors,
            goodbyes: now.goodbyes - before.goodbyes,
            retries: now.retries - before.retries,
            latency: latency(&latencies),
            longest_gap_ms: longest_us.unwrap_or(0) as f64 / 1e3,
        })
    }

    /// The measurements of the whole run so far.
    pub(crate) fn figures(&self) -> anyhow::Result<RunStats> {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let seconds = (read(&self.last_answer_us) as f64 / 1e6).max(1e-6);
        let mut by_kind = BTreeMap::new();
        let mut all = Histogram::<u64>::new_with_bounds(1, LATENCY_US_MAX, SIGNIFICANT_DIGITS)?;
        for (place, name) in KINDS.iter().enumerate() {
            let mut one = Histogram::<u64>::new_with_bounds(1, LATENCY_US_MAX, SIGNIFICANT_DIGITS)?;
            for shard in &self.shards {
                if let Ok(shard) = shard.lock() {
                    one.add(&shard.latencies[place])?;
                }
            }
            all.add(&one)?;
            if !one.is_empty() {
                by_kind.insert(*name, latency(&one));
            }
        }
        let mut send_delays = Histogram::new_from(&all);
        for shard in self.shards.iter().filter_map(|shard| shard.lock().ok()) {
            send_delays.add(&shard.send_delays)?;
        }
        let named = |counters: &[AtomicU64], names: &[&'static str]| -> BTreeMap<_, _> {
            let counted = names.iter().copied().zip(counters.iter().map(read));
            counted.filter(|(_, count)| *count > 0).collect()
        };
        let succeeded = named(&self.succeeded, &KINDS);
        let by_second = |counters: &[AtomicU32]| -> Vec<u32> {
            let counters = counters.iter().take(seconds.ceil() as usize);
            counters
                .map(|second| second.load(Ordering::Relaxed))
                .collect()
        };
        let longest = self.gaps.iter().max_by_key(|gap| read(&gap.longest_us));
        let us = |counter: Option<&AtomicU64>| counter.map_or(0, read) as f64;
        Ok(RunStats {
            seconds,
            requests: all.len(),
            requests_per_s: all.len() as f64 / seconds,
            succeeded_per_s: succeeded
                .iter()
                .map(|(name, count)| (*name, *count as f64 / seconds))
                .collect(),
            succeeded,
            latency: latency(&all),
            latency_by_kind: by_kind,
            send_delay: latency(&send_delays),
            refusals: named(&self.refusals, &Code::ALL.map(Code::as_str)),
            errors: named(&self.errors, &Code::ALL.map(Code::as_str)),
            other_errors: self
                .other_errors
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .clone(),
            disconnects: read(&self.disconnects),
            unreachable: read(&self.unreachable),
            goodbyes: read(&self.goodbyes),
            retries: read(&self.retries),
            failed: read(&self.failed) + read(&self.gave_up),
            gave_up: read(&self.gave_up),
            longest_gap_ms: us(longest.map(|gap| &gap.longest_us)) / 1e3,
            longest_gap_at_s: us(longest.map(|gap| &gap.longest_at_us)) / 1e6,
            timeline: by_second(&self.timeline),
            slowest_timeline_ms: by_second(&self.slowest_us)
                .into_iter()
                .map(|slowest_us| f64::from(slowest_us) / 1e3)
                .collect(),
        })
    }
}

fn latency(histogram: &Histogram<u64>) -> Latency {
    let at = |quantile: f64| histogram.value_at_quantile(quantile) as f64 / 1e3;
    Latency {
        count: histogram.len(),
        mean_ms: histogram.mean() / 1e3,
        p50_ms: at(0.5),
        p90_ms: at(0.9),
        p99_ms: at(0.99),
        p999_ms: at(0.999),
        max_ms: histogram.max() as f64 / 1e3,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_success_rejection_and_error_is_counted_once() {
        let start = Instant::now() - Duration::from_secs(1);
        let recorder = Recorder::new(start, Duration::from_secs(2), 1).expect("bounds");
        for connection in 0..10 {
            recorder.succeeded(Kind::Hold, connection, start);
        }
        recorder.rejected(Kind::Hold, 3, start, Code::SeatTaken);
        recorder.error(Code::Unavailable);
        recorder.disconnected();
        recorder.unreachable();
        let figures = recorder.figures().expect("bounds");
        assert_eq!((figures.requests, figures.succeeded["hold"]), (11, 10));
        assert_eq!(figures.refusals["seat_taken"], 1);
        assert_eq!(
            (figures.errors["unavailable"], figures.error_count()),
            (1, 3)
        );
        assert_eq!(figures.timeline.iter().sum::<u32>(), 10);
        let slowest_ms = figures.slowest_timeline_ms.iter().copied();
        assert!(slowest_ms.fold(0.0, f64::max) >= 1_000.0);
        assert!(figures.latency.p50_ms >= 1_000.0, "{figures:?}");
        assert!(figures.longest_gap_ms >= 1_000.0, "{figures:?}");
    }

    #[test]
    fn only_errors_count_during_the_warm_up() {
        let (now, hour) = (Instant::now(), Duration::from_secs(3_600));
        let recorder = Recorder::new(now + hour, hour, 1).expect("bounds");
        recorder.succeeded(Kind::Hold, 0, now);
        recorder.rejected(Kind::Hold, 0, now, Code::SeatTaken);
        recorder.failed();
        let figures = recorder.figures().expect("bounds");
        assert!(figures.succeeded.is_empty() && figures.refusals.is_empty());
        assert_eq!((figures.requests, figures.failed), (0, 1));
    }

    #[test]
    fn a_window_counts_only_requests_since_the_previous_window() {
        let start = Instant::now() - Duration::from_secs(1);
        let recorder = Recorder::new(start, Duration::from_secs(2), 2).expect("bounds");
        for connection in 0..4 {
            recorder.succeeded(Kind::Hold, connection, start);
        }
        recorder.failed();
        let first = recorder.take_window().expect("bounds");
        assert_eq!(
            (first.succeeded, first.failed, first.latency.count),
            (4, 1, 4)
        );
        assert!(first.longest_gap_ms >= 1_000.0, "{first:?}");
        recorder.succeeded(Kind::Hold, 0, Instant::now());
        let second = recorder.take_window().expect("bounds");
        assert_eq!(
            (second.succeeded, second.failed, second.latency.count),
            (1, 0, 1)
        );
        assert!(second.longest_gap_ms < first.longest_gap_ms, "{second:?}");
        assert_eq!(recorder.figures().expect("bounds").requests, 5);
    }
}
