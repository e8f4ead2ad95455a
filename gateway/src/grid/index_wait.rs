//! Holds a request back while a unit's index is being filled or migrated, so that a short migration shows no error.

use std::time::Duration;

use processing_unit::units::Outcome;
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// Further requests get `overloaded` at once, so that a long migration cannot use up the gateway's capacity.
const WAITING_REQUESTS_MAX: usize = 1_024;
/// The pause doubles, because each attempt costs fuel, and a command's also a log entry.
const FIRST_PAUSE: Duration = Duration::from_millis(50);

/// The requests that wait in one gateway.
#[derive(Debug)]
pub(crate) struct IndexWaiters(Semaphore);

impl Default for IndexWaiters {
    fn default() -> Self {
        Self(Semaphore::new(WAITING_REQUESTS_MAX))
    }
}

impl IndexWaiters {
    /// A request waits for half of its time, which leaves the rest to its last attempt.
    pub(crate) fn start(&self, deadline: std::time::Instant) -> IndexWait<'_> {
        let now = Instant::now();
        IndexWait {
            places: &self.0,
            until: now + Instant::from_std(deadline).saturating_duration_since(now) / 2,
            pause: FIRST_PAUSE,
        }
    }
}

/// The retries of one request.
pub(crate) struct IndexWait<'a> {
    places: &'a Semaphore,
    until: Instant,
    pause: Duration,
}

impl IndexWait<'_> {
    /// Pauses if an attempt with this outcome should be repeated, and returns whether it did.
    pub(crate) async fn pause_after(&mut self, outcome: &Outcome) -> bool {
        if !outcome.awaits_index() || Instant::now() >= self.until {
            return false;
        }
        let Ok(_place) = self.places.try_acquire() else {
            return false;
        };
        let retry_at = self.until.min(Instant::now() + self.pause);
        self.pause *= 2;
        tokio::time::sleep_until(retry_at).await;
        true
    }
}

#[cfg(test)]
mod tests {
    use processing_unit::units::Throttled;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_an_index_is_awaited_and_the_time_and_the_waiters_are_bounded() {
        let (waiters, migrating) = (IndexWaiters::default(), Outcome::index_migrating("top"));
        let deadline = (Instant::now() + Duration::from_secs(10)).into_std();
        let full = IndexWaiters(Semaphore::new(0));
        assert!(!full.start(deadline).pause_after(&migrating).await);
        let (mut wait, mut retries) = (waiters.start(deadline), 0);
        assert!(!wait.pause_after(&Throttled::Caller.outcome()).await);
        while wait.pause_after(&migrating).await {
            retries += 1;
        }
        assert_eq!(retries, 7);
    }
}
