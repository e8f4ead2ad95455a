//! The platform's part of the `grid` binary: starts nodes and gateways, and provides the operator's commands. The applications
//! add theirs through [`application::CliApplication`].
//!
//! ```text
//!   grid up ──starts──► grid node × N (data grid + gateway + data pump), grid gateway × M
//!      └──────provides─► PostgreSQL
//!   every other command ──HTTP, WebSocket──► a gateway;  reports and checks ──SQL──► PostgreSQL
//! ```
//!
//! [`cli`] defines the command line, [`dispatch`] selects the subcommand, and [`commands`] implements it. The other modules
//! hold the larger features behind those commands.

#![allow(missing_docs, reason = "only this workspace uses the crate")]

pub mod application;
pub mod chart;
pub mod cli;
pub mod commands;
pub mod common;
pub mod comparison;
pub mod configuration;
mod dispatch;
pub mod doctor;
pub mod drawing;
pub mod help;
mod monitor;
pub mod process;
mod recovery;
pub mod replay;
pub mod security;
pub mod status;
pub mod supervise;
pub mod telemetry;
mod version;

use std::process::ExitCode;

use clap::{ArgMatches, FromArgMatches};
use cli_shared::context::{Context, GlobalArgs};
use cli_shared::failure;
use cli_shared::output::Output;
use nix::sys::stat::{Mode, umask};

use application::Build;
use cli::Command;

pub fn main(build: Build) -> ExitCode {
    grid::set_program_version(build.version);
    if commands::tools::load::is_help_request() {
        let output = Output { json: false };
        return failure::report_outcome(output, commands::tools::load::exec(build.features));
    }
    let arguments = security::secret_argument::arguments();
    let matches = help::with_groups(cli::definition(build.apps)).get_matches_from(arguments);
    let global = GlobalArgs::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let output = Output { json: global.json };
    let _last_lines = process::logging::FinishOnDrop;
    failure::report_outcome(output, run(build, global, &matches))
}

fn run(build: Build, global: GlobalArgs, matches: &ArgMatches) -> anyhow::Result<()> {
    let command = match build.apps.parse(matches) {
        Some(command) => Command::App(command),
        None => Command::from_arg_matches(matches).unwrap_or_else(|error| error.exit()),
    };
    if command.writes_private_files() {
        // The files hold data of buyers and bidders, so only their owner may read them.
        umask(Mode::S_IRWXG | Mode::S_IRWXO);
    }
    process::logging::init(&command)?;
    #[cfg(feature = "jemalloc")]
    if command.is_server() {
        process::allocator::prepare();
    }
    #[cfg(debug_assertions)]
    process::planted_panic::plant_if_configured();
    let runtime = process::runtime::build(command.worker_threads())?;
    let context = match command.uses_existing_grid() {
        true => Context::for_existing_grid(global),
        false => Context::new(global),
    };
    let context = context.with_signers(security::keys::signer);
    let outcome = runtime.block_on(dispatch::run(build, context, command, matches));
    // A blocking task, such as a read of standard input, must not delay the exit.
    runtime.shutdown_background();
    security::audit_log::finish();
    outcome
}
