//! Converting money between currencies.

use app_rules::money::{AMOUNT_MINOR_MAX, Currency, Money};
use app_rules::payments::wallet::{RATE_MAX, RATE_SCALE, Rate};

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
