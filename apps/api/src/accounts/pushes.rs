//! Browsers' subscriptions to push notifications.

use app_rules::accounts::person::{self, Subscription};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::push;
use gateway::Failure;
use schemars::JsonSchema;
use serde::Deserialize;
use uuid::Uuid;

/// The maximum length of a subscription's endpoint URL.
const ENDPOINT_BYTES_MAX: usize = 2_048;

/// Subscribe a browser to the caller's push notifications until its session ends, or unsubscribe it. The fields come
/// from its `PushSubscription`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetPush {
    /// The endpoint URL. It must be at a push service that the operator allows.
    endpoint: String,
    /// The browser's public key, in base64url.
    #[serde(default)]
    p256dh: String,
    /// The browser's authentication secret, in base64url.
    #[serde(default)]
    auth: String,
    /// Unsubscribe this endpoint.
    #[serde(default)]
    stop: bool,
}

impl SetPush {
    /// Validates the endpoint and the keys, and builds the command.
    pub(crate) fn checked(
        self,
        services: &[String],
        session_id: Option<Uuid>,
    ) -> Result<person::SetPush, Failure> {
        let Self {
            endpoint,
            p256dh,
            auth,
            stop,
        } = self;
        if endpoint.len() > ENDPOINT_BYTES_MAX || !(stop || push::is_allowed(&endpoint, services)) {
            return Err(Failure::bad_request(
                "endpoint: this push service is not allowed on this site",
            ));
        }
        let [p256dh, auth] = [p256dh, auth].map(|text| text.trim_end_matches('=').to_owned());
        let [key, secret] =
            [&p256dh, &auth].map(|text| URL_SAFE_NO_PAD.decode(text).unwrap_or_default());
        if !stop && !push::is_subscription(&key, &secret) {
            return Err(Failure::bad_request(
                "p256dh: this and auth as the browser has them, in base64url",
            ));
        }
        Ok(person::SetPush {
            subscription: Subscription {
                endpoint,
                p256dh,
                auth,
            },
            session_id,
            stop,
        })
    }
}
