//! Adds `--bid` and `--ticket` to `grid audit proof`.

use clap::Args;
use cli_platform::application::needs_apps;
use cli_platform::commands::audit::proof::{self, ProofArgs, SUBJECT};
use cli_shared::context::Context;
use uuid::Uuid;

#[derive(Debug, Args)]
#[group(skip)]
pub(crate) struct AppProofArgs {
    /// Prove this bid
    #[arg(long, value_name = "UUID", group = SUBJECT)]
    bid: Option<Uuid>,
    /// Prove the sale of this ticket
    #[arg(long, value_name = "UUID", group = SUBJECT)]
    ticket: Option<Uuid>,
    #[command(flatten)]
    platform: ProofArgs,
}

/// Replaces the platform's definition instead of appending to it, so that help lists these options first.
pub(crate) fn redefine(platform: &clap::Command) -> clap::Command {
    AppProofArgs::augment_args(clap::Command::new("proof"))
        .about(platform.get_about().cloned().unwrap_or_default())
        .display_order(platform.get_display_order())
}

pub(crate) async fn run(context: &Context, args: &AppProofArgs) -> anyhow::Result<()> {
    let bid = args.bid.map(app_sql::audit::bid);
    let row = bid.or(args.ticket.map(app_sql::audit::ticket));
    let url = args.platform.database.url(context)?;
    if row.is_some() && matches!(data_pump::schema::has_apps(&url).await, Ok(Some(false))) {
        return Err(needs_apps("a proof of a bid or a ticket").into());
    }
    proof::run(context, &args.platform, row).await
}
