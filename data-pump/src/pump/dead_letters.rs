//! Operator commands for dead-lettered changes: list, show, retry and drop.
//!
//! A retry or drop first locks the partition's checkpoint row, as each pump write does. The partition's pump waits meanwhile, so
//! no new change of the entity can overtake the dead-lettered ones. A retry writes an entity's changes in log order, and stops at
//! the first one that is rejected again.
//!
//! A dead letter's `reason` is `rejected` if the database rejected the change, and `behind` if an earlier change of its entity
//! blocks it. Other reasons record a conflict between rows, and are not retried. SQL columns say `parked` for dead-lettered.

use std::fmt;
use std::str::FromStr;

use async_recursion::async_recursion;
use serde::Serialize;
use sqlx::{Connection, PgTransaction};
use uuid::Uuid;

use super::control::{OperatorError, PumpOperator};
use super::dead_letter_tracker::DeadLetterTracker;
use super::error::WriteError;
use crate::application::SqlApplication;
use crate::columns::{log_index, partition_number};
use crate::database::{ErrorAction, classify, sqlstate};
use crate::history::EncodedChange;
use crate::projections::records::UNIT_RECORD_KINDS;
use crate::projections::statement_builder::InsertMode;

/// The most changes in one retry transaction. The partition's pump is blocked while it runs.
const RETRY_CHANGES_MAX: i64 = 500;

/// A change's position in its partition's log, written as `partition:log_index:seq`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChangePosition {
    /// The partition whose log has the change.
    pub partition: u32,
    /// The log index of its entry.
    pub log_index: u64,
    /// Its position among the entry's changes.
    pub seq: u32,
}

impl fmt::Display for ChangePosition {
    /// `partition:log_index:seq`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.partition, self.log_index, self.seq)
    }
}

impl FromStr for ChangePosition {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut parts = text.split(':');
        let position = (|| {
            let partition = parts.next()?.parse().ok()?;
            let log_index = parts.next()?.parse().ok()?;
            let seq = parts.next()?.parse().ok()?;
            parts.next().is_none().then_some(Self {
                partition,
                log_index,
                seq,
            })
        })();
        position.ok_or_else(|| format!("{text} is not the position of a change, such as 3:1201:0"))
    }
}

read_by_name! {
    /// A dead-lettered change.
    #[derive(Clone, Debug, PartialEq, Eq, Serialize)]
    pub struct DeadLetteredChange {
        pub partition: i32,
        pub log_index: i64,
        pub seq: i32,
        /// When the change occurred in the grid.
        pub at_ms: i64,
        pub kind: String,
        pub entity: Uuid,
        /// `rejected`, `behind` or the reason of a row conflict.
        pub reason: String,
        pub sqlstate: Option<String>,
        pub error: String,
        /// How many times the database rejected it.
        pub attempts: i32,
        #[serde(rename = "parked_at_ms")]
        pub dead_lettered_at_ms: i64,
        pub tried_at_ms: i64,
        /// The change, as JSON.
        pub payload: String,
    }
}

/// Selects dead-lettered changes. The default selects all.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeadLetterFilter {
    /// Only changes of this partition.
    pub partition: Option<u32>,
    /// Only changes of this entity.
    pub entity: Option<Uuid>,
}

read_by_name! {
    /// An entity with dead-lettered changes.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
    pub struct DeadLetteredEntity {
        pub partition: i32,
        pub entity: Uuid,
        /// How many of its changes are dead-lettered.
        pub changes: i64,
    }
}

/// The result of retrying an entity's dead-lettered changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RetryOutcome {
    pub partition: i32,
    pub entity: Uuid,
    /// The number of changes that the retry wrote.
    pub written: u64,
    /// The number of changes that are still dead-lettered.
    pub left: u64,
    /// The change that stopped the retry; `None` if all changes were written.
    pub refused: Option<RejectedChange>,
}

/// A change that was rejected again during a retry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RejectedChange {
    /// Its log position, as `partition:log_index:seq`.
    pub place: String,
    /// The SQLSTATE code, if the database sent one.
    pub sqlstate: Option<String>,
    pub error: String,
}

impl PumpOperator {
    /// Returns up to `limit` dead-lettered changes, in log order.
    #[async_recursion]
    pub async fn dead_lettered(
        &mut self,
        filter: DeadLetterFilter,
        limit: u32,
    ) -> Result<Vec<DeadLetteredChange>, OperatorError> {
        let rows = sqlx::query_as(
            "SELECT partition, log_index, seq, (extract(epoch FROM at) * 1000)::bigint AS at_ms, kind,
                    entity, reason, sqlstate, error, attempts,
                    (extract(epoch FROM parked_at) * 1000)::bigint AS dead_lettered_at_ms,
                    (extract(epoch FROM tried_at) * 1000)::bigint AS tried_at_ms, payload
             FROM dead_letter
             WHERE ($1::integer IS NULL OR partition = $1) AND ($2::uuid IS NULL OR entity = $2)
             ORDER BY partition, log_index, seq LIMIT $3",
        )
        .bind(filter.partition.map(partition_number))
        .bind(filter.entity)
        .bind(i64::from(limit))
        .fetch_all(&mut self.connection)
        .await?;
        Ok(rows)
    }

    /// Returns the dead-lettered change at a log position.
    #[async_recursion]
    pub async fn dead_lettered_at(
        &mut self,
        position: ChangePosition,
    ) -> Result<DeadLetteredChange, OperatorError> {
        let found = sqlx::query_as(
            "SELECT partition, log_index, seq, (extract(epoch FROM at) * 1000)::bigint AS at_ms, kind,
                    entity, reason, sqlstate, error, attempts,
                    (extract(epoch FROM parked_at) * 1000)::bigint AS dead_lettered_at_ms,
                    (extract(epoch FROM tried_at) * 1000)::bigint AS tried_at_ms, payload
             FROM dead_letter WHERE partition = $1 AND log_index = $2 AND seq = $3",
        )
        .bind(partition_number(position.partition))
        .bind(log_index(position.log_index))
        .bind(i64::from(position.seq))
        .fetch_optional(&mut self.connection)
        .await?;
        found.ok_or(OperatorError::NotDeadLettered)
    }

    /// Returns the entities that are blocked by dead-lettered changes and can be retried.
    #[async_recursion]
    pub async fn dead_lettered_entities(
        &mut self,
        filter: DeadLetterFilter,
    ) -> Result<Vec<DeadLetteredEntity>, OperatorError> {
        let rows = sqlx::query_as(
            "SELECT partition, entity, count(*) AS changes FROM dead_letter
             WHERE reason IN ('rejected', 'behind')
                   AND ($1::integer IS NULL OR partition = $1) AND ($2::uuid IS NULL OR entity = $2)
             GROUP BY partition, entity ORDER BY partition, min(log_index), entity",
        )
        .bind(filter.partition.map(partition_number))
        .bind(filter.entity)
        .fetch_all(&mut self.connection)
        .await?;
        Ok(rows)
    }

    /// Writes an entity's dead-lettered changes in order, until all are written or one is rejected again.
    ///
    /// # Errors
    /// [`OperatorError::Database`] if the database fails or its schema does not match. Transactions that the retry has already
    /// committed remain.
    #[async_recursion]
    pub async fn retry(
        &mut self,
        application: &'static dyn SqlApplication,
        entity: &DeadLetteredEntity,
    ) -> Result<RetryOutcome, OperatorError> {
        let mut written = 0;
        let refused = loop {
            let (count, rejected) = self.retry_batch(application, entity).await?;
            written += count;
            if count == 0 || rejected.is_some() {
                break rejected;
            }
        };
        let left: i64 = sqlx::query_scalar(
            "SELECT count(*) FROM dead_letter
             WHERE partition = $1 AND entity = $2 AND reason IN ('rejected', 'behind')",
        )
        .bind(entity.partition)
        .bind(entity.entity)
        .fetch_one(&mut self.connection)
        .await?;
        Ok(RetryOutcome {
            partition: entity.partition,
            entity: entity.entity,
            written,
            left: u64::try_from(left).unwrap_or(0),
            refused,
        })
    }

    /// Retries in one transaction. Returns the number of changes written, and the one that was rejected, if any.
    async fn retry_batch(
        &mut self,
        application: &'static dyn SqlApplication,
        entity: &DeadLetteredEntity,
    ) -> Result<(u64, Option<RejectedChange>), OperatorError> {
        let partition = entity.partition;
        let mut transaction = self.connection.begin().await?;
        lock(&mut transaction, partition).await?;
        let queued = read_dead_letters(&mut transaction, entity).await?;
        let mut outcome = (queued.len() as u64, None);
        if !queued.is_empty()
            && write(application, &mut transaction, partition, &queued)
                .await?
                .is_err()
        {
            outcome = retry_one_by_one(application, &mut transaction, partition, &queued).await?;
        }
        recount(&mut transaction, partition).await?;
        transaction.commit().await?;
        Ok(outcome)
    }

    /// Drops dead-lettered changes: moves them to `dead_letter_dropped`, with the operator's name and reason. Returns their
    /// count.
    #[async_recursion]
    pub async fn drop_dead_letters(
        &mut self,
        target: DropTarget,
        by: &str,
        reason: &str,
    ) -> Result<u64, OperatorError> {
        let partitions: Vec<i32> = match target {
            DropTarget::Change(position) => vec![partition_number(position.partition)],
            DropTarget::Entity(entity) => sqlx::query_scalar(
                "SELECT DISTINCT partition FROM dead_letter WHERE entity = $1 ORDER BY partition",
            )
            .bind(entity)
            .fetch_all(&mut self.connection)
            .await?,
        };
        let mut dropped = 0;
        for partition in partitions {
            let mut transaction = self.connection.begin().await?;
            lock(&mut transaction, partition).await?;
            let (entity, position) = match target {
                DropTarget::Change(position) => (None, Some(position)),
                DropTarget::Entity(entity) => (Some(entity), None),
            };
            let moved = sqlx::query(
                "WITH gone AS (
                     DELETE FROM dead_letter
                     WHERE partition = $1 AND ($2::uuid IS NULL OR entity = $2)
                           AND ($3::bigint IS NULL OR (log_index = $3 AND seq = $4))
                     RETURNING *)
                 INSERT INTO dead_letter_dropped (partition, log_index, seq, at, kind, entity, reason,
                     sqlstate, error, payload, attempts, parked_at, dropped_by, drop_reason)
                 SELECT partition, log_index, seq, at, kind, entity, reason, sqlstate, error, payload,
                        attempts, parked_at, $5, $6 FROM gone
                 ON CONFLICT DO NOTHING",
            )
            .bind(partition)
            .bind(entity)
            .bind(position.map(|position| log_index(position.log_index)))
            .bind(position.map(|position| i64::from(position.seq)))
            .bind(by)
            .bind(reason)
            .execute(&mut *transaction)
            .await?;
            recount(&mut transaction, partition).await?;
            transaction.commit().await?;
            dropped += moved.rows_affected();
        }
        if dropped == 0 {
            return Err(OperatorError::NotDeadLettered);
        }
        Ok(dropped)
    }
}

/// Selects the dead-lettered changes to drop.
#[derive(Clone, Copy, Debug)]
pub enum DropTarget {
    /// The change at this log position.
    Change(ChangePosition),
    /// All dead-lettered changes of an entity.
    Entity(Uuid),
}

/// Locks the partition's checkpoint row, which blocks its pump.
async fn lock(transaction: &mut PgTransaction<'_>, partition: i32) -> Result<(), sqlx::Error> {
    let lock = sqlx::query("SELECT FROM pump_checkpoint WHERE partition = $1 FOR UPDATE");
    lock.bind(partition).execute(&mut **transaction).await?;
    Ok(())
}

async fn recount(transaction: &mut PgTransaction<'_>, partition: i32) -> Result<(), sqlx::Error> {
    sqlx::query(
        "UPDATE pump_checkpoint
         SET parked = (SELECT count(*) FROM dead_letter WHERE partition = $1) WHERE partition = $1",
    )
    .bind(partition)
    .execute(&mut **transaction)
    .await?;
    Ok(())
}

async fn read_dead_letters(
    transaction: &mut PgTransaction<'_>,
    entity: &DeadLetteredEntity,
) -> Result<Vec<EncodedChange>, sqlx::Error> {
    sqlx::query_as(
        "SELECT log_index, seq, (extract(epoch FROM at) * 1000)::bigint, payload FROM dead_letter
         WHERE partition = $1 AND entity = $2 AND reason IN ('rejected', 'behind')
         ORDER BY log_index, seq LIMIT $3",
    )
    .bind(entity.partition)
    .bind(entity.entity)
    .bind(RETRY_CHANGES_MAX)
    .fetch_all(&mut **transaction)
    .await
}

/// Atomically removes changes from `dead_letter` and writes them. The inner error is a rejection's SQLSTATE and message.
async fn write(
    application: &'static dyn SqlApplication,
    transaction: &mut PgTransaction<'_>,
    partition: i32,
    queued: &[EncodedChange],
) -> Result<Result<(), (Option<String>, String)>, OperatorError> {
    let mut decoded = Vec::new();
    for row in queued {
        match application.decode_change(&row.change) {
            Ok(change) => decoded.push((row, change)),
            Err(error) => {
                let error = format!("its JSON cannot be read back: {error}");
                return Ok(Err((None, error)));
            }
        }
    }
    let changes: Vec<_> = decoded
        .iter()
        .map(|(row, change)| row.with_position(&**change))
        .collect();
    let number = u32::try_from(partition).unwrap_or(u32::MAX);
    let mut attempt = transaction.begin().await?;
    let indexes: Vec<i64> = changes.iter().map(|c| log_index(c.log_index)).collect();
    let seqs: Vec<i64> = changes.iter().map(|c| i64::from(c.seq)).collect();
    sqlx::query(
        "DELETE FROM dead_letter d USING UNNEST($2::bigint[], $3::bigint[]) AS u (log_index, seq)
         WHERE d.partition = $1 AND d.log_index = u.log_index AND d.seq = u.seq",
    )
    .bind(partition)
    .bind(indexes)
    .bind(seqs)
    .execute(&mut *attempt)
    .await?;
    // A refill from memory skipped the changes up to `gap_end`. Retrying an older write could restore a record deleted in that gap.
    let gap_end: Option<i64> =
        sqlx::query_scalar("SELECT filled_index FROM pump_checkpoint WHERE partition = $1")
            .bind(partition)
            .fetch_optional(&mut *attempt)
            .await?;
    let mut rows = application.plan(&changes);
    rows.records_mut()
        .retain(|key, row| Some(row.version) > gap_end || !UNIT_RECORD_KINDS.contains(&key.kind));
    match rows
        .write(&mut attempt, partition, InsertMode::Tolerant)
        .await
    {
        Ok(applied) => {
            // Record conflicts, as the original write would have done.
            let mut tracker = DeadLetterTracker::new(application, number, u64::MAX);
            match tracker.add_applied(&mut attempt, &changes, applied).await {
                Ok(()) => {}
                Err(WriteError::Database(error)) => return Err(error.into()),
                // Unreachable in practice: the limit is `u64::MAX`, and `add_applied` does not check the checkpoint.
                Err(other) => return Err(sqlx::Error::Protocol(other.to_string()).into()),
            }
            attempt.commit().await?;
            Ok(Ok(()))
        }
        Err(error) if classify(&error) == ErrorAction::DeadLetter => {
            attempt.rollback().await?;
            Ok(Err((sqlstate(&error), error.to_string())))
        }
        Err(error) => Err(error.into()),
    }
}

/// Writes dead-lettered changes one at a time. Stops at the first rejection and records it.
async fn retry_one_by_one(
    application: &'static dyn SqlApplication,
    transaction: &mut PgTransaction<'_>,
    partition: i32,
    queued: &[EncodedChange],
) -> Result<(u64, Option<RejectedChange>), OperatorError> {
    for (written, queued_row) in (0..).zip(queued) {
        let single = std::slice::from_ref(queued_row);
        let Err((code, error)) = write(application, transaction, partition, single).await? else {
            continue;
        };
        sqlx::query(
            "UPDATE dead_letter
             SET reason = 'rejected', sqlstate = $4, error = $5, attempts = attempts + 1,
                 tried_at = now()
             WHERE partition = $1 AND log_index = $2 AND seq = $3",
        )
        .bind(partition)
        .bind(log_index(queued_row.index))
        .bind(i64::from(queued_row.seq))
        .bind(&code)
        .bind(error.replace('\0', "\u{fffd}"))
        .execute(&mut **transaction)
        .await?;
        let rejected = RejectedChange {
            place: format!("{partition}:{}:{}", queued_row.index, queued_row.seq),
            sqlstate: code,
            error,
        };
        return Ok((written, Some(rejected)));
    }
    Ok((queued.len() as u64, None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_parsed_and_formatted() {
        let position = ChangePosition {
            partition: 3,
            log_index: 1_201,
            seq: 0,
        };
        assert_eq!("3:1201:0".parse(), Ok(position));
        assert_eq!(position.to_string(), "3:1201:0");
        for wrong in ["", "3", "3:1", "3:1:0:0", "a:1:0", "3:-1:0"] {
            assert!(wrong.parse::<ChangePosition>().is_err(), "{wrong}");
        }
    }
}
