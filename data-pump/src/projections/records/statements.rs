//! The SQL statements for `records`.

use crate::projections::rows::RowSets;
use crate::projections::statement_builder::{Columns, Statement};

/// Upserts the records. Each has one row, with its latest state.
pub(crate) fn records(partition: i32, sets: &RowSets) -> Option<Statement> {
    let all = sets.records.iter();
    let written: Vec<_> = all.filter(|(_, row)| row.data.is_some()).collect();
    let columns = Columns::of(written.iter().copied())?
        .partition(partition)
        .key("kind", |(key, _)| key.kind)
        .key("entity", |(key, _)| key.entity)
        .key("part", |(key, _)| key.part.as_str())
        .json("data", |(_, row)| row.data.as_deref())
        .column("version", |(_, row)| row.version);
    Some(columns.replace("records", "WHERE t.version <= EXCLUDED.version"))
}

/// Deletes the records whose last change in the batch is a deletion. Such a row may never have been written.
pub(crate) fn deletions(sets: &RowSets) -> Option<Statement> {
    let all = sets.records.iter();
    let deleted: Vec<_> = all.filter(|(_, row)| row.data.is_none()).collect();
    let columns = Columns::of(deleted.iter().copied())?
        .key("kind", |(key, _)| key.kind)
        .key("entity", |(key, _)| key.entity)
        .key("part", |(key, _)| key.part.as_str())
        .column("version", |(_, row)| row.version);
    Some(columns.within(|rows| {
        format!(
            "DELETE FROM records t USING {rows} \
             WHERE t.kind = u.kind AND t.entity = u.entity AND t.part = u.part AND t.version <= u.version"
        )
    }))
}
