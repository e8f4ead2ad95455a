//! Request errors, and whether they can be retried.

use std::fmt::Display;
use std::time::Duration;

use serde_json::Value;

use crate::code::{Code, UNIT_FAILED, UNIT_REJECTED};
use crate::gateways::BadAddress;
use crate::socket::SocketError;

/// The error of a failed request.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The grid rejected the request. If [`Code::is_overload`] is true, the request was not executed and can be sent
    /// again later.
    #[error("{}: {message}", code_name(*code, detail))]
    Refused {
        /// The machine-readable reason.
        code: Code,
        /// The human-readable reason.
        message: String,
        /// Additional data that depends on the code, such as the minimum bid.
        detail: Value,
        /// The delay before a retry, if the gateway specified one.
        retry_after: Option<Duration>,
    },
    /// No gateway responded in time, a TLS handshake failed, or the token source failed. The request was not executed.
    #[error("no gateway answers: {0}")]
    Unreachable(#[source] SocketError),
    /// An attempt may have been executed, and no later one found out before the deadline or a final error. Check the
    /// current state before repeating the request.
    #[error("no answer in time; the request may have been executed")]
    OutcomeUnknown,
    /// The response does not match the protocol: the server is a gateway of another version, or not a gateway. Also
    /// returned if the data of a call cannot be serialised.
    #[error("the gateway's response does not follow the protocol")]
    Nonsense,
    /// A gateway address is invalid.
    #[error(transparent)]
    BadAddress(#[from] BadAddress),
    /// The client has reached the subscription limit.
    #[error("at most {max} subscriptions")]
    TooManySubscriptions {
        /// The maximum number of subscriptions on one connection.
        max: usize,
    },
}

impl Error {
    /// Whether repeating the call may succeed, with no risk of executing it twice.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        match self {
            Self::Refused { code, .. } => code.is_retryable(),
            Self::Unreachable(_) => true,
            _ => false,
        }
    }

    /// The name of a rejection's code. For a call of a [`SharedClient`](crate::SharedClient), this includes the codes that
    /// are [`Code::Other`], such as `version_conflict` and `lease_lost`.
    #[must_use]
    pub fn code(&self) -> Option<&str> {
        match self {
            Self::Refused { code, detail, .. } => Some(code_name(*code, detail)),
            _ => None,
        }
    }

    /// The unit's own error code, such as `full`, if a deployed unit has rejected the call.
    #[must_use]
    pub fn unit_rejection(&self) -> Option<&str> {
        self.reason(UNIT_REJECTED)
    }

    /// The cause, such as `fuel` or `panic`, if a deployed unit's code has failed. The call changed nothing.
    #[must_use]
    pub fn unit_failure(&self) -> Option<&str> {
        self.reason(UNIT_FAILED)
    }

    fn reason(&self, name: &str) -> Option<&str> {
        match self {
            Self::Refused { code, detail, .. } if code_name(*code, detail) == name => {
                detail["reason"].as_str()
            }
            _ => None,
        }
    }

    /// A rejection that the client builds itself.
    pub(crate) fn local(code: Code, message: String, detail: Value) -> Self {
        Self::Refused {
            code,
            message,
            detail,
            retry_after: None,
        }
    }

    pub(crate) fn unsendable(reason: &impl Display) -> Self {
        let message = format!("the input cannot be sent: {reason}");
        Self::local(Code::BadRequest, message, Value::Null)
    }

    pub(crate) fn unreachable(cause: &impl Display) -> Self {
        Self::Unreachable(SocketError::Io(std::io::Error::other(cause.to_string())))
    }

    /// Converts the failure to open a connection. An HTTP status 401 or 403 becomes a rejection.
    pub(crate) fn from_handshake(error: SocketError) -> Self {
        let (code, body) = match error.http_response() {
            Some((401, body)) => (Code::Unauthenticated, body),
            Some((403, body)) => (Code::Forbidden, body),
            _ => return Self::Unreachable(error),
        };
        // The body is incomplete if it did not arrive together with the headers.
        let problem: Value = serde_json::from_slice(body).unwrap_or_default();
        let fallback = "the gateway rejected the connection: check the token and the address";
        Self::Refused {
            code,
            message: problem["detail"].as_str().unwrap_or(fallback).to_owned(),
            detail: problem["data"].clone(),
            retry_after: None,
        }
    }

    /// Whether another attempt at the same gateway would fail alike.
    pub(crate) fn is_permanent(&self) -> bool {
        match self {
            Self::Unreachable(error) => error.is_misconfigured(),
            _ => !self.is_retryable(),
        }
    }
}

fn code_name(code: Code, detail: &Value) -> &str {
    match (code, detail["code"].as_str()) {
        (Code::Other, Some(name)) => name,
        _ => code.as_str(),
    }
}
