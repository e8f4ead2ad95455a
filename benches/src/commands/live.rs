//! `grid load live`

use clap::Args;
use jiff::SignedDuration;

use super::common::positive_duration;
use crate::auctions::live::{self, LivePlan};
use crate::auctions::watch::WATCHERS_PER_PROCESS_MAX;
use crate::context::Context;
use crate::failure::Failure;

/// The slowest pace. At a slower one, the gateways would close the bidders' connections as idle.
const PACE_MAX: SignedDuration = SignedDuration::from_secs(1);

/// `grid load live`
#[derive(Debug, Args)]
pub(crate) struct LiveArgs {
    /// Number of watchers of the sale; the baseline without a grid writes to as many sockets
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=WATCHERS_PER_PROCESS_MAX as i64))]
    watchers: u32,
    /// Number of lots whose delays are measured, with nine steps each
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(0..=1_000))]
    lots: u32,
    /// Time between two steps of those lots, at most 1s
    #[arg(long, default_value = "500ms")]
    pace: SignedDuration,
    /// Afterwards, kill the sale's leader (kill -9) this many times between fair warning and hammer, each time on a
    /// new lot (needs the grid's data directory)
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=1_000))]
    kills: u32,
}

pub(super) async fn run(context: &Context, args: &LiveArgs) -> anyhow::Result<()> {
    if args.lots + args.kills == 0 {
        return Err(Failure::Usage("--lots or --kills must be positive".to_owned()).into());
    }
    if args.pace > PACE_MAX {
        return Err(Failure::Usage(format!("--pace is at most {PACE_MAX:#}")).into());
    }
    let plan = LivePlan {
        watchers: args.watchers as usize,
        lots: args.lots,
        pace: positive_duration(args.pace, "--pace")?,
        kills: args.kills,
    };
    let report = live::run(context, plan).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}
