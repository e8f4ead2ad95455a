//! Renders the messages that subscribers received, byte for byte, one per line.

use std::io::Write;

use app_api::EventReplay;
use app_rules::{Change, UserId};
use cli_platform::replay::{Entry, Renderer};

/// Writes messages to `out`.
pub(crate) struct Wire<W> {
    replay: EventReplay,
    out: W,
    rendered_count: u64,
}

impl<W: Write> Wire<W> {
    /// Renders the messages as `viewer` received them, or without a viewer as an uninvolved subscriber did.
    pub(crate) fn new(viewer: Option<UserId>, out: W) -> Self {
        Self {
            replay: EventReplay::new(viewer),
            out,
            rendered_count: 0,
        }
    }
}

impl<W: Write> Renderer<Change> for Wire<W> {
    fn entry(&mut self, entry: &Entry<Change>, is_shown: bool) -> anyhow::Result<()> {
        let changes = entry.changes.iter().map(|(seq, change)| (*seq, change));
        let place = (entry.partition, entry.index);
        let messages = self.replay.entry(place, entry.at, changes)?;
        if is_shown {
            for message in messages {
                self.out.write_all(&message)?;
                self.out.write_all(b"\n")?;
                self.rendered_count += 1;
            }
        }
        Ok(())
    }

    fn finish(&mut self) -> anyhow::Result<u64> {
        self.out.flush()?;
        Ok(self.rendered_count)
    }
}
