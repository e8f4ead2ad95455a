//! Top-ups, transfers, withdrawals and erasures, and the reports that follow from the test's ledger.

use app_rules::payments::payment::TaskResult;
use serde_json::json;
use uuid::Uuid;

use super::driver::{CUSTOMERS, Driver, HOST, Posting, SELLER, customer, euros};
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
        let to = if cents % 2 == 0 {
            SELLER
        } else {
            grid.new_id()
        };
        grid.call(
            user,
            "Wallet/Transfer",
            json!({"to": to, "money": euros(cents)}),
        );
        grid.post("sent", Some(user), ("available", "clearing"), cents);
        grid.post("received", Some(to), ("clearing", "available"), cents);
        if to != SELLER {
            erase(grid, to, cents / 2);
        }
    } else {
        grid.call(user, "Wallet/Withdraw", json!({"money": euros(cents)}));
        grid.post("withdrawal_held", Some(user), ("available", "held"), cents);
        grid.post("withdrawn", Some(user), ("held", "cash"), cents);
    }
}

/// Erases a user, pays a part of their balance out, and sometimes reverses that.
fn erase(grid: &mut Driver, user: Uuid, cents: i64) {
    grid.call(HOST, "Person/Forget", json!({"user": user}));
    grid.erased.push(user);
    let cashier = grid.cashier_on_duty();
    // Mistakes come in pairs, so that the first reversal is not of the latest booking.
    let is_mistake = cents % 3 == 0;
    let bookings = match is_mistake {
        true => vec![(cashier, cents / 3), (HOST, cents / 3 * 2)],
        false => vec![(cashier, cents)],
    };
    let fields = |cents: i64, is_reversal: bool| json!({"user": user, "money": euros(cents), "method": "cash", "is_reversal": is_reversal});
    for &(cashier, cents) in &bookings {
        grid.call(cashier, "Wallet/RecordWithdrawal", fields(cents, false));
        grid.post(
            "withdrawal_recorded",
            Some(user),
            ("available", "bank"),
            cents,
        );
        grid.book_manually(cashier, "cash", "wallet_withdrawal", euros(-cents));
    }
    if !is_mistake {
        return;
    }
    for (cashier, cents) in bookings {
        grid.call(HOST, "Wallet/RecordWithdrawal", fields(cents, true));
        grid.post(
            "withdrawal_reversed",
            Some(user),
            ("bank", "available"),
            cents,
        );
        grid.book_manually(HOST, "cash", "wallet_withdrawal", euros(cents));
        grid.cash_book.last_mut().expect("just booked").cashier = cashier;
    }
}

pub(super) fn expect(grid: &Driver, expected: &mut Expected) {
    for &Posting {
        at,
        movement,
        person,
        accounts: (from, to),
        cents,
    } in &grid.ledger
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
                if person.is_some_and(|person| grid.erased.contains(&person)) {
                    expected
                        .row("unclaimed_balances", json!({"person": person}))
                        .money("balance", gain);
                }
            }
        }
    }
}
