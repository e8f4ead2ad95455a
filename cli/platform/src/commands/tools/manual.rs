//! `grid manual`: the pages that `man grid` shows, from the same definitions as `--help`.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, Command};

/// `grid manual`
#[derive(Debug, Args)]
pub(crate) struct ManualArgs {
    /// Output directory; created if it does not exist
    folder: PathBuf,
}

pub(crate) fn run(grid: Command, args: &ManualArgs) -> anyhow::Result<()> {
    let folder = &args.folder;
    let write_error = || format!("{} cannot be written", folder.display());
    std::fs::create_dir_all(folder).with_context(write_error)?;
    clap_mangen::generate_to(grid, folder).with_context(write_error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::definition;
    use processing_unit::NoApps;

    #[test]
    fn every_command_that_is_shown_has_a_page_with_its_options() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let folder = folder.path().join("man");
        run(
            definition(&NoApps),
            &ManualArgs {
                folder: folder.clone(),
            },
        )
        .expect("written");
        let join = std::fs::read_to_string(folder.join("grid-node-join.1")).expect("a page");
        assert!(join.contains("\\-\\-no\\-database"), "{join}");
        assert!(folder.join("grid.1").exists());
        assert!(!folder.join("grid-manual.1").exists());
    }
}
