//! Request totals since the gateway's start, for computing service levels.
//!
//! Counting a request is one atomic addition. Responses are counted in latency buckets. One bucket bound is the latency
//! objective, so the number of responses that met it is exact.
//!
//! The totals are cumulative, without time windows: the reader polls them and computes the differences.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use grid_config::ObjectiveSettings;

use super::activity::Activity;
use super::request_kind::RequestKind;
use crate::protocol::code::ErrorCode;

/// The upper bounds of the latency buckets, to which the objective is added. Slower responses count in the last bucket.
const BOUNDS_MS: [u32; 28] = [
    1,
    2,
    3,
    5,
    7,
    10,
    15,
    20,
    30,
    50,
    70,
    100,
    150,
    200,
    300,
    400,
    500,
    700,
    1_000,
    1_500,
    2_000,
    3_000,
    5_000,
    7_000,
    10_000,
    15_000,
    30_000,
    ObjectiveSettings::LATENCY_MS_MAX,
];

/// The totals for one kind of request since the gateway's start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServedRequests {
    /// The kind of request, as in the metric label `type`.
    pub kind: &'static str,
    /// The number of requests that failed through the service's own fault.
    pub failed: u64,
    /// A latency histogram of the other responses, including rejections: each bucket's inclusive upper bound in milliseconds, and
    /// its count. Buckets are not cumulative, and their bounds never change.
    pub latency_buckets: Vec<(u32, u64)>,
}

/// Request totals by kind.
#[derive(Debug)]
pub(crate) struct RequestStats {
    bounds_ms: Vec<u32>,
    kinds: Vec<KindCounters>,
    rejected: AtomicU64,
}

#[derive(Debug)]
struct KindCounters {
    kind: RequestKind,
    name: &'static str,
    failed: AtomicU64,
    /// One counter per latency bucket.
    latency_buckets: Vec<AtomicU64>,
}

/// Whether service level objectives cover this kind. The excluded kinds cannot fail, or do not come from clients.
fn has_objective(kind: RequestKind) -> bool {
    !matches!(
        kind,
        RequestKind::Ping
            | RequestKind::Unsubscribe
            | RequestKind::Unreadable
            | RequestKind::HttpOperator
    )
}

impl RequestStats {
    pub(crate) fn new(
        objectives: &ObjectiveSettings,
        kinds: &[(RequestKind, &'static str)],
    ) -> Self {
        let mut bounds_ms = BOUNDS_MS.to_vec();
        bounds_ms.push(objectives.latency_ms);
        bounds_ms.sort_unstable();
        bounds_ms.dedup();
        let counters = |&(kind, name): &_| KindCounters {
            kind,
            name,
            failed: AtomicU64::new(0),
            latency_buckets: bounds_ms.iter().map(|_| AtomicU64::new(0)).collect(),
        };
        Self {
            kinds: kinds.iter().map(counters).collect(),
            bounds_ms,
            rejected: AtomicU64::new(0),
        }
    }

    /// Counts a finished request by its error code, if any.
    pub(crate) fn count(&self, kind: RequestKind, code: Option<ErrorCode>, took: Duration) {
        let Some(counters) = self.kinds.get(kind.number()) else {
            return;
        };
        let sum = if code.is_some_and(ErrorCode::is_server_error) {
            Some(&counters.failed)
        } else {
            if code.is_some() && has_objective(kind) {
                self.rejected.fetch_add(1, Ordering::Relaxed);
            }
            let is_slower = |bound: &u32| Duration::from_millis((*bound).into()) < took;
            let bucket = self.bounds_ms.partition_point(is_slower);
            counters
                .latency_buckets
                .get(bucket)
                .or(counters.latency_buckets.last())
        };
        if let Some(sum) = sum {
            sum.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// The totals of all kinds together.
    pub(crate) fn totals(&self) -> Activity {
        let mut totals = Activity {
            rejected: self.rejected.load(Ordering::Relaxed),
            latency_buckets: self.bounds_ms.iter().map(|bound| (*bound, 0)).collect(),
            ..Activity::default()
        };
        for counters in self
            .kinds
            .iter()
            .filter(|counters| has_objective(counters.kind))
        {
            totals.failed += counters.failed.load(Ordering::Relaxed);
            for ((_, total), sum) in totals
                .latency_buckets
                .iter_mut()
                .zip(&counters.latency_buckets)
            {
                *total += sum.load(Ordering::Relaxed);
            }
        }
        totals
    }

    /// The number of client requests so far, with any outcome.
    pub(crate) fn finished(&self) -> u64 {
        let totals = self.totals();
        totals.failed
            + totals
                .latency_buckets
                .iter()
                .map(|(_, sum)| sum)
                .sum::<u64>()
    }

    /// The totals so far, always for the same kinds in the same order.
    pub(crate) fn read(&self) -> Vec<ServedRequests> {
        let kinds = self
            .kinds
            .iter()
            .filter(|counters| has_objective(counters.kind));
        let read = |counters: &KindCounters| {
            let buckets = counters.latency_buckets.iter();
            let buckets = buckets.map(|sum| sum.load(Ordering::Relaxed));
            ServedRequests {
                kind: counters.name,
                failed: counters.failed.load(Ordering::Relaxed),
                latency_buckets: self.bounds_ms.iter().copied().zip(buckets).collect(),
            }
        };
        kinds.map(read).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_counted_by_outcome() {
        let kinds = RequestKind::all(["place_bid", "hold_seats"].into_iter());
        let served = RequestStats::new(&ObjectiveSettings::default(), &kinds);
        let kind = RequestKind::Call(1);
        let answers = [
            (None, 0),
            (None, 1_000),
            (Some(ErrorCode::Refused), 1_001),
            (None, 250_000),
            (None, 250_001),
            (Some(ErrorCode::RateLimited), 90_000_000),
            (Some(ErrorCode::Overloaded), 1_000),
            (Some(ErrorCode::Unavailable), 10_000_000),
            (Some(ErrorCode::Internal), 1_000),
        ];
        for (code, micros) in answers {
            served.count(kind, code, Duration::from_micros(micros));
        }
        served.count(RequestKind::Ping, None, Duration::ZERO);
        assert_eq!(served.finished(), 9);
        let totals = served.totals();
        assert_eq!((totals.failed, totals.rejected), (3, 2));
        let mut read = served.read();
        read.retain(|kind| kind.failed > 0 || kind.latency_buckets.iter().any(|(_, sum)| *sum > 0));
        let [of_kind] = &read[..] else {
            panic!("one kind: {read:?}");
        };
        assert_eq!((of_kind.kind, of_kind.failed), ("hold_seats", 3));
        let buckets = of_kind.latency_buckets.iter().filter(|(_, sum)| *sum > 0);
        let buckets: Vec<(u32, u64)> = buckets.copied().collect();
        assert_eq!(buckets, [(1, 2), (2, 1), (250, 1), (300, 1), (60_000, 1)]);
    }
}
