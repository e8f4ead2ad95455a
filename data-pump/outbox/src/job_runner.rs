//! The trait through which an application runs its own outbox jobs.

use std::fmt::Debug;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use grid::GridClient;
use grid::jobs::{JobSpec, Task};
use grid_core::PartitionId;
use grid_core::relay::outbox::OutboxJob;
use processing_unit::{NoApps, Platform};

use crate::job::{JobAttempt, Priority, QueueSpec, Step};
use crate::outages::MonitoredService;
use crate::webhooks::WebhookSender;

/// A job during one of its attempts.
#[derive(Clone, Copy)]
pub struct RunningJob<'a> {
    pub client: &'a GridClient<Platform>,
    pub partition: PartitionId,
    pub job: &'a OutboxJob,
    pub attempt: JobAttempt,
    pub(crate) webhooks: Option<&'a WebhookSender>,
}

/// Runs every job that is not a webhook or request of a deployed unit. The defaults are those of a grid without applications.
pub trait JobRunner: Debug + Send + Sync {
    /// The queue of the job with this body. A queue is created with its first job.
    fn queue_of(&self, _body: &[u8]) -> (QueueSpec, Priority) {
        (QueueSpec::new("unknown", 1), Priority::Normal)
    }

    fn attempt<'a>(&'a self, _running: RunningJob<'a>) -> BoxFuture<'a, Step> {
        Box::pin(async { Step::unknown_job() })
    }

    /// Replaces [`Self::attempt`] in a staging copy: the job's result without any request, or `None` to drop the job.
    fn simulate(&self, _body: &[u8], _pages_url: &str) -> Option<Vec<u8>> {
        None
    }

    /// While a queue's service is down, single jobs probe it and the others use up none of their attempts.
    fn is_down(&self, _queue: QueueSpec) -> bool {
        false
    }

    /// Every name that [`Self::services`] can return. Each has a series in the metrics, whether it is configured or not.
    fn service_names(&self) -> &'static [&'static str] {
        &[]
    }

    /// The configured services, for health reports.
    fn services(&self) -> Vec<MonitoredService> {
        Vec::new()
    }

    /// The runner's own queues, each with the background job that reports its health.
    fn queues(&self) -> Vec<(QueueSpec, &'static JobSpec)> {
        Vec::new()
    }

    /// Background jobs that run until the outbox stops.
    fn background_jobs(self: Arc<Self>, _client: &GridClient<Platform>) -> Vec<Task> {
        Vec::new()
    }
}

impl JobRunner for NoApps {}
