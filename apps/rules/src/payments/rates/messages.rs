//! Commands, queries and change events for exchange rates.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::common::named::{is_default, text_in_json};
use crate::domain::message::{self, ChangeKind, RecordKey, rejections};
use crate::feature_level::{LEVEL_DOMAINS, LEVEL_PAYMENT_TRACKING};
use crate::ids::UserId;
use crate::moment::Moment;
use crate::money::{Currency, code};
use crate::payments::wallet::exchange::{RATE_MAX, RATE_SCALE, Rate};

/// The entity that holds the table.
pub const RATES_ID: Uuid = Uuid::from_u128(0x7261_7465_7300_8000_8000_0000_0000_0001);

/// The digits of [`RATE_SCALE`].
const DIGITS: usize = 8;

/// The value of one unit of the base currency in another currency, with at most eight decimals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BaseRate(u64);

impl BaseRate {
    /// Parses a decimal number. Returns `None` if it is invalid, zero, too large or too precise.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        let is_number = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
        if whole.is_empty() || !is_number(whole) || !is_number(fraction) || fraction.len() > DIGITS
        {
            return None;
        }
        let digits = format!("{whole}{fraction:0<DIGITS$}");
        let scaled = digits.parse().ok()?;
        Self::from_scaled(scaled)
    }

    /// Converts a value multiplied by [`RATE_SCALE`]. Returns `None` if it is zero or too large.
    #[must_use]
    pub fn from_scaled(scaled: u64) -> Option<Self> {
        (1..=RATE_MAX).contains(&scaled).then_some(Self(scaled))
    }

    /// The number times [`RATE_SCALE`].
    #[must_use]
    pub const fn scaled(self) -> u64 {
        self.0
    }
}

impl fmt::Display for BaseRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:0DIGITS$}", self.0 / RATE_SCALE, self.0 % RATE_SCALE);
        f.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

text_in_json! {
    BaseRate(u64),
    Self::parse,
    "a decimal number as text, such as \"1.0843\"",
    {"type": "string", "pattern": "^[0-9]+([.][0-9]{1,8})?$"}
}

/// Set the exchange rates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetRates {
    /// The base currency that all rates refer to.
    #[serde(with = "code")]
    #[schemars(with = "String")]
    pub base: Currency,
    /// The date of the rates, such as `2026-12-18`. A date before that of the current rates is rejected.
    pub date: String,
    /// Accept the rates even if their date is in the future.
    #[serde(default, skip_serializing_if = "is_default")]
    pub anyway: bool,
    /// The operator's margin on an exchange, in hundredths of a percent.
    #[serde(default)]
    pub margin: u32,
    /// By currency code: the value of one unit of the base currency in that currency.
    pub rates: BTreeMap<String, BaseRate>,
}

impl message::Command for SetRates {
    fn entity(&self, _: UserId) -> Uuid {
        RATES_ID
    }

    fn since(&self) -> u16 {
        match self.anyway {
            true => LEVEL_PAYMENT_TRACKING,
            false => LEVEL_DOMAINS,
        }
    }

    fn adds_data(&self) -> bool {
        false
    }
}

/// The exchange rates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rates {
    /// The base currency that all rates refer to.
    #[serde(with = "code")]
    #[schemars(with = "String")]
    pub base: Currency,
    /// The date of the rates.
    pub date: String,
    /// The operator's margin on an exchange, in hundredths of a percent.
    pub margin: u32,
    /// By currency code: the value of one unit of the base currency in that currency.
    pub rates: BTreeMap<String, BaseRate>,
    /// When the rates took effect.
    pub set_at: Moment,
}

impl Rates {
    /// The rate between two currencies, if the table has both.
    #[must_use]
    pub fn between(&self, sell: Currency, buy: Currency) -> Option<Rate> {
        let worth = |currency: Currency| match currency == self.base {
            true => Some(RATE_SCALE),
            false => self.rates.get(currency.code()).map(|worth| worth.0),
        };
        Some(Rate {
            sell: worth(sell)?,
            buy: worth(buy)?,
            margin: self.margin,
        })
    }
}

rejections! {
    /// A field has an invalid value.
    #[error("{0}")]
    Invalid(String) => shared_code "bad_request",
    /// The current rates have a later date.
    #[error("there are newer rates, of {present}")]
    OlderRates {
        /// The date of the current rates.
        present: String,
    } => "older_rates",
}

/// The topic that publishes the rates.
pub const TOPIC: &str = "rates";

/// The rates have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RatesSet {
    /// The new rates.
    pub rates: Rates,
}

impl message::ChangeEvent for RatesSet {
    fn kind(&self) -> ChangeKind {
        ChangeKind::public("rates_set", (TOPIC, RATES_ID))
    }
}

impl message::Record for Rates {
    type Change = RatesSet;

    fn after(change: &RatesSet) -> Option<Self> {
        Some(change.rates.clone())
    }

    fn key(&self) -> RecordKey {
        RecordKey::new("rates", RATES_ID, &"")
    }
}
