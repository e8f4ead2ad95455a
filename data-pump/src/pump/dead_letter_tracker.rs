//! Tracks which entities have changes in `dead_letter`, and adds changes to that table.
//!
//! An entity's changes are written in order or not at all: once one is dead-lettered, all later ones are too. Dead-lettering is
//! part of the writer's transaction, so it commits with the checkpoint.
//!
//! Invariants: a change is either in `changes` or dead-lettered (or was dropped), never both. The checkpoint's `parked` column
//! equals the partition's row count in `dead_letter`. That count never exceeds the limit.

use std::collections::BTreeSet;

use sqlx::{PgConnection, PgTransaction};
use uuid::Uuid;

use super::error::WriteError;
use crate::application::Application;
use crate::columns::{log_index, partition_number};
use crate::database::sqlstate;
use crate::projections::rows::{Applied, WriteOutcome};
use crate::projections::values::PlacedChange;

/// Why a change is dead-lettered.
pub(super) struct DeadLetterCause<'a> {
    /// `rejected`, `behind` or `seat_sold_twice`; see the table's SQL comment.
    pub(super) reason: &'static str,
    /// The database's error code, if any.
    pub(super) sqlstate: Option<&'a str>,
    pub(super) error: &'a str,
}

/// A transaction's view of a partition's dead-lettered entities.
pub(super) struct DeadLettering {
    application: &'static dyn Application,
    partition: u32,
    entities: BTreeSet<Uuid>,
    /// Rows in `dead_letter` before this transaction, and those that it added.
    before: u64,
    added: u64,
    max: u64,
}

impl DeadLettering {
    /// Reads which entities of these changes are dead-lettered. Skips the query if the partition has no dead letters.
    pub(super) async fn open(
        application: &'static dyn Application,
        transaction: &mut PgTransaction<'_>,
        partition: u32,
        dead_lettered: u64,
        max: u64,
        changes: &[PlacedChange<'_>],
    ) -> Result<Self, sqlx::Error> {
        let mut entities = BTreeSet::new();
        if dead_lettered > 0 && !changes.is_empty() {
            let entity = |placed: &PlacedChange<'_>| application.kind_and_entity(placed.change).1;
            let wanted: BTreeSet<Uuid> = changes.iter().map(entity).collect();
            let wanted: Vec<Uuid> = wanted.into_iter().collect();
            let found: Vec<Uuid> = sqlx::query_scalar(
                "SELECT DISTINCT entity FROM dead_letter
                 WHERE partition = $1 AND entity = ANY($2) AND reason IN ('rejected', 'behind')",
            )
            .bind(partition_number(partition))
            .bind(wanted)
            .fetch_all(&mut **transaction)
            .await?;
            entities.extend(found);
        }
        Ok(Self {
            application,
            partition,
            entities,
            before: dead_lettered,
            added: 0,
            max,
        })
    }

    fn entity(&self, placed: &PlacedChange<'_>) -> Uuid {
        self.application.kind_and_entity(placed.change).1
    }

    /// Splits changes into writable ones and those blocked by a dead-lettered change. Both lists keep log order.
    pub(super) fn split<'a>(
        &self,
        changes: &[PlacedChange<'a>],
    ) -> (Vec<PlacedChange<'a>>, Vec<PlacedChange<'a>>) {
        if self.entities.is_empty() {
            return (changes.to_vec(), Vec::new());
        }
        changes
            .iter()
            .copied()
            .partition(|placed| !self.entities.contains(&self.entity(placed)))
    }

    /// Dead-letters a change that the database rejected, and blocks its entity's later changes.
    pub(super) async fn reject(
        &mut self,
        connection: &mut PgConnection,
        change: &PlacedChange<'_>,
        error: &sqlx::Error,
    ) -> Result<(), WriteError> {
        let (code, text) = (sqlstate(error), error.to_string());
        let why = DeadLetterCause {
            reason: "rejected",
            sqlstate: code.as_deref(),
            error: &text,
        };
        self.dead_letter(connection, change, &why).await?;
        self.entities.insert(self.entity(change));
        Ok(())
    }

    /// Dead-letters changes whose entity is already blocked.
    pub(super) async fn follow(
        &mut self,
        connection: &mut PgConnection,
        changes: &[PlacedChange<'_>],
    ) -> Result<(), WriteError> {
        let why = DeadLetterCause {
            reason: "behind",
            sqlstate: None,
            error: "an earlier change of the same entity is parked",
        };
        for change in changes {
            self.dead_letter(connection, change, &why).await?;
        }
        Ok(())
    }

    /// Adds the row counts to `written`, and dead-letters changes with conflicts, under the released name of that reason.
    pub(super) async fn note(
        &mut self,
        connection: &mut PgConnection,
        changes: &[PlacedChange<'_>],
        applied: Applied,
        written: &mut WriteOutcome,
    ) -> Result<(), WriteError> {
        written.rows += applied.rows;
        written.missing += applied.missing;
        let mut conflicts = applied.conflicts.iter().peekable();
        while let Some(first) = conflicts.next() {
            let place = (first.log_index, first.seq);
            let mut text = first.description.clone();
            while let Some(next) = conflicts.next_if(|next| (next.log_index, next.seq) == place) {
                text.push_str("; ");
                text.push_str(&next.description);
            }
            let change = changes.iter().find(|change| {
                (log_index(change.log_index), i64::from(change.seq))
                    == (place.0, i64::from(place.1))
            });
            if let Some(change) = change {
                let why = DeadLetterCause {
                    reason: "seat_sold_twice",
                    sqlstate: None,
                    error: &text,
                };
                self.dead_letter(connection, change, &why).await?;
            }
        }
        Ok(())
    }

    async fn dead_letter(
        &mut self,
        connection: &mut PgConnection,
        change: &PlacedChange<'_>,
        why: &DeadLetterCause<'_>,
    ) -> Result<(), WriteError> {
        if self.before + self.added >= self.max {
            return Err(WriteError::TooManyDeadLetters {
                partition: self.partition,
                max: self.max,
                error: why.error.to_owned(),
            });
        }
        let row = self.application.change_row(change);
        if why.reason != "behind" {
            tracing::error!(
                partition = self.partition,
                log_index = row.log_index,
                seq = row.seq,
                kind = row.kind,
                entity = %row.entity,
                sqlstate = why.sqlstate,
                error = why.error,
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
        .bind(why.reason)
        .bind(why.sqlstate)
        .bind(why.error.replace('\0', "\u{fffd}"))
        .bind(row.payload)
        .execute(connection)
        .await?;
        self.added += dead_lettered.rows_affected();
        Ok(())
    }

    /// Updates the checkpoint's dead-letter count. Returns the number added and the new total.
    pub(super) async fn close(
        self,
        connection: &mut PgConnection,
    ) -> Result<(u64, u64), sqlx::Error> {
        if self.added > 0 {
            sqlx::query("UPDATE pump_checkpoint SET parked = parked + $1 WHERE partition = $2")
                .bind(log_index(self.added))
                .bind(partition_number(self.partition))
                .execute(connection)
                .await?;
        }
        Ok((self.added, self.before + self.added))
    }
}
