//! `grid unit logs`.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::output::Output;
use grid_core::Timestamp;
use processing_unit::Moment;
use processing_unit::units::LogLine;
use serde::Deserialize;

use super::args::UnitNameArgs;

pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(crate) struct LogsArgs {
    #[command(flatten)]
    unit: UnitNameArgs,
    /// Number of recent lines to show; each partition keeps 200
    #[arg(long, short = 'n', default_value_t = 100)]
    lines: usize,
    /// Keep printing new lines
    #[arg(long, short = 'f')]
    follow: bool,
}

#[derive(Deserialize)]
pub(super) struct Logs {
    /// Each with its partition's number.
    lines: Vec<(u32, LogLine)>,
    unreachable: Vec<u32>,
}

fn text(lines: &[&LogLine]) -> String {
    let line = |line: &&LogLine| {
        let level = if line.is_error { "error" } else { "info " };
        // Indented, so that a unit's text cannot pass for another line.
        let text = line.text.replace('\n', "\n    ");
        format!(
            "{} {level} v{} {} {}: {text}",
            Moment(line.at),
            line.version,
            line.entity,
            line.handler
        )
    };
    lines.iter().map(line).collect::<Vec<_>>().join("\n")
}

impl Logs {
    /// Prints nothing if there are no lines.
    pub(super) fn print(&self, output: Output) -> anyhow::Result<()> {
        let lines: Vec<_> = self.lines.iter().map(|(_, line)| line).collect();
        match lines.is_empty() {
            true => Ok(()),
            false => output.result(&lines, || text(&lines)),
        }
    }
}

/// Remembers the lines of each partition's last response.
#[derive(Clone, Default)]
pub(super) struct Follower {
    seen: BTreeSet<(u32, Timestamp, u64)>,
}

impl Follower {
    /// Returns the lines that are new since the last call.
    pub(super) async fn fetch(&mut self, api: &Api, unit: &str) -> anyhow::Result<Logs> {
        let mut logs: Logs = api.get(&format!("/admin/v1/units/{unit}/logs")).await?;
        let identity = |(partition, line): &(u32, LogLine)| (*partition, line.at, line.number);
        let current: Vec<_> = logs.lines.iter().map(identity).collect();
        logs.lines.retain(|one| !self.seen.contains(&identity(one)));
        self.seen
            .retain(|(partition, ..)| logs.unreachable.contains(partition));
        self.seen.extend(current);
        Ok(logs)
    }
}

pub(super) async fn run(context: &Context, args: LogsArgs) -> anyhow::Result<()> {
    let (api, mut follower) = (context.api()?, Follower::default());
    let mut logs = follower.fetch(&api, &args.unit.name).await?;
    logs.lines
        .drain(..logs.lines.len().saturating_sub(args.lines));
    match logs.lines.is_empty() {
        true => context
            .output
            .result(&logs.lines, || "no log lines yet".to_owned())?,
        false => logs.print(context.output)?,
    }
    if !logs.unreachable.is_empty() {
        context.output.print(&format!(
            "the partitions {:?} did not answer",
            logs.unreachable
        ))?;
    }
    if !args.follow {
        return Ok(());
    }
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let fresh = follower.fetch(&api, &args.unit.name).await?;
        fresh.print(context.output)?;
    }
}
