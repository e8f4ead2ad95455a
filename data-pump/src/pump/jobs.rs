//! The parts that the background jobs on the pump's connections have in common.

use std::sync::atomic::Ordering;
use std::time::Duration;

use grid::jobs::Job;

use super::shared::PumpContext;

/// Codes of the `grid doctor` findings that explain the failure of a job that needs the database and the grid.
pub const DATABASE_FINDINGS: &[&str] = &[
    "database_stopped",
    "database_not_given",
    "database_password",
    "database_not_admitted",
    "database_missing",
    "database_without_tls",
    "database_certificate",
    "database_pooler",
    "database_read_only",
    "database_connections",
    "pump_stuck",
    "no_quorum",
    "partition_halted",
];

pub const DATABASE_REMEDY: &str = "fix the cause in PostgreSQL: the usual ones are a missing privilege, an altered table, a long \
     transaction's lock (`pg_stat_activity`) or a full disk. The job resumes automatically";

/// How long a maintenance job may fail before it is reported. It is long, because the writers may keep all connections busy.
pub const MAINTENANCE_GRACE: Duration = Duration::from_secs(300);
/// The timeout of one run of maintenance, which may handle a partition's whole state.
pub const MAINTENANCE_TIMEOUT: Duration = Duration::from_secs(3_600);

const MIGRATION_POLL_INTERVAL: Duration = Duration::from_secs(1);

impl PumpContext {
    /// Waits for a job's next run, and reports its start. The pause is `interval`. After a failure it is at most `retry_max`, and ends
    /// with the database's outage, so that the job's error does not outlast its cause.
    pub async fn next_run(&self, job: &Job, interval: Duration, retry_max: Duration) {
        match job.retry_pause(retry_max) {
            None => tokio::time::sleep(interval).await,
            Some(pause) => {
                let _ = tokio::time::timeout(pause, self.connections.outage_ended()).await;
            }
        }
        // A migration may take hours, and a job that waits for it has not stalled.
        while self.is_migrating.load(Ordering::Relaxed) {
            tokio::time::sleep(MIGRATION_POLL_INTERVAL).await;
        }
        job.working();
    }
}
