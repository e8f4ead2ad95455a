//! Non-secret pseudo-random numbers, for unique IDs and retry jitter.

use std::sync::atomic::{AtomicU64, Ordering};

use xxhash_rust::xxh3;

/// The minimum retry delay for a client that was rejected or disconnected.
const RETRY_AFTER_MS_MIN: u64 = 250;
/// The range of the jitter that is added to it.
const RETRY_AFTER_MS_SPREAD: u64 = 2_000;

#[derive(Debug)]
pub struct Rng {
    seed: u64,
    counter: AtomicU64,
}

impl Rng {
    pub(crate) fn new(seed: u64) -> Self {
        let counter = AtomicU64::new(0);
        Self { seed, counter }
    }

    /// A number that this process has not returned before.
    pub(crate) fn unique(&self) -> u128 {
        let number = self.counter.fetch_add(1, Ordering::Relaxed);
        xxh3::xxh3_128_with_seed(&number.to_le_bytes(), self.seed)
    }

    /// A retry delay with jitter, so that rejected or disconnected clients do not all return at once.
    pub fn retry_after_ms(&self) -> u64 {
        RETRY_AFTER_MS_MIN + (self.unique() as u64) % RETRY_AFTER_MS_SPREAD
    }
}
