//! Money: integer minor units of an ISO 4217 currency. No fractions, no floating point.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, Unexpected};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The most minor units in any amount: 10^15, far from overflow when many are added.
pub const AMOUNT_MINOR_MAX: i64 = 1_000_000_000_000_000;

/// The 19 digits of an `i64`, a sign and a decimal point.
const AMOUNT_TEXT_BYTES_MAX: usize = 21;

/// An ISO 4217 currency code this build knows the minor digits of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Currency([u8; 3]);

/// Code and minor digits (ISO 4217, list one).
const CURRENCIES: &[(&[u8; 3], u32)] = &[
    (b"AED", 2),
    (b"ARS", 2),
    (b"AUD", 2),
    (b"BGN", 2),
    (b"BHD", 3),
    (b"BRL", 2),
    (b"BYN", 2),
    (b"CAD", 2),
    (b"CHF", 2),
    (b"CLP", 0),
    (b"CNY", 2),
    (b"COP", 2),
    (b"CZK", 2),
    (b"DKK", 2),
    (b"EGP", 2),
    (b"EUR", 2),
    (b"GBP", 2),
    (b"GEL", 2),
    (b"HKD", 2),
    (b"HUF", 2),
    (b"IDR", 2),
    (b"ILS", 2),
    (b"INR", 2),
    (b"ISK", 0),
    (b"JPY", 0),
    (b"KRW", 0),
    (b"KWD", 3),
    (b"KZT", 2),
    (b"MXN", 2),
    (b"MYR", 2),
    (b"NOK", 2),
    (b"NZD", 2),
    (b"OMR", 3),
    (b"PHP", 2),
    (b"PLN", 2),
    (b"RON", 2),
    (b"RSD", 2),
    (b"RUB", 2),
    (b"SAR", 2),
    (b"SEK", 2),
    (b"SGD", 2),
    (b"THB", 2),
    (b"TND", 3),
    (b"TRY", 2),
    (b"TWD", 2),
    (b"UAH", 2),
    (b"USD", 2),
    (b"UZS", 2),
    (b"VND", 0),
    (b"ZAR", 2),
];

impl Currency {
    /// The currency of a code such as `EUR`; `None` for one that is not known.
    #[must_use]
    pub fn from_code(code: &str) -> Option<Self> {
        let code: [u8; 3] = code.as_bytes().try_into().ok()?;
        CURRENCIES
            .iter()
            .any(|(known, _)| **known == code)
            .then_some(Self(code))
    }

    /// The codes of all supported currencies.
    pub fn codes() -> impl Iterator<Item = &'static str> {
        CURRENCIES
            .iter()
            .filter_map(|(code, _)| std::str::from_utf8(*code).ok())
    }

    /// The three-letter ISO 4217 code.
    #[must_use]
    pub fn code(&self) -> &str {
        std::str::from_utf8(&self.0).unwrap_or("???")
    }

    /// How many decimal digits its minor unit has.
    #[must_use]
    pub fn minor_digits(self) -> u32 {
        CURRENCIES
            .iter()
            .find(|(known, _)| **known == self.0)
            .map_or(2, |(_, digits)| *digits)
    }

    /// Reads a decimal string as minor units: `150.00`, `150.0` and `150` are the same amount.
    ///
    /// Trailing zeros beyond the currency's minor digits are accepted, unless they make exactly three decimals: in many
    /// locales `1.500` means 1500.
    pub fn parse_amount(self, text: &str) -> Result<i64, AmountError> {
        let (negative, digits) = match text.strip_prefix('-') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let is_number = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
        if whole.is_empty() || !is_number(whole) || !is_number(fraction) || digits.ends_with('.') {
            return Err(AmountError::NotANumber);
        }
        if negative {
            return Err(AmountError::Negative);
        }
        let minor_digits = self.minor_digits() as usize;
        let (fraction, excess) = fraction.split_at(fraction.len().min(minor_digits));
        let may_be_thousands = minor_digits < 3 && fraction.len() + excess.len() == 3;
        if may_be_thousands || excess.bytes().any(|digit| digit != b'0') {
            return Err(AmountError::Digits {
                expected: self.minor_digits(),
            });
        }
        let mut minor: i64 = 0;
        let zeros = std::iter::repeat_n(b'0', minor_digits - fraction.len());
        for digit in whole.bytes().chain(fraction.bytes()).chain(zeros) {
            minor = minor * 10 + i64::from(digit - b'0');
            if minor > AMOUNT_MINOR_MAX {
                return Err(AmountError::TooLarge);
            }
        }
        Ok(minor)
    }

    /// Writes minor units as a decimal string with exactly the currency's digits.
    #[must_use]
    pub fn format_amount(self, minor: i64) -> String {
        self.write_amount(minor, &mut [0; _]).to_owned()
    }

    /// Writes from the last digit, without `format!`: most replies have several amounts.
    fn write_amount(self, minor: i64, buffer: &mut [u8; AMOUNT_TEXT_BYTES_MAX]) -> &str {
        let (decimals, mut start) = (self.minor_digits(), buffer.len());
        let mut prepend = |byte| {
            start -= 1;
            buffer[start] = byte;
        };
        let (mut rest, mut digits) = (minor.unsigned_abs(), 0);
        while rest > 0 || digits <= decimals {
            if decimals > 0 && digits == decimals {
                prepend(b'.');
            }
            prepend(b'0' + (rest % 10) as u8);
            (rest, digits) = (rest / 10, digits + 1);
        }
        if minor < 0 {
            prepend(b'-');
        }
        str::from_utf8(&buffer[start..]).unwrap_or_default()
    }
}

impl fmt::Debug for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

impl fmt::Display for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code())
    }
}

/// Why a text is not an amount. The client must correct it; the message may be shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AmountError {
    #[error("an amount is a decimal number such as \"150.00\"")]
    NotANumber,
    #[error("an amount cannot be negative")]
    Negative,
    /// More decimal digits than the currency has.
    #[error("the currency has {expected} decimal digits")]
    Digits { expected: u32 },
    /// Beyond [`AMOUNT_MINOR_MAX`].
    #[error("the amount is too large")]
    TooLarge,
}

/// An amount with its currency. People and programs read and write it as `{"amount": "12.50", "currency": "EUR"}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Money {
    /// Minor units.
    pub minor: i64,
    /// The currency.
    pub currency: Currency,
}

impl Money {
    /// The same currency with another amount.
    #[must_use]
    pub const fn with(self, minor: i64) -> Self {
        Self { minor, ..self }
    }

    /// A percentage of the amount, capped at the amount. It is rounded up to at most two decimals, which providers can pay.
    #[must_use]
    pub fn share(self, percent: u8) -> Self {
        let step = if self.currency.minor_digits() > 2 {
            10
        } else {
            1
        };
        let share = self.minor * i64::from(percent);
        let steps = (share + 100 * step - 1) / (100 * step);
        let minor = steps * step;
        self.with(minor.min(self.minor))
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct MoneyText<'a> {
    #[serde(borrow)]
    amount: Cow<'a, str>,
    #[serde(borrow)]
    currency: Cow<'a, str>,
}

impl Serialize for Money {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return (self.minor, self.currency).serialize(serializer);
        }
        let mut buffer = [0; _];
        let text = MoneyText {
            amount: self.currency.write_amount(self.minor, &mut buffer).into(),
            currency: self.currency.code().into(),
        };
        text.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Money {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            let (minor, currency) = Deserialize::deserialize(deserializer)?;
            return Ok(Self { minor, currency });
        }
        let MoneyText { amount, currency } = MoneyText::deserialize(deserializer)?;
        let currency = parse_code(&currency)?;
        let (is_negative, digits) = match amount.strip_prefix('-') {
            Some(digits) => (true, digits),
            None => (false, &*amount),
        };
        let minor = currency.parse_amount(digits).map_err(D::Error::custom)?;
        Ok(Self {
            minor: if is_negative { -minor } else { minor },
            currency,
        })
    }
}

impl JsonSchema for Money {
    fn schema_name() -> Cow<'static, str> {
        "Money".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "required": ["amount", "currency"],
            "properties": {
                "amount": {
                    "type": "string",
                    "description": "Decimal text with exactly the currency's minor digits.",
                    "pattern": "^-?[0-9]+(\\.[0-9]+)?$",
                    "examples": ["12.50"]
                },
                "currency": {"type": "string", "description": "An ISO 4217 code.", "pattern": "^[A-Z]{3}$", "examples": ["EUR"]}
            }
        })
    }
}

fn parse_code<E: Error>(code: &str) -> Result<Currency, E> {
    let unknown = || E::invalid_value(Unexpected::Str(code), &"an ISO 4217 code such as EUR");
    Currency::from_code(code).ok_or_else(unknown)
}

/// Serialises a currency as its code in JSON; for `#[serde(with = "code")]`.
pub mod code {
    use super::{Cow, Currency, Deserialize, Deserializer, Serialize, Serializer, parse_code};

    pub fn serialize<S: Serializer>(currency: &Currency, serializer: S) -> Result<S::Ok, S::Error> {
        match serializer.is_human_readable() {
            true => currency.code().serialize(serializer),
            false => currency.serialize(serializer),
        }
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Currency, D::Error> {
        match deserializer.is_human_readable() {
            true => parse_code(&Cow::<str>::deserialize(deserializer)?),
            false => Currency::deserialize(deserializer),
        }
    }
}

impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} {}",
            self.currency.format_amount(self.minor),
            self.currency
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_parsed_exactly_or_rejected() {
        let eur = Currency::from_code("EUR").expect("known");
        let jpy = Currency::from_code("JPY").expect("known");
        assert_eq!(eur.parse_amount("150.00"), Ok(15_000));
        assert_eq!(eur.parse_amount("150"), Ok(15_000));
        assert_eq!(jpy.parse_amount("150"), Ok(150));
        assert_eq!(eur.parse_amount("0.01"), Ok(1));
        for (text, minor) in [("10.0", 1_000), ("1.5", 150), ("1.5000", 150)] {
            assert_eq!(eur.parse_amount(text), Ok(minor), "{text}");
        }
        assert_eq!(jpy.parse_amount("10.0"), Ok(10));
        for (currency, text) in [
            (eur, "1.505"),
            (eur, "1.500"),
            (eur, "1.5001"),
            (jpy, "12.50"),
            (jpy, "12.000"),
        ] {
            let expected = currency.minor_digits();
            let error = Err(AmountError::Digits { expected });
            assert_eq!(currency.parse_amount(text), error, "{text}");
        }
        assert_eq!(eur.parse_amount("-1.00"), Err(AmountError::Negative));
        assert_eq!(
            eur.parse_amount("99999999999999999999"),
            Err(AmountError::TooLarge)
        );
        for bad in ["", ".", "1.", ".5", "1e3", "NaN", "1,00", " 1", "+1", "١"] {
            assert_eq!(
                eur.parse_amount(bad),
                Err(AmountError::NotANumber),
                "{bad:?}"
            );
        }
        assert_eq!(eur.format_amount(15_000), "150.00");
        assert_eq!(eur.format_amount(-5), "-0.05");
        assert_eq!(jpy.format_amount(150), "150");
        assert!(Currency::from_code("XXX").is_none() && Currency::from_code("eur").is_none());
    }
}
