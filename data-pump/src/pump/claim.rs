//! Ensures that a database belongs to only one grid.
//!
//! A partition's first writer inserts its row in `pump_checkpoint`, unless the table has rows of another grid. The data of two
//! grids would be indistinguishable, and a partition number that both use would be written for only one of them. Two grids can
//! reach one database if they are configured with the same address, or if a node outlives its grid and a new grid's database
//! reuses the address. A restore transfers the whole database to another grid atomically (see `archive::takeover`).

use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::error::WriteError;
use crate::columns::partition_number;

/// The advisory lock that serialises inserts of checkpoint rows. The key is arbitrary, but must be unique.
const CLAIMS_LOCK: i64 = 0x5370_6163_6567_7264;

/// Inserts a partition's checkpoint row, unless it exists or the database belongs to another grid.
pub(super) async fn claim(
    connection: &mut PgConnection,
    grid_id: Uuid,
    partition: u32,
) -> Result<(), sqlx::Error> {
    let mut transaction = connection.begin().await?;
    sqlx::query("SELECT pg_advisory_xact_lock($1)")
        .bind(CLAIMS_LOCK)
        .execute(&mut *transaction)
        .await?;
    sqlx::query(
        "INSERT INTO pump_checkpoint (partition, grid_id, epoch, applied_index)
         SELECT $1, $2, 0, 0 WHERE NOT EXISTS (SELECT FROM pump_checkpoint WHERE grid_id <> $2)
         ON CONFLICT (partition) DO NOTHING",
    )
    .bind(partition_number(partition))
    .bind(grid_id)
    .execute(&mut *transaction)
    .await?;
    transaction.commit().await
}

/// Fails if the database belongs to another grid.
///
/// # Errors
/// [`WriteError::ForeignGrid`]; [`WriteError::Database`].
pub(super) async fn check_owner(
    connection: &mut PgConnection,
    grid_id: Uuid,
) -> Result<(), WriteError> {
    let foreign =
        sqlx::query_scalar("SELECT grid_id FROM pump_checkpoint WHERE grid_id <> $1 LIMIT 1")
            .bind(grid_id)
            .fetch_optional(connection)
            .await?;
    match foreign {
        Some(found) => Err(WriteError::ForeignGrid {
            found,
            expected: grid_id,
        }),
        None => Ok(()),
    }
}
