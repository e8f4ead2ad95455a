//! The SQL statement for `postings`.

use data_pump::projections::statement_builder::{Columns, InsertMode, Statement};

use crate::rows::RowSets;

pub(crate) fn postings(partition: i32, sets: &RowSets) -> Option<Statement> {
    let columns = Columns::of(&sets.postings)?
        .partition(partition)
        .column("log_index", |row| row.log_index)
        .column("seq", |row| row.seq)
        .time("at", |row| row.at)
        .column("movement_id", |row| row.movement_id)
        .column("movement", |row| row.movement.as_str())
        .column("person", |row| row.person)
        .column("other_person", |row| row.other_person)
        .column("currency", |row| row.currency.as_str())
        .column("minor_digits", |row| row.minor_digits)
        .column("amount", |row| row.amount)
        .column("from_account", |row| row.from_account)
        .column("to_account", |row| row.to_account)
        .column("note", |row| row.note.as_deref());
    Some(columns.insert("postings", InsertMode::Tolerant))
}
