//! Reads one gateway's response, and classifies its failures.

use serde::Deserialize;

use crate::failure::Failure;
use crate::tls;

/// The body of an error response (a problem details document).
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Problem {
    /// The API error code.
    pub code: String,
    /// The human-readable explanation.
    pub detail: String,
    data: serde_json::Value,
}

/// Why a request to one gateway failed.
#[derive(Debug)]
pub enum RequestError {
    /// The request timed out.
    TimedOut(String),
    /// The connection failed, or the peer is not a gateway.
    Refused(String),
    /// The certificate or the URL's scheme is wrong. The text names the gateway, the cause and the remedy.
    Tls(String),
    /// The gateway returned an error response.
    Denied {
        /// The HTTP status code.
        status: u16,
        /// The response body.
        problem: Problem,
    },
}

impl RequestError {
    /// Whether a write that was sent may have been applied in spite of this error.
    #[must_use]
    pub fn may_be_applied(&self) -> bool {
        match self {
            Self::TimedOut(_) | Self::Refused(_) => true,
            Self::Tls(_) => false,
            Self::Denied { status, problem } => {
                let is_from_proxy = *status >= 500 && problem.code == status.to_string();
                is_from_proxy || problem.data["outcome"] == "unknown"
            }
        }
    }

    /// Whether a retry may succeed, at the same or another gateway.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::TimedOut(_) | Self::Refused(_) => true,
            Self::Tls(_) => false,
            Self::Denied { status, .. } => matches!(status, 429 | 503),
        }
    }
}

impl From<RequestError> for Failure {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Denied { problem, .. } => Self::refused(&problem.code, problem.detail),
            RequestError::TimedOut(why) | RequestError::Refused(why) | RequestError::Tls(why) => {
                Self::Unreachable(why)
            }
        }
    }
}

/// Returns the body of a successful response.
pub(super) async fn read_response(
    sent: Result<reqwest::Response, reqwest::Error>,
    gateway: &str,
    path: &str,
) -> Result<Vec<u8>, RequestError> {
    let unreachable = |error: reqwest::Error| match tls::explain(gateway, &error) {
        Some(text) => RequestError::Tls(text),
        None if error.is_timeout() => RequestError::TimedOut("the request timed out".to_owned()),
        None => RequestError::Refused(http_client::cause(&error)),
    };
    let response = sent.map_err(unreachable)?;
    let status = response.status();
    let text = match response.bytes().await.map_err(unreachable) {
        // The handshake has succeeded, and the gateway has received the request.
        Err(RequestError::Tls(text)) => return Err(RequestError::Refused(text)),
        body => body?.to_vec(),
    };
    if status.is_success() {
        return Ok(text);
    }
    let mut problem: Problem = serde_json::from_slice(&text).unwrap_or_default();
    if problem.code.is_empty() {
        problem.code = status.as_u16().to_string();
        problem.detail = format!("{gateway}{path} answered {status}");
        if status.is_redirection() {
            problem.detail.push_str("; redirects are not followed, so give --url the final address, usually with https://");
        }
    }
    Err(RequestError::Denied {
        status: status.as_u16(),
        problem,
    })
}
