//! Payments by bank transfer, due dates, and deposits that count towards invoices.

use app_rules::Moment;
use app_rules::accounts::person::MailKind;
use app_rules::payments::payment::TaskResult;
use app_rules::payments::wallet::Account;
use grid_core::Timestamp;
use serde_json::{Value, json};

use super::room::{DAY_MS, HOST, MANAGER, Room, SELLER, billing};
use crate::declared::accounts::logins::wait;
use crate::declared::test_grid::money;

/// An ended sale in which the user 1 has won each lot for 100.00, which comes to 129.75.
pub(super) fn sale_with_invoice(terms: &Value, lots: u32) -> Room {
    let mut room = Room::new(terms, &vec![json!({}); lots as usize]);
    room.add_bidder(1, 50_000);
    (1..=lots).for_each(|lot| room.bid(1, lot, 10_000));
    room.end();
    room
}

pub(super) fn wait_four_weeks(room: &mut Room) {
    (0..8).for_each(|_| wait(&mut room.grid, 7 * DAY_MS / 2));
}

pub(super) fn refund(number: u32, minor: i64) -> Value {
    json!({"number": number, "amount": money(minor), "method": "cash", "is_refund": true})
}

#[test]
fn a_partly_paid_invoice_does_not_lapse_and_its_rest_is_paid_from_the_wallet() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    let payment = |minor| json!({"number": 1, "amount": money(minor), "method": "cash", "reference": "Receipt 7"});
    assert_eq!(
        room.try_run(1, "RecordPayment", payment(100)),
        Err("forbidden")
    );
    assert_eq!(
        room.try_run(HOST, "RecordPayment", payment(12_976)),
        Err("bad_request")
    );
    room.run(HOST, "RecordPayment", payment(10_000));
    room.run(HOST, "RecordPayment", refund(1, 1_000));
    assert!(room.mails(1).contains(&MailKind::PaymentReceived));
    wait_four_weeks(&mut room);
    let page = room.invoice(1);
    assert_eq!(
        (&page["invoice"]["due"], &page["payments"][0]["reference"]),
        (&json!(money(3_975)), &json!("Receipt 7"))
    );
    room.run(1, "Pay", json!({"number": 1}));
    assert_eq!(room.balance(1), 50_000 - 3_975);
    assert_eq!(
        (room.balance(SELLER), room.ledger_sum(Account::Payable)),
        (0, 8_810),
        "a recorded payment reaches no wallet"
    );
    room.check_settled();

    room.run(MANAGER, "Credit", json!({"number": 1}));
    assert_eq!(
        (
            room.balance(1),
            room.invoice(1)["invoice"]["refund_due"].clone()
        ),
        (50_000, json!(money(9_000)))
    );
    assert_eq!(
        room.try_run(HOST, "RecordPayment", refund(1, 9_001)),
        Err("bad_request")
    );
    room.run(HOST, "RecordPayment", refund(1, 9_000));
    assert_eq!(
        [Account::Bank, Account::Payable].map(|it| room.ledger_sum(it)),
        [0, 0]
    );
    room.check_settled();
}

#[test]
fn prepayments_follow_a_corrected_invoice_and_complete_it_when_a_lot_is_taken_off() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 2);
    room.transfer(1, 15_000);
    room.run(
        1,
        "Correct",
        json!({"number": 1, "billing": billing("Ann Ltd")}),
    );
    assert_eq!(room.invoice(3)["invoice"]["due"], json!(money(10_950)));
    room.run(HOST, "Credit", json!({"number": 3, "lots": [2]}));
    let invoice = room.invoice(3)["invoice"].clone();
    assert_eq!(
        (&invoice["state"], &invoice["refund_due"]),
        (&json!("paid"), &json!(money(2_025)))
    );
    room.run(HOST, "RecordPayment", refund(3, 2_025));
    room.check_settled();
}

#[test]
fn a_later_due_date_restarts_the_reminders() {
    let mut room = sale_with_invoice(&json!({}), 1);
    (0..2).for_each(|_| wait(&mut room.grid, 7 * DAY_MS / 2));
    let due =
        |days: u64| json!({"number": 1, "due_at": Moment(Timestamp::from_millis(days * DAY_MS))});
    assert_eq!(room.try_run(HOST, "SetDueDate", due(5)), Err("bad_request"));
    room.run(HOST, "SetDueDate", due(60));
    wait_four_weeks(&mut room);
    assert_eq!(
        (
            room.invoice(1)["invoice"]["state"].clone(),
            room.mails(1).pop()
        ),
        (json!("open"), Some(MailKind::DueDateMoved))
    );
    wait_four_weeks(&mut room);
    wait_four_weeks(&mut room);
    assert_eq!(room.lot_status(1)["state"], "unpaid");
    room.check_settled();
}

#[test]
fn a_transfer_of_the_total_less_the_deposit_pays_the_invoice() {
    let mut room = sale_with_invoice(&json!({}), 1);
    assert_eq!(room.invoice(1)["deposit"], json!(money(5_000)));
    assert_eq!(room.transfer(1, 7_975)["state"], "paid");
    assert_eq!(
        (room.balance(1), room.deposit(1)),
        (45_000, json!("applied"))
    );
    room.check_settled();
}

#[test]
fn a_deposit_that_covers_the_invoice_pays_it_when_it_is_due() {
    let mut room = sale_with_invoice(&json!({"deposit": money(20_000)}), 1);
    wait(&mut room.grid, 7 * DAY_MS / 2);
    assert_eq!(room.invoice(1)["invoice"]["state"], "open");
    wait_four_weeks(&mut room);
    assert_eq!(room.invoice(1)["invoice"]["paid_with"], "deposit");
    assert_eq!(
        (room.balance(1), room.balance(SELLER)),
        (50_000 - 12_975, 8_810)
    );
    assert_eq!(room.reputation(1)["counts"]["unpaid"], 0);
    room.check_settled();
}

#[test]
fn a_deposit_on_a_card_is_charged_for_the_invoice_and_forfeited_if_the_rest_stays_unpaid() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    room.register(1, "provider");
    room.finish_provider_job("Watch", TaskResult::Held);
    room.bid(1, 1, 10_000);
    room.end();
    assert_eq!(
        room.try_run(2, "UseDeposit", json!({"number": 1})),
        Err("not_found")
    );
    room.run(1, "UseDeposit", json!({"number": 1}));
    room.finish_provider_job("Capture", TaskResult::Paid);
    assert_eq!(room.invoice(1)["invoice"]["due"], json!(money(7_975)));
    assert_eq!(
        room.try_run(1, "UseDeposit", json!({"number": 1})),
        Err("bad_request")
    );
    wait_four_weeks(&mut room);
    assert_eq!(
        (
            room.lot_status(1)["state"].clone(),
            room.ledger_sum(Account::Fees)
        ),
        (json!("unpaid"), 5_000)
    );
    room.check_settled();
}
