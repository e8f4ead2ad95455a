//! The command line of `grid load elastic`.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;

use super::common::CheckArgs;
use super::scenarios::{finish, plan};
use crate::cluster::elastic::{self, DayPlan, chart};
use crate::context::Context;

/// `grid load elastic`
#[derive(Debug, Args)]
pub(crate) struct ElasticArgs {
    /// Commands per second that the autoscaler plans for each node. The two peaks need six nodes of this capacity
    #[arg(long, value_name = "N", default_value_t = 500, value_parser = clap::value_parser!(u32).range(10..=5_000))]
    capacity: u32,
    /// Seconds before the on-sale at which the grid starts to grow
    #[arg(long, value_name = "SECONDS", default_value_t = 45, value_parser = clap::value_parser!(u32).range(2..=3_600))]
    lead: u32,
    /// Seconds that each peak lasts at full size. The quiet periods, and the delay before shrinking, are half as long
    #[arg(long, value_name = "SECONDS", default_value_t = 20, value_parser = clap::value_parser!(u32).range(2..=3_600))]
    peak: u32,
    /// Number of WebSocket connections in a peak
    #[arg(long, value_name = "N", default_value_t = 500, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// File for the chart of load, nodes and latency
    #[arg(long, value_name = "FILE", default_value = "elastic.svg")]
    chart: PathBuf,
    #[command(flatten)]
    check: CheckArgs,
}

pub(super) async fn run(context: &Context, args: &ElasticArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let unwritable = || format!("{} cannot be written", args.chart.display());
    // An unusable path is reported before the run, and not after it.
    std::fs::write(&args.chart, "").with_context(unwritable)?;
    let day = DayPlan {
        capacity: args.capacity,
        lead_s: args.lead,
        peak_s: args.peak,
        buyers: plan(&api, args.connections, None)?,
    };
    let report = elastic::run(context.output, &api, &day).await?;
    std::fs::write(&args.chart, chart::draw(&report.story)).with_context(unwritable)?;
    context
        .output
        .print(&format!("The chart is in {}.", args.chart.display()))?;
    finish(context, &api, &args.check, report).await
}
