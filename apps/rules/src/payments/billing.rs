//! The parts that all invoices share: parties, payment methods, percentages, and the tax included in a price.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::common::named::text_in_json;

/// A way to pay that the staff records by hand.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum PaymentMethod {
    /// A bank transfer.
    #[default]
    BankTransfer,
    /// Cash at the counter.
    Cash,
    /// A cheque.
    Cheque,
    /// A card terminal that is not connected to the grid.
    CardTerminal,
}

impl PaymentMethod {
    /// Its name in JSON.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::BankTransfer => "bank_transfer",
            Self::Cash => "cash",
            Self::Cheque => "cheque",
            Self::CardTerminal => "card_terminal",
        }
    }
}

/// A percentage from 0 to 100, in hundredths. Its text form is `19` or `7.7`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Percent(pub u16);

impl Percent {
    /// A hundred percent.
    pub const ALL: Self = Self(10_000);

    /// Parses `19`, `7.7` or `2.55`. `None` for any other form, and above 100.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_number = |part: &str, digits| {
            (1..=digits).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit())
        };
        let hundredths = format!("{whole}{fraction:0<2}").parse().ok().map(Self);
        hundredths.filter(|it| is_number(whole, 3) && is_number(fraction, 2) && *it <= Self::ALL)
    }
}

impl fmt::Display for Percent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:02}", self.0 / 100, self.0 % 100);
        f.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

text_in_json!(Percent(u16), Percent::read, "a percentage from 0 to 100, such as \"7.7\"", {
    "type": "string",
    "description": "A percentage from 0 to 100, with at most two decimals.",
    "pattern": "^[0-9]{1,3}(\\.[0-9]{1,2})?$",
    "examples": ["19"]
});

/// The issuer or recipient of an invoice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Party {
    /// The name of a person or company.
    pub name: String,
    /// The postal address, with line breaks.
    pub address: String,
    /// The VAT number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tax_id: Option<String>,
}

/// The letters and digits of a name and an address, without case and accents. The name's words are sorted.
pub(crate) fn comparable(name: &str, address: &str) -> String {
    let (name, address) = (crate::fold(name), crate::fold(address));
    let mut words: Vec<_> = name.split(|it: char| !it.is_alphanumeric()).collect();
    words.sort_unstable();
    words.concat() + &address.replace(|it: char| !it.is_alphanumeric(), "")
}

impl Party {
    /// Ignores case, accents, punctuation and the order of the name's words.
    #[must_use]
    pub fn comparable(&self) -> String {
        comparable(&self.name, &self.address)
    }

    /// Takes the place of a recipient whose name and address are not stored.
    pub(crate) const ERASED: Self = Self {
        name: String::new(),
        address: String::new(),
        tax_id: None,
    };
}

pub(crate) const WHOLE: i128 = Percent::ALL.0 as i128;

pub(crate) fn rounded(numerator: i128, denominator: i128) -> i64 {
    i64::try_from((2 * numerator + denominator) / (2 * denominator)).unwrap_or(i64::MAX)
}

/// A share of an amount.
pub(crate) fn part(minor: i64, percent: Percent) -> i64 {
    rounded(i128::from(minor) * i128::from(percent.0), WHOLE)
}

/// The tax that an amount contains.
pub(crate) fn within(minor: i64, percent: Percent) -> i64 {
    let percent = i128::from(percent.0);
    rounded(i128::from(minor) * percent, WHOLE + percent)
}
