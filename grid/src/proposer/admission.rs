//! Admission control for a partition's command queue: keeps the queue short enough to be processed in time.
//!
//! ```text
//!   submit ──admit──► queue (bounded by commands and bytes) ──taken──► proposer
//!     ▲                                                         │
//!     └─ reject new work while commands wait too long ◄─ delay ─┘
//! ```
//!
//! The delay is the time that commands have waited when the proposer takes them, as in the CoDel algorithm for routers. A queue
//! that absorbs a burst is useful; a queue that stays long only adds latency. Once the delay has exceeded its target for
//! [`GRACE_PERIOD`], new work is rejected until the delay is below the target again. That grace period does not apply for
//! [`RECENT_OVERLOAD`] afterwards.
//!
//! The queue then stays short but never empty, so rejections cost no throughput. If the proposer takes no commands at
//! all, the time since its last take counts as the delay.
//!
//! Invariants: [`CommandClass::Draining`] commands are rejected only when the queue is full, and part of the queue is reserved
//! for them. An empty queue admits any command.
//!
//! This module does not interpret commands. The submitter states each command's class.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// Grace period: how long the delay may exceed its target before new work is rejected.
const GRACE_PERIOD: Duration = Duration::from_millis(500);
/// For this long after an overload, the next overload causes rejections without the [`GRACE_PERIOD`].
const RECENT_OVERLOAD: Duration = Duration::from_millis(2_000);
/// The queue's capacity divided by this is reserved for draining commands.
const DRAINING_SHARE_DIVISOR: usize = 8;
/// The drain rate is measured over this long.
const RATE_WINDOW: Duration = Duration::from_millis(250);
/// Lower bound of the retry delay returned with a rejection.
const RETRY_AFTER_MS_MIN: u64 = 50;
const RETRY_AFTER_MS_MAX: u64 = 5_000;
/// The retry delay while the drain rate is unknown.
const RETRY_AFTER_MS_UNKNOWN: u64 = 250;

/// A command's priority under overload, by whether it adds or removes pending work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommandClass {
    /// Starts new work. Rejected first under overload.
    #[default]
    New,
    /// Completes or ends work that was started earlier, and so reduces the load. Accepted as long as there is any capacity.
    Draining,
}

impl CommandClass {
    /// The part of `capacity` that this class may fill. New commands leave an eighth for draining commands.
    #[must_use]
    pub fn share(self, capacity: usize) -> usize {
        match self {
            Self::New => capacity - capacity / DRAINING_SHARE_DIVISOR,
            Self::Draining => capacity,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AdmissionRejection {
    /// How long the client should wait before it retries.
    pub(crate) retry_after_ms: u64,
    /// The label for the overload metric.
    pub(crate) reason: &'static str,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct AdmissionLimits {
    pub(crate) commands_max: usize,
    pub(crate) bytes_max: usize,
    pub(crate) delay_target: Duration,
}

/// The traffic of a queue since the previous sample.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sample {
    /// The commands that arrived, rejected ones included.
    pub(crate) commands: u64,
    pub(crate) rejections: u64,
    takes: u32,
    delay: Duration,
}

impl Sample {
    /// The mean, over the proposer's takes, of the time that the oldest command had waited.
    pub(crate) fn mean_delay(&self) -> Duration {
        self.delay.checked_div(self.takes).unwrap_or_default()
    }
}

#[derive(Debug, Default)]
struct State {
    sample: Sample,
    commands: usize,
    bytes: usize,
    /// Since when the queue has been non-empty without the proposer taking a command.
    untouched_since: Option<Instant>,
    /// Since when the delay has exceeded its target.
    late_since: Option<Instant>,
    refuses_new: bool,
    /// When new work was last rejected because of the delay.
    overloaded_at: Option<Instant>,
    window_began: Option<Instant>,
    window_commands: u64,
    drained_per_s: f64,
}

/// Tracks the size and delay of one partition's queue.
#[derive(Debug)]
pub(crate) struct Admission {
    limits: AdmissionLimits,
    state: Mutex<State>,
}

impl Admission {
    pub(crate) fn new(limits: AdmissionLimits) -> Self {
        Self {
            limits,
            state: Mutex::default(),
        }
    }

    /// Admits a command and adds it to the counts.
    ///
    /// # Errors
    /// [`AdmissionRejection`]; the command is then not counted and must not be queued.
    pub(crate) fn admit(
        &self,
        class: CommandClass,
        bytes: usize,
        now: Instant,
    ) -> Result<(), AdmissionRejection> {
        let mut state = self.state.lock();
        state.sample.commands += 1;
        if state.commands > 0 {
            let rejection = |state: &mut State, reason| {
                state.sample.rejections += 1;
                Err(AdmissionRejection {
                    retry_after_ms: state.retry_after_ms(),
                    reason,
                })
            };
            if state.commands >= class.share(self.limits.commands_max) {
                return rejection(&mut state, "queue");
            }
            if state.bytes + bytes > class.share(self.limits.bytes_max) {
                return rejection(&mut state, "bytes");
            }
            if class == CommandClass::New && (state.refuses_new || self.is_stuck(&state, now)) {
                state.overloaded_at = Some(now);
                return rejection(&mut state, "delay");
            }
        }
        state.commands += 1;
        state.bytes += bytes;
        state.untouched_since.get_or_insert(now);
        Ok(())
    }

    /// Whether the proposer has taken no command for so long that the queued commands are late.
    fn is_stuck(&self, state: &State, now: Instant) -> bool {
        state.untouched_since.is_some_and(|since| {
            now.saturating_duration_since(since) > self.limits.delay_target + GRACE_PERIOD
        })
    }

    /// Removes the commands that the proposer took from the counts. `oldest` is when the first of them was queued.
    pub(crate) fn record_dequeued(
        &self,
        commands: usize,
        bytes: usize,
        oldest: Instant,
        now: Instant,
    ) {
        let mut state = self.state.lock();
        state.commands = state.commands.saturating_sub(commands);
        state.bytes = state.bytes.saturating_sub(bytes);
        state.untouched_since = (state.commands > 0).then_some(now);
        state.measure(commands, now);
        let delay = now.saturating_duration_since(oldest);
        state.sample.takes = state.sample.takes.saturating_add(1);
        state.sample.delay = state.sample.delay.saturating_add(delay);
        if delay < self.limits.delay_target {
            state.late_since = None;
            state.refuses_new = false;
            return;
        }
        let since = *state.late_since.get_or_insert(now);
        let was_overloaded = state
            .overloaded_at
            .is_some_and(|at| now.saturating_duration_since(at) < RECENT_OVERLOAD);
        if was_overloaded || now.saturating_duration_since(since) >= GRACE_PERIOD {
            state.refuses_new = true;
        }
    }

    /// Removes a command from the counts that was admitted but could not be queued.
    pub(crate) fn withdraw(&self, bytes: usize) {
        let mut state = self.state.lock();
        state.commands = state.commands.saturating_sub(1);
        state.bytes = state.bytes.saturating_sub(bytes);
    }

    /// Returns the traffic since the previous call.
    pub(crate) fn take_sample(&self) -> Sample {
        std::mem::take(&mut self.state.lock().sample)
    }

    /// Number of queued commands.
    pub(crate) fn waiting(&self) -> usize {
        self.state.lock().commands
    }

    pub(crate) fn waiting_bytes(&self) -> usize {
        self.state.lock().bytes
    }

    /// Whether new work is currently rejected because commands wait too long.
    pub(crate) fn refuses_new(&self) -> bool {
        let state = self.state.lock();
        state.refuses_new && state.commands > 0
    }
}

impl State {
    fn measure(&mut self, commands: usize, now: Instant) {
        let began = *self.window_began.get_or_insert(now);
        self.window_commands += commands as u64;
        let length = now.saturating_duration_since(began);
        if length >= RATE_WINDOW {
            self.drained_per_s = self.window_commands as f64 / length.as_secs_f64();
            self.window_began = Some(now);
            self.window_commands = 0;
        }
    }

    /// Estimates the time to drain the queue at the measured rate.
    fn retry_after_ms(&self) -> u64 {
        if self.drained_per_s < 1.0 {
            return RETRY_AFTER_MS_UNKNOWN;
        }
        let ms = self.commands as f64 * 1_000.0 / self.drained_per_s;
        (ms as u64).clamp(RETRY_AFTER_MS_MIN, RETRY_AFTER_MS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TARGET: Duration = Duration::from_millis(100);

    fn admission(commands_max: usize, bytes_max: usize) -> Admission {
        Admission::new(AdmissionLimits {
            commands_max,
            bytes_max,
            delay_target: TARGET,
        })
    }

    fn ms(number: u64) -> Duration {
        Duration::from_millis(number)
    }

    #[test]
    fn commands_and_bytes_are_bounded_with_a_reserve_for_draining_commands() {
        let now = Instant::now();
        let queue = admission(8, 1_000);
        for _ in 0..7 {
            queue.admit(CommandClass::New, 10, now).expect("room");
        }
        let rejection = queue.admit(CommandClass::New, 10, now).expect_err("full");
        assert_eq!(rejection.reason, "queue");
        queue
            .admit(CommandClass::Draining, 10, now)
            .expect("the reserve has room");
        queue
            .admit(CommandClass::Draining, 10, now)
            .expect_err("full for all");

        let queue = admission(100, 800);
        queue.admit(CommandClass::New, 5_000, now).expect("empty");
        let rejection = queue.admit(CommandClass::Draining, 1, now);
        assert_eq!(rejection.expect_err("full").reason, "bytes");
        queue.record_dequeued(1, 5_000, now, now);
        queue.admit(CommandClass::New, 600, now).expect("room");
        queue
            .admit(CommandClass::New, 200, now)
            .expect_err("the rest is reserved");
        queue
            .admit(CommandClass::Draining, 200, now)
            .expect("the reserve has room");
        queue.withdraw(200);
        queue
            .admit(CommandClass::Draining, 200, now)
            .expect("it was not queued");
    }

    #[test]
    fn new_work_is_refused_while_commands_wait_too_long() {
        let start = Instant::now();
        let queue = admission(100_000, 1 << 30);
        for _ in 0..10_000 {
            queue.admit(CommandClass::New, 1, start).expect("room");
        }
        // A brief delay is a burst.
        queue.record_dequeued(100, 100, start, start + ms(200));
        queue
            .admit(CommandClass::New, 1, start + ms(200))
            .expect("within the grace period");
        // A lasting delay is an overload.
        queue.record_dequeued(100, 100, start, start + ms(700));
        let rejection = queue
            .admit(CommandClass::New, 1, start + ms(700))
            .expect_err("late for too long");
        assert_eq!(rejection.reason, "delay");
        // 200 were taken in half a second; nearly 9,801 wait.
        assert_eq!(rejection.retry_after_ms, RETRY_AFTER_MS_MAX);
        queue
            .admit(CommandClass::Draining, 1, start + ms(700))
            .expect("draining commands are admitted");
        // These commands were queued recently, so the queue is short again.
        queue.record_dequeued(9_000, 9_000, start + ms(650), start + ms(700));
        queue
            .admit(CommandClass::New, 1, start + ms(700))
            .expect("short again");
        // Soon after an overload there is no grace period.
        queue.record_dequeued(1, 1, start + ms(650), start + ms(800));
        queue
            .admit(CommandClass::New, 1, start + ms(800))
            .expect_err("no grace period");
        // Later the grace period applies again.
        queue.record_dequeued(1, 1, start + ms(5_000), start + ms(5_000));
        queue.record_dequeued(1, 1, start + ms(5_000), start + ms(5_200));
        queue
            .admit(CommandClass::New, 1, start + ms(5_200))
            .expect("within the grace period");
    }

    #[test]
    fn a_stuck_queue_rejects_new_work_and_an_empty_one_does_not() {
        let start = Instant::now();
        let queue = admission(100, 1_000);
        queue.admit(CommandClass::New, 1, start).expect("empty");
        let late = start + TARGET + GRACE_PERIOD + ms(1);
        queue.admit(CommandClass::New, 1, late).expect_err("stuck");
        queue
            .admit(CommandClass::Draining, 1, late)
            .expect("draining commands are admitted");
        queue.record_dequeued(2, 2, start, late);
        assert_eq!(queue.waiting(), 0);
        queue.admit(CommandClass::New, 1, late).expect("empty");
    }
}
