//! `grid load units`.

use std::path::PathBuf;

use clap::Args;
use jiff::SignedDuration;
use uuid::Uuid;

use super::common::{chosen_event, positive_duration};
use crate::context::Context;
use crate::harness::plan::Plan;
use crate::units::parts::{self, Part};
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
    /// Duration of each phase of a round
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
    /// Run this measurement instead; use a new grid for each
    #[arg(long, value_enum)]
    part: Option<Part>,
    /// Number of the part's rows or counters
    #[arg(long, value_name = "N", requires = "part", value_parser = clap::value_parser!(u64).range(1_000..=10_000_000))]
    size: Option<u64>,
    /// The folder of the source tree that has the parts' modules
    #[arg(long, value_name = "DIR", default_value = "testing/modules")]
    modules: PathBuf,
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
        size: args.size,
        modules: args.modules.clone(),
    };
    let event_id = chosen_event(context, &api, args.event).await?;
    if let Some(part) = args.part {
        return Box::pin(parts::run(context, &plan, event_id, part)).await;
    }
    Box::pin(units::run(context, &plan, event_id))
        .await?
        .print(context.output)
}
