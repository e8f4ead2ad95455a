//! Sends a follower its entries, without waiting for earlier ones to be synced.
//!
//! Current entries share the control lane's writes with other messages. Entries for a follower that is catching up, and very large
//! ones, take the bulk lane, so that no heartbeat waits behind them. The lane changes only when every append has its reply, which
//! keeps the appends in order.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{Stream, stream};
use grid_core::codec;
use openraft::raft::{AppendError, ConflictHint};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_util::task::AbortOnDropHandle;

use super::acknowledgements::Acknowledgements;
use super::end_of_log::fetch_vote_and_log;
use super::pacing::{FollowerProgress, PacedAppends};
use super::types::{Append, AppendResult, TypeConfig, Vote, last_of};
use super::wire::{self, SERVICE_APPEND_STREAM};
use crate::platform::{Utilisation, boot_clock_now};
use crate::transport::{Lane, StreamReceiver, StreamSender, Transport, TransportError};

/// Bounds the unanswered appends, which wait in the follower's memory. Each takes one slot, and one more per [`SLOT_BYTES`].
const SLOTS: u32 = 256;
const SLOT_BYTES: usize = 32 << 10;
/// A larger append takes the bulk lane.
const CONTROL_BYTES_MAX: usize = 256 << 10;
/// The time that a follower has to sync an append that has arrived.
const SYNC_WAIT: Duration = Duration::from_secs(5);
const HINT_WAIT: Duration = Duration::from_secs(1);

/// One group's replica on another node.
#[derive(Clone)]
pub(super) struct Follower {
    pub(super) transport: Transport,
    pub(super) node: u64,
    pub(super) group: u32,
    pub(super) acknowledged: Arc<Acknowledgements>,
}

/// An append that awaits its reply.
struct Sent {
    vote: Vote,
    at: Instant,
    /// Set for the first append on a lane.
    receiver: Option<StreamReceiver>,
    _slots: OwnedSemaphorePermit,
}

type SentQueue = mpsc::Sender<Result<Sent, TransportError>>;

impl Follower {
    /// Sends `appends`, and returns their results. The results end after the last append's, or after the first failure.
    pub(super) fn replicate(
        self,
        appends: impl Stream<Item = Append> + Send + Unpin + 'static,
        utilisation: Arc<Utilisation>,
    ) -> impl Stream<Item = Result<AppendResult, TransportError>> + Send {
        let (queue, sent) = mpsc::channel(SLOTS as usize);
        let (follower, progress) = (self.clone(), Arc::<FollowerProgress>::default());
        let appends = PacedAppends::new(appends, Arc::clone(&progress));
        let sending = tokio::spawn(async move {
            if let Err(error) = follower.send(appends, &utilisation, &queue).await {
                let _ = queue.send(Err(error)).await;
            }
        });
        let replies = Replies {
            follower: self,
            sent,
            receiver: None,
            progress,
            seconds: metrics::histogram!("grid_replicate_seconds"),
            _sending: AbortOnDropHandle::new(sending),
        };
        stream::unfold(Some(replies), async |replies| {
            let mut replies = replies?;
            let result = match replies.sent.recv().await? {
                Ok(sent) => replies.receive(sent).await,
                Err(error) => Err(error),
            };
            let continues = matches!(result, Ok(Ok(_)));
            Some((result, continues.then_some(replies)))
        })
    }

    async fn send(
        &self,
        mut appends: PacedAppends<impl Stream<Item = Append> + Unpin>,
        utilisation: &Utilisation,
        queue: &SentQueue,
    ) -> Result<(), TransportError> {
        let slots = Arc::new(Semaphore::new(SLOTS as usize));
        let mut open: Option<(Lane, StreamSender)> = None;
        while let Some(append) = appends.next(utilisation.share()).await {
            let (vote, is_behind) = (append.vote, is_catching_up(&append));
            let bytes = wire::Append::from(append).encode().map_err(closed)?;
            let lane = if is_behind || bytes.len() > CONTROL_BYTES_MAX {
                Lane::Bulk
            } else {
                Lane::Control
            };
            let (sender, receiver) = match &mut open {
                Some((current, sender)) if *current == lane => (&*sender, None),
                open => {
                    drop(slots.acquire_many(SLOTS).await);
                    let header = codec::encode(&self.group).map_err(closed)?;
                    let (sender, receiver) = self.transport.open_stream(
                        self.node,
                        lane,
                        SERVICE_APPEND_STREAM,
                        header.into(),
                    )?;
                    (&open.insert((lane, sender)).1, Some(receiver))
                }
            };
            let needed = SLOTS.min(1 + (bytes.len() / SLOT_BYTES) as u32);
            let _slots = Arc::clone(&slots)
                .acquire_many_owned(needed)
                .await
                .map_err(closed)?;
            let sent = Sent {
                vote,
                at: boot_clock_now(),
                receiver,
                _slots,
            };
            sender.send(bytes.into()).await?;
            queue.send(Ok(sent)).await.map_err(closed)?;
        }
        // Dropping the sender would end the stream before the outstanding replies are read.
        drop(slots.acquire_many(SLOTS).await);
        Ok(())
    }

    /// Without a hint, openraft finds the end of the follower's log by bisection, and sends entries with every guess.
    async fn end_of_log(&self, leader: Vote) -> Option<ConflictHint<TypeConfig>> {
        let own = leader.leader_id.voted_for;
        let (vote, last) =
            fetch_vote_and_log(&self.transport, own, self.node, self.group, HINT_WAIT).await?;
        (vote == leader).then(|| ConflictHint::new(last.into_iter().collect()))
    }
}

fn closed<E>(_: E) -> TransportError {
    TransportError::StreamClosed
}

fn is_catching_up(append: &Append) -> bool {
    !append.entries.is_empty() && last_of(append) < append.leader_commit
}

struct Replies {
    follower: Follower,
    sent: mpsc::Receiver<Result<Sent, TransportError>>,
    receiver: Option<StreamReceiver>,
    progress: Arc<FollowerProgress>,
    seconds: metrics::Histogram,
    _sending: AbortOnDropHandle<()>,
}

impl Replies {
    /// Replies come in the order of the appends.
    async fn receive(&mut self, mut sent: Sent) -> Result<AppendResult, TransportError> {
        self.receiver = sent.receiver.take().or(self.receiver.take());
        let receiver = self.receiver.as_mut().ok_or(TransportError::StreamClosed)?;
        let reply = receiver.reply_within(SYNC_WAIT).await?;
        let round_trip = boot_clock_now().saturating_duration_since(sent.at);
        self.seconds.record(round_trip.as_secs_f64());
        let mut result = codec::decode::<wire::StreamReply>(&reply)
            .map_err(closed)?
            .into();
        let follower = &self.follower;
        match &mut result {
            Ok(matched) => {
                self.progress.acknowledge(*matched);
                follower
                    .acknowledged
                    .record(follower.node, sent.vote.leader_id.term, sent.at);
            }
            Err(AppendError::Conflict { hint, .. }) => {
                *hint = Box::pin(follower.end_of_log(sent.vote)).await
            }
            Err(AppendError::HigherVote(_)) => {}
        }
        Ok(result)
    }
}
