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
use sqlx::{Connection, FromRow, PgConnection, PgTransaction, Row};
use uuid::Uuid;

use super::claim::{check_owner, claim};
use super::dead_letter_tracker::DeadLettering;
use super::error::WriteError;
use super::trail::{Link, StoredTrail, Trail};
use crate::application::Application;
use crate::archive::LogArchiver;
use crate::columns::{log_index, partition_number};
use crate::database::{Verdict, judge};
use crate::projections::rows::WriteOutcome;
use crate::projections::statement_builder::InsertMode;
use crate::projections::values::PlacedChange;

/// The default limit of dead-lettered changes per partition.
pub(super) const DEAD_LETTERS_MAX: u64 = 100_000;

/// A writer's copy of the partition's checkpoint: the owning grid and term, and the last written log index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WritePosition {
    pub grid_id: Uuid,
    pub(super) partition: u32,
    pub(super) epoch: i64,
    pub applied_index: u64,
    /// Whether an operator has paused the partition, which blocks all writes.
    pub is_paused: bool,
    /// Whether a refill from memory was requested. It runs before any other write.
    pub(super) is_refill_asked: bool,
    /// The most changes that may be dead-lettered.
    pub dead_letters_max: u64,
    /// The state of the partition's audit chain.
    pub trail: Trail,
}

/// The checkpoint row, as read when claiming it.
#[derive(Debug)]
struct ClaimedCheckpoint {
    applied_index: i64,
    is_paused: bool,
    is_refill_asked: bool,
    trail: StoredTrail,
}

impl FromRow<'_, PgRow> for ClaimedCheckpoint {
    fn from_row(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            applied_index: row.try_get("applied_index")?,
            is_paused: row.try_get("is_paused")?,
            is_refill_asked: row.try_get("is_refill_asked")?,
            trail: StoredTrail::from_row(row)?,
        })
    }
}

/// Claims a partition's checkpoint row, if it exists, belongs to this grid and has no newer term.
async fn take(
    connection: &mut PgConnection,
    grid_id: Uuid,
    partition: u32,
    epoch: i64,
) -> Result<Option<ClaimedCheckpoint>, sqlx::Error> {
    sqlx::query_as(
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
        let mut taken = take(connection, grid_id, partition, epoch).await?;
        if taken.is_none() {
            claim(connection, grid_id, partition).await?;
            taken = take(connection, grid_id, partition, epoch).await?;
        }
        if let Some(opened) = taken {
            return Ok(Self {
                grid_id,
                partition,
                epoch,
                applied_index: u64::try_from(opened.applied_index).unwrap_or(0),
                is_paused: opened.is_paused,
                is_refill_asked: opened.is_refill_asked,
                dead_letters_max: DEAD_LETTERS_MAX,
                trail: Trail::open(grid_id, partition_number(partition), &opened.trail),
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
        application: &'static dyn Application,
        connection: &mut PgConnection,
        changes: &[PlacedChange<'_>],
        new_index: u64,
        archiver: &LogArchiver<'_>,
    ) -> Result<WriteOutcome, WriteError> {
        let mut written = WriteOutcome::default();
        let mut rows = application.plan(changes);
        let link = self
            .trail
            .next(partition_number(self.partition), rows.changes());
        let mut transaction = connection.begin().await?;
        let mut dead_lettering = self
            .fence(
                application,
                &mut transaction,
                changes,
                new_index,
                &link,
                archiver,
            )
            .await?;
        let (free, behind) = dead_lettering.split(changes);
        if !behind.is_empty() {
            rows = application.plan(&free);
        }
        let partition = partition_number(self.partition);
        match rows
            .write(&mut transaction, partition, InsertMode::Fast)
            .await
        {
            Ok(applied) => {
                dead_lettering
                    .note(&mut transaction, &free, applied, &mut written)
                    .await?;
                dead_lettering.follow(&mut transaction, &behind).await?;
                (written.dead_lettered, written.dead_lettered_in_all) =
                    dead_lettering.close(&mut transaction).await?;
                transaction.commit().await?;
            }
            Err(error) if judge(&error) == Verdict::DeadLetter => {
                transaction.rollback().await?;
                written = self
                    .write_by_bisection(
                        application,
                        connection,
                        changes,
                        new_index,
                        &link,
                        archiver,
                    )
                    .await?;
            }
            Err(error) => return Err(WriteError::of(error)),
        }
        self.applied_index = new_index;
        self.trail.follow(&link);
        Ok(written)
    }

    /// The slow path for a batch that the database rejected. Bisects the batch until each rejected change is isolated, then
    /// dead-letters it together with its entity's later changes.
    async fn write_by_bisection(
        &self,
        application: &'static dyn Application,
        connection: &mut PgConnection,
        changes: &[PlacedChange<'_>],
        new_index: u64,
        link: &Link,
        archiver: &LogArchiver<'_>,
    ) -> Result<WriteOutcome, WriteError> {
        let partition = partition_number(self.partition);
        let mut written = WriteOutcome::default();
        let mut transaction = connection.begin().await?;
        let mut dead_lettering = self
            .fence(
                application,
                &mut transaction,
                changes,
                new_index,
                link,
                archiver,
            )
            .await?;
        let mut parts = vec![changes.to_vec()];
        while let Some(part) = parts.pop() {
            // Parts are processed in log order, so all changes dead-lettered so far precede this part.
            let (mut free, behind) = dead_lettering.split(&part);
            dead_lettering.follow(&mut transaction, &behind).await?;
            if free.is_empty() {
                continue;
            }
            let mut attempt = transaction.begin().await?;
            let rows = application.plan(&free);
            match rows
                .write(&mut attempt, partition, InsertMode::Tolerant)
                .await
            {
                Ok(applied) => {
                    dead_lettering
                        .note(&mut attempt, &free, applied, &mut written)
                        .await?;
                    attempt.commit().await?;
                }
                Err(error) if judge(&error) == Verdict::DeadLetter => {
                    attempt.rollback().await?;
                    if let [change] = free.as_slice() {
                        dead_lettering
                            .reject(&mut transaction, change, &error)
                            .await?;
                    } else {
                        let second = free.split_off(free.len() / 2);
                        parts.extend([second, free]);
                    }
                }
                Err(error) => return Err(WriteError::of(error)),
            }
        }
        (written.dead_lettered, written.dead_lettered_in_all) =
            dead_lettering.close(&mut transaction).await?;
        transaction.commit().await?;
        Ok(written)
    }

    /// Moves the checkpoint, archives the entries that it passes, and reads which of the changes must be
    /// dead-lettered.
    async fn fence(
        &self,
        application: &'static dyn Application,
        transaction: &mut PgTransaction<'_>,
        changes: &[PlacedChange<'_>],
        new_index: u64,
        link: &Link,
        archiver: &LogArchiver<'_>,
    ) -> Result<DeadLettering, WriteError> {
        let dead_lettered = self.move_checkpoint(transaction, new_index, link).await?;
        let partition = PartitionId(self.partition);
        archiver
            .archive(transaction, partition, self.applied_index, new_index)
            .await
            .map_err(WriteError::of)?;
        let dead_lettering = DeadLettering::open(
            application,
            transaction,
            self.partition,
            dead_lettered,
            self.dead_letters_max,
            changes,
        )
        .await?;
        Ok(dead_lettering)
    }

    /// The fence: moves the checkpoint if its grid, term and index still match this writer's and it is not paused. Returns the
    /// number of dead-lettered changes.
    pub(super) async fn move_checkpoint(
        &self,
        connection: &mut PgConnection,
        new_index: u64,
        link: &Link,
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
