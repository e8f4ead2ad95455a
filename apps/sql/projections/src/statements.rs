//! Writes a batch's rows with one statement per set. Columns are bound as arrays, so a batch needs few round trips and reuses
//! prepared statements.
//!
//! The [`InsertMode`] decides how inserts treat existing rows. Updates skip rows of a later version.

use data_pump::projections::changes::{self, ChangeRow};
use data_pump::projections::records::{self, RecordRows};
use data_pump::projections::rows::{BatchOutcome, Conflict, Rows};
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
    ) -> BoxFuture<'a, sqlx::Result<BatchOutcome>> {
        Box::pin(async move {
            let mut applied = BatchOutcome::default();
            let mut inserted = changes::write(connection, partition, &self.changes, mode).await?;
            inserted += execute(connection, auctions::items(self, mode)).await?;
            inserted += execute(connection, auctions::auctions(partition, self, mode)).await?;
            inserted += execute(connection, auctions::bids(self, mode)).await?;
            inserted += execute(connection, ticketing::events(partition, self, mode)).await?;
            for seats_chunk in self.seats.chunks(SEATS_PER_STATEMENT_MAX) {
                inserted += execute(connection, ticketing::seats(seats_chunk, mode)).await?;
            }
            let edited_seats: Vec<_> = self.edited_seats.values().collect();
            for seats_chunk in edited_seats.chunks(SEATS_PER_STATEMENT_MAX) {
                inserted += execute(connection, ticketing::edited_seats(seats_chunk)).await?;
            }
            inserted += execute(connection, ticketing::holds(self, mode)).await?;
            // End tickets first, because their seats may have new tickets in the same batch.
            let ended = execute(connection, ticketing::ticket_ends(self)).await?;
            inserted += execute(connection, ticketing::sold_and_ended(self)).await?;
            let written = execute(connection, ticketing::tickets(self, mode)).await?;
            if written < self.tickets.len() as u64 {
                let found = fetch(connection, ticketing::ticket_conflicts(self)).await?;
                applied.conflicts = found.into_iter().map(ticket_conflict).collect();
            }
            let records = records::write(connection, partition, &self.records).await?;
            inserted += self.spaces.write(connection, partition, mode).await?;
            inserted += execute(connection, payments::postings(partition, self)).await?;
            let expected_updates = self.auction_updates.len()
                + self.bid_withdrawals.len()
                + self.seat_updates.len()
                + self.hold_updates.len()
                + self.hold_changes.len()
                + self.event_updates.len()
                + self.host_updates.len()
                + self.ticket_ends.len();
            let mut updated = ended;
            for statement in hosts::updates(self) {
                updated += execute(connection, statement).await?;
            }
            updated += execute(connection, auctions::auction_updates(self)).await?;
            updated += execute(connection, auctions::bid_withdrawals(self)).await?;
            updated += execute(connection, ticketing::seat_updates(self)).await?;
            updated += execute(connection, ticketing::hold_updates(self)).await?;
            updated += execute(connection, ticketing::hold_changes(self)).await?;
            updated += execute(connection, ticketing::event_updates(self)).await?;
            applied.rows = inserted + written + updated + records;
            applied.missing = (expected_updates as u64).saturating_sub(updated);
            Ok(applied)
        })
    }
}

fn ticket_conflict((log_index, seq, seat, new, existing): (i64, i32, i32, Uuid, Uuid)) -> Conflict {
    Conflict {
        log_index,
        seq,
        reason: "seat_sold_twice",
        description: format!("seat {seat} has ticket {existing}, not {new}"),
    }
}
