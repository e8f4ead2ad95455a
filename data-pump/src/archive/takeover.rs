//! Transfers ownership of a database to the grid that was restored from it.
//!
//! Afterwards the old grid's pumps are fenced off by their grid ID, whatever their term. The new grid's pumps continue from the
//! existing checkpoints, because its log continues at the same indexes. All partitions are transferred in one transaction, and
//! only if no node of the old grid is connected and no checkpoint has moved since it was read.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use async_recursion::async_recursion;
use grid_core::{Partition, PartitionId, Timestamp};
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::error::ArchiveError;
use super::left_out::DiscardedTail;
use super::reader::ArchiveReader;
use crate::columns::{index_of, log_index, partition_number};
use crate::pump::claim::connected_pumps;

/// How long the sessions of a node that was just killed may take to end.
const SESSIONS_END_WAIT: Duration = Duration::from_secs(5);
const SESSIONS_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The permanent record of a restore, stored in `grid_restores`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestoreRecord {
    /// The operator who ran the restore.
    pub by: String,
    /// The grid that wrote the database.
    pub from_grid: Uuid,
    /// The grid that the restore created.
    pub to_grid: Uuid,
    /// The target time of a point-in-time restore.
    pub until: Option<Timestamp>,
    /// Whether the old grid may have accepted commands that are not in the database.
    pub accepted_data_loss: bool,
    /// Number of entries that the old grid's pump knew of but had not written.
    pub missing_entries: u64,
    /// The log index to which each partition was restored, including entries that are left out.
    pub indexes: BTreeMap<PartitionId, u64>,
    /// The entries that a takeover removes from the tables and the archive.
    pub left_out: Vec<DiscardedTail>,
}

impl ArchiveReader {
    /// The entities that `state` has moved out of memory, and that are neither in the database nor in the directory `copies`.
    pub async fn lost_entities(
        &mut self,
        state: &dyn Partition,
        copies: PathBuf,
    ) -> Result<Vec<Uuid>, ArchiveError> {
        let finding = self
            .application
            .lost_entities(&mut self.connection, state, copies);
        Ok(finding.await?)
    }

    /// Fails with [`ArchiveError::GridRunning`] while a node of the grid is connected to the database.
    #[async_recursion]
    pub async fn check_stopped(&mut self, grid_id: Uuid) -> Result<(), ArchiveError> {
        let deadline = Instant::now() + SESSIONS_END_WAIT;
        loop {
            let addresses = connected_pumps(&mut self.connection, grid_id).await?;
            if addresses.is_empty() {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(ArchiveError::GridRunning(addresses));
            }
            tokio::time::sleep(SESSIONS_POLL_INTERVAL).await;
        }
    }

    /// Records a restore, and transfers the database to the new grid.
    ///
    /// # Errors
    /// [`ArchiveError::Moved`] if a pump has written since the archive was read. The database is then unchanged.
    #[async_recursion]
    pub async fn record_restore(&mut self, record: &RestoreRecord) -> Result<(), ArchiveError> {
        self.check_stopped(record.from_grid).await?;
        if !record.left_out.is_empty() {
            crate::schema::migrate(self.application, &mut self.connection).await?;
        }
        let mut transaction = self.connection.begin().await?;
        // An older schema has no `audit_grid` column. The migration that adds it fills it from the record inserted below.
        let has_audit_grid_column: bool = sqlx::query_scalar(
                "SELECT EXISTS (SELECT FROM pg_attribute
                                WHERE attrelid = to_regclass('pump_checkpoint') AND attname = 'audit_grid')",
            )
            .fetch_one(&mut *transaction)
            .await?;
        if has_audit_grid_column {
            sqlx::query("UPDATE pump_checkpoint SET audit_grid = coalesce(audit_grid, grid_id)")
                .execute(&mut *transaction)
                .await?;
        }
        for (partition, index) in &record.indexes {
            let moved = sqlx::query(
                "UPDATE pump_checkpoint SET grid_id = $2, epoch = 0, updated_at = now()
                     WHERE partition = $1 AND grid_id = $3 AND applied_index = $4",
            )
            .bind(partition_number(partition.0))
            .bind(record.to_grid)
            .bind(record.from_grid)
            .bind(log_index(*index))
            .execute(&mut *transaction)
            .await?;
            if moved.rows_affected() != 1 {
                // A dropped transaction keeps its locks until the connection is used again.
                transaction.rollback().await?;
                return Err(ArchiveError::Moved(*partition));
            }
        }
        let others: i64 =
            sqlx::query_scalar("SELECT count(*) FROM pump_checkpoint WHERE grid_id <> $1")
                .bind(record.to_grid)
                .fetch_one(&mut *transaction)
                .await?;
        if index_of(others) > 0 {
            transaction.rollback().await?;
            return Err(ArchiveError::TwoGrids(record.from_grid, record.to_grid));
        }
        for (partition, index) in &record.indexes {
            let left_out = record.left_out.iter().find(|it| it.partition == *partition);
            let kept_index = left_out.map_or(*index, |it| it.kept_index);
            delete_snapshots_after(&mut transaction, *partition, kept_index).await?;
            if let Some(left_out) = left_out {
                let restore = (record.by.as_str(), record.to_grid);
                left_out
                    .remove(self.application, &mut transaction, &self.keys, restore)
                    .await?;
            }
        }
        let indexes: BTreeMap<String, u64> = record
            .indexes
            .iter()
            .map(|(partition, index)| (partition.to_string(), *index))
            .collect();
        sqlx::query(
            "INSERT INTO grid_restores (restored_by, from_grid, to_grid, until, continued,
                                        accepted_data_loss, missing_entries, indexes)
             VALUES ($1, $2, $3, 'epoch'::timestamptz + $4::bigint * interval '1 millisecond', $5, $6,
                     $7, $8)",
        )
        .bind(&record.by)
        .bind(record.from_grid)
        .bind(record.to_grid)
        .bind(record.until.map(|until| log_index(until.as_millis())))
        .bind(true)
        .bind(record.accepted_data_loss)
        .bind(log_index(record.missing_entries))
        .bind(sqlx::types::Json(indexes))
        .execute(&mut *transaction)
        .await?;
        transaction.commit().await?;
        Ok(())
    }
}

/// A snapshot may be ahead of the checkpoint. It then has entries that the new grid lacks, and no later restore may start from it.
async fn delete_snapshots_after(
    connection: &mut PgConnection,
    partition: PartitionId,
    index: u64,
) -> Result<(), sqlx::Error> {
    sqlx::query(
        "WITH chunks AS (DELETE FROM log_snapshot_chunks WHERE partition = $1 AND log_index > $2)
         DELETE FROM log_snapshots WHERE partition = $1 AND log_index > $2",
    )
    .bind(partition_number(partition.0))
    .bind(log_index(index))
    .execute(connection)
    .await?;
    Ok(())
}
