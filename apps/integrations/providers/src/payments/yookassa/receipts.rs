//! Fiscal receipts under Russian law 54-FZ, which YooKassa forwards to the shop's till.
//!
//! <https://yookassa.ru/developers/payment-acceptance/receipts/54fz/parameters-values> has the codes.

use std::collections::BTreeMap;

use app_rules::Money;
use app_rules::payments::payment::Item;
use grid_config::ReceiptSettings;
use serde_json::{Value, json};

use super::Amount;

const ITEM_CHARS_MAX: usize = 128;
/// The most items of a receipt that YooKassa issues itself. Third-party tills take 100.
const ITEMS_MAX: usize = 80;

/// Splits a total among items in proportion to their prices: a wallet may pay a part, or only a part may be refunded.
fn shares(items: &[Item], what: &str, total: Money) -> Vec<(String, Money)> {
    let prices = items.iter().map(|item| i128::from(item.money.minor.max(0)));
    let sum: i128 = prices.clone().sum();
    if sum == 0 {
        return vec![(what.to_owned(), total)];
    }
    let (mut price_so_far, mut share_so_far) = (0, 0);
    let shares = items.iter().zip(prices).map(|(item, price)| {
        price_so_far += price;
        let up_to = (i128::from(total.minor) * price_so_far / sum) as i64;
        let minor = up_to - share_so_far;
        share_so_far = up_to;
        (item.what.clone(), Money { minor, ..total })
    });
    shares.filter(|(_, money)| money.minor > 0).collect()
}

/// At most [`ITEMS_MAX`] lines, each with a description, a quantity and a unit price. If the items are too many, there is a
/// line for each price; if the prices are too many as well, one for the total.
fn grouped_lines((items, what, total): (&[Item], &str, Money)) -> Vec<(String, usize, Money)> {
    let shares = shares(items, what, total);
    if shares.len() <= ITEMS_MAX {
        let shares = shares.into_iter();
        return shares.map(|(what, money)| (what, 1, money)).collect();
    }
    let mut counts = BTreeMap::new();
    for (_, money) in shares {
        *counts.entry(money.minor).or_insert(0) += 1;
    }
    if counts.len() > ITEMS_MAX {
        counts = BTreeMap::from([(total.minor, 1)]);
    }
    let line = |(minor, count)| (what.to_owned(), count, Money { minor, ..total });
    counts.into_iter().map(line).collect()
}

fn lines(settings: &ReceiptSettings, sold: (&[Item], &str, Money), mode: &str) -> Vec<Value> {
    let lines = grouped_lines(sold)
        .into_iter()
        .map(|(what, quantity, money)| {
            json!({
                "description": what.chars().take(ITEM_CHARS_MAX).collect::<String>(),
                "quantity": quantity,
                "amount": Amount::from(money),
                "vat_code": settings.vat_code,
                "payment_subject": settings.payment_subject,
                "payment_mode": mode,
            })
        });
    lines.collect()
}

/// The receipt of a payment or a refund.
pub(super) fn receipt(
    settings: &ReceiptSettings,
    address: &str,
    sold: (&[Item], &str, Money),
) -> Value {
    let mut receipt = json!({
        "customer": {"email": address},
        "items": lines(settings, sold, &settings.payment_mode),
    });
    if let Some(code) = settings.tax_system_code {
        receipt["tax_system_code"] = code.into();
    }
    receipt
}

/// The second receipt for a prepaid purchase, which is issued when it is delivered.
pub(super) fn final_receipt(
    settings: &ReceiptSettings,
    address: &str,
    (payment, items, total): (&str, &[Item], Money),
) -> Value {
    let mut receipt = json!({
        "type": "payment",
        "payment_id": payment,
        "customer": {"email": address},
        "items": lines(settings, (items, "Tickets", total), "full_payment"),
        "settlements": [{"type": "prepayment", "amount": Amount::from(total)}],
        "send": true,
    });
    if let Some(code) = settings.tax_system_code {
        receipt["tax_system_code"] = code.into();
    }
    receipt
}

#[cfg(test)]
mod tests {
    use app_rules::Currency;

    use super::*;

    fn rubles(minor: i64) -> Money {
        let currency = Currency::from_code("RUB").expect("known");
        Money { minor, currency }
    }

    #[test]
    fn more_than_80_items_are_grouped_by_price_and_still_add_up() {
        let lines_of = |prices: &[i64], total| {
            let item = |minor: &i64| Item {
                what: "A seat".to_owned(),
                money: rubles(*minor),
            };
            let items: Vec<_> = prices.iter().map(item).collect();
            let lines = grouped_lines((&items, "Jazz", rubles(total))).into_iter();
            let lines = lines.map(|(_, count, money)| (count, money.minor));
            lines.collect::<Vec<_>>()
        };
        assert_eq!(lines_of(&[500; 80], 40_000), [(1, 500); 80]);
        assert_eq!(lines_of(&[500; 81], 40_500), [(81, 500)]);
        assert_eq!(lines_of(&[500; 90], 9_001), [(89, 100), (1, 101)]);
        let different: Vec<i64> = (1..=100).collect();
        assert_eq!(lines_of(&different, 5_050), [(1, 5_050)]);
    }

    #[test]
    fn receipt_items_add_up_to_the_amount_paid() {
        let item = |what: &str, minor| Item {
            what: what.to_owned(),
            money: rubles(minor),
        };
        let items = [
            item("A-1-1", 10_000),
            item("A-1-2", 10_000),
            item("A-1-3", 10_000),
        ];
        let purchase = |total| {
            let shares = shares(&items, "Jazz", rubles(total));
            shares
                .iter()
                .map(|(_, money)| money.minor)
                .collect::<Vec<_>>()
        };
        assert_eq!(purchase(30_000), [10_000, 10_000, 10_000]);
        assert_eq!(
            purchase(10_000),
            [3_333, 3_333, 3_334],
            "a wallet pays the rest"
        );
        assert_eq!(purchase(1), [1], "items with a zero share are dropped");
        assert_eq!(
            shares(&[], "Jazz", rubles(5)),
            [("Jazz".to_owned(), rubles(5))]
        );
    }
}
