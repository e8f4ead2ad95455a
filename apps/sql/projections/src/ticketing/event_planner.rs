//! Plans the rows of events and their seats when an event is created, moved or edited.

use app_rules::ticketing::box_office::{HallSeat, NewEvent, SeatIndex};
use data_pump::projections::values::{LoggedChange, count, digits, int, millis, text, version};
use grid_core::Timestamp;
use uuid::Uuid;

use crate::rows::{EventEdit, EventRow, EventUpdate, RowSets, SeatRow};

/// Plans the rows of a new event and its seats. Seat indexes match the grid's.
pub(crate) fn plan_event(
    rows: &mut RowSets,
    placed: &LoggedChange<'_>,
    host: Uuid,
    event: &NewEvent,
) {
    let (event_id, version) = (event.event_id.0, version(placed));
    let seats = (0..).zip(event.hall());
    rows.seats
        .extend(seats.map(|(index, seat)| seat_row((event_id, index), seat, version)));
    let terms = editable(event);
    rows.events.push(EventRow {
        event_id,
        host,
        name: terms.name,
        artist: terms.artist,
        venue: text(&event.venue),
        starts_at: millis(event.starts_at),
        on_sale_at: terms.on_sale_at,
        currency: text(event.currency.code()),
        minor_digits: digits(event.currency.minor_digits()),
        max_seats_per_buyer: terms.max_seats_per_buyer,
        hold_ms: terms.hold_ms,
        seats: terms.seats,
        created_at: Some(millis(placed.at)),
        version,
    });
}

pub(crate) fn move_event(
    rows: &mut RowSets,
    placed: &LoggedChange<'_>,
    event_id: Uuid,
    (starts_at, venue): (Timestamp, &str),
) {
    let before = rows.event_updates.remove(&event_id);
    let update = EventUpdate {
        starts_at: millis(starts_at),
        venue: text(venue),
        edit: before.and_then(|before| before.edit),
        version: version(placed),
    };
    rows.event_updates.insert(event_id, update);
}

/// `seats` lists the added or repriced seats, in ascending order.
pub(crate) fn edit_event(
    rows: &mut RowSets,
    placed: &LoggedChange<'_>,
    event: &NewEvent,
    seats: &[SeatIndex],
) {
    let (event_id, version) = (event.event_id.0, version(placed));
    let update = EventUpdate {
        starts_at: millis(event.starts_at),
        venue: text(&event.venue),
        edit: Some(editable(event)),
        version,
    };
    rows.event_updates.insert(event_id, update);
    let mut hall = (0..).zip(event.hall());
    for wanted in seats {
        let Some((index, seat)) = hall.find(|(index, _)| index == wanted) else {
            return;
        };
        let key = (event_id, int(index));
        rows.edited_seats.insert(key, seat_row(key, seat, version));
        // The seat's state is written after its price, and would be skipped if it had an older version.
        if let Some(update) = rows.seat_updates.get_mut(&key) {
            update.version = version;
        }
    }
}

fn editable(event: &NewEvent) -> EventEdit {
    EventEdit {
        name: text(&event.name),
        artist: text(&event.artist),
        on_sale_at: millis(event.on_sale_at),
        max_seats_per_buyer: event.max_seats_per_buyer.into(),
        hold_ms: i64::try_from(event.hold_ms).unwrap_or(i64::MAX),
        seats: count(event.seat_count()),
    }
}

fn seat_row((event_id, seat_index): (Uuid, i32), seat: HallSeat<'_>, version: i64) -> SeatRow {
    SeatRow {
        event_id,
        seat_index,
        section: text(&seat.section.name),
        row_name: text(&seat.row.name),
        label: text(&seat.label()),
        price: seat.price(),
        version,
    }
}
