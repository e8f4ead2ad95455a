//! HTTP client for the gateways.
//!
//! A request goes to the gateway that answered last, and fails over to the next if that one is unreachable. Commands carry the
//! same idempotency key on every attempt, so retries are safe. A write that may have been applied fails with
//! [`Failure::OutcomeUnknown`].

mod doubt;
mod failover;
mod pages;
mod response;

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::OnceCell;
use uuid::Uuid;

use crate::admin_token::AdminToken;
use crate::failure::Failure;
use crate::tls;
pub use doubt::{Doubt, is_recorded};
pub use pages::Pages;
use response::read_response;
pub use response::{Problem, RequestError};

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(20);
/// For operations whose time grows with the state. The node ends them sooner if they make no progress.
const LONG_OPERATION_TIMEOUT: Duration = Duration::from_secs(6 * 3_600);
const OPERATION_TIMEOUT: Duration = Duration::from_secs(130);
/// Path prefix of the admin API.
const ADMIN_PATHS: &str = "/admin/";
const JSON: &str = "application/json";

/// An amount of money in the API's wire format.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Money {
    /// A decimal string.
    pub amount: String,
    /// The ISO 4217 currency code.
    pub currency: String,
}

impl Money {
    /// Converts the amount to minor units.
    ///
    /// # Errors
    /// If the currency is unknown or the amount is malformed.
    pub fn minor(&self) -> anyhow::Result<i64> {
        processing_unit::Currency::from_code(&self.currency)
            .and_then(|currency| currency.parse_amount(&self.amount).ok())
            .ok_or_else(|| anyhow::anyhow!("the gateway sent no amount: {self}"))
    }
}

impl std::fmt::Display for Money {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.amount, self.currency)
    }
}

/// A request that may be sent to any gateway.
struct Request<'a> {
    method: Method,
    path: &'a str,
    /// The media type and the content.
    body: Option<(&'static str, &'a [u8])>,
    key: Option<&'a str>,
    /// Applies to each attempt.
    timeout: Duration,
}

impl<'a> Request<'a> {
    fn command(method: Method, path: &'a str, json: &'a [u8], key: &'a str) -> Self {
        Self {
            method,
            path,
            body: Some((JSON, json)),
            key: Some(key),
            timeout: ATTEMPT_TIMEOUT,
        }
    }
}

/// Why one attempt failed.
enum Attempt {
    /// The gateway is unreachable.
    Unreachable(String),
    /// Only another gateway can help.
    Tls(String),
    /// The gateway returned a retryable error.
    Retryable(Problem),
    Refused(Problem),
}

/// Issues a short-lived bearer token for the acting user, for gateways that require authentication.
pub type Signer = Box<dyn Fn(Uuid) -> Option<String> + Send + Sync>;

/// An HTTP client that fails over between a grid's gateways.
pub struct Api {
    http: reqwest::Client,
    gateways: Vec<String>,
    current: AtomicUsize,
    has_written: AtomicBool,
    /// Set once the first gateway has been chosen.
    chosen: OnceCell<()>,
    user: Uuid,
    admin_token: Option<AdminToken>,
    signer: Option<Signer>,
}

impl std::fmt::Debug for Api {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Api")
            .field("gateways", &self.gateways)
            .field("user", &self.user)
            .finish_non_exhaustive()
    }
}

impl Api {
    /// Creates a client that acts as `user`, with the manager role.
    ///
    /// # Errors
    /// As [`tls::client_builder`].
    pub fn new(gateways: Vec<String>, user: Uuid) -> anyhow::Result<Self> {
        let http = tls::client_builder(&gateways)?.build()?;
        Ok(Self {
            http,
            gateways,
            current: AtomicUsize::new(0),
            chosen: OnceCell::new(),
            has_written: AtomicBool::new(false),
            user,
            admin_token: None,
            signer: None,
        })
    }

    /// Returns a client for another user that shares the connections. It sends no token, so the gateways must trust the identity
    /// headers.
    #[must_use]
    pub fn as_user(&self, user: Uuid) -> Self {
        Self {
            http: self.http.clone(),
            gateways: self.gateways.clone(),
            current: AtomicUsize::new(self.current.load(Ordering::Relaxed)),
            chosen: OnceCell::from(()),
            has_written: AtomicBool::new(false),
            user,
            admin_token: None,
            signer: None,
        }
    }

    /// Sets the admin token, which is sent only to admin routes.
    #[must_use]
    pub fn with_admin_token(mut self, token: Option<AdminToken>) -> Self {
        self.admin_token = token;
        self
    }

    /// Sets the signer that issues a bearer token for each request.
    #[must_use]
    pub fn with_signer(mut self, signer: Option<Signer>) -> Self {
        self.signer = signer;
        self
    }

    /// The gateways' base URLs.
    #[must_use]
    pub fn gateways(&self) -> &[String] {
        &self.gateways
    }

    /// The gateway that answered the latest request with failover.
    #[must_use]
    pub fn current_gateway(&self) -> &str {
        &self.gateways[self.current.load(Ordering::Relaxed) % self.gateways.len()]
    }

    /// Sends a GET request and decodes the JSON response.
    ///
    /// # Errors
    /// [`Failure::Refused`] if a gateway rejects the request or the grid stays unavailable for too long, and
    /// [`Failure::Unreachable`] if no gateway answers.
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        self.request(Request {
            method: Method::GET,
            path,
            body: None,
            key: None,
            timeout: ATTEMPT_TIMEOUT,
        })
        .await
    }

    /// Sends a command by POST. If `key` is `None`, a random idempotency key is generated.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn post<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
        key: Option<&str>,
    ) -> anyhow::Result<T> {
        self.command(Method::POST, path, body, key).await
    }

    /// Like [`Self::post`], for a route whose successful response may contain errors. `doubt` applies to those too.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn post_with_doubt<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
        key: &str,
        doubt: &Doubt,
    ) -> anyhow::Result<T> {
        let body = serde_json::to_vec(body)?;
        let request = Request::command(Method::POST, path, &body, key);
        self.request_with_doubt(request, doubt).await
    }

    /// Like [`Self::post`], but returns `false` at once if the command needs a newer feature level than the grid's.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn post_if_supported(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> anyhow::Result<bool> {
        let (body, key) = (serde_json::to_vec(body)?, random_uuid()?.to_string());
        let request = &Request::command(Method::POST, path, &body, &key);
        let doubt = &Doubt::default();
        let posted = self.at_any_gateway(|gateway| async move {
            match self.attempt(gateway, request, doubt).await {
                // Released gateways have no error code for this.
                Err(Attempt::Retryable(problem))
                    if problem.detail.contains("grid upgrade finish") =>
                {
                    Ok(false)
                }
                other => other.map(|_| true),
            }
        });
        let posted = posted.await.map(|(_, is_supported)| is_supported);
        posted.map_err(|error| doubt.resolve(error, request.key))
    }

    /// Like [`Self::post`], with any HTTP method.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn command<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &impl Serialize,
        key: Option<&str>,
    ) -> anyhow::Result<T> {
        let body = serde_json::to_vec(body)?;
        let random = random_uuid()?.to_string();
        let request = Request::command(method, path, &body, key.unwrap_or(&random));
        self.request(request).await
    }

    /// Runs an idempotent admin operation, which may take minutes.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn admin_request<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> anyhow::Result<T> {
        self.operate_within(path, body, OPERATION_TIMEOUT).await
    }

    /// Like [`Self::admin_request`], for writing or copying a whole partition.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn long_admin_request<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> anyhow::Result<T> {
        self.operate_within(path, body, LONG_OPERATION_TIMEOUT)
            .await
    }

    async fn operate_within<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &impl Serialize,
        timeout: Duration,
    ) -> anyhow::Result<T> {
        let body = serde_json::to_vec(body)?;
        let operation = Request {
            method: Method::POST,
            path,
            body: Some((JSON, &body)),
            key: None,
            timeout,
        };
        self.request(operation).await
    }

    /// Uploads raw bytes to an idempotent route.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn send<T: DeserializeOwned>(&self, path: &str, file: &[u8]) -> anyhow::Result<T> {
        self.request(Request {
            method: Method::POST,
            path,
            body: Some(("application/octet-stream", file)),
            key: None,
            timeout: OPERATION_TIMEOUT,
        })
        .await
    }

    /// Checks with a HEAD request whether a resource exists.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn has(&self, path: &str) -> anyhow::Result<bool> {
        let probe = self.at_any_gateway(|gateway| async move {
            let http_request = self.prepare(Method::HEAD, gateway, path);
            let sent = http_request.timeout(ATTEMPT_TIMEOUT).send().await;
            match read_response(sent, gateway, path).await {
                Ok(_) => Ok(true),
                Err(RequestError::Denied { status: 404, .. }) => Ok(false),
                Err(error) => Err(error.into()),
            }
        });
        Ok(probe.await?.1)
    }

    /// Sends a GET request to one gateway, without retries.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn get_once<T: DeserializeOwned>(
        &self,
        gateway: &str,
        path: &str,
        timeout: Duration,
    ) -> Result<T, RequestError> {
        let http_request = self.prepare(Method::GET, gateway, path).timeout(timeout);
        let text = read_response(http_request.send().await, gateway, path).await?;
        serde_json::from_slice(&text)
            .map_err(|error| RequestError::Refused(format!("its response is invalid: {error}")))
    }

    /// Sends an empty POST request to one gateway, without retries.
    ///
    /// # Errors
    /// See [`RequestError`].
    pub async fn post_once(
        &self,
        gateway: &str,
        path: &str,
        timeout: Duration,
    ) -> Result<(), RequestError> {
        let http_request = self.prepare(Method::POST, gateway, path).timeout(timeout);
        read_response(http_request.send().await, gateway, path)
            .await
            .map(drop)
    }

    /// Starts a large download from one gateway. `timeout` covers the whole transfer.
    ///
    /// # Errors
    /// If the gateway is unreachable or rejects the request. If a retry may help, one of the causes is a [`reqwest::Error`].
    pub async fn fetch(
        &self,
        gateway: &str,
        path: &str,
        timeout: Duration,
    ) -> anyhow::Result<reqwest::Response> {
        let http_request = self.prepare(Method::GET, gateway, path).timeout(timeout);
        let sent = http_request.send().await;
        let response = sent.map_err(|error| match tls::explain(gateway, &error) {
            Some(text) => anyhow::Error::new(Failure::Unreachable(text)),
            None => anyhow::Error::new(error),
        })?;
        if response.status().is_success() {
            return Ok(response);
        }
        let is_denied = matches!(response.status().as_u16(), 401 | 403);
        let cause = response.error_for_status_ref().err().filter(|_| !is_denied);
        let body = read_response(Ok(response), gateway, path).await;
        let failure = Failure::from(body.expect_err("the status is not a success"));
        Err(match cause {
            Some(cause) => anyhow::Error::new(cause).context(failure),
            None => failure.into(),
        })
    }

    /// Builds a request with the caller's identity headers and bearer token.
    fn prepare(&self, method: Method, gateway: &str, path: &str) -> reqwest::RequestBuilder {
        let request = self
            .http
            .request(method, format!("{gateway}{path}"))
            .header("x-user-id", self.user.to_string())
            .header("x-roles", "manager");
        let request = match &self.admin_token {
            Some(token) if path.starts_with(ADMIN_PATHS) => request.bearer_auth(token.reveal()),
            _ => match self.signer.as_ref().and_then(|sign| sign(self.user)) {
                Some(token) => request.bearer_auth(token),
                None => return request,
            },
        };
        tls::warn_if_exposed(gateway);
        request
    }

    /// Opens a streaming response. Reading its body has no timeout.
    ///
    /// # Errors
    /// As [`Self::get`].
    pub async fn open(&self, path: &str) -> anyhow::Result<reqwest::Response> {
        self.at_any_gateway(|gateway| self.attempt_to_open(gateway, path))
            .await
            .map(|(_, response)| response)
    }

    async fn request<T: DeserializeOwned>(&self, request: Request<'_>) -> anyhow::Result<T> {
        self.request_with_doubt(request, &Doubt::default()).await
    }

    async fn request_with_doubt<T: DeserializeOwned>(
        &self,
        request: Request<'_>,
        doubt: &Doubt,
    ) -> anyhow::Result<T> {
        let path = request.path;
        let (gateway, text) = self
            .at_any_gateway(|gateway| self.attempt(gateway, &request, doubt))
            .await
            .map_err(|error| doubt.resolve(error, request.key))?;
        serde_json::from_slice(&text)
            .map_err(|error| anyhow::anyhow!("{gateway}{path} sent an invalid response: {error}"))
    }

    async fn attempt(
        &self,
        gateway: &str,
        request: &Request<'_>,
        doubt: &Doubt,
    ) -> Result<Vec<u8>, Attempt> {
        let mut http_request = self
            .prepare(request.method.clone(), gateway, request.path)
            .timeout(request.timeout);
        if let Some((kind, body)) = request.body {
            http_request = http_request
                .header("content-type", kind)
                .body(body.to_vec());
        }
        if let Some(key) = request.key {
            // As text, a header must be ASCII.
            http_request = http_request.header("idempotency-key", key.as_bytes());
        }
        let sent = http_request.send().await;
        let is_unsent = sent
            .as_ref()
            .is_err_and(|error| error.is_connect() || error.is_builder());
        let result = read_response(sent, gateway, request.path).await;
        match &result {
            _ if is_unsent || request.method.is_safe() => {}
            Ok(_) => self.has_written.store(true, Ordering::Relaxed),
            Err(error) => doubt.raise_if(error.may_be_applied()),
        }
        result.map_err(Attempt::from)
    }

    async fn attempt_to_open(
        &self,
        gateway: &str,
        path: &str,
    ) -> Result<reqwest::Response, Attempt> {
        let http_request = self.prepare(Method::GET, gateway, path).send();
        // The timeout covers only the response headers.
        let Ok(sent) = tokio::time::timeout(ATTEMPT_TIMEOUT, http_request).await else {
            return Err(Attempt::Unreachable("the request timed out".to_owned()));
        };
        match sent {
            Ok(response) if response.status().is_success() => Ok(response),
            other => match read_response(other, gateway, path).await {
                Ok(_) => Err(Attempt::Unreachable("its response is invalid".to_owned())),
                Err(error) => Err(error.into()),
            },
        }
    }
}

impl From<RequestError> for Attempt {
    fn from(error: RequestError) -> Self {
        let is_retryable = error.is_retryable();
        match error {
            RequestError::TimedOut(why) | RequestError::Refused(why) => Self::Unreachable(why),
            RequestError::Tls(text) => Self::Tls(text),
            RequestError::Denied { problem, .. } if is_retryable => Self::Retryable(problem),
            RequestError::Denied { problem, .. } => Self::Refused(problem),
        }
    }
}

/// Percent-encodes a path segment.
#[must_use]
pub fn escape(part: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'_')
        .remove(b'.')
        .remove(b'~');
    utf8_percent_encode(part, RESERVED).to_string()
}

/// Generates a version 4 UUID.
///
/// # Errors
/// If the system's random number generator fails.
pub fn random_uuid() -> anyhow::Result<Uuid> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)
        .map_err(|error| anyhow::anyhow!("cannot generate random bytes: {error}"))?;
    Ok(uuid::Builder::from_random_bytes(bytes).into_uuid())
}

#[cfg(test)]
mod tests;
