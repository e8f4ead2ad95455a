//! Archived snapshots, called bases: decides when one is due, stores its chunks, and prunes the data that it makes obsolete.
//!
//! Each function is one short transaction, so the partition writers can run in between. A snapshot is valid only once its row in
//! `log_snapshots` exists. That row is written last, and only by the partition's current owner. Chunks without such a row are
//! deleted before the next snapshot is written.

use grid_core::snapshot::SnapshotSummary;
use grid_core::{PartitionId, Timestamp};
use sqlx::{Connection, PgConnection};
use uuid::Uuid;

use super::chunks::CHUNK_BYTES_MAX;
use crate::columns::{index_of, log_index, partition_number};

/// Maximum number of rows that one transaction deletes from each table. A row may have 1 MiB.
const PRUNED_ROWS_MAX: i64 = 128;

/// Thresholds for the log archived since the last snapshot. A new snapshot is due when any of them is reached.
///
/// Both sizes grow in proportion once a snapshot is larger than `entry_bytes_max`, so that the cost of snapshots follows the log
/// and not the state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SnapshotPolicy {
    /// Uncompressed size of the entries, in bytes.
    pub(crate) entry_bytes_max: u64,
    /// Number of blocks.
    pub(crate) blocks_max: u64,
    /// A snapshot is also due if there are newer entries and the last snapshot (or, without one, the first entry) predates this
    /// time.
    pub(crate) older_than: Timestamp,
}

/// The grid and leader that own a partition in the database, used for fencing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Owner {
    pub(crate) grid_id: Uuid,
    pub(crate) partition: PartitionId,
    /// The leader's Raft term.
    pub(crate) epoch: i64,
}

read_by_name! {
    /// The statistics of a partition's archive that determine whether a snapshot is due.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    struct Extent {
        first_index: Option<i64>,
        last_index: Option<i64>,
        entry_bytes: i64,
        blocks: i64,
        /// The `base_` fields describe the newest snapshot: its index, the two totals when it was stored, and its number of chunks.
        base_index: Option<i64>,
        base_entry_bytes: Option<i64>,
        base_blocks: Option<i64>,
        base_chunks: Option<i32>,
        /// Timestamp of the last snapshot or, without one, of the first entry, in milliseconds since the Unix epoch.
        since_ms: Option<i64>,
    }
}

impl Extent {
    /// If a snapshot is due, returns the minimum log index that it must include.
    fn due(&self, policy: SnapshotPolicy) -> Option<u64> {
        // While entries are being skipped, a snapshot is useless: no archived entries would follow it.
        let first = index_of(self.first_index?);
        let base = self.base_index.map(index_of);
        let is_restorable = first <= 1 || base.is_some_and(|base| base + 1 >= first);
        if !is_restorable {
            return Some(first - 1);
        }
        let since = |total: i64, base: Option<i64>| index_of(total - base.unwrap_or(0));
        // The last chunk is not full.
        let base_bytes =
            index_of(i64::from(self.base_chunks.unwrap_or(0)) - 1) * CHUNK_BYTES_MAX as u64;
        let factor = base_bytes.div_ceil(policy.entry_bytes_max.max(1)).max(1);
        let is_long = since(self.entry_bytes, self.base_entry_bytes)
            >= policy.entry_bytes_max.max(base_bytes)
            || since(self.blocks, self.base_blocks) >= policy.blocks_max.saturating_mul(factor);
        let since_ms = self.since_ms.and_then(|ms| u64::try_from(ms).ok());
        // Compare indexes: the counters date from the upload, but the snapshot may be a day older and hold data erased since.
        let is_old = self.last_index > self.base_index
            && since_ms.is_some_and(|ms| Timestamp::from_millis(ms) < policy.older_than);
        (is_long || is_old).then(|| base.unwrap_or(0) + 1)
    }
}

/// If a snapshot is due, returns the minimum log index that it must include.
pub(crate) async fn due(
    connection: &mut PgConnection,
    partition: PartitionId,
    policy: SnapshotPolicy,
) -> Result<Option<u64>, sqlx::Error> {
    let extent: Option<Extent> = sqlx::query_as(
        "SELECT a.first_index, a.last_index, a.entry_bytes, a.blocks, s.log_index AS base_index,
                s.entry_bytes AS base_entry_bytes, s.blocks AS base_blocks, s.chunks AS base_chunks,
                (extract(epoch FROM coalesce(s.at, (
                     SELECT e.first_at FROM log_entries e
                     WHERE e.partition = a.partition AND e.first_at IS NOT NULL
                     ORDER BY e.last_index LIMIT 1))) * 1000)::bigint AS since_ms
         FROM log_archive a
         LEFT JOIN LATERAL (SELECT * FROM log_snapshots s WHERE s.partition = a.partition
                            ORDER BY s.log_index DESC LIMIT 1) s ON true
         WHERE a.partition = $1",
    )
    .bind(partition_number(partition.0))
    .fetch_optional(connection)
    .await?;
    Ok(extent.and_then(|extent| extent.due(policy)))
}

/// Whether the partition's writer has claimed the checkpoint in this term, which fences off all earlier writers.
pub(crate) async fn owns_checkpoint(
    connection: &mut PgConnection,
    owner: Owner,
) -> Result<bool, sqlx::Error> {
    sqlx::query_scalar(
        "SELECT EXISTS (SELECT FROM pump_checkpoint
                        WHERE partition = $1 AND grid_id = $2 AND epoch = $3)",
    )
    .bind(partition_number(owner.partition.0))
    .bind(owner.grid_id)
    .bind(owner.epoch)
    .fetch_one(connection)
    .await
}

/// Deletes one batch of the chunks of unfinished snapshots. Returns their number; call again until it is 0.
pub(crate) async fn clear_unfinished(
    connection: &mut PgConnection,
    partition: PartitionId,
) -> Result<u64, sqlx::Error> {
    let deleted = sqlx::query(
        "DELETE FROM log_snapshot_chunks WHERE partition = $1 AND (log_index, number) IN (
             SELECT log_index, number FROM log_snapshot_chunks c WHERE c.partition = $1 AND NOT EXISTS (
                 SELECT FROM log_snapshots s WHERE s.partition = c.partition AND s.log_index = c.log_index)
             LIMIT $2)",
    )
    .bind(partition_number(partition.0))
    .bind(PRUNED_ROWS_MAX)
    .execute(connection)
    .await?;
    Ok(deleted.rows_affected())
}

/// Encodes a chunk's position, which encryption authenticates as associated data.
pub(crate) fn chunk_position(partition: PartitionId, index: u64, number: u32) -> [u8; 16] {
    let mut position = [0; 16];
    position[..4].copy_from_slice(&partition.0.to_le_bytes());
    position[4..12].copy_from_slice(&index.to_le_bytes());
    position[12..].copy_from_slice(&number.to_le_bytes());
    position
}

/// Writes one chunk of the snapshot at `index`.
pub(crate) async fn write_chunk(
    connection: &mut PgConnection,
    partition: PartitionId,
    index: u64,
    number: u32,
    bytes: &[u8],
) -> Result<(), sqlx::Error> {
    sqlx::query(
        "INSERT INTO log_snapshot_chunks (partition, log_index, number, bytes)
         VALUES ($1, $2, $3, $4)",
    )
    .bind(partition_number(partition.0))
    .bind(log_index(index))
    .bind(i32::try_from(number).unwrap_or(i32::MAX))
    .bind(bytes)
    .execute(connection)
    .await?;
    Ok(())
}

/// Commits a snapshot by inserting its row. Returns `false` if the partition has a new owner, chunks are missing, or the row
/// already exists.
pub(crate) async fn finish(
    connection: &mut PgConnection,
    owner: Owner,
    summary: SnapshotSummary,
    chunks: u32,
) -> Result<bool, sqlx::Error> {
    let finished = sqlx::query(
        "INSERT INTO log_snapshots (partition, log_index, grid_id, at, state_hash, bytes, chunks,
                                    entry_bytes, blocks)
         SELECT $1, $2, $3, 'epoch'::timestamptz + $4::bigint * interval '1 millisecond', $5,
                (SELECT coalesce(sum(octet_length(k.bytes)), 0) FROM log_snapshot_chunks k
                 WHERE k.partition = $1 AND k.log_index = $2),
                $6, a.entry_bytes, a.blocks
         FROM pump_checkpoint c JOIN log_archive a USING (partition)
         WHERE c.partition = $1 AND c.grid_id = $3 AND c.epoch = $7
               AND (SELECT count(*) FROM log_snapshot_chunks k
                    WHERE k.partition = $1 AND k.log_index = $2) = $6
         ON CONFLICT DO NOTHING",
    )
    .bind(partition_number(owner.partition.0))
    .bind(log_index(summary.index))
    .bind(owner.grid_id)
    .bind(log_index(summary.at.as_millis()))
    .bind(summary.state_hash.0.to_vec())
    .bind(i32::try_from(chunks).unwrap_or(i32::MAX))
    .bind(owner.epoch)
    .execute(connection)
    .await?;
    Ok(finished.rows_affected() == 1)
}

/// Deletes one batch of the data that is not needed to restore to `keep_from` or later: the entries and snapshots that precede
/// the newest snapshot at or before that time. Returns the number of rows deleted; call again until it is 0.
pub(crate) async fn prune(
    connection: &mut PgConnection,
    partition: PartitionId,
    keep_from: Timestamp,
) -> Result<u64, sqlx::Error> {
    let mut transaction = connection.begin().await?;
    let base: Option<i64> = sqlx::query_scalar(
        "SELECT max(log_index) FROM log_snapshots
         WHERE partition = $1 AND at <= 'epoch'::timestamptz + $2::bigint * interval '1 millisecond'",
    )
    .bind(partition_number(partition.0))
    .bind(log_index(keep_from.as_millis()))
    .fetch_one(&mut *transaction)
    .await?;
    let Some(base) = base else {
        transaction.rollback().await?;
        return Ok(0);
    };
    let mut pruned = 0;
    for statement in [
        "DELETE FROM log_entries WHERE partition = $1 AND last_index IN (
             SELECT last_index FROM log_entries WHERE partition = $1 AND last_index <= $2
             ORDER BY last_index LIMIT $3)",
        "DELETE FROM log_snapshot_chunks WHERE partition = $1 AND (log_index, number) IN (
             SELECT log_index, number FROM log_snapshot_chunks WHERE partition = $1 AND log_index < $2
             ORDER BY log_index, number LIMIT $3)",
        "DELETE FROM log_snapshots s WHERE s.partition = $1 AND s.log_index IN (
             SELECT log_index FROM log_snapshots WHERE partition = $1 AND log_index < $2
             ORDER BY log_index LIMIT $3)",
    ] {
        let deleted = sqlx::query(statement)
            .bind(partition_number(partition.0))
            .bind(base)
            .bind(PRUNED_ROWS_MAX)
            .execute(&mut *transaction)
            .await?;
        pruned += deleted.rows_affected();
    }
    sqlx::query(
        "UPDATE log_archive SET first_index = $2 + 1
         WHERE partition = $1 AND first_index <= $2 AND last_index >= $2",
    )
    .bind(partition_number(partition.0))
    .bind(base)
    .execute(&mut *transaction)
    .await?;
    transaction.commit().await?;
    Ok(pruned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_is_due_after_a_gap_and_after_much_log() {
        let policy = SnapshotPolicy {
            entry_bytes_max: 1_000,
            blocks_max: 10,
            older_than: Timestamp::from_millis(5_000),
        };
        let extent = |first_index, entry_bytes, blocks| Extent {
            first_index,
            entry_bytes,
            blocks,
            ..Extent::default()
        };
        let with_base = |extent: Extent, index, entry_bytes, blocks| Extent {
            base_index: Some(index),
            base_entry_bytes: Some(entry_bytes),
            base_blocks: Some(blocks),
            ..extent
        };
        assert_eq!(extent(None, 5_000, 50).due(policy), None);
        assert_eq!(extent(Some(0), 999, 9).due(policy), None);
        assert_eq!(extent(Some(0), 1_000, 1).due(policy), Some(1));
        assert_eq!(extent(Some(1), 10, 10).due(policy), Some(1));
        assert_eq!(extent(Some(41), 10, 1).due(policy), Some(40));
        let reached = with_base(extent(Some(41), 1_500, 15), 40, 501, 6);
        assert_eq!(reached.due(policy), None);
        let long = with_base(extent(Some(41), 1_501, 15), 40, 501, 6);
        assert_eq!(long.due(policy), Some(41));
        for (blocks, last, since_ms, due) in [
            (7, 41, 4_999, Some(41)),
            (7, 41, 5_000, None),
            (6, 40, 4_999, None),
            // The entry was archived before the older snapshot was uploaded.
            (6, 41, 4_999, Some(41)),
        ] {
            let aged = Extent {
                last_index: Some(last),
                since_ms: Some(since_ms),
                ..with_base(extent(Some(41), 502, blocks), 40, 501, 6)
            };
            assert_eq!(aged.due(policy), due, "{blocks} blocks, since {since_ms}");
        }
        for (entry_bytes, due) in [((600 << 20) - 1, None), (600 << 20, Some(41))] {
            let large = Extent {
                base_chunks: Some(601),
                ..with_base(extent(Some(41), entry_bytes, 50), 40, 0, 0)
            };
            assert_eq!(
                large.due(policy),
                due,
                "a large state waits for as much log"
            );
        }
        let before_a_gap = with_base(extent(Some(41), 10, 1), 39, 0, 0);
        assert_eq!(before_a_gap.due(policy), Some(40));
    }
}
