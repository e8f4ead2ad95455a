//! Counter-entries for the staff's bookings on invoices.

use app_rules::accounts::person::MailKind;
use app_rules::payments::payment::TaskResult;
use app_rules::payments::wallet::Account;
use serde_json::{Value, json};

use super::recorded_payments::{refund, sale_with_invoice, wait_four_weeks};
use super::room::{HOST, MANAGER, Room, SELLER, billing, cents};
use super::sellers::obligations;
use crate::declared::test_grid::{money, user};

/// The total of one lot's invoice, in cents.
const TOTAL: i64 = 12_975;

fn payment(number: u32, minor: i64) -> Value {
    json!({"number": number, "amount": money(minor), "method": "cash"})
}

fn reversed(mut fields: Value) -> Value {
    fields["is_reversal"] = json!(true);
    fields
}

/// An invoice's state, amount due and refund due.
fn status(room: &mut Room, number: u32) -> Value {
    let invoice = room.invoice(number)["invoice"].take();
    json!([
        invoice["state"],
        cents(&invoice["due"]),
        cents(&invoice["refund_due"])
    ])
}

fn books(room: &Room) -> [i128; 4] {
    [Account::Bank, Account::Payable, Account::Fees, Account::Tax].map(|it| room.ledger_sum(it))
}

#[test]
fn a_full_payment_is_reversed_by_a_counter_entry_and_the_invoice_is_open_again() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    let too_much =
        |room: &mut Room, minor| room.try_run(HOST, "RecordPayment", reversed(payment(1, minor)));
    assert_eq!(too_much(&mut room, 1), Err("bad_request"));
    room.transfer(1, TOTAL);
    assert_eq!(too_much(&mut room, TOTAL + 1), Err("bad_request"));
    assert_eq!(room.reputation(1)["counts"]["paid"], 1);
    room.run(HOST, "RecordPayment", reversed(payment(1, TOTAL)));
    assert_eq!(status(&mut room, 1), json!(["open", TOTAL, 0]));
    assert_eq!(books(&room), [0; 4]);
    assert_eq!(room.lot_status(1)["state"], "sold");
    assert_eq!(room.reputation(1)["counts"]["paid"], 0);
    assert_eq!(room.last_mail(1), Some(MailKind::PaymentReversed));
    assert_eq!(room.last_correction()["kind"], "payment_reversal");
    let entries = room.invoice(1)["payments"].take();
    assert_eq!(
        [0, 1].map(|place| cents(&entries[place]["amount"])),
        [TOTAL, -TOTAL]
    );
    assert_eq!(
        json!([entries[1]["is_reversal"], entries[1]["by"]]),
        json!([true, user(HOST)])
    );
    room.run(1, "Pay", json!({"number": 1}));
    assert_eq!(room.balance(SELLER), 8_810);
    room.check_settled();
}

#[test]
fn an_online_payment_still_counts_after_a_reversal_and_goes_back_the_way_it_came() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    room.transfer(1, 10_000);
    room.run(1, "Pay", json!({"number": 1, "pay_with": "provider"}));
    room.finish_provider_job("Watch", TaskResult::Paid);
    room.run(HOST, "RecordPayment", reversed(payment(1, 10_000)));
    wait_four_weeks(&mut room);
    assert_eq!(
        status(&mut room, 1),
        json!(["open", 10_000, 0]),
        "it does not lapse"
    );
    room.run(
        HOST,
        "Correct",
        json!({"number": 1, "billing": billing("Ann Ltd")}),
    );
    assert_eq!(status(&mut room, 3), json!(["open", 10_000, 0]));
    room.run(HOST, "Credit", json!({"number": 3}));
    assert_eq!(cents(&room.invoice(3)["refund_pending"]), TOTAL - 10_000);
    assert_ne!(obligations(&mut room, 1), json!([]), "erasure waits");
    room.finish_provider_job("Refund", TaskResult::Paid);
    assert!(room.invoice(3)["refund_pending"].is_null());
    assert_eq!(obligations(&mut room, 1), json!([]));
    assert_eq!(
        (room.cash, room.balance(1), books(&room)),
        (0, 50_000, [0; 4])
    );
    room.check_settled();
}

#[test]
fn reversing_a_refund_restores_the_invoice_as_it_was() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 2);
    let refund_and_reverse = |room: &mut Room, minor| {
        let before = (status(room, 1), books(room));
        room.run(HOST, "RecordPayment", refund(1, minor));
        assert_ne!(status(room, 1), before.0);
        let too_much = room.try_run(HOST, "RecordPayment", reversed(refund(1, minor + 1)));
        assert_eq!(too_much, Err("bad_request"));
        room.run(HOST, "RecordPayment", reversed(refund(1, minor)));
        assert_eq!((status(room, 1), books(room)), before);
        before.0
    };
    room.transfer(1, TOTAL);
    assert_eq!(
        refund_and_reverse(&mut room, 5_000),
        json!(["open", TOTAL, 0])
    );
    room.transfer(1, TOTAL);
    assert_eq!(
        refund_and_reverse(&mut room, 2 * TOTAL),
        json!(["paid", 0, 0])
    );
    room.run(MANAGER, "Credit", json!({"number": 1, "lots": [2]}));
    assert_eq!(
        refund_and_reverse(&mut room, TOTAL),
        json!(["paid", 0, TOTAL])
    );
    room.grid.check();
}

#[test]
fn a_deposit_is_taken_off_an_invoice_and_returned() {
    let mut room = sale_with_invoice(&json!({}), 1);
    let reversal = reversed(json!({"number": 1}));
    assert_eq!(
        room.try_run(HOST, "UseDeposit", reversal.clone()),
        Err("bad_request")
    );
    room.transfer(1, TOTAL - 5_000);
    for who in [1, HOST] {
        assert_eq!(
            room.try_run(who, "UseDeposit", reversal.clone()),
            Err("forbidden")
        );
    }
    room.run(MANAGER, "UseDeposit", reversal);
    assert_eq!(status(&mut room, 1), json!(["open", 5_000, 0]));
    assert_eq!(
        (room.balance(1), room.deposit(1)),
        (50_000, json!("returned"))
    );
    assert_eq!(room.last_mail(1), Some(MailKind::PaymentReversed));
    assert_eq!(room.last_correction()["kind"], "deposit_reversal");
    room.transfer(1, 5_000);
    room.check_settled();
}

#[test]
fn a_handover_keeps_a_reopened_invoice_from_lapsing_until_its_note_is_removed() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    let note = |flag: &str| json!({"number": 1, flag: true});
    assert_eq!(
        room.try_run(HOST, "Note", note("is_handed_over")),
        Err("bad_request")
    );
    room.transfer(1, TOTAL);
    for fields in [
        json!({"number": 1}),
        note("is_disputed"),
        note("is_handed_over"),
    ] {
        assert_eq!(
            room.try_run(HOST, "Note", reversed(fields)),
            Err("bad_request")
        );
    }
    room.run(HOST, "Note", note("is_disputed"));
    assert_eq!(room.reputation(1)["counts"]["disputed"], 1);
    room.run(HOST, "Note", reversed(note("is_disputed")));
    assert_eq!(room.reputation(1)["counts"]["disputed"], 0);
    assert_eq!(room.last_correction()["kind"], "note_reversal");

    room.run(HOST, "Note", note("is_handed_over"));
    room.run(HOST, "RecordPayment", reversed(payment(1, TOTAL)));
    wait_four_weeks(&mut room);
    assert_eq!(status(&mut room, 1), json!(["open", TOTAL, 0]));
    room.run(HOST, "Note", reversed(note("is_handed_over")));
    wait_four_weeks(&mut room);
    assert_eq!(room.lot_status(1)["state"], "unpaid");
    room.check_settled();
}

#[test]
fn a_full_payment_list_rejects_reversals_but_accepts_the_final_payment() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    for _ in 0..25 {
        room.transfer(1, TOTAL);
        room.run(HOST, "RecordPayment", reversed(payment(1, TOTAL)));
    }
    room.transfer(1, TOTAL);
    for fields in [reversed(payment(1, TOTAL)), refund(1, TOTAL)] {
        assert_eq!(
            room.try_run(HOST, "RecordPayment", fields),
            Err("bad_request")
        );
    }
    room.check_settled();
}

#[test]
fn a_counter_entry_has_the_method_of_its_booking_but_a_refund_has_any() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    let by_cheque = |mut fields: Value| {
        fields["method"] = json!("cheque");
        fields
    };
    room.run(HOST, "RecordPayment", payment(1, 1_000));
    room.transfer(1, 2_000);
    let both = room.try_run(HOST, "RecordPayment", reversed(payment(1, 3_000)));
    assert_eq!(both, Err("bad_request"));
    for fields in [
        by_cheque(reversed(payment(1, 1_000))),
        by_cheque(refund(1, 500)),
        reversed(refund(1, 500)),
        reversed(payment(1, 1_000)),
    ] {
        room.run(HOST, "RecordPayment", fields);
    }
    let entries = room.invoice(1)["payments"].take();
    for (place, method) in [
        (2, "cash"),
        (3, "cheque"),
        (4, "cheque"),
        (5, "bank_transfer"),
    ] {
        assert_eq!(entries[place]["method"], method);
    }
}

#[test]
fn a_reversal_names_its_booking_and_cannot_exceed_it() {
    let mut room = sale_with_invoice(&json!({"deposit": null}), 1);
    for cashier in [HOST, MANAGER] {
        room.run(cashier, "RecordPayment", payment(1, 3_000));
    }
    let id_of = |entry: &Value| json!({"at": entry["at"], "by": entry["by"]});
    let booked = room.invoice(1)["payments"].take();
    let mut as_cheque = reversed(payment(1, 3_000));
    as_cheque["method"] = json!("cheque");
    assert_eq!(
        room.try_run(HOST, "RecordPayment", as_cheque),
        Err("bad_request"),
        "it fits neither till"
    );
    let reverse = |room: &mut Room, minor, original: Value| {
        let mut fields = reversed(payment(1, minor));
        fields["reverses"] = original;
        room.try_run(MANAGER, "RecordPayment", fields).map(drop)
    };
    assert_eq!(
        reverse(&mut room, 3_001, id_of(&booked[0])),
        Err("bad_request")
    );
    assert_eq!(reverse(&mut room, 3_000, id_of(&booked[0])), Ok(()));
    assert_eq!(reverse(&mut room, 1, id_of(&booked[0])), Err("bad_request"));
    // A released client names none.
    assert_eq!(reverse(&mut room, 3_000, Value::Null), Ok(()));
    let entries = room.invoice(1)["payments"].take();
    assert_eq!(
        [&entries[2]["reverses"], &entries[3]["reverses"]],
        [&id_of(&booked[0]), &id_of(&booked[1])]
    );
}
