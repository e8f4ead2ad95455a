//! Reads the rows of events, seats, holds, tickets and orders.

use async_recursion::async_recursion;
use data_pump::read_by_name;
use data_pump::verify::Verifier;
use serde::Serialize;
use uuid::Uuid;

read_by_name! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct SqlSeat {
        /// `available`, `held` or `sold`.
        pub state: String,
        /// `held_back` or `taken_out`, for a seat that is `held` without a buyer.
        pub kept: Option<String>,
        /// Name of the seat's section.
        pub section: String,
        /// `SECTION-ROW-SEAT`.
        pub label: String,
        /// List price, in minor units.
        pub price: i64,
        /// The user who holds or bought the seat.
        pub buyer: Option<Uuid>,
        /// The hold that the seat belongs to.
        pub hold_id: Option<Uuid>,
    }
}

read_by_name! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct SqlEvent {
        pub name: String,
        pub artist: String,
        pub venue: String,
        pub host: Uuid,
        /// In milliseconds since the Unix epoch.
        pub starts_ms: i64,
        /// As `starts_ms`.
        pub on_sale_ms: i64,
        pub currency: String,
        pub max_seats_per_buyer: i64,
        pub hold_ms: i64,
        pub seats: i32,
    }
}

read_by_name! {
    /// A row of `holds` that is active or paid.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct SqlHold {
        pub hold_id: Uuid,
        /// The user who created the hold.
        pub buyer: Uuid,
        /// Number of seats in the hold.
        pub seats: i32,
        /// Expiry of an unpaid hold, in milliseconds since the Unix epoch.
        pub expires_ms: Option<i64>,
        /// Set only for a paid hold.
        pub payment_reference: Option<String>,
    }
}

read_by_name! {
    /// An event's number of seats in each state.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
    pub struct SeatCounts {
        pub available: i64,
        pub held: i64,
        pub sold: i64,
    }
}

read_by_name! {
    /// A row of `tickets`. The price is in minor units.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct SqlTicket {
        pub seat_index: i32,
        pub ticket_id: Uuid,
        pub buyer: Uuid,
        pub price: i64,
    }
}

read_by_name! {
    /// An order paid through a payment provider, from the view `orders`. Amounts are in the currency's major unit.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct OrderRow {
        pub order_id: Uuid,
        pub stage: String,
        pub total: String,
        pub refunded: String,
        pub good_tickets: i32,
    }
}

/// An event's seats, in index order.
#[async_recursion]
pub async fn seats(verifier: &mut Verifier, event_id: Uuid) -> Result<Vec<SqlSeat>, sqlx::Error> {
    let sql = "SELECT state, kept, section, label, price, buyer, hold_id FROM seats
         WHERE event_id = $1 ORDER BY seat_index";
    verifier.rows_of(sql, event_id).await
}

/// An event, or `None` if it is not in the database.
#[async_recursion]
pub async fn event(
    verifier: &mut Verifier,
    event_id: Uuid,
) -> Result<Option<SqlEvent>, sqlx::Error> {
    let sql = "SELECT name, artist, venue, host, (extract(epoch FROM starts_at) * 1000)::bigint AS starts_ms,
                (extract(epoch FROM on_sale_at) * 1000)::bigint AS on_sale_ms, currency,
                max_seats_per_buyer::bigint, hold_ms, seats
         FROM events WHERE event_id = $1";
    Ok(verifier.rows_of(sql, event_id).await?.pop())
}

/// An event's active and paid holds.
#[async_recursion]
pub async fn holds(verifier: &mut Verifier, event_id: Uuid) -> Result<Vec<SqlHold>, sqlx::Error> {
    let sql = "SELECT hold_id, buyer, seats, payment_reference,
                CASE state WHEN 'held' THEN (extract(epoch FROM expires_at) * 1000)::bigint END AS expires_ms
         FROM holds WHERE event_id = $1 AND state IN ('held', 'confirmed')";
    verifier.rows_of(sql, event_id).await
}

/// Counts an event's seats by state.
#[async_recursion]
pub async fn seat_counts(
    verifier: &mut Verifier,
    event_id: Uuid,
) -> Result<SeatCounts, sqlx::Error> {
    sqlx::query_as(
        "SELECT count(*) FILTER (WHERE state = 'available') AS available,
                count(*) FILTER (WHERE state = 'held') AS held,
                count(*) FILTER (WHERE state = 'sold') AS sold
         FROM seats WHERE event_id = $1",
    )
    .bind(event_id)
    .fetch_one(verifier.connection().await?)
    .await
}

/// The state of every seat in index order, one character per seat: `a`vailable, `h`eld or `s`old. The grid's seat query uses
/// the same format.
#[async_recursion]
pub async fn seat_states(verifier: &mut Verifier, event_id: Uuid) -> Result<Vec<u8>, sqlx::Error> {
    let states: Option<String> = sqlx::query_scalar(
        "SELECT string_agg(left(state, 1), '' ORDER BY seat_index) FROM seats WHERE event_id = $1",
    )
    .bind(event_id)
    .fetch_one(verifier.connection().await?)
    .await?;
    Ok(states.unwrap_or_default().into_bytes())
}

/// An event's tickets, ordered by seat.
#[async_recursion]
pub async fn tickets(
    verifier: &mut Verifier,
    event_id: Uuid,
) -> Result<Vec<SqlTicket>, sqlx::Error> {
    let sql = "SELECT seat_index, ticket_id, buyer, price FROM tickets
         WHERE event_id = $1 ORDER BY seat_index";
    verifier.rows_of(sql, event_id).await
}

/// Counts an event's seats that have more than one valid ticket. The count comes from `changes`, not from the projected
/// tables, and scans the whole log of the event's partition.
#[async_recursion]
pub async fn seats_sold_twice(verifier: &mut Verifier, event_id: Uuid) -> Result<i64, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT count(*) FROM (
             SELECT ticket->>'seat'
             FROM changes c,
                  jsonb_array_elements(coalesce(c.payload #> '{BoxOffice,SeatsSold,tickets}',
                                                c.payload #> '{BoxOffice,TicketsEnded,tickets}')) AS ticket
             WHERE c.kind IN ('seats_sold', 'tickets_ended') AND c.entity = $1
               AND c.partition = (SELECT partition FROM events WHERE event_id = $1)
             GROUP BY ticket->>'seat'
             HAVING sum(CASE c.kind WHEN 'seats_sold' THEN 1 ELSE -1 END) > 1
         ) AS twice",
    )
    .bind(event_id)
    .fetch_one(verifier.connection().await?)
    .await
}

#[async_recursion]
pub async fn orders(verifier: &mut Verifier, event_id: Uuid) -> Result<Vec<OrderRow>, sqlx::Error> {
    let sql = "SELECT order_id, stage, total::text, refunded::text, good_tickets FROM orders WHERE event_id = $1";
    verifier.rows_of(sql, event_id).await
}
