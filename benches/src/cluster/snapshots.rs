//! `grid load snapshot`: repeatedly snapshots the largest partition during an on-sale.
//!
//! ```text
//!   snapshot each partition to learn its size ─► choose the largest
//!   ─► phase without ─► phase with a snapshot ─► phase without ─► …          medians are compared
//! ```
//!
//! A phase with a snapshot lasts until the snapshot is written, and at least as long as a phase without. A baseline phase is
//! discarded if the grid took an automatic snapshot during it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use futures_util::future::try_join_all;
use serde::Serialize;
use serde_json::{Value, json};

use crate::api::Api;
use crate::cluster::scenario::{Goal, ScenarioResult, ScriptEnv};
use crate::harness::recorder::{Recorder, Window};
use crate::harness::report::median;
use crate::output::{table, with_commas};
use crate::rolling::{HEALTHY_WAIT, await_healthy, millis};
use crate::view::{ClusterView, NodeId, NodeView};

/// A snapshot may raise the p99 by this much, in ms.
const P99_RISE_GOAL_MS: f64 = 20.0;

#[derive(Clone, Copy, Debug)]
pub(crate) struct SnapshotPlan {
    pub(crate) rounds: u32,
    /// The length of a phase.
    pub(crate) span: Duration,
    /// The duration of ticket sales before the first round.
    pub(crate) warm_up: Duration,
    /// The partition to snapshot; by default the largest.
    pub(crate) partition: Option<u32>,
    /// Whether all replicas take a snapshot at once, instead of only the leader.
    pub(crate) all_replicas: bool,
}

impl SnapshotPlan {
    /// The estimated duration of the run, used to pace the on-sale.
    pub(crate) fn estimated_duration(&self) -> Duration {
        self.warm_up + self.span * 2 * self.rounds
    }
}

/// A phase without a snapshot and one with it.
#[derive(Debug, Serialize)]
struct Round {
    without: Window,
    with: Window,
    /// Whether the grid took an automatic snapshot during the baseline phase.
    disturbed: bool,
    /// The time until the last replica had written its snapshot.
    snapshot_ms: u64,
    /// Terms that began meanwhile, over all partitions.
    elections: u64,
    /// The number of partitions whose leader changed.
    moved: u64,
}

#[derive(Debug, Serialize)]
pub(crate) struct SnapshotReport {
    partition: u32,
    nodes: Vec<NodeId>,
    bytes: u64,
    /// The number of idempotency records, which make up most of the snapshot.
    remembered_commands: u64,
    rounds: Vec<Round>,
    /// Medians over the rounds.
    p99_without_ms: f64,
    p99_with_ms: f64,
    elections: u64,
    moved: u64,
    goal: Goal,
}

/// A sample of the cluster's state, to detect elections and snapshots between two polls.
#[derive(Debug)]
struct RaftState {
    /// The highest term of each partition, with its leader.
    terms: BTreeMap<u32, (u64, Option<NodeId>)>,
    /// The log index of each replica's newest snapshot.
    newest: BTreeMap<(NodeId, u32), u64>,
}

impl RaftState {
    async fn fetch(api: &Api) -> anyhow::Result<Self> {
        let cluster = ClusterView::fetch(api).await?;
        let mut state = Self {
            terms: BTreeMap::new(),
            newest: BTreeMap::new(),
        };
        for status in cluster.statuses() {
            for replica in &status.replicas {
                let partition = replica.partition;
                let known = state.terms.entry(partition).or_default();
                *known = (*known).max((replica.term, replica.leader));
                if let Some(newest) = replica.snapshots.last() {
                    state
                        .newest
                        .insert((status.node_id, partition), newest.index);
                }
            }
        }
        Ok(state)
    }

    fn elections_since(&self, earlier: &Self) -> u64 {
        let began = self.terms.iter().map(|(partition, (term, _))| {
            let before = earlier.terms.get(partition).map_or(0, |(term, _)| *term);
            term.saturating_sub(before)
        });
        began.sum()
    }

    fn moved_since(&self, earlier: &Self) -> u64 {
        let terms = self.terms.iter();
        let moved = terms.filter(|(partition, (_, leader))| {
            let before = earlier.terms.get(partition).and_then(|(_, leader)| *leader);
            leader.is_some() && before.is_some() && *leader != before
        });
        moved.count() as u64
    }
}

/// The partition that is snapshotted.
#[derive(Debug)]
struct TargetPartition {
    partition: u32,
    /// Its leader, or all its replicas.
    nodes: Vec<NodeId>,
    bytes: u64,
    remembered_commands: u64,
}

/// Triggers a snapshot and waits until it is written.
pub(crate) async fn take_snapshot(api: &Api, partition: u32, node: NodeId) -> anyhow::Result<()> {
    let path = format!("/admin/v1/partitions/{partition}/snapshot");
    let _: Value = api.admin_request(&path, &json!({"node": node})).await?;
    Ok(())
}

/// Chooses the partition, after taking a snapshot of each candidate to learn its size.
async fn target(env: ScriptEnv<'_>, plan: &SnapshotPlan) -> anyhow::Result<TargetPartition> {
    let cluster = ClusterView::fetch(env.api).await?;
    let wanted = |partition: u32| plan.partition.is_none_or(|only| only == partition);
    let leaders: Vec<(u32, NodeId)> = cluster
        .leaders()
        .map(|(node, replica)| (replica.partition, node))
        .filter(|(partition, _)| wanted(*partition))
        .collect();
    let bar = env.output.bar(leaders.len() as u64, "sizes");
    for (partition, node) in &leaders {
        take_snapshot(env.api, *partition, *node).await?;
        bar.inc(1);
    }
    bar.finish_and_clear();
    let cluster = ClusterView::fetch(env.api).await?;
    let sized = cluster.leaders().filter_map(|(node, replica)| {
        let newest = replica.snapshots.last()?;
        wanted(replica.partition).then_some((newest.bytes, node, replica))
    });
    let (bytes, leader, replica) = sized
        .max_by_key(|(bytes, ..)| *bytes)
        .context("no partition has a leader and a snapshot")?;
    let partition = replica.partition;
    let holds = |status: &&NodeView| {
        let mut replicas = status.replicas.iter();
        replicas.any(|replica| replica.partition == partition)
    };
    let holders = cluster
        .statuses()
        .filter(holds)
        .map(|status| status.node_id);
    Ok(TargetPartition {
        partition,
        nodes: if plan.all_replicas {
            holders.collect()
        } else {
            vec![leader]
        },
        bytes,
        remembered_commands: replica.remembered_commands,
    })
}

pub(crate) async fn script(
    env: ScriptEnv<'_>,
    plan: &SnapshotPlan,
    recorder: &Recorder,
) -> anyhow::Result<SnapshotReport> {
    await_healthy(env.api, HEALTHY_WAIT).await?;
    tokio::time::sleep(plan.warm_up).await;
    let target = target(env, plan).await?;
    tokio::time::sleep(env.calm).await;
    let bar = env.output.bar(plan.rounds.into(), "rounds");
    let mut rounds = Vec::new();
    for _ in 0..plan.rounds {
        rounds.push(round(env, plan, &target, recorder).await?);
        bar.inc(1);
    }
    bar.finish_and_clear();
    let calm = rounds.iter().filter(|round| !round.disturbed);
    let p99_without_ms = median(calm.map(|round| round.without.latency.p99_ms));
    let p99_with_ms = median(rounds.iter().map(|round| round.with.latency.p99_ms));
    Ok(SnapshotReport {
        partition: target.partition,
        nodes: target.nodes,
        bytes: target.bytes,
        remembered_commands: target.remembered_commands,
        p99_without_ms,
        p99_with_ms,
        elections: rounds.iter().map(|round| round.elections).sum(),
        moved: rounds.iter().map(|round| round.moved).sum(),
        rounds,
        goal: Goal::new(
            "p99 with a snapshot above p99 without, medians",
            P99_RISE_GOAL_MS,
            (p99_with_ms - p99_without_ms).max(0.0),
        ),
    })
}

async fn round(
    env: ScriptEnv<'_>,
    plan: &SnapshotPlan,
    target: &TargetPartition,
    recorder: &Recorder,
) -> anyhow::Result<Round> {
    let before = RaftState::fetch(env.api).await?;
    recorder.take_window()?;
    tokio::time::sleep(plan.span).await;
    let without = recorder.take_window()?;
    let between = RaftState::fetch(env.api).await?;

    recorder.take_window()?;
    let started = Instant::now();
    let taking = target
        .nodes
        .iter()
        .map(|node| take_snapshot(env.api, target.partition, *node));
    try_join_all(taking).await?;
    let snapshot_ms = millis(started.elapsed());
    tokio::time::sleep(plan.span.saturating_sub(started.elapsed())).await;
    let with = recorder.take_window()?;
    let afterwards = RaftState::fetch(env.api).await?;
    Ok(Round {
        disturbed: before.newest != between.newest,
        without,
        with,
        snapshot_ms,
        elections: afterwards.elections_since(&before),
        moved: afterwards.moved_since(&before),
    })
}

impl ScenarioResult for SnapshotReport {
    fn text(&self) -> String {
        let mut rows = table([
            "round",
            "p99 without, ms",
            "p99 with, ms",
            "max without, ms",
            "max with, ms",
            "done/s without",
            "done/s with",
            "snapshot, ms",
            "elections",
        ]);
        let per_s = |window: &Window| {
            let seconds = window.seconds.max(1e-3);
            with_commas((window.latency.count as f64 / seconds).round() as u64)
        };
        for (number, round) in (1..).zip(&self.rounds) {
            let mark = if round.disturbed {
                " (not counted)"
            } else {
                ""
            };
            rows.add_row([
                format!("{number}"),
                format!("{:.1}{mark}", round.without.latency.p99_ms),
                format!("{:.1}", round.with.latency.p99_ms),
                format!("{:.1}", round.without.latency.max_ms),
                format!("{:.1}", round.with.latency.max_ms),
                per_s(&round.without),
                per_s(&round.with),
                round.snapshot_ms.to_string(),
                round.elections.to_string(),
            ]);
        }
        let nodes: Vec<String> = self.nodes.iter().map(NodeId::to_string).collect();
        format!(
            "snapshots of partition {} on node {}: {} bytes, {} commands remembered\n{rows}\n\n\
             p99 without {:.1} ms, with {:.1} ms\n{}elections: {}, leaderships moved: {} (none wanted)\n",
            self.partition,
            nodes.join(", "),
            with_commas(self.bytes),
            with_commas(self.remembered_commands),
            self.p99_without_ms,
            self.p99_with_ms,
            self.goal.text(),
            self.elections,
            self.moved,
        )
    }
}
