//! tokio as openraft's runtime, with timer coalescing.
//!
//! Every Raft group has its own timers for heartbeats and elections. An idle node with many groups would therefore
//! wake up hundreds of times a second for almost no work. Once a process has called [`align_timers`], those timers end at
//! shared, evenly spaced instants: the groups wake together, and their messages to one peer are sent together. This crate's
//! periodic tasks ([`pause`]) wake at the same instants. Each process has its own origin for these instants, so nodes do not
//! start elections simultaneously. Everything else is delegated to tokio.
//!
//! Request timeouts and the timers that decide how soon a leader is replaced (see `leadership::failover`) are deliberately not
//! aligned.

use std::future::Future;
use std::sync::OnceLock;
use std::time::Duration;

use openraft::AsyncRuntime;
use openraft::{Instant, OptionalSend};
use openraft_rt_tokio::{TokioInstant, TokioRuntime};

use super::delegation::delegated_to_tokio;

/// The spacing of the aligned instants, in eighteenths of the heartbeat interval. A heartbeat is due one interval after the
/// previous one and is sent at the third instant, after 7/6 of the interval.
const EIGHTEENTHS_OF_A_HEARTBEAT: u32 = 7;

/// Shorter sleeps are not aligned, because they must not be prolonged: openraft sleeps for microseconds to batch completed
/// writes.
const ALIGNED_MIN: Duration = Duration::from_millis(1);

/// The evenly spaced instants at which aligned sleeps end.
#[derive(Clone, Copy, Debug)]
struct TickSchedule {
    origin: TokioInstant,
    step_us: u128,
}

/// While this is unset, sleeps are not aligned.
static SCHEDULE: OnceLock<TickSchedule> = OnceLock::new();

/// Aligns the timers of all Raft groups in this process from now on, so that they fire together. `heartbeat` is the node's
/// heartbeat interval. Use it in a process that runs one node, not in tests that control their own clock.
pub fn align_timers(heartbeat: Duration) {
    SCHEDULE.get_or_init(|| TickSchedule::new(TokioInstant::now(), heartbeat));
}

impl TickSchedule {
    fn new(origin: TokioInstant, heartbeat: Duration) -> Self {
        let step = heartbeat * EIGHTEENTHS_OF_A_HEARTBEAT / 18;
        Self {
            origin,
            step_us: step.max(ALIGNED_MIN).as_micros(),
        }
    }

    /// The first aligned instant at or after `deadline`.
    fn at_or_after(self, deadline: TokioInstant) -> TokioInstant {
        let since = deadline.saturating_duration_since(self.origin);
        let offset_us = since.as_micros().div_ceil(self.step_us) * self.step_us;
        self.origin + Duration::from_micros(u64::try_from(offset_us).unwrap_or(u64::MAX))
    }
}

/// The instant at which a sleep until `deadline` actually ends.
fn aligned(deadline: TokioInstant) -> TokioInstant {
    match SCHEDULE.get() {
        Some(schedule) if deadline >= TokioInstant::now() + ALIGNED_MIN => {
            schedule.at_or_after(deadline)
        }
        _ => deadline,
    }
}

/// Sleeps for at least `duration`, and slightly longer to wake together with other timers. Meant for periodic tasks.
pub(crate) async fn pause(duration: Duration) {
    TokioRuntime::sleep_until(aligned(TokioInstant::now() + duration)).await;
}

/// openraft's runtime with aligned deadlines; see the module documentation.
#[derive(Debug)]
pub(crate) struct GridRuntime(TokioRuntime);

impl AsyncRuntime for GridRuntime {
    delegated_to_tokio!();

    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(aligned(deadline), future)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEARTBEAT: Duration = Duration::from_millis(180);
    const STEP_US: u64 = 70_000;

    #[test]
    fn sleeps_end_together_and_never_early() {
        let origin = TokioInstant::now();
        let schedule = TickSchedule::new(origin, HEARTBEAT);
        let at = |micros| origin + Duration::from_micros(micros);
        assert_eq!(schedule.at_or_after(at(0)), at(0));
        assert_eq!(schedule.at_or_after(at(1)), at(STEP_US));
        assert_eq!(schedule.at_or_after(at(STEP_US - 1)), at(STEP_US));
        assert_eq!(schedule.at_or_after(at(STEP_US)), at(STEP_US));
        assert_eq!(schedule.at_or_after(at(STEP_US + 1)), at(2 * STEP_US));
    }

    #[test]
    fn a_heartbeat_leaves_soon_after_it_is_due() {
        let origin = TokioInstant::now();
        for heartbeat_ms in [1, 50, 150, 1_000] {
            let heartbeat = Duration::from_millis(heartbeat_ms);
            let schedule = TickSchedule::new(origin, heartbeat);
            // A heartbeat is due one interval after the previous one, which was sent just after an aligned instant.
            let due = origin + heartbeat + Duration::from_micros(20);
            let late = schedule.at_or_after(due) - due;
            assert!(
                late <= heartbeat / 6 + ALIGNED_MIN,
                "{heartbeat_ms}: {late:?}"
            );
        }
    }
}
