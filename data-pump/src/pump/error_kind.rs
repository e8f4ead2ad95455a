//! Classifies a partition writer's errors, so that status output can recommend an action.

use serde::{Deserialize, Serialize};

use super::error::{WriteError, WriterFailure};
use crate::database::AccessError;
use crate::schema::SchemaError;

/// The category of a writer's error, which determines the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WriterErrorKind {
    /// The database is unreachable, or is starting or stopping. Start it.
    DatabaseUnreachable,
    /// The database is reachable but rejects the pump because of authentication, privileges, schema or version. See the error
    /// message.
    DatabaseRefuses,
    /// The database holds another grid's data. Choose another database.
    ForeignDatabase,
    /// The log has been truncated past the database's checkpoint. The tables must be refilled from memory.
    ResyncNeeded,
    /// The database's checkpoint is ahead of the grid's log: the database is newer than the grid's data.
    DatabaseAhead,
    /// The tables differ from the pump's schema, so nothing can be written. Fix the schema.
    SchemaChanged,
    /// The dead-letter limit is reached. Retry or drop dead-lettered changes.
    #[serde(rename = "too_many_parked")]
    TooManyDeadLetters,
    /// A transient error, such as a concurrent pump, a leader change or a deadlock.
    #[serde(rename = "passing")]
    Transient,
}

fn classify_driver_error(error: &sqlx::Error) -> WriterErrorKind {
    if AccessError::of(error).is_some() {
        return WriterErrorKind::DatabaseRefuses;
    }
    match error {
        sqlx::Error::Database(error) => {
            // Class 08: connection errors. 57P: the server is shutting down or starting.
            let code = error.code().unwrap_or_default();
            if code.starts_with("08") || code.starts_with("57P") {
                WriterErrorKind::DatabaseUnreachable
            } else if code.starts_with("40") || code.starts_with("55") || code == "57014" {
                // Deadlocks, lock errors, and cancelled or timed-out statements.
                WriterErrorKind::Transient
            } else {
                WriterErrorKind::DatabaseRefuses
            }
        }
        sqlx::Error::Io(_) | sqlx::Error::PoolTimedOut | sqlx::Error::PoolClosed => {
            WriterErrorKind::DatabaseUnreachable
        }
        _ => WriterErrorKind::DatabaseRefuses,
    }
}

/// Returns the access error, if the writer failed because a reachable database denied access.
pub(super) fn access_error(error: &WriterFailure) -> Option<AccessError> {
    match error {
        WriterFailure::Write(WriteError::Database(error))
        | WriterFailure::Schema(
            SchemaError::Database(error) | SchemaError::MigrationFailed(error, _),
        ) => AccessError::of(error),
        _ => None,
    }
}

impl WriterErrorKind {
    pub(super) fn of(error: &WriterFailure) -> Self {
        match error {
            _ if error.session_refusal().is_some() => Self::ForeignDatabase,
            WriterFailure::Write(WriteError::Database(error))
            | WriterFailure::Schema(
                SchemaError::Database(error) | SchemaError::MigrationFailed(error, _),
            ) => classify_driver_error(error),
            WriterFailure::Write(WriteError::NoConnection { .. }) | WriterFailure::TimedOut => {
                Self::DatabaseUnreachable
            }
            WriterFailure::Write(WriteError::ForeignGrid { .. } | WriteError::Replaced(_))
            | WriterFailure::Schema(SchemaError::AppsMismatch { .. }) => Self::ForeignDatabase,
            WriterFailure::Write(WriteError::RefillRejected { .. }) => Self::DatabaseRefuses,
            WriterFailure::Schema(SchemaError::Migration(_) | SchemaError::TooOld { .. }) => {
                Self::DatabaseRefuses
            }
            WriterFailure::ResyncNeeded => Self::ResyncNeeded,
            WriterFailure::DatabaseAhead => Self::DatabaseAhead,
            WriterFailure::Write(WriteError::Schema { .. }) => Self::SchemaChanged,
            WriterFailure::Write(WriteError::TooManyDeadLetters { .. }) => Self::TooManyDeadLetters,
            WriterFailure::Write(
                WriteError::CheckpointMoved { .. }
                | WriteError::Deposed { .. }
                | WriteError::Paused { .. },
            )
            | WriterFailure::ReplicaStopped
            | WriterFailure::Snapshot(_) => Self::Transient,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_is_distinguished_from_errors_that_need_an_operator() {
        let outage = sqlx::Error::Io(std::io::ErrorKind::ConnectionRefused.into());
        let outage = WriterFailure::Write(WriteError::Database(outage));
        assert_eq!(
            WriterErrorKind::of(&outage),
            WriterErrorKind::DatabaseUnreachable
        );
        assert_eq!(
            WriterErrorKind::of(&WriterFailure::ResyncNeeded),
            WriterErrorKind::ResyncNeeded
        );
        let unexpected = WriterFailure::Write(WriteError::Database(sqlx::Error::RowNotFound));
        assert_eq!(
            WriterErrorKind::of(&unexpected),
            WriterErrorKind::DatabaseRefuses
        );
    }
}
