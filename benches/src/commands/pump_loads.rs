//! `grid load pump-lag`, `pump-faults` and `database-away`, which measure the data pump.

use clap::Args;
use jiff::SignedDuration;
use serde_json::json;

use super::common::{CheckArgs, positive_duration};
use super::scenarios::{self, ScenarioArgs};
use crate::api::random_uuid;
use crate::cluster::scenario::{self, ScenarioReport};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::database::Database;
use crate::harness::report::median;
use crate::output::with_commas;
use crate::pump::faults::{self, FAULT_TIME, FaultsPlan};
use crate::pump::lag::{self, LagPlan};
use crate::pump::outage::{self, OutagePlan, OutageReport};

/// `grid load pump-lag`
#[derive(Debug, Args)]
pub(crate) struct PumpLagArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// Duration of each round's phase with the pump, and of its phase without
    #[arg(long, default_value = "60s")]
    duration: SignedDuration,
    /// Number of rounds; the order of the two phases alternates
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
}

/// `grid load pump-faults`
#[derive(Debug, Args)]
pub(crate) struct PumpFaultsArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// Number of kills
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    kills: u32,
    /// Seed for the targets and times of the kills [default: random]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
}

/// `grid load database-away`
#[derive(Debug, Args)]
pub(crate) struct DatabaseAwayArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// Duration of ticket sales before the outage; ten minutes fill the store of idempotency records
    #[arg(long, default_value = "20s")]
    warm_up: SignedDuration,
    /// Duration of the database outage
    #[arg(long, default_value = "60s")]
    away: SignedDuration,
    /// Number of rounds; with more than one, the median is reported too
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Duration of the raw write rate measurement, with one database connection and with two
    #[arg(long, default_value = "8s")]
    bare: SignedDuration,
}

/// The database that the pump writes to.
fn database(context: &Context, check: &CheckArgs) -> anyhow::Result<Database> {
    let url = context.database_url(check.database_url())?.ok_or_else(|| {
        let text = "no database is known: start the grid with one";
        Failure::Database(text.to_owned())
    })?;
    Database::open(context, &url)
}

/// Measures the pump's lag, and its effect on the on-sale.
pub(crate) async fn lag(context: &Context, args: &PumpLagArgs) -> anyhow::Result<()> {
    let plan = LagPlan {
        phase_time: positive_duration(args.duration, "--duration")?,
        rounds: args.rounds,
    };
    let mut database = database(context, &args.common.check)?;
    scenarios::run(
        context,
        &args.common,
        plan.estimated_duration(),
        async |env, recorder, _| lag::script(env, plan, &mut database, recorder).await,
    )
    .await
}

/// Kills nodes that run partition writers, and the database.
pub(crate) async fn faults(context: &Context, args: &PumpFaultsArgs) -> anyhow::Result<()> {
    let plan = FaultsPlan {
        kills: args.kills,
        seed: match args.seed {
            Some(seed) => seed,
            None => random_uuid()?.as_u128() as u64,
        },
    };
    let mut database = database(context, &args.common.check)?;
    scenarios::run(
        context,
        &args.common,
        FAULT_TIME * args.kills,
        async |env, recorder, start| {
            faults::script(env, plan, &mut database, recorder, start).await
        },
    )
    .await
}

/// Measures a database outage and the catch-up after it.
pub(crate) async fn database_outage(
    context: &Context,
    args: &DatabaseAwayArgs,
) -> anyhow::Result<()> {
    context.grid_file()?;
    let api = context.api()?;
    let common = &args.common;
    let event_id = common.event_id(context, &api).await?;
    let plan = OutagePlan {
        warm_up: positive_duration(args.warm_up, "--warm-up")?,
        away: positive_duration(args.away, "--away")?,
        bare: positive_duration(args.bare, "--bare")?,
    };
    let mut database = database(context, &common.check)?;
    let env = scenarios::env(context, &api, common.calm)?;
    let mut rounds: Vec<ScenarioReport<OutageReport>> = Vec::new();
    for _ in 0..args.rounds {
        let load = scenarios::plan(&api, common.connections, Some(common.rate))?;
        let events_on_sale = scenario::create_events(&api, event_id, common.events).await?;
        let mut report = scenario::play(
            &load,
            events_on_sale,
            plan.estimated_duration(),
            async |recorder, _| {
                outage::script(env, plan, &mut database, &load.stop, recorder).await
            },
        )
        .await?;
        scenarios::check(context, &api, &common.check, &mut report).await?;
        rounds.push(report);
    }
    print(context, &rounds)
}

fn print(context: &Context, rounds: &[ScenarioReport<OutageReport>]) -> anyhow::Result<()> {
    let rates = || rounds.iter().map(|round| round.story.changes_per_s);
    let ok = rounds.iter().all(|round| round.ok);
    let document = json!({
        "ok": ok,
        "median_changes_per_s": median(rates()),
        "rounds": rounds,
    });
    context.output.result(&document, || {
        let mut text = String::new();
        for round in rounds {
            text.push_str(&round.text());
            text.push('\n');
        }
        text.push_str(&format!(
            "caught up at {} changes/s, median of {} rounds\n",
            with_commas(median(rates()) as u64),
            rounds.len()
        ));
        text
    })?;
    Failure::from_printed_check(ok)
}
