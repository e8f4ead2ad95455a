//! A run's measurements over time: latency, tickets and the database's lag.

use std::time::Duration;

use futures_util::{Stream, stream};
use serde::Serialize;

use crate::api::Api;
use crate::harness::recorder::Window;
use crate::pump::Lags;
use crate::view::ClusterView;
use crate::writers::Writers;

/// The resolution of the timeline.
pub(super) const WINDOW: Duration = Duration::from_millis(250);
/// Each sample makes every node report on every partition. A busy pump writes once a second, and this pause meets every phase of
/// that cycle.
const SAMPLE_PAUSE: Duration = Duration::from_millis(618);
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(5);
/// A run is hopeless after this many consecutive windows beyond one of the next two limits.
const HOPELESS_WINDOWS: usize = 12;
const HOPELESS_MEDIAN_MS: f64 = 2_000.0;
const HOPELESS_LAG_MS: u64 = 10_000;

#[derive(Debug, Serialize)]
pub(super) struct SalesWindow {
    #[serde(flatten)]
    requests: Window,
    /// The latest sample.
    sql_lag_ms: Option<u64>,
    /// All tickets so far, with which the grid's state grows.
    tickets: usize,
}

#[derive(Debug, Serialize)]
pub(super) struct SqlLag {
    #[serde(flatten)]
    pub(super) lags: Lags,
    /// Samples without an answer, or in which a partition had no healthy writer.
    pub(super) missed: usize,
}

#[derive(Debug, Default)]
pub(super) struct Timeline {
    pub(super) windows: Vec<SalesWindow>,
    samples: Vec<Writers>,
    missed: usize,
}

/// Yields `None` for a missed sample.
pub(super) fn lag_samples(api: &Api) -> impl Stream<Item = Option<Writers>> {
    stream::unfold(Duration::ZERO, move |pause| async move {
        tokio::time::sleep(pause).await;
        // `Writers::fetch` would parse the status in an unoptimised crate.
        let status = api.get::<ClusterView>("/admin/v1/status");
        let writers = match tokio::time::timeout(SAMPLE_TIMEOUT, status).await {
            Ok(Ok(cluster)) => Some(Writers::of(&cluster)),
            _ => None,
        };
        Some((writers, SAMPLE_PAUSE))
    })
}

impl Timeline {
    pub(super) fn add_window(&mut self, requests: Window, tickets: usize) {
        self.windows.push(SalesWindow {
            requests,
            sql_lag_ms: self.samples.last().map(|writers| writers.behind_ms),
            tickets,
        });
    }

    pub(super) fn add_sample(&mut self, sample: Option<Writers>) {
        self.missed += usize::from(sample.is_none_or(|writers| !writers.all_healthy));
        self.samples.extend(sample);
    }

    pub(super) fn is_hopeless(&self) -> bool {
        let beyond = self.windows.iter().rev().take_while(|window| {
            let latency = &window.requests.latency;
            latency.count == 0
                || latency.p50_ms > HOPELESS_MEDIAN_MS
                || window.sql_lag_ms > Some(HOPELESS_LAG_MS)
        });
        beyond.count() >= HOPELESS_WINDOWS
    }

    pub(super) fn sql_lag(&self) -> SqlLag {
        SqlLag {
            lags: Lags::of(&self.samples),
            missed: self.missed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lasting_lag_is_hopeless() {
        let mut timeline = Timeline::default();
        let mut fast = Window::default();
        fast.latency.count = 1;
        for (behind_ms, windows, is_hopeless) in [
            (60_000, HOPELESS_WINDOWS - 1, false),
            (100, 1, false),
            (60_000, HOPELESS_WINDOWS - 1, false),
            (60_000, 1, true),
        ] {
            timeline.add_sample(Some(Writers {
                behind_ms,
                ..Writers::default()
            }));
            for _ in 0..windows {
                timeline.add_window(fast, 0);
            }
            assert_eq!(timeline.is_hopeless(), is_hopeless);
        }
    }
}
