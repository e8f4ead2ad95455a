//! Numbers by chance, which are no secret.

use std::sync::atomic::{AtomicU64, Ordering};

use xxhash_rust::xxh3;

/// A client that was sent away for another reason comes back after this long at the earliest...
const RETRY_AFTER_MS_MIN: u64 = 250;
/// ... and this much later at the latest, by chance, so that not all come at once.
const RETRY_AFTER_MS_SPREAD: u64 = 2_000;

#[derive(Debug)]
pub(crate) struct Chance {
    seed: u64,
    counter: AtomicU64,
}

impl Chance {
    pub(super) fn new(seed: u64) -> Self {
        let counter = AtomicU64::new(0);
        Self { seed, counter }
    }

    /// A number that this process has not given before.
    pub(crate) fn unique(&self) -> u128 {
        let number = self.counter.fetch_add(1, Ordering::Relaxed);
        xxh3::xxh3_128_with_seed(&number.to_le_bytes(), self.seed)
    }

    /// How long a client waits that is refused or sent away: spread, so that not all come back at once.
    pub(crate) fn retry_after_ms(&self) -> u64 {
        RETRY_AFTER_MS_MIN + (self.unique() as u64) % RETRY_AFTER_MS_SPREAD
    }
}
