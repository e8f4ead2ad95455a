//! Consignors' accounts, statements and payouts, and debts that survive erasure.

use app_rules::UserId;
use app_rules::accounts::person::MailKind;
use app_rules::archive::ended;
use app_rules::auctions::reputation::CarryMarks;
use app_rules::auctions::saleroom::{Query, QueryKind};
use app_rules::payments::wallet::Account;
use serde_json::{Value, json};

use super::room::{DAY_MS, HOST, MANAGER, Room, SALE, SELLER, payload};
use crate::declared::accounts::logins::{SESSION, start_session, wait};
use crate::declared::archive::pack;
use crate::declared::test_grid::{money, user};

/// An ended sale with 10 % commission and no premium, in which the user n has won lot n for 100.00.
fn ended_sale(lots: &[Value]) -> Room {
    let mut room = Room::new(
        &json!({"deposit": null, "premium": [], "tax": "0", "keep_years": 0}),
        lots,
    );
    start_session(&mut room.grid, user(SELLER), SESSION);
    let own = json!({"name": "Eva Roth", "mail": "eva@example.com", "commission": [{"from": money(0), "percent": "20"}]});
    room.run(
        HOST,
        "SetConsignors",
        json!({"consignors": [{"code": "C1", "details": own}]}),
    );
    for lot in 1..=lots.len() as u32 {
        room.register_funded(lot.into(), 10_000);
        room.bid(lot.into(), lot, 10_000);
    }
    room.end();
    room
}

fn pay(room: &mut Room, number: u32) {
    room.run(number.into(), "Pay", json!({"number": number}));
}

fn due(room: &mut Room, consignor: usize) -> Value {
    room.query(HOST, "Consignors", json!({}))["consignors"][consignor - 1]["due"]["amount"].clone()
}

fn payout(code: &str, minor: i64) -> Value {
    json!({"payouts": [{"code": code, "amount": money(minor)}]})
}

pub(super) fn obligations(room: &mut Room, who: u128) -> Value {
    let query = Query::from(QueryKind::Obligations { user: user(who) });
    payload(&room.grid.query(UserId(SALE), query.into()))
}

#[test]
fn a_consignor_gets_results_statements_and_payouts_and_a_reversal_is_set_off() {
    let lot = json!({"consignor": " c1", "seller": null});
    let mut room = ended_sale(&[lot.clone(), lot.clone(), lot]);
    let issue = json!({"codes": ["C1"]});
    assert_eq!(
        room.run(HOST, "IssueStatements", issue.clone())["statements"],
        json!([])
    );
    pay(&mut room, 1);
    assert_eq!(
        room.try_run(HOST, "MarkSellersPaid", payout("C1", 8_000)),
        Err("bad_request"),
        "no statement yet"
    );
    room.run(HOST, "IssueStatements", issue.clone());
    assert_eq!(
        (due(&mut room, 1), room.balance(HOST)),
        (json!("80.00"), 100_000)
    );
    assert_eq!(
        room.try_run(HOST, "MarkSellersPaid", payout("C1", 8_001)),
        Err("bad_request")
    );
    room.run(HOST, "MarkSellersPaid", payout("C1", 8_000));
    assert_eq!(
        room.try_run(HOST, "MarkSellersPaid", payout("C1", 8_000)),
        Err("bad_request"),
        "paid twice"
    );

    room.run(MANAGER, "Credit", json!({"number": 1}));
    assert_eq!(due(&mut room, 1), "-80.00");
    (2..=3).for_each(|number| pay(&mut room, number));
    room.run(HOST, "IssueStatements", issue);
    let page = room.query(HOST, "Statement", json!({"number": 2}));
    assert_eq!(
        (&page["statement"]["reference"], &page["details"]["name"]),
        (&json!("5A1E00000000-S0002"), &json!("Eva Roth"))
    );
    assert_eq!(
        page["statement"]["lines"][0]["settlement"]["is_reversed"],
        true
    );
    assert_eq!(due(&mut room, 1), "80.00");
    assert_eq!(
        room.query(1, "Statement", json!({"number": 2})),
        "statement"
    );
    assert_eq!(
        room.query(1, "Lot", json!({"lot": 1}))["about"]["consignor"],
        Value::Null
    );
    let kinds: Vec<_> = room
        .consignor_mails()
        .into_iter()
        .map(|(_, kind)| kind)
        .collect();
    use MailKind::{
        ConsignmentChanged, LotResultChanged, SaleResults, SellerPaid, StatementIssued,
    };
    assert_eq!(
        kinds,
        [
            ConsignmentChanged,
            SaleResults,
            StatementIssued,
            SellerPaid,
            LotResultChanged,
            StatementIssued
        ]
    );

    wait(&mut room.grid, 400 * DAY_MS);
    assert!(room.snapshot_has("Eva Roth"), "she is not paid yet");
    room.run(HOST, "MarkSellersPaid", payout("c1", 8_000));
    assert_eq!(room.ledger_sum(Account::Payable), 0);
    wait(&mut room.grid, 400 * DAY_MS);
    assert!(!room.snapshot_has("Eva Roth") && !room.snapshot_has("eva@"));
    room.check_settled();
}

#[test]
fn a_payout_and_a_repayment_are_reversed_and_a_repaid_debt_lets_the_sale_be_archived() {
    let mut room = ended_sale(&[json!({"consignor": "C1", "seller": null})]);
    let book = |room: &mut Room, minor, flags: &[&str]| {
        let mut fields = payout("C1", minor);
        flags.iter().for_each(|flag| fields[*flag] = json!(true));
        if !flags.contains(&"is_reversal") {
            fields["method"] = json!("cash");
        }
        let done = room.try_run(HOST, "MarkSellersPaid", fields);
        room.deliver_all();
        done.map(|_| due(room, 1))
    };
    let (reversal, repayment) = (["is_reversal"], ["is_repayment"]);
    let reversed_repayment = ["is_repayment", "is_reversal"];
    pay(&mut room, 1);
    room.run(HOST, "IssueStatements", json!({"codes": ["C1"]}));
    for flags in [&reversal[..], &repayment, &reversed_repayment] {
        assert_eq!(book(&mut room, 1, flags), Err("bad_request"), "{flags:?}");
    }
    assert_eq!(book(&mut room, 8_000, &[]), Ok(json!("0.00")));
    assert_eq!(book(&mut room, 8_001, &reversal), Err("bad_request"));
    assert_eq!(book(&mut room, 8_000, &reversal), Ok(json!("80.00")));
    assert_eq!(room.ledger_sum(Account::Bank), 0);
    assert_eq!(room.last_correction()["kind"], "payout_reversal");
    let page = room.query(HOST, "Consignors", json!({}));
    assert_eq!(page["consignors"][0]["payouts"][1]["method"], "cash");
    assert_eq!(
        room.consignor_mails().pop(),
        Some((1, MailKind::PayoutCorrected))
    );

    assert_eq!(book(&mut room, 8_000, &[]), Ok(json!("0.00")));
    room.run(MANAGER, "Credit", json!({"number": 1}));
    assert_eq!(book(&mut room, 8_001, &repayment), Err("bad_request"));
    assert_eq!(book(&mut room, 8_000, &repayment), Ok(json!("0.00")));
    assert_eq!(room.last_correction()["kind"], "repayment");
    assert_eq!(
        book(&mut room, 8_000, &[]),
        Err("bad_request"),
        "a repayment is not paid out again"
    );
    assert_eq!(
        book(&mut room, 3_000, &reversed_repayment),
        Ok(json!("-30.00"))
    );
    room.run(HOST, "IssueStatements", json!({"codes": ["C1"]}));
    assert_eq!(
        pack(&mut room.grid, SALE).err(),
        Some(ended::Rejection::ConsignorUnpaid)
    );
    assert_eq!(book(&mut room, 3_000, &repayment), Ok(json!("0.00")));
    assert_eq!(pack(&mut room.grid, SALE).err(), None);
    assert_eq!(
        [Account::Bank, Account::Payable].map(|it| room.ledger_sum(it)),
        [0, 0]
    );
    room.check_settled();
}

#[test]
fn a_code_is_erased_with_its_consignors_details() {
    let mut room = ended_sale(&[json!({"consignor": "Winterbottom", "seller": null})]);
    room.run(HOST, "Credit", json!({"number": 1}));
    assert!(room.snapshot_has("Winterbottom"));
    wait(&mut room.grid, 400 * DAY_MS);
    assert!(!room.snapshot_has("Winterbottom") && !room.snapshot_has("winterbottom"));
}

#[test]
fn proceeds_move_to_the_corrected_consignor_unless_they_are_in_a_wallet() {
    let mut room = ended_sale(&[json!({"consignor": "C1"}), json!({})]);
    (1..=2).for_each(|number| pay(&mut room, number));
    room.run(HOST, "IssueStatements", json!({"codes": ["C1"]}));
    room.edit(json!({"label": "1", "consignor": "C2"}))
        .expect("corrected");
    room.run(HOST, "IssueStatements", json!({"codes": ["C2"]}));
    assert_eq!(
        [1, 3].map(|number| due(&mut room, number)),
        ["0.00", "90.00"]
    );
    assert_eq!(
        [Account::Payable, Account::Fees].map(|it| room.ledger_sum(it)),
        [9_000, 2_000]
    );
    assert_eq!(
        room.edit(json!({"label": "2", "consignor": "C2"})),
        Err("bad_request")
    );
    assert_eq!(
        room.edit(json!({"label": "1", "title": "Jug"})),
        Err("bad_request"),
        "the sale has ended"
    );
    room.check_settled();
}

#[test]
fn an_iban_with_a_typo_is_rejected_and_a_detail_stays_until_it_is_cleared() {
    let mut room = ended_sale(&[json!({})]);
    let bank = |number| json!({"consignors": [{"code": "C1", "details": {"bank": {"holder": "Eva", "number": number}}, "clear": ["mail"]}]});
    assert_eq!(
        room.try_run(HOST, "SetConsignors", bank("DE89 3704 0044 0532 0130 01")),
        Err("bad_request")
    );
    for number in ["12345678", "de89 3704 0044 0532 0130 00"] {
        room.run(HOST, "SetConsignors", bank(number));
    }
    let details = room.query(HOST, "Consignors", json!({}))["consignors"][0]["details"].clone();
    assert_eq!(
        (&details["name"], &details["mail"]),
        (&json!("Eva Roth"), &Value::Null)
    );
}

#[test]
fn a_sellers_debt_is_set_off_against_their_next_proceeds() {
    let mut room = ended_sale(&[json!({}), json!({})]);
    assert_eq!(room.mails(SELLER), [MailKind::SaleResults]);
    pay(&mut room, 1);
    room.grid
        .transfer(user(SELLER), user(9), 5_000)
        .expect("sent");
    room.run(MANAGER, "Credit", json!({"number": 1}));
    assert_eq!(room.ledger_sum(Account::Owed), -5_000);
    pay(&mut room, 2);
    assert_eq!(
        (room.balance(SELLER), room.ledger_sum(Account::Owed)),
        (4_000, 0)
    );
    room.run(HOST, "IssueStatements", json!({"codes": [user(SELLER)]}));
    let statement = room.query(SELLER, "Statement", json!({"number": 1}))["statement"].clone();
    assert_eq!(
        (&statement["in_wallet"], &statement["balance"]),
        (&json!(money(9_000)), &json!(money(0)))
    );
    room.check_settled();
}

#[test]
fn a_bidder_is_bound_from_their_first_bid_until_their_invoice_is_settled() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    (1..=2).for_each(|who| room.register_funded(who, 50_000));
    room.bid(2, 1, 10_000);
    room.bid(1, 1, 20_000);
    assert_eq!(
        [1, 2].map(|who| obligations(&mut room, who)),
        [json!(["Winter sale"]), json!(["Winter sale"])]
    );
    room.end();
    assert_eq!(obligations(&mut room, 2), json!([]));
    assert_eq!(obligations(&mut room, 1), json!(["Winter sale"]));
    (0..3).for_each(|_| wait(&mut room.grid, 7 * DAY_MS / 2));
    assert_eq!(obligations(&mut room, 1), json!([]));

    // The unpaid mark waits at the address for its next user, and expires as it would have.
    let handle = user(77).0;
    for (who, is_erased) in [(1, true), (3, false), (3, false)] {
        let carry = CarryMarks {
            user: user(who),
            handle,
            is_erased,
        };
        room.grid.submit(user(who), carry.into()).expect("carried");
        room.deliver_all();
    }
    assert_eq!(
        [3, 77].map(|who| room.reputation(who)["counts"]["unpaid"].clone()),
        [1, 0]
    );
    assert_eq!(
        room.reputation(3)["marks"][0]["until"],
        room.reputation(1)["marks"][0]["until"]
    );
}

#[test]
fn the_account_names_each_consignor_without_an_account_as_a_seller_of_their_own() {
    let of = |code: &str| json!({"consignor": code, "seller": null});
    let lots = [of("C1"), of("C2"), of("c1"), json!({"seller": null})];
    let mut room = Room::new(&json!({}), &lots);
    let account = room.query(HOST, "Account", json!({}));
    let seller = |lot: usize| account["lots"][lot]["seller"].clone();
    assert_eq!(seller(0), seller(2));
    assert_ne!(seller(0), seller(1));
    assert_ne!(seller(0), seller(3));
    assert_eq!(seller(3), json!(user(HOST)));
    let own = room.query(HOST, "Account", json!({"seller": seller(0)}));
    assert_eq!(own["total"], 2);
    // Proceeds for that ID would go to a wallet that has no owner.
    let edit = json!({"label": "4", "seller": seller(0)});
    assert_eq!(room.edit(edit), Err("bad_request"));
}

#[test]
fn a_commission_that_takes_the_whole_hammer_price_still_contains_its_tax() {
    let terms = json!({"deposit": null, "premium": [], "commission_minimum": money(15_000)});
    let mut room = Room::new(&terms, &[json!({"consignor": "C1", "seller": null})]);
    room.register_funded(1, 20_000);
    room.bid(1, 1, 10_000);
    room.end();
    pay(&mut room, 1);
    let settlement = &room.query(HOST, "Account", json!({}))["lots"][0]["settlement"];
    let parts = ["commission", "commission_tax", "proceeds"].map(|part| &settlement[part]);
    assert_eq!(json!(parts), json!([8_403, 1_597, 0].map(money)));
}

#[test]
fn a_statement_marks_the_commission_whose_tax_the_margin_scheme_hides() {
    let taxes = json!({"commission": {"percent": "20", "is_included": true}});
    let terms = json!({"deposit": null, "premium": [], "tax_rule": "margin", "taxes": taxes});
    let lots = ["margin", "standard"].map(|rule| json!({"consignor": "C1", "tax_rule": rule}));
    let mut room = Room::new(&terms, &lots);
    room.register_funded(1, 30_000);
    room.bid(1, 1, 10_000);
    room.bid(1, 2, 10_000);
    room.end();
    pay(&mut room, 1);
    room.run(HOST, "IssueStatements", json!({"codes": ["C1"]}));
    let lines = &room.query(HOST, "Statement", json!({"number": 1}))["statement"]["lines"];
    let goods = [0, 1].map(|line| &lines[line]["margin_goods"]);
    assert_eq!(json!(goods), json!(["second_hand", null]));
}

#[test]
fn a_bidder_on_a_lot_cannot_become_its_consignor() {
    let mut room = Room::new(&json!({"deposit": null}), &[json!({"seller": null})]);
    (1..=2).for_each(|who| room.add_bidder(who, 100_000));
    room.run(1, "Bid", json!({"lot": 1, "maximum": money(10_000)}));
    let consigned = |who| json!({"label": "1", "consignor": user(who)});
    assert_eq!(room.edit(consigned(1)), Err("bad_request"));
    room.edit(consigned(2))
        .expect("this user has not bid on it");
}
