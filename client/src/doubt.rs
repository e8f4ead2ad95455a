//! Whether an attempt of a command may have been applied. Every retry loop reports its last error through [`Doubt`].

use serde_json::Value;

use crate::error::Error;

/// These rejections may come without a record under the idempotency key, so they say nothing about other attempts.
const INCONCLUSIVE: [&str; 16] = [
    "bad_request",
    "entity_suspended",
    "forbidden",
    "index_needed",
    "internal",
    "membership_refused",
    "memory_full",
    "message_too_large",
    "not_found",
    "overloaded",
    "quota_exceeded",
    "rate_limited",
    "slow_down",
    "unauthenticated",
    "unavailable",
    "waiting_room_required",
];

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Doubt {
    is_raised: bool,
}

impl Doubt {
    /// An attempt was sent, and has no answer.
    pub(crate) fn raise(&mut self) {
        self.is_raised = true;
    }

    /// Only a rejection that is recorded under the key ends the doubt, because an earlier attempt may still arrive.
    pub(crate) fn observe(&mut self, code: &str, detail: &Value) {
        let is_missing_entry = code == "not_found" && detail["reason"] == "entry";
        if detail["outcome"] == "unknown" {
            self.raise();
        } else if is_missing_entry || !INCONCLUSIVE.contains(&code) {
            self.is_raised = false;
        }
    }

    /// The error for the caller of a command.
    pub(crate) fn resolve(self, last_error: Error) -> Error {
        if !self.is_raised {
            return last_error;
        }
        tracing::warn!(%last_error, "a command's outcome is unknown");
        Error::OutcomeUnknown
    }
}
