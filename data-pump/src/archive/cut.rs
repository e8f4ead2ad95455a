//! The greatest consistent cut of the partitions' logs. This module does no I/O.
//!
//! Each partition's archive ends at its own moment. The states are consistent if, for every sender and receiver,
//!
//! ```text
//!   last message acknowledged  ≤  last message received  ≤  last message sent
//! ```
//!
//! Messages that are sent but not acknowledged are still queued, so the restored grid delivers them exactly once. An entry that
//! breaks an inequality is in no consistent cut, because going back never raises a right-hand side. Undoing such entries until
//! none is left therefore keeps as many entries as possible, in every partition at once.
//!
//! A *cut* is one log index per partition. It *tears* a message if it has the receipt without the sending, or the acknowledgement
//! without the receipt.

use std::collections::{BTreeSet, VecDeque};

use grid_core::PartitionId;
use grid_core::relay::messages::MessageQueues;
use serde::Serialize;

/// The most counter changes that one partition remembers, at 24 bytes each. Older ones are found by another replay.
const UNDO_STEPS_MAX: usize = 65_536;

/// A message number in a partition's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Counter {
    Sent,
    ReceivedFrom(PartitionId),
    AcknowledgedBy(PartitionId),
}

impl Counter {
    pub(super) fn read(self, queues: &MessageQueues) -> u64 {
        match self {
            Self::Sent => queues.sent(),
            Self::ReceivedFrom(sender) => queues.taken(sender).mark.number,
            Self::AcknowledgedBy(receiver) => queues.acknowledged(receiver).mark.number,
        }
    }

    fn all(partitions: u32) -> impl Iterator<Item = Self> {
        let peers = (0..partitions).map(PartitionId);
        let peer_counters =
            peers.flat_map(|peer| [Self::ReceivedFrom(peer), Self::AcknowledgedBy(peer)]);
        std::iter::once(Self::Sent).chain(peer_counters)
    }

    /// The position in [`Self::all`].
    fn position(self) -> usize {
        match self {
            Self::Sent => 0,
            Self::ReceivedFrom(sender) => 1 + 2 * sender.0 as usize,
            Self::AcknowledgedBy(receiver) => 2 + 2 * receiver.0 as usize,
        }
    }
}

/// The log entry `index` changed `counter`, whose value was `before`.
#[derive(Clone, Copy, Debug)]
struct UndoStep {
    index: u64,
    counter: Counter,
    before: u64,
}

/// A partition's message counters at a log index, and their latest changes.
#[derive(Clone, Debug)]
pub struct MessageHistory {
    partitions: u32,
    index: u64,
    /// The counters' values after the entry `index`, in the order of `Counter::all`.
    values: Vec<u64>,
    /// `steps` is complete for the entries after this index.
    start_index: u64,
    steps: VecDeque<UndoStep>,
}

impl MessageHistory {
    /// The history of a partition without entries.
    #[must_use]
    pub fn empty(partitions: u32) -> Self {
        Self::starting_at(partitions, 0, |_| 0)
    }

    pub(super) fn starting_at(partitions: u32, index: u64, read: impl Fn(Counter) -> u64) -> Self {
        Self {
            partitions,
            index,
            values: Counter::all(partitions).map(read).collect(),
            start_index: index,
            steps: VecDeque::new(),
        }
    }

    /// Records the counters after the entry `index`.
    pub(super) fn push(&mut self, index: u64, read: impl Fn(Counter) -> u64) {
        self.index = index;
        for (counter, value) in Counter::all(self.partitions).zip(&mut self.values) {
            let before = std::mem::replace(value, read(counter));
            if before == *value {
                continue;
            }
            if self.steps.len() == UNDO_STEPS_MAX
                && let Some(oldest) = self.steps.pop_front()
            {
                self.start_index = oldest.index;
            }
            self.steps.push_back(UndoStep {
                index,
                counter,
                before,
            });
        }
    }

    /// The entry that raised `counter` above `bound`, if it can still be undone.
    fn cause(&self, counter: Counter, bound: u64) -> Option<u64> {
        let mut newest_first = self.steps.iter().rev();
        let step = newest_first.find(|step| step.counter == counter && step.before <= bound)?;
        (step.index > self.start_index).then_some(step.index)
    }

    fn rewind_to(&mut self, index: u64) {
        self.index = index;
        let kept = self.steps.partition_point(|step| step.index <= index);
        for step in self.steps.drain(kept..).rev() {
            self.values[step.counter.position()] = step.before;
        }
    }
}

/// The half of a message that a restore lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum TearKind {
    /// The receiver has applied it and the sender has no record of it: a transfer is credited, but not debited.
    NeverSent,
    /// The sender has dropped it as delivered and the receiver lacks it: a transfer is debited, but not credited.
    NeverReceived,
}

/// The torn messages from one partition to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Tear {
    pub sender: PartitionId,
    pub receiver: PartitionId,
    /// The missing half.
    pub kind: TearKind,
    /// The sender's message numbers above this one are affected. Some of them went to other partitions.
    pub after_number: u64,
    /// The number of the last torn message.
    pub last_number: u64,
}

impl Tear {
    /// The partition that is ahead, and its counter that exceeds `after_number`.
    pub(super) fn ahead(&self) -> (PartitionId, Counter) {
        match self.kind {
            TearKind::NeverSent => (self.receiver, Counter::ReceivedFrom(self.sender)),
            TearKind::NeverReceived => (self.sender, Counter::AcknowledgedBy(self.receiver)),
        }
    }
}

/// One log position for each partition.
#[derive(Debug)]
pub struct Cut {
    histories: Vec<MessageHistory>,
    /// Tears that cannot be undone, by [`Tear::ahead`].
    accepted: BTreeSet<(PartitionId, Counter)>,
}

impl Cut {
    /// The cut at the ends of `histories`, which has one element for each partition, in order.
    #[must_use]
    pub fn new(histories: Vec<MessageHistory>) -> Self {
        Self {
            histories,
            accepted: BTreeSet::new(),
        }
    }

    /// The partition's last entry within the cut.
    #[must_use]
    pub fn index(&self, partition: PartitionId) -> u64 {
        self.histories[partition.0 as usize].index
    }

    /// The cut is consistent if this is empty.
    #[must_use]
    pub fn tears(&self) -> Vec<Tear> {
        self.pairs().flat_map(|pair| self.tears_of(pair)).collect()
    }

    pub(super) fn partitions(&self) -> u32 {
        self.histories.len() as u32
    }

    fn pairs(&self) -> impl Iterator<Item = (PartitionId, PartitionId)> + use<> {
        let all = (0..self.partitions()).map(PartitionId);
        all.clone()
            .flat_map(move |sender| all.clone().map(move |receiver| (sender, receiver)))
    }

    fn tears_of(
        &self,
        (sender, receiver): (PartitionId, PartitionId),
    ) -> impl Iterator<Item = Tear> + use<> {
        let value = |of: PartitionId, counter: Counter| {
            self.histories[of.0 as usize].values[counter.position()]
        };
        let sent = value(sender, Counter::Sent);
        let received = value(receiver, Counter::ReceivedFrom(sender));
        let acknowledged = value(sender, Counter::AcknowledgedBy(receiver));
        [
            (TearKind::NeverSent, sent, received),
            (TearKind::NeverReceived, received, acknowledged),
        ]
        .map(|(kind, after_number, last_number)| Tear {
            sender,
            receiver,
            kind,
            after_number,
            last_number,
        })
        .into_iter()
        .filter(|tear| tear.last_number > tear.after_number)
    }

    /// Undoes entries until the cut is consistent. Entries up to a partition's element of `floors` stay, with their tears.
    ///
    /// Stops early at a tear whose cause is older than the history, and returns it. The caller then uses [`Self::replace`] or
    /// [`Self::keep_tear`], and calls this again.
    pub(super) fn shrink(&mut self, floors: &[u64]) -> Option<Tear> {
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for pair in self.pairs() {
                let is_open = |tear: &Tear| !self.accepted.contains(&tear.ahead());
                let Some(tear) = self.tears_of(pair).find(is_open) else {
                    continue;
                };
                let (partition, counter) = tear.ahead();
                let history = &mut self.histories[partition.0 as usize];
                match history.cause(counter, tear.after_number) {
                    Some(cause) if cause > floors[partition.0 as usize] => {
                        history.rewind_to(cause - 1)
                    }
                    Some(_) => self.keep_tear(&tear),
                    None => return Some(tear),
                }
                has_changed = true;
            }
        }
        None
    }

    pub(super) fn replace(&mut self, partition: PartitionId, earlier: MessageHistory) {
        self.histories[partition.0 as usize] = earlier;
    }

    pub(super) fn keep_tear(&mut self, tear: &Tear) {
        self.accepted.insert(tear.ahead());
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A message's sender, receiver and number.
    type Message = (u32, u32, u64);

    #[derive(Clone, Copy, Debug, PartialEq)]
    enum Event {
        Send(Message),
        Receive(Message),
        Acknowledge(Message),
    }
    use Event::{Acknowledge, Receive, Send};

    /// Entries, from index 1.
    type Log = Vec<Vec<Event>>;

    /// Runs three partitions. Each step is an entry, whose actions are a kind (0 send, 1 receive, 2 acknowledge) and a peer.
    fn run(steps: Vec<(u32, Vec<(u8, u32)>)>) -> [Log; 3] {
        let (mut logs, mut sent) = (<[Log; 3]>::default(), [0; 3]);
        let mut past = Vec::new();
        for (own, actions) in steps {
            let first = past.len();
            for (kind, peer) in actions {
                let follow_up = |event: &Event| match (kind, *event) {
                    (1, Send(it)) if it.1 == own => Some(Receive(it)),
                    (2, Receive(it)) if it.0 == own => Some(Acknowledge(it)),
                    _ => None,
                };
                let next = past[..first]
                    .iter()
                    .filter_map(follow_up)
                    .find(|event| !past.contains(event));
                past.push(next.unwrap_or_else(|| {
                    sent[own as usize] += 1;
                    Send((own, peer, sent[own as usize]))
                }));
            }
            logs[own as usize].push(past[first..].to_vec());
        }
        logs
    }

    /// The model knows no counters: every event in the cut must have its cause in the cut.
    fn is_consistent(logs: &[Log; 3], ends: [usize; 3]) -> bool {
        let events: Vec<Event> = logs
            .iter()
            .zip(ends)
            .flat_map(|(log, end)| log[..end].concat())
            .collect();
        events.iter().all(|event| match *event {
            Send(_) => true,
            Receive(message) => events.contains(&Send(message)),
            Acknowledge(message) => events.contains(&Receive(message)),
        })
    }

    fn read(log: &[Vec<Event>], counter: Counter) -> u64 {
        let numbers = log.iter().flatten().filter_map(|event| {
            let (of, number) = match *event {
                Send((.., number)) => (Counter::Sent, number),
                Receive((from, _, number)) => (Counter::ReceivedFrom(PartitionId(from)), number),
                Acknowledge((_, to, number)) => (Counter::AcknowledgedBy(PartitionId(to)), number),
            };
            (of == counter).then_some(number)
        });
        numbers.max().unwrap_or(0)
    }

    /// The history of a replay from the last snapshot, with a snapshot after `every` entries.
    fn history(log: &[Vec<Event>], every: usize) -> MessageHistory {
        let base = log.len() / every * every;
        let mut history =
            MessageHistory::starting_at(3, base as u64, |counter| read(&log[..base], counter));
        for index in base + 1..=log.len() {
            history.push(index as u64, |counter| read(&log[..index], counter));
        }
        history
    }

    proptest! {
        #[test]
        fn the_cut_is_the_greatest_of_all_consistent_cuts(
            steps in prop::collection::vec((0..3_u32, prop::collection::vec((0..3_u8, 0..3_u32), 0..4)), 0..27),
            lost in [0..6_usize, 0..6_usize, 0..6_usize],
            every in 1..12_usize,
        ) {
            let mut logs = run(steps);
            for (log, lost) in logs.iter_mut().zip(lost) {
                log.truncate(log.len().saturating_sub(lost));
            }
            let ends = logs.each_ref().map(Vec::len);
            let mut cut = Cut::new(logs.iter().map(|log| history(log, every)).collect());
            prop_assert_eq!(cut.tears().is_empty(), is_consistent(&logs, ends));
            while let Some(tear) = cut.shrink(&[0; 3]) {
                let (partition, _) = tear.ahead();
                let earlier = &logs[partition.0 as usize][..cut.index(partition) as usize - 1];
                cut.replace(partition, history(earlier, every));
            }
            let found = [0, 1, 2].map(|partition| cut.index(PartitionId(partition)) as usize);
            prop_assert!(is_consistent(&logs, found));
            for a in 0..=ends[0] {
                for b in 0..=ends[1] {
                    for c in 0..=ends[2] {
                        let is_within = a <= found[0] && b <= found[1] && c <= found[2];
                        prop_assert!(is_within || !is_consistent(&logs, [a, b, c]));
                    }
                }
            }
        }
    }

    #[test]
    fn a_tear_that_an_earlier_restore_kept_costs_no_entries() {
        let logs = [vec![vec![Receive((1, 0, 1))], vec![]], vec![], vec![]];
        let mut cut = Cut::new(logs.iter().map(|log| history(log, 10)).collect());
        assert_eq!(cut.shrink(&[1, 0, 0]), None);
        assert_eq!((cut.index(PartitionId(0)), cut.tears().len()), (2, 1));
    }

    #[test]
    fn a_full_history_never_undoes_half_an_entry() {
        let mut history = MessageHistory::empty(1);
        for index in 1..=UNDO_STEPS_MAX as u64 {
            history.push(index, |_| index);
        }
        assert_eq!(history.steps.len(), UNDO_STEPS_MAX);
        let UndoStep {
            index,
            counter,
            before,
        } = history.steps[0];
        assert_eq!(history.cause(counter, before), None);
        assert_eq!(history.cause(counter, before + 1), Some(index + 1));
    }
}
