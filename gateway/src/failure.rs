//! The transport-independent error that clients receive. Domain rejections are converted in their domain's folder.

use std::borrow::Cow;

use futures_util::future::BoxFuture;
use grid::GridError;
use serde::{Serialize, Serializer};

use crate::protocol::code::ErrorCode;

/// Machine-readable fields that accompany an error code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Detail {
    RetryAfter {
        retry_after_ms: u64,
    },
    /// Whether the command was applied: `unknown`, or `done` if only its reply was lost.
    Outcome {
        outcome: &'static str,
    },
    /// A limit that the request would exceed, and the number that the caller already has.
    Limit {
        limit: u32,
        has: u32,
    },
    Reason {
        reason: &'static str,
    },
    /// One field, with its name. Frequent rejections use this and the next two variants, which build no JSON tree.
    #[serde(serialize_with = "one_field")]
    Text(&'static str, Cow<'static, str>),
    #[serde(serialize_with = "one_field")]
    List(&'static str, Vec<String>),
    #[serde(serialize_with = "one_field")]
    Count(&'static str, u32),
    /// The fields of a declared domain's rejection.
    DomainFields(serde_json::Value),
}

const OUTCOME_UNKNOWN: Detail = Detail::Outcome { outcome: "unknown" };

fn one_field<S: Serializer>(name: &str, value: &impl Serialize, to: S) -> Result<S::Ok, S::Error> {
    to.collect_map([(name, value)])
}

/// The reason why a request failed. The message contains no internal details, so it is safe to show to users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub code: ErrorCode,
    pub message: Cow<'static, str>,
    pub detail: Option<Detail>,
    /// A declared domain's specific code, which clients get instead of `refused`.
    pub domain_code: Option<&'static str>,
}

impl Failure {
    pub fn new(code: ErrorCode, message: impl Into<Cow<'static, str>>) -> Self {
        Self {
            code,
            message: message.into(),
            detail: None,
            domain_code: None,
        }
    }

    /// A retryable error with a suggested delay.
    pub fn retry_after(
        code: ErrorCode,
        message: impl Into<Cow<'static, str>>,
        retry_after_ms: u64,
    ) -> Self {
        Self::new(code, message).with(Detail::RetryAfter { retry_after_ms })
    }

    /// The error of a request that may have been applied, wholly or in part.
    pub(crate) fn outcome_unknown(message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorCode::Unavailable, message).with(OUTCOME_UNKNOWN)
    }

    /// Whether the request may have been applied.
    #[must_use]
    pub fn is_outcome_unknown(&self) -> bool {
        self.detail == Some(OUTCOME_UNKNOWN)
    }

    /// The error of a request whose later step failed with `self`. [`crate::effects`] applies this to outages and limits. A
    /// handler applies it where a domain can reject a step after the request's main effect.
    pub fn after_applied_step(self) -> Self {
        if self.is_outcome_unknown() {
            return self;
        }
        Self::outcome_unknown(format!(
            "the request may have been applied in part: retry with the same key, or read the current state. One step failed with {}: {}",
            self.name(),
            self.message
        ))
    }

    /// A domain's rejection, with its specific code.
    pub fn refused(code: &'static str, message: String) -> Self {
        Self {
            domain_code: Some(code),
            ..Self::new(ErrorCode::Refused, message)
        }
    }

    /// A domain's rejection, whose code may be one that all domains share.
    pub fn from_code(code: &'static str, text: String) -> Self {
        match code {
            "bad_request" => Self::bad_request(text),
            "forbidden" => Self::new(ErrorCode::Forbidden, text),
            "not_found" => Self::not_found(text),
            "overloaded" => Self::retry_after(ErrorCode::Overloaded, text, 1_000),
            code => Self::refused(code, text),
        }
    }

    /// The code that clients get.
    pub fn name(&self) -> &'static str {
        self.domain_code.unwrap_or(self.code.as_str())
    }

    pub fn with(mut self, detail: Detail) -> Self {
        self.detail = Some(detail);
        self
    }

    pub fn bad_request(message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorCode::BadRequest, message)
    }

    pub fn not_found(message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorCode::NotFound, message)
    }

    /// The error for an admin request to a standalone gateway.
    pub(crate) fn wrong_gateway() -> Self {
        Self::new(
            ErrorCode::WrongGateway,
            "this gateway serves clients only; send admin requests to a node's gateway",
        )
    }

    /// Logs that the grid's response does not match the request, which means a bug or mixed versions.
    pub fn unexpected(what: &'static str) -> Self {
        tracing::error!(what, "the grid's response does not match the request");
        Self::new(ErrorCode::Internal, "the grid gave an unexpected answer")
    }

    pub(crate) fn unauthenticated() -> Self {
        Self::new(
            ErrorCode::Unauthenticated,
            "identify yourself with a UUID: header X-User-Id, or ?user_id= on a WebSocket",
        )
    }

    /// Turns an `internal` error into a hint to finish the upgrade. Until then the grid runs at a lower feature level than this
    /// build, and cannot decode newer commands. `what` names the newer feature.
    pub fn with_upgrade_hint(self, what: &str) -> Self {
        if self.code != ErrorCode::Internal {
            return self;
        }
        Self::needs_upgrade(what)
    }

    /// The error for a feature that needs a higher feature level than the grid's.
    pub fn needs_upgrade(what: &str) -> Self {
        let text = format!(
            "the grid's feature level does not support {what}: finish its upgrade (grid upgrade finish)"
        );
        Self::new(ErrorCode::Unavailable, text)
    }
}

impl From<GridError> for Failure {
    fn from(error: GridError) -> Self {
        let (code, detail) = match error {
            GridError::Unavailable => (ErrorCode::Unavailable, None),
            GridError::OutcomeUnknown => (ErrorCode::Unavailable, Some(OUTCOME_UNKNOWN)),
            GridError::Overloaded { retry_after_ms } => {
                let detail = Detail::RetryAfter { retry_after_ms };
                (ErrorCode::Overloaded, Some(detail))
            }
            GridError::IdempotencyConflict => (ErrorCode::IdempotencyConflict, None),
            GridError::Malformed => (ErrorCode::Internal, None),
            GridError::CommandTooLarge | GridError::AnswerTooLarge => {
                (ErrorCode::MessageTooLarge, None)
            }
            GridError::ReplyDropped => {
                let outcome = "done";
                (
                    ErrorCode::IdempotencyConflict,
                    Some(Detail::Outcome { outcome }),
                )
            }
            GridError::UnknownPartition => (ErrorCode::NotFound, None),
        };
        Self {
            detail,
            ..Self::new(code, error.to_string())
        }
    }
}

/// A boxed fallible future, for the methods of trait objects.
pub type Pending<'a, T> = BoxFuture<'a, Result<T, Failure>>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_outcome_says_so_and_is_safe_to_retry() {
        let seen = |error: GridError| {
            let failure = Failure::from(error);
            let detail = serde_json::to_string(&failure.detail).expect("plain");
            (failure.code, detail)
        };
        assert_eq!(
            seen(GridError::OutcomeUnknown),
            (
                ErrorCode::Unavailable,
                r#"{"outcome":"unknown"}"#.to_owned()
            )
        );
        let full = GridError::Overloaded { retry_after_ms: 40 };
        assert_eq!(
            seen(full),
            (ErrorCode::Overloaded, r#"{"retry_after_ms":40}"#.to_owned())
        );
    }
}
