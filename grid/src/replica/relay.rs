//! The leader's side of the relay: delivers cross-partition messages to their partitions and records the receipts.
//!
//! Each partition has one task, which is active while this node leads the partition. The task reads new messages from the state,
//! groups them by destination partition, and keeps one batch in flight per destination. The destination's leader applies the
//! batch and acknowledges how far it has accepted messages. The task then proposes that as a receipt to the sender's log,
//! together with other receipts.
//!
//! No client waits for a receipt, so it joins the sender's next entry. Likewise, a message that
//! [may wait](grid_core::Space::may_message_wait) joins the next batch for its destination.
//!
//! Invariants: an entry that accepts a message or a receipt never has an earlier timestamp than the entry that sent it, because
//! the proposing node waits for its clock to reach that time. So the states of all partitions at any time that all logs have
//! passed form a consistent cut. Lost batches are sent again. Only the replicated state determines which messages have arrived.
//!
//! The relay makes no domain decisions. Outbox jobs run elsewhere (see
//! [`NodeClient::jobs_after`](crate::NodeClient::jobs_after)).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use grid_core::relay::messages::{
    BATCH_BYTES_MAX, BATCH_MESSAGES_MAX, Mark, MessageBatch, Receipt, SentMessage,
};
use grid_core::{Delivery, PartitionId, SlotLayout, Timestamp};
use tokio::sync::oneshot::error::TryRecvError;
use tokio_util::sync::CancellationToken;

use crate::client::NodeClient;
use crate::jobs::JobSpec;
use crate::platform::{self, monotonic_now};
use crate::proposer::piggyback::Urgency;
use crate::replica::member::{CommitReceiver, RaftMember};
use crate::service::wire::BatchAck;

/// The pause before an undelivered batch is sent again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long receipts accumulate, so that they share one entry.
const RECEIPTS_WAIT: Duration = Duration::from_millis(20);
/// From this many unacknowledged messages on, receipts are urgent, because they make room for further messages.
const URGENT_RECEIPTS_FROM: usize = BATCH_MESSAGES_MAX;
/// The longest time for which a message waits for another one to its destination.
const MESSAGE_WAIT: Duration = Duration::from_secs(1);
/// The most attempts to propose the receipt of a partition that is behind, which may leave no trace in the state. Other receipts
/// are proposed until the term ends, because their messages wait for them.
const RECEIPT_TRIES_MAX: u32 = 8;
/// The most messages per read of the state.
const READ_MAX: usize = 4_096;

/// Each replica's status has the messages that wait.
pub(crate) static JOB: JobSpec = JobSpec::internal("relay", "delivers cross-partition messages");

/// Relays for all partitions until `stop` is cancelled.
pub(crate) async fn run(client: NodeClient, stop: CancellationToken) {
    let partitions = client.layout().iter();
    let all = partitions.map(|partition| relay_while_leader(client.clone(), partition));
    stop.run_until_cancelled(futures_util::future::join_all(all))
        .await;
}

/// Relays for one partition whenever this node leads it.
async fn relay_while_leader(client: NodeClient, partition: PartitionId) {
    let Ok(mut leadership) = client.leadership(partition) else {
        return;
    };
    while leadership
        .wait_for(|current| current.is_local)
        .await
        .is_ok()
    {
        let term = leadership.borrow().term;
        if let Some(member) = client.components.replicas.get(partition) {
            let mut deposed = leadership.clone();
            let deposed = deposed.wait_for(|current| !current.is_local || current.term != term);
            let round = Box::pin(RelayTerm::new(client.clone(), member).run());
            tokio::select! {
                _ = deposed => {}
                () = round => {}
            }
        }
        platform::pause(RETRY_PAUSE).await;
    }
}

/// The undelivered messages for one destination partition.
#[derive(Default)]
struct DestinationQueue {
    /// How far the destination is known to have accepted messages.
    mark: Mark,
    messages: VecDeque<SentMessage>,
    /// Whether a batch is in flight.
    is_busy: bool,
    not_before: Option<Instant>,
    /// When the messages are sent, as long as all of them may wait.
    waits_until: Option<Instant>,
}

impl DestinationQueue {
    /// `may_wait` decodes the message, so it is called only if its result matters.
    fn push(&mut self, sent: &SentMessage, may_wait: impl FnOnce() -> bool) {
        let until = match self.messages.is_empty() {
            true => Some(monotonic_now() + MESSAGE_WAIT),
            false => self.waits_until,
        };
        let has_room = self.messages.len() + 1 < BATCH_MESSAGES_MAX;
        self.waits_until = until.filter(|_| has_room && may_wait());
        self.messages.push_back(sent.clone());
    }

    /// Builds the next batch. The messages stay queued until they are acknowledged.
    fn batch(&self, from: PartitionId) -> MessageBatch {
        let mut bytes = 0;
        let messages = self.messages.iter().take(BATCH_MESSAGES_MAX);
        let messages = messages.take_while(|sent| {
            let has_room = bytes < BATCH_BYTES_MAX;
            bytes += sent.letter.body.len();
            has_room
        });
        let messages = messages.cloned().collect();
        #[cfg(feature = "planted-bugs")]
        let messages = tampered(messages);
        MessageBatch {
            from,
            after: self.mark,
            letters: messages,
        }
    }

    fn advance(&mut self, mark: Mark) {
        self.mark = mark;
        let taken = self
            .messages
            .partition_point(|sent| sent.number <= mark.number);
        self.messages.drain(..taken);
    }
}

/// Planted bugs: a relay that loses, duplicates or reorders messages.
#[cfg(feature = "planted-bugs")]
fn tampered(mut messages: Vec<SentMessage>) -> Vec<SentMessage> {
    use platform::simulated::is_planted;

    if is_planted("lost-letter") {
        messages.retain(|sent| !sent.number.is_multiple_of(8));
    }
    if is_planted("repeated-letter")
        && let Some(last) = messages.last().cloned()
    {
        let number = last.number + 1;
        messages.push(SentMessage { number, ..last });
    }
    if is_planted("late-letter")
        && let [.., one, other] = &mut *messages
    {
        // The sequence numbers stay in order, but the contents are swapped.
        std::mem::swap(&mut one.letter, &mut other.letter);
    }
    messages
}

/// A receipt that is not known to be committed.
struct PendingReceipt {
    receipt: Receipt,
    /// The destination's time.
    at: Timestamp,
    /// The number of attempts to propose it.
    tries: u32,
    last_attempt: Option<CommitReceiver>,
}

impl PendingReceipt {
    /// Whether the proposer still has the last attempt.
    fn is_submitted(&mut self) -> bool {
        let attempt = self.last_attempt.as_mut();
        attempt.is_some_and(|attempt| matches!(attempt.try_recv(), Err(TryRecvError::Empty)))
    }
}

/// The relay's state for one term as a partition's leader.
struct RelayTerm {
    client: NodeClient,
    member: Arc<RaftMember>,
    partition: PartitionId,
    layout: SlotLayout,
    queues: BTreeMap<PartitionId, DestinationQueue>,
    /// Messages up to this sequence number are queued or already accepted.
    read_upto: u64,
    /// By destination.
    receipts: BTreeMap<PartitionId, PendingReceipt>,
    /// Partitions that disagree with this one about the delivered messages. No batch is sent to them.
    disagreeing: BTreeSet<PartitionId>,
}

impl RelayTerm {
    fn new(client: NodeClient, member: Arc<RaftMember>) -> Self {
        Self {
            partition: member.replica.partition(),
            layout: client.layout(),
            client,
            member,
            queues: BTreeMap::new(),
            read_upto: 0,
            receipts: BTreeMap::new(),
            disagreeing: BTreeSet::new(),
        }
    }

    async fn run(mut self) {
        let mut sent = self.member.replica.messages_sent();
        let mut in_flight = FuturesUnordered::new();
        let mut receipts_due: Option<Instant> = None;
        // A stopping node leaves a waiting message to the next leader: its destination's pump may have drained already.
        let stopping = self.client.components.resources.stop_ticks.clone();
        loop {
            sent.borrow_and_update();
            if self.disagreement_was_settled() {
                return;
            }
            self.read();
            let now = monotonic_now();
            let mut wake = receipts_due;
            for (to, queue) in &mut self.queues {
                let is_left = queue.waits_until.is_some() && stopping.is_cancelled();
                if queue.is_busy || queue.messages.is_empty() || is_left {
                    continue;
                }
                if let Some(at) = queue
                    .not_before
                    .max(queue.waits_until)
                    .filter(|at| *at > now)
                {
                    wake = Some(wake.map_or(at, |wake| wake.min(at)));
                    continue;
                }
                (queue.is_busy, queue.waits_until) = (true, None);
                let (client, to, batch) = (self.client.clone(), *to, queue.batch(self.partition));
                in_flight.push(async move {
                    let after = batch.after;
                    (to, after, client.send_batch(to, batch).await)
                });
            }
            tokio::select! {
                Some((to, after, ack)) = in_flight.next(), if !in_flight.is_empty() => {
                    self.handle_ack(to, after, ack);
                    if !self.receipts.is_empty() {
                        receipts_due.get_or_insert_with(|| monotonic_now() + RECEIPTS_WAIT);
                    }
                }
                changed = sent.changed() => if changed.is_err() { return },
                () = until(wake) => {}
            }
            if receipts_due.is_some_and(|due| due <= monotonic_now()) {
                self.drop_committed_receipts();
                let is_due = !self.receipts.is_empty();
                self.propose_receipts().await;
                receipts_due = is_due.then(|| monotonic_now() + RETRY_PAUSE);
            }
        }
    }

    /// Whether a disagreement was settled since the last call. The queues then reflect an obsolete history.
    fn disagreement_was_settled(&mut self) -> bool {
        let current = self.member.replica.read(|state| {
            let messages = state.post().messages();
            messages.disagreements().map(|(by, _)| by).collect()
        });
        let disagreement_was_settled = !self.disagreeing.is_subset(&current);
        self.disagreeing = current;
        disagreement_was_settled
    }

    /// Reads new messages from the state into their destinations' queues.
    fn read(&mut self) {
        let kind = self.client.components.kind;
        loop {
            let (from, layout, queues) = (self.read_upto, self.layout, &mut self.queues);
            let (last, count) = self.member.replica.read(|state| {
                let messages = state.post().messages();
                let (mut last, mut count) = (from, 0);
                for sent in messages.after(from, READ_MAX) {
                    (last, count) = (sent.number, count + 1);
                    let to = layout.partition_of(sent.letter.to);
                    let acknowledged = messages.acknowledged(to);
                    let queue = queues.entry(to).or_insert_with(|| DestinationQueue {
                        mark: acknowledged.mark,
                        ..DestinationQueue::default()
                    });
                    // A partition that disagrees gets no more messages until an operator has settled the disagreement.
                    if acknowledged.disagrees.is_none() && sent.number > queue.mark.number {
                        queue.push(sent, || kind.may_message_wait(&sent.letter));
                    }
                }
                (last, count)
            });
            self.read_upto = last;
            if count < READ_MAX {
                return;
            }
        }
    }

    /// Handles the response to a batch. `ack` is `None` if the delivery failed.
    fn handle_ack(&mut self, to: PartitionId, after: Mark, ack: Option<BatchAck>) {
        let Some(queue) = self.queues.get_mut(&to) else {
            return;
        };
        queue.is_busy = false;
        let Some(ack) = ack else {
            queue.not_before = Some(monotonic_now() + RETRY_PAUSE);
            return;
        };
        let is_behind = ack.mark.number < after.number
            || (ack.mark.number == after.number && ack.mark != after);
        if is_behind || ack.mark == after {
            // No message was accepted. If that is permanent, the receipt records it in the state.
            queue.not_before = Some(monotonic_now() + RETRY_PAUSE);
        }
        if is_behind {
            tracing::error!(
                from = %self.partition, %to, sent = after.number, taken = ack.mark.number,
                "a partition lacks messages that it had acknowledged: one of the two was restored"
            );
            queue.messages.clear();
        } else {
            queue.advance(ack.mark);
        }
        let receipt = Receipt {
            by: to,
            layout: self.layout,
            mark: ack.mark,
            answers: ack.answers,
            is_present: is_behind,
        };
        let pending = PendingReceipt {
            receipt,
            at: ack.at,
            tries: 0,
            last_attempt: None,
        };
        self.receipts.insert(to, pending);
    }

    /// Drops the receipts that are committed or have used up their attempts.
    fn drop_committed_receipts(&mut self) {
        let receipts = &mut self.receipts;
        self.member.replica.read(|state| {
            let messages = state.post().messages();
            receipts.retain(|by, PendingReceipt { receipt, tries, .. }| {
                let acknowledged = messages.acknowledged(*by);
                // A receipt from a partition that is behind appears in the state as a disagreement.
                let is_committed = acknowledged.disagrees.is_some()
                    || (!receipt.is_present
                        && acknowledged.mark.number >= receipt.mark.number
                        && acknowledged.answers >= receipt.answers);
                let may_retry = !receipt.is_present || *tries < RECEIPT_TRIES_MAX;
                *tries == 0 || (!is_committed && may_retry)
            });
        });
    }

    /// Proposes the pending receipts. They are retried until committed, because a full disk may reject them and no later batch
    /// may come to produce them again.
    async fn propose_receipts(&mut self) {
        let clock = &self.client.components.resources.clock;
        let latest = self.receipts.values().map(|pending| pending.at).max();
        if let Some(at) = latest {
            clock.sleep_until(at).await;
        }
        let replica = &self.member.replica;
        let unacknowledged = replica.read(|state| state.post().messages().waiting());
        for pending in self.receipts.values_mut() {
            if pending.is_submitted() {
                continue;
            }
            // A receipt of a partition that is behind reports a fault.
            let urgency = match pending.receipt.is_present || unacknowledged >= URGENT_RECEIPTS_FROM
            {
                true => Urgency::Immediate,
                false => Urgency::Background,
            };
            let delivery = Delivery::Receipt(pending.receipt);
            let Ok(attempt) = self.member.submit_delivery(delivery, urgency) else {
                return;
            };
            pending.last_attempt = Some(attempt);
            pending.tries = pending.tries.saturating_add(1);
        }
    }
}

async fn until(wake: Option<Instant>) {
    match wake {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionMessage;
    use uuid::Uuid;

    use super::*;

    fn sent(number: u64, bytes: usize) -> SentMessage {
        SentMessage {
            number,
            at: Timestamp::ZERO,
            letter: PartitionMessage {
                from: Uuid::nil(),
                to: Uuid::nil(),
                is_answer: false,
                body: vec![0; bytes],
            },
        }
    }

    #[test]
    fn messages_wait_only_while_all_of_them_may() {
        let mut queue = DestinationQueue::default();
        queue.push(&sent(1, 1), || true);
        let until = queue.waits_until;
        assert!(until.is_some());
        queue.push(&sent(2, 1), || true);
        assert_eq!(queue.waits_until, until, "a later one postpones nothing");
        queue.push(&sent(3, 1), || false);
        assert_eq!(queue.waits_until, None);
        queue.push(&sent(4, 1), || true);
        assert_eq!(queue.waits_until, None);

        let mut queue = DestinationQueue::default();
        for number in 1..=BATCH_MESSAGES_MAX as u64 {
            queue.push(&sent(number, 1), || true);
        }
        assert_eq!(queue.waits_until, None, "the batch is full");
    }

    #[test]
    fn a_message_batch_is_bounded_and_never_empty() {
        let mut queue = DestinationQueue::default();
        queue
            .messages
            .extend((1..=2_000).map(|number| sent(number, 10)));
        assert_eq!(
            queue.batch(PartitionId(0)).letters.len(),
            BATCH_MESSAGES_MAX
        );
        queue.advance(Mark {
            number: 1_990,
            hash: 7,
            ..Mark::default()
        });
        let batch = queue.batch(PartitionId(0));
        assert_eq!((batch.after.hash, batch.letters.len()), (7, 10));
        queue.messages = (1..=3)
            .map(|number| sent(number, BATCH_BYTES_MAX))
            .collect();
        assert_eq!(queue.batch(PartitionId(0)).letters.len(), 1);
    }
}
