//! Converts amounts between currencies.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::money::{AMOUNT_MINOR_MAX, Currency, Money};

/// The scale factor of [`Rate::sell`] and [`Rate::buy`].
pub const RATE_SCALE: u64 = 100_000_000;
/// The highest rate, a hundred million of a currency for one of the base.
pub const RATE_MAX: u64 = RATE_SCALE * 100_000_000;
/// 100% in the unit of [`Rate::margin`], hundredths of a percent.
const MARGIN_WHOLE: u32 = 10_000;

/// The rates of two currencies against the base currency, and the operator's margin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    /// The value of one unit of the base currency in the currency sold, times [`RATE_SCALE`].
    pub sell: u64,
    /// The value of one unit of the base currency in the currency bought, on the same scale.
    pub buy: u64,
    /// The operator's margin on an exchange, in hundredths of a percent.
    pub margin: u32,
}

impl Rate {
    /// The converted amount, rounded down. Returns `None` if it is zero or too large, or if the rate is invalid.
    pub fn exchange(self, sell: Money, buy: Currency) -> Option<Money> {
        let is_rate = |rate| (1..=RATE_MAX).contains(&rate);
        if !is_rate(self.sell) || !is_rate(self.buy) || self.margin >= MARGIN_WHOLE {
            return None;
        }
        let unit = |currency: Currency| 10_u128.pow(currency.minor_digits());
        let sold = u128::try_from(sell.minor).ok()?;
        // At most 10^15 · 10^16 · 10^4 · 10^3, within 128 bits.
        let numerator =
            sold * u128::from(self.buy) * u128::from(MARGIN_WHOLE - self.margin) * unit(buy);
        let denominator = u128::from(self.sell) * u128::from(MARGIN_WHOLE) * unit(sell.currency);
        let minor = i64::try_from(numerator / denominator).ok()?;
        (1..=AMOUNT_MINOR_MAX).contains(&minor).then_some(Money {
            minor,
            currency: buy,
        })
    }
}
