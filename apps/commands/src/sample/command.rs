//! `grid sample`: prints sample files for `grid import`.

use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Subcommand;
use cli_shared::output::{Output, write_stdout};

use crate::sample;

/// `grid sample …`
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum SampleCommand {
    /// Print an arena with 20,000 seats, for `grid import venue`
    Venue,
    /// Print an auction catalogue with 500 lots, for `grid import lots`
    Lots {
        /// Write the lots' pictures to this directory (12_1.jpg and so on), and print the lots as one sale with sections
        #[arg(long, value_name = "DIR")]
        pictures: Option<PathBuf>,
        /// Include only the first LOTS lots of that sale
        #[arg(long, value_name = "LOTS", requires = "pictures")]
        first: Option<usize>,
    },
}

fn with_pictures(output: Output, folder: &Path, first: Option<usize>) -> anyhow::Result<String> {
    let mut lots = sample::sale();
    lots.truncate(first.unwrap_or(usize::MAX));
    let unwritable = || format!("pictures cannot be written to {}", folder.display());
    std::fs::create_dir_all(folder).with_context(unwritable)?;
    let bar = output.bar(lots.len() as u64, "lots");
    for lot in &lots {
        for (view, file) in (1..).zip(sample::pictures::of_lot(lot)) {
            let path = folder.join(format!("{}_{view}.jpg", lot.number));
            std::fs::write(path, file).with_context(unwritable)?;
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    sample::table(&lots)
}

/// Prints the sample. `--json` has no effect.
pub(crate) fn run(output: Output, command: SampleCommand) -> anyhow::Result<()> {
    let text = match command {
        SampleCommand::Venue => sample::ARENA.to_owned(),
        SampleCommand::Lots { pictures, first } => match pictures {
            Some(folder) => with_pictures(output, &folder, first)?,
            None => sample::LOTS.to_owned(),
        },
    };
    write_stdout(text.as_bytes())
}
