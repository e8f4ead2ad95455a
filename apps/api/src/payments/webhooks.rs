//! Payment providers' webhooks: hints that a payment has changed.
//!
//! Only the payment's identity is taken from a webhook; the grid then queries the provider. If the webhook names none of our
//! payments, as for refunds and disputes, the provider is queried for that too. Webhooks may therefore arrive late, twice,
//! in any order or not at all. Stripe's webhooks must have a valid signature. Those of other providers are unsigned, so they need
//! such a provider, and have a quota.

use std::sync::Arc;
use std::time::Duration;

use app_api_core::payments::providers::AffectedPayments;
use app_api_core::{AppGrid, CoreExt, calls};
use app_rules::payments::provider_events::{self, EventOutcome, Reported};
use app_rules::payments::reconciliation::{self, ProviderRecord, RecordKind, Resolution};
use app_rules::ticketing::order;
use app_rules::{LEVEL_RECOVERY, Named, Reply, UserId, domains};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{Extensions, HeaderMap};
use axum::routing::post;
use futures_util::StreamExt;
use gateway::calls::Operation;
use gateway::connection::http::{Body, HttpResult, ok};
use gateway::{ErrorCode, Failure, Shared, quotas};
use hex::FromHex;
use ring::hmac;
use serde_json::{Value, json};
use uuid::Uuid;

/// The maximum age of a webhook's signature, in seconds. Older ones are replays.
const SIGNED_S_MAX: i64 = 300;
/// The number of payments that one webhook refreshes concurrently.
const REFRESHES_AT_A_TIME: usize = 16;
/// The pauses between retries, in ms, while an event is overloaded or its leader changes.
const RETRY_PAUSES_MS: [u64; 5] = [100, 300, 1_000, 2_000, 3_000];

pub(crate) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v1/payment-webhooks/{provider}", post(receive))
        .route("/v1/payment-news/{provider}", post(receive))
}

pub(crate) fn is_provider_webhook(path: &str) -> bool {
    path.starts_with("/v1/payment-webhooks/") || path.starts_with("/v1/payment-news/")
}

async fn receive(
    State(shared): State<Arc<Shared>>,
    Path(provider): Path<String>,
    extensions: Extensions,
    headers: HeaderMap,
    sent: Body,
) -> HttpResult {
    let text = sent.text().await?;
    let settings = shared.core().payments.get();
    let settings =
        settings.ok_or_else(|| Failure::not_found("this gateway has no payment provider"))?;
    if provider == "stripe" {
        let signature = headers.get("stripe-signature");
        let signature = signature.and_then(|value| value.to_str().ok());
        let now_s = grid::time::now_utc().as_second();
        let is_signed = settings
            .stripe_secret
            .as_ref()
            .zip(signature)
            .is_some_and(|(secret, signature)| is_signed(&secret.get(), signature, &text, now_s));
        if !is_signed {
            return Err(Failure::bad_request("the signature is wrong, missing or too old").into());
        }
    } else if settings.is_stripe_only {
        let text =
            "Stripe is the only payment provider: send its webhooks to /v1/payment-webhooks/stripe";
        return Err(Failure::not_found(text).into());
    } else {
        quotas::charge_sender(&shared, (&extensions, &headers), "/webhooks").await?;
    }
    let webhook = serde_json::from_str(&text).unwrap_or_default();
    let concerned = match &settings.providers {
        Some(providers) => providers.concerned(&provider, &webhook).await,
        None => Some(payment_in(&webhook).into_iter().collect()),
    };
    let is_accepted = match concerned {
        // Runs to its end even if the provider disconnects, because this may be the only report of a refund.
        Some(concerned) => {
            let grid = Arc::clone(&shared.core().grid);
            tokio::spawn(refresh_all(grid, concerned, reported_in(&webhook))).await
        }
        None => Ok(false),
    };
    if !is_accepted.unwrap_or(false) {
        let text = "the webhook cannot be processed now: deliver it again later";
        let retry_after_ms = shared.edge.rng.retry_after_ms();
        return Err(Failure::retry_after(ErrorCode::Unavailable, text, retry_after_ms).into());
    }
    ok(&json!({}))
}

/// Refreshes each payment from its provider. Returns whether the grid accepted every command.
async fn refresh_all(grid: Arc<AppGrid>, concerned: AffectedPayments, reported: Reported) -> bool {
    let refreshes = concerned
        .into_iter()
        .map(|payment| refresh_with_retries(&grid, payment, reported));
    let refreshes = futures_util::stream::iter(refreshes).buffer_unordered(REFRESHES_AT_A_TIME);
    let accepted: Vec<bool> = refreshes.collect().await;
    accepted.into_iter().all(|is_accepted| is_accepted)
}

async fn refresh_with_retries(grid: &AppGrid, payment: (Uuid, Uuid), reported: Reported) -> bool {
    for pause_ms in RETRY_PAUSES_MS {
        if refresh(grid, payment, reported).await {
            return true;
        }
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
    }
    false
}

/// Has the grid refresh a payment from its provider. Returns whether the grid accepted the command.
async fn refresh(grid: &AppGrid, (entity, payment_id): (Uuid, Uuid), reported: Reported) -> bool {
    let level = grid.client.feature_level();
    for command in provider_events::commands((entity, payment_id), reported, level) {
        let Ok(key) = grid.command_key(UserId(Uuid::nil()), None) else {
            return false;
        };
        let operation = Operation::create(grid, key, "payment_news", entity, "").draining();
        let Ok(reply) = grid.execute_piggybacked(operation, command).await else {
            return false;
        };
        if let Reply::Domain(Named(Ok(domains::Done::Tickets(order::Done::Order(order))))) = &reply
            && has_provider_payment(order)
        {
            return true;
        }
        match EventOutcome::from(&reply) {
            EventOutcome::Unknown => {}
            EventOutcome::Taken => break,
            EventOutcome::Busy => return false,
        }
    }
    level < LEVEL_RECOVERY
        || reported == Reported::Unpaid
        || list_if_lost(grid, entity, payment_id).await
}

/// Whether the grid certainly knows a payment of the order at a provider. The reply shows the order as staff see it, without the
/// payment's reference.
fn has_provider_payment(order: &order::Order) -> bool {
    match order.stage {
        order::Stage::Open | order::Stage::Promised => true,
        order::Stage::Paid => order.counter.is_none() && order.provider_amount().minor > 0,
        _ => false,
    }
}

/// Has a restored grid list the payment for its operator, unless a wallet or a sale knows it. Returns whether the grid accepted that.
async fn list_if_lost(grid: &AppGrid, entity: Uuid, payment_id: Uuid) -> bool {
    let record = ProviderRecord {
        kind: RecordKind::Webhook,
        entity,
        payment_id,
        reference: String::new(),
        refund_id: None,
        money: None,
        at: gateway::convert::now().into(),
    };
    let command = domains::Command::Reconciliation(reconciliation::Command::Book(
        Box::new(record),
        Resolution::Retry,
    ));
    let done = calls::execute_for(grid, UserId(Uuid::nil()), "payment_news", command).await;
    if let Ok(domains::Done::Reconciliation(reconciliation::Done::State(state))) = &done
        && state.is_open()
    {
        tracing::warn!(%entity, %payment_id, "a webhook names a payment that the restored grid does not know; see `grid reconcile list`");
    }
    done.is_ok()
}

/// Reads YooKassa's `event`, or Stripe's `type`.
fn reported_in(webhook: &Value) -> Reported {
    let kind = webhook["event"].as_str().or(webhook["type"].as_str());
    match kind.unwrap_or_default() {
        "checkout.session.expired" | "payment.canceled" => Reported::Unpaid,
        "payment.succeeded" => Reported::Payment,
        kind if kind.starts_with("checkout.session.") => Reported::Payment,
        _ => Reported::Other,
    }
}

/// The payment that a webhook names in the metadata, where Stripe and YooKassa return the grid's IDs.
fn payment_in(webhook: &Value) -> Option<(Uuid, Uuid)> {
    let places = ["/data/object/metadata", "/object/metadata"];
    let metadata = places.iter().find_map(|place| webhook.pointer(place))?;
    let id = |name: &str| Uuid::try_parse(metadata[name].as_str()?).ok();
    Some((id("entity")?, id("payment_id")?))
}

/// Whether one of the header's signatures is of this secret: there are two while it is being changed.
fn is_signed(secret: &str, header: &str, text: &str, now_s: i64) -> bool {
    // Anyone can sign with an empty secret.
    if secret.is_empty() {
        return false;
    }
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

    #[test]
    fn only_webhooks_about_the_payment_itself_skip_the_review_of_refunds() {
        for (webhook, expected) in [
            (
                json!({"type": "checkout.session.completed"}),
                Reported::Payment,
            ),
            (
                json!({"type": "checkout.session.expired"}),
                Reported::Unpaid,
            ),
            (
                json!({"type": "notification", "event": "payment.succeeded"}),
                Reported::Payment,
            ),
            (json!({"type": "charge.refunded"}), Reported::Other),
            (json!([]), Reported::Other),
        ] {
            assert_eq!(reported_in(&webhook), expected, "{webhook}");
        }
    }

    const SECRET: &str = "whsec_test";

    fn signature(secret: &str, at_s: i64, text: &str) -> String {
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
        let tag = hmac::sign(&key, format!("{at_s}.{text}").as_bytes());
        hex::encode(tag)
    }

    #[test]
    fn a_webhook_needs_a_recent_signature_with_the_right_secret() {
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
    fn the_payment_is_found_in_stripe_and_yookassa_webhooks() {
        let (event, order) = (Uuid::from_u128(1), Uuid::from_u128(2));
        let metadata = json!({"entity": event, "payment_id": order});
        let stripe = json!({"type": "checkout.session.completed", "data": {"object": {"metadata": metadata}}});
        let yookassa = json!({"type": "notification", "event": "payment.succeeded", "object": {"metadata": metadata}});
        for webhook in [stripe, yookassa] {
            assert_eq!(payment_in(&webhook), Some((event, order)));
        }
        for other in [
            json!(null),
            json!({}),
            json!({"object": {"metadata": {"entity": "x"}}}),
        ] {
            assert_eq!(payment_in(&other), None, "{other}");
        }
    }
}
