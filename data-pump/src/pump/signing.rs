//! Schedules the signing of audit trail roots: one interval after the last root, if there are new changes.
//!
//! A signing failure does not affect writes. The changes and blocks are in the database, and the next interval signs them. If the
//! stored data differs from the data that was written, the writer reports that in its status.
//!
//! A *root* is a signed Merkle root over the changes since the previous one. Each change is one *leaf*.

use std::time::{Duration, Instant};

use grid::jobs::{Job, JobSpec};
use tokio::sync::watch;

use super::connections::WRITE_WAIT;
use super::jobs::{DATABASE_REMEDY, MAINTENANCE_GRACE};
use super::shared::{PumpContext, acquire};
use super::status::WriterStatus;
use super::transaction::WritePosition;
use crate::audit::{SignError, Signing};
use crate::columns::partition_number;

/// The longest pause after a failure, so that one failure does not outlast the grace period.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(60);

/// An outage of the database ends the writer's session, and this job with it.
static JOB: JobSpec = JobSpec::new("audit_roots", "signs the audit trail", DATABASE_REMEDY)
    .grace(MAINTENANCE_GRACE)
    .explained_by(&["audit_trail_edited"]);

/// The signing state of one writer session.
pub(super) struct RootSchedule {
    interval: Duration,
    next_at: Instant,
    /// The number of signed changes; unknown at the start of a session.
    signed_leaves: Option<i64>,
    /// While signing fails, the next attempt waits for `next_at`, regardless of the number of new changes.
    job: Job,
}

impl RootSchedule {
    /// The first root is due after one interval, so that a new leader does not sign a root for only a few changes.
    pub(super) fn new(shared: &PumpContext, status: &watch::Sender<WriterStatus>) -> Self {
        status.send_modify(|status| status.roots_unsigned = shared.audit_key.is_none());
        let interval = Duration::from_secs(shared.settings.audit_root_interval_s);
        let instance = format!("partition {}", status.borrow().partition);
        Self {
            interval,
            next_at: Instant::now() + interval,
            signed_leaves: None,
            job: shared.client.jobs().register_for(&JOB, instance),
        }
    }

    /// Waits until a root is due. Never completes if there is nothing to sign.
    pub(super) async fn due(&self, shared: &PumpContext, position: &WritePosition) {
        let leaves = position.trail.head.leaves;
        let has_unsigned = leaves > 0 && self.signed_leaves != Some(leaves);
        if shared.audit_key.is_none() || !has_unsigned {
            return std::future::pending().await;
        }
        let leaves_max = i64::try_from(shared.settings.audit_root_leaves_max).unwrap_or(i64::MAX);
        let is_full = self
            .signed_leaves
            .is_some_and(|signed| leaves - signed >= leaves_max)
            && !self.job.is_failing();
        if !is_full {
            tokio::time::sleep_until(self.next_at.into()).await;
        }
    }

    /// Signs roots over all unsigned changes.
    pub(super) async fn sign(
        &mut self,
        shared: &PumpContext,
        position: &WritePosition,
        status: &watch::Sender<WriterStatus>,
    ) {
        let started = Instant::now();
        self.next_at = started + self.interval.min(RETRY_PAUSE_MAX);
        let Some(key) = &shared.audit_key else {
            return;
        };
        let mut lease = match acquire(shared).await {
            Ok(lease) => lease,
            Err(error) => return self.job.failed(error),
        };
        let leaves_max = i64::try_from(shared.settings.audit_root_leaves_max).unwrap_or(i64::MAX);
        let signing = Signing {
            grid_id: position.grid_id,
            partition: partition_number(position.partition),
            genesis: position.trail.genesis,
            key,
            leaves_max,
        };
        let sign = signing.sign(&mut lease, &position.trail.head);
        match tokio::time::timeout(WRITE_WAIT, sign).await {
            Ok(Ok(roots)) => {
                lease.release().await;
                self.signed_leaves = Some(position.trail.head.leaves);
                self.next_at = started + self.interval;
                self.job.succeeded();
                let label = position.partition.to_string();
                metrics::counter!("pump_audit_roots_total", "partition" => label).increment(roots);
                status.send_modify(|status| status.audit_error = None);
            }
            Ok(Err(SignError::Tampered(text))) => {
                lease.release().await;
                self.job.failed(&text);
                status.send_modify(|status| status.audit_error = Some(text));
            }
            Ok(Err(SignError::Database(error))) => {
                lease.discard();
                self.job.failed(error);
            }
            Err(_) => {
                lease.discard();
                self.job.failed("signing a root took too long");
            }
        }
    }
}
