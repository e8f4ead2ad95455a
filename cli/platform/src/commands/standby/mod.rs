//! `grid standby`: a second site that takes over. PostgreSQL's streaming replica is the standby, and a promotion is a restore.

mod compare;
mod handover;
mod promote;
mod watch;

use clap::Subcommand;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::standby::{ServerState, SiteDatabase};

use crate::application::Build;
use crate::common::to_failure::ToFailure;

/// `grid standby`
#[derive(Debug, Subcommand)]
pub(crate) enum StandbyCommand {
    /// At the second site: report what a promotion would lose and how long it would take, and rehearse it
    Watch(watch::WatchArgs),
    /// At the second site: take over from a site that is lost or has handed over, into an empty --data-dir
    Promote(promote::PromoteArgs),
    /// At the site that sells: retire its grid, once the second site's database has every write
    Handover(handover::HandoverArgs),
    /// After a promotion: list what only the old site has, and the seats that both sites have sold
    Compare(compare::CompareArgs),
}

pub(crate) async fn run(
    build: Build,
    context: Context,
    command: StandbyCommand,
) -> anyhow::Result<()> {
    match command {
        StandbyCommand::Watch(args) => Box::pin(watch::run(build, &context, &args)).await,
        StandbyCommand::Promote(args) => Box::pin(promote::run(build, context, &args)).await,
        StandbyCommand::Handover(args) => Box::pin(handover::run(build, &context, &args)).await,
        StandbyCommand::Compare(args) => Box::pin(compare::run(build, &context, &args)).await,
    }
}

fn database_url(context: &Context, given: Option<&str>) -> anyhow::Result<String> {
    let missing = || {
        Failure::Usage(
            "no database is given: name it with --database-url or DATABASE_URL".to_owned(),
        )
    };
    Ok(context.database_url(given)?.ok_or_else(missing)?)
}

/// `which` names the server in an error.
async fn open(url: &str, which: &str) -> Result<(SiteDatabase, ServerState), Failure> {
    let opening = async {
        let mut database = SiteDatabase::connect(url).await?;
        database.state().await.map(|state| (database, state))
    };
    opening
        .await
        .map_err(|error| Failure::Database(format!("{which}: {}", error.failure())))
}
