//! `grid load surge`

use clap::Args;
use jiff::SignedDuration;
use uuid::Uuid;

use super::common::{chosen_event, positive_duration};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::endpoint::Endpoint;
use crate::harness::steps::Steps;
use crate::seat_map::SeatMap;
use crate::ticketing::surge::{self, SurgePlan};
use crate::ticketing::venue::{EventView, create};

/// `grid load surge`
#[derive(Debug, Args)]
pub(crate) struct SurgeArgs {
    /// The event to copy and sell [default: the one imported last]
    #[arg(long, value_name = "UUID")]
    event: Option<Uuid>,
    /// Number of clients, each with its own user and HTTP connection
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Total requests per second that the clients want [default: as fast as responses arrive]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rate: Option<u32>,
    /// Duration of the load
    #[arg(long, default_value = "30s")]
    duration: SignedDuration,
    /// Repeat a rejected request at once
    #[arg(long)]
    ignore_retry_after: bool,
    /// Write the phases `created`, `started` and `ended` to standard error, and continue after the first and the last on a line
    /// `go` on standard input
    #[arg(long)]
    stepwise: bool,
}

pub(super) async fn run(context: &Context, args: &SurgeArgs) -> anyhow::Result<()> {
    let duration = positive_duration(args.duration, "--duration")?;
    let api = context.api()?;
    let original = chosen_event(context, &api, args.event).await?;
    let map = SeatMap::read(&api, original).await?;
    let body = EventView::read(&api, original).await?.copy(&map, 1, false);
    let plan = SurgePlan {
        event_id: create(&api, &body).await?,
        clients: args.connections,
        rate: args.rate,
        duration,
        obeys_retry_after: !args.ignore_retry_after,
    };
    let endpoints = Endpoint::parse_all(api.gateways())?;
    let mut steps = Steps::new(args.stepwise);
    steps.pause_at("created").await?;
    let report = Box::pin(surge::run(plan, &endpoints, &steps)).await?;
    if let Some(error) = &report.first_error {
        eprintln!("a client failed: {error}");
    }
    let figures = format!("figures {}", serde_json::to_string(&report)?);
    steps.announce(&figures).await?;
    steps.pause_at("ended").await?;
    context.output.result(&report, || report.text())?;
    Failure::from_printed_check(report.ok)
}
