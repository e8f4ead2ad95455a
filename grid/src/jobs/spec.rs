//! The static description of a background job.

use std::time::Duration;

/// Longer than an election, or an ordinary restart of a node or a database.
const GRACE: Duration = Duration::from_secs(30);
/// Far longer than an overloaded machine delays a task.
const TIMEOUT: Duration = Duration::from_secs(300);

pub(super) const RESTART: &str =
    "restart the process (`grid restart` for nodes), and report a bug with its log";

/// Describes a job to operators. Declare it as a `static` beside the job's loop.
#[derive(Clone, Copy, Debug)]
pub struct JobSpec {
    pub(super) name: &'static str,
    pub(super) purpose: &'static str,
    pub(super) remedy: &'static str,
    pub(super) grace: Duration,
    pub(super) timeout: Duration,
    pub(super) period: Option<Duration>,
    pub(super) repeat_window: Option<Duration>,
    pub(super) explained_by: &'static [&'static str],
    pub(super) is_outward: bool,
}

impl JobSpec {
    /// A job that reports the failures of a dependency, such as a disk, a database or a service. `name` is stable and in snake
    /// case. `purpose` continues "the job that …". `remedy` says what to do while the job fails.
    #[must_use]
    pub const fn new(name: &'static str, purpose: &'static str, remedy: &'static str) -> Self {
        Self {
            name,
            purpose,
            remedy,
            grace: GRACE,
            timeout: TIMEOUT,
            period: None,
            repeat_window: None,
            explained_by: &[],
            is_outward: false,
        }
    }

    /// A job that needs only its process and the grid. The doctor has its own findings for lost nodes, quorums and the log's disk.
    #[must_use]
    pub const fn internal(name: &'static str, purpose: &'static str) -> Self {
        Self::new(name, purpose, RESTART)
    }

    /// Replaces an [internal](Self::internal) job's advice to restart the process.
    #[must_use]
    pub const fn remedy(mut self, remedy: &'static str) -> Self {
        self.remedy = remedy;
        self
    }

    /// Declares that the job acts outside the grid and its database. Its task does not start while the registry
    /// [is held](super::Jobs::set_held).
    #[must_use]
    pub const fn outward(mut self) -> Self {
        self.is_outward = true;
        self
    }

    /// Sets how long the job may fail before it counts as unhealthy. The default is 30 seconds.
    #[must_use]
    pub const fn grace(mut self, grace: Duration) -> Self {
        self.grace = grace;
        self
    }

    /// Sets how long one attempt may take before the job counts as stalled. The default is five minutes.
    #[must_use]
    pub const fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Declares the longest pause between two attempts. Unless the job is idle, it then counts as stalled when it has reported
    /// nothing for this period plus the timeout.
    #[must_use]
    pub const fn every(mut self, period: Duration) -> Self {
        self.period = Some(period);
        self
    }

    /// Declares work without a loop of its own, which [`Jobs::record`](super::Jobs::record) reports. It counts as failing only while
    /// its failures repeat, each within `window` of the last.
    #[must_use]
    pub const fn on_demand(mut self, window: Duration) -> Self {
        self.repeat_window = Some(window);
        self
    }

    /// Names the doctor's findings that explain a failure of this job. The job then appears in that finding's evidence, and gets
    /// no finding of its own.
    #[must_use]
    pub const fn explained_by(mut self, codes: &'static [&'static str]) -> Self {
        self.explained_by = codes;
        self
    }
}
