//! Resumes a subscription from a client's cursor, by finding the events that the client has missed.
//!
//! ```text
//!   this gateway's memory ──► the partition's memory ──► its log, replayed on a copy of the whole partition
//!                             one query at a time        one at a time, rate-limited per address
//! ```
//!
//! Replayed events are cached in the gateway, so clients that waited for the same range need no replay of their own.
//!
//! A client from another gateway may be ahead of this one. It continues from its own cursor once that is confirmed to belong to
//! this history, or gets a retryable error. It never receives an older state.

use std::net::IpAddr;
use std::time::{Duration, Instant};

use bytes::Bytes;
use grid::{FeedError, Reach, Read};
use grid_core::Cursor;
use grid_core::erased::Batch;
use processing_unit::AnyChange;

use super::hub::Hub;
use crate::failure::Failure;
use crate::grid::Grid;
use crate::observe::ResumedFrom;
use crate::protocol::code::ErrorCode;
use crate::protocol::topic::Topic;

/// A resuming client's cursor may be at most this many log entries old, else it gets a snapshot.
const REPLAY_ENTRIES_MAX: u64 = 1_000_000;
/// A replay that takes longer, including the wait for the lock, falls back to a snapshot.
const REPLAY_TIMEOUT_MS: u64 = 5_000;
/// For a cursor ahead of this gateway: the timeout for the nearest replica to reach it, and then again for querying the leader.
const CATCH_UP_TIMEOUT_MS: u64 = 2_000;

/// The position from which a client wants to resume.
#[derive(Clone, Debug, Default)]
pub struct ResumeRequest {
    /// The last cursor that the client received.
    pub from: Option<String>,
    /// The epoch that the cursor belongs to.
    pub epoch: Option<String>,
}

#[derive(Clone, Copy, Debug)]
pub enum SubscriptionStart {
    /// With a snapshot, because the client sent no cursor.
    NoCursor,
    /// With the events after the client's cursor.
    Since(ClientCursor),
    /// With a snapshot, because the cursor belongs to another epoch.
    OtherEpoch,
}

/// The parsed cursor of a resuming client.
#[derive(Clone, Copy, Debug)]
pub struct ClientCursor {
    pub upto: Cursor,
    /// Whether the client sent this grid's epoch with the cursor.
    has_current_epoch: bool,
}

impl ResumeRequest {
    pub fn read(&self, grid: &Grid, topic: Topic) -> Result<SubscriptionStart, Failure> {
        let Some(from) = &self.from else {
            return Ok(SubscriptionStart::NoCursor);
        };
        let is_other_epoch = |epoch: &String| *epoch != grid.epoch;
        if self.epoch.as_ref().is_some_and(is_other_epoch) {
            return Ok(SubscriptionStart::OtherEpoch);
        }
        let partition = grid.layout.partition_of(topic.id());
        let cursor = from.parse::<Cursor>().ok();
        let upto = cursor.filter(|cursor| cursor.partition == partition);
        Ok(SubscriptionStart::Since(ClientCursor {
            upto: upto
                .ok_or_else(|| Failure::bad_request("`from` is not a cursor of this topic"))?,
            has_current_epoch: self.epoch.is_some(),
        }))
    }
}

/// Why the events after a cursor cannot be replayed.
#[derive(Debug)]
pub enum ReplayError {
    /// The events are gone, too many or too slow to read, or the cursor belongs to another history. The client gets a snapshot instead.
    NeedsSnapshot,
    /// The events are no longer in memory, but may be in the log.
    NotInMemory,
    /// A temporary failure. The client gets this error, with a retry delay.
    Retryable(Failure),
}

/// The messages that a client has missed, and the cursor after which live events follow.
pub type MissedMessages = (Vec<Bytes>, Cursor);

impl Hub {
    /// Finds the events after a client's cursor: in the gateway's cache through `cached`, or else in the grid through `read`.
    pub async fn find_missed<F>(
        &self,
        (topic, address): (Topic, IpAddr),
        (last_seen, registered): (ClientCursor, Cursor),
        cached: impl Fn() -> Option<MissedMessages>,
        read: impl Fn(Reach) -> F,
    ) -> Result<MissedMessages, ReplayError>
    where
        F: Future<Output = Result<MissedMessages, ReplayError>>,
    {
        if let Some(cached) = cached() {
            return Ok(cached);
        }
        // Handled before taking a lock, so that a cursor from the future blocks no other client.
        if last_seen.upto.index > registered.index {
            let live_after = self.verify_cursor_ahead(last_seen).await?;
            self.metrics.resumed(ResumedFrom::Grid);
            return Ok((Vec::new(), live_after));
        }
        {
            let _guard = self.query_lock_of(topic.id()).await;
            if let Some(cached) = cached() {
                return Ok(cached);
            }
            match read(Reach::Memory).await {
                Err(ReplayError::NotInMemory) => {}
                result => return result,
            }
        }
        let reading = async {
            let _guard = self
                .partition(registered.partition)
                .log_replay_lock
                .lock()
                .await;
            // The previous lock holder may have cached the range.
            if let Some(cached) = cached() {
                return Ok(cached);
            }
            self.edge.replay(address).map_err(ReplayError::Retryable)?;
            read(Reach::Log).await
        };
        let timeout = Duration::from_millis(REPLAY_TIMEOUT_MS);
        let read = tokio::time::timeout(timeout, reading).await;
        read.unwrap_or(Err(ReplayError::NeedsSnapshot))
    }

    /// The retryable error for a client that is ahead of this gateway. A snapshot would move its state backwards.
    fn behind_client_error(&self) -> Failure {
        let text =
            "this gateway is behind your cursor: subscribe again later, or at another gateway";
        let retry_after_ms = self.edge.rng.retry_after_ms();
        Failure::retry_after(ErrorCode::Unavailable, text, retry_after_ms)
    }

    /// Verifies a cursor that is ahead of this gateway: waits for the nearest replica to reach it, or else queries the leader.
    async fn verify_cursor_ahead(&self, last_seen: ClientCursor) -> Result<Cursor, ReplayError> {
        let from = last_seen.upto;
        let query = |read| {
            let deadline = Instant::now() + Duration::from_millis(CATCH_UP_TIMEOUT_MS);
            self.source.position(self, from.partition, read, deadline)
        };
        if query(Read::AtLeast(from)).await.is_ok() {
            return Ok(from);
        }
        match query(Read::Linearizable).await {
            Ok(position) if position >= from => Ok(from),
            Ok(_) if !last_seen.has_current_epoch => Err(ReplayError::NeedsSnapshot),
            // The leader may apply an entry later than the replica from which the client received it.
            Ok(_) | Err(_) => Err(ReplayError::Retryable(self.behind_client_error())),
        }
    }
}

/// Calls `visit` for every change after `from` and up to `registered`, and fails if it returns false. Returns the cursor that has
/// been covered.
pub async fn replay(
    hub: &Hub,
    (from, registered): (Cursor, Cursor),
    reach: Reach,
    mut visit: impl FnMut(Cursor, &dyn Batch, &dyn AnyChange) -> bool,
) -> Result<Cursor, ReplayError> {
    if from >= registered {
        return Ok(from);
    }
    if registered.index - from.index > REPLAY_ENTRIES_MAX {
        return Err(ReplayError::NeedsSnapshot);
    }
    // The cursor's own entry is read again: it had changes, so the feed has something to return.
    let start = match (from.seq, from.index.checked_sub(1)) {
        (u32::MAX, _) | (_, None) => from,
        (_, Some(before)) => Cursor::after_entry(from.partition, before),
    };
    let kind = hub.source.codec().kind();
    let mut feed = hub.grid.client.replay(from.partition, start, reach);
    let read = async {
        let mut covered = start.index;
        while covered < registered.index {
            let slice = match feed.next_erased(kind.space()).await {
                Ok(slice) => slice,
                Err(FeedError::CursorTooOld) if reach == Reach::Memory => {
                    return Err(ReplayError::NotInMemory);
                }
                Err(FeedError::CursorTooOld | FeedError::CursorAhead | FeedError::Stopped) => {
                    return Err(ReplayError::NeedsSnapshot);
                }
            };
            covered = slice.upto_index;
            for batch in &slice.batches {
                for (seq, change) in kind.changes(&**batch).enumerate() {
                    let cursor = Cursor {
                        partition: from.partition,
                        index: batch.index(),
                        seq: u32::try_from(seq).unwrap_or(u32::MAX),
                    };
                    let is_in_range = cursor > from && cursor <= registered;
                    if is_in_range && !visit(cursor, &**batch, change) {
                        return Err(ReplayError::NeedsSnapshot);
                    }
                }
            }
        }
        Ok(registered)
    };
    tokio::time::timeout(Duration::from_millis(REPLAY_TIMEOUT_MS), read)
        .await
        .unwrap_or(Err(ReplayError::NeedsSnapshot))
}
