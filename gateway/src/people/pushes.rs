//! Which browsers get somebody's news pushed.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use credentials::push;
use processing_unit::person::{self, Subscription};
use schemars::JsonSchema;
use serde::Deserialize;
use uuid::Uuid;

use crate::failure::Failure;

/// The longest address of a subscription, in bytes.
const ENDPOINT_BYTES_MAX: usize = 2_048;

/// Has a browser get the caller's news pushed until its session ends, or no more. The fields are those of its `PushSubscription`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetPush {
    /// At one of the services that the operator allows.
    endpoint: String,
    /// The browser's key, in base64url.
    #[serde(default)]
    p256dh: String,
    /// Its secret, in base64url.
    #[serde(default)]
    auth: String,
    /// Whether it gets no more.
    #[serde(default)]
    stop: bool,
}

impl SetPush {
    /// The command, if pushes can go there.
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
                "endpoint: this house pushes by no such service",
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
