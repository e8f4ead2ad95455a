//! A client for the payment sandbox.

use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::api::{Api, Money};

/// The timeout for a wallet top-up.
const TOP_UP_TIMEOUT: Duration = Duration::from_secs(300);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The sandbox that a grid uses.
#[derive(Debug)]
pub(crate) struct Provider {
    origin: String,
    http: reqwest::Client,
}

/// A payment in the provider's records.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Payment {
    pub(super) reference: String,
    pub(super) payment_id: Uuid,
    /// The event, if the payment is for tickets.
    pub(super) entity: Uuid,
    pub(super) amount: String,
    pub(super) currency: String,
    pub(super) state: String,
    pub(super) refunds: Vec<Reversal>,
    #[serde(default)]
    pub(super) disputes: Vec<Reversal>,
}

/// A refund or a dispute, in any state.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Reversal {
    pub(super) amount: String,
    pub(super) state: String,
}

/// Parses an amount into minor units; `None` if it is invalid.
pub(super) fn minor(amount: &str, currency: &str) -> Option<i64> {
    let money = Money {
        amount: amount.to_owned(),
        currency: currency.to_owned(),
    };
    money.minor().ok()
}

impl Payment {
    pub(super) fn is_paid(&self) -> bool {
        self.state == "paid"
    }

    /// Whether the payment, a refund or a dispute is still pending.
    pub(super) fn is_pending(&self) -> bool {
        let refunds = self.refunds.iter().any(|sent| sent.state == "with_bank");
        let disputes = self.disputes.iter().any(|one| one.state == "open");
        refunds || disputes || matches!(self.state.as_str(), "open" | "processing")
    }

    /// The amount paid, in minor units.
    pub(super) fn paid(&self) -> Option<i64> {
        match self.is_paid() {
            true => minor(&self.amount, &self.currency),
            false => Some(0),
        }
    }

    /// The total of all refunds and disputes, except failed refunds and won disputes, in minor units.
    pub(super) fn reversed(&self) -> Option<i64> {
        let refunds = self.refunds.iter().filter(|sent| sent.state != "failed");
        let disputes = self.disputes.iter().filter(|one| one.state != "won");
        refunds.chain(disputes).try_fold(0, |sum, reversal| {
            Some(sum + minor(&reversal.amount, &self.currency)?)
        })
    }
}

/// Starts a top-up of the user's wallet, and pays or declines it. Returns the payment page's URL.
pub(crate) async fn top_up(api: &Api, minor: i64, choice: &str) -> anyhow::Result<String> {
    #[derive(Deserialize)]
    struct Wallets {
        payments: Vec<Open>,
    }
    #[derive(Deserialize)]
    struct Open {
        payment_id: Value,
        url: Option<String>,
    }
    let amount = format!("{}.{:02}", minor / 100, minor % 100);
    let sum = json!({"money": {"amount": amount, "currency": "EUR"}});
    let own: Open = api.post("/v1/wallets/top-up", &sum, None).await?;
    let until = Instant::now() + TOP_UP_TIMEOUT;
    let mut page_url: Option<String> = None;
    loop {
        let mut wallets: Wallets = api.get("/v1/wallets").await?;
        wallets
            .payments
            .retain(|open| open.payment_id == own.payment_id);
        let mut urls = wallets
            .payments
            .iter()
            .filter_map(|payment| payment.url.clone());
        match (urls.next(), &page_url) {
            (Some(url), None) => {
                submit_payment_page(&http_client::plain(), &url, choice).await?;
                page_url = Some(url);
            }
            (None, Some(url)) => return Ok(url.clone()),
            (None, None) if wallets.payments.is_empty() => anyhow::bail!(
                "the payment was declined: start the grid with --demo, which has a sandbox for payments"
            ),
            _ => {}
        }
        ensure!(
            Instant::now() < until,
            "timed out waiting for a wallet top-up"
        );
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Submits a choice on a payment page: `pay` or `decline`.
pub(crate) async fn submit_payment_page(
    http: &reqwest::Client,
    url: &str,
    choice: &str,
) -> anyhow::Result<()> {
    let page = http.post(url);
    let page = page.header("content-type", "application/x-www-form-urlencoded");
    let chosen = page.body(format!("choice={choice}")).send().await?;
    chosen.error_for_status()?;
    Ok(())
}

impl Provider {
    /// Any simulated provider that has the sandbox's `/book`.
    pub(crate) fn at(url: &str) -> Self {
        Self {
            origin: url.trim_end_matches('/').to_owned(),
            http: http_client::plain(),
        }
    }

    /// Finds the sandbox's address from the payment page of a declined top-up.
    pub(crate) async fn find(api: &Api) -> anyhow::Result<Self> {
        let page = top_up(api, 1_00, "decline").await?;
        let url = reqwest::Url::parse(&page).context("the payment page's address")?;
        Ok(Self::at(&url.origin().ascii_serialization()))
    }

    /// Configures the sandbox's automatic payments and faults.
    pub(crate) async fn configure(&self, settings: &Value) -> anyhow::Result<()> {
        let url = format!("{}/behaviour", self.origin);
        let response = self.http.post(url).json(settings).send().await?;
        response
            .error_for_status()
            .context("only the sandbox of `grid up --demo` can inject payment faults")?;
        Ok(())
    }

    /// The completed payments for an event, each with its order ID.
    pub(crate) async fn completed_payments(
        &self,
        event_id: Uuid,
    ) -> anyhow::Result<Vec<(Uuid, Money)>> {
        let paid = self.payments(event_id).await?.into_iter();
        let paid = paid.filter(Payment::is_paid).map(|payment| {
            let (amount, currency) = (payment.amount, payment.currency);
            (payment.payment_id, Money { amount, currency })
        });
        Ok(paid.collect())
    }

    /// The provider's records of all payments for an event.
    pub(super) async fn payments(&self, event_id: Uuid) -> anyhow::Result<Vec<Payment>> {
        let payments = self.http.get(format!("{}/book", self.origin)).send();
        let mut payments: Vec<Payment> = payments.await?.error_for_status()?.json().await?;
        payments.retain(|payment| payment.entity == event_id);
        Ok(payments)
    }
}
