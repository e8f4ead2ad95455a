//! The top-level command line. The doc comments in this file and on each argument type are the text of `--help`.

use std::num::NonZeroUsize;

use clap::{CommandFactory, Parser, Subcommand};
use cli_shared::context::GlobalArgs;
use cli_shared::failure::EXIT_CODES;
use processing_unit::NoApps;

use crate::application::{AppCommand, CliApplication};
use crate::commands::cluster::{clock, members, partition, placement, restart, upgrade};
use crate::commands::operations::{doctor, entities, outbox, status, verify};
use crate::commands::security::{certs, operator, token};
use crate::commands::server::gateway;
use crate::commands::sql::{replay, report};
use crate::commands::storage::{backup, snapshot};
use crate::commands::tools::{call, completions, load, manual};
use crate::commands::{audit, export, pump, scale, spaces, standby, units, up};
use crate::recovery::restore_args::RestoreArgs;

/// Run and operate Spacegrid, a replicated in-memory data grid.
#[derive(Debug, Parser)]
#[command(name = "grid", after_help = EXIT_CODES, max_term_width = 100)]
struct Cli {
    #[command(flatten)]
    global: GlobalArgs,
    #[command(subcommand)]
    command: Command,
}

/// The whole command line of a binary with these applications.
pub fn definition(apps: &dyn CliApplication) -> clap::Command {
    let level = Some(processing_unit::LEVEL_NEWEST);
    let version = crate::version::describe(grid::program_version(), level);
    let job_kinds = Vec::from_iter(apps.sql().kind().job_kinds().iter().map(|kind| kind.0));
    let with_kinds =
        |retry: clap::Command| retry.mut_arg("kind", |kind| kind.value_parser(job_kinds));
    let grid = Cli::command()
        .version(&*version.leak())
        .mut_subcommand("report", |command| {
            report::with_filters(apps.sql(), command)
        })
        .mut_subcommand("outbox", |outbox| {
            outbox.mut_subcommand("retry", with_kinds)
        });
    match apps.sql().has_apps() {
        true => apps.extend_command_line(grid),
        false => hide_app_options(grid),
    }
}

/// Hides the released options of the platform's commands that only the applications use.
fn hide_app_options(command: clap::Command) -> clap::Command {
    let hidden: &[&str] = match command.get_name() {
        "node" | "gateway" => &["payments", "mail"],
        "replay" => &["lot", "viewer"],
        "resync" => &["entity"],
        _ => &[],
    };
    let hide = |option: clap::Arg| match hidden.contains(&option.get_id().as_str()) {
        true => option.hide(true),
        false => option,
    };
    command.mut_args(hide).mut_subcommands(hide_app_options)
}

/// The subcommands of `grid`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a grid on this machine: nodes, gateways and database
    Up(up::UpArgs),
    /// Add, remove or list nodes, or run a single node (`grid up` does this for you)
    Node(Box<members::NodeCommand>),
    /// Run a standalone gateway, to serve more clients than the nodes' gateways can
    Gateway(Box<gateway::GatewayArgs>),
    /// Restart nodes on this machine one at a time, without downtime
    Restart(restart::RestartArgs),
    /// Show the progress of a rolling upgrade, or finish it
    #[command(subcommand)]
    Upgrade(upgrade::UpgradeCommand),
    /// Confirm the system clock when the grid does not trust it
    #[command(subcommand)]
    Clock(clock::ClockCommand),
    /// Show the grid's health: nodes, partitions and database lag
    Status(status::StatusArgs),
    /// Diagnose an unhealthy grid and suggest fixes
    Doctor(doctor::DoctorArgs),
    /// Show which node leads which partition
    Leaders,
    /// Show where leaders and replicas are and will go, and set preferences for leaders
    Placement(placement::PlacementCommand),
    /// Show how many nodes and gateways the grid needs, and configure the autoscaler
    Scale(scale::ScaleCommand),
    /// List the entities that have used the most of their byte budgets
    Entities(entities::EntitiesArgs),
    /// Show partitions, or rebuild a replica
    #[command(subcommand)]
    Partition(partition::PartitionCommand),
    /// Show, pause or resume the writes to the database, and handle dead letters
    #[command(subcommand)]
    Pump(pump::PumpCommand),
    /// Show the exporter, which publishes change events to NATS JetStream
    #[command(subcommand)]
    Export(export::ExportCommand),
    /// Verify that the database was not tampered with, and prove single changes
    #[command(subcommand)]
    Audit(audit::AuditCommand),
    /// Take or list snapshots
    #[command(subcommand)]
    Snapshot(snapshot::SnapshotCommand),
    /// Create, verify or restore a backup
    #[command(subcommand)]
    Backup(backup::BackupCommand),
    /// Restore a grid from the database, alone or with a backup, into an empty --data-dir
    Restore(RestoreArgs),
    /// Watch a second site, let it take over, or hand over to it
    #[command(subcommand)]
    Standby(standby::StandbyCommand),
    /// Create and show certificates for mutual TLS between nodes
    #[command(subcommand)]
    Certs(certs::CertsCommand),
    /// Issue tokens signed with the grid's identity key, revoke them, or list revocations
    #[command(subcommand)]
    Token(token::TokenCommand),
    /// Add, list or revoke operators, each with a token of their own
    #[command(subcommand)]
    Operator(operator::OperatorCommand),
    /// Create spaces; write, query, import and export their JSON entries
    #[command(subcommand)]
    Space(spaces::SpaceCommand),
    /// Create, deploy and inspect your own processing units
    #[command(subcommand)]
    Unit(units::UnitCommand),
    /// Make an API call; without a name, list the calls
    Call(call::CallArgs),
    /// List, retry or drop outbox jobs: external side effects such as payments and emails
    #[command(subcommand)]
    Outbox(outbox::OutboxCommand),
    /// Older name of `outbox`
    // Not a clap alias: scripts that were written for earlier releases look for this command in `--help`.
    #[command(subcommand, mut_subcommands = outbox::with_released_value_names)]
    Errands(outbox::OutboxCommand),
    /// List the SQL reports, or run one
    Report(report::ReportArgs),
    /// Replay the history of an auction, an event, a sale or a unit's entity step by step
    Replay(replay::ReplayArgs),
    /// Run a load test, then check that nothing was lost or sold twice
    #[command(disable_help_flag = true)]
    Load(load::LoadArgs),
    /// Compare the replicas with each other, and the database with the grid
    Verify(verify::VerifyArgs),
    /// Print a shell completion script
    Completions(completions::CompletionsArgs),
    /// Write a man page for each command, for packaging
    #[command(hide = true)]
    Manual(manual::ManualArgs),
    #[command(skip)]
    App(Box<dyn AppCommand>),
}

impl Command {
    /// Whether the command runs a server, which logs at level `info`.
    pub(crate) fn is_server(&self) -> bool {
        match self {
            Self::Node(command) => command.runs_a_node(),
            Self::Scale(command) => command.runs_a_driver(),
            Self::Gateway(_) => true,
            Self::App(command) => command.is_server(),
            _ => false,
        }
    }

    /// Whether the command writes files that other accounts on this machine must not read.
    pub(crate) fn writes_private_files(&self) -> bool {
        self.is_server()
            || matches!(
                self,
                Self::Up(_) | Self::Backup(_) | Self::Restore(_) | Self::Standby(_)
            )
    }

    /// Whether the command targets an existing grid, rather than creating or running one.
    pub(crate) fn uses_existing_grid(&self) -> bool {
        match self {
            Self::Up(_) | Self::Gateway(_) | Self::Restore(_) | Self::Certs(_) => false,
            Self::Node(command) => !command.runs_a_node(),
            Self::Unit(command) => !matches!(command, units::UnitCommand::New { .. }),
            Self::Standby(command) => matches!(command, standby::StandbyCommand::Handover(_)),
            Self::Backup(command) => !matches!(command, backup::BackupCommand::Restore(_)),
            _ => true,
        }
    }

    /// Whether the command runs database queries that have no timeout.
    pub(crate) fn has_unbounded_queries(&self) -> bool {
        match self {
            Self::Pump(_)
            | Self::Audit(_)
            | Self::Restore(_)
            | Self::Standby(
                standby::StandbyCommand::Promote(_) | standby::StandbyCommand::Compare(_),
            )
            | Self::Report(_)
            | Self::Replay(_)
            | Self::Verify(_) => true,
            Self::App(command) => command.has_unbounded_queries(),
            _ => false,
        }
    }

    /// Whether the command fails on a grid without the applications.
    pub(crate) fn needs_apps(&self, apps: &dyn CliApplication) -> bool {
        match self {
            Self::App(command) => command.needs_apps(),
            Self::Replay(args) => args.unit_entity().is_none(),
            Self::Call(args) => args.name.as_ref().is_some_and(|name| {
                apps.calls().named(name).is_some() && NoApps.calls().named(name).is_none()
            }),
            _ => false,
        }
    }

    /// The number of runtime threads; `None` means one per core.
    pub(crate) fn worker_threads(&self) -> Option<usize> {
        match self {
            Self::Node(command) if command.runs_a_node() => command.threads(),
            Self::Gateway(args) => args.threads.map(NonZeroUsize::get),
            _ => Some(2),
        }
    }

    /// Whether `--log-json` was given.
    pub(crate) fn logs_json(&self) -> bool {
        match self {
            Self::Node(command) => command.logs_json(),
            Self::Gateway(args) => args.log_json,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        definition(&NoApps).debug_assert();
    }

    #[test]
    fn help_lists_released_names() {
        for (line, released) in [
            ("grid --help", "\n  errands "),
            ("grid errands retry --help", "<ERRAND>"),
            ("grid errands drop --help", "<ERRAND>"),
            ("grid verify --help", "  --patience <"),
            ("grid pump resync --help", "  --patience <"),
            ("grid node drain --help", "  --patience <"),
        ] {
            let help = Cli::try_parse_from(line.split(' ')).map(drop);
            let help = help.expect_err(line).to_string();
            assert!(help.contains(released), "{help}");
        }
    }

    #[test]
    fn released_names_parse_to_the_same_commands() {
        let parse = |line: &str| {
            let cli = Cli::try_parse_from(line.split(' '));
            format!("{:?}", cli.expect(line).command).replace("Errands", "Outbox")
        };
        for (released, current) in [
            ("errands list", "outbox list"),
            ("errands retry 3:17", "outbox retry 3:17"),
            ("errands drop 3:17", "outbox drop 3:17"),
            ("errands release", "outbox release"),
            ("verify --patience 5", "verify --timeout 5"),
            ("pump resync --patience 5", "pump resync --timeout 5"),
            ("node drain 2 --patience 5", "node drain 2 --timeout 5"),
        ] {
            assert_eq!(
                parse(&format!("grid {released}")),
                parse(&format!("grid {current}"))
            );
        }
    }
}
