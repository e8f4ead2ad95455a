//! Converts a gateway's running totals to hourly totals.
//!
//! ```text
//!   totals ─ read once a minute ─► the hour of the previous reading ─► unwritten ─► the database
//! ```
//!
//! An hour is the difference between the totals at its end and at its start. Writing it is therefore idempotent, and no reading is
//! counted twice.
//!
//! Invariant: at most [`HOURS_MAX`] hours are buffered. Beyond that, the oldest is dropped and counted.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

/// The most hours that are buffered during a database outage: one week.
pub(crate) const HOURS_MAX: usize = 168;
pub(crate) const HOUR_MS: u64 = 3_600_000;

/// The outcome counts for one kind of request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestStats {
    /// The request kind, in lower case, such as `place_bid`.
    pub kind: String,
    /// The number of requests that failed with a server error.
    pub failed: u64,
    /// A non-cumulative latency histogram of the other requests, as pairs of upper bound in milliseconds and count.
    #[serde(rename = "answered")]
    pub latency_buckets: Vec<(u32, u64)>,
}

impl RequestStats {
    /// The total number of requests.
    pub(crate) fn requests(&self) -> u64 {
        let buckets = self.latency_buckets.iter().map(|(_, sum)| *sum);
        buckets.fold(self.failed, u64::saturating_add)
    }

    /// The difference from earlier totals with the same bucket bounds. Empty buckets are omitted.
    fn since(&self, earlier: Option<&Self>) -> Self {
        let before = |index: usize| earlier.and_then(|totals| totals.latency_buckets.get(index));
        let buckets = self.latency_buckets.iter().enumerate();
        let buckets = buckets.map(|(index, (upto_ms, sum))| {
            let before = before(index).map_or(0, |(_, sum)| *sum);
            (*upto_ms, sum.saturating_sub(before))
        });
        Self {
            kind: self.kind.clone(),
            failed: self
                .failed
                .saturating_sub(earlier.map_or(0, |totals| totals.failed)),
            latency_buckets: buckets.filter(|(_, sum)| *sum > 0).collect(),
        }
    }
}

#[derive(Debug)]
struct Hour {
    begins_ms: u64,
    /// The totals at the start of the hour and at the latest reading. Both list the same kinds in the same order.
    from: Vec<RequestStats>,
    upto: Vec<RequestStats>,
    is_written: bool,
}

/// The current hour and all unwritten hours.
#[derive(Debug)]
pub(crate) struct HourlyStats {
    /// Oldest first. The last element is the current hour.
    hours: VecDeque<Hour>,
}

impl HourlyStats {
    /// Starts counting for a gateway that has just started.
    pub(crate) fn new(now_ms: u64) -> Self {
        let hour = Hour {
            begins_ms: now_ms - now_ms % HOUR_MS,
            from: Vec::new(),
            upto: Vec::new(),
            is_written: true,
        };
        Self {
            hours: VecDeque::from([hour]),
        }
    }

    /// Records the current totals. The increase since the previous reading counts towards the hour of that reading. Returns the
    /// number of unwritten hours that were dropped.
    pub(crate) fn read(&mut self, now_ms: u64, totals: Vec<RequestStats>) -> u64 {
        let begins_ms = now_ms - now_ms % HOUR_MS;
        let Some(current_hour) = self.hours.back_mut() else {
            return 0;
        };
        current_hour.is_written &= current_hour.upto == totals;
        // If the clock jumps back, do not reopen an earlier hour: it may already be written and discarded.
        let is_over = begins_ms > current_hour.begins_ms;
        let from = is_over.then(|| totals.clone());
        current_hour.upto = totals;
        if let Some(from) = from {
            self.hours.push_back(Hour {
                begins_ms,
                upto: from.clone(),
                from,
                is_written: true,
            });
        }
        let mut dropped = 0;
        while self.hours.len() > HOURS_MAX {
            let oldest = self.hours.pop_front();
            dropped += u64::from(oldest.is_some_and(|hour| !hour.is_written));
        }
        dropped
    }

    /// The unwritten rows: the start of the hour in milliseconds since the Unix epoch, and the counts of one request kind. Kinds
    /// without requests are omitted.
    pub(crate) fn unwritten(&self) -> impl Iterator<Item = (u64, RequestStats)> {
        let hours = self.hours.iter().filter(|hour| !hour.is_written);
        hours.flat_map(|hour| {
            let kinds = hour.upto.iter().enumerate();
            let kinds = kinds.map(|(index, totals)| totals.since(hour.from.get(index)));
            kinds
                .filter(|stats| stats.requests() > 0)
                .map(|stats| (hour.begins_ms, stats))
        })
    }

    /// Marks all rows of [`HourlyStats::unwritten`] as written.
    pub(crate) fn mark_written(&mut self) {
        self.hours.drain(..self.hours.len().saturating_sub(1));
        if let Some(current_hour) = self.hours.back_mut() {
            current_hour.is_written = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: u64 = 60_000;

    fn totals(failed: u64, fast: u64, slow: u64) -> Vec<RequestStats> {
        vec![
            RequestStats {
                kind: "place_bid".to_owned(),
                failed,
                latency_buckets: vec![(10, fast), (250, slow)],
            },
            RequestStats {
                kind: "hold_seats".to_owned(),
                failed: 0,
                latency_buckets: vec![(10, 0), (250, 0)],
            },
        ]
    }

    /// The hour's number, the failure count and the latency histogram.
    type Hour = (u64, u64, Vec<(u32, u64)>);

    fn unwritten(hours: &HourlyStats) -> Vec<Hour> {
        let unwritten = hours.unwritten();
        let rows = unwritten.map(|(at_ms, stats)| {
            assert_eq!(stats.kind, "place_bid", "there were no requests for seats");
            (at_ms / HOUR_MS, stats.failed, stats.latency_buckets)
        });
        rows.collect()
    }

    #[test]
    fn an_hour_counts_the_requests_since_its_start() {
        let mut hours = HourlyStats::new(7 * HOUR_MS + 58 * MINUTE_MS);
        assert_eq!(unwritten(&hours), []);
        hours.read(7 * HOUR_MS + 59 * MINUTE_MS, totals(1, 5, 0));
        assert_eq!(unwritten(&hours), [(7, 1, vec![(10, 5)])]);
        hours.mark_written();
        assert_eq!(unwritten(&hours), []);
        // The last minute of the hour is read when the next has begun.
        hours.read(8 * HOUR_MS, totals(1, 7, 1));
        assert_eq!(unwritten(&hours), [(7, 1, vec![(10, 7), (250, 1)])]);
        hours.read(8 * HOUR_MS + MINUTE_MS, totals(3, 7, 4));
        let both = [(7, 1, vec![(10, 7), (250, 1)]), (8, 2, vec![(250, 3)])];
        assert_eq!(unwritten(&hours), both);
        hours.mark_written();
        hours.read(8 * HOUR_MS + 2 * MINUTE_MS, totals(3, 7, 4));
        assert_eq!(unwritten(&hours), [], "nothing is new");
        // After the clock jumps back, the current hour's row is rewritten in full.
        hours.read(7 * HOUR_MS, totals(3, 8, 4));
        assert_eq!(unwritten(&hours), [(8, 2, vec![(10, 1), (250, 3)])]);
    }

    #[test]
    fn the_number_of_unwritten_hours_is_bounded() {
        let mut hours = HourlyStats::new(0);
        let mut dropped = 0;
        for hour in 1..=HOURS_MAX as u64 + 9 {
            dropped += hours.read(hour * HOUR_MS, totals(hour, 0, 0));
        }
        assert_eq!((dropped, hours.hours.len()), (10, HOURS_MAX));
        let waiting = unwritten(&hours);
        assert_eq!(waiting[0], (10, 1, vec![]), "the oldest went");
        assert_eq!(waiting.len(), HOURS_MAX - 1, "nothing came in the last");
    }
}
