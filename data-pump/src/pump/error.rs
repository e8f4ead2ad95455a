//! The reasons why a partition writer's session ends: write errors, other failures, and normal endings.
//!
//! A session lasts from *opening* the partition, which claims and reads its checkpoint, until the writer must open it again.

use std::time::Duration;

use grid::FeedError;
use uuid::Uuid;

use crate::database::{ErrorAction, classify, explain, sqlstate};
use crate::schema::SchemaError;

/// Why a partition's rows could not be written.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// The database is unavailable, overloaded or rejected the request. Reopen after a backoff.
    #[error("the database failed: {}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// No connection became available: the database is down, or busy with other clients. Reopen after a backoff.
    #[error("no database connection within {} s: the database is unreachable or overloaded", .wait.as_secs())]
    NoConnection {
        /// How long the writer waited.
        wait: Duration,
    },
    /// The checkpoint changed since this writer's last write: another pump wrote, or the database was restored. Reopen.
    #[error("the checkpoint of partition {partition} has moved")]
    CheckpointMoved { partition: u32 },
    /// A newer leader's pump owns the partition. Wait until this node leads again.
    #[error("partition {partition} is written by the leader of term {epoch}")]
    Deposed {
        partition: u32,
        /// The owner's term.
        epoch: i64,
    },
    /// The database holds another grid's data. An operator must configure another database.
    #[error("the database belongs to grid {found}, this is grid {expected}")]
    ForeignGrid {
        /// The ID of the grid that owns the database.
        found: Uuid,
        /// The ID of this grid.
        expected: Uuid,
    },
    /// A restore has transferred this grid's database to the grid with this ID, or a handover has prepared that.
    #[error(
        "a restore has replaced this grid, and the database belongs to {}. This grid is retired: stop it",
        .0.map_or("its successor".to_owned(), |id| format!("grid {id}"))
    )]
    Replaced(Option<Uuid>),
    /// Tables, columns or privileges differ from the pump's schema, so every change would be rejected. Nothing is dead-lettered.
    /// The pump resumes automatically once the schema is fixed.
    #[error(
        "the tables are not as the pump made them: {source} (SQLSTATE {sqlstate}); nothing was set \
         aside, and the pump goes on by itself once that is put right"
    )]
    Schema {
        sqlstate: String,
        source: sqlx::Error,
    },
    /// The dead-letter limit is reached. Fix the cause, then retry or drop the changes. The pump then resumes automatically.
    #[error(
        "{max} changes of partition {partition} are parked, which is the most (pump.parked_changes_max); \
         the last was refused with: {error}; see `grid pump dlq list`"
    )]
    TooManyDeadLetters {
        partition: u32,
        /// The limit, from `pump.parked_changes_max`.
        max: u64,
        /// The error of the change that would have exceeded the limit.
        error: String,
    },
    /// The database rejected rows during a refill from the grid's memory. The refill resumes automatically once the cause is
    /// fixed.
    #[error(
        "the database rejects rows from the grid's memory: {source} (SQLSTATE {sqlstate}); filling its tables \
         goes on by itself once that is put right"
    )]
    RefillRejected {
        sqlstate: String,
        source: sqlx::Error,
    },
    /// An operator has paused the partition's pump. Wait until it is resumed.
    #[error("the pump of partition {partition} is paused")]
    Paused { partition: u32 },
}

impl WriteError {
    /// Whether reopening later may succeed without operator action.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        !matches!(
            self,
            Self::ForeignGrid { .. }
                | Self::Replaced(_)
                | Self::Schema { .. }
                | Self::TooManyDeadLetters { .. }
                | Self::RefillRejected { .. }
        )
    }

    /// Classifies the error of a statement that writes rows.
    pub(super) fn of(error: sqlx::Error) -> Self {
        match classify(&error) {
            ErrorAction::Stop => Self::Schema {
                sqlstate: sqlstate(&error).unwrap_or_default(),
                source: error,
            },
            ErrorAction::Retry | ErrorAction::DeadLetter => Self::Database(error),
        }
    }
}

/// Why a writer stopped writing.
#[derive(Debug, thiserror::Error)]
pub enum WriterFailure {
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Schema(#[from] SchemaError),
    #[error("the database did not answer in time")]
    TimedOut,
    #[error(
        "the database is behind the log, which no longer reaches back to it; `grid pump resync` explains \
         the consequences and fills the tables from the grid's memory"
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
    /// Why [`admit_session`](super::claim::admit_session) refused the session, if it did.
    pub(super) fn session_refusal(&self) -> Option<&WriteError> {
        match self {
            Self::Write(WriteError::Database(sqlx::Error::Configuration(cause)))
            | Self::Schema(SchemaError::Database(sqlx::Error::Configuration(cause))) => {
                cause.downcast_ref::<WriteError>()
            }
            _ => None,
        }
    }

    pub(super) fn needs_operator(&self) -> bool {
        match self {
            _ if self.session_refusal().is_some() => true,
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
pub(super) enum SessionEnd {
    Stopped,
    NotLeader,
    Resumed,
    Refilled,
}
