//! Reads the full history of one entity from the database.
//!
//! ```text
//!   changes ─────────────┐
//!   space_history ───────┤
//!   dead_letter ─────────┼─► in log order ──► the caller, one change at a time
//!   dead_letter_dropped ─┘
//! ```
//!
//! A change is part of the history whether it is in `changes`, dead-lettered, or dead-lettered and then dropped. All changes are
//! read from one database snapshot. They are streamed, because a history may not fit in memory. The query scans, in primary key
//! order, only the range of the partition's log that covers the entity's lifetime.
//!
//! Invariant: the history has each retained change once, in order, up to the checkpoint that [`StoredHistory::extent`]
//! returns. The only difference is that a NUL character, which PostgreSQL cannot store, is returned as U+FFFD.
//!
//! This module never writes. It does not reconstruct the messages that clients received: that is the gateway's job.

use std::ops::ControlFlow;

use async_recursion::async_recursion;
use futures_util::TryStreamExt;
use grid_core::{PartitionId, Timestamp};
use processing_unit::AnyChange;
use sqlx::postgres::PgRow;
use sqlx::{AssertSqlSafe, Connection, Executor, FromRow, PgConnection};
use uuid::Uuid;

use crate::columns::index_of;
use crate::database::{connect_as, explain, has_table};
use crate::projections::values::LoggedChange;

/// All queries share one read-only snapshot. JIT is off, because compiling would take longer than most of the queries.
const SESSION: &str = "SET jit = off; BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY";

/// The condition of the index `changes_of_unit_entities`.
const UNIT_KINDS_FILTER: &str = "AND kind IN ('unit_stored', 'unit_event')";

/// Why a history cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The database is unreachable or rejected a query. Retry, or see the error's message.
    #[error("{}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// The database does not have this build's schema. Start a node of this build first.
    #[error("the database has no tables of this build's pump yet; a node of this build makes them")]
    NoSchema,
    /// A change cannot be decoded: it was edited, or a newer build wrote it.
    #[error("the change {place} cannot be read back: {source}")]
    Unreadable {
        /// `partition:log_index:seq`.
        place: String,
        source: serde_json::Error,
    },
}

/// The checkpoint up to which a stored history is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryExtent {
    /// The grid that wrote the history.
    pub grid_id: Uuid,
    pub partition: PartitionId,
    /// The database has every change up to this log index.
    pub upto_index: u64,
}

/// A change event read from the database, with its log position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredChange<C> {
    /// Index of the log entry.
    pub index: u64,
    /// Position among the entry's changes, from 0.
    pub seq: u32,
    /// Timestamp of the log entry.
    pub at: Timestamp,
    pub change: C,
}

/// The history of one entity, as of the time when it was opened.
#[derive(Debug)]
pub struct StoredHistory {
    connection: PgConnection,
    entity: Uuid,
    extent: HistoryExtent,
    /// The first and last log index that may have changes of the entity.
    index_range: (i64, i64),
    is_unit_entity: bool,
}

/// Begins the transaction in which a history is located and read.
#[async_recursion]
pub async fn connect(database_url: &str) -> Result<PgConnection, HistoryError> {
    let mut connection = connect_as(database_url, "spacegrid-replay").await?;
    connection.execute(SESSION).await?;
    match has_table(&mut connection, "dead_letter_dropped").await? {
        true => Ok(connection),
        false => Err(HistoryError::NoSchema),
    }
}

/// A query's branch for `space_history`, which a database lacks until a node of this build has started.
async fn space_history_branch(
    connection: &mut PgConnection,
    columns: &str,
) -> sqlx::Result<String> {
    Ok(match has_table(connection, "space_history").await? {
        true => format!("UNION ALL SELECT {columns} FROM space_history WHERE entity = $1"),
        false => String::new(),
    })
}

/// A change as JSON. It is read from the columns log index, `seq`, time in milliseconds and payload, in this order.
pub type EncodedChange = StoredChange<String>;

impl FromRow<'_, PgRow> for EncodedChange {
    fn from_row(row: &PgRow) -> sqlx::Result<Self> {
        let (index, seq, at_ms, change): (i64, i32, i64, String) = FromRow::from_row(row)?;
        Ok(Self {
            index: index_of(index),
            seq: u32::try_from(seq).unwrap_or(0),
            at: Timestamp::from_millis(index_of(at_ms)),
            change,
        })
    }
}

impl EncodedChange {
    /// Gives the decoded `change` this row's log position.
    pub fn with_position<'a>(&self, change: &'a dyn AnyChange) -> LoggedChange<'a> {
        LoggedChange {
            log_index: self.index,
            seq: self.seq,
            at: self.at,
            change,
        }
    }
}

impl StoredHistory {
    /// The tuple is from `pump_checkpoint`. The entity has no changes outside the log indexes `index_range`.
    pub fn new(
        connection: PgConnection,
        entity: Uuid,
        (grid_id, partition, applied_index): (Uuid, i32, i64),
        index_range: (i64, i64),
    ) -> Self {
        Self {
            connection,
            entity,
            extent: HistoryExtent {
                grid_id,
                partition: PartitionId(u32::try_from(partition).unwrap_or(0)),
                upto_index: index_of(applied_index),
            },
            index_range,
            is_unit_entity: false,
        }
    }

    /// Opens the history of a deployed unit's entity, which may have been deleted. `None` if the database has none.
    #[async_recursion]
    pub async fn open_unit_entity(
        database_url: &str,
        entity: Uuid,
    ) -> Result<Option<Self>, HistoryError> {
        let mut connection = connect(database_url).await?;
        let of_space = space_history_branch(&mut connection, "partition").await?;
        let found = sqlx::query_as(AssertSqlSafe(format!(
            "SELECT grid_id, partition, applied_index FROM pump_checkpoint WHERE partition = (
                 SELECT partition FROM changes WHERE entity = $1 {UNIT_KINDS_FILTER} {of_space}
                 UNION ALL SELECT partition FROM dead_letter WHERE entity = $1
                 UNION ALL SELECT partition FROM dead_letter_dropped WHERE entity = $1 AND reason <> 'left_out'
                 LIMIT 1)"
        )))
        .bind(entity)
        .fetch_optional(&mut connection)
        .await?;
        Ok(found.map(|checkpoint| Self {
            is_unit_entity: true,
            ..Self::new(connection, entity, checkpoint, (0, i64::MAX))
        }))
    }

    /// The checkpoint up to which this history is complete.
    #[must_use]
    pub fn extent(&self) -> HistoryExtent {
        self.extent
    }

    /// Calls `visit` with each change in log order, until `visit` breaks.
    pub async fn read<C>(
        mut self,
        decode: impl Fn(&str) -> serde_json::Result<C>,
        mut visit: impl FnMut(StoredChange<C>) -> ControlFlow<()>,
    ) -> Result<(), HistoryError> {
        let kinds = if self.is_unit_entity {
            UNIT_KINDS_FILTER
        } else {
            ""
        };
        let of_space =
            space_history_branch(&mut self.connection, "log_index, seq, at, payload::text").await?;
        // Dead letters of row conflicts are skipped, because their changes are also in `changes`.
        let mut rows = sqlx::query_as::<_, EncodedChange>(AssertSqlSafe(format!(
            "SELECT log_index, seq, (extract(epoch FROM at) * 1000)::bigint, payload FROM (
                 SELECT log_index, seq, at, payload::text AS payload FROM changes
                 WHERE entity = $1 AND partition = $2 AND log_index BETWEEN $3 AND $4 {kinds} {of_space}
                 UNION ALL SELECT log_index, seq, at, payload FROM dead_letter
                 WHERE entity = $1 AND partition = $2 AND reason IN ('rejected', 'behind')
                 UNION ALL SELECT log_index, seq, at, payload FROM dead_letter_dropped
                 WHERE entity = $1 AND partition = $2 AND reason IN ('rejected', 'behind')
             ) AS of_entity ORDER BY log_index, seq",
        )))
        .bind(self.entity)
        .bind(i32::try_from(self.extent.partition.0).unwrap_or(i32::MAX))
        .bind(self.index_range.0)
        .bind(self.index_range.1)
        .fetch(&mut self.connection);
        while let Some(row) = rows.try_next().await? {
            let change = decode(&row.change).map_err(|source| HistoryError::Unreadable {
                place: format!("{}:{}:{}", self.extent.partition, row.index, row.seq),
                source,
            })?;
            let change = StoredChange {
                index: row.index,
                seq: row.seq,
                at: row.at,
                change,
            };
            if visit(change).is_break() {
                return Ok(());
            }
        }
        drop(rows);
        self.connection.close().await?;
        Ok(())
    }
}
