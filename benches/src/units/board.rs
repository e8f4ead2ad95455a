//! The parts of `grid load units` that use one large entity, the test unit's leaderboard.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::future::try_join_all;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use uuid::Uuid;

use super::parts::{FEATURES, Figures, deploy, lift_limits, reset_shares, send_all};
use super::phases::{Phases, call_data, successes};
use crate::cluster::snapshots::take_snapshot;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::usage::foreground_times;
use crate::view::ClusterView;

const SMALL_ROWS: u64 = 5_000;
const LARGE_ROWS: u64 = 500_000;
const ROWS_PER_CALL: u64 = 250;
const FILLS_AT_ONCE: usize = 4;
/// More connections to one entity would only lengthen its queue.
const CONNECTIONS_MAX: usize = 64;

/// Deploys the first version, and fills a board. Returns its number of rows.
async fn start(
    phases: &Phases<'_>,
    board: &str,
    handler: &str,
    default_rows: u64,
) -> anyhow::Result<u64> {
    deploy(phases, "features-1").await?;
    lift_limits(phases, FEATURES).await?;
    let rows = phases
        .plan
        .size
        .unwrap_or(default_rows)
        .next_multiple_of(ROWS_PER_CALL);
    fill(phases, board, handler, rows).await?;
    Ok(rows)
}

async fn fill(phases: &Phases<'_>, board: &str, handler: &str, rows: u64) -> anyhow::Result<()> {
    let call = |number: u64| {
        let input = json!({"from": number * ROWS_PER_CALL, "count": ROWS_PER_CALL});
        (format!("{board}/{handler}"), input)
    };
    send_all(phases, 0..rows / ROWS_PER_CALL, FILLS_AT_ONCE, call).await
}

/// Updates rows all over the board, or reads its top 100. Returns a call's processor time in µs, and the longest latency in ms.
async fn measure(
    phases: &Phases<'_>,
    (board, rows): (&str, u64),
    is_update: bool,
) -> anyhow::Result<(f64, f64)> {
    let (mut plan, mut before) = (phases.phase(None), BTreeMap::new());
    plan.connections = plan.connections.min(CONNECTIONS_MAX);
    let (board, seed) = (board.to_owned(), plan.seed);
    let on_start = || before = foreground_times(&phases.pids);
    let recorder = if is_update {
        let data = move |number: u64, replies: u64| {
            let mut random = SeededRng::new(seed ^ (number << 48) ^ (replies << 16));
            let (player, points) = (random.below(rows), random.below(1_000_000));
            let input = format!(r#"{{"player":"p{player:07}","points":{points}}}"#);
            Some(call_data(&board, "set", &input))
        };
        phases
            .unit_calls::<IgnoredAny>(&plan, "unit_command", data, |_, _| true, on_start)
            .await?
    } else {
        let data = move |_: u64, _: u64| Some(call_data(&board, "top", r#"{"limit":100}"#));
        phases
            .unit_calls::<Vec<IgnoredAny>>(
                &plan,
                "unit_query",
                data,
                |_, top| top.len() == 100,
                on_start,
            )
            .await?
    };
    let mut used = Duration::ZERO;
    for (thread, time) in foreground_times(&phases.pids) {
        used += time.saturating_sub(before.get(&thread).copied().unwrap_or_default());
    }
    let figures = recorder.figures()?;
    Ok((
        used.as_secs_f64() * 1e6 / successes(&figures)? as f64,
        figures.latency.max_ms,
    ))
}

/// Runs `work` while every replica of the key's partition writes one snapshot after another.
async fn during_snapshots<T>(
    phases: &Phases<'_>,
    key: Uuid,
    work: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    let partition = phases.layout.partition_of(key).0;
    let (cluster, is_done) = (ClusterView::fetch(&phases.api).await?, &Cell::new(false));
    let holders = cluster
        .statuses()
        .filter(|node| node.replicas.iter().any(|one| one.partition == partition));
    let snapshots = holders.map(|node| node.node_id).map(|node| async move {
        while !is_done.get() {
            // A replica whose log has not grown writes no snapshot.
            let board = phases.entity_beside("features/board/other-", key)?;
            fill(phases, &board, "fill_lines", ROWS_PER_CALL).await?;
            take_snapshot(&phases.api, partition, node).await?;
        }
        anyhow::Ok(())
    });
    let work = async {
        let result = work.await;
        is_done.set(true);
        result
    };
    let (_, result) = tokio::try_join!(try_join_all(snapshots), work)?;
    Ok(result)
}

/// Both boards are in the partition of `key`. A call's cost leaves out the thread that writes a snapshot, and includes the copying
/// that the snapshot causes. Each ratio is to the small board without a snapshot.
pub(super) async fn sizes(
    phases: &Phases<'_>,
    key: Uuid,
    figures: &mut Figures,
) -> anyhow::Result<()> {
    let small = phases.entity_beside("features/board/small-", key)?;
    let large = phases.entity_beside("features/board/large-", key)?;
    let rows = start(phases, &large, "fill", LARGE_ROWS).await?;
    fill(phases, &small, "fill", SMALL_ROWS).await?;
    figures.add("rows of the large board", rows as f64, None);
    // Queries come first, because updates make more of the small board's rows longer.
    for (call, is_update) in [("top 100", false), ("update", true)] {
        for _ in 0..phases.plan.rounds {
            let base = measure(phases, (small.as_str(), SMALL_ROWS), is_update).await?;
            let at_large = || Box::pin(measure(phases, (large.as_str(), rows), is_update));
            let calm = at_large().await?;
            let busy = during_snapshots(phases, key, at_large()).await?;
            for (case, (us, longest_ms)) in [
                ("small", base),
                ("large", calm),
                ("large in a snapshot", busy),
            ] {
                figures.add(&format!("{call}, {case}, µs"), us, None);
                figures.add(&format!("{call}, {case}, longest ms"), longest_ms, None);
                if case != "small" {
                    figures.add(&format!("{call}, {case} / small"), us / base.0, Some(2.0));
                }
            }
        }
    }
    Ok(())
}

/// The rows that wait for a migration. The grid counts them only once it has reached their entity.
fn rows_left(unit: &Value) -> u64 {
    let status = &unit["status"];
    match status["unmigrated_rows"].as_u64().unwrap_or(0) {
        0 if status["unmigrated"] != 0 => u64::MAX,
        rows => rows,
    }
}

/// The migration has the default share. A sale counts only if the migration outlasts it.
pub(super) async fn migration(phases: &Phases<'_>, figures: &mut Figures) -> anyhow::Result<()> {
    // The grid chooses each event's partition.
    let (rounds, mut events) = (
        phases.plan.rounds as usize,
        BTreeMap::<u32, Vec<Uuid>>::new(),
    );
    let events = loop {
        let event_id = phases.copy_event(0).await?;
        let together = events
            .entry(phases.layout.partition_of(event_id).0)
            .or_default();
        together.push(event_id);
        if together.len() == 2 * rounds {
            break together.clone();
        }
    };
    let board = phases.entity_beside("features/board/", events[0])?;
    start(phases, &board, "fill", LARGE_ROWS).await?;
    reset_shares(phases).await?;
    let mut before = Vec::new();
    for event_id in &events[..rounds] {
        let (ms, _) = phases.sale(*event_id, 0).await?;
        figures.add("sale's median before, ms", ms, None);
        before.push(ms);
    }
    deploy(phases, "features-2").await?;
    phases
        .wait_until("the migration", |unit| rows_left(unit) < u64::MAX)
        .await?;
    for (event_id, before) in events[rounds..].iter().zip(before) {
        let (waiting, started) = (phases.status("unmigrated_rows").await?, Instant::now());
        let (ms, _) = phases.sale(*event_id, 0).await?;
        let left = phases.status("unmigrated_rows").await?;
        ensure!(
            left > 0,
            "the migration ended before the sale: raise --size, or lower --duration"
        );
        ensure!(
            left < waiting,
            "no row was migrated during the sale: see `grid unit logs {FEATURES}`"
        );
        figures.add("sale's median during, ms", ms, None);
        figures.add(
            "rows migrated a second",
            (waiting - left) as f64 / started.elapsed().as_secs_f64(),
            None,
        );
        figures.add("during / before", ms / before, Some(2.0));
    }
    Ok(())
}

/// Version 2 stores other numbers, so the sums show any row that is lost, or converted once too often or too seldom.
pub(super) async fn rollback(phases: &Phases<'_>, figures: &mut Figures) -> anyhow::Result<()> {
    let board = "features/board/lines";
    let rows = start(phases, board, "fill_lines", 1_000_000).await?;
    figures.add("rows", rows as f64, None);
    deploy(phases, "features-2").await?;
    let started = Instant::now();
    phases
        .wait_until("the migration", |unit| rows_left(unit) <= rows / 2)
        .await?;
    figures.add("migrating half, s", started.elapsed().as_secs_f64(), None);
    let unconverted = phases.status("unmigrated_rows").await?;
    ensure!(
        unconverted > 0,
        "the migration ended before the rollback: raise --size"
    );
    let started = Instant::now();
    let waiver = json!({"allow": ["api"]});
    phases.change(FEATURES, "rollback", &waiver).await?;
    figures.add(
        "version 1 is active after, s",
        started.elapsed().as_secs_f64(),
        None,
    );
    let converted = phases.status("unmigrated_rows").await?;
    figures.add("rows to convert back", converted as f64, None);
    phases
        .wait_until("the rollback", |unit| rows_left(unit) == 0)
        .await?;
    figures.add(
        "all are back after, s",
        started.elapsed().as_secs_f64(),
        None,
    );
    for from in (0..rows).step_by(ROWS_PER_CALL as usize) {
        let path = format!("/v1/units/{board}/sum_lines?from={from}&count={ROWS_PER_CALL}");
        let found: (u64, u64) = phases.api.get(&path).await?;
        let expected = (ROWS_PER_CALL, (from..from + ROWS_PER_CALL).sum::<u64>());
        ensure!(
            found == expected,
            "{path} returns {found:?}, and not {expected:?}"
        );
    }
    figures.add("rows read back unchanged", rows as f64, None);
    Ok(())
}
