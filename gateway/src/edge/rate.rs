//! A lock-free token bucket (the generic cell rate algorithm).
//!
//! Instead of a token count and a refill time, it stores the time at which the bucket is full again. Taking
//! a token moves that time forward by one token's interval, and fails if it would then be more than a burst
//! ahead. So a take is one compare-and-swap, and a bucket is eight bytes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// The burst size, in seconds' worth of the rate.
const BURST_S: u64 = 5;
const NANOS_PER_S: u64 = 1_000_000_000;

/// How fast a token bucket refills and how much it holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RateLimit {
    /// The time to refill one token.
    cost_ns: u64,
    /// The time to refill the whole bucket.
    burst_ns: u64,
}

impl RateLimit {
    /// `count` tokens a second, with a burst of at least one.
    pub(crate) fn per_s(count: u64) -> Self {
        let cost_ns = (NANOS_PER_S / count.max(1)).max(1);
        Self {
            cost_ns,
            burst_ns: cost_ns.max(BURST_S * NANOS_PER_S),
        }
    }

    /// A burst of `count` tokens, then one per `pause`.
    pub(crate) const fn burst(count: u64, pause: Duration) -> Self {
        let cost_ns = pause.as_nanos() as u64;
        Self {
            cost_ns,
            burst_ns: count * cost_ns,
        }
    }
}

/// A token bucket, which starts full.
#[derive(Debug, Default)]
pub(crate) struct TokenBucket {
    full_at_ns: AtomicU64,
}

impl TokenBucket {
    /// Takes one token.
    ///
    /// # Errors
    /// The time in ms until a token is available.
    pub(crate) fn take(&self, limit: RateLimit, now_ns: u64) -> Result<(), u64> {
        self.take_many(1, limit, now_ns)
    }

    /// Takes `count` tokens, capped at the bucket's capacity.
    ///
    /// # Errors
    /// The time in ms until enough tokens are available.
    pub(crate) fn take_many(&self, count: u64, limit: RateLimit, now_ns: u64) -> Result<(), u64> {
        let cost_ns = limit.cost_ns.saturating_mul(count).min(limit.burst_ns);
        let next_ns = |full_at_ns: u64| full_at_ns.max(now_ns).saturating_add(cost_ns);
        let excess_ns = |full_at_ns| (next_ns(full_at_ns) - now_ns).saturating_sub(limit.burst_ns);
        let take = |full_at_ns| (excess_ns(full_at_ns) == 0).then(|| next_ns(full_at_ns));
        self.full_at_ns
            .try_update(Ordering::Relaxed, Ordering::Relaxed, take)
            .map(drop)
            .map_err(|full_at_ns| excess_ns(full_at_ns).div_ceil(1_000_000))
    }

    /// Returns the tokens of a successful [`Self::take_many`].
    pub(crate) fn refund(&self, count: u64, limit: RateLimit) {
        let cost_ns = limit.cost_ns.saturating_mul(count).min(limit.burst_ns);
        let refund = |full_at_ns: u64| Some(full_at_ns.saturating_sub(cost_ns));
        let _ = self
            .full_at_ns
            .try_update(Ordering::Relaxed, Ordering::Relaxed, refund);
    }

    /// Whether the bucket is full, and so equivalent to a new one.
    pub(crate) fn is_full(&self, now_ns: u64) -> bool {
        self.full_at_ns.load(Ordering::Relaxed) <= now_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_passes_and_then_the_rate_holds() {
        let (rate, limit) = (TokenBucket::default(), RateLimit::per_s(10));
        let now = NANOS_PER_S;
        let drawn = |now: u64| {
            std::iter::from_fn(|| rate.take(limit, now).ok())
                .take(1_000)
                .count()
        };
        assert_eq!(drawn(now), 50);
        assert_eq!(rate.take(limit, now), Err(100));
        assert_eq!(drawn(now + NANOS_PER_S), 10);
        assert!(!rate.is_full(now + NANOS_PER_S));
        let rested = now + 60 * NANOS_PER_S;
        assert!(rate.is_full(rested));
        assert_eq!(drawn(rested), 50, "a long rest is worth one burst");
    }

    #[test]
    fn a_slow_rate_allows_a_burst_and_then_one_at_a_time() {
        let (rate, limit) = (
            TokenBucket::default(),
            RateLimit::burst(3, Duration::from_secs(60)),
        );
        let drawn = |now_s: u64| {
            let all = std::iter::from_fn(|| rate.take(limit, now_s * NANOS_PER_S).ok());
            all.take(99).count()
        };
        assert_eq!((drawn(0), drawn(59), drawn(60), drawn(180)), (3, 0, 1, 2));
    }

    #[test]
    fn a_bulk_request_is_charged_and_can_always_pass_eventually() {
        let (rate, limit) = (TokenBucket::default(), RateLimit::per_s(10));
        let drawn =
            |count, now| std::iter::from_fn(|| rate.take_many(count, limit, now).ok()).count();
        assert_eq!(drawn(10, 0), 5);
        assert_eq!(rate.take_many(10, limit, 0), Err(1_000));
        let rested = 60 * NANOS_PER_S;
        assert_eq!(drawn(1_000, rested), 1);
        assert_eq!(rate.take(limit, rested), Err(100));

        let (rate, limit) = (
            TokenBucket::default(),
            RateLimit::burst(3, Duration::from_secs(2)),
        );
        assert_eq!(std::iter::from_fn(|| rate.take(limit, 0).ok()).count(), 3);
        assert_eq!(rate.take(limit, 0), Err(2_000));
    }

    #[test]
    fn slow_and_fast_rates_let_one_through() {
        for count in [0, 1, u64::MAX] {
            let rate = TokenBucket::default();
            assert_eq!(rate.take(RateLimit::per_s(count), 0), Ok(()), "{count}");
        }
    }
}
