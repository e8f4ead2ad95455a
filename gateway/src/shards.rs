//! Splits a table that all requests use into shards with a lock each, so that worker threads rarely wait for each other.

use std::hash::Hash;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The default number of shards.
pub(crate) const SHARDS: usize = 16;
/// 2^64 divided by the golden ratio.
const FIBONACCI_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

static THREADS_SEEN: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static THREAD_NUMBER: usize = THREADS_SEEN.fetch_add(1, Ordering::Relaxed);
}

/// Two locks in one cache line would contend like one.
#[derive(Debug)]
#[repr(align(64))]
struct Padded<T>(T);

/// A fixed number of shards. `T` is a lock with its data.
#[derive(Debug)]
pub struct Shards<T>(Box<[Padded<T>]>);

impl<T: Default> Default for Shards<T> {
    fn default() -> Self {
        Self::new(SHARDS, T::default)
    }
}

impl<T> Shards<T> {
    pub(crate) fn new(count: usize, shard: impl Fn() -> T) -> Self {
        Self((0..count).map(|_| Padded(shard())).collect())
    }

    /// The shard that owns `key`.
    pub fn of_key(&self, key: &impl Hash) -> &T {
        // A shard's map uses the same hash, so its keys must not share any of that hash's bits.
        let mixed = grid_core::fixed_hash(key).wrapping_mul(FIBONACCI_MULTIPLIER);
        &self.0[(mixed >> 56) as usize % self.0.len()].0
    }

    /// The calling thread's shard, for data that its reader merges.
    pub(crate) fn of_thread(&self) -> &T {
        &self.0[THREAD_NUMBER.with(|number| number % self.0.len())].0
    }

    /// All shards.
    pub fn each(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|padded| &padded.0)
    }
}
