//! YooKassa payments, which the payer confirms on YooKassa's page.
//!
//! The relevant points of YooKassa's documentation:
//! - Amounts are decimal strings.
//! - An idempotency key is valid for a day. Status 202 means that the request is still being processed.
//! - A payment that waits for its payer cannot be cancelled, and expires by itself.
//! - Refunds beyond the shop's takings of the day are cancelled.
//! - Webhooks are not signed, and disputes are not reported.
//! - A card hold lasts seven days. Other payment methods hold for less, or not at all.
//! - A hold gets its receipt when it is created. A full capture or a cancellation needs no other.

mod receipts;
mod records;

use app_rules::payments::payment::{Item, ProviderRefund, ProviderRefundState};
use app_rules::{Currency, Money};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use grid_config::{ReceiptSettings, YooKassaSettings};
use ring::digest;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::net::budget::{Limits, PAGE_ENDPOINT};
use crate::net::service::{RequestError, Service, unknown_status};
use crate::payments::open_payments::{ListPosition, StatusPage};
use crate::payments::providers::{
    Change, CheckoutPage, HOLD_MARK, HoldEnd, NewPayment, NewRefund, PaymentIds, PaymentOwner,
    PaymentStatus, RefundStatus,
};

const DESCRIPTION_CHARS_MAX: usize = 128;
/// The default limits. YooKassa documents no limit, and responds with an error if they are too high.
const LIMITS: Limits = Limits {
    account: 50.0,
    endpoint: 25.0,
    concurrent: 64,
};
/// The most pages that are read of a list. A page has 100 items, newest first.
const PAGES_MAX: usize = 100;
/// The only payment method whose holds last long enough.
const CARD: &str = "bank_card";

/// The client of one YooKassa shop.
#[derive(Clone, Debug)]
pub(crate) struct YooKassa {
    pub(super) service: Service,
    key: grid_config::Reloading<String>,
    /// The payment method to use when the seats cannot wait for a slow one.
    way: Option<String>,
    receipts: Option<ReceiptSettings>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Amount {
    value: String,
    currency: String,
}

impl From<Money> for Amount {
    fn from(Money { minor, currency }: Money) -> Self {
        Self {
            value: currency.format_amount(minor),
            currency: currency.to_string(),
        }
    }
}

impl Amount {
    fn money(&self) -> Result<Money, RequestError> {
        let read = Currency::from_code(&self.currency).and_then(|currency| {
            let minor = currency.parse_amount(&self.value).ok()?;
            Some(Money { minor, currency })
        });
        let text = || format!("an amount of {} {}", self.value, self.currency);
        read.ok_or_else(|| RequestError::Retryable(text()))
    }
}

#[derive(Debug, Deserialize)]
struct List<T> {
    #[serde(default = "Vec::new")]
    items: Vec<T>,
    next_cursor: Option<String>,
}

#[derive(Debug, Deserialize)]
struct Payment {
    id: String,
    amount: Option<Amount>,
    #[serde(default)]
    created_at: String,
    status: String,
    #[serde(default)]
    confirmation: Value,
    #[serde(default)]
    cancellation_details: Value,
    #[serde(default)]
    metadata: Value,
}

#[derive(Debug, Deserialize)]
struct Refund {
    id: String,
    #[serde(default)]
    created_at: String,
    status: String,
    amount: Amount,
    #[serde(default)]
    payment_id: String,
    #[serde(default)]
    description: String,
    #[serde(default)]
    cancellation_details: Value,
}

#[derive(Debug, Deserialize)]
struct Receipt {
    status: String,
}

impl Payment {
    fn status(&self) -> Result<PaymentStatus, RequestError> {
        let why = self.cancellation_details["reason"].as_str();
        Ok(match (self.status.as_str(), why) {
            ("succeeded", _) => PaymentStatus::Paid,
            ("waiting_for_capture", _) if !self.metadata[HOLD_MARK].is_null() => {
                PaymentStatus::Held
            }
            ("pending" | "waiting_for_capture", _) => PaymentStatus::Open,
            ("canceled", Some("expired_on_confirmation" | "expired_on_capture")) => {
                PaymentStatus::Lapsed
            }
            ("canceled", _) => PaymentStatus::Declined,
            (state, _) => return Err(unknown_status("a payment", state)),
        })
    }
}

impl Refund {
    fn state(&self) -> Result<ProviderRefundState, RequestError> {
        Ok(match self.status.as_str() {
            "succeeded" => ProviderRefundState::Sent,
            "pending" => ProviderRefundState::WithBank,
            "canceled" => ProviderRefundState::Failed,
            state => return Err(unknown_status("a refund", state)),
        })
    }

    /// The grid's ID of a refund that it ordered: the first word, before the job's key.
    fn refund_id(&self) -> Option<Uuid> {
        Uuid::try_parse(self.description.split_whitespace().next()?).ok()
    }

    fn was_sent_by(&self, job_key: Uuid) -> bool {
        let word = self.description.split_whitespace().nth(1);
        word == Some(job_key.to_string().as_str())
    }

    fn refund_status(&self) -> Result<RefundStatus, RequestError> {
        let why = self.cancellation_details["reason"].as_str();
        Ok(match (self.state()?, why) {
            (ProviderRefundState::Failed, Some("insufficient_funds")) => RefundStatus::NoFunds,
            (ProviderRefundState::Failed, Some("rejected_by_timeout")) => RefundStatus::TryLater,
            (state, _) => state.into(),
        })
    }

    /// Whether the grid may not know about this refund yet.
    fn is_update(&self) -> bool {
        self.refund_id().is_none()
            || !matches!(self.state(), Ok(state) if state != ProviderRefundState::Failed)
    }
}

fn reason(answer: &Value) -> Option<&str> {
    answer["description"].as_str()
}

/// The idempotency key. It changes with the receipt's email address, because the request then differs.
fn key_of(key: &str, body: &Value) -> String {
    if body["receipt"].is_null() {
        return key.to_owned();
    }
    let digest = digest::digest(&digest::SHA256, body.to_string().as_bytes());
    format!("{key}-{}", hex::encode(&digest.as_ref()[..4]))
}

impl YooKassa {
    pub(crate) fn new(
        settings: &YooKassaSettings,
        secret: grid_config::Reloading<String>,
    ) -> std::io::Result<Self> {
        let (shop_id, key) = (settings.shop_id.clone(), secret.clone());
        let service =
            Service::new(&settings.api_url, None, reason)?.with_authorization(move || {
                let login = STANDARD.encode(format!("{shop_id}:{}", secret.get()));
                format!("Basic {login}")
            });
        Ok(Self {
            service: service.with_limits(LIMITS),
            key,
            way: settings.way.clone(),
            receipts: settings.receipts.clone(),
        })
    }

    pub(super) fn has_live_key(&self) -> bool {
        self.key.get().starts_with("live_")
    }

    /// Whether the shop issues receipts, and so needs the buyer's address.
    pub(crate) fn issues_receipts(&self) -> bool {
        self.receipts.is_some()
    }

    /// Whether a second receipt is due when a prepaid service is delivered.
    pub(crate) fn owes_receipt(&self) -> bool {
        let mut receipts = self.receipts.iter();
        receipts.any(ReceiptSettings::is_prepaid)
    }

    async fn get<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        path: &str,
    ) -> Result<T, RequestError> {
        let request = self.service.get(&format!("/v3/{path}"));
        self.service.call(endpoint, request, String::new()).await
    }

    async fn post<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        path: &str,
        key: &str,
        body: &Value,
    ) -> Result<T, RequestError> {
        let request = self.service.post(&format!("/v3/{path}"));
        let request = request.header("idempotence-key", key_of(key, body));
        self.service.call_json(endpoint, request, body).await
    }

    async fn list_page<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        filter: &str,
        cursor: Option<&str>,
    ) -> Result<List<T>, RequestError> {
        let mut path = format!("{endpoint}?{filter}&limit=100");
        if let Some(cursor) = cursor {
            path.push_str("&cursor=");
            path.extend(form_urlencoded::byte_serialize(cursor.as_bytes()));
        }
        self.get(endpoint, &path).await
    }

    /// Reads up to [`PAGES_MAX`] pages of a list, newest first.
    async fn list<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        filter: &str,
    ) -> Result<Vec<T>, RequestError> {
        let (mut all, mut cursor) = (Vec::new(), None::<String>);
        for _ in 0..PAGES_MAX {
            let page: List<T> = self.list_page(endpoint, filter, cursor.as_deref()).await?;
            all.extend(page.items);
            cursor = page.next_cursor;
            if cursor.is_none() {
                break;
            }
        }
        Ok(all)
    }

    pub(crate) async fn open(
        &self,
        new_payment: &NewPayment<'_>,
    ) -> Result<CheckoutPage, RequestError> {
        let ids = new_payment.ids;
        let what: String = new_payment
            .what
            .chars()
            .take(DESCRIPTION_CHARS_MAX)
            .collect();
        let mut body = json!({
            "amount": Amount::from(new_payment.money),
            "capture": true,
            "confirmation": {"type": "redirect", "return_url": new_payment.return_url},
            "description": what,
            "metadata": {"entity": ids.entity, "payment_id": ids.payment_id},
        });
        if new_payment.is_hold && self.way.as_ref().is_none_or(|way| way == CARD) {
            body["capture"] = false.into();
            body["payment_method_data"] = json!({"type": CARD});
            body["metadata"][HOLD_MARK] = CARD.into();
        } else if let Some(way) = self.way.as_ref().filter(|_| !new_payment.may_take_days) {
            body["payment_method_data"] = json!({"type": way});
        }
        let purchase = (new_payment.items, new_payment.what, new_payment.money);
        if let Some(settings) = &self.receipts {
            let address = new_payment.address.ok_or_else(without_address)?;
            body["receipt"] = receipts::receipt(settings, address, purchase);
        }
        let payment: Payment = self.post(PAGE_ENDPOINT, "payments", ids.key, &body).await?;
        let url = payment.confirmation["confirmation_url"].as_str();
        let url =
            url.ok_or_else(|| RequestError::Retryable("a payment without a page".to_owned()))?;
        Ok(CheckoutPage {
            url: url.to_owned(),
            reference: payment.id,
        })
    }

    async fn payment(&self, reference: &str) -> Result<Payment, RequestError> {
        self.get("payment", &format!("payments/{reference}")).await
    }

    pub(crate) async fn status(&self, reference: &str) -> Result<PaymentStatus, RequestError> {
        self.payment(reference).await?.status()
    }

    pub(crate) async fn end_hold(
        &self,
        (ids, reference): (PaymentIds<'_>, &str),
        end: HoldEnd,
    ) -> Result<(), RequestError> {
        let what = match end {
            HoldEnd::Capture => "capture",
            HoldEnd::Release => "cancel",
        };
        let path = format!("payments/{reference}/{what}");
        let _: Payment = self.post(what, &path, ids.key, &json!({})).await?;
        Ok(())
    }

    /// A page of the statuses of all payments.
    pub(crate) async fn list_statuses(
        &self,
        (since_s, cursor): ListPosition,
    ) -> Result<StatusPage, RequestError> {
        let filter = format!("created_at.gte={}", format_time(since_s));
        let page = self
            .list_page("payments", &filter, cursor.as_deref())
            .await?;
        // A payment with an unknown status is left to be polled singly.
        let payments = page.items.into_iter().filter_map(|payment: Payment| {
            let status = payment.status().ok()?;
            Some((payment.id, status))
        });
        Ok(StatusPage {
            statuses: payments.collect(),
            next: page.next_cursor,
        })
    }

    async fn refunds_of(&self, reference: &str) -> Result<Vec<Refund>, RequestError> {
        let filter = format!("payment_id={reference}");
        self.list("refunds", &filter).await
    }

    pub(crate) async fn send_refund(
        &self,
        new_refund: &NewRefund<'_>,
    ) -> Result<RefundStatus, RequestError> {
        let NewRefund {
            ids,
            reference,
            refund_id,
            money,
            ..
        } = *new_refund;
        let existing = self.refunds_of(reference).await?;
        let existing = existing
            .iter()
            .filter(|one| one.refund_id() == Some(refund_id));
        let mut own_failed = None;
        for refund in existing {
            match refund.refund_status()? {
                // For a different job this is no result: that job makes a new attempt.
                refund_status @ (RefundStatus::Rejected
                | RefundStatus::NoFunds
                | RefundStatus::TryLater)
                    if refund.was_sent_by(ids.job_key) =>
                {
                    own_failed = Some(refund_status);
                }
                RefundStatus::Rejected | RefundStatus::NoFunds | RefundStatus::TryLater => {}
                refund_status => return Ok(refund_status),
            }
        }
        if let Some(refund_status) = own_failed {
            return Ok(refund_status);
        }
        let mut body = json!({
            "payment_id": reference,
            "amount": Amount::from(money),
            "description": format!("{refund_id} {}", ids.job_key),
        });
        // A full refund needs no receipt: YooKassa uses the payment's.
        if let (Some(settings), Some(address)) = (&self.receipts, new_refund.address) {
            let purchase = (new_refund.items, "Refund", money);
            body["receipt"] = receipts::receipt(settings, address, purchase);
        }
        let refund: Refund = self.post("refund", "refunds", ids.key, &body).await?;
        refund.refund_status()
    }

    /// All refunds of a payment, including each attempt.
    pub(crate) async fn refunds(
        &self,
        reference: &str,
    ) -> Result<Vec<ProviderRefund>, RequestError> {
        let refunds = self.refunds_of(reference).await?.into_iter();
        let refunds = refunds.map(|refund| {
            Ok(ProviderRefund {
                refund_id: refund.refund_id(),
                money: refund.amount.money()?,
                state: refund.state()?,
                reference: refund.id,
            })
        });
        refunds.collect()
    }

    /// Issues the final receipt for a prepaid service. Returns whether the cash register accepted it.
    pub(crate) async fn issue_final_receipt(
        &self,
        (ids, reference): (PaymentIds<'_>, &str),
        (money, items): (Money, &[Item]),
        address: Option<&str>,
    ) -> Result<bool, RequestError> {
        let settings = self.receipts.as_ref().filter(|one| one.is_prepaid());
        let Some(settings) = settings.filter(|_| money.minor > 0) else {
            return Ok(true);
        };
        let address = address.ok_or_else(without_address)?;
        let body = receipts::final_receipt(settings, address, (reference, items, money));
        let receipt: Receipt = self.post("receipt", "receipts", ids.key, &body).await?;
        match receipt.status.as_str() {
            "pending" | "succeeded" => Ok(true),
            "canceled" => Ok(false),
            state => Err(unknown_status("a receipt", state)),
        }
    }

    /// The changes since a time in seconds that the grid may have missed.
    pub(crate) async fn changes(&self, since_s: i64) -> Result<Vec<Change>, RequestError> {
        let filter = format!("created_at.gte={}", format_time(since_s));
        let refunds: Vec<Refund> = self.list("refunds", &filter).await?;
        let refunds = refunds.into_iter().filter(Refund::is_update);
        let refunds = refunds.map(|refund| Change {
            id: format!("{} {}", refund.id, refund.status),
            payment: refund.payment_id,
        });
        Ok(refunds.collect())
    }

    /// Whether a payment has changes that the grid may not know about.
    pub(crate) async fn has_updates_for(&self, reference: &str) -> Result<bool, RequestError> {
        Ok(self
            .refunds_of(reference)
            .await?
            .iter()
            .any(Refund::is_update))
    }

    /// The owner of a payment. There is none if another grid that uses the same shop opened it.
    pub(crate) async fn owner_of(
        &self,
        reference: &str,
    ) -> Result<Option<PaymentOwner>, RequestError> {
        let payment = self.payment(reference).await?;
        Ok(PaymentOwner::from_metadata(&payment.metadata))
    }
}

fn without_address() -> RequestError {
    let text = "the shop gives fiscal receipts (payments.yookassa.receipts), and the buyer has given no mail address";
    RequestError::rejected(text)
}

/// Formats a Unix time for a list's filter.
fn format_time(at_s: i64) -> String {
    let at = jiff::Timestamp::from_second(at_s).unwrap_or_default();
    at.to_string()
}
