//! A moving average of a latency. Background work, such as the pump, uses it to detect that clients are waiting.
//!
//! Each replica tracks the latency of its entries, from proposal to apply. Each node tracks the latency of its clients'
//! commands, on whichever node they run.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::platform::{self, monotonic_now, whole_ms};

/// An entry's latency enters the average with a weight of one over this value.
const ENTRY_WINDOW: u64 = 8;
/// A command's latency has a weight of one over this value. The weight is smaller because an entry holds many commands.
const COMMAND_WINDOW: u64 = 256;
/// After this long without a sample, no client is waiting and the delay reads as zero.
const EXPIRES_AFTER_MS: u64 = 1_000;

/// An exponential moving average. Concurrent writers may lose a sample, which is harmless for an average.
#[derive(Debug)]
pub(crate) struct SmoothedDelay {
    /// Roughly how many recent samples count; a new sample's weight is one over this value.
    window: u64,
    origin: Instant,
    smoothed_us: AtomicU64,
    sampled_at_ms: AtomicU64,
}

impl SmoothedDelay {
    pub(crate) fn for_entries() -> Self {
        Self::new(ENTRY_WINDOW)
    }

    pub(crate) fn for_commands() -> Self {
        Self::new(COMMAND_WINDOW)
    }

    fn new(window: u64) -> Self {
        Self {
            window,
            origin: monotonic_now(),
            smoothed_us: AtomicU64::new(0),
            sampled_at_ms: AtomicU64::new(0),
        }
    }

    fn now_ms(&self) -> u64 {
        whole_ms(platform::since(self.origin))
    }

    pub(crate) fn record(&self, took: Duration) {
        let took_us = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let now_ms = self.now_ms();
        let before_us = self.average_us(now_ms);
        let after_us = before_us - before_us / self.window + took_us / self.window;
        self.smoothed_us.store(after_us, Ordering::Relaxed);
        self.sampled_at_ms.store(now_ms, Ordering::Relaxed);
    }

    /// The current average; zero if there is no recent sample.
    pub(crate) fn average(&self) -> Duration {
        Duration::from_micros(self.average_us(self.now_ms()))
    }

    fn average_us(&self, now_ms: u64) -> u64 {
        let sampled_at_ms = self.sampled_at_ms.load(Ordering::Relaxed);
        if now_ms.saturating_sub(sampled_at_ms) > EXPIRES_AFTER_MS {
            return 0;
        }
        self.smoothed_us.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_sample_after_a_pause_does_not_revive_the_old_average() {
        let delay = SmoothedDelay::for_entries();
        delay.record(Duration::from_secs(1));
        tokio::time::advance(Duration::from_millis(EXPIRES_AFTER_MS + 1)).await;
        delay.record(Duration::from_millis(ENTRY_WINDOW));
        assert_eq!(delay.average(), Duration::from_millis(1));
    }

    #[test]
    fn the_average_follows_the_samples() {
        let delay = SmoothedDelay::for_entries();
        assert_eq!(delay.average(), Duration::ZERO);
        for _ in 0..100 {
            delay.record(Duration::from_millis(20));
        }
        let busy = delay.average();
        assert!(busy > Duration::from_millis(15) && busy <= Duration::from_millis(20));
        for _ in 0..100 {
            delay.record(Duration::from_millis(1));
        }
        assert!(delay.average() < Duration::from_millis(3));
    }
}
