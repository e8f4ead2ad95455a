//! The results and faults of handlers. Their field names are stored.

use serde::{Deserialize, Serialize};

use crate::json::Json;

// A released reply holds only the text of its reason, and is hashed. So this file both writes and recognises these texts.
const INDEX_FILLING: &str = "is still being filled: try again later";
const INDEX_MIGRATING: &str = "waits until its rows are migrated: try again later. `grid unit logs` names any that fail: \
    correct them with `grid unit repair` and run `grid unit retry`, or deploy a corrected migration";

/// The result of a handler. Only [`Self::Done`] changes state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The handler's output.
    Done(Json),
    /// The handler has rejected the call, or the caller lacks the role.
    Rejected {
        /// The unit's error code.
        code: String,
        /// The unit's message for the caller.
        message: String,
    },
    /// The handler has trapped, panicked or reached a limit.
    Failed(Failure),
    /// The unit, the entity type or the handler does not exist.
    Unknown(String),
    /// The unit's share of time, or one of its queues, is used up.
    Busy(String),
}

impl Outcome {
    pub(crate) fn index_filling(name: &str) -> Self {
        Self::Busy(format!("the index `{name}` {INDEX_FILLING}"))
    }

    /// The outcome of reading an index whose values a migration may still change.
    #[must_use]
    pub fn index_migrating(name: &str) -> Self {
        Self::Busy(format!("the index `{name}` {INDEX_MIGRATING}"))
    }

    pub(crate) fn outdated_cursor() -> Self {
        let text = "a deployment has changed the index since this cursor: start again without it";
        Self::Rejected {
            code: "bad_request".to_owned(),
            message: text.to_owned(),
        }
    }

    /// Whether the call needs an index that is being filled or migrated.
    #[must_use]
    pub fn awaits_index(&self) -> bool {
        matches!(self, Self::Busy(reason) if reason.ends_with(INDEX_FILLING) || reason.ends_with(INDEX_MIGRATING))
    }

    /// The inverse of [`Throttled::outcome`].
    #[must_use]
    pub fn throttled(&self) -> Option<Throttled> {
        let Self::Busy(reason) = self else {
            return None;
        };
        [Throttled::Caller, Throttled::Entity, Throttled::Unit]
            .into_iter()
            .find(|who| reason == who.reason())
    }

    /// The reason for logs and operators; empty after a success.
    pub(crate) fn error_text(&self) -> String {
        match self {
            Self::Done(_) => String::new(),
            Self::Rejected { code, message } => format!("rejected: {code}: {message}"),
            Self::Failed(Failure { message, .. })
            | Self::Unknown(message)
            | Self::Busy(message) => message.clone(),
        }
    }
}

/// Whose calls are refused while a unit's share of time is used up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Throttled {
    /// Those of one caller.
    Caller,
    /// Those to one entity.
    Entity,
    /// All of them.
    Unit,
}

impl Throttled {
    /// The text in [`Outcome::Busy`]. Replies are hashed, so a change needs a feature level.
    #[must_use]
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Caller => "your calls have used up the unit's share of the partition's time",
            Self::Entity => "this entity has used up the unit's share of the partition's time",
            Self::Unit => "the unit has used up its share of the partition's time",
        }
    }

    /// The outcome of a refused call.
    #[must_use]
    pub fn outcome(self) -> Outcome {
        Outcome::Busy(self.reason().to_owned())
    }
}

/// A fault of a unit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The class of fault.
    pub cause: Cause,
    /// The details, for the unit's author.
    pub message: String,
}

impl Failure {
    pub(crate) fn new(cause: Cause, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { cause, message }
    }
}

/// The classes of [`Failure`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// The module has reported a panic.
    Panic,
    /// An invalid instruction or memory access.
    Trap,
    /// The call has used all its fuel.
    Fuel,
    /// The module has asked for too much memory.
    Memory,
    /// The call stack is too deep.
    Stack,
    /// Too much state, or too many or too large effects.
    Limit,
    /// The module has used the module interface wrongly.
    Interface,
    /// The entity cannot be migrated to the active version.
    Migration,
}
