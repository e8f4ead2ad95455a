//! What operators do to the pump, over a database connection of their own: look, pause, resume.
//!
//! A pause is a mark in the row that every write of a partition moves. So it holds for the whole grid
//! and for whoever leads next, and when [`PumpOperator::pause`] has returned, no pump commits anything
//! more until the partition is resumed. What a database does not hold it cannot mark: a partition that
//! no pump has opened yet is not paused, and a database restored from a backup has that time's pauses.

use std::time::Duration;

use async_recursion::async_recursion as boxed;
use serde::Serialize;
use sqlx::{Connection, Executor, PgConnection};

use super::connections::{PUMP_APPLICATION, SESSION};
use crate::columns::partition_number;
use crate::database::{Address, explain};

/// Between two looks whether sessions have ended.
const END_LOOK_PAUSE: Duration = Duration::from_millis(20);

/// The newest column that operators ask for.
const HAS_SCHEMA: &str = "SELECT EXISTS (SELECT FROM pg_attribute
     WHERE attrelid = to_regclass('pump_checkpoint') AND attname = 'refill_asked_at')";

/// Why an operator's order was not carried out.
#[derive(Debug, thiserror::Error)]
pub enum OperatorError {
    /// The database is away or refuses. Retry, or read what it says.
    #[error("{}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// The database has no tables of this build's pump. Start a node of this build first.
    #[error("the database has no tables of this build's pump yet; a node of this build makes them")]
    NoSchema,
    /// No such change is dead-lettered.
    #[error("no such change is parked; `grid pump dlq list` shows those there are")]
    NotDeadLettered,
    /// Changes of it are missing, so its rows cannot be made anew from them. Nothing has changed. Fill the
    /// partition's tables from the grid's memory.
    #[error(
        "not all its changes are in the database (dropped for their age, or from before its tables were filled), \
         so its rows cannot be made anew from them; nothing was changed"
    )]
    Incomplete,
    /// A change in the database cannot be read back: it was edited, or is of a newer build.
    #[error("the change {place} cannot be read back: {source}")]
    Unreadable {
        /// `partition:log_index:seq`.
        place: String,
        /// Why.
        source: serde_json::Error,
    },
}

impl OperatorError {
    /// Whether the same order may succeed later without anybody's help.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Database(_))
    }
}

read_by_name! {
    /// A partition's pump, by what the database says.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    #[expect(
        missing_docs,
        reason = "plain names; times in milliseconds since the Unix epoch"
    )]
    pub struct PartitionControl {
        pub partition: i32,
        /// Every change up to this log index is written or dead-lettered.
        pub applied_index: i64,
        /// The term of the leader whose pump wrote last.
        pub epoch: i64,
        #[serde(rename = "parked_changes")]
        pub dead_lettered_changes: i64,
        /// Entities whose later changes dead-letter too.
        #[serde(rename = "parked_entities")]
        pub dead_lettered_entities: i64,
        pub paused_at_ms: Option<i64>,
        pub paused_by: Option<String>,
        pub pause_reason: Option<String>,
        /// When somebody ordered its tables to be filled from the grid's memory; `None` once they are.
        pub refill_asked_at_ms: Option<i64>,
        /// Of `refill_total` auctions, bids and seats, so many are in place.
        pub refill_done: i64,
        pub refill_total: i64,
        /// Up to this log index changes may be missing, because tables were filled after a gap; 0 if none are.
        pub filled_index: i64,
    }
}

/// An operator's connection.
#[derive(Debug)]
pub struct PumpOperator {
    pub(super) connection: PgConnection,
}

impl PumpOperator {
    /// Connects.
    ///
    /// # Errors
    /// See [`OperatorError`].
    #[boxed]
    pub async fn connect(database_url: &str) -> Result<Self, OperatorError> {
        let address = Address::parse(database_url)?;
        let mut connection = address.connect("spacegrid-operator").await?;
        connection.execute(SESSION).await?;
        // A database that answers one connection at a time has a socket file.
        if address.is_remote() {
            address.refuse_pooler(&mut connection).await?;
        }
        let has_schema: bool = sqlx::query_scalar(HAS_SCHEMA)
            .fetch_one(&mut connection)
            .await?;
        if !has_schema {
            return Err(OperatorError::NoSchema);
        }
        Ok(Self { connection })
    }

    /// Lets others at a database that answers one connection at a time.
    #[boxed]
    pub async fn close(self) {
        if let Err(error) = self.connection.close().await {
            tracing::debug!(%error, "the database had gone already");
        }
    }

    /// Every partition that a pump has opened.
    ///
    /// # Errors
    /// [`OperatorError::Database`]; so for all that follow.
    #[boxed]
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

    /// Ends the database connections of every pump and returns when they are gone; new ones are not kept
    /// off. For measurements of a database that goes away.
    ///
    /// # Errors
    /// See [`Self::partitions`].
    #[boxed]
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
            tokio::time::sleep(END_LOOK_PAUSE).await;
        }
    }

    /// Pauses a partition's pump, or all. Returns the partitions that are paused because of this; what
    /// was paused already stays as it was.
    ///
    /// # Errors
    /// See [`Self::partitions`].
    #[boxed]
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

    /// Lets a partition's pump go on, or all. Returns the partitions that were paused.
    ///
    /// # Errors
    /// See [`Self::partitions`].
    #[boxed]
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

    /// Orders the tables of partitions to be filled from the grid's memory; their pumps write nothing else until
    /// that is done. Returns the partitions that were not under way already.
    ///
    /// # Errors
    /// See [`Self::partitions`].
    #[boxed]
    pub async fn refill(&mut self, partitions: &[u32]) -> Result<Vec<i32>, OperatorError> {
        let partitions: Vec<i32> = partitions.iter().copied().map(partition_number).collect();
        let mut asked: Vec<i32> = sqlx::query_scalar(
            "UPDATE pump_checkpoint SET refill_asked_at = now(), refill_done = 0, refill_total = 0
             WHERE partition = ANY($1) AND refill_asked_at IS NULL
             RETURNING partition",
        )
        .bind(partitions)
        .fetch_all(&mut self.connection)
        .await?;
        asked.sort_unstable();
        Ok(asked)
    }
}
