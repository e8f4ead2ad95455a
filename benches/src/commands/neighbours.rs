//! `grid load neighbours`.

use clap::Args;
use jiff::SignedDuration;

use super::common::positive_duration;
use crate::auctions::neighbours::{self, NeighboursPlan};
use crate::context::Context;
use crate::harness::plan::Plan;

/// `grid load neighbours`
#[derive(Debug, Args)]
pub(crate) struct NeighboursArgs {
    /// Total bids per second, on a fixed schedule
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
    /// Number of WebSocket connections for bidders, spread over the gateways
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Duration of the phase for each kind of competing load
    #[arg(long, default_value = "10s")]
    duration: SignedDuration,
    /// Number of auctions to create for the lists to scan
    #[arg(long, value_name = "N", default_value_t = 20_000, value_parser = clap::value_parser!(u32).range(1..))]
    auctions: u32,
    /// Searches per second; none of them has a result
    #[arg(long, value_name = "N", default_value_t = 1_000)]
    searches: u32,
    /// List requests per second, each for a page of 1,000 auctions
    #[arg(long, value_name = "N", default_value_t = 20)]
    pages: u32,
    /// Subscriptions per second that resume from ever older cursors. They are most expensive with a small
    /// `feed_bytes_max`
    #[arg(long, value_name = "N", default_value_t = 100)]
    resumes: u32,
}

pub(super) async fn run(context: &Context, args: &NeighboursArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let plan = NeighboursPlan {
        bidders: Plan::new(
            &api,
            args.connections,
            Some(args.rate),
            positive_duration(args.duration, "--duration")?,
        )?,
        auctions: args.auctions as usize,
        searches_per_s: args.searches,
        pages_per_s: args.pages,
        resumes_per_s: args.resumes,
    };
    let report = neighbours::run(context.output, &plan, &api).await?;
    report.print(context.output)
}
