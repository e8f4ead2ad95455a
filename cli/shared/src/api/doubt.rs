//! Keeps the error of a retried write true: after an attempt that may have been applied, a later failure proves nothing.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::failure::Failure;

/// Errors that the grid does not record under the idempotency key, so that they say nothing about other attempts.
const UNRECORDED_CODES: [&str; 10] = [
    "entity_suspended",
    "forbidden",
    "internal",
    "memory_full",
    "overloaded",
    "quota_exceeded",
    "rate_limited",
    "unauthenticated",
    "unavailable",
    "wrong_gateway",
];

/// Whether an error with this code is the reply to every attempt with the same idempotency key.
#[must_use]
pub fn is_recorded(code: &str) -> bool {
    // A proxy's response has only its HTTP status as a code.
    !UNRECORDED_CODES.contains(&code) && code.parse::<u16>().is_err()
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
            Some(Failure::OutcomeUnknown(_)) => true,
            Some(Failure::Refused { code, .. }) => key.is_some() && is_recorded(code),
            _ => false,
        };
        if is_true || !self.is_raised() {
            return error;
        }
        let key = key.map(|key| format!("; the idempotency key is {key}"));
        Failure::OutcomeUnknown(format!("{error:#}{}", key.unwrap_or_default())).into()
    }
}
