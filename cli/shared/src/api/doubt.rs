//! Keeps the error of a retried write true: after an attempt that may have been applied, a later failure proves nothing.

use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::Value;

use crate::failure::Failure;

#[path = "../../../../client/src/recorded.rs"]
mod recorded;

/// Whether this error is the reply to every attempt with the same idempotency key.
#[must_use]
pub fn is_recorded(code: &str, detail: &Value) -> bool {
    // A proxy's response has only its HTTP status as a code.
    recorded::is_recorded(code, detail) && code.parse::<u16>().is_err()
}

/// Whether some attempt of one write may have been applied.
#[derive(Debug, Default)]
pub struct Doubt(AtomicBool);

impl Doubt {
    /// Notes the end of an attempt.
    pub fn raise_if(&self, may_be_applied: bool) {
        self.0.fetch_or(may_be_applied, Ordering::Relaxed);
    }

    /// Whether an attempt so far may have been applied.
    #[must_use]
    pub fn is_raised(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// The error of the whole write, given that of its last attempt and its idempotency key.
    #[must_use]
    pub fn resolve(&self, error: anyhow::Error, key: Option<&str>) -> anyhow::Error {
        let is_true = match error.downcast_ref() {
            Some(Failure::Refused { code, .. }) => key.is_some() && is_recorded(code, &Value::Null),
            other => other.is_some_and(Failure::is_outcome_unknown),
        };
        if is_true || !self.is_raised() {
            return error;
        }
        let key = key.map(|key| format!("; the idempotency key is {key}"));
        let text = format!("{error:#}{}", key.unwrap_or_default());
        match error.downcast_ref() {
            Some(Failure::Unreachable(_)) => Failure::Unanswered(text).into(),
            _ => Failure::OutcomeUnknown(text).into(),
        }
    }
}
