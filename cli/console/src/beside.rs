//! Finds the project's other executables, which a build or package puts in the same directory as the running one.

use std::path::PathBuf;

use anyhow::Context as _;

use crate::failure::Failure;

/// An executable, and the Cargo package that builds it.
#[derive(Clone, Copy, Debug)]
pub struct Program {
    name: &'static str,
    package: &'static str,
}

/// The operator's command-line tool.
pub const GRID: Program = Program {
    name: "grid",
    package: "grid-cli",
};

/// The load generator.
pub const GRID_LOAD: Program = Program {
    name: "grid-load",
    package: "benches",
};

impl Program {
    /// Returns the path of the executable.
    ///
    /// # Errors
    /// [`Failure::Usage`] if it is missing; the message explains how to build it.
    pub fn find(self) -> anyhow::Result<PathBuf> {
        let own = std::env::current_exe().context("cannot find this program's file")?;
        let path = own.with_file_name(self.name);
        if path.is_file() {
            return Ok(path);
        }
        let profile = if cfg!(debug_assertions) {
            ""
        } else {
            "--release "
        };
        let text = format!(
            "there is no {}; build it with `cargo build {profile}-p {}`",
            path.display(),
            self.package
        );
        Err(Failure::Usage(text).into())
    }
}
