//! Classifies database errors by SQLSTATE: retry, dead-letter the change, or stop.
//!
//! | SQLSTATE | cause | the pump's action |
//! |---|---|---|
//! | 22, 23, 44, 54, P0 | data: out of range, a constraint, a view check, a size, a trigger's `RAISE` | dead-letters the entity |
//! | 42, 3F, 3D, 0A, 28 | schema or permissions: a column, a table, a privilege | stops the partition writer |
//! | any other, or no response | transient: connection, deadlock, disk full, read-only, shutdown | retries |
//!
//! A missing or duplicate prepared statement is not a schema error: it means that a pooler has switched the session.
//!
//! A schema that differs from the pump's migrations rejects every change. Dead-lettering them all would move the whole log into
//! an unusable table, so the writer stops instead. The changes stay queued in the log, and the writer resumes automatically once
//! the schema is fixed.

/// SQLSTATE classes that reject the data permanently.
const DATA_CLASSES: [&str; 5] = ["22", "23", "44", "54", "P0"];
/// SQLSTATE classes that reject the statement, regardless of the data.
const SCHEMA_CLASSES: [&str; 5] = ["42", "3F", "3D", "0A", "28"];

/// SQLSTATEs for a statement that was prepared in another session.
const OTHER_SESSION: [&str; 2] = ["26000", "42P05"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorAction {
    /// The error may be transient: reconnect after a backoff.
    Retry,
    /// The change itself caused the error: dead-letter it.
    DeadLetter,
    /// Every change would fail: stop until an operator has fixed the cause.
    Stop,
}

/// The SQLSTATE that came with an error, if the database sent one.
pub(crate) fn sqlstate(error: &sqlx::Error) -> Option<String> {
    match error {
        sqlx::Error::Database(error) => error.code().map(std::borrow::Cow::into_owned),
        _ => None,
    }
}

pub(crate) fn classify(error: &sqlx::Error) -> ErrorAction {
    match error {
        sqlx::Error::Database(_) => {
            sqlstate(error).map_or(ErrorAction::Retry, |code| classify_code(&code))
        }
        // A value that cannot be encoded for the wire protocol.
        sqlx::Error::Encode(_) => ErrorAction::DeadLetter,
        _ => ErrorAction::Retry,
    }
}

fn classify_code(code: &str) -> ErrorAction {
    let is_in = |classes: &[&str]| classes.iter().any(|class| code.starts_with(class));
    if OTHER_SESSION.contains(&code) {
        ErrorAction::Retry
    } else if is_in(&DATA_CLASSES) {
        ErrorAction::DeadLetter
    } else if is_in(&SCHEMA_CLASSES) {
        ErrorAction::Stop
    } else {
        ErrorAction::Retry
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sqlstate_class_maps_to_its_action() {
        for (action, codes) in [
            // Out of range, NUL in JSON, bad text; unique, check, not null; view check; size; RAISE.
            (
                ErrorAction::DeadLetter,
                &[
                    "22003", "22P05", "22021", "23505", "23514", "23502", "44000", "54000", "P0001",
                ] as &[&str],
            ),
            // Column, table, privilege; schema; feature.
            (
                ErrorAction::Stop,
                &["42703", "42P01", "42501", "3F000", "0A000", "28000"],
            ),
            // Connection, read-only, serialization, deadlock, disk, memory, connections, lock, cancel,
            // shutdown, start, I/O, internal.
            (
                ErrorAction::Retry,
                &[
                    "08006", "25006", "26000", "42P05", "40001", "40P01", "53100", "53200",
                    "53300", "55P03", "57014", "57P01", "57P03", "58030", "XX000",
                ],
            ),
        ] {
            for code in codes {
                assert_eq!(classify_code(code), action, "{code}");
            }
        }
        assert_eq!(classify(&sqlx::Error::PoolTimedOut), ErrorAction::Retry);
    }
}
