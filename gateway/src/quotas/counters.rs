//! The token buckets of one quota, in bounded memory.
//!
//! A bucket is stored as the time at which it is full again, so a full bucket needs no entry.

use std::sync::OnceLock;

use grid_core::FixedHashMap;
use parking_lot::Mutex;
use smallvec::SmallVec;

use crate::shards::{SHARDS, Shards};

/// The bucket limit per quota and scope (about 1 MB). Beyond it the least used ones are dropped, so that a flood of new
/// guests or addresses does not reset an exhausted bucket.
const BUCKETS_MAX: usize = 50_000;
const SHARD_BUCKETS_MAX: usize = BUCKETS_MAX / SHARDS;

/// The subject that a bucket counts for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd)]
pub(super) enum Scope {
    Account,
    Recipient,
    Address,
    Total,
}

impl Scope {
    /// The label `by` of the metric.
    pub(super) const fn label(self) -> &'static str {
        match self {
            Self::Account => "user",
            Self::Recipient => "recipient",
            Self::Address => "address",
            Self::Total => "total",
        }
    }
}

/// An amount to take from one bucket.
#[derive(Clone, Copy, Debug)]
pub(super) struct Debit {
    pub(super) scope: Scope,
    pub(super) key: u64,
    /// The time in which the bucket regains the amount.
    refill_ns: u64,
}

impl Debit {
    /// `None` if `limit` is 0, which means no limit. An amount above the limit takes the whole bucket.
    pub(super) fn new(
        (scope, key): (Scope, u64),
        amount: u64,
        (limit, period_ns): (u64, u64),
    ) -> Option<Self> {
        let whole = u128::from(period_ns) * u128::from(amount.min(limit));
        let refill_ns = whole.checked_div(limit.into())? as u64;
        Some(Self {
            scope,
            key,
            refill_ns,
        })
    }
}

/// A bucket that lacks the amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Exhausted {
    pub(super) scope: Scope,
    pub(super) retry_after_ms: u64,
}

#[derive(Debug, Default)]
pub(super) struct Counters {
    /// For each [`Scope`], the time at which each bucket is full again, by the bucket's key.
    full_at_ns: [Shards<Mutex<FixedHashMap<u64, u64>>>; 4],
}

impl Counters {
    fn shard(&self, debit: &Debit) -> &Mutex<FixedHashMap<u64, u64>> {
        self.full_at_ns[debit.scope as usize].of_key(&debit.key)
    }

    /// Takes from all buckets or from none, so that a rejected caller does not drain the shared ones.
    ///
    /// `debits` must be in the order of [`Scope`], with at most one of each, because that is the order of the locks.
    pub(super) fn take(
        &self,
        debits: &[Debit],
        period_ns: u64,
        now_ns: u64,
    ) -> Result<(), Exhausted> {
        debug_assert!(debits.is_sorted_by(|one, next| one.scope < next.scope));
        let mut locked: SmallVec<_, 4> = SmallVec::new();
        for debit in debits {
            let buckets = self.shard(debit).lock();
            let full_at_ns = buckets.get(&debit.key);
            let used_ns = full_at_ns.map_or(0, |at| at.saturating_sub(now_ns));
            if let lacking_ns @ 1.. = (used_ns + debit.refill_ns).saturating_sub(period_ns) {
                return Err(Exhausted {
                    scope: debit.scope,
                    retry_after_ms: lacking_ns.div_ceil(1_000_000),
                });
            }
            locked.push(buckets);
        }
        for (debit, mut buckets) in debits.iter().zip(locked) {
            if buckets.len() >= SHARD_BUCKETS_MAX {
                drop_least_used(&mut buckets, now_ns);
            }
            let full_at_ns = buckets.entry(debit.key).or_default();
            *full_at_ns = now_ns.max(*full_at_ns) + debit.refill_ns;
        }
        Ok(())
    }

    pub(super) fn refund(&self, debits: &[Debit]) {
        for debit in debits {
            if let Some(full_at_ns) = self.shard(debit).lock().get_mut(&debit.key) {
                *full_at_ns = full_at_ns.saturating_sub(debit.refill_ns);
            }
        }
    }
}

/// The counters of each meter, in the order of first use, so that the busiest come first. Meters are constants of the program,
/// which bounds the list.
#[derive(Debug, Default)]
pub(super) struct CountersByMeter(OnceLock<Box<(&'static str, Counters, Self)>>);

impl CountersByMeter {
    pub(super) fn of(&self, meter: &'static str) -> &Counters {
        let mut list = self;
        loop {
            let new = || Box::new((meter, Counters::default(), Self::default()));
            let (name, counters, rest) = &**list.0.get_or_init(new);
            if *name == meter {
                return counters;
            }
            list = rest;
        }
    }
}

/// Drops all full buckets, and at least a quarter of the shard so that sweeps are rare.
fn drop_least_used(buckets: &mut FixedHashMap<u64, u64>, now_ns: u64) {
    let mut times: Vec<u64> = buckets.values().copied().collect();
    let (_, quartile, _) = times.select_nth_unstable(SHARD_BUCKETS_MAX / 4);
    let cutoff_ns = now_ns.max(*quartile);
    buckets.retain(|_, full_at_ns| *full_at_ns > cutoff_ns);
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD_NS: u64 = 60_000_000_000;

    fn debit(scope: Scope, key: u64, limit: u64) -> Debit {
        Debit::new((scope, key), 1, (limit, PERIOD_NS)).expect("a limit")
    }

    fn drain(counters: &Counters, debits: &[Debit], now_ns: u64) -> usize {
        let taken = std::iter::from_fn(|| counters.take(debits, PERIOD_NS, now_ns).ok());
        taken.take(1_000).count()
    }

    #[test]
    fn a_limit_can_be_used_at_once_and_refills_evenly() {
        let (counters, debits) = (Counters::default(), [debit(Scope::Account, 1, 6)]);
        assert_eq!(drain(&counters, &debits, 0), 6);
        let exhausted = counters.take(&debits, PERIOD_NS, 0).expect_err("empty");
        assert_eq!(exhausted.retry_after_ms, 10_000);
        assert_eq!(drain(&counters, &debits, PERIOD_NS / 2), 3);
        counters.refund(&debits);
        assert_eq!(drain(&counters, &debits, PERIOD_NS / 2), 1);
        assert_eq!(drain(&counters, &debits, 9 * PERIOD_NS), 6);
        assert!(Debit::new((Scope::Total, 0), 1, (0, PERIOD_NS)).is_none());
    }

    #[test]
    fn each_of_many_meters_has_buckets_of_its_own() {
        let (meters, debits) = (CountersByMeter::default(), [debit(Scope::Account, 1, 6)]);
        let names: Vec<&str> = (0..100).map(|at| &*format!("meter {at}").leak()).collect();
        for expected in [6, 0] {
            for name in &names {
                assert_eq!(drain(meters.of(name), &debits, 0), expected, "{name}");
            }
        }
    }

    #[test]
    fn a_rejected_caller_takes_nothing_from_shared_buckets() {
        let counters = Counters::default();
        let of = |user| [debit(Scope::Account, user, 2), debit(Scope::Total, 0, 5)];
        let taken = [1, 1, 1, 2, 3, 4].map(|user| drain(&counters, &of(user), 0));
        assert_eq!(taken, [2, 0, 0, 2, 1, 0]);
    }

    #[test]
    fn concurrent_callers_get_exactly_the_shared_limit() {
        let counters = &Counters::default();
        let taken: usize = std::thread::scope(|threads| {
            let callers = [1, 2, 3, 4].map(|user| {
                let debits = [
                    debit(Scope::Account, user, 400),
                    debit(Scope::Address, 0, 1_000),
                ];
                threads.spawn(move || drain(counters, &debits, 0))
            });
            callers
                .into_iter()
                .map(|caller| caller.join().expect("no panic"))
                .sum()
        });
        assert_eq!(taken, 1_000);
    }

    #[test]
    fn a_flood_of_new_keys_neither_fills_memory_nor_resets_an_exhausted_bucket() {
        let (counters, guesser) = (Counters::default(), [debit(Scope::Account, 0, 10)]);
        assert_eq!(drain(&counters, &guesser, 0), 10);
        for key in 1..2 * BUCKETS_MAX as u64 {
            let taken = counters.take(&[debit(Scope::Account, key, 10)], PERIOD_NS, key);
            taken.expect("a new bucket");
        }
        let lengths = counters.full_at_ns[0]
            .each()
            .map(|shard| shard.lock().len());
        assert!(lengths.sum::<usize>() <= BUCKETS_MAX);
        assert_eq!(drain(&counters, &guesser, 1_000_000), 0);
    }
}
