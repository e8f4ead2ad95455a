//! `grid load pump-lag`: the database's lag during an on-sale, and the pump's effect on the buyers' latency.
//!
//! ```text
//!   buyers at a fixed rate ──────────────────────────────────────────────────────────►
//!     with the pump │ without: paused │ resumed, until caught up │ without │ with │ …
//! ```
//!
//! The two phases run under the same load, and swap their order each round, so that other activity on the machine affects both
//! alike. While the pump is paused, its database is idle.

use std::time::{Duration, Instant};

use serde::Serialize;

use super::watch::{Lags, POLL_PERIOD, await_caught_up};
use crate::cluster::scenario::{Goal, ScenarioResult, ScriptEnv};
use crate::database_query::DatabaseQuery;
use crate::harness::database::Database;
use crate::harness::recorder::{Recorder, Window};
use crate::harness::report::median;
use crate::output::{table, with_commas};
use crate::writers::Writers;

/// The target for the p99 of the database's lag, in ms.
const LAG_GOAL_MS: f64 = 2_000.0;
/// The target for the p99 latency with the pump, as a multiple of that without it.
const RATIO_GOAL: f64 = 1.1;
/// How long the pump may take to catch up after a pause.
const CATCH_UP_WAIT: Duration = Duration::from_secs(900);

#[derive(Clone, Copy, Debug)]
pub(crate) struct LagPlan {
    /// The duration of each phase.
    pub(crate) phase_time: Duration,
    pub(crate) rounds: u32,
}

impl LagPlan {
    /// The estimated duration of the run, used to pace the on-sale.
    pub(crate) fn estimated_duration(&self) -> Duration {
        self.phase_time * self.rounds * 3
    }
}

#[derive(Debug, Serialize)]
struct Round {
    with: Window,
    lag: Lags,
    without: Window,
}

#[derive(Debug, Serialize)]
pub(crate) struct PumpLag {
    rounds: Vec<Round>,
    /// The lag over all rounds.
    lag: Lags,
    /// Medians over the rounds.
    p50_with_ms: f64,
    p50_without_ms: f64,
    p99_with_ms: f64,
    p99_without_ms: f64,
    p99_ratio: f64,
    ratio_goal: f64,
    ratio_met: bool,
    goal: Goal,
}

/// Samples the partition writers for the duration of a phase.
async fn watch(env: ScriptEnv<'_>, phase_time: Duration) -> anyhow::Result<Vec<Writers>> {
    let until = Instant::now() + phase_time;
    let mut samples = Vec::new();
    let mut ticks = tokio::time::interval(POLL_PERIOD);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    while Instant::now() < until {
        ticks.tick().await;
        samples.push(Writers::fetch(env.api).await?);
    }
    Ok(samples)
}

async fn with_pump(
    env: ScriptEnv<'_>,
    plan: LagPlan,
    recorder: &Recorder,
) -> anyhow::Result<(Window, Vec<Writers>)> {
    await_caught_up(env.api, CATCH_UP_WAIT).await?;
    tokio::time::sleep(env.calm).await;
    recorder.take_window()?;
    let samples = watch(env, plan.phase_time).await?;
    Ok((recorder.take_window()?, samples))
}

async fn without_pump(
    env: ScriptEnv<'_>,
    plan: LagPlan,
    database: &mut Database,
    recorder: &Recorder,
) -> anyhow::Result<Window> {
    database.query::<()>(&DatabaseQuery::PausePumps).await?;
    tokio::time::sleep(env.calm).await;
    recorder.take_window()?;
    // Sample here too, so that both phases bear the same overhead.
    watch(env, plan.phase_time).await?;
    let window = recorder.take_window();
    database.query::<()>(&DatabaseQuery::ResumePumps).await?;
    window
}

/// Measures both phases alternately. The pump is resumed at the end, even after an error.
pub(crate) async fn script(
    env: ScriptEnv<'_>,
    plan: LagPlan,
    database: &mut Database,
    recorder: &Recorder,
) -> anyhow::Result<PumpLag> {
    let measured = measure(env, plan, database, recorder).await;
    if measured.is_err() {
        database.query::<()>(&DatabaseQuery::ResumePumps).await?;
    }
    measured
}

async fn measure(
    env: ScriptEnv<'_>,
    plan: LagPlan,
    database: &mut Database,
    recorder: &Recorder,
) -> anyhow::Result<PumpLag> {
    let bar = env.output.bar(plan.rounds.into(), "rounds");
    let (mut rounds, mut all) = (Vec::new(), Vec::new());
    for number in 0..plan.rounds {
        let (with, samples, without) = if number % 2 == 0 {
            let (with, samples) = with_pump(env, plan, recorder).await?;
            let without = without_pump(env, plan, database, recorder).await?;
            (with, samples, without)
        } else {
            await_caught_up(env.api, CATCH_UP_WAIT).await?;
            let without = without_pump(env, plan, database, recorder).await?;
            let (with, samples) = with_pump(env, plan, recorder).await?;
            (with, samples, without)
        };
        rounds.push(Round {
            with,
            lag: Lags::of(&samples),
            without,
        });
        all.extend(samples);
        bar.inc(1);
    }
    bar.finish_and_clear();
    let of = |value: fn(&Round) -> f64| median(rounds.iter().map(value));
    let p99_with_ms = of(|round| round.with.latency.p99_ms);
    let p99_without_ms = of(|round| round.without.latency.p99_ms);
    let p99_ratio = p99_with_ms / p99_without_ms.max(1e-3);
    let lag = Lags::of(&all);
    Ok(PumpLag {
        p50_with_ms: of(|round| round.with.latency.p50_ms),
        p50_without_ms: of(|round| round.without.latency.p50_ms),
        p99_with_ms,
        p99_without_ms,
        p99_ratio,
        ratio_goal: RATIO_GOAL,
        ratio_met: p99_ratio <= RATIO_GOAL,
        goal: Goal::new(
            "the database is behind, p99",
            LAG_GOAL_MS,
            lag.p99_ms as f64,
        ),
        lag,
        rounds,
    })
}

impl ScenarioResult for PumpLag {
    fn text(&self) -> String {
        let mut rows = table([
            "round",
            "done/s",
            "lag p50, ms",
            "lag p99, ms",
            "lag max, ms",
            "entries",
            "p99 with, ms",
            "p99 without, ms",
            "failed",
        ]);
        for (number, round) in (1..).zip(&self.rounds) {
            let lag = &round.lag;
            rows.add_row([
                format!("{number}"),
                with_commas((round.with.succeeded as f64 / round.with.seconds.max(1e-3)) as u64),
                lag.p50_ms.to_string(),
                lag.p99_ms.to_string(),
                lag.max_ms.to_string(),
                with_commas(lag.entries_max),
                format!("{:.2}", round.with.latency.p99_ms),
                format!("{:.2}", round.without.latency.p99_ms),
                (round.with.failed + round.without.failed).to_string(),
            ]);
        }
        format!(
            "{rows}\n\nlag over {}\n{}sale's latency with the pump: p50 {:.2} ms, p99 {:.2} ms; without: \
             p50 {:.2} ms, p99 {:.2} ms (medians of {} rounds)\np99 with over without: {:.2} (at most \
             {:.2} wanted): {}\n",
            self.lag.text(),
            self.goal.text(),
            self.p50_with_ms,
            self.p99_with_ms,
            self.p50_without_ms,
            self.p99_without_ms,
            self.rounds.len(),
            self.p99_ratio,
            self.ratio_goal,
            if self.ratio_met { "reached" } else { "MISSED" }
        )
    }
}
