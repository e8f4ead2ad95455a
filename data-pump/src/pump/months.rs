//! The periodic task that maintains the [monthly tables](crate::schema::months) of `changes`, and deletes expired rows from
//! `served_requests` and the application's tables.

use std::sync::Arc;
use std::time::Duration;

use sqlx::PgConnection;

use super::shared::{PumpContext, acquire};
use crate::audit::cut::CutError;
use crate::database::within;
use crate::schema::months::maintain_months;

/// The interval between maintenance runs.
const RUN_INTERVAL: Duration = Duration::from_secs(3_600);
/// The delay after a run that failed or found no schema yet.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// The timeout for one run. Finding the end of a month scans its whole table.
const RUN_TIMEOUT: Duration = Duration::from_secs(600);
/// Deletes request statistics older than `$1` days.
pub(super) const DELETE_REQUEST_STATS: &str =
    "DELETE FROM served_requests WHERE hour < now() - $1 * interval '1 day'";

/// Runs maintenance periodically until the pump stops.
pub(super) async fn run(shared: Arc<PumpContext>) {
    let mut stop = shared.stop.clone();
    loop {
        let pause = match run_once(&shared).await {
            true => RUN_INTERVAL,
            false => RETRY_INTERVAL,
        };
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return,
            () = tokio::time::sleep(pause) => {}
        }
    }
}

/// Deletes rows older than `retention_days` with a statement like [`DELETE_REQUEST_STATS`]. Zero keeps all rows.
pub(super) async fn delete_old(
    connection: &mut PgConnection,
    statement: &'static str,
    retention_days: u32,
) -> Result<(), sqlx::Error> {
    if retention_days > 0 {
        let days = i64::from(retention_days);
        sqlx::query(statement)
            .bind(days)
            .execute(connection)
            .await?;
    }
    Ok(())
}

/// Runs maintenance once. Returns false if it must be retried soon.
async fn run_once(shared: &PumpContext) -> bool {
    if !shared.has_schema() {
        return false;
    }
    let Ok(mut lease) = acquire(shared).await else {
        return false;
    };
    let days = shared.settings.retention_changes_days;
    let maintenance = async {
        let settings = &shared.settings;
        let stats_days = settings.retention_service_days;
        delete_old(&mut lease, DELETE_REQUEST_STATS, stats_days).await?;
        if let Some((statement, days)) = shared.application.retention(settings) {
            delete_old(&mut lease, statement, days).await?;
        }
        maintain_months(&mut lease, days, shared.audit_key.as_ref()).await
    };
    let maintained = within(RUN_TIMEOUT, maintenance).await;
    match lease.finish(maintained).await {
        Ok(months) => {
            for name in &months.dropped {
                tracing::info!(
                    name,
                    days,
                    "dropped a month of changes after its retention period"
                );
            }
            true
        }
        Err(error) => {
            match error {
                CutError::NoKey => tracing::warn!(%error, "old months are kept"),
                CutError::Database(_) => {
                    tracing::debug!(%error, "cannot maintain the monthly tables, and will retry");
                }
            }
            false
        }
    }
}
