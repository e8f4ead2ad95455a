//! Stripe Checkout. A session is the checkout page, and a payment intent tracks the money.
//!
//! The relevant points of Stripe's documentation:
//! - Amounts are in the smallest unit, with exceptions.
//! - A session lasts at least half an hour, so the grid expires it explicitly.
//! - An idempotency key replays its response for a day, including errors.
//! - A session is complete when the user has finished their part, though banks may take days longer.
//! - Refunds and disputes carry the payment intent's ID, and the metadata that we set.
//! - A card hold lasts seven days, for some cards four days and 18 hours, and then the intent is cancelled. The session's
//!   `payment_status` during a hold is undocumented, so only the intent's status is used for holds.

pub(super) mod amounts;
mod records;
mod refunds;

use app_rules::Currency;
use grid_config::Reloading;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use uuid::Uuid;

use crate::net::budget::{LimitSource, Limits, PAGE_ENDPOINT};
use crate::net::service::{RequestError, Service, unknown_status};
use crate::payments::open_payments::{ListPosition, StatusPage};
use crate::payments::providers::{
    CheckoutPage, HOLD_MARK, HoldEnd, NewPayment, PaymentIds, PaymentStatus,
};

/// The pinned API version. Each account has its own default, and later versions lack `payment_method_types`.
const VERSION: &str = "2025-09-30.clover";
/// How much longer a session lives than its order can be paid: Stripe's minimum of half an hour, plus time for the request. The
/// expiry derives from the order and not from the clock, because a retry with different parameters would be rejected.
const SESSION_MS_MORE: u64 = 31 * 60_000;
/// Just below Stripe's maximum of a day, which is also its default.
const SESSION_MS_MAX: u64 = 23 * 3_600_000;
/// The default limits of live accounts (<https://docs.stripe.com/rate-limits>).
const LIMITS: Limits = Limits {
    account: 100.0,
    endpoint: 25.0,
    concurrent: 64,
};
/// The rate limits of test accounts.
const TEST_LIMITS: Limits = Limits {
    account: 25.0,
    ..LIMITS
};
/// The maximum number of pages read from one list. A page has 100 objects, newest first.
const PAGES_MAX: usize = 100;
/// The payment method that supports holds; most others do not.
const CARD: &str = "card";

/// The client of one Stripe account.
#[derive(Clone, Debug)]
pub(crate) struct Stripe {
    pub(super) service: Service,
    key: Reloading<String>,
    /// The payment methods offered when seats cannot wait for a bank's confirmation.
    payment_methods: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct List<T> {
    data: Vec<T>,
    #[serde(default)]
    has_more: bool,
}

#[derive(Debug, Deserialize)]
struct Session {
    #[serde(default)]
    created: u64,
    id: String,
    url: Option<String>,
    status: Option<String>,
    payment_status: String,
    payment_intent: Option<String>,
    amount_total: Option<i64>,
    currency: Option<String>,
    #[serde(default)]
    metadata: Value,
}

#[derive(Debug, Deserialize)]
struct Intent {
    status: String,
}

impl Session {
    fn is_hold(&self) -> bool {
        !self.metadata[HOLD_MARK].is_null()
    }

    /// Returns [`PaymentStatus::Promised`] if only the payment intent has the exact status.
    fn status(&self) -> Result<PaymentStatus, RequestError> {
        let status = self.status.as_deref().unwrap_or("open");
        Ok(match (status, self.payment_status.as_str()) {
            ("complete", _) if self.is_hold() => PaymentStatus::Promised,
            (_, "paid" | "no_payment_required") => PaymentStatus::Paid,
            ("open", "unpaid") => PaymentStatus::Open,
            ("complete", "unpaid") => PaymentStatus::Promised,
            ("expired", "unpaid") => PaymentStatus::Lapsed,
            (status, paid) => {
                return Err(unknown_status("a session", &format!("{status}, {paid}")));
            }
        })
    }

    fn currency(&self) -> Result<Currency, RequestError> {
        let code = self.currency.as_deref().unwrap_or_default();
        let currency = Currency::from_code(&code.to_ascii_uppercase());
        currency
            .ok_or_else(|| RequestError::Retryable(format!("a session in the currency {code:?}")))
    }
}

fn reason(answer: &Value) -> Option<&str> {
    answer["error"]["message"].as_str()
}

impl Stripe {
    pub(crate) fn new(
        url: &str,
        key: Reloading<String>,
        payment_methods: &[String],
    ) -> std::io::Result<Self> {
        let (bearer, limited) = (key.clone(), key.clone());
        let limits = LimitSource(std::sync::Arc::new(move || {
            let key = limited.get();
            let is_test_key = key.starts_with("sk_test_") || key.starts_with("rk_test_");
            if is_test_key { TEST_LIMITS } else { LIMITS }
        }));
        let service = Service::new(url, None, reason)?
            .with_authorization(move || format!("Bearer {}", bearer.get()));
        Ok(Self {
            service: service.with_limits(limits),
            key,
            payment_methods: payment_methods.to_vec(),
        })
    }

    pub(super) fn has_live_key(&self) -> bool {
        let key = self.key.get();
        key.starts_with("sk_live_") || key.starts_with("rk_live_")
    }

    async fn get<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        path: &str,
    ) -> Result<T, RequestError> {
        let request = self.service.get(&format!("/v1/{path}"));
        let request = request.header("stripe-version", VERSION);
        self.service.call(endpoint, request, String::new()).await
    }

    async fn post<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        path: &str,
        key: &str,
        fields: &[(&str, String)],
    ) -> Result<T, RequestError> {
        let body = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(fields)
            .finish();
        let request = self.service.post(&format!("/v1/{path}"));
        let request = request
            .header("stripe-version", VERSION)
            .header("idempotency-key", key)
            .header("content-type", "application/x-www-form-urlencoded");
        let done = self.service.call(endpoint, request, body).await;
        match done {
            // An earlier attempt had other parameters, from another build or other settings. Retry later, under the next key.
            Err(RequestError::Rejected { why, answer })
                if answer["error"]["type"] == "idempotency_error" =>
            {
                Err(RequestError::Retryable(why))
            }
            done => done,
        }
    }

    async fn list_page<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        (path, filter): (&str, &str),
        after: Option<&str>,
    ) -> Result<List<T>, RequestError> {
        let after = after.map(|id| format!("&starting_after={id}"));
        let page = format!("{path}?limit=100&{filter}{}", after.unwrap_or_default());
        self.get(endpoint, &page).await
    }

    /// Reads up to [`PAGES_MAX`] pages of a list, newest first.
    async fn list<T: DeserializeOwned>(
        &self,
        endpoint: &'static str,
        list: (&str, &str),
        id: fn(&T) -> &str,
    ) -> Result<Vec<T>, RequestError> {
        let mut all: Vec<T> = Vec::new();
        for _ in 0..PAGES_MAX {
            let after = all.last().map(id);
            let List::<T> { data, has_more } = self.list_page(endpoint, list, after).await?;
            let is_end = data.is_empty() || !has_more;
            all.extend(data);
            if is_end {
                break;
            }
        }
        Ok(all)
    }

    pub(crate) async fn open(
        &self,
        new_payment: &NewPayment<'_>,
    ) -> Result<CheckoutPage, RequestError> {
        let now_ms = grid::time::now_ms();
        let until_ms = new_payment
            .until
            .map(|until| until.as_millis() + SESSION_MS_MORE);
        let until_ms = until_ms.filter(|until_ms| *until_ms < now_ms + SESSION_MS_MAX);
        let return_url = new_payment.return_url.to_owned();
        let (entity, payment_id) = (new_payment.ids.entity, new_payment.ids.payment_id);
        let amount = amounts::to_charge(new_payment.money).map_err(RequestError::rejected)?;
        let hold_mark = format!("metadata[{HOLD_MARK}]");
        let mut fields = vec![
            ("mode", "payment".to_owned()),
            ("success_url", return_url.clone()),
            ("cancel_url", return_url),
            ("client_reference_id", payment_id.to_string()),
            ("line_items[0][quantity]", "1".to_owned()),
            (
                "line_items[0][price_data][currency]",
                amounts::code(new_payment.money.currency),
            ),
            ("line_items[0][price_data][unit_amount]", amount.to_string()),
            (
                "line_items[0][price_data][product_data][name]",
                new_payment.what.to_owned(),
            ),
            ("metadata[entity]", entity.to_string()),
            ("metadata[payment_id]", payment_id.to_string()),
            // Later webhooks are about the payment intent, not the session.
            ("payment_intent_data[metadata][entity]", entity.to_string()),
            (
                "payment_intent_data[metadata][payment_id]",
                payment_id.to_string(),
            ),
        ];
        if new_payment.is_hold && self.payment_methods.iter().any(|method| method == CARD) {
            fields.extend([
                ("payment_method_types[]", CARD.to_owned()),
                ("payment_intent_data[capture_method]", "manual".to_owned()),
                (&hold_mark, CARD.to_owned()),
            ]);
        } else if !new_payment.may_take_days {
            // Without a list, Stripe offers all methods that are enabled in the account.
            let payment_methods = self.payment_methods.iter();
            fields.extend(payment_methods.map(|method| ("payment_method_types[]", method.clone())));
        }
        fields.extend(until_ms.map(|until_ms| ("expires_at", (until_ms / 1_000).to_string())));
        let session = self.create_session(new_payment, fields).await?;
        let url = session
            .url
            .ok_or_else(|| RequestError::Retryable("a session without a page".to_owned()))?;
        Ok(CheckoutPage {
            reference: session.id,
            url,
        })
    }

    /// Passes the buyer's email address, so that they need not type it again. An address that Stripe rejects must not prevent the
    /// purchase: the page then asks for one.
    async fn create_session(
        &self,
        new_payment: &NewPayment<'_>,
        mut fields: Vec<(&str, String)>,
    ) -> Result<Session, RequestError> {
        let (path, key) = ("checkout/sessions", new_payment.ids.key);
        if let Some(address) = new_payment.address {
            fields.push(("customer_email", address.to_owned()));
            // Other parameters need another key.
            match self
                .post(PAGE_ENDPOINT, path, &format!("{key}-email"), &fields)
                .await
            {
                Err(RequestError::Rejected { answer, .. })
                    if answer["error"]["param"] == "customer_email"
                        || answer["error"]["code"] == "email_invalid" => {}
                created => return created,
            }
            fields.pop();
        }
        self.post(PAGE_ENDPOINT, path, key, &fields).await
    }

    async fn session(&self, reference: &str) -> Result<Session, RequestError> {
        self.get("session", &format!("checkout/sessions/{reference}"))
            .await
    }

    pub(crate) async fn status(&self, reference: &str) -> Result<PaymentStatus, RequestError> {
        let session = self.session(reference).await?;
        let (status, is_hold) = (session.status()?, session.is_hold());
        let Some(intent) = session
            .payment_intent
            .filter(|_| status == PaymentStatus::Promised)
        else {
            return Ok(status);
        };
        let path = format!("payment_intents/{intent}");
        let intent: Intent = self.get("intent", &path).await?;
        Ok(match intent.status.as_str() {
            "succeeded" => PaymentStatus::Paid,
            "requires_capture" if is_hold => PaymentStatus::Held,
            // Vouchers and bank transfers need a further step from the user, outside the checkout.
            "processing" | "requires_action" => PaymentStatus::Promised,
            "requires_payment_method" | "canceled" => PaymentStatus::Declined,
            state => return Err(unknown_status("a payment intent", state)),
        })
    }

    /// A page of the statuses of completed sessions.
    pub(crate) async fn list_statuses(
        &self,
        (since_s, cursor): ListPosition,
    ) -> Result<StatusPage, RequestError> {
        let filter = format!("status=complete&created%5Bgte%5D={since_s}");
        let list = ("checkout/sessions", filter.as_str());
        let page: List<Session> = self.list_page("sessions", list, cursor.as_deref()).await?;
        let last = page.data.last().filter(|_| page.has_more);
        let next = last.map(|session| session.id.clone());
        // A session with an unexpected status is skipped here, and queried individually.
        let sessions = page.data.into_iter().filter_map(|session| {
            let status = session.status().ok()?;
            Some((session.id, status))
        });
        Ok(StatusPage {
            statuses: sessions.collect(),
            next,
        })
    }

    pub(crate) async fn end_hold(
        &self,
        (ids, reference): (PaymentIds<'_>, &str),
        end: HoldEnd,
    ) -> Result<(), RequestError> {
        let intent = self.session(reference).await?.payment_intent;
        let intent = intent.ok_or_else(|| RequestError::rejected("no card holds anything"))?;
        let what = match end {
            HoldEnd::Capture => "capture",
            HoldEnd::Release => "cancel",
        };
        let path = format!("payment_intents/{intent}/{what}");
        let _: Intent = self.post(what, &path, ids.key, &[]).await?;
        Ok(())
    }

    /// Expires a session if it is open, and returns its status.
    pub(crate) async fn close(&self, reference: &str) -> Result<PaymentStatus, RequestError> {
        let path = format!("checkout/sessions/{reference}/expire");
        // Expiring twice is harmless, and reusing a key would replay an error for a day.
        let key = Uuid::new_v4().to_string();
        match self.post::<Session>("expire", &path, &key, &[]).await {
            Ok(session) if session.status() == Ok(PaymentStatus::Lapsed) => {
                Ok(PaymentStatus::Lapsed)
            }
            // The session was no longer open: the user may have paid.
            Ok(_) | Err(RequestError::Rejected { .. }) => self.status(reference).await,
            Err(error) => Err(error),
        }
    }
}
