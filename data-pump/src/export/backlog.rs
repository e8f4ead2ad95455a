//! The exporter's fallback source: reads change events from the database once the log is truncated past them. They are in
//! `changes`, `space_history`, or the dead-letter tables with the reason `rejected` or `behind` (blocked by an earlier rejected change).
//!
//! A node reads one page at a time, over a connection of its own that it closes afterwards. The pump's connections stay free.

use std::sync::OnceLock;
use std::time::Duration;

use async_recursion::async_recursion;
use futures_util::TryStreamExt;
use grid_core::{Cursor, PartitionId};
use sqlx::{Connection, Executor, PgConnection};
use tokio::sync::Mutex;
use uuid::Uuid;

use super::checkpoint::Checkpoint;
use super::cloud_event::{Encoder, Message};
use super::error::ExportError;
use crate::columns::{index_of, log_index, partition_number};
use crate::database::Address;
use crate::history::EncodedChange;

/// A page ends at the first of these limits: rows read, log entries scanned, bytes of encoded events.
const PAGE_ROWS_MAX: i64 = 4_096;
const PAGE_ENTRIES_MAX: u64 = 20_000;
const PAGE_BYTES_MAX: usize = 4 << 20;
/// The timeout for one page, with its connection.
const PAGE_TIMEOUT: Duration = Duration::from_secs(60);

/// A page's queries share one snapshot, because a retried dead letter moves between the tables.
const SESSION: &str = "SET jit = off; BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY";

/// The pump's checkpoint, and the index up to which changes may be missing: expired, never kept, or skipped by a table refill.
const EXTENT: &str = "SELECT c.applied_index, greatest(c.filled_index, cut.last_index, gap.last_index)
     FROM pump_checkpoint c LEFT JOIN audit_cut cut USING (partition) LEFT JOIN space_export_gaps gap USING (partition)
     WHERE c.partition = $1 AND c.grid_id = $2";

/// Selects one page of changes. It skips dead letters of row conflicts, whose changes are also in `changes`.
const PAGE: &str = "SELECT log_index, seq, (extract(epoch FROM at) * 1000)::bigint, payload FROM (
         (SELECT log_index, seq, at, payload::text AS payload FROM changes
          WHERE partition = $1 AND (log_index, seq) > ($2, $3) AND log_index <= $4
            AND (kind <> 'unit_stored' OR payload #>> '{Domain,Units,Space,is_exported}' = 'true')
            AND at >= to_timestamp($5::bigint / 1000)
          ORDER BY log_index, seq LIMIT $6)
         UNION ALL (SELECT log_index, seq, at, payload::text FROM space_history
          WHERE partition = $1 AND (log_index, seq) > ($2, $3) AND log_index <= $4
            AND payload #>> '{Domain,Units,Space,is_exported}' = 'true'
          ORDER BY log_index, seq LIMIT $6)
         UNION ALL SELECT log_index, seq, at, payload FROM dead_letter
         WHERE partition = $1 AND (log_index, seq) > ($2, $3) AND log_index <= $4 AND reason IN ('rejected', 'behind')
         UNION ALL SELECT log_index, seq, at, payload FROM dead_letter_dropped
         WHERE partition = $1 AND (log_index, seq) > ($2, $3) AND log_index <= $4 AND reason IN ('rejected', 'behind')
     ) AS page ORDER BY log_index, seq LIMIT $6";

/// The lowest index of all restores between the grid `$1` and the grid `$2`, which owns the database now.
const RESTORED_AT: &str = "SELECT min((indexes ->> $3)::bigint) FROM grid_restores
     WHERE continued AND EXISTS (SELECT FROM pump_checkpoint WHERE grid_id = $2)
       AND restore_id >= (SELECT min(restore_id) FROM grid_restores WHERE continued AND from_grid = $1)";

/// The selected events of a range of the log.
pub(super) struct Page {
    pub(super) messages: Vec<Message>,
    /// The end of the range.
    pub(super) upto: Cursor,
    /// If the database may lack events of the range: the index of the last such entry. No page reaches beyond that entry.
    pub(super) incomplete_upto: Option<u64>,
    /// Whether the range ends at the pump's checkpoint.
    pub(super) is_last: bool,
}

/// The pump's database, if the node has one.
pub(super) struct Backlog {
    expects_database: bool,
    url: OnceLock<String>,
    /// Held while a connection is open.
    connection_lock: Mutex<()>,
}

impl Backlog {
    pub(super) fn new(expects_database: bool) -> Self {
        Self {
            expects_database,
            url: OnceLock::new(),
            connection_lock: Mutex::new(()),
        }
    }

    pub(super) fn use_database(&self, url: &str) {
        self.url.get_or_init(|| url.to_owned());
    }

    async fn connect(&self) -> Result<PgConnection, ExportError> {
        let unknown = || ExportError::Database("this node has no database yet".to_owned());
        let address = Address::parse(self.url.get().ok_or_else(unknown)?)?;
        let mut connection = address.connect("spacegrid-export").await?;
        connection.execute(SESSION).await?;
        Ok(connection)
    }

    /// Runs `reading` under the connection lock and within the timeout. Returns `None` if the node runs without a database.
    async fn run_exclusively<T>(
        &self,
        reading: impl Future<Output = Result<Option<T>, ExportError>>,
    ) -> Result<Option<T>, ExportError> {
        if !self.expects_database {
            return Ok(None);
        }
        let _guard = self.connection_lock.lock().await;
        let read = tokio::time::timeout(PAGE_TIMEOUT, reading).await;
        read.map_err(|_| ExportError::Database("the query has timed out".to_owned()))?
    }

    /// The index up to which the grid `own` has the log of the grid `other`. `None` if `own` was not restored from `other`.
    #[async_recursion]
    pub(super) async fn restored_at(
        &self,
        other: Uuid,
        own: Uuid,
        partition: PartitionId,
    ) -> Result<Option<u64>, ExportError> {
        let reading = async {
            let mut connection = self.connect().await?;
            let index: Option<i64> = sqlx::query_scalar(RESTORED_AT)
                .bind(other)
                .bind(own)
                .bind(partition.to_string())
                .fetch_one(&mut connection)
                .await?;
            connection.close().await?;
            Ok(index.map(index_of))
        };
        self.run_exclusively(Box::pin(reading)).await
    }

    /// The page that follows `checkpoint`. `None` if the database has no later changes.
    #[async_recursion]
    pub(super) async fn page(
        &self,
        encoder: &Encoder,
        checkpoint: &Checkpoint,
    ) -> Result<Option<Page>, ExportError> {
        let reading = async {
            let mut connection = self.connect().await?;
            let page = read_page(&mut connection, encoder, checkpoint).await?;
            connection.close().await?;
            Ok(page)
        };
        self.run_exclusively(Box::pin(reading)).await
    }
}

async fn read_page(
    connection: &mut PgConnection,
    encoder: &Encoder,
    checkpoint: &Checkpoint,
) -> Result<Option<Page>, ExportError> {
    let after = checkpoint.position;
    let partition = after.partition;
    let extent: Option<(i64, i64)> = sqlx::query_as(EXTENT)
        .bind(partition_number(partition.0))
        .bind(encoder.grid_id)
        .fetch_optional(&mut *connection)
        .await?;
    let unwritten = || ExportError::Database("the pump has not written this partition".to_owned());
    let (written, incomplete) = extent.ok_or_else(unwritten)?;
    let is_ahead = |index: &u64| Cursor::after_entry(partition, *index) > after;
    let Some(written) = Some(index_of(written)).filter(is_ahead) else {
        return Ok(None);
    };
    let incomplete_upto = Some(index_of(incomplete)).filter(is_ahead);
    let last_index = incomplete_upto.unwrap_or(written);
    let last_index = last_index.min(after.index.saturating_add(PAGE_ENTRIES_MAX));
    let mut page = Page {
        messages: Vec::new(),
        upto: Cursor::after_entry(partition, last_index),
        incomplete_upto,
        is_last: last_index == written,
    };
    let since_ms = encoder.since_ms.max(checkpoint.skips_before_ms(page.upto));
    let mut rows = sqlx::query_as::<_, EncodedChange>(PAGE)
        .bind(partition_number(partition.0))
        .bind(log_index(after.index))
        .bind(i32::try_from(after.seq).unwrap_or(i32::MAX))
        .bind(log_index(last_index))
        .bind(i64::try_from(since_ms).unwrap_or(i64::MAX))
        .bind(PAGE_ROWS_MAX)
        .fetch(connection);
    let (mut count, mut bytes) = (0, 0);
    while let Some(row) = rows.try_next().await? {
        let cursor = Cursor {
            partition,
            index: row.index,
            seq: row.seq,
        };
        // The decoder's message could quote personal data.
        let decoded = encoder.application.decode_change(&row.change);
        let change = decoded.map_err(|_| {
            ExportError::Database(format!(
                "the change {cursor} cannot be decoded; it was edited, or a newer build wrote it"
            ))
        })?;
        if !checkpoint.skips(cursor, row.at.as_millis())
            && let Some(message) = encoder.encode((cursor, row.at), &*change)?
        {
            bytes += message.body.len();
            page.messages.push(message);
        }
        count += 1;
        if count == PAGE_ROWS_MAX || bytes >= PAGE_BYTES_MAX {
            (page.upto, page.is_last) = (cursor, false);
            break;
        }
    }
    Ok(Some(page))
}
