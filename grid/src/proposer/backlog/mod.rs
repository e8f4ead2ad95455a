//! Backpressure from the database to the clients: limits the log that the data pump has not yet written.
//!
//! ```text
//!   backlog: log bytes not yet in the database, summed over this node's replicas
//!     │ below the soft limit     no throttling
//!     │ between the limits       new work is throttled to the pump's drain rate plus a share of the headroom
//!     ▼ at the hard limit        new work is rejected; draining commands are still accepted
//! ```
//!
//! The limits are in bytes, because bytes fill the disk. The backlog in entries and seconds is reported in the pump's status but
//! not limited: an hour's database outage harms no sale while there is space for the log.
//!
//! Between the limits, new work may use `drain rate + headroom / HORIZON_S` bytes per second, so throttling is gradual. Near the
//! soft limit clients hardly notice it. Near the hard limit they write at the pump's drain rate. Only work that is never delayed
//! reaches the hard limit. Each delayed command has its own timer, of at most [`DELAY_MAX`]. A command that would wait longer is
//! rejected with a retry delay.
//!
//! Invariants: draining commands are neither delayed nor rejected here. At most [`DELAYED_MAX`] commands per node are delayed at
//! a time. Without limits, commands are not metered.
//!
//! This module does not check free disk space (see `disk_guard`) or purge the log (see `retention`).

pub(crate) mod monitor;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::health::status::{BacklogState, BacklogStatus};
use crate::platform;
use crate::proposer::admission::CommandClass;

/// Between the limits, new work may use up the remaining headroom in about this many seconds.
const HORIZON_S: u64 = 600;
/// The longest delay of a command. A command that would wait longer is rejected.
const DELAY_MAX: Duration = Duration::from_millis(500);
/// The most commands that a node delays at a time. Further commands are rejected.
const DELAYED_MAX: usize = 4_096;
/// Log bytes that a command takes in addition to its body.
const COMMAND_OVERHEAD_BYTES: u64 = 64;
/// Lower bound of the retry delay returned with a rejection.
const RETRY_AFTER_MS_MIN: u64 = 100;
/// Upper bound of the retry delay; also used when the allowed rate is zero.
const RETRY_AFTER_MS_MAX: u64 = 5_000;
/// A new sample has the weight `1 / SMOOTHING` in the moving average of the drain rate.
const SMOOTHING: u64 = 4;
/// The allowed rate that means no throttling.
const UNLIMITED: u64 = u64::MAX;

/// The soft and hard limit; 0 disables a limit.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BacklogBounds {
    pub(crate) soft_bytes: u64,
    pub(crate) max_bytes: u64,
}

/// Whether a command is queued now, queued after a delay, or rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BacklogDecision {
    Now,
    After(Duration),
    Rejected { retry_after_ms: u64 },
}

/// One node's backlog size and throttle.
#[derive(Debug)]
pub(crate) struct Backlog {
    bounds: BacklogBounds,
    bytes: AtomicU64,
    drained_per_s: AtomicU64,
    /// The rate allowed for new work, in bytes per second.
    allowed_per_s: AtomicU64,
    delayed: Arc<AtomicUsize>,
    /// The earliest time at which the allowed rate admits the next command.
    next_at: Mutex<Option<Instant>>,
}

/// Counts a command as delayed until dropped.
#[derive(Debug)]
pub(crate) struct DelayGuard(Arc<AtomicUsize>);

impl Drop for DelayGuard {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Backlog {
    pub(crate) fn new(bounds: BacklogBounds) -> Self {
        Self {
            bounds,
            bytes: AtomicU64::new(0),
            drained_per_s: AtomicU64::new(0),
            allowed_per_s: AtomicU64::new(UNLIMITED),
            delayed: Arc::default(),
            next_at: Mutex::default(),
        }
    }

    /// Decides whether and when a command may enter its partition's queue.
    pub(crate) fn admit(
        &self,
        class: CommandClass,
        body_bytes: usize,
        now: Instant,
    ) -> BacklogDecision {
        let allowed = self.allowed_per_s.load(Ordering::Relaxed);
        if allowed == UNLIMITED || class == CommandClass::Draining {
            return BacklogDecision::Now;
        }
        let rejected = |wait: Duration| BacklogDecision::Rejected {
            retry_after_ms: platform::whole_ms(wait).clamp(RETRY_AFTER_MS_MIN, RETRY_AFTER_MS_MAX),
        };
        if allowed == 0 {
            return rejected(Duration::from_millis(RETRY_AFTER_MS_MAX));
        }
        let cost = body_bytes as u64 + COMMAND_OVERHEAD_BYTES;
        let mut next_at = self.next_at.lock();
        let at = next_at.map_or(now, |at| at.max(now));
        let wait = at.saturating_duration_since(now);
        if wait > DELAY_MAX {
            return rejected(wait);
        }
        let is_delayed = !wait.is_zero();
        if is_delayed && self.delayed.load(Ordering::Relaxed) >= DELAYED_MAX {
            return rejected(DELAY_MAX);
        }
        *next_at = Some(at + Duration::from_secs_f64(cost as f64 / allowed as f64));
        if is_delayed {
            BacklogDecision::After(wait)
        } else {
            BacklogDecision::Now
        }
    }

    /// Counts a command as delayed until the guard is dropped.
    pub(crate) fn delayed(&self) -> DelayGuard {
        metrics::counter!("grid_backlog_delayed_total").increment(1);
        self.delayed.fetch_add(1, Ordering::Relaxed);
        DelayGuard(Arc::clone(&self.delayed))
    }

    /// Updates the allowed rate from a measurement. `bytes` is the backlog, and `drained_per_s` is the drain rate of the
    /// partitions that this node leads. The node leads `led` of its `held` partitions.
    fn update(&self, bytes: u64, drained_per_s: u64, led: u64, held: u64) {
        self.bytes.store(bytes, Ordering::Relaxed);
        let before = self.drained_per_s.load(Ordering::Relaxed);
        let drained = before - before / SMOOTHING + drained_per_s / SMOOTHING;
        self.drained_per_s.store(drained, Ordering::Relaxed);
        let allowed = self.allowed(bytes, drained, led, held);
        self.allowed_per_s.store(allowed, Ordering::Relaxed);
    }

    fn allowed(&self, bytes: u64, drained_per_s: u64, led: u64, held: u64) -> u64 {
        let BacklogBounds {
            soft_bytes,
            max_bytes,
        } = self.bounds;
        if max_bytes > 0 && bytes >= max_bytes {
            return 0;
        }
        if soft_bytes == 0 || bytes < soft_bytes {
            return UNLIMITED;
        }
        let left = match max_bytes {
            0 => 0,
            max_bytes => max_bytes - bytes,
        };
        // Other nodes lead the remaining partitions, whose entries also fill this node's WAL.
        let share = (u128::from(left) * u128::from(led) / u128::from(held.max(1))) as u64;
        drained_per_s + share / HORIZON_S
    }

    pub(crate) fn status(&self) -> BacklogStatus {
        let allowed = self.allowed_per_s.load(Ordering::Relaxed);
        BacklogStatus {
            state: match allowed {
                UNLIMITED => BacklogState::Open,
                0 => BacklogState::Refusing,
                _ => BacklogState::Slowed,
            },
            bytes: self.bytes.load(Ordering::Relaxed),
            soft_bytes: self.bounds.soft_bytes,
            max_bytes: self.bounds.max_bytes,
            drained_bytes_per_s: self.drained_per_s.load(Ordering::Relaxed),
            allowed_bytes_per_s: Some(allowed).filter(|allowed| *allowed != UNLIMITED),
            delayed: self.delayed.load(Ordering::Relaxed) as u64,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOFT: u64 = 1_000_000;
    const MAX: u64 = 7_000_000;

    fn backlog() -> Backlog {
        Backlog::new(BacklogBounds {
            soft_bytes: SOFT,
            max_bytes: MAX,
        })
    }

    #[test]
    fn writers_are_slowed_to_the_drain_rate_as_the_hard_bound_comes_near() {
        let backlog = backlog();
        let allowed = |bytes| backlog.allowed(bytes, 5_000, 1, 1);
        assert_eq!(allowed(SOFT - 1), UNLIMITED);
        assert_eq!(allowed(SOFT), 5_000 + (MAX - SOFT) / HORIZON_S);
        assert_eq!(allowed(MAX - HORIZON_S), 5_001);
        assert_eq!(allowed(MAX), 0);
        // This node leads a third of the partitions, so it may fill a third of the headroom.
        assert_eq!(backlog.allowed(SOFT, 0, 2, 6), (MAX - SOFT) / 3 / HORIZON_S);
        let none = Backlog::new(BacklogBounds::default());
        assert_eq!(none.allowed(u64::MAX, 0, 1, 1), UNLIMITED);
    }

    #[test]
    fn a_slowed_command_waits_its_turn_and_one_that_would_wait_long_is_refused() {
        let backlog = backlog();
        let now = Instant::now();
        let admit = |class| backlog.admit(class, 36, now);
        assert_eq!(admit(CommandClass::New), BacklogDecision::Now);
        // Ten commands a second.
        backlog.allowed_per_s.store(1_000, Ordering::Relaxed);
        assert_eq!(admit(CommandClass::New), BacklogDecision::Now);
        for turn in 1..=5 {
            let wait = Duration::from_millis(100 * turn);
            assert_eq!(admit(CommandClass::New), BacklogDecision::After(wait));
        }
        let rejected = BacklogDecision::Rejected {
            retry_after_ms: 600,
        };
        assert_eq!(admit(CommandClass::New), rejected);
        assert_eq!(admit(CommandClass::Draining), BacklogDecision::Now);
        let later = now + Duration::from_secs(1);
        assert_eq!(
            backlog.admit(CommandClass::New, 36, later),
            BacklogDecision::Now
        );
    }

    #[test]
    fn at_the_hard_bound_only_draining_commands_are_admitted() {
        let backlog = backlog();
        backlog.update(MAX, 0, 1, 1);
        assert_eq!(backlog.status().state, BacklogState::Refusing);
        let now = Instant::now();
        let rejected = BacklogDecision::Rejected {
            retry_after_ms: RETRY_AFTER_MS_MAX,
        };
        assert_eq!(backlog.admit(CommandClass::New, 1, now), rejected);
        assert_eq!(
            backlog.admit(CommandClass::Draining, 1, now),
            BacklogDecision::Now
        );
        backlog.update(SOFT, 80_000, 1, 1);
        assert_eq!(backlog.status().state, BacklogState::Slowed);
        assert_eq!(backlog.status().drained_bytes_per_s, 20_000);
        backlog.update(0, 0, 1, 1);
        assert_eq!(backlog.status().state, BacklogState::Open);
    }

    #[test]
    fn the_number_of_delayed_commands_is_bounded() {
        let backlog = backlog();
        backlog.allowed_per_s.store(1_000, Ordering::Relaxed);
        let now = Instant::now();
        assert_eq!(
            backlog.admit(CommandClass::New, 36, now),
            BacklogDecision::Now
        );
        let waiting: Vec<DelayGuard> = (0..DELAYED_MAX).map(|_| backlog.delayed()).collect();
        let rejected = backlog.admit(CommandClass::New, 36, now);
        assert!(
            matches!(rejected, BacklogDecision::Rejected { .. }),
            "{rejected:?}"
        );
        drop(waiting);
        let passed = backlog.admit(CommandClass::New, 36, now);
        assert!(matches!(passed, BacklogDecision::After(_)), "{passed:?}");
    }
}
