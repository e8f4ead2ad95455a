//! `grid load year`

use std::time::Duration;

use clap::{Args, value_parser};
use jiff::SignedDuration;

use crate::cluster::year::{self, YearPlan};
use crate::context::Context;
use crate::failure::Failure;

/// `grid load year`
#[derive(Debug, Args)]
pub(crate) struct YearArgs {
    /// Number of months; each ends with archiving
    #[arg(long, value_name = "N", default_value_t = 12, value_parser = value_parser!(u32).range(1..=1_200))]
    months: u32,
    /// The month after which memory is first measured, or the last month if that is earlier
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = value_parser!(u32).range(1..))]
    baseline_month: u32,
    /// Total number of events; each sells out
    #[arg(long, value_name = "N", default_value_t = 500)]
    events: u32,
    /// Number of groups of eight buyers per event
    #[arg(long, value_name = "N", default_value_t = 625, value_parser = value_parser!(u32).range(1..=2_500))]
    parties: u32,
    /// Number of each event's groups that check out and pay at the sandbox of `grid up --demo`
    #[arg(long, value_name = "N", default_value_t = 0)]
    orders: u32,
    /// Total number of auctions; each gets five bids
    #[arg(long, value_name = "N", default_value_t = 50_000)]
    auctions: u32,
    /// Total number of sales; each has 100 lots, 300 bids and 25 invoices
    #[arg(long, value_name = "N", default_value_t = 50)]
    sales: u32,
    /// Total number of support requests; each is answered and closed
    #[arg(long, value_name = "N", default_value_t = 12_000)]
    requests: u32,
    /// Pause before memory is measured, after the baseline month and the last. Nodes keep idempotency records for ten
    /// minutes
    #[arg(long, default_value = "605s")]
    settle: SignedDuration,
}

pub(super) async fn run(context: &Context, args: &YearArgs) -> anyhow::Result<()> {
    let grid = context.grid_file()?;
    let settle = Duration::try_from(args.settle);
    let plan = YearPlan {
        months: args.months,
        baseline_month: args.baseline_month.min(args.months),
        events: args.events,
        auctions: args.auctions,
        sales: args.sales,
        requests: args.requests,
        orders: args.orders,
        parties: args.parties,
        settle: settle.map_err(|_| Failure::Usage("--settle must not be negative".to_owned()))?,
        nodes: grid.nodes.iter().map(|node| node.id).collect(),
        partitions: grid.partitions,
    };
    let year = year::run(context, &context.api()?, &plan).await?;
    context.output.result(&year, || year.text())?;
    Failure::from_printed_check(year.is_complete())
}
