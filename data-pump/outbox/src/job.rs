//! The types that describe a job's queue, its attempts and their outcomes.

use std::time::Duration;

use grid_core::Timestamp;
use uuid::Uuid;

/// A class of jobs with its own concurrency limit, so that a slow service delays no other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueSpec {
    pub(crate) name: &'static str,
    pub(crate) concurrency: usize,
    pub(crate) is_fair: bool,
}

impl QueueSpec {
    pub const fn new(name: &'static str, concurrency: usize) -> Self {
        Self {
            name,
            concurrency,
            is_fair: false,
        }
    }

    /// For jobs that people queue for. One entity gets at most half of the free slots, so that its crowd blocks no other entity,
    /// and a job that must be retried stays ahead of those that have not started.
    #[must_use]
    pub const fn fair(self) -> Self {
        Self {
            is_fair: true,
            ..self
        }
    }
}

/// Each delivery occupies a connection, and a thread during DNS lookup. Receivers that hang are retried with backoff.
pub const WEBHOOK_QUEUE: QueueSpec = QueueSpec::new("webhooks", 128);

/// The requests of deployed units. One service gets at most half of the free concurrency slots.
pub(crate) const REQUEST_QUEUE: QueueSpec = QueueSpec::new("unit_requests", 256);

/// The order in which the due jobs of one queue run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    Urgent,
    Normal,
    Bulk,
}

/// One attempt of an outbox job.
#[derive(Clone, Copy, Debug)]
pub struct JobAttempt {
    /// The entity that owns the job.
    pub entity: Uuid,
    /// The job's key, which is the same for all attempts.
    pub key: Uuid,
    /// The number of earlier attempts that failed.
    pub failures: u32,
    pub now: Timestamp,
}

/// The outcome of an attempt, as it affects scheduling.
#[derive(Debug)]
pub enum Step {
    /// The job is finished, with this result.
    Done(Vec<u8>),
    /// As `Done`, but in a busy partition the result waits up to 50 ms for the next log entry.
    DonePiggybacked(Vec<u8>),
    /// As `Done`, for a result that no caller waits for. It joins the partition's next log entry. If the leader fails before
    /// then, the job runs again.
    DoneBatched(Vec<u8>),
    /// The attempt succeeded, and the job continues after this delay.
    Again(Duration),
    /// The job is postponed by this delay, and its failure count is reset. Operators see the reason as its last error.
    Postponed(Duration, String),
    /// The service is rate limiting, which does not count against the job.
    Busy,
    /// The service is unreachable. The job is retried without limit, after this delay if one is given.
    Unreachable(Option<Duration>, String),
    /// The service rejected the job. After too many rejections it is given up, until an operator retries it.
    Rejected(String),
    /// As `Rejected`, with at least the delay that the service requested.
    RetryAfter(Duration, String),
    /// The job can no longer succeed.
    GivenUp(String),
}

impl Step {
    /// The outcome of a job that this build cannot decode.
    pub fn unknown_job() -> Self {
        Self::Rejected("this build does not know what it is".to_owned())
    }
}
