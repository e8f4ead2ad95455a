//! The wire format of the history of one entity.
//!
//! `GET /admin/v1/history/{id}` returns one JSON document per line: [`HistoryLine::Begin`], then the change events in log order
//! with periodic progress markers, then [`HistoryLine::End`]. A response without an end line was truncated: resume from the last
//! covered index.
//!
//! Nothing is redacted. Change events contain user IDs, reserves and payment references, so the route needs full access.

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// One line of a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HistoryLine<C> {
    /// The first line, which identifies the source and the range of log entries.
    Begin {
        /// The grid whose log is read.
        grid_id: Uuid,
        /// The partition that owns the entity.
        partition: PartitionId,
        /// The log index after which the history starts.
        after_index: u64,
        /// The last log index of the history: the partition's position when the request arrived.
        upto_index: u64,
    },
    /// A change event of the entity.
    Change(Box<HistoryChange<C>>),
    /// A progress marker: all change events up to and including this entry have been sent.
    Covered {
        /// The log index to resume after.
        index: u64,
    },
    /// The last line, which says whether the history is complete.
    End(HistoryEnd),
}

/// A change event with its log position and time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryChange<C> {
    /// The index of the log entry that produced the change.
    pub index: u64,
    /// The position among that entry's changes, from 0.
    pub seq: u32,
    /// The entry's time, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The change event, including its private fields.
    pub change: C,
}

/// How a history ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HistoryEnd {
    /// The whole requested range was sent.
    Complete,
    /// The node's log no longer has the start of the requested range. Query the database, or request later entries.
    LogTooShort,
    /// The node's replica stopped or is unreachable. Retry from the last covered index.
    Stopped,
}

impl HistoryEnd {
    /// Whether a retry from the last covered index may succeed.
    #[must_use]
    pub fn is_retryable(self) -> bool {
        matches!(self, Self::Stopped)
    }
}
