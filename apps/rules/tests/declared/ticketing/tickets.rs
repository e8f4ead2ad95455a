//! The visibility of a ticket that is transferred several times, and undoing check-ins.

use app_rules::auctions::auction::Actor;
use app_rules::domains::{Answer, Command, DomainQuery, Done, Rejection};
use app_rules::ticketing::order::{
    self, Admission, CheckIn, MoveEvent, OrdersQuery, SetTimeZone, TransferTicket, UndoCheckIn,
};
use app_rules::ticketing::passes::{self, SavedPass};
use app_rules::{TicketId, UserId};
use grid_core::Timestamp;
use uuid::Uuid;

use crate::declared::test_grid::{TestGrid, restored, user};
use crate::declared::ticketing::orders::{EVENT, buy, grid_with_seats, host, rejection_of};

/// Transfers a ticket, and returns its new ID.
fn transfer_ticket(grid: &mut TestGrid, from: UserId, ticket_id: TicketId, to: UserId) -> TicketId {
    let command = TransferTicket {
        event_id: EVENT,
        ticket_id,
        seat: "A-1-1".to_owned(),
        to,
    };
    match grid.submit(from, command.into()) {
        Ok(Done::Tickets(order::Done::PassedOn(transferred))) => transferred.ticket_id,
        other => panic!("{other:?}"),
    }
}

pub(crate) fn check_in(
    grid: &mut TestGrid,
    by: UserId,
    ticket_id: TicketId,
) -> Result<Admission, order::Rejection> {
    let scanned = CheckIn {
        event_id: EVENT,
        code: None,
        ticket_id: Some(ticket_id),
        seat: Some("A-1-1".to_owned()),
        door: Some("North".to_owned()),
        at: None,
    };
    // The role permits check-ins at every event.
    let steward = Actor::new(by, true);
    match grid.submit_as(steward, scanned.into()) {
        Ok(Done::Tickets(order::Done::Admission(admission))) => Ok(admission),
        Err(Rejection::Tickets(rejection)) => Err(rejection),
        other => panic!("{other:?}"),
    }
}

fn own_ticket(grid: &mut TestGrid, of: UserId) -> order::OrderTicket {
    grid.deliver_all();
    match grid.query(of, DomainQuery::Own { user: of }) {
        Answer::Own(own) => own.orders[0].tickets[0].clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_buyer_does_not_see_later_transfers_or_check_ins_of_a_transferred_ticket() {
    let mut grid = grid_with_seats(4);
    let (ann, ben, cem) = (user(1), user(2), user(3));
    let first = buy(&mut grid, ann, &[1]).tickets[0].ticket_id;
    let bens = transfer_ticket(&mut grid, ann, first, ben);
    let seen = own_ticket(&mut grid, ann);
    let holder = |ticket: &order::OrderTicket| ticket.passed_to.map(|holder| holder.user);
    assert_eq!((seen.ticket_id, holder(&seen)), (bens, Some(ben)));

    let cems = transfer_ticket(&mut grid, ben, bens, cem);
    check_in(&mut grid, host(), cems).expect("valid");
    assert_eq!(
        own_ticket(&mut grid, ann),
        seen,
        "the buyer's view is unchanged"
    );
    let request = OrdersQuery {
        event_id: EVENT,
        needing_somebody: false,
        before: None,
    };
    let Answer::Tickets(order::Answer::OfEvent(page)) = grid.query(host(), request.into()) else {
        panic!("the host can list orders");
    };
    let order = &page.orders[0];
    let ticket = &order.tickets[0];
    assert_eq!((ticket.ticket_id, holder(ticket)), (cems, Some(cem)));
    assert!(ticket.let_in.is_some() && ticket.given.is_none());
    // The host sees neither the payment's URL nor its reference.
    assert_eq!((&order.url, &order.payment_reference), (&None, &None));

    // A ticket that is transferred back to its buyer is fully visible again.
    let mut grid = grid_with_seats(4);
    let first = buy(&mut grid, ann, &[1]).tickets[0].ticket_id;
    let bens = transfer_ticket(&mut grid, ann, first, ben);
    let anns = transfer_ticket(&mut grid, ben, bens, ann);
    let seen = own_ticket(&mut grid, ann);
    assert_eq!((seen.ticket_id, holder(&seen)), (anns, Some(ann)));
}

#[test]
fn a_check_in_is_undone_only_by_its_steward_or_the_host() {
    let mut grid = grid_with_seats(4);
    let (ann, steward, other) = (user(1), user(7), user(8));
    let ticket_id = buy(&mut grid, ann, &[1]).tickets[0].ticket_id;
    let undo = UndoCheckIn {
        event_id: EVENT,
        ticket_id,
    };
    assert_eq!(
        rejection_of(grid.submit(steward, undo.into())),
        order::Rejection::NotLetIn {}
    );
    let admission = check_in(&mut grid, steward, ticket_id).expect("valid");
    assert_eq!(admission.by, Some(steward));
    assert!(own_ticket(&mut grid, ann).let_in.is_some());
    for stranger in [other, ann] {
        assert_eq!(
            rejection_of(grid.submit(stranger, undo.into())),
            order::Rejection::Forbidden {}
        );
    }
    grid.submit(steward, undo.into())
        .expect("the steward who checked it in");
    assert_eq!(own_ticket(&mut grid, ann).let_in, None);
    let partition = grid.layout.partition_of(EVENT.0);
    restored(grid.state(partition));
    check_in(&mut grid, other, ticket_id).expect("valid again");
    let again = check_in(&mut grid, steward, ticket_id).expect_err("used");
    assert_eq!(Rejection::from(again).code(), "already_let_in");
    grid.submit(host(), undo.into())
        .expect("the host is authorised");
    // It can be transferred like one that was never scanned.
    transfer_ticket(&mut grid, ann, ticket_id, other);
}

#[test]
fn an_event_has_the_time_zone_of_its_hall() {
    let mut grid = grid_with_seats(4);
    let set = SetTimeZone {
        event_id: EVENT,
        time_zone: Some("America/New_York".to_owned()),
    };
    assert_eq!(
        rejection_of(grid.submit(user(1), set.clone().into())),
        order::Rejection::Forbidden {}
    );
    grid.submit(host(), set.into())
        .expect("the host is authorised");
    let time_zone = |grid: &mut TestGrid| {
        let request = order::RulesQuery { event_id: EVENT };
        match grid.query(host(), request.into()) {
            Answer::Tickets(order::Answer::Rules(rules)) => rules.time_zone,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(time_zone(&mut grid).as_deref(), Some("America/New_York"));
    let starts_at = Timestamp::from_millis(grid.now + 90_000_000);
    let moved = |time_zone: Option<&str>| MoveEvent {
        event_id: EVENT,
        starts_at: starts_at.into(),
        venue: None,
        time_zone: time_zone.map(str::to_owned),
        return_until: None,
    };
    grid.submit(host(), moved(None).into()).expect("moved");
    assert_eq!(time_zone(&mut grid).as_deref(), Some("America/New_York"));
    let paris = Some("Europe/Paris");
    grid.submit(host(), moved(paris).into()).expect("moved");
    assert_eq!(time_zone(&mut grid).as_deref(), paris);
}

#[test]
fn devices_are_listed_by_event_until_their_passes_are_dropped() {
    let mut grid = TestGrid::new();
    let (device, other) = (Uuid::from_u128(1), Uuid::from_u128(2));
    let pass = |number| SavedPass {
        event_id: EVENT,
        ticket_id: TicketId(Uuid::from_u128(number)),
        seat: "A-1-1".to_owned(),
    };
    let register = |grid: &mut TestGrid, device, number| {
        let (push, pass) = (format!("push-{device}"), pass(number));
        let command = passes::Command::Keep { device, push, pass };
        match grid.submit(user(1), Command::Passes(command)) {
            Ok(Done::Passes(saved)) => saved.is_new,
            other => panic!("{other:?}"),
        }
    };
    assert!(register(&mut grid, device, 1) && register(&mut grid, device, 2));
    assert!(!register(&mut grid, device, 1), "already registered");
    assert!(register(&mut grid, other, 3));
    let devices = |grid: &TestGrid, event_id| {
        let mut devices = Vec::new();
        for state in &grid.partitions {
            let domain_query = passes::Query::OfEvent { event_id, first: 0 };
            let query =
                app_rules::Query::Domain(app_rules::Named(DomainQuery::Passes(domain_query)));
            let answer = grid_core::Space::query(state.space(), &query);
            let app_rules::Answer::Domain(app_rules::Named(Answer::Passes(
                passes::Answer::Devices {
                    devices: found,
                    next,
                },
            ))) = answer
            else {
                panic!("{answer:?}");
            };
            assert_eq!(next, None);
            devices.extend(found.into_iter().map(|(device, _)| device));
        }
        devices.sort_unstable();
        devices
    };
    assert_eq!(devices(&grid, EVENT), [device, other]);
    let elsewhere = app_rules::EventId(Uuid::from_u128(5));
    assert_eq!(devices(&grid, elsewhere), Vec::<Uuid>::new());
    let unregister = |grid: &mut TestGrid, device, ticket_id| {
        let command = passes::Command::Drop { device, ticket_id };
        grid.submit(user(1), Command::Passes(command))
            .expect("gone");
    };
    unregister(&mut grid, device, Some(pass(1).ticket_id));
    assert_eq!(devices(&grid, EVENT), [device, other], "one is left");
    unregister(&mut grid, device, None);
    assert_eq!(devices(&grid, EVENT), [other]);
    let partition = grid.layout.partition_of(other);
    restored(grid.state(partition));
}
