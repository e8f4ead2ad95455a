//! Writes a batch's rows with one statement per set. Columns are bound as arrays, so a batch needs few round trips and reuses
//! prepared plans.
//!
//! Times are bound as milliseconds and converted to `timestamptz` in the statement. Inserts skip existing rows, except with
//! [`InsertMode::Replace`]. Updates skip rows of a later version.

use async_recursion::async_recursion;
use data_pump::projections::changes::{self, ChangeRow};
use data_pump::projections::records::{self, RecordRows};
use data_pump::projections::rows::{Applied, Conflict, Rows};
use data_pump::projections::statement_builder::{InsertMode, execute, fetch};
use futures_util::future::BoxFuture;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::auctions::statements as auctions;
use crate::hosts;
use crate::payments::statements as payments;
use crate::rows::RowSets;
use crate::ticketing::statements as ticketing;

/// Seats are inserted in chunks, because one event may have 200,000.
const SEATS_PER_STATEMENT_MAX: usize = 10_000;

impl Rows for RowSets {
    fn changes(&self) -> &[ChangeRow] {
        &self.changes
    }

    fn records_mut(&mut self) -> &mut RecordRows {
        &mut self.records
    }

    fn write<'a>(
        &'a self,
        connection: &'a mut PgConnection,
        partition: i32,
        mode: InsertMode,
    ) -> BoxFuture<'a, sqlx::Result<Applied>> {
        apply(connection, partition, self, mode)
    }
}

/// Writes every set, within the caller's transaction.
#[async_recursion]
pub async fn apply(
    connection: &mut PgConnection,
    partition: i32,
    sets: &RowSets,
    mode: InsertMode,
) -> Result<Applied, sqlx::Error> {
    let mut applied = Applied::default();
    let mut inserted = changes::write(connection, partition, &sets.changes, mode).await?;
    inserted += execute(connection, auctions::items(sets, mode)).await?;
    inserted += execute(connection, auctions::auctions(partition, sets, mode)).await?;
    inserted += execute(connection, auctions::bids(sets, mode)).await?;
    inserted += execute(connection, ticketing::events(partition, sets, mode)).await?;
    for seats_chunk in sets.seats.chunks(SEATS_PER_STATEMENT_MAX) {
        inserted += execute(connection, ticketing::seats(seats_chunk, mode)).await?;
    }
    let edited_seats: Vec<_> = sets.edited_seats.values().collect();
    for seats_chunk in edited_seats.chunks(SEATS_PER_STATEMENT_MAX) {
        inserted += execute(connection, ticketing::edited_seats(seats_chunk)).await?;
    }
    inserted += execute(connection, ticketing::holds(sets, mode)).await?;
    // End tickets first, because their seats may have new tickets in the same batch.
    let ended = execute(connection, ticketing::ticket_ends(sets)).await?;
    inserted += execute(connection, ticketing::brief_tickets(sets)).await?;
    let written = execute(connection, ticketing::tickets(sets, mode)).await?;
    if written < sets.tickets.len() as u64 {
        let found = fetch(connection, ticketing::ticket_conflicts(sets)).await?;
        applied.conflicts = found.into_iter().map(ticket_conflict).collect();
    }
    inserted += execute(connection, records::upserts(partition, &sets.records)).await?;
    let deleted = execute(connection, records::deletions(&sets.records)).await?;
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

fn ticket_conflict((log_index, seq, seat, new, existing): (i64, i32, i32, Uuid, Uuid)) -> Conflict {
    Conflict {
        log_index,
        seq,
        description: format!("seat {seat} has ticket {existing}, not {new}"),
    }
}
