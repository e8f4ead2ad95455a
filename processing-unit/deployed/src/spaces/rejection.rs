//! The errors of spaces. Their field names are stored.

use serde::{Deserialize, Serialize};

/// The reason why a request has changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejection {
    /// The class of error.
    pub code: Code,
    /// Says what to do.
    pub message: String,
    /// For a version conflict: the entry's version, or 0 if it is absent.
    pub version: Option<u64>,
    /// In a batch: the position of the rejected operation, from 0.
    pub operation: Option<u32>,
}

impl Rejection {
    pub(super) fn at(self, position: usize) -> Self {
        Self {
            message: format!("operations[{position}]: {}", self.message),
            operation: Some(position as u32),
            ..self
        }
    }
}

/// The classes of [`Rejection`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Code {
    /// The space does not exist, or is being dropped.
    UnknownSpace,
    /// The caller lacks a role.
    Forbidden,
    /// The request is invalid whatever the state.
    BadRequest,
    /// No index fits the filter.
    NoIndex,
    /// A patch has found no entry.
    NotFound,
    /// The operation's condition does not hold.
    VersionConflict,
    /// The lease has ended, or has another version.
    LeaseLost,
    /// The value breaks the schema, cannot be indexed, or has no number to increment.
    InvalidValue,
    /// The value or the batch is too large.
    TooLarge,
    /// The space, the group or the owner has reached its limit.
    SpaceFull,
    /// The grid's memory is full.
    MemoryFull,
    /// An index is being filled, or the space's share of time is used up.
    Busy,
}

impl Code {
    /// A rejection of this class.
    pub fn with(self, message: impl Into<String>) -> Rejection {
        Rejection {
            code: self,
            message: message.into(),
            version: None,
            operation: None,
        }
    }

    /// Whether the same request may succeed later, so that the grid stores no idempotency record.
    #[must_use]
    pub const fn is_transient(self) -> bool {
        matches!(self, Self::UnknownSpace | Self::MemoryFull | Self::Busy)
    }
}
