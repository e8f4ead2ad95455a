//! The health of background jobs: each job's last success, current error and backlog.
//!
//! ```text
//!   Jobs::run(&SPEC, |job| future) ─► Task, to spawn
//!                      └─ succeeded, failed, … ─► JobStatus ─► node status ─► doctor, console
//!                                                          └─► gauges ─► alert
//! ```
//!
//! Only the registry creates a [`Task`], and the functions that start background work accept nothing else. A task reports its own
//! panic or early return. A hang is derived from the time of the last report when the status is read, so no watchdog is needed.
//!
//! A job that has panicked is not restarted, because the state that it shares may be half changed.

mod job;
mod registry;
pub(crate) mod remote;
mod spec;
mod status;
#[cfg(all(test, not(feature = "sim")))]
mod tests;

pub use job::{Job, Task};
pub use registry::Jobs;
pub use spec::JobSpec;
pub use status::{JobProblem, JobState, JobStatus};
