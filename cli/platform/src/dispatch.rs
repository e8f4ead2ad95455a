//! Maps each parsed subcommand to its implementation in [`crate::commands`].

use clap::ArgMatches;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use processing_unit::NoApps;

use crate::application::{Build, needs_apps};
use crate::cli::{Command, definition};
use crate::commands::{
    audit, cluster, export, operations, pump, scale, security, server, spaces, sql, standby,
    storage, tools, units, up,
};

/// Runs a command. A command whose database queries have no timeout is aborted if the database stops responding.
pub(crate) async fn run(
    mut build: Build,
    context: Context,
    command: Command,
    matches: &ArgMatches,
) -> anyhow::Result<()> {
    let database_url = context.resolved_database_url();
    let has_unbounded_queries = command.has_unbounded_queries();
    let is_listing = matches!(&command, Command::Call(args) if args.name.is_none())
        || matches!(&command, Command::Report(args) if args.name.is_none());
    if is_listing && context.local_grid_lacks_apps() {
        build.apps = &NoApps;
    }
    let is_app_command = command.needs_apps(build.apps);
    if is_app_command && context.local_grid_lacks_apps() {
        return Err(needs_apps("this command").into());
    }
    let outcome = tokio::select! {
        done = Box::pin(dispatch(build, context.clone(), command, matches)) => done,
        error = sql::database::await_unresponsive(&database_url), if has_unbounded_queries => Err(error.into()),
    };
    // Only a failed command queries the status, so that others need no admin token and no extra request.
    if is_app_command
        && let Err(error) = &outcome
        && let Some(Failure::Refused { .. }) = error.downcast_ref()
        && context.running_grid_lacks_apps().await
    {
        return Err(needs_apps("this command").into());
    }
    outcome
}

async fn dispatch(
    build: Build,
    context: Context,
    command: Command,
    matches: &ArgMatches,
) -> anyhow::Result<()> {
    match command {
        Command::Up(args) => up::run(build, context, args, matches).await,
        Command::Node(command) => cluster::members::run(build, context, *command).await,
        Command::Gateway(args) => server::gateway::run(build, &context, *args).await,
        Command::Restart(args) => cluster::restart::run(&context, args).await,
        Command::Clock(command) => cluster::clock::run(&context, command).await,
        Command::Upgrade(command) => cluster::upgrade::run(&context, command).await,
        Command::Status(args) => operations::status::run(&context, args).await,
        Command::Doctor(args) => operations::doctor::run(build, &context, args).await,
        Command::Leaders => cluster::leaders::run(&context).await,
        Command::Placement(command) => cluster::placement::run(&context, command).await,
        Command::Scale(command) => scale::run(&context, command).await,
        Command::Entities(args) => operations::entities::run(&context, args).await,
        Command::Partition(command) => cluster::partition::run(&context, command).await,
        Command::Pump(command) => pump::run(build, &context, command).await,
        Command::Export(command) => export::run(&context, command).await,
        Command::Audit(command) => audit::run(build, &context, command).await,
        Command::Snapshot(command) => storage::snapshot::run(&context, command).await,
        Command::Backup(command) => storage::backup::run(build, context, command).await,
        Command::Restore(args) => storage::restore::run(build, context, args).await,
        Command::Standby(command) => standby::run(build, context, command).await,
        Command::Certs(command) => security::certs::run(&context, command),
        Command::Operator(command) => security::operator::run(&context, command).await,
        Command::Token(command) => security::token::run(build, &context, command).await,
        Command::Space(command) => Box::pin(spaces::run(&context, command)).await,
        Command::Unit(command) => units::run(&context, command).await,
        Command::Call(args) => tools::call::run(build.apps, &context, args).await,
        Command::Outbox(command) | Command::Errands(command) => {
            operations::outbox::run(&context, command).await
        }
        Command::Report(args) => sql::report::run(build, &context, args, matches).await,
        Command::Replay(args) => match args.unit_entity() {
            Some(entity) => sql::replay::of_unit(build.apps.sql(), &context, &args, entity).await,
            // A build with the applications has parsed this as one of their commands.
            None => Err(needs_apps("a replay by UUID instead of UNIT/TYPE/ID").into()),
        },
        Command::Load(_) => tools::load::exec(build.features),
        Command::Verify(args) => operations::verify::run(build, &context, args).await,
        Command::Completions(args) => tools::completions::run(definition(build.apps), args),
        Command::Manual(args) => tools::manual::run(definition(build.apps), &args),
        Command::App(command) => command.run(&context).await,
    }
}
