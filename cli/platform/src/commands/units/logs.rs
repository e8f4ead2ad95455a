//! `grid unit logs`.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use cli_shared::context::Context;
use processing_unit::Moment;
use processing_unit::units::LogLine;
use serde::Deserialize;

use super::UnitNameArgs;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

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
struct Logs {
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

pub(super) async fn run(context: &Context, args: LogsArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let path = format!("/admin/v1/units/{}/logs", args.unit.name);
    let identity = |(partition, line): &(u32, LogLine)| (*partition, line.at, line.number);
    let mut logs: Logs = api.get(&path).await?;
    let recent: Vec<_> = logs
        .lines
        .iter()
        .skip(logs.lines.len().saturating_sub(args.lines))
        .map(|(_, line)| line)
        .collect();
    context.output.result(&recent, || match recent.is_empty() {
        true => "no log lines yet".to_owned(),
        false => text(&recent),
    })?;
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
        let seen: BTreeSet<_> = logs.lines.iter().map(identity).collect();
        logs = api.get(&path).await?;
        let fresh: Vec<_> = logs
            .lines
            .iter()
            .filter(|one| !seen.contains(&identity(one)))
            .map(|(_, line)| line)
            .collect();
        if !fresh.is_empty() {
            context.output.result(&fresh, || text(&fresh))?;
        }
    }
}
