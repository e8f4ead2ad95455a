//! The client's identity, and the schedule on which its token is renewed.

use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until, timeout};
use uuid::Uuid;

use crate::code::Code;
use crate::error::Error;
use crate::socket::SocketError;

/// A token source that takes longer has failed.
const SOURCE_TIMEOUT: Duration = Duration::from_secs(10);
/// Bounds of the pause between two renewals.
const RENEWAL_PAUSE_MIN: Duration = Duration::from_millis(500);
const RENEWAL_PAUSE_MAX: Duration = Duration::from_secs(12 * 3_600);

type Source = Arc<dyn Fn() -> BoxFuture<'static, Result<String, String>> + Send + Sync>;

/// How a [`crate::Client`] identifies its user. `Debug` does not print tokens.
#[derive(Clone)]
pub struct Identity(Kind);

#[derive(Clone)]
enum Kind {
    Trusted(Uuid),
    Token(String),
    Source(Source),
}

impl Identity {
    /// A user ID, for gateways in the `trusted` authentication mode.
    #[must_use]
    pub fn trusted(user: Uuid) -> Self {
        Self(Kind::Trusted(user))
    }

    /// A fixed token. After it has expired, requests fail with [`Code::Unauthenticated`].
    #[must_use]
    pub fn token(token: impl Into<String>) -> Self {
        Self(Kind::Token(token.into()))
    }

    /// Gets tokens from `source`: for each connection, and whenever half of the current token's remaining lifetime has
    /// passed. All tokens must belong to the same user. If the source fails, or takes over ten seconds, it is called again.
    #[must_use]
    pub fn token_source<F, E>(source: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<String, E>> + Send + 'static,
        E: fmt::Display + 'static,
    {
        Self(Kind::Source(Arc::new(move || {
            source()
                .map(|token| token.map_err(|error| error.to_string()))
                .boxed()
        })))
    }

    pub(crate) const fn has_source(&self) -> bool {
        matches!(self.0, Kind::Source(_))
    }

    /// Lets clones call the token source only one at a time, because a refresh token may work only once.
    pub(crate) fn serialised(self) -> Self {
        let Kind::Source(source) = &self.0 else {
            return self;
        };
        let source = Arc::new(tokio::sync::Mutex::new(Arc::clone(source)));
        Self::token_source(move || {
            let source = Arc::clone(&source);
            async move {
                let source = source.lock().await;
                let fetching = (*source)();
                fetching.await
            }
        })
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Kind::Trusted(user) => write!(f, "Identity::trusted({user})"),
            Kind::Token(_) => f.write_str("Identity::token(..)"),
            Kind::Source(_) => f.write_str("Identity::token_source(..)"),
        }
    }
}

/// The credentials of one connection.
pub(crate) enum Credentials<'a> {
    User { id: Uuid, roles: &'a str },
    Token(String),
}

/// Tracks the token of the current connection. Expiry times are Unix milliseconds on the gateway's clock.
#[derive(Debug)]
pub(crate) struct Authenticator {
    identity: Identity,
    expires_at: Option<i64>,
    /// A gateway has closed a connection because a token with this expiry time had expired.
    known_expired: Option<i64>,
    /// The gateway's clock minus the local clock.
    clock_offset_ms: i64,
    renew_at: Option<Instant>,
    /// The source runs as a task, so cancelling `next_update` cannot interrupt the use of a single-use refresh token.
    fetching: Option<JoinHandle<Result<String, String>>>,
    /// The ID of the unanswered `authenticate` request, and the expiry time of its token.
    renewal: Option<(u64, Option<i64>)>,
}

impl Authenticator {
    pub(crate) fn new(identity: Identity) -> Self {
        Self {
            identity,
            expires_at: None,
            known_expired: None,
            clock_offset_ms: 0,
            renew_at: None,
            fetching: None,
            renewal: None,
        }
    }

    /// Gets the credentials for a new connection.
    pub(crate) async fn credentials(&mut self) -> Result<Credentials<'static>, Error> {
        let token = match self.identity.0.clone() {
            Kind::Trusted(id) => return Ok(Credentials::User { id, roles: "" }),
            Kind::Token(token) => token,
            Kind::Source(source) => {
                let is_left_over = self.fetching.is_some();
                let mut fetched = self.fetch(&source).await;
                // The token of an earlier fetch may have expired while the client was idle.
                let is_usable = |token: &String| expiry(token) > Some(self.gateway_time_ms());
                if is_left_over && !fetched.as_ref().is_ok_and(is_usable) {
                    fetched = self.fetch(&source).await;
                }
                fetched.map_err(|reason| {
                    let reason = format!("the token source failed: {reason}");
                    Error::Unreachable(SocketError::Io(std::io::Error::other(reason)))
                })?
            }
        };
        let token = token.trim();
        if token.is_empty() || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
            let message = "the token is empty or has invalid characters: pass only the token";
            return Err(unauthenticated("malformed", message));
        }
        self.expires_at = expiry(token);
        // A gateway's leeway admits a token that has just expired, but the connection is closed at once.
        if self.expires_at.is_some() && self.expires_at <= self.known_expired {
            let message = "the token has expired: get a new one";
            return Err(unauthenticated("expired", message));
        }
        self.renewal = None;
        self.schedule();
        Ok(Credentials::Token(token.to_owned()))
    }

    /// Waits until a renewal is due and the source has returned a token. Cancel safe.
    pub(crate) async fn next_token(&mut self) -> String {
        loop {
            let (Some(due), Kind::Source(source)) = (self.renew_at, &self.identity.0) else {
                return std::future::pending().await;
            };
            let source = Arc::clone(source);
            if Instant::now() < due {
                sleep_until(due).await;
            }
            let fetched = self.fetch(&source).await;
            // Schedules the retry, in case the source has failed or the gateway rejects the token.
            self.schedule();
            match fetched {
                Ok(token) => return token,
                Err(reason) => tracing::warn!(%reason, "the token source failed"),
            }
        }
    }

    /// Serialises the request that renews the connection's token.
    pub(crate) fn renewal_request(&mut self, id: u64, token: &str) -> String {
        let token = token.trim();
        self.renewal = Some((id, expiry(token)));
        json!({"type": "authenticate", "id": id, "token": token}).to_string()
    }

    /// Handles a response if it belongs to the renewal request.
    pub(crate) fn on_response(&mut self, id: u64, outcome: Result<(), Code>) {
        let Some((_, expires_at)) = self.renewal.take_if(|(sent, _)| *sent == id) else {
            return;
        };
        match outcome {
            Ok(()) => {
                self.expires_at = expires_at;
                self.schedule();
            }
            Err(code) => tracing::warn!(code = code.as_str(), "the gateway rejected a new token"),
        }
    }

    pub(crate) fn on_goodbye(&mut self, message: &str) {
        let goodbye: Value = serde_json::from_str(message).unwrap_or_default();
        if goodbye["data"]["reason"] == "session_expired" {
            self.known_expired = self.known_expired.max(self.expires_at);
        }
    }

    /// Reads the gateway's clock from the response to a ping. The response may have lain unread between two calls, so its
    /// age is anything up to `round_trip`.
    pub(crate) fn on_pong(&mut self, pong: &Value, round_trip: Duration) {
        if let Some(timestamp) = pong["timestamp"].as_i64() {
            let before = self.clock_offset_ms;
            let least = timestamp.saturating_sub(local_time_ms());
            let age_max = round_trip.as_millis().try_into().unwrap_or(i64::MAX);
            self.clock_offset_ms = before.clamp(least, least.saturating_add(age_max));
            // Rescheduling after every ping would postpone the renewal again and again.
            if u128::from(before.abs_diff(self.clock_offset_ms)) > RENEWAL_PAUSE_MIN.as_millis() {
                self.schedule();
            }
        }
    }

    pub(crate) fn has_expired(&self) -> bool {
        self.remaining() == Some(Duration::ZERO)
    }

    fn gateway_time_ms(&self) -> i64 {
        local_time_ms().saturating_add(self.clock_offset_ms)
    }

    fn remaining(&self) -> Option<Duration> {
        let remaining_ms = self.expires_at?.saturating_sub(self.gateway_time_ms());
        Some(Duration::from_millis(remaining_ms.try_into().unwrap_or(0)))
    }

    fn schedule(&mut self) {
        self.renew_at = self.remaining().map(|remaining| {
            Instant::now() + (remaining / 2).clamp(RENEWAL_PAUSE_MIN, RENEWAL_PAUSE_MAX)
        });
    }

    async fn fetch(&mut self, source: &Source) -> Result<String, String> {
        let task = self.fetching.get_or_insert_with(|| {
            let limited = timeout(SOURCE_TIMEOUT, source());
            tokio::spawn(limited.map(|token| token.unwrap_or_else(|_| Err("timed out".to_owned()))))
        });
        let joined = task.await;
        self.fetching = None;
        joined.unwrap_or_else(|_| Err("its task panicked or was cancelled".to_owned()))
    }
}

fn unauthenticated(reason: &str, message: &str) -> Error {
    Error::Refused {
        code: Code::Unauthenticated,
        message: message.to_owned(),
        detail: json!({"reason": reason}),
        retry_after: None,
    }
}

fn local_time_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH);
    elapsed.map_or(0, |time| time.as_millis().try_into().unwrap_or(i64::MAX))
}

/// The `exp` claim of a JWT, in milliseconds. Only the gateway verifies the token.
fn expiry(token: &str) -> Option<i64> {
    #[derive(Deserialize)]
    struct Claims {
        exp: i64,
    }
    let payload = decode_base64url(token.split('.').nth(1)?)?;
    let claims: Claims = serde_json::from_slice(&payload).ok()?;
    claims.exp.checked_mul(1_000)
}

fn decode_base64url(text: &str) -> Option<Vec<u8>> {
    const ALPHABET: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let mut bytes = Vec::with_capacity(text.len());
    let (mut buffer, mut bits) = (0_usize, 0);
    for character in text.trim_end_matches('=').chars() {
        buffer = buffer << 6 | ALPHABET.find(character)?;
        bits += 6;
        if bits >= 8 {
            bits -= 8;
            bytes.push((buffer >> bits) as u8);
        }
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pong_that_was_read_late_does_not_set_the_clock_back() {
        let mut authenticator = Authenticator::new(Identity::trusted(Uuid::nil()));
        let pong = json!({"timestamp": local_time_ms() - 3_600_000});
        authenticator.on_pong(&pong, Duration::from_secs(7_200));
        assert_eq!(authenticator.clock_offset_ms, 0);
        authenticator.on_pong(&pong, Duration::ZERO);
        assert!(authenticator.clock_offset_ms < 0);
    }
}
