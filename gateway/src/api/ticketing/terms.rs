//! Converts request bodies to domain types: a new event with its first edit, and a choice of seats.

use app_rules::EventId;
use app_rules::ticketing::box_office::{self, SeatRequest};
use app_rules::ticketing::show::{EditEvent, Opening, SaleStep};
use uuid::Uuid;

use super::hall;
use crate::convert::{currency_from, seconds_to_ms, time_from};
use crate::failure::Failure;
use crate::protocol::body::{EventBody, HoldBody};

pub(crate) fn new_event(event_id: Uuid, body: EventBody) -> Result<box_office::NewEvent, Failure> {
    let currency = currency_from(&body.currency)?;
    let sections = hall::sections(body.sections, currency)?;
    let starts_at = time_from(&body.starts_at, "starts_at")?;
    let on_sale_at = match (&body.on_sale_at, body.opens_by_hand) {
        (Some(at), false) => time_from(at, "on_sale_at")?,
        (None, true) => Opening::placeholder(starts_at),
        _ => {
            return Err(Failure::bad_request(
                "either `on_sale_at` or `opens_by_hand` is needed",
            ));
        }
    };
    Ok(box_office::NewEvent {
        event_id: EventId(event_id),
        name: body.name,
        artist: body.artist,
        venue: body.venue,
        starts_at,
        on_sale_at,
        currency,
        max_seats_per_buyer: body.max_seats_per_buyer,
        hold_ms: match body.hold_seconds {
            Some(seconds) => seconds_to_ms(seconds, "hold_seconds")?,
            None => box_office::HOLD_MS_DEFAULT,
        },
        sections,
    })
}

/// Takes the settings that `NewEvent` has no field for out of the body. `None` if the body has none.
pub(crate) fn first_edit(event_id: Uuid, body: &mut EventBody) -> Option<EditEvent> {
    let nothing = EditEvent::of(EventId(event_id));
    let edit = EditEvent {
        off_sale_at: body.off_sale_at,
        sale: body.opens_by_hand.then_some(SaleStep::ByHand),
        about: body.about.take(),
        phases: body.phases.take(),
        groups: body.groups.take(),
        codes: body.codes.take(),
        billing: body.billing.take(),
        ..nothing.clone()
    };
    (edit != nothing).then_some(edit)
}

/// Which seats a buyer wants.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum SeatChoice {
    Seats(Vec<String>),
    BestAvailable {
        section: Option<String>,
        quantity: u32,
    },
    /// A request with further options, such as a code.
    Request(Box<SeatRequest>),
}

/// Either labels, or a quantity of the best available.
pub(crate) fn seat_choice(hold: HoldBody) -> Result<SeatChoice, Failure> {
    let more = SeatRequest {
        price: hold.price,
        wheelchairs: hold.wheelchairs.unwrap_or(0),
        apart: hold.apart.unwrap_or(false),
        code: hold.code,
        total: hold.total,
        ..SeatRequest::default()
    };
    let is_plain = more == SeatRequest::default();
    match (hold.seats, hold.quantity) {
        (Some(seats), None) if !seats.is_empty() && hold.best_available != Some(true) => {
            Ok(match is_plain {
                true => SeatChoice::Seats(seats),
                false => SeatChoice::Request(Box::new(SeatRequest { seats, ..more })),
            })
        }
        (None, Some(quantity)) if hold.best_available != Some(false) => {
            let section = hold.section;
            Ok(match is_plain {
                true => SeatChoice::BestAvailable { section, quantity },
                false => SeatChoice::Request(Box::new(SeatRequest {
                    section,
                    quantity: Some(quantity),
                    ..more
                })),
            })
        }
        _ => Err(Failure::bad_request(
            "either `seats`, or `quantity` with `best_available`, is needed",
        )),
    }
}
