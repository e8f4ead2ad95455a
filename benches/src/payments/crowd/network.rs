//! One browser's connections, HTTP cache and retries.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use bytes::Bytes;
use futures_util::future::join_all;
use hyper::header::{self, HeaderValue};
use hyper::http::request::Builder;
use hyper::{Method, Request, Response};
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::client::TlsStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};
use tokio_util::either::Either;
use uuid::Uuid;

use super::marker::Marker;
use super::tab::Rejection;
use crate::harness::endpoint::{Connection, Endpoint};
use crate::harness::http_pool::{HttpError, HttpPool, retry_after};
use crate::harness::seeded_rng::SeededRng;

/// These four are those of the JavaScript client.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF_FIRST: Duration = Duration::from_millis(300);
const BACKOFF_MAX: Duration = Duration::from_secs(15);
/// A browser's own timeout for a handshake, which applies to pages and their files.
const PAGE_TIMEOUT: Duration = Duration::from_secs(30);
/// The pages' `overloadWaitMs`.
const OVERLOAD_WAIT: Duration = Duration::from_secs(60);
/// How soon a person repeats a request that the page has given up.
const CLICK_AGAIN_AFTER: Duration = Duration::from_secs(5);
/// About five minutes of backoff.
const ATTEMPTS_MAX: u32 = 32;
const READ_BUFFER_BYTES: usize = 4_096;

pub(super) type WebSocket = WebSocketStream<Either<TcpStream, Box<TlsStream<TcpStream>>>>;

fn is_refusal(error: &std::io::Error) -> bool {
    error.kind() == std::io::ErrorKind::ConnectionRefused
}

fn is_marker(path: &str) -> bool {
    path.contains("/marker?")
}

/// When a page stops retrying a request.
pub(super) struct Deadline {
    until: Instant,
    /// The rest of [`OVERLOAD_WAIT`].
    spare: Duration,
}

impl Default for Deadline {
    fn default() -> Self {
        Self {
            until: Instant::now() + REQUEST_TIMEOUT,
            spare: OVERLOAD_WAIT,
        }
    }
}

impl Deadline {
    fn allows_retry(&mut self, now: Instant, pause: Duration, is_overloaded: bool) -> bool {
        if is_overloaded && pause < self.spare {
            self.spare -= pause;
            self.until += pause;
        }
        now + pause < self.until
    }
}

struct Cached {
    fresh_until: Instant,
    etag: Option<String>,
}

impl Cached {
    fn of(response: &Response<Bytes>) -> Option<Self> {
        let text = |name: &str| {
            response
                .headers()
                .get(name)
                .and_then(|value| value.to_str().ok())
        };
        let control = text("cache-control").filter(|control| !control.contains("no-store"))?;
        let seconds = control
            .split(',')
            .find_map(|part| part.trim().strip_prefix("max-age=")?.parse::<u32>().ok());
        Some(Self {
            fresh_until: Instant::now() + Duration::from_secs(seconds.unwrap_or(0).into()),
            etag: text("etag").map(str::to_owned),
        })
    }
}

pub(super) struct Network {
    pool: HttpPool,
    /// Selects the gateway. It grows when that one is down, as with a load balancer that chooses by the client's address.
    gateway: usize,
    /// At most one entry for each path of the visit.
    cache: BTreeMap<String, Cached>,
    random: SeededRng,
    /// The `Authorization` header after a login.
    login: Option<String>,
    /// Identifies a buyer who does not log in.
    pub(super) identity: Option<(&'static str, String)>,
    /// HTTP requests and WebSocket messages, with their retries.
    pub(super) requests: usize,
    /// Failed connection attempts, and lost connections.
    pub(super) failures: usize,
    pub(super) missed_deadlines: usize,
    /// The waiting room's marker, as it was read last.
    pub(super) marker: Option<Marker>,
}

impl Network {
    pub(super) fn new(endpoints: &[Endpoint], gateway: usize, buyer: Uuid) -> Self {
        Self {
            pool: HttpPool::of_user(endpoints, buyer),
            gateway,
            cache: BTreeMap::new(),
            random: SeededRng::new(buyer.as_u128() as u64),
            login: None,
            identity: None,
            requests: 0,
            failures: 0,
            missed_deadlines: 0,
            marker: None,
        }
    }

    pub(super) fn backoff(&mut self, attempt: u32) -> Duration {
        let ceiling = BACKOFF_FIRST
            .saturating_mul(2_u32.saturating_pow(attempt))
            .min(BACKOFF_MAX);
        ceiling.mul_f64(0.5 + self.random.fraction() / 2.0)
    }

    /// The page retries after `pause` until the deadline. Then it shows an error, and the buyer tries again.
    pub(super) fn retry_pause(
        &mut self,
        deadline: &mut Deadline,
        pause: Duration,
        is_overloaded: bool,
    ) -> Duration {
        if deadline.allows_retry(Instant::now(), pause, is_overloaded) {
            return pause;
        }
        self.missed_deadlines += 1;
        let pause = pause.max(CLICK_AGAIN_AFTER);
        *deadline = Deadline::default();
        deadline.until += pause;
        pause
    }

    pub(super) fn count_failure(&mut self, is_gateway_down: bool) {
        self.failures += 1;
        self.gateway += usize::from(is_gateway_down);
    }

    fn request(&self, method: &Method, path: &str, key: Uuid) -> Builder {
        let mut request = Request::builder().method(method.clone()).uri(path);
        if let Some(login) = &self.login
            && path.starts_with("/v1/")
            && path != "/v1/login"
        {
            request = request.header(header::AUTHORIZATION, login.as_str());
        }
        if *method == Method::POST {
            return request
                .header(header::CONTENT_TYPE, "application/json")
                .header("idempotency-key", key.simple().to_string());
        }
        if let Some(etag) = self
            .cache
            .get(path)
            .and_then(|cached| cached.etag.as_deref())
        {
            request = request.header(header::IF_NONE_MATCH, etag);
        }
        // A buyer reads the marker. The gateway compresses it once for all, so that saves the gateway nothing.
        match is_marker(path) {
            true => request,
            false => request.header(header::ACCEPT_ENCODING, "gzip, deflate, br"),
        }
    }

    /// Requests those paths concurrently that the cache cannot serve. Returns the last body.
    pub(super) async fn fetch(
        &mut self,
        (method, body): (&Method, Bytes),
        mut paths: Vec<String>,
    ) -> anyhow::Result<Bytes> {
        let (now, key) = (Instant::now(), self.random.uuid());
        paths.retain(|path| {
            self.cache
                .get(path)
                .is_none_or(|cached| cached.fresh_until <= now)
        });
        let (mut last_body, mut deadline) = (Bytes::new(), Deadline::default());
        for attempt in 0..ATTEMPTS_MAX {
            self.requests += paths.len();
            let mut sending = Vec::new();
            for path in &paths {
                let (request, body) = (self.request(method, path, key), body.clone());
                let limit = match path.starts_with("/v1/") {
                    true => REQUEST_TIMEOUT,
                    false => PAGE_TIMEOUT,
                };
                sending.push(timeout(limit, self.pool.send(self.gateway, request, body)));
            }
            let responses = join_all(sending).await;
            let mut requested: Option<Duration> = None;
            let (mut has_failed, mut is_down, mut is_overloaded) = (false, false, false);
            for (path, response) in std::mem::take(&mut paths).into_iter().zip(responses) {
                is_down |=
                    matches!(&response, Ok(Err(HttpError::Connect(error))) if is_refusal(error));
                let Ok(Ok(response)) = response else {
                    has_failed = true;
                    paths.push(path);
                    continue;
                };
                let status = response.status().as_u16();
                if matches!(status, 429 | 502..=504) {
                    // A proxy's error is not JSON.
                    let problem: Value =
                        serde_json::from_slice(response.body()).unwrap_or_default();
                    is_overloaded |= problem["code"] == "overloaded";
                    let exact = problem["data"]["retry_after_ms"]
                        .as_u64()
                        .map(Duration::from_millis);
                    requested = requested.max(exact.or_else(|| retry_after(&response)));
                    paths.push(path);
                    continue;
                }
                if status == 409 {
                    let problem: Value = serde_json::from_slice(response.body())?;
                    return Err(
                        Rejection(problem["code"].as_str().unwrap_or_default().to_owned()).into(),
                    );
                }
                if status == 200 && is_marker(&path) {
                    self.marker = Some(serde_json::from_slice(response.body())?);
                }
                let has_no_place = status == 404 && path.ends_with("/queue");
                ensure!(
                    status < 400 || has_no_place,
                    "{method} {path} has the status {status}"
                );
                if let Some(cached) = Cached::of(&response) {
                    self.cache.insert(path, cached);
                }
                last_body = response.into_body();
            }
            if paths.is_empty() {
                return Ok(last_body);
            }
            if has_failed {
                self.count_failure(is_down);
            }
            let pause = requested.unwrap_or_else(|| self.backoff(attempt));
            sleep(self.retry_pause(&mut deadline, pause, is_overloaded)).await;
        }
        anyhow::bail!("{method} {} failed {ATTEMPTS_MAX} times", paths.join(" "))
    }

    /// A token in the response logs the browser in.
    pub(super) async fn post(&mut self, path: &str, body: String) -> anyhow::Result<Value> {
        let body = self
            .fetch((&Method::POST, body.into()), vec![path.to_owned()])
            .await?;
        let reply: Value = serde_json::from_slice(&body)?;
        if let Some(token) = reply.get("login").unwrap_or(&reply)["access_token"].as_str() {
            self.login = Some(format!("Bearer {token}"));
        }
        Ok(reply)
    }

    /// A browser cannot read a rejected upgrade's `Retry-After`, so this only backs off.
    pub(super) async fn open_socket(&mut self) -> anyhow::Result<Box<WebSocket>> {
        let mut attempt = 0;
        loop {
            let mut query = String::new();
            if self.login.is_some() {
                let reply = self.post("/v1/ws-tickets", "{}".to_owned()).await?;
                let ticket = reply["ticket"]
                    .as_str()
                    .context("a response lacks its ticket")?;
                query = format!("?ticket={ticket}");
            }
            self.requests += 1;
            let error = match timeout(CONNECT_TIMEOUT, Box::pin(self.upgrade(&query))).await {
                Ok(Ok(socket)) => return Ok(socket),
                Ok(Err(error)) => error,
                Err(elapsed) => anyhow::Error::from(elapsed),
            };
            ensure!(attempt < ATTEMPTS_MAX, "cannot open a WebSocket: {error}");
            self.count_failure(error.downcast_ref().is_some_and(is_refusal));
            sleep(self.backoff(attempt)).await;
            attempt += 1;
        }
    }

    async fn upgrade(&self, query: &str) -> anyhow::Result<Box<WebSocket>> {
        let (authority, connection) = self.pool.connect(self.gateway).await?;
        let mut request = format!("ws://{authority}/v1/ws{query}").into_client_request()?;
        let headers = request.headers_mut();
        headers.insert(
            header::SEC_WEBSOCKET_PROTOCOL,
            HeaderValue::from_static("grid.v1.json"),
        );
        if let Some((name, value)) = &self.identity {
            headers.insert(*name, HeaderValue::from_str(value)?);
        }
        let stream = match connection {
            Connection::Plain(stream) => Either::Left(stream),
            Connection::Tls(stream) => Either::Right(stream),
        };
        let config = WebSocketConfig::default().read_buffer_size(READ_BUFFER_BYTES);
        let (socket, _) = client_async_with_config(request, stream, Some(config)).await?;
        Ok(Box::new(socket))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_overload_extends_a_deadline_and_by_less_than_a_minute() {
        let pause = Duration::from_secs(10);
        for (is_overloaded, expected) in [(false, 1), (true, 6)] {
            let mut deadline = Deadline::default();
            let start = deadline.until - REQUEST_TIMEOUT;
            let mut retries = 0_u32;
            while deadline.allows_retry(start + pause * retries, pause, is_overloaded) {
                retries += 1;
            }
            assert_eq!(retries, expected);
        }
    }
}
