//! `grid load edits`

use clap::Args;
use jiff::SignedDuration;

use crate::context::Context;
use crate::failure::Failure;
use crate::ticketing::edits::{self, EditsPlan};

/// A source address has about 28,000 ports per gateway, and finding a free one slows down once half are taken.
const BUYERS_PER_GATEWAY_MAX: usize = 14_000;
/// Short enough for all edits to happen before the first holds expire.
const PAUSE_MAX: SignedDuration = SignedDuration::from_secs(30);

/// `grid load edits`
#[derive(Debug, Args)]
pub(crate) struct EditsArgs {
    /// Number of visitors on the event's page, spread over as many processes as needed
    #[arg(long, value_name = "N", default_value_t = 20_000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    buyers: u32,
    /// Number of visitors who hold one to four seats and pay; capped at --buyers
    #[arg(long, value_name = "N", default_value_t = 3_000, value_parser = clap::value_parser!(u32).range(0..=20_000))]
    shoppers: u32,
    /// Share of shoppers who pay at the sandbox; the others confirm their holds. With 0, no sandbox is needed
    #[arg(long, value_name = "PERCENT", default_value_t = 50, value_parser = clap::value_parser!(u8).range(0..=100))]
    paying: u8,
    /// Number of edits. They cycle through: prices, name, add a row, prices, remove a row, prices
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=60))]
    edits: u32,
    /// Pause before each edit, at most 30s
    #[arg(long, default_value = "10s")]
    pause: SignedDuration,
    /// Maximum seat updates per second for each page: 5, 2, 1, 0.5 or 0.2 [default: the gateway's own rate]
    #[arg(long, value_name = "N")]
    updates_per_s: Option<f64>,
    /// Comma-separated gateways for the pages [default: all gateways in use]
    #[arg(long, value_name = "URL", value_delimiter = ',')]
    at: Vec<String>,
}

pub(super) async fn run(context: &Context, args: &EditsArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let gateways = match args.at.as_slice() {
        [] => api.gateways(),
        at => at,
    };
    let usage = |text: String| Err(Failure::Usage(text).into());
    if args.buyers as usize > BUYERS_PER_GATEWAY_MAX * gateways.len() {
        return usage(format!(
            "--buyers: at most {BUYERS_PER_GATEWAY_MAX} a gateway; start more with `grid up --gateways N`"
        ));
    }
    if !args.pause.is_positive() || args.pause > PAUSE_MAX {
        return usage("--pause must be above 0s and at most 30s".to_owned());
    }
    if (args.updates_per_s).is_some_and(|pace| !(0.2..=5.0).contains(&pace)) {
        return usage("--updates-per-s must be between 0.2 and 5".to_owned());
    }
    let plan = EditsPlan {
        gateways: gateways.to_vec(),
        buyers: args.buyers,
        shoppers: args.shoppers.min(args.buyers),
        paying_percent: args.paying,
        edits: args.edits,
        pause: args.pause.unsigned_abs(),
        updates_per_s: args.updates_per_s,
    };
    let report = edits::run(context.output, &api, &plan).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.ok)
}
