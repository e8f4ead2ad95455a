//! A buyer's money, deposit and handover through repairs. `TEST_SEED` is the first seed, and `TEST_FULL=1` runs more of them.

use std::collections::BTreeMap;

use app_rules::accounts::person::{ForgetPerson, MailKind};
use app_rules::payments::reconciliation::{Done, ItemState, RecordKind};
use app_rules::payments::wallet::Account;
use serde_json::{Value, json};

use super::clerked_twice::{list, pick};
use super::live::live_sale;
use super::recorded_payments::{refund, sale_with_invoice, wait_four_weeks};
use super::room::{DAY_MS, HOST, MANAGER, Room, SALE, SELLER, billing, cents, is_full_run};
use super::sellers::obligations;
use crate::declared::payments::reconciliation;
use crate::declared::stored::Dice;
use crate::declared::test_grid::{money, user};

const LOTS: u64 = 6;
const LIMIT: i64 = 35_000;

/// An open sale with deposits of 50.00, in which paddle 1 has invoice 1 for 100.00.
fn sale_with_early_invoice() -> Room {
    let terms = json!({"tax": "0", "deposit": money(5_000), "limit": money(LIMIT)});
    let mut room = live_sale(&terms, &vec![json!({}); LOTS as usize]);
    room.sell_next_to(1);
    room.run(HOST, "InvoicePaddle", json!({"paddle": 1}));
    room
}

fn resale(minor: i64) -> Value {
    json!({"lot": 1, "paddle": 1, "price": money(minor)})
}

impl Room {
    fn documents(&mut self) -> Vec<Value> {
        let pages = self.query(HOST, "Invoices", json!({}));
        list(&pages["invoices"])
            .iter()
            .map(|page| page["invoice"].clone())
            .collect()
    }

    /// Only open invoices get reminders, so a buyer who is owed a refund must have none.
    pub(super) fn check_refunds_are_set_off(&mut self) {
        let all = self.documents();
        for owed in all.iter().filter(|it| it["refund_due"].is_object()) {
            let is_dunned = |it: &Value| it["paddle"] == owed["paddle"] && it["state"] == "open";
            assert!(!all.iter().any(is_dunned), "{all:?}");
        }
    }
}

#[test]
fn a_corrected_price_keeps_the_payment_and_the_handover() {
    for (price, state, due, refund_due) in [(9_000, "paid", 0, 1_000), (20_000, "open", 10_000, 0)]
    {
        let mut room = sale_with_early_invoice();
        room.transfer(1, 10_000);
        room.run(HOST, "Note", json!({"number": 1, "is_handed_over": true}));
        room.run(MANAGER, "Credit", json!({"number": 1}));
        room.run(HOST, "SellLot", resale(price));
        wait_four_weeks(&mut room);
        let all = room.documents();
        assert_eq!(all[2]["state"], state);
        assert!(all[2]["handed_over_at"].is_string());
        assert_eq!(
            (cents(&all[2]["due"]), cents(&all[0]["refund_due"])),
            (due, refund_due)
        );
        assert_eq!(cents(&room.invoice(3)["carried_over"]), price - due);
        assert!(due > 0 || !room.mails(1).contains(&MailKind::InvoiceReminder));
        for who in [1, SELLER] {
            assert_eq!(obligations(&mut room, who), json!(["Winter sale"]));
        }
    }
}

#[test]
fn goodwill_leaves_the_invoice_paid_and_is_not_refunded_twice() {
    let mut room = sale_with_early_invoice();
    room.transfer(1, 10_000);
    assert_eq!(
        room.run(HOST, "RecordPayment", refund(1, 300))["state"],
        "paid"
    );
    assert_eq!(
        [Account::Fees, Account::Payable].map(|it| room.ledger_sum(it)),
        [700, 9_000]
    );
    room.run(MANAGER, "Credit", json!({"number": 1}));
    assert_eq!(cents(&room.documents()[0]["refund_due"]), 9_700);
    assert_eq!(room.ledger_sum(Account::Fees), 0);
}

#[test]
fn a_deposit_either_secures_bids_or_pays_an_invoice() {
    let mut room = sale_with_early_invoice();
    let first = json!({"number": 1});
    room.bid(1, 2, 10_000);
    assert_eq!(
        room.try_run(1, "UseDeposit", first.clone()),
        Err("bad_request")
    );
    room.bid(2, 2, 20_000);
    room.run(1, "UseDeposit", first.clone());
    let bid = json!({"lot": 3, "amount": money(10_000)});
    assert_eq!(room.try_run(1, "Bid", bid.clone()), Err("paddle_needed"));
    room.run(HOST, "Credit", first);
    assert_eq!(
        room.try_run(HOST, "SellLot", resale(LIMIT + 1)),
        Err("over_limit")
    );
    room.run(HOST, "SellLot", resale(9_000));
    room.register(1, "wallet");
    room.run(1, "Bid", bid);
}

#[test]
fn a_deposit_that_secured_bids_completes_a_recorded_payment_when_the_sale_ends() {
    for (paid, state, deposit) in [(5_000, "paid", "applied"), (4_999, "open", "in_wallet")] {
        let mut room = sale_with_early_invoice();
        room.bid(1, 2, 10_000);
        room.transfer(1, paid);
        assert_eq!(room.documents()[0]["state"], "open");
        room.run(HOST, "Cancel", json!({}));
        let logged = room.last_correction();
        assert_eq!(logged["kind"], "cancellation");
        assert_eq!(logged["by"], json!(user(HOST)));
        room.deliver_all();
        assert_eq!(room.documents()[0]["state"], state);
        assert_eq!(room.deposit(1), deposit);
    }
}

#[test]
fn a_resale_after_a_lapse_returns_the_deposit_once_and_removes_the_mark() {
    for is_applied in [false, true] {
        let mut room = sale_with_invoice(&json!({}), 2);
        let clean = room.reputation(1);
        if is_applied {
            room.run(1, "UseDeposit", json!({"number": 1}));
        }
        wait_four_weeks(&mut room);
        assert_eq!(room.ledger_sum(Account::Fees), 5_000);
        assert_ne!(room.reputation(1), clean);
        for lot in [1, 2] {
            room.run(
                HOST,
                "SellLot",
                json!({"lot": lot, "paddle": 1, "price": money(10_000)}),
            );
            assert_eq!(
                (room.balance(1), room.ledger_sum(Account::Fees)),
                (50_000, 0)
            );
        }
        assert_eq!(room.reputation(1), clean);
        assert_eq!(room.deposit(1), "returned");
        room.check_settled();
    }
}

#[test]
fn a_lost_charge_pays_its_invoice_and_a_lost_refund_is_not_sent_again() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    room.run(1, "Pay", json!({"number": 1, "pay_with": "provider"}));
    let payment = (SALE, room.provider_jobs()[0].1.payment_id());
    reconciliation::restore(&mut room.grid, 1_000);
    for (kind, minor, state) in [
        (RecordKind::Charge, 100, ItemState::UnknownPayment),
        (RecordKind::Charge, 12_975, ItemState::Booked),
        (RecordKind::Refund, 12_975, ItemState::AwaitsRepeat),
    ] {
        assert_eq!(
            reconciliation::book(&mut room.grid, kind, payment, minor),
            Done::State(state)
        );
    }
    room.deliver_all();
    assert_eq!(room.invoice(1)["invoice"]["state"], "paid");
    room.run(MANAGER, "Credit", json!({"number": 1}));
    assert!(
        room.provider_jobs()
            .iter()
            .any(|(_, task)| json!(task).get("Refund").is_some())
    );
    assert_eq!(reconciliation::owed(&mut room.grid), Some(0));
}

/// The sums of recorded money.
#[derive(Default)]
struct CashBook {
    /// By staff member and method.
    tills: BTreeMap<String, i64>,
    paddles: BTreeMap<u64, i64>,
}

fn record_at_random(room: &mut Room, dice: &mut Dice, invoice: &Value, book: &mut CashBook) {
    let (by, method) = (
        pick(dice, &[HOST, MANAGER]),
        pick(dice, &["cash", "cheque"]),
    );
    let (is_refund, is_reversal) = (dice.roll(3) == 0, dice.roll(4) == 0);
    let all = cents(&invoice["due"]) + cents(&invoice["refund_due"]);
    let minor = pick(dice, &[500, 5_000, all, all]);
    let fields = json!({"number": invoice["number"], "amount": money(minor), "method": method,
        "is_refund": is_refund, "is_reversal": is_reversal});
    if room.try_run(by, "RecordPayment", fields).is_ok() {
        let page = room.query(HOST, "Invoice", json!({"number": invoice["number"]}));
        let entries = page["payments"].as_array().expect("a list");
        let booked = &entries.last().expect("an entry")["method"];
        assert!(is_reversal || *booked == method);
        let signed = if is_refund == is_reversal {
            minor
        } else {
            -minor
        };
        let till = json!([user(by), booked]).to_string();
        let paddle = invoice["paddle"].as_u64().expect("a paddle");
        *book.tills.entry(till).or_default() += signed;
        *book.paddles.entry(paddle).or_default() += signed;
    }
}

/// Many of these commands are rejected, which must change nothing.
fn random_step(room: &mut Room, dice: &mut Dice, book: &mut CashBook) {
    let mut invoices = room.documents();
    invoices.retain(|it| it["state"] != "credit_note");
    let invoice = invoices.swap_remove(dice.roll(invoices.len() as u64) as usize);
    let (number, lot) = (&invoice["number"], &invoice["lines"][0]["lot"]);
    let buyer = invoice["paddle"].as_u64().expect("a paddle");
    let paddle = pick(dice, &[1, 2, 3, buyer]);
    let (who, price) = (
        u128::from(paddle),
        money(10_000 + 1_000 * dice.roll(9) as i64),
    );
    let (by, command, fields) = match dice.roll(18) {
        0 | 1 => (
            who,
            "Bid",
            json!({"lot": 1 + dice.roll(LOTS), "maximum": price}),
        ),
        2 => {
            for (action, named) in [("open", None), ("floor_bid", Some(paddle)), ("sell", None)] {
                let _ = room.clerk(action, json!({"paddle": named}));
            }
            return;
        }
        3 | 4 => (HOST, "InvoicePaddle", json!({"paddle": paddle})),
        5 => (
            HOST,
            "Note",
            json!({"number": number, "is_handed_over": true}),
        ),
        6 => (MANAGER, "Credit", json!({"number": number, "lots": [lot]})),
        7 | 8 => (
            HOST,
            "SellLot",
            json!({"lot": lot, "paddle": paddle, "price": price}),
        ),
        9 => (
            MANAGER,
            "ChangeBuyer",
            json!({"lot": lot, "paddle": paddle}),
        ),
        10 => (
            MANAGER,
            "UseDeposit",
            json!({"number": number, "is_reversal": dice.roll(3) == 0}),
        ),
        11 => (
            who,
            "Enrol",
            json!({"billing": billing("Ann"), "deposit_with": "wallet"}),
        ),
        12 => (who, "Pay", json!({"number": number})),
        13 => {
            if obligations(room, who) == json!([]) {
                for own in room.documents().iter().filter(|it| it["paddle"] == paddle) {
                    assert_eq!(cents(&own["due"]) + cents(&own["refund_due"]), 0, "{own}");
                }
                let _ = room.grid.submit(user(who), ForgetPerson::default().into());
            }
            room.grid.now += 2 * DAY_MS;
            return;
        }
        _ => return record_at_random(room, dice, &invoice, book),
    };
    let _ = room.try_run(by, command, fields);
}

fn check_security(room: &mut Room) {
    let page = room.query(HOST, "Paddles", json!({}));
    let lots: Vec<_> = (1..=LOTS as u32).map(|lot| room.lot_status(lot)).collect();
    for line in list(&page["paddles"]) {
        let paddle = &line["paddle"];
        let leads = lots
            .iter()
            .any(|lot| lot["state"] == "open" && lot["leader"] == paddle["paddle"]);
        assert!(!leads || paddle["deposit"] == "in_wallet", "{line}");
        assert!(cents(&line["used"]) <= LIMIT, "{line}");
    }
}

/// A paddle whose recorded money covers its invoices, less its credit notes, has no open invoice.
fn check_payers_are_not_dunned(room: &mut Room, book: &CashBook) {
    let all = room.documents();
    for (&paddle, &paid) in &book.paddles {
        let (mut invoiced, mut is_dunned) = (0, false);
        for document in all.iter().filter(|it| it["paddle"] == paddle) {
            let is_credit_note = document["state"] == "credit_note";
            let total = cents(&document["total"]);
            invoiced += if is_credit_note { -total } else { total };
            is_dunned |= document["state"] == "open";
        }
        assert!(
            !is_dunned || paid < invoiced,
            "paddle {paddle} has paid {paid} of {invoiced}: {all:?}"
        );
    }
}

fn check_tills(room: &mut Room, book: &CashBook) {
    let mut tills = BTreeMap::<String, i64>::new();
    for entry in room.documents().iter().flat_map(|it| list(&it["bookings"])) {
        let till = tills.entry(json!([entry["by"], entry["method"]]).to_string());
        *till.or_default() += cents(&entry["amount"]);
    }
    assert_eq!(tills, book.tills);
    assert_eq!(
        -room.ledger_sum(Account::Bank),
        i128::from(book.tills.values().sum::<i64>())
    );
}

#[test]
fn after_every_random_step_no_payer_is_dunned_bids_are_secured_and_tills_add_up() {
    let first: u64 = std::env::var("TEST_SEED").map_or(0, |seed| seed.parse().expect("a number"));
    for seed in first..first + if is_full_run() { 300 } else { 8 } {
        println!("TEST_SEED={seed}");
        let (mut room, mut dice, mut book) =
            (sale_with_early_invoice(), Dice(seed), CashBook::default());
        for _ in 0..80 {
            random_step(&mut room, &mut dice, &mut book);
            room.deliver_all();
            room.check_refunds_are_set_off();
            check_payers_are_not_dunned(&mut room, &book);
            check_security(&mut room);
            check_tills(&mut room, &book);
        }
    }
}
