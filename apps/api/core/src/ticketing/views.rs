//! Converts events, holds and tickets to their wire types.

use app_rules::ticketing::box_office::{self, SeatIndex, SeatUse};
use app_rules::{Currency, EventId};
use gateway::convert::time;
use tickets::TicketSigner;

use crate::convert::money;
use crate::protocol::view;

pub(crate) fn sections(
    counts: Vec<box_office::SectionCount>,
    currency: Currency,
) -> Vec<view::SectionView> {
    let section = |count: box_office::SectionCount| view::SectionView {
        name: count.name,
        price: money(count.price, currency),
        total: count.total,
        available: count.available,
        held: count.held,
        sold: count.sold,
    };
    counts.into_iter().map(section).collect()
}

pub(crate) fn event(event: box_office::EventView) -> view::EventView {
    view::EventView {
        event_id: event.event_id.0,
        host_id: event.host.0,
        name: event.name,
        artist: event.artist,
        venue: event.venue,
        starts_at: time(event.starts_at),
        on_sale_at: time(event.on_sale_at),
        currency: event.currency.code().to_owned(),
        max_seats_per_buyer: event.max_seats_per_buyer,
        hold_seconds: event.hold_ms / 1_000,
        seats: event.seats,
        sections: sections(event.sections, event.currency),
        waiting_room: None,
        cancelled: false,
        time_zone: None,
        show: None,
    }
}

pub(crate) fn hold(hold: box_office::HoldView) -> view::HoldView {
    view::HoldView {
        event_id: hold.event_id.0,
        hold_id: hold.hold_id.0,
        seats: hold.seats,
        total: money(hold.total, hold.currency),
        expires_at: time(hold.expires_at),
    }
}

pub(crate) fn ticket(
    ticket: box_office::TicketView,
    event_id: EventId,
    currency: Currency,
    signer: &TicketSigner,
) -> view::TicketView {
    view::TicketView {
        code: signer.code(ticket.ticket_id.0, event_id.0, &ticket.seat),
        ticket_id: ticket.ticket_id.0,
        seat: ticket.seat,
        price: money(ticket.price, currency),
    }
}

pub fn own_ticket(own: box_office::OwnTicketView, signer: &TicketSigner) -> view::OwnTicketView {
    view::OwnTicketView {
        event_id: own.event_id.0,
        payment_reference: own.payment_reference,
        ticket: ticket(own.ticket, own.event_id, own.currency, signer),
    }
}

pub(crate) fn ticket_row(
    row: box_office::TicketRow,
    event_id: EventId,
    currency: Currency,
    signer: &TicketSigner,
) -> view::TicketRowView {
    view::TicketRowView {
        code: signer.code(row.ticket_id.0, event_id.0, &row.seat),
        ticket_id: row.ticket_id.0,
        seat: row.seat,
        seat_index: row.seat_index,
        hold_id: row.hold_id.0,
        buyer_id: row.buyer.0,
        price: money(row.price, currency),
    }
}

/// Visits each seat that a change event affects, with the character for its new state.
pub(crate) fn each_seat(change: &box_office::Change, mut visit: impl FnMut(SeatIndex, u8)) {
    match change {
        box_office::Change::EventCreated { .. }
        | box_office::Change::HoldLengthened { .. }
        | box_office::Change::EventMoved { .. }
        | box_office::Change::EventEdited { .. } => {}
        box_office::Change::SeatsKept {
            seats, seat_use, ..
        } => {
            let state = match seat_use {
                SeatUse::OnSale => b'a',
                SeatUse::HeldBack | SeatUse::TakenOut => b'h',
            };
            seats.iter().for_each(|seat| visit(*seat, state));
        }
        box_office::Change::SeatsHeld { seats, .. } => {
            seats.iter().for_each(|seat| visit(*seat, b'h'));
        }
        box_office::Change::SeatsReleased { seats, .. } => {
            seats.iter().for_each(|seat| visit(*seat, b'a'));
        }
        box_office::Change::SeatsSold { tickets, .. } => {
            tickets.iter().for_each(|sold| visit(sold.seat, b's'));
        }
        box_office::Change::TicketsEnded { tickets, .. } => {
            tickets.iter().for_each(|ended| visit(ended.seat, b'a'));
        }
    }
}

/// The performer and the venue, as far as they are known.
pub fn place_name(event: &box_office::EventView) -> String {
    let parts = [event.artist.as_str(), event.venue.as_str()];
    let parts = parts.into_iter().filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join(", ")
}
