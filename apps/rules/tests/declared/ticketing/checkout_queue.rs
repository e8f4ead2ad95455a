//! The queue for payment pages, a basket's deadlines, the pace of a waiting room, and the requests that a provider is spared.

use app_rules::accounts::person::MailKind;
use app_rules::domains::{Answer, Done};
use app_rules::ids::Actor;
use app_rules::payments::payment::{Task, TaskResult};
use app_rules::payments::provider_events::{self, Reported};
use app_rules::ticketing::order::{
    self, CHECKOUT_EXTENSION_MS, CheckoutPace, CheckoutQueue, CheckoutQueueQuery, LeaveSeats,
    Order, PAYMENT_GRACE_MS, QUEUE_WAIT_MS_MAX, RefreshOrder, SetPace, SetPayments,
};
use app_rules::ticketing::show::EditEvent;
use app_rules::ticketing::waiting_room::{self, NewRoom, SecretChoice};
use app_rules::{Command, HoldId, LEVEL_CHECKOUT_QUEUE, Moment, Query, Unit, UserId};
use grid_core::Space as _;

use super::orders::{
    EVENT, HOLD_MS, check_out, checkout_opened, current_order, grid_with_seats,
    grid_with_seats_at_level, hold, host, payment_jobs, rejection_of,
};
use super::refunds::{execute, finish_job, joint_checkout, order_of};
use crate::declared::accounts::profiles::{kinds, set_confirmed_email};
use crate::declared::archive::{now, query_partition, run};
use crate::declared::test_grid::{TestGrid, restored, user};

fn start(grid: &mut TestGrid, buyer: UserId, seats: &[u32]) -> Order {
    let hold_id = hold(grid, buyer, seats).expect("free");
    check_out(grid, buyer, hold_id)
}

fn open_page(grid: &mut TestGrid, order_id: HoldId) -> Order {
    let is_own = |task: &Task| matches!(task, Task::Open { .. }) && task.payment_id() == order_id.0;
    finish_job(grid, is_own, &checkout_opened());
    current_order(grid, order_id)
}

fn leave(grid: &mut TestGrid, hold_id: HoldId, seat: u32) -> HoldId {
    let seats = vec![format!("A-1-{seat}")];
    match execute(
        grid,
        user(1),
        LeaveSeats {
            event_id: EVENT,
            hold_id,
            seats,
        },
    ) {
        Done::Tickets(order::Done::Left(left)) => left.hold_id.expect("seats remain"),
        other => panic!("{other:?}"),
    }
}

fn ms(moment: Option<Moment>) -> u64 {
    moment.expect("a deadline").0.as_millis()
}

fn tick(grid: &mut TestGrid, after_ms: u64) {
    grid.now += after_ms;
    grid.apply(grid.layout.partition_of(EVENT.0), None, vec![]);
}

fn restart(grid: &mut TestGrid) {
    let state = grid.state(grid.layout.partition_of(EVENT.0));
    *state = restored(state);
}

fn unit(grid: &mut TestGrid) -> &Unit {
    grid.state(grid.layout.partition_of(EVENT.0)).space()
}

fn set_pace(grid: &mut TestGrid, per_minute: u32) {
    let pace = Some(CheckoutPace {
        pages_per_minute: per_minute,
        admissions_per_minute: per_minute,
        provider_down: per_minute == 0,
    });
    execute(
        grid,
        host(),
        SetPace {
            event_id: EVENT,
            pace,
        },
    );
}

fn queue(grid: &mut TestGrid, caller: UserId, order_id: Option<HoldId>) -> Option<CheckoutQueue> {
    let query = CheckoutQueueQuery {
        event_id: EVENT,
        order_id,
    };
    match grid.query(
        caller,
        order::Query::Queue {
            query,
            by: Actor::NOBODY,
        }
        .into(),
    ) {
        Answer::Tickets(order::Answer::Queue(queue)) => queue,
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_events_time_to_pay_counts_from_the_baskets_first_page() {
    let mut grid = grid_with_seats(4);
    let edit = |minutes| {
        let pay_minutes = Some(minutes);
        Box::new(EditEvent {
            pay_minutes,
            ..EditEvent::of(EVENT)
        })
    };
    grid.submit(host(), edit(4).into()).expect_err("too short");
    execute(&mut grid, host(), edit(5));
    let first = start(&mut grid, user(1), &[1, 2]);
    tick(&mut grid, 40_000);
    let pay_until = open_page(&mut grid, first.order_id).pay_until;
    // Each log entry of this grid takes a millisecond.
    assert_eq!((ms(pay_until) - grid.now).div_ceil(1_000), 300);

    tick(&mut grid, 100_000);
    let rest = leave(&mut grid, first.order_id, 2);
    let second = check_out(&mut grid, user(1), rest);
    assert_eq!(
        second.pay_until, pay_until,
        "a second page gets no new time"
    );
}

#[test]
fn waiting_for_pages_moves_the_deadline_up_to_the_final_one() {
    let mut grid = grid_with_seats(4);
    let first = start(&mut grid, user(1), &[1, 2]);
    assert_eq!(
        ms(first.final_deadline),
        ms(first.pay_until) + QUEUE_WAIT_MS_MAX
    );
    // Longer than the whole time to pay.
    tick(&mut grid, 400_000);
    let rest = leave(&mut grid, first.order_id, 2);
    check_out(&mut grid, user(1), rest);
    tick(&mut grid, 20_000);
    let open = open_page(&mut grid, rest);
    assert_eq!(ms(open.pay_until), ms(first.pay_until) + 420_000);
    let is_watch = |task: &Task| matches!(task, Task::Watch { until, .. } if until.map(Moment) == open.pay_until);
    finish_job(&mut grid, is_watch, &TaskResult::Declined);
    check_out(&mut grid, user(1), rest);
    tick(&mut grid, 200_000);
    assert_eq!(open_page(&mut grid, rest).pay_until, first.final_deadline);
}

#[test]
fn edits_add_no_time_since_the_checkout_queue() {
    for (level, added_ms) in [
        (LEVEL_CHECKOUT_QUEUE - 1, CHECKOUT_EXTENSION_MS),
        (LEVEL_CHECKOUT_QUEUE, 0),
    ] {
        let mut grid = grid_with_seats_at_level(level, 4);
        let first = start(&mut grid, user(1), &[1, 2, 3]);
        let second = leave(&mut grid, first.order_id, 3);
        restart(&mut grid);
        let third = leave(&mut grid, second, 2);
        tick(&mut grid, CHECKOUT_EXTENSION_MS);
        let added = hold(&mut grid, user(1), &[4]).expect("free");
        let last = order_of(execute(&mut grid, user(1), joint_checkout(added, third)));
        assert_eq!(ms(last.pay_until), ms(first.pay_until) + added_ms);
        assert_eq!(last.final_deadline, first.final_deadline);
    }
}

#[test]
fn an_edit_keeps_the_other_seats_while_a_bank_takes_days() {
    let mut grid = grid_with_seats(2);
    let payments = SetPayments {
        event_id: EVENT,
        bank_days: 3,
    };
    execute(&mut grid, host(), payments);
    let order_id = start(&mut grid, user(1), &[1, 2]).order_id;
    open_page(&mut grid, order_id);
    let is_watch = |task: &Task| matches!(task, Task::Watch { .. });
    finish_job(&mut grid, is_watch, &TaskResult::Promised);
    tick(&mut grid, 10 * QUEUE_WAIT_MS_MAX);
    leave(&mut grid, order_id, 2);
    tick(&mut grid, QUEUE_WAIT_MS_MAX);
    hold(&mut grid, user(2), &[2]).expect("released");
    hold(&mut grid, user(3), &[1]).expect_err("still held");
}

#[test]
fn an_order_from_before_the_upgrade_keeps_its_deadline_through_an_edit() {
    let mut grid = grid_with_seats_at_level(LEVEL_CHECKOUT_QUEUE - 1, 2);
    let first = start(&mut grid, user(1), &[1, 2]);
    grid.rules = LEVEL_CHECKOUT_QUEUE;
    open_page(&mut grid, first.order_id);
    let rest = leave(&mut grid, first.order_id, 2);
    assert_eq!(
        check_out(&mut grid, user(1), rest).pay_until,
        first.pay_until
    );
}

#[test]
fn an_order_with_a_page_waits_for_its_provider_after_its_hold_has_expired() {
    for level in [LEVEL_CHECKOUT_QUEUE - 1, LEVEL_CHECKOUT_QUEUE] {
        let mut grid = grid_with_seats_at_level(level, 1);
        set_confirmed_email(&mut grid, user(1));
        let order_id = start(&mut grid, user(1), &[1]).order_id;
        let opened = open_page(&mut grid, order_id);
        grid.rules = LEVEL_CHECKOUT_QUEUE;
        tick(
            &mut grid,
            HOLD_MS + CHECKOUT_EXTENSION_MS + PAYMENT_GRACE_MS,
        );
        assert_eq!(current_order(&mut grid, order_id), opened);
        grid.finish_job_of(EVENT.0, &TaskResult::Paid);
        assert_eq!(current_order(&mut grid, order_id).tickets.len(), 1);
        grid.deliver_all();
        assert!(!kinds(&mut grid, user(1)).contains(&MailKind::PaymentExpired));
    }
}

#[test]
fn the_queue_is_visible_to_its_buyers_and_staff_and_rejects_checkouts_that_it_would_outlast() {
    let mut grid = grid_with_seats(12);
    set_pace(&mut grid, 1);
    let orders: Vec<_> = (1..=9)
        .map(|seat: u32| start(&mut grid, user(seat.into()), &[seat]).order_id)
        .collect();
    let [one, other] = [10, 11].map(|seat| hold(&mut grid, user(10), &[seat]).expect("free"));
    let rejected = grid.submit(user(10), joint_checkout(one, other).into());
    assert_eq!(
        rejection_of(rejected),
        order::Rejection::QueueFull { estimate_s: 540 }
    );
    open_page(&mut grid, orders[0]);
    execute(&mut grid, user(10), joint_checkout(one, other));

    let own = queue(&mut grid, user(4), Some(orders[3])).expect("the buyer");
    assert_eq!(
        (own.waiting, own.ahead, own.estimate_s),
        (9, Some(2), Some(120))
    );
    assert_eq!(
        queue(&mut grid, host(), None).expect("staff").ahead,
        Some(9)
    );
    assert_eq!(queue(&mut grid, user(5), Some(orders[3])), None);
    assert_eq!(queue(&mut grid, user(5), None), None);
    let at = now(&grid);
    let demand = unit(&mut grid).page_demand(at)[0];
    assert_eq!((demand.waiting, demand.requests_per_minute), (9, 60));
    assert_eq!(
        unit(&mut grid).page_demand(at + 20_000)[0].requests_per_minute,
        0
    );
    set_pace(&mut grid, 0);
    assert_eq!(
        queue(&mut grid, host(), None).expect("staff").estimate_s,
        None
    );
}

#[test]
fn seats_return_and_the_buyer_is_notified_once_however_the_time_runs_out() {
    let to_pay_ms = HOLD_MS + CHECKOUT_EXTENSION_MS;
    for (results, held_ms) in [
        (vec![], HOLD_MS + QUEUE_WAIT_MS_MAX),
        (vec![checkout_opened()], to_pay_ms + PAYMENT_GRACE_MS),
        (vec![checkout_opened(), TaskResult::Declined], to_pay_ms),
        (vec![checkout_opened(), TaskResult::Lapsed], 0),
        (vec![checkout_opened(), TaskResult::Left], 0),
    ] {
        let mut grid = grid_with_seats(1);
        set_confirmed_email(&mut grid, user(1));
        let order_id = start(&mut grid, user(1), &[1]).order_id;
        for result in &results {
            grid.finish_job_of(EVENT.0, result);
        }
        if held_ms > 0 {
            tick(&mut grid, held_ms - 1_000);
            hold(&mut grid, user(2), &[1]).expect_err("still held");
            tick(&mut grid, 1_000);
        }
        hold(&mut grid, user(2), &[1]).expect("free again");
        if !payment_jobs(&mut grid).is_empty() {
            grid.finish_job_of(EVENT.0, &TaskResult::Lapsed);
        }
        assert_eq!(current_order(&mut grid, order_id).pay_until, None);
        grid.deliver_all();
        let mut sent = kinds(&mut grid, user(1));
        sent.retain(|kind| !kind.has_code());
        assert_eq!(sent, [MailKind::PaymentExpired], "{results:?}");
    }
}

#[test]
fn webhooks_and_the_buyers_return_share_one_query_unless_a_refund_is_reported() {
    for (reported, reviews) in [(Reported::Payment, 0), (Reported::Other, 1)] {
        let mut grid = grid_with_seats(2);
        let replaced = start(&mut grid, user(1), &[1, 2]).order_id;
        let order_id = leave(&mut grid, replaced, 2);
        check_out(&mut grid, user(1), order_id);
        open_page(&mut grid, order_id);
        let webhook = |grid: &mut TestGrid, reported| {
            let mut commands =
                provider_events::commands((EVENT.0, order_id.0), reported, grid.rules);
            run(grid, EVENT.0, commands.remove(0));
        };
        let needed_jobs = |grid: &mut TestGrid| {
            let mut jobs = payment_jobs(grid);
            jobs.retain(|(_, task)| !unit(grid).domains().orders.is_obsolete(EVENT, task));
            jobs.len()
        };
        webhook(&mut grid, Reported::Payment);
        execute(
            &mut grid,
            user(1),
            RefreshOrder {
                event_id: EVENT,
                order_id,
            },
        );
        webhook(&mut grid, reported);
        assert_eq!(needed_jobs(&mut grid), 2, "the watch and one query");
        finish_job(
            &mut grid,
            |task| matches!(task, Task::Look { .. }),
            &TaskResult::Paid,
        );
        webhook(&mut grid, Reported::Payment);
        assert_eq!(needed_jobs(&mut grid), reviews);
    }
}

#[test]
fn a_room_admits_at_the_lower_of_its_pace_and_the_hosts_rate() {
    let mut grid = grid_with_seats(400);
    set_pace(&mut grid, 0);
    let room = Box::new(NewRoom {
        event_id: EVENT,
        opens_at: None,
        rate_per_minute: 480,
        pass_ms: 60_000,
        oversubscription_percent: 100,
        entries_max: 100,
        secret: SecretChoice::Kept([1; 32]),
        salt: [2; 32],
    });
    let by = Actor::new(host(), false);
    let joins = (0..60).map(|number| waiting_room::Command::Join {
        event_id: EVENT,
        user: user(number),
    });
    for command in [waiting_room::Command::Create { by, room }]
        .into_iter()
        .chain(joins)
    {
        run(&mut grid, EVENT.0, Command::WaitingRoom(command));
    }
    let admitted_after_4_s = |grid: &mut TestGrid| {
        (0..16).for_each(|_| tick(grid, 249));
        let query = Query::WaitingRoom(waiting_room::Query::Marker { event_id: EVENT });
        match query_partition(grid, EVENT.0, &query) {
            app_rules::Answer::WaitingRoom(waiting_room::Answer::Marker(Some(marker))) => {
                marker.room.counts.admitted
            }
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(admitted_after_4_s(&mut grid), 0);
    set_pace(&mut grid, 120);
    restart(&mut grid);
    assert_eq!(admitted_after_4_s(&mut grid), 8);
    let estimate_s = |grid: &mut TestGrid| {
        let query = Query::WaitingRoom(waiting_room::Query::ForecastMarker { event_id: EVENT });
        match query_partition(grid, EVENT.0, &query) {
            app_rules::Answer::WaitingRoom(waiting_room::Answer::Marker(Some(marker))) => {
                marker.room.estimate_s(19)
            }
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(estimate_s(&mut grid), Some(10));
    set_pace(&mut grid, 6_000);
    assert_eq!(admitted_after_4_s(&mut grid), 8 + 32);
    let at = now(&grid);
    assert_eq!(
        unit(&mut grid).page_demand(at)[0].room_per_minute,
        Some(480)
    );
    set_pace(&mut grid, 0);
    tick(&mut grid, 70_000);
    set_pace(&mut grid, 120);
    tick(&mut grid, 1_000);
    assert_eq!(estimate_s(&mut grid), Some(10), "idle time does not count");
}

#[test]
fn the_copy_of_a_new_order_may_wait_but_not_its_payment_page() {
    let mut grid = grid_with_seats(1);
    let order = start(&mut grid, user(1), &[1]);
    open_page(&mut grid, order.order_id);
    let state = grid.state(grid.layout.partition_of(EVENT.0));
    let sent = state.post().messages().after(0, usize::MAX);
    let may_wait: Vec<_> = sent
        .map(|sent| Unit::may_message_wait(&sent.letter))
        .collect();
    assert_eq!(may_wait, [true, false]);
    let unit = state.space();
    assert_eq!(
        unit.next_tick(),
        unit.next_deadline(),
        "a hold ends on time"
    );
}
