//! `grid-sim`: runs seeds, each in its own process, and prints those that fail with a command to reproduce them.

mod arguments;
mod batch;
mod report;

use std::process::ExitCode;

use clap::Parser;

use arguments::{Action, Arguments};

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let result = match &arguments.action {
        Action::Run(run) => match run.seed {
            Some(seed) => batch::run_in_process(run, seed),
            None => batch::run_many(run),
        },
        Action::Same(same) => batch::run_twice(same),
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
