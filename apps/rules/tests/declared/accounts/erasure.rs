//! The steps of an erasure, and the obligations that prevent it.

use app_rules::accounts::erasure::{self, ERASURE_TIMEOUT_MS, Obligation, Step};
use app_rules::domains::{Answer, DomainQuery};
use app_rules::payments::payment::TaskResult;
use app_rules::units::home_keys;
use app_rules::{Named, Query};
use grid_core::Timestamp;
use serde_json::json;
use uuid::Uuid;

use crate::declared::accounts::logins::wait;
use crate::declared::archive::query_partition;
use crate::declared::auctions::room::{HOST, Room, billing};
use crate::declared::test_grid::{PARTITIONS, TestGrid, money, restored, user};
use crate::declared::ticketing::orders::{EVENT, buy, grid_with_seats, host, return_tickets};

fn take_step(grid: &mut TestGrid, attempt: u128, step: &Step) {
    for home in home_keys(grid.layout) {
        let (attempt, step) = (Uuid::from_u128(attempt), step.clone());
        let command = erasure::Command {
            home,
            attempt,
            step,
        };
        grid.submit(user(1), command.into()).expect("accepted");
    }
}

/// Of the user 1, into whom the user 2 was merged.
fn begin(grid: &mut TestGrid, attempt: u128) {
    let (users, recipients) = (vec![user(1), user(2)], vec![user(1)]);
    take_step(grid, attempt, &Step::Begin { users, recipients });
}

fn obligations(grid: &mut TestGrid) -> Vec<Obligation> {
    let (users, now) = (vec![user(1), user(2)], Timestamp::from_millis(grid.now));
    let query = Query::Domain(Named(DomainQuery::Obligations { users, now }));
    let homes = home_keys(grid.layout);
    let of = |home| match query_partition(grid, home, &query) {
        app_rules::Answer::Domain(Named(Answer::Obligations(found))) => found,
        other => panic!("{other:?}"),
    };
    homes.into_iter().flat_map(of).collect()
}

#[test]
fn no_obligation_begins_until_every_attempt_has_ended_or_timed_out() {
    let mut room = Room::new(&json!({"deposit": null}), &[json!({})]);
    room.register_funded(2, 100);
    let bid = |room: &mut Room| room.try_run(2, "Bid", json!({"lot": 1, "amount": money(10_000)}));
    begin(&mut room.grid, 1);
    begin(&mut room.grid, 2);
    let partition = room.partition();
    *room.grid.state(partition) = restored(room.grid.state(partition));
    take_step(&mut room.grid, 1, &Step::End { is_rejected: true });
    assert_eq!(bid(&mut room), Err("forbidden"));
    wait(&mut room.grid, ERASURE_TIMEOUT_MS);
    bid(&mut room).expect("the gateway of the second attempt has died");
    let found = obligations(&mut room.grid);
    assert!(
        found.contains(&Obligation::Sale("Winter sale".to_owned())),
        "{found:?}"
    );
}

#[test]
fn an_outbid_bidder_and_a_seller_are_bound_until_the_lot_ends() {
    let mut room = Room::new(&json!({"deposit": null}), &[json!({})]);
    for (who, minor) in [(2, 10_000), (3, 20_000)] {
        room.run(who, "Enrol", json!({"billing": billing("Bidder")}));
        room.bid(who, 1, minor);
    }
    assert_eq!(obligations(&mut room.grid).len(), 1);
    room.end();
    assert_eq!(obligations(&mut room.grid), []);

    let mut room = Room::new(&json!({"deposit": null}), &[json!({"seller": user(1)})]);
    assert_eq!(obligations(&mut room.grid).len(), 1);
    room.end();
    assert_eq!(obligations(&mut room.grid), []);
}

#[test]
fn staff_cannot_bid_or_buy_for_an_erased_user() {
    let mut room = Room::new(&json!({"deposit": null}), &[json!({}), json!({})]);
    room.run(2, "Enrol", json!({"billing": billing("Bidder")}));
    let enter = |room: &mut Room, lot| {
        let bid = json!({"lot": lot, "paddle": 1, "maximum": money(10_000)});
        room.try_run(HOST, "EnterWrittenBid", bid).map(drop)
    };
    begin(&mut room.grid, 1);
    assert_eq!(enter(&mut room, 1), Err("bad_request"));
    take_step(&mut room.grid, 1, &Step::End { is_rejected: true });
    assert_eq!(enter(&mut room, 1), Ok(()));

    begin(&mut room.grid, 2);
    take_step(&mut room.grid, 2, &Step::End { is_rejected: false });
    assert_eq!(enter(&mut room, 2), Err("bad_request"));
    room.end();
    let sale = json!({"lot": 2, "paddle": 1, "price": money(10_000)});
    assert_eq!(room.try_run(HOST, "SellLot", sale), Err("bad_request"));
}

#[test]
fn money_that_was_in_transit_has_arrived_once_all_partitions_have_reported() {
    let mut grid = TestGrid::new();
    let is_elsewhere =
        |it: &u128| grid.layout.partition_of(user(*it).0) != grid.layout.partition_of(user(1).0);
    let sender = user((3..).find(is_elsewhere).expect("there is one"));
    grid.pay_in(sender, 500);
    grid.transfer(sender, user(1), 500).expect("sent");
    begin(&mut grid, 1);
    let has_all = |grid: &mut TestGrid| {
        let (user, attempt) = (user(1), Uuid::from_u128(1));
        grid.query(user, erasure::Query { user, attempt }.into()) == Answer::Erasure(PARTITIONS)
    };
    assert_eq!(
        (has_all(&mut grid), obligations(&mut grid)),
        (false, vec![])
    );
    grid.deliver_all();
    assert_eq!(
        (has_all(&mut grid), obligations(&mut grid)),
        (true, vec![Obligation::Balance])
    );
}

#[test]
fn only_the_latest_attempts_are_counted() {
    let mut grid = TestGrid::new();
    for attempt in (1..=9).rev() {
        begin(&mut grid, attempt);
        grid.deliver_all();
        wait(&mut grid, 1);
    }
    for (attempt, arrivals) in [(9, 0), (8, PARTITIONS), (1, PARTITIONS)] {
        let (user, attempt) = (user(1), Uuid::from_u128(attempt));
        let found = grid.query(user, erasure::Query { user, attempt }.into());
        assert_eq!(found, Answer::Erasure(arrivals));
    }
}

#[test]
fn a_refund_is_an_obligation_until_it_is_sent_and_a_ticket_is_none() {
    let mut grid = grid_with_seats(2);
    let order = buy(&mut grid, user(2), &[1]);
    assert_eq!(obligations(&mut grid), []);
    return_tickets(&mut grid, host(), &order).expect("returned");
    grid.deliver_all();
    assert_eq!(obligations(&mut grid), [Obligation::Payment]);
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    grid.deliver_all();
    assert_eq!(obligations(&mut grid), []);
}
