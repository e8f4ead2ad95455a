//! `grid load units --part`: measurements of units that hold real data, each with the bound that it should keep.

use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use clap::ValueEnum;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use uuid::Uuid;

use super::phases::{Phases, call_data};
use super::{UnitsPlan, board, modules};
use crate::context::Context;
use crate::harness::machine::Machine;
use crate::harness::report::median;
use crate::harness::usage::Usage;
use crate::output::table;

/// The test unit.
pub(super) const FEATURES: &str = "features";
/// The highest share that an operator may set, in fuel per ms.
const FULL_SHARE: u64 = 10_000_000;
const UNIT_BYTES: u64 = 16 << 30;
const SHOW_SEATS: u64 = 20_000;
/// The example's limit for one user and show.
const USER_HOLDS_MAX: u64 = 10;
/// The shows of one round. A connection stops once it has its seats in all of them.
const SHOWS: u64 = 40;
const COUNTERS_PER_CALL: u64 = 50;
const COUNTER_CALLS_AT_ONCE: usize = 64;
/// Memory is at rest when it has fallen by less than 1 % in this time.
const REST: Duration = Duration::from_secs(4);

/// A measurement.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Part {
    /// Processor time of a counter command and a unit's hold, beside a built-in hold
    Costs,
    /// Processor time of a counter command over HTTP, with module interface 1
    Http,
    /// An update and the top 100 at 5,000 and 500,000 rows, also during a snapshot
    Board,
    /// A ticket sale before and while 500,000 rows in its partition are migrated
    Migration,
    /// A migration of a million rows that is rolled back half way
    Rollback,
    /// Memory of ten million counters
    Counters,
}

#[derive(Debug, Serialize)]
struct Figure {
    name: String,
    median: f64,
    rounds: Vec<f64>,
    goal_max: Option<f64>,
}

/// Figures in the order of their first measurement.
#[derive(Debug, Default)]
pub(super) struct Figures(Vec<Figure>);

impl Figures {
    /// Adds one round's value.
    pub(super) fn add(&mut self, name: &str, value: f64, goal_max: Option<f64>) {
        match self.0.iter_mut().find(|figure| figure.name == name) {
            Some(figure) => {
                figure.rounds.push(value);
                figure.median = median(figure.rounds.iter().copied());
            }
            None => self.0.push(Figure {
                name: name.to_owned(),
                median: value,
                rounds: vec![value],
                goal_max,
            }),
        }
    }

    fn text(&self) -> String {
        let mut rows = table(["figure", "median", "rounds", "goal"]);
        for figure in &self.0 {
            let rounds: Vec<_> = figure.rounds.iter().map(|n| format!("{n:.2}")).collect();
            let goal = match figure.goal_max {
                Some(max) if figure.median <= max => format!("at most {max}: met"),
                Some(max) => format!("at most {max}: MISSED"),
                None => String::new(),
            };
            rows.add_row([
                figure.name.clone(),
                format!("{:.2}", figure.median),
                rounds.join(" "),
                goal,
            ]);
        }
        rows.to_string()
    }
}

/// Prints the figures, also those of a part that then fails. The units stay, because freeing their rows would take minutes.
pub(crate) async fn run(
    context: &Context,
    plan: &UnitsPlan,
    event_id: Uuid,
    part: Part,
) -> anyhow::Result<()> {
    let phases = Phases::prepare(context, plan, event_id).await?;
    let mut figures = Figures::default();
    let result = match part {
        Part::Costs => Box::pin(costs(&phases, event_id, &mut figures)).await,
        Part::Http => Box::pin(http(&phases, &mut figures)).await,
        Part::Board => Box::pin(board::sizes(&phases, event_id, &mut figures)).await,
        Part::Migration => Box::pin(board::migration(&phases, &mut figures)).await,
        Part::Rollback => Box::pin(board::rollback(&phases, &mut figures)).await,
        Part::Counters => Box::pin(counters(&phases, &mut figures)).await,
    };
    let machine = Machine::read();
    let report = json!({"machine": machine, "figures": figures.0});
    context.output.result(&report, || {
        format!("{}\n{}", machine.text(), figures.text())
    })?;
    result
}

/// Deploys a stored module. Its payment service is turned off.
pub(super) async fn deploy(phases: &Phases<'_>, name: &str) -> anyhow::Result<()> {
    let path = phases.plan.modules.join(format!("{name}.wasm"));
    let module = std::fs::read(&path)
        .with_context(|| format!("cannot read {}: pass --modules", path.display()))?;
    let query = if name.starts_with("counter") {
        ""
    } else {
        // The test unit's second version renames a field that an index's readers see.
        "?service=payments%3D&allow=api"
    };
    phases.deploy(&module, query).await
}

/// Raises the unit's budget and shares, so that neither rejections nor pauses are measured.
pub(super) async fn lift_limits(phases: &Phases<'_>, unit: &str) -> anyhow::Result<()> {
    let limits =
        json!({"unit_bytes": UNIT_BYTES, "call_share": FULL_SHARE, "background_share": FULL_SHARE});
    phases.change(unit, "limits", &limits).await
}

pub(super) async fn reset_shares(phases: &Phases<'_>) -> anyhow::Result<()> {
    let limits = json!({"reset": true, "unit_bytes": UNIT_BYTES});
    phases.change(FEATURES, "limits", &limits).await
}

/// Sends one command for each number. `call` returns its path below `/v1/units/`, and its input.
pub(super) async fn send_all(
    phases: &Phases<'_>,
    numbers: Range<u64>,
    at_once: usize,
    call: impl Fn(u64) -> (String, Value),
) -> anyhow::Result<()> {
    let calls = numbers.map(call).map(|(path, input)| async move {
        let path = format!("/v1/units/{path}");
        phases
            .api
            .post::<IgnoredAny>(&path, &input, None)
            .await
            .map(|_| ())
    });
    stream::iter(calls)
        .buffer_unordered(at_once)
        .try_collect::<()>()
        .await
}

/// Each connection holds its own seats in one show after another. Returns the processor time of a hold, in µs.
async fn unit_holds(phases: &Phases<'_>, round: u32) -> anyhow::Result<f64> {
    let (plan, mut before) = (phases.phase(None), Duration::ZERO);
    let per_show = USER_HOLDS_MAX.min((SHOW_SEATS - 1) / plan.connections as u64);
    ensure!(
        per_show > 0,
        "a show has too few seats: lower --connections"
    );
    let terms = json!({"seats": SHOW_SEATS, "price": "25.00", "hold_seconds": 600});
    let open = |show: u64| (format!("seats/show/{round}-{show}/open"), terms.clone());
    send_all(phases, 0..SHOWS, 1, open).await?;
    let data = move |number: u64, held: u64| {
        let (show, seat) = (held / per_show, 1 + number * per_show + held % per_show);
        let input = format!(r#"{{"seat":{seat}}}"#);
        (show < SHOWS).then(|| call_data(&format!("seats/show/{round}-{show}"), "hold", &input))
    };
    let on_start = || before = phases.processor_time();
    let recorder = phases
        .unit_calls::<IgnoredAny>(&plan, "unit_command", data, |_, _| true, on_start)
        .await?;
    Ok(phases.cost(before, &recorder)?.0)
}

async fn costs(phases: &Phases<'_>, event_id: Uuid, figures: &mut Figures) -> anyhow::Result<()> {
    for (module, unit) in [("counter-2", "counter"), ("seats", "seats")] {
        deploy(phases, module).await?;
        lift_limits(phases, unit).await?;
    }
    for round in 0..phases.plan.rounds {
        let (built_in, _) = phases.holds().await?;
        figures.add("built-in hold, µs", built_in, None);
        let (counter, _) = phases.counters(round, None).await?;
        figures.add("counter, µs", counter, None);
        let hold = unit_holds(phases, round).await?;
        figures.add("unit's hold, µs", hold, None);
        figures.add("counter / built-in hold", counter / built_in, Some(2.0));
        figures.add("unit's hold / built-in hold", hold / built_in, Some(4.0));
        // The built-in holds go to one partition at a time, where more commands share each log entry.
        let (together, _) = phases.counters(round, Some(event_id)).await?;
        figures.add("counter in one partition, µs", together, None);
        figures.add(
            "counter in one partition / built-in hold",
            together / built_in,
            None,
        );
        let (by_http, _) = phases.http_counters().await?;
        figures.add("counter by HTTP, µs", by_http, None);
    }
    Ok(())
}

/// Uses only the module and the routes of feature level 24, so that it also measures a grid of that release.
async fn http(phases: &Phases<'_>, figures: &mut Figures) -> anyhow::Result<()> {
    phases.deploy(modules::COUNTER, "").await?;
    for _ in 0..phases.plan.rounds {
        let (cost, rate) = phases.http_counters().await?;
        figures.add("counter by HTTP, µs", cost, None);
        figures.add("counters by HTTP a second", rate, None);
    }
    Ok(())
}

/// The nodes' mean resident bytes, once they have stopped falling.
async fn memory_at_rest(phases: &Phases<'_>) -> anyhow::Result<f64> {
    let mut last = f64::MAX;
    loop {
        let sizes = phases
            .pids
            .iter()
            .map(|pid| Usage::read(*pid).map(|usage| usage.anonymous_kib));
        let kib = sizes.sum::<Option<u64>>().context("a node has stopped")?;
        let bytes = kib as f64 * 1_024.0 / phases.pids.len() as f64;
        if bytes >= last * 0.99 {
            return Ok(bytes);
        }
        last = bytes;
        tokio::time::sleep(REST).await;
    }
}

/// A group command creates many counters with one idempotency record. So there is no need to wait ten minutes for the records to
/// expire: they are counted, and add about 2 bytes to a counter.
async fn counters(phases: &Phases<'_>, figures: &mut Figures) -> anyhow::Result<()> {
    ensure!(
        phases.pids.len() <= 3,
        "every node must hold all partitions: use at most three nodes"
    );
    deploy(phases, "features-1").await?;
    lift_limits(phases, FEATURES).await?;
    let groups = phases
        .plan
        .size
        .unwrap_or(10_000_000)
        .div_ceil(COUNTERS_PER_CALL);
    let fill = |group: u64| {
        (
            format!("{FEATURES}/tally/{group}/fill"),
            json!({"count": COUNTERS_PER_CALL}),
        )
    };
    let (empty, started) = (memory_at_rest(phases).await?, Instant::now());
    send_all(phases, 0..groups / 2, COUNTER_CALLS_AT_ONCE, fill).await?;
    let half = memory_at_rest(phases).await?;
    send_all(phases, groups / 2..groups, COUNTER_CALLS_AT_ONCE, fill).await?;
    figures.add("filling, s", started.elapsed().as_secs_f64(), None);
    let (full, count) = (memory_at_rest(phases).await?, groups * COUNTERS_PER_CALL);
    figures.add("counters", count as f64, None);
    figures.add("a node's memory, MB", full / 1e6, None);
    figures.add(
        "bytes a counter",
        (full - empty) / count as f64,
        Some(250.0),
    );
    // The first half also fills the buffers of the log and the feed, which do not grow with the state.
    figures.add(
        "bytes a counter, second half",
        (full - half) * 2.0 / count as f64,
        Some(250.0),
    );
    let stored = phases.status("entities").await?;
    ensure!(stored == count, "the grid has {stored} of {count} counters");
    for group in (0..groups).step_by(groups.div_ceil(500) as usize) {
        let path = format!(
            "/v1/units/{FEATURES}/tally/{group}:{}/get",
            group % COUNTERS_PER_CALL
        );
        let counter: Value = phases.api.get(&path).await?;
        ensure!(counter["value"] == 1, "{path} returns {counter}");
    }
    Ok(())
}
