//! Operator commands for the pump, over a separate database connection: status, pause and resume.
//!
//! A pause is a flag in the checkpoint row, which every write of the partition updates. It therefore applies to the whole grid,
//! including future leaders. Once [`PumpOperator::pause`] has returned, no pump commits until the partition is resumed. Only
//! existing rows can be flagged, so a partition that no pump has opened yet is not paused. A database restored from a backup has
//! the pauses that were set at the time of the backup.

use std::time::Duration;

use async_recursion::async_recursion;
use serde::Serialize;
use sqlx::{Connection, Executor, PgConnection};

use super::claim::PUMP_APPLICATION;
use super::connections::SESSION;
use crate::columns::partition_number;
use crate::database::{Address, explain};

/// The interval between checks that the sessions have ended.
const SESSION_END_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Checks for the newest column that operator commands use.
const HAS_SCHEMA: &str = "SELECT EXISTS (SELECT FROM pg_attribute
     WHERE attrelid = to_regclass('pump_checkpoint') AND attname = 'refill_asked_at')";

/// Why an operator command failed.
#[derive(Debug, thiserror::Error)]
pub enum OperatorError {
    /// The database is unavailable or rejected the statement. Retry, or see the error message.
    #[error("{}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// The database lacks this build's pump tables. Start a node of this build first.
    #[error("the database has no tables of this build's pump yet; a node of this build makes them")]
    NoSchema,
    /// No such change is dead-lettered.
    #[error("no such change is parked; `grid pump dlq list` shows those there are")]
    NotDeadLettered,
    /// Some of the entity's changes are missing, so its rows cannot be rebuilt. Nothing was modified. Refill the partition's
    /// tables from the grid's memory instead.
    #[error(
        "not all its changes are in the database (dropped for their age, or from before its tables were filled), \
         so its rows cannot be made anew from them; nothing was changed"
    )]
    Incomplete,
    /// A stored change cannot be decoded: it was edited, or a newer build wrote it.
    #[error("the change {place} cannot be read back: {source}")]
    Unreadable {
        /// `partition:log_index:seq`.
        place: String,
        source: serde_json::Error,
    },
}

read_by_name! {
    /// A partition's pump status, as recorded in the database.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct PartitionControl {
        pub partition: i32,
        /// Every change up to this log index is written or dead-lettered.
        pub applied_index: i64,
        /// The term of the leader whose pump wrote last.
        pub epoch: i64,
        #[serde(rename = "parked_changes")]
        pub dead_lettered_changes: i64,
        /// The number of entities whose later changes are dead-lettered too.
        #[serde(rename = "parked_entities")]
        pub dead_lettered_entities: i64,
        pub paused_at_ms: Option<i64>,
        pub paused_by: Option<String>,
        pub pause_reason: Option<String>,
        /// When a refill from the grid's memory was requested; `None` if no refill is pending.
        pub refill_asked_at_ms: Option<i64>,
        /// How many of the `refill_total` rows have been written.
        pub refill_done: i64,
        pub refill_total: i64,
        /// Changes up to this log index may be missing, because a refill skipped a gap; 0 if there was no gap.
        pub filled_index: i64,
    }
}

/// A database connection for operator commands.
#[derive(Debug)]
pub struct PumpOperator {
    pub connection: PgConnection,
}

impl PumpOperator {
    /// Connects to the database and checks that it has the pump's tables.
    #[async_recursion]
    pub async fn connect(database_url: &str) -> Result<Self, OperatorError> {
        let address = Address::parse(database_url)?;
        let mut connection = address.connect("spacegrid-operator").await?;
        connection.execute(SESSION).await?;
        // A single-connection database uses a Unix socket, so it skips this check.
        if address.is_remote() {
            address.reject_pooler(&mut connection).await?;
        }
        let has_schema: bool = sqlx::query_scalar(HAS_SCHEMA)
            .fetch_one(&mut connection)
            .await?;
        if !has_schema {
            return Err(OperatorError::NoSchema);
        }
        Ok(Self { connection })
    }

    /// Closes the connection, so that other clients can use a single-connection database.
    #[async_recursion]
    pub async fn close(self) {
        if let Err(error) = self.connection.close().await {
            tracing::debug!(%error, "the database connection was already closed");
        }
    }

    /// Returns the status of every partition that a pump has opened.
    ///
    /// # Errors
    /// [`OperatorError::Database`] if a statement fails.
    #[async_recursion]
    pub async fn partitions(&mut self) -> Result<Vec<PartitionControl>, OperatorError> {
        let rows = sqlx::query_as(
            "SELECT c.partition, c.applied_index, c.epoch, c.parked AS dead_lettered_changes,
                    (SELECT count(DISTINCT d.entity) FROM dead_letter d
                     WHERE d.partition = c.partition AND d.reason IN ('rejected', 'behind'))
                        AS dead_lettered_entities,
                    (extract(epoch FROM c.paused_at) * 1000)::bigint AS paused_at_ms,
                    c.paused_by, c.pause_reason,
                    (extract(epoch FROM c.refill_asked_at) * 1000)::bigint AS refill_asked_at_ms,
                    c.refill_done, c.refill_total, c.filled_index
             FROM pump_checkpoint c ORDER BY c.partition",
        )
        .fetch_all(&mut self.connection)
        .await?;
        Ok(rows)
    }

    /// Terminates the database sessions of all pumps and waits until they are gone. Pumps can reconnect afterwards. Used to
    /// simulate a database outage in measurements.
    #[async_recursion]
    pub async fn end_pump_sessions(&mut self) -> Result<(), OperatorError> {
        loop {
            let ended = sqlx::query(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1",
            )
            .bind(PUMP_APPLICATION)
            .execute(&mut self.connection)
            .await?;
            if ended.rows_affected() == 0 {
                return Ok(());
            }
            tokio::time::sleep(SESSION_END_POLL_INTERVAL).await;
        }
    }

    /// Pauses the pump of one partition, or of all. Returns the newly paused partitions. An existing pause is left unchanged.
    #[async_recursion]
    pub async fn pause(
        &mut self,
        partition: Option<u32>,
        by: &str,
        reason: &str,
    ) -> Result<Vec<i32>, OperatorError> {
        let mut paused: Vec<i32> = sqlx::query_scalar(
            "UPDATE pump_checkpoint SET paused_at = now(), paused_by = $2, pause_reason = $3
             WHERE ($1::integer IS NULL OR partition = $1) AND paused_at IS NULL
             RETURNING partition",
        )
        .bind(partition.map(partition_number))
        .bind(by)
        .bind(reason)
        .fetch_all(&mut self.connection)
        .await?;
        paused.sort_unstable();
        Ok(paused)
    }

    /// Resumes the pump of one partition, or of all. Returns the partitions that were paused.
    #[async_recursion]
    pub async fn resume(&mut self, partition: Option<u32>) -> Result<Vec<i32>, OperatorError> {
        let mut resumed: Vec<i32> = sqlx::query_scalar(
            "UPDATE pump_checkpoint SET paused_at = NULL, paused_by = NULL, pause_reason = NULL
             WHERE ($1::integer IS NULL OR partition = $1) AND paused_at IS NOT NULL
             RETURNING partition",
        )
        .bind(partition.map(partition_number))
        .fetch_all(&mut self.connection)
        .await?;
        resumed.sort_unstable();
        Ok(resumed)
    }

    /// Requests a refill of the partitions' tables from the grid's memory. Their pumps write nothing else until it completes.
    /// Returns the partitions that had no refill pending.
    #[async_recursion]
    pub async fn refill(&mut self, partitions: &[u32]) -> Result<Vec<i32>, OperatorError> {
        let partitions: Vec<i32> = partitions.iter().copied().map(partition_number).collect();
        let mut requested: Vec<i32> = sqlx::query_scalar(
            "UPDATE pump_checkpoint SET refill_asked_at = now(), refill_done = 0, refill_total = 0
             WHERE partition = ANY($1) AND refill_asked_at IS NULL
             RETURNING partition",
        )
        .bind(partitions)
        .fetch_all(&mut self.connection)
        .await?;
        requested.sort_unstable();
        Ok(requested)
    }
}
