//! Inwards: the body of an event becomes the terms of its sale, amounts exact or refused; that of a hold a choice of seats.

use processing_unit::EventId;
use processing_unit::box_office::{self, Row, RowSeats, Section};
use uuid::Uuid;

use crate::convert::{currency_from, raw_minor, seconds_to_ms, time_from};
use crate::failure::Failure;
use crate::protocol::body::{EventBody, HoldBody, RowSeatsBody};

pub(crate) fn new_event(event_id: Uuid, body: EventBody) -> Result<box_office::NewEvent, Failure> {
    let currency = currency_from(&body.currency)?;
    let sections = body
        .sections
        .into_iter()
        .map(|section| {
            let rows = section.rows.into_iter().map(|row| Row {
                name: row.name,
                seats: match row.seats {
                    RowSeatsBody::Count(count) => RowSeats::Count(count),
                    RowSeatsBody::Labels(labels) => RowSeats::Labels(labels),
                },
            });
            Ok(Section {
                price: raw_minor(&section.price, "price", currency)?,
                rows: rows.collect(),
                name: section.name,
            })
        })
        .collect::<Result<_, Failure>>()?;
    Ok(box_office::NewEvent {
        event_id: EventId(event_id),
        name: body.name,
        artist: body.artist,
        venue: body.venue,
        starts_at: time_from(&body.starts_at, "starts_at")?,
        on_sale_at: time_from(&body.on_sale_at, "on_sale_at")?,
        currency,
        max_seats_per_buyer: body.max_seats_per_buyer,
        hold_ms: match body.hold_seconds {
            Some(seconds) => seconds_to_ms(seconds, "hold_seconds")?,
            None => box_office::HOLD_MS_DEFAULT,
        },
        sections,
    })
}

/// Which seats a buyer wants.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum SeatChoice {
    Seats(Vec<String>),
    BestAvailable {
        section: Option<String>,
        quantity: u32,
    },
}

/// Either labels, or a quantity of the best available.
pub(crate) fn seat_choice(hold: HoldBody) -> Result<SeatChoice, Failure> {
    match (hold.seats, hold.quantity) {
        (Some(seats), None) if !seats.is_empty() && hold.best_available != Some(true) => {
            Ok(SeatChoice::Seats(seats))
        }
        (None, Some(quantity)) if hold.best_available != Some(false) => {
            let section = hold.section;
            Ok(SeatChoice::BestAvailable { section, quantity })
        }
        _ => Err(Failure::bad_request(
            "either `seats`, or `quantity` with `best_available`, is needed",
        )),
    }
}
