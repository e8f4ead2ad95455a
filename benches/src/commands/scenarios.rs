//! `grid load faults`, `restart`, `scale`, `snapshot` and `recovery`, which measure the grid during disruptions.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Args;
use jiff::SignedDuration;
use uuid::Uuid;

use super::common::{CheckArgs, chosen_event, positive_duration};
use crate::api::Api;
use crate::cluster::recovery::{self, RecoveryPlan};
use crate::cluster::scale::{self, SCALE_TIME, ScalePlan};
use crate::cluster::scenario::{self, SCRIPT_TIME_MAX, ScenarioReport, ScenarioResult, ScriptEnv};
use crate::cluster::snapshots::{self, SnapshotPlan};
use crate::cluster::{kills, restarts};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::plan::Plan;
use crate::harness::recorder::Recorder;
use crate::view::NodeId;

/// The estimated log entries per second while filling the log, used to pace the on-sale.
const FILL_ENTRIES_PER_S: u64 = 5_000;

/// Options shared by the scenario workloads.
#[derive(Debug, Args)]
pub(crate) struct ScenarioArgs {
    /// Total requests per second, on a fixed schedule
    #[arg(long, value_name = "N", default_value_t = 5_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) rate: u32,
    /// Number of WebSocket connections, spread over the gateways
    #[arg(long, alias = "buyers", value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) connections: u32,
    /// The event whose seats are copied [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Number of copies of the event to sell; each goes to a random partition
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) events: u32,
    /// Duration of the undisturbed phases before, between and after the disruptions
    #[arg(long, default_value = "3s")]
    pub(super) calm: SignedDuration,
    /// Number of threads in the load generator
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) threads: u32,
    #[command(flatten)]
    pub(super) check: CheckArgs,
}

/// `grid load faults`
#[derive(Debug, Args)]
pub(crate) struct FaultsArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// Number of kills
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..))]
    kills: u32,
}

/// `grid load restart`
#[derive(Debug, Args)]
pub(crate) struct RestartArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// Number of times each node is restarted
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
}

/// `grid load scale`
#[derive(Debug, Args)]
pub(crate) struct ScaleArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// The node to remove [default: the existing node with the lowest ID]
    #[arg(long, value_name = "NODE")]
    remove: Option<NodeId>,
    /// Configuration file for the joining node, if `grid up` was started with one
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

/// `grid load snapshot`
#[derive(Debug, Args)]
pub(crate) struct SnapshotArgs {
    #[command(flatten)]
    pub(super) common: ScenarioArgs,
    /// Number of snapshots; each round compares the p99 latency with and without one
    #[arg(long, value_name = "N", default_value_t = 15, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Duration of the phase without a snapshot, and minimum duration of the phase with one
    #[arg(long, default_value = "3s")]
    span: SignedDuration,
    /// Duration of ticket sales before the first snapshot
    #[arg(long, default_value = "30s")]
    warm_up: SignedDuration,
    /// The partition to snapshot [default: the one with the largest snapshot]
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// Take the snapshot on all replicas at once, not only on the leader
    #[arg(long)]
    all_replicas: bool,
}

/// `grid load recovery`
#[derive(Debug, Args)]
pub(crate) struct RecoveryArgs {
    /// Number of seats to create
    #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = clap::value_parser!(u32).range(1..=100_000_000))]
    seats: u32,
    /// Number of events to divide the seats among; each goes to a random partition
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    events: u32,
    /// Sell seats until the node's log has this many entries, over all partitions
    #[arg(long, value_name = "N", default_value_t = 10_000_000)]
    entries: u64,
    /// Number of WebSocket connections while filling the log; fewer connections mean fewer commands per entry
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// The node to restart [default: the first]
    #[arg(long, value_name = "NODE")]
    node: Option<NodeId>,
    /// Number of graceful stops; the node is also killed this many times
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Pause between two restarts
    #[arg(long, default_value = "3s")]
    calm: SignedDuration,
    /// Number of threads in the load generator
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) threads: u32,
    #[command(flatten)]
    check: CheckArgs,
}

/// Kills the busiest leader again and again.
pub(crate) async fn faults(context: &Context, args: &FaultsArgs) -> anyhow::Result<()> {
    let expected = kills::KILL_TIME * args.kills;
    run(
        context,
        &args.common,
        expected,
        async |env, recorder, start| kills::script(env, args.kills, recorder, start).await,
    )
    .await
}

/// Restarts every node, one after another.
pub(crate) async fn restart(context: &Context, args: &RestartArgs) -> anyhow::Result<()> {
    let nodes = u32::try_from(context.grid_file()?.nodes.len()).unwrap_or(u32::MAX);
    let expected = restarts::RESTART_TIME * args.rounds * nodes;
    run(context, &args.common, expected, async |env, recorder, _| {
        restarts::script(env, args.rounds, recorder).await
    })
    .await
}

/// Adds a node and removes another.
pub(crate) async fn scale(context: &Context, args: &ScaleArgs) -> anyhow::Result<()> {
    let plan = ScalePlan {
        remove: args.remove,
        config: args.config.clone(),
    };
    run(
        context,
        &args.common,
        SCALE_TIME,
        async |env, recorder, _| scale::script(env, &plan, recorder).await,
    )
    .await
}

/// Takes snapshots of the largest partition.
pub(crate) async fn snapshot(context: &Context, args: &SnapshotArgs) -> anyhow::Result<()> {
    let plan = SnapshotPlan {
        rounds: args.rounds,
        span: positive_duration(args.span, "--span")?,
        warm_up: positive_duration(args.warm_up, "--warm-up")?,
        partition: args.partition,
        all_replicas: args.all_replicas,
    };
    run(
        context,
        &args.common,
        plan.estimated_duration(),
        async |env, recorder, _| snapshots::script(env, &plan, recorder).await,
    )
    .await
}

/// Fills a node's log and restarts it.
pub(crate) async fn recovery(context: &Context, args: &RecoveryArgs) -> anyhow::Result<()> {
    context.grid_file()?;
    let api = context.api()?;
    let recovery = RecoveryPlan {
        seats: args.seats,
        events: args.events,
        entries: args.entries,
        node: args.node,
        rounds: args.rounds,
    };
    let env = env(context, &api, args.calm)?;
    let plan = plan(&api, args.connections, None)?;
    let expected = Duration::from_secs(args.entries / FILL_ENTRIES_PER_S + 1);
    let events_on_sale = recovery::create_events(env, &recovery).await?;
    let report = scenario::play(&plan, events_on_sale, expected, async |recorder, _| {
        recovery::script(env, &recovery, &plan.stop, recorder).await
    })
    .await?;
    finish(context, &api, &args.check, report).await
}

impl ScenarioArgs {
    pub(super) async fn event_id(&self, context: &Context, api: &Api) -> anyhow::Result<Uuid> {
        chosen_event(context, api, self.event).await
    }
}

pub(super) fn env<'a>(
    context: &'a Context,
    api: &'a Api,
    calm: SignedDuration,
) -> anyhow::Result<ScriptEnv<'a>> {
    Ok(ScriptEnv {
        output: context.output,
        api,
        data_dir: &context.data_dir,
        calm: positive_duration(calm, "--calm")?,
    })
}

/// The buyers' load during a script: `rate` requests per second, or a closed loop without a rate.
pub(super) fn plan(api: &Api, connections: u32, rate: Option<u32>) -> anyhow::Result<Plan> {
    Plan::new(api, connections, rate, SCRIPT_TIME_MAX)
}

pub(super) async fn run<T: ScenarioResult>(
    context: &Context,
    args: &ScenarioArgs,
    expected: Duration,
    script: impl AsyncFnOnce(ScriptEnv<'_>, &Recorder, Instant) -> anyhow::Result<T>,
) -> anyhow::Result<()> {
    // Processes are signalled, so the grid must be on this machine.
    context.grid_file()?;
    let api = context.api()?;
    let event_id = args.event_id(context, &api).await?;
    let plan = plan(&api, args.connections, Some(args.rate))?;
    let env = env(context, &api, args.calm)?;
    let events_on_sale = scenario::create_events(&api, event_id, args.events).await?;
    let report: ScenarioReport<T> =
        scenario::play(&plan, events_on_sale, expected, async |recorder, start| {
            script(env, recorder, start).await
        })
        .await?;
    finish(context, &api, &args.check, report).await
}

/// Checks the acknowledged writes, and prints the report.
pub(super) async fn finish<T: ScenarioResult>(
    context: &Context,
    api: &Api,
    check: &CheckArgs,
    mut report: ScenarioReport<T>,
) -> anyhow::Result<()> {
    self::check(context, api, check, &mut report).await?;
    report.ok &= report.story.is_ok();
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}

/// Checks that all acknowledged writes can be read back.
pub(super) async fn check<T: ScenarioResult>(
    context: &Context,
    api: &Api,
    check: &CheckArgs,
    report: &mut ScenarioReport<T>,
) -> anyhow::Result<()> {
    let mut checks = Vec::new();
    for (event_id, writes) in report.event_writes() {
        if let Some(checker) = check.checker(context, api)? {
            checks.push(checker.sale(*event_id, writes).await?);
        }
    }
    if !checks.is_empty() {
        report.set_checks(checks);
    }
    Ok(())
}
