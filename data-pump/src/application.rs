//! The interface between the pump and the space that it writes. `no_apps` implements it for the platform alone.
//!
//! Here a *space* is the state machine that the partitions run: the platform, with or without applications. A *unit* is a module
//! that users deploy into it.

use std::fmt::Debug;
use std::iter::Chain;
use std::path::PathBuf;
use std::slice::Iter;

use futures_util::future::BoxFuture;
use grid_config::PumpSettings;
use grid_core::Partition;
use processing_unit::units::RawJson;
use processing_unit::{AnyChange, UnitKind};
use serde_json::Value;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::history::{HistoryError, StoredHistory};
use crate::projections::changes::ChangeRow;
use crate::projections::rows::{Refill, Rows};
use crate::projections::values::LoggedChange;
use crate::reports::catalogue::{IdFilter, PLATFORM_REPORTS, Report};
use crate::verify::{SqlRecord, Verifier};

/// A file's name without `.sql`, and its text.
pub type SqlFile = (&'static str, &'static str);

/// Embeds files from a folder of the calling crate. The macro of sqlx would compile sqlx and its dependencies a second time.
#[macro_export]
macro_rules! sql_files {
    ($folder:literal: $($name:literal),+ $(,)?) => {
        &[$(($name, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/", $folder, "/", $name, ".sql")))),+]
    };
}

/// An application's additions to the platform's schema.
pub struct Schema {
    /// Numbered in one sequence with the platform's. A file with the name of a platform migration is appended to it.
    pub migrations: &'static [SqlFile],
    /// Views in dependency order. Reports depend on them, so their columns can only be appended to.
    pub base_views: &'static [SqlFile],
    pub reports: &'static [Report],
    /// The signatures of the functions that the report role may call.
    pub report_functions: &'static [&'static str],
    /// Selects the kind and entity of the change at partition `$1`, log index `$2` and `seq` `$3` from the rows that it wrote.
    pub missing_change_query: Option<&'static str>,
}

/// Maps a space to SQL. Methods may panic on the changes and states of another space.
pub trait SqlApplication: Debug + Send + Sync {
    fn kind(&self) -> &'static dyn UnitKind;

    /// The setting `cluster.apps` in the grids that run this space.
    fn has_apps(&self) -> bool;

    fn schema(&self) -> &'static Schema;

    /// The inverse of [`ChangeRow::payload`].
    fn decode_change(&self, json: &str) -> serde_json::Result<Box<dyn AnyChange>>;

    /// The change's kind and entity ID. An entity's changes are written in order.
    fn kind_and_entity(&self, change: &dyn AnyChange) -> (&'static str, Uuid);

    fn change_row(&self, logged: &LoggedChange<'_>) -> ChangeRow;

    /// Converts changes to rows. Splitting the changes over several calls must not affect the resulting tables.
    fn plan(&self, changes: &[LoggedChange<'_>]) -> Box<dyn Rows>;

    /// Converts a partition's whole state to rows, for a database that cannot catch up from the log.
    fn refill(&self, state: Box<dyn Partition>) -> Box<dyn Refill>;

    /// Reverts the tables to `state`, at `last_kept_index`. The later changes are already in `dead_letter_dropped`.
    fn revert_rows<'a>(
        &self,
        connection: &'a mut PgConnection,
        partition: i32,
        last_kept_index: i64,
        state: Box<dyn Partition>,
    ) -> BoxFuture<'a, sqlx::Result<()>>;

    /// The entities that the state has moved out of memory, and that are neither in the database nor in the given directory of copies.
    fn lost_entities<'a>(
        &self,
        _: &'a mut PgConnection,
        _: &dyn Partition,
        _: PathBuf,
    ) -> BoxFuture<'a, sqlx::Result<Vec<Uuid>>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// The kind of record that can still be in memory after its neighbours were archived. Its `part` is a UUID.
    fn partly_archived_kind(&self) -> Option<&'static str> {
        None
    }

    /// Visits a partition's records, except the archived ones. `parts_in_memory` are those of [`Self::partly_archived_kind`].
    fn scan_records<'a>(
        &self,
        verifier: &'a mut Verifier,
        partition: u32,
        _parts_in_memory: Vec<Uuid>,
        visit: &'a mut (dyn FnMut(SqlRecord) + Send),
    ) -> BoxFuture<'a, sqlx::Result<()>> {
        Box::pin(verifier.scan_records(partition, visit))
    }

    /// Opens the history of an entity that belongs to no deployed unit.
    fn history<'a>(
        &self,
        _url: &'a str,
        _entity: Uuid,
    ) -> BoxFuture<'a, Result<Option<StoredHistory>, HistoryError>> {
        Box::pin(async { Ok(None) })
    }

    /// Decodes the body of a cross-partition message for an operator.
    fn message_json(&self, encoded: &[u8]) -> Option<RawJson>;

    /// A statement that deletes rows older than `$1` days, and the number of days to bind.
    fn retention(&self, _: &PumpSettings) -> Option<(&'static str, u32)> {
        None
    }

    /// Finds the goods that two sites have both sold.
    fn sale_queries(&self) -> Option<SaleQueries> {
        None
    }

    /// All event types that [`Self::exportable`] returns.
    fn export_types(&self) -> &'static [&'static str] {
        &[]
    }

    /// The event type, entity and payload of a change that may be exported, apart from the events of units.
    fn exportable(&self, _: &dyn AnyChange) -> Option<(&'static str, Uuid, Value)> {
        None
    }

    /// All reports, in the order in which they are listed to users.
    fn reports(&self) -> Chain<Iter<'static, Report>, Iter<'static, Report>> {
        self.schema().reports.iter().chain(PLATFORM_REPORTS)
    }

    /// Every filter that a report has.
    fn report_filters(&self) -> &'static [IdFilter] {
        &[]
    }

    fn report(&self, name: &str) -> Option<&'static Report> {
        self.reports().find(|report| report.name == name)
    }
}

/// An application's queries for goods that only one buyer may have, such as seats. Both select the good's entity
/// and number, the sale's ID, and the good and the sale in words.
#[derive(Clone, Copy, Debug)]
pub struct SaleQueries {
    /// The sales of partition `$1` after its log index `$2`.
    pub after: &'static str,
    /// The sales of the goods in the arrays `$1` and `$2`.
    pub of_goods: &'static str,
}
