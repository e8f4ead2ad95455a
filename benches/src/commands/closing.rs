//! `grid load closing`

use clap::Args;

use crate::auctions::closing::{self, ClosingPlan};
use crate::context::Context;
use crate::failure::Failure;

/// `grid load closing`
#[derive(Debug, Args)]
pub(crate) struct ClosingArgs {
    /// Number of times the sale's leader is killed, each time at the end of a new lot
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    kills: u32,
    /// Number of bidders; each pays a deposit and bids about five times per second
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(2..=200))]
    bidders: u32,
    /// Withdraw the lots that are still open after the last kill, instead of waiting 30 seconds or more for them to
    /// close
    #[arg(long)]
    hurry: bool,
}

pub(super) async fn run(context: &Context, args: &ClosingArgs) -> anyhow::Result<()> {
    let plan = ClosingPlan {
        kills: args.kills,
        bidders: args.bidders,
        withdraws_open_lots: args.hurry,
    };
    let report = closing::run(context, plan).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}
