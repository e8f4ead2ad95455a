//! `grid unit`: creates, deploys and inspects processing units.

mod args;
mod cargo;
pub(super) mod changes;
mod dev;
mod dry_run;
pub(super) mod entities;
mod find;
pub(super) mod limits;
pub(super) mod listings;
mod logs;
mod new;
mod requests;
mod tasks;
mod types;

use clap::Subcommand;
use cli_shared::context::Context;

pub(super) use args::name;
use args::{DestructiveArgs, UnitNameArgs};

/// `grid unit`
#[derive(Debug, Subcommand)]
pub(crate) enum UnitCommand {
    /// Create a Rust project for a unit, with a counter to start from and a copy of the SDK
    New {
        /// Name of the unit, and of the new folder
        #[arg(value_parser = name)]
        name: String,
    },
    /// Deploy a unit, or a new version of one, without a restart
    Deploy(changes::DeployArgs),
    /// Build and deploy a project on each save, and show its log
    Dev(dev::DevArgs),
    /// Generate TypeScript types for the JavaScript client
    Types(types::TypesArgs),
    /// Show or change a unit's budgets, shares of time and quotas
    Limits(limits::LimitsArgs),
    /// List the deployed units with their figures
    List,
    /// Show a unit's handlers, SQL views, webhooks and versions
    Describe(UnitNameArgs),
    /// Show a unit's log lines and failures
    Logs(logs::LogsArgs),
    /// Return to the version before the active one. A migration needs its reverse migration
    Rollback {
        #[command(flatten)]
        unit: UnitNameArgs,
        #[command(flatten)]
        waivers: changes::Waivers,
    },
    /// Delete a unit with all its entities, timers and messages. Its history stays in the database
    Remove(DestructiveArgs),
    /// List a unit's entities
    Entities {
        #[command(flatten)]
        unit: UnitNameArgs,
        /// Continue after the page that printed this cursor
        #[arg(long, value_name = "CURSOR")]
        after: Option<String>,
    },
    /// Query one of a unit's listings or indexes
    Find(Box<find::FindArgs>),
    /// Show an entity's stored state, rows and timers
    Show(entities::ShowArgs),
    /// Replace an entity's state or one of its rows, without running a handler
    Repair(entities::RepairArgs),
    /// Delete an entity with its timers, or one of its rows
    Delete(entities::DeleteArgs),
    /// List the requests that wait for their final answers
    Requests {
        #[command(flatten)]
        unit: UnitNameArgs,
        /// Continue after the page that printed this cursor
        #[arg(long, value_name = "CURSOR")]
        after: Option<String>,
    },
    /// Give a stuck request its final answer. Check the receiver's records first
    Answer(Box<requests::AnswerArgs>),
    /// List failed timers, messages and webhooks with their inputs and errors
    Failed {
        /// A unit, or one entity as UNIT/TYPE/ID
        #[arg(value_name = "NAME", value_parser = tasks::Scope::parse)]
        scope: tasks::Scope,
        /// Continue after the page that printed this cursor
        #[arg(long, value_name = "CURSOR")]
        after: Option<String>,
    },
    /// Run failed timers, messages and webhooks again; for a whole unit, also its failed migrations
    Retry(tasks::RetryArgs),
    /// Show failed timers, messages and webhooks, then drop them. The database keeps their content
    Discard {
        #[command(flatten)]
        selection: tasks::Selection,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

pub(crate) async fn run(context: &Context, command: UnitCommand) -> anyhow::Result<()> {
    match command {
        UnitCommand::New { name } => new::run(context.output, &name),
        UnitCommand::Deploy(args) => changes::deploy(context, args).await,
        UnitCommand::Dev(args) => Box::pin(dev::run(context, args)).await,
        UnitCommand::Types(args) => types::run(context, args).await,
        UnitCommand::Limits(args) => limits::run(context, args).await,
        UnitCommand::List => listings::list(context).await,
        UnitCommand::Describe(unit) => listings::describe(context, &unit.name).await,
        UnitCommand::Logs(args) => logs::run(context, args).await,
        UnitCommand::Rollback { unit, waivers } => {
            changes::roll_back(context, &unit.name, &waivers).await
        }
        UnitCommand::Remove(args) => changes::remove(context, args).await,
        UnitCommand::Entities { unit, after } => {
            entities::list(context, &unit.name, after.as_deref()).await
        }
        UnitCommand::Find(args) => find::run(context, *args).await,
        UnitCommand::Show(args) => entities::show(context, args).await,
        UnitCommand::Repair(args) => entities::repair(context, args).await,
        UnitCommand::Delete(args) => entities::delete(context, args).await,
        UnitCommand::Failed { scope, after } => {
            tasks::list(context, &scope, after.as_deref()).await
        }
        UnitCommand::Requests { unit, after } => {
            requests::list(context, &unit.name, after.as_deref()).await
        }
        UnitCommand::Answer(args) => requests::answer(context, *args).await,
        UnitCommand::Retry(args) => tasks::retry(context, args).await,
        UnitCommand::Discard { selection, yes } => tasks::discard(context, &selection, yes).await,
    }
}
