//! Wait queues for `space_take`, which removes or leases one matching entry of a space, like a consumer of a job queue. A *taker*
//! is one such request that waits for an entry. Takers with the same filter and roles share a queue.
//!
//! Each entry that becomes available raises one *signal* for its partition, and each signal gives one taker a [`Turn`] to look
//! there. The taker with the lowest *ticket* gets the next turn, so a lost race costs none its place.
//!
//! Invariant: while a partition may have an entry, it has an unused signal or a running turn. It starts with one signal, and a turn
//! leaves one behind unless it has found the partition empty. So no wake-up is lost if a taker fails or disconnects.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use grid::KeyLease;
use grid_core::PartitionId;
use parking_lot::Mutex;
use tokio::sync::{Mutex as AsyncMutex, Notify};

use super::spaces::{Interruption, Listener, Matched, Registration};

/// How long new takers trust a search that found no entry. The feed alone is not enough: its outage is noticed only after seconds.
const EMPTY_SEARCH_LIFETIME: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct SignalCounts {
    raised: u64,
    used: u64,
    /// Whether the feed has announced an entry since the latest turn.
    has_news: bool,
}

#[derive(Debug, Default)]
struct State {
    partitions: BTreeMap<PartitionId, SignalCounts>,
    /// The partition of the latest turn. Partitions alternate, so that a busy one starves no other.
    latest: Option<PartitionId>,
    running_turns: usize,
    /// The space was altered or dropped, so new takers need a new queue.
    is_outdated: bool,
    last_ticket: u64,
    /// The takers that wait for a turn, by ticket.
    line: BTreeMap<u64, Arc<Notify>>,
}

impl State {
    fn wake_first(&self) {
        if let Some(first) = self.line.values().next() {
            first.notify_one();
        }
    }
}

/// Removes a ticket from the line when it is dropped.
struct InLine<'a>(&'a WakeSignals, u64);

impl Drop for InLine<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.line.remove(&self.1);
        state.wake_first();
    }
}

/// The wake-up signals of one queue, counted per partition.
#[derive(Debug, Default)]
pub(crate) struct WakeSignals {
    state: Mutex<State>,
    /// Set for takers that create an absent entry.
    pub(crate) wakes_on_removal: bool,
}

impl WakeSignals {
    pub(crate) fn new(partitions: impl Iterator<Item = PartitionId>) -> Self {
        let with_one_signal = |partition| {
            (
                partition,
                SignalCounts {
                    raised: 1,
                    used: 0,
                    has_news: false,
                },
            )
        };
        let signals = Self::default();
        signals
            .state
            .lock()
            .partitions
            .extend(partitions.map(with_one_signal));
        signals
    }

    pub(crate) fn raise(&self, partition: PartitionId) {
        let mut state = self.state.lock();
        if let Some(counts) = state.partitions.get_mut(&partition) {
            counts.raised += 1;
            counts.has_news = true;
            state.wake_first();
        }
    }

    pub(crate) fn new_ticket(&self) -> u64 {
        let mut state = self.state.lock();
        state.last_ticket += 1;
        state.last_ticket
    }

    /// Waits for a signal, in the order of the tickets. Cancel safe.
    pub(crate) async fn turn(&self, ticket: u64) -> Turn<'_> {
        let woken = Arc::new(Notify::new());
        self.state.lock().line.insert(ticket, Arc::clone(&woken));
        let _in_line = InLine(self, ticket);
        loop {
            let is_first = self.state.lock().line.keys().next() == Some(&ticket);
            if is_first && let Some(turn) = self.try_turn() {
                return turn;
            }
            woken.notified().await;
        }
    }

    fn try_turn(&self) -> Option<Turn<'_>> {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        let latest = state.latest;
        let signalled = state
            .partitions
            .iter_mut()
            .filter(|(_, counts)| counts.used < counts.raised);
        // Round robin: `false` sorts first, so this prefers the first partition after `latest`.
        let (&partition, counts) =
            signalled.min_by_key(|(partition, _)| Some(**partition) <= latest)?;
        counts.used += 1;
        state.latest = Some(partition);
        state.running_turns += 1;
        Some(Turn {
            signals: self,
            partition,
            raised_before: counts.raised,
            has_news: std::mem::take(&mut counts.has_news),
            is_empty: false,
        })
    }

    /// Whether no partition has a matching entry, according to the changes received so far.
    fn is_idle(&self) -> bool {
        let state = self.state.lock();
        state.running_turns == 0
            && state
                .partitions
                .values()
                .all(|counts| counts.used == counts.raised)
    }
}

impl Listener for WakeSignals {
    fn notify(&self, matched: &Matched<'_>) {
        if (matched.is_inside && matched.change.is_available())
            || (self.wakes_on_removal && !matched.is_inside)
        {
            self.raise(matched.cursor.partition);
        }
    }

    /// Wakes one taker. If the space was dropped or access was revoked, its read fails, and its dropped turn wakes the next taker.
    fn interrupt(&self, partition: PartitionId, cause: Interruption) {
        self.state.lock().is_outdated |= cause != Interruption::Gap;
        self.raise(partition);
    }
}

/// One taker's permit to look for an entry in one partition.
#[derive(Debug)]
pub(crate) struct Turn<'a> {
    signals: &'a WakeSignals,
    pub(crate) partition: PartitionId,
    /// The number of signals that were raised before the turn.
    raised_before: u64,
    /// Whether an entry was announced. If the turn finds none, another taker was faster.
    pub(crate) has_news: bool,
    is_empty: bool,
}

impl Turn<'_> {
    /// Records that a read found no matching entry. That read must include every change that was dispatched before the turn.
    pub(crate) fn found_empty(&mut self) {
        self.is_empty = true;
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.is_empty
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut state = self.signals.state.lock();
        state.running_turns -= 1;
        let Some(counts) = state.partitions.get_mut(&self.partition) else {
            return;
        };
        if self.is_empty {
            counts.used = counts.used.max(self.raised_before);
        } else if counts.used == counts.raised {
            counts.raised += 1;
            state.wake_first();
        }
    }
}

/// A queue with its subscription to the space's changes. Its takers share it, and the last one to leave drops it.
#[derive(Debug)]
pub(crate) struct TakerQueue {
    pub(crate) signals: Arc<WakeSignals>,
    /// Takers that lease one key hold this until they are served, so only one registers with the partition.
    pub(crate) first_in_line: AsyncMutex<()>,
    /// Keep the space's changes in each partition's filtered feed. Unrelated to the leases of entries.
    leases: BTreeMap<PartitionId, KeyLease>,
    searched_at: Mutex<Option<Instant>>,
    _registration: Registration,
}

impl TakerQueue {
    pub(crate) fn new(
        signals: Arc<WakeSignals>,
        leases: BTreeMap<PartitionId, KeyLease>,
        registration: Registration,
    ) -> Self {
        Self {
            signals,
            leases,
            first_in_line: AsyncMutex::default(),
            searched_at: Mutex::default(),
            _registration: registration,
        }
    }

    /// Waits until each further entry of the partition raises a signal.
    pub(crate) async fn until_followed(&self, partition: PartitionId) {
        if let Some(lease) = self.leases.get(&partition) {
            lease.confirmed().await;
        }
    }

    /// Records that a search of all the queue's partitions has just found no matching entry.
    pub(crate) fn record_empty_search(&self) {
        *self.searched_at.lock() = Some(Instant::now());
    }

    /// Whether a new taker may join without a search of its own.
    pub(crate) fn is_idle(&self) -> bool {
        let searched_at = *self.searched_at.lock();
        searched_at.is_some_and(|at| at.elapsed() < EMPTY_SEARCH_LIFETIME) && self.signals.is_idle()
    }
}

/// This gateway's queues by name. A name is the JSON of the space, the key or filter, and the takers' roles.
#[derive(Debug, Default)]
pub(crate) struct TakerQueues {
    queues: BTreeMap<String, Weak<TakerQueue>>,
    /// Ended queues are removed whenever the map has doubled.
    prune_at: usize,
    /// The random ID under which partitions keep this gateway's place. It outlasts the queues.
    pub(crate) gateway_id: Option<u64>,
}

impl TakerQueues {
    pub(crate) fn find(&self, name: &str) -> Option<Arc<TakerQueue>> {
        let queue = self.queues.get(name)?.upgrade();
        queue.filter(|queue| !queue.signals.state.lock().is_outdated)
    }

    pub(crate) fn find_or_add(
        &mut self,
        name: &str,
        new: impl FnOnce() -> TakerQueue,
    ) -> Arc<TakerQueue> {
        if let Some(queue) = self.find(name) {
            return queue;
        }
        if self.queues.len() > self.prune_at {
            self.queues.retain(|_, queue| queue.strong_count() > 0);
            self.prune_at = 2 * self.queues.len();
        }
        let queue = Arc::new(new());
        self.queues.insert(name.to_owned(), Arc::downgrade(&queue));
        queue
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    const FIRST: PartitionId = PartitionId(0);

    #[test]
    fn one_signal_wakes_one_of_ten_thousand_and_outlives_takers_that_leave() {
        let signals = WakeSignals::new([FIRST].into_iter());
        signals.try_turn().expect("the first look").found_empty();
        assert!(signals.is_idle());
        let mut takers: Vec<_> = (0..10_000)
            .map(|ticket| Box::pin(signals.turn(ticket)))
            .collect();
        assert!(
            takers
                .iter_mut()
                .all(|taker| taker.now_or_never().is_none())
        );
        signals.raise(FIRST);
        // The first leaves before it has noticed the signal, and the second during its turn.
        drop(takers.remove(0));
        let turn = takers.remove(0).now_or_never().expect("the second's turn");
        assert!(
            takers
                .iter_mut()
                .all(|taker| taker.now_or_never().is_none())
        );
        assert!(!signals.is_idle());
        drop(turn);
        takers
            .remove(0)
            .now_or_never()
            .expect("the third's turn")
            .found_empty();
        assert!(
            takers
                .iter_mut()
                .all(|taker| taker.now_or_never().is_none())
        );
        assert!(signals.is_idle());
    }

    #[test]
    fn a_taker_that_lost_a_race_keeps_its_place() {
        let signals = WakeSignals::new([FIRST].into_iter());
        let lost = signals.turn(1).now_or_never().expect("the first look");
        let mut younger = Box::pin(signals.turn(2));
        assert!(younger.as_mut().now_or_never().is_none());
        drop(lost);
        assert!(signals.turn(3).now_or_never().is_none());
        assert!(signals.turn(1).now_or_never().is_some());
    }

    #[test]
    fn an_empty_read_cancels_only_the_signals_before_it() {
        let signals = WakeSignals::new([FIRST].into_iter());
        signals.raise(FIRST);
        let mut turn = signals.try_turn().expect("two signals");
        signals.raise(FIRST);
        turn.found_empty();
        drop(turn);
        let _later = signals.try_turn().expect("the signal during the read");
        assert!(signals.try_turn().is_none());
    }

    #[test]
    fn a_busy_or_unreachable_partition_starves_no_other() {
        let signals = WakeSignals::new([FIRST, PartitionId(1)].into_iter());
        for partition in [0, 1, 0, 1] {
            let turn = signals
                .try_turn()
                .expect("no turn has found its partition empty");
            assert_eq!(turn.partition, PartitionId(partition));
        }
    }
}
