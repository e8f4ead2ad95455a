//! Metric handles, registered once so that counting is only an atomic addition. `docs/reference/metrics.md` lists all metrics.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use grid_config::ObjectiveSettings;
use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

use super::request_kind::RequestKind;
use super::request_stats::RequestStats;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;

/// The function that renders `GET /metrics`. The code that installed the recorder sets it once.
#[derive(Default)]
pub(crate) struct MetricsText(OnceLock<Box<dyn Fn() -> String + Send + Sync>>);

impl std::fmt::Debug for MetricsText {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("MetricsText")
    }
}

impl MetricsText {
    /// Only the first call has an effect.
    pub(crate) fn set(&self, write: impl Fn() -> String + Send + Sync + 'static) {
        if self.0.set(Box::new(write)).is_err() {
            tracing::warn!("the metrics have a source already");
        }
    }

    /// Renders the metrics; `None` until a source is set.
    pub(crate) fn read(&self) -> Option<String> {
        self.0.get().map(|write| write())
    }
}

/// The source that served a resuming subscriber, in the order of [`Metrics::resumes`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResumedFrom {
    /// The gateway's own memory.
    Gateway,
    /// A replay from the grid.
    Grid,
    /// A snapshot, because no replay was possible.
    Snapshot,
}

#[derive(Debug)]
struct KindMetrics {
    ok: Counter,
    /// One counter per error code, indexed by the first field of [`ErrorCode::spec`].
    failed: Vec<Counter>,
    seconds: Histogram,
}

impl KindMetrics {
    fn new(name: &'static str, codes: &[ErrorCode]) -> Self {
        let total = |code| counter!("gateway_requests_total", "type" => name, "code" => code);
        Self {
            ok: total("ok"),
            failed: codes.iter().map(|code| total(code.as_str())).collect(),
            seconds: histogram!("gateway_request_seconds", "type" => name),
        }
    }
}

#[derive(Debug)]
pub struct Metrics {
    pub(crate) connections: Gauge,
    pub(crate) slow_disconnects: Counter,
    pub(crate) deliveries: Counter,
    pub(crate) direct_reads: Counter,
    pub(crate) follower_reads: Counter,
    /// Updates that were merged for slow clients.
    pub(crate) merged: Counter,
    /// Events that are queued for slow clients.
    pub(crate) waiting_events: Gauge,
    resumes: [Counter; 3],
    pub(crate) refused_connections: Counter,
    /// The label and handles of each request kind, indexed by [`RequestKind::number`].
    kinds: Vec<(&'static str, OnceLock<KindMetrics>)>,
    pub(crate) served: Arc<RequestStats>,
    codes: Vec<ErrorCode>,
}

impl Metrics {
    /// Binds the handles to the currently installed recorder. `calls` has each call's name, and whether its series are registered
    /// at startup. The others are registered on first use, to avoid thousands of series that are always 0.
    pub(crate) fn new(
        objectives: &ObjectiveSettings,
        calls: &[(&'static str, bool)],
        app_codes: &[ErrorCode],
    ) -> Self {
        let codes = [&ErrorCode::PLATFORM, app_codes].concat();
        let kinds = RequestKind::all(calls.iter().map(|(name, _)| *name));
        let per_kind =
            |&(_, name): &(RequestKind, &'static str)| match calls.contains(&(name, false)) {
                true => (name, OnceLock::new()),
                false => (name, KindMetrics::new(name, &codes).into()),
            };
        Self {
            connections: gauge!("gateway_connections"),
            slow_disconnects: counter!("gateway_slow_disconnects_total"),
            deliveries: counter!("gateway_deliveries_total"),
            direct_reads: counter!("gateway_direct_reads_total"),
            follower_reads: counter!("gateway_follower_reads_total"),
            merged: counter!("gateway_merged_deliveries_total"),
            waiting_events: gauge!("gateway_waiting_events"),
            resumes: ["gateway", "grid", "snapshot"]
                .map(|from| counter!("gateway_resumes_total", "from" => from)),
            refused_connections: counter!("gateway_refused_connections_total"),
            kinds: kinds.iter().map(per_kind).collect(),
            served: Arc::new(RequestStats::new(objectives, &kinds)),
            codes,
        }
    }

    /// Counts a subscriber that resumed with a cursor.
    pub fn resumed(&self, from: ResumedFrom) {
        if let Some(counter) = self.resumes.get(from as usize) {
            counter.increment(1);
        }
    }

    pub(crate) fn finished<T>(
        &self,
        kind: RequestKind,
        result: &Result<T, Failure>,
        took: Duration,
    ) {
        let code = result.as_ref().err().map(|failure| failure.code);
        self.count(kind, code, took);
    }

    /// Counts a finished request by its error code, if any.
    pub fn count(&self, kind: RequestKind, code: Option<ErrorCode>, took: Duration) {
        let Some((name, handles)) = self.kinds.get(kind.number()) else {
            return;
        };
        let handles = handles.get_or_init(|| KindMetrics::new(name, &self.codes));
        match code {
            None => handles.ok.increment(1),
            Some(code) => {
                if let Some(counter) = handles.failed.get(code.spec().0) {
                    counter.increment(1);
                }
            }
        }
        handles.seconds.record(took.as_secs_f64());
        self.served.count(kind, code, took);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_are_in_the_order_of_their_enums() {
        for (index, (kind, _)) in RequestKind::all(["a", "b"].into_iter()).iter().enumerate() {
            assert_eq!(kind.number(), index);
        }
        for (index, code) in ErrorCode::PLATFORM.into_iter().enumerate() {
            assert_eq!(code.spec().0, index);
        }
    }
}
