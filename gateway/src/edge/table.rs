//! A bounded, sharded table of the limiter state of addresses or users.
//!
//! An open connection holds its [`Account`] and charges it directly. The table is consulted once per connection, and
//! once per request only if a connection carries many clients.
//!
//! Invariant: the table has at most [`ACCOUNTS_MAX`] accounts besides those held by open connections, which are bounded
//! too. A full shard first evicts accounts whose buckets are full, then any that are not held. That resets their
//! limits, which is worth little to an attacker with enough addresses to fill the table.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;
use xxhash_rust::xxh3;

use super::rate::Rate;

/// The limit for a table's accounts that no connection holds; about 12 MB.
pub(crate) const ACCOUNTS_MAX: usize = 65_536;
const SHARDS: usize = 64;
const SHARD_ACCOUNTS_MAX: usize = ACCOUNTS_MAX / SHARDS;

/// The open connections and rate limiters of one address or user.
#[derive(Debug, Default)]
pub(crate) struct Account {
    open: AtomicUsize,
    idle: Mutex<Idle>,
    pub(super) connects: Rate,
    pub(super) requests: Rate,
    pub(super) logouts: Rate,
    pub(super) codes: Rate,
    pub(super) guesses: Rate,
    pub(super) replays: Rate,
}

/// Evictable connections by sequence number. The first has been idle longest.
#[derive(Debug, Default)]
struct Idle {
    next: u64,
    places: BTreeMap<u64, Arc<Notify>>,
}

impl Account {
    /// Takes one of `max` connection slots. If all are taken, evicts the connection that has been idle longest, or
    /// returns `None` if none is idle.
    pub(super) fn open(self: &Arc<Self>, max: usize) -> Option<OpenConnection> {
        let has_room = self
            .open
            .fetch_update(Ordering::Relaxed, Ordering::Relaxed, |open| {
                (open < max).then_some(open + 1)
            })
            .is_ok();
        if !has_room {
            let (_, idle) = self.idle.lock().places.pop_first()?;
            // The evicted connection is counted until it closes, which it does at once.
            self.open.fetch_add(1, Ordering::Relaxed);
            idle.notify_one();
        }
        Some(OpenConnection(Arc::clone(self)))
    }

    fn is_unused(&self, now_ns: u64) -> bool {
        let rates = [
            &self.connects,
            &self.requests,
            &self.logouts,
            &self.codes,
            &self.guesses,
            &self.replays,
        ];
        rates.iter().all(|rate| rate.is_full(now_ns))
    }
}

/// A connection slot, released on drop.
#[derive(Debug)]
pub(crate) struct OpenConnection(Arc<Account>);

impl OpenConnection {
    pub(super) fn account(&self) -> &Arc<Account> {
        &self.0
    }

    /// Marks the connection as evictable; `wanted` is notified on eviction. Returns the key for `mark_busy`.
    pub(super) fn leave(&self, wanted: &Arc<Notify>) -> u64 {
        let mut idle = self.0.idle.lock();
        let number = idle.next;
        idle.next += 1;
        idle.places.insert(number, Arc::clone(wanted));
        number
    }

    /// Marks the connection as busy again. Returns false if it was evicted.
    pub(super) fn mark_busy(&self, number: u64) -> bool {
        self.0.idle.lock().places.remove(&number).is_some()
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.0.open.fetch_sub(1, Ordering::Relaxed);
    }
}

#[derive(Debug)]
struct Shard {
    accounts: BTreeMap<u128, Arc<Account>>,
    /// The length that triggers the next sweep.
    sweep_at: usize,
}

impl Shard {
    /// Evicts enough accounts to amortise the cost of the sweep.
    fn sweep(&mut self, now_ns: u64) {
        let is_held = |account: &Arc<Account>| Arc::strong_count(account) > 1;
        self.accounts
            .retain(|_, account| is_held(account) || !account.is_unused(now_ns));
        let mut excess = self
            .accounts
            .len()
            .saturating_sub(SHARD_ACCOUNTS_MAX * 3 / 4);
        self.accounts.retain(|_, account| {
            let goes = excess > 0 && !is_held(account);
            excess -= usize::from(goes);
            !goes
        });
        self.sweep_at = SHARD_ACCOUNTS_MAX.max(self.accounts.len() + SHARD_ACCOUNTS_MAX / 4);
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
                accounts: BTreeMap::new(),
                sweep_at: SHARD_ACCOUNTS_MAX,
            })
        };
        Self {
            shards: (0..SHARDS).map(|_| shard()).collect(),
            seed,
        }
    }

    /// The account for a key, created if missing.
    pub(super) fn account(&self, key: u128, now_ns: u64) -> Arc<Account> {
        let hash = xxh3::xxh3_64_with_seed(&key.to_le_bytes(), self.seed);
        let mut shard = self.shards[hash as usize % SHARDS].lock();
        if let Some(account) = shard.accounts.get(&key) {
            return Arc::clone(account);
        }
        if shard.accounts.len() >= shard.sweep_at {
            shard.sweep(now_ns);
        }
        let account = Arc::default();
        shard.accounts.insert(key, Arc::clone(&account));
        account
    }

    #[cfg(test)]
    fn len(&self) -> usize {
        let lengths = self.shards.iter().map(|shard| shard.lock().accounts.len());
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
        let account = Arc::new(Account::default());
        let places: Vec<_> = std::iter::from_fn(|| account.open(3)).collect();
        assert_eq!(places.len(), 3);
        drop(places);
        assert!(account.open(1).is_some());
    }

    #[test]
    fn the_longest_idle_connection_is_evicted_and_busy_ones_are_not() {
        let account = Arc::new(Account::default());
        let places = [(); 2].map(|()| account.open(2).expect("room"));
        assert!(account.open(2).is_none(), "both are busy");
        let wanted: [Arc<Notify>; 2] = Default::default();
        let numbers = [0, 1].map(|place| places[place].leave(&wanted[place]));
        let third = account.open(2).expect("the first one's");
        let is_evicted = |wanted: &Arc<Notify>| wanted.notified().now_or_never().is_some();
        assert_eq!(wanted.each_ref().map(is_evicted), [true, false]);
        assert!(!places[0].mark_busy(numbers[0]), "it is the third's");
        assert!(places[1].mark_busy(numbers[1]));
        assert!(account.open(2).is_none(), "no connection is idle any more");
        drop((places, third));
        assert_eq!(account.open.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn a_flood_of_addresses_is_bounded_in_memory_and_evicts_no_connected_client() {
        let table = Table::new(7);
        let held = table.account(u128::MAX, 0).open(9).expect("room");
        for key in 0..4 * ACCOUNTS_MAX as u128 {
            let account = table.account(key, 1);
            let _ = account.requests.take(RateLimit::per_s(1), 1);
        }
        assert!(table.len() <= ACCOUNTS_MAX, "{}", table.len());
        let again = table.account(u128::MAX, 2);
        assert!(Arc::ptr_eq(&again, held.account()), "the entry was evicted");
    }

    #[test]
    fn entries_with_refilled_limits_are_evicted_first() {
        let table = Table::new(7);
        let limit = RateLimit::per_s(1);
        let busy = 3;
        assert_eq!(table.account(busy, 0).requests.take(limit, 0), Ok(()));
        for key in 10..10 + 2 * ACCOUNTS_MAX as u128 {
            table.account(key, 1);
        }
        let account = table.account(busy, 1);
        let taken = std::iter::from_fn(|| account.requests.take(limit, 1).ok());
        assert_eq!(taken.take(9).count(), 4, "one of five was gone already");
    }
}
