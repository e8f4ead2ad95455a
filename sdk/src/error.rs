//! Rejections: the expected failures of a handler.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The result of a handler.
pub type Result<T = (), E = Error> = std::result::Result<T, E>;

/// Rejects a call. The grid discards the call's effects and sends the code and the message to the caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Error {
    /// A stable name for programs, such as `garage_full`: at most 31 lower-case letters, digits and underscores.
    pub code: String,
    /// An explanation for people.
    pub message: String,
}

impl Error {
    /// A rejection with the unit's own code. HTTP callers get status 409.
    pub fn new(code: &str, message: impl Into<String>) -> Self {
        Self {
            code: code.to_owned(),
            message: message.into(),
        }
    }

    /// The input is invalid. HTTP callers get status 400.
    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::new("bad_request", message)
    }

    /// The caller lacks the right. HTTP callers get status 403.
    pub fn forbidden(message: impl Into<String>) -> Self {
        Self::new("forbidden", message)
    }

    /// The input names an object that does not exist. HTTP callers get status 404.
    pub fn not_found(message: impl Into<String>) -> Self {
        Self::new("not_found", message)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.message)
    }
}

impl std::error::Error for Error {}
