//! The clean-shutdown marker, which records that the database has every entry that the grid accepted.
//!
//! Partition writers flush their remaining entries when their node stops. Once the node has stopped and accepts no more commands,
//! each partition whose applied index still equals its writer's is marked. A restore from this database then loses no data. The
//! marker is cleared by the next block, or by the next pump that opens the partition.

use grid::GridClient;
use grid_core::PartitionId;
use processing_unit::Platform;
use sqlx::PgConnection;
use uuid::Uuid;

use crate::columns::{log_index, partition_number};

/// The positions of all writers that have drained.
#[derive(Debug, Default)]
pub(crate) struct DrainedPositions {
    /// Each writer's partition, term and last log index.
    positions: std::sync::Mutex<Vec<(PartitionId, i64, u64)>>,
}

impl DrainedPositions {
    pub(crate) fn add(&self, partition: PartitionId, epoch: i64, index: u64) {
        if let Ok(mut positions) = self.positions.lock() {
            positions.push((partition, epoch, index));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.positions
            .lock()
            .map_or(true, |positions| positions.is_empty())
    }

    /// Marks the partitions that have applied no entry since their writer drained. Call this after the node has stopped.
    pub(crate) async fn mark(
        &self,
        connection: &mut PgConnection,
        client: &GridClient<Platform>,
        grid_id: Uuid,
    ) -> Result<(), sqlx::Error> {
        let positions = match self.positions.lock() {
            Ok(positions) => positions.clone(),
            Err(_) => return Ok(()),
        };
        for position @ (partition, _, index) in positions {
            if client.applied_index(partition) == Some(index) {
                mark_drained(connection, grid_id, position).await?;
            }
        }
        Ok(())
    }
}

async fn mark_drained(
    connection: &mut PgConnection,
    grid_id: Uuid,
    (partition, epoch, index): (PartitionId, i64, u64),
) -> Result<(), sqlx::Error> {
    sqlx::query(
        "UPDATE log_archive a SET drained_index = c.applied_index, updated_at = now()
         FROM pump_checkpoint c
         WHERE a.partition = $1 AND c.partition = $1 AND c.grid_id = $2 AND c.epoch = $3
               AND c.applied_index = $4 AND a.last_index = $4",
    )
    .bind(partition_number(partition.0))
    .bind(grid_id)
    .bind(epoch)
    .bind(log_index(index))
    .execute(connection)
    .await?;
    Ok(())
}

/// Clears the marker, because a running grid may accept commands that are not in the database yet.
pub(crate) async fn unmark_drained(
    connection: &mut PgConnection,
    partition: PartitionId,
) -> Result<(), sqlx::Error> {
    sqlx::query(
        "UPDATE log_archive SET drained_index = NULL
         WHERE partition = $1 AND drained_index IS NOT NULL",
    )
    .bind(partition_number(partition.0))
    .execute(connection)
    .await?;
    Ok(())
}
