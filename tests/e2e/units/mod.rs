//! Deployed processing units.

mod builds;
mod calls;
mod clients;
mod dry_run;
pub(crate) mod export;
mod no_apps;
pub(crate) mod repairs;
mod seats;
mod services;
pub(crate) mod sql;
mod tools;
mod upgrades;

use std::io::Write as _;

use serde_json::Value;
use tempfile::NamedTempFile;

use crate::support::{Grid, Outcome};

pub(crate) fn module_file(module: &[u8]) -> NamedTempFile {
    let mut file = NamedTempFile::new().expect("a temporary file");
    file.write_all(module).expect("written");
    file
}

/// Runs `grid unit deploy`, which may fail.
pub(crate) fn try_deploy(grid: &Grid, module: &[u8], arguments: &[&str]) -> Outcome {
    let file = module_file(module);
    let path = file.path().to_str().expect("a plain path");
    grid.run(&[&["unit", "deploy", path], arguments].concat())
}

/// Deploys a module, and returns the command's JSON output.
pub(crate) fn deploy(grid: &Grid, module: &[u8], arguments: &[&str]) -> Value {
    try_deploy(grid, module, arguments).done()
}
