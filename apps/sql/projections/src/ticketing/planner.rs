//! Plans the rows of holds and tickets, and the status of seats.

use std::collections::btree_map::Entry;

use app_rules::ticketing::box_office::{self, ReleaseReason, SeatUse, SoldSeat, TicketEnd};
use data_pump::projections::values::{LoggedChange, count, int, millis, text, version};
use uuid::Uuid;

use super::event_planner::{edit_event, move_event, plan_event};
use crate::rows::{HoldEnd, HoldRow, RowSets, SeatUpdate, TicketEnded, TicketRow};

pub(crate) fn plan_box_office(
    rows: &mut RowSets,
    placed: &LoggedChange<'_>,
    change: &box_office::Change,
) {
    use box_office::Change as C;
    let version = version(placed);
    let at = millis(placed.at);
    match change {
        C::EventCreated { host, event } => plan_event(rows, placed, host.0, event),
        C::SeatsHeld {
            event_id,
            hold_id,
            buyer,
            seats,
            expires_at,
        } => {
            let hold = HoldRow {
                buyer: buyer.0,
                seats: count(seats.len()),
                expires_at: Some(millis(*expires_at)),
                created_at: Some(at),
                end: None,
                version,
            };
            rows.holds.insert((event_id.0, hold_id.0), hold);
            let held = held_or_sold("held", buyer.0, hold_id.0, None, version);
            hold_seats(rows, event_id.0, seats, held);
        }
        C::SeatsReleased {
            event_id,
            hold_id,
            seats,
            reason,
            ..
        } => {
            let end = HoldEnd {
                state: match reason {
                    ReleaseReason::Released => "released",
                    ReleaseReason::Expired => "expired",
                },
                closed_at: Some(at),
                payment_reference: None,
                version,
            };
            end_hold(rows, (event_id.0, hold_id.0), end);
            release_seats(rows, event_id.0, seats, available(version));
        }
        C::SeatsSold {
            event_id,
            hold_id,
            buyer,
            payment_reference,
            tickets,
        } => {
            let payment_reference = text(payment_reference);
            let sale = (hold_id.0, buyer.0, payment_reference.as_str());
            sell_seats(rows, placed, event_id.0, sale, tickets);
            let end = HoldEnd {
                state: "confirmed",
                closed_at: Some(at),
                payment_reference: Some(payment_reference),
                version,
            };
            end_hold(rows, (event_id.0, hold_id.0), end);
        }
        C::HoldLengthened {
            event_id,
            hold_id,
            expires_at,
            ..
        } => {
            let expires_at = Some(millis(*expires_at));
            extend_hold(rows, (event_id.0, hold_id.0), expires_at, version);
        }
        C::TicketsEnded {
            event_id,
            hold_id,
            tickets,
            end,
            left,
            ..
        } => {
            end_tickets(rows, event_id.0, tickets, *end, at, version);
            set_remaining_seats(rows, (event_id.0, hold_id.0), int(*left), version);
        }
        C::EventMoved {
            event_id,
            starts_at,
            venue,
        } => move_event(rows, placed, event_id.0, (*starts_at, venue)),
        C::EventEdited { event, seats, .. } => edit_event(rows, placed, event, seats),
        C::SeatsKept {
            event_id,
            seats,
            seat_use,
        } => set_seat_availability(rows, event_id.0, seats, *seat_use, version),
    }
}

/// Puts seats without a buyer on sale, or takes them off sale. A seat that is off sale is stored as `held` without a buyer.
fn set_seat_availability(
    rows: &mut RowSets,
    event_id: Uuid,
    seats: &[u32],
    seat_use: SeatUse,
    version: i64,
) {
    let (state, kept) = match seat_use {
        SeatUse::OnSale => ("available", None),
        SeatUse::HeldBack => ("held", Some("held_back")),
        SeatUse::TakenOut => ("held", Some("taken_out")),
    };
    let update = SeatUpdate {
        state,
        kept,
        ..available(version)
    };
    let updates = seats.iter().map(|seat| ((event_id, int(*seat)), update));
    rows.seat_updates.extend(updates);
}

/// Plans a ticket for each seat of a paid hold, and marks the seats as sold.
fn sell_seats(
    rows: &mut RowSets,
    placed: &LoggedChange<'_>,
    event_id: Uuid,
    (hold_id, buyer, payment_reference): (Uuid, Uuid, &str),
    tickets: &[SoldSeat],
) {
    let version = version(placed);
    for ticket in tickets {
        let seat_index = int(ticket.seat);
        let ticket_id = Some(ticket.ticket_id.0);
        let sold = held_or_sold("sold", buyer, hold_id, ticket_id, version);
        // This resets `was_available`, so a later change in the batch always rewrites the row.
        rows.seat_updates.insert((event_id, seat_index), sold);
        rows.tickets.push(TicketRow {
            event_id,
            seat_index,
            ticket_id: ticket.ticket_id.0,
            hold_id,
            buyer,
            price: ticket.price,
            payment_reference: payment_reference.to_owned(),
            sold_at: Some(millis(placed.at)),
            log_index: version,
            seq: int(placed.seq),
        });
    }
}

fn available(version: i64) -> SeatUpdate {
    SeatUpdate {
        state: "available",
        buyer: None,
        hold_id: None,
        ticket_id: None,
        kept: None,
        was_available: false,
        version,
    }
}

fn extend_hold(rows: &mut RowSets, key: (Uuid, Uuid), expires_at: Option<i64>, version: i64) {
    match rows.holds.get_mut(&key) {
        Some(hold) => (hold.expires_at, hold.version) = (expires_at, version),
        None => {
            let change = rows.hold_changes.entry(key).or_default();
            (change.expires_at, change.version) = (expires_at, version);
            align_versions(rows, key, version);
        }
    }
}

/// Invalidates tickets and frees their seats.
fn end_tickets(
    rows: &mut RowSets,
    event_id: Uuid,
    tickets: &[SoldSeat],
    end: TicketEnd,
    at: i64,
    version: i64,
) {
    let reason = match end {
        TicketEnd::Returned => "returned",
        TicketEnd::PassedOn => "passed_on",
        TicketEnd::Cancelled => "cancelled",
        TicketEnd::Moved => "moved",
        TicketEnd::TakenOut => "taken_out",
    };
    for ticket in tickets {
        let seat_index = int(ticket.seat);
        let ended = TicketEnded {
            seat_index,
            reason,
            at,
        };
        end_ticket(rows, (event_id, ticket.ticket_id.0), ended);
        let seat = (event_id, seat_index);
        rows.seat_updates.insert(seat, available(version));
    }
}

fn end_ticket(rows: &mut RowSets, key: (Uuid, Uuid), ended: TicketEnded) {
    let has_key = |ticket: &TicketRow| (ticket.event_id, ticket.ticket_id) == key;
    match rows.tickets.iter().position(has_key) {
        Some(place) => {
            let ticket = rows.tickets.remove(place);
            rows.sold_and_ended.push((ticket, ended));
        }
        None => {
            rows.ticket_ends.insert(key, ended);
        }
    }
}

/// Sets the number of tickets that a hold has left.
fn set_remaining_seats(rows: &mut RowSets, key: (Uuid, Uuid), seats: i32, version: i64) {
    let Some(hold) = rows.holds.get_mut(&key) else {
        let change = rows.hold_changes.entry(key).or_default();
        (change.seats, change.version) = (Some(seats), version);
        align_versions(rows, key, version);
        return;
    };
    (hold.seats, hold.version) = (seats, version);
    if let Some(end) = hold.end.as_mut().filter(|_| seats == 0) {
        (end.state, end.version) = ("released", version);
    }
}

/// Only an available seat can be held. So if this batch has not touched a seat yet, its row must be `available`.
fn hold_seats(rows: &mut RowSets, event_id: Uuid, seats: &[u32], held: SeatUpdate) {
    for seat in seats {
        let update = rows.seat_updates.entry((event_id, int(*seat)));
        let was_available = match &update {
            Entry::Vacant(_) => true,
            Entry::Occupied(known) => known.get().was_available,
        };
        update.insert_entry(SeatUpdate {
            was_available,
            ..held
        });
    }
}

/// Releases seats. A seat that was both held and released within the batch needs no update.
fn release_seats(rows: &mut RowSets, event_id: Uuid, seats: &[u32], available: SeatUpdate) {
    for seat in seats {
        match rows.seat_updates.entry((event_id, int(*seat))) {
            Entry::Occupied(known) if known.get().was_available => {
                known.remove();
            }
            update => {
                update.insert_entry(available);
            }
        }
    }
}

fn held_or_sold(
    state: &'static str,
    buyer: Uuid,
    hold_id: Uuid,
    ticket_id: Option<Uuid>,
    version: i64,
) -> SeatUpdate {
    SeatUpdate {
        state,
        buyer: Some(buyer),
        hold_id: Some(hold_id),
        ticket_id,
        ..available(version)
    }
}

fn end_hold(rows: &mut RowSets, key: (Uuid, Uuid), end: HoldEnd) {
    match rows.holds.get_mut(&key) {
        Some(hold) => hold.end = Some(end),
        None => {
            let version = end.version;
            rows.hold_updates.insert(key, end);
            align_versions(rows, key, version);
        }
    }
}

/// Gives both updates of one hold the version of its latest change. Otherwise the first update could cause the second to be
/// skipped as outdated.
fn align_versions(rows: &mut RowSets, key: (Uuid, Uuid), version: i64) {
    let (end, change) = (&mut rows.hold_updates, &mut rows.hold_changes);
    if let (Some(end), Some(change)) = (end.get_mut(&key), change.get_mut(&key)) {
        (end.version, change.version) = (version, version);
    }
}
