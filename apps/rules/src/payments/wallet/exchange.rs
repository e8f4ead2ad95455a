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
    pub(super) fn exchange(self, sell: Money, buy: Currency) -> Option<Money> {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn money(text: &str, code: &str) -> Money {
        let currency = Currency::from_code(code).expect("known");
        let minor = currency.parse_amount(text).expect("an amount");
        Money { minor, currency }
    }

    /// Converts euros at the value of one euro in the other currency.
    fn for_euros(sell: &str, buy: &str, rate: u64, margin: u32) -> Option<String> {
        let rate = Rate {
            sell: RATE_SCALE,
            buy: rate,
            margin,
        };
        let buy = Currency::from_code(buy).expect("known");
        let bought = rate.exchange(money(sell, "EUR"), buy)?;
        Some(bought.to_string())
    }

    #[test]
    fn an_exchanged_amount_is_rounded_down_and_never_zero() {
        let dollar = 108_430_000;
        assert_eq!(
            for_euros("10.00", "USD", dollar, 0).as_deref(),
            Some("10.84 USD")
        );
        assert_eq!(
            for_euros("10.00", "USD", dollar, 100).as_deref(),
            Some("10.73 USD")
        );
        let yen = 16_912_000_000;
        assert_eq!(for_euros("1.00", "JPY", yen, 0).as_deref(), Some("169 JPY"));
        assert_eq!(for_euros("0.01", "JPY", yen, 0).as_deref(), Some("1 JPY"));
        let dinar = 33_000_000;
        assert_eq!(
            for_euros("1.00", "KWD", dinar, 0).as_deref(),
            Some("0.330 KWD")
        );
        let pound = 50_000_000;
        assert_eq!(for_euros("0.01", "GBP", pound, 0), None, "half a penny");
        assert_eq!(for_euros("1.00", "USD", 0, 0), None);
        assert_eq!(for_euros("1.00", "USD", dollar, 10_000), None);
    }

    #[test]
    fn exchanging_there_and_back_never_gains_money() {
        let dollar = Currency::from_code("USD").expect("known");
        for cents in 1..2_000 {
            let sold = Money {
                minor: cents,
                ..money("1", "EUR")
            };
            let forward = Rate {
                sell: RATE_SCALE,
                buy: 108_430_000,
                margin: 0,
            };
            let back = Rate {
                sell: forward.buy,
                buy: forward.sell,
                margin: 0,
            };
            let Some(dollars) = forward.exchange(sold, dollar) else {
                continue;
            };
            let euros = back.exchange(dollars, sold.currency);
            assert!(euros.is_none_or(|euros| euros.minor <= cents), "{cents}");
        }
    }

    #[test]
    fn the_largest_amounts_do_not_overflow() {
        let all = Money {
            minor: AMOUNT_MINOR_MAX,
            ..money("1", "JPY")
        };
        let dinar = Currency::from_code("KWD").expect("known");
        let dearest = Rate {
            sell: 1,
            buy: RATE_MAX,
            margin: 0,
        };
        assert_eq!(dearest.exchange(all, dinar), None);
        let cheapest = Rate {
            sell: RATE_MAX,
            buy: 1,
            margin: 9_999,
        };
        assert_eq!(cheapest.exchange(all, dinar), None);
    }
}
