//! Top-ups, transfers and withdrawals, and the reports that follow from the test's ledger.

use app_rules::payments::payment::TaskResult;
use serde_json::json;

use super::driver::{CUSTOMERS, Driver, Posting, SELLER, customer, euros};
use super::expected::Expected;

/// Gives every customer more than they can spend in a day.
pub(super) fn top_up(grid: &mut Driver) {
    for user in (0..CUSTOMERS).map(customer) {
        let cents = 5_000_000 + grid.up_to(999);
        grid.call(user, "Wallet/TopUp", json!({"money": euros(cents)}));
        grid.answer(&TaskResult::Paid);
        grid.post("topped_up", Some(user), ("cash", "available"), cents);
    }
}

pub(super) fn step(grid: &mut Driver) {
    let (user, cents) = (grid.any_customer(), 100 + grid.up_to(5_000));
    if grid.one_in(2) {
        grid.call(
            user,
            "Wallet/Transfer",
            json!({"to": SELLER, "money": euros(cents)}),
        );
        grid.post("sent", Some(user), ("available", "clearing"), cents);
        grid.post("received", Some(SELLER), ("clearing", "available"), cents);
    } else {
        grid.call(user, "Wallet/Withdraw", json!({"money": euros(cents)}));
        grid.post("withdrawal_held", Some(user), ("available", "held"), cents);
        grid.post("withdrawn", Some(user), ("held", "cash"), cents);
    }
}

pub(super) fn expect(ledger: &[Posting], expected: &mut Expected) {
    for &Posting {
        at,
        movement,
        person,
        accounts: (from, to),
        cents,
    } in ledger
    {
        let key = json!({"day": expected.day(at), "movement": movement});
        let row = expected.row("wallet_turnover", key);
        row.add("movements", 1)
            .money("amount", cents.abs())
            .money("net", cents);
        row.money(if cents > 0 { "booked" } else { "reversed" }, cents.abs());
        if let Some(person) = person {
            row.distinct("people", person);
        }
        for (account, gain) in [(from, -cents), (to, cents)] {
            expected
                .row("trial_balance", json!({"account": account}))
                .money("balance", gain);
            if matches!(account, "available" | "held") {
                expected
                    .row("wallet_balances", json!({"person": person}))
                    .money(account, gain);
            }
        }
    }
}
