//! The status that a partition writer reports.

use std::sync::atomic::{AtomicU64, Ordering};

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use super::error_kind::WriterErrorKind;
use crate::database::AccessError;

/// A one-word summary of a writer's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WriterState {
    /// This node does not lead the partition; another node's writer writes it.
    NotLeading,
    /// The writer is writing, or has nothing to write.
    Running,
    /// The writer is briefly throttled, because client latency is high.
    Resting,
    /// The database is unavailable or not ready. The writer resumes automatically.
    WaitingForDatabase,
    /// An operator has paused the writer.
    Paused,
    /// The writer is refilling the tables from the grid's memory.
    Filling,
    /// An operator must intervene; see the error.
    Stopped,
}

impl std::fmt::Display for WriterState {
    /// Formats the state for human readers.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::NotLeading => "not leading",
            Self::Running => "running",
            Self::Resting => "resting",
            Self::WaitingForDatabase => "waiting for the database",
            Self::Paused => "paused",
            Self::Filling => "filling",
            Self::Stopped => "stopped",
        })
    }
}

/// Counts how the checkpoint compared with its last known value each time a writer opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckpointComparisons {
    /// The checkpoint was as expected.
    pub equal: u64,
    /// The checkpoint was ahead: a commit's acknowledgement was lost, or another pump wrote.
    pub ahead: u64,
    /// The checkpoint was behind: the database was restored from a backup, or failed over to a lagging replica.
    pub behind: u64,
}

impl CheckpointComparisons {
    /// Counts an open that found the checkpoint at `index`. `last_confirmed` is this writer's last position, and
    /// `reported_index` is the position last reported to the grid. Returns the outcome's name.
    pub(super) fn count(
        &mut self,
        index: u64,
        last_confirmed: Option<u64>,
        reported_index: u64,
    ) -> &'static str {
        let (count, name) = if index < last_confirmed.unwrap_or(0).max(reported_index) {
            (&mut self.behind, "behind")
        } else if last_confirmed.is_some_and(|last_confirmed| index > last_confirmed) {
            (&mut self.ahead, "ahead")
        } else {
            // Reports to the grid lag, so a new writer normally finds the checkpoint ahead of the reported position.
            (&mut self.equal, "equal")
        };
        *count += 1;
        name
    }
}

/// The status of one partition's writer on this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriterStatus {
    /// The partition that the writer is responsible for.
    pub partition: PartitionId,
    /// Whether this node leads the partition. Only the leader's writer is active.
    pub active: bool,
    /// The log index up to which the database has all changes, as last seen by this writer; `None` before it has read the
    /// checkpoint.
    pub checkpoint_index: Option<u64>,
    /// Log entries applied here and not yet in the database.
    pub behind_entries: Option<u64>,
    /// The approximate size of those entries, in bytes.
    #[serde(default)]
    pub behind_bytes: Option<u64>,
    /// The age of the oldest change that is not yet written; 0 when there is none. If the writer cannot read the change, its age
    /// counts from when this node first noticed the backlog.
    pub behind_ms: u64,
    /// Changes put in `dead_letter` by this writer since it started.
    #[serde(rename = "parked")]
    pub dead_lettered: u64,
    /// The partition's total number of dead-lettered changes at this writer's last write.
    #[serde(default, rename = "parked_in_all")]
    pub dead_lettered_in_all: u64,
    /// Whether an operator has paused the writer.
    #[serde(default)]
    pub paused: bool,
    /// Whether the writer is refilling the tables from the grid's memory, which precedes all other writes.
    #[serde(default)]
    pub filling: bool,
    /// Whether the writer is currently throttled because client latency is high.
    #[serde(default)]
    pub resting: bool,
    /// How the checkpoint compared with its expected value each time this writer opened.
    #[serde(default, rename = "fence")]
    pub comparisons: CheckpointComparisons,
    /// Why the last attempt failed; `None` once one has succeeded.
    pub last_error: Option<String>,
    /// The category of `last_error`; `None` if there is no error.
    #[serde(rename = "trouble", default)]
    pub error_kind: Option<WriterErrorKind>,
    /// Why a reachable database denies access, if that is the error.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<AccessError>,
    /// Whether the writer needs operator action to continue.
    pub stuck: bool,
    /// Whether this node has no key to sign the audit trail with.
    #[serde(default)]
    pub roots_unsigned: bool,
    /// Why the audit trail is not signed despite a key: it was edited in the database.
    #[serde(rename = "audit_trouble", default)]
    pub audit_error: Option<String>,
    /// The time of the oldest change seen and not written, milliseconds since the Unix epoch.
    #[serde(skip)]
    pub oldest_unwritten_at_ms: Option<u64>,
}

impl WriterStatus {
    /// Returns the status of a writer that has not started.
    #[must_use]
    pub fn new(partition: PartitionId) -> Self {
        Self {
            partition,
            active: false,
            checkpoint_index: None,
            behind_entries: None,
            behind_bytes: None,
            behind_ms: 0,
            dead_lettered: 0,
            dead_lettered_in_all: 0,
            paused: false,
            filling: false,
            resting: false,
            comparisons: CheckpointComparisons::default(),
            last_error: None,
            error_kind: None,
            access: None,
            stuck: false,
            roots_unsigned: false,
            audit_error: None,
            oldest_unwritten_at_ms: None,
        }
    }

    /// The status after losing leadership. Only the counters are kept.
    pub(super) fn after_step_down(&self) -> Self {
        Self {
            dead_lettered: self.dead_lettered,
            comparisons: self.comparisons,
            ..Self::new(self.partition)
        }
    }

    /// Clears connection, access and transient errors after a successful open. Other errors are cleared only by a successful
    /// write, or if there is nothing to write.
    pub(super) fn opened(&mut self, is_caught_up: bool) {
        let is_disproved = matches!(
            self.error_kind,
            Some(WriterErrorKind::DatabaseUnreachable | WriterErrorKind::Transient)
        );
        if is_disproved || self.access.is_some() || is_caught_up {
            self.clear_error();
        }
    }

    pub(super) fn clear_error(&mut self) {
        self.last_error = None;
        self.error_kind = None;
        self.access = None;
        self.stuck = false;
    }

    /// Sets `behind_ms`. A writer reads changes only while it can write, so for a blocked one the caller keeps `unread_since_ms`.
    pub(super) fn update_lag(&mut self, now_ms: u64, unread_since_ms: &AtomicU64) {
        let is_blocked = matches!(
            self.state(),
            WriterState::WaitingForDatabase | WriterState::Stopped | WriterState::Paused
        );
        let noticed_ms = Some(unread_since_ms.load(Ordering::Relaxed)).filter(|ms| *ms > 0);
        let noticed_ms =
            (is_blocked && self.behind_entries > Some(0)).then(|| noticed_ms.unwrap_or(now_ms));
        unread_since_ms.store(noticed_ms.unwrap_or(0), Ordering::Relaxed);
        let oldest_ms = self.oldest_unwritten_at_ms.or(noticed_ms);
        self.behind_ms = oldest_ms.map_or(0, |oldest| now_ms.saturating_sub(oldest));
    }

    /// Summarises the status as a single state.
    #[must_use]
    pub fn state(&self) -> WriterState {
        match self {
            Self { active: false, .. } => WriterState::NotLeading,
            Self { stuck: true, .. } => WriterState::Stopped,
            Self { paused: true, .. } => WriterState::Paused,
            Self { filling: true, .. } => WriterState::Filling,
            Self {
                last_error: Some(_),
                ..
            }
            | Self {
                checkpoint_index: None,
                ..
            } => WriterState::WaitingForDatabase,
            Self { resting: true, .. } => WriterState::Resting,
            _ => WriterState::Running,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_database_is_where_it_was_or_ahead_or_behind() {
        let mut comparisons = CheckpointComparisons::default();
        for (index, last_confirmed, reported_index, name) in [
            (0, None, 0, "equal"),
            (120, None, 100, "equal"),
            (120, Some(120), 100, "equal"),
            (130, Some(120), 100, "ahead"),
            (110, Some(120), 100, "behind"),
            (90, None, 100, "behind"),
        ] {
            assert_eq!(
                comparisons.count(index, last_confirmed, reported_index),
                name,
                "{index}"
            );
        }
        let counts = (comparisons.equal, comparisons.ahead, comparisons.behind);
        assert_eq!(counts, (3, 1, 2));
    }

    #[test]
    fn a_successful_open_clears_the_errors_that_it_disproves() {
        let failing = |error_kind| WriterStatus {
            last_error: Some("an error".to_owned()),
            error_kind: Some(error_kind),
            ..WriterStatus::new(PartitionId(0))
        };
        let mut outage = failing(WriterErrorKind::DatabaseUnreachable);
        outage.opened(false);
        assert_eq!((outage.last_error, outage.error_kind), (None, None));
        let mut changed = failing(WriterErrorKind::SchemaChanged);
        changed.opened(false);
        assert_eq!(changed.error_kind, Some(WriterErrorKind::SchemaChanged));
        changed.opened(true);
        assert_eq!(changed.error_kind, None);
    }

    #[test]
    fn a_backlog_ages_while_the_database_is_down() {
        let unread_since_ms = AtomicU64::new(0);
        for (now_ms, is_down, entries, read_at_ms, lag_ms) in [
            (1_000, true, 0, None, 0),
            (2_000, true, 1, None, 0),
            (37_000, true, 9, None, 35_000),
            (38_000, false, 9, Some(1_500), 36_500),
            (39_000, false, 1, None, 0),
            (40_000, true, 1, None, 0),
        ] {
            let mut writer = WriterStatus {
                active: true,
                checkpoint_index: Some(1),
                behind_entries: Some(entries),
                last_error: is_down.then(|| "connection refused".to_owned()),
                oldest_unwritten_at_ms: read_at_ms,
                ..WriterStatus::new(PartitionId(0))
            };
            writer.update_lag(now_ms, &unread_since_ms);
            assert_eq!(writer.behind_ms, lag_ms, "at {now_ms}");
        }
    }

    #[test]
    fn a_writers_state_follows_from_its_status() {
        let mut writer = WriterStatus::new(PartitionId(0));
        assert_eq!(writer.state(), WriterState::NotLeading);
        writer.active = true;
        assert_eq!(writer.state(), WriterState::WaitingForDatabase);
        writer.checkpoint_index = Some(1);
        assert_eq!(writer.state(), WriterState::Running);
        writer.resting = true;
        assert_eq!(writer.state(), WriterState::Resting);
        writer.filling = true;
        assert_eq!(writer.state(), WriterState::Filling);
        writer.paused = true;
        assert_eq!(writer.state(), WriterState::Paused);
        writer.last_error = Some("an error".to_owned());
        (writer.paused, writer.filling) = (false, false);
        assert_eq!(writer.state(), WriterState::WaitingForDatabase);
        writer.stuck = true;
        assert_eq!(writer.state(), WriterState::Stopped);
    }
}
