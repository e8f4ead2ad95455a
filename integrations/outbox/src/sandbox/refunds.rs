//! The sandbox's refunds and disputes: refunds that the grid orders, refunds from the provider's own dashboard, and chargebacks.
//!
//! A refund ID pays out once. After a failure, a new idempotency key retries it. A refund of money that was already returned is
//! rejected.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path as At, Query, State as Shared};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use processing_unit::payments::payment::{DisputeState, SentBackState};
use serde::Deserialize;
use uuid::Uuid;

use super::Provider;
use super::book::{ScheduledState, StoredDispute, StoredPayment, StoredRefund, now_ms};
use crate::payments::plain::{ChangedPayment, Changes, RefundRequest, State};

/// An action in the provider's dashboard.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct AtTheDesk {
    /// All that is left, unless it says so.
    amount: Option<String>,
    /// Of a dispute: open, unless it says so. One that is open is decided, or a new one opened.
    state: Option<DisputeState>,
}

impl AtTheDesk {
    pub(super) fn decided(state: DisputeState) -> Self {
        Self {
            state: Some(state),
            ..Self::default()
        }
    }
}

/// How an answer calls a refund's state.
const fn refund_state(state: SentBackState) -> State {
    match state {
        SentBackState::WithBank => State::WithBank,
        SentBackState::Sent => State::Paid,
        SentBackState::Failed => State::Declined,
    }
}

/// How much is meant, if there is so much of it left.
fn within(kept: &StoredPayment, amount: Option<&str>) -> Option<String> {
    let minor = match amount {
        Some(amount) => kept.minor(amount)?,
        None => kept.left(),
    };
    let is_there = kept.state == State::Paid && minor > 0 && minor <= kept.left();
    is_there.then(|| kept.written(minor))
}

/// `POST /payments/{reference}/refunds`: the grid sends money back.
pub(super) async fn send_back(
    Shared(provider): Shared<Arc<Provider>>,
    At(reference): At<String>,
    Json(asked): Json<RefundRequest>,
) -> Result<Response, StatusCode> {
    let behaviour = provider.behaviour.lock().clone();
    // A key is a try: it is repeated until it is answered, and always gets the same.
    let refund = format!("refund-{}-{}", asked.refund_id, asked.key);
    let (kept, (state, is_new)) = provider.change(&reference, |kept| {
        let tries = kept.refunds.iter();
        let known = tries
            .filter(|sent| sent.refund_id == Some(asked.refund_id))
            .find(|sent| sent.state != SentBackState::Failed || sent.reference == refund);
        if let Some(known) = known {
            return (refund_state(known.state), false);
        }
        let Some(amount) = within(kept, Some(asked.amount.as_str())) else {
            return (State::Declined, false);
        };
        if behaviour.refuses_refunds {
            return (State::Declined, false);
        }
        if behaviour.lacks_funds_for(&asked.refund_id.to_string()) {
            return (State::NoFunds, false);
        }
        let (state, next) = behaviour.course_of(&refund, now_ms());
        kept.add_refund(StoredRefund {
            reference: refund.clone(),
            refund_id: Some(asked.refund_id),
            amount,
            state,
            next,
        });
        (refund_state(state), true)
    })?;
    if is_new {
        provider.send_refund_webhooks(&reference, &refund, true);
    }
    Ok(provider.payment_response(&reference, &kept, state))
}

/// `POST /payments/{reference}/refunds-elsewhere`: a refund made in the provider's dashboard.
pub(super) async fn send_elsewhere(
    Shared(provider): Shared<Arc<Provider>>,
    At(reference): At<String>,
    asked: Option<Json<AtTheDesk>>,
) -> Result<Response, StatusCode> {
    let asked = asked.map(|Json(asked)| asked).unwrap_or_default();
    let kept = provider.send_elsewhere(&reference, &asked)?;
    Ok(provider.payment_response(&reference, &kept, kept.state))
}

/// `POST /payments/{reference}/disputes`: a bank wants the money back, or has decided.
pub(super) async fn dispute(
    Shared(provider): Shared<Arc<Provider>>,
    At(reference): At<String>,
    asked: Option<Json<AtTheDesk>>,
) -> Result<Response, StatusCode> {
    let asked = asked.map(|Json(asked)| asked).unwrap_or_default();
    let kept = provider.dispute(&reference, &asked)?;
    Ok(provider.payment_response(&reference, &kept, kept.state))
}

/// Since when.
#[derive(Debug, Deserialize)]
pub(super) struct ChangesQuery {
    #[serde(default)]
    since: i64,
}

/// `GET /changes`: payments of which money went or came back since a time, in seconds.
pub(super) async fn changes(
    Shared(provider): Shared<Arc<Provider>>,
    Query(ChangesQuery { since }): Query<ChangesQuery>,
) -> Response {
    let book = provider.book.lock();
    let changed = book
        .payments()
        .filter(|(_, kept)| kept.went_back_at_ms > 0 && kept.went_back_at_ms / 1_000 >= since);
    let payments = changed.map(|(_, kept)| ChangedPayment {
        entity: kept.entity,
        payment_id: kept.payment_id,
    });
    Json(Changes {
        payments: payments.collect(),
    })
    .into_response()
}

impl Provider {
    pub(super) fn send_elsewhere(
        self: &Arc<Self>,
        reference: &str,
        asked: &AtTheDesk,
    ) -> Result<StoredPayment, StatusCode> {
        let refund = format!("refund-{}", Uuid::new_v4());
        let (kept, is_there) = self.change(reference, |kept| {
            let amount = within(kept, asked.amount.as_deref());
            let is_there = amount.is_some();
            if let Some(amount) = amount {
                kept.add_refund(StoredRefund {
                    reference: refund.clone(),
                    refund_id: None,
                    amount,
                    state: SentBackState::Sent,
                    next: Vec::new(),
                });
            }
            is_there
        })?;
        if !is_there {
            return Err(StatusCode::CONFLICT);
        }
        self.send_refund_webhooks(reference, &refund, true);
        Ok(kept)
    }

    pub(super) fn dispute(
        self: &Arc<Self>,
        reference: &str,
        asked: &AtTheDesk,
    ) -> Result<StoredPayment, StatusCode> {
        let state = asked.state.unwrap_or(DisputeState::Open);
        let behaviour = self.behaviour.lock().clone();
        let (kept, dispute) = self.change(reference, |kept| {
            let mut known = kept.disputes.iter_mut();
            let open = known.find(|one| one.state == DisputeState::Open);
            let dispute = match open {
                Some(_) if state == DisputeState::Open => None,
                Some(open) => {
                    open.state = state;
                    open.next.clear();
                    Some(open.reference.clone())
                }
                None => {
                    let amount = within(kept, asked.amount.as_deref())?;
                    let dispute = format!("dispute-{}", Uuid::new_v4());
                    let end = match behaviour.is_won(reference) {
                        true => DisputeState::Won,
                        false => DisputeState::Lost,
                    };
                    let decided = behaviour.disputes.decided_ms;
                    let decided = decided.filter(|_| state == DisputeState::Open);
                    kept.disputes.push(StoredDispute {
                        reference: dispute.clone(),
                        amount,
                        state,
                        next: decided
                            .map(|ms| ScheduledState::new(now_ms(), ms, end))
                            .into_iter()
                            .collect(),
                    });
                    Some(dispute)
                }
            };
            if dispute.is_some() {
                kept.went_back_at_ms = now_ms();
            }
            dispute
        })?;
        let dispute = dispute.ok_or(StatusCode::CONFLICT)?;
        self.send_dispute_webhooks(reference, &dispute);
        Ok(kept)
    }

    /// Applies the configured faults to a successful payment.
    pub(super) fn inject_faults(self: &Arc<Self>, reference: &str) {
        let behaviour = self.behaviour.lock().clone();
        // By then there may be nothing left to send, or to want back.
        if let Some(after_ms) = behaviour.sent_back_after_ms(reference) {
            let reference = reference.to_owned();
            self.after(Duration::from_millis(after_ms), move |provider| {
                let _ = provider.send_elsewhere(&reference, &AtTheDesk::default());
            });
        }
        if let Some(after_ms) = behaviour.disputed_after_ms(reference) {
            let reference = reference.to_owned();
            self.after(Duration::from_millis(after_ms), move |provider| {
                let _ = provider.dispute(&reference, &AtTheDesk::default());
            });
        }
    }
}
