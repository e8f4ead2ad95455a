//! The gauges of background jobs. Their label is `name`, because Prometheus sets `job` itself.

use std::sync::{Mutex, PoisonError};

use grid::jobs::{JobState, JobStatus, Jobs};
use metrics::gauge;

#[derive(Debug)]
pub(super) struct JobGauges {
    jobs: Jobs,
    /// The jobs at the previous scrape.
    published: Mutex<Vec<JobStatus>>,
}

impl JobGauges {
    pub(super) fn new(jobs: Jobs) -> Self {
        Self {
            jobs,
            published: Mutex::default(),
        }
    }

    pub(super) fn publish(&self) {
        let mut published = self
            .published
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let current = self.jobs.statuses_with_process();
        // The recorder cannot delete a series, so that of a finished job must not keep an alert firing.
        for mut former in published.drain(..) {
            if current.iter().all(|job| job.name != former.name) {
                (former.state, former.backlog) = (JobState::Idle, None);
                publish_job(&former);
            }
        }
        current.iter().for_each(publish_job);
        *published = current;
    }
}

fn publish_job(job: &JobStatus) {
    let set = |metric: &'static str, value: u64| {
        gauge!(metric, "name" => job.name.clone()).set(value as f64);
    };
    set("grid_job_unhealthy", u64::from(job.state.is_unhealthy()));
    set(
        "grid_job_last_success_timestamp_seconds",
        job.last_success_at_ms.unwrap_or(0) / 1_000,
    );
    set("grid_job_backlog", job.backlog.unwrap_or(0));
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use grid::jobs::JobSpec;
    use metrics_exporter_prometheus::PrometheusBuilder;

    use super::*;

    #[test]
    fn the_gauges_of_a_failing_job_return_to_zero_when_it_is_gone() {
        static UPLOAD: JobSpec = JobSpec::internal("upload", "uploads").grace(Duration::ZERO);
        let recorder = PrometheusBuilder::new().build_recorder();
        let gauges = JobGauges::new(Jobs::default());
        let exports = |line: &str| {
            metrics::with_local_recorder(&recorder, || gauges.publish());
            recorder.handle().render().contains(line)
        };
        let job = gauges.jobs.register(&UPLOAD);
        job.failed("refused");
        job.set_backlog(7);
        assert!(exports("grid_job_unhealthy{name=\"upload\"} 1\n"));
        assert!(exports("grid_job_backlog{name=\"upload\"} 7\n"));
        drop(job);
        assert!(exports("grid_job_unhealthy{name=\"upload\"} 0\n"));
        assert!(exports("grid_job_backlog{name=\"upload\"} 0\n"));
    }
}
