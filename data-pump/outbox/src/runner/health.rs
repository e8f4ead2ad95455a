//! Reports each queue as an instance of a background job. A queue fails while its attempts fail and none succeeds.
//!
//! `Job` here is the handle through which a background task reports its health, not an outbox job.

use std::time::Duration;

use grid::jobs::{Job, JobSpec, Jobs};

use super::progress::Progress;
use crate::job::{QueueSpec, REQUEST_QUEUE, Step, WEBHOOK_QUEUE};
use crate::job_runner::JobRunner;

/// How long a queue may fail before it is reported. A single email may be deferred for minutes,
/// and a service's outage has its own, earlier health finding.
pub const QUEUE_GRACE: Duration = Duration::from_secs(900);

static WEBHOOKS: JobSpec = JobSpec::new(
    "webhooks",
    "delivers outgoing webhooks",
    "`grid outbox list` shows the pending webhooks; correct the receiver or its URL, and delivery resumes automatically",
)
.grace(QUEUE_GRACE)
.explained_by(&["receiver_away"])
.outward();

static REQUESTS: JobSpec = JobSpec::new(
    "unit_requests",
    "sends units' requests to outside services",
    "`grid outbox list` shows the pending requests; correct the service, its URL or its section in [services], and they resume automatically",
)
.grace(Duration::from_secs(60))
.outward();

#[derive(Debug)]
pub(super) struct QueueHealth(Vec<(QueueSpec, Job)>);

impl QueueHealth {
    pub(super) fn new(jobs: &Jobs, runner: &dyn JobRunner) -> Self {
        let mut all = vec![
            (WEBHOOK_QUEUE, jobs.register(&WEBHOOKS)),
            (REQUEST_QUEUE, jobs.register(&REQUESTS)),
        ];
        for (queue, spec) in runner.queues() {
            all.push((queue, jobs.register_for(spec, queue.name)));
        }
        Self(all)
    }

    pub(super) fn job_of(&self, queue: QueueSpec) -> Option<Job> {
        let found = self.0.iter().find(|(spec, _)| *spec == queue);
        found.map(|(_, job)| job.clone())
    }

    /// Updates the backlogs, and clears the error of a queue whose failed jobs were dropped or have moved to another node.
    pub(super) fn refresh(&self, progress: &Progress) {
        for (queue, job) in &self.0 {
            let waiting = progress.waiting(*queue);
            if waiting == 0 || (job.is_failing() && !progress.has_failures(*queue)) {
                job.idle();
            }
            job.set_backlog(waiting as u64);
        }
    }
}

pub(super) fn report(job: &Job, step: &Step) {
    match step {
        Step::Done(_) | Step::DonePiggybacked(_) | Step::DoneBatched(_) | Step::Again(_) => {
            job.succeeded()
        }
        Step::Unreachable(_, error) | Step::Rejected(error) | Step::RetryAfter(_, error) => {
            job.failed(error)
        }
        // A job that is given up has its own health finding.
        Step::Postponed(..) | Step::Busy | Step::GivenUp(_) => {}
    }
}
