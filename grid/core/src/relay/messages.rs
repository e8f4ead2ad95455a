//! Cross-partition messages, delivered exactly once and in order.
//!
//! A partition numbers its outgoing messages in one sequence for all destinations. It keeps each message until the recipient's
//! partition acknowledges it. A receiver's progress is a [`Mark`]: the number of the last message received, and a running hash
//! over all of them. A batch carries the mark that precedes its messages, so the receiver accepts exactly the messages that are
//! new to it. A duplicate batch has no effect.
//!
//! If the marks of two partitions do not match, one of them was restored to a different point in time. Delivery between them then
//! stops until an operator settles the mismatch. After that, pending messages are delivered, lost messages stay lost, and no
//! message is delivered twice.
//!
//! The number of open requests is bounded by [`REQUESTS_OPEN_MAX`]. Answers are always accepted, and never
//! outnumber the requests, so two partitions that owe each other answers cannot deadlock. Most requests need no
//! answer; a receipt reports how many answers to expect.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use uuid::Uuid;
use xxhash_rust::xxh3::xxh3_128;

use crate::codec::CodecError;
use crate::key::{PartitionId, SlotLayout};
use crate::time::Timestamp;

/// The maximum number of a partition's requests that are unacknowledged or still await an announced answer.
pub const REQUESTS_OPEN_MAX: usize = 65_536;
/// The maximum number of messages in one batch.
pub const BATCH_MESSAGES_MAX: usize = 1_024;
/// The approximate maximum size of one batch, in bytes.
pub const BATCH_BYTES_MAX: usize = 1 << 20;

/// The range of message numbers in one chunk, which is the unit of copy-on-write and of snapshot sections.
const CHUNK_NUMBERS: u64 = 256;

/// A message from one entity to another, which may be in a different partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionMessage {
    /// The sending entity. It receives the answer, such as a rejection.
    pub from: Uuid,
    /// The receiving entity. Its slot determines the destination partition.
    pub to: Uuid,
    /// Whether this message answers a request.
    pub is_answer: bool,
    /// The payload. Only the receiving space interprets it.
    #[serde(with = "serde_bytes")]
    pub body: Vec<u8>,
}

/// A message in transit, with its sequence number and timestamp.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentMessage {
    /// The sequence number among all messages of the sending partition, from 1.
    pub number: u64,
    /// The time of the entry that sent the message. The entry that delivers it never has an earlier time.
    pub at: Timestamp,
    /// The message itself.
    pub letter: PartitionMessage,
}

/// A position in the sequence of messages that one partition has received from another.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The number of the last message received, or 0 before the first.
    pub number: u64,
    /// The time at which that message was sent.
    pub at: Timestamp,
    /// The running hash over all messages received.
    pub hash: u128,
}

impl Mark {
    /// Returns the mark after `sent` has been received too.
    #[must_use]
    pub fn after(self, sent: &SentMessage) -> Self {
        let message = &sent.letter;
        let mut input = Vec::with_capacity(80 + message.body.len());
        input.extend_from_slice(&self.hash.to_le_bytes());
        input.extend_from_slice(&sent.number.to_le_bytes());
        input.extend_from_slice(&sent.at.as_millis().to_le_bytes());
        input.extend_from_slice(message.from.as_bytes());
        input.extend_from_slice(message.to.as_bytes());
        input.push(u8::from(message.is_answer));
        input.extend_from_slice(&message.body);
        Self {
            number: sent.number,
            at: sent.at,
            hash: xxh3_128(&input),
        }
    }
}

/// A batch of messages from one partition to another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageBatch {
    /// The sending partition.
    pub from: PartitionId,
    /// The receiver's mark before these messages, as far as the sender knows.
    pub after: Mark,
    /// The messages, in ascending order of their numbers.
    pub letters: Vec<SentMessage>,
}

impl MessageBatch {
    /// The approximate encoded size, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let messages = self.letters.iter();
        messages.map(|sent| sent.letter.body.len() + 64).sum()
    }
}

/// A receiver's acknowledgement of messages, which is written to the sender's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// The receiving partition.
    pub by: PartitionId,
    /// The slot layout, which determines the messages that were addressed to that partition.
    pub layout: SlotLayout,
    /// The receiver's mark, up to which messages are acknowledged.
    pub mark: Mark,
    /// The total number of answers that the receiver has sent or is about to send to this partition.
    pub answers: u64,
    /// Whether the receipt responds to a later batch, and so is known to be current. If its mark is behind an earlier one, the
    /// receiver has lost messages. Otherwise such a receipt is ignored as stale.
    pub is_present: bool,
}

/// The sender's record of the messages that one receiving partition has acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutboundProgress {
    /// The last acknowledged mark.
    pub mark: Mark,
    /// The total number of answers that the receiver has announced.
    pub answers: u64,
    /// The receiver's mark, if it does not match the messages that were sent. Delivery to that partition is then suspended.
    pub disagrees: Option<Mark>,
}

/// The receiver's record of the messages from one sending partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboundProgress {
    /// The mark after the last message received.
    pub mark: Mark,
    /// The total number of answers sent to that partition.
    pub answers: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Counts {
    /// The number of the newest message.
    sent: u64,
    /// Requests that are not yet acknowledged.
    waiting_requests: u64,
    /// Answers announced minus answers received. Negative while an answer has overtaken the receipt that announces it.
    answers_due: i64,
}

/// A partition's unacknowledged outgoing messages, and its inbound and outbound progress with each partition.
#[derive(Clone, Debug, Default)]
pub struct MessageQueues {
    counts: Counts,
    /// Unacknowledged messages, in chunks that each cover `CHUNK_NUMBERS` message numbers.
    waiting: BTreeMap<u64, Arc<Vec<SentMessage>>>,
    acknowledged: BTreeMap<PartitionId, OutboundProgress>,
    taken: BTreeMap<PartitionId, InboundProgress>,
}

/// A snapshot section, written by [`MessageQueues::each_section`].
#[derive(Serialize, Deserialize)]
pub(crate) enum MessagesSection {
    Head {
        sent: u64,
        waiting_requests: u64,
        answers_due: i64,
        acknowledged: Vec<(PartitionId, OutboundProgress)>,
        taken: Vec<(PartitionId, InboundProgress)>,
    },
    Waiting(Arc<Vec<SentMessage>>),
}

impl MessageQueues {
    /// The number of the newest outgoing message, or 0 before the first.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.counts.sent
    }

    /// The number of unacknowledged messages.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.waiting.values().map(|chunk| chunk.len()).sum()
    }

    /// The time at which the oldest unacknowledged message was sent.
    #[must_use]
    pub fn waiting_since(&self) -> Option<Timestamp> {
        let chunk = self.waiting.values().next()?;
        chunk.first().map(|sent| sent.at)
    }

    /// Up to `limit` unacknowledged messages with numbers above `number`, in order.
    pub fn after(&self, number: u64, limit: usize) -> impl Iterator<Item = &SentMessage> {
        let chunks = self.waiting.range(number / CHUNK_NUMBERS..);
        let messages = chunks.flat_map(|(_, chunk)| chunk.iter());
        messages
            .filter(move |sent| sent.number > number)
            .take(limit)
    }

    /// The progress of delivery to the partition `by`.
    #[must_use]
    pub fn acknowledged(&self, by: PartitionId) -> OutboundProgress {
        self.acknowledged.get(&by).copied().unwrap_or_default()
    }

    /// The partitions whose marks do not match the messages sent to them, each with the mark that it reported.
    pub fn disagreements(&self) -> impl Iterator<Item = (PartitionId, Mark)> {
        let all = self.acknowledged.iter();
        all.filter_map(|(by, acknowledged)| Some((*by, acknowledged.disagrees?)))
    }

    /// The progress of delivery from the partition `from`.
    #[must_use]
    pub fn taken(&self, from: PartitionId) -> InboundProgress {
        self.taken.get(&from).copied().unwrap_or_default()
    }

    /// How many more requests may be sent.
    pub(crate) fn capacity_left(&self) -> usize {
        let open = self.counts.waiting_requests as i64 + self.counts.answers_due;
        REQUESTS_OPEN_MAX.saturating_sub(usize::try_from(open).unwrap_or(0))
    }

    pub(crate) fn is_unused(&self) -> bool {
        self.counts.sent == 0 && self.taken.is_empty() && self.acknowledged.is_empty()
    }

    pub(crate) fn send(&mut self, at: Timestamp, message: PartitionMessage) {
        self.counts.sent += 1;
        self.counts.waiting_requests += u64::from(!message.is_answer);
        let number = self.counts.sent;
        let chunk = self.waiting.entry(number / CHUNK_NUMBERS).or_default();
        Arc::make_mut(chunk).push(SentMessage {
            number,
            at,
            letter: message,
        });
    }

    /// Records a batch as received, and returns its new messages, which must be delivered now.
    pub(crate) fn accept_batch(&mut self, batch: MessageBatch) -> Vec<SentMessage> {
        let taken = self.taken.entry(batch.from).or_default();
        let mut mark = batch.after;
        let mut messages = batch.letters.into_iter().peekable();
        while mark.number < taken.mark.number
            && let Some(sent) = messages.next_if(|sent| sent.number <= taken.mark.number)
        {
            mark = mark.after(&sent);
        }
        // The batch leaves a gap, is stale, or has a different history. The sender detects this from the returned mark.
        if mark != taken.mark {
            return Vec::new();
        }
        let is_in_order = |sent: &SentMessage, last: &mut u64| {
            let follows = sent.number > *last;
            *last = sent.number;
            follows
        };
        let mut last = mark.number;
        let fresh: Vec<_> = messages
            .take_while(|sent| is_in_order(sent, &mut last))
            .collect();
        for sent in &fresh {
            taken.mark = taken.mark.after(sent);
            self.counts.answers_due -= i64::from(sent.letter.is_answer);
        }
        fresh
    }

    /// Counts answers that were sent to another partition.
    pub(crate) fn count_answers(&mut self, to: PartitionId, answers: u64) {
        if answers > 0 {
            self.taken.entry(to).or_default().answers += answers;
        }
    }

    /// Applies a receipt: drops the acknowledged messages, or records a mismatch.
    pub(crate) fn apply_receipt(&mut self, receipt: &Receipt) {
        let known = self.acknowledged(receipt.by);
        let is_stale = receipt.mark.number < known.mark.number && !receipt.is_present;
        if known.disagrees.is_some() || is_stale {
            return;
        }
        let last = receipt.mark.number;
        let is_acknowledged = |sent: &SentMessage| {
            sent.number <= last && receipt.layout.partition_of(sent.letter.to) == receipt.by
        };
        let mut mark = known.mark;
        let chunks = self.waiting.range(..=last / CHUNK_NUMBERS);
        let messages = chunks.flat_map(|(_, chunk)| chunk.iter());
        for sent in messages.filter(|sent| is_acknowledged(sent)) {
            mark = mark.after(sent);
        }
        if mark != receipt.mark {
            let disagrees = Some(receipt.mark);
            let progress = OutboundProgress { disagrees, ..known };
            self.acknowledged.insert(receipt.by, progress);
            return;
        }
        let mut requests = 0;
        for (_, chunk) in self.waiting.range_mut(..=last / CHUNK_NUMBERS) {
            if chunk.iter().any(&is_acknowledged) {
                Arc::make_mut(chunk).retain(|sent| {
                    let is_removed = is_acknowledged(sent);
                    requests += u64::from(is_removed && !sent.letter.is_answer);
                    !is_removed
                });
            }
        }
        self.waiting.retain(|_, chunk| !chunk.is_empty());
        self.counts.waiting_requests -= requests;
        let answers = receipt.answers.max(known.answers);
        self.counts.answers_due += (answers - known.answers) as i64;
        let progress = OutboundProgress {
            mark,
            answers,
            disagrees: None,
        };
        self.acknowledged.insert(receipt.by, progress);
    }

    /// Resolves a mismatch with a partition, and resumes delivery from the mark that it reported.
    pub(crate) fn settle(&mut self, with: PartitionId, layout: SlotLayout) {
        let known = self.acknowledged(with);
        let Some(mark) = known.disagrees else {
            return;
        };
        // Messages that were pending in the restored state have been received since. Messages sent after the restore reuse the
        // numbers of other messages, so they are renumbered.
        let has_received_number = |sent: &SentMessage| {
            sent.number <= mark.number && layout.partition_of(sent.letter.to) == with
        };
        let mut to_renumber = Vec::new();
        for chunk in self.waiting.values_mut() {
            if chunk.iter().any(has_received_number) {
                Arc::make_mut(chunk).retain(|sent| {
                    let is_removed = has_received_number(sent);
                    if is_removed {
                        to_renumber.push(sent.clone());
                    }
                    !is_removed
                });
            }
        }
        self.waiting.retain(|_, chunk| !chunk.is_empty());
        let requests = to_renumber
            .iter()
            .filter(|sent| !sent.letter.is_answer)
            .count();
        self.counts.waiting_requests -= requests as u64;
        // Skip one number: leaders rescan the queue only when this counter grows.
        self.counts.sent = self.counts.sent.max(mark.number) + 1;
        for SentMessage {
            at,
            letter: message,
            ..
        } in to_renumber
        {
            if at > mark.at {
                self.send(at, message);
            }
        }
        // Answers that were announced earlier may have been lost.
        self.counts.answers_due = 0;
        let progress = OutboundProgress {
            mark,
            answers: 0,
            disagrees: None,
        };
        self.acknowledged.insert(with, progress);
    }

    pub(crate) fn each_section<E>(
        &self,
        mut sink: impl FnMut(MessagesSection) -> Result<(), E>,
    ) -> Result<(), E> {
        sink(MessagesSection::Head {
            sent: self.counts.sent,
            waiting_requests: self.counts.waiting_requests,
            answers_due: self.counts.answers_due,
            acknowledged: self
                .acknowledged
                .iter()
                .map(|(by, known)| (*by, *known))
                .collect(),
            taken: self
                .taken
                .iter()
                .map(|(from, taken)| (*from, *taken))
                .collect(),
        })?;
        for chunk in self.waiting.values() {
            sink(MessagesSection::Waiting(Arc::clone(chunk)))?;
        }
        Ok(())
    }

    pub(crate) fn restore(&mut self, section: MessagesSection) -> Result<(), CodecError> {
        match section {
            MessagesSection::Head {
                sent,
                waiting_requests,
                answers_due,
                acknowledged,
                taken,
            } => {
                self.counts = Counts {
                    sent,
                    waiting_requests,
                    answers_due,
                };
                self.acknowledged = acknowledged.into_iter().collect();
                self.taken = taken.into_iter().collect();
            }
            MessagesSection::Waiting(chunk) => {
                let first = chunk.first().ok_or_else(|| {
                    CodecError::Decode("a section of cross-partition messages is empty".to_owned())
                })?;
                self.waiting.insert(first.number / CHUNK_NUMBERS, chunk);
            }
        }
        Ok(())
    }

    pub(crate) fn check_invariants(&self) -> Result<(), String> {
        let all = || self.waiting.values().flat_map(|chunk| chunk.iter());
        let requests = all().filter(|sent| !sent.letter.is_answer).count() as u64;
        if requests != self.counts.waiting_requests {
            let counted = self.counts.waiting_requests;
            return Err(format!(
                "{requests} requests wait, and {counted} were counted"
            ));
        }
        if !all().is_sorted_by(|one, other| one.number < other.number) {
            return Err("cross-partition messages are out of order".to_owned());
        }
        match all().last() {
            Some(last) if last.number > self.counts.sent => Err(format!(
                "cross-partition message {} was never sent",
                last.number
            )),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SENDER: PartitionId = PartitionId(0);
    const RECEIVER: PartitionId = PartitionId(1);

    fn layout() -> SlotLayout {
        SlotLayout::new(2).expect("in range")
    }

    /// Returns an entity ID that belongs to `partition`.
    fn entity(partition: PartitionId, number: u128) -> Uuid {
        (0..)
            .map(|more| Uuid::from_u128(number << 64 | more))
            .find(|id| layout().partition_of(*id) == partition)
            .expect("each partition owns half of all IDs")
    }

    fn request(to: PartitionId, number: u128) -> PartitionMessage {
        PartitionMessage {
            from: entity(SENDER, 1),
            to: entity(to, number),
            is_answer: false,
            body: number.to_le_bytes().to_vec(),
        }
    }

    /// Builds the next batch directly from the sender's state, without the leader's relay.
    fn batch(from: &MessageQueues, to: PartitionId) -> MessageBatch {
        let messages = from.after(0, usize::MAX);
        let messages = messages.filter(|sent| layout().partition_of(sent.letter.to) == to);
        MessageBatch {
            from: SENDER,
            after: from.acknowledged(to).mark,
            letters: messages.cloned().collect(),
        }
    }

    fn receipt(by: &MessageQueues, is_present: bool) -> Receipt {
        let taken = by.taken(SENDER);
        Receipt {
            by: RECEIVER,
            layout: layout(),
            mark: taken.mark,
            answers: taken.answers,
            is_present,
        }
    }

    fn numbers(messages: &[SentMessage]) -> Vec<u64> {
        messages.iter().map(|sent| sent.number).collect()
    }

    #[test]
    fn messages_are_accepted_once_and_in_order_despite_redelivery() {
        let (mut sender, mut receiver) = (MessageQueues::default(), MessageQueues::default());
        for number in 0..600 {
            let to = if number % 3 == 0 { SENDER } else { RECEIVER };
            sender.send(Timestamp::from_millis(number as u64), request(to, number));
        }
        let first = batch(&sender, RECEIVER);
        let mut half = first.clone();
        half.letters.truncate(150);
        assert_eq!(receiver.accept_batch(half).len(), 150);
        let early = receipt(&receiver, false);
        assert_eq!(
            receiver.accept_batch(first.clone()).len(),
            250,
            "the rest of them"
        );
        assert_eq!(receiver.accept_batch(first), [], "a duplicate batch");

        sender.apply_receipt(&receipt(&receiver, false));
        assert_eq!(
            sender.waiting(),
            200,
            "the sender's messages to itself remain"
        );
        sender.apply_receipt(&early);
        assert_eq!(
            sender.acknowledged(RECEIVER).mark,
            receiver.taken(SENDER).mark
        );
        assert_eq!(
            sender.disagreements().count(),
            0,
            "an old receipt changes nothing"
        );
        sender.send(Timestamp::ZERO, request(RECEIVER, 7));
        let next = batch(&sender, RECEIVER);
        assert_eq!(numbers(&receiver.accept_batch(next)), [601]);
        sender.check_invariants().expect("the invariants hold");
    }

    #[test]
    fn a_batch_with_a_gap_or_a_different_history_is_not_accepted() {
        let (mut sender, mut receiver) = (MessageQueues::default(), MessageQueues::default());
        for number in 0..4 {
            sender.send(Timestamp::ZERO, request(RECEIVER, number));
        }
        let complete = batch(&sender, RECEIVER);
        let mut gap = complete.clone();
        gap.after = Mark::default().after(&gap.letters.remove(0));
        assert_eq!(receiver.accept_batch(gap), []);
        let mut disordered = complete.clone();
        disordered.letters.swap(2, 3);
        assert_eq!(
            numbers(&receiver.accept_batch(disordered)),
            [1, 2, 4],
            "up to the one that is late"
        );
        assert_eq!(receiver.accept_batch(complete), [], "the histories differ");
        sender.apply_receipt(&receipt(&receiver, false));
        assert_eq!(sender.disagreements().count(), 1);
        assert_eq!(sender.waiting(), 4, "nothing is lost");
    }

    #[test]
    fn sender_and_receiver_detect_a_partition_restored_to_an_earlier_state() {
        let (mut sender, mut receiver) = (MessageQueues::default(), MessageQueues::default());
        sender.send(Timestamp::ZERO, request(RECEIVER, 1));
        let before = (sender.clone(), receiver.clone());
        sender.send(Timestamp::ZERO, request(RECEIVER, 2));
        receiver.accept_batch(batch(&sender, RECEIVER));
        sender.apply_receipt(&receipt(&receiver, false));

        let (mut restored, _) = before.clone();
        restored.apply_receipt(&receipt(&receiver, false));
        assert_eq!(
            restored.disagreements().count(),
            1,
            "the receiver accepted messages that were never sent"
        );
        let (_, restored) = before;
        sender.apply_receipt(&receipt(&restored, true));
        assert_eq!(
            sender.disagreements().count(),
            1,
            "the receiver lost messages that it had accepted"
        );
    }

    #[test]
    fn settled_partitions_resume_and_accept_no_message_twice() {
        let (mut sender, mut receiver) = (MessageQueues::default(), MessageQueues::default());
        let send = |sender: &mut MessageQueues, number: u64| {
            sender.send(
                Timestamp::from_millis(number),
                request(RECEIVER, u128::from(number)),
            );
        };
        let bodies = |messages: &[SentMessage]| -> Vec<u8> {
            messages.iter().map(|sent| sent.letter.body[0]).collect()
        };
        send(&mut sender, 1);
        let (old_sender, old_receiver) = (sender.clone(), receiver.clone());
        send(&mut sender, 2);
        receiver.accept_batch(batch(&sender, RECEIVER));
        sender.apply_receipt(&receipt(&receiver, false));

        // The sender was restored to before its second message. The receiver already has the first.
        let (mut restored, mut receiver) = (old_sender, receiver);
        send(&mut restored, 3);
        restored.apply_receipt(&receipt(&receiver, false));
        restored.settle(RECEIVER, layout());
        assert_eq!(
            bodies(&receiver.accept_batch(batch(&restored, RECEIVER))),
            [3]
        );
        restored.apply_receipt(&receipt(&receiver, false));
        assert_eq!(
            (restored.waiting(), restored.disagreements().count()),
            (0, 0)
        );
        restored.check_invariants().expect("the invariants hold");

        // The receiver was restored to before its first message. The lost messages stay lost, and the next one is delivered.
        let mut restored = old_receiver;
        sender.apply_receipt(&receipt(&restored, true));
        send(&mut sender, 4);
        let sent = sender.sent();
        sender.settle(RECEIVER, layout());
        assert!(sender.sent() > sent, "the leader is notified");
        assert_eq!(
            bodies(&restored.accept_batch(batch(&sender, RECEIVER))),
            [4]
        );
        sender.apply_receipt(&receipt(&restored, false));
        assert_eq!((sender.waiting(), sender.disagreements().count()), (0, 0));
        assert_eq!(sender.capacity_left(), REQUESTS_OPEN_MAX);
    }

    #[test]
    fn requests_are_bounded_until_they_are_answered() {
        let (mut sender, mut receiver) = (MessageQueues::default(), MessageQueues::default());
        for number in 0..10 {
            sender.send(Timestamp::ZERO, request(RECEIVER, number));
        }
        assert_eq!(sender.capacity_left(), REQUESTS_OPEN_MAX - 10);
        receiver.accept_batch(batch(&sender, RECEIVER));
        receiver.count_answers(SENDER, 3);
        sender.apply_receipt(&receipt(&receiver, false));
        assert_eq!(
            sender.capacity_left(),
            REQUESTS_OPEN_MAX - 3,
            "three answers will come"
        );
        let mut answer = request(SENDER, 1);
        answer.is_answer = true;
        let sent = |number| SentMessage {
            number,
            at: Timestamp::ZERO,
            letter: answer.clone(),
        };
        let answers = MessageBatch {
            from: RECEIVER,
            after: Mark::default(),
            letters: vec![sent(1), sent(2), sent(3)],
        };
        assert_eq!(sender.accept_batch(answers).len(), 3);
        assert_eq!(sender.capacity_left(), REQUESTS_OPEN_MAX);
    }

    #[test]
    fn a_snapshot_restores_the_message_queues_completely() {
        let (mut sender, mut receiver) = (MessageQueues::default(), MessageQueues::default());
        for number in 0..700 {
            sender.send(Timestamp::ZERO, request(RECEIVER, number));
        }
        let mut partial = batch(&sender, RECEIVER);
        partial.letters.truncate(300);
        receiver.accept_batch(partial);
        sender.apply_receipt(&receipt(&receiver, false));
        for state in [sender, receiver] {
            let mut copy = MessageQueues::default();
            let restored = state.each_section(|section| {
                let bytes = crate::codec::encode(&section)?;
                copy.restore(crate::codec::decode(&bytes)?)
            });
            restored.expect("plain");
            assert_eq!(format!("{copy:?}"), format!("{state:?}"));
        }
    }
}
