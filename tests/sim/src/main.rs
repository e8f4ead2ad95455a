//! `grid-sim`: runs seeds, each in its own process, and prints those that fail with a command to reproduce them.

mod arguments;
mod batch;
mod report;

use std::process::ExitCode;

use clap::Parser;

use arguments::{Action, Arguments};

fn main() -> ExitCode {
    let Action::Run(run) = Arguments::parse().action;
    let result = match run.seed {
        Some(seed) => batch::run_in_process(&run, seed),
        None => batch::run_many(&run),
    };
    match result {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            report::problem(&error);
            ExitCode::from(2)
        }
    }
}
