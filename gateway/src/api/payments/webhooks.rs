//! Payment providers' webhooks: hints that a payment has changed.
//!
//! Only the payment's identity is taken from a webhook; the grid then queries the provider. If the webhook names none of our
//! payments, as for refunds and disputes, the provider is queried for that too. Webhooks may therefore arrive late, twice,
//! in any order or not at all. Stripe's webhooks must have a valid signature.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::response::Response;
use axum::routing::post;
use futures_util::StreamExt;
use hex::FromHex;
use processing_unit::UserId;
use processing_unit::payments::provider_events::{self, EventOutcome};
use ring::hmac;
use serde_json::{Value, json};
use uuid::Uuid;

use super::providers::Concerned;
use crate::calls::Operation;
use crate::connection::http::{Body, Problem, ok};
use crate::failure::Failure;
use crate::grid::Grid;
use crate::protocol::code::ErrorCode;
use crate::shared::Shared;

/// The maximum age of a webhook's signature, in seconds. Older ones are replays.
const SIGNED_S_MAX: i64 = 300;
/// The number of payments that one webhook refreshes concurrently.
const LOOKS_AT_A_TIME: usize = 16;
/// The pauses between retries, in ms, while an event is overloaded or its leader changes.
const LOOK_PAUSES_MS: [u64; 5] = [100, 300, 1_000, 2_000, 3_000];

pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v1/payment-webhooks/{provider}", post(receive))
        .route("/v1/payment-news/{provider}", post(receive))
}

async fn receive(
    State(shared): State<Arc<Shared>>,
    Path(provider): Path<String>,
    headers: HeaderMap,
    sent: Body,
) -> Result<Response, Problem> {
    let text = sent.text().await?;
    let settings = shared.payments.get();
    let settings = settings.ok_or_else(|| Failure::not_found("nobody takes payments here"))?;
    if provider == "stripe" {
        let signature = headers.get("stripe-signature");
        let signature = signature.and_then(|value| value.to_str().ok());
        let now_s = jiff::Timestamp::now().as_second();
        let is_signed = settings
            .stripe_secret
            .as_deref()
            .zip(signature)
            .is_some_and(|(secret, signature)| is_signed(secret, signature, &text, now_s));
        if !is_signed {
            return Err(Failure::bad_request("the signature is wrong, missing or too old").into());
        }
    }
    let news = serde_json::from_str(&text).unwrap_or_default();
    let concerned = match &settings.providers {
        Some(providers) => providers.concerned(&provider, &news).await,
        None => Some(subject(&news).into_iter().collect()),
    };
    let is_told = match concerned {
        // Runs to its end even if the provider disconnects, because this may be the only report of a refund.
        Some(concerned) => tokio::spawn(look_at_all(Arc::clone(&shared.grid), concerned)).await,
        None => Ok(false),
    };
    if !is_told.unwrap_or(false) {
        let text = "this cannot be looked into just now: bring these news again";
        let retry_after_ms = shared.edge.chance.retry_after_ms();
        return Err(Failure::later(ErrorCode::Unavailable, text, retry_after_ms).into());
    }
    ok(&json!({}))
}

/// Has the provider asked about payments. Returns whether the grid has taken all of it.
async fn look_at_all(grid: Arc<Grid>, concerned: Concerned) -> bool {
    let looks = concerned
        .into_iter()
        .map(|(entity, payment_id)| look_patiently(&grid, entity, payment_id));
    let looks = futures_util::stream::iter(looks).buffer_unordered(LOOKS_AT_A_TIME);
    let returned: Vec<bool> = looks.collect().await;
    returned.into_iter().all(|is_told| is_told)
}

async fn look_patiently(grid: &Grid, entity: Uuid, payment_id: Uuid) -> bool {
    for pause_ms in LOOK_PAUSES_MS {
        if look(grid, entity, payment_id).await {
            return true;
        }
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
    }
    false
}

/// Has the grid refresh a payment from its provider. Returns whether the grid accepted the command.
async fn look(grid: &Grid, entity: Uuid, payment_id: Uuid) -> bool {
    for command in provider_events::commands((entity, payment_id), grid.client.feature_level()) {
        let Ok(key) = grid.command_key(UserId(Uuid::nil()), None) else {
            return false;
        };
        let looking = Operation::create(grid, key, "payment_news", entity, "").execute(command);
        match looking
            .await
            .as_ref()
            .map_or(EventOutcome::Busy, EventOutcome::from)
        {
            EventOutcome::Unknown => {}
            heard => return heard == EventOutcome::Taken,
        }
    }
    true
}

/// The payment that a webhook names in the metadata, where Stripe and YooKassa return the grid's IDs.
fn subject(news: &Value) -> Option<(Uuid, Uuid)> {
    let places = ["/data/object/metadata", "/object/metadata"];
    let metadata = places.iter().find_map(|place| news.pointer(place))?;
    let id = |name: &str| Uuid::try_parse(metadata[name].as_str()?).ok();
    Some((id("entity")?, id("payment_id")?))
}

/// Whether one of the header's signatures is of this secret: there are two while it is being changed.
fn is_signed(secret: &str, header: &str, text: &str, now_s: i64) -> bool {
    let fields = || {
        header
            .split(',')
            .filter_map(|field| field.trim().split_once('='))
    };
    let at = fields().find(|(name, _)| *name == "t").map(|(_, at)| at);
    let at_s = at.and_then(|at| at.parse::<i64>().ok());
    let Some((at, at_s)) = at.zip(at_s) else {
        return false;
    };
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let signed = format!("{at}.{text}");
    let mut signatures = fields().filter(|(name, _)| *name == "v1");
    at_s.abs_diff(now_s) <= SIGNED_S_MAX.unsigned_abs()
        && signatures.any(|(_, tag)| {
            <[u8; 32]>::from_hex(tag)
                .is_ok_and(|tag| hmac::verify(&key, signed.as_bytes(), &tag).is_ok())
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "whsec_test";

    fn signature(secret: &str, at_s: i64, text: &str) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        let tag = hmac::sign(&key, format!("{at_s}.{text}").as_bytes());
        hex::encode(tag)
    }

    #[test]
    fn only_fresh_news_with_the_secrets_signature_count() {
        let text = r#"{"id":"evt_1"}"#;
        let good = signature(SECRET, 1_000, text);
        let old = signature("whsec_old", 1_000, text);
        let with = |header: &str, now_s| is_signed(SECRET, header, text, now_s);
        assert!(with(&format!("t=1000,v1={good}"), 1_000));
        assert!(with(&format!("t=1000,v1={old},v1={good},v0=aa"), 1_300));
        for (header, now_s) in [
            (format!("t=1000,v1={good}"), 1_301),
            (format!("t=1001,v1={good}"), 1_000),
            (format!("t=1000,v1={old}"), 1_000),
            (format!("t=1000,v0={good}"), 1_000),
            (format!("v1={good}"), 1_000),
            (format!("t=1000,v1={}", &good[1..]), 1_000),
            ("t=,v1=ü".to_owned(), 1_000),
            (String::new(), 1_000),
        ] {
            assert!(!with(&header, now_s), "{header}");
        }
        assert!(!is_signed(
            SECRET,
            &format!("t=1000,v1={good}"),
            "{}",
            1_000
        ));
    }

    #[test]
    fn news_of_both_providers_name_their_payment() {
        let (event, order) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let metadata = json!({"entity": event, "payment_id": order});
        let stripe = json!({"type": "checkout.session.completed", "data": {"object": {"metadata": metadata}}});
        let yookassa = json!({"type": "notification", "event": "payment.succeeded", "object": {"metadata": metadata}});
        for news in [stripe, yookassa] {
            assert_eq!(subject(&news), Some((event, order)));
        }
        for other in [
            json!(null),
            json!({}),
            json!({"object": {"metadata": {"entity": "x"}}}),
        ] {
            assert_eq!(subject(&other), None, "{other}");
        }
    }
}
