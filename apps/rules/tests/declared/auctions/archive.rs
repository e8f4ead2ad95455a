//! Archiving sales with lots: only settled sales leave memory, and late input still reaches them.

use app_rules::archive::ended::{self, Rejection};
use app_rules::archive::pack_id;
use app_rules::auctions::auction::{self, Actor};
use app_rules::payments::payment::TaskResult;
use app_rules::{
    Answer, ArchivedEntity, Command, LEVEL_SALE_ARCHIVING, Named, Query, Reply, Unit, domains,
};
use grid_core::Space as _;
use serde_json::{Value, json};

use super::room::{DAY_MS, HOST, MANAGER, Room, SALE, SELLER, billing};
use crate::declared::archive::{
    ITEM, archive, now, offer, pack, pass_time, pending_reloads, query_partition, reload, run,
    submit_archival, vase,
};
use crate::declared::test_grid::{TestGrid, money, user};

fn command(who: u128, name: &str, fields: &Value) -> Command {
    let command = serde_json::from_value(json!({"Saleroom": {name: fields}})).expect("a command");
    let by = Actor::new(user(who), who == MANAGER);
    Command::Domain(Named(domains::Issued { by, command }))
}

fn query(who: u128, name: &str, mut fields: Value) -> Query {
    fields["sale_id"] = json!(SALE);
    let query = json!({"Saleroom": {"by": Actor::new(user(who), false), "wanted": {name: fields}}});
    Query::Domain(Named(serde_json::from_value(query).expect("a query")))
}

/// A sale whose one lot the first user has paid at the provider.
fn paid_sale() -> Room {
    let mut room = Room::new(&json!({"keep_years": 0}), &[json!({})]);
    room.register_funded(1, 5_000);
    room.bid(1, 1, 10_000);
    room.end();
    room.run(1, "Pay", json!({"number": 1, "pay_with": "provider"}));
    room.finish_provider_job("Watch", TaskResult::Paid);
    room
}

#[test]
fn a_sale_stays_in_memory_until_all_its_money_is_settled() {
    let mut room = Room::new(&json!({}), &[json!({"consignor": "C1", "seller": null})]);
    let reason = |room: &mut Room| pack(&mut room.grid, SALE).err();
    room.register_funded(1, 50_000);
    room.register(2, "provider");
    room.finish_provider_job("Watch", TaskResult::Held);
    room.bid(1, 1, 10_000);
    assert_eq!(reason(&mut room), Some(Rejection::NotEnded));
    room.end();
    assert_eq!(reason(&mut room), Some(Rejection::InvoiceOpen));
    room.run(1, "Pay", json!({"number": 1}));
    assert_eq!(
        reason(&mut room),
        Some(Rejection::PaymentOpen),
        "a card still holds a deposit"
    );
    room.finish_provider_job("Release", TaskResult::Lapsed);
    assert_eq!(reason(&mut room), Some(Rejection::ConsignorUnpaid));
    room.run(HOST, "IssueStatements", json!({"codes": ["C1"]}));
    assert_eq!(reason(&mut room), Some(Rejection::ConsignorUnpaid));
    let due = room.query(HOST, "Consignors", json!({}))["consignors"][0]["due"].clone();
    let payouts = json!({"payouts": [{"code": "C1", "amount": due}]});
    room.try_run(HOST, "MarkSellersPaid", payouts)
        .expect("it is due");
    // The payout's posting is still in flight, and needs no reload.
    archive(&mut room.grid, SALE);
    assert_eq!(pending_reloads(&room.grid), []);
    room.check_settled();
}

#[test]
fn a_sale_answers_from_its_pack_and_only_a_real_change_reloads_it() {
    let mut room = paid_sale();
    let queries = [
        query(2, "Catalogue", json!({})),
        query(2, "Lot", json!({"lot": 1})),
        query(1, "Invoice", json!({"number": 1})),
        query(2, "Invoice", json!({"number": 1})),
        query(SELLER, "Account", json!({})),
    ];
    let answers = |room: &mut Room| {
        queries
            .each_ref()
            .map(|query| query_partition(&mut room.grid, SALE, query))
    };
    let (before, own) = (answers(&mut room), room.query(1, "Own", json!({})));
    let archived = archive(&mut room.grid, SALE);
    assert!(!room.snapshot_has("Bidder 1"));
    assert_eq!(
        answers(&mut room).to_vec(),
        vec![Answer::Away(archived.0); 5]
    );
    let mut unpacked = ArchivedEntity::new(SALE, &archived.1).expect("as packed");
    assert_eq!(
        queries.each_ref().map(|query| unpacked.query(query)),
        before
    );
    let people = ArchivedEntity::describe(SALE, &archived.1)
        .expect("as packed")
        .people;
    assert_eq!((people.len(), json!(people[&user(1)].sale)), (2, own));

    let credit = json!({"sale_id": SALE, "number": 1});
    for no_op in [
        command(
            1,
            "Bid",
            &json!({"sale_id": SALE, "lot": 1, "amount": money(90_000)}),
        ),
        command(
            2,
            "Watch",
            &json!({"sale_id": SALE, "lot": 1, "stop": true}),
        ),
        command(2, "Credit", &credit),
    ] {
        assert_eq!(
            run(&mut room.grid, SALE, no_op.clone()),
            Reply::Away(archived.0)
        );
        (_, unpacked) = unpacked
            .check_rejected(no_op, Unit::RULES, now(&room.grid))
            .expect("no reload");
    }
    let rejection = unpacked.check_rejected(
        command(MANAGER, "Credit", &credit),
        Unit::RULES,
        now(&room.grid),
    );
    assert!(rejection.is_none());
    reload(&mut room.grid, &archived);
    assert_eq!(answers(&mut room), before);
    room.run(MANAGER, "Credit", credit);
    room.finish_provider_job("Refund", TaskResult::Paid);
    assert_eq!(room.invoice(2)["invoice"]["corrects"], 1);
    room.check_settled();
}

#[test]
fn a_job_result_and_the_end_of_retention_each_reload_a_sale() {
    let mut room = paid_sale();
    room.run(HOST, "Note", json!({"number": 1, "is_handed_over": true}));
    let archived = archive(&mut room.grid, SALE);
    room.finish_provider_job("Receipt", TaskResult::Paid);
    assert_eq!(pending_reloads(&room.grid), [archived.0]);
    reload(&mut room.grid, &archived);

    let archived = archive(&mut room.grid, SALE);
    room.grid.now += 300 * DAY_MS;
    assert_eq!(pending_reloads(&room.grid), []);
    room.grid.now += 70 * DAY_MS;
    assert_eq!(pending_reloads(&room.grid), [archived.0]);
    reload(&mut room.grid, &archived);
    pass_time(&mut room.grid);
    assert_eq!(room.invoice(1)["billing"], Value::Null);
    archive(&mut room.grid, SALE);
    assert_eq!(pending_reloads(&room.grid), []);
}

#[test]
fn a_discarded_draft_leaves_memory_from_level_23_on_and_keeps_its_id() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_SALE_ARCHIVING - 1;
    let terms = json!({"title": "Draft", "currency": "EUR", "first_end": "2030-01-01T00:00:00Z", "issuer": billing("Hall")});
    let create = command(
        HOST,
        "Create",
        &json!({"sale_id": SALE, "terms": terms, "seed": vec![7; 32]}),
    );
    run(&mut grid, SALE, create.clone());
    assert_eq!(pack(&mut grid, SALE), Err(Rejection::NotEnded));
    run(
        &mut grid,
        SALE,
        command(HOST, "Cancel", &json!({"sale_id": SALE})),
    );
    let (away, _) = pack(&mut grid, SALE).expect("discarded");
    assert_eq!(
        submit_archival(&mut grid, ended::Command::Leave(away)),
        Err(Rejection::NotFound)
    );
    grid.rules = LEVEL_SALE_ARCHIVING;
    archive(&mut grid, SALE);
    assert_eq!(run(&mut grid, SALE, create), Reply::Away(away));
}

#[test]
fn a_single_auction_and_its_invoice_are_archived_independently() {
    let mut grid = TestGrid::new();
    grid.pay_in(user(1), 100);
    let (auction_id, _) = offer(&mut grid, 1, vase());
    let bid = auction::Command::PlaceBid {
        auction_id,
        bidder: user(1),
        amount: 100,
    };
    run(&mut grid, ITEM.0, Command::Auction(bid));
    grid.now += 1_000;
    let invoice = command(
        MANAGER,
        "InvoiceAuction",
        &json!({"auction_id": auction_id, "issuer": billing("Hall")}),
    );
    run(&mut grid, ITEM.0, invoice.clone());
    let auction = archive(&mut grid, auction_id.0);
    let pack_id = pack_id::of_invoice(auction_id.0);
    assert_eq!(
        pack_id.to_string(),
        "fd9d6836-cdb1-450b-9884-a29cd141d971",
        "databases store this ID"
    );
    assert_eq!(pack(&mut grid, pack_id), Err(Rejection::InvoiceOpen));
    run(
        &mut grid,
        ITEM.0,
        command(1, "Pay", &json!({"sale_id": auction_id, "number": 1})),
    );
    pass_time(&mut grid);
    assert_eq!(
        pending_reloads(&grid),
        [],
        "the payment does not need the auction"
    );
    let (away, _) = archive(&mut grid, pack_id);
    reload(&mut grid, &auction);
    assert_eq!(
        run(&mut grid, ITEM.0, invoice),
        Reply::Away(away),
        "no second invoice"
    );
}
