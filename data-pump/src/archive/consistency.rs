//! Replays the archive to find a consistent [`Cut`], or to list its torn messages: those that only one side has recorded.
//!
//! A *cut* is one log index per partition. A *tear* is the range of torn messages from one partition to another; the side that
//! has recorded them is *ahead*. A partition's *floor* is the lowest index that the cut may move back to.

use async_recursion::async_recursion;
use bytes::Bytes;
use grid_core::relay::messages::{MessageQueues, SentMessage};
use grid_core::{Delivery, Entry, Partition, PartitionId, SlotLayout, codec};
use processing_unit::units::RawJson;
use serde::Serialize;
use tokio::sync::mpsc;
use uuid::Uuid;

use super::cut::{Counter, Cut, MessageHistory, Tear, TearKind};
use super::error::ArchiveError;
use super::reader::ArchiveReader;
use super::rebuild::{Observer, RebuiltPartition, replay};
use super::target::Target;
use crate::application::SqlApplication;
use crate::columns::{index_of, log_index, partition_number};

/// A cross-partition message of which a restored grid has only one half.
#[derive(Debug, Serialize)]
pub struct TornMessage {
    /// The missing half.
    pub kind: TearKind,
    pub sender: PartitionId,
    pub receiver: PartitionId,
    /// The sender's sequence number for this message.
    pub number: u64,
    /// When it was sent, in milliseconds since the Unix epoch.
    pub sent_at_ms: u64,
    /// The sending entity.
    pub from: Uuid,
    /// The receiving entity.
    pub to: Uuid,
    /// The body as JSON; `None` if this build cannot decode it.
    pub content: Option<RawJson>,
}

impl TornMessage {
    fn new(application: &dyn SqlApplication, tear: &Tear, sent: &SentMessage) -> Self {
        // Encoding the body's bytes adds the length prefix that `message_json` expects.
        let framed = codec::encode(&sent.letter.body).ok();
        Self {
            kind: tear.kind,
            sender: tear.sender,
            receiver: tear.receiver,
            number: sent.number,
            sent_at_ms: sent.at.as_millis(),
            from: sent.letter.from,
            to: sent.letter.to,
            content: framed.and_then(|framed| application.message_json(&framed)),
        }
    }
}

impl Observer for MessageHistory {
    fn applied(&mut self, index: u64, _: Option<&Bytes>, queues: &MessageQueues) {
        self.push(index, |counter| counter.read(queues));
    }
}

/// Finds the last entry after which a counter was within its bound.
struct LastIndexWithinBound {
    counter: Counter,
    bound: u64,
    index: u64,
}

impl Observer for LastIndexWithinBound {
    fn applied(&mut self, index: u64, _: Option<&Bytes>, queues: &MessageQueues) {
        if self.counter.read(queues) <= self.bound {
            self.index = index;
        }
    }
}

/// Finds the messages of the tears in which one partition is ahead.
struct TornMessageLister {
    application: &'static dyn SqlApplication,
    layout: SlotLayout,
    /// Each `after_number` advances past the messages that are done, because a batch may be in the log twice.
    tears: Vec<Tear>,
    found: mpsc::Sender<TornMessage>,
}

impl Observer for TornMessageLister {
    fn applied(&mut self, _: u64, entry: Option<&Bytes>, queues: &MessageQueues) {
        for tear in &mut self.tears {
            let received = Counter::ReceivedFrom(tear.sender).read(queues);
            let messages = match tear.kind {
                TearKind::NeverReceived => queues
                    .after(tear.after_number, usize::MAX)
                    .cloned()
                    .collect(),
                TearKind::NeverSent if received > tear.after_number => {
                    messages_delivered_by(entry, tear.sender, received)
                }
                TearKind::NeverSent => continue,
            };
            for sent in messages {
                let is_torn = (tear.after_number + 1..=tear.last_number).contains(&sent.number)
                    && self.layout.partition_of(sent.letter.to) == tear.receiver;
                // The channel closes only when the restore has failed.
                if is_torn
                    && self
                        .found
                        .blocking_send(TornMessage::new(self.application, tear, &sent))
                        .is_err()
                {
                    return;
                }
                tear.after_number = tear.after_number.max(sent.number);
            }
        }
    }
}

/// An entry's messages from `sender`, up to the number `last`, in order.
fn messages_delivered_by(
    entry: Option<&Bytes>,
    sender: PartitionId,
    last: u64,
) -> Vec<SentMessage> {
    let entry = entry.and_then(|bytes| Entry::decode(bytes).ok());
    let mut messages = Vec::new();
    for delivery in entry.into_iter().flat_map(|entry| entry.deliveries) {
        if let Delivery::Parcel(batch) = delivery
            && batch.from == sender
        {
            messages.extend(batch.letters.into_iter().filter(|sent| sent.number <= last));
        }
    }
    messages.sort_by_key(|sent| sent.number);
    messages
}

impl ArchiveReader {
    /// Like [`rebuild`](super::rebuild()), and also returns the partition's part of a [`Cut`].
    #[async_recursion]
    pub async fn rebuild_with_history(
        &mut self,
        partition: PartitionId,
        partitions: u32,
        target: Target,
    ) -> Result<(RebuiltPartition, MessageHistory), ArchiveError> {
        let state = self.begin(partition, target).await?;
        self.replay_with_history(state, partitions, target).await
    }

    /// Like [`Self::rebuild_with_history`], from a given state. A state that is at `target` needs no archive.
    #[async_recursion]
    pub async fn replay_with_history(
        &mut self,
        state: Box<dyn Partition>,
        partitions: u32,
        target: Target,
    ) -> Result<(RebuiltPartition, MessageHistory), ArchiveError> {
        let read = |counter: Counter| counter.read(state.post().messages());
        let history = MessageHistory::starting_at(partitions, state.applied_index(), read);
        replay(self, state, target, history, |_| {}).await
    }

    /// Moves `cut` back to the greatest consistent cut. A tear stays if it is older than an earlier restore, or than a gap in
    /// the archive.
    #[async_recursion]
    pub async fn make_consistent(&mut self, cut: &mut Cut) -> Result<(), ArchiveError> {
        let mut floors = Vec::new();
        for partition in (0..cut.partitions()).map(PartitionId) {
            floors.push(self.floor(partition, cut.index(partition)).await?);
        }
        while let Some(tear) = cut.shrink(&floors) {
            let (partition, _) = tear.ahead();
            let floor = floors[partition.0 as usize];
            match self
                .index_before_tear(tear, (floor, cut.index(partition)))
                .await
            {
                Ok(Some(index)) if index >= floor => {
                    let earlier = self.rebuild_with_history(
                        partition,
                        cut.partitions(),
                        Target::entry(index),
                    );
                    cut.replace(partition, earlier.await?.1);
                }
                Ok(_) | Err(ArchiveError::Gap { .. }) => cut.keep_tear(&tear),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// The last index up to `upto` at which a restored grid took over, or a gap in the archive ends; 0 if there is none.
    async fn floor(&mut self, partition: PartitionId, upto: u64) -> Result<u64, sqlx::Error> {
        sqlx::query_scalar(
            "SELECT coalesce(max(floor_index), 0) FROM (
                 SELECT (indexes ->> $1::integer::text)::bigint AS floor_index FROM grid_restores WHERE continued
                 UNION ALL SELECT CASE WHEN last_index >= $2 THEN first_index - 1 ELSE $2 END FROM log_archive WHERE partition = $1
             ) AS floors WHERE floor_index <= $2",
        )
        .bind(partition_number(partition.0))
        .bind(log_index(upto))
        .fetch_one(&mut self.connection)
        .await
        .map(index_of)
    }

    /// The last index before the entry that caused a tear.
    async fn index_before_tear(
        &mut self,
        tear: Tear,
        range: (u64, u64),
    ) -> Result<Option<u64>, ArchiveError> {
        let (partition, counter) = tear.ahead();
        let Some((state, upto)) = self
            .snapshot_before_tears(partition, &[tear], range)
            .await?
        else {
            return Ok(None);
        };
        let search = LastIndexWithinBound {
            counter,
            bound: tear.after_number,
            index: state.applied_index(),
        };
        let (_, search) = replay(self, state, Target::entry(upto), search, |_| {}).await?;
        Ok(Some(search.index))
    }

    /// The newest archived state up to `upto` that precedes all `tears`, and the last index before the next snapshot. Gives up
    /// at a torn state that is not after `floor`.
    async fn snapshot_before_tears(
        &mut self,
        partition: PartitionId,
        tears: &[Tear],
        (floor, mut upto): (u64, u64),
    ) -> Result<Option<(Box<dyn Partition>, u64)>, ArchiveError> {
        loop {
            let state = match self.begin(partition, Target::entry(upto)).await {
                Err(ArchiveError::TooEarly { .. }) => return Ok(None),
                state => state?,
            };
            let queues = state.post().messages();
            if tears
                .iter()
                .all(|tear| tear.ahead().1.read(queues) <= tear.after_number)
            {
                return Ok(Some((state, upto)));
            }
            if state.applied_index() <= floor {
                return Ok(None);
            }
            upto = state.applied_index() - 1;
        }
    }

    /// Sends every message that `cut` tears to `found`. Returns `false` if the archive no longer has all of them.
    #[async_recursion]
    pub async fn list_torn(
        &mut self,
        cut: &Cut,
        found: mpsc::Sender<TornMessage>,
    ) -> Result<bool, ArchiveError> {
        let layout = SlotLayout::new(cut.partitions()).ok_or(ArchiveError::NoArchive)?;
        let (all, mut is_complete) = (cut.tears(), true);
        for partition in (0..cut.partitions()).map(PartitionId) {
            let mut tears = all.clone();
            tears.retain(|tear| tear.ahead().0 == partition);
            if tears.is_empty() {
                continue;
            }
            let lister = TornMessageLister {
                application: self.application,
                layout,
                tears,
                found: found.clone(),
            };
            match self
                .list_torn_in_partition(partition, cut.index(partition), lister)
                .await
            {
                Ok(has_all) => is_complete &= has_all,
                Err(error) if error.is_retryable() => return Err(error),
                // The states are rebuilt already, so damage to older parts of the archive must not prevent the restore.
                Err(error) => {
                    tracing::warn!(%error, "some torn messages cannot be listed");
                    is_complete = false;
                }
            }
        }
        Ok(is_complete)
    }

    async fn list_torn_in_partition(
        &mut self,
        partition: PartitionId,
        upto: u64,
        lister: TornMessageLister,
    ) -> Result<bool, ArchiveError> {
        let base = self
            .snapshot_before_tears(partition, &lister.tears, (0, upto))
            .await?;
        let (has_all, target) = (base.is_some(), Target::entry(upto));
        let state = match base {
            Some((state, _)) => state,
            None => self.begin(partition, target).await?,
        };
        replay(self, state, target, lister, |_| {}).await?;
        Ok(has_all)
    }
}
