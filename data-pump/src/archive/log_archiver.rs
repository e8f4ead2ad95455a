//! Archives the log entries that a partition writer's transaction moves the checkpoint past.
//!
//! The entries are read from the node's own log, which is truncated only behind the pump. The log lacks them only if the
//! database was reverted to an earlier state. The entries are then skipped, which leaves a gap in the archive, and the archiver
//! stores a snapshot after the gap.

use grid::{GridClient, LoggedEntry};
use grid_core::{Entry, PartitionId, StateHash, Timestamp};
use processing_unit::Platform;
use sqlx::PgConnection;

use super::block::{self, BLOCK_ENTRIES_MAX, BLOCK_ENTRY_BYTES, Range};
use super::seal::Seal;
use crate::columns::{log_index, partition_number};

/// The source of the entries that one transaction archives.
#[derive(Clone, Copy, Debug)]
pub struct LogArchiver<'a> {
    /// The client that reads the log, and the encryption key. `None` disables archiving.
    from: Option<(&'a GridClient<Platform>, &'a Seal)>,
    /// A log index and the state hash after it, from the change feed.
    hash: Option<(u64, StateHash)>,
}

/// Writes one partition's blocks in log order, with one statement per block.
#[derive(Clone, Copy, Debug)]
pub(super) struct BlockWriter<'a> {
    pub(super) seal: &'a Seal,
    pub(super) partition: PartitionId,
    /// The grid's number of partitions.
    pub(super) partitions: u32,
    /// The partition's applied index in the grid, which may be ahead of the archive.
    pub(super) known_index: u64,
}

impl<'a> LogArchiver<'a> {
    /// A transaction that archives nothing.
    pub const NONE: LogArchiver<'static> = LogArchiver {
        from: None,
        hash: None,
    };

    /// Reads the entries from the log of `client`'s node.
    pub(crate) fn new(
        client: &'a GridClient<Platform>,
        seal: &'a Seal,
        hash: Option<(u64, StateHash)>,
    ) -> Self {
        Self {
            from: Some((client, seal)),
            hash,
        }
    }

    /// Archives the entries after `after_index`, up to and including `upto_index`. Call this in the transaction that moves the
    /// checkpoint over that range. Returns the number of bytes written.
    pub(crate) async fn archive(
        &self,
        connection: &mut PgConnection,
        partition: PartitionId,
        after_index: u64,
        upto_index: u64,
    ) -> Result<u64, sqlx::Error> {
        let Some((client, seal)) = self.from else {
            return Ok(0);
        };
        let writer = BlockWriter {
            seal,
            partition,
            partitions: client.layout().partitions(),
            known_index: client
                .applied_index(partition)
                .unwrap_or(upto_index)
                .max(upto_index),
        };
        // The log starts at index 0, but 0 is also the checkpoint of an empty database, so entry 0 must be included.
        let mut first = if after_index == 0 { 0 } else { after_index + 1 };
        let mut written = 0;
        while first <= upto_index {
            let last = upto_index.min(first + BLOCK_ENTRIES_MAX - 1);
            let read = client.read_log(partition, first, last, BLOCK_ENTRY_BYTES);
            let entries = match read.await {
                Ok(entries) if !entries.is_empty() => entries,
                Ok(_) => return writer.record_gap(connection, first).await.map(|()| written),
                Err(error) => {
                    tracing::warn!(
                        %partition, %error, first, upto_index,
                        "entries are not archived; a state after them will be"
                    );
                    writer.record_gap(connection, first).await?;
                    return Ok(written);
                }
            };
            first = entries.last().map_or(upto_index, |entry| entry.index) + 1;
            let hash = client
                .state_hash_at(partition, first - 1)
                .map(|hash| (first - 1, hash))
                .or(self.hash);
            written += writer.block(connection, &entries, hash).await?;
        }
        Ok(written)
    }
}

/// The first and last timestamps of the entries, in milliseconds since the Unix epoch.
pub(super) fn time_range(entries: &[LoggedEntry]) -> (Option<i64>, Option<i64>) {
    let stamp = |entry: &LoggedEntry| {
        let stamp: Timestamp = Entry::stamp(entry.payload.as_ref()?).ok()?;
        i64::try_from(stamp.as_millis()).ok()
    };
    let first = entries.iter().find_map(stamp);
    (first, entries.iter().rev().find_map(stamp))
}

impl BlockWriter<'_> {
    /// Writes consecutive entries as one block, and returns its size in bytes. `hash` is stored only if its index is in the
    /// block.
    pub(super) async fn block(
        self,
        connection: &mut PgConnection,
        entries: &[LoggedEntry],
        hash: Option<(u64, StateHash)>,
    ) -> Result<u64, sqlx::Error> {
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else {
            return Ok(0);
        };
        let range = Range {
            partition: self.partition.0,
            first_index: first.index,
            last_index: last.index,
        };
        let Some(block) = block::encode(range, entries, self.seal) else {
            tracing::warn!(
                partition = %self.partition, first = first.index, last = last.index,
                "entries cannot be stored as a block; a state after them will be archived"
            );
            self.record_gap(connection, first.index).await?;
            return Ok(0);
        };
        let entry_bytes: usize = entries.iter().map(block::payload_bytes).sum();
        let (first_at, last_at) = time_range(entries);
        let hash = hash.filter(|(index, _)| (first.index..=last.index).contains(index));
        let bytes = block.len() as u64;
        // A conflicting block came from the same log, before an operator moved the checkpoint back, so it can be kept.
        sqlx::query(
            "WITH block AS (
                 INSERT INTO log_entries (partition, first_index, last_index, first_at, last_at,
                                          hash_index, state_hash, entries)
                 VALUES ($1, $2, $3,
                         'epoch'::timestamptz + $4::bigint * interval '1 millisecond',
                         'epoch'::timestamptz + $5::bigint * interval '1 millisecond', $6, $7, $8)
                 ON CONFLICT DO NOTHING)
             INSERT INTO log_archive AS a (partition, partitions, first_index, last_index, blocks,
                                           entry_bytes, block_bytes, known_index)
             VALUES ($1, $9, $2, $3, 1, $10, $11, $12)
             ON CONFLICT (partition) DO UPDATE SET
                 partitions = EXCLUDED.partitions,
                 first_index = CASE
                     WHEN EXCLUDED.first_index BETWEEN a.first_index AND a.last_index + 1
                     THEN a.first_index ELSE EXCLUDED.first_index END,
                 last_index = EXCLUDED.last_index,
                 blocks = a.blocks + 1,
                 entry_bytes = a.entry_bytes + EXCLUDED.entry_bytes,
                 block_bytes = a.block_bytes + EXCLUDED.block_bytes,
                 known_index = EXCLUDED.known_index,
                 drained_index = NULL,
                 updated_at = now()",
        )
        .bind(partition_number(self.partition.0))
        .bind(log_index(first.index))
        .bind(log_index(last.index))
        .bind(first_at)
        .bind(last_at)
        .bind(hash.map(|(index, _)| log_index(index)))
        .bind(hash.map(|(_, hash)| hash.0.to_vec()))
        .bind(block)
        .bind(i32::try_from(self.partitions).unwrap_or(i32::MAX))
        .bind(log_index(entry_bytes as u64))
        .bind(log_index(bytes))
        .bind(log_index(self.known_index))
        .execute(connection)
        .await?;
        Ok(bytes)
    }

    /// Records a gap: the entries from `first_index` on are not archived.
    async fn record_gap(
        self,
        connection: &mut PgConnection,
        first_index: u64,
    ) -> Result<(), sqlx::Error> {
        let label = self.partition.to_string();
        metrics::counter!("pump_archive_gaps_total", "partition" => label).increment(1);
        tracing::debug!(partition = %self.partition, first_index, "the archive has a gap");
        sqlx::query(
            "INSERT INTO log_archive AS a (partition, partitions, known_index) VALUES ($1, $2, $3)
             ON CONFLICT (partition) DO UPDATE SET
                 partitions = EXCLUDED.partitions, first_index = NULL, last_index = NULL,
                 known_index = EXCLUDED.known_index, drained_index = NULL, updated_at = now()",
        )
        .bind(partition_number(self.partition.0))
        .bind(i32::try_from(self.partitions).unwrap_or(i32::MAX))
        .bind(log_index(self.known_index))
        .execute(connection)
        .await?;
        Ok(())
    }
}
