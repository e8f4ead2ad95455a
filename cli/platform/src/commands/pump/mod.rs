//! `grid pump`: shows the data pump's status, pauses and resumes it, and handles changes that the database rejected.
//!
//! The status comes from the nodes. Pauses and dead letters are stored in the database, which these commands query directly,
//! as reports do.

mod dead_letters;
mod pauses;
mod refill;
mod resync;
mod resync_units;
mod status;

use clap::Subcommand;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use data_pump::pump::{OperatorError, PumpOperator};

use super::sql::database::DatabaseArgs;
use crate::application::Build;
use crate::common::to_failure::ToFailure;

/// `grid pump …`
#[derive(Debug, Subcommand)]
pub(crate) enum PumpCommand {
    /// Show the data pump of each partition: state, lag, dead letters and last error
    Status(DatabaseArgs),
    /// Pause writes to the database in the whole grid until `resume`; the grid keeps serving clients
    Pause(pauses::PauseArgs),
    /// Resume writes for paused partitions
    Resume(pauses::ResumeArgs),
    /// Compare each event and auction in the database with the grid, and optionally repair the database
    Resync(resync::ResyncArgs),
    /// Manage the dead-letter queue of changes that the database rejected: list, show, retry, drop
    #[command(subcommand)]
    Dlq(dead_letters::DlqCommand),
}

/// Opens the database connection through which pauses and dead letters are managed.
async fn operator(database: &DatabaseArgs, context: &Context) -> anyhow::Result<PumpOperator> {
    let url = database.url(context)?;
    if let Ok(Some(grid)) = context.data_dir.read()
        && grid_core::restore::is_staging_id(grid.grid_id.as_u128())
    {
        crate::recovery::staging::refuse_foreign_database(grid.grid_id, &url).await?;
    }
    Ok(PumpOperator::connect(&url)
        .await
        .map_err(ToFailure::failure)?)
}

impl ToFailure for OperatorError {
    fn failure(self) -> Failure {
        match self {
            OperatorError::NotDeadLettered => Failure::refused("not_parked", self.to_string()),
            OperatorError::Database(_)
            | OperatorError::NoSchema
            | OperatorError::Incomplete
            | OperatorError::Unreadable { .. } => {
                Failure::Database(format!("the database cannot be used: {self}"))
            }
        }
    }
}

pub(crate) async fn run(
    build: Build,
    context: &Context,
    command: PumpCommand,
) -> anyhow::Result<()> {
    match command {
        PumpCommand::Status(args) => status::run(context, &args).await,
        PumpCommand::Pause(args) => pauses::pause(context, &args).await,
        PumpCommand::Resume(args) => pauses::resume(context, &args).await,
        PumpCommand::Resync(args) => resync::run(build, context, &args).await,
        PumpCommand::Dlq(command) => dead_letters::run(build, context, command).await,
    }
}
