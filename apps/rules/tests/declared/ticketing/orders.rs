//! Orders that are paid, declined or late; tickets that are returned, transferred, checked in or cancelled.

use std::collections::BTreeMap;

use app_rules::domains::{Answer, DomainChange, DomainQuery, Done, Rejection, Task, decode_task};
use app_rules::payments::payment::{self, TaskResult};
use app_rules::ticketing::box_office::{self, NewEvent, Row, RowSeats, Section};
use app_rules::ticketing::order::{
    self, CHECKOUT_EXTENSION_MS, CancelEvent, CheckIn, Checkout, MoveEvent, Order, OrdersQuery,
    PAYMENT_GRACE_MS, RefundStage, RetryRefunds, ReturnStep, ReturnTickets, SetReturns, Stage,
    TransferTicket,
};
use app_rules::{
    Change, EventId, HoldId, LEVEL_ORDERS, LEVEL_PAYMENT_TRACKING, Named, Reply, Unit, UserId,
};
use grid_core::{Slot, Space as _, Timestamp};
use uuid::Uuid;

use crate::declared::test_grid::{TestGrid, euro, user};

pub(crate) const PRICE: i64 = 5_000;
pub(crate) const HOLD_MS: u64 = 60_000;
pub(crate) const STARTS_MS: u64 = 100 * 3_600_000;
pub(crate) const EVENT: EventId = EventId(Uuid::from_u128(0xe0));

pub(crate) fn host() -> UserId {
    user(1_000)
}

/// A grid that sells an event of one row.
pub(crate) fn grid_with_seats(seats: u32) -> TestGrid {
    grid_with_seats_at_level(Unit::RULES, seats)
}

/// Like [`grid_with_seats`], at a given feature level.
pub(crate) fn grid_with_seats_at_level(level: u16, seats: u32) -> TestGrid {
    let mut grid = TestGrid::new();
    grid.rules = level;
    let event = NewEvent {
        event_id: EVENT,
        name: "Concert".to_owned(),
        artist: String::new(),
        venue: String::new(),
        starts_at: Timestamp::from_millis(STARTS_MS),
        on_sale_at: Timestamp::ZERO,
        currency: euro(),
        max_seats_per_buyer: 4,
        hold_ms: HOLD_MS,
        sections: vec![Section {
            name: "A".to_owned(),
            price: PRICE,
            rows: vec![Row {
                name: "1".to_owned(),
                seats: RowSeats::Count(seats),
            }],
        }],
    };
    let created = box_office::Command::CreateEvent {
        host: host(),
        event: Box::new(event),
    };
    sell(&mut grid, created).expect("a valid event");
    grid
}

fn sell(
    grid: &mut TestGrid,
    command: box_office::Command,
) -> Result<box_office::Reply, box_office::Rejection> {
    let partition = grid.layout.partition_of(EVENT.0);
    let command = app_rules::Command::BoxOffice(command);
    match grid.apply(partition, Some(command), vec![]).0 {
        Some(Reply::BoxOffice(reply)) => reply,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn hold(
    grid: &mut TestGrid,
    buyer: UserId,
    seats: &[u32],
) -> Result<HoldId, box_office::Rejection> {
    let command = box_office::Command::HoldSeats {
        event_id: EVENT,
        buyer,
        seats: seats.iter().map(|seat| format!("A-1-{seat}")).collect(),
    };
    match sell(grid, command)? {
        box_office::Reply::Held { hold_id, .. } => Ok(hold_id),
        other => panic!("{other:?}"),
    }
}

pub(crate) fn check_out(grid: &mut TestGrid, buyer: UserId, hold_id: HoldId) -> Order {
    let checkout = Checkout {
        event_id: EVENT,
        hold_id,
        with: vec![],
        from_wallet: None,
    };
    match grid.submit(buyer, checkout.into()) {
        Ok(Done::Tickets(order::Done::Order(order))) => *order,
        other => panic!("{other:?}"),
    }
}

/// The event's open payment jobs.
pub(crate) fn payment_jobs(grid: &mut TestGrid) -> Vec<(u64, payment::Task)> {
    let partition = grid.layout.partition_of(EVENT.0);
    let jobs = grid.state(partition).post().outbox().iter();
    let task = |body: &[u8]| match decode_task(body) {
        Some(Task::Order(task)) => Some(task),
        Some(Task::Passes(_) | Task::Mail(_)) => None,
        other => panic!("{other:?}"),
    };
    jobs.filter_map(|job| Some((job.number, task(&job.body)?)))
        .collect()
}

pub(crate) fn checkout_opened() -> TaskResult {
    TaskResult::Opened {
        reference: "p-1".to_owned(),
        url: "http://127.0.0.1/p-1".to_owned(),
        receipt_due: false,
    }
}

pub(crate) fn current_order(grid: &mut TestGrid, order_id: HoldId) -> Order {
    let request = OrdersQuery {
        event_id: EVENT,
        needing_somebody: false,
        before: None,
    };
    assert!(matches!(
        grid.query(host(), request.into()),
        Answer::Tickets(order::Answer::OfEvent(_))
    ));
    let stranger = grid.query(user(1), request.into());
    assert_eq!(stranger, Answer::Tickets(order::Answer::Forbidden {}));
    // Read from the state, because queries hide some fields.
    let partition = grid.layout.partition_of(EVENT.0);
    let orders = &grid.state(partition).space().domains().orders;
    let mut found = orders.in_slot(Slot::of(EVENT.0));
    let found = found.find(|order| order.order_id == order_id);
    found.expect("the order exists")
}

pub(crate) fn buy(grid: &mut TestGrid, buyer: UserId, seats: &[u32]) -> Order {
    let hold_id = hold(grid, buyer, seats).expect("free");
    check_out(grid, buyer, hold_id);
    grid.finish_job_of(EVENT.0, &checkout_opened());
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    let order = current_order(grid, hold_id);
    assert_eq!(order.stage, Stage::Paid);
    order
}

pub(crate) fn rejection_of(done: Result<Done, Rejection>) -> order::Rejection {
    match done {
        Err(Rejection::Tickets(rejection)) => rejection,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn return_tickets(
    grid: &mut TestGrid,
    by: UserId,
    order: &Order,
) -> Result<order::TicketsReturned, order::Rejection> {
    let command = ReturnTickets {
        event_id: EVENT,
        order_id: order.order_id,
        tickets: None,
        to_wallet: false,
    };
    match grid.submit(by, command.into()) {
        Ok(Done::Tickets(order::Done::GivenBack(returned))) => Ok(returned),
        other => Err(rejection_of(other)),
    }
}

#[test]
fn a_payment_sells_the_seats_in_the_same_entry_and_the_buyer_gets_the_order() {
    let mut grid = grid_with_seats(4);
    let ann = user(1);
    let hold_id = hold(&mut grid, ann, &[1, 2]).expect("free");
    let until = grid.now + HOLD_MS + CHECKOUT_EXTENSION_MS;
    let order = check_out(&mut grid, ann, hold_id);
    assert_eq!(
        (order.stage, order.total.minor),
        (Stage::Opening, 2 * PRICE)
    );
    assert_eq!(order.pay_until, Some(Timestamp::from_millis(until).into()));
    assert_eq!(check_out(&mut grid, ann, hold_id), order, "idempotent");
    grid.finish_job_of(EVENT.0, &checkout_opened());
    assert_eq!(current_order(&mut grid, hold_id).stage, Stage::Open);

    let partition = grid.layout.partition_of(EVENT.0);
    let before = grid.state(partition).applied_index();
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    assert_eq!(grid.state(partition).applied_index(), before + 1);
    let order = current_order(&mut grid, hold_id);
    assert_eq!((order.stage, order.tickets.len()), (Stage::Paid, 2));
    assert_eq!(order.url, None);
    assert_eq!(payment_jobs(&mut grid), []);

    grid.deliver_all();
    match grid.query(ann, DomainQuery::Own { user: ann }) {
        Answer::Own(own) => assert_eq!(own.orders, [order]),
        other => panic!("{other:?}"),
    }
}

#[test]
fn several_holds_are_paid_as_one_order() {
    let mut grid = grid_with_seats(4);
    let (ann, ben) = (user(1), user(2));
    let first = hold(&mut grid, ann, &[3]).expect("free");
    let until = grid.now + HOLD_MS + CHECKOUT_EXTENSION_MS;
    let second = hold(&mut grid, ann, &[1]).expect("free");
    let other = hold(&mut grid, ben, &[2]).expect("free");
    let mut pay = |with: Vec<HoldId>| {
        let checkout = Checkout {
            event_id: EVENT,
            hold_id: first,
            with,
            from_wallet: None,
        };
        grid.submit(ann, checkout.into())
    };
    for wrong in [vec![other], vec![first], vec![second, second]] {
        rejection_of(pay(wrong));
    }
    let order = match pay(vec![second]) {
        Ok(Done::Tickets(order::Done::Order(order))) => *order,
        other => panic!("{other:?}"),
    };
    assert_eq!((order.seats.len(), order.total.minor), (2, 2 * PRICE));
    assert_eq!(order.pay_until, Some(Timestamp::from_millis(until).into()));
    grid.finish_job_of(EVENT.0, &checkout_opened());
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    assert_eq!(current_order(&mut grid, order.order_id).tickets.len(), 2);
}

#[test]
fn seats_of_a_failed_payment_are_freed_at_once() {
    for (result, stage, level) in [
        (TaskResult::Declined, Stage::Declined, LEVEL_ORDERS),
        (TaskResult::Lapsed, Stage::Lapsed, LEVEL_ORDERS),
        (TaskResult::Lapsed, Stage::Lapsed, LEVEL_PAYMENT_TRACKING),
    ] {
        let mut grid = grid_with_seats_at_level(level, 2);
        let hold_id = hold(&mut grid, user(1), &[1]).expect("free");
        check_out(&mut grid, user(1), hold_id);
        grid.finish_job_of(EVENT.0, &checkout_opened());
        grid.finish_job_of(EVENT.0, &result);
        assert_eq!(current_order(&mut grid, hold_id).stage, stage);
        hold(&mut grid, user(2), &[1]).expect("free again");
    }
}

#[test]
fn a_late_payment_buys_the_same_seats_or_is_refunded() {
    let mut grid = grid_with_seats(2);
    let (ann, ben) = (user(1), user(2));
    let order_ids = [ann, ben].map(|buyer| {
        let seat = if buyer == ann { 1 } else { 2 };
        let hold_id = hold(&mut grid, buyer, &[seat]).expect("free");
        check_out(&mut grid, buyer, hold_id);
        hold_id
    });
    grid.finish_job_of(EVENT.0, &checkout_opened());
    grid.finish_job_of(EVENT.0, &checkout_opened());
    grid.now += HOLD_MS + CHECKOUT_EXTENSION_MS + PAYMENT_GRACE_MS + 1;
    let taken = hold(&mut grid, user(3), &[2]).expect("the holds have expired");
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    let [late, too_late] = order_ids.map(|order_id| current_order(&mut grid, order_id));
    assert_eq!((late.stage, late.tickets.len()), (Stage::Paid, 1));
    assert_eq!(
        (too_late.stage, too_late.tickets.len()),
        (Stage::TooLate, 0)
    );
    assert_eq!(too_late.refunds[0].money, too_late.total);
    let open = payment_jobs(&mut grid);
    assert!(
        matches!(open[..], [(_, payment::Task::Refund { .. })]),
        "{open:?}"
    );

    grid.finish_job_of(EVENT.0, &TaskResult::Declined);
    let stage = |grid: &mut TestGrid| current_order(grid, order_ids[1]).refunds[0].stage;
    assert_eq!(stage(&mut grid), RefundStage::Failed);
    let retry = RetryRefunds {
        event_id: EVENT,
        order_id: order_ids[1],
    };
    assert_eq!(
        rejection_of(grid.submit(ben, retry.into())),
        order::Rejection::Forbidden {}
    );
    let no_reversals = payment::Reversals::default();
    grid.finish_job_of(EVENT.0, &TaskResult::Reviewed(no_reversals));
    grid.submit(host(), retry.into())
        .expect("the host is authorised");
    grid.finish_job_of(EVENT.0, &TaskResult::Paid);
    assert_eq!(stage(&mut grid), RefundStage::Sent);
    check_out(&mut grid, user(3), taken);
}

#[test]
fn returns_follow_the_events_policy() {
    let mut grid = grid_with_seats(3);
    let ann = user(1);
    let order = buy(&mut grid, ann, &[1, 2]);
    assert_eq!(
        return_tickets(&mut grid, ann, &order),
        Err(order::Rejection::ReturnsClosed {})
    );
    let step = |hours_before, percent| ReturnStep {
        hours_before,
        percent,
    };
    let rules = SetReturns {
        event_id: EVENT,
        steps: vec![step(10, 30), step(48, 90)],
    };
    let forbidden = rejection_of(grid.submit(ann, rules.clone().into()));
    assert_eq!(forbidden, order::Rejection::Forbidden {});
    grid.submit(host(), rules.into())
        .expect("the host is authorised");
    let stranger = return_tickets(&mut grid, user(2), &order);
    assert_eq!(stranger, Err(order::Rejection::NotFound {}));

    let one = ReturnTickets {
        event_id: EVENT,
        order_id: order.order_id,
        tickets: Some(vec![order.tickets[0].ticket_id]),
        to_wallet: false,
    };
    grid.submit(ann, one.clone().into())
        .expect("two days before");
    let again = rejection_of(grid.submit(ann, one.into()));
    assert_eq!(again, order::Rejection::TicketEnded {});
    hold(&mut grid, user(2), &[1]).expect("free again");
    grid.now = STARTS_MS - 11 * 3_600_000;
    let returned = return_tickets(&mut grid, ann, &order).expect("the last hours");
    let shares = current_order(&mut grid, order.order_id).refunds;
    let shares: Vec<i64> = shares.iter().map(|refund| refund.money.minor).collect();
    assert_eq!(shares, [PRICE * 9 / 10, PRICE * 3 / 10]);
    assert_eq!(returned.seats, ["A-1-2"]);
}

#[test]
fn a_ticket_of_a_sold_out_event_is_transferred_and_checked_in_once() {
    let mut grid = grid_with_seats(1);
    let (ann, ben, cat) = (user(1), user(2), user(3));
    let order = buy(&mut grid, ann, &[1]);
    let transfer = |grid: &mut TestGrid, by, ticket_id, to| {
        let command = TransferTicket {
            event_id: EVENT,
            ticket_id,
            seat: "A-1-1".to_owned(),
            to,
        };
        match grid.submit(by, command.into()) {
            Ok(Done::Tickets(order::Done::PassedOn(transferred))) => Ok(transferred.ticket_id),
            other => Err(rejection_of(other)),
        }
    };
    let old = order.tickets[0].ticket_id;
    let new = transfer(&mut grid, ann, old, ben).expect("it is hers");
    assert_eq!(
        transfer(&mut grid, ann, old, cat),
        Err(order::Rejection::TicketEnded {})
    );
    let newest = transfer(&mut grid, ben, new, cat).expect("it is his now");

    let scan = |grid: &mut TestGrid, ticket_id, door: &str| {
        let scanned = CheckIn {
            event_id: EVENT,
            code: None,
            ticket_id: Some(ticket_id),
            seat: Some("A-1-1".to_owned()),
            door: Some(door.to_owned()),
            at: None,
        };
        match grid.submit(host(), scanned.into()) {
            Ok(Done::Tickets(order::Done::Admission(admission))) => Ok(admission),
            other => Err(rejection_of(other)),
        }
    };
    assert_eq!(
        scan(&mut grid, old, "North"),
        Err(order::Rejection::TicketEnded {})
    );
    let first = scan(&mut grid, newest, "North").expect("a valid ticket");
    let again = scan(&mut grid, newest, "South");
    let checked_in_at = current_order(&mut grid, order.order_id).tickets[0].let_in;
    assert_eq!(checked_in_at, Some(first.at), "its buyer sees it");
    assert_eq!(again, Err(order::Rejection::AlreadyLetIn { first }));
    let used = transfer(&mut grid, cat, newest, ann);
    assert!(
        matches!(used, Err(order::Rejection::AlreadyLetIn { .. })),
        "{used:?}"
    );
}

#[test]
fn a_cancelled_event_refunds_every_order_once() {
    const SEATS: u32 = 200;
    let mut grid = grid_with_seats(SEATS);
    for seat in 1..=SEATS {
        buy(&mut grid, user(u128::from(seat)), &[seat]);
    }
    let cancel = CancelEvent {
        event_id: EVENT,
        reason: Some("The singer is ill.".to_owned()),
    };
    grid.submit(host(), cancel.into())
        .expect("the host is authorised");
    let partition = grid.layout.partition_of(EVENT.0);
    let mut entries = 0;
    while grid.state(partition).next_deadline().is_some() {
        grid.now += 50;
        let (_, changes) = grid.apply(partition, None, vec![]);
        let orders = changes.iter().filter(|change| {
            matches!(
                change,
                Change::Domain(Named(domain_change)) if matches!(**domain_change, DomainChange::Tickets(order::Change::Changed(_)))
            )
        });
        assert!(orders.count() <= 64, "a large batch delays other buyers");
        entries += 1;
    }
    assert!(entries > 3, "{entries}");
    let refunds = payment_jobs(&mut grid);
    let refunded: BTreeMap<Uuid, i64> = refunds
        .into_iter()
        .map(|(_, task)| match task {
            payment::Task::Refund {
                payment_id, money, ..
            } => (payment_id, money.minor),
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(refunded.len(), SEATS as usize);
    assert!(refunded.values().all(|minor| *minor == PRICE));
    let rejected = hold(&mut grid, user(5_000), &[1]);
    assert_eq!(rejected, Err(box_office::Rejection::EventCancelled));
}

/// An external shop's tickets end too, but the shop makes the refund.
#[test]
fn the_host_returns_an_external_shops_ticket_without_a_refund() {
    let mut grid = grid_with_seats(1);
    let ann = user(1);
    let hold_id = hold(&mut grid, ann, &[1]).expect("free");
    let confirm = box_office::Command::Confirm {
        event_id: EVENT,
        hold_id,
        buyer: ann,
        payment_reference: "at the counter".to_owned(),
    };
    sell(&mut grid, confirm).expect("on hold");
    let command = ReturnTickets {
        event_id: EVENT,
        order_id: hold_id,
        tickets: None,
        to_wallet: false,
    };
    let hers = rejection_of(grid.submit(ann, command.clone().into()));
    assert_eq!(hers, order::Rejection::NotFound {});
    match grid.submit(host(), command.into()) {
        Ok(Done::Tickets(order::Done::GivenBack(returned))) => assert_eq!(returned.money, None),
        other => panic!("{other:?}"),
    }
    hold(&mut grid, user(2), &[1]).expect("free again");
}

#[test]
fn a_moved_event_keeps_its_tickets_and_refunds_returns_in_full_for_two_weeks() {
    let mut grid = grid_with_seats(4);
    let (ann, ben) = (user(1), user(2));
    let (hers, his) = (buy(&mut grid, ann, &[1]), buy(&mut grid, ben, &[2]));
    let later = STARTS_MS + 30 * 24 * 3_600_000;
    let moved = MoveEvent {
        event_id: EVENT,
        starts_at: Timestamp::from_millis(later).into(),
        venue: Some("City Hall".to_owned()),
        time_zone: None,
        return_until: None,
    };
    let forbidden = rejection_of(grid.submit(ann, moved.clone().into()));
    assert_eq!(forbidden, order::Rejection::Forbidden {});
    let past = MoveEvent {
        starts_at: Timestamp::from_millis(grid.now).into(),
        ..moved.clone()
    };
    assert!(matches!(
        rejection_of(grid.submit(host(), past.into())),
        order::Rejection::Invalid(_)
    ));
    grid.submit(host(), moved.into())
        .expect("the host is authorised");

    return_tickets(&mut grid, ann, &hers).expect("for two weeks");
    let refunds = &current_order(&mut grid, hers.order_id).refunds;
    assert_eq!(refunds[0].money.minor, PRICE);
    grid.now += 15 * 24 * 3_600_000;
    let late = return_tickets(&mut grid, ben, &his);
    assert_eq!(late, Err(order::Rejection::ReturnsClosed {}));
    assert_eq!(current_order(&mut grid, his.order_id).tickets.len(), 1);
}

#[test]
fn repeated_refreshes_keep_one_provider_query_in_flight() {
    let mut grid = grid_with_seats(1);
    let ann = user(1);
    let order_id = hold(&mut grid, ann, &[1]).expect("free");
    check_out(&mut grid, ann, order_id);
    grid.finish_job_of(EVENT.0, &checkout_opened());
    for _ in 0..2 {
        for _ in 0..3 {
            let again = order::RefreshOrder {
                event_id: EVENT,
                order_id,
            };
            grid.submit(ann, again.into()).expect("it is hers");
        }
        let open = payment_jobs(&mut grid).into_iter();
        let status_queries = open.filter(|(_, task)| matches!(task, payment::Task::Look { .. }));
        let status_queries: Vec<u64> = status_queries.map(|(number, _)| number).collect();
        assert_eq!(status_queries.len(), 1);
        let partition = grid.layout.partition_of(EVENT.0);
        grid.finish_job(partition, status_queries[0], &TaskResult::NotYet);
    }
    assert_eq!(current_order(&mut grid, order_id).stage, Stage::Open);
}

#[test]
fn an_outage_extends_a_hold_but_not_the_time_to_pay() {
    let mut grid = grid_with_seats(2);
    let [paying, _] = [1, 2].map(|seat| hold(&mut grid, user(seat.into()), &[seat]).expect("free"));
    check_out(&mut grid, user(1), paying);
    grid.now += 3_600_000;
    grid.outage_ends_at = Some(Timestamp::from_millis(grid.now + 30_000));
    grid.apply(grid.layout.partition_of(EVENT.0), None, vec![]);
    assert!(hold(&mut grid, user(3), &[2]).is_err());
    hold(&mut grid, user(3), &[1]).expect("the payment's deadline has passed");
}
