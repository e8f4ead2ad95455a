//! The per-second counters of one phase.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;

/// Longer latencies are recorded as this value, in µs.
const LATENCY_US_MAX: u64 = 60_000_000;
const SIGNIFICANT_DIGITS: u8 = 3;

/// The counters of one second. Responses count when they arrive, and requests when they are due.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct SecondCounts {
    pub(super) sent: u64,
    /// Requests that were due and for which no seat was free.
    pub(super) unsent: u64,
    /// Requests that succeeded.
    pub(super) ok: u64,
    /// Requests that were rejected with `overloaded`.
    pub(super) refused: u64,
    /// Requests that failed otherwise, broken connections included.
    pub(super) errors: u64,
    /// Requests that received a response.
    pub(super) decided: u64,
    /// The sum of their latencies.
    pub(super) latency_us: u64,
}

impl SecondCounts {
    pub(super) fn mean_ms(&self) -> f64 {
        self.latency_us as f64 / 1e3 / self.decided.max(1) as f64
    }
}

#[derive(Debug)]
struct PhaseCounts {
    seconds: Vec<SecondCounts>,
    done: Histogram<u64>,
}

/// Counts one phase. The generator usually has one thread, so a single lock sees little contention.
#[derive(Debug)]
pub(super) struct Meter(Mutex<PhaseCounts>);

#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct PhaseStats {
    pub(super) sent_per_s: f64,
    pub(super) goodput_per_s: f64,
    pub(super) refused_per_s: f64,
    pub(super) unsent_per_s: f64,
    pub(super) errors: u64,
    /// This and the following latencies cover successful requests only.
    pub(super) mean_ms: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
    pub(super) max_ms: f64,
}

impl Meter {
    pub(super) fn new(duration: Duration) -> anyhow::Result<Self> {
        let seconds = duration.as_secs_f64().ceil().max(1.0) as usize;
        Ok(Self(Mutex::new(PhaseCounts {
            seconds: vec![SecondCounts::default(); seconds],
            done: Histogram::new_with_bounds(1, LATENCY_US_MAX, SIGNIFICANT_DIGITS)?,
        })))
    }

    /// Updates the counters of the second that is `after` the phase's start. Times past the phase's end are ignored.
    pub(super) fn count(&self, after: Duration, count: impl FnOnce(&mut SecondCounts)) {
        let mut counted = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(second) = counted.seconds.get_mut(after.as_secs() as usize) {
            count(second);
        }
    }

    /// Counts a successful request.
    pub(super) fn done(&self, after: Duration, latency: Duration) {
        let latency_us = (latency.as_micros() as u64).max(1);
        self.count(after, |second| {
            second.ok += 1;
            second.decided += 1;
            second.latency_us += latency_us;
        });
        let mut counted = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        counted.done.saturating_record(latency_us);
    }

    pub(super) fn seconds(&self) -> Vec<SecondCounts> {
        let counted = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        counted.seconds.clone()
    }

    pub(super) fn figures(&self) -> PhaseStats {
        let counted = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let sum = |of: fn(&SecondCounts) -> u64| counted.seconds.iter().map(of).sum::<u64>();
        let per_s = |of| sum(of) as f64 / counted.seconds.len() as f64;
        let at = |quantile| counted.done.value_at_quantile(quantile) as f64 / 1e3;
        PhaseStats {
            sent_per_s: per_s(|second| second.sent),
            goodput_per_s: per_s(|second| second.ok),
            refused_per_s: per_s(|second| second.refused),
            unsent_per_s: per_s(|second| second.unsent),
            errors: sum(|second| second.errors),
            mean_ms: counted.done.mean() / 1e3,
            p50_ms: at(0.5),
            p99_ms: at(0.99),
            max_ms: counted.done.max() as f64 / 1e3,
        }
    }
}
