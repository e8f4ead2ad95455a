//! A bounded, sharded table of the limiter state of addresses or users.
//!
//! An open connection holds its [`Limiters`] and charges them directly. The table is consulted once per connection, and
//! once per request only if a connection carries many clients.
//!
//! Invariant: the table has at most [`ENTRIES_MAX`] entries besides those held by open connections, which are bounded
//! too. A full shard first evicts entries whose buckets are full, then any that are not held. That resets their
//! limits, which is worth little to an attacker with enough addresses to fill the table.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;
use xxhash_rust::xxh3;

use super::rate::TokenBucket;

/// The limit for a table's entries that no connection holds; about 12 MB.
pub(crate) const ENTRIES_MAX: usize = 65_536;
const SHARDS: usize = 64;
const SHARD_ENTRIES_MAX: usize = ENTRIES_MAX / SHARDS;

/// The open connections and rate limiters of one address or user.
#[derive(Debug, Default)]
pub(crate) struct Limiters {
    open: AtomicUsize,
    idle: Mutex<Idle>,
    pub(super) connects: TokenBucket,
    pub(super) requests: TokenBucket,
    pub(super) logouts: TokenBucket,
    pub(super) codes: TokenBucket,
    pub(super) logins: TokenBucket,
    pub(super) replays: TokenBucket,
    pub(super) acts: TokenBucket,
}

/// Evictable connections by sequence number. The first has been idle longest.
#[derive(Debug, Default)]
struct Idle {
    next: u64,
    slots: BTreeMap<u64, Arc<Notify>>,
}

impl Limiters {
    /// Takes one of `max` connection slots. If all are taken, evicts the connection that has been idle longest, or
    /// returns `None` if none is idle.
    pub(super) fn open(self: &Arc<Self>, max: usize) -> Option<ConnectionSlot> {
        let has_room = self
            .open
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |open| {
                (open < max).then_some(open + 1)
            })
            .is_ok();
        if !has_room {
            let (_, idle) = self.idle.lock().slots.pop_first()?;
            // The evicted connection is counted until it closes, which it does at once.
            self.open.fetch_add(1, Ordering::Relaxed);
            idle.notify_one();
        }
        Some(ConnectionSlot(Arc::clone(self)))
    }

    /// Whether more than half of `max` connection slots are taken.
    pub(super) fn is_crowded(&self, max: usize) -> bool {
        self.open.load(Ordering::Relaxed) > max / 2
    }

    fn is_unused(&self, now_ns: u64) -> bool {
        let rates = [
            &self.connects,
            &self.requests,
            &self.logouts,
            &self.codes,
            &self.logins,
            &self.replays,
            &self.acts,
        ];
        rates.iter().all(|rate| rate.is_full(now_ns))
    }
}

/// A connection slot, released on drop.
#[derive(Debug)]
pub(crate) struct ConnectionSlot(Arc<Limiters>);

impl ConnectionSlot {
    pub(super) fn limiters(&self) -> &Arc<Limiters> {
        &self.0
    }

    /// Marks the connection as evictable; `eviction` is notified on eviction. Returns the key for `mark_busy`.
    pub(super) fn mark_idle(&self, eviction: &Arc<Notify>) -> u64 {
        let mut idle = self.0.idle.lock();
        let number = idle.next;
        idle.next += 1;
        idle.slots.insert(number, Arc::clone(eviction));
        number
    }

    /// Marks the connection as busy again. Returns false if it was evicted.
    pub(super) fn mark_busy(&self, number: u64) -> bool {
        self.0.idle.lock().slots.remove(&number).is_some()
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Ordering::Relaxed);
    }
}

#[derive(Debug)]
struct Shard {
    entries: BTreeMap<u128, Arc<Limiters>>,
    /// The length that triggers the next sweep.
    sweep_at: usize,
}

impl Shard {
    /// Evicts enough entries to amortise the cost of the sweep.
    fn sweep(&mut self, now_ns: u64) {
        let is_held = |limiters: &Arc<Limiters>| Arc::strong_count(limiters) > 1;
        self.entries
            .retain(|_, limiters| is_held(limiters) || !limiters.is_unused(now_ns));
        let mut excess = self.entries.len().saturating_sub(SHARD_ENTRIES_MAX * 3 / 4);
        self.entries.retain(|_, limiters| {
            let is_evicted = excess > 0 && !is_held(limiters);
            excess -= usize::from(is_evicted);
            !is_evicted
        });
        self.sweep_at = SHARD_ENTRIES_MAX.max(self.entries.len() + SHARD_ENTRIES_MAX / 4);
    }
}

#[derive(Debug)]
pub(super) struct Table {
    shards: Box<[Mutex<Shard>]>,
    /// Prevents an attacker from choosing addresses that all hash to one shard.
    seed: u64,
}

impl Table {
    pub(super) fn new(seed: u64) -> Self {
        let shard = || {
            Mutex::new(Shard {
                entries: BTreeMap::new(),
                sweep_at: SHARD_ENTRIES_MAX,
            })
        };
        Self {
            shards: (0..SHARDS).map(|_| shard()).collect(),
            seed,
        }
    }

    /// The limiters for a key, created if missing.
    pub(super) fn limiters(&self, key: u128, now_ns: u64) -> Arc<Limiters> {
        let hash = xxh3::xxh3_64_with_seed(&key.to_le_bytes(), self.seed);
        let mut shard = self.shards[hash as usize % SHARDS].lock();
        if let Some(limiters) = shard.entries.get(&key) {
            return Arc::clone(limiters);
        }
        if shard.entries.len() >= shard.sweep_at {
            shard.sweep(now_ns);
        }
        let limiters = Arc::default();
        shard.entries.insert(key, Arc::clone(&limiters));
        limiters
    }

    #[cfg(test)]
    fn len(&self) -> usize {
        let lengths = self.shards.iter().map(|shard| shard.lock().entries.len());
        lengths.sum()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;
    use crate::edge::rate::RateLimit;

    #[test]
    fn connection_slots_are_bounded_and_released() {
        let limiters = Arc::new(Limiters::default());
        let slots: Vec<_> = std::iter::from_fn(|| limiters.open(3)).collect();
        assert_eq!(slots.len(), 3);
        drop(slots);
        assert!(limiters.open(1).is_some());
    }

    #[test]
    fn the_longest_idle_connection_is_evicted_and_busy_ones_are_not() {
        let limiters = Arc::new(Limiters::default());
        let slots = [(); 2].map(|()| limiters.open(2).expect("room"));
        assert!(limiters.open(2).is_none(), "both are busy");
        let eviction: [Arc<Notify>; 2] = Default::default();
        let numbers = [0, 1].map(|slot| slots[slot].mark_idle(&eviction[slot]));
        let third = limiters.open(2).expect("the first one's");
        let is_evicted = |eviction: &Arc<Notify>| eviction.notified().now_or_never().is_some();
        assert_eq!(eviction.each_ref().map(is_evicted), [true, false]);
        assert!(!slots[0].mark_busy(numbers[0]), "it is the third's");
        assert!(slots[1].mark_busy(numbers[1]));
        assert!(limiters.open(2).is_none(), "no connection is idle any more");
        drop((slots, third));
        assert_eq!(limiters.open.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn a_flood_of_addresses_is_bounded_in_memory_and_evicts_no_connected_client() {
        let table = Table::new(7);
        let held = table.limiters(u128::MAX, 0).open(9).expect("room");
        for key in 0..4 * ENTRIES_MAX as u128 {
            let limiters = table.limiters(key, 1);
            let _ = limiters.requests.take(RateLimit::per_s(1), 1);
        }
        assert!(table.len() <= ENTRIES_MAX, "{}", table.len());
        let again = table.limiters(u128::MAX, 2);
        assert!(
            Arc::ptr_eq(&again, held.limiters()),
            "the entry was evicted"
        );
    }

    #[test]
    fn entries_with_refilled_limits_are_evicted_first() {
        let table = Table::new(7);
        let limit = RateLimit::per_s(1);
        let busy = 3;
        assert_eq!(table.limiters(busy, 0).requests.take(limit, 0), Ok(()));
        for key in 10..10 + 2 * ENTRIES_MAX as u128 {
            table.limiters(key, 1);
        }
        let limiters = table.limiters(busy, 1);
        let taken = std::iter::from_fn(|| limiters.requests.take(limit, 1).ok());
        assert_eq!(taken.take(9).count(), 4, "one of five was gone already");
    }
}
