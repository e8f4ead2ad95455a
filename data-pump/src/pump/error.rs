//! Why a partition writer writes no more: what its rows met, what it met otherwise, or nothing bad at all.

use std::time::Duration;

use grid::FeedError;
use uuid::Uuid;

use crate::database::{Verdict, explain, judge, sqlstate};
use crate::schema::SchemaError;

/// Why a partition's rows could not be written.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The database is away, overloaded or refused. Open anew after a pause.
    #[error("the database failed: {}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// No connection was to be had: the database is away, or busy with others. Open anew after a
    /// pause.
    #[error("no database connection within {} s: it is away or overloaded", .wait.as_secs())]
    NoConnection {
        /// How long was waited.
        wait: Duration,
    },
    /// The checkpoint is not where it was left: another pump wrote, or the database was restored.
    /// Open anew.
    #[error("the checkpoint of partition {partition} has moved")]
    CheckpointMoved {
        /// The partition.
        partition: u32,
    },
    /// A newer leader's pump owns the partition. Wait until this node leads again.
    #[error("partition {partition} is written by the leader of term {epoch}")]
    Deposed {
        /// The partition.
        partition: u32,
        /// The owner's term.
        epoch: i64,
    },
    /// The database holds another grid's data. Somebody must choose another database.
    #[error("the database belongs to grid {found}, this is grid {expected}")]
    ForeignGrid {
        /// Whose it is.
        found: Uuid,
        /// Who asked.
        expected: Uuid,
    },
    /// Tables, columns or rights are not as the pump made them, so that every change would be refused.
    /// Nothing is dead-lettered. Put the schema right; the pump goes on by itself.
    #[error(
        "the tables are not as the pump made them: {source} (SQLSTATE {sqlstate}); nothing was set \
         aside, and the pump goes on by itself once that is put right"
    )]
    Schema {
        /// The database's code.
        sqlstate: String,
        /// What it said.
        source: sqlx::Error,
    },
    /// As many changes are dead-lettered as may be. Put right what they met and retry or drop them; the pump
    /// goes on by itself.
    #[error(
        "{max} changes of partition {partition} are parked, which is the most (pump.parked_changes_max); \
         the last was refused with: {error}; see `grid pump dlq list`"
    )]
    TooManyDeadLetters {
        /// The partition.
        partition: u32,
        /// The bound.
        max: u64,
        /// What would have been dead-lettered next met this.
        error: String,
    },
    /// The database refuses rows that say what the grid's memory says. Put right what they met; filling
    /// goes on by itself.
    #[error(
        "the database refuses what the grid's memory says: {source} (SQLSTATE {sqlstate}); filling its tables \
         goes on by itself once that is put right"
    )]
    FillRefused {
        /// The database's code.
        sqlstate: String,
        /// What it said.
        source: sqlx::Error,
    },
    /// Somebody has paused the partition's pump. Wait until it is resumed.
    #[error("the pump of partition {partition} is paused")]
    Paused {
        /// The partition.
        partition: u32,
    },
}

impl WriteError {
    /// Whether opening anew later may succeed without anybody's help.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        !matches!(
            self,
            Self::ForeignGrid { .. }
                | Self::Schema { .. }
                | Self::TooManyDeadLetters { .. }
                | Self::FillRefused { .. }
        )
    }

    /// An error of a statement that writes rows.
    pub(super) fn of(error: sqlx::Error) -> Self {
        match judge(&error) {
            Verdict::Stop => Self::Schema {
                sqlstate: sqlstate(&error).unwrap_or_default(),
                source: error,
            },
            Verdict::Retry | Verdict::DeadLetter => Self::Database(error),
        }
    }
}

/// Why a writer stopped writing.
#[derive(Debug, thiserror::Error)]
pub(super) enum WriterFailure {
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Schema(#[from] SchemaError),
    #[error("the database did not answer in time")]
    TimedOut,
    #[error(
        "the database is behind the log, which no longer reaches back to it; `grid pump resync` says what \
         that means and fills the tables from the grid's memory"
    )]
    ResyncNeeded,
    #[error("the database is ahead of this replica's log")]
    DatabaseAhead,
    #[error("the replica has stopped")]
    ReplicaStopped,
    #[error("the grid's state cannot be read from its snapshot: {0}")]
    Snapshot(String),
}

impl WriterFailure {
    pub(super) fn needs_somebody(&self) -> bool {
        match self {
            Self::Write(error) => !error.is_retryable(),
            Self::Schema(error) => !error.is_retryable(),
            Self::ResyncNeeded => true,
            Self::TimedOut | Self::DatabaseAhead | Self::ReplicaStopped | Self::Snapshot(_) => {
                false
            }
        }
    }
}

impl From<FeedError> for WriterFailure {
    fn from(error: FeedError) -> Self {
        match error {
            FeedError::CursorTooOld => Self::ResyncNeeded,
            FeedError::CursorAhead => Self::DatabaseAhead,
            FeedError::Stopped => Self::ReplicaStopped,
        }
    }
}

/// Why a session ended without an error.
pub(super) enum End {
    Stopped,
    NotLeader,
    Resumed,
    Filled,
}
