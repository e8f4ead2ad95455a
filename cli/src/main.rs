//! The `grid` binary: starts nodes and gateways, and provides the operator's commands. It is the only crate that depends on
//! every part of Spacegrid. It contains no auction, seating or replication logic.
//!
//! ```text
//!   grid up ──starts──► grid node × N (data grid + gateway + data pump), grid gateway × M
//!      └──────provides─► PostgreSQL
//!   every other command ──HTTP, WebSocket──► a gateway;  reports and checks ──SQL──► PostgreSQL
//! ```
//!
//! [`cli`] defines the command line, [`dispatch`] selects the subcommand, and [`commands`] implements it. The other modules
//! hold the larger features behind those commands.

mod chart;
mod cli;
mod commands;
mod common;
mod comparison;
mod dispatch;
mod doctor;
mod drawing;
mod help;
mod import;
mod monitor;
mod process;
mod recovery;
mod replay;
mod sample;
mod security;
mod status;
mod supervise;
mod telemetry;
mod video;

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches};
use nix::sys::stat::{Mode, umask};
// Modules shared with the load generator, imported here so that paths such as `crate::api` resolve.
use cli_shared::{
    admin_token, api, context, data_dir, database_query, draw, failure, membership, output,
    private_file, programs, rolling, seat_map, sequence, writers,
};
use sheets::amount;

use cli::Cli;
use context::Context;
use output::Output;

fn main() -> ExitCode {
    if commands::tools::load::is_help_request() {
        let output = Output { json: false };
        return failure::report_outcome(output, commands::tools::load::hand_over());
    }
    let arguments = security::secret_argument::arguments();
    let cli = Cli::from_arg_matches(&help::with_groups(Cli::command()).get_matches_from(arguments))
        .unwrap_or_else(|error| error.exit());
    let output = Output {
        json: cli.global.json,
    };
    failure::report_outcome(output, run(cli))
}

fn run(cli: Cli) -> anyhow::Result<()> {
    if cli.command.keeps_data() {
        // The files hold data of buyers and bidders, so only their owner may read them.
        umask(Mode::S_IRWXG | Mode::S_IRWXO);
    }
    process::logging::begin(&cli.command);
    #[cfg(feature = "jemalloc")]
    if cli.command.serves() {
        process::allocator::prepare();
    }
    #[cfg(debug_assertions)]
    process::planted_panic::plant_if_configured();
    let runtime = process::runtime::build(cli.command.worker_threads())?;
    let context = match cli.command.is_about_a_grid() {
        true => Context::for_existing_grid(cli.global),
        false => Context::new(cli.global),
    };
    let context = context.with_signers(security::keys::signer);
    let outcome = runtime.block_on(dispatch::run(context, cli.command));
    // A blocking task, such as a read of standard input, must not delay the exit.
    runtime.shutdown_background();
    outcome
}
