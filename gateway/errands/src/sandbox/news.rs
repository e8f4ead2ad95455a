//! What the sandbox tells of by itself, in Stripe's words: signed, and on request twice, late and so in no order.
//!
//! News of a payment have what the grid gave it. Those of refunds and disputes name the payment only by its reference.

use std::sync::Arc;
use std::time::Duration;

use processing_unit::payment::{DisputeState, SentBackState};
use ring::hmac;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Provider;
use super::book::{Disputed, Kept, Next, Sent};
use crate::plain::State;
use crate::web::Service;

/// News that come late come after those of so long.
const LATE: Duration = Duration::from_secs(3);

/// How often news are sent to somebody who does not take them, ...
const TRIES_MAX: u32 = 8;
/// ... and the first pause, which is doubled each time: two minutes in all.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Where news go, and what they are signed with, as Stripe does it.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct News {
    /// The address.
    pub url: String,
    /// The secret.
    #[serde(default)]
    pub secret: String,
}

impl News {
    /// Sends them until somebody has taken them, or it has been tried long enough.
    async fn send(self, body: String) {
        let Ok(service) = Service::new(&self.url, None, |_| None) else {
            return;
        };
        for failures in 0..TRIES_MAX {
            let request = service
                .post("")
                .header("stripe-signature", self.signature(&body));
            let request = request.header("content-type", "application/json");
            let told = service.send(request, body.clone()).await;
            if told.is_ok_and(|response| response.status().is_success()) {
                return;
            }
            tokio::time::sleep(RETRY_PAUSE * 2_u32.pow(failures)).await;
        }
    }

    fn signature(&self, body: &str) -> String {
        let at_s = jiff::Timestamp::now().as_second();
        let key = hmac::Key::new(hmac::HMAC_SHA256, self.secret.as_bytes());
        let tag = hmac::sign(&key, format!("{at_s}.{body}").as_bytes());
        let tag = tag.as_ref().iter().map(|byte| format!("{byte:02x}"));
        format!("t={at_s},v1={}", tag.collect::<String>())
    }
}

/// Of a payment that has gone on.
fn of_payment(reference: &str, kept: &Kept) -> (&'static str, Value) {
    let was_slow = kept.was_slow;
    let (kind, payment_status) = match kept.state {
        State::Paid if was_slow => ("checkout.session.async_payment_succeeded", "paid"),
        State::Paid => ("checkout.session.completed", "paid"),
        State::Processing | State::Held => ("checkout.session.completed", "unpaid"),
        State::Declined if was_slow => ("checkout.session.async_payment_failed", "unpaid"),
        _ => ("checkout.session.expired", "unpaid"),
    };
    let object = json!({
        "id": reference, "object": "checkout.session", "payment_status": payment_status,
        "metadata": {"entity": kept.entity, "payment_id": kept.payment_id},
    });
    (kind, object)
}

/// Of a refund that has gone on.
fn of_refund(reference: &str, sent: &Sent, is_new: bool) -> (&'static str, Value) {
    let (kind, status) = match sent.state {
        SentBackState::Failed => ("refund.failed", "failed"),
        SentBackState::WithBank if is_new => ("refund.created", "pending"),
        SentBackState::WithBank => ("refund.updated", "pending"),
        SentBackState::Sent if is_new => ("refund.created", "succeeded"),
        SentBackState::Sent => ("refund.updated", "succeeded"),
    };
    let object = json!({
        "id": sent.reference, "object": "refund", "payment_intent": reference, "status": status,
        "metadata": sent.refund_id.map_or(json!({}), |id| json!({"refund_id": id})),
    });
    (kind, object)
}

/// Of a dispute that has gone on.
fn of_dispute(reference: &str, disputed: &Disputed) -> (&'static str, Value) {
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
    pub(super) fn tell_of_payment(&self, reference: &str, kept: &Kept) {
        self.tell(of_payment(reference, kept));
    }

    /// Tells of a refund, and again when it has become something else.
    pub(super) fn tell_of_refund(self: &Arc<Self>, reference: &str, refund: &str, is_new: bool) {
        let known = self.book.lock().get(reference);
        let mut refunds = known.iter().flat_map(|kept| &kept.refunds);
        let Some(sent) = refunds.find(|sent| sent.reference == refund) else {
            return;
        };
        self.tell(of_refund(reference, sent, is_new));
        if let Some(wait) = sent.next.first().map(Next::wait) {
            let names = (reference.to_owned(), refund.to_owned());
            self.after(wait, move |provider| {
                provider.tell_of_refund(&names.0, &names.1, false);
            });
        }
    }

    /// The same of a dispute.
    pub(super) fn tell_of_dispute(self: &Arc<Self>, reference: &str, dispute: &str) {
        let known = self.book.lock().get(reference);
        let mut disputes = known.iter().flat_map(|kept| &kept.disputes);
        let Some(disputed) = disputes.find(|one| one.reference == dispute) else {
            return;
        };
        self.tell(of_dispute(reference, disputed));
        if let Some(wait) = disputed.next.first().map(Next::wait) {
            let names = (reference.to_owned(), dispute.to_owned());
            self.after(wait, move |provider| {
                provider.tell_of_dispute(&names.0, &names.1);
            });
        }
    }

    /// Sends news to whoever wants them. Who does not hear them asks.
    fn tell(&self, (kind, object): (&str, Value)) {
        let behaviour = self.behaviour.lock().clone();
        let Some(news) = behaviour.news.clone() else {
            return;
        };
        // What happens to one thing has different names or states.
        let word = |name: &str| object[name].as_str().unwrap_or_default();
        let id = format!("evt_{kind}_{}_{}", word("id"), word("status"));
        let (times, is_late) = behaviour.ways_of_telling(&id);
        let event = json!({"id": id, "object": "event", "type": kind, "data": {"object": object}});
        for _ in 0..times {
            let (news, event) = (news.clone(), event.to_string());
            tokio::spawn(async move {
                if is_late {
                    tokio::time::sleep(LATE).await;
                }
                news.send(event).await;
            });
        }
    }
}
