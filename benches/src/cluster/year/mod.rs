//! `grid load year`: simulates busy months, and archives all that has ended after each. Memory must not grow from month to month,
//! and every ticket, order, bid, lot, invoice and support message must remain readable.
//!
//! A month takes a minute here, so the nodes would still have all its idempotency records, which they keep for ten minutes. Before
//! measuring memory, after the baseline month and the last, the run therefore waits and then writes a little to each partition.

mod business;
mod ledger;

use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::Api;
use crate::context::Context;
use crate::harness::usage::Usage;
use crate::output::{table, with_commas};
use crate::payments::top_up;
use crate::programs::GRID;
use crate::rolling::process_id;
use crate::view::{ClusterView, NodeId};
use business::{Business, poll, run_all};
use ledger::ReadBack;

/// The items written per partition after a pause: enough that random placement reaches every partition.
const ITEMS_PER_PARTITION: usize = 16;
/// The allocator returns free memory to the system after ten seconds.
const PURGE_WAIT: Duration = Duration::from_secs(25);
/// The target for the memory after the last month, as a multiple of that after the baseline month.
const GROWTH_GOAL: f64 = 1.1;

#[derive(Debug)]
pub(crate) struct YearPlan {
    pub(crate) months: u32,
    /// The month after which memory is first measured; at most `months`.
    pub(crate) baseline_month: u32,
    /// The totals over all months.
    pub(crate) events: u32,
    pub(crate) auctions: u32,
    pub(crate) sales: u32,
    pub(crate) requests: u32,
    /// The number of parties per event, and how many of them pay for an order.
    pub(crate) parties: u32,
    pub(crate) orders: u32,
    /// The pause before memory is read.
    pub(crate) settle: Duration,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) partitions: u32,
}

#[derive(Debug, Serialize)]
pub(crate) struct YearReport {
    months: Vec<Month>,
    baseline_month: u32,
    /// The largest node's resident memory after the baseline month and after the last, in megabytes.
    settled_mb: [f64; 2],
    /// The second of those divided by the first.
    growth: f64,
    /// Each node's resident memory at the same two times.
    nodes_mb: [Vec<f64>; 2],
    /// Like `settled_mb`, without the pages of the program's file.
    anonymous_mb: [f64; 2],
    /// The snapshots of all partitions together, at the same two times.
    snapshots_mb: [f64; 2],
    #[serde(flatten)]
    read_back: ReadBack,
    /// Whether memory met the growth target. Missing it does not fail the run.
    met: bool,
}

#[derive(Debug, Serialize)]
struct Month {
    events: u64,
    auctions: u64,
    sales: u64,
    requests: u64,
    selling_s: f64,
    archiving_s: f64,
}

/// Runs `grid KIND archive --all` until it has archived `left` entities.
async fn archive(context: &Context, kind: &str, mut left: u64) -> anyhow::Result<()> {
    #[derive(Deserialize)]
    struct Outcome {
        archived: u64,
        staying: Vec<Value>,
    }
    let mut staying = Value::Null;
    let archiving = poll("archiving", async || {
        let mut command = tokio::process::Command::new(GRID.find()?);
        let words = ["--json", kind, "archive", "--all"];
        command.args(context.arguments()).args(words);
        let finished = command.stderr(Stdio::inherit()).output().await?;
        let text = String::from_utf8_lossy(&finished.stdout);
        let mut outcome: Outcome = serde_json::from_str(&text).context(text.to_string())?;
        staying = outcome.staying.pop().unwrap_or_default();
        left = left.saturating_sub(outcome.archived);
        Ok((left == 0).then_some(()))
    });
    let archived = archiving.await;
    archived.with_context(|| format!("`grid {kind} archive` left {left} in memory: {staying}"))
}

/// Each node's usage once the idempotency records have expired.
async fn settled_usage(
    context: &Context,
    api: &Api,
    plan: &YearPlan,
) -> anyhow::Result<Vec<Usage>> {
    if !plan.settle.is_zero() {
        let bar = context.output.bar(plan.settle.as_secs(), "seconds of rest");
        for _ in 0..plan.settle.as_secs() {
            tokio::time::sleep(Duration::from_secs(1)).await;
            bar.inc(1);
        }
        for _ in 0..ITEMS_PER_PARTITION * plan.partitions as usize {
            api.post::<IgnoredAny>("/v1/items", &json!({"name": "Load item"}), None)
                .await?;
        }
        tokio::time::sleep(PURGE_WAIT).await;
        bar.finish_and_clear();
    }
    let usage = |node: &NodeId| Usage::read(process_id(&context.data_dir, *node)?);
    let all: Option<_> = plan.nodes.iter().map(usage).collect();
    all.context("the nodes do not run on this machine")
}

/// The size of the replicated state, in megabytes: a new snapshot of each partition.
async fn snapshots_mb(api: &Api) -> anyhow::Result<f64> {
    for (node, replica) in ClusterView::fetch(api).await?.leaders() {
        let path = format!("/admin/v1/partitions/{}/snapshot", replica.partition);
        api.admin_request::<IgnoredAny>(&path, &json!({"node": node}))
            .await?;
    }
    let cluster = ClusterView::fetch(api).await?;
    let newest = cluster
        .leaders()
        .filter_map(|(_, replica)| replica.snapshots.last());
    Ok(newest.map(|snapshot| snapshot.bytes as f64 / 1e6).sum())
}

async fn run_month(
    context: &Context,
    business: &Business<'_>,
    plan: &YearPlan,
    month: u32,
) -> anyhow::Result<Month> {
    let share = |total: u32| {
        let due_by =
            |month: u32| (u64::from(total) * u64::from(month)).div_ceil(plan.months.into());
        due_by(month) - due_by(month - 1)
    };
    let [events, auctions, sales, requests] =
        [plan.events, plan.auctions, plan.sales, plan.requests].map(share);
    let start = Instant::now();
    for _ in 0..events {
        business.event(plan.parties, plan.orders).await?;
    }
    for _ in 0..sales {
        business.sale().await?;
    }
    run_all((0..auctions).map(|_| business.auction())).await?;
    run_all((0..requests).map(|_| business.request())).await?;
    let selling_s = start.elapsed().as_secs_f64();
    // Closed requests never have to wait, so one run archives all their blocks.
    let blocks = requests.min(1);
    for (kind, count) in [
        ("auction", auctions),
        ("sale", sales),
        ("desk", blocks),
        ("event", events),
    ] {
        if count > 0 {
            archive(context, kind, count).await?;
        }
    }
    let archiving_s = start.elapsed().as_secs_f64() - selling_s;
    Ok(Month {
        events,
        auctions,
        sales,
        requests,
        selling_s,
        archiving_s,
    })
}

pub(crate) async fn run(
    context: &Context,
    api: &Api,
    plan: &YearPlan,
) -> anyhow::Result<YearReport> {
    if plan.orders > 0 {
        top_up(api, 1_00, "decline")
            .await
            .context("orders need the payment sandbox; --orders 0 runs without it")?;
    }
    let business = Business::new(api)?;
    let (mut months, mut usage, mut state_mb) = (Vec::new(), [Vec::new(), Vec::new()], [0.0; 2]);
    let bar = context.output.bar(plan.months.into(), "months");
    for month in 1..=plan.months {
        months.push(run_month(context, &business, plan, month).await?);
        bar.inc(1);
        for (place, measured) in [plan.baseline_month, plan.months].into_iter().enumerate() {
            if month == measured {
                usage[place] = settled_usage(context, api, plan).await?;
                state_mb[place] = snapshots_mb(api).await?;
            }
        }
    }
    bar.finish_and_clear();
    let mb = |kib: fn(&Usage) -> u64| {
        usage.each_ref().map(|nodes| {
            nodes
                .iter()
                .map(|node| kib(node) as f64 * 1_024.0 / 1e6)
                .collect()
        })
    };
    let largest = |nodes: &Vec<f64>| nodes.iter().copied().fold(0.0, f64::max);
    let nodes_mb = mb(|node| node.resident_kib);
    let settled_mb = nodes_mb.each_ref().map(largest);
    let growth = settled_mb[1] / settled_mb[0];
    Ok(YearReport {
        months,
        baseline_month: plan.baseline_month,
        settled_mb,
        growth,
        nodes_mb,
        anonymous_mb: mb(|node| node.anonymous_kib).each_ref().map(largest),
        snapshots_mb: state_mb,
        read_back: business.ledger.read_back(api).await?,
        met: growth <= GROWTH_GOAL,
    })
}

impl YearReport {
    /// Whether everything was read back.
    pub(crate) fn is_complete(&self) -> bool {
        self.read_back.missing.is_empty()
    }

    pub(crate) fn text(&self) -> String {
        let mut rows = table([
            "month",
            "events",
            "auctions",
            "sales",
            "requests",
            "selling",
            "archiving",
        ]);
        for (number, month) in (1..).zip(&self.months) {
            rows.add_row([
                format!("{number}"),
                with_commas(month.events),
                with_commas(month.auctions),
                with_commas(month.sales),
                with_commas(month.requests),
                format!("{:.0} s", month.selling_s),
                format!("{:.0} s", month.archiving_s),
            ]);
        }
        let compared = |[first, last]: [f64; 2]| {
            let (baseline, end) = (self.baseline_month, self.months.len());
            format!(
                "{first:.1} MB after month {baseline}, {last:.1} MB after month {end} ({:.2} times)",
                last / first
            )
        };
        let counts = self.read_back.counts.iter();
        let counts: Vec<_> = counts
            .map(|(kind, count)| format!("{} {kind:?}", with_commas(*count)).to_lowercase())
            .collect();
        format!(
            "{rows}\n\nthe largest node: {}\nwithout the program's file: {}\nall snapshots: {}\nread back: {}; entities that lack any: {}",
            compared(self.settled_mb),
            compared(self.anonymous_mb),
            compared(self.snapshots_mb),
            counts.join(", "),
            self.read_back.missing.len()
        )
    }
}
