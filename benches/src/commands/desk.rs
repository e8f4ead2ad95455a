//! `grid load desk`

use clap::Args;

use crate::api::random_uuid;
use crate::context::Context;
use crate::desk::{self, DeskPlan};
use crate::failure::Failure;

/// `grid load desk`
#[derive(Debug, Args)]
pub(crate) struct DeskArgs {
    /// Number of customers, each with their own connection
    #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..))]
    clients: u32,
    /// Number of staff members; about half of them are present at a time
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=200))]
    staff: u32,
    /// Number of rounds; each customer files one request per round
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    rounds: u32,
    /// Number of rounds in which the desk's leader node is killed (needs the grid's data directory)
    #[arg(long, value_name = "N", default_value_t = 0)]
    kills: u32,
}

pub(super) async fn run(context: &Context, args: &DeskArgs) -> anyhow::Result<()> {
    if args.kills > args.rounds {
        return Err(Failure::Usage("--kills: at most one a round".to_owned()).into());
    }
    let api = context.api()?;
    let plan = DeskPlan {
        clients: args.clients as usize,
        staff: args.staff as usize,
        rounds: args.rounds,
        kills: args.kills,
        data_dir: context.data_dir.clone(),
        partitions: context.grid_file()?.partitions,
        seed: random_uuid()?.as_u128() as u64,
    };
    let report = desk::run(context.output, &plan, &api).await?;
    report.print(context.output)?;
    Failure::from_printed_check(report.is_ok())
}
