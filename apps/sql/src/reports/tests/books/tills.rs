//! The reports that follow from the test's cash book.

use serde_json::json;

use super::driver::{CashEntry, moment};
use super::expected::Expected;

pub(super) fn expect(cash_book: &[CashEntry], expected: &mut Expected) {
    for entry in cash_book {
        let (minor, currency) = (entry.money.minor, entry.money.currency);
        let mut key =
            json!({"cashier": entry.cashier, "method": entry.method, "currency": currency.code()});
        let mut of_day = key.clone();
        of_day["day"] = json!(expected.day(entry.at));
        expected
            .row("tills", of_day)
            .add("bookings", 1)
            .money("net", minor);

        let amount: f64 = currency.format_amount(minor).parse().expect("a number");
        key["at"] = json!(moment(entry.at));
        key["amount"] = json!(amount);
        key["kind"] = json!(entry.kind);
        expected
            .row("manual_bookings", key)
            .set("booked_by", entry.booked_by);
    }
}
