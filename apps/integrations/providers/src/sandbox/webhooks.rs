//! The sandbox's webhooks, in Stripe's format. They are signed, and can be configured to arrive twice, late and thus out of
//! order.
//!
//! A payment's webhooks carry the grid's metadata. Those of refunds and disputes identify the payment only by its reference.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use app_rules::payments::payment::{DisputeState, ProviderRefundState};
use ring::hmac;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use super::Provider;
use super::ledger::{ScheduledState, StoredDispute, StoredPayment, StoredRefund};
use crate::net::service::Service;
use crate::payments::plain::State;

/// The delay of a late webhook.
const LATE: Duration = Duration::from_secs(3);

/// The number of delivery attempts.
const TRIES_MAX: u32 = 8;
/// The first retry delay. It doubles each time, to two minutes in all.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The most concurrent deliveries. Further ones wait.
const DELIVERIES_MAX: usize = 128;

/// The endpoint and signing secret of the sandbox's webhooks, as at Stripe.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct WebhookEndpoint {
    pub url: String,
    /// The key of their HMAC signatures.
    #[serde(default)]
    pub secret: String,
    /// All deliveries share their connections, because a gateway limits the new connections of an address.
    #[serde(skip)]
    sender: Arc<OnceLock<Option<(Service, Semaphore)>>>,
}

impl WebhookEndpoint {
    /// Sends a webhook until the receiver accepts it or the attempts are used up.
    async fn send(self, body: String) {
        let sender = self.sender.get_or_init(|| {
            let service = Service::new(&self.url, None, |_| None).ok()?;
            Some((service, Semaphore::new(DELIVERIES_MAX)))
        });
        let Some((service, places)) = sender else {
            return;
        };
        for failures in 0..TRIES_MAX {
            let place = places.acquire().await;
            let request = service
                .post("")
                .header("stripe-signature", self.signature(&body));
            let request = request.header("content-type", "application/json");
            let result = service.send(request, body.clone()).await;
            drop(place);
            if result.is_ok_and(|response| response.status().is_success()) {
                return;
            }
            tokio::time::sleep(RETRY_PAUSE * 2_u32.pow(failures)).await;
        }
    }

    fn signature(&self, body: &str) -> String {
        let at_s = grid::time::now_utc().as_second();
        let key = hmac::Key::new(hmac::HMAC_SHA256, self.secret.as_bytes());
        let tag = hmac::sign(&key, format!("{at_s}.{body}").as_bytes());
        format!("t={at_s},v1={}", hex::encode(tag))
    }
}

/// The event type and object for a payment that has changed.
fn of_payment(reference: &str, stored: &StoredPayment) -> (&'static str, Value) {
    let was_slow = stored.was_slow;
    let (kind, payment_status) = match stored.state {
        State::Paid if was_slow => ("checkout.session.async_payment_succeeded", "paid"),
        State::Paid => ("checkout.session.completed", "paid"),
        State::Processing | State::Held => ("checkout.session.completed", "unpaid"),
        State::Declined if was_slow => ("checkout.session.async_payment_failed", "unpaid"),
        _ => ("checkout.session.expired", "unpaid"),
    };
    let object = json!({
        "id": reference, "object": "checkout.session", "payment_status": payment_status,
        "metadata": {"entity": stored.entity, "payment_id": stored.payment_id},
    });
    (kind, object)
}

/// The event type and object for a refund that has changed.
fn of_refund(reference: &str, sent: &StoredRefund, is_new: bool) -> (&'static str, Value) {
    let (kind, status) = match sent.state {
        ProviderRefundState::Failed => ("refund.failed", "failed"),
        ProviderRefundState::WithBank if is_new => ("refund.created", "pending"),
        ProviderRefundState::WithBank => ("refund.updated", "pending"),
        ProviderRefundState::Sent if is_new => ("refund.created", "succeeded"),
        ProviderRefundState::Sent => ("refund.updated", "succeeded"),
    };
    let object = json!({
        "id": sent.reference, "object": "refund", "payment_intent": reference, "status": status,
        "metadata": sent.refund_id.map_or(json!({}), |id| json!({"refund_id": id})),
    });
    (kind, object)
}

/// The event type and object for a dispute that has changed.
fn of_dispute(reference: &str, disputed: &StoredDispute) -> (&'static str, Value) {
    let (kind, status) = match disputed.state {
        DisputeState::Open => ("charge.dispute.created", "needs_response"),
        DisputeState::Won => ("charge.dispute.closed", "won"),
        DisputeState::Lost => ("charge.dispute.closed", "lost"),
    };
    let object = json!({
        "id": disputed.reference, "object": "dispute", "payment_intent": reference, "status": status,
    });
    (kind, object)
}

impl Provider {
    pub(super) fn send_payment_webhook(&self, reference: &str, stored: &StoredPayment) {
        self.send_webhook(of_payment(reference, stored));
    }

    /// Sends a webhook for a refund, and another after each change of its status.
    pub(super) fn send_refund_webhooks(
        self: &Arc<Self>,
        reference: &str,
        refund: &str,
        is_new: bool,
    ) {
        let known = self.book.lock().get(reference);
        let mut refunds = known.iter().flat_map(|stored| &stored.refunds);
        let Some(sent) = refunds.find(|sent| sent.reference == refund) else {
            return;
        };
        self.send_webhook(of_refund(reference, sent, is_new));
        if let Some(wait) = sent.next.first().map(ScheduledState::wait) {
            let names = (reference.to_owned(), refund.to_owned());
            self.after(wait, move |provider| {
                provider.send_refund_webhooks(&names.0, &names.1, false);
            });
        }
    }

    /// Sends a webhook for a dispute, and another after each change of its status.
    pub(super) fn send_dispute_webhooks(self: &Arc<Self>, reference: &str, dispute: &str) {
        let known = self.book.lock().get(reference);
        let mut disputes = known.iter().flat_map(|stored| &stored.disputes);
        let Some(disputed) = disputes.find(|one| one.reference == dispute) else {
            return;
        };
        self.send_webhook(of_dispute(reference, disputed));
        if let Some(wait) = disputed.next.first().map(ScheduledState::wait) {
            let names = (reference.to_owned(), dispute.to_owned());
            self.after(wait, move |provider| {
                provider.send_dispute_webhooks(&names.0, &names.1);
            });
        }
    }

    /// Sends a webhook, if an endpoint is configured. Without one the grid polls.
    fn send_webhook(&self, (kind, object): (&str, Value)) {
        let behaviour = self.behaviour.lock().clone();
        let Some(endpoint) = behaviour.news.clone() else {
            return;
        };
        // The events of one object differ in type or status, so this ID is unique.
        let word = |name: &str| object[name].as_str().unwrap_or_default();
        let id = format!("evt_{kind}_{}_{}", word("id"), word("status"));
        let (times, is_late) = behaviour.webhook_faults(&id);
        let event = json!({"id": id, "object": "event", "type": kind, "data": {"object": object}});
        for _ in 0..times {
            let (endpoint, event) = (endpoint.clone(), event.to_string());
            tokio::spawn(async move {
                if is_late {
                    tokio::time::sleep(LATE).await;
                }
                endpoint.send(event).await;
            });
        }
    }
}
