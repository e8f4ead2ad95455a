//! Runs buyers' holds and joins within the limits of their [origins](crate::ticketing::origin).

use super::messages::{Command, Reply};
use crate::common::named::Named;
use crate::domains::{self, Domains};
use crate::feature_level::LEVEL_FAIR_ON_SALE;
use crate::messages::Context;
use crate::ticketing::box_office::{self, SeatRequest};
use crate::ticketing::order::OrderCommand;
use crate::ticketing::origin::{
    Applicant, BuyerRequest, Origin, QUEUED_CHECKOUTS_PER_BUYER_MAX, Rejection, Wanted,
};
use crate::ticketing::waiting_room::lottery::Pseudonym;
use crate::ticketing::waiting_room::{self, TRANSFERS_PER_PLACE_MAX};

pub(super) fn serve(domains: &mut Domains, context: Context, request: BuyerRequest) -> Reply {
    let applicant = Applicant {
        event_id: request.event_id,
        user: request.user,
        origin: request.origin,
    };
    let reply = match request.wanted {
        Wanted::Seats(seats) => hold(domains, context, applicant, seats),
        Wanted::Place { may_reserve } => join(domains, context, applicant, may_reserve),
        Wanted::Transfer(number, name) => transfer(domains, context, applicant, (number, name)),
    };
    reply.unwrap_or_else(Reply::rejected)
}

/// The limits that also apply to commands without an origin. Their holds and joins count as [`Origin::Unlimited`].
pub(super) fn rejection_without_origin(
    domains: &Domains,
    context: Context,
    command: &Command,
) -> Option<domains::Rejection> {
    use box_office::Command::{Hold, HoldBestAvailable, HoldSeats};

    if context.feature_level() < LEVEL_FAIR_ON_SALE {
        return None;
    }
    let Domains { origins, sales, .. } = domains;
    let (event_id, user, quantity) = match command {
        Command::BoxOffice(HoldSeats {
            event_id,
            buyer,
            seats,
        }) => (event_id, buyer, Some(seats.len() as u32)),
        Command::BoxOffice(HoldBestAvailable {
            event_id,
            buyer,
            quantity,
            ..
        }) => (event_id, buyer, Some(*quantity)),
        Command::BoxOffice(Hold {
            event_id,
            buyer,
            wish,
        }) => (event_id, buyer, Some(wish.seat_count())),
        Command::WaitingRoom(waiting_room::Command::Join { event_id, user })
            if !sales.waiting_rooms.has_place(*event_id, *user) =>
        {
            (event_id, user, None)
        }
        Command::Domain(Named(issued)) => return checkout_rejection(domains, issued),
        _ => return None,
    };
    let applicant = Applicant {
        event_id: *event_id,
        user: *user,
        origin: Origin::Unlimited,
    };
    if !is_visible(domains, applicant) {
        return None;
    }
    let slot = match origins.admit(context, sales, applicant) {
        Ok(slot) => slot,
        Err(rejection) => return Some(rejection.into()),
    };
    match quantity {
        Some(quantity) => {
            let checked = origins.check_seats(sales, applicant, (slot, quantity));
            checked
                .err()
                .map(|why| crate::ticketing::order::Rejection::Sale(why).into())
        }
        None => origins
            .check_place(sales, applicant, (slot, None))
            .err()
            .map(Into::into),
    }
}

/// Limits the queued checkouts of a buyer who counts against an origin.
fn checkout_rejection(domains: &Domains, issued: &domains::Issued) -> Option<domains::Rejection> {
    let domains::Command::Tickets(OrderCommand::Checkout(checkout)) = &issued.command else {
        return None;
    };
    let (buyer, limit) = (issued.by.user, QUEUED_CHECKOUTS_PER_BUYER_MAX);
    if !domains.origins.counts(checkout.event_id, buyer) {
        return None;
    }
    let Domains { orders, sales, .. } = domains;
    let checked = orders.check_own_queue(sales, (buyer, checkout), limit);
    checked.err().map(Into::into)
}

/// A draft's settings must not show in the rejections of a stranger, which the box office and the room give.
fn is_visible(domains: &Domains, Applicant { event_id, user, .. }: Applicant) -> bool {
    let by = crate::ids::Actor::new(user, false);
    domains.sales.box_office.is_visible(event_id, by)
}

fn hold(
    domains: &mut Domains,
    context: Context,
    applicant: Applicant,
    seats: SeatRequest,
) -> Result<Reply, Rejection> {
    let Applicant { event_id, user, .. } = applicant;
    let Domains { origins, sales, .. } = &*domains;
    let slot = match is_visible(domains, applicant) {
        true => origins.admit(context, sales, applicant)?,
        false => None,
    };
    let checked = origins.check_seats(sales, applicant, (slot, seats.seat_count()));
    let command = box_office::Command::Hold {
        event_id,
        buyer: user,
        wish: Box::new(seats),
    };
    let held = checked.and_then(|()| domains.sell(context, command));
    if held.is_ok() {
        domains.origins.record(context, event_id, (slot, false));
    }
    Ok(Reply::BoxOffice(held))
}

fn join(
    domains: &mut Domains,
    context: Context,
    applicant: Applicant,
    may_reserve: bool,
) -> Result<Reply, Rejection> {
    let Applicant { event_id, user, .. } = applicant;
    let command = waiting_room::Command::Join { event_id, user };
    let is_visible = is_visible(domains, applicant);
    let Domains { origins, sales, .. } = domains;
    // The room's own reply comes first, so that nobody confirms an email address for a room that takes nobody.
    if !is_visible
        || !sales
            .waiting_rooms
            .would_add(context, &sales.box_office, event_id, user)
    {
        let rooms = &mut sales.waiting_rooms;
        return Ok(Reply::WaitingRoom(rooms.apply(
            context,
            &sales.box_office,
            command,
        )));
    }
    let slot = match origins.admit(context, sales, applicant) {
        Err(Rejection::EmailConfirmationNeeded {}) if may_reserve => {
            let slot = origins.admit_unconfirmed(applicant);
            if slot.is_some() && sales.waiting_rooms.reserve(context, event_id, user) {
                origins.record(context, event_id, (slot, true));
            }
            return Ok(Reply::WaitingRoom(Ok(waiting_room::Reply::Unconfirmed)));
        }
        admitted => admitted?,
    };
    origins.check_place(sales, applicant, (slot, None))?;
    let (rooms, box_office) = (&mut sales.waiting_rooms, &sales.box_office);
    let reserved = slot
        .filter(|slot| slot.has_reservation)
        .and_then(|_| rooms.take_reservation(context, box_office, event_id, user));
    let is_new = reserved.is_none();
    let joined = reserved.map_or_else(|| rooms.apply(context, box_office, command), Ok);
    if joined.is_ok() {
        origins.record(context, event_id, (slot, is_new));
    }
    Ok(Reply::WaitingRoom(joined))
}

fn transfer(
    domains: &mut Domains,
    context: Context,
    applicant: Applicant,
    place: (u32, Pseudonym),
) -> Result<Reply, Rejection> {
    let Applicant { event_id, user, .. } = applicant;
    let Domains { origins, sales, .. } = domains;
    let ended = waiting_room::Rejection::NotInRoom;
    let Some((holder, transfers)) = sales.waiting_rooms.holder_of(event_id, place) else {
        return Ok(Reply::WaitingRoom(Err(ended)));
    };
    if holder != user {
        if sales.box_office.seats_of(event_id, holder) > 0 {
            return Err(Rejection::PlaceInUse {});
        }
        if transfers >= TRANSFERS_PER_PLACE_MAX {
            return Err(Rejection::TooManyJoins {});
        }
        let slot = match origins.inherit(event_id, (holder, user)) {
            inherited @ Some(_) => inherited,
            None => origins.admit(context, sales, applicant)?,
        };
        origins.check_place(sales, applicant, (slot, Some(holder)))?;
        origins.record(context, event_id, (slot, false));
    }
    let rooms = &mut sales.waiting_rooms;
    let moved = rooms.transfer(context, &sales.box_office, event_id, (holder, user));
    Ok(Reply::WaitingRoom(moved.ok_or(ended)))
}
