//! Polls the pump's lag as the nodes report it.

use std::time::{Duration, Instant};

use serde::Serialize;

use crate::api::Api;
use crate::failure::Failure;
use crate::view::{ClusterView, WriterView};
use crate::writers::Writers;

/// The polling interval. Each poll queries every node about every partition.
pub(super) const POLL_PERIOD: Duration = Duration::from_millis(250);
/// The pump has caught up when its oldest unwritten change is no older than this.
const CAUGHT_UP_MS: u64 = 1_000;
/// How long new events may take to reach the database.
const EVENTS_WAIT: Duration = Duration::from_secs(300);
/// The pump must be caught up in this many consecutive polls.
const CAUGHT_UP_POLLS: u32 = 3;

/// Waits until every partition writer is running and has caught up.
pub(super) async fn await_caught_up(api: &Api, timeout: Duration) -> anyhow::Result<()> {
    let is_caught_up = |writers: &Writers| writers.all_healthy && writers.behind_ms <= CAUGHT_UP_MS;
    await_writers(api, timeout, "catch up", CAUGHT_UP_POLLS, is_caught_up).await
}

/// Waits until newly created events are in the database, if the grid writes to one. Real events are there long before their on-sale
/// begins.
pub(crate) async fn await_events_written(api: &Api) -> anyhow::Result<()> {
    let cluster = ClusterView::fetch(api).await?;
    let mut writers = cluster.pumps().flat_map(|pump| &pump.writers).peekable();
    if writers.peek().is_none() || writers.any(WriterView::is_paused) {
        return Ok(());
    }
    await_caught_up(api, EVENTS_WAIT).await
}

/// Waits until every partition has a running writer, regardless of its lag.
pub(super) async fn await_running(api: &Api, timeout: Duration) -> anyhow::Result<()> {
    await_writers(api, timeout, "run", 1, |writers| writers.all_healthy).await
}

/// Waits until `condition` holds in `polls_needed` consecutive polls.
async fn await_writers(
    api: &Api,
    timeout: Duration,
    wanted: &str,
    polls_needed: u32,
    condition: impl Fn(&Writers) -> bool,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + timeout;
    let mut samples = 0;
    loop {
        let writers = Writers::fetch(api).await?;
        samples = if condition(&writers) { samples + 1 } else { 0 };
        if samples >= polls_needed {
            return Ok(());
        }
        if Instant::now() > deadline {
            let text = format!(
                "the pump does not {wanted}: {} entries behind, the oldest change waits {:.1} s; see \
                 `grid pump status`",
                writers.behind_entries,
                writers.behind_ms as f64 / 1_000.0
            );
            return Err(Failure::Database(text).into());
        }
        tokio::time::sleep(POLL_PERIOD).await;
    }
}

/// Percentiles of the pump's lag, in milliseconds.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Lags {
    pub(crate) samples: usize,
    pub(super) p50_ms: u64,
    pub(crate) p99_ms: u64,
    pub(super) max_ms: u64,
    pub(super) entries_max: u64,
}

impl Lags {
    pub(crate) fn of(samples: &[Writers]) -> Self {
        let mut sorted: Vec<u64> = samples.iter().map(|writers| writers.behind_ms).collect();
        sorted.sort_unstable();
        let at = |part: f64| {
            let rank = (part * sorted.len() as f64).ceil() as usize;
            sorted.get(rank.max(1) - 1).copied().unwrap_or(0)
        };
        Self {
            samples: sorted.len(),
            p50_ms: at(0.5),
            p99_ms: at(0.99),
            max_ms: at(1.0),
            entries_max: samples
                .iter()
                .map(|writers| writers.behind_entries)
                .max()
                .unwrap_or(0),
        }
    }

    pub(crate) fn text(&self) -> String {
        format!(
            "{} samples: p50 {} ms, p99 {} ms, max {} ms",
            self.samples, self.p50_ms, self.p99_ms, self.max_ms
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lags_are_ranked() {
        let samples: Vec<Writers> = (1..=200)
            .rev()
            .map(|behind_ms| Writers {
                behind_ms,
                ..Writers::default()
            })
            .collect();
        let lags = Lags::of(&samples);
        assert_eq!((lags.p50_ms, lags.p99_ms, lags.max_ms), (100, 198, 200));
        assert_eq!(Lags::of(&[]).max_ms, 0);
    }
}
