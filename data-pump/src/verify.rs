//! Reads the database's state, for comparison with the grid's state.
//!
//! All queries are read-only. Before comparing, the caller must wait until the checkpoints have reached the grid's log positions.

use async_recursion::async_recursion;
use futures_util::TryStreamExt as _;
use serde::Serialize;
use sqlx::postgres::PgRow;
use sqlx::{Connection, FromRow, PgConnection};
use uuid::Uuid;

use crate::columns::partition_number;
use crate::database::{Address, has_table};
use crate::schema::sizes;

pub use crate::projections::records::UNIT_RECORD_KINDS;
pub use crate::projections::values::{stored_json, stored_text};
pub use crate::schema::sizes::DatabaseSize;

/// The error of a failed query, for callers that do not depend on sqlx.
pub type DatabaseError = sqlx::Error;

read_by_name! {
    /// A row of `records`: an entity's current state.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct SqlRecord {
        pub kind: String,
        pub entity: Uuid,
        pub part: String,
        /// JSON as text, because parsing it would round the numbers of deployed units.
        pub data: String,
    }
}

read_by_name! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
    pub struct SqlCheckpoint {
        pub partition: i32,
        /// Every change up to this log index is in the database.
        pub applied_index: i64,
        /// The term of the leader whose pump wrote last.
        pub epoch: i64,
    }
}

read_by_name! {
    /// A row of `dead_letter`.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct DeadLetter {
        pub partition: i32,
        pub log_index: i64,
        pub seq: i32,
        pub kind: String,
        pub entity: Uuid,
        /// `rejected`, `behind` (blocked by an earlier dead letter of its entity) or the reason of a row conflict.
        pub reason: String,
        pub error: String,
    }
}

impl std::fmt::Display for DeadLetter {
    /// Shows the change's kind, entity and log position.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} of {} at {}:{}:{}",
            self.kind, self.entity, self.partition, self.log_index, self.seq
        )
    }
}

/// Reads the database for verification. A query fails if the database is unreachable, and can be retried.
///
/// On a single-connection database, an open verifier blocks the pump. [`Self::pause`] closes the connection, and the next query
/// reconnects.
#[derive(Debug)]
pub struct Verifier {
    address: Address,
    connection: Option<PgConnection>,
}

impl Verifier {
    /// Connects to the database immediately.
    ///
    /// # Errors
    /// The database is unreachable. Retry.
    #[async_recursion]
    pub async fn connect(database_url: &str) -> Result<Self, sqlx::Error> {
        let mut verifier = Self {
            address: Address::parse(database_url)?,
            connection: None,
        };
        verifier.connection().await?;
        Ok(verifier)
    }

    /// Like [`Self::connect`], but tolerates an unreachable server. Each later query then tries to connect.
    ///
    /// # Errors
    /// As [`Self::connect`], except that an I/O error is not returned.
    #[async_recursion]
    pub async fn connect_lazily(database_url: &str) -> Result<Self, sqlx::Error> {
        match Self::connect(database_url).await {
            Err(sqlx::Error::Io(error)) => {
                tracing::debug!(%error, "the database is away");
                Ok(Self {
                    address: Address::parse(database_url)?,
                    connection: None,
                })
            }
            other => other,
        }
    }

    /// Connects if necessary.
    #[async_recursion]
    pub async fn connection<'a>(&'a mut self) -> Result<&'a mut PgConnection, sqlx::Error> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.address.connect("spacegrid-verify").await?,
        };
        Ok(self.connection.insert(connection))
    }

    /// The rows of a query whose parameter `$1` is an entity's ID.
    pub async fn rows_of<T>(&mut self, sql: &'static str, id: Uuid) -> sqlx::Result<Vec<T>>
    where
        T: for<'r> FromRow<'r, PgRow> + Send + Unpin,
    {
        let query = sqlx::query_as(sql).bind(id);
        query.fetch_all(self.connection().await?).await
    }

    /// Closes the connection until the next query. Call this before waiting for the pump.
    #[async_recursion]
    pub async fn pause(&mut self) {
        if let Some(connection) = self.connection.take()
            && let Err(error) = connection.close().await
        {
            tracing::debug!(%error, "the database connection was already closed");
        }
    }

    /// All checkpoints, ordered by partition.
    ///
    /// # Errors
    /// The database is unreachable. Retry.
    #[async_recursion]
    pub async fn checkpoints(&mut self) -> Result<Vec<SqlCheckpoint>, sqlx::Error> {
        sqlx::query_as(
            "SELECT partition, applied_index, epoch FROM pump_checkpoint ORDER BY partition",
        )
        .fetch_all(self.connection().await?)
        .await
    }

    /// The checkpoint's log index for each partition of this grid that has one. Empty for another grid's database.
    ///
    /// # Errors
    /// As [`Self::checkpoints`]. Also fails if the tables do not exist yet.
    #[async_recursion]
    pub async fn applied_indexes(&mut self, grid_id: Uuid) -> Result<Vec<(i32, i64)>, sqlx::Error> {
        sqlx::query_as("SELECT partition, applied_index FROM pump_checkpoint WHERE grid_id = $1")
            .bind(grid_id)
            .fetch_all(self.connection().await?)
            .await
    }

    /// Counts the log entries that have a gap in their changes' sequence numbers. Dead-lettered changes count as present.
    ///
    /// Unaudited changes of spaces leave gaps too. So an entry passes if its audit block has a row for each leaf, or if retention
    /// has dropped rows of that block.
    #[async_recursion]
    pub async fn torn_entries(&mut self) -> Result<i64, sqlx::Error> {
        sqlx::query_scalar(
            "WITH entries AS (
                 SELECT partition, log_index, count(*) AS surplus, 0 AS blocks,
                        (min(seq) <> 0 OR max(seq) + 1 <> count(*))::integer AS torn FROM (
                     SELECT partition, log_index, seq FROM changes
                     UNION ALL SELECT partition, log_index, seq FROM dead_letter
                     WHERE reason IN ('rejected', 'behind')
                     UNION ALL SELECT partition, log_index, seq FROM dead_letter_dropped
                     WHERE reason IN ('rejected', 'behind', 'left_out')
                 ) AS known
                 GROUP BY partition, log_index
                 UNION ALL SELECT partition, first_index, -length(leaves) / 32, 1, 0 FROM audit_block),
             numbered AS (SELECT *, sum(blocks) OVER (PARTITION BY partition ORDER BY log_index) AS block FROM entries)
             SELECT coalesce(sum(torn), 0)::bigint FROM (
                 SELECT sum(torn) AS torn FROM numbered LEFT JOIN audit_cut cut USING (partition)
                 GROUP BY partition, block
                 HAVING (block = 0 OR sum(surplus) < 0) AND min(log_index) > coalesce(max(cut.last_index), -1)
             ) AS incomplete",
        )
        .fetch_one(self.connection().await?)
        .await
    }

    /// For each partition, the highest log index in `changes`.
    #[async_recursion]
    pub async fn last_changes(&mut self) -> Result<Vec<(i32, i64)>, sqlx::Error> {
        sqlx::query_as("SELECT partition, max(log_index) FROM changes GROUP BY partition")
            .fetch_all(self.connection().await?)
            .await
    }

    /// Counts the changes after the given (partition, log index) positions.
    #[async_recursion]
    pub async fn changes_after(&mut self, indexes: &[(i32, i64)]) -> Result<i64, sqlx::Error> {
        let (partitions, indexes): (Vec<i32>, Vec<i64>) = indexes.iter().copied().unzip();
        sqlx::query_scalar(
            "SELECT count(*) FROM UNNEST($1::integer[], $2::bigint[]) AS u (partition, log_index)
             JOIN changes c ON c.partition = u.partition AND c.log_index > u.log_index",
        )
        .bind(partitions)
        .bind(indexes)
        .fetch_one(self.connection().await?)
        .await
    }

    /// Whether the tables were refilled from memory after a gap in the log. The ledger postings of that gap are lost.
    #[async_recursion]
    pub async fn has_gap(&mut self) -> Result<bool, sqlx::Error> {
        sqlx::query_scalar("SELECT EXISTS (SELECT FROM pump_checkpoint WHERE filled_index > 0)")
            .fetch_one(self.connection().await?)
            .await
    }

    /// Streams all records of a partition.
    #[async_recursion]
    pub async fn scan_records(
        &mut self,
        partition: u32,
        visit: &mut (dyn FnMut(SqlRecord) + Send),
    ) -> Result<(), sqlx::Error> {
        let sql = "SELECT kind, entity, part, data::text AS data FROM records WHERE partition = $1";
        let query = sqlx::query_as(sql).bind(partition_number(partition));
        let mut rows = query.fetch(self.connection().await?);
        while let Some(row) = rows.try_next().await? {
            visit(row);
        }
        Ok(())
    }

    /// Whether a pump has created its tables in this database.
    #[async_recursion]
    pub async fn has_schema(&mut self) -> Result<bool, sqlx::Error> {
        has_table(self.connection().await?, "dead_letter").await
    }

    /// `None` until a pump has recorded the size.
    #[async_recursion]
    pub async fn size(&mut self) -> Result<Option<DatabaseSize>, sqlx::Error> {
        sizes::read(self.connection().await?).await
    }

    /// The most recently dead-lettered changes, at most `limit`.
    #[async_recursion]
    pub async fn dead_letters(&mut self, limit: u32) -> Result<Vec<DeadLetter>, sqlx::Error> {
        sqlx::query_as(
            "SELECT partition, log_index, seq, kind, entity, reason, error FROM dead_letter
             ORDER BY parked_at DESC, partition, log_index, seq LIMIT $1",
        )
        .bind(i64::from(limit))
        .fetch_all(self.connection().await?)
        .await
    }
}
