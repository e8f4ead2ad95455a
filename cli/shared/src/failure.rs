//! Command failures and their exit codes.
//!
//! Errors that users or scripts need to distinguish are variants of [`Failure`]. Any other error is a plain `anyhow` error and
//! exits with code 1.

use std::io::Write;
use std::process::ExitCode;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::output::{Output, plain};
use crate::streams::STDERR;

/// The table in `grid --help`.
pub const EXIT_CODES: &str = "\
Exit codes:
  0  success
  1  a check or a request failed
  2  invalid command line or configuration
  3  the grid is unreachable
  4  invalid input file; none of it was applied
  5  the database is unavailable or unusable
  6  the data directory is unusable (in use, or it belongs to another or a newer grid)
  7  a node shut itself down
  8  the node was removed from the grid; do not restart it
With 1 and 3, the message says if a write may have been applied.";

const MAY_BE_APPLIED: &str =
    "the request may have been applied, so check its effect before you repeat it";

/// A failure with its own exit code. The message says how to fix it.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// A check failed, and the details are already printed.
    #[error("the check failed")]
    Reported,
    /// The grid rejected the request.
    #[error("{message} ({code})")]
    Refused {
        /// The API error code.
        code: String,
        /// The API error message.
        message: String,
    },
    /// A write may have been applied. Holds the last error.
    #[error("{MAY_BE_APPLIED}: {0}")]
    OutcomeUnknown(String),
    /// A write may have been applied, and then no gateway answered.
    #[error("{MAY_BE_APPLIED}: {0}")]
    Unanswered(String),
    /// The command line or the configuration is invalid.
    #[error("{0}")]
    Usage(String),
    /// No gateway answered.
    #[error("{0}")]
    Unreachable(String),
    /// An input file is invalid. The message lists all its errors.
    #[error("{0}")]
    BadInput(String),
    /// The database is unavailable or unusable.
    #[error("{0}")]
    Database(String),
    /// The data directory is unusable.
    #[error("{0}")]
    DataDirectory(String),
    /// A node stopped or did not restart.
    #[error("{0}")]
    NodeStopped(String),
    /// The node was removed from the grid.
    #[error("{0}")]
    NodeRemoved(String),
    /// A failure that another program of this project reported.
    #[error("{}", .0.message)]
    Remote(ErrorReport),
}

/// A failure in machine-readable form.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct ErrorReport {
    /// The error code, such as `database`.
    pub code: String,
    /// The human-readable message, including its causes.
    pub message: String,
    /// See [`EXIT_CODES`].
    pub exit_code: u8,
    /// `unknown` if a write may have been applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<String>,
}

/// The exit code of a node that was removed from the grid.
pub const NODE_REMOVED: u8 = 8;

impl Failure {
    /// A rejection with an API error code.
    pub fn refused(code: &str, message: impl Into<String>) -> Self {
        let (code, message) = (code.to_owned(), message.into());
        Self::Refused { code, message }
    }

    /// Whether `error` is a gateway's `not_found` rejection.
    #[must_use]
    pub fn is_not_found(error: &anyhow::Error) -> bool {
        matches!(error.downcast_ref(), Some(Self::Refused { code, .. }) if code == "not_found")
    }

    /// The result of a command that has already printed the outcome of its check.
    ///
    /// # Errors
    /// [`Self::Reported`] if the check failed.
    pub fn from_printed_check(is_ok: bool) -> anyhow::Result<()> {
        match is_ok {
            true => Ok(()),
            false => Err(Self::Reported.into()),
        }
    }

    pub(crate) fn is_outcome_unknown(&self) -> bool {
        match self {
            Self::OutcomeUnknown(_) | Self::Unanswered(_) => true,
            Self::Remote(report) => report.outcome.is_some(),
            _ => false,
        }
    }

    fn exit_code(&self) -> u8 {
        match self {
            Self::Reported | Self::Refused { .. } | Self::OutcomeUnknown(_) => 1,
            Self::Usage(_) => 2,
            Self::Unreachable(_) | Self::Unanswered(_) => 3,
            Self::BadInput(_) => 4,
            Self::Database(_) => 5,
            Self::DataDirectory(_) => 6,
            Self::NodeStopped(_) => 7,
            Self::NodeRemoved(_) => NODE_REMOVED,
            Self::Remote(report) => report.exit_code,
        }
    }

    fn kind(&self) -> &str {
        match self {
            Self::Reported => "check_failed",
            Self::Refused { code, .. } => code,
            Self::OutcomeUnknown(_) => "unavailable",
            Self::Usage(_) => "usage",
            Self::Unreachable(_) | Self::Unanswered(_) => "unreachable",
            Self::BadInput(_) => "bad_input",
            Self::Database(_) => "database",
            Self::DataDirectory(_) => "data_directory",
            Self::NodeStopped(_) => "node_stopped",
            Self::NodeRemoved(_) => "node_removed",
            Self::Remote(report) => &report.code,
        }
    }
}

/// The exit code of an error.
#[must_use]
pub fn exit_code(error: &anyhow::Error) -> u8 {
    error
        .downcast_ref::<Failure>()
        .map_or(1, Failure::exit_code)
}

/// Converts an error to its machine-readable form.
#[must_use]
pub fn error_report(error: &anyhow::Error) -> ErrorReport {
    let failure = error.downcast_ref::<Failure>();
    ErrorReport {
        code: failure.map_or("failed", Failure::kind).to_owned(),
        message: format!("{error:#}"),
        exit_code: exit_code(error),
        outcome: failure
            .is_some_and(Failure::is_outcome_unknown)
            .then(|| "unknown".to_owned()),
    }
}

/// Prints the error, unless it is already reported, and returns the program's exit code.
pub fn report_outcome(output: Output, outcome: anyhow::Result<()>) -> ExitCode {
    let Err(error) = outcome else {
        return ExitCode::SUCCESS;
    };
    let is_reported = matches!(error.downcast_ref(), Some(Failure::Reported));
    if !is_reported {
        // A failure to write the error cannot be reported.
        let _ = match output.json {
            true => output.result(&json!({"error": error_report(&error)}), String::new),
            false => {
                let text = format!("grid: {error:#}\n");
                (&STDERR)
                    .write_all(plain(&text).as_bytes())
                    .map_err(Into::into)
            }
        };
    }
    ExitCode::from(exit_code(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_report_round_trips_between_programs() {
        let away = anyhow::Error::new(Failure::Database("it is away".to_owned()));
        let first = error_report(&away.context("after 3 s"));
        assert_eq!(
            (&*first.code, &*first.message, first.exit_code),
            ("database", "after 3 s: it is away", 5)
        );
        assert_eq!(error_report(&Failure::Remote(first.clone()).into()), first);
    }
}
