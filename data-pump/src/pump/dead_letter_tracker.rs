//! Tracks which entities have changes in `dead_letter`, and adds changes to that table.
//!
//! An entity's changes are written in order or not at all: once one is dead-lettered, all later ones are too. Dead-lettering is
//! part of the writer's transaction, so it commits with the checkpoint.
//!
//! Invariants: a change is either in `changes` or dead-lettered (or was dropped). It is in both tables only after a row conflict,
//! where one of its rows contradicts an existing one and the rest is written. The checkpoint's `parked` column
//! equals the partition's row count in `dead_letter`. That count never exceeds the limit.

use std::collections::BTreeSet;

use sqlx::{PgConnection, PgTransaction};
use uuid::Uuid;

use super::error::WriteError;
use crate::application::SqlApplication;
use crate::columns::{log_index, partition_number};
use crate::database::sqlstate;
use crate::projections::rows::{BatchOutcome, WriteOutcome};
use crate::projections::values::LoggedChange;

/// Why a change is dead-lettered.
pub(super) struct DeadLetterCause<'a> {
    /// `rejected` by the database, `behind` an earlier dead letter of its entity, or the reason why one of its rows conflicts.
    pub(super) reason: &'static str,
    /// The database's error code, if any.
    pub(super) sqlstate: Option<&'a str>,
    pub(super) error: &'a str,
}

/// A transaction's row counts, and its view of the partition's dead-lettered entities.
pub(super) struct DeadLetterTracker {
    application: &'static dyn SqlApplication,
    partition: u32,
    entities: BTreeSet<Uuid>,
    max: u64,
    outcome: WriteOutcome,
}

impl DeadLetterTracker {
    pub(super) fn new(application: &'static dyn SqlApplication, partition: u32, max: u64) -> Self {
        Self {
            application,
            partition,
            entities: BTreeSet::new(),
            max,
            outcome: WriteOutcome::default(),
        }
    }

    /// Reads which entities of these changes are dead-lettered. Skips the query if the partition has no dead letters.
    pub(super) async fn load(
        &mut self,
        connection: &mut PgConnection,
        dead_lettered: u64,
        changes: &[LoggedChange<'_>],
    ) -> Result<(), sqlx::Error> {
        self.outcome.dead_lettered_in_all = dead_lettered;
        if dead_lettered > 0 && !changes.is_empty() {
            let wanted: BTreeSet<Uuid> = changes.iter().map(|logged| self.entity(logged)).collect();
            let found: Vec<Uuid> = sqlx::query_scalar(
                "SELECT DISTINCT entity FROM dead_letter
                 WHERE partition = $1 AND entity = ANY($2) AND reason IN ('rejected', 'behind')",
            )
            .bind(partition_number(self.partition))
            .bind(Vec::from_iter(wanted))
            .fetch_all(connection)
            .await?;
            self.entities.extend(found);
        }
        Ok(())
    }

    fn entity(&self, logged: &LoggedChange<'_>) -> Uuid {
        self.application.kind_and_entity(logged.change).1
    }

    /// Splits changes into writable ones and those blocked by a dead-lettered change. Both lists keep log order.
    pub(super) fn split<'a>(
        &self,
        changes: &[LoggedChange<'a>],
    ) -> (Vec<LoggedChange<'a>>, Vec<LoggedChange<'a>>) {
        if self.entities.is_empty() {
            return (changes.to_vec(), Vec::new());
        }
        changes
            .iter()
            .copied()
            .partition(|logged| !self.entities.contains(&self.entity(logged)))
    }

    /// Dead-letters a change that the database rejected, and blocks its entity's later changes.
    pub(super) async fn reject(
        &mut self,
        connection: &mut PgConnection,
        change: &LoggedChange<'_>,
        error: &sqlx::Error,
    ) -> Result<(), WriteError> {
        let (code, text) = (sqlstate(error), error.to_string());
        let cause = DeadLetterCause {
            reason: "rejected",
            sqlstate: code.as_deref(),
            error: &text,
        };
        self.dead_letter(connection, change, &cause).await?;
        self.entities.insert(self.entity(change));
        Ok(())
    }

    /// Dead-letters changes whose entity is already blocked.
    pub(super) async fn add_blocked(
        &mut self,
        connection: &mut PgConnection,
        changes: &[LoggedChange<'_>],
    ) -> Result<(), WriteError> {
        let cause = DeadLetterCause {
            reason: "behind",
            sqlstate: None,
            error: "an earlier change of the same entity is parked",
        };
        for change in changes {
            self.dead_letter(connection, change, &cause).await?;
        }
        Ok(())
    }

    /// Adds the row counts, and dead-letters changes with conflicts. A change gets the reason of its first conflict.
    pub(super) async fn add_applied(
        &mut self,
        connection: &mut PgConnection,
        changes: &[LoggedChange<'_>],
        applied: BatchOutcome,
    ) -> Result<(), WriteError> {
        self.outcome.rows += applied.rows;
        self.outcome.missing += applied.missing;
        let mut conflicts = applied.conflicts.iter().peekable();
        while let Some(first) = conflicts.next() {
            let position = (first.log_index, first.seq);
            let mut text = first.description.clone();
            while let Some(next) = conflicts.next_if(|next| (next.log_index, next.seq) == position)
            {
                text.push_str("; ");
                text.push_str(&next.description);
            }
            let change = changes.iter().find(|change| {
                (log_index(change.log_index), i64::from(change.seq))
                    == (position.0, i64::from(position.1))
            });
            if let Some(change) = change {
                let cause = DeadLetterCause {
                    reason: first.reason,
                    sqlstate: None,
                    error: &text,
                };
                self.dead_letter(connection, change, &cause).await?;
            }
        }
        Ok(())
    }

    async fn dead_letter(
        &mut self,
        connection: &mut PgConnection,
        change: &LoggedChange<'_>,
        cause: &DeadLetterCause<'_>,
    ) -> Result<(), WriteError> {
        if self.outcome.dead_lettered_in_all >= self.max {
            return Err(WriteError::TooManyDeadLetters {
                partition: self.partition,
                max: self.max,
                error: cause.error.to_owned(),
            });
        }
        let row = self.application.change_row(change);
        if cause.reason != "behind" {
            tracing::error!(
                partition = self.partition,
                log_index = row.log_index,
                seq = row.seq,
                kind = row.kind,
                entity = %row.entity,
                sqlstate = cause.sqlstate,
                error = cause.error,
                "a change is parked in dead_letter"
            );
        }
        let dead_lettered = sqlx::query(
            "INSERT INTO dead_letter (partition, log_index, seq, at, kind, entity, reason, sqlstate,
                                      error, payload, attempts)
             VALUES ($1, $2, $3, 'epoch'::timestamptz + $4::bigint * interval '1 millisecond', $5, $6,
                     $7, $8, $9, $10, CASE WHEN $7 = 'behind' THEN 0 ELSE 1 END)
             ON CONFLICT DO NOTHING",
        )
        .bind(partition_number(self.partition))
        .bind(row.log_index)
        .bind(row.seq)
        .bind(row.at)
        .bind(row.kind)
        .bind(row.entity)
        .bind(cause.reason)
        .bind(cause.sqlstate)
        .bind(cause.error.replace('\0', "\u{fffd}"))
        .bind(row.payload)
        .execute(connection)
        .await?;
        self.outcome.dead_lettered += dead_lettered.rows_affected();
        self.outcome.dead_lettered_in_all += dead_lettered.rows_affected();
        Ok(())
    }

    /// Updates the checkpoint's dead-letter count, and commits.
    pub(super) async fn commit(
        self,
        mut transaction: PgTransaction<'_>,
    ) -> sqlx::Result<WriteOutcome> {
        if self.outcome.dead_lettered > 0 {
            sqlx::query("UPDATE pump_checkpoint SET parked = parked + $1 WHERE partition = $2")
                .bind(log_index(self.outcome.dead_lettered))
                .bind(partition_number(self.partition))
                .execute(&mut *transaction)
                .await?;
        }
        transaction.commit().await?;
        Ok(self.outcome)
    }
}
