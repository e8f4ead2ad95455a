//! The applications' subcommands. The doc comments on the variants and on each argument type are the text of `--help`.

use app_rules::archive::ended::Kind;
use clap::{ArgMatches, Args, FromArgMatches, Subcommand};
use cli_platform::application::{AppCommand, Task};
use cli_platform::commands::sql::replay::ReplayArgs;
use cli_shared::context::Context;

use crate::accounts::{email_templates, person, session};
use crate::archive::{DeskCommand, SaleCommand, archive};
use crate::auctions::{auction, dispute};
use crate::ticketing::{event, waiting_room};
use crate::up::UpArgs;
use crate::{database_queries, import, proof, reconcile, replay, sample, video};

/// Run and operate Spacegrid, a replicated in-memory data grid with ticketing and auction applications.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run the media server of live sales (`grid up --video` does this for you)
    Video(video::command::VideoArgs),
    /// Revoke a user's sessions
    #[command(subcommand)]
    Session(session::SessionCommand),
    /// Import a venue, auction lots or exchange rates from a file
    #[command(subcommand)]
    Import(Box<import::ImportCommand>),
    /// Print a sample file for `grid import`
    #[command(subcommand)]
    Sample(sample::command::SampleCommand),
    /// List, show, create and archive ticketed events
    #[command(subcommand)]
    Event(Box<event::EventCommand>),
    /// Manage an event's waiting room, with its lottery and its passes
    #[command(subcommand, name = "waitingroom")]
    WaitingRoom(waiting_room::WaitingRoomCommand),
    /// Create, list and control single auctions
    #[command(subcommand)]
    Auction(Box<auction::AuctionCommand>),
    /// Archive sales with lots
    #[command(subcommand)]
    Sale(SaleCommand),
    /// Archive the closed requests of support desks
    #[command(subcommand)]
    Desk(DeskCommand),
    /// Export or erase a user's personal data
    #[command(subcommand)]
    Person(person::PersonCommand),
    /// After a restore, compare the payment providers' records with the grid
    #[command(subcommand)]
    Reconcile(reconcile::ReconcileCommand),
    /// Write the email templates to a directory for editing (see `mail.texts_dir`)
    Texts(email_templates::TextsArgs),
    /// Answer the load generator's database queries, one per line
    #[command(hide = true, alias = "database-questions")]
    DatabaseQueries,
    #[command(skip)]
    Audit(AuditCommand),
    #[command(skip)]
    Proof(proof::AppProofArgs),
    #[command(skip)]
    Replay(Box<ReplayArgs>),
}

// A doc comment would replace the description of `grid audit`.
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Export a lot's bids, clerk actions, proofs and video into a folder that can be verified offline
    Dispute(dispute::DisputeArgs),
}

/// Adds the applications' subcommands and options to the platform's.
pub(crate) fn extend(grid: clap::Command) -> clap::Command {
    let grid =
        Command::augment_subcommands(grid).mut_subcommands(|command| match command.get_name() {
            "up" => UpArgs::augment_args(command),
            "audit" => extend_audit(command),
            _ => command,
        });
    [
        "gateway video",
        "token session",
        "outbox reconcile",
        "unit import sample event waitingroom auction sale desk",
        "call person texts",
    ]
    .into_iter()
    .fold(grid, list_together)
}

fn extend_audit(audit: clap::Command) -> clap::Command {
    let audit = audit.mut_subcommands(|command| match command.get_name() {
        "proof" => proof::redefine(&command),
        _ => command,
    });
    list_together(AuditCommand::augment_subcommands(audit), "proof dispute")
}

/// Makes help and man pages list these subcommands in a row, where the first one is.
fn list_together(parent: clap::Command, names: &str) -> clap::Command {
    let names: Vec<&str> = names.split(' ').collect();
    let first = parent
        .find_subcommand(names[0])
        .map_or(0, clap::Command::get_display_order);
    parent.mut_subcommands(|command| {
        let order = command.get_display_order();
        match names.iter().position(|name| *name == command.get_name()) {
            Some(offset) => command.display_order(first + offset),
            None if order > first => command.display_order(order + names.len()),
            None => command,
        }
    })
}

/// `None` for a command of the platform.
pub(crate) fn parse(matches: &ArgMatches) -> Option<Command> {
    match matches.subcommand()? {
        ("audit", audit) => Some(match audit.subcommand()? {
            ("proof", args) => Command::Proof(proof::AppProofArgs::from_arg_matches(args).ok()?),
            _ => Command::Audit(AuditCommand::from_arg_matches(audit).ok()?),
        }),
        ("replay", args) => {
            let args = Box::new(ReplayArgs::from_arg_matches(args).ok()?);
            args.unit_entity()
                .is_none()
                .then_some(Command::Replay(args))
        }
        _ => Command::from_arg_matches(matches).ok(),
    }
}

impl AppCommand for Command {
    fn is_server(&self) -> bool {
        matches!(self, Self::Video(_))
    }

    fn has_unbounded_queries(&self) -> bool {
        matches!(
            self,
            Self::Audit(_)
                | Self::Proof(_)
                | Self::Replay(_)
                | Self::Person(_)
                | Self::DatabaseQueries
        )
    }

    fn needs_apps(&self) -> bool {
        !matches!(
            self,
            Self::Sample(_) | Self::Texts(_) | Self::Proof(_) | Self::DatabaseQueries
        )
    }

    fn run(self: Box<Self>, context: &Context) -> Task<'_, ()> {
        Box::pin(dispatch(context, *self))
    }
}

async fn dispatch(context: &Context, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Video(args) => video::command::run(context, args).await,
        Command::Session(command) => session::run(context, command).await,
        Command::Import(command) => import::run(context, *command).await,
        Command::Sample(command) => sample::command::run(context.output, command),
        Command::Event(command) => event::run(context, *command).await,
        Command::WaitingRoom(command) => waiting_room::run(context, command).await,
        Command::Auction(command) => auction::run(context, *command).await,
        Command::Sale(SaleCommand::Archive(args)) => archive(context, Kind::Sale, args).await,
        Command::Desk(DeskCommand::Archive(args)) => archive(context, Kind::Requests, args).await,
        Command::Person(command) => person::run(context, command).await,
        Command::Reconcile(command) => reconcile::run(context, command).await,
        Command::Texts(args) => email_templates::run(context, &args),
        Command::Proof(args) => proof::run(context, &args).await,
        Command::Replay(args) => Box::pin(replay::run(context, &args)).await,
        Command::DatabaseQueries => database_queries::run(context).await,
        Command::Audit(AuditCommand::Dispute(args)) => dispute::run(context, &args).await,
    }
}

#[cfg(test)]
mod tests {
    use cli_platform::application::CliApplication;
    use cli_platform::cli::definition;
    use cli_platform::help::with_groups;
    use processing_unit::NoApps;

    use super::*;
    use crate::Apps;

    #[test]
    fn the_command_line_is_consistent() {
        definition(&Apps).debug_assert();
    }

    #[test]
    fn only_the_applications_commands_are_parsed_here() {
        let parsed = |line: &str| {
            let matches = definition(&Apps).try_get_matches_from(format!("grid {line}").split(' '));
            parse(&matches.expect(line))
        };
        for name in ["database-questions", app_checks::database_query::COMMAND] {
            assert!(matches!(parsed(name), Some(Command::DatabaseQueries)));
        }
        let id = uuid::Uuid::nil();
        for line in [
            format!("replay {id}"),
            format!("audit proof --bid {id} --out file"),
        ] {
            assert!(parsed(&line).is_some(), "{line}");
        }
        for line in [
            "audit key",
            "up --demo",
            "status",
            "replay counter/counter/visits",
        ] {
            assert!(parsed(line).is_none(), "{line}");
        }
    }

    #[test]
    fn a_proof_takes_one_of_three_subjects() {
        let help = definition(&Apps).try_get_matches_from(["grid", "audit", "proof", "--help"]);
        let help = help.expect_err("help").to_string();
        assert!(help.starts_with("Create a proof"), "{help}");
        let subjects = "<--bid <UUID>|--ticket <UUID>|--change <POSITION>>";
        assert!(help.contains(subjects), "{help}");
    }

    /// Reads the list as a script would.
    fn listed_commands(help: &str) -> Vec<&str> {
        let lines = help.lines().skip_while(|line| *line != "Commands:");
        let lines = lines.take_while(|line| !line.is_empty());
        let names = lines.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        let mut names: Vec<_> = names.filter(|name| !name.is_empty()).collect();
        names.sort_unstable();
        names
    }

    #[test]
    fn each_command_is_in_one_group_and_fits_on_a_line() {
        for apps in [&Apps as &dyn CliApplication, &NoApps] {
            let plain = definition(apps).render_help().to_string();
            let grouped = with_groups(definition(apps)).render_help().to_string();
            assert_eq!(listed_commands(&grouped), listed_commands(&plain));
            assert!(grouped.contains("\n Run a grid\n  up "), "{grouped}");
            assert_eq!(
                grouped.lines().find(|line| line.chars().count() > 100),
                None
            );
        }
    }
}
