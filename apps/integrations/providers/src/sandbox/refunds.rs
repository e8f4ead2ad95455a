//! The sandbox's refunds and disputes: refunds that the grid orders, refunds from the provider's own dashboard, and chargebacks.
//!
//! A refund ID pays out once. After a failure, a new idempotency key retries it. A refund of money that was already returned is
//! rejected.

use std::sync::Arc;
use std::time::Duration;

use app_rules::payments::payment::{DisputeState, ProviderRefundState};
use axum::Json;
use axum::extract::{Path as UrlPath, Query, State as AppState};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use uuid::Uuid;

use super::Provider;
use super::ledger::{ScheduledState, StoredDispute, StoredPayment, StoredRefund, now_ms};
use super::records::list_records;
use crate::payments::plain::{Changes, RefundRequest, State};
use crate::payments::providers::PaymentOwner;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct DashboardAction {
    /// Defaults to the payment's remainder.
    amount: Option<String>,
    /// A dispute's new status; open by default. It decides the open dispute, or else creates one.
    state: Option<DisputeState>,
}

impl DashboardAction {
    pub(super) fn decided(state: DisputeState) -> Self {
        Self {
            state: Some(state),
            ..Self::default()
        }
    }
}

/// A refund's status in the plain protocol.
const fn refund_state(state: ProviderRefundState) -> State {
    match state {
        ProviderRefundState::WithBank => State::WithBank,
        ProviderRefundState::Sent => State::Paid,
        ProviderRefundState::Failed => State::Declined,
    }
}

/// The requested amount, unless it exceeds the payment's remainder.
fn refundable_amount(stored: &StoredPayment, amount: Option<&str>) -> Option<String> {
    let minor = match amount {
        Some(amount) => stored.minor(amount)?,
        None => stored.remaining(),
    };
    let is_refundable = stored.state == State::Paid && minor > 0 && minor <= stored.remaining();
    is_refundable.then(|| stored.format_amount(minor))
}

/// `POST /payments/{reference}/refunds`: a refund that the grid orders.
pub(super) async fn send_refund(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
    Json(params): Json<RefundRequest>,
) -> Result<Response, StatusCode> {
    let behaviour = provider.behaviour.lock().clone();
    // A repeated idempotency key gets the same response.
    let refund = format!("refund-{}-{}", params.refund_id, params.key);
    let (stored, (state, is_new)) = provider.change(&reference, |stored| {
        let tries = stored.refunds.iter();
        let known = tries
            .filter(|sent| sent.refund_id == Some(params.refund_id))
            .find(|sent| sent.state != ProviderRefundState::Failed || sent.reference == refund);
        if let Some(known) = known {
            return (refund_state(known.state), false);
        }
        let Some(amount) = refundable_amount(stored, Some(params.amount.as_str())) else {
            return (State::Declined, false);
        };
        if behaviour.refuses_refunds {
            return (State::Declined, false);
        }
        if behaviour.defers_refunds {
            return (State::TryLater, false);
        }
        if behaviour.lacks_funds_for(&params.refund_id.to_string()) {
            return (State::NoFunds, false);
        }
        let (state, next) = behaviour.refund_states(&refund, now_ms());
        stored.add_refund(StoredRefund {
            created_at_ms: now_ms(),
            reference: refund.clone(),
            refund_id: Some(params.refund_id),
            amount,
            state,
            next,
        });
        (refund_state(state), true)
    })?;
    if is_new {
        provider.send_refund_webhooks(&reference, &refund, true);
    }
    Ok(provider.payment_response(&reference, &stored, state))
}

/// `POST /payments/{reference}/refunds-elsewhere`: a refund made in the provider's dashboard.
pub(super) async fn refund_in_dashboard(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
    params: Option<Json<DashboardAction>>,
) -> Result<Response, StatusCode> {
    let params = params.map(|Json(params)| params).unwrap_or_default();
    let stored = provider.refund_in_dashboard(&reference, &params)?;
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

/// `POST /payments/{reference}/disputes`: opens or decides a dispute.
pub(super) async fn dispute(
    AppState(provider): AppState<Arc<Provider>>,
    UrlPath(reference): UrlPath<String>,
    params: Option<Json<DashboardAction>>,
) -> Result<Response, StatusCode> {
    let params = params.map(|Json(params)| params).unwrap_or_default();
    let stored = provider.dispute(&reference, &params)?;
    Ok(provider.payment_response(&reference, &stored, stored.state))
}

#[derive(Debug, Deserialize)]
pub(super) struct ChangesQuery {
    #[serde(default)]
    since: i64,
    until: Option<i64>,
    #[serde(default)]
    records: bool,
    #[serde(default)]
    after: String,
}

/// `GET /changes`: the payments whose refunds or disputes have changed since a Unix time.
pub(super) async fn changes(
    AppState(provider): AppState<Arc<Provider>>,
    Query(ChangesQuery {
        since,
        until,
        records,
        after,
    }): Query<ChangesQuery>,
) -> Response {
    let book = provider.book.lock();
    if records {
        return Json(list_records(
            &book,
            &(since..=until.unwrap_or(i64::MAX)),
            &after,
        ))
        .into_response();
    }
    let changed = book.payments().filter(|(_, stored)| {
        stored.went_back_at_ms > 0 && stored.went_back_at_ms / 1_000 >= since
    });
    let payments = changed.map(|(_, stored)| PaymentOwner {
        entity: stored.entity,
        payment_id: stored.payment_id,
    });
    Json(Changes {
        payments: payments.collect(),
    })
    .into_response()
}

impl Provider {
    pub(super) fn refund_in_dashboard(
        self: &Arc<Self>,
        reference: &str,
        params: &DashboardAction,
    ) -> Result<StoredPayment, StatusCode> {
        let refund = format!("refund-{}", Uuid::new_v4());
        let (stored, refunded) = self.change(reference, |stored| {
            let amount = refundable_amount(stored, params.amount.as_deref())?;
            stored.add_refund(StoredRefund {
                created_at_ms: now_ms(),
                reference: refund.clone(),
                refund_id: None,
                amount,
                state: ProviderRefundState::Sent,
                next: Vec::new(),
            });
            Some(())
        })?;
        refunded.ok_or(StatusCode::CONFLICT)?;
        self.send_refund_webhooks(reference, &refund, true);
        Ok(stored)
    }

    pub(super) fn dispute(
        self: &Arc<Self>,
        reference: &str,
        params: &DashboardAction,
    ) -> Result<StoredPayment, StatusCode> {
        let state = params.state.unwrap_or(DisputeState::Open);
        let behaviour = self.behaviour.lock().clone();
        let (stored, dispute) = self.change(reference, |stored| {
            let mut known = stored.disputes.iter_mut();
            let open = known.find(|one| one.state == DisputeState::Open);
            let dispute = match open {
                Some(_) if state == DisputeState::Open => None,
                Some(open) => {
                    open.state = state;
                    open.next.clear();
                    Some(open.reference.clone())
                }
                None => {
                    let amount = refundable_amount(stored, params.amount.as_deref())?;
                    let dispute = format!("dispute-{}", Uuid::new_v4());
                    let end = match behaviour.is_won(reference) {
                        true => DisputeState::Won,
                        false => DisputeState::Lost,
                    };
                    let decided = behaviour.disputes.decided_ms;
                    let decided = decided.filter(|_| state == DisputeState::Open);
                    stored.disputes.push(StoredDispute {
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
                stored.went_back_at_ms = now_ms();
            }
            dispute
        })?;
        let dispute = dispute.ok_or(StatusCode::CONFLICT)?;
        self.send_dispute_webhooks(reference, &dispute);
        Ok(stored)
    }

    /// Applies the configured faults to a successful payment.
    pub(super) fn inject_faults(self: &Arc<Self>, reference: &str) {
        let behaviour = self.behaviour.lock().clone();
        // Errors are ignored: the payment may be fully refunded by then.
        if let Some(after_ms) = behaviour.dashboard_refund_after_ms(reference) {
            let reference = reference.to_owned();
            self.after(Duration::from_millis(after_ms), move |provider| {
                let _ = provider.refund_in_dashboard(&reference, &DashboardAction::default());
            });
        }
        if let Some(after_ms) = behaviour.disputed_after_ms(reference) {
            let reference = reference.to_owned();
            self.after(Duration::from_millis(after_ms), move |provider| {
                let _ = provider.dispute(&reference, &DashboardAction::default());
            });
        }
    }
}
