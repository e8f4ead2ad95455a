//! The status of outbox jobs and of their services, for operators and metrics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use parking_lot::Mutex;
use processing_unit::messages::JobKind;

use crate::job::QueueSpec;
use crate::outages::{ExternalService, MonitoredService};
use crate::runner::schedule::{JobAttempts, Schedule};
use crate::webhooks::FailingReceivers;

/// A job that has been blocked for this long counts as stuck.
const STUCK_AFTER: Duration = Duration::from_secs(60);

/// A handle to the runner's schedules. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<Mutex<Vec<(QueueSpec, SharedSchedule)>>>);

pub(super) type SharedSchedule = Arc<Mutex<Schedule>>;

impl Progress {
    pub(super) fn add_queue(&self, queue: QueueSpec) -> SharedSchedule {
        let schedule = SharedSchedule::default();
        self.0.lock().push((queue, Arc::clone(&schedule)));
        schedule
    }

    /// The attempts of a job that this node runs.
    #[must_use]
    pub fn attempts(&self, partition: PartitionId, number: u64) -> Option<JobAttempts> {
        let now = Instant::now();
        let queues = self.0.lock();
        let mut queues = queues.iter();
        queues.find_map(|(_, schedule)| schedule.lock().attempts((partition, number), now))
    }

    /// The number of unfinished jobs in a queue.
    pub fn waiting(&self, queue: QueueSpec) -> usize {
        let queues = self.0.lock();
        let found = queues.iter().find(|(spec, _)| *spec == queue);
        found.map_or(0, |(_, schedule)| schedule.lock().len())
    }

    /// Whether a queue has a job whose last attempt failed.
    pub(super) fn has_failures(&self, queue: QueueSpec) -> bool {
        let queues = self.0.lock();
        let mut queues = queues.iter();
        queues.any(|(spec, schedule)| *spec == queue && schedule.lock().has_failures())
    }

    /// The number of jobs of each kind that have been failing for over a minute. `kinds` are listed even without such jobs.
    #[must_use]
    pub fn stuck(&self, kinds: &[JobKind]) -> BTreeMap<JobKind, u64> {
        let mut stuck: BTreeMap<_, _> = kinds.iter().map(|kind| (*kind, 0)).collect();
        let Some(since) = Instant::now().checked_sub(STUCK_AFTER) else {
            return stuck;
        };
        for (_, schedule) in self.0.lock().iter() {
            for kind in schedule.lock().blocked_since(since) {
                *stuck.entry(kind).or_default() += 1;
            }
        }
        stuck
    }
}

/// The configured external services, for status queries.
#[derive(Clone, Debug)]
pub struct ExternalServices {
    pub(crate) monitored: Vec<MonitoredService>,
    /// Webhook receivers are listed only while they fail.
    pub(crate) failing: FailingReceivers,
}

impl ExternalServices {
    /// The current status of each service.
    #[must_use]
    pub fn read(&self) -> Vec<ExternalService> {
        let monitored = self.monitored.iter().map(MonitoredService::read);
        monitored.chain(self.failing.read()).collect()
    }
}
