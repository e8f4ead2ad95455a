//! The background task that keeps the [views of deployed units](crate::unit_views) up to date.
//!
//! It runs when the first partition's writer starts a session or has written a deployment. It also runs periodically, for
//! changes that bypass that writer: a retried dead letter, a dropped view, or a report role that was created later. It takes a
//! connection for one step at a time, so writers wait for one short lock timeout at most.
//!
//! It also installs the report views that were in use when the node started. It then leaves them alone, so that nodes of two builds
//! do not keep replacing each other's.
//!
//! A *step* creates, replaces or drops one view. The first partition matters because it records all deployments.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use grid::jobs::{Job, JobSpec};
use processing_unit::{AnyChange, units};

use super::connections::WRITE_WAIT;
use super::jobs::{DATABASE_FINDINGS, MAINTENANCE_GRACE, MAINTENANCE_TIMEOUT};
use super::shared::PumpContext;
use crate::database::within;
use crate::reports::install_views;
use crate::unit_views::{self, StepError};

/// The interval between periodic runs, and the longest pause before a retry.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// The pause before the first retry. It doubles with each further one.
const FIRST_RETRY_PAUSE: Duration = Duration::from_millis(250);

pub(super) static JOB: JobSpec = JobSpec::new(
    "sql_views",
    "updates the SQL views of reports and deployed units",
    "end the transaction or drop your own view that uses the outdated one, or fix the other \
     cause that the error names (docs/guides/units-in-sql.md). The job resumes automatically",
)
.grace(MAINTENANCE_GRACE)
.timeout(MAINTENANCE_TIMEOUT)
.explained_by(DATABASE_FINDINGS);

/// Whether the change completes a deployment, a rollback or a removal.
pub(super) fn affects_views(change: &dyn AnyChange) -> bool {
    matches!(change.as_unit_change(), Some(units::Change::Deployed(_)))
}

pub(super) async fn run(shared: Arc<PumpContext>, job: Job) {
    let task = async {
        let (mut pause, mut retry_pause) = (CHECK_INTERVAL, FIRST_RETRY_PAUSE);
        loop {
            let woken = tokio::time::timeout(pause, shared.units_changed.notified()).await;
            if woken.is_ok() {
                retry_pause = FIRST_RETRY_PAUSE;
            }
            if shared.active_writers.load(Ordering::Relaxed) == 0
                && !shared.has_stale_views.load(Ordering::Relaxed)
            {
                job.idle();
                pause = CHECK_INTERVAL;
                continue;
            }
            let is_done = shared.has_schema()
                && reconcile(&shared, &job)
                    .await
                    .inspect_err(|error| job.failed(error))
                    .unwrap_or(false);
            (pause, retry_pause) = match is_done {
                true => (CHECK_INTERVAL, FIRST_RETRY_PAUSE),
                false => (retry_pause, CHECK_INTERVAL.min(retry_pause * 2)),
            };
        }
    };
    shared.until_stopped(task).await;
}

/// Applies all steps, reports the views that stay outdated, and returns whether each step succeeded.
async fn reconcile(shared: &PumpContext, job: &Job) -> Result<bool, sqlx::Error> {
    job.working();
    let mut lease = shared.connections.acquire().await?;
    let steps = within(WRITE_WAIT, unit_views::plan(&mut lease)).await?;
    let mut failures: Vec<(String, String)> = Vec::new();
    if shared.has_stale_views.load(Ordering::Relaxed) {
        failures.extend(within(WRITE_WAIT, install_views(shared.application, &mut lease)).await?);
        shared
            .has_stale_views
            .store(!failures.is_empty(), Ordering::Relaxed);
    }
    lease.release().await;
    for step in steps {
        let mut lease = shared.connections.acquire().await?;
        match within(WRITE_WAIT, step.apply(&mut lease)).await {
            Ok(()) => tracing::info!(view = %step, "a unit's SQL view is updated"),
            Err(StepError::ConcurrentChange) => {
                lease.release().await;
                job.idle();
                return Ok(false);
            }
            Err(error @ StepError::Database(sqlx::Error::Database(_))) => {
                failures.push((step.to_string(), error.to_string()));
            }
            // Dropping the lease closes its connection.
            Err(StepError::Database(error)) => return Err(error),
        }
        lease.release().await;
    }
    job.set_backlog(failures.len() as u64);
    let errors: Vec<String> = failures
        .iter()
        .map(|(view, error)| format!("{view} cannot be updated yet: {error}"))
        .collect();
    match errors.is_empty() {
        true => job.succeeded(),
        false => job.failed(errors.join("; ")),
    }
    Ok(failures.is_empty())
}
