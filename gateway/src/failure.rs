//! A refusal or an error on its way to a client, free of HTTP and WebSocket. What domains refuse is in their folders.

use std::borrow::Cow;

use grid::GridError;
use serde::Serialize;
use uuid::Uuid;

use crate::protocol::code::ErrorCode;

/// What a program needs beside the code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub(crate) enum Detail {
    Minimum {
        minimum: String,
    },
    Seats {
        seats: Vec<String>,
    },
    RetryAfter {
        retry_after_ms: u64,
    },
    Outcome {
        outcome: &'static str,
    },
    Status {
        status: &'static str,
    },
    SeatLimit {
        limit: u32,
        has: u32,
    },
    Available {
        available: u32,
    },
    OnSale {
        on_sale_at: String,
    },
    Auction {
        auction_id: Uuid,
    },
    Reason {
        reason: &'static str,
    },
    /// As a domain that is declared once has it.
    OfDomain(serde_json::Value),
}

/// Why a request was not carried out. The text may be shown; it holds nothing internal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) code: ErrorCode,
    pub(crate) message: Cow<'static, str>,
    pub(crate) detail: Option<Detail>,
    /// The code of a domain that is declared once, in place of `refused`.
    pub(crate) own_code: Option<&'static str>,
}

impl Failure {
    pub(crate) fn new(code: ErrorCode, message: impl Into<Cow<'static, str>>) -> Self {
        Self {
            code,
            message: message.into(),
            detail: None,
            own_code: None,
        }
    }

    /// One after which the same request may succeed, so much later.
    pub(crate) fn later(
        code: ErrorCode,
        message: impl Into<Cow<'static, str>>,
        retry_after_ms: u64,
    ) -> Self {
        Self::new(code, message).with(Detail::RetryAfter { retry_after_ms })
    }

    /// One of a domain, with a code of its own.
    pub(crate) fn refused(code: &'static str, message: String) -> Self {
        Self {
            own_code: Some(code),
            ..Self::new(ErrorCode::Refused, message)
        }
    }

    /// The code that clients get.
    pub(crate) fn name(&self) -> &'static str {
        self.own_code.unwrap_or(self.code.as_str())
    }

    pub(crate) fn with(mut self, detail: Detail) -> Self {
        self.detail = Some(detail);
        self
    }

    pub(crate) fn bad_request(message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorCode::BadRequest, message)
    }

    pub(crate) fn not_found(message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(ErrorCode::NotFound, message)
    }

    /// An operator's request to a gateway that is no node's.
    pub(crate) fn wrong_gateway() -> Self {
        Self::new(
            ErrorCode::WrongGateway,
            "this gateway serves clients only; operators ask a node's gateway",
        )
    }

    /// The grid answered something that does not fit the question: a bug, or mixed versions.
    pub(crate) fn unexpected(what: &'static str) -> Self {
        tracing::error!(what, "the grid's answer does not fit the question");
        Self::new(ErrorCode::Internal, "the grid gave an unexpected answer")
    }

    pub(crate) fn unauthenticated() -> Self {
        Self::new(
            ErrorCode::Unauthenticated,
            "say who you are: header X-User-Id, or ?user_id= on a WebSocket, with a UUID",
        )
    }

    /// The same of what the grid does not know yet: it follows older rules than this build, until its upgrade is
    /// ended. `what` came with newer ones.
    pub(crate) fn too_new(self, what: &str) -> Self {
        if self.code != ErrorCode::Internal {
            return self;
        }
        Self::needs_upgrade(what)
    }

    /// See [`Self::too_new`].
    pub(crate) fn needs_upgrade(what: &str) -> Self {
        let text =
            format!("the grid follows rules without {what}: end its upgrade (grid upgrade finish)");
        Self::new(ErrorCode::Unavailable, text)
    }
}

impl From<GridError> for Failure {
    fn from(error: GridError) -> Self {
        let (code, detail) = match error {
            GridError::Unavailable => (ErrorCode::Unavailable, None),
            GridError::OutcomeUnknown => {
                let outcome = "unknown";
                (ErrorCode::Unavailable, Some(Detail::Outcome { outcome }))
            }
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
