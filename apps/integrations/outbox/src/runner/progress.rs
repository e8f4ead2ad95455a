//! The status of outbox jobs, read from the runner's schedule for operators and metrics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::domains::JobKind;
use grid_core::PartitionId;
use parking_lot::Mutex;

use crate::runner::schedule::{JobAttempts, Schedule};

/// A job that has been blocked for this long counts as stuck.
const STUCK_AFTER: Duration = Duration::from_secs(60);

/// A handle to the runner's schedules. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    pub(crate) pages: Arc<Mutex<Schedule>>,
    pub(crate) watches: Arc<Mutex<Schedule>>,
    pub(crate) refunds: Arc<Mutex<Schedule>>,
    pub(crate) mails: Arc<Mutex<Schedule>>,
    pub(crate) webhooks: Arc<Mutex<Schedule>>,
    pub(crate) pushes: Arc<Mutex<Schedule>>,
}

impl Progress {
    fn schedules(&self) -> [&Mutex<Schedule>; 6] {
        [
            &self.pages,
            &self.watches,
            &self.refunds,
            &self.mails,
            &self.webhooks,
            &self.pushes,
        ]
    }

    /// The attempts of a job that this node runs.
    #[must_use]
    pub fn tried(&self, partition: PartitionId, number: u64) -> Option<JobAttempts> {
        let now = Instant::now();
        let mut schedules = self.schedules().into_iter();
        schedules.find_map(|schedule| schedule.lock().tried((partition, number), now))
    }

    /// Mails that are not sent yet.
    #[must_use]
    pub fn mails_waiting(&self) -> usize {
        self.mails.lock().len()
    }

    /// The number of undelivered webhooks, which each receiver gets in order.
    #[must_use]
    pub fn webhooks_waiting(&self) -> usize {
        self.webhooks.lock().len()
    }

    /// The number of jobs of each kind that have been failing for over a minute.
    #[must_use]
    pub fn stuck(&self) -> BTreeMap<JobKind, u64> {
        let mut stuck: BTreeMap<_, _> = JobKind::ALL.map(|kind| (kind, 0)).into();
        let Some(since) = Instant::now().checked_sub(STUCK_AFTER) else {
            return stuck;
        };
        for schedule in self.schedules() {
            for kind in schedule.lock().blocked_since(since) {
                *stuck.entry(kind).or_default() += 1;
            }
        }
        stuck
    }
}
