//! The [`SqlApplication`] of a grid without applications: changes, and the records of deployed units.
//!
//! A *unit* is a module that users deploy. Its *records* are its deployment and its stored values, as rows of the table
//! `records`.

use futures_util::future::BoxFuture;
use grid_core::{Partition, Slot, codec};
use processing_unit::domain::message;
use processing_unit::domain::records::RecordPage;
use processing_unit::messages::{Notice, Record};
use processing_unit::units::RawJson;
use processing_unit::{AnyChange, Change, Named, NoApps, UnitKind, units};
use serde::Serialize;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::application::{Schema, SqlApplication};
use crate::columns::log_index;
use crate::projections::changes::{self, ChangeRow};
use crate::projections::records::{self, RecordRow, RecordRows};
use crate::projections::rows::{BatchOutcome, Refill, RefillBatch, Rows};
use crate::projections::spaces::{self, SpaceRows};
use crate::projections::statement_builder::InsertMode;
use crate::projections::values::{LoggedChange, json, version};
use crate::sql_files;

const REVERT_ROWS_MAX: usize = 500;

impl SqlApplication for NoApps {
    fn kind(&self) -> &'static dyn UnitKind {
        &Self
    }

    fn has_apps(&self) -> bool {
        false
    }

    fn schema(&self) -> &'static Schema {
        &Schema {
            migrations: sql_files!["migrations": "0000_no_apps"],
            base_views: &[],
            reports: &[],
            report_functions: &[],
            missing_change_query: None,
        }
    }

    fn decode_change(&self, json: &str) -> serde_json::Result<Box<dyn AnyChange>> {
        Ok(Box::new(serde_json::from_str::<Change>(json)?))
    }

    fn kind_and_entity(&self, change: &dyn AnyChange) -> (&'static str, Uuid) {
        let Change::Domain(Named(change)) = downcast(change);
        let kind = change.kind();
        (kind.name, kind.entity)
    }

    fn change_row(&self, logged: &LoggedChange<'_>) -> ChangeRow {
        if let Some(row) = spaces::change_row(logged) {
            return row;
        }
        let payload = json(downcast(logged.change));
        ChangeRow::new(logged, self.kind_and_entity(logged.change), payload)
    }

    fn plan(&self, changes: &[LoggedChange<'_>]) -> Box<dyn Rows> {
        let mut rows = PlatformRows::default();
        for logged in changes {
            if rows
                .spaces
                .add(logged, &mut rows.changes, &mut rows.records)
            {
                continue;
            }
            rows.changes.push(self.change_row(logged));
            match logged.change.as_unit_change() {
                Some(units::Change::Stored(row)) => rows.add(row, version(logged)),
                Some(units::Change::Deployed(deployment)) => rows.add(deployment, version(logged)),
                _ => {}
            }
        }
        Box::new(rows)
    }

    fn refill(&self, state: Box<dyn Partition>) -> Box<dyn Refill> {
        Box::new(UnitRecordRefill {
            state,
            has_listed_deployments: false,
            last_row: None,
            rows_done: 0,
        })
    }

    /// Deletes the records that were written after `last_kept_index`. Units are never archived, so the state can supply all the others.
    fn revert_rows<'a>(
        &self,
        connection: &'a mut PgConnection,
        partition: i32,
        last_kept_index: i64,
        state: Box<dyn Partition>,
    ) -> BoxFuture<'a, sqlx::Result<()>> {
        let mut refill = self.refill(state);
        Box::pin(async move {
            sqlx::query("DELETE FROM records WHERE partition = $1 AND version > $2")
                .bind(partition)
                .bind(last_kept_index)
                .execute(&mut *connection)
                .await?;
            while let Some(RefillBatch { rows, .. }) = refill.next_batch(REVERT_ROWS_MAX) {
                rows.write(connection, partition, InsertMode::Replace)
                    .await?;
            }
            Ok(())
        })
    }

    fn message_json(&self, encoded: &[u8]) -> Option<RawJson> {
        let Named::<Notice>(notice) = codec::decode(encoded).ok()?;
        RawJson::of(&notice).ok()
    }
}

fn downcast(change: &dyn AnyChange) -> &Change {
    change.downcast().expect("a change of the platform")
}

#[derive(Default)]
struct PlatformRows {
    changes: Vec<ChangeRow>,
    records: RecordRows,
    spaces: SpaceRows,
}

impl PlatformRows {
    fn add(&mut self, record: &(impl message::Record + Serialize), version: i64) {
        let data = (!record.is_deleted()).then(|| json(&record.data()));
        self.records
            .insert(record.key(), RecordRow { data, version });
    }
}

impl Rows for PlatformRows {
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
            applied.rows += changes::write(connection, partition, &self.changes, mode).await?;
            applied.rows += records::write(connection, partition, &self.records).await?;
            applied.rows += self.spaces.write(connection, partition, mode).await?;
            Ok(applied)
        })
    }
}

/// Converts a partition's state to batches of records. `last_row` is the key after which the next batch starts.
struct UnitRecordRefill {
    state: Box<dyn Partition>,
    has_listed_deployments: bool,
    last_row: Option<(Uuid, String)>,
    rows_done: u64,
}

fn units_of(state: &dyn Partition) -> &units::UnitsDomain {
    NoApps.units(state).expect("a state of the platform")
}

impl Refill for UnitRecordRefill {
    fn total(&self) -> u64 {
        units_of(&*self.state).row_count()
    }

    fn next_batch(&mut self, rows_max: usize) -> Option<RefillBatch> {
        let units = units_of(&*self.state);
        let version = log_index(self.state.applied_index());
        let mut rows = PlatformRows::default();
        if !std::mem::replace(&mut self.has_listed_deployments, true) {
            let mut page = RecordPage::<Record>::without_unit_rows();
            for slot in (0..).map_while(Slot::new) {
                units.records(slot, &mut page);
            }
            for record in &page.records {
                if let Record::Deployment(deployment) = record {
                    rows.add(deployment, version);
                }
            }
        }
        while rows.records.len() < rows_max
            && let Some(page) = units.next_rows(&mut self.last_row)
        {
            self.rows_done += page.len() as u64;
            for row in &page {
                rows.add(row, version);
            }
        }
        if rows.records.is_empty() {
            return None;
        }
        Some(RefillBatch {
            rows: Box::new(rows),
            cleanups: Vec::new(),
            rows_done: self.rows_done,
        })
    }
}
