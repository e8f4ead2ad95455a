//! Request statistics of standalone gateways. They have no database access, so they send their hourly totals to a node, whose pump
//! writes them.
//!
//! A gateway that gets no acknowledgement retries a minute later with the updated totals, so an outage of nodes or the database
//! loses nothing. The node validates the data: a public-facing process is the least trusted, and no input may break the report.

use std::sync::Arc;
use std::time::Duration;

use async_recursion::async_recursion;
use grid::{Deposit, RoutingClient};
use grid_config::ObjectiveSettings;
use processing_unit::Platform;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;

use super::hours::{HOUR_MS, HOURS_MAX, RequestStats};
use super::{DatabaseRoute, Gateway, Uploader, record_request_stats, write_rows};
use crate::pump::connections::WRITE_WAIT;
use crate::pump::shared::{PumpContext, wall_clock_ms};
use crate::pump::tasks::ApplicationTasks;

/// The timeout for one node to write one hour's statistics.
const DEPOSIT_WAIT: Duration = Duration::from_secs(10);
/// The most request kinds per hour, and the most latency buckets per kind.
const ENTRIES_MAX: usize = 64;
/// The longest name of a kind, in bytes.
const KIND_BYTES_MAX: usize = 32;
/// The largest count in one entry, so that sums over many days do not overflow in the database.
const REQUESTS_MAX: u64 = 1 << 40;
/// This bit is set in the IDs of standalone gateways, so that they cannot overwrite a node's totals.
const STANDALONE_BIT: u64 = 1 << 63;

/// A gateway's statistics for one hour.
#[derive(Debug, Serialize, Deserialize)]
struct HourReport {
    started_ms: u64,
    objectives: ObjectiveSettings,
    begins_ms: u64,
    kinds: Vec<RequestStats>,
}

impl HourReport {
    fn is_plausible(&self, now_ms: u64) -> bool {
        let latest_ms = now_ms.saturating_add(HOUR_MS);
        let earliest_ms = now_ms.saturating_sub((HOURS_MAX as u64 + 1) * HOUR_MS);
        let latencies_ms = 1..=ObjectiveSettings::LATENCY_MS_MAX;
        self.started_ms <= latest_ms
            && (earliest_ms..=latest_ms).contains(&self.begins_ms)
            && self.begins_ms.is_multiple_of(HOUR_MS)
            && latencies_ms.contains(&self.objectives.latency_ms)
            && self.kinds.len() <= ENTRIES_MAX
            && self.kinds.iter().all(|stats| {
                let mut name = stats.kind.bytes();
                let mut buckets = stats.answered.iter();
                stats.kind.len() <= KIND_BYTES_MAX
                    && name.all(|byte| byte.is_ascii_lowercase() || byte == b'_')
                    && stats.failed <= REQUESTS_MAX
                    && stats.answered.len() <= ENTRIES_MAX
                    && stats.answered.is_sorted_by(|one, next| one.0 < next.0)
                    && buckets.all(|(upto_ms, sum)| {
                        latencies_ms.contains(upto_ms) && *sum <= REQUESTS_MAX
                    })
                    && stats.requests() > 0
            })
    }
}

/// Sends this gateway's rows to the nodes, one hour at a time. Returns whether all were written.
pub(crate) async fn deposit(
    client: &RoutingClient<Platform>,
    started_ms: u64,
    objectives: &ObjectiveSettings,
    rows: &[(u64, RequestStats)],
) -> bool {
    for rows in rows.chunk_by(|one, next| one.0 == next.0) {
        let Some((begins_ms, _)) = rows.first() else {
            continue;
        };
        let hour = HourReport {
            started_ms,
            objectives: objectives.clone(),
            begins_ms: *begins_ms,
            kinds: rows.iter().map(|(_, stats)| stats.clone()).collect(),
        };
        let Ok(payload) = serde_json::to_vec(&hour) else {
            return false;
        };
        if !client.deposit(&payload, DEPOSIT_WAIT).await {
            tracing::debug!("no node writes service levels now; they are handed over later");
            return false;
        }
    }
    true
}

/// Writes the statistics and other uploads that gateways send to this node, one at a time, until the pump stops.
pub(in crate::pump) async fn store_deposits(
    shared: Arc<PumpContext>,
    tasks: Option<Arc<dyn ApplicationTasks>>,
    mut deposits: mpsc::Receiver<Deposit>,
) {
    let task = async {
        while let Some(deposit) = deposits.recv().await {
            let unclaimed = match &tasks {
                Some(tasks) => tasks.store_deposit(deposit).await,
                None => Some(deposit),
            };
            let Some(deposit) = unclaimed else { continue };
            let hour = serde_json::from_slice::<HourReport>(&deposit.payload).ok();
            let Some(hour) = hour.filter(|hour| hour.is_plausible(wall_clock_ms())) else {
                let gateway = deposit.gateway;
                tracing::warn!(gateway, "a gateway's request statistics are invalid");
                continue;
            };
            let gateway = Gateway {
                node: deposit.gateway | STANDALONE_BIT,
                started_ms: hour.started_ms,
            };
            let kinds = hour.kinds.into_iter();
            let rows: Vec<_> = kinds.map(|stats| (hour.begins_ms, stats)).collect();
            let writing = write_rows(&shared, gateway, &hour.objectives, &rows);
            match tokio::time::timeout(WRITE_WAIT, writing).await {
                Ok(Ok(())) => deposit.kept(),
                Ok(Err(error)) => {
                    tracing::debug!(%error, "cannot write a gateway's request statistics yet")
                }
                Err(_) => tracing::debug!("the database took too long for service levels"),
            }
        }
    };
    shared.until_stopped(task).await;
}

/// Reports a standalone gateway's request statistics to the database through the nodes.
#[derive(Debug)]
pub struct StatsReporter {
    stop: watch::Sender<bool>,
    tasks: Vec<JoinHandle<()>>,
}

impl StatsReporter {
    /// Starts reporting for a gateway that has just started. `read` is as in
    /// [`Pump::record_request_stats`](crate::pump::Pump::record_request_stats). Must be called inside a tokio runtime.
    #[must_use]
    pub fn start(
        client: RoutingClient<Platform>,
        objectives: ObjectiveSettings,
        read: impl Fn() -> Vec<RequestStats> + Send + Sync + 'static,
    ) -> Self {
        let (stop, stopped) = watch::channel(false);
        let task = record_request_stats(DatabaseRoute::Nodes(client), stopped, objectives, read);
        let tasks = vec![tokio::spawn(task)];
        Self { stop, tasks }
    }

    /// Also runs an application's uploader.
    pub fn spawn_uploader(&mut self, client: RoutingClient<Platform>, uploader: Uploader) {
        let task = uploader(DatabaseRoute::Nodes(client), self.stop.subscribe());
        self.tasks.push(tokio::spawn(task));
    }

    /// Sends the remaining data, for at most two seconds. Call this after the gateway has stopped, while the connection to the
    /// nodes is still open.
    #[async_recursion]
    pub async fn shutdown(self) {
        self.stop.send_replace(true);
        for task in self.tasks {
            if let Err(error) = task.await {
                tracing::error!(%error, "the gateway could not upload its last records before it stopped");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_760_000_400_000;

    fn hour() -> HourReport {
        HourReport {
            started_ms: NOW_MS,
            objectives: ObjectiveSettings::default(),
            begins_ms: NOW_MS,
            kinds: vec![RequestStats {
                kind: "place_bid".to_owned(),
                failed: 1,
                answered: vec![(10, 3), (60_000, 1)],
            }],
        }
    }

    #[test]
    fn implausible_statistics_are_rejected() {
        let written = serde_json::to_vec(&hour()).expect("plain");
        let read: HourReport = serde_json::from_slice(&written).expect("the same");
        assert!(read.is_plausible(NOW_MS));
        assert!(read.is_plausible(NOW_MS + HOURS_MAX as u64 * HOUR_MS));

        type Edit = fn(&mut HourReport);
        let wrong: [(&str, Edit); 13] = [
            ("started later", |hour| hour.started_ms = u64::MAX),
            ("of the future", |hour| hour.begins_ms += 2 * HOUR_MS),
            ("too old", |hour| hour.begins_ms -= 170 * HOUR_MS),
            ("no hour", |hour| hour.begins_ms += 1),
            ("no latency", |hour| hour.objectives.latency_ms = 0),
            ("a name", |hour| hour.kinds[0].kind = "a\0".to_owned()),
            ("a long name", |hour| hour.kinds[0].kind = "a".repeat(33)),
            ("many kinds", |hour| {
                hour.kinds = vec![hour.kinds[0].clone(); ENTRIES_MAX + 1];
            }),
            ("no request", |hour| {
                hour.kinds[0].failed = 0;
                hour.kinds[0].answered.clear();
            }),
            ("failures", |hour| hour.kinds[0].failed = u64::MAX),
            ("answers", |hour| hour.kinds[0].answered[0].1 = u64::MAX),
            ("a step", |hour| hour.kinds[0].answered[1].0 = 60_001),
            ("steps", |hour| hour.kinds[0].answered[1].0 = 10),
        ];
        for (what, spoil) in wrong {
            let mut spoilt = hour();
            spoil(&mut spoilt);
            assert!(!spoilt.is_plausible(NOW_MS), "{what}");
        }
    }
}
