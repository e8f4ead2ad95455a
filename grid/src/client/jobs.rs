//! A client's access to the registry of jobs, and the job that sends a standalone gateway's problems to the nodes.

use std::time::Duration;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::Router;
use crate::jobs::{Job, JobSpec, Jobs, remote};
use crate::platform::monotonic_now;
use crate::service::wire::{HOLD_PROBE, SERVICE_ROUTES};

const PERIOD: Duration = Duration::from_secs(1);
/// How long one node may take to say whether the grid is held.
const HOLD_WAIT: Duration = Duration::from_secs(1);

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

    /// Whether outward effects are forbidden after a restore. A standalone gateway asks a node, and assumes so if none answers.
    pub async fn is_held(&self) -> bool {
        if self.node().is_some() {
            return self.jobs().is_held();
        }
        let view = &self.grid_view;
        for node in view.reachable() {
            if view.transport.can_forward(node)
                && let Ok(reply) = view
                    .request(node, SERVICE_ROUTES, HOLD_PROBE.to_vec(), HOLD_WAIT)
                    .await
            {
                return reply == HOLD_PROBE;
            }
        }
        true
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
