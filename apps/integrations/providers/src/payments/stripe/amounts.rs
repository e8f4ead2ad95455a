//! Converts amounts to and from Stripe's units, by <https://docs.stripe.com/currencies>.

use app_rules::{Currency, Money};

/// Stripe's minimum charge, in minor units. It documents none for other currencies.
const MINIMUM_CHARGES: [(&str, i64); 23] = [
    ("AED", 200),
    ("AUD", 50),
    ("BRL", 50),
    ("CAD", 50),
    ("CHF", 50),
    ("CZK", 1_500),
    ("DKK", 250),
    ("EUR", 50),
    ("GBP", 30),
    ("HKD", 400),
    ("HUF", 17_500),
    ("INR", 50),
    ("JPY", 50),
    ("MXN", 1_000),
    ("MYR", 200),
    ("NOK", 300),
    ("NZD", 50),
    ("PLN", 200),
    ("RON", 200),
    ("SEK", 300),
    ("SGD", 50),
    ("THB", 1_000),
    ("USD", 50),
];

/// The smallest step that Stripe can charge, in our minor units. It takes dinars only to the hundredth.
fn step(currency: Currency) -> i64 {
    match currency.minor_digits() {
        3 => 10,
        _ => 1,
    }
}

/// Stripe's units per minor unit. These currencies no longer have subunits, but Stripe writes them as if they had.
fn units(currency: Currency) -> i64 {
    match currency.code() {
        "ISK" | "UGX" => 100,
        _ => 1,
    }
}

fn text(minor: i64, currency: Currency) -> String {
    format!("{} {currency}", currency.format_amount(minor))
}

fn rounded_up(Money { minor, currency }: Money) -> i64 {
    let step = step(currency);
    minor.saturating_add(step - 1) / step * step
}

/// Checks that a price can be charged exactly.
pub(crate) fn check_price(money: Money) -> Result<(), String> {
    let Money { minor, currency } = money;
    let above = rounded_up(money);
    if above != minor {
        return Err(format!(
            "{} cannot be charged: {currency} is paid to the hundredth only, such as {} or {}",
            text(minor, currency),
            text(above - step(currency), currency),
            text(above, currency)
        ));
    }
    to_charge(money).map(drop)
}

/// The amount to charge for a total, which premiums, taxes and discounts can make finer than Stripe accepts.
///
/// It is rounded up: the grid books the exact total, and must not credit a wallet or a seller with money that never arrived.
pub(super) fn to_charge(money: Money) -> Result<i64, String> {
    let (minor, currency) = (rounded_up(money), money.currency);
    let minimum = MINIMUM_CHARGES
        .iter()
        .find(|(code, _)| *code == currency.code());
    if let Some((_, minimum)) = minimum.filter(|(_, minimum)| minor < *minimum) {
        return Err(format!(
            "{} cannot be charged: it is less than {}",
            text(minor, currency),
            text(*minimum, currency)
        ));
    }
    Ok(minor * units(currency))
}

/// The amount to refund, rounded up. `left` is the rest of the payment after `earlier` refunds, which may have been rounded
/// up too: the last refund is then smaller by that surplus.
pub(super) fn to_refund(money: Money, left: Option<i64>, earlier: i64) -> i64 {
    let (exact, currency) = (money.minor * units(money.currency), money.currency);
    let rounded = rounded_up(money) * units(currency);
    let surplus_max = earlier * (step(currency) - 1);
    match left {
        Some(left) if left > 0 && rounded > left && exact <= left + surplus_max => left,
        _ => rounded,
    }
}

/// Converts an amount from Stripe's units.
pub(super) fn from_stripe(amount: i64, currency: Currency) -> Money {
    let minor = amount / units(currency);
    Money { minor, currency }
}

pub(super) fn code(currency: Currency) -> String {
    currency.code().to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn money(code: &str, minor: i64) -> Money {
        let currency = Currency::from_code(code).expect("known");
        Money { minor, currency }
    }

    #[test]
    fn amounts_are_counted_as_stripe_counts_them() {
        for (code, minor, amount) in [
            ("EUR", 1_250, 1_250),
            ("JPY", 1_250, 1_250),
            ("ISK", 5, 500),
            ("KWD", 35_200, 35_200),
        ] {
            let money = money(code, minor);
            assert_eq!(to_charge(money), Ok(amount));
            assert_eq!(from_stripe(amount, money.currency), money);
        }
        let too_fine = check_price(money("KWD", 5_255)).expect_err("refused");
        assert!(
            too_fine.ends_with("such as 5.250 KWD or 5.260 KWD"),
            "{too_fine}"
        );
        let too_little = to_charge(money("HUF", 17_499)).expect_err("refused");
        assert!(too_little.ends_with("less than 175.00 HUF"), "{too_little}");
    }

    #[test]
    fn refunds_are_rounded_up_but_never_exceed_the_payment() {
        let half = money("KWD", 2_625);
        assert_eq!(to_refund(half, None, 0), 2_630);
        assert_eq!(to_refund(half, Some(2_630), 0), 2_630);
        assert_eq!(to_refund(money("ISK", 5), Some(500), 0), 500);
        // An excessive refund is sent unchanged, for Stripe to reject.
        assert_eq!(to_refund(half, Some(2_620), 0), 2_630);
        assert_eq!(to_refund(money("EUR", 500), Some(499), 9), 500);
    }

    #[test]
    fn a_total_in_dinars_is_rounded_up_and_can_be_refunded_whole_or_in_parts() {
        let total = money("KWD", 61_875);
        assert_eq!(to_charge(total), Ok(61_880));
        assert_eq!(to_refund(total, Some(61_880), 0), 61_880);
        let mut left = to_charge(money("KWD", 3 * 1_111)).expect("charged");
        for earlier in 0..3 {
            left -= to_refund(money("KWD", 1_111), Some(left), earlier);
        }
        assert_eq!(left, 0);
    }
}
