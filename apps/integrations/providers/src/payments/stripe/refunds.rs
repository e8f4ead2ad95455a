//! Refunds and disputes at Stripe, including those that the grid did not order.

use app_rules::payments::payment::{
    DisputeState, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals,
};
use serde::Deserialize;
use serde_json::Value;
use uuid::Uuid;

use super::{List, Session, Stripe, amounts, unknown_status};
use crate::net::service::RequestError;
use crate::payments::providers::{Change, NewRefund, PaymentOwner, RefundStatus};

/// The error codes of a refund that is rejected because the operator's balance is too low.
const NO_FUNDS: [&str; 3] = [
    "balance_insufficient",
    "insufficient_balance_for_refund",
    "insufficient_funds",
];

#[derive(Debug, Deserialize)]
pub(super) struct Refund {
    pub(super) id: String,
    pub(super) amount: i64,
    #[serde(default)]
    pub(super) created: u64,
    status: Option<String>,
    failure_reason: Option<String>,
    pub(super) payment_intent: Option<String>,
    #[serde(default)]
    metadata: Value,
}

#[derive(Debug, Deserialize)]
struct Dispute {
    id: String,
    amount: i64,
    status: String,
    payment_intent: Option<String>,
}

impl Refund {
    pub(super) fn state(&self) -> Result<ProviderRefundState, RequestError> {
        Ok(match self.status.as_deref() {
            Some("succeeded") | None => ProviderRefundState::Sent,
            Some("pending" | "requires_action") => ProviderRefundState::WithBank,
            Some("failed" | "canceled") => ProviderRefundState::Failed,
            Some(state) => return Err(unknown_status("a refund", state)),
        })
    }

    /// A new attempt cannot help with a closed card, a dispute or a cancellation.
    fn refund_status(&self) -> Result<RefundStatus, RequestError> {
        Ok(match (self.state()?, self.failure_reason.as_deref()) {
            (ProviderRefundState::Failed, Some("insufficient_funds")) => RefundStatus::NoFunds,
            (ProviderRefundState::Failed, Some("declined" | "unknown")) => RefundStatus::TryLater,
            (state, _) => state.into(),
        })
    }

    /// The grid's ID of the refund, if the grid ordered it.
    pub(super) fn refund_id(&self) -> Option<Uuid> {
        Uuid::try_parse(self.metadata["refund_id"].as_str()?).ok()
    }

    /// Whether the grid may not know about this refund yet.
    fn is_update(&self) -> bool {
        self.refund_id().is_none()
            || !matches!(self.state(), Ok(state) if state != ProviderRefundState::Failed)
    }
}

impl Dispute {
    fn state(&self) -> Result<DisputeState, RequestError> {
        Ok(match self.status.as_str() {
            "needs_response"
            | "under_review"
            | "warning_needs_response"
            | "warning_under_review" => DisputeState::Open,
            "won" | "warning_closed" | "prevented" => DisputeState::Won,
            "lost" => DisputeState::Lost,
            state => return Err(unknown_status("a dispute", state)),
        })
    }
}

/// Whether a refund was rejected because the operator's balance is too low.
fn is_without_funds(answer: &Value) -> bool {
    let error = &answer["error"];
    let code = error["code"].as_str().or(error["message_code"].as_str());
    code.is_some_and(|code| NO_FUNDS.contains(&code))
}

impl Stripe {
    async fn refunds_of(&self, intent: &str) -> Result<Vec<Refund>, RequestError> {
        let filter = format!("payment_intent={intent}");
        let list = ("refunds", filter.as_str());
        self.list("refunds", list, |refund: &Refund| &refund.id)
            .await
    }

    pub(crate) async fn send_refund(
        &self,
        new_refund: &NewRefund<'_>,
    ) -> Result<RefundStatus, RequestError> {
        let ids = new_refund.ids;
        let session = self.session(new_refund.reference).await?;
        let intent = session.payment_intent;
        let intent = intent.ok_or_else(|| RequestError::rejected("nobody has paid"))?;
        let existing = self.refunds_of(&intent).await?;
        let (mut refunded, mut earlier, mut own_failed) = (0, 0, None);
        for refund in &existing {
            let state = refund.state()?;
            let is_same_refund = refund.refund_id() == Some(new_refund.refund_id);
            if state == ProviderRefundState::Failed {
                // A failure counts only for the job that caused it. Another job is a new attempt.
                if is_same_refund && refund.metadata["errand"] == ids.job_key.to_string() {
                    own_failed = Some(refund.refund_status()?);
                }
                continue;
            }
            if is_same_refund {
                return Ok(state.into());
            }
            refunded += refund.amount;
            earlier += 1;
        }
        if let Some(refund_status) = own_failed {
            return Ok(refund_status);
        }
        let left = session.amount_total.map(|total| total - refunded);
        let amount = amounts::to_refund(new_refund.money, left, earlier);
        let fields = [
            ("payment_intent", intent),
            ("amount", amount.to_string()),
            ("reason", "requested_by_customer".to_owned()),
            ("metadata[refund_id]", new_refund.refund_id.to_string()),
            ("metadata[errand]", ids.job_key.to_string()),
            ("metadata[entity]", ids.entity.to_string()),
            ("metadata[payment_id]", ids.payment_id.to_string()),
        ];
        let created: Result<Refund, _> = self.post("refund", "refunds", ids.key, &fields).await;
        match created {
            Ok(refund) => refund.refund_status(),
            Err(RequestError::Rejected { answer, .. }) if is_without_funds(&answer) => {
                Ok(RefundStatus::NoFunds)
            }
            Err(error) => Err(error),
        }
    }

    /// All refunds of a payment, including each attempt.
    pub(crate) async fn refunds(
        &self,
        reference: &str,
    ) -> Result<Vec<ProviderRefund>, RequestError> {
        let session = self.session(reference).await?;
        match &session.payment_intent {
            Some(intent) => self.session_refunds(&session, intent).await,
            None => Ok(Vec::new()),
        }
    }

    async fn session_refunds(
        &self,
        session: &Session,
        intent: &str,
    ) -> Result<Vec<ProviderRefund>, RequestError> {
        let currency = session.currency()?;
        let refunds = self.refunds_of(intent).await?.into_iter();
        let refunds = refunds.map(|refund| {
            Ok(ProviderRefund {
                refund_id: refund.refund_id(),
                money: amounts::from_stripe(refund.amount, currency),
                state: refund.state()?,
                reference: refund.id,
            })
        });
        refunds.collect()
    }

    pub(crate) async fn refunds_and_disputes(
        &self,
        reference: &str,
    ) -> Result<Reversals, RequestError> {
        let session = self.session(reference).await?;
        let Some(intent) = &session.payment_intent else {
            return Ok(Reversals::default());
        };
        let currency = session.currency()?;
        let refunds = self.session_refunds(&session, intent).await?;
        let filter = format!("payment_intent={intent}");
        let disputes = self.disputes(&filter).await?.into_iter();
        let disputes = disputes.map(|dispute| {
            Ok(ProviderDispute {
                money: amounts::from_stripe(dispute.amount, currency),
                state: dispute.state()?,
                reference: dispute.id,
            })
        });
        Ok(Reversals {
            refunds,
            disputes: disputes.collect::<Result<_, RequestError>>()?,
        })
    }

    async fn disputes(&self, filter: &str) -> Result<Vec<Dispute>, RequestError> {
        let list = ("disputes", filter);
        self.list("disputes", list, |dispute: &Dispute| &dispute.id)
            .await
    }

    /// The changes since a Unix time in seconds that the grid may not know about.
    pub(crate) async fn changes(&self, since_s: i64) -> Result<Vec<Change>, RequestError> {
        let filter = format!("created%5Bgte%5D={since_s}");
        let list = ("refunds", filter.as_str());
        let refunds = self.list("refunds", list, |refund: &Refund| &refund.id);
        let refunds = refunds.await?.into_iter().filter(Refund::is_update);
        let refunds = refunds.map(|refund| (refund.id, refund.status, refund.payment_intent));
        let disputes = self.disputes(&filter).await?.into_iter();
        let disputes = disputes.map(|one| (one.id, Some(one.status), one.payment_intent));
        let all = refunds.chain(disputes);
        let all = all.filter_map(|(id, status, intent)| {
            Some(Change {
                id: format!("{id} {}", status.unwrap_or_default()),
                payment: intent?,
            })
        });
        Ok(all.collect())
    }

    /// Whether a payment has changes that the grid may not know about.
    pub(crate) async fn has_updates_for(&self, intent: &str) -> Result<bool, RequestError> {
        Ok(self.refunds_of(intent).await?.iter().any(Refund::is_update))
    }

    /// The payment's owner; `None` if it belongs to another application or grid that uses the same account.
    pub(crate) async fn owner_of(
        &self,
        intent: &str,
    ) -> Result<Option<PaymentOwner>, RequestError> {
        let session = self.session_of(intent).await?;
        Ok(session.and_then(|session| PaymentOwner::from_metadata(&session.metadata)))
    }

    pub(super) async fn session_of(&self, intent: &str) -> Result<Option<Session>, RequestError> {
        let path = format!("checkout/sessions?payment_intent={intent}&limit=1");
        let found: List<Session> = self.get("sessions", &path).await?;
        Ok(found.data.into_iter().next())
    }
}
