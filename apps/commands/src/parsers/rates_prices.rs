//! Inverts rates that are quoted as prices in a home currency, as national banks publish them.

use std::collections::BTreeMap;

use app_rules::Currency;
use app_rules::payments::rates::BaseRate;
use app_rules::payments::wallet::RATE_SCALE;

use super::InputError;

/// An inverted rate must keep at least four significant digits.
const SCALED_MIN: u128 = 1_000;

/// One quoted price.
pub(super) struct Price {
    pub(super) line: u64,
    pub(super) currency: Currency,
    /// The quoted quantity of the currency.
    pub(super) unit: u32,
    /// The price of that quantity.
    pub(super) worth: BaseRate,
}

/// Converts prices in `home` to units of each currency per unit of a base currency. The base is `requested`, else the euro (as at
/// the European Central Bank) if it is listed, else `home`.
pub(super) fn inverted(
    prices: &[Price],
    home: Currency,
    requested: Option<Currency>,
    input_errors: &mut Vec<InputError>,
) -> (Currency, BTreeMap<String, BaseRate>) {
    let euro = Currency::from_code("EUR");
    let price_of = |currency: Currency| {
        let listed = prices.iter().find(|price| price.currency == currency);
        let listed = listed.map(|price| (price.worth.scaled(), price.unit));
        match currency == home {
            true => Some((RATE_SCALE, 1)),
            false => listed,
        }
    };
    let base = requested.or(euro.filter(|euro| price_of(*euro).is_some()));
    let base = base.unwrap_or(home);
    let Some((base_costs, base_unit)) = price_of(base) else {
        let line = prices.first().map_or(1, |price| price.line);
        let reason = format!("{} is not in the list: name another --base", base.code());
        input_errors.push(InputError::of_line(line, reason));
        return (base, BTreeMap::new());
    };
    let mut rates = BTreeMap::new();
    let listed = prices.iter().map(|price| (price.line, price.currency));
    let home = listed.clone().next().map(|(line, _)| (line, home));
    for (line, currency) in listed.chain(home) {
        let Some((costs, unit)) = price_of(currency).filter(|_| currency != base) else {
            continue;
        };
        let mut reject =
            |reason: &str| input_errors.push(InputError::at(line, currency.code(), reason));
        let numerator = u128::from(base_costs) * u128::from(unit) * u128::from(RATE_SCALE);
        let denominator = u128::from(costs) * u128::from(base_unit);
        if denominator == 0 || numerator == 0 {
            reject("the price of nothing: an amount such as 1 or 100");
            continue;
        }
        let scaled = (numerator + denominator / 2) / denominator;
        let worth = u64::try_from(scaled).ok().and_then(BaseRate::from_scaled);
        match worth.filter(|_| scaled >= SCALED_MIN) {
            Some(worth) => {
                rates.insert(currency.code().to_owned(), worth);
            }
            None => reject(
                "is worth too much or too little relative to the other currencies: name another --base",
            ),
        }
    }
    (base, rates)
}
