//! The simulator's command-line arguments.

use std::ops::Range;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};

/// Simulate a whole cluster deterministically: the same seed gives the same run.
#[derive(Debug, Parser)]
#[command(name = "grid-sim", version)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) action: Action,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// Run the simulation for one or more seeds.
    ///
    /// Exit codes: 0 if all seeds passed, 1 if a seed failed, 2 if the command could not run.
    Run(Run),
}

#[derive(Clone, Debug, Args)]
pub(crate) struct Run {
    /// Run a single seed in the current process.
    #[arg(long, conflicts_with_all = ["seeds", "fresh"])]
    pub(crate) seed: Option<u64>,
    /// Run a range of seeds, `A..B`, excluding B.
    #[arg(long, value_parser = range)]
    pub(crate) seeds: Option<Range<u64>>,
    /// Also run this many random seeds, and print them.
    #[arg(long, default_value_t = 0)]
    pub(crate) fresh: u64,
    /// Stop starting new seeds after this many minutes.
    #[arg(long)]
    pub(crate) minutes: Option<f64>,
    /// Number of seeds to run in parallel [default: one per core].
    #[arg(long)]
    pub(crate) jobs: Option<usize>,
    /// Stop at the first seed that fails.
    #[arg(long)]
    pub(crate) first_failure: bool,
    /// Inject a bug that the simulation must detect: skip-fsync, ignore-sync-error, reply-before-commit,
    /// drop-dedup-record, endless-lease, believe-own-clock, same-disk, old-disk, early-voter, same-epoch,
    /// lost-letter, repeated-letter, late-letter, forgotten-doubt.
    #[arg(long)]
    pub(crate) bug: Option<String>,
    /// Number of partitions, overriding the number derived from the seed.
    #[arg(long)]
    pub(crate) partitions: Option<u32>,
    /// Run the autoscaler and the placement policy in every seed.
    #[arg(long)]
    pub(crate) elastic: bool,
    /// Plant panics in every seed, which a simulated operator skips.
    #[arg(long)]
    pub(crate) panics: bool,
    /// Run the unit with groups, requests and row migrations in every seed.
    #[arg(long, conflicts_with = "panics")]
    pub(crate) bank: bool,
    /// Write a trace of every step to this file (requires --seed).
    #[arg(long, requires = "seed")]
    pub(crate) trace: Option<PathBuf>,
    /// Print the nodes' logs, filtered by `RUST_LOG` (requires --seed).
    #[arg(long, requires = "seed")]
    pub(crate) log: bool,
    /// Print one JSON object per seed.
    #[arg(long)]
    pub(crate) json: bool,
}

impl Run {
    /// The flags that, besides the seed, are needed to reproduce a run.
    pub(crate) fn repeat_flags(&self) -> Vec<String> {
        let bug = self.bug.iter().map(|bug| format!("--bug={bug}"));
        let partitions = self.partitions.iter();
        let partitions = partitions.map(|count| format!("--partitions={count}"));
        let elastic = self.elastic.then(|| "--elastic".to_owned());
        let panics = self.panics.then(|| "--panics".to_owned());
        let bank = self.bank.then(|| "--bank".to_owned());
        bug.chain(partitions)
            .chain(elastic)
            .chain(panics)
            .chain(bank)
            .collect()
    }
}

fn range(text: &str) -> Result<Range<u64>, String> {
    let (first, end) = text.split_once("..").ok_or("expected A..B")?;
    let number = |text: &str| text.parse().map_err(|_| format!("{text} is not a number"));
    Ok(number(first)?..number(end)?)
}
