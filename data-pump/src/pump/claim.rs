//! Ensures that a database belongs to only one grid.
//!
//! A partition's first writer inserts its row in `pump_checkpoint`, unless the table has rows of another grid. The data of two
//! grids would be indistinguishable, and a partition number that both use would be written for only one of them. Two grids can
//! reach one database if they are configured with the same address, or if a node outlives its grid and a new grid's database
//! reuses the address. A restore transfers the whole database to another grid atomically (see `archive::takeover`).

use sqlx::{Connection, PgConnection, Row};
use uuid::Uuid;

use super::error::WriteError;
use crate::columns::partition_number;

/// The `application_name` of the pump's sessions.
pub(super) const PUMP_APPLICATION: &str = "spacegrid-pump";

/// The advisory lock that serialises inserts of checkpoint rows. The key is arbitrary, but must be unique.
const CLAIMS_LOCK: i64 = 0x5370_6163_6567_7264;

/// The first key of the shared advisory lock by which a pump's session names its grid. It is arbitrary, but must be unique.
const SESSION_LOCK: i32 = 0x5370_6163;

/// The second key of that lock.
fn session_key(grid_id: Uuid) -> i32 {
    let [.., a, b, c, d] = grid_id.into_bytes();
    i32::from_be_bytes([a, b, c, d]) & i32::MAX
}

/// Admits a new session of the pump, unless the database belongs to another grid. A copy that has production's URL therefore runs
/// no migration, retention or upload there.
pub(super) async fn admit_session(
    connection: &mut PgConnection,
    grid_id: Uuid,
) -> Result<(), sqlx::Error> {
    // No statement is prepared, because the address may still turn out to be a pooler's.
    let key = session_key(grid_id);
    let lock = format!(
        "SELECT to_regclass('pump_checkpoint') IS NOT NULL, pg_try_advisory_lock_shared({SESSION_LOCK}, {key})"
    );
    let row = sqlx::raw_sql(sqlx::AssertSqlSafe(lock))
        .fetch_one(&mut *connection)
        .await?;
    if !row.try_get::<bool, _>(0)? {
        return Ok(());
    }
    let refused = |error: WriteError| Err(sqlx::Error::Configuration(Box::new(error)));
    if let Some(replacement) = replacement(connection, grid_id).await? {
        return refused(WriteError::Replaced(replacement.successor));
    }
    let owners = sqlx::raw_sql("SELECT DISTINCT grid_id FROM pump_checkpoint")
        .fetch_all(&mut *connection)
        .await?;
    for row in owners {
        let (found, expected): (Uuid, _) = (row.try_get(0)?, grid_id);
        if found != expected {
            return refused(WriteError::ForeignGrid { found, expected });
        }
    }
    Ok(())
}

/// A database's record that a grid must not run.
pub(super) struct Replacement {
    /// The database's owner; `None` between a handover and the promotion.
    pub(super) successor: Option<Uuid>,
}

/// Prepares no statement, like [`admit_session`].
pub(super) async fn replacement(
    connection: &mut PgConnection,
    grid_id: Uuid,
) -> Result<Option<Replacement>, sqlx::Error> {
    let tables = "SELECT to_regclass('grid_restores') IS NOT NULL, to_regclass('grid_safeguards') IS NOT NULL";
    let tables = sqlx::raw_sql(tables).fetch_one(&mut *connection).await?;
    if !tables.try_get::<bool, _>(0)? {
        return Ok(None);
    }
    let mut query = format!(
        "SELECT (SELECT grid_id FROM pump_checkpoint WHERE grid_id <> '{grid_id}' LIMIT 1)
         WHERE (EXISTS (SELECT FROM grid_restores WHERE continued AND from_grid = '{grid_id}')
                AND EXISTS (SELECT FROM pump_checkpoint WHERE grid_id <> '{grid_id}'))"
    );
    if tables.try_get(1)? {
        query += &format!(
            " OR EXISTS (SELECT FROM grid_safeguards WHERE is_handed_over AND grid_id = '{grid_id}')"
        );
    }
    let rows = sqlx::raw_sql(sqlx::AssertSqlSafe(query))
        .fetch_all(connection)
        .await?;
    let successor = rows.first().map(|row| row.try_get(0)).transpose()?;
    Ok(successor.map(|successor| Replacement { successor }))
}

/// The client addresses of a grid's pumps that are connected. Even an idle or paused pump keeps a session. Older builds name no grid,
/// so their sessions count for every grid.
pub(crate) async fn connected_pumps(
    connection: &mut PgConnection,
    grid_id: Uuid,
) -> Result<Vec<String>, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT DISTINCT coalesce(host(a.client_addr), 'a local or hidden address') FROM pg_stat_activity a
         WHERE a.datname = current_database() AND a.application_name = $1 AND a.pid <> pg_backend_pid()
           AND NOT EXISTS (SELECT FROM pg_locks l WHERE l.pid = a.pid AND l.locktype = 'advisory' AND l.objsubid = 2
                                                    AND l.classid::bigint = $2 AND l.objid::bigint <> $3)",
    ).bind(PUMP_APPLICATION).bind(SESSION_LOCK).bind(session_key(grid_id)).fetch_all(connection).await
}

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
