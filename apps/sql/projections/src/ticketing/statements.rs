//! SQL statements for events, seats, holds and tickets.

use data_pump::projections::statement_builder::{Columns, InsertMode, OnConflict, Statement};

use crate::rows::{RowSets, SeatRow, TicketRow};

pub(crate) fn events(partition: i32, sets: &RowSets, mode: InsertMode) -> Option<Statement> {
    let columns = Columns::of(&sets.events)?
        .partition(partition)
        .key("event_id", |row| row.event_id)
        .column("host", |row| row.host)
        .column("name", |row| row.name.as_str())
        .column("artist", |row| row.artist.as_str())
        .column("venue", |row| row.venue.as_str())
        .time("starts_at", |row| row.starts_at)
        .time("on_sale_at", |row| row.on_sale_at)
        .column("currency", |row| row.currency.as_str())
        .column("minor_digits", |row| row.minor_digits)
        .column("max_seats_per_buyer", |row| row.max_seats_per_buyer)
        .column("hold_ms", |row| row.hold_ms)
        .column("seats", |row| row.seats)
        .time("created_at", |row| row.created_at)
        .on_conflict(OnConflict::Never)
        .column("version", |row| row.version);
    Some(columns.insert("events", mode))
}

pub(crate) fn event_updates(sets: &RowSets) -> Option<Statement> {
    let columns = Columns::of(&sets.event_updates)?
        .key("event_id", |(event_id, _)| *event_id)
        .time("starts_at", |(_, row)| row.starts_at)
        .column("venue", |(_, row)| row.venue.as_str())
        .if_known("name", |(_, row)| Some(row.edit.as_ref()?.name.as_str()))
        .if_known("artist", |(_, row)| {
            Some(row.edit.as_ref()?.artist.as_str())
        })
        .time("on_sale_at", |(_, row)| Some(row.edit.as_ref()?.on_sale_at))
        .on_conflict(OnConflict::IfKnown)
        .if_known("max_seats_per_buyer", |(_, row)| {
            Some(row.edit.as_ref()?.max_seats_per_buyer)
        })
        .if_known("hold_ms", |(_, row)| Some(row.edit.as_ref()?.hold_ms))
        .if_known("seats", |(_, row)| Some(row.edit.as_ref()?.seats))
        .column("version", |(_, row)| row.version);
    Some(columns.update("events"))
}

/// The columns of an available seat. `state` is added last, so that a caller can set its conflict policy.
fn seat_columns<'a, I: ExactSizeIterator<Item = &'a SeatRow> + Clone>(
    rows: I,
) -> Option<Columns<I>> {
    let columns = Columns::of(rows)?
        .key("event_id", |row| row.event_id)
        .key("seat_index", |row| row.seat_index)
        .column("section", |row| row.section.as_str())
        .column("row_name", |row| row.row_name.as_str())
        .column("label", |row| row.label.as_str())
        .column("price", |row| row.price)
        .column("version", |row| row.version);
    Some(columns.column("state", |_| "available"))
}

pub(crate) fn seats(rows: &[SeatRow], mode: InsertMode) -> Option<Statement> {
    let columns = seat_columns(rows.iter())?.defaults(&["buyer", "hold_id", "ticket_id", "kept"]);
    Some(columns.insert("seats", mode))
}

/// Inserts new seats. Existing seats get the new price, and keep their state and buyer.
pub(crate) fn edited_seats(rows: &[&SeatRow]) -> Option<Statement> {
    let columns = seat_columns(rows.iter().copied())?.on_conflict(OnConflict::Never);
    Some(columns.replace("seats", "WHERE t.version <= EXCLUDED.version"))
}

pub(crate) fn seat_updates(sets: &RowSets) -> Option<Statement> {
    let columns = Columns::of(&sets.seat_updates)?
        .key("event_id", |(key, _)| key.0)
        .key("seat_index", |(key, _)| key.1)
        .column("state", |(_, row)| row.state)
        .column("buyer", |(_, row)| row.buyer)
        .column("hold_id", |(_, row)| row.hold_id)
        .column("ticket_id", |(_, row)| row.ticket_id)
        .column("kept", |(_, row)| row.kept)
        .column("version", |(_, row)| row.version);
    Some(columns.update("seats"))
}

pub(crate) fn holds(sets: &RowSets, mode: InsertMode) -> Option<Statement> {
    const CLOSED_AT: &str = "CASE EXCLUDED.state WHEN 'held' THEN NULL ELSE t.closed_at END";
    let columns = Columns::of(&sets.holds)?
        .key("event_id", |(key, _)| key.0)
        .key("hold_id", |(key, _)| key.1)
        .column("buyer", |(_, row)| row.buyer)
        .column("seats", |(_, row)| row.seats)
        .column("state", |(_, row)| {
            row.end.as_ref().map_or("held", |end| end.state)
        })
        .time("expires_at", |(_, row)| row.expires_at)
        .on_conflict(OnConflict::IfKnown)
        .time("created_at", |(_, row)| row.created_at)
        .on_conflict(OnConflict::IfKnown)
        .time("closed_at", |(_, row)| row.end.as_ref()?.closed_at)
        .on_conflict(OnConflict::By(CLOSED_AT))
        .column("payment_reference", |(_, row)| {
            row.end.as_ref()?.payment_reference.as_deref()
        })
        .column("version", |(_, row)| {
            row.end.as_ref().map_or(row.version, |end| end.version)
        });
    Some(columns.insert("holds", mode))
}

pub(crate) fn hold_updates(sets: &RowSets) -> Option<Statement> {
    let columns = Columns::of(&sets.hold_updates)?
        .key("event_id", |(key, _)| key.0)
        .key("hold_id", |(key, _)| key.1)
        .column("state", |(_, end)| end.state)
        .column("payment_reference", |(_, end)| {
            end.payment_reference.as_deref()
        })
        .time("closed_at", |(_, end)| end.closed_at)
        .column("version", |(_, end)| end.version);
    Some(columns.update("holds"))
}

pub(crate) fn hold_changes(sets: &RowSets) -> Option<Statement> {
    const STATE: &str = "CASE u.seats WHEN 0 THEN 'released' ELSE t.state END";
    let columns = Columns::of(&sets.hold_changes)?
        .key("event_id", |(key, _)| key.0)
        .key("hold_id", |(key, _)| key.1)
        .time("expires_at", |(_, row)| row.expires_at)
        .on_conflict(OnConflict::IfKnown)
        .if_known("seats", |(_, row)| row.seats)
        .sql("state", STATE)
        .column("version", |(_, row)| row.version);
    Some(columns.update("holds"))
}

/// The columns shared by valid and ended tickets. Replacing a row with the same ticket keeps its sale time and log position.
fn ticket_columns<'a, I: ExactSizeIterator + Clone>(
    columns: Columns<I>,
    ticket: impl Fn(I::Item) -> &'a TicketRow,
) -> Columns<I> {
    const SOLD_AT: &str =
        "CASE t.ticket_id WHEN EXCLUDED.ticket_id THEN t.sold_at ELSE EXCLUDED.sold_at END";
    const LOG_INDEX: &str =
        "CASE t.ticket_id WHEN EXCLUDED.ticket_id THEN t.log_index ELSE EXCLUDED.log_index END";
    const SEQ: &str = "CASE t.ticket_id WHEN EXCLUDED.ticket_id THEN t.seq ELSE EXCLUDED.seq END";
    columns
        .key("event_id", |row| ticket(row).event_id)
        .key("seat_index", |row| ticket(row).seat_index)
        .column("ticket_id", |row| ticket(row).ticket_id)
        .column("hold_id", |row| ticket(row).hold_id)
        .column("buyer", |row| ticket(row).buyer)
        .column("price", |row| ticket(row).price)
        .column("payment_reference", |row| {
            ticket(row).payment_reference.as_str()
        })
        .time("sold_at", |row| ticket(row).sold_at)
        .on_conflict(OnConflict::By(SOLD_AT))
        .column("log_index", |row| ticket(row).log_index)
        .on_conflict(OnConflict::By(LOG_INDEX))
        .column("seq", |row| ticket(row).seq)
        .on_conflict(OnConflict::By(SEQ))
}

pub(crate) fn tickets(sets: &RowSets, mode: InsertMode) -> Option<Statement> {
    let columns = ticket_columns(Columns::of(&sets.tickets)?, |ticket| ticket);
    Some(columns.insert("tickets", mode))
}

/// Finds the tickets whose seats have another one.
pub(crate) fn ticket_conflicts(sets: &RowSets) -> Option<Statement> {
    let columns = ticket_columns(Columns::of(&sets.tickets)?, |ticket| ticket);
    Some(columns.within(|rows| {
        format!(
            "SELECT u.log_index, u.seq, u.seat_index, u.ticket_id, t.ticket_id AS other_ticket_id
             FROM {rows} JOIN tickets t ON t.event_id = u.event_id AND t.seat_index = u.seat_index
             WHERE t.ticket_id <> u.ticket_id
             ORDER BY u.log_index, u.seq, u.seat_index"
        )
    }))
}

/// Inserts tickets that were sold and ended within one batch directly into `ended_tickets`.
pub(crate) fn sold_and_ended(sets: &RowSets) -> Option<Statement> {
    let columns = ticket_columns(Columns::of(&sets.sold_and_ended)?, |(ticket, _)| ticket)
        .column("reason", |(_, ended)| ended.reason)
        .time("ended_at", |(_, ended)| ended.at);
    Some(columns.insert("ended_tickets", InsertMode::Tolerant))
}

/// Moves tickets that are no longer valid from `tickets` to `ended_tickets`.
pub(crate) fn ticket_ends(sets: &RowSets) -> Option<Statement> {
    const NAMES: &str = "event_id, seat_index, ticket_id, hold_id, buyer, price, payment_reference, \
                         sold_at, log_index, seq, reason, ended_at";
    let columns = Columns::of(&sets.ticket_ends)?
        .column("event_id", |(key, _)| key.0)
        .column("ticket_id", |(key, _)| key.1)
        .column("seat_index", |(_, ended)| ended.seat_index)
        .column("reason", |(_, ended)| ended.reason)
        .time("ended_at", |(_, ended)| ended.at);
    Some(columns.within(|rows| {
        format!(
            "WITH ended AS (
                 DELETE FROM tickets t USING {rows}
                 WHERE t.event_id = u.event_id AND t.seat_index = u.seat_index AND t.ticket_id = u.ticket_id
                 RETURNING t.*, u.reason, u.ended_at
             )
             INSERT INTO ended_tickets ({NAMES}) SELECT {NAMES} FROM ended ON CONFLICT DO NOTHING"
        )
    }))
}
