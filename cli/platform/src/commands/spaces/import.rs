//! `grid space import`: one pass checks the whole file, and a second pass writes it.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::output::with_commas;
use serde::Serialize;

use super::admin::{Operation, SpaceName, rejection};
use super::files::reader::{Expiry, ReadOptions, Reader};
use super::files::rules::Rules;
use crate::common::time_format::lifetime_ms;

const BATCH_OPERATIONS_MAX: usize = 500;
/// A batch ends once it has this size. With the largest entry it stays below the route's 256 KiB.
const BATCH_BYTES: usize = 160 << 10;
/// An operation's field names and numbers take at most this.
const OPERATION_BYTES: usize = 110;

#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    #[command(flatten)]
    space: SpaceName,
    /// The file, or - for standard input
    file: PathBuf,
    #[command(flatten)]
    options: ReadOptions,
    /// Lifetime of all entries [default: the file's, or the space's]
    #[arg(long, value_name = "TIME", value_parser = lifetime_ms)]
    ttl: Option<u64>,
    /// Do not replace entries that exist
    #[arg(long)]
    keep_existing: bool,
    /// Only check the file
    #[arg(long)]
    dry_run: bool,
}

#[derive(Default, Serialize)]
struct Report {
    entries: u64,
    created: u64,
    replaced: u64,
    kept: u64,
    expired: u64,
    delays_dropped: u64,
    notes: Vec<String>,
}

impl Report {
    fn done(&self) -> u64 {
        self.created + self.replaced + self.kept + self.expired
    }

    fn text(&self) -> String {
        let counts = [
            (self.created, "created"),
            (self.replaced, "replaced"),
            (self.kept, "kept as they were"),
            (self.expired, "left out as expired"),
            (
                self.delays_dropped,
                "without their delays, which need `grid upgrade finish`",
            ),
        ];
        let mut parts = vec![format!("{} entries checked", with_commas(self.entries))];
        parts.extend(
            counts
                .iter()
                .filter(|(count, _)| *count > 0)
                .map(|(count, what)| format!("{} {what}", with_commas(*count))),
        );
        parts.join(", ")
    }
}

/// Returns `false` at the end of the file.
async fn write_batch(
    api: &Api,
    args: &ImportArgs,
    reader: &mut Reader,
    report: &mut Report,
    supports_delays: bool,
) -> anyhow::Result<bool> {
    let (mut operations, mut lines, mut bytes) = (Vec::new(), Vec::new(), 0);
    let now_ms = grid::time::now_utc().as_millisecond();
    while operations.len() < BATCH_OPERATIONS_MAX
        && bytes < BATCH_BYTES
        && let Some((line, row)) = reader.read()?
    {
        let row = row.map_err(anyhow::Error::msg)?;
        let ttl_ms = match (args.ttl, row.expiry) {
            (Some(_), _) | (None, Expiry::Unstated) => args.ttl,
            (None, Expiry::Never) => Some(0),
            (None, Expiry::AtMs(at)) if at > now_ms => Some(at.abs_diff(now_ms)),
            (None, Expiry::AtMs(_)) => {
                report.expired += 1;
                continue;
            }
        };
        let delay_ms = row.delay_ms(now_ms);
        report.delays_dropped += u64::from(delay_ms.is_some() && !supports_delays);
        // Escapes can double a key's length.
        bytes += OPERATION_BYTES + 2 * row.key.len() + row.value.as_str().len();
        lines.push(line);
        operations.push(Operation {
            op: "write",
            key: row.key,
            value: Some(row.value),
            ttl_ms,
            if_version: args.keep_existing.then_some(0),
            delay_ms: delay_ms.filter(|_| supports_delays),
            kind: row.kind,
        });
    }
    if operations.is_empty() {
        return Ok(false);
    }
    let mut outcome = Ok(true);
    for (result, line) in args.space.apply(api, &operations).await?.iter().zip(lines) {
        match rejection(result) {
            None if result["created"] == true => report.created += 1,
            None => report.replaced += 1,
            Some(_) if result["error"]["code"] == "version_conflict" => report.kept += 1,
            Some(failure) if outcome.is_ok() => {
                outcome = Err(anyhow::Error::new(failure).context(format!("line {line}")))
            }
            Some(_) => {}
        }
    }
    outcome
}

pub(super) async fn run(context: &Context, args: &ImportArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    crate::common::grid_time::learn_from(&api).await;
    let found = args.space.describe(&api).await?;
    let rules = Rules::new(&found.space, found.active()?)?;
    let mut report = Report::default();
    let spinner = context.output.spinner("reading");
    let mut reader = Reader::open(&args.file, &args.options, &rules, &mut report.notes)?;
    spinner.finish_and_clear();
    let bar = context.output.bar(reader.lines, "checking");
    report.entries = reader.check(&rules, |line| bar.set_position(line))?;
    bar.finish_and_clear();
    for note in &report.notes {
        context.output.print(note)?;
    }
    if args.dry_run {
        return context
            .output
            .result(&report, || report.text() + "; nothing was written");
    }
    let bar = context.output.bar(report.entries, "writing");
    loop {
        let written =
            write_batch(&api, args, &mut reader, &mut report, found.supports_delays).await;
        if !written.with_context(|| {
            format!(
                "the import stopped ({}); more entries may have been written, so remove the cause and run it again",
                report.text()
            )
        })? {
            break;
        }
        bar.set_position(report.done());
    }
    bar.finish_and_clear();
    context.output.result(&report, || report.text())
}
