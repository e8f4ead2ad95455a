//! A partition writer's transactions: one per batch, fenced by the checkpoint.
//!
//! ```text
//!   open     claim the partition's checkpoint row for this term, and read its index
//!   write    BEGIN; move the checkpoint, if term and index are still ours; rows; COMMIT
//! ```
//!
//! If the database rejects a batch, bisection finds the offending change, and its entity is dead-lettered (see
//! `dead_letter_tracker`). The module `sqlstate` decides which errors count as such rejections.
//!
//! After any outcome other than a clean commit, the caller reopens and continues from the database's checkpoint. That is correct
//! in all three cases: the checkpoint is unchanged (the write failed), ahead (the commit's acknowledgement was lost, or another
//! pump wrote), or behind (the database was restored from a backup).

use grid_core::PartitionId;
use sqlx::postgres::PgRow;
use sqlx::{Connection, FromRow, PgConnection, Row};
use uuid::Uuid;

use super::claim::{check_owner, claim};
use super::dead_letter_tracker::DeadLetterTracker;
use super::error::WriteError;
use super::trail::{ChainLink, StoredTrail, Trail};
use crate::application::SqlApplication;
use crate::archive::LogArchiver;
use crate::columns::{index_of, log_index, partition_number};
use crate::database::{ErrorAction, classify, sqlstate};
use crate::projections::rows::WriteOutcome;
use crate::projections::statement_builder::InsertMode;
use crate::projections::values::LoggedChange;

/// The default limit of dead-lettered changes per partition.
pub(super) const DEAD_LETTERS_MAX: u64 = 100_000;

/// A writer's copy of the partition's checkpoint: the owning grid and term, and the last written log index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WritePosition {
    pub grid_id: Uuid,
    pub(super) partition: u32,
    /// The leader's Raft term.
    pub(super) epoch: i64,
    pub applied_index: u64,
    /// Whether an operator has paused the partition, which blocks all writes.
    pub is_paused: bool,
    /// Whether a refill from memory was requested. It runs before any other write.
    pub(super) is_refill_requested: bool,
    /// The most changes that may be dead-lettered.
    pub dead_letters_max: u64,
    /// The state of the partition's audit chain.
    pub trail: Trail,
}

/// The changes of one transaction, and the checkpoint that they lead to.
struct Batch<'a> {
    application: &'static dyn SqlApplication,
    changes: &'a [LoggedChange<'a>],
    new_index: u64,
    link: ChainLink,
    archiver: &'a LogArchiver<'a>,
}

/// Claims a partition's checkpoint row, if it exists, belongs to this grid and has no newer term.
async fn claim_for_term(
    connection: &mut PgConnection,
    grid_id: Uuid,
    partition: u32,
    epoch: i64,
) -> Result<Option<PgRow>, sqlx::Error> {
    sqlx::query(
        "UPDATE pump_checkpoint SET epoch = $3 WHERE partition = $1 AND grid_id = $2 AND epoch <= $3
         RETURNING applied_index, paused_at IS NOT NULL AS is_paused,
                   refill_asked_at IS NOT NULL AS is_refill_asked, audit_grid, audit_base,
                   audit_blocks, audit_leaves, audit_chain",
    )
    .bind(partition_number(partition))
    .bind(grid_id)
    .bind(epoch)
    .fetch_optional(connection)
    .await
}

impl WritePosition {
    /// Claims the partition for the leader of term `epoch`, and reads its checkpoint.
    pub async fn open(
        connection: &mut PgConnection,
        grid_id: Uuid,
        partition: u32,
        epoch: i64,
    ) -> Result<Self, WriteError> {
        let mut claimed = claim_for_term(connection, grid_id, partition, epoch).await?;
        if claimed.is_none() {
            claim(connection, grid_id, partition).await?;
            claimed = claim_for_term(connection, grid_id, partition, epoch).await?;
        }
        if let Some(row) = claimed {
            let trail = StoredTrail::from_row(&row)?;
            return Ok(Self {
                grid_id,
                partition,
                epoch,
                applied_index: index_of(row.try_get("applied_index")?),
                is_paused: row.try_get("is_paused")?,
                is_refill_requested: row.try_get("is_refill_asked")?,
                dead_letters_max: DEAD_LETTERS_MAX,
                trail: Trail::open(grid_id, partition_number(partition), &trail),
            });
        }
        check_owner(connection, grid_id).await?;
        let epoch = sqlx::query_scalar("SELECT epoch FROM pump_checkpoint WHERE partition = $1")
            .bind(partition_number(partition))
            .fetch_one(connection)
            .await?;
        Err(WriteError::Deposed { partition, epoch })
    }

    /// Writes the changes of whole entries, archives the entries, and moves the checkpoint to `new_index`, in one transaction.
    /// `self` advances only after the database has confirmed the commit.
    pub async fn write(
        &mut self,
        application: &'static dyn SqlApplication,
        connection: &mut PgConnection,
        changes: &[LoggedChange<'_>],
        new_index: u64,
        archiver: &LogArchiver<'_>,
    ) -> Result<WriteOutcome, WriteError> {
        let partition = partition_number(self.partition);
        let mut rows = application.plan(changes);
        let batch = Batch {
            application,
            changes,
            new_index,
            link: self.trail.next(partition, rows.changes()),
            archiver,
        };
        let mut transaction = connection.begin().await?;
        let mut tracker = self.fence(&mut transaction, &batch).await?;
        let (writable, blocked) = tracker.split(changes);
        if !blocked.is_empty() {
            rows = application.plan(&writable);
        }
        let writing = rows.write(&mut transaction, partition, InsertMode::Fast);
        let written = match writing.await {
            Ok(applied) => {
                tracker
                    .add_applied(&mut transaction, &writable, applied)
                    .await?;
                tracker.add_blocked(&mut transaction, &blocked).await?;
                tracker.commit(transaction).await?
            }
            Err(error) if needs_slow_path(&error) => {
                transaction.rollback().await?;
                self.write_by_bisection(connection, &batch).await?
            }
            Err(error) => return Err(WriteError::of(error)),
        };
        self.applied_index = new_index;
        self.trail.advance(&batch.link);
        Ok(written)
    }

    /// The slow path for a batch that the database rejected. Bisects the batch until each rejected change is isolated, then
    /// dead-letters it together with its entity's later changes.
    async fn write_by_bisection(
        &self,
        connection: &mut PgConnection,
        batch: &Batch<'_>,
    ) -> Result<WriteOutcome, WriteError> {
        let partition = partition_number(self.partition);
        let mut transaction = connection.begin().await?;
        let mut tracker = self.fence(&mut transaction, batch).await?;
        let mut parts = vec![batch.changes.to_vec()];
        while let Some(part) = parts.pop() {
            // Parts are processed in log order, so all changes dead-lettered so far precede this part.
            let (mut writable, blocked) = tracker.split(&part);
            tracker.add_blocked(&mut transaction, &blocked).await?;
            if writable.is_empty() {
                continue;
            }
            let mut attempt = transaction.begin().await?;
            let rows = batch.application.plan(&writable);
            let writing = rows.write(&mut attempt, partition, InsertMode::Tolerant);
            match writing.await {
                Ok(applied) => {
                    tracker
                        .add_applied(&mut attempt, &writable, applied)
                        .await?;
                    attempt.commit().await?;
                }
                Err(error) if classify(&error) == ErrorAction::DeadLetter => {
                    attempt.rollback().await?;
                    if let [change] = writable.as_slice() {
                        tracker.reject(&mut transaction, change, &error).await?;
                    } else {
                        let second = writable.split_off(writable.len() / 2);
                        parts.extend([second, writable]);
                    }
                }
                Err(error) => return Err(WriteError::of(error)),
            }
        }
        Ok(tracker.commit(transaction).await?)
    }

    /// Moves the checkpoint, archives the entries that it passes, and reads which of the changes must be
    /// dead-lettered.
    async fn fence(
        &self,
        connection: &mut PgConnection,
        batch: &Batch<'_>,
    ) -> Result<DeadLetterTracker, WriteError> {
        let (index, archiver) = (batch.new_index, batch.archiver);
        let count = self.move_checkpoint(connection, index, &batch.link).await?;
        let partition = PartitionId(self.partition);
        let archiving = archiver.archive(connection, partition, self.applied_index, index);
        archiving.await.map_err(WriteError::of)?;
        let mut tracker =
            DeadLetterTracker::new(batch.application, self.partition, self.dead_letters_max);
        tracker.load(connection, count, batch.changes).await?;
        Ok(tracker)
    }

    /// The fence: moves the checkpoint if its grid, term and index still match this writer's and it is not paused. Returns the
    /// number of dead-lettered changes.
    pub(super) async fn move_checkpoint(
        &self,
        connection: &mut PgConnection,
        new_index: u64,
        link: &ChainLink,
    ) -> Result<u64, WriteError> {
        let query = sqlx::query_scalar(link.fence_statement())
            .bind(log_index(new_index))
            .bind(partition_number(self.partition))
            .bind(self.grid_id)
            .bind(self.epoch)
            .bind(log_index(self.applied_index));
        let moved: Option<i64> = link
            .bind(query, &self.trail)
            .fetch_optional(&mut *connection)
            .await
            .map_err(WriteError::of)?;
        match moved {
            Some(dead_lettered) => Ok(u64::try_from(dead_lettered).unwrap_or(0)),
            None => Err(fence_error(connection, self.partition).await),
        }
    }
}

/// Whether the database rejected a row, or perhaps only `COPY`. Unlike `INSERT`, `COPY` fails under row-level security (0A000) and
/// for a column whose type an operator has changed (42883).
fn needs_slow_path(error: &sqlx::Error) -> bool {
    classify(error) == ErrorAction::DeadLetter
        || matches!(sqlstate(error).as_deref(), Some("0A000" | "42883"))
}

/// Determines why the checkpoint update matched no row.
pub(super) async fn fence_error(connection: &mut PgConnection, partition: u32) -> WriteError {
    match is_paused(connection, partition).await {
        Ok(true) => WriteError::Paused { partition },
        Ok(false) => WriteError::CheckpointMoved { partition },
        Err(error) => error.into(),
    }
}

/// Whether an operator has paused a partition's pump.
pub(super) async fn is_paused(
    connection: &mut PgConnection,
    partition: u32,
) -> Result<bool, sqlx::Error> {
    let paused: Option<bool> = sqlx::query_scalar(
        "SELECT paused_at IS NOT NULL FROM pump_checkpoint WHERE partition = $1",
    )
    .bind(partition_number(partition))
    .fetch_optional(connection)
    .await?;
    Ok(paused.unwrap_or(false))
}
