//! The table `changes`, which has a row for every change event.

use async_recursion::async_recursion;
use sqlx::PgConnection;
use uuid::Uuid;

use super::statement_builder::{Columns, InsertMode, Statement, execute};
use super::values::{LoggedChange, Millis, int, millis, version};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeRow {
    pub log_index: i64,
    pub seq: i32,
    pub at: Millis,
    pub kind: &'static str,
    pub entity: Uuid,
    /// Canonical JSON without NUL characters.
    pub payload: String,
}

impl ChangeRow {
    #[inline]
    pub fn new(
        logged: &LoggedChange<'_>,
        (kind, entity): (&'static str, Uuid),
        payload: String,
    ) -> Self {
        Self {
            log_index: version(logged),
            seq: int(logged.seq),
            at: millis(logged.at),
            kind,
            entity,
            payload,
        }
    }
}

/// Returns the number of rows written.
#[async_recursion]
pub async fn write(
    connection: &mut PgConnection,
    partition: i32,
    rows: &[ChangeRow],
    mode: InsertMode,
) -> Result<u64, sqlx::Error> {
    execute(connection, insert(partition, rows, mode)).await
}

fn insert(partition: i32, rows: &[ChangeRow], mode: InsertMode) -> Option<Statement> {
    let columns = Columns::of(rows)?
        .partition(partition)
        .column("log_index", |row| row.log_index)
        .column("seq", |row| row.seq)
        .time("at", |row| row.at)
        .column("kind", |row| row.kind)
        .column("entity", |row| row.entity)
        .json("payload", |row| row.payload.as_str());
    let mode = match mode {
        InsertMode::Fast => InsertMode::Fast,
        // The audit trail covers these rows, so they are never overwritten.
        InsertMode::Tolerant | InsertMode::Replace => InsertMode::Tolerant,
    };
    Some(columns.insert("changes", mode))
}
