//! The rows of spaces' changes, by their [`Retention`].
//!
//! ```text
//!   Audited   records, and `changes` with an audit leaf
//!   Days(n)   records, and `space_history` unless n is 0
//!   NoSql     none
//! ```

use std::collections::BTreeMap;

use async_recursion::async_recursion;
use processing_unit::Change;
use processing_unit::domain::message::{ChangeEvent as _, Record as _};
use processing_unit::units::spaces::{EntryChange, Retention};
use processing_unit::units::{self, Json, Row};
use sqlx::PgConnection;
use uuid::Uuid;

use super::changes::ChangeRow;
use super::records::{RecordRow, RecordRows};
use super::statement_builder::{Columns, InsertMode, OnConflict, Statement, execute};
use super::values::{LoggedChange, Millis, json, millis, version};

const DAY_MS: u64 = 86_400_000;
/// The most rows of history that one transaction deletes.
const DELETED_ROWS_MAX: i64 = 10_000;

/// The rows of a batch that only spaces have.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SpaceRows {
    /// Each with the time until which it is kept.
    history: Vec<(ChangeRow, Millis)>,
    /// Records that keep their stored value, because their change lacks it, as a retried dead letter does.
    leases: BTreeMap<Uuid, RecordRow>,
    /// The log index of the last exported change that gets no row.
    export_gap: Option<i64>,
}

/// The stored form of a space's change; `None` for any other change.
pub fn change_row(logged: &LoggedChange<'_>) -> Option<ChangeRow> {
    match logged.change.as_unit_change()? {
        units::Change::Space(change) => Some(row_of(logged, change)),
        _ => None,
    }
}

fn row_of(logged: &LoggedChange<'_>, change: &EntryChange) -> ChangeRow {
    let mut change = change.clone();
    // The exporter publishes the value with each event, also when it reads them from SQL.
    if change.repeats_value && !change.is_exported {
        change.entry.value = Json::null();
    }
    let change = units::Change::Space(change);
    let kind = change.kind();
    ChangeRow::new(
        logged,
        (kind.name, kind.entity),
        json(&Change::from(change)),
    )
}

impl SpaceRows {
    /// Plans all rows of a space's change. Returns false for any other change.
    pub fn add(
        &mut self,
        logged: &LoggedChange<'_>,
        changes: &mut Vec<ChangeRow>,
        records: &mut RecordRows,
    ) -> bool {
        let Some(units::Change::Space(change)) = logged.change.as_unit_change() else {
            return false;
        };
        let version = version(logged);
        match change.retention {
            Retention::Audited => changes.push(row_of(logged, change)),
            Retention::Days(days @ 1..) => {
                let keep_until = millis(logged.at + u64::from(days) * DAY_MS);
                self.history.push((row_of(logged, change), keep_until));
            }
            _ if change.is_exported => self.export_gap = Some(version),
            _ => {}
        }
        if change.retention != Retention::NoSql {
            let row = Row::from(change);
            let data = (!row.is_deleted).then(|| json(&row));
            let record = RecordRow { data, version };
            if change.lacks_value() {
                self.leases.insert(change.id, record);
            } else {
                self.leases.remove(&change.id);
                records.insert(row.key(), record);
            }
        }
        true
    }

    /// Call it after the batch's records are written. Returns the number of rows.
    #[async_recursion]
    pub async fn write(
        &self,
        connection: &mut PgConnection,
        partition: i32,
        mode: InsertMode,
    ) -> sqlx::Result<u64> {
        let inserted = execute(connection, self.insert_history(partition, mode)).await?;
        let updated = execute(connection, self.update_leases()).await?;
        execute(connection, self.mark_export_gap(partition)).await?;
        Ok(inserted + updated)
    }

    fn insert_history(&self, partition: i32, mode: InsertMode) -> Option<Statement> {
        let columns = Columns::of(&self.history)?
            .key("partition", |_| partition)
            .key("log_index", |(row, _)| row.log_index)
            .key("seq", |(row, _)| row.seq)
            .time("at", |(row, _)| row.at)
            .time("keep_until", |(_, keep_until)| *keep_until)
            .column("entity", |(row, _)| row.entity)
            .json("payload", |(row, _)| row.payload.as_str());
        Some(columns.insert("space_history", mode))
    }

    fn update_leases(&self) -> Option<Statement> {
        let columns = Columns::of(&self.leases)?
            .key("kind", |_| units::ROW_RECORD)
            .key("entity", |(id, _)| *id)
            .key("part", |_| "")
            .json("data", |(_, row)| row.data.as_deref())
            .on_conflict(OnConflict::By(
                "jsonb_set(u.data::jsonb, '{value,value}', coalesce(t.data #> '{value,value}', 'null'))",
            ))
            .column("version", |(_, row)| row.version);
        Some(columns.update("records"))
    }

    fn mark_export_gap(&self, partition: i32) -> Option<Statement> {
        let columns = Columns::of(self.export_gap)?
            .key("partition", |_| partition)
            .column("last_index", |index| index);
        Some(columns.replace(
            "space_export_gaps",
            "WHERE t.last_index < EXCLUDED.last_index",
        ))
    }
}

/// Deletes a batch of expired history, and returns whether more may be left. Nodes skip each other's batches.
pub(crate) async fn delete_expired(connection: &mut PgConnection) -> sqlx::Result<bool> {
    sqlx::query_scalar(
        "WITH deleted AS (
             DELETE FROM space_history WHERE ctid = ANY (ARRAY(
                 SELECT ctid FROM space_history WHERE keep_until <= to_timestamp($2::bigint / 1000.0)
                 ORDER BY keep_until LIMIT $1 FOR UPDATE SKIP LOCKED))
             RETURNING partition, log_index, payload #>> '{Domain,Units,Space,is_exported}' = 'true' AS is_exported),
         marked AS (
             INSERT INTO space_export_gaps AS t
             SELECT partition, max(log_index) FROM deleted WHERE is_exported GROUP BY partition ORDER BY partition
             ON CONFLICT (partition) DO UPDATE SET last_index = greatest(t.last_index, EXCLUDED.last_index))
         SELECT count(*) = $1 FROM deleted",
    )
    .bind(DELETED_ROWS_MAX)
    .bind(grid::time::now_ms().cast_signed())
    .fetch_one(connection)
    .await
}
