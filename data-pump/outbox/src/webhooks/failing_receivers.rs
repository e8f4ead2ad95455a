//! Tracks the receivers that fail to accept a webhook, for as long as this node retries it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use uuid::Uuid;

use super::PAUSE_MAX;
use crate::outages::{ExternalService, MonitoredService, RequestOutcome, WEBHOOK_RECEIVER};

/// The most receivers that are reported.
const REPORTED_MAX: usize = 100;
/// A job without an attempt for this long has moved to another node, or was dropped.
const FORGOTTEN_AFTER: Duration = PAUSE_MAX.saturating_add(Duration::from_secs(60));

/// The failing receivers, each by the key of its blocked job. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(crate) struct FailingReceivers(Arc<Mutex<BTreeMap<Uuid, MonitoredService>>>);

impl FailingReceivers {
    /// Records a failed attempt and its duration.
    pub(super) fn record(&self, job_key: Uuid, host: &str, took: Duration, error: &str) {
        let mut receivers = self.0.lock();
        receivers.retain(|_, receiver| !receiver.outages.no_failure_within(FORGOTTEN_AFTER));
        if receivers.len() < REPORTED_MAX || receivers.contains_key(&job_key) {
            let receiver = receivers
                .entry(job_key)
                .or_insert_with(|| MonitoredService {
                    name: WEBHOOK_RECEIVER,
                    host: host.to_owned(),
                    outages: Arc::default(),
                });
            // The URL may have been corrected since the last attempt.
            host.clone_into(&mut receiver.host);
            receiver
                .outages
                .record(host, WEBHOOK_RECEIVER, took, RequestOutcome::Failed(error));
        }
    }

    pub(crate) fn end(&self, job_key: Uuid) {
        self.0.lock().remove(&job_key);
    }

    /// The failing receivers and their errors.
    pub(crate) fn read(&self) -> Vec<ExternalService> {
        let mut receivers = self.0.lock();
        receivers.retain(|_, receiver| !receiver.outages.no_failure_within(FORGOTTEN_AFTER));
        receivers.values().map(MonitoredService::read).collect()
    }
}
