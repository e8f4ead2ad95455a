//! `grid space`: defines spaces, and reads and writes their entries.
//!
//! Every command uses the admin API, so it works in each identity mode, and the audit log names the operator.

mod admin;
mod definition;
mod entries;
mod export;
mod files;
mod import;
mod listings;
mod retry;

use clap::Subcommand;
use cli_shared::context::Context;

use admin::SpaceName;

/// `grid space`
#[derive(Debug, Subcommand)]
pub(crate) enum SpaceCommand {
    /// Create a space, which holds JSON entries by key
    Create(Box<definition::Settings>),
    /// Change a space's indexes, lifetime, attempts, schema or roles; other settings stay
    Alter(Box<definition::AlterArgs>),
    /// List the spaces with their figures
    List,
    /// Show a space's settings and figures
    Describe(SpaceName),
    /// Show or change a space's budget, share of time and quotas
    Limits(definition::LimitsArgs),
    /// Delete a space with all its entries. Its history stays in the database
    Drop {
        #[command(flatten)]
        space: SpaceName,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Write an entry
    Put(entries::PutArgs),
    /// Print an entry's value; with --json, also its version and deadlines
    Get(entries::EntryName),
    /// Delete an entry
    Delete(entries::Target),
    /// List entries by key prefix, or by indexed fields
    Query(entries::QueryArgs),
    /// Return dead jobs to their queue
    Retry(retry::RetryArgs),
    /// Check a CSV or JSON Lines file, then write its entries
    Import(import::ImportArgs),
    /// Save entries as JSON Lines or CSV
    Export(export::ExportArgs),
}

pub(crate) async fn run(context: &Context, command: SpaceCommand) -> anyhow::Result<()> {
    match command {
        SpaceCommand::Create(args) => definition::create(context, &args).await,
        SpaceCommand::Alter(args) => definition::alter(context, &args).await,
        SpaceCommand::List => listings::list(context).await,
        SpaceCommand::Describe(space) => listings::describe(context, &space).await,
        SpaceCommand::Limits(args) => definition::limits(context, &args).await,
        SpaceCommand::Drop { space, yes } => definition::remove(context, &space, yes).await,
        SpaceCommand::Put(args) => entries::put(context, &args).await,
        SpaceCommand::Get(args) => entries::get(context, &args).await,
        SpaceCommand::Delete(args) => entries::delete(context, &args).await,
        SpaceCommand::Query(args) => entries::query(context, &args).await,
        SpaceCommand::Retry(args) => retry::run(context, &args).await,
        SpaceCommand::Import(args) => import::run(context, &args).await,
        SpaceCommand::Export(args) => export::run(context, &args).await,
    }
}
