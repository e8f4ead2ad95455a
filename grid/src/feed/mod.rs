//! The change feed: a partition's change events, in order. Recent events come from memory, and older ones from a replay of the
//! log. A node without a replica streams them from a peer.
//!
//! A replay ([`history`]) restores the newest snapshot at or before the cursor, or starts from the empty state
//! if the log is complete. It applies the log on a blocking thread. Once it reaches the range of the in-memory
//! ring buffer, the reader continues from there.
//!
//! Invariants: a reader receives every change event after its cursor once and in order, or an error. This also
//! holds if it cancels a read and reads again. Only a few replays run on a node at a time, because each holds
//! one partition's state in memory.

pub(crate) mod filtered;
mod history;
mod pace;
pub(crate) mod pieces;

use std::any::Any;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use grid_core::erased::{self, Batch, SpaceKind};
use grid_core::wire_codec::Prefix;
use grid_core::{ChangeBatch, Cursor, PartitionId, Space, codec};
use tokio::sync::watch;

use crate::platform::monotonic_now;
use crate::raft::Group;
use crate::replica::state::{RecentChanges, ReplicaState, resume_after};
use crate::snapshot::SnapshotStore;
use crate::transport::{StreamReceiver, StreamSender};

use history::HistoryReplay;
pub(crate) use history::ReplaySlots;
pub use pace::Reach;
pub(crate) use pace::ReplayPriority;

const FRESHNESS_CHECK_PERIOD: Duration = Duration::from_millis(500);

/// The change events of a range of consecutive entries.
#[derive(Clone, Debug)]
pub struct FeedSlice<C> {
    /// The batches, in log order. An entry without change events has no batch. The first batch may begin with events at or before
    /// the cursor's `seq`, which the caller must skip.
    pub batches: Vec<Arc<ChangeBatch<C>>>,
    /// Every entry up to this index is covered.
    pub upto_index: u64,
}

/// A [`FeedSlice`] for a reader that cannot name the space's types.
#[derive(Clone)]
pub struct ErasedSlice {
    /// See [`FeedSlice::batches`].
    pub batches: Vec<Arc<dyn Batch>>,
    /// Every entry up to this index is covered.
    pub upto_index: u64,
}

type DecodeBatches<'a> = &'a (dyn Fn(&[u8]) -> Prefix<'_, Vec<Arc<dyn Batch>>> + Sync);

type CastBatch<B> = fn(Arc<dyn Batch>) -> Result<B, FeedError>;

fn typed<S: Space>(batch: Arc<dyn Batch>) -> Result<Arc<ChangeBatch<S::Change>>, FeedError> {
    let batch: Arc<dyn Any + Send + Sync> = batch;
    batch.downcast().map_err(|_| FeedError::Stopped)
}

/// The reason why a feed cannot continue.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
pub enum FeedError {
    /// The log no longer reaches back to the cursor. Take a snapshot and follow from there.
    #[error("the log no longer reaches back to the cursor")]
    CursorTooOld,
    /// The cursor is beyond the end of the log, so it belongs to a different history. Take a snapshot.
    #[error("the cursor is beyond the end of the log")]
    CursorAhead,
    /// The replica has stopped, is unreachable or, for a filtered feed, is stale. Follow again later from the same cursor.
    #[error("the replica has stopped")]
    Stopped,
}

impl FeedError {
    /// Whether following again from the same cursor may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Stopped)
    }
}

/// Decodes one message of a feed stream, the encoding of a `Result<(Vec<ChangeBatch<C>>, u64), FeedError>`, into its batches
/// and the last index that they cover.
///
/// # Errors
/// The peer's error, or [`FeedError::Stopped`] for a malformed message.
pub(crate) fn decode_slice<B>(
    message: &[u8],
    decode_batches: impl FnOnce(&[u8]) -> Prefix<'_, Vec<B>>,
) -> Result<(Vec<B>, u64), FeedError> {
    let malformed = |_| FeedError::Stopped;
    let (status, rest) =
        codec::decode_prefix::<Result<(), FeedError>>(message).map_err(malformed)?;
    if let Err(error) = status {
        codec::check_end(rest).map_err(malformed)?;
        return Err(error);
    }
    let (batches, rest) = decode_batches(rest).map_err(malformed)?;
    Ok((batches, codec::decode(rest).map_err(malformed)?))
}

/// A slice as it arrives from a replica.
pub(crate) enum Slice {
    /// From the local replica.
    Local {
        batches: Vec<Arc<dyn Batch>>,
        upto_index: u64,
    },
    /// An encoded message from another node; see [`decode_slice`].
    Remote(Bytes),
}

/// The parts of the node that a local reader uses.
#[derive(Clone)]
pub(crate) struct FeedSource {
    pub(crate) replica: Arc<ReplicaState>,
    pub(crate) group: Group,
    pub(crate) snapshots: SnapshotStore,
    pub(crate) replays: ReplaySlots,
    pub(crate) priority: ReplayPriority,
}

/// The source of a reader's change events.
enum Origin {
    Local {
        source: FeedSource,
        applied: watch::Receiver<u64>,
        replaying: Replaying,
    },
    Remote {
        sender: StreamSender,
        receiver: StreamReceiver,
        /// The last slice has not been acknowledged yet.
        ack_pending: bool,
        pieces: pieces::Reassembler,
    },
    Unavailable,
}

/// A running replay step, which returns the replay and its next slice.
type Step = BoxFuture<'static, Result<(HistoryReplay, Slice), FeedError>>;

/// The state of a local reader's replay between calls. A step whose caller was cancelled is kept, so the next call resumes it
/// instead of restoring the snapshot again.
enum Replaying {
    No,
    Paused(Box<HistoryReplay>),
    Running(Step),
}

/// A reader of one partition's change events.
pub struct Feed<S: Space> {
    reader: Reader,
    space: PhantomData<fn() -> S>,
}

impl<S: Space> std::fmt::Debug for Feed<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Feed({})", self.reader.cursor)
    }
}

impl<S: Space> Feed<S> {
    /// Wraps an untyped reader, whose change events must belong to the space `S`.
    pub(crate) fn of(reader: Reader) -> Self {
        Self {
            reader,
            space: PhantomData,
        }
    }

    /// Whether the feed was opened without a cursor and does not know its start position yet. The first slice
    /// is then empty and sets the position.
    #[must_use]
    pub fn is_unplaced(&self) -> bool {
        self.reader.is_cursor_unknown
    }

    /// Whether the feed streams from another node.
    pub(crate) fn is_remote(&self) -> bool {
        matches!(self.reader.origin, Origin::Remote { .. })
    }

    /// The position up to which the feed has returned change events.
    #[must_use]
    pub fn cursor(&self) -> Cursor {
        self.reader.cursor
    }

    /// Waits for the next change events and returns them, at most 4,096 batches per slice. This is cancel safe: dropping the
    /// future loses no events, and the next call resumes at the same position.
    pub async fn next(&mut self) -> Result<FeedSlice<S::Change>, FeedError> {
        let slice = self.reader.next().await?;
        let decode = erased::decode_batches::<S>;
        let (batches, upto_index) = self.reader.accept(slice, &decode, typed::<S>)?;
        Ok(FeedSlice {
            batches,
            upto_index,
        })
    }

    /// Like [`Self::next`], in a grid that runs the space `kind`, which need not be `S`.
    pub async fn next_erased(&mut self, kind: &dyn SpaceKind) -> Result<ErasedSlice, FeedError> {
        let slice = self.reader.next().await?;
        let (batches, upto_index) =
            self.reader
                .accept(slice, &|bytes| kind.decode_batches(bytes), Ok)?;
        Ok(ErasedSlice {
            batches,
            upto_index,
        })
    }
}

/// A type-erased reader of one partition's change events.
pub(crate) struct Reader {
    origin: Origin,
    cursor: Cursor,
    /// The cursor is not known yet. The peer sends it with the first slice.
    is_cursor_unknown: bool,
    /// Set for a reader that stops when its source is stale.
    next_check: Option<Instant>,
    /// See [`Self::limited_to`].
    remote_bytes_left: Option<usize>,
}

impl Reader {
    /// A reader of this node's replica.
    pub(crate) fn local(source: FeedSource, from: Option<Cursor>) -> Self {
        let partition = source.replica.partition();
        let applied = source.replica.applied();
        let applied_index = *applied.borrow();
        let cursor = from.unwrap_or(Cursor::after_entry(partition, applied_index));
        Self {
            origin: Origin::Local {
                source,
                applied,
                replaying: Replaying::No,
            },
            cursor,
            is_cursor_unknown: false,
            next_check: None,
            remote_bytes_left: None,
        }
    }

    /// A reader of a stream from a peer. Without `from`, it starts at the peer's current position.
    pub(crate) fn remote(
        (sender, receiver): (StreamSender, StreamReceiver),
        partition: PartitionId,
        from: Option<Cursor>,
    ) -> Self {
        Self {
            origin: Origin::Remote {
                sender,
                receiver,
                ack_pending: false,
                pieces: pieces::Reassembler::default(),
            },
            cursor: from.unwrap_or(Cursor::after_entry(partition, 0)),
            is_cursor_unknown: from.is_none(),
            next_check: None,
            remote_bytes_left: None,
        }
    }

    /// A reader for a partition without a reachable replica. Every read fails with [`FeedError::Stopped`].
    pub(crate) fn unavailable(partition: PartitionId, from: Option<Cursor>) -> Self {
        Self {
            origin: Origin::Unavailable,
            cursor: from.unwrap_or(Cursor::after_entry(partition, 0)),
            is_cursor_unknown: from.is_none(),
            next_check: None,
            remote_bytes_left: None,
        }
    }

    /// Makes a replay fail with [`FeedError::Stopped`] once a peer has sent more than `bytes_max`.
    pub(crate) fn limited_to(mut self, bytes_max: Option<usize>) -> Self {
        self.remote_bytes_left = bytes_max;
        self
    }

    /// Makes reads fail with [`FeedError::Stopped`] once the local replica is stale, or the remote node does not answer. That node
    /// checks its own replica.
    pub(crate) fn stop_when_stale(&mut self) {
        self.next_check = Some(monotonic_now());
    }

    /// The position up to which change events have been read.
    pub(crate) fn cursor(&self) -> Cursor {
        self.cursor
    }

    /// Returns a slice's batches and last index. The cursor advances only if decoding and casting succeed.
    fn accept<B>(
        &mut self,
        slice: Slice,
        decode: DecodeBatches,
        cast: CastBatch<B>,
    ) -> Result<(Vec<B>, u64), FeedError> {
        let (batches, upto_index) = match slice {
            Slice::Local {
                batches,
                upto_index,
            } => (batches, upto_index),
            Slice::Remote(message) => decode_slice(&message, decode)?,
        };
        let batches = batches.into_iter().map(cast).collect::<Result<_, _>>()?;
        self.advance_past(upto_index);
        Ok((batches, upto_index))
    }

    pub(crate) fn advance_past(&mut self, upto_index: u64) {
        self.cursor = Cursor::after_entry(self.cursor.partition, upto_index);
        self.is_cursor_unknown = false;
    }

    /// See [`Feed::next`]. The caller must call [`Self::advance_past`] after it has consumed the slice.
    pub(crate) fn next(&mut self) -> BoxFuture<'_, Result<Slice, FeedError>> {
        let after = resume_after(self.cursor);
        Box::pin(async move {
            while let Some(due) = self.next_check {
                let now = monotonic_now();
                if due > now {
                    if let Ok(slice) =
                        tokio::time::timeout_at(due.into(), self.origin.next(after)).await
                    {
                        return slice;
                    }
                } else if self.origin.is_fresh() {
                    self.next_check = Some(now + FRESHNESS_CHECK_PERIOD);
                } else {
                    return Err(FeedError::Stopped);
                }
            }
            let slice = self.origin.next(after).await?;
            if let (Slice::Remote(message), Some(left)) = (&slice, &mut self.remote_bytes_left) {
                *left = left.checked_sub(message.len()).ok_or(FeedError::Stopped)?;
            }
            Ok(slice)
        })
    }
}

impl Origin {
    fn is_fresh(&self) -> bool {
        match self {
            Self::Local { source, .. } => source.group.is_fresh(),
            Self::Remote { sender, .. } => sender.is_responsive(),
            Self::Unavailable => false,
        }
    }

    /// Cancel safe.
    async fn next(&mut self, after: u64) -> Result<Slice, FeedError> {
        match self {
            Self::Local {
                source,
                applied,
                replaying,
            } => next_local(source, applied, replaying, after).await,
            Self::Remote {
                sender,
                receiver,
                ack_pending,
                pieces,
            } => loop {
                if let Some(message) = pieces.join(next_frame(sender, receiver, ack_pending).await?)
                {
                    return Ok(Slice::Remote(message));
                }
            },
            Self::Unavailable => Err(FeedError::Stopped),
        }
    }
}

async fn next_local(
    source: &FeedSource,
    applied: &mut watch::Receiver<u64>,
    replaying: &mut Replaying,
    after: u64,
) -> Result<Slice, FeedError> {
    loop {
        let applied_index = *applied.borrow_and_update();
        if !source.replica.is_in_service() {
            return Err(FeedError::Stopped);
        }
        match source.replica.recent(after) {
            RecentChanges::Slice(batches, upto_index) => {
                *replaying = Replaying::No;
                return Ok(Slice::Local {
                    batches,
                    upto_index,
                });
            }
            RecentChanges::Ahead => return Err(FeedError::CursorAhead),
            RecentChanges::TooOld if source.priority == ReplayPriority::Never => {
                return Err(FeedError::CursorTooOld);
            }
            RecentChanges::TooOld => {
                return next_from_replay(source, replaying, after, applied_index).await;
            }
            RecentChanges::Nothing => {
                // A replay that has reached the present must free its slot, even if no further change arrives.
                *replaying = Replaying::No;
                if source.replica.fault().is_some() || applied.changed().await.is_err() {
                    return Err(FeedError::Stopped);
                }
            }
        }
    }
}

async fn next_from_replay(
    source: &FeedSource,
    replaying: &mut Replaying,
    after: u64,
    applied_index: u64,
) -> Result<Slice, FeedError> {
    let step = match std::mem::replace(replaying, Replaying::No) {
        Replaying::Running(step) => step,
        Replaying::Paused(replay) if replay.is_at(after) => {
            Box::pin(replay.step(after, applied_index))
        }
        Replaying::Paused(_) | Replaying::No => {
            let source = source.clone();
            Box::pin(async move {
                HistoryReplay::begin(source, after)
                    .await?
                    .step(after, applied_index)
                    .await
            })
        }
    };
    *replaying = Replaying::Running(step);
    let done = match replaying {
        Replaying::Running(step) => step.await,
        Replaying::Paused(_) | Replaying::No => return Err(FeedError::Stopped),
    };
    *replaying = Replaying::No;
    let (replay, slice) = done?;
    *replaying = Replaying::Paused(Box::new(replay));
    Ok(slice)
}

async fn next_frame(
    sender: &StreamSender,
    receiver: &mut StreamReceiver,
    ack_pending: &mut bool,
) -> Result<Bytes, FeedError> {
    // The acknowledgement opens the sender's window for one more slice. It is sent before the next receive, not after the
    // previous one, so that there is no await at which a cancellation could lose a received slice.
    if *ack_pending {
        let acknowledged = sender.send(Bytes::new()).await;
        acknowledged.map_err(|_| FeedError::Stopped)?;
        *ack_pending = false;
    }
    let message = receiver.recv().await.ok_or(FeedError::Stopped)?;
    let message = message.map_err(|_| FeedError::Stopped)?;
    *ack_pending = true;
    Ok(message)
}
