//! Ownership and conflicts of interest, at the feature level that has these rules and at the one before.

use app_rules::auctions::auction;
use app_rules::domains::Command;
use app_rules::host::{HostedKind, SetHost};
use app_rules::ids::Actor;
use app_rules::ticketing::order::CancelEvent;
use app_rules::{LEVEL_ACCESS_CONTROL, Reply, budget};
use serde_json::{Value, json};

use crate::declared::archive::{offer, run, vase};
use crate::declared::auctions::room::{HOST, Room, SALE, billing};
use crate::declared::desk::refunds_and_webhooks::refund_of;
use crate::declared::desk::requests::{file_request, mark_present, send_desk, set_staff};
use crate::declared::test_grid::{TestGrid, money, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, buy, current_order, grid_with_seats_at_level, host,
};

/// The user whom `Room` gives the role manager.
const MANAGER: u128 = 52;
const OTHER_MANAGER: u128 = 53;
const NEW_HOST: u128 = 60;

fn sale_with_a_bid() -> Room {
    let lots = [json!({"reserve": money(50_000)}), json!({"seller": null})];
    let mut room = Room::new(&json!({"deposit": null}), &lots);
    register(&mut room, 1).expect("a bidder");
    room.bid(1, 1, 20_000);
    room
}

fn register(room: &mut Room, who: u128) -> Result<Value, &'static str> {
    room.try_run(who, "Enrol", json!({"billing": billing("A bidder")}))
}

fn as_manager(room: &mut Room, who: u128, command: Command) -> Result<(), &'static str> {
    let done = room.grid.submit_as(Actor::new(user(who), true), command);
    done.map(drop).map_err(|rejection| rejection.code())
}

fn transfer_to(who: u128) -> Command {
    Command::from(SetHost {
        kind: HostedKind::Sale,
        id: SALE,
        host: user(who),
    })
}

fn small_budget() -> Command {
    Command::from(budget::SetBudget {
        entity: SALE,
        bytes: Some(1 << 20),
    })
}

fn restart(room: &mut Room) {
    let partition = room.partition();
    *room.grid.state(partition) = restored(room.grid.state(partition));
}

#[test]
fn a_manager_with_a_paddle_has_no_staff_rights_in_that_sale() {
    let mut room = sale_with_a_bid();
    let reserve =
        |room: &mut Room| room.query(MANAGER, "Lot", json!({"lot": 1}))["about"]["reserve"].clone();
    assert_eq!(reserve(&mut room), json!(money(50_000)));
    register(&mut room, MANAGER).expect("reading is no staff command");
    restart(&mut room);

    assert_eq!(reserve(&mut room), Value::Null);
    assert!(room.query(MANAGER, "Paddles", json!({}))["paddles"].is_null());
    for (command, fields) in [
        ("WithdrawBid", json!({"lot": 1, "paddle": 1})),
        ("SetLimit", json!({"paddle": 1, "limit": money(0)})),
        ("RunLot", json!({"lot": 1, "act": "hold_back"})),
        ("SetLots", json!({"lots": []})),
        ("Cancel", json!({})),
        ("Credit", json!({"number": 1})),
    ] {
        let rejection = room.try_run(MANAGER, command, fields).err();
        assert_eq!(rejection, Some("forbidden"), "{command}");
    }
    for command in [small_budget(), transfer_to(NEW_HOST)] {
        assert_eq!(as_manager(&mut room, MANAGER, command), Err("forbidden"));
    }
    room.bid(MANAGER, 1, 30_000);
    let paddles = &room.query(HOST, "Paddles", json!({}))["paddles"];
    assert_eq!(
        (&paddles[0]["is_manager"], &paddles[1]["is_manager"]),
        (&Value::Null, &json!(true))
    );
}

#[test]
fn the_sender_of_a_staff_command_gets_no_paddle() {
    let mut room = sale_with_a_bid();
    let mut terms = room.query(HOST, "Catalogue", json!({}))["sale"]["terms"].clone();
    terms["staff"] = json!([user(7), user(8)]);
    room.run(HOST, "SetSale", json!({ "terms": terms }));
    room.run(7, "SetLimit", json!({"paddle": 1}));
    room.try_run(8, "SetLimit", json!({"paddle": 9}))
        .expect_err("no such paddle");
    terms["staff"] = json!([]);
    room.run(HOST, "SetSale", json!({ "terms": terms }));
    room.run(MANAGER, "WithdrawBid", json!({"lot": 1, "paddle": 1}));
    as_manager(&mut room, OTHER_MANAGER, small_budget()).expect("a manager");
    restart(&mut room);

    for who in [7, MANAGER, OTHER_MANAGER] {
        assert_eq!(register(&mut room, who).err(), Some("own_lot"), "{who}");
    }
    register(&mut room, 8).expect("a rejected command does not count");
}

#[test]
fn a_paddle_from_before_the_upgrade_stays_and_ends_a_managers_rights() {
    let mut grid = TestGrid::new();
    grid.rules = LEVEL_ACCESS_CONTROL - 1;
    let mut old = Room::on_grid(grid, &json!({"deposit": null}), &[json!({})]);
    register(&mut old, MANAGER).expect("a bidder");
    old.run(MANAGER, "SetLimit", json!({"paddle": 1}));

    old.grid.rules = LEVEL_ACCESS_CONTROL;
    let rejection = old.try_run(MANAGER, "SetLimit", json!({"paddle": 1})).err();
    assert_eq!(rejection, Some("forbidden"));
    register(&mut old, MANAGER).expect("the same paddle");
    old.bid(MANAGER, 1, 10_000);
}

#[test]
fn a_manager_who_has_bid_cannot_close_a_single_auction() {
    for (rules, may_close) in [
        (LEVEL_ACCESS_CONTROL - 1, true),
        (LEVEL_ACCESS_CONTROL, false),
    ] {
        let mut grid = TestGrid::new();
        grid.rules = rules;
        let (auction_id, _) = offer(&mut grid, 1, vase());
        let mut is_accepted = |command| {
            let reply = run(
                &mut grid,
                auction_id.0,
                app_rules::Command::Auction(command),
            );
            matches!(reply, Reply::Auction(Ok(_)))
        };
        let close = |manager| auction::Command::Close {
            auction_id,
            by: Actor::new(user(manager), true),
        };
        assert!(is_accepted(auction::Command::PlaceBid {
            auction_id,
            bidder: user(MANAGER),
            amount: 100,
        }));
        assert_eq!(is_accepted(close(MANAGER)), may_close, "level {rules}");
        assert_eq!(is_accepted(close(OTHER_MANAGER)), !may_close);
    }
}

#[test]
fn a_transferred_sale_has_another_host_and_the_same_sellers() {
    let mut room = sale_with_a_bid();
    let by_host = room.grid.submit(user(HOST), transfer_to(NEW_HOST));
    assert_eq!(by_host.err().map(|it| it.code()), Some("forbidden"));
    assert_eq!(
        as_manager(&mut room, MANAGER, transfer_to(1)),
        Err("bad_request")
    );
    as_manager(&mut room, MANAGER, transfer_to(NEW_HOST)).expect("a manager");
    restart(&mut room);

    assert_eq!(
        room.try_run(HOST, "Cancel", json!({})).err(),
        Some("forbidden")
    );
    assert_eq!(register(&mut room, HOST).err(), Some("own_lot"));
    let lot = |label| json!({"label": label, "title": "Jug", "start": money(10_000)});
    room.run(NEW_HOST, "SetLots", json!({"lots": [lot("2"), lot("3")]}));
    let lots = &room.query(NEW_HOST, "Account", json!({}))["lots"];
    assert_eq!(
        (&lots[1]["seller"], &lots[2]["seller"]),
        (&json!(user(HOST)), &json!(user(NEW_HOST)))
    );
    assert_eq!(room.query(HOST, "Own", json!({}))["selling"], 1);
}

#[test]
fn ownership_needs_the_role_only_from_its_feature_level_on() {
    for (rules, is_accepted) in [
        (LEVEL_ACCESS_CONTROL - 1, true),
        (LEVEL_ACCESS_CONTROL, false),
    ] {
        let former_host = Actor {
            lacks_host_role: true,
            ..Actor::new(host(), false)
        };
        let cancel = CancelEvent {
            event_id: EVENT,
            reason: None,
        };
        let done = grid_with_seats_at_level(rules, 4).submit_as(former_host, cancel.into());
        assert_eq!(done.is_ok(), is_accepted, "level {rules}");
    }
}

#[test]
fn a_desk_refunds_only_orders_of_the_requests_client() {
    let (ann, ben, agent) = (user(1), user(2), user(50));
    for (rules, tickets_left) in [(LEVEL_ACCESS_CONTROL - 1, 0), (LEVEL_ACCESS_CONTROL, 1)] {
        let mut grid: TestGrid = grid_with_seats_at_level(rules, 4);
        set_staff(&mut grid, &[agent]);
        mark_present(&mut grid, agent);
        let anns = buy(&mut grid, ann, &[1]);
        let bens_request = file_request(&mut grid, ben, "I am ill");
        send_desk(&mut grid, agent, refund_of(bens_request, &anns)).expect("an agent");
        grid.deliver_all();
        let order = current_order(&mut grid, anns.order_id);
        assert_eq!(order.tickets.len(), tickets_left, "level {rules}");
    }
}
