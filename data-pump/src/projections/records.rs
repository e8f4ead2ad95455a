//! The table `records`, which holds the current state of entities as JSON. A row's key is its kind, its entity and a `part` within
//! that entity. Its `version` is the log index of its last change.

use std::collections::BTreeMap;

use processing_unit::messages::RecordKey;
use processing_unit::units;
use sqlx::PgConnection;

use super::statement_builder::{Columns, Statement, execute};

/// The kinds of records that the grid can delete. Its memory holds all records of these kinds, because none is archived.
pub const UNIT_RECORD_KINDS: [&str; 2] = [units::ROW_RECORD, units::DEPLOYMENT_RECORD];

pub type RecordRows = BTreeMap<RecordKey, RecordRow>;

#[derive(Debug, PartialEq, Eq)]
pub struct RecordRow {
    /// JSON without NUL characters. `None` deletes the row.
    pub data: Option<String>,
    pub version: i64,
}

/// Returns the number of rows written or deleted.
pub async fn write(
    connection: &mut PgConnection,
    partition: i32,
    rows: &RecordRows,
) -> sqlx::Result<u64> {
    let written = execute(connection, upserts(partition, rows)).await?;
    Ok(written + execute(connection, deletions(rows)).await?)
}

/// Upserts the records. Each has one row, with its latest state.
fn upserts(partition: i32, rows: &RecordRows) -> Option<Statement> {
    let all = rows.iter();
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
fn deletions(rows: &RecordRows) -> Option<Statement> {
    let all = rows.iter();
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
