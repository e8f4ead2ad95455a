//! The comparable fields of an event, its seats, holds and tickets.

use std::collections::BTreeMap;

use app_checks::seat_map::SeatMap;
use app_sql::verify::{self, SqlEvent, SqlSeat};
use cli_shared::api::{Api, Money};
use data_pump::verify::{DatabaseError, Verifier, stored_text};
use serde::Deserialize;
use uuid::Uuid;

use super::hall::read_seat_prices;
use super::{Fields, named, time};
use crate::client::Holder;

#[derive(Debug, Deserialize)]
struct Event {
    host_id: Uuid,
    name: String,
    artist: String,
    venue: String,
    starts_at: String,
    on_sale_at: String,
    currency: String,
    max_seats_per_buyer: i64,
    hold_seconds: i64,
    seats: i64,
    show: Option<Show>,
}

/// An event created by an older build lacks this until it is edited.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
struct Show {
    #[serde(default)]
    hall_version: u32,
    #[serde(default)]
    not_for_sale: usize,
}

impl From<SqlEvent> for Event {
    fn from(row: SqlEvent) -> Self {
        Self {
            host_id: row.host,
            name: row.name,
            artist: row.artist,
            venue: row.venue,
            starts_at: time(row.starts_ms),
            on_sale_at: time(row.on_sale_ms),
            currency: row.currency,
            max_seats_per_buyer: row.max_seats_per_buyer,
            hold_seconds: row.hold_ms / 1_000,
            seats: row.seats.into(),
            show: None,
        }
    }
}

impl Event {
    fn into_fields(self, not_for_sale: usize) -> Fields {
        named([
            ("the host", self.host_id.to_string()),
            ("the name", self.name),
            ("the artist", self.artist),
            ("the venue", self.venue),
            ("the start", self.starts_at),
            ("the start of the sale", self.on_sale_at),
            ("the currency", self.currency),
            (
                "the most seats of a buyer",
                self.max_seats_per_buyer.to_string(),
            ),
            ("the seconds of a hold", self.hold_seconds.to_string()),
            ("the number of seats", self.seats.to_string()),
            ("the number of seats not for sale", not_for_sale.to_string()),
        ])
    }
}

#[derive(Debug, Deserialize)]
struct Ticket {
    ticket_id: Uuid,
    seat_index: u32,
    buyer_id: Uuid,
    price: Money,
}

/// `index` is the seat's position as clients see it, section by section, although seats added later have higher internal indexes.
fn seat(fields: &mut Fields, index: usize, state: &str, label: &str, price: i64) {
    fields.insert(
        format!("seat {index:06}"),
        format!("{} for {price}, {state}", stored_text(label)),
    );
}

/// The holder is a separate field, because it is read separately from the seat's state: during sales, the two may be inconsistent.
fn holder_of_seat(fields: &mut Fields, index: usize, hold_id: Uuid, buyer: Uuid) {
    fields.insert(
        format!("the holder of seat {index:06}"),
        format!("{buyer} with hold {hold_id}"),
    );
}

fn hold(
    fields: &mut Fields,
    (hold_id, buyer): (Uuid, Uuid),
    seats: usize,
    expires_at: Option<&str>,
    payment_reference: Option<&str>,
) {
    let end = match (expires_at, payment_reference) {
        (Some(expires_at), _) => format!("until {expires_at}"),
        (None, reference) => format!("paid with {:?}", stored_text(reference.unwrap_or_default())),
    };
    fields.insert(
        format!("hold {hold_id}"),
        format!("{seats} seats of {buyer}, {end}"),
    );
}

fn ticket(fields: &mut Fields, seat: u32, ticket_id: Uuid, buyer: Uuid, price: i64) {
    fields.insert(
        format!("ticket of seat {seat:06}"),
        format!("{ticket_id} of {buyer} for {price}"),
    );
}

pub(super) async fn in_grid(api: &Api, event_id: Uuid) -> anyhow::Result<Fields> {
    let event: Event = api.get(&format!("/v1/events/{event_id}")).await?;
    let seat_prices = match event.show {
        Some(show) => read_seat_prices(api, (event_id, show.hall_version), &event.currency).await?,
        None => BTreeMap::new(),
    };
    let not_for_sale = event.show.unwrap_or_default().not_for_sale;
    let mut fields = event.into_fields(not_for_sale);
    let map = SeatMap::read(api, event_id).await?;
    let seats = map.states.iter().zip(&map.labels).zip(&map.prices);
    for (index, ((state, label), price)) in seats.enumerate() {
        let state = match state {
            b'a' => "available",
            b'h' => "held",
            _ => "sold",
        };
        let price = *seat_prices.get(label).unwrap_or(price);
        seat(&mut fields, index, state, label, price);
    }
    let holders = format!("/admin/v1/events/{event_id}/holders");
    for holder in api.list::<Holder>(&holders).await? {
        for seat in &holder.seats {
            holder_of_seat(&mut fields, *seat, holder.hold_id, holder.buyer_id);
        }
        hold(
            &mut fields,
            (holder.hold_id, holder.buyer_id),
            holder.seats.len(),
            holder.expires_at.as_deref(),
            holder.payment_reference.as_deref(),
        );
    }
    let tickets = format!("/v1/events/{event_id}/tickets");
    for sold in api.list::<Ticket>(&tickets).await? {
        let price = sold.price.minor()?;
        let (seat, buyer) = (sold.seat_index, sold.buyer_id);
        ticket(&mut fields, seat, sold.ticket_id, buyer, price);
    }
    Ok(fields)
}

fn by_section(seats: &[SqlSeat]) -> Vec<&SqlSeat> {
    let mut first_indexes = BTreeMap::new();
    for (index, row) in seats.iter().enumerate() {
        first_indexes.entry(&row.section).or_insert(index);
    }
    let mut seats: Vec<_> = seats.iter().collect();
    seats.sort_by_cached_key(|row| first_indexes.get(&row.section).copied());
    seats
}

pub(super) async fn in_sql(
    verifier: &mut Verifier,
    event_id: Uuid,
) -> Result<Fields, DatabaseError> {
    let row = verify::event(verifier, event_id).await?;
    let seats = verify::seats(verifier, event_id).await?;
    let not_for_sale = seats.iter().filter(|row| row.kept.is_some()).count();
    let fields = row.map(|row| Event::from(row).into_fields(not_for_sale));
    let mut fields = fields.unwrap_or_default();
    for (place, row) in by_section(&seats).into_iter().enumerate() {
        seat(&mut fields, place, &row.state, &row.label, row.price);
    }
    for (index, row) in seats.iter().enumerate() {
        if let Some((hold_id, buyer)) = row.hold_id.zip(row.buyer) {
            holder_of_seat(&mut fields, index, hold_id, buyer);
        }
    }
    for row in verify::holds(verifier, event_id).await? {
        hold(
            &mut fields,
            (row.hold_id, row.buyer),
            usize::try_from(row.seats).unwrap_or_default(),
            row.expires_ms.map(time).as_deref(),
            row.payment_reference.as_deref(),
        );
    }
    for sold in verify::tickets(verifier, event_id).await? {
        let seat = u32::try_from(sold.seat_index).unwrap_or(u32::MAX);
        ticket(&mut fields, seat, sold.ticket_id, sold.buyer, sold.price);
    }
    Ok(fields)
}
