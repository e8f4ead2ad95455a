//! The list of the cross-partition messages of which a restored grid has only one half.

use std::io::{BufWriter, Write};
use std::path::PathBuf;

use cli_shared::output::with_commas;
use data_pump::archive::{Cut, Tear, TearKind, TornMessage};
use serde::Serialize;
use tokio::sync::mpsc;

use crate::common::to_failure::ToFailure;
use crate::recovery::restore_keys::private_file;
use crate::recovery::restore_partitions::Restorer;

/// The most messages in the command's output; the file has all.
const SHOWN_MAX: usize = 100;
/// The most messages that wait to be written. The replay pauses while this many do.
const QUEUED_MAX: usize = 16;

#[derive(Debug, Serialize)]
pub(crate) struct TornMessages {
    pairs: Vec<Tear>,
    count: u64,
    /// `false` if the archive no longer has all messages of `pairs`.
    is_complete: bool,
    /// Has all messages, as one JSON object per line.
    file: PathBuf,
    messages: Vec<TornMessage>,
}

impl TornMessages {
    /// Writes the list into the new grid's data directory. Returns `None` if `cut` is consistent.
    pub(super) async fn list(restorer: &Restorer, cut: &Cut) -> anyhow::Result<Option<Self>> {
        let pairs = cut.tears();
        if pairs.is_empty() {
            return Ok(None);
        }
        let (mut reader, _bar) = restorer.begin_step("listing torn messages").await?;
        // The grid's ID keeps the list apart from that of a failed attempt.
        let file = restorer
            .new
            .path()
            .join(format!("torn-messages-{}.jsonl", restorer.new.grid_id));
        let mut out = BufWriter::new(private_file(&file)?);
        let (sender, mut receiver) = mpsc::channel(QUEUED_MAX);
        let writing = tokio::task::spawn_blocking(move || {
            let (mut count, mut shown) = (0, Vec::new());
            while let Some(message) = receiver.blocking_recv() {
                serde_json::to_writer(&mut out, &message)?;
                out.write_all(b"\n")?;
                count += 1;
                if shown.len() < SHOWN_MAX {
                    shown.push(message);
                }
            }
            out.into_inner()?.sync_all()?;
            anyhow::Ok((count, shown))
        });
        let is_complete = reader
            .list_torn(cut, sender)
            .await
            .map_err(ToFailure::failure)?;
        reader.close().await;
        let (count, messages) = writing.await??;
        Ok(Some(Self {
            pairs,
            count,
            is_complete,
            file,
            messages,
        }))
    }

    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        for TornMessage {
            kind,
            from,
            to,
            content,
            ..
        } in &self.messages
        {
            let content = content.as_ref().map_or("unreadable", |json| json.get());
            text.push_str(&format!(
                "{}, from {from} to {to}: {content}\n",
                describe(*kind)
            ));
        }
        if !self.is_complete {
            text.push_str("The archive no longer has all torn messages. They are among these:\n");
            for tear in &self.pairs {
                text.push_str(&format!(
                    "{}, from partition {} to partition {}: numbers {} to {}\n",
                    describe(tear.kind),
                    tear.sender,
                    tear.receiver,
                    tear.after_number + 1,
                    tear.last_number
                ));
            }
        }
        format!(
            "{text}\nThe state is NOT consistent: {} torn messages are listed in {}. Correct their effects by hand, and run \
             `grid partition settle` whenever `grid doctor` reports letters_disagree\n",
            with_commas(self.count),
            self.file.display()
        )
    }
}

fn describe(kind: TearKind) -> &'static str {
    match kind {
        TearKind::NeverSent => "received but never sent",
        TearKind::NeverReceived => "sent but never received",
    }
}
