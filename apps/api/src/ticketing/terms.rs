//! Converts a request body to a new event and its first edit.

use app_api_core::convert::{currency_from, seconds_to_ms, time_from};
use app_api_core::protocol::body::EventBody;
use app_api_core::ticketing::hall;
use app_rules::EventId;
use app_rules::ticketing::box_office;
use app_rules::ticketing::show::{EditEvent, Opening, SaleStep};
use gateway::Failure;
use uuid::Uuid;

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
        guests_per_address: body.guests_per_address,
        confirmed_buyers: body.confirmed_buyers,
        pay_minutes: body.pay_minutes,
        ..nothing.clone()
    };
    (edit != nothing).then_some(edit)
}
