//! A partition writer's periodic check of its checkpoint in the database.
//!
//! A write detects a moved checkpoint. An idle writer, however, would not notice a restore from backup until the next change,
//! possibly days later, and a busy writer would not notice a refill request. The writer therefore polls, and reopens if the
//! checkpoint's row has changed.
//!
//! The *checkpoint* is the last log index written. A *refill* rewrites the tables from the grid's memory.

use std::time::Duration;

use sqlx::PgConnection;

use super::error::WriteError;
use super::shared::{PumpContext, acquire};
use super::transaction::WritePosition;
use crate::columns::{log_index, partition_number};
use crate::database::within;

/// The interval between two checks.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// The timeout for one check, which reads a single row.
pub(super) const POLL_TIMEOUT: Duration = Duration::from_secs(20);

/// Checks the checkpoint once.
///
/// # Errors
/// The error that a write at the same position would return.
pub(super) async fn check_checkpoint(
    shared: &PumpContext,
    position: &WritePosition,
) -> Result<(), WriteError> {
    let mut lease = acquire(shared).await?;
    let unmoved = within(POLL_TIMEOUT, is_unmoved(&mut lease, position)).await;
    match lease.finish(unmoved).await? {
        true => Ok(()),
        // The writer detects a pause or a refill request when it reopens.
        false => Err(WriteError::CheckpointMoved {
            partition: position.partition,
        }),
    }
}

/// Whether the checkpoint is unchanged since this writer's last write, with no pause and no refill request.
pub(super) async fn is_unmoved(
    connection: &mut PgConnection,
    position: &WritePosition,
) -> Result<bool, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM pump_checkpoint
                        WHERE partition = $1 AND grid_id = $2 AND epoch = $3 AND applied_index = $4
                              AND paused_at IS NULL AND refill_asked_at IS NULL)",
    )
    .bind(partition_number(position.partition))
    .bind(position.grid_id)
    .bind(position.epoch)
    .bind(log_index(position.applied_index))
    .fetch_one(connection)
    .await
}
