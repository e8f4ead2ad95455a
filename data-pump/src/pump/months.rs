//! The periodic task that maintains the [monthly tables](crate::schema::months) of `changes`, and deletes expired rows from
//! `served_requests`, `space_history` and the application's tables. It also records the database's size.

use std::sync::Arc;
use std::time::Duration;

use grid::jobs::{Job, JobSpec};
use sqlx::PgConnection;

use super::jobs::{DATABASE_FINDINGS, MAINTENANCE_GRACE, MAINTENANCE_TIMEOUT};
use super::shared::PumpContext;
use crate::audit::cut::AuditCutError;
use crate::database::within;
use crate::projections::spaces;
use crate::schema::months::maintain_months;
use crate::schema::sizes;

/// The interval between maintenance runs.
const RUN_INTERVAL: Duration = Duration::from_secs(3_600);
/// The delay after a run that found no schema yet, and the longest after a failure.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// The timeout for one run. Finding the end of a month scans its whole table.
const RUN_TIMEOUT: Duration = Duration::from_secs(600);
const DAY_S: i64 = 86_400;
/// Deletes request statistics from before `$1`, in seconds since the Unix epoch.
pub(super) const DELETE_REQUEST_STATS: &str =
    "DELETE FROM served_requests WHERE hour < to_timestamp($1::bigint)";

pub(super) static JOB: JobSpec = JobSpec::new(
    "sql_retention",
    "creates the monthly tables and deletes expired rows",
    "fix the privilege, table or lock in PostgreSQL that the error names, or give the node \
     --audit-key if it lacks one. The job resumes automatically",
)
.grace(MAINTENANCE_GRACE)
.timeout(MAINTENANCE_TIMEOUT)
.explained_by(DATABASE_FINDINGS);

/// Runs maintenance periodically until the pump stops.
pub(super) async fn run(shared: Arc<PumpContext>, job: Job) {
    let task = async {
        loop {
            // Each run deletes by the grid's time.
            grid::time::agreed().await;
            let mut pause = RETRY_INTERVAL;
            match run_once(&shared, &job).await {
                Ok(true) => {
                    job.succeeded();
                    pause = RUN_INTERVAL;
                }
                Ok(false) => job.idle(),
                Err(error) => job.failed(error),
            }
            shared.next_run(&job, pause, RETRY_INTERVAL).await;
        }
    };
    shared.until_stopped(Box::pin(task)).await;
}

/// Deletes rows older than `retention_days` with a statement like [`DELETE_REQUEST_STATS`]. Zero keeps all rows.
pub(super) async fn delete_old(
    connection: &mut PgConnection,
    statement: &'static str,
    retention_days: u32,
) -> Result<(), sqlx::Error> {
    if retention_days > 0 {
        let before_s = grid::time::now_s().cast_signed() - i64::from(retention_days) * DAY_S;
        sqlx::query(statement)
            .bind(before_s)
            .execute(connection)
            .await?;
    }
    Ok(())
}

/// Releases the connection after each batch, so that the writers keep their turn.
async fn delete_expired_history(shared: &PumpContext, job: &Job) -> Result<(), AuditCutError> {
    loop {
        let mut lease = shared.connections.acquire().await?;
        let has_more = within(RUN_TIMEOUT, spaces::delete_expired(&mut lease)).await?;
        lease.release().await;
        if !has_more {
            return Ok(());
        }
        job.working();
    }
}

/// Runs maintenance once. Returns false if the database answers, but has no schema yet.
async fn run_once(shared: &PumpContext, job: &Job) -> Result<bool, AuditCutError> {
    let has_schema = shared.has_schema();
    if has_schema {
        delete_expired_history(shared, job).await?;
    }
    let mut lease = shared.connections.acquire().await?;
    if !has_schema {
        lease.release().await;
        return Ok(false);
    }
    let days = shared.settings.retention_changes_days;
    let maintenance = async {
        let settings = &shared.settings;
        let stats_days = settings.retention_service_days;
        delete_old(&mut lease, DELETE_REQUEST_STATS, stats_days).await?;
        if let Some((statement, days)) = shared.application.retention(settings) {
            delete_old(&mut lease, statement, days).await?;
        }
        let months = maintain_months(&mut lease, days, shared.audit_key.as_ref()).await?;
        sizes::record(&mut lease).await?;
        Ok::<_, AuditCutError>(months)
    };
    let maintained = within(RUN_TIMEOUT, maintenance).await;
    for name in &lease.finish(maintained).await?.dropped {
        tracing::info!(
            name,
            days,
            "dropped a month of changes after its retention period"
        );
    }
    Ok(true)
}
