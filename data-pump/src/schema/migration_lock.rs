//! The migration lock, which lets only one node at a time migrate the tables.
//!
//! It is the same advisory lock that sqlx's migrator takes, so nodes of all builds exclude each other. The lock is held by a
//! session, not a transaction. A client that abandons a migration but keeps its connection would therefore block every later
//! start. A migrating session is almost never idle, so a lock holder that is idle in several consecutive polls is terminated.

use std::time::Duration;

use crc::{CRC_32_ISO_HDLC, Crc};
use sqlx::PgConnection;

/// Interval between attempts to take the lock.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// A lock holder that is idle in this many consecutive polls is terminated. Between two migrations it is idle for only a
/// millisecond.
const IDLE_POLLS_MAX: u32 = 10;
/// sqlx multiplies the checksum of the database's name by this factor to get the lock key.
const LOCK_FACTOR: i64 = 0x3d32_ad9e;

/// Finds the process ID of an idle session that holds the lock.
const IDLE_HOLDER: &str = "SELECT a.pid FROM pg_locks l JOIN pg_stat_activity a USING (pid)
     WHERE l.locktype = 'advisory' AND l.granted AND l.objsubid = 1
       AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
       AND ((l.classid::bigint << 32) | l.objid::bigint) = $1 AND a.state = 'idle'";

/// The acquired lock. It is released at the latest when its session ends.
#[must_use]
pub(super) struct MigrationLock {
    lock: i64,
}

/// Waits for the lock and takes it.
pub(super) async fn take(connection: &mut PgConnection) -> Result<MigrationLock, sqlx::Error> {
    let database: String = sqlx::query_scalar("SELECT current_database()")
        .fetch_one(&mut *connection)
        .await?;
    let lock = lock_key(&database);
    let mut idle_polls = 0;
    loop {
        let is_ours: bool = sqlx::query_scalar("SELECT pg_try_advisory_lock($1)")
            .bind(lock)
            .fetch_one(&mut *connection)
            .await?;
        if is_ours {
            return Ok(MigrationLock { lock });
        }
        let idle: Option<i32> = sqlx::query_scalar(IDLE_HOLDER)
            .bind(lock)
            .fetch_optional(&mut *connection)
            .await?;
        idle_polls = match idle {
            Some(_) => idle_polls + 1,
            None => 0,
        };
        if let Some(holder) = idle
            && idle_polls >= IDLE_POLLS_MAX
        {
            idle_polls = 0;
            end_session(connection, holder).await;
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

async fn end_session(connection: &mut PgConnection, process: i32) {
    tracing::warn!(
        process,
        "terminating an idle session that holds the migration lock"
    );
    let ended = sqlx::query("SELECT pg_terminate_backend($1)")
        .bind(process)
        .execute(connection)
        .await;
    if let Err(error) = ended {
        tracing::warn!(%error, "cannot terminate the session that holds the migration lock; have an administrator do it");
    }
}

impl MigrationLock {
    pub(super) async fn release(self, connection: &mut PgConnection) -> Result<(), sqlx::Error> {
        sqlx::query("SELECT pg_advisory_unlock($1)")
            .bind(self.lock)
            .execute(connection)
            .await?;
        Ok(())
    }
}

/// The key of sqlx's migration lock for a database.
fn lock_key(database: &str) -> i64 {
    let sum = Crc::<u32>::new(&CRC_32_ISO_HDLC).checksum(database.as_bytes());
    LOCK_FACTOR * i64::from(sum)
}
