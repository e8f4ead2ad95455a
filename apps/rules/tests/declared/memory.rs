//! While memory is full, growth is rejected, and commands that settle earlier work go on.

use app_rules::accounts::person::{ForgetPerson, SetPerson};
use app_rules::budget::{RESERVE_BYTES, Rejection};
use app_rules::ticketing::box_office;
use app_rules::ticketing::order::{Checkout, Stage};
use app_rules::{Command, Reply, domains};
use serde_json::json;

use crate::declared::accounts::logins::{SESSION, start_session, wait};
use crate::declared::accounts::profiles::set_confirmed_email;
use crate::declared::archive::{archive, reload, run};
use crate::declared::auctions::room::Room;
use crate::declared::suspension::{bid, join, open_auction, rejected, with_waiting_room};
use crate::declared::test_grid::{TestGrid, money, user};
use crate::declared::ticketing::orders::{
    EVENT, PRICE, STARTS_MS, current_order, grid_with_seats, hold, host, return_tickets,
};
use crate::declared::ticketing::theatre::Theatre;
use crate::declared::ticketing::tickets::check_in;

const FULL: domains::Rejection = domains::Rejection::Budget(Rejection::MemoryFull {});

#[test]
fn a_rejected_hold_succeeds_with_the_same_key_once_there_is_room() {
    let mut grid = grid_with_seats(4);
    let command = Command::BoxOffice(box_office::Command::HoldSeats {
        event_id: EVENT,
        buyer: user(1),
        seats: vec!["A-1-1".to_owned()],
    });
    grid.directives.is_memory_full = true;
    assert_eq!(run(&mut grid, EVENT.0, command.clone()), rejected(FULL));
    grid.directives.is_memory_full = false;
    grid.last_key -= 1;
    assert!(matches!(
        run(&mut grid, EVENT.0, command),
        Reply::BoxOffice(Ok(_))
    ));
}

#[test]
fn new_buyers_pay_for_their_holds_by_card_and_wallet_and_the_event_is_wound_up() {
    let mut theatre = Theatre(grid_with_seats(4));
    let [by_card, hold_id] =
        [1, 2].map(|seat| hold(&mut theatre.0, user(seat.into()), &[seat]).expect("free"));
    theatre.0.directives.is_memory_full = true;
    set_confirmed_email(&mut theatre.0, user(1));
    let paid = theatre.pay(user(1), by_card);
    let grid = &mut theatre.0;
    check_in(grid, host(), paid.tickets[0].ticket_id).expect("checked in");

    grid.pay_in(user(2), PRICE);
    start_session(grid, user(2), SESSION);
    assert_eq!(grid.transfer(user(2), user(3), 1), Err(FULL));
    let checkout = Checkout {
        event_id: EVENT,
        hold_id,
        with: vec![],
        from_wallet: Some(money(PRICE)),
    };
    grid.submit(user(2), checkout.into()).expect("begun");
    grid.deliver_all();
    let paid = current_order(grid, hold_id);
    assert_eq!(paid.stage, Stage::Paid);
    return_tickets(grid, host(), &paid).expect("refunded");
    wait(grid, STARTS_MS);
    assert_eq!(grid.available(user(2), "EUR"), PRICE);
    let archived = archive(grid, EVENT.0);
    reload(grid, &archived);
}

#[test]
fn new_users_exhaust_a_reserve_that_survives_a_restart_and_is_refilled_when_there_is_room() {
    let mut grid = TestGrid::new();
    let auction_id = open_auction(&mut grid);
    (grid.is_checked, grid.directives.is_memory_full) = (false, true);
    let (layout, began) = (grid.layout, grid.now);
    let users = (10_000..)
        .map(user)
        .filter(|user| layout.partition_of(user.0) == layout.partition_of(auction_id.0));
    let users: Vec<_> = users.take(RESERVE_BYTES as usize / 512 + 1).collect();
    let set_name = |grid: &mut TestGrid, user| {
        let set = SetPerson {
            name: Some("Ann".to_owned()),
            ..SetPerson::default()
        };
        grid.now = began;
        grid.submit(user, set.into()).map(drop)
    };
    let (last, others) = users.split_last().expect("many");
    for user in others {
        assert_eq!(set_name(&mut grid, *user), Ok(()));
    }
    wait(&mut grid, 0);
    assert_eq!(set_name(&mut grid, *last), Err(FULL));
    start_session(&mut grid, users[0], SESSION);
    grid.submit(users[1], ForgetPerson { user: None }.into())
        .expect("erased");
    let closing_bid = run(&mut grid, auction_id.0, bid(auction_id, 2, 100_000));
    assert!(
        matches!(closing_bid, Reply::Auction(Ok(_))),
        "{closing_bid:?}"
    );

    grid.directives.is_memory_full = false;
    wait(&mut grid, 0);
    grid.directives.is_memory_full = true;
    assert_eq!(set_name(&mut grid, *last), Ok(()));
}

#[test]
fn a_lot_takes_bids_only_in_its_last_ten_minutes_and_its_invoice_is_paid() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    room.register_funded(1, 100_000);
    room.grid.directives.is_memory_full = true;
    room.grid.now = 109 * 60_000;
    assert_eq!(
        room.try_run(1, "Bid", json!({"lot": 1, "amount": money(10_000)})),
        Err("memory_full")
    );
    room.grid.now += 60_000;
    room.bid(1, 1, 10_000);
    room.end();
    room.run(1, "Pay", json!({"number": 1}));
    assert_eq!(
        room.query(1, "Invoice", json!({"number": 1}))["invoice"]["state"],
        "paid"
    );
}

#[test]
fn users_in_a_waiting_room_keep_their_turn() {
    let mut grid = with_waiting_room();
    let place = join(&mut grid, user(1));
    grid.directives.is_memory_full = true;
    assert_eq!(join(&mut grid, user(1)), place);
    assert_eq!(join(&mut grid, user(2)), rejected(FULL));
    for _ in 0..3 {
        wait(&mut grid, 100_000);
    }
    grid.directives.is_memory_full = false;
    wait(&mut grid, 2_000);
    hold(&mut grid, user(1), &[1]).expect("admitted only now");
}
