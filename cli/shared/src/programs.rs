//! Finds the project's other executables, which a build or package puts in the same directory as the running one.

use std::path::PathBuf;

use anyhow::Context as _;

use crate::failure::Failure;
use crate::quick_build::IS_QUICK;

/// An executable's file name.
#[derive(Clone, Copy, Debug)]
pub struct Program(&'static str);

/// The operator's command-line tool.
pub const GRID: Program = Program("grid");

/// The load generator.
pub const GRID_LOAD: Program = Program("grid-load");

/// The path of the running program. It stays usable after a build or a package has replaced the file.
///
/// # Errors
/// If the operating system does not report it.
pub fn current_exe() -> anyhow::Result<PathBuf> {
    let own = std::env::current_exe().context("cannot find this program's file")?;
    // Linux marks the path of a replaced file.
    let replaced = own
        .to_str()
        .and_then(|path| path.strip_suffix(" (deleted)"));
    Ok(replaced.map(PathBuf::from).unwrap_or(own))
}

impl Program {
    /// Returns the path of the executable.
    ///
    /// # Errors
    /// [`Failure::Usage`] if it is missing; the message explains how to build it.
    pub fn find(self) -> anyhow::Result<PathBuf> {
        let path = current_exe()?.with_file_name(self.0);
        if path.is_file() {
            return Ok(path);
        }
        // With both packages selected, cargo reuses the dependencies that `./up` has compiled.
        let options = if IS_QUICK {
            "--no-default-features --features quick"
        } else {
            "--release"
        };
        let text = format!(
            "there is no {}; build it in a checkout with `cargo build {options} -p grid-cli -p benches`",
            path.display()
        );
        Err(Failure::Usage(text).into())
    }
}
