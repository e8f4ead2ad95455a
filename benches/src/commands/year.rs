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
    /// Total number of events; each sells out. Default: 500 a year
    #[arg(long, value_name = "N")]
    events: Option<u32>,
    /// Number of groups of eight buyers per event
    #[arg(long, value_name = "N", default_value_t = 625, value_parser = value_parser!(u32).range(1..=2_500))]
    parties: u32,
    /// Number of each event's groups that check out and pay at the sandbox of `grid up --demo`
    #[arg(long, value_name = "N", default_value_t = 50)]
    orders: u32,
    /// Total number of auctions; each gets five bids. Default: 50,000 a year
    #[arg(long, value_name = "N")]
    auctions: Option<u32>,
    /// Total number of sales; each has 100 lots, 300 bids and 25 invoices. Default: 50 a year
    #[arg(long, value_name = "N")]
    sales: Option<u32>,
    /// Total number of support requests; each is answered and closed. Default: 12,000 a year
    #[arg(long, value_name = "N")]
    requests: Option<u32>,
    /// Pause before memory is measured, after the baseline month and the last. Nodes keep idempotency records for ten
    /// minutes
    #[arg(long, default_value = "605s")]
    settle: SignedDuration,
}

pub(super) async fn run(context: &Context, args: &YearArgs) -> anyhow::Result<()> {
    let grid = context.grid_file()?;
    let settle = Duration::try_from(args.settle);
    let total =
        |given: Option<u32>, a_year: u32| given.unwrap_or((a_year * args.months).div_ceil(12));
    let plan = YearPlan {
        months: args.months,
        baseline_month: args.baseline_month.min(args.months),
        events: total(args.events, 500),
        auctions: total(args.auctions, 50_000),
        sales: total(args.sales, 50),
        requests: total(args.requests, 12_000),
        orders: args.orders,
        parties: args.parties,
        settle: settle.map_err(|_| Failure::Usage("--settle must not be negative".to_owned()))?,
        nodes: grid.nodes.iter().map(|node| node.id).collect(),
        partitions: grid.partitions,
    };
    let year = year::run(context, &context.api()?, &plan).await?;
    context.output.result(&year, || year.text())?;
    Failure::reported_unless(year.is_whole())
}
