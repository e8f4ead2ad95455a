//! A client's access to the registry of jobs, and the job that sends a standalone gateway's problems to the nodes.

use std::time::Duration;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::Router;
use crate::jobs::{Job, JobSpec, Jobs, remote};
use crate::platform::monotonic_now;

const PERIOD: Duration = Duration::from_secs(1);

pub(super) static JOB_REPORTS: JobSpec = JobSpec::internal(
    "job_reports",
    "sends the problems of this gateway's jobs to the nodes",
);

impl Router {
    /// The background jobs of this node or gateway.
    #[must_use]
    pub fn jobs(&self) -> &Jobs {
        &self.grid_view.jobs
    }
}

/// The `announced` URL is empty while the gateway starts or stops, and no problem is reported then.
pub(super) async fn report_problems(
    router: Router,
    announced: watch::Receiver<String>,
    stop: CancellationToken,
    job: Job,
) {
    let mut had_problems = false;
    while job.next_round(PERIOD, &stop).await {
        let url = announced.borrow().clone();
        let mut jobs = router.jobs().statuses_with_process();
        jobs.retain(|status| status.problem.is_some() && !url.is_empty());
        if had_problems || !jobs.is_empty() {
            had_problems = !jobs.is_empty();
            let sending =
                router.broadcast(remote::encode(&url, jobs).into(), monotonic_now() + PERIOD);
            stop.run_until_cancelled(sending).await;
        }
    }
}
