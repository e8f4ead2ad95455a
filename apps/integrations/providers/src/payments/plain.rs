//! The plain provider protocol, which the sandbox and compatible providers implement. `docs/guides/payments.md` specifies it.

use app_rules::payments::payment::{
    DisputeState, ProviderDispute, ProviderRefund, ProviderRefundState, Reversals,
};
use app_rules::{Currency, Money};
use axum::http::StatusCode;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::net::budget::{Limits, PAGE_ENDPOINT};
use crate::net::service::{RequestError, Service};
use crate::payments::providers::{
    CheckoutPage, HoldEnd, NewPayment, NewRefund, PaymentIds, PaymentOwner, PaymentStatus,
    RecordList, RefundStatus,
};

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PaymentRequest {
    /// The idempotency key.
    pub(crate) key: String,
    pub(crate) payment_id: Uuid,
    /// The payment's owner in the grid.
    pub(crate) entity: Uuid,
    /// Decimal text.
    pub(crate) amount: String,
    pub(crate) currency: String,
    #[serde(default)]
    pub(crate) what: String,
    /// Whether delayed payment methods, such as bank transfers, are allowed.
    #[serde(default)]
    pub(crate) may_take_days: bool,
    /// Whether to only authorise the amount. A provider that ignores this field charges it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) hold: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RefundRequest {
    pub(crate) key: String,
    pub(crate) refund_id: Uuid,
    pub(crate) amount: String,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PaymentResponse {
    pub(crate) reference: String,
    pub(crate) state: State,
    #[serde(default)]
    pub(crate) url: String,
    /// The currency of the refunds and disputes.
    #[serde(default)]
    pub(crate) currency: String,
    /// All refunds, including those made outside the grid.
    #[serde(default)]
    pub(crate) refunds: Vec<RefundResponse>,
    #[serde(default)]
    pub(crate) disputes: Vec<DisputeResponse>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RefundResponse {
    /// The provider's ID of the refund.
    pub(crate) reference: String,
    /// The grid's ID of the refund, if the grid ordered it.
    #[serde(default)]
    pub(crate) refund_id: Option<Uuid>,
    pub(crate) amount: String,
    pub(crate) state: ProviderRefundState,
}

/// A chargeback, pending or decided.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct DisputeResponse {
    /// The provider's ID of the dispute.
    pub(crate) reference: String,
    pub(crate) amount: String,
    pub(crate) state: DisputeState,
}

/// The response to `GET /changes?since=…`: the payments whose refunds or disputes have changed since that Unix time.
/// A provider without this list responds with 404.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Changes {
    pub(crate) payments: Vec<PaymentOwner>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum State {
    Open,
    /// The payer has finished, and their bank has yet to confirm.
    Processing,
    /// The amount is authorised on the card, but not captured.
    Held,
    Paid,
    Declined,
    Lapsed,
    /// A refund that is pending at the bank.
    WithBank,
    /// A refund for which the operator's balance is too low. The same request is retried later.
    NoFunds,
    /// A refund that is rejected for a reason that may pass. The same request is retried a few times.
    TryLater,
}

impl From<State> for PaymentStatus {
    fn from(state: State) -> Self {
        match state {
            State::Open | State::WithBank | State::NoFunds | State::TryLater => Self::Open,
            State::Processing => Self::Promised,
            State::Held => Self::Held,
            State::Paid => Self::Paid,
            State::Declined => Self::Declined,
            State::Lapsed => Self::Lapsed,
        }
    }
}

impl From<State> for RefundStatus {
    fn from(state: State) -> Self {
        match state {
            State::Open | State::Processing | State::Held => Self::NotYet,
            State::WithBank => Self::WithBank,
            State::NoFunds => Self::NoFunds,
            State::TryLater => Self::TryLater,
            State::Paid => Self::Sent,
            State::Declined | State::Lapsed => Self::Rejected,
        }
    }
}

/// The default limits. The provider responds with an error if they are too high.
const LIMITS: Limits = Limits {
    account: 4_000.0,
    endpoint: 2_000.0,
    concurrent: 128,
};

/// The client of a provider that implements the plain protocol.
#[derive(Clone, Debug)]
pub(crate) struct Plain {
    pub(super) service: Service,
}

fn reason(answer: &serde_json::Value) -> Option<&str> {
    answer["error"].as_str()
}

fn money(amount: &str, currency: &str) -> Result<Money, RequestError> {
    let read = Currency::from_code(currency).and_then(|currency| {
        let minor = currency.parse_amount(amount).ok()?;
        Some(Money { minor, currency })
    });
    read.ok_or_else(|| {
        RequestError::Retryable(format!("money that went back: {amount} {currency:?}"))
    })
}

impl Plain {
    pub(crate) fn new(url: &str) -> std::io::Result<Self> {
        let service = Service::new(url, None, reason)?.with_limits(LIMITS);
        Ok(Self { service })
    }

    fn payment_request(ids: PaymentIds<'_>, money: Money, what: &str) -> PaymentRequest {
        PaymentRequest {
            key: ids.job_key.to_string(),
            payment_id: ids.payment_id,
            entity: ids.entity,
            amount: money.currency.format_amount(money.minor),
            currency: money.currency.to_string(),
            what: what.to_owned(),
            may_take_days: false,
            hold: false,
        }
    }

    pub(crate) async fn open(
        &self,
        new_payment: &NewPayment<'_>,
    ) -> Result<CheckoutPage, RequestError> {
        let body = PaymentRequest {
            may_take_days: new_payment.may_take_days,
            hold: new_payment.is_hold,
            ..Self::payment_request(new_payment.ids, new_payment.money, new_payment.what)
        };
        let request = self.service.post("/payments");
        let response: PaymentResponse = self
            .service
            .call_json(PAGE_ENDPOINT, request, &body)
            .await?;
        // The user may have paid since an earlier attempt, so the status is fetched next.
        Ok(CheckoutPage {
            reference: response.reference,
            url: response.url,
        })
    }

    async fn fetch_payment(&self, reference: &str) -> Result<PaymentResponse, RequestError> {
        let request = self.service.get(&format!("/payments/{reference}"));
        self.service.call("payment", request, String::new()).await
    }

    pub(crate) async fn status(&self, reference: &str) -> Result<PaymentStatus, RequestError> {
        Ok(self.fetch_payment(reference).await?.state.into())
    }

    async fn post_action(&self, reference: &str, what: &'static str) -> Result<(), RequestError> {
        let request = self.service.post(&format!("/payments/{reference}/{what}"));
        let _: PaymentResponse = self.service.call(what, request, String::new()).await?;
        Ok(())
    }

    pub(crate) async fn close(&self, reference: &str) -> Result<(), RequestError> {
        self.post_action(reference, "close").await
    }

    pub(crate) async fn end_hold(
        &self,
        (_, reference): (PaymentIds<'_>, &str),
        end: HoldEnd,
    ) -> Result<(), RequestError> {
        let what = match end {
            HoldEnd::Capture => "capture",
            HoldEnd::Release => "release",
        };
        self.post_action(reference, what).await
    }

    pub(crate) async fn send_refund(
        &self,
        new_refund: &NewRefund<'_>,
    ) -> Result<RefundStatus, RequestError> {
        let Money { minor, currency } = new_refund.money;
        let body = RefundRequest {
            key: new_refund.ids.job_key.to_string(),
            refund_id: new_refund.refund_id,
            amount: currency.format_amount(minor),
        };
        let path = format!("/payments/{}/refunds", new_refund.reference);
        let request = self.service.post(&path);
        let response: PaymentResponse = self.service.call_json("refund", request, &body).await?;
        Ok(response.state.into())
    }

    pub(crate) async fn refunds(
        &self,
        reference: &str,
    ) -> Result<Vec<ProviderRefund>, RequestError> {
        Ok(self.refunds_and_disputes(reference).await?.refunds)
    }

    pub(crate) async fn refunds_and_disputes(
        &self,
        reference: &str,
    ) -> Result<Reversals, RequestError> {
        let response = self.fetch_payment(reference).await?;
        let refunds = response.refunds.into_iter().map(|refund| {
            Ok(ProviderRefund {
                reference: refund.reference,
                refund_id: refund.refund_id,
                money: money(&refund.amount, &response.currency)?,
                state: refund.state,
            })
        });
        let disputes = response.disputes.into_iter().map(|dispute| {
            Ok(ProviderDispute {
                reference: dispute.reference,
                money: money(&dispute.amount, &response.currency)?,
                state: dispute.state,
            })
        });
        Ok(Reversals {
            refunds: refunds.collect::<Result<_, RequestError>>()?,
            disputes: disputes.collect::<Result<_, RequestError>>()?,
        })
    }

    /// The payments that have changed since a Unix time; empty if the provider has no such list.
    pub(crate) async fn changes(&self, since_s: i64) -> Result<Vec<PaymentOwner>, RequestError> {
        let changes: Changes = self
            .optional_list(&format!("/changes?since={since_s}"))
            .await?;
        Ok(changes.payments)
    }

    pub(crate) async fn records(
        &self,
        (since_s, until_s): (i64, i64),
        cursor: Option<&str>,
    ) -> Result<RecordList, RequestError> {
        let mut path = format!("/changes?since={since_s}&until={until_s}&records=true");
        if let Some(cursor) = cursor {
            path.push_str("&after=");
            path.extend(form_urlencoded::byte_serialize(cursor.as_bytes()));
        }
        self.optional_list(&path).await
    }

    /// Returns the default if the provider does not implement the request.
    async fn optional_list<T: Default + DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<T, RequestError> {
        let request = self.service.get(path);
        let (status, body) = self.service.call_any_status("changes", request).await?;
        let list = match status {
            StatusCode::OK => serde_json::from_slice(&body).map_err(|error| {
                RequestError::Retryable(format!("an unexpected answer: {error}"))
            })?,
            // The body is ignored: it is often the web server's default page.
            StatusCode::NOT_FOUND
            | StatusCode::BAD_REQUEST
            | StatusCode::METHOD_NOT_ALLOWED
            | StatusCode::NOT_IMPLEMENTED => T::default(),
            _ => {
                return Err(RequestError::Retryable(format!(
                    "the provider responded with HTTP status {}",
                    status.as_u16()
                )));
            }
        };
        Ok(list)
    }

    pub(crate) async fn pay_out(
        &self,
        ids: PaymentIds<'_>,
        money: Money,
    ) -> Result<PaymentStatus, RequestError> {
        let body = Self::payment_request(ids, money, "Payout");
        let request = self.service.post("/payouts");
        let response: PaymentResponse = self.service.call_json("payout", request, &body).await?;
        Ok(response.state.into())
    }
}
