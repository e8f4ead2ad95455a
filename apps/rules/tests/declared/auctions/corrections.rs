//! Corrections to a published sale, and their effects on bids.

use app_rules::accounts::person::MailKind;
use app_rules::auctions::auction::Actor;
use app_rules::{LEVEL_CONSIGNMENT, Moment, UserId};
use grid_core::Timestamp;
use serde_json::{Value, json};

use super::room::{DAY_MS, HOST, HOUR_MS, MANAGER, Room, SALE, SELLER, billing, payload};
use crate::declared::accounts::logins::{SESSION, start_session, wait};
use crate::declared::test_grid::{TestGrid, money, user};

fn at(ms: u64) -> Moment {
    Moment(Timestamp::from_millis(ms))
}

fn run_until(room: &mut Room, end_ms: u64) {
    for before in [1_000, 500, 0] {
        let ms = end_ms - before - room.grid.now;
        wait(&mut room.grid, ms);
    }
    room.deliver_all();
}

#[test]
fn an_edit_changes_only_its_fields_and_needs_confirmation_once_there_are_bids() {
    let mut room = Room::new(&json!({}), &[json!({"reserve": money(40_000), "tax": "7"})]);
    room.register_funded(1, 5_000);
    room.bid(1, 1, 10_000);
    let before = room.query(HOST, "Lot", json!({"lot": 1}))["about"].clone();
    let lots = json!([{"label": "001", "title": "Jug"}, {"label": "2", "title": "No price"}]);
    let preview = room.run(HOST, "EditLots", json!({"lots": lots, "dry_run": true}));
    let expected = json!({"label": "1", "lot": 1, "fields": ["title"], "has_bids": true, "previous_title": "Vase"});
    assert_eq!(preview["lots"][0], expected);
    assert!(preview["lots"][1]["error"].is_string(), "{preview}");
    assert_eq!(
        room.try_run(HOST, "EditLots", json!({"lots": lots, "confirm": true})),
        Err("bad_request")
    );
    assert_eq!(
        room.try_run(HOST, "EditLots", json!({"lots": [lots[0]]})),
        Err("confirmation_needed")
    );
    assert_eq!(room.query(HOST, "Lot", json!({"lot": 1}))["about"], before);

    room.edit(lots[0].clone()).expect("confirmed");
    let mut renamed = before;
    renamed["title"] = "Jug".into();
    assert_eq!(room.query(HOST, "Lot", json!({"lot": 1}))["about"], renamed);
    let log = room.query(HOST, "Corrections", json!({}))["corrections"].clone();
    assert_eq!(
        (&log[0]["by"], &log[0]["fields"], &log[1]),
        (&json!(user(HOST)), &json!(["title"]), &Value::Null)
    );
    for (field, value) in [
        ("start", json!(money(1))),
        ("fee", json!(money(1))),
        ("reserve", json!(money(50_000))),
        ("ends_at", json!(at(HOUR_MS))),
    ] {
        assert_eq!(
            room.edit(json!({"label": "1", field: value})),
            Err("bad_request"),
            "{field}"
        );
    }
    assert_eq!(
        room.edit(json!({"label": "1", "seller": user(1)})),
        Err("bad_request"),
        "the bidder"
    );
}

#[test]
fn a_lowered_reserve_is_met_by_the_leaders_maximum() {
    let mut room = Room::new(&json!({}), &[json!({"reserve": money(100_000)})]);
    start_session(&mut room.grid, user(SELLER), SESSION);
    room.add_bidder(1, 5_000);
    room.run(1, "Bid", json!({"lot": 1, "maximum": money(90_000)}));
    room.edit(json!({"label": "1", "reserve": money(95_000)}))
        .expect("lower");
    assert_eq!(
        (room.lot_status(1)["price"].clone(), room.mails(1)),
        (json!(money(10_000)), vec![])
    );
    room.edit(json!({"label": "1", "reserve": money(80_000)}))
        .expect("lower");
    assert_eq!(room.mails(1), [MailKind::ReserveMet]);
    assert_eq!(room.mails(SELLER), [MailKind::ConsignmentChanged; 2]);
    room.end();
    let now = room.lot_status(1);
    assert_eq!(
        (&now["state"], &now["price"]),
        (&json!("sold"), &json!(money(80_000)))
    );
}

#[test]
fn a_changed_description_or_a_revived_bid_frees_the_bidder_and_nothing_else_does() {
    let mut room = Room::new(
        &json!({}),
        &[json!({}), json!({}), json!({"closing": "silent"})],
    );
    (1..=2).for_each(|who| room.add_bidder(who, 5_000));
    wait(&mut room.grid, HOUR_MS + 60_000);
    (1..=3).for_each(|lot| room.bid(1, lot, 10_000));
    let withdraw = |room: &mut Room, who, lot| {
        let result = room
            .try_run(who, "WithdrawBid", json!({"lot": lot}))
            .map(drop);
        room.deliver_all();
        result
    };
    room.edit(json!({"label": "1", "estimate_low": money(1), "pictures": ["0".repeat(32)]}))
        .expect("edited");
    assert_eq!(
        (withdraw(&mut room, 1, 1), room.mails(1)),
        (Err("bid_binds"), vec![])
    );
    room.edit(json!({"label": "1", "condition": "Cracked"}))
        .expect("edited");
    assert_eq!(room.mails(1), [MailKind::LotChanged]);
    assert_eq!(withdraw(&mut room, 1, 1), Ok(()));

    room.bid(2, 2, 20_000);
    room.run(HOST, "WithdrawBid", json!({"lot": 2, "paddle": 2}));
    assert_eq!(room.mails(1).last(), Some(&MailKind::LeadingAgain));
    assert_eq!(withdraw(&mut room, 1, 2), Ok(()));
    assert_eq!(room.reputation(1)["index"], 50);

    assert_eq!(withdraw(&mut room, 1, 3), Ok(()));
    assert_eq!(
        room.reputation(1)["counts"]["withdrawn"],
        1,
        "a silent bid in the last hour"
    );
    room.register(1, "wallet");
    assert_eq!(
        room.query(HOST, "Paddles", json!({}))["paddles"][0]["reputation"],
        33
    );
}

#[test]
fn notices_that_bind_and_the_first_outbid_notice_of_a_lot_are_not_rate_limited() {
    let mut room = Room::new(&json!({}), &[json!({}), json!({})]);
    (1..=2).for_each(|who| room.add_bidder(who, 5_000));
    for round in 1..=10 {
        room.bid(1, 1, 20_000 * round);
        room.bid(
            2,
            1,
            20_000 * round + 10_000 + 10_000 * i64::from(round > 9),
        );
        wait(&mut room.grid, 10_000);
    }
    assert_eq!(room.mails(1), [MailKind::Outbid; 7]);
    room.bid(1, 2, 10_000);
    room.bid(2, 2, 20_000);
    room.run(HOST, "WithdrawBid", json!({"lot": 2, "paddle": 2}));
    assert_eq!(
        room.mails(1)[7..],
        [MailKind::Outbid, MailKind::LeadingAgain]
    );
}

#[test]
fn every_bidder_is_notified_once_of_a_new_end_or_a_postponement() {
    let lots = [
        json!({"closing": "silent"}),
        json!({"ends_at": at(3 * HOUR_MS), "consignor": "C1"}),
    ];
    let mut room = Room::new(&json!({"deposit": null}), &lots);
    room.run(
        HOST,
        "SetConsignors",
        json!({"consignors": [{"code": "C1", "details": {"mail": "eva@example.com"}}]}),
    );
    // More than one batch.
    let bidders = 100..170;
    for who in bidders.clone() {
        start_session(&mut room.grid, user(who), SESSION);
        room.register(who, "wallet");
        room.bid(who, 1, 10_000);
    }
    room.edit(json!({"label": "1", "ends_at": at(4 * HOUR_MS)}))
        .expect("later");
    assert_eq!(
        room.try_run(HOST, "Postpone", json!({"next_end": at(2 * HOUR_MS)})),
        Err("bad_request")
    );
    room.run(
        HOST,
        "Postpone",
        json!({"next_end": at(DAY_MS + 3 * HOUR_MS)}),
    );
    (0..3).for_each(|_| wait(&mut room.grid, 10));
    for who in bidders {
        assert_eq!(
            room.mails(who),
            [MailKind::LotEndMoved, MailKind::SalePostponed],
            "{who}"
        );
    }
    assert_eq!(room.consignor_mails(), [(1, MailKind::SalePostponed)]);
    wait(&mut room.grid, 5 * HOUR_MS);
    assert_eq!(
        [1, 2].map(|lot| room.lot_status(lot)["ends_at"].clone()),
        [4, 3].map(|hours| json!(at(DAY_MS + hours * HOUR_MS)))
    );
    run_until(&mut room, DAY_MS + 3 * HOUR_MS);
    assert_eq!(
        [1, 2].map(|lot| room.lot_status(lot)["state"].clone()),
        ["open", "passed"]
    );
}

#[test]
fn a_passed_lot_is_offered_to_its_best_bidder_at_the_sellers_price() {
    let mut room = Room::new(
        &json!({"deposit": null, "premium": []}),
        &[json!({"reserve": money(100_000)})],
    );
    (1..=2).for_each(|who| room.add_bidder(who, 100_000));
    room.bid(2, 1, 10_000);
    room.bid(1, 1, 60_000);
    assert_eq!(
        room.try_run(HOST, "Offer", json!({"lot": 1})),
        Err("bad_request"),
        "it is open"
    );
    room.end();
    let has_billing = |room: &mut Room| {
        let paddles = room.query(HOST, "Paddles", json!({}));
        [0, 1].map(|place| paddles["paddles"][place]["billing"].is_object())
    };
    assert_eq!(has_billing(&mut room), [true, false]);
    room.run(HOST, "Offer", json!({"lot": 1, "price": money(90_000)}));
    assert_eq!(room.mails(1).last(), Some(&MailKind::PassedLotOffer));
    room.run(1, "AnswerOffer", json!({"lot": 1}));
    let accept = json!({"lot": 1, "billing": billing("Ann")});
    assert_eq!(
        room.try_run(2, "AnswerOffer", accept.clone()),
        Err("not_found"),
        "it goes to no other bidder"
    );
    room.run(HOST, "Offer", json!({"lot": 1, "price": money(80_000)}));
    room.run(1, "AnswerOffer", accept);
    room.run(1, "Pay", json!({"number": 1}));
    assert_eq!(
        (room.balance(1), room.lot_status(1)["state"].clone()),
        (20_000, json!("sold"))
    );
    wait(&mut room.grid, 30 * DAY_MS);
    assert_eq!(has_billing(&mut room), [false, false]);
    room.check_settled();
}

#[test]
fn a_held_lot_delays_no_other_invoice_except_in_a_sale_published_earlier() {
    for (level, early) in [(LEVEL_CONSIGNMENT, 1), (LEVEL_CONSIGNMENT - 1, 0)] {
        let mut grid = TestGrid::new();
        grid.rules = level;
        let mut room = Room::on_grid(grid, &json!({}), &[json!({}), json!({})]);
        room.grid.rules = LEVEL_CONSIGNMENT;
        room.register_funded(1, 100_000);
        room.bid(1, 1, 10_000);
        room.run(HOST, "RunLot", json!({"lot": 2, "act": "hold_back"}));
        run_until(&mut room, 2 * HOUR_MS);
        assert_eq!(room.query(HOST, "Invoices", json!({}))["total"], early);
        if early == 1 {
            assert_eq!(
                room.try_run(HOST, "RunLot", json!({"lot": 1, "act": "withdraw"})),
                Err("bad_request")
            );
            room.run(1, "Pay", json!({"number": 1}));
        }
        room.run(
            HOST,
            "RunLot",
            json!({"lot": 2, "act": "release", "ends_at": at(3 * HOUR_MS)}),
        );
        room.bid(1, 2, 10_000);
        run_until(&mut room, 3 * HOUR_MS);
        let lines = room.invoice(early + 1)["invoice"]["lines"].clone();
        assert_eq!(lines.as_array().map(Vec::len), Some(2 - early as usize));
        room.run(1, "Pay", json!({"number": early + 1}));
        assert_eq!(room.balance(1), 100_000 - 2 * 12_975);
        room.check_settled();
    }
}

#[test]
fn an_issued_invoice_keeps_its_issuer_until_the_staff_replaces_it_and_no_money_moves() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    room.add_bidder(1, 50_000);
    room.bid(1, 1, 10_000);
    room.end();
    room.run(1, "Pay", json!({"number": 1}));
    let mut terms = room.query(HOST, "Catalogue", json!({}))["sale"]["terms"].clone();
    terms["issuer"]["tax_id"] = "DE123456789".into();
    room.run(HOST, "SetSale", json!({"terms": terms}));
    assert_eq!(room.invoice(1)["issuer"]["tax_id"], Value::Null);
    terms["tax"] = "7".into();
    assert_eq!(
        room.try_run(HOST, "SetSale", json!({"terms": terms})),
        Err("bad_request")
    );

    let (books, renamed) = (
        room.grid.books(),
        json!({"number": 1, "billing": billing("Ann Ltd")}),
    );
    assert_eq!(
        room.try_run(1, "Correct", renamed.clone()),
        Err("invoice_not_open")
    );
    assert_eq!(
        room.run(HOST, "Correct", renamed),
        json!({"number": 3, "state": "paid"})
    );
    let pages = [2, 3].map(|number| room.invoice(number));
    assert_eq!(
        pages
            .each_ref()
            .map(|page| page["issuer"]["tax_id"].clone()),
        [Value::Null, json!("DE123456789")]
    );
    assert_eq!(
        (&pages[1]["billing"]["name"], room.grid.books()),
        (&json!("Ann Ltd"), books)
    );
    assert_eq!(room.mails(1).last(), Some(&MailKind::InvoiceCorrected));
    room.run(MANAGER, "Credit", json!({"number": 3}));
    assert_eq!((room.balance(1), room.balance(SELLER)), (50_000, 0));
    room.check_settled();
}

#[test]
fn whole_descriptions_codes_and_lot_numbers_are_found_also_after_a_restart() {
    let text = "Turned columns. ".repeat(50) + "Signed Quillfeather, graded MS-65.";
    let mut room = Room::new(
        &json!({}),
        &[
            json!({"label": "0250", "description": text}),
            json!({"title": "A lot of 25 PR70 coins"}),
        ],
    );
    wait(&mut room.grid, 1);
    for (query, lot) in [
        ("quillfeather", 1),
        ("ms65", 1),
        ("MS 65", 1),
        ("Lot 250", 1),
        ("#250", 1),
        ("250", 1),
        ("pr-70", 2),
        ("lot 2", 2),
    ] {
        let wanted = json!({"Find": {"asked": {"q": query}, "from": {"Sale": [SALE, 0]}}});
        let by = Actor::new(user(1), false);
        let request = serde_json::from_value(json!({"Saleroom": {"by": by, "wanted": wanted}}))
            .expect("a query");
        let found = payload(&room.grid.query(UserId(SALE), request));
        let lots: Vec<_> = found[0]["lots"]
            .as_array()
            .expect("lots")
            .iter()
            .map(|it| it["lot"].clone())
            .collect();
        assert_eq!(lots, [lot], "{query}");
    }
}

#[test]
fn weights_decide_the_promoters_draw() {
    let promoter =
        json!({"every_s": 60, "one_in": 1, "most": money(50_000), "budget": money(90_000)});
    for (heavy, expected) in [("bid_to", [1, 1]), ("bid_from", [1, 2])] {
        let terms = json!({"promoter": promoter, "promoter_weights": [{heavy: money(15_000), "weight": 100}]});
        let mut room = Room::new(&terms, &[json!({"closing": "silent"})]);
        for (who, minor) in [(1, 10_000), (2, 20_000)] {
            room.register_funded(who, 5_000);
            room.bid(who, 1, minor);
        }
        wait(&mut room.grid, 60_000);
        let drawn = room.query(1, "Draws", json!({}))["draws"][0].clone();
        assert_eq!(drawn["draw"]["doubled"], json!(expected), "{drawn}");
        assert_eq!(drawn["weights"][expected[1] - 1], 100);
    }
}
