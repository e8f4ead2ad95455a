//! `grid-load`: the load generator, and the consistency check that follows a run. `grid load` starts it.
//!
//! ```text
//!   pace ──schedule──► buyer or bidder, one task per connection ──► session ──WebSocket──► gateways
//!                         │                                           └ reconnects, retries with the same idempotency key
//!                         └──► recorder (latency, rejections, errors, gaps) ──► report
//!   afterwards: check ──HTTP──► the grid's state,  ──`grid`──► the database's rows
//! ```
//!
//! `commands` defines the command line and `harness` has the shared code. The other folders hold the workloads, by area.
//!
//! In an *open loop* (`--rate`) the schedule is fixed in advance and latency is measured from the scheduled time, so a slow
//! grid does not reduce the offered load. In a *closed loop* each connection sends its next request as soon as it has a response.
//!
//! The generator shares a machine with the grid, so a request may cost it only a few microseconds: it starts no extra threads,
//! uses the client crate's low-level API, and parses only the needed parts of each reply.
//!
//! Business rejections, such as a taken seat, are counted but are not errors. Gateways in mode `token` need
//! `--identity-key`: see `harness::identity`.

mod accounts;
mod auctions;
mod cluster;
mod commands;
mod desk;
mod harness;
mod payments;
mod pump;
mod ticketing;
mod units;
mod ycsb;

use std::process::ExitCode;

use clap::{Parser, Subcommand};
// Modules shared with `grid`, re-imported so that paths such as `crate::api` resolve.
use app_checks::{database_query, draw, seat_map};
use cli_shared::{
    api, context, data_dir, failure, output, programs, rolling, svg, tls, value_axis, view, writers,
};
use tracing_subscriber::EnvFilter;

use commands::LoadCommand;
use context::{Context, GlobalArgs};
use harness::identity::{self, IdentityArgs};
use output::Output;

/// The same allocator as in the nodes, so that the system allocator does not slow down the load generator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures the grid under load, and checks afterwards that nothing was lost or sold twice.
#[derive(Debug, Parser)]
#[command(name = "grid-load", version, about, after_help = failure::EXIT_CODES, max_term_width = 100)]
struct Cli {
    #[command(flatten)]
    global: GlobalArgs,
    #[command(flatten)]
    users: IdentityArgs,
    #[command(subcommand)]
    subcommand: TopCommand,
}

/// A workload, given directly or after `load`, which is how `grid load` passes it.
#[derive(Debug, Subcommand)]
enum TopCommand {
    #[command(flatten)]
    Direct(LoadCommand),
    /// Measure the grid under load, and check afterwards that nothing was lost or sold twice
    #[command(subcommand, hide = true)]
    Load(LoadCommand),
}

fn main() -> ExitCode {
    let Cli {
        global,
        users,
        subcommand,
    } = Cli::parse();
    let output = Output { json: global.json };
    let (TopCommand::Direct(command) | TopCommand::Load(command)) = subcommand;
    failure::report_outcome(output, run(global, users, command))
}

fn run(global: GlobalArgs, users: IdentityArgs, command: LoadCommand) -> anyhow::Result<()> {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("warn"));
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(false)
        .init();
    if let Some(warning) = cli_shared::quick_build::warning().filter(|_| !global.json) {
        eprintln!("{warning}");
    }
    harness::machine::raise_open_files_limit();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(command.threads())
        .enable_all()
        .build()?;
    users.install()?;
    let context = Context::for_existing_grid(global).with_named_signer(identity::manager_token);
    let outcome = runtime.block_on(commands::run(&context, command));
    // A blocking task, such as a read of standard input, must not delay the exit.
    runtime.shutdown_background();
    outcome
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }
}
