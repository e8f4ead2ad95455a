//! SQL statements for a refill. Like every write, each runs in a transaction that locks the partition's checkpoint row.
//!
//! A *refill* rewrites the tables from the grid's memory. *Unit records* are the rows of deployed modules in `records`; a row's
//! `version` is the log index at which it was written.

use grid_core::PartitionId;
use sqlx::{Connection, PgConnection, PgTransaction};

use super::super::error::WriteError;
use super::super::transaction::{WritePosition, fence_error};
use crate::archive::LogArchiver;
use crate::columns::{log_index, partition_number};
use crate::database::{ErrorAction, classify, sqlstate};
use crate::projections::records::UNIT_RECORD_KINDS;
use crate::projections::rows::RefillBatch;
use crate::projections::statement_builder::InsertMode;

const MARK_PROGRESS: &str =
    "UPDATE pump_checkpoint SET refill_done = $5, refill_total = $6, updated_at = now()
     WHERE partition = $1 AND grid_id = $2 AND epoch = $3 AND applied_index = $4
           AND paused_at IS NULL AND refill_asked_at IS NOT NULL";
/// Makes all of a partition's unit records older than log index `$2`. A refill then overwrites even those with an edited version.
const AGE_UNIT_RECORDS: &str = "UPDATE records SET version = $2 - 1
     WHERE partition = $1 AND version >= $2 AND kind = ANY($3)";
/// Deletes the unit records that the refill at log index `$2` has not written, because the grid has deleted them.
const DELETE_STALE_UNIT_RECORDS: &str =
    "DELETE FROM records WHERE partition = $1 AND version < $2 AND kind = ANY($3)";

impl WritePosition {
    /// Advances to `new_index` without the changes in between. Records the gap in the audit trail and the checkpoint row.
    pub(super) async fn skip_to(
        &mut self,
        connection: &mut PgConnection,
        new_index: u64,
        archiver: &LogArchiver<'_>,
    ) -> Result<(), WriteError> {
        let partition = partition_number(self.partition);
        let (gap_after, gap_end) = (log_index(self.applied_index), log_index(new_index));
        let link = self.trail.gap(partition, gap_after, gap_end);
        let mut transaction = connection.begin().await?;
        self.move_checkpoint(&mut transaction, new_index, &link)
            .await?;
        sqlx::query("UPDATE pump_checkpoint SET filled_index = $1 WHERE partition = $2")
            .bind(gap_end)
            .bind(partition)
            .execute(&mut *transaction)
            .await?;
        archiver
            .archive(
                &mut transaction,
                PartitionId(self.partition),
                self.applied_index,
                new_index,
            )
            .await
            .map_err(WriteError::of)?;
        transaction.commit().await?;
        self.applied_index = new_index;
        self.trail.advance(&link);
        Ok(())
    }

    /// Prepares the records of units, so that [`Self::end_refill`] can recognise those that the grid no longer has.
    pub(super) async fn begin_refill(
        &self,
        connection: &mut PgConnection,
        total: u64,
    ) -> Result<(), WriteError> {
        let statements = (MARK_PROGRESS, AGE_UNIT_RECORDS);
        self.update_unit_records(connection, statements, (0, total))
            .await
    }

    /// Updates the progress and the records of units, with one statement each, in one transaction.
    async fn update_unit_records(
        &self,
        connection: &mut PgConnection,
        (progress_statement, statement): (&'static str, &'static str),
        progress: (u64, u64),
    ) -> Result<(), WriteError> {
        let mut transaction = connection.begin().await?;
        self.update_progress(&mut transaction, progress_statement, progress)
            .await?;
        sqlx::query(statement)
            .bind(partition_number(self.partition))
            .bind(log_index(self.applied_index))
            .bind(UNIT_RECORD_KINDS.as_slice())
            .execute(&mut *transaction)
            .await
            .map_err(refill_error)?;
        Ok(transaction.commit().await?)
    }

    /// Writes rows with the state at the current position, overwriting existing rows.
    pub(super) async fn fill(
        &self,
        connection: &mut PgConnection,
        batch: &RefillBatch,
        total: u64,
    ) -> Result<(), WriteError> {
        let mut transaction = connection.begin().await?;
        self.update_progress(&mut transaction, MARK_PROGRESS, (batch.rows_done, total))
            .await?;
        let partition = partition_number(self.partition);
        batch
            .rows
            .write(&mut transaction, partition, InsertMode::Replace)
            .await
            .map_err(refill_error)?;
        for (statement, entities) in &batch.cleanups {
            sqlx::query(*statement)
                .bind(entities)
                .bind(log_index(self.applied_index))
                .execute(&mut *transaction)
                .await
                .map_err(refill_error)?;
        }
        transaction.commit().await?;
        Ok(())
    }

    /// Deletes the records of units that the grid no longer has, and marks the refill request as completed.
    pub(super) async fn end_refill(
        &self,
        connection: &mut PgConnection,
        total: u64,
    ) -> Result<(), WriteError> {
        let mark_done = "UPDATE pump_checkpoint
             SET refill_asked_at = NULL, refill_done = $5, refill_total = $6, updated_at = now()
             WHERE partition = $1 AND grid_id = $2 AND epoch = $3 AND applied_index = $4
                   AND paused_at IS NULL";
        let statements = (mark_done, DELETE_STALE_UNIT_RECORDS);
        self.update_unit_records(connection, statements, (total, total))
            .await
    }

    /// Updates the checkpoint row if its grid, term and index still match this writer's.
    async fn update_progress(
        &self,
        transaction: &mut PgTransaction<'_>,
        statement: &'static str,
        (done, total): (u64, u64),
    ) -> Result<(), WriteError> {
        let marked = sqlx::query(statement)
            .bind(partition_number(self.partition))
            .bind(self.grid_id)
            .bind(self.epoch)
            .bind(log_index(self.applied_index))
            .bind(log_index(done))
            .bind(log_index(total))
            .execute(&mut **transaction)
            .await
            .map_err(WriteError::of)?;
        match marked.rows_affected() {
            0 => Err(fence_error(transaction, self.partition).await),
            _ => Ok(()),
        }
    }
}

/// Classifies a refill error. A refill has no change to dead-letter, so rejected rows stop it.
fn refill_error(error: sqlx::Error) -> WriteError {
    match classify(&error) {
        ErrorAction::DeadLetter => WriteError::RefillRejected {
            sqlstate: sqlstate(&error).unwrap_or_default(),
            source: error,
        },
        ErrorAction::Stop | ErrorAction::Retry => WriteError::of(error),
    }
}
