//! `grid load database-away`: a database outage during an on-sale. Measures the outage's cost, and how fast the pump catches up.
//!
//! ```text
//!   buyers at a fixed rate ─ warm-up ─┬─ database outage ──────────────┬ the on-sale ends
//!                                     └ memory, rejections, p99        └ the database is back ─► caught up
//!                                                                          ─► the machine's raw write rate
//! ```
//!
//! The outage looks like a stopped server: its socket is gone and its sessions have ended. The server keeps running, so that its
//! startup is not measured. The pump's rate is compared with the rate at which the same PostgreSQL accepts plain rows, measured
//! right afterwards (see the pump's `bare_rate.rs`).
//!
//! Memory grows during the first ten minutes of any on-sale, as idempotency records accumulate. A warm-up of that length isolates
//! the cost of the outage.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use serde::Serialize;

use super::faults::must_be_private;
use super::watch::{await_caught_up, await_running};
use crate::api::Api;
use crate::cluster::scenario::{Goal, ScenarioResult, ScriptEnv};
use crate::database_query::{DatabaseQuery, LogIndexes};
use crate::failure::Failure;
use crate::harness::database::Database;
use crate::harness::pace::StopSignal;
use crate::harness::recorder::{Recorder, Window};
use crate::harness::report::median;
use crate::harness::usage::Usage;
use crate::output::{table, with_commas};
use crate::rolling::{millis, process_id};
use crate::view::{ClusterView, NodeId};

/// The target catch-up rate, in change events per second.
const RATE_GOAL_PER_S: f64 = 60_000.0;
/// The interval between memory samples.
const MEMORY_PERIOD: Duration = Duration::from_secs(1);
/// Memory before and at the end of the outage is the median of this many samples.
const MEMORY_SAMPLES: usize = 60;
/// The interval for polling the database's checkpoints.
const CHECKPOINT_PERIOD: Duration = Duration::from_millis(50);
/// How long the pump may take to start.
const RUN_WAIT: Duration = Duration::from_secs(600);
/// How long catching up may take.
const CATCH_UP_WAIT: Duration = Duration::from_secs(1_800);
/// The numbers of connections with which the raw write rate is measured.
const BARE_CONNECTIONS: [u32; 2] = [1, 2];

#[derive(Clone, Copy, Debug)]
pub(crate) struct OutagePlan {
    /// The duration of ticket sales before the outage.
    pub(crate) warm_up: Duration,
    /// The duration of the outage.
    pub(crate) away: Duration,
    /// The duration of each raw write rate measurement.
    pub(crate) bare: Duration,
}

impl OutagePlan {
    /// The duration of the on-sale.
    pub(crate) fn estimated_duration(&self) -> Duration {
        self.warm_up + self.away
    }
}

/// A node's memory, in MiB.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Memory {
    /// The median of the last samples before the outage.
    before_mib: u64,
    /// The median of the last samples during the outage.
    end_mib: u64,
    most_mib: u64,
}

/// Samples the nodes' memory.
struct MemoryMeter<'a> {
    env: ScriptEnv<'a>,
    /// The latest samples of each node.
    latest: BTreeMap<NodeId, VecDeque<u64>>,
    peaks: BTreeMap<NodeId, u64>,
}

impl<'a> MemoryMeter<'a> {
    fn new(env: ScriptEnv<'a>) -> anyhow::Result<Self> {
        let grid = env.data_dir.read()?;
        let nodes = grid.iter().flat_map(|grid| &grid.nodes);
        Ok(Self {
            env,
            latest: nodes.map(|node| (node.id, VecDeque::new())).collect(),
            peaks: BTreeMap::new(),
        })
    }

    fn sample(&mut self) {
        for (node, latest) in &mut self.latest {
            let usage = process_id(self.env.data_dir, *node).and_then(Usage::read);
            let Some(mib) = usage.map(|usage| usage.resident_kib >> 10) else {
                continue;
            };
            latest.push_back(mib);
            if latest.len() > MEMORY_SAMPLES {
                latest.pop_front();
            }
            let peaks = self.peaks.entry(*node).or_default();
            *peaks = mib.max(*peaks);
        }
    }

    /// Takes samples for the given time.
    async fn sample_for(&mut self, time: Duration) {
        let until = Instant::now() + time;
        while Instant::now() < until {
            self.sample();
            let left = until.saturating_duration_since(Instant::now());
            tokio::time::sleep(MEMORY_PERIOD.min(left)).await;
        }
    }

    fn medians(&self) -> BTreeMap<NodeId, u64> {
        let of = |latest: &VecDeque<u64>| median(latest.iter().map(|mib| *mib as f64)) as u64;
        let nodes = self.latest.iter();
        nodes.map(|(node, latest)| (*node, of(latest))).collect()
    }
}

/// The result of one round.
#[derive(Debug, Serialize)]
pub(crate) struct OutageReport {
    /// The clients' measurements during the outage.
    window: Window,
    /// Requests that got a retryable error, or failed.
    refused: u64,
    memory: BTreeMap<NodeId, Memory>,
    /// The size of the log that each node had retained for the pump at the end of the outage.
    backlog_mib: BTreeMap<NodeId, u64>,
    /// The number of change events written after the outage.
    changes: i64,
    /// The time from the database's return until all of them were written.
    caught_up_in_ms: u64,
    /// The part of that time before the first commit, which is the pump's retry backoff.
    first_commit_after_ms: u64,
    /// The catch-up rate, measured from the first commit.
    pub(crate) changes_per_s: f64,
    /// The raw write rates of the same PostgreSQL.
    bare: Vec<RawWriteRate>,
    /// The pump's rate as a fraction of the highest raw write rate.
    part_of_bare: f64,
    goal_per_s: f64,
    met: bool,
    goal: Goal,
}

#[derive(Debug, Serialize)]
struct RawWriteRate {
    connections: u32,
    changes_per_s: f64,
}

/// Causes the outage, ends it, and measures the catch-up.
pub(crate) async fn script(
    env: ScriptEnv<'_>,
    plan: OutagePlan,
    database: &mut Database,
    stop: &StopSignal,
    recorder: &Recorder,
) -> anyhow::Result<OutageReport> {
    must_be_private(database).await?;
    // A new database has no tables until the first pump has connected.
    await_running(env.api, RUN_WAIT).await?;
    let mut meter = MemoryMeter::new(env)?;
    let bar = env
        .output
        .bar(plan.estimated_duration().as_secs(), "seconds");
    meter.sample_for(plan.warm_up).await;
    bar.set_position(plan.warm_up.as_secs());
    // Use medians, so that memory freed between two samples does not count as growth.
    let before = meter.medians();
    meter.peaks.clear();
    recorder.take_window()?;
    let before_outage: LogIndexes = database.query(&DatabaseQuery::HideServer).await?;
    meter.sample_for(plan.away).await;
    let window = recorder.take_window()?;
    stop.end();
    bar.finish_and_clear();
    let (end, peaks) = (meter.medians(), meter.peaks.clone());
    let backlog_mib = backlog(env.api).await?;
    // Wait for the last responses, so that the catch-up target is final.
    tokio::time::sleep(env.calm).await;
    let wanted: LogIndexes = applied(env.api).await?;

    database.query::<()>(&DatabaseQuery::ShowServer).await?;
    let caught_up = catch_up(env, database, &before_outage, &wanted).await?;
    await_caught_up(env.api, CATCH_UP_WAIT).await?;
    let mut bare = Vec::new();
    for connections in BARE_CONNECTIONS {
        let rate = DatabaseQuery::BareRate {
            connections,
            duration: plan.bare,
        };
        bare.push(RawWriteRate {
            connections,
            changes_per_s: database.query(&rate).await?,
        });
    }
    let best_raw_rate = bare.iter().map(|rate| rate.changes_per_s);
    let best_raw_rate = best_raw_rate.fold(1.0, f64::max);
    let memory = before.iter().map(|(node, before_mib)| {
        let at = |of: &BTreeMap<NodeId, u64>| of.get(node).copied().unwrap_or(0);
        let memory = Memory {
            before_mib: *before_mib,
            end_mib: at(&end),
            most_mib: at(&peaks),
        };
        (*node, memory)
    });
    let refused = window.errors + window.failed;
    Ok(OutageReport {
        refused,
        memory: memory.collect(),
        backlog_mib,
        changes: caught_up.changes,
        caught_up_in_ms: millis(caught_up.took),
        first_commit_after_ms: millis(caught_up.first_after),
        changes_per_s: caught_up.changes_per_s,
        part_of_bare: caught_up.changes_per_s / best_raw_rate,
        bare,
        goal_per_s: RATE_GOAL_PER_S,
        met: caught_up.changes_per_s >= RATE_GOAL_PER_S,
        goal: Goal::new("requests refused while it was away", 0.0, refused as f64),
        window,
    })
}

async fn applied(api: &Api) -> anyhow::Result<LogIndexes> {
    let applied = ClusterView::fetch(api).await?.applied();
    let checkpoint = |(partition, index): (u32, u64)| {
        anyhow::Ok((i32::try_from(partition)?, i64::try_from(index)?))
    };
    applied.into_iter().map(checkpoint).collect()
}

async fn backlog(api: &Api) -> anyhow::Result<BTreeMap<NodeId, u64>> {
    let cluster = ClusterView::fetch(api).await?;
    let nodes = cluster.statuses();
    Ok(nodes
        .map(|status| (status.node_id, status.backlog.bytes >> 20))
        .collect())
}

struct CaughtUp {
    took: Duration,
    first_after: Duration,
    changes: i64,
    changes_per_s: f64,
}

/// Waits until the database has everything up to `wanted`.
async fn catch_up(
    env: ScriptEnv<'_>,
    database: &mut Database,
    before_outage: &LogIndexes,
    wanted: &LogIndexes,
) -> anyhow::Result<CaughtUp> {
    let restored_at = Instant::now();
    let missing = |checkpoints: &LogIndexes| -> i64 {
        let each = wanted.iter().map(|(partition, wanted)| {
            let checkpoint = checkpoints.get(partition).copied().unwrap_or(0);
            (wanted - checkpoint).max(0)
        });
        each.sum()
    };
    let entries = missing(before_outage);
    let bar = env
        .output
        .bar(u64::try_from(entries)?, "log entries into SQL");
    let mut first_after = None;
    // The checkpoints over time. They also advance over entries without change events, but only lazily.
    let mut history: Vec<(Duration, LogIndexes)> = Vec::new();
    loop {
        let checkpoints: LogIndexes = database.query(&DatabaseQuery::Checkpoints).await?;
        let left = missing(&checkpoints);
        if history
            .last()
            .is_none_or(|(_, known)| *known != checkpoints)
        {
            history.push((restored_at.elapsed(), checkpoints));
        }
        bar.set_position(u64::try_from(entries - left).unwrap_or(0));
        if left < entries && first_after.is_none() {
            // The first commit happened since the previous poll.
            first_after = Some(restored_at.elapsed().saturating_sub(CHECKPOINT_PERIOD));
        }
        if left == 0 {
            break;
        }
        if restored_at.elapsed() > CATCH_UP_WAIT {
            let text =
                format!("the database is still {left} log entries behind; see `grid pump status`");
            return Err(Failure::Database(text).into());
        }
        tokio::time::sleep(CHECKPOINT_PERIOD).await;
    }
    bar.finish_and_clear();
    let last: LogIndexes = database.query(&DatabaseQuery::LastChanges).await?;
    let has_all = |(_, checkpoints): &&(Duration, LogIndexes)| {
        let mut last = last.iter();
        last.all(|(partition, index)| {
            checkpoints
                .get(partition)
                .is_some_and(|checkpoint| checkpoint >= index)
        })
    };
    let took = history.iter().find(has_all).map(|(at, _)| *at);
    let took = took.unwrap_or_else(|| restored_at.elapsed());
    let first_after = first_after.unwrap_or(took);
    let after = DatabaseQuery::ChangesAfter(before_outage.clone());
    let changes: i64 = database.query(&after).await?;
    let seconds = took.saturating_sub(first_after).as_secs_f64();
    Ok(CaughtUp {
        took,
        first_after,
        changes,
        changes_per_s: changes as f64 / seconds.max(1e-3),
    })
}

impl ScenarioResult for OutageReport {
    fn text(&self) -> String {
        let mut rows = table([
            "node",
            "memory before, MiB",
            "at the end, MiB",
            "most, MiB",
            "log kept, MiB",
        ]);
        for (node, memory) in &self.memory {
            rows.add_row([
                node.to_string(),
                memory.before_mib.to_string(),
                memory.end_mib.to_string(),
                memory.most_mib.to_string(),
                self.backlog_mib.get(node).copied().unwrap_or(0).to_string(),
            ]);
        }
        let window = &self.window;
        let bare = self.bare.iter().map(|rate| {
            format!(
                "{} changes/s over {} connection(s)",
                with_commas(rate.changes_per_s as u64),
                rate.connections
            )
        });
        let bare: Vec<String> = bare.collect();
        format!(
            "the database was away for {:.0} s: {} done/s, p99 {:.1} ms, errors {}, failed {}\n{rows}\n\n\
             caught up with {} changes in {:.1} s, the first after {:.1} s: {} changes/s ({} wanted: {})\n\
             bare rows, measured right after it: {}; the pump's part of it: {:.2}\n",
            window.seconds,
            with_commas((window.succeeded as f64 / window.seconds.max(1e-3)) as u64),
            window.latency.p99_ms,
            window.errors,
            window.failed,
            with_commas(u64::try_from(self.changes).unwrap_or(0)),
            self.caught_up_in_ms as f64 / 1e3,
            self.first_commit_after_ms as f64 / 1e3,
            with_commas(self.changes_per_s as u64),
            with_commas(self.goal_per_s as u64),
            if self.met { "reached" } else { "MISSED" },
            bare.join(", "),
            self.part_of_bare,
        )
    }
}
