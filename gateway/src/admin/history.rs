//! Streams the change events of one entity from the log.
//!
//! A low-priority thread reads the log, for one request per node at a time; further requests get `overloaded`. Only a few chunks
//! are buffered, and the stream is aborted if the client stops reading.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Path;
use axum::http::{Uri, header};
use axum::response::IntoResponse;
use bytes::Bytes;
use grid::{FeedError, Read};
use grid_core::{Cursor, PartitionId};
use processing_unit::units::RawJson;
use tokio::sync::mpsc;
use uuid::Uuid;

use super::history_line::{HistoryChange, HistoryEnd, HistoryLine};
use crate::connection::http::{self, HttpResult};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::{Shared, SharedState};

/// The approximate size of a response chunk.
const HISTORY_CHUNK_BYTES: usize = 64 << 10;
/// Chunks that are buffered for the client before reading pauses.
const HISTORY_CHUNKS_MAX: usize = 4;
/// The stream is aborted if the client reads nothing for this long.
const HISTORY_STALL_TIMEOUT_MS: u64 = 30_000;

/// Streams the change events of an entity after the log index `?after=`, or from the start. `?facts=all` includes those
/// of its orders, check-ins and sale rules. With `?of=unit` the ID is the partition key of a unit's entity, which need not exist
/// any more.
pub(super) async fn history(shared: SharedState, Path(id): Path<String>, uri: Uri) -> HttpResult {
    let id = http::id(&id)?;
    let after = after_index(uri.query().unwrap_or_default())?;
    let has_parameter = |wanted| {
        uri.query()
            .is_some_and(|query| query.split('&').any(|pair| pair == wanted))
    };
    let is_unit_entity = has_parameter("of=unit");
    let includes_domains = is_unit_entity || has_parameter("facts=all");
    let Ok(permit) = Arc::clone(&shared.admin()?.history_permits).try_acquire_owned() else {
        let text = "this node is busy reading other histories: try again shortly";
        let retry_after_ms = shared.edge.rng.retry_after_ms();
        return Err(Failure::retry_after(ErrorCode::Overloaded, text, retry_after_ms).into());
    };
    let (grid, partition) = (&shared.grid, shared.grid.layout.partition_of(id));
    let upto = match is_unit_entity {
        true => {
            shared
                .hub
                .source
                .position(&shared.hub, partition, Read::Linearizable, grid.deadline())
        }
        false => shared.app.history_end(id),
    };
    let upto = upto.await?;
    let (sender, receiver) = mpsc::channel(HISTORY_CHUNKS_MAX);
    let task_shared = Arc::clone(&shared);
    shared.tasks.spawn_until_stop(async move {
        let _permit = permit;
        let chunks = ChunkWriter {
            sender,
            lines: Vec::new(),
        };
        if write_lines(&task_shared, (id, includes_domains), after, upto, chunks)
            .await
            .is_none()
        {
            tracing::debug!(%id, "the client stopped reading the history");
        }
    });
    let body = futures_util::stream::unfold(receiver, |mut receiver| async {
        let chunk: Bytes = receiver.recv().await?;
        Some((Ok::<_, std::io::Error>(chunk), receiver))
    });
    let content_type = [(header::CONTENT_TYPE, "application/x-ndjson")];
    Ok((content_type, Body::from_stream(body)).into_response())
}

fn after_index(query: &str) -> Result<u64, Failure> {
    let given = query
        .split('&')
        .find_map(|pair| pair.strip_prefix("after="));
    given.map_or(Ok(0), |text| {
        text.parse()
            .map_err(|_| Failure::bad_request("`after` must be a log index"))
    })
}

/// Buffers lines and sends them to the client in chunks.
struct ChunkWriter {
    sender: mpsc::Sender<Bytes>,
    lines: Vec<u8>,
}

impl ChunkWriter {
    /// Returns `None` if the client has disconnected or stalled.
    async fn line(&mut self, line: &HistoryLine<RawJson>) -> Option<()> {
        if let Err(error) = serde_json::to_writer(&mut self.lines, line) {
            tracing::error!(%error, "a line of a history cannot be serialised");
            return None;
        }
        self.lines.push(b'\n');
        if self.lines.len() >= HISTORY_CHUNK_BYTES {
            self.flush().await?;
        }
        Some(())
    }

    async fn flush(&mut self) -> Option<()> {
        let chunk = Bytes::from(std::mem::take(&mut self.lines));
        let stall_timeout = Duration::from_millis(HISTORY_STALL_TIMEOUT_MS);
        self.sender.send_timeout(chunk, stall_timeout).await.ok()
    }
}

/// Returns `None` if the client has disconnected or stalled.
async fn write_lines(
    shared: &Shared,
    (entity, includes_domains): (Uuid, bool),
    after_index: u64,
    upto: Cursor,
    mut chunks: ChunkWriter,
) -> Option<()> {
    let partition: PartitionId = upto.partition;
    let node = shared.node().ok()?;
    let grid_id = Uuid::from_u128(node.grid_id());
    let begin = HistoryLine::Begin {
        grid_id,
        partition,
        after_index,
        upto_index: upto.index,
    };
    chunks.line(&begin).await?;
    let from = Cursor::after_entry(partition, after_index);
    let mut feed = node.follow_in_background(partition, from);
    let mut covered_index = after_index;
    while covered_index < upto.index {
        let slice = match feed.next_erased(shared.kind.space()).await {
            Ok(slice) => slice,
            Err(error) => {
                let end = match error {
                    FeedError::CursorTooOld => HistoryEnd::LogTooShort,
                    FeedError::CursorAhead | FeedError::Stopped => HistoryEnd::Stopped,
                };
                chunks.line(&HistoryLine::End(end)).await?;
                return chunks.flush().await;
            }
        };
        for batch in &slice.batches {
            if batch.index() <= after_index || batch.index() > upto.index {
                continue;
            }
            for (seq, change) in (0u32..).zip(shared.kind.changes(&**batch)) {
                if let Some(json) = shared.app.history_json(change, (entity, includes_domains)) {
                    let log = |error: &_| tracing::error!(%error, "a change cannot be serialised");
                    let line = HistoryLine::Change(Box::new(HistoryChange {
                        index: batch.index(),
                        seq,
                        at_ms: batch.at().as_millis(),
                        change: json.inspect_err(log).ok()?,
                    }));
                    chunks.line(&line).await?;
                }
            }
        }
        covered_index = slice.upto_index.min(upto.index);
        chunks
            .line(&HistoryLine::Covered {
                index: covered_index,
            })
            .await?;
        chunks.flush().await?;
    }
    let end = HistoryLine::End(HistoryEnd::Complete);
    chunks.line(&end).await?;
    chunks.flush().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_must_be_a_log_index() {
        assert_eq!(after_index(""), Ok(0));
        assert_eq!(after_index("x=1&after=17"), Ok(17));
        for bad in ["after=", "after=-1", "after=3:17:0"] {
            assert!(after_index(bad).is_err(), "{bad}");
        }
    }
}
