//! A node's interface to the machine: files, sockets, clocks, randomness and threads for blocking work.
//!
//! All other modules of this crate access the machine through this one, so that the simulation can replace it. One of two
//! implementations is compiled:
//!
//! * [`machine`]: re-exports of the operating system's facilities, with no overhead;
//! * `simulated`, with the cargo feature `sim`: in-memory files that lose unsynced data in a crash, turmoil's sockets, a wall
//!   clock that can jump, randomness from one seed, and no threads.
//!
//! Invariant: with the feature, the same seed gives the same run, step by step. The rest of the crate must therefore access
//! clocks, files, sockets and threads only through this module, and must not depend on the iteration order of a randomly seeded
//! map. (turmoil seeds tokio's own randomness.)

#[cfg(not(feature = "sim"))]
mod background;
mod deferred_drop;
mod delegation;
#[cfg(not(feature = "sim"))]
mod machine;
#[cfg(not(feature = "sim"))]
mod memory;
#[cfg(not(feature = "sim"))]
mod runtime;
#[cfg(feature = "sim")]
pub mod simulated;
mod utilisation;
mod watch;

#[cfg(not(feature = "sim"))]
use background::free;
#[cfg(not(feature = "sim"))]
pub(crate) use background::{in_background, sleep_blocking};
pub(crate) use deferred_drop::DeferredDrop;
#[cfg(not(feature = "sim"))]
pub(crate) use machine::{
    AsyncFile, Runtime, blocking, boot_time, fs, net, random, time_suspended, uptime, wall_clock,
};
#[cfg(feature = "sim")]
pub(crate) use simulated::{
    AsyncFile, Runtime, blocking, fs, in_background, net, random, read_memory, sleep_blocking,
    uptime,
};
#[cfg(feature = "sim")]
use simulated::{free, wall_clock_ms};
pub(crate) use utilisation::BUSY_UTILISATION;
pub use utilisation::Utilisation;

#[cfg(not(feature = "sim"))]
pub use memory::register_allocator;
#[cfg(not(feature = "sim"))]
pub(crate) use memory::{read_memory, release_memory};
#[cfg(not(feature = "sim"))]
pub use runtime::align_timers;
#[cfg(not(feature = "sim"))]
pub(crate) use runtime::pause;

/// Does nothing: a simulation sets its nodes' memory itself.
#[cfg(feature = "sim")]
pub fn register_allocator(_: Allocator) {}

#[cfg(feature = "sim")]
pub(crate) fn release_memory() {}

/// Does nothing: in a simulation, timers fire exactly when they are due.
#[cfg(feature = "sim")]
pub fn align_timers(_heartbeat: Duration) {}

/// Sleeps for exactly `duration`; simulated timers are not aligned.
#[cfg(feature = "sim")]
pub(crate) async fn pause(duration: Duration) {
    tokio::time::sleep(duration).await;
}

#[cfg(feature = "sim")]
pub(crate) fn wall_clock() -> Duration {
    Duration::from_millis(wall_clock_ms())
}

#[cfg(feature = "sim")]
pub(crate) fn boot_time() -> Duration {
    Duration::ZERO
}

#[cfg(feature = "sim")]
pub(crate) fn time_suspended() -> Duration {
    Duration::ZERO
}

use std::time::{Duration, Instant};

use grid_core::Timestamp;
use tokio_util::sync::CancellationToken;

/// The monotonic clock: the system's, or the paused one of a test or simulation.
pub(crate) fn monotonic_now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// Like [`monotonic_now`], but it also advances while the machine is suspended. Leases and clock readings use it. Never compare the two.
pub(crate) fn boot_clock_now() -> Instant {
    monotonic_now() + time_suspended()
}

/// The time elapsed since `then` on the monotonic clock.
pub(crate) fn since(then: Instant) -> Duration {
    monotonic_now().saturating_duration_since(then)
}

/// Sleeps between two iterations of a periodic task. Returns `false` if `stop` is cancelled.
pub(crate) async fn sleep_unless_stopped(period: Duration, stop: &CancellationToken) -> bool {
    tokio::select! {
        biased;
        () = stop.cancelled() => false,
        () = pause(period) => true,
    }
}

/// The time left until a deadline.
pub(crate) fn remaining(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(monotonic_now())
}

pub(crate) fn whole_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// The time since the machine booted, including time spent suspended. Unlike the wall clock, it cannot be set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Uptime {
    /// An ID that is unique to each boot of each machine. `None` if the operating system does not report one; then only
    /// readings from the same process can be compared.
    pub(crate) boot: Option<u128>,
    /// Milliseconds since that boot.
    pub(crate) ms: u64,
}

/// The machine's wall clock, which may be wrong. See [`crate::time`].
pub(crate) fn wall_now() -> Timestamp {
    Timestamp::from_millis(whole_ms(wall_clock()))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskSpace {
    /// The space available to unprivileged users.
    pub(crate) free_bytes: u64,
    pub(crate) total_bytes: u64,
}

/// Access to the process's allocator; see [`register_allocator`].
#[derive(Clone, Copy, Debug)]
pub struct Allocator {
    /// The bytes that are allocated and not freed.
    pub allocated_bytes: fn() -> Option<u64>,
    /// Returns freed pages to the operating system.
    pub release: fn(),
}

/// The process's memory, and the tightest limit on it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemoryReading {
    pub(crate) allocated_bytes: u64,
    /// What the system counts against the limit.
    pub(crate) charged_bytes: u64,
    pub(crate) limit_bytes: u64,
    pub(crate) source: &'static str,
}

impl MemoryReading {
    /// Stands for an unknown limit, and is exact in JSON.
    const UNLIMITED: u64 = 1 << 52;

    pub(crate) fn is_charged(self, percent: u64) -> bool {
        self.charged_bytes >= self.limit_bytes / 100 * percent
    }

    /// Exceeding the setting kills no process, so the allocator's overhead does not count against it here.
    pub(crate) fn is_exhausted(self, percent: u64) -> bool {
        self.is_charged(percent)
            && (self.source != "setting"
                || self.allocated_bytes >= self.limit_bytes / 100 * percent)
    }
}
