//! The bounded queue of changes that a *watch* (a subscription to a space's entries) has not sent yet.

use std::sync::Arc;

use bytes::Bytes;
use grid_core::{Cursor, PartitionId};
use parking_lot::Mutex;
use processing_unit::units::spaces::{Entry, EntryChange};
use serde_json::json;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};

use crate::spaces::views::SpaceEntry;
use crate::topics::spaces::{Interruption, Listener, Matched};

/// The memory of a queued change, apart from its JSON.
const CHANGE_OVERHEAD_BYTES: usize = 128;

#[derive(Debug)]
pub(super) struct Queued {
    pub(super) cursor: Cursor,
    pub(super) json: Bytes,
    _permit: OwnedSemaphorePermit,
}

impl Queued {
    /// `None` if the connection has no room left.
    pub(super) fn new(byte_budget: &Arc<Semaphore>, cursor: Cursor, json: Bytes) -> Option<Self> {
        let bytes = u32::try_from(json.len() + CHANGE_OVERHEAD_BYTES).ok()?;
        Some(Self {
            cursor,
            json,
            _permit: Arc::clone(byte_budget).try_acquire_many_owned(bytes).ok()?,
        })
    }
}

/// Why a backlog takes no further changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Closed {
    Full,
    Interrupted(Interruption),
}

#[derive(Debug, Default)]
pub(super) struct Contents {
    pub(super) changes: Vec<Queued>,
    pub(super) closed: Option<Closed>,
}

#[derive(Debug)]
pub(super) struct Backlog {
    contents: Mutex<Contents>,
    byte_budget: Arc<Semaphore>,
    /// Set if the watch covers one key group, whose entries are all in this partition.
    sole_partition: Option<PartitionId>,
    pub(super) changed: Notify,
}

impl Backlog {
    pub(super) fn new(byte_budget: &Arc<Semaphore>, sole_partition: Option<PartitionId>) -> Self {
        Self {
            contents: Mutex::default(),
            byte_budget: Arc::clone(byte_budget),
            sole_partition,
            changed: Notify::new(),
        }
    }

    pub(super) fn take(&self) -> Contents {
        let mut contents = self.contents.lock();
        Contents {
            changes: std::mem::take(&mut contents.changes),
            closed: contents.closed,
        }
    }

    fn push(&self, cursor: Cursor, json: Bytes) {
        let mut contents = self.contents.lock();
        if contents.closed.is_some() {
            return;
        }
        match Queued::new(&self.byte_budget, cursor, json) {
            Some(change) => contents.changes.push(change),
            None => {
                *contents = Contents {
                    changes: Vec::new(),
                    closed: Some(Closed::Full),
                }
            }
        }
        self.changed.notify_one();
    }
}

impl Listener for Backlog {
    fn notify(&self, matched: &Matched<'_>) {
        let json = matched
            .json
            .get_or_init(|| change_json(matched.change, matched.is_inside));
        self.push(matched.cursor, json.clone());
    }

    fn freshness_changed(&self) {
        self.changed.notify_one();
    }

    fn interrupt(&self, partition: PartitionId, cause: Interruption) {
        if self
            .sole_partition
            .is_none_or(|sole_partition| sole_partition == partition)
        {
            self.contents
                .lock()
                .closed
                .get_or_insert(Closed::Interrupted(cause));
            self.changed.notify_one();
        }
    }
}

pub(super) fn entry_json(entry: Entry) -> Vec<u8> {
    // Texts, numbers and checked JSON always serialise.
    serde_json::to_vec(&SpaceEntry::from(entry)).unwrap_or_default()
}

pub(super) fn change_json(change: &EntryChange, is_inside: bool) -> Bytes {
    if is_inside {
        return entry_json(change.entry.clone()).into_boxed_slice().into();
    }
    let reason = match change.reason.removes() {
        true => json!(change.reason),
        false => json!("unmatched"),
    };
    json!({"key": change.entry.key, "removed": reason})
        .to_string()
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_backlog_frees_its_room_and_takes_nothing_after_the_gap() {
        let byte_budget = Arc::new(Semaphore::new(2 * CHANGE_OVERHEAD_BYTES));
        let backlog = Backlog::new(&byte_budget, None);
        let push = |index| backlog.push(Cursor::after_entry(PartitionId(0), index), Bytes::new());
        (1..=2).for_each(push);
        assert_eq!(backlog.take().changes.len(), 2);
        (3..=6).for_each(push);
        assert_eq!(byte_budget.available_permits(), 2 * CHANGE_OVERHEAD_BYTES);
        let contents = backlog.take();
        assert_eq!(
            (contents.changes.len(), contents.closed),
            (0, Some(Closed::Full))
        );
    }
}
