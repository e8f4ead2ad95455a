//! `grid load transfers`

use std::path::PathBuf;

use clap::Args;
use jiff::SignedDuration;

use super::common::positive_duration;
use crate::api::random_uuid;
use crate::context::Context;
use crate::failure::Failure;
use crate::payments::transfers::{self, BATCH_MAX, TransferPlan};

/// `grid load transfers`
#[derive(Debug, Args)]
pub(crate) struct TransfersArgs {
    /// Number of wallets
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(2..=10_000_000))]
    accounts: u32,
    /// Number of WebSocket connections, spread over the gateways
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..))]
    connections: u32,
    /// Messages in flight per connection
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=64))]
    in_flight: u32,
    /// Transfers per message
    #[arg(long, value_name = "N", default_value_t = 128, value_parser = clap::value_parser!(u32).range(1..=BATCH_MAX as i64))]
    batch: u32,
    /// Duration of each phase
    #[arg(long, default_value = "10s")]
    duration: SignedDuration,
    /// Zipf exponents for choosing accounts, one phase for each. 0 is uniform; with 1.5, one account takes part in most
    /// transfers
    #[arg(long, value_name = "ALPHA", value_delimiter = ',', default_values_t = [0.0, 1.5])]
    alpha: Vec<f64>,
    /// End early once this file exists, so that a test can keep the load running through its faults
    #[arg(long, hide = true)]
    stop_file: Option<PathBuf>,
}

pub(super) async fn run(context: &Context, args: &TransfersArgs) -> anyhow::Result<()> {
    if !args.alpha.iter().all(|alpha| (0.0..=4.0).contains(alpha)) {
        return Err(Failure::Usage("--alpha must be between 0 and 4".to_owned()).into());
    }
    let api = context.api()?;
    let plan = TransferPlan {
        gateways: api.gateways().to_vec(),
        accounts: args.accounts as usize,
        connections: args.connections as usize,
        in_flight: args.in_flight as usize,
        batch: args.batch as usize,
        duration: positive_duration(args.duration, "--duration")?,
        stop_file: args.stop_file.clone(),
        alphas: args.alpha.clone(),
        seed: random_uuid()?.as_u128() as u64,
        partitions: context.grid_file()?.partitions,
    };
    let report = transfers::run(context.output, &plan, &api, context.user).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.is_ok())
}
