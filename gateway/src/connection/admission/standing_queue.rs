//! Tells overload from a burst, a pause and a slow machine.
//!
//! All four delay requests, but rejections help only against a *standing queue*: one that stays long although it is being served.

use std::time::Duration;

use tokio::time::Instant;

/// A queue with less delay is never standing.
pub(super) const DELAY_TARGET: Duration = Duration::from_millis(100);
/// How long a queue must have been served above the target before it is standing.
const GRACE_PERIOD: Duration = Duration::from_millis(100);
/// One round counts at most this much towards the grace period. The process was probably not running for the rest.
const ROUND_TIME_MAX: Duration = Duration::from_millis(50);
/// An overload begins only with this many open connections. With fewer, the delay comes from the machine. A proxy opens its
/// connections only as the queue grows, so the grace period does not wait for them.
const CONNECTIONS_MIN: u64 = 512;
const WAITING_TO_BEGIN_MIN: u64 = 128;
/// Rejections shorten the queue, so an overload continues with fewer.
const WAITING_TO_CONTINUE_MIN: u64 = 64;
/// An overload that returns within this time continues. A new grace period would let the queue grow again.
const RECENT_OVERLOAD: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(super) struct StandingQueue {
    /// While the queue is long: the time of the last round, and how much of the grace period had passed by then.
    long: Option<(Instant, Duration)>,
    last_standing: Option<Instant>,
}

impl StandingQueue {
    /// Records a round whose oldest task has waited for `delay`. Returns whether the queue is standing.
    pub(super) fn observe(
        &mut self,
        now: Instant,
        delay: Duration,
        waiting: u64,
        connections: u64,
    ) -> bool {
        let continues = self
            .last_standing
            .is_some_and(|at| now - at < RECENT_OVERLOAD);
        let waiting_min = match continues {
            true => WAITING_TO_CONTINUE_MIN,
            false => WAITING_TO_BEGIN_MIN,
        };
        if delay < DELAY_TARGET || waiting < waiting_min {
            self.long = None;
            return false;
        }
        let passed = match self.long {
            Some((at, passed)) => passed + (now - at).min(ROUND_TIME_MAX),
            None => Duration::ZERO,
        };
        self.long = Some((now, passed));
        let is_standing = continues || (passed >= GRACE_PERIOD && connections >= CONNECTIONS_MIN);
        if is_standing {
            self.last_standing = Some(now);
        }
        is_standing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each phase has its number of rounds, their length and delay in ms, and the waiting tasks. Returns each phase's number of
    /// rounds with a standing queue.
    fn standing_rounds<const N: usize>(phases: [(usize, u64, u64, u64); N]) -> [usize; N] {
        let (mut queue, mut now) = (StandingQueue::default(), Instant::now());
        phases.map(|(rounds, round_ms, delay_ms, waiting)| {
            let mut standing = 0;
            for _ in 0..rounds {
                now += Duration::from_millis(round_ms);
                let delay = Duration::from_millis(delay_ms);
                standing += usize::from(queue.observe(now, delay, waiting, waiting));
            }
            standing
        })
    }

    #[test]
    fn a_slow_machine_with_few_clients_is_not_overloaded() {
        assert_eq!(standing_rounds([(100, 500, 5_000, 400)]), [0]);
    }

    #[test]
    fn a_pause_is_no_overload_if_its_backlog_drains() {
        let pause = 30_000;
        let phases = [
            (1, 5, 120, 5_000),
            (1, pause, pause, 5_000),
            (8, 5, pause, 2_000),
        ];
        assert_eq!(standing_rounds(phases), [0; 3]);
    }

    #[test]
    fn bursts_do_not_add_up() {
        let (burst, fast) = ((15, 5, 200, 5_000), (100, 5, 20, 5_000));
        assert_eq!(standing_rounds([burst, fast, burst]), [0; 3]);
    }

    #[test]
    fn an_overload_gets_one_grace_period_and_ends_with_its_queue() {
        let (long, shorter) = ((30, 5, 200, 5_000), (5, 5, 200, 100));
        let (dip, calm) = ((1, 5, 20, 100), (1, 2_000, 0, 1));
        let phases = [long, dip, shorter, calm, shorter, long];
        assert_eq!(standing_rounds(phases), [10, 0, 5, 0, 0, 10]);
    }
}
