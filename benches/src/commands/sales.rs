//! `grid load sales`.

use std::time::Duration;

use clap::Args;
use jiff::SignedDuration;

use super::common::{CheckArgs, positive_duration};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::check::Check;
use crate::harness::plan::Plan;
use crate::ticketing::onsale::FixedMix;
use crate::ticketing::sales::{self, SalesPlan};

/// `grid load sales`
#[derive(Debug, Args)]
pub(crate) struct SalesArgs {
    /// Number of events to create and sell at the same time
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    events: u32,
    /// Seats of each event
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(1..=200_000))]
    seats: u32,
    /// Never run out of seats: when two thirds of an event are sold, its buyers and watchers move to the next one. All
    /// events are created beforehand
    #[arg(long)]
    successive: bool,
    /// Purchases after which a new user connects in a buyer's place; 0 keeps all connections open
    #[arg(long, value_name = "N", default_value_t = 1)]
    purchases: u32,
    /// Number of further users who only watch the seat maps, spread over the events
    #[arg(long, value_name = "N", default_value_t = 0)]
    watchers: u16,
    /// Subscribe to seat maps in the compact form, as the event's page does
    #[arg(long)]
    compact: bool,
    /// Percentage of holds that are paid; the others are released
    #[arg(long, value_name = "PERCENT", default_value_t = 20, value_parser = clap::value_parser!(u64).range(0..=100))]
    paying: u64,
    /// Number of WebSocket connections, spread over the gateways and the events
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Total requests per second, on a fixed schedule [default: as fast as responses arrive]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,
    /// Duration of the sale
    #[arg(long, default_value = "10s")]
    duration: SignedDuration,
    /// Time to sell before the measured duration begins
    #[arg(long, value_name = "DURATION", default_value = "0s")]
    warm_up: SignedDuration,
    /// Sample the database's lag, and report whether the rate was sustained: p99 under 250 ms, and SQL under 2 s behind
    #[arg(long)]
    sql_lag: bool,
    /// End early after three seconds with a median latency over 2 s, or with SQL over 10 s behind
    #[arg(long)]
    give_up: bool,
    /// Subscribe to the first event, and measure how long after its ticket each sold seat appears on the seat map
    #[arg(long)]
    seat_map_age: bool,
    /// Write the phases `created`, `started` and `ended` to standard error, and continue after the first and the last on a line
    /// `go` on standard input. A line `stop` ends the sale early
    #[arg(long)]
    stepwise: bool,
    #[command(flatten)]
    check: CheckArgs,
}

pub(super) async fn run(context: &Context, args: &SalesArgs) -> anyhow::Result<()> {
    if args.connections < args.events {
        let text = "each event needs a buyer: raise --connections to at least --events";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let warm_up = Duration::try_from(args.warm_up)
        .map_err(|_| Failure::Usage("--warm-up must not be negative".to_owned()))?;
    let api = context.api()?;
    let plan = SalesPlan {
        load: Plan::new(
            &api,
            args.connections,
            args.rate,
            warm_up + positive_duration(args.duration, "--duration")?,
        )?,
        events: args.events,
        seats: args.seats,
        warm_up,
        mix: FixedMix {
            paying_percent: args.paying,
            purchases: args.purchases,
            is_successive: args.successive,
        },
        watchers: args.watchers.into(),
        has_compact_maps: args.compact,
        measures_map_age: args.seat_map_age,
        samples_sql_lag: args.sql_lag,
        gives_up: args.give_up,
        is_stepwise: args.stepwise,
    };
    let (mut report, event_writes) = Box::pin(sales::run(context.output, &api, &plan)).await?;
    let mut checks = Vec::new();
    for (event_id, writes) in &event_writes {
        if let Some(checker) = args.check.checker(context, &api)? {
            checks.push(checker.sale(*event_id, writes).await?);
        }
    }
    report.check = (!checks.is_empty()).then(|| Check::merge(checks));
    report.print(context.output)?;
    Failure::from_printed_check(report.is_ok())
}
