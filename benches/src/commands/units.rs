//! `grid load units`.

use clap::Args;
use jiff::SignedDuration;
use uuid::Uuid;

use super::common::{chosen_event, positive_duration};
use crate::context::Context;
use crate::harness::plan::Plan;
use crate::units::{self, UnitsPlan};

/// `grid load units`
#[derive(Debug, Args)]
pub(crate) struct UnitsArgs {
    /// The event whose copies are sold [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Number of WebSocket connections, spread over the gateways
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Duration of each of a round's four phases
    #[arg(long, default_value = "5s")]
    duration: SignedDuration,
    /// Number of rounds
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,
    /// Requests per second of the ticket sale
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// Calls per second to the unit that exhausts its fuel
    #[arg(long, value_name = "N", default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    faulty_rate: u32,
}

pub(super) async fn run(context: &Context, args: &UnitsArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let plan = UnitsPlan {
        phase: Plan::new(
            &api,
            args.connections,
            None,
            positive_duration(args.duration, "--duration")?,
        )?,
        rounds: args.rounds,
        sale_rate: args.rate,
        spin_rate: args.faulty_rate,
    };
    let event_id = chosen_event(context, &api, args.event).await?;
    units::run(context, &plan, event_id)
        .await?
        .print(context.output)
}
