//! Who may skip a part of admission, for which reasons, and how often.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use smallvec::SmallVec;
use tokio::time::Instant;
use uuid::Uuid;

use crate::cache::Cache;
use crate::edge::{RateLimit, TokenBucket};

/// Beyond this, the least recently used are forgotten.
const HOLDERS_MAX: usize = 65_536;
/// Beyond this, a holder's oldest reason is forgotten.
const REASONS_MAX: usize = 8;
const LIFETIME_MAX: Duration = Duration::from_secs(3_600);
/// The burst is enough to edit a basket and load its tickets. The rate bounds the load that a script can add with one allowance.
const USES: RateLimit = RateLimit::burst(64, Duration::from_secs(2));

#[derive(Debug, Default)]
struct Allowance {
    /// A new reason does not refill it, because some can be renewed freely.
    uses: TokenBucket,
    /// Each with its expiry.
    reasons: Mutex<SmallVec<(Uuid, Instant), 2>>,
}

#[derive(Debug)]
pub(super) struct Allowances {
    by_holder: Cache<u128, Arc<Allowance>>,
    started: Instant,
}

impl Allowances {
    pub(super) fn new() -> Self {
        Self {
            by_holder: Cache::new(HOLDERS_MAX),
            started: Instant::now(),
        }
    }

    /// Replaces an earlier grant for the same reason, so a `lifetime` of zero ends that one.
    pub(super) fn grant(&self, holder: u128, reason: Uuid, lifetime: Duration) {
        let allowance = match self.by_holder.get(holder) {
            Some(allowance) => allowance,
            None if lifetime.is_zero() => return,
            None => {
                let allowance = Arc::default();
                self.by_holder.insert(holder, Arc::clone(&allowance));
                allowance
            }
        };
        let (mut reasons, now) = (allowance.reasons.lock(), Instant::now());
        reasons.retain(|(other, _)| *other != reason);
        reasons.push((reason, now + lifetime.min(LIFETIME_MAX)));
        reasons.retain(|(_, expiry)| now < *expiry);
        if reasons.len() > REASONS_MAX {
            reasons.remove(0);
        }
    }

    pub(super) fn is_granted(&self, holder: u128) -> bool {
        self.granted(holder).is_some()
    }

    /// Uses the holder's allowance once. Returns false if there is none, or if it is used up.
    pub(super) fn take(&self, holder: u128) -> bool {
        let now_ns = self.started.elapsed().as_nanos() as u64;
        let allowance = self.granted(holder);
        allowance.is_some_and(|allowance| allowance.uses.take(USES, now_ns).is_ok())
    }

    fn granted(&self, holder: u128) -> Option<Arc<Allowance>> {
        let (allowance, now) = (self.by_holder.get(holder), Instant::now());
        allowance.filter(|its| its.reasons.lock().iter().any(|(_, expiry)| now < *expiry))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const PASS: Uuid = Uuid::from_u128(1);
    const ORDER: Uuid = Uuid::from_u128(2);
    const MINUTE: Duration = Duration::from_secs(60);

    #[tokio::test(start_paused = true)]
    async fn an_allowance_lasts_until_its_last_reason_has_ended_or_expired() {
        let allowances = Allowances::new();
        allowances.grant(7, PASS, MINUTE);
        allowances.grant(7, ORDER, 5 * MINUTE);
        assert!(allowances.take(7) && !allowances.take(8));
        allowances.grant(7, ORDER, Duration::ZERO);
        assert!(allowances.take(7));
        advance(MINUTE).await;
        assert!(!allowances.take(7));
    }

    #[tokio::test(start_paused = true)]
    async fn a_used_allowance_refills_with_time_and_not_with_a_new_reason() {
        let allowances = Allowances::new();
        let uses = || (0..100).filter(|_| allowances.take(7)).count();
        allowances.grant(7, PASS, MINUTE);
        assert_eq!(uses(), 64);
        allowances.grant(7, PASS, Duration::ZERO);
        allowances.grant(7, ORDER, MINUTE);
        assert_eq!(uses(), 0);
        advance(MINUTE / 2).await;
        assert_eq!(uses(), 15);
    }
}
