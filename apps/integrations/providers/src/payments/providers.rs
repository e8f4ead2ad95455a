//! The configured payment providers, and the choice of provider for a payment.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::{Duration, Instant};

use app_rules::payments::payment::{Item, ProviderRefundState, TaskResult};
use app_rules::payments::reconciliation::ProviderRecord;
use app_rules::{Currency, Money};
use grid_config::PaymentSettings;
use grid_core::Timestamp;
use outbox::QueueSpec;
use outbox::outages::{MonitoredService, Outages, RequestOutcome};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use crate::net::budget::{Budget, LimitSource, Urgency};
use crate::net::service::{IsWanted, RESPONSE_TIMEOUT, RequestError};
use crate::payments::limits::{PageFailures, PollSchedule};
use crate::payments::open_payments::{OpenPayments, StatusPage};
use crate::payments::plain::Plain;
use crate::payments::provider_webhooks::LookupCache;
use crate::payments::stripe::{Stripe, amounts};
use crate::payments::yookassa::YooKassa;
use crate::sections::Sections;

/// The key under which a node's status says whether a provider lacks a live key.
pub const ATTACHED_NO_LIVE_KEY: &str = "lacks_live_payment_key";

/// The outcome of one attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Attempt<T = TaskResult> {
    /// The job has a final result, successful or not.
    Done(T),
    /// The user has not paid yet, or a bank has yet to confirm.
    NotYet,
    /// The service is rate limiting. This does not count as a failure.
    Busy,
    /// The service is unreachable, or its response was unexpected.
    Failed(String),
    /// The service rejected a request whose result is needed.
    Rejected(String),
    /// The service's daily quota is used up.
    QuotaExceeded(String),
    /// The service failed, and requested this delay before the next attempt.
    RetryAfter(Duration, String),
}

/// A payment's status at its provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PaymentStatus {
    Open,
    /// The user has finished their part, and their bank has yet to confirm.
    Promised,
    /// The amount is authorised on the card, but not captured.
    Held,
    Paid,
    Declined,
    Lapsed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HoldEnd {
    Capture,
    Release,
}

/// The metadata key that marks a payment as a card hold. The provider echoes it in each response.
pub(crate) const HOLD_MARK: &str = "hold";

/// A provider's response to a refund.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RefundStatus {
    NotYet,
    Sent,
    WithBank,
    NoFunds,
    /// Rejected for a reason that may pass.
    TryLater,
    Rejected,
}

impl From<ProviderRefundState> for RefundStatus {
    fn from(state: ProviderRefundState) -> Self {
        match state {
            ProviderRefundState::Sent => Self::Sent,
            ProviderRefundState::WithBank => Self::WithBank,
            ProviderRefundState::Failed => Self::Rejected,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CheckoutPage {
    /// The provider's ID of the payment.
    pub(crate) reference: String,
    pub(crate) url: String,
}

#[derive(Clone, Debug)]
pub(crate) struct NewPayment<'a> {
    pub(crate) ids: PaymentIds<'a>,
    pub(crate) money: Money,
    /// The description shown to the payer.
    pub(crate) what: &'a str,
    pub(crate) items: &'a [Item],
    pub(crate) until: Option<Timestamp>,
    pub(crate) may_take_days: bool,
    /// Whether to only authorise the amount, if cards are accepted.
    pub(crate) is_hold: bool,
    /// The buyer's email address, if the provider uses it.
    pub(crate) address: Option<&'a str>,
    /// The page to which the provider redirects the user afterwards.
    pub(crate) return_url: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PaymentDomain {
    Wallet,
    Order,
    Sale,
}

/// The IDs by which a provider identifies a payment and recognises a retry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PaymentIds<'a> {
    pub(crate) entity: Uuid,
    pub(crate) payment_id: Uuid,
    /// The outbox job's key, which is the same for all attempts.
    pub(crate) job_key: Uuid,
    /// The idempotency key, which a few consecutive attempts share.
    pub(crate) key: &'a str,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct NewRefund<'a> {
    pub(crate) ids: PaymentIds<'a>,
    pub(crate) reference: &'a str,
    pub(crate) refund_id: Uuid,
    pub(crate) money: Money,
    pub(crate) items: &'a [Item],
    /// The buyer's email address, if a receipt is sent to it.
    pub(crate) address: Option<&'a str>,
}

/// The owner of a payment, as the grid stated it when opening the payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PaymentOwner {
    /// An event, a sale, or a user who tops up their wallet.
    pub entity: Uuid,
    /// The payment's ID within that entity.
    pub payment_id: Uuid,
}

impl PaymentOwner {
    /// Reads the metadata that was sent to the provider with the payment.
    pub(crate) fn from_metadata(metadata: &Value) -> Option<Self> {
        let id = |name: &str| Uuid::try_parse(metadata[name].as_str()?).ok();
        Some(Self {
            entity: id("entity")?,
            payment_id: id("payment_id")?,
        })
    }
}

/// A page of the charges, refunds and payouts that a provider has made on a grid's request.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct RecordList {
    /// `None` if the provider cannot list them.
    pub(crate) records: Option<Vec<ProviderRecord>>,
    pub(crate) next: Option<String>,
}

/// For providers with two lists, the prefix of a cursor in the second one.
pub(crate) const REFUNDS_CURSOR: &str = "refunds:";

/// A change to a payment that the grid may not know about yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    /// Identifies the change and its status. It stays the same until the status changes.
    pub(crate) id: String,
    /// The provider's ID of the payment.
    pub(crate) payment: String,
}

#[derive(Clone, Debug)]
pub(crate) enum Provider {
    Plain(Plain),
    Stripe(Stripe),
    YooKassa(YooKassa),
}

/// Evaluates the same expression for any kind of provider.
macro_rules! dispatch {
    ($provider:expr, $one:ident => $result:expr) => {
        match $provider {
            $crate::payments::providers::Provider::Plain($one) => $result,
            $crate::payments::providers::Provider::Stripe($one) => $result,
            $crate::payments::providers::Provider::YooKassa($one) => $result,
        }
    };
}
pub(crate) use dispatch;

impl Provider {
    /// A handle to the same provider whose requests have this priority.
    pub(crate) fn with_urgency(&self, urgency: Urgency) -> Self {
        let mut provider = self.clone();
        dispatch!(&mut provider, api => api.service.urgency = urgency);
        provider
    }

    pub(crate) fn budget(&self) -> Option<&Budget> {
        dispatch!(self, api => api.service.budget())
    }

    /// Whether the rate limit allows querying one payment without waiting.
    pub(crate) fn has_rate_budget(&self) -> bool {
        let endpoint = match self {
            Self::Stripe(_) => "session",
            _ => "payment",
        };
        self.budget().is_none_or(|budget| !budget.is_busy(endpoint))
    }
}

/// A provider with the currencies that it accepts. An empty list means all.
#[derive(Clone, Debug)]
pub(crate) struct ConfiguredProvider {
    /// The prefix of its payment references; empty for the plain provider.
    pub(crate) name: &'static str,
    currencies: Vec<Currency>,
    pub(crate) provider: Provider,
    /// Its list of open payments, if it offers one.
    pub(crate) open_payments: Option<Arc<OpenPayments>>,
    pub(crate) outages: Arc<Outages>,
    pub(crate) lookups: Arc<LookupCache>,
    pub(crate) page_failures: Arc<PageFailures>,
    /// Since the pacer's last round.
    pub(crate) pages_opened: Arc<AtomicU32>,
    pub(crate) polls: Arc<PollSchedule>,
}

impl ConfiguredProvider {
    fn new(name: &'static str, currencies: Vec<Currency>, provider: Provider) -> Self {
        Self {
            name,
            currencies,
            provider,
            open_payments: None,
            outages: Arc::default(),
            lookups: Arc::default(),
            page_failures: Arc::default(),
            pages_opened: Arc::default(),
            polls: Arc::default(),
        }
    }

    fn with_polling(mut self, has_webhooks: bool) -> Self {
        self.open_payments = Some(Arc::new(OpenPayments::new(has_webhooks)));
        self
    }

    /// Each provider has its own queue for payment pages, so that its limit or outage delays no other.
    pub(crate) fn page_queue(&self) -> Option<QueueSpec> {
        let name = match self.provider {
            Provider::Plain(_) => "provider_pages",
            Provider::Stripe(_) => "stripe_pages",
            Provider::YooKassa(_) => "yookassa_pages",
        };
        Some(self.provider.budget()?.limits().page_queue(name))
    }

    /// The name that operators see.
    pub(crate) fn display_name(&self) -> &'static str {
        match self.name {
            "" => "provider",
            name => name,
        }
    }

    /// Records the outcome and duration of a request that has just ended.
    pub(crate) fn record<T>(
        &self,
        kind: &'static str,
        began: Instant,
        result: &Result<T, RequestError>,
    ) {
        self.outages
            .record(self.display_name(), kind, took(began), outcome_of(result));
    }

    /// Probes the provider with the cheapest request, to detect that it has recovered.
    async fn probe(&self) {
        let (began, now_s) = (Instant::now(), grid::time::now_utc().as_second());
        let provider = &self.provider.with_urgency(Urgency::Review);
        let result = dispatch!(provider, api => api.changes(now_s).await.map(drop));
        self.outages
            .record_probe(self.display_name(), took(began), outcome_of(&result));
    }
}

fn outcome_of<T>(result: &Result<T, RequestError>) -> RequestOutcome<'_> {
    match result {
        Ok(_) => RequestOutcome::Responded,
        Err(RequestError::Retryable(error)) => RequestOutcome::Failed(error),
        Err(RequestError::Rejected { answer, .. }) if !answer.is_null() => {
            RequestOutcome::Responded
        }
        Err(RequestError::Rejected { .. } | RequestError::Busy) => RequestOutcome::Inconclusive,
    }
}

/// A request's duration, capped at the timeout. Any excess was spent waiting for the rate limit, or with this process stalled.
fn took(began: Instant) -> Duration {
    began.elapsed().min(RESPONSE_TIMEOUT)
}

/// Why payments cannot be taken as configured.
#[derive(Debug, thiserror::Error)]
pub enum ProviderError {
    #[error(transparent)]
    NoRootCertificates(io::Error),
    #[error("{}: {error}", path.display())]
    Key { path: PathBuf, error: io::Error },
    #[error("{0} is no known currency")]
    Currency(String),
}

/// The configured payment providers. Clones share their rate limits.
#[derive(Clone, Debug, Default)]
pub struct Providers {
    pub(crate) all: Vec<ConfiguredProvider>,
    pub(crate) return_url: String,
}

fn key(path: &Path) -> Result<grid_config::Reloading<String>, ProviderError> {
    grid_config::Reloading::secret_or_empty(path).map_err(|error| ProviderError::Key {
        path: path.to_owned(),
        error,
    })
}

fn currencies(codes: &[String]) -> Result<Vec<Currency>, ProviderError> {
    let parse = |code: &String| {
        let currency = Currency::from_code(&code.to_ascii_uppercase());
        currency.ok_or_else(|| ProviderError::Currency(code.clone()))
    };
    codes.iter().map(parse).collect()
}

impl Providers {
    /// Creates the providers that the settings name, which may be none.
    pub fn new(settings: &PaymentSettings) -> Result<Self, ProviderError> {
        let mut all = Vec::new();
        if let Some(settings) = &settings.stripe {
            let key = key(&settings.secret_key_file)?;
            let stripe = Stripe::new(&settings.api_url, key, &settings.ways);
            let stripe = Provider::Stripe(stripe.map_err(ProviderError::NoRootCertificates)?);
            let entry =
                ConfiguredProvider::new("stripe", currencies(&settings.currencies)?, stripe);
            all.push(entry.with_polling(settings.webhook_secret_file.is_some()));
        }
        if let Some(settings) = &settings.yookassa {
            let secret = key(&settings.secret_key_file)?;
            let yookassa =
                YooKassa::new(settings, secret).map_err(ProviderError::NoRootCertificates)?;
            let yookassa = Provider::YooKassa(yookassa);
            let entry =
                ConfiguredProvider::new("yookassa", currencies(&settings.currencies)?, yookassa);
            all.push(entry.with_polling(false));
        }
        if let Some(url) = &settings.provider_url {
            let plain = Plain::new(url).map_err(ProviderError::NoRootCertificates)?;
            all.push(ConfiguredProvider::new(
                "",
                Vec::new(),
                Provider::Plain(plain),
            ));
        }
        Ok(Self {
            all,
            return_url: settings.return_url.clone().unwrap_or_default(),
        })
    }

    /// Replaces the providers' default limits with those that are set.
    #[must_use]
    pub fn with_limits(mut self, Sections { limits: settings }: &Sections) -> Self {
        for name in settings.providers() {
            if self.all.iter().all(|entry| entry.display_name() != name) {
                tracing::warn!(
                    "the setting payments.limits.{name} has no effect: configure that provider, or remove the setting"
                );
            }
        }
        for entry in &mut self.all {
            let (set, service) = match &mut entry.provider {
                Provider::Plain(api) => (settings.provider, &mut api.service),
                Provider::Stripe(api) => (settings.stripe, &mut api.service),
                Provider::YooKassa(api) => (settings.yookassa, &mut api.service),
            };
            if let Some(LimitSource(default)) = service.budget().map(|budget| budget.source.clone())
            {
                let limits = LimitSource(Arc::new(move || set.or(default())));
                *service = service.clone().with_limits(limits);
            }
        }
        self
    }

    /// A handle to the same providers that sends a request only if it is still wanted when its turn comes.
    pub(crate) fn only_while(&self, is_wanted: &IsWanted) -> Self {
        let mut providers = self.clone();
        for entry in &mut providers.all {
            dispatch!(&mut entry.provider, api => api.service.is_wanted = Some(Arc::clone(is_wanted)));
        }
        providers
    }

    pub(crate) fn for_currency(&self, currency: Currency) -> Option<&ConfiguredProvider> {
        self.all
            .iter()
            .find(|entry| entry.currencies.is_empty() || entry.currencies.contains(&currency))
    }

    /// Splits a payment reference into its provider and that provider's own ID.
    pub(crate) fn by_reference<'a>(
        &self,
        reference: &'a str,
    ) -> Option<(&ConfiguredProvider, &'a str)> {
        let (name, own) = reference.split_once(':').unwrap_or(("", reference));
        let entry = self.all.iter().find(|entry| entry.name == name)?;
        Some((entry, own))
    }

    /// Checks that a price can be charged. A currency that no provider accepts passes, since it is paid elsewhere.
    ///
    /// # Errors
    /// A message that suggests a valid price.
    pub fn can_charge(&self, money: Money) -> Result<(), String> {
        match self.for_currency(money.currency).map(|one| &one.provider) {
            Some(Provider::Stripe(_)) if money.minor > 0 => amounts::check_price(money),
            _ => Ok(()),
        }
    }

    pub(crate) fn lacks_live_key(&self) -> bool {
        self.all.iter().any(|entry| match &entry.provider {
            Provider::Plain(_) => false,
            Provider::Stripe(api) => !api.has_live_key(),
            Provider::YooKassa(api) => !api.has_live_key(),
        })
    }

    /// The providers, for health reports.
    pub(crate) fn monitored(&self) -> impl Iterator<Item = MonitoredService> {
        self.all.iter().map(|entry| MonitoredService {
            name: entry.display_name(),
            host: dispatch!(&entry.provider, api => api.service.host()),
            outages: Arc::clone(&entry.outages),
        })
    }

    /// Probes the providers that were failing and have had no requests since.
    pub(crate) async fn probe_idle(&self) {
        for entry in &self.all {
            if entry.outages.needs_probe() {
                entry.probe().await;
            }
        }
    }

    /// Polls each provider's list of payments, for as long as a job is waiting for one of them.
    pub(crate) async fn poll_open_payments(&self) {
        let polling = self.all.iter().map(|entry| async move {
            let Some(open_payments) = &entry.open_payments else {
                return;
            };
            let provider = &entry.provider.with_urgency(Urgency::BulkPoll);
            let list = |position| async move {
                let began = Instant::now();
                let list = match provider {
                    Provider::Plain(_) => Ok(StatusPage::default()),
                    Provider::Stripe(provider) => provider.list_statuses(position).await,
                    Provider::YooKassa(provider) => provider.list_statuses(position).await,
                };
                entry.record("list", began, &list);
                list
            };
            open_payments.poll(list).await;
        });
        futures_util::future::join_all(polling).await;
    }
}
