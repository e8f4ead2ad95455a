//! The SQL statement for `records`.

use crate::projections::rows::RowSets;
use crate::projections::statement_builder::{Columns, Statement};

/// Upserts the records. Each has one row, with its latest state.
pub(crate) fn records(partition: i32, sets: &RowSets) -> Option<Statement> {
    let columns = Columns::of(&sets.records)?
        .partition(partition)
        .key("kind", |(key, _)| key.kind)
        .key("entity", |(key, _)| key.entity)
        .key("part", |(key, _)| key.part.as_str())
        .json("data", |(_, row)| row.data.as_str())
        .column("version", |(_, row)| row.version);
    Some(columns.replace("records", "WHERE t.version <= EXCLUDED.version"))
}
