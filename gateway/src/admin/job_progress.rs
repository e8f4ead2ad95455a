//! The progress of outbox jobs, as their runner reports it. The gateway only shows it to operators.

use std::fmt;
use std::time::Duration;

use grid_core::PartitionId;

/// The retry state of an outbox job.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JobProgress {
    /// The number of attempts since this node became the partition's leader.
    pub tries: u32,
    /// The error of the last failed attempt.
    pub last_error: Option<String>,
    /// The time until the next attempt; `None` while an attempt is running.
    pub next_in: Option<Duration>,
}

/// Looks up the progress of an outbox job. The function returns `None` for a job that this node does not run.
pub struct JobProgressSource(
    /// Takes the job's partition and number.
    pub Box<dyn Fn(PartitionId, u64) -> Option<JobProgress> + Send + Sync>,
);

impl fmt::Debug for JobProgressSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JobProgressSource")
    }
}
