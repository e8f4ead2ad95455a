//! The target of a rebuild, and the keys needed to reach it.

use std::fmt;

use grid_core::{PartitionId, Timestamp};
use sqlx::PgConnection;
use uuid::Uuid;

use super::seal::{ArchiveKey, KeyId, KeyRing};
use crate::columns::{log_index, partition_number};

/// Where a rebuild stops: at a log index or a time, whichever comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Target {
    /// Log index of the last entry to apply.
    pub upto_index: u64,
    /// If set, stop before the first entry stamped after this time.
    pub until: Option<Timestamp>,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.until {
            Some(until) => write!(f, "{until} since the epoch"),
            None => write!(f, "entry {}", self.upto_index),
        }
    }
}

impl Target {
    /// Stops after the entry `upto_index`.
    #[must_use]
    pub const fn entry(upto_index: u64) -> Self {
        Self {
            upto_index,
            until: None,
        }
    }

    /// The end of the archive.
    pub(crate) const END: Self = Self::entry(u64::MAX);
}

/// Returns the IDs of the keys that a rebuild up to `target` needs. Reads only the first 9 bytes of each block and snapshot
/// chunk: the format, which is 2 if encrypted, and the key ID.
pub(crate) async fn keys_used(
    connection: &mut PgConnection,
    partition: PartitionId,
    target: Target,
) -> Result<Vec<KeyId>, sqlx::Error> {
    let ids: Vec<Vec<u8>> = sqlx::query_scalar(
        "WITH upto AS (
             SELECT $2::bigint AS index, 'epoch'::timestamptz + $3::bigint * interval '1 millisecond' AS at
         ), base AS (
             SELECT coalesce(max(s.log_index), -1) AS index FROM log_snapshots s, upto
             WHERE s.partition = $1 AND s.log_index <= upto.index AND (upto.at IS NULL OR s.at <= upto.at)
         ), part AS (
             SELECT substring(e.entries FOR 9) AS head FROM log_entries e, base, upto
             WHERE e.partition = $1 AND e.last_index > base.index AND e.first_index <= upto.index
                   AND (upto.at IS NULL OR e.last_index <= (
                       SELECT max(last_index) FROM log_entries WHERE partition = $1 AND first_at <= upto.at))
             UNION ALL
             SELECT substring(c.bytes FOR 9) FROM log_snapshot_chunks c, base
             WHERE c.partition = $1 AND c.log_index = base.index
         )
         SELECT DISTINCT substring(head FROM 2) FROM part WHERE substring(head FOR 1) = '\\x02'",
    )
    .bind(partition_number(partition.0))
    .bind(log_index(target.upto_index))
    .bind(target.until.map(|until| log_index(until.as_millis())))
    .fetch_all(connection)
    .await?;
    Ok(ids.iter().filter_map(|id| KeyId::from_slice(id)).collect())
}

/// Builds a key ring that accepts parts from the database's current grid, and from the grids that it was restored from.
pub(crate) async fn key_ring(
    connection: &mut PgConnection,
    keys: Vec<ArchiveKey>,
) -> Result<KeyRing, sqlx::Error> {
    let grids: Vec<Uuid> = sqlx::query_scalar(
        "SELECT grid_id FROM pump_checkpoint
         UNION SELECT from_grid FROM grid_restores WHERE continued",
    )
    .fetch_all(connection)
    .await?;
    Ok(KeyRing::new(keys, grids))
}
