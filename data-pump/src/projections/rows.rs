//! The interface through which the pump writes an application's rows without knowing its tables, and the results of a write.

use futures_util::future::BoxFuture;
use sqlx::PgConnection;
use uuid::Uuid;

use super::changes::ChangeRow;
use super::records::RecordRows;
use super::statement_builder::InsertMode;

pub trait Rows: Send + Sync {
    fn changes(&self) -> &[ChangeRow];

    fn records_mut(&mut self) -> &mut RecordRows;

    /// Writes all rows, within the caller's transaction.
    fn write<'a>(
        &'a self,
        connection: &'a mut PgConnection,
        partition: i32,
        mode: InsertMode,
    ) -> BoxFuture<'a, sqlx::Result<BatchOutcome>>;
}

/// Converts a partition's state to rows, to refill a database that cannot catch up from the log.
pub trait Refill: Send {
    /// The final value of [`RefillBatch::rows_done`].
    fn total(&self) -> u64;

    /// Returns about `rows_max` rows, or `None` at the end.
    fn next_batch(&mut self, rows_max: usize) -> Option<RefillBatch>;
}

pub struct RefillBatch {
    pub rows: Box<dyn Rows>,
    /// Statements that remove stale rows after the write, each with the entity IDs to bind as `$1`. `$2` is the state's log index.
    pub cleanups: Vec<(&'static str, Vec<Uuid>)>,
    pub rows_done: u64,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct BatchOutcome {
    /// Rows written.
    pub rows: u64,
    /// Updates whose row does not exist, because the change that creates it was dead-lettered or the tables were edited.
    pub missing: u64,
    /// In log order.
    pub conflicts: Vec<Conflict>,
}

/// A row that contradicts an existing one. The rest of its change was written.
#[derive(Debug, PartialEq, Eq)]
pub struct Conflict {
    pub log_index: i64,
    pub seq: i32,
    /// Stored in `dead_letter.reason`. The pump reserves `rejected`, `behind` and `left_out`.
    pub reason: &'static str,
    pub description: String,
}

/// Row counts of one write.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct WriteOutcome {
    pub rows: u64,
    /// Changes put in `dead_letter`, conflicts included.
    pub dead_lettered: u64,
    /// Updates whose row does not exist.
    pub missing: u64,
    /// The partition's current total of dead-lettered changes.
    pub dead_lettered_in_all: u64,
}
