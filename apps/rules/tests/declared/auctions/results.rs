//! The desk's commands: written bids, chosen paddle numbers, early invoices, and changed results.

use app_rules::accounts::person::MailKind::{
    BidEntered, InvoiceCredited, InvoiceIssued, LotAwarded, LotResultChanged, LotRevoked,
};
use app_rules::payments::wallet::Account;
use serde_json::{Value, json};

use super::live::live_sale;
use super::recorded_payments::wait_four_weeks;
use super::room::{DAY_MS, HOST, MANAGER, Room, SELLER, billing, cents};
use crate::declared::accounts::logins::{SESSION, start_session, wait};
use crate::declared::test_grid::{money, user};

/// A sale without tax, in which the visitor with paddle 101 has registered, and the seller gets emails.
fn sale(terms: &Value, lots: &[Value]) -> Room {
    let mut terms = terms.clone();
    terms["tax"] = json!("0");
    let mut room = live_sale(&terms, lots);
    start_session(&mut room.grid, user(SELLER), SESSION);
    room.add_desk_bidder(101);
    room
}

fn last_log_entry(room: &mut Room) -> Value {
    let entry = room.last_correction();
    let fields = ["kind", "number", "paddle", "previous_paddle", "reason"];
    let values = fields.iter().map(|field| entry[field].clone());
    values.chain([entry["amount"]["amount"].clone()]).collect()
}

/// An invoice's state, paddle and total.
fn summary(room: &mut Room, number: u32) -> Value {
    let invoice = room.invoice(number)["invoice"].take();
    json!([
        invoice["state"],
        invoice["paddle"],
        invoice["total"]["amount"]
    ])
}

#[test]
fn only_the_staff_works_at_the_desk() {
    let mut room = sale(&json!({}), &[json!({})]);
    for (command, fields) in [
        ("ChangeBuyer", json!({"lot": 1, "paddle": 1})),
        ("SellLot", json!({"lot": 1, "paddle": 1})),
        (
            "EnterWrittenBid",
            json!({"lot": 1, "paddle": 1, "maximum": money(10_000)}),
        ),
        ("InvoicePaddle", json!({"paddle": 1})),
    ] {
        for who in [1, SELLER] {
            assert_eq!(
                room.try_run(who, command, fields.clone()),
                Err("forbidden"),
                "{command}"
            );
        }
    }
}

#[test]
fn a_written_bid_competes_in_secret_and_replaces_no_users_maximum() {
    let mut room = sale(&json!({}), &[json!({}), json!({"closing": "silent"})]);
    let enter_bid = |room: &mut Room, lot: u32, paddle: u32, minor| {
        let fields = json!({"lot": lot, "paddle": paddle, "maximum": money(minor)});
        let taken = room.try_run(HOST, "EnterWrittenBid", fields);
        room.deliver_all();
        taken.map(|taken| taken["is_leading"] == true)
    };
    assert_eq!(enter_bid(&mut room, 1, 1, 20_000), Ok(true));
    assert_eq!(room.mails(1), [BidEntered]);
    assert_eq!(enter_bid(&mut room, 1, 1, 90_000), Err("bad_request"));
    assert_eq!(enter_bid(&mut room, 1, 99, 90_000), Err("not_found"));
    assert_eq!(enter_bid(&mut room, 1, 101, 555_500), Ok(true));
    assert_eq!(
        enter_bid(&mut room, 1, 101, 55_500),
        Ok(true),
        "a typo is corrected"
    );
    assert_eq!(
        last_log_entry(&mut room),
        json!(["written_bid", 1, 101, null, null, null])
    );
    for (query, fields) in [
        ("Lot", json!({"lot": 1})),
        ("Paddles", json!({})),
        ("Corrections", json!({})),
    ] {
        assert!(
            !room
                .query(HOST, query, fields)
                .to_string()
                .contains("555.00"),
            "{query}"
        );
    }
    room.act("open");
    assert_eq!(enter_bid(&mut room, 1, 2, 90_000), Err("bad_request"));
    room.act_with("floor_bid", 55_500);
    assert_eq!(room.lead(1), json!(["555.00", 101, "absentee"]));
    assert_eq!(enter_bid(&mut room, 2, 101, 30_000), Ok(true));
    assert_eq!(cents(&room.lot_status(2)["price"]), 30_000);
}

#[test]
fn chosen_paddle_numbers_are_skipped_by_the_others_and_are_invoiced_in_order() {
    let mut room = sale(&json!({}), &[json!({}), json!({}), json!({})]);
    for paddle in [999_999, 5] {
        room.add_desk_bidder(paddle);
    }
    assert_eq!(
        last_log_entry(&mut room),
        json!(["paddle_number", 5, 5, null, null, null])
    );
    for paddle in [0, 1, 5, 101, 1_000_000] {
        let sent = json!({"billing": billing("Flo"), "paddle": paddle});
        assert_eq!(
            room.try_run(HOST, "RegisterFloorBidder", sent),
            Err("bad_request"),
            "{paddle}"
        );
    }
    (4..=5).for_each(|who| room.register(who, "wallet"));
    assert_eq!(room.query(5, "Own", json!({}))["paddle"]["paddle"], 6);
    let page = room.query(HOST, "Paddles", json!({"after": 4}));
    let lines = page["paddles"].as_array().expect("a list").iter();
    let numbers: Value = lines.map(|line| line["paddle"]["paddle"].clone()).collect();
    assert_eq!(numbers, json!([5, 6, 101, 999_999]));
    for paddle in [999_999, 101, 5] {
        room.sell_next_to(paddle);
    }
    wait(&mut room.grid, 60_000);
    assert_eq!(
        [1, 2, 3].map(|number| summary(&mut room, number)[1].take()),
        [5, 101, 999_999]
    );
}

#[test]
fn a_floor_buyer_pays_and_leaves_and_a_later_lot_gets_another_invoice() {
    let mut room = sale(&json!({}), &[json!({}), json!({}), json!({})]);
    let request = json!({"paddle": 101});
    assert_eq!(
        room.try_run(HOST, "InvoicePaddle", request.clone()),
        Err("bad_request")
    );
    room.sell_next_to(101);
    room.sell_next_to(101);
    let page = room.query(HOST, "Paddles", json!({"after": 100}));
    assert_eq!(page["paddles"][0]["uninvoiced"], 2);
    assert_eq!(
        room.run(HOST, "InvoicePaddle", request.clone())["number"],
        1
    );
    assert_eq!(
        last_log_entry(&mut room),
        json!(["early_invoice", 1, 101, null, null, null])
    );
    assert_eq!(
        room.try_run(HOST, "InvoicePaddle", request),
        Err("bad_request")
    );
    assert_eq!(room.clerk("undo", json!({})), Err("bad_request"));
    room.transfer(1, 20_000);
    room.sell_next_to(101);
    room.act("end_sale");
    assert_eq!(summary(&mut room, 1), json!(["paid", 101, "200.00"]));
    assert_eq!(summary(&mut room, 2), json!(["open", 101, "100.00"]));
    assert_eq!(room.query(HOST, "Invoices", json!({}))["total"], 2);
}

#[test]
fn a_lot_changes_its_buyer_at_its_hammer_price_within_the_new_buyers_limit() {
    let mut room = sale(
        &json!({"limit": money(15_000)}),
        &[json!({}), json!({}), json!({})],
    );
    let change = |room: &mut Room, lot: u32, paddle: u32| {
        let fields = json!({"lot": lot, "paddle": paddle, "reason": "Misheard"});
        let done = room.try_run(HOST, "ChangeBuyer", fields);
        room.deliver_all();
        done.map(drop)
    };
    room.sell_next_to(1);
    room.sell_next_to(2);
    for (lot, paddle, code) in [
        (1, 1, "bad_request"),
        (1, 2, "over_limit"),
        (1, 4, "bad_request"),
        (1, 99, "not_found"),
        (3, 3, "bad_request"),
    ] {
        assert_eq!(change(&mut room, lot, paddle), Err(code), "{lot} {paddle}");
    }
    assert_eq!(change(&mut room, 2, 3), Ok(()));
    assert_eq!(room.lead(2), json!(["100.00", 3, "floor"]));
    assert_eq!(
        last_log_entry(&mut room),
        json!(["buyer", 2, 3, 2, "Misheard", "100.00"])
    );
    assert_eq!(
        (room.mails(2), room.mails(3)),
        (vec![LotAwarded, LotRevoked], vec![LotAwarded])
    );
    assert_eq!(
        [2, 3].map(|who| cents(&room.query(who, "Own", json!({}))["used"])),
        [0, 10_000]
    );
    assert_eq!(
        room.clerk("undo", json!({})),
        Err("bad_request"),
        "it would bring the first buyer back"
    );
    assert_eq!(room.query(HOST, "Invoices", json!({}))["total"], 0);
}

#[test]
fn a_paid_lot_changes_its_buyer_by_a_credit_note_and_only_a_manager_refunds() {
    let mut room = sale(&json!({}), &[json!({}), json!({})]);
    room.sell_next_to(1);
    room.sell_next_to(1);
    room.act("end_sale");
    room.run(1, "Pay", json!({"number": 1}));
    let request = json!({"lot": 2, "paddle": 101});
    assert_eq!(
        room.try_run(HOST, "ChangeBuyer", request.clone()),
        Err("forbidden")
    );
    room.run(MANAGER, "ChangeBuyer", request);
    assert_eq!(summary(&mut room, 2), json!(["credit_note", 1, "100.00"]));
    assert_eq!(summary(&mut room, 3), json!(["open", 101, "100.00"]));
    assert_eq!(room.invoice(3)["billing"]["name"], "Visitor 101");
    assert!(room.mails(1).ends_with(&[InvoiceCredited, LotRevoked]));
    assert_eq!((room.balance(1), room.balance(SELLER)), (990_000, 9_000));
    room.transfer(3, 10_000);
    assert_eq!(room.ledger_sum(Account::Payable), 9_000);
    room.check_settled();
}

#[test]
fn the_clerk_sells_below_the_reserve_only_with_a_reason() {
    let mut room = sale(&json!({}), &[json!({"reserve": money(20_000)}), json!({})]);
    let reason = json!({"reason": "The seller nodded"});
    room.act("open");
    assert_eq!(
        room.clerk("sell", reason.clone()),
        Err("bad_request"),
        "it has no bid"
    );
    room.bid_online(1, 1, 10_000);
    assert_eq!(room.clerk("pass", reason.clone()), Err("bad_request"));
    for fields in [json!({}), json!({"reason": " "})] {
        assert_eq!(room.clerk("sell", fields), Err("bad_request"));
    }
    assert_eq!(room.clerk("sell", reason).expect("sold")["state"], "sold");
    assert_eq!(
        last_log_entry(&mut room),
        json!(["below_reserve", 1, 1, null, "The seller nodded", "100.00"])
    );
    assert_eq!(
        (room.mails(1), room.mails(SELLER)),
        (vec![LotAwarded], vec![LotResultChanged])
    );
    room.act("undo");
    assert_eq!(room.mails(SELLER), [LotResultChanged; 2]);
}

#[test]
fn a_passed_lot_is_sold_during_the_sale_and_can_be_taken_back_but_not_reopened() {
    let mut room = sale(&json!({}), &[json!({"reserve": money(20_000)}), json!({})]);
    let mut request = json!({"lot": 1, "paddle": 2});
    room.act("open");
    room.bid_online(1, 1, 10_000);
    assert_eq!(
        room.try_run(HOST, "SellLot", request.clone()),
        Err("bad_request"),
        "it is open"
    );
    room.act("pass");
    assert_eq!(
        room.try_run(HOST, "SellLot", request.clone()),
        Err("bad_request"),
        "it needs a reason"
    );
    request["price"] = json!(money(20_000));
    assert_eq!(room.run(HOST, "SellLot", request.clone())["why"], "agreed");
    assert_eq!(
        last_log_entry(&mut room),
        json!(["after_sale", 1, 2, null, null, "200.00"])
    );
    assert_eq!(
        (room.mails(2), room.mails(SELLER)),
        (vec![LotAwarded], vec![LotResultChanged])
    );
    assert_eq!(
        room.try_run(HOST, "SellLot", request.clone()),
        Err("bad_request"),
        "it is sold"
    );
    for action in ["undo", "reopen"] {
        assert_eq!(
            room.clerk(action, json!({})),
            Err("bad_request"),
            "{action}"
        );
    }
    room.run(HOST, "RunLot", json!({"lot": 1, "act": "withdraw"}));
    assert_eq!(room.mails(SELLER), [LotResultChanged; 2]);
    room.run(HOST, "SellLot", request);
    room.sell_next_to(2);
    room.act("end_sale");
    assert_eq!(summary(&mut room, 1), json!(["open", 2, "300.00"]));
}

#[test]
fn after_the_sale_a_lot_is_invoiced_at_once_also_to_a_new_or_forgotten_bidder() {
    let mut room = sale(&json!({}), &[json!({}), json!({})]);
    room.sell_next_to(1);
    room.act("open");
    room.act("pass");
    room.act("end_sale");
    room.add_desk_bidder(102);
    let mut request = json!({"lot": 2, "paddle": 102});
    assert_eq!(
        room.try_run(HOST, "SellLot", request.clone()),
        Err("bad_request"),
        "it has no price"
    );
    request["price"] = json!(money(5_000));
    room.run(HOST, "SellLot", request);
    assert_eq!(summary(&mut room, 2), json!(["open", 102, "50.00"]));
    room.transfer(2, 5_000);

    wait_four_weeks(&mut room);
    assert_eq!(room.lot_status(1)["state"], "unpaid");
    assert_eq!(room.last_mail(SELLER), Some(LotResultChanged));
    assert!(room.snapshot_has("Bidder 2"));
    wait(&mut room.grid, 3 * DAY_MS);
    assert!(!room.snapshot_has("Bidder 2"));
    let mut request = json!({"lot": 1, "paddle": 2});
    assert_eq!(
        room.try_run(HOST, "SellLot", request.clone()),
        Err("bad_request"),
        "it has no address"
    );
    request["billing"] = billing("Ben");
    room.run(HOST, "SellLot", request);
    assert_eq!(summary(&mut room, 4), json!(["open", 2, "100.00"]));
    assert!(room.mails(2).ends_with(&[LotAwarded, InvoiceIssued]));
}

#[test]
fn selling_a_lot_again_reverses_its_credit_note() {
    let mut room = sale(&json!({}), &[json!({})]);
    room.sell_next_to(1);
    room.act("end_sale");
    room.run(1, "Pay", json!({"number": 1}));
    room.run(MANAGER, "Credit", json!({"number": 1}));
    assert_eq!(
        last_log_entry(&mut room),
        json!(["credit", 1, 1, null, null, null])
    );
    room.run(HOST, "SellLot", json!({"lot": 1, "paddle": 1}));
    room.run(1, "Pay", json!({"number": 3}));
    assert_eq!((room.balance(1), room.balance(SELLER)), (990_000, 9_000));
    room.check_settled();
}
