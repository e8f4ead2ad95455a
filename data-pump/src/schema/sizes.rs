//! Records the database's size once a day, for `grid doctor`. PostgreSQL cannot report its free space, so the operator states its
//! capacity in `database_capacity`.
//!
//! No migration creates the two tables, because a migration locks older builds out of the database.

use sqlx::{Connection, PgConnection};

use crate::database::{execute, has_table};

/// The advisory lock keeps two nodes from creating the tables together. Its key is arbitrary, but must be unique.
const CREATE: &str = "SELECT pg_advisory_xact_lock(6012412565153081722);
    CREATE TABLE IF NOT EXISTS database_sizes (day date PRIMARY KEY, at timestamptz NOT NULL, bytes bigint NOT NULL);
    CREATE TABLE IF NOT EXISTS database_capacity AS SELECT NULL::integer AS gib";
const RECORD: &str = "DELETE FROM database_sizes WHERE day < current_date - 7;
    INSERT INTO database_sizes VALUES (current_date, now(), pg_database_size(current_database())) ON CONFLICT DO NOTHING";
/// Less than a day counts as a day, so that one import is not taken for a trend.
const READ: &str = "SELECT total,
           (SELECT ((total - bytes) / greatest(extract(epoch FROM now() - at) / 86400, 1))::bigint
            FROM database_sizes ORDER BY database_sizes.day LIMIT 1),
           (SELECT min(gib)::bigint * 1073741824 FROM database_capacity)
    FROM pg_database_size(current_database()) AS total";

/// The size of tables and indexes, without PostgreSQL's write-ahead log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DatabaseSize {
    pub bytes: u64,
    /// The mean growth over the last week; 0 if the database has shrunk.
    pub daily_bytes: u64,
    pub capacity_bytes: Option<u64>,
}

pub(crate) async fn record(connection: &mut PgConnection) -> Result<(), sqlx::Error> {
    if !has_table(connection, "database_sizes").await? {
        let mut transaction = connection.begin().await?;
        execute(&mut transaction, CREATE).await?;
        transaction.commit().await?;
    }
    execute(connection, RECORD).await
}

/// `None` before the first [`record`].
pub(crate) async fn read(
    connection: &mut PgConnection,
) -> Result<Option<DatabaseSize>, sqlx::Error> {
    if !has_table(connection, "database_sizes").await? {
        return Ok(None);
    }
    let (bytes, daily_bytes, capacity_bytes): (i64, Option<i64>, Option<i64>) =
        sqlx::query_as(READ).fetch_one(connection).await?;
    let unsigned = |bytes: i64| u64::try_from(bytes).unwrap_or(0);
    Ok(Some(DatabaseSize {
        bytes: unsigned(bytes),
        daily_bytes: daily_bytes.map_or(0, unsigned),
        capacity_bytes: capacity_bytes.map(unsigned),
    }))
}
