//! The health of a job, as it appears in a node's status.

use serde::{Deserialize, Serialize};

/// What a job is doing, ordered from best to worst.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum JobState {
    /// The job has nothing to do in this process.
    Idle,
    /// The job runs, and has no current error.
    #[default]
    Ok,
    /// The job has a problem, but is within its grace period.
    Retrying,
    /// The job has failed for longer than its grace period.
    Failing,
    /// An attempt has exceeded the job's timeout.
    Stalled,
    /// The job has returned although its process keeps running.
    Ended,
    /// The job has stopped with a panic.
    Panicked,
    /// A state of a newer build.
    #[serde(other)]
    Unknown,
}

impl JobState {
    /// Whether an operator has to act.
    #[must_use]
    pub fn is_unhealthy(self) -> bool {
        self >= Self::Failing
    }
}

/// The health of a job in one process. A job with several instances has the state and the problem of its worst one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JobStatus {
    /// A stable identifier in snake case.
    pub name: String,
    /// Continues "the job that …".
    pub purpose: String,
    /// From `Retrying` on, `problem` has the details.
    pub state: JobState,
    /// The newest success of any instance, in milliseconds since the Unix epoch; `None` without one since the process started.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_success_at_ms: Option<u64>,
    /// The items that wait, summed over the instances; `None` for a job without a queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backlog: Option<u64>,
    /// `None` while the job is idle or ok.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<JobProblem>,
}

/// Why a job does not work.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct JobProblem {
    /// The latest error, prefixed with its instance, such as `partition 3: `.
    pub error: String,
    /// How long the problem has lasted, by the monotonic clock.
    pub lasts_ms: u64,
    /// The number of instances that have a problem.
    pub instances: u32,
    /// What the operator should do.
    pub remedy: String,
    /// See [`JobSpec::explained_by`](super::JobSpec::explained_by).
    pub explained_by: Vec<String>,
}

impl JobStatus {
    /// Adds another instance of the same job.
    pub(super) fn merge(&mut self, other: Self) {
        let lasts_ms = |status: &Self| status.problem.as_ref().map(|problem| problem.lasts_ms);
        let is_worse = (other.state, lasts_ms(&other)) > (self.state, lasts_ms(self));
        let problems = self.problem.iter().chain(&other.problem);
        let instances: u32 = problems.map(|problem| problem.instances).sum();
        let backlogs = self.backlog.into_iter().chain(other.backlog);
        self.backlog = backlogs.reduce(u64::saturating_add);
        self.last_success_at_ms = self.last_success_at_ms.max(other.last_success_at_ms);
        if is_worse {
            self.state = other.state;
            self.problem = other.problem;
        }
        if let Some(problem) = &mut self.problem {
            problem.instances = instances;
        }
    }
}
