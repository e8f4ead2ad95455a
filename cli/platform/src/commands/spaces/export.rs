//! `grid space export`.

use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Args;
use cli_shared::context::Context;
use cli_shared::output::{Output, with_commas};
use serde_json::json;
use tempfile::NamedTempFile;

use super::entries::{Selection, page};
use super::files::reader::Format;
use super::files::writer::{Saved, Writer};

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    #[command(flatten)]
    selection: Selection,
    /// Written once the export is complete [default: standard output]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// csv or jsonl [default: csv for a .csv file, otherwise jsonl]
    #[arg(long, hide_possible_values = true)]
    format: Option<Format>,
}

async fn write(context: &Context, args: &ExportArgs, out: impl Write) -> anyhow::Result<u64> {
    let api = context.api()?;
    let found = args.selection.space.describe(&api).await?;
    let path = args.selection.path(&found, None)?;
    let is_csv = args
        .out
        .as_deref()
        .and_then(Path::extension)
        .is_some_and(|ending| ending.eq_ignore_ascii_case("csv"));
    let format = args
        .format
        .unwrap_or(if is_csv { Format::Csv } else { Format::Jsonl });
    let mut writer = Writer::new(BufWriter::new(out), format)?;
    // A bar would overwrite the entries on a terminal.
    let json = context.output.json || (args.out.is_none() && io::stdout().is_terminal());
    let bar = Output { json }.bar(found.entries, "exporting");
    let (mut after, mut count) = (None, 0);
    loop {
        let page = page(&api, &path, after).await?;
        // A lock has no value, and ends with its holder.
        for entry in page
            .items
            .into_iter()
            .filter(|entry| entry.kind.as_deref() != Some("lock"))
        {
            writer.add(&Saved {
                key: entry.key,
                value: entry.value,
                expires_at: entry.expires_at,
                leased_until: entry.leased_until,
                kind: entry.kind,
            })?;
            count += 1;
        }
        bar.set_position(count);
        after = page.next;
        if after.is_none() {
            writer.finish()?;
            bar.finish_and_clear();
            return Ok(count);
        }
    }
}

pub(super) async fn run(context: &Context, args: &ExportArgs) -> anyhow::Result<()> {
    let Some(path) = args.out.as_deref().filter(|path| *path != Path::new("-")) else {
        return match write(context, args, io::stdout()).await {
            Err(error)
                if error.downcast_ref().map(io::Error::kind) == Some(io::ErrorKind::BrokenPipe) =>
            {
                Ok(())
            }
            written => written.map(drop),
        };
    };
    let unwritable = || format!("cannot write {}", path.display());
    // Renaming must not replace a link, a pipe or a device.
    let target = path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let count = if target.exists() && !target.is_file() {
        write(
            context,
            args,
            File::create(&target).with_context(unwritable)?,
        )
        .await?
    } else {
        let file = NamedTempFile::new_in(target.parent().unwrap_or(Path::new(".")))
            .with_context(unwritable)?;
        let count = write(context, args, file.as_file()).await?;
        file.as_file().sync_all().with_context(unwritable)?;
        file.persist(&target).with_context(unwritable)?;
        count
    };
    let out = path.display().to_string();
    context
        .output
        .result(&json!({"entries": count, "out": out}), || {
            format!("exported {} entries to {out}", with_commas(count))
        })
}
