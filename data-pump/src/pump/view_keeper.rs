//! The background task that keeps the [views of deployed units](crate::unit_views) up to date.
//!
//! It runs when the first partition's writer starts a session or has written a deployment. It also runs periodically, for
//! changes that bypass that writer: a retried dead letter, a dropped view, or a report role that was created later. It takes a
//! connection for one step at a time, so writers wait for one short lock timeout at most.
//!
//! It also installs the report views that were in use when the node started. It then leaves them alone, so that nodes of two builds
//! do not keep replacing each other's.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use processing_unit::{AnyChange, units};

use super::connections::WRITE_WAIT;
use super::shared::PumpContext;
use crate::database::within;
use crate::reports::install_views;
use crate::unit_views::{self, StepError};

/// The interval between periodic runs, and the longest pause before a retry.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// The pause before the first retry. It doubles with each further one.
const FIRST_RETRY_PAUSE: Duration = Duration::from_millis(250);

/// Whether the change completes a deployment, a rollback or a removal.
pub(super) fn affects_views(change: &dyn AnyChange) -> bool {
    matches!(change.of_units(), Some(units::Change::Deployed(_)))
}

pub(super) async fn run(shared: Arc<PumpContext>) {
    let task = async {
        let (mut pause, mut retry_pause) = (CHECK_INTERVAL, FIRST_RETRY_PAUSE);
        let mut logged = BTreeSet::new();
        loop {
            let woken = tokio::time::timeout(pause, shared.units_changed.notified()).await;
            if woken.is_ok() {
                retry_pause = FIRST_RETRY_PAUSE;
            }
            if shared.active_writers.load(Ordering::Relaxed) == 0
                && !shared.has_stale_views.load(Ordering::Relaxed)
            {
                pause = CHECK_INTERVAL;
                continue;
            }
            let is_done = shared.has_schema()
                && reconcile(&shared, &mut logged)
                    .await
                    .inspect_err(|error| tracing::debug!(%error, "cannot update the SQL views, and will retry"))
                    .unwrap_or(false);
            (pause, retry_pause) = match is_done {
                true => (CHECK_INTERVAL, FIRST_RETRY_PAUSE),
                false => (retry_pause, CHECK_INTERVAL.min(retry_pause * 2)),
            };
        }
    };
    shared.until_stopped(task).await;
}

/// Applies all steps, and returns whether each succeeded. `logged` holds the previous run's failures, which are not logged again.
async fn reconcile(
    shared: &PumpContext,
    logged: &mut BTreeSet<(String, String)>,
) -> Result<bool, sqlx::Error> {
    let mut lease = shared.connections.acquire().await?;
    let steps = within(WRITE_WAIT, unit_views::plan(&mut lease)).await?;
    let mut failures = BTreeSet::new();
    if shared.has_stale_views.load(Ordering::Relaxed) {
        failures.extend(within(WRITE_WAIT, install_views(shared.application, &mut lease)).await?);
        shared
            .has_stale_views
            .store(!failures.is_empty(), Ordering::Relaxed);
        for (view, error) in failures.difference(logged) {
            tracing::warn!(
                view,
                error,
                "a report view is outdated while a transaction or another view uses it; the pump keeps trying"
            );
        }
    }
    lease.release().await;
    for step in steps {
        let mut lease = shared.connections.acquire().await?;
        match within(WRITE_WAIT, step.apply(&mut lease)).await {
            Ok(()) => tracing::info!(view = %step, "a unit's SQL view is updated"),
            Err(StepError::Overtaken) => {
                lease.release().await;
                return Ok(false);
            }
            Err(error @ StepError::Database(sqlx::Error::Database(_))) => {
                let failure = (step.to_string(), error.to_string());
                if !logged.contains(&failure) {
                    tracing::warn!(view = %step, %error, "a unit's SQL view cannot be updated yet; the pump keeps trying");
                }
                failures.insert(failure);
            }
            // Dropping the lease closes its connection.
            Err(StepError::Database(error)) => return Err(error),
        }
        lease.release().await;
    }
    *logged = failures;
    Ok(logged.is_empty())
}
