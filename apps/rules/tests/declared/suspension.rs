//! Skipped commands, deadlines, messages and job results, and an operator's resume or discard.

use app_rules::accounts::follow::Follow;
use app_rules::accounts::gift::{Given, Take};
use app_rules::accounts::handle;
use app_rules::archive::ended;
use app_rules::auctions::auction::{self, Actor, ItemChoice};
use app_rules::domains::{self, Answer, Done, Issued, Notice};
use app_rules::payments::payment::TaskResult;
use app_rules::payments::wallet;
use app_rules::suspension::{self, Item, ItemKind, QUEUED_MAX, Rejection};
use app_rules::ticketing::order::{CancelEvent, Stage};
use app_rules::ticketing::waiting_room::{self, NewRoom, SecretChoice};
use app_rules::{
    AuctionId, Change, Command, HoldId, LEVEL_ORDERS, Named, Reply, Unit, UserId, desk,
};
use grid_core::directives::Step;
use grid_core::{IdempotencyKey, Space as _, Timestamp};
use serde_json::json;
use uuid::Uuid;

use crate::declared::accounts::gifts;
use crate::declared::archive::{self, run};
use crate::declared::auctions::room::{Room, SALE};
use crate::declared::desk::requests::{grid_with_agents, manager, mark_present};
use crate::declared::payments::seat_payments::Event;
use crate::declared::test_grid::{TestGrid, money, restored, user};
use crate::declared::ticketing::orders::{
    EVENT, HOLD_MS, STARTS_MS, buy, current_order, grid_with_seats, hold, host,
};
use crate::declared::ticketing::theatre::Theatre;

pub(crate) fn open_auction(grid: &mut TestGrid) -> AuctionId {
    let item = json!({"item_id": archive::ITEM, "name": "Vase", "description": "", "category": "", "images": []});
    archive::offer(
        grid,
        1,
        ItemChoice::New(serde_json::from_value(item).expect("an item")),
    )
    .0
}

pub(crate) fn bid(auction_id: AuctionId, bidder: u128, amount: i64) -> Command {
    Command::Auction(auction::Command::PlaceBid {
        auction_id,
        bidder: user(bidder),
        amount,
    })
}

/// An event whose waiting room opens at 10 s.
pub(crate) fn with_waiting_room() -> TestGrid {
    let mut grid = grid_with_seats(10);
    let room = Box::new(NewRoom {
        event_id: EVENT,
        opens_at: Some(Timestamp::from_millis(10_000)),
        rate_per_minute: 600,
        pass_ms: 60_000,
        oversubscription_percent: 100,
        entries_max: 10,
        secret: SecretChoice::Kept([1; 32]),
        salt: [2; 32],
    });
    let create = Command::WaitingRoom(waiting_room::Command::Create {
        by: manager(),
        room,
    });
    assert!(matches!(
        run(&mut grid, EVENT.0, create),
        Reply::WaitingRoom(Ok(_))
    ));
    grid
}

pub(crate) fn join(grid: &mut TestGrid, user: UserId) -> Reply {
    run(
        grid,
        EVENT.0,
        Command::WaitingRoom(waiting_room::Command::Join {
            event_id: EVENT,
            user,
        }),
    )
}

pub(crate) fn rejected(rejection: impl Into<domains::Rejection>) -> Reply {
    Reply::Domain(Named(Err(rejection.into())))
}

fn names(changes: &[Change]) -> Vec<&'static str> {
    let name = |change: &Change| match change {
        Change::Domain(Named(change)) => Some(change.kind().name),
        _ => None,
    };
    changes.iter().filter_map(name).collect()
}

fn tick(grid: &mut TestGrid, entity: Uuid) -> Vec<Change> {
    grid.apply(grid.layout.partition_of(entity), None, vec![]).1
}

fn skip_deadline(grid: &mut TestGrid, entity: Uuid) {
    grid.directives.skips.push(Step::Deadline(entity));
    assert_eq!(names(&tick(grid, entity))[0], "work_suspended");
}

/// The items of the entity's partition, after a restart from a snapshot.
fn listed(grid: &mut TestGrid, entity: Uuid) -> Vec<Item> {
    grid.partitions = grid.partitions.iter().map(restored).collect();
    match grid.query(UserId(entity), suspension::Query {}.into()) {
        Answer::Suspension(listing) => listing.items,
        other => panic!("{other:?}"),
    }
}

/// The names of the command's change events.
fn operate(grid: &mut TestGrid, entity: Uuid, command: suspension::Command) -> Vec<&'static str> {
    let command = Command::Domain(Named(Issued {
        by: manager(),
        command: command.into(),
    }));
    let (reply, changes) = grid.apply(grid.layout.partition_of(entity), Some(command), vec![]);
    assert!(matches!(
        reply.and_then(Reply::into_domain),
        Some(Ok(Done::Suspension(_)))
    ));
    names(&changes)
}

fn resume(grid: &mut TestGrid, entity: Uuid) {
    assert_eq!(
        operate(grid, entity, suspension::Command::Resume { entity }),
        ["work_resumed"]
    );
}

fn next_deadline(grid: &mut TestGrid, entity: Uuid) -> Option<(Timestamp, Uuid)> {
    let unit = grid.state(grid.layout.partition_of(entity)).space();
    unit.next_deadline()
        .map(|at| (at, unit.next_deadline_entity().expect("an owner")))
}

/// Skips the entity's next deadline, restarts, runs `meanwhile`, and resumes.
#[track_caller]
fn check_suspension(grid: &mut TestGrid, entity: Uuid, meanwhile: impl FnOnce(&mut TestGrid)) {
    let (at, owner) = next_deadline(grid, entity).expect("a deadline");
    assert_eq!(owner, entity);
    grid.now = grid.now.max(at.as_millis());
    skip_deadline(grid, entity);
    assert_eq!(next_deadline(grid, entity), None);
    let items = listed(grid, entity);
    assert_eq!(
        (items.len(), items[0].entity, items[0].kind),
        (1, entity, ItemKind::Deadlines)
    );
    meanwhile(grid);
    assert_eq!(next_deadline(grid, entity), None);
    resume(grid, entity);
    assert_eq!(next_deadline(grid, entity), Some((at, entity)));
    tick(grid, entity);
    assert_eq!(listed(grid, entity), []);
    assert!(next_deadline(grid, entity).is_none_or(|(next, _)| next > at));
}

#[test]
fn a_suspended_auction_takes_no_bid_after_its_end_and_notifies_no_follower() {
    let mut grid = TestGrid::new();
    let auction_id = open_auction(&mut grid);
    let follow = Follow {
        auction_id: Some(auction_id),
        ..Follow::default()
    };
    grid.submit(user(2), follow.into()).expect("followed");
    check_suspension(&mut grid, auction_id.0, |grid| {
        grid.now += STARTS_MS;
        let reply = run(grid, auction_id.0, bid(auction_id, 2, 100_000));
        assert_eq!(reply, rejected(Rejection::EntitySuspended {}));
        assert!(Unit::is_transient(&reply));
    });
}

#[test]
fn a_suspended_event_goes_on_selling_and_frees_expired_seats_after_the_resume() {
    let mut grid = grid_with_seats(4);
    hold(&mut grid, user(1), &[1]).expect("free");
    check_suspension(&mut grid, EVENT.0, |grid| {
        hold(grid, user(2), &[1]).expect_err("still held");
        hold(grid, user(2), &[2]).expect("free");
        assert_eq!(buy(grid, user(3), &[3]).stage, Stage::Paid);
    });
    hold(&mut grid, user(2), &[1]).expect("expired");
}

#[test]
fn a_suspended_waiting_room_lets_no_latecomer_into_its_lottery() {
    let mut grid = with_waiting_room();
    let place = join(&mut grid, user(1));
    check_suspension(&mut grid, EVENT.0, |grid| {
        assert_eq!(join(grid, user(2)), rejected(Rejection::EntitySuspended {}));
        assert_eq!(join(grid, user(1)), place);
    });
}

#[test]
fn the_rounds_of_cancellations_hall_edits_and_archiving_are_suspended_and_resumed() {
    let starts: [fn(&mut Theatre); 3] = [
        |theatre| {
            drop(
                theatre
                    .submit::<CancelEvent>(host(), json!({}))
                    .expect("cancelled"),
            )
        },
        |theatre| {
            let edit = json!({"changes": [{"section": "A", "row": "1", "seat_use": "taken_out"}]});
            theatre
                .edit_hall(json!({"edit": edit, "tickets_max": 1}))
                .expect("taken out");
        },
        |Theatre(grid)| {
            grid.now = STARTS_MS;
            let (pack, _) = archive::pack(grid, EVENT.0).expect("ended");
            archive::submit_archival(grid, ended::Command::Leave(pack)).expect("archived");
        },
    ];
    for start in starts {
        let mut theatre = Theatre(grid_with_seats(4));
        buy(&mut theatre.0, user(1), &[1]);
        start(&mut theatre);
        check_suspension(&mut theatre.0, EVENT.0, |_| {});
    }
}

#[test]
fn the_deadlines_of_sales_and_reputations_are_suspended_and_resumed() {
    let mut room = Room::new(&json!({}), &[json!({})]);
    check_suspension(&mut room.grid, SALE, |_| {});

    let mut room = Room::new(&json!({}), &[json!({})]);
    let is_apart =
        |number: &u128| room.grid.layout.partition_of(user(*number).0) != room.partition();
    let bidder = (1..10).find(is_apart).expect("three partitions");
    room.register_funded(bidder, 100_000);
    room.bid(bidder, 1, 10_000);
    room.run(bidder, "WithdrawBid", json!({"lot": 1}));
    skip_deadline(&mut room.grid, SALE);
    check_suspension(&mut room.grid, user(bidder).0, |_| {});
    let late = room.try_run(bidder, "Bid", json!({"lot": 1, "amount": money(20_000)}));
    assert_eq!(late, Err("lot_not_open"));
}

#[test]
fn the_deadlines_of_desks_logins_and_gifts_are_suspended_and_resumed() {
    let mut grid = grid_with_agents(&[user(1)]);
    mark_present(&mut grid, user(1));
    check_suspension(&mut grid, desk::DESK_ID, |_| {});

    let (mut grid, from) = (TestGrid::new(), user(1));
    let attempt = handle::Command {
        handle: Uuid::max(),
        act: handle::HandleOp::TryPassword {},
    };
    grid.submit(from, attempt.into()).expect("counted");
    check_suspension(&mut grid, Uuid::max(), |_| {});

    grid.pay_in(from, 500);
    let gift_id = gifts::offer(&mut grid, from, Given::Money(money(500)))
        .expect("offered")
        .gift_id;
    check_suspension(&mut grid, from.0, |grid| {
        let late = grid.submit(
            user(2),
            Take {
                from,
                gift_id,
                decline: false,
            }
            .into(),
        );
        assert_eq!(late, Err(Rejection::EntitySuspended {}.into()));
    });
    assert_eq!(grid.available(from, "EUR"), 500);
}

#[test]
fn a_suspension_leaves_other_entities_alone_and_keeps_its_own_from_the_archive() {
    let mut grid = grid_with_seats(4);
    let partition = grid.layout.partition_of(EVENT.0);
    let mut others = (1..100).map(Uuid::from_u128);
    let other = others
        .find(|id| grid.layout.partition_of(*id) == partition)
        .expect("a neighbour");
    hold(&mut grid, user(1), &[1]).expect("free");
    grid.now += HOLD_MS;
    skip_deadline(&mut grid, other);

    grid.now = STARTS_MS;
    let (pack, _) = archive::pack(&mut grid, EVENT.0).expect("the hold has expired");
    skip_deadline(&mut grid, EVENT.0);
    let (entity, id) = (EVENT.0, listed(&mut grid, EVENT.0)[1].id);
    let discarded = grid.submit_as(
        manager(),
        suspension::Command::Discard { entity, id }.into(),
    );
    assert_eq!(discarded, Err(Rejection::NotDiscardable {}.into()));
    let by_host = grid.submit(host(), suspension::Command::Resume { entity }.into());
    assert_eq!(by_host, Err(Rejection::Forbidden {}.into()));
    assert_eq!(
        archive::submit_archival(&mut grid, ended::Command::Leave(pack)),
        Err(ended::Rejection::Suspended)
    );
    resume(&mut grid, entity);
    archive::archive(&mut grid, entity);
}

#[test]
fn a_skipped_command_and_its_retry_are_rejected_at_any_feature_level() {
    for level in [LEVEL_ORDERS, Unit::RULES] {
        let mut grid = TestGrid::new();
        grid.rules = level;
        let auction_id = open_auction(&mut grid);
        let (command, skipped) = (
            bid(auction_id, 2, 100_000),
            rejected(Rejection::CommandSkipped {}),
        );
        grid.directives
            .skips
            .push(Step::Command(IdempotencyKey(grid.last_key + 1)));
        let (reply, changes) = grid.apply(
            grid.layout.partition_of(auction_id.0),
            Some(command.clone()),
            vec![],
        );
        assert_eq!(reply.as_ref(), Some(&skipped));
        assert_eq!(
            (changes.len(), names(&changes)),
            (1, vec!["command_skipped"])
        );
        grid.last_key -= 1;
        assert_eq!(run(&mut grid, auction_id.0, command), skipped);
    }
}

#[test]
fn the_name_of_a_command_has_no_arguments() {
    let command = wallet::Withdraw { money: money(7) }.into();
    let withdraw = Command::Domain(Named(Issued {
        by: Actor::NOBODY,
        command,
    }));
    assert_eq!(Unit::name_of(&withdraw), "Wallet.Withdraw");
    assert_eq!(
        Unit::name_of(&bid(AuctionId(SALE), 1, 7)),
        "Auction.PlaceBid"
    );
}

fn deliver_transfer(grid: &mut TestGrid, from: UserId, minor: i64, is_skipped: bool) {
    let to = user(9);
    grid.transfer(from, to, minor).expect("covered");
    grid.directives
        .skips
        .extend(is_skipped.then_some(Step::Message {
            number: 0,
            from: from.0,
            to: to.0,
        }));
    let [from, to] = [from, to].map(|user| grid.layout.partition_of(user.0));
    grid.deliver_batch(from, to, usize::MAX);
    grid.acknowledge(to, from);
}

#[test]
fn a_skipped_transfer_stays_accounted_for_and_delays_only_its_senders_later_messages() {
    for is_discarded in [false, true] {
        let (mut grid, entity) = (TestGrid::new(), user(9).0);
        for (from, minor) in [(1, 100), (1, 20), (2, 3)] {
            grid.pay_in(user(from), 500);
            deliver_transfer(&mut grid, user(from), minor, minor == 100);
        }
        let items = listed(&mut grid, entity);
        let seen: Vec<_> = items
            .iter()
            .map(|item| (item.money, item.is_queued))
            .collect();
        assert_eq!(seen, [(Some(money(100)), false), (Some(money(20)), true)]);
        assert_eq!(items[0].name.as_deref(), Some("Wallet.Credit"));
        assert_eq!(grid.available(user(9), "EUR"), 3);
        grid.check();

        // The bug is not fixed yet, so the delivery is skipped again.
        resume(&mut grid, entity);
        skip_deadline(&mut grid, entity);
        assert_eq!(listed(&mut grid, entity).len(), 3);
        if is_discarded {
            let discard = suspension::Command::Discard {
                entity,
                id: items[0].id,
            };
            assert_eq!(operate(&mut grid, entity, discard), ["work_discarded"]);
            assert!(operate(&mut grid, entity, discard).is_empty());
        }
        resume(&mut grid, entity);
        tick(&mut grid, entity);
        assert_eq!(
            grid.available(user(9), "EUR"),
            if is_discarded { 23 } else { 123 }
        );
        assert_eq!(listed(&mut grid, entity), []);
    }
}

#[test]
fn messages_overtake_a_full_queue_and_none_is_lost() {
    let mut grid = TestGrid::new();
    grid.is_checked = false;
    grid.pay_in(user(1), 5_000);
    for number in 0..=QUEUED_MAX {
        deliver_transfer(&mut grid, user(1), 1, number == 0);
    }
    assert_eq!(grid.available(user(9), "EUR"), 1);
    resume(&mut grid, user(9).0);
    grid.deliver_all();
    assert_eq!(grid.available(user(9), "EUR"), QUEUED_MAX as i64 + 1);
}

#[test]
fn a_skipped_payment_result_buys_the_seats_after_the_resume() {
    let mut theatre = Theatre(grid_with_seats(4));
    let hold_id = hold(&mut theatre.0, user(1), &[1]).expect("free");
    theatre.begin_paying(user(1), hold_id);
    let grid = &mut theatre.0;
    let jobs = grid
        .state(grid.layout.partition_of(EVENT.0))
        .post()
        .outbox()
        .iter();
    grid.directives.skips = jobs.map(|job| Step::JobResult(job.key)).collect();
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    assert_ne!(current_order(grid, hold_id).stage, Stage::Paid);
    assert_eq!(listed(grid, EVENT.0)[0].payment_id, Some(hold_id.0));
    resume(grid, EVENT.0);
    tick(grid, EVENT.0);
    assert_eq!(current_order(grid, hold_id).stage, Stage::Paid);
}

#[test]
fn a_message_that_waited_for_a_feature_level_can_be_skipped() {
    let (mut grid, ann) = (TestGrid::new(), user(1));
    grid.rules = LEVEL_ORDERS;
    grid.pay_in(ann, 500);
    let notice = Notice::Wallet(wallet::Notice::Reserve {
        order_id: HoldId(SALE),
        money: money(300),
    });
    Event::new().send_bytes(
        &mut grid,
        ann,
        rmp_serde::to_vec_named(&notice).expect("plain"),
    );
    grid.rules = Unit::RULES;
    skip_deadline(&mut grid, ann.0);
    assert_eq!(
        (listed(&mut grid, ann.0).len(), grid.available(ann, "EUR")),
        (2, 500)
    );
    resume(&mut grid, ann.0);
    tick(&mut grid, ann.0);
    assert_eq!(grid.available(ann, "EUR"), 200);
}
