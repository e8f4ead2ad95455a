//! Pushes to browsers: what a mail would begin with, sealed for one browser and handed to its push service (RFC 8030).
//!
//! Invariant: nothing goes to a service that the operator does not allow, also where it was allowed when the browser subscribed.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::push::{self, PushKey};
use hyper::{Request, StatusCode};
use processing_unit::person::{MailOutcome, Subscription};
use serde::Serialize;

use crate::providers::Attempt;
use crate::web::Service;

/// How long a service keeps news that passes for a browser that is away, in seconds.
const PASSING_KEPT_S: u32 = 900;
/// And other news.
const KEPT_S: u32 = 86_400;

/// What a service worker is given.
#[derive(Debug, Serialize)]
pub(super) struct Pushed {
    pub(super) title: String,
    pub(super) body: String,
    /// The page that it is about.
    pub(super) url: String,
    /// A later one of the same tag takes its place: one that is sent twice is seen once.
    pub(super) tag: String,
    /// Where a `POST` stops pushes like it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) stop: Option<String>,
}

/// See the module.
pub struct Pushes {
    key: PushKey,
    allowed: Vec<String>,
    /// For services on this machine.
    plain: Service,
    /// `None` where the system knows no authorities to check certificates with.
    sealed: Option<Service>,
}

impl std::fmt::Debug for Pushes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Pushes")
    }
}

impl Pushes {
    /// By the grid's key, to these services.
    ///
    /// # Errors
    /// When no client can be made.
    pub fn new(key: PushKey, allowed: Vec<String>) -> std::io::Result<Self> {
        Ok(Self {
            key,
            allowed,
            plain: Service::new("http://", None, |_| None)?,
            sealed: Service::new("https://", None, |_| None).ok(),
        })
    }

    /// Hands one over. `contact` is how the service reaches the house. Its outcome is `Unknown` where the subscription is over.
    pub(super) async fn send(
        &self,
        (to, contact): (&Subscription, &str),
        pushed: &Pushed,
        is_passing: bool,
    ) -> Attempt<MailOutcome> {
        if !push::is_allowed(&to.endpoint, &self.allowed) {
            return Attempt::Done(MailOutcome::Nowhere);
        }
        let service = match (to.endpoint.starts_with("http://"), &self.sealed) {
            (true, _) => &self.plain,
            (false, Some(sealed)) => sealed,
            (false, None) => {
                return Attempt::Failed("this system knows no certificate authorities".to_owned());
            }
        };
        let bytes = |text: &str| URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
        let text = serde_json::to_vec(pushed).unwrap_or_default();
        let sealed = push::seal(&bytes(&to.p256dh), &bytes(&to.auth), &text);
        let now_s = u64::try_from(jiff::Timestamp::now().as_second()).unwrap_or(0);
        let (Ok(sealed), Some(login)) =
            (sealed, self.key.authorization(&to.endpoint, contact, now_s))
        else {
            return Attempt::Done(MailOutcome::Refused);
        };
        let (kept_s, urgency) = match is_passing {
            true => (PASSING_KEPT_S, "high"),
            false => (KEPT_S, "normal"),
        };
        let request = Request::post(&to.endpoint)
            .header("authorization", login)
            .header("content-encoding", "aes128gcm")
            .header("content-type", "application/octet-stream")
            .header("ttl", kept_s)
            .header("urgency", urgency);
        match service
            .send(request, sealed)
            .await
            .map(|(status, _)| status)
        {
            Ok(status) if status.is_success() => Attempt::Done(MailOutcome::Sent),
            Ok(StatusCode::NOT_FOUND | StatusCode::GONE) => Attempt::Done(MailOutcome::Unknown),
            Ok(status) if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS => {
                Attempt::Failed(format!("the push service answers {status}"))
            }
            Ok(status) => {
                tracing::warn!(%status, "a push service does not take a push");
                Attempt::Done(MailOutcome::Refused)
            }
            Err(why) => Attempt::Failed(why),
        }
    }
}
