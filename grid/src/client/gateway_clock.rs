//! The grid time of a process that is not a node. It follows the nodes, and its own clock has no vote.

use std::time::Instant;

use grid_core::Timestamp;

use crate::clock::OFFSET_WARNING_MS;
use crate::jobs::{Job, JobSpec};
use crate::platform::{boot_clock_now, wall_now, whole_ms};

pub(super) static JOB: JobSpec = JobSpec::new(
    "machine_clock",
    "compares the machine's clock with the grid's time",
    "run a time service on that machine: `timedatectl`. The gateway uses the grid's time, but certificates are checked by the \
     machine's clock",
);

/// The time that a node sent, and when the request was sent and answered.
pub(super) type Reading = (Timestamp, Instant, Instant);

/// Follows the median, because nodes of older builds send their own clocks. Of two readings the earlier counts.
pub(super) fn follow(mut readings: Vec<Reading>, job: &Job) {
    let now = boot_clock_now();
    let earliest =
        |(time, _, answered): &Reading| *time + whole_ms(now.saturating_duration_since(*answered));
    readings.retain(|(time, ..)| *time != Timestamp::ZERO);
    readings.sort_by_key(earliest);
    let Some(median @ (_, sent, answered)) = readings.get(readings.len().saturating_sub(1) / 2)
    else {
        return;
    };
    crate::time::learn(earliest(median), answered.saturating_duration_since(*sent));
    let (own_ms, agreed_ms) = (wall_now().as_millis(), crate::time::now_ms());
    match own_ms.abs_diff(agreed_ms) {
        ..OFFSET_WARNING_MS => job.succeeded(),
        off_ms => {
            let side = if own_ms > agreed_ms {
                "ahead of"
            } else {
                "behind"
            };
            job.failed(format!(
                "the clock is {} s {side} the grid's time",
                (off_ms + 500) / 1_000
            ));
        }
    }
}
