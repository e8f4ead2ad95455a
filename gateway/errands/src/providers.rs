//! The payment providers of the house, and which of them a payment is for.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_config::PaymentSettings;
use grid_core::Timestamp;
use processing_unit::domains::write_result;
use processing_unit::payment::{Item, SentBackState, TaskResult};
use processing_unit::{Currency, Money};
use serde::Serialize;
use serde_json::Value;
use uuid::Uuid;

use crate::budget::{Budget, Urgency};
use crate::news::Found;
use crate::plain::Plain;
use crate::roll::Roll;
use crate::stripe::{self, Stripe};
use crate::troubles::{Troubles, Watched, Went};
use crate::web::{ANSWER_TIMEOUT, Trouble};
use crate::yookassa::YooKassa;

/// What became of one attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Attempt<T = TaskResult> {
    /// It is done, one way or the other.
    Done(T),
    /// The person has not paid yet, or a bank takes its time.
    NotYet,
    /// The other side was asked too much, which is nobody's failure.
    Busy,
    /// The other side is away, or says what nobody expects.
    Failed(String),
    /// The other side says no to what must be found out.
    Refused(String),
    /// The other side takes no more today.
    Tomorrow(String),
    /// The service failed, and requested this delay before the next attempt.
    RetryAfter(Duration, String),
}

impl<T: Serialize> Attempt<T> {
    /// The same as the log is told it.
    pub(crate) fn written(self) -> Attempt<Vec<u8>> {
        match self {
            Self::Done(result) => Attempt::Done(write_result(&result)),
            Self::NotYet => Attempt::NotYet,
            Self::Busy => Attempt::Busy,
            Self::Failed(reason) => Attempt::Failed(reason),
            Self::Refused(reason) => Attempt::Refused(reason),
            Self::Tomorrow(reason) => Attempt::Tomorrow(reason),
            Self::RetryAfter(delay, reason) => Attempt::RetryAfter(delay, reason),
        }
    }
}

/// How far a payment is at its provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    Open,
    /// The person has done all they can, and their bank takes its time.
    Promised,
    /// Their card holds the money.
    Held,
    Paid,
    Declined,
    Lapsed,
}

/// What becomes of money that a card holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HoldEnd {
    Capture,
    Release,
}

/// What a provider is given with a payment that is only to be held, and says again in each answer.
pub(crate) const HOLD_MARK: &str = "hold";

/// What a provider says to a refund.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Back {
    NotYet,
    Sent,
    WithBank,
    NoFunds,
    Refused,
}

impl From<SentBackState> for Back {
    fn from(state: SentBackState) -> Self {
        match state {
            SentBackState::Sent => Self::Sent,
            SentBackState::WithBank => Self::WithBank,
            SentBackState::Failed => Self::Refused,
        }
    }
}

/// A page where somebody pays.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Page {
    /// What the provider calls the payment.
    pub(crate) reference: String,
    pub(crate) url: String,
}

/// A payment that is to be opened.
#[derive(Clone, Debug)]
pub(crate) struct Opening<'a> {
    pub(crate) mark: Mark<'a>,
    pub(crate) money: Money,
    /// For what.
    pub(crate) what: &'a str,
    pub(crate) items: &'a [Item],
    pub(crate) until: Option<Timestamp>,
    pub(crate) may_take_days: bool,
    /// Whether a card is only to hold the money, where the house takes cards.
    pub(crate) is_hold: bool,
    /// The buyer's, where a receipt goes there.
    pub(crate) address: Option<&'a str>,
    /// Where the person goes afterwards.
    pub(crate) return_url: &'a str,
}

/// Whose matter a payment is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Matter {
    Wallet,
    Order,
    Sale,
}

/// By what a provider knows whose a payment is, and a repetition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mark<'a> {
    pub(crate) entity: Uuid,
    pub(crate) payment_id: Uuid,
    /// The same for all tries.
    pub(crate) errand: Uuid,
    /// The same for a few tries.
    pub(crate) key: &'a str,
}

/// Money that goes back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Returning<'a> {
    pub(crate) mark: Mark<'a>,
    pub(crate) reference: &'a str,
    pub(crate) refund_id: Uuid,
    pub(crate) money: Money,
    pub(crate) items: &'a [Item],
    /// The buyer's, where a receipt goes there.
    pub(crate) address: Option<&'a str>,
}

/// One try of an errand.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Try {
    /// Whose it is.
    pub(crate) entity: Uuid,
    /// The same each time.
    pub(crate) key: Uuid,
    /// How many before it failed.
    pub(crate) failures: u32,
    pub(crate) now: Timestamp,
}

/// Whose a payment is, as the grid said when it was opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Whose {
    /// An event, a sale, or a person who pays into their wallet.
    pub entity: Uuid,
    /// The payment's number there.
    pub payment_id: Uuid,
}

impl Whose {
    /// Reads what the provider was given with the payment.
    pub(crate) fn named_by(metadata: &Value) -> Option<Self> {
        let id = |name: &str| Uuid::try_parse(metadata[name].as_str()?).ok();
        Some(Self {
            entity: id("entity")?,
            payment_id: id("payment_id")?,
        })
    }
}

/// Something that happened to a payment, which the grid may not know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    /// What, and how far it is: the same each time, until it goes on.
    pub(crate) what: String,
    /// What the provider calls the payment.
    pub(crate) payment: String,
}

#[derive(Clone, Debug)]
pub(crate) enum Provider {
    Plain(Plain),
    Stripe(Stripe),
    YooKassa(YooKassa),
}

/// Asks the provider, whichever it is.
macro_rules! each {
    ($provider:expr, $one:ident => $done:expr) => {
        match $provider {
            $crate::providers::Provider::Plain($one) => $done,
            $crate::providers::Provider::Stripe($one) => $done,
            $crate::providers::Provider::YooKassa($one) => $done,
        }
    };
}
pub(crate) use each;

impl Provider {
    /// The same for requests that are so urgent.
    pub(crate) fn at(&self, urgency: Urgency) -> Self {
        match self {
            Self::Plain(provider) => Self::Plain(provider.at(urgency)),
            Self::Stripe(provider) => Self::Stripe(provider.at(urgency)),
            Self::YooKassa(provider) => Self::YooKassa(provider.at(urgency)),
        }
    }

    fn budget(&self) -> Option<&Budget> {
        each!(self, provider => provider.budget())
    }

    /// Whether one payment can be asked about without waiting.
    pub(crate) fn has_room(&self) -> bool {
        let endpoint = match self {
            Self::Stripe(_) => "session",
            _ => "payment",
        };
        self.budget().is_none_or(|budget| !budget.is_busy(endpoint))
    }
}

/// A provider with the currencies that it takes; all, where there are none.
#[derive(Clone, Debug)]
pub(crate) struct Known {
    /// What stands before its references: nothing for the plain one.
    pub(crate) name: &'static str,
    currencies: Vec<Currency>,
    pub(crate) provider: Provider,
    /// Its open payments, where it has a list of them.
    pub(crate) roll: Option<Arc<Roll>>,
    pub(crate) troubles: Arc<Troubles>,
    pub(crate) found: Arc<Found>,
}

impl Known {
    fn new(name: &'static str, currencies: Vec<Currency>, provider: Provider) -> Self {
        Self {
            name,
            currencies,
            provider,
            roll: None,
            troubles: Arc::default(),
            found: Arc::default(),
        }
    }

    fn with_roll(mut self, hears_news: bool) -> Self {
        self.roll = Some(Arc::new(Roll::new(hears_news)));
        self
    }

    /// What its operator reads.
    pub(crate) fn title(&self) -> &'static str {
        match self.name {
            "" => "provider",
            name => name,
        }
    }

    /// Notes how a request of a kind went that has just ended.
    pub(crate) fn note<T>(&self, kind: &'static str, began: Instant, done: &Result<T, Trouble>) {
        self.troubles
            .note(self.title(), kind, took(began), Went::of(done));
    }

    /// Asks it for as little as can be, to see whether it is back.
    async fn try_it(&self) {
        let (began, now_s) = (Instant::now(), jiff::Timestamp::now().as_second());
        let provider = &self.provider.at(Urgency::Review);
        let done = each!(provider, one => one.changes(now_s).await.map(drop));
        self.troubles
            .note_trial(self.title(), took(began), Went::of(&done));
    }
}

/// How long a request took at most: the rest of the time it waited for its turn, or this process stood still.
fn took(began: Instant) -> Duration {
    began.elapsed().min(ANSWER_TIMEOUT)
}

/// Why payments cannot be taken as configured.
#[derive(Debug, thiserror::Error)]
pub enum Unusable {
    /// The system has no list of authorities to check certificates with.
    #[error("the system's certificate authorities cannot be read: {0}")]
    NoAuthorities(io::Error),
    /// A key cannot be read.
    #[error("{}: {error}", path.display())]
    Key {
        /// Its file.
        path: PathBuf,
        /// Why.
        error: io::Error,
    },
    /// A currency is not known.
    #[error("{0} is no known currency")]
    Currency(String),
}

/// The payment providers of the house. Clones ask them within one budget.
#[derive(Clone, Debug, Default)]
pub struct Providers {
    pub(crate) all: Vec<Known>,
    pub(crate) return_url: String,
}

fn key(path: &Path) -> Result<String, Unusable> {
    let read = std::fs::read_to_string(path);
    let text = read.map_err(|error| Unusable::Key {
        path: path.to_owned(),
        error,
    })?;
    Ok(text.trim().to_owned())
}

fn currencies(codes: &[String]) -> Result<Vec<Currency>, Unusable> {
    let known = |code: &String| {
        let currency = Currency::from_code(&code.to_ascii_uppercase());
        currency.ok_or_else(|| Unusable::Currency(code.clone()))
    };
    codes.iter().map(known).collect()
}

impl Providers {
    /// Those of a configuration; maybe none.
    ///
    /// # Errors
    /// See [`Unusable`].
    pub fn new(settings: &PaymentSettings) -> Result<Self, Unusable> {
        let mut all = Vec::new();
        if let Some(settings) = &settings.stripe {
            let key = key(&settings.secret_key_file)?;
            let stripe = Stripe::new(&settings.api_url, &key, &settings.ways);
            let stripe = Provider::Stripe(stripe.map_err(Unusable::NoAuthorities)?);
            let known = Known::new("stripe", currencies(&settings.currencies)?, stripe);
            all.push(known.with_roll(settings.webhook_secret_file.is_some()));
        }
        if let Some(settings) = &settings.yookassa {
            let secret = key(&settings.secret_key_file)?;
            let yookassa = YooKassa::new(settings, &secret).map_err(Unusable::NoAuthorities)?;
            let yookassa = Provider::YooKassa(yookassa);
            let known = Known::new("yookassa", currencies(&settings.currencies)?, yookassa);
            all.push(known.with_roll(false));
        }
        if let Some(url) = &settings.provider_url {
            let plain = Plain::new(url).map_err(Unusable::NoAuthorities)?;
            all.push(Known::new("", Vec::new(), Provider::Plain(plain)));
        }
        Ok(Self {
            all,
            return_url: settings.return_url.clone().unwrap_or_default(),
        })
    }

    pub(crate) fn for_currency(&self, currency: Currency) -> Option<&Known> {
        self.all
            .iter()
            .find(|known| known.currencies.is_empty() || known.currencies.contains(&currency))
    }

    /// Whose reference it is, and what that provider calls the payment.
    pub(crate) fn by_reference<'a>(&self, reference: &'a str) -> Option<(&Known, &'a str)> {
        let (name, own) = reference.split_once(':').unwrap_or(("", reference));
        let known = self.all.iter().find(|known| known.name == name)?;
        Some((known, own))
    }

    /// Whether a price can be charged. One in a currency that nobody takes here is paid elsewhere.
    ///
    /// # Errors
    /// What to choose instead, for whoever sets the price.
    pub fn can_charge(&self, money: Money) -> Result<(), String> {
        match self.for_currency(money.currency).map(|one| &one.provider) {
            Some(Provider::Stripe(_)) if money.minor > 0 => stripe::can_charge(money),
            _ => Ok(()),
        }
    }

    /// Shares what providers allow with so many nodes and gateways, this one among them.
    pub(crate) fn share_among(&self, nodes: usize) {
        for budget in self.all.iter().filter_map(|known| known.provider.budget()) {
            budget.share_among(nodes);
        }
    }

    /// Each of them, for whoever asks how it is.
    pub(crate) fn watched(&self) -> impl Iterator<Item = Watched> {
        self.all.iter().map(|known| Watched {
            name: known.title(),
            host: each!(&known.provider, one => one.host()),
            troubles: Arc::clone(&known.troubles),
        })
    }

    /// Sees whether those are back that nobody asks any more since they were in trouble.
    pub(crate) async fn try_left(&self) {
        for known in &self.all {
            if known.troubles.wants_trial() {
                known.try_it().await;
            }
        }
    }

    /// Asks about all open payments together, for as long as somebody waits for one.
    pub(crate) async fn keep_rolls(&self) {
        let keeping = self.all.iter().map(|known| async move {
            let Some(roll) = &known.roll else { return };
            let provider = &known.provider.at(Urgency::Roll);
            let list = |since_s| async move {
                let began = Instant::now();
                let list = match provider {
                    Provider::Plain(_) => Ok(Vec::new()),
                    Provider::Stripe(provider) => provider.roll(since_s).await,
                    Provider::YooKassa(provider) => provider.roll(since_s).await,
                };
                known.note("list", began, &list);
                list
            };
            roll.keep(list).await;
        });
        futures_util::future::join_all(keeping).await;
    }
}
