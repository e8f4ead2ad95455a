//! Percentages with three decimals, as sales taxes have them.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error as _, Unexpected};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::payments::billing::rounded;

/// A percentage is stored in hundredths. One with a third decimal is stored in thousandths, plus this offset.
const THOUSANDTHS_OFFSET: u32 = 1_000_000;

/// A percentage from 0 to 100, in thousandths. Its text form is `19` or `8.875`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct FinePercent(pub u32);

impl FinePercent {
    /// A hundred percent.
    pub const ALL: Self = Self(100_000);

    /// Parses `19`, `7.7` or `8.875`. `None` for any other form, and above 100.
    #[must_use]
    pub fn read(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_number = |part: &str| {
            (1..=3).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_digit())
        };
        let thousandths = format!("{whole}{fraction:0<3}").parse().ok().map(Self);
        thousandths.filter(|it| is_number(whole) && is_number(fraction) && *it <= Self::ALL)
    }

    pub(crate) const fn has_third_decimal(self) -> bool {
        !self.0.is_multiple_of(10)
    }

    /// This share of an amount, with halves rounded up.
    pub(crate) fn of(self, minor: i64) -> i64 {
        rounded(i128::from(minor) * i128::from(self.0), Self::ALL.0.into())
    }

    pub(crate) fn included_tax(self, minor: i64) -> i64 {
        let gross = Self::ALL.0 + self.0;
        rounded(i128::from(minor) * i128::from(self.0), gross.into())
    }
}

impl fmt::Display for FinePercent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = format!("{}.{:03}", self.0 / 1_000, self.0 % 1_000);
        f.write_str(text.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl Serialize for FinePercent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.collect_str(self);
        }
        match u16::try_from(self.0 / 10) {
            Ok(hundredths) if !self.has_third_decimal() => hundredths.serialize(serializer),
            _ => (THOUSANDTHS_OFFSET + self.0).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for FinePercent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if !deserializer.is_human_readable() {
            let stored = u32::deserialize(deserializer)?;
            let thousandths = stored.checked_sub(THOUSANDTHS_OFFSET);
            return Ok(Self(thousandths.unwrap_or_else(|| stored * 10)));
        }
        let text = Cow::<str>::deserialize(deserializer)?;
        let expected = "a percentage from 0 to 100, such as \"7.7\"";
        Self::read(&text).ok_or_else(|| D::Error::invalid_value(Unexpected::Str(&text), &expected))
    }
}

impl JsonSchema for FinePercent {
    fn schema_name() -> Cow<'static, str> {
        "FinePercent".into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "A percentage from 0 to 100, with at most three decimals.",
            "pattern": "^[0-9]{1,3}(\\.[0-9]{1,3})?$",
            "examples": ["19"]
        })
    }
}
