//! HTTP requests to outside services, and the classification of their responses for retries.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::request::Builder;
use axum::http::{HeaderMap, Request, Response, StatusCode, header};
use futures_util::TryFutureExt as _;
use http_client::BoundedClient;
use outbox::{outages, retry_after};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::net::budget::{Budget, LimitSource, Urgency};

pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 1 << 22;
/// A service's error message is cut to this many characters.
const REASON_CHARS_MAX: usize = 200;
/// The number of attempts of a request that is rate limited.
const TRIES_WHEN_BUSY: u32 = 5;
/// The pause after a rate-limited request, unless the service sends `Retry-After`.
const THROTTLE_PAUSE: Duration = Duration::from_secs(1);
/// The longest such pause.
const THROTTLE_PAUSE_MAX: Duration = Duration::from_secs(300);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RequestError {
    /// The service rejected the request, and a retry would not help.
    Rejected {
        why: String,
        /// The response body; null if no request was sent.
        answer: Value,
    },
    /// A retry may succeed: the service is unreachable, rejects our credentials, or sent an unexpected response.
    Retryable(String),
    /// The service is rate limiting, or the request became needless while it waited for the limit. This does not count as a failure.
    Busy,
}

/// A request that failed and may be retried.
#[derive(Debug)]
pub(crate) struct Retry {
    pub(crate) reason: String,
    /// The delay that the service requested; zero if it requested none.
    pub(crate) after: Duration,
}

impl Retry {
    pub(crate) fn from_headers(headers: &HeaderMap, reason: String) -> Self {
        let after = retry_after(headers).unwrap_or_default();
        Self { reason, after }
    }
}

impl From<String> for Retry {
    fn from(reason: String) -> Self {
        let after = Duration::ZERO;
        Self { reason, after }
    }
}

pub(crate) fn unknown_status(what: &str, state: &str) -> RequestError {
    RequestError::Retryable(format!("{what} in a state that is not known: {state}"))
}

impl RequestError {
    /// A rejection that is certain without sending a request.
    pub(crate) fn rejected(why: impl Into<String>) -> Self {
        let why = why.into();
        let answer = Value::Null;
        Self::Rejected { why, answer }
    }
}

/// Extracts the error message from a service's response.
pub(crate) type ErrorExtractor = fn(&Value) -> Option<&str>;

/// Whether a request's result is still needed.
pub(crate) type IsWanted = Arc<dyn Fn() -> bool + Send + Sync>;

type Authorization = Arc<dyn Fn() -> String + Send + Sync>;

/// One outside service. Requests go only to its own URL: redirects are not followed, and no proxy is used.
#[derive(Clone)]
pub(crate) struct Service {
    url: String,
    /// The `Authorization` header, if the service needs one.
    authorization: Option<Authorization>,
    reason: ErrorExtractor,
    client: BoundedClient,
    /// The rate limit, shared by all clones.
    budget: Option<Arc<Budget>>,
    pub(crate) urgency: Urgency,
    /// Checked after the wait for the rate limit.
    pub(crate) is_wanted: Option<IsWanted>,
}

/// Omits the credentials.
impl std::fmt::Debug for Service {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Service({})", self.url)
    }
}

impl Service {
    /// # Errors
    /// If the system has no root certificates.
    pub(crate) fn new(
        url: &str,
        authorization: Option<String>,
        reason: ErrorExtractor,
    ) -> io::Result<Self> {
        let limits = http_client::Limits {
            timeout: RESPONSE_TIMEOUT,
            response_bytes_max: RESPONSE_BYTES_MAX,
        };
        Ok(Self {
            url: url.trim_end_matches('/').to_owned(),
            authorization: authorization
                .map(|fixed| Arc::new(move || fixed.clone()) as Authorization),
            reason,
            client: BoundedClient::new(url, None, limits)?,
            budget: None,
            urgency: Urgency::Open,
            is_wanted: None,
        })
    }

    /// Computes the `Authorization` header for each request, because its key can be rotated.
    pub(crate) fn with_authorization(
        mut self,
        current: impl Fn() -> String + Send + Sync + 'static,
    ) -> Self {
        self.authorization = Some(Arc::new(current));
        self
    }

    pub(crate) fn with_limits(mut self, limits: impl Into<LimitSource>) -> Self {
        self.budget = Some(Arc::new(Budget::new(limits)));
        self
    }

    pub(crate) fn budget(&self) -> Option<&Budget> {
        self.budget.as_deref()
    }

    /// The service's host, for display.
    pub(crate) fn host(&self) -> String {
        outages::host(&self.url)
    }

    pub(crate) fn get(&self, path: &str) -> Builder {
        self.authorised(Request::get(format!("{}{path}", self.url)))
    }

    pub(crate) fn post(&self, path: &str) -> Builder {
        self.authorised(Request::post(format!("{}{path}", self.url)))
    }

    pub(crate) fn patch(&self, path: &str) -> Builder {
        self.authorised(Request::patch(format!("{}{path}", self.url)))
    }

    fn authorised(&self, request: Builder) -> Builder {
        match &self.authorization {
            Some(authorization) => request.header(header::AUTHORIZATION, authorization()),
            None => request,
        }
    }

    /// Sends a JSON request and parses the response. `endpoint` names the service's rate limit that applies.
    pub(crate) async fn call_json<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        request: Builder,
        body: &impl serde::Serialize,
    ) -> Result<T, RequestError> {
        let body = serde_json::to_string(body).unwrap_or_default();
        let request = request.header(header::CONTENT_TYPE, "application/json");
        self.call(endpoint, request, body).await
    }

    /// Sends a request and parses the response.
    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        request: Builder,
        body: String,
    ) -> Result<T, RequestError> {
        let (status, body) = self.call_within_budget(endpoint, request, body).await?;
        // 202 is no success: the service is still working, and expects the request again.
        if status == StatusCode::OK || status == StatusCode::CREATED {
            let read = serde_json::from_slice(&body);
            return read.map_err(|error| {
                RequestError::Retryable(format!("an unexpected answer: {error}"))
            });
        }
        let answer: Value = serde_json::from_slice(&body).unwrap_or_default();
        // Drop email addresses, which the service may echo.
        let words = (self.reason)(&answer)
            .unwrap_or_default()
            .split_whitespace();
        let words: Vec<_> = words.filter(|word| !word.contains('@')).collect();
        let why = format!("{} {}", status.as_u16(), words.join(" "));
        let why = why.trim().chars().take(REASON_CHARS_MAX).collect();
        let is_final = matches!(
            status,
            StatusCode::BAD_REQUEST
                | StatusCode::PAYMENT_REQUIRED
                | StatusCode::NOT_FOUND
                | StatusCode::UNPROCESSABLE_ENTITY
        );
        // An HTML page comes from a proxy, and is no verdict on the payment.
        let is_html = body.trim_ascii_start().starts_with(b"<");
        Err(match is_final && !is_html {
            true => RequestError::Rejected { why, answer },
            false => RequestError::Retryable(match status {
                StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                    format!("it does not take the house's key: {why}")
                }
                _ => format!("the provider responded with HTTP status {why}"),
            }),
        })
    }

    /// Requests a resource that may not exist, and returns the response with any status.
    pub(crate) async fn call_any_status(
        &self,
        endpoint: &'static str,
        request: Builder,
    ) -> Result<(StatusCode, Bytes), RequestError> {
        self.call_within_budget(endpoint, request, String::new())
            .await
    }

    /// Sends a request once the rate limit allows it, and retries it after a 429.
    async fn call_within_budget(
        &self,
        endpoint: &'static str,
        request: Builder,
        body: String,
    ) -> Result<(StatusCode, Bytes), RequestError> {
        let request = request.body(Bytes::from(body));
        let request = request.map_err(|error| RequestError::Retryable(error.to_string()))?;
        let exchange = |request| self.exchange(request).map_err(RequestError::Retryable);
        let Some(budget) = self.budget() else {
            let response = exchange(request).await?;
            return Ok((response.status(), response.into_body()));
        };
        for _ in 0..TRIES_WHEN_BUSY {
            let permit = budget.acquire(endpoint, self.urgency).await;
            if self
                .is_wanted
                .as_ref()
                .is_some_and(|is_wanted| !is_wanted())
            {
                permit.return_unused();
                break;
            }
            let response = exchange(request.clone()).await?;
            drop(permit);
            if response.status() == StatusCode::SERVICE_UNAVAILABLE
                && let Some(pause) = retry_after(response.headers()).filter(|it| !it.is_zero())
            {
                budget.back_off(Some(endpoint), pause.min(THROTTLE_PAUSE_MAX));
            }
            if response.status() != StatusCode::TOO_MANY_REQUESTS {
                return Ok((response.status(), response.into_body()));
            }
            let headers = response.headers();
            let pause = retry_after(headers)
                .unwrap_or(THROTTLE_PAUSE)
                .min(THROTTLE_PAUSE_MAX);
            // Stripe names the limit that was hit.
            let reason = headers.get("stripe-rate-limited-reason");
            let reason = reason.and_then(|value| value.to_str().ok());
            let is_account_limit = reason.is_some_and(|reason| reason.starts_with("global"));
            budget.back_off((!is_account_limit).then_some(endpoint), pause);
        }
        Err(RequestError::Busy)
    }

    /// Sends a request and returns the response, with any status.
    pub(crate) async fn send(
        &self,
        request: Builder,
        body: impl Into<Bytes>,
    ) -> Result<Response<Bytes>, String> {
        let request = request.body(body.into());
        let request = request.map_err(|error| error.to_string())?;
        self.exchange(request).await
    }

    async fn exchange(&self, request: Request<Bytes>) -> Result<Response<Bytes>, String> {
        let response = self.client.send(request).await;
        response.map_err(|error| error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;

    use super::*;

    #[tokio::test]
    async fn a_provider_that_is_unavailable_gets_the_pause_that_it_requests() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await;
        let listener = listener.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("bound"));
        let unavailable = async || (StatusCode::SERVICE_UNAVAILABLE, [("retry-after", "300")]);
        tokio::spawn(axum::serve(listener, Router::new().fallback(unavailable)).into_future());
        let (account, endpoint) = (100.0, 100.0);
        let service = Service::new(&url, None, |_| None).expect("a client");
        let service = service.with_limits(crate::net::budget::Limits {
            account,
            endpoint,
            concurrent: 1,
        });
        let calling = service.call::<Value>("open", service.get("/"), String::new());
        assert!(matches!(calling.await, Err(RequestError::Retryable(_))));
        let budget = service.budget().expect("it has limits");
        assert!(budget.is_busy("open") && !budget.is_busy("refund"));
    }
}
