//! A reconnect storm: all watchers are disconnected at once, and resume with their cursors.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use serde_json::json;

use super::{POLL_PAUSE, WatchPlan, WatchedAuction, await_deliveries};
use crate::api::Api;
use crate::harness::machine::Machine;
use crate::output::{Output, with_commas};
use crate::tls;

/// The target time for all watchers to resume.
const RESUME_GOAL_MS: u64 = 10_000;
const RESUMES: &str = "gateway_resumes_total{from=\"";

/// The report of `grid load storm`.
#[derive(Debug, Serialize)]
pub(crate) struct StormReport {
    machine: Machine,
    watchers: usize,
    connected: usize,
    resumed: usize,
    resumed_in_ms: u64,
    resumed_goal_ms: u64,
    /// The number of bids placed before, during and after the storm.
    updates: u64,
    delivered: u64,
    missed: u64,
    doubled: u64,
    snapshots: u64,
    /// Counts of resumed subscriptions by source, from the gateways' metrics.
    served_from: BTreeMap<String, u64>,
    resident_bytes_a_connection: f64,
    /// Whether every watcher resumed and received every event exactly once.
    pub(crate) ok: bool,
}

pub(crate) async fn run(
    output: Output,
    plan: &WatchPlan,
    api: &Api,
) -> anyhow::Result<StormReport> {
    let mut watched = WatchedAuction::open(output, plan, api).await?;
    let before = resumes(&plan.gateways).await?;
    let mut updates = watched.publisher.publish(plan.rate, plan.duration).await?;
    let WatchedAuction {
        workers, publisher, ..
    } = &mut watched;
    // Bidding continues until all watchers have resumed.
    let (resumed, published) = {
        let mut reconnecting = std::pin::pin!(workers.disconnect_all());
        let mut published = 0;
        loop {
            let second = Duration::from_secs(1);
            let (bids, reconnected) = tokio::join!(
                publisher.publish(plan.rate, second),
                tokio::time::timeout(second, &mut reconnecting)
            );
            published += bids?;
            if let Ok(reconnected) = reconnected {
                break (reconnected?, published);
            }
        }
    };
    updates += published;
    updates += publisher.publish(plan.rate, plan.duration).await?;
    let expected = updates * watched.connected as u64;
    let stats = await_deliveries(&mut watched.workers, expected, POLL_PAUSE).await?;
    let after = resumes(&plan.gateways).await?;
    let served = after.into_iter().map(|(from, count)| {
        let earlier = before.get(&from).copied().unwrap_or(0);
        (from, count.saturating_sub(earlier))
    });
    Ok(StormReport {
        machine: Machine::read(),
        watchers: plan.watchers,
        connected: watched.connected,
        resumed: resumed.resumed,
        resumed_in_ms: resumed.took_ms,
        resumed_goal_ms: RESUME_GOAL_MS,
        updates,
        delivered: stats.delivered,
        missed: stats.missed,
        doubled: stats.doubled,
        snapshots: stats.snapshots,
        served_from: served.collect(),
        resident_bytes_a_connection: watched.resident_bytes_a_connection(),
        ok: watched.connected == plan.watchers
            && resumed.resumed == watched.connected
            && stats.delivered == expected
            && stats.missed + stats.doubled + stats.snapshots == 0,
    })
}

/// Counts resumed subscriptions by source, over all gateways.
async fn resumes(gateways: &[String]) -> anyhow::Result<BTreeMap<String, u64>> {
    let http = tls::client_builder(gateways)?.build()?;
    let mut all = BTreeMap::new();
    for gateway in gateways {
        let url = format!("{}/metrics", gateway.trim_end_matches('/'));
        let text = http.get(url).send().await?.text().await?;
        for line in text.lines().filter_map(|line| line.strip_prefix(RESUMES)) {
            if let Some((from, count)) = line.split_once("\"} ") {
                *all.entry(from.to_owned()).or_default() += count.trim().parse::<f64>()? as u64;
            }
        }
    }
    Ok(all)
}

impl StormReport {
    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(&json!(self), || self.text())
    }

    fn text(&self) -> String {
        let served: Vec<String> = self
            .served_from
            .iter()
            .map(|(from, count)| format!("{from} {}", with_commas(*count)))
            .collect();
        format!(
            "{}\n{} watchers were cut off at once; {} are back after {:.1} s (wanted: {} s)\n\
             {} updates, {} delivered, {} missed, {} twice, {} snapshots instead\n\
             served from: {}\n{}\n",
            self.machine.text(),
            with_commas(self.connected as u64),
            with_commas(self.resumed as u64),
            self.resumed_in_ms as f64 / 1e3,
            self.resumed_goal_ms / 1_000,
            with_commas(self.updates),
            with_commas(self.delivered),
            self.missed,
            self.doubled,
            self.snapshots,
            served.join(", "),
            if self.ok {
                "every watcher resumed and got every update once"
            } else {
                "NOT EVERY WATCHER RESUMED AND GOT EVERY UPDATE ONCE"
            }
        )
    }
}
