//! Builds a watch's messages and cursors.
//!
//! A cursor is `SELECTION.EPOCH`, followed by `.INDEX` for each partition, or `.INDEX-SEQ` within a log entry.
//!
//! A *watch* is a subscription to a space's entries. `SELECTION` hashes its space and filter; `EPOCH` changes with a restore.

use std::collections::BTreeMap;
use std::sync::Arc;

use grid_core::{Cursor, PartitionId};
use parking_lot::Mutex;
use processing_unit::units::SPACE_TOPIC;
use serde_json::json;
use tokio::sync::{Mutex as AsyncMutex, Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::backlog::Queued;
use crate::auth::Caller;
use crate::failure::Failure;
use crate::protocol::frame::Frame;
use crate::protocol::message;
use crate::protocol::topic::Topic;
use crate::topics::Outlet;

/// The unsent changes of all watches of one connection. It is twice the size of one read of a feed.
pub(crate) const BACKLOG_BYTES_MAX: usize = 16 << 20;
/// A message ends with the change that takes it beyond this size.
const MESSAGE_BYTES: usize = 32 << 10;

/// For each partition, the position up to which all changes have been sent.
pub(super) type Positions = BTreeMap<PartitionId, Cursor>;

/// The state that all watches of one connection share.
#[derive(Debug)]
pub(crate) struct Reader {
    /// The caller, with the roles of their latest token.
    pub(crate) caller: Mutex<Caller>,
    pub(crate) outlet: Arc<Outlet>,
    /// One permit for each byte of backlog.
    pub(super) byte_budget: Arc<Semaphore>,
    /// A connection holds one page of a snapshot at a time.
    pub(super) paging: AsyncMutex<()>,
    sender: mpsc::Sender<Outgoing>,
}

impl Reader {
    pub(crate) fn new(caller: Caller, outlet: Arc<Outlet>, sender: mpsc::Sender<Outgoing>) -> Self {
        Self {
            caller: Mutex::new(caller),
            outlet,
            byte_budget: Arc::new(Semaphore::new(BACKLOG_BYTES_MAX)),
            paging: AsyncMutex::new(()),
            sender,
        }
    }
}

#[derive(Debug)]
pub(crate) struct Outgoing {
    pub(crate) frame: Frame,
    /// Cancelled if the client has ended or replaced the watch since.
    pub(crate) stop: CancellationToken,
    /// Set in a watch's last message.
    pub(crate) ends: Option<Topic>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The next message begins a snapshot.
    Reset,
    Snapshot,
    Replay,
    Synced,
}

pub(super) struct Output<'a> {
    pub(super) reader: &'a Reader,
    pub(super) stop: &'a CancellationToken,
    pub(super) topic: Topic,
    /// See [`cursor_head`].
    pub(super) head: String,
    pub(super) positions: Positions,
    pub(super) stage: Stage,
    /// Whether a partition's feed is stale, so that the client's copy may be out of date.
    pub(super) is_stale: bool,
    /// The next message's changes, joined by commas.
    pub(super) pending: Vec<u8>,
}

impl Output<'_> {
    /// Returns whether the position is new.
    pub(super) fn advance(&mut self, cursor: Cursor) -> bool {
        match self.positions.get_mut(&cursor.partition) {
            Some(position) if *position < cursor => {
                *position = cursor;
                true
            }
            _ => false,
        }
    }

    pub(super) async fn add_changes(&mut self, changes: Vec<Queued>) {
        for change in changes {
            if self.advance(change.cursor) {
                self.add(&change.json).await;
            }
        }
    }

    pub(super) async fn add(&mut self, json: &[u8]) {
        if !self.pending.is_empty() {
            self.pending.push(b',');
        }
        self.pending.extend_from_slice(json);
        if self.pending.len() >= MESSAGE_BYTES {
            self.flush().await;
        }
    }

    /// Sends the last message of the snapshot or replay.
    pub(super) async fn finish_sync(&mut self) {
        let earlier = std::mem::replace(&mut self.stage, Stage::Synced);
        self.send_pending(earlier == Stage::Reset).await;
    }

    /// Sends a message, even without changes.
    pub(super) async fn flush(&mut self) {
        let reset = self.stage == Stage::Reset;
        if reset {
            self.stage = Stage::Snapshot;
        }
        self.send_pending(reset).await;
    }

    /// Reports that the watch is not in sync. The client keeps its copy and its cursor.
    pub(super) async fn report_waiting(&mut self) {
        self.stage = Stage::Snapshot;
        self.pending.clear();
        self.send_pending(false).await;
    }

    async fn send_pending(&mut self, reset: bool) {
        let (id, synced) = (
            self.topic.id(),
            self.stage == Stage::Synced && !self.is_stale,
        );
        let cursor = match self.stage {
            Stage::Reset | Stage::Snapshot => String::new(),
            Stage::Replay | Stage::Synced => format!(
                r#""cursor":"{}","#,
                cursor_text(&self.head, &self.positions)
            ),
        };
        let start = format!(
            r#"{{"type":"space_changes","topic":"{SPACE_TOPIC}","topic_id":"{id}",{cursor}"data":{{"reset":{reset},"synced":{synced},"changes":["#
        );
        let frame = Frame::pooled(&[start.as_bytes(), self.pending.as_slice(), b"]}}"]);
        self.pending = Vec::new();
        self.send(frame, None).await;
    }

    pub(super) async fn end(&self, failure: &Failure) {
        let data = json!({"code": failure.name(), "message": failure.message});
        let text = message::topic("space_ended", self.topic, &data, None, None);
        self.send(Frame::text(&text), Some(self.topic)).await;
    }

    async fn send(&self, frame: Frame, ends: Option<Topic>) {
        let stop = self.stop.clone();
        // This fails only after the connection has ended, which also cancels the watch.
        let _ = self
            .reader
            .sender
            .send(Outgoing { frame, stop, ends })
            .await;
    }
}

/// Binds a cursor to its space, its filter and the grid's history.
pub(super) fn cursor_head(selection: Uuid, epoch: &str) -> String {
    format!("{:x}.{epoch}", selection.as_u64_pair().0)
}

fn cursor_text(head: &str, positions: &Positions) -> String {
    let mut text = head.to_owned();
    text.extend(positions.values().map(|position| match position.seq {
        u32::MAX => format!(".{}", position.index),
        seq => format!(".{}-{seq}", position.index),
    }));
    text
}

/// `None` for a cursor from before a restore.
pub(super) fn read_cursor(
    text: &str,
    head: &str,
    partitions: &[PartitionId],
) -> Result<Option<Positions>, Failure> {
    let invalid = || {
        Failure::bad_request(
            "`from` is not a cursor of this space and filter: leave it out to get a snapshot",
        )
    };
    if text.split('.').next() != head.split('.').next() {
        return Err(invalid());
    }
    let Some(rest) = text.strip_prefix(head) else {
        return Ok(None);
    };
    let (mut parts, mut positions) = (rest.split('.').skip(1), Positions::new());
    for &partition in partitions {
        let part = parts.next().unwrap_or_default();
        let (index, seq) = match part.split_once('-') {
            Some((index, seq)) => (index, seq.parse::<u32>().map_err(|_| invalid())?),
            None => (part, u32::MAX),
        };
        let index = index.parse::<u64>().map_err(|_| invalid())?;
        positions.insert(
            partition,
            Cursor {
                partition,
                index,
                seq,
            },
        );
    }
    match parts.next() {
        None => Ok(Some(positions)),
        Some(_) => Err(invalid()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_is_bound_to_its_filter_and_to_the_grids_history() {
        let read = |text: &str| read_cursor(text, "f1.e1", &[PartitionId(0), PartitionId(1)]);
        let positions = read("f1.e1.7.9-2").expect("valid").expect("current");
        assert_eq!(positions[&PartitionId(1)].to_string(), "1:9:2");
        assert_eq!(cursor_text("f1.e1", &positions), "f1.e1.7.9-2");
        assert_eq!(read("f1.e0.7"), Ok(None), "before a restore");
        for bad in [
            "",
            "0:7:1",
            "f2.e1.7.9",
            "f1.e1.7",
            "f1.e1.7.9.1",
            "f1.e1.7.9-x",
        ] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }
}
