//! The grid's agreed time, for all code of a process. Whatever decides, deletes or orders by time reads it here.
//!
//! A node takes it from its `clock`, a standalone gateway from the nodes, and a command from a gateway. In between, it advances by
//! a clock that nobody can set and that also runs while the machine is suspended. So the machine's wall clock has no effect on it.
//!
//! A process has one such time, also if it is connected to several grids. In the simulation it is each node's wall clock.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use grid_core::Timestamp;

use crate::platform::{boot_time, wall_clock};

const AGREEMENT_POLL: Duration = Duration::from_millis(50);
const IS_SIMULATED: bool = cfg!(feature = "sim");

/// The grid's time at the machine's boot, in microseconds since the Unix epoch; zero until it is known.
static BOOTED_AT_US: AtomicU64 = AtomicU64::new(0);
static IS_AGREED: AtomicBool = AtomicBool::new(IS_SIMULATED);

fn since_epoch(since_boot: Duration) -> Duration {
    match BOOTED_AT_US.load(Ordering::Relaxed) {
        0 => wall_clock(),
        booted_at_us => Duration::from_micros(booted_at_us) + since_boot,
    }
}

/// The last agreed time plus the time elapsed since; the machine's clock before there has been one. It never waits, so
/// authentication and reads use it. Deletions and deadlines use [`agreed`].
#[must_use]
pub fn now() -> Timestamp {
    Timestamp::from_millis(now_ms())
}

/// [`now`], in milliseconds since the Unix epoch.
#[must_use]
pub fn now_ms() -> u64 {
    crate::platform::whole_ms(since_epoch(boot_time()))
}

/// [`now`], in seconds since the Unix epoch.
#[must_use]
pub fn now_s() -> u64 {
    since_epoch(boot_time()).as_secs()
}

/// [`now`], for dates and formats.
#[must_use]
pub fn now_utc() -> jiff::Timestamp {
    let now = jiff::Timestamp::UNIX_EPOCH.checked_add(since_epoch(boot_time()));
    now.unwrap_or(jiff::Timestamp::MAX)
}

/// [`now`], unless the grid has not agreed on a time with this process yet.
#[must_use]
pub fn if_agreed() -> Option<Timestamp> {
    IS_AGREED.load(Ordering::Acquire).then(now)
}

/// Waits until [`if_agreed`] has a time. That can take until an operator confirms the clocks.
pub async fn agreed() -> Timestamp {
    loop {
        if let Some(now) = if_agreed() {
            return now;
        }
        tokio::time::sleep(AGREEMENT_POLL).await;
    }
}

/// Learns that the grid's time is now `earliest`, or up to `uncertainty` later, such as the round trip of the request for it.
pub fn learn(earliest: Timestamp, uncertainty: Duration) {
    estimate(earliest, uncertainty);
    IS_AGREED.store(true, Ordering::Release);
}

/// Like [`learn`], for a time that the grid has not confirmed. The time changes no more than it must, so readings do not make it jitter.
pub(crate) fn estimate(earliest: Timestamp, uncertainty: Duration) {
    if IS_SIMULATED {
        return;
    }
    let (since_boot, earliest) = (boot_time(), Duration::from_millis(earliest.as_millis()));
    // Readings are rounded down twice, to whole milliseconds.
    let latest = earliest + uncertainty + Duration::from_millis(2);
    let booted_at = since_epoch(since_boot)
        .clamp(earliest, latest)
        .saturating_sub(since_boot);
    let booted_at_us = u64::try_from(booted_at.as_micros()).unwrap_or(u64::MAX);
    BOOTED_AT_US.store(booted_at_us, Ordering::Relaxed);
}

/// Makes deletions and deadlines wait again, because the agreed time has proved to be a guess.
pub(crate) fn withdraw() {
    IS_AGREED.store(IS_SIMULATED, Ordering::Release);
}
