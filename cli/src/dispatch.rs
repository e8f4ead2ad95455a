//! Maps each parsed subcommand to its implementation in [`crate::commands`].

use app_rules::archive::ended::Kind;

use crate::cli::Command;
use crate::commands::storage::archive::{DeskCommand, SaleCommand, archive};
use crate::commands::{
    accounts, auctions, audit, cluster, export, import, operations, pump, scale, security, server,
    sql, storage, ticketing, tools, units, up,
};
use crate::context::Context;

/// Runs a command. A command whose database queries have no timeout is aborted if the database stops responding.
pub(crate) async fn run(context: Context, command: Command) -> anyhow::Result<()> {
    let database_url = context.resolved_database_url();
    let reads_at_length = command.reads_database_at_length();
    tokio::select! {
        done = Box::pin(dispatch(context, command)) => done,
        error = sql::database::await_unresponsive(&database_url), if reads_at_length => Err(error.into()),
    }
}

async fn dispatch(context: Context, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Up(args) => up::run(context, args).await,
        Command::Node(command) => cluster::members::run(context, *command).await,
        Command::Gateway(args) => server::gateway::run(&context, *args).await,
        Command::Video(args) => server::video::run(&context, args).await,
        Command::Restart(args) => cluster::restart::run(&context, args).await,
        Command::Clock(command) => cluster::clock::run(&context, command).await,
        Command::Upgrade(command) => cluster::upgrade::run(&context, command).await,
        Command::Status(args) => operations::status::run(&context, args).await,
        Command::Doctor(args) => operations::doctor::run(&context, args).await,
        Command::Leaders(args) => cluster::leaders::run(&context, args).await,
        Command::Placement(command) => cluster::placement::run(&context, command).await,
        Command::Scale(command) => scale::run(&context, command).await,
        Command::Entities(args) => operations::entities::run(&context, args).await,
        Command::Partition(command) => cluster::partition::run(&context, command).await,
        Command::Pump(command) => pump::run(&context, command).await,
        Command::Export(command) => export::run(&context, command).await,
        Command::Audit(command) => audit::run(&context, command).await,
        Command::Snapshot(command) => storage::snapshot::run(&context, command).await,
        Command::Backup(command) => storage::backup::run(context, command).await,
        Command::Restore(args) => storage::restore::run(context, args).await,
        Command::Certs(command) => security::certs::run(&context, command),
        Command::Token(command) => security::token::run(&context, command),
        Command::Session(command) => accounts::session::run(&context, command).await,
        Command::Unit(command) => units::run(&context, command).await,
        Command::Import(command) => import::run(&context, command).await,
        Command::Sample(command) => tools::sample::run(context.output, command),
        Command::Event(command) => ticketing::event::run(&context, command).await,
        Command::WaitingRoom(command) => ticketing::waiting_room::run(&context, command).await,
        Command::Auction(command) => auctions::auction::run(&context, command).await,
        Command::Sale(SaleCommand::Archive(args)) => archive(&context, Kind::Sale, args).await,
        Command::Desk(DeskCommand::Archive(args)) => archive(&context, Kind::Requests, args).await,
        Command::Call(args) => tools::call::run(&context, args).await,
        Command::Person(command) => accounts::person::run(&context, command).await,
        Command::Texts(args) => accounts::email_templates::run(&context, &args),
        Command::Outbox(command) | Command::Errands(command) => {
            operations::outbox::run(&context, command).await
        }
        Command::Report(args) => sql::report::run(&context, args).await,
        Command::Replay(args) => sql::replay::run(&context, args).await,
        Command::DatabaseQueries => sql::queries::run(&context).await,
        Command::Load(_) => tools::load::hand_over(),
        Command::Verify(args) => operations::verify::run(&context, args).await,
        Command::Completions(args) => tools::completions::run(args),
        Command::Manual(args) => tools::manual::run(&args),
    }
}
