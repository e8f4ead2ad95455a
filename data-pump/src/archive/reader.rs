//! Reads the archive: its extent, its snapshots, and the blocks after them.
//!
//! Reading needs no running grid and writes nothing, so it is safe while pumps are running.
//!
//! The *extent* is the range of the log that is archived. A *block* is a row with consecutive log entries, and a *page* is the
//! blocks of one query. A *base* is a snapshot that a replay starts from; it is stored in *chunks*.

use std::sync::Arc;
use std::time::Duration;

use async_recursion::async_recursion;
use grid::LoggedEntry;
use grid::backup::read_snapshot_as;
use grid_core::{Partition, PartitionId, StateHash, Timestamp};
use serde::Serialize;
use sqlx::postgres::PgRow;
use sqlx::{Connection, PgConnection, Row as _};
use uuid::Uuid;

use super::block::{self, Range};
use super::chunks::Chunks;
use super::error::ArchiveError;
use super::seal::{ArchiveKey, KeyRing};
use super::target::{Target, key_ring, keys_used};
use crate::application::SqlApplication;
use crate::columns::{index_of, log_index, partition_number};
use crate::database::{connect_as, execute, has_table, within};

/// A role's default timeouts do not fit work that grows with the data.
const RESTORE_TIMEOUTS: &str = "SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; SET lock_timeout = '60s'";

/// Maximum number of blocks per page. `PAGE_BYTES` ends a page of large blocks earlier.
const PAGE_BLOCKS_MAX: i64 = 4_096;
/// A page ends with the block that brings its size to this many bytes.
const PAGE_BYTES: i64 = 8 << 20;
/// The timeout for one page or chunk. A whole snapshot or log may take any time.
const READ_TIMEOUT: Duration = Duration::from_secs(300);
/// The most chunks, of 1 MiB each, that wait to be decoded. Reading pauses while this many do.
const CHUNKS_AHEAD_MAX: usize = 4;

/// A connection to a database with an archive.
pub struct ArchiveReader {
    pub(super) application: &'static dyn SqlApplication,
    pub(super) connection: PgConnection,
    pub(super) keys: Arc<KeyRing>,
    on_read: Box<dyn Fn(u64) + Send + Sync>,
}

/// The archive's owner, and its extent for each partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveExtent {
    /// The grid that writes, or wrote, to the database.
    pub grid_id: Uuid,
    /// The grid's number of partitions. Each appears in `by_partition` once its pump has written.
    pub partitions: u32,
    /// The extent of each partition's archive, in ascending order of partition.
    pub by_partition: Vec<PartitionExtent>,
}

/// The extent of one partition's archive. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PartitionExtent {
    pub partition: PartitionId,
    /// The pump's checkpoint: all changes up to this log index are in the tables.
    pub applied_index: u64,
    /// Start of the newest contiguous range of archived entries. `None` directly after a gap, or if no entry is archived yet.
    pub first_index: Option<u64>,
    /// End of that range, inclusive.
    pub last_index: Option<u64>,
    /// The grid's applied index when its pump last wrote.
    pub known_index: u64,
    /// Whether the grid shut down cleanly with all entries written, and has not run since.
    pub is_drained: bool,
    /// Whether an operator has paused the partition's pump.
    pub is_paused: bool,
    /// When the pump last wrote.
    pub updated_at_ms: i64,
    /// Number of archived snapshots.
    pub bases: u64,
    /// Log index of the newest snapshot at or before the checkpoint.
    pub newest_base_index: Option<u64>,
    /// The earliest time that can be restored; `None` if there is none.
    pub earliest_ms: Option<i64>,
    /// Compressed size of all blocks ever archived, in bytes.
    pub block_bytes: u64,
}

/// Whether a partition can be restored from the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum PartitionReadiness {
    /// The archive reaches the checkpoint, and the grid had no further entries.
    Complete,
    /// The archive reaches the checkpoint, but the grid may have had further entries.
    Behind {
        /// Number of entries that the pump knew of but had not written.
        known_entries: u64,
    },
    /// The checkpoint cannot be reached: entries are missing, and no later snapshot is archived yet.
    Broken,
}

impl PartitionExtent {
    /// Whether, and how completely, the partition can be restored.
    #[must_use]
    pub fn readiness(&self) -> PartitionReadiness {
        let reaches_checkpoint = self.last_index == Some(self.applied_index)
            && self.first_index.is_some_and(|first| {
                let is_usable_base = |base: u64| base + 1 >= first && base <= self.applied_index;
                first <= 1 || self.newest_base_index.is_some_and(is_usable_base)
            });
        if !reaches_checkpoint && self.newest_base_index != Some(self.applied_index) {
            return PartitionReadiness::Broken;
        }
        if self.is_drained {
            return PartitionReadiness::Complete;
        }
        PartitionReadiness::Behind {
            known_entries: self.known_index.saturating_sub(self.applied_index),
        }
    }
}

/// An archived snapshot that a restore can start from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct ArchivedSnapshot {
    /// Log index of the last entry that the snapshot includes.
    pub index: u64,
    /// The grid that took the snapshot.
    pub grid_id: Uuid,
    /// That entry's time, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The running state hash after that entry.
    #[serde(skip)]
    pub state_hash: StateHash,
}

/// A stored block of consecutive log entries.
#[derive(Clone, Debug)]
pub struct ArchivedBlock {
    /// The partition whose log the entries are from.
    pub partition: PartitionId,
    /// Log index of the first entry.
    pub first_index: u64,
    /// Log index of the last entry.
    pub last_index: u64,
    /// Timestamp of the first entry that is not blank; `None` if all are blank.
    pub first_at: Option<Timestamp>,
    /// The index of one of the entries and the running state hash after it, if known.
    pub state_hash: Option<(u64, StateHash)>,
    bytes: Vec<u8>,
    keys: Arc<KeyRing>,
}

impl ArchivedBlock {
    /// Decrypts, decompresses and validates the entries. This is CPU-bound work.
    ///
    /// # Errors
    /// [`ArchiveError::Block`].
    pub fn entries(&self) -> Result<Vec<LoggedEntry>, ArchiveError> {
        let range = Range {
            partition: self.partition.0,
            first_index: self.first_index,
            last_index: self.last_index,
        };
        block::decode(range, &self.bytes, &self.keys).map_err(|source| ArchiveError::Block {
            partition: self.partition,
            first_index: self.first_index,
            last_index: self.last_index,
            source,
        })
    }

    /// The block's size in the database, in bytes.
    #[must_use]
    pub fn stored_bytes(&self) -> usize {
        self.bytes.len()
    }
}

fn hash_of(bytes: &[u8]) -> Option<StateHash> {
    bytes.try_into().ok().map(StateHash)
}

fn read_extent(row: &PgRow) -> sqlx::Result<PartitionExtent> {
    let signed = |column: &str| row.try_get::<Option<i64>, _>(column);
    let unsigned = |column: &str| signed(column).map(|number| number.map(index_of));
    let applied_index = index_of(row.try_get("applied_index")?);
    let partition: i32 = row.try_get("partition")?;
    Ok(PartitionExtent {
        partition: PartitionId(u32::try_from(partition).unwrap_or(u32::MAX)),
        applied_index,
        first_index: unsigned("first_index")?,
        last_index: unsigned("last_index")?,
        known_index: unsigned("known_index")?.unwrap_or(applied_index),
        is_drained: row.try_get("is_drained")?,
        is_paused: row.try_get("is_paused")?,
        updated_at_ms: row.try_get("updated_at_ms")?,
        bases: index_of(row.try_get("bases")?),
        newest_base_index: unsigned("newest_base_index")?,
        earliest_ms: signed("beginning_ms")?.or(signed("earliest_base_ms")?),
        block_bytes: unsigned("block_bytes")?.unwrap_or(0),
    })
}

const EXTENT_QUERY: &str = "
    SELECT c.partition, c.grid_id, c.applied_index, c.paused_at IS NOT NULL AS is_paused,
           a.partitions, a.first_index, a.last_index, a.known_index, a.block_bytes,
           coalesce(a.drained_index = c.applied_index, false) AS is_drained,
           (extract(epoch FROM greatest(c.updated_at, a.updated_at)) * 1000)::bigint AS updated_at_ms,
           (SELECT count(*) FROM log_snapshots s WHERE s.partition = c.partition) AS bases,
           (SELECT max(s.log_index) FROM log_snapshots s
            WHERE s.partition = c.partition AND s.log_index <= c.applied_index) AS newest_base_index,
           (SELECT (extract(epoch FROM min(s.at)) * 1000)::bigint FROM log_snapshots s
            WHERE s.partition = c.partition) AS earliest_base_ms,
           -- A block without commands has no time, and a log usually begins with such a block.
           (SELECT (SELECT (extract(epoch FROM e.first_at) * 1000)::bigint FROM log_entries e
                    WHERE e.partition = c.partition AND e.first_at IS NOT NULL
                    ORDER BY e.last_index LIMIT 1)
            FROM (SELECT first_index FROM log_entries e
                  WHERE e.partition = c.partition ORDER BY last_index LIMIT 1) oldest
            WHERE oldest.first_index <= 1) AS beginning_ms
    FROM pump_checkpoint c LEFT JOIN log_archive a USING (partition)
    ORDER BY c.partition";

impl ArchiveReader {
    /// Connects to the database. Without the keys of the grids that wrote the archive, only its extent can be read.
    ///
    /// # Errors
    /// [`ArchiveError::Database`], or [`ArchiveError::NoArchive`] if no pump of this build has created the archive's tables.
    #[async_recursion]
    pub async fn connect(
        application: &'static dyn SqlApplication,
        database_url: &str,
        keys: Vec<ArchiveKey>,
    ) -> Result<Self, ArchiveError> {
        let mut connection = connect_as(database_url, "spacegrid-archive").await?;
        execute(&mut connection, RESTORE_TIMEOUTS).await?;
        if !has_table(&mut connection, "log_archive").await? {
            return Err(ArchiveError::NoArchive);
        }
        let keys = key_ring(&mut connection, keys).await?;
        Ok(Self {
            application,
            connection,
            keys: Arc::new(keys),
            on_read: Box::new(|_| {}),
        })
    }

    /// Passes the stored size of each page and chunk that is read to `on_read`, in bytes.
    #[must_use]
    pub fn with_progress(mut self, on_read: impl Fn(u64) + Send + Sync + 'static) -> Self {
        self.on_read = Box::new(on_read);
        self
    }

    /// The stored bytes that a rebuild up to `target` reads; without a target, those of the partition's whole archive.
    #[async_recursion]
    pub async fn stored_bytes(
        &mut self,
        partition: PartitionId,
        target: Option<Target>,
    ) -> Result<u64, ArchiveError> {
        let base = match target {
            Some(target) => Some(
                self.snapshot_before(partition, target)
                    .await?
                    .map_or(0, |base| base.index),
            ),
            None => None,
        };
        let until = target.and_then(|target| target.until);
        let bytes = sqlx::query_scalar(
            "SELECT coalesce(sum(bytes), 0)::bigint FROM (
                 SELECT bytes FROM log_snapshots WHERE partition = $1 AND log_index = coalesce($2, log_index)
                 UNION ALL SELECT octet_length(entries) FROM log_entries
                 WHERE partition = $1 AND last_index > coalesce($2, 0)
                       AND (first_at > 'epoch'::timestamptz + $3::bigint * interval '1 millisecond') IS NOT TRUE
             ) AS parts",
        )
        .bind(partition_number(partition.0))
        .bind(base.map(log_index))
        .bind(until.map(|until| log_index(until.as_millis())));
        Ok(index_of(bytes.fetch_one(&mut self.connection).await?))
    }

    /// Reads one chunk of the snapshot at `index`, as it is stored.
    pub(super) async fn chunk(
        &mut self,
        partition: PartitionId,
        index: u64,
        number: i32,
    ) -> Result<Option<Vec<u8>>, sqlx::Error> {
        let query = sqlx::query_scalar("SELECT bytes FROM log_snapshot_chunks WHERE partition = $1 AND log_index = $2 AND number = $3")
            .bind(partition_number(partition.0))
            .bind(log_index(index))
            .bind(number);
        let chunk: Option<Vec<u8>> =
            within(READ_TIMEOUT, query.fetch_optional(&mut self.connection)).await?;
        Ok(chunk.inspect(|chunk| (self.on_read)(chunk.len() as u64)))
    }

    /// Checks that the reader has the key for every part that a rebuild up to `target` would read.
    ///
    /// # Errors
    /// [`ArchiveError::NoKey`], and [`ArchiveError::Database`].
    #[async_recursion]
    pub async fn check_keys(
        &mut self,
        partition: PartitionId,
        target: Target,
    ) -> Result<(), ArchiveError> {
        let used = keys_used(&mut self.connection, partition, target).await?;
        match used.into_iter().find(|id| !self.keys.has(*id)) {
            Some(key) => Err(ArchiveError::NoKey { partition, key }),
            None => Ok(()),
        }
    }

    /// Closes the connection, so that other clients can use a database that serves one connection at a time.
    #[async_recursion]
    pub async fn close(self) {
        if let Err(error) = self.connection.close().await {
            tracing::debug!(%error, "the database connection was already closed");
        }
    }

    /// Waits for the pumps' open transactions, which lock their checkpoints. The commit of a node that was just killed can still
    /// succeed, and would move a checkpoint after it was read.
    #[async_recursion]
    pub async fn wait_for_pumps(&mut self) -> Result<(), ArchiveError> {
        let query = sqlx::query("SELECT FROM pump_checkpoint ORDER BY partition FOR SHARE");
        within(READ_TIMEOUT, query.execute(&mut self.connection)).await?;
        Ok(())
    }

    /// Reads the extent of every partition's archive.
    ///
    /// # Errors
    /// [`ArchiveError::Database`]; [`ArchiveError::NoArchive`] if no pump has written; [`ArchiveError::TwoGrids`].
    #[async_recursion]
    pub async fn extent(&mut self) -> Result<ArchiveExtent, ArchiveError> {
        self.extent_or(None).await
    }

    /// Like [`Self::extent`]. `known_partitions` is the grid's number of partitions, for a database whose pumps archived nothing.
    #[async_recursion]
    pub async fn extent_or(
        &mut self,
        known_partitions: Option<u32>,
    ) -> Result<ArchiveExtent, ArchiveError> {
        let rows = sqlx::query(EXTENT_QUERY)
            .fetch_all(&mut self.connection)
            .await?;
        let first = rows.first().ok_or(ArchiveError::NoArchive)?;
        let grid_id: Uuid = first.try_get("grid_id")?;
        let mut partitions: Option<i32> = None;
        for row in &rows {
            let owner: Uuid = row.try_get("grid_id")?;
            if owner != grid_id {
                return Err(ArchiveError::TwoGrids(grid_id, owner));
            }
            partitions = partitions.max(row.try_get("partitions")?);
        }
        let partitions = partitions.and_then(|count| u32::try_from(count).ok());
        let partitions = partitions.or(known_partitions);
        Ok(ArchiveExtent {
            grid_id,
            partitions: partitions.ok_or(ArchiveError::NoArchive)?,
            by_partition: rows.iter().map(read_extent).collect::<Result<_, _>>()?,
        })
    }

    /// Finds the partition's newest archived snapshot at or before `target`.
    #[async_recursion]
    pub async fn snapshot_before(
        &mut self,
        partition: PartitionId,
        target: Target,
    ) -> Result<Option<ArchivedSnapshot>, ArchiveError> {
        let row: Option<(i64, Uuid, i64, Vec<u8>)> = sqlx::query_as(
            "SELECT log_index, grid_id, (extract(epoch FROM at) * 1000)::bigint, state_hash
             FROM log_snapshots
             WHERE partition = $1 AND log_index <= $2
                   AND ($3::bigint IS NULL
                        OR at <= 'epoch'::timestamptz + $3 * interval '1 millisecond')
             ORDER BY log_index DESC LIMIT 1",
        )
        .bind(partition_number(partition.0))
        .bind(log_index(target.upto_index))
        .bind(target.until.map(|until| log_index(until.as_millis())))
        .fetch_optional(&mut self.connection)
        .await?;
        let Some((index, grid_id, at_ms, hash)) = row else {
            return Ok(None);
        };
        let index = index_of(index);
        let damaged = || ArchiveError::Base {
            partition,
            index,
            what: "its hash has another length".to_owned(),
        };
        Ok(Some(ArchivedSnapshot {
            index,
            grid_id,
            at_ms,
            state_hash: hash_of(&hash).ok_or_else(damaged)?,
        }))
    }

    /// Loads an archived snapshot, and verifies its log index and state hash.
    ///
    /// # Errors
    /// [`ArchiveError::Database`] or [`ArchiveError::Base`].
    #[async_recursion]
    pub async fn state(
        &mut self,
        partition: PartitionId,
        base: ArchivedSnapshot,
    ) -> Result<Box<dyn Partition>, ArchiveError> {
        let (sender, mut receiver) = tokio::sync::mpsc::channel(CHUNKS_AHEAD_MAX);
        let (space, keys) = (self.application.kind().space(), Arc::clone(&self.keys));
        let reading = tokio::task::spawn_blocking(move || {
            let grid_id = base.grid_id.as_u128();
            let name = format!("state at {}", base.index);
            let chunks = std::iter::from_fn(|| receiver.blocking_recv());
            let mut chunks = Chunks::new((partition, base.index), chunks, keys);
            read_snapshot_as(space, &mut chunks, &name, grid_id, partition)
        });
        // The decoder reports a missing chunk as a truncated snapshot, and closes the channel when it fails.
        let mut number = 0;
        while let Some(chunk) = self.chunk(partition, base.index, number).await?
            && sender.send(chunk).await.is_ok()
        {
            number += 1;
        }
        drop(sender);
        let unusable = |what: String| ArchiveError::Base {
            partition,
            index: base.index,
            what,
        };
        let state = reading
            .await
            .map_err(|_| ArchiveError::Ended(partition))?
            .map_err(|error| unusable(error.to_string()))?;
        if (state.applied_index(), state.hash()) != (base.index, base.state_hash) {
            return Err(unusable(
                "it differs from the state that was archived".to_owned(),
            ));
        }
        Ok(state)
    }

    /// Reads the next page of blocks with entries after `after_index`, in order. The page is empty at the end of the archive. The
    /// first block may start before that index or after a gap, so the caller must check the indexes.
    #[async_recursion]
    pub async fn blocks(
        &mut self,
        partition: PartitionId,
        after_index: u64,
    ) -> Result<Vec<ArchivedBlock>, ArchiveError> {
        let page = read_blocks(&mut self.connection, &self.keys, partition, after_index).await?;
        (self.on_read)(page.iter().map(|block| block.stored_bytes() as u64).sum());
        Ok(page)
    }

    /// Returns the state that a rebuild starts from: the newest snapshot at or before `target`, or else the empty state if the
    /// log is archived from its beginning.
    ///
    /// # Errors
    /// [`ArchiveError::TooEarly`] if neither exists, and the errors of [`Self::state`].
    #[async_recursion]
    pub async fn begin(
        &mut self,
        partition: PartitionId,
        target: Target,
    ) -> Result<Box<dyn Partition>, ArchiveError> {
        if let Some(base) = self.snapshot_before(partition, target).await? {
            return self.state(partition, base).await;
        }
        let beginning: Option<i64> = sqlx::query_scalar(
            "SELECT first_index FROM log_entries WHERE partition = $1 ORDER BY last_index LIMIT 1",
        )
        .bind(partition_number(partition.0))
        .fetch_optional(&mut self.connection)
        .await?;
        let is_empty = beginning.is_none() && target.upto_index == 0;
        if is_empty || beginning.is_some_and(|first| first <= 1) {
            return Ok(self.application.kind().space().begin(partition));
        }
        let earliest: Option<(i64, i64)> = sqlx::query_as(
            "SELECT log_index, (extract(epoch FROM at) * 1000)::bigint FROM log_snapshots
             WHERE partition = $1 ORDER BY log_index LIMIT 1",
        )
        .bind(partition_number(partition.0))
        .fetch_optional(&mut self.connection)
        .await?;
        Err(ArchiveError::TooEarly {
            partition,
            wanted: target.to_string(),
            earliest: earliest.map_or("none is archived at all".to_owned(), |(index, at_ms)| {
                let at = Timestamp::from_millis(index_of(at_ms));
                format!("the earliest is at entry {index}, of {at} since the epoch")
            }),
        })
    }
}

/// See [`ArchiveReader::blocks`].
pub(super) async fn read_blocks(
    connection: &mut PgConnection,
    keys: &Arc<KeyRing>,
    partition: PartitionId,
    after_index: u64,
) -> Result<Vec<ArchivedBlock>, sqlx::Error> {
    type Row = (i64, i64, Option<i64>, Option<i64>, Option<Vec<u8>>, Vec<u8>);
    let query = sqlx::query_as(
        "SELECT first_index, last_index, (extract(epoch FROM first_at) * 1000)::bigint,
                hash_index, state_hash, entries
         FROM (SELECT *, sum(octet_length(entries)) OVER (ORDER BY last_index)
                         - octet_length(entries) AS bytes_before
               FROM log_entries WHERE partition = $1 AND last_index > $2
               ORDER BY last_index LIMIT $3) page
         WHERE bytes_before < $4 ORDER BY last_index",
    )
    .bind(partition_number(partition.0))
    .bind(log_index(after_index))
    .bind(PAGE_BLOCKS_MAX)
    .bind(PAGE_BYTES);
    let rows: Vec<Row> = within(READ_TIMEOUT, query.fetch_all(connection)).await?;
    let blocks =
        rows.into_iter().map(
            |(first, last, first_ms, hash_index, hash, bytes)| ArchivedBlock {
                partition,
                first_index: index_of(first),
                last_index: index_of(last),
                first_at: first_ms.map(|ms| Timestamp::from_millis(index_of(ms))),
                state_hash: hash_index
                    .zip(hash.as_deref().and_then(hash_of))
                    .map(|(index, hash)| (index_of(index), hash)),
                bytes,
                keys: Arc::clone(keys),
            },
        );
    Ok(blocks.collect())
}
