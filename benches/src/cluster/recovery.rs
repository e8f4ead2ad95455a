//! `grid load recovery`: restarts a node with many seats and a long log, alternating graceful stops and kills. Measures the time
//! until the node serves requests, and until it has caught up.
//!
//! ```text
//!   create events ─► closed-loop buyers, until the log is long enough
//!   ─► idle ─► SIGTERM ─► SIGKILL ─► SIGTERM ─► …
//! ```
//!
//! *Log entries* are those that the node retains: from the purge index to the end, over all partitions. A start reads all of them.
//! Most are purged if the pump keeps up, so reaching ten million needs an unavailable database. An entry holds about one command
//! with few connections, and about a hundred with many.
//!
//! A start is timed from the creation of the process. The database is a separate process, and the measurement does not wait for it.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, SysconfVar, sysconf};
use serde::Serialize;
use serde_json::{Value, json};

use crate::api::Api;
use crate::cluster::scenario::{Goal, Phase, ScenarioResult, ScriptEnv, phases_text};
use crate::data_dir::NodeEntry;
use crate::failure::Failure;
use crate::harness::pace::StopSignal;
use crate::harness::recorder::Recorder;
use crate::output::{table, with_commas};
use crate::rolling::{RESTART_WAIT, await_healthy, millis, process_id};
use crate::seat_map::SeatMap;
use crate::ticketing::onsale::EventOnSale;
use crate::ticketing::venue::create;
use crate::view::{ClusterView, NodeId, NodeView, Start};

/// The most seats of an event.
const EVENT_SEATS_MAX: u32 = 200_000;
const SECTION_SEATS: u32 = 2_000;
const ROW_SEATS: u32 = 50;
/// The seat limit per buyer and event.
const BUYER_SEATS: u32 = 8;
/// The target time from process creation until every replica has caught up, in ms.
const START_GOAL_MS: f64 = 5_000.0;
/// The interval for polling the log's length.
const FILL_POLL_PAUSE: Duration = Duration::from_secs(1);
/// Filling fails if the log has not grown for this long.
const FILL_STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval, and so the resolution, when timing a start.
const POLL_PAUSE: Duration = Duration::from_millis(10);

#[derive(Clone, Debug)]
pub(crate) struct RecoveryPlan {
    /// The total number of seats to create.
    pub(crate) seats: u32,
    /// The number of events for these seats. More are created if an event would exceed its seat limit.
    pub(crate) events: u32,
    /// The log length to reach, in entries; 0 leaves the log as it is.
    pub(crate) entries: u64,
    /// The node to restart; by default the grid's first.
    pub(crate) node: Option<NodeId>,
    /// The number of restarts with each signal.
    pub(crate) rounds: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum StopMode {
    Stopped,
    Killed,
}

impl StopMode {
    fn signal(self) -> Signal {
        match self {
            Self::Stopped => Signal::SIGTERM,
            Self::Killed => Signal::SIGKILL,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Stopped => "SIGTERM",
            Self::Killed => "SIGKILL",
        }
    }
}

#[derive(Debug, Serialize)]
struct Restart {
    way: StopMode,
    /// From the signal until the new process started: the shutdown, plus the restart delay of `grid up`.
    away_ms: u64,
    /// From process start until the node's gateway was ready.
    ready_ms: u64,
    /// From process start until all its replicas had caught up and every partition had a leader.
    caught_up_ms: u64,
    /// The node's own statistics of its start.
    #[serde(flatten)]
    start: Start,
}

/// The amount of data that the node reads at a start.
#[derive(Debug, Serialize)]
struct StoredData {
    node: NodeId,
    seats: u64,
    /// Entries that its log holds.
    log_entries: u64,
    /// Entries ever written.
    last_indexes: u64,
    log_bytes: u64,
    /// The number of idempotency records.
    remembered_commands: u64,
    snapshot_bytes: u64,
}

#[derive(Debug, Serialize)]
pub(crate) struct RecoveryReport {
    holding: StoredData,
    restarts: Vec<Restart>,
    fill: Vec<Phase>,
    goal: Goal,
}

fn event(number: u32, seats: u32) -> Value {
    let now = jiff::Timestamp::now();
    let rows = |seats: u32| -> Vec<Value> {
        (0..seats.div_ceil(ROW_SEATS))
            .map(|row| json!({"name": (row + 1).to_string(), "seats": ROW_SEATS.min(seats - row * ROW_SEATS)}))
            .collect()
    };
    let sections: Vec<Value> = (0..seats.div_ceil(SECTION_SEATS))
        .map(|section| {
            let seats = SECTION_SEATS.min(seats - section * SECTION_SEATS);
            json!({"name": format!("S{}", section + 1), "price": "50.00", "rows": rows(seats)})
        })
        .collect();
    json!({
        "name": format!("Stadium {number}"),
        "artist": "",
        "venue": "",
        "currency": "EUR",
        "starts_at": (now + jiff::SignedDuration::from_hours(24 * 30)).to_string(),
        "on_sale_at": now.to_string(),
        "max_seats_per_buyer": BUYER_SEATS,
        "hold_seconds": 86_400,
        "sections": sections,
    })
}

pub(crate) async fn create_events(
    env: ScriptEnv<'_>,
    plan: &RecoveryPlan,
) -> anyhow::Result<Vec<EventOnSale>> {
    let events = plan.events.max(plan.seats.div_ceil(EVENT_SEATS_MAX));
    let bar = env.output.bar(events.into(), "events created");
    let mut events_on_sale = Vec::new();
    let mut left = plan.seats;
    for number in 1..=events {
        let seats = left.div_ceil(events - number + 1);
        left -= seats;
        let event_id = create(env.api, &event(number, seats.max(1))).await?;
        events_on_sale.push(EventOnSale {
            event_id,
            limit: BUYER_SEATS,
            map: SeatMap::read(env.api, event_id).await?,
        });
        bar.inc(1);
    }
    bar.finish_and_clear();
    Ok(events_on_sale)
}

async fn status_of(api: &Api, node: NodeId) -> anyhow::Result<NodeView> {
    let cluster = ClusterView::fetch(api).await?;
    let mut reports = cluster.nodes.into_iter();
    let report = reports.find(|report| report.node_id == node);
    report
        .and_then(|report| report.status)
        .with_context(|| format!("node {node} does not answer"))
}

/// Entries that a node's log holds.
fn retained_entries(status: &NodeView) -> u64 {
    let replicas = status.replicas.iter();
    replicas
        .map(|replica| replica.last_log_index.saturating_sub(replica.purged_index))
        .sum()
}

/// Waits until the buyers have made the log long enough.
async fn fill(env: ScriptEnv<'_>, node: NodeId, entries: u64) -> anyhow::Result<()> {
    let bar = env.output.bar(entries, "log entries");
    let (mut longest, mut last_growth) = (0, Instant::now());
    loop {
        let retained_entries = retained_entries(&status_of(env.api, node).await?);
        bar.set_position(retained_entries.min(entries));
        if retained_entries >= entries {
            bar.finish_and_clear();
            return Ok(());
        }
        if retained_entries > longest {
            (longest, last_growth) = (retained_entries, Instant::now());
        }
        if last_growth.elapsed() > FILL_STALL_TIMEOUT {
            let text = format!(
                "the log of node {node} holds {} entries and has stopped growing, because pumped entries \
                 are purged; start the grid with an unreachable --database-url, or ask for fewer \
                 with --entries",
                with_commas(longest)
            );
            return Err(Failure::Usage(text).into());
        }
        tokio::time::sleep(FILL_POLL_PAUSE).await;
    }
}

/// Fills the log, then restarts the node repeatedly.
pub(crate) async fn script(
    env: ScriptEnv<'_>,
    plan: &RecoveryPlan,
    stop: &StopSignal,
    recorder: &Recorder,
) -> anyhow::Result<RecoveryReport> {
    let grid = env.data_dir.read()?;
    let grid = grid.context("the grid's data directory is needed to restart its nodes")?;
    let mut nodes = grid.nodes.iter();
    let entry = match plan.node {
        Some(node) => nodes.find(|entry| entry.id == node),
        None => nodes.next(),
    };
    let entry = entry.context("the node was not started by `grid up`")?;
    fill(env, entry.id, plan.entries).await?;
    stop.end();
    let phases = vec![Phase::close(recorder, "filling the log")?];
    tokio::time::sleep(env.calm).await;

    await_healthy(env.api, RESTART_WAIT).await?;
    let status = status_of(env.api, entry.id).await?;
    let replicas = || status.replicas.iter();
    let holding = StoredData {
        node: entry.id,
        seats: plan.seats.into(),
        log_entries: retained_entries(&status),
        last_indexes: replicas().map(|replica| replica.last_log_index).sum(),
        log_bytes: status.wal.bytes,
        remembered_commands: replicas().map(|replica| replica.remembered_commands).sum(),
        snapshot_bytes: replicas()
            .filter_map(|replica| replica.snapshots.last())
            .map(|snapshot| snapshot.bytes)
            .sum(),
    };
    let bar = env.output.bar(u64::from(plan.rounds) * 2, "restarts");
    let mut restarts = Vec::new();
    for _ in 0..plan.rounds {
        for way in [StopMode::Stopped, StopMode::Killed] {
            restarts.push(restart(env, entry, way).await?);
            bar.inc(1);
            tokio::time::sleep(env.calm).await;
        }
    }
    bar.finish_and_clear();
    let slowest = restarts.iter().map(|restart| restart.caught_up_ms).max();
    Ok(RecoveryReport {
        holding,
        fill: phases,
        goal: Goal::new(
            "slowest start until caught up",
            START_GOAL_MS,
            slowest.unwrap_or(0) as f64,
        ),
        restarts,
    })
}

async fn restart(env: ScriptEnv<'_>, entry: &NodeEntry, way: StopMode) -> anyhow::Result<Restart> {
    await_healthy(env.api, RESTART_WAIT).await?;
    let node = entry.id;
    let old = process_id(env.data_dir, node)
        .with_context(|| format!("node {node} does not run on this machine"))?;
    let signalled = Instant::now();
    kill(Pid::from_raw(old), way.signal()).context("the node cannot be signalled")?;
    let deadline = signalled + RESTART_WAIT;
    let timed_out = || Failure::NodeStopped(format!("node {node} does not come back"));
    let pid = loop {
        match process_id(env.data_dir, node).filter(|pid| *pid != old) {
            Some(pid) => break pid,
            None if Instant::now() > deadline => return Err(timed_out().into()),
            None => tokio::time::sleep(POLL_PAUSE).await,
        }
    };
    let began = process_start_time(pid).context("the new process's start time cannot be read")?;
    let http = http_client::plain();
    let ready = format!("{}/ready", entry.gateway_url());
    while !matches!(http.get(&ready).send().await, Ok(answer) if answer.status().is_success()) {
        if Instant::now() > deadline {
            return Err(timed_out().into());
        }
        tokio::time::sleep(POLL_PAUSE).await;
    }
    let ready_ms = millis(began.elapsed());
    await_healthy(env.api, RESTART_WAIT).await?;
    let caught_up_ms = millis(began.elapsed());
    let status = status_of(env.api, node).await?;
    Ok(Restart {
        way,
        away_ms: millis(began.saturating_duration_since(signalled)),
        ready_ms,
        caught_up_ms,
        start: status.start.unwrap_or_default(),
    })
}

/// The start time of a process, with a resolution of 10 ms.
fn process_start_time(pid: i32) -> Option<Instant> {
    let ticks_per_s = sysconf(SysconfVar::CLK_TCK).ok()??;
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let uptime = std::fs::read_to_string("/proc/uptime").ok()?;
    let age = age(&stat, &uptime, ticks_per_s as f64)?;
    Instant::now().checked_sub(age)
}

/// How old a process is, by `/proc/PID/stat` and `/proc/uptime`.
fn age(stat: &str, uptime: &str, ticks_per_s: f64) -> Option<Duration> {
    // The second field is the program's name in parentheses, and may contain any character.
    let (_, fields) = stat.rsplit_once(')')?;
    let ticks: f64 = fields.split_whitespace().nth(19)?.parse().ok()?;
    let uptime_s: f64 = uptime.split_whitespace().next()?.parse().ok()?;
    Duration::try_from_secs_f64((uptime_s - ticks / ticks_per_s).max(0.0)).ok()
}

impl ScenarioResult for RecoveryReport {
    fn text(&self) -> String {
        let holding = &self.holding;
        let mut rows = table([
            "ended by",
            "away, ms",
            "ready, ms",
            "caught up, ms",
            "of that: log, ms",
            "replicas, ms",
            "entries applied again",
        ]);
        for restart in &self.restarts {
            rows.add_row([
                restart.way.name().to_owned(),
                restart.away_ms.to_string(),
                restart.ready_ms.to_string(),
                restart.caught_up_ms.to_string(),
                restart.start.log_ms.to_string(),
                restart.start.replicas_ms.to_string(),
                with_commas(restart.start.replayed_entries),
            ]);
        }
        format!(
            "{}\nnode {}: {} seats; its log holds {} entries in {} MiB ({} ever written); {} commands \
             remembered, newest snapshots {} MiB\n{rows}\n\nfrom the process's first moment; \"away\" is \
             before it\n{}",
            phases_text(&self.fill),
            holding.node,
            with_commas(holding.seats),
            with_commas(holding.log_entries),
            with_commas(holding.log_bytes >> 20),
            with_commas(holding.last_indexes),
            with_commas(holding.remembered_commands),
            with_commas(holding.snapshot_bytes >> 20),
            self.goal.text()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_has_the_requested_number_of_seats() {
        for seats in [1, 49, 50, 51, 2_000, 2_001, 62_500, 200_000] {
            let event = event(1, seats);
            let sections = event["sections"].as_array().expect("sections");
            let rows = sections
                .iter()
                .flat_map(|section| section["rows"].as_array().expect("rows"));
            let all: u64 = rows
                .map(|row| row["seats"].as_u64().expect("a number"))
                .sum();
            assert_eq!(all, u64::from(seats));
        }
    }

    #[test]
    fn process_age_is_parsed_despite_parentheses_in_the_program_name() {
        let stat = "77 (a ) b) S 1 77 77 0 -1 4194560 1 2 3 4 5 6 7 8 20 0 9 0 12345 1 2 3";
        let age = age(stat, "200.25 399.00", 100.0);
        assert_eq!(age, Some(Duration::from_millis(76_800)));
        assert_eq!(super::age("77", "200.25", 100.0), None);
    }
}
