//! Writes a batch's rows with one statement per set. Columns are bound as arrays, so a batch needs few round trips and reuses
//! prepared plans.
//!
//! Times are bound as milliseconds and converted to `timestamptz` in the statement. Inserts skip existing rows, except with
//! [`Route::Replace`]. Updates skip rows of a later version.

use sqlx::PgConnection;
use uuid::Uuid;

use super::auctions::statements as auctions;
use super::copy;
use super::payments::statements as payments;
use super::records::{hosts, statements as records};
use super::rows::RowSets;
pub(crate) use super::statement_builder::Route;
use super::statement_builder::{Columns, Statement, execute, fetch};
use super::ticketing::statements as ticketing;

/// Seats are inserted in chunks, because one event may have 200,000.
const SEATS_PER_STATEMENT_MAX: usize = 10_000;

/// The result of writing a batch's rows.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Applied {
    /// Rows written.
    pub(crate) rows: u64,
    /// Updates whose row does not exist, because the change that creates it was dead-lettered or the tables were edited.
    pub(crate) missing: u64,
    /// Tickets for seats that have another ticket.
    pub(crate) conflicts: Vec<TicketConflict>,
}

read_by_name! {
    /// A ticket that was not written, because its seat has another ticket.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub(crate) struct TicketConflict {
        pub(crate) log_index: i64,
        pub(crate) seq: i32,
        pub(crate) seat_index: i32,
        pub(crate) ticket_id: Uuid,
        pub(crate) other_ticket_id: Uuid,
    }
}

/// Writes every set, within the caller's transaction.
pub(crate) async fn apply(
    connection: &mut PgConnection,
    partition: i32,
    sets: &RowSets,
    route: Route,
) -> Result<Applied, sqlx::Error> {
    let mut applied = Applied::default();
    let mut inserted = 0;
    inserted += if route == Route::Fast && sets.changes.len() >= copy::COPY_ROWS_MIN {
        copy::changes(connection, partition, &sets.changes).await?
    } else {
        execute(connection, changes(partition, sets)).await?
    };
    inserted += execute(connection, auctions::items(sets, route)).await?;
    inserted += execute(connection, auctions::auctions(partition, sets, route)).await?;
    inserted += execute(connection, auctions::bids(sets, route)).await?;
    inserted += execute(connection, ticketing::events(partition, sets, route)).await?;
    for seats_chunk in sets.seats.chunks(SEATS_PER_STATEMENT_MAX) {
        inserted += execute(connection, ticketing::seats(seats_chunk, route)).await?;
    }
    let edited_seats: Vec<_> = sets.edited_seats.values().collect();
    for seats_chunk in edited_seats.chunks(SEATS_PER_STATEMENT_MAX) {
        inserted += execute(connection, ticketing::edited_seats(seats_chunk)).await?;
    }
    inserted += execute(connection, ticketing::holds(sets, route)).await?;
    // End tickets first, because their seats may have new tickets in the same batch.
    let ended = execute(connection, ticketing::ticket_ends(sets)).await?;
    inserted += execute(connection, ticketing::brief_tickets(sets)).await?;
    let written = execute(connection, ticketing::tickets(sets, route)).await?;
    if written < sets.tickets.len() as u64 {
        applied.conflicts = fetch(connection, ticketing::ticket_conflicts(sets)).await?;
    }
    inserted += execute(connection, records::records(partition, sets)).await?;
    let deleted = execute(connection, records::deletions(sets)).await?;
    inserted += execute(connection, payments::postings(partition, sets)).await?;
    let wanted = sets.auction_updates.len()
        + sets.bid_withdrawals.len()
        + sets.seat_updates.len()
        + sets.hold_updates.len()
        + sets.hold_changes.len()
        + sets.event_updates.len()
        + sets.host_updates.len()
        + sets.ticket_ends.len();
    let mut updated = ended;
    for statement in hosts::updates(sets) {
        updated += execute(connection, statement).await?;
    }
    updated += execute(connection, auctions::auction_updates(sets)).await?;
    updated += execute(connection, auctions::bid_withdrawals(sets)).await?;
    updated += execute(connection, ticketing::seat_updates(sets)).await?;
    updated += execute(connection, ticketing::hold_updates(sets)).await?;
    updated += execute(connection, ticketing::hold_changes(sets)).await?;
    updated += execute(connection, ticketing::event_updates(sets)).await?;
    applied.rows = inserted + written + updated + deleted;
    applied.missing = (wanted as u64).saturating_sub(updated);
    Ok(applied)
}

fn changes(partition: i32, sets: &RowSets) -> Option<Statement> {
    let columns = Columns::of(&sets.changes)?
        .partition(partition)
        .column("log_index", |row| row.log_index)
        .column("seq", |row| row.seq)
        .time("at", |row| row.at)
        .column("kind", |row| row.kind)
        .column("entity", |row| row.entity)
        .json("payload", |row| row.payload.as_str());
    Some(columns.insert("changes", Route::Tolerant))
}
