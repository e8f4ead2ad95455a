//! Web push (RFC 8030): encrypts the beginning of a mail for one browser, and sends it to the browser's push service.
//!
//! Invariant: nothing goes to a service that the operator does not allow now, even if it was allowed at subscription.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use app_rules::accounts::person::{MailOutcome, Subscription};
use axum::http::{Request, Response, StatusCode};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::push::{self, PushKey};
use outbox::retry_after;
use parking_lot::Mutex;
use serde::Serialize;

use crate::net::service::Service;
use crate::payments::providers::Attempt;

/// How long a short-lived notification, such as "you were outbid", is worth delivering.
const SHORT_TTL: Duration = Duration::from_secs(900);
/// The same for other notifications.
const TTL: Duration = Duration::from_secs(86_400);
/// Paused endpoints that a node remembers: at most 2 MiB. Beyond that, only the rejected push itself waits.
const PAUSED_MAX: usize = 1_024;

/// The payload that the service worker receives.
#[derive(Debug, Default, Serialize)]
pub(super) struct PushPayload {
    pub(super) title: String,
    pub(super) body: String,
    /// The page that a click opens.
    pub(super) url: String,
    /// A later push with the same tag replaces this one, so a push that is sent twice is shown once.
    pub(super) tag: String,
    /// The URL at which a `POST` turns off pushes of this kind.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) stop: Option<String>,
}

const fn ttl(is_short_lived: bool) -> Duration {
    if is_short_lived { SHORT_TTL } else { TTL }
}

/// Drops a push of this age if the delay that its service requested would outlast its time to live.
pub(crate) fn drop_if_stale(
    attempt: Attempt<MailOutcome>,
    is_short_lived: bool,
    age: Duration,
) -> Attempt<MailOutcome> {
    match attempt {
        Attempt::RetryAfter(delay, _) if age + delay > ttl(is_short_lived) => {
            Attempt::Done(MailOutcome::Refused)
        }
        attempt => attempt,
    }
}

/// Sends push notifications to browsers.
pub struct PushSender {
    key: PushKey,
    allowed: Vec<String>,
    /// For loopback services.
    http: Service,
    /// `None` if the system has no root certificates.
    https: Option<Service>,
    /// The end of each endpoint's `Retry-After`. Rate limits apply to an endpoint, not to its service (RFC 8030, 8.4).
    paused: Mutex<BTreeMap<String, Instant>>,
}

impl std::fmt::Debug for PushSender {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PushSender")
    }
}

impl PushSender {
    /// Signs with `key`, and sends only to the `allowed` services.
    ///
    /// # Errors
    /// If the HTTP client cannot be built.
    pub fn new(key: PushKey, allowed: Vec<String>) -> std::io::Result<Self> {
        Ok(Self {
            key,
            allowed,
            http: Service::new("http://", None, |_| None)?,
            https: Service::new("https://", None, |_| None).ok(),
            paused: Mutex::default(),
        })
    }

    /// Sends one push. `contact` is how the service reaches the operator. The outcome is `Unknown` if the subscription has ended.
    pub(super) async fn send(
        &self,
        (to, contact): (&Subscription, &str),
        payload: &PushPayload,
        is_short_lived: bool,
    ) -> Attempt<MailOutcome> {
        if !push::is_allowed(&to.endpoint, &self.allowed) {
            return Attempt::Done(MailOutcome::Nowhere);
        }
        if let Some(left) = self.pause_left(&to.endpoint) {
            return Attempt::RetryAfter(left, "the push service has requested a pause".to_owned());
        }
        let service = match (to.endpoint.starts_with("http://"), &self.https) {
            (true, _) => &self.http,
            (false, Some(https)) => https,
            (false, None) => {
                return Attempt::Failed("this system knows no certificate authorities".to_owned());
            }
        };
        let bytes = |text: &str| URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
        let text = serde_json::to_vec(payload).unwrap_or_default();
        let encrypted = push::seal(&bytes(&to.p256dh), &bytes(&to.auth), &text);
        let now_s = grid::time::now_s();
        let (Ok(encrypted), Some(authorization)) = (
            encrypted,
            self.key.authorization(&to.endpoint, contact, now_s),
        ) else {
            return Attempt::Done(MailOutcome::Refused);
        };
        let request = Request::post(&to.endpoint)
            .header("authorization", authorization)
            .header("content-encoding", "aes128gcm")
            .header("content-type", "application/octet-stream")
            .header("ttl", ttl(is_short_lived).as_secs())
            .header("urgency", if is_short_lived { "high" } else { "normal" });
        match service.send(request, encrypted).await {
            Ok(response) => self.outcome(&to.endpoint, &response),
            Err(why) => Attempt::Failed(why),
        }
    }

    fn outcome<T>(&self, endpoint: &str, response: &Response<T>) -> Attempt<MailOutcome> {
        let status = response.status();
        let is_temporary = status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS;
        match status {
            _ if status.is_success() => Attempt::Done(MailOutcome::Sent),
            StatusCode::NOT_FOUND | StatusCode::GONE => Attempt::Done(MailOutcome::Unknown),
            _ if is_temporary => {
                let reason = format!("the push service answers {status}");
                let Some(delay) = retry_after(response.headers()) else {
                    return Attempt::Failed(reason);
                };
                self.pause(endpoint, delay);
                Attempt::RetryAfter(delay, reason)
            }
            _ => {
                tracing::warn!(%status, "a push service rejected a push");
                Attempt::Done(MailOutcome::Refused)
            }
        }
    }

    fn pause(&self, endpoint: &str, delay: Duration) {
        let (mut paused, now) = (self.paused.lock(), Instant::now());
        paused.retain(|_, until| *until > now);
        if paused.len() < PAUSED_MAX {
            paused.insert(endpoint.to_owned(), now + delay);
        }
    }

    fn pause_left(&self, endpoint: &str) -> Option<Duration> {
        let until = *self.paused.lock().get(endpoint)?;
        until.checked_duration_since(Instant::now())
    }
}
