//! Measures how much of its configured rate of payment pages a node really gets.
//!
//! Throttling, slow responses and more urgent requests all lower that rate. It shows only while requests wait for their turn, so at
//! other times the estimate rises slowly, until a queue corrects it.

use std::time::{Duration, Instant};

/// The estimate averages about this period.
const PERIOD: Duration = Duration::from_secs(5);
/// This long without a page is an outage, and says nothing about the rate after it.
const STALLED_AFTER: Duration = Duration::from_secs(10);
/// The estimate's growth in each round without a queue.
const RECOVERY_FACTOR: f64 = 1.01;

/// One round of the pacer, at one provider.
#[derive(Clone, Copy, Debug)]
pub(super) struct Round {
    pub(super) ended_at: Instant,
    pub(super) pages_opened: u32,
    /// The node's limit, which is above zero.
    pub(super) allowed_per_minute: f64,
    /// Whether requests for pages were waiting at the round's end.
    pub(super) has_queue: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct GrantedRate {
    /// The granted part of the node's limit, up to 1.
    pub(super) fraction: f64,
    /// Since when requests have waited without a new page.
    waiting_since: Option<Instant>,
}

impl GrantedRate {
    pub(super) const FULL: Self = Self {
        fraction: 1.0,
        waiting_since: None,
    };

    pub(super) fn record(&mut self, round: Round) {
        let since = self.waiting_since.filter(|_| round.has_queue);
        match since.map(|since| round.ended_at.saturating_duration_since(since)) {
            Some(_) if round.pages_opened == 0 => return,
            Some(waited) if waited < STALLED_AFTER => {
                let granted_s = f64::from(round.pages_opened) * 60.0 / round.allowed_per_minute;
                let expected_s = self.fraction * waited.as_secs_f64();
                // One long gap at most halves the estimate.
                self.fraction += (granted_s - expected_s) / PERIOD.max(waited * 2).as_secs_f64();
            }
            Some(_) => {}
            None => self.fraction *= RECOVERY_FACTOR,
        }
        self.fraction = self.fraction.min(1.0);
        self.waiting_since = round.has_queue.then_some(round.ended_at);
    }

    /// Whether the provider opens no pages, because it hangs or has requested a long pause.
    pub(super) fn is_stalled(self, now: Instant) -> bool {
        self.waiting_since
            .is_some_and(|since| since + STALLED_AFTER <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_follows_a_throttled_provider_and_outlasts_an_outage() {
        let (mut rate, mut now) = (GrantedRate::FULL, Instant::now());
        let mut run = |seconds: u32, pages_opened: u32, has_queue: bool| {
            for _ in 0..seconds {
                now += Duration::from_secs(1);
                rate.record(Round {
                    ended_at: now,
                    pages_opened,
                    allowed_per_minute: 1_500.0,
                    has_queue,
                });
            }
            ((rate.fraction * 25.0).round() as u32, rate.is_stalled(now))
        };
        assert_eq!(run(30, 2, false), (25, false), "low demand is no limit");
        assert_eq!(run(30, 10, true), (10, false));
        assert_eq!(run(60, 0, true), (10, true));
        assert_eq!(run(1, 3, true), (10, false));
        assert_eq!(run(100, 10, false), (25, false));
        assert_eq!(run(30, 25, true), (25, false), "a queue alone is no limit");
        for _ in 0..10 {
            run(5, 0, true);
            run(1, 48, true);
        }
        assert_eq!(run(5, 0, true), (8, false), "responses take 6 s");
    }
}
