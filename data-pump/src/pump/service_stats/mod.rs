//! Writes a gateway's request statistics to the database, once a minute and at shutdown.
//!
//! ```text
//!   a node's gateway ────── totals ─► hours ─► this node's pump ─► served_requests
//!   a standalone gateway ── totals ─► hours ─► a node ─► its pump ────┘   (uploads)
//! ```
//!
//! The statistics bypass the log and the partition writers, because a node that leads no partition serves clients too. During a
//! database outage the [`hours`] are buffered, and no client waits. A process that stops saves its unwritten hours in
//! [`spool_files`]. A killed process loses them: usually its last minute.
//!
//! Invariant: a row's counts only grow, even if a write is repeated or arrives late.

pub(crate) mod hours;
pub mod spool_files;
pub(crate) mod uploads;

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use grid::RoutingClient;
use grid::jobs::{Job, JobSpec, Jobs, Task};
use grid_config::{ObjectiveSettings, Percent};
use processing_unit::Platform;
use sqlx::{Connection, PgConnection};
use tokio::sync::watch;
use uuid::Uuid;

use super::claim::check_owner;
use super::connections::WRITE_WAIT;
use super::error::{WriteError, WriterFailure};
use super::jobs::{DATABASE_FINDINGS, DATABASE_REMEDY};
use super::shared::{PumpContext, end_lease};
use hours::{HourlyStats, RequestStats};
use uploads::{STANDALONE_BIT, spool_hours, upload_hours, write_spooled_hours};

/// How often the totals are read and written, aligned to full minutes.
const PERIOD_MS: u64 = 60_000;

/// How often a failed write is retried, and a node looks for spool files.
const RETRY_MS: u64 = 3_000;

static JOB: JobSpec = JobSpec::new(
    "request_statistics",
    "writes the request statistics to the database",
    DATABASE_REMEDY,
)
.explained_by(DATABASE_FINDINGS);

/// How long a shutdown waits for the last totals to be written.
const STOP_WAIT: Duration = Duration::from_secs(2);

/// Identifies the gateway process that the totals belong to.
#[derive(Clone, Copy, Debug)]
pub struct Gateway {
    /// The ID of the gateway's node, or a standalone gateway's own ID.
    pub node: u64,
    /// The start time, in milliseconds since the Unix epoch.
    pub started_ms: u64,
}

/// How a gateway's data reaches the database.
pub enum DatabaseRoute {
    /// Through this node's pump.
    Pump(Arc<PumpContext>),
    /// Through the pump of any node.
    Nodes(RoutingClient<Platform>),
}

/// Makes a task that sends an application's data from a gateway to the database, until the receiver signals a stop.
pub type Uploader = Box<dyn FnOnce(DatabaseRoute, watch::Receiver<bool>) -> Task + Send + Sync>;

impl DatabaseRoute {
    /// The process's job registry.
    #[must_use]
    pub fn jobs(&self) -> &Jobs {
        match self {
            Self::Pump(shared) => shared.client.jobs(),
            Self::Nodes(client) => client.jobs(),
        }
    }

    /// Reports the result of a write, and returns whether it has succeeded.
    pub fn report(&self, job: &Job, written: Result<(), impl Display>) -> bool {
        if written.is_err() && !self.has_database(job) {
            job.idle();
            return false;
        }
        job.report(written).is_some()
    }

    /// A standalone gateway knows of a database only after its first write. Until then the nodes report an outage.
    fn has_database(&self, job: &Job) -> bool {
        matches!(self, Self::Pump(_)) || job.status().last_success_at_ms.is_some()
    }

    /// Writes all unwritten hours.
    async fn write(
        &self,
        gateway: Gateway,
        objectives: &ObjectiveSettings,
        hours: &mut HourlyStats,
    ) -> Result<(), String> {
        let rows: Vec<_> = hours.unwritten().collect();
        match self {
            _ if rows.is_empty() => {}
            Self::Pump(shared) => {
                let written = write_rows(shared, gateway, objectives, &rows).await;
                written.map_err(|error| error.to_string())?;
            }
            Self::Nodes(client) => {
                upload_hours(client, gateway.started_ms, objectives, &rows).await?
            }
        }
        hours.mark_written();
        Ok(())
    }
}

/// Writes the statistics every minute until `stop`, then flushes the rest. `directory` is the node's or gateway's data directory.
pub(super) fn record_request_stats(
    route: DatabaseRoute,
    directory: PathBuf,
    stop: watch::Receiver<bool>,
    objectives: ObjectiveSettings,
    read: impl Fn() -> Vec<RequestStats> + Send + Sync + 'static,
) -> Task {
    let jobs = route.jobs().clone();
    jobs.run(&JOB, |job| async move {
        let folder = directory.join(spool_files::STATISTICS_DIR);
        record(&route, &folder, stop, &objectives, read, &job).await;
        job.finish();
    })
}

async fn record(
    route: &DatabaseRoute,
    folder: &Path,
    mut stop: watch::Receiver<bool>,
    objectives: &ObjectiveSettings,
    read: impl Fn() -> Vec<RequestStats>,
    job: &Job,
) {
    let node = match route {
        DatabaseRoute::Pump(shared) => shared.client.node_id(),
        DatabaseRoute::Nodes(client) => client.sender_id() | STANDALONE_BIT,
    };
    let started_ms = grid::time::now_ms();
    let gateway = Gateway { node, started_ms };
    let mut hours = HourlyStats::new(started_ms);
    let recording = async {
        let mut minute = started_ms / PERIOD_MS;
        loop {
            tokio::time::sleep(Duration::from_millis(
                RETRY_MS - grid::time::now_ms() % RETRY_MS,
            ))
            .await;
            let now_ms = grid::time::now_ms();
            if minute != now_ms / PERIOD_MS {
                minute = now_ms / PERIOD_MS;
                count_dropped(hours.read(now_ms, read()), route.has_database(job));
            }
            let files = match route {
                DatabaseRoute::Pump(_) => {
                    spool_files::blocking_io(folder, spool_files::closed_files).await
                }
                DatabaseRoute::Nodes(_) => Ok(Vec::new()),
            };
            let backlog = hours.unwritten().count() + files.as_ref().map_or(1, Vec::len);
            if backlog == 0 {
                job.idle();
                continue;
            }
            job.set_backlog(backlog as u64);
            let writing = async {
                route.write(gateway, objectives, &mut hours).await?;
                let files = files.map_err(|error| format!("{}: {error}", folder.display()))?;
                if let DatabaseRoute::Pump(shared) = route {
                    for (_, path) in files {
                        write_spooled_hours(shared, &path).await?;
                    }
                }
                Ok::<(), String>(())
            };
            let written = tokio::time::timeout(WRITE_WAIT, Box::pin(writing)).await;
            route.report(
                job,
                written.unwrap_or_else(|_| Err("the write has timed out".to_owned())),
            );
        }
    };
    tokio::select! {
        _ = stop.wait_for(|stop| *stop) => {}
        () = recording => {}
    }
    count_dropped(
        hours.read(grid::time::now_ms(), read()),
        route.has_database(job),
    );
    // After a failure the hours are still unwritten.
    let _ = tokio::time::timeout(
        STOP_WAIT,
        Box::pin(route.write(gateway, objectives, &mut hours)),
    )
    .await;
    let rows: Vec<_> = hours.unwritten().collect();
    let objectives = objectives.clone();
    let saving = spool_files::blocking_io(folder, move |folder| {
        spool_hours(folder, gateway, &objectives, &rows)
    });
    if let Err(error) = saving.await {
        tracing::error!(%error, folder = %folder.display(), "the last request statistics can be neither written nor saved, and are lost");
    }
}

fn count_dropped(hours: u64, has_database: bool) {
    if hours > 0 {
        metrics::counter!("pump_served_hours_dropped_total").increment(hours);
        if has_database {
            tracing::warn!(
                "an hour of request statistics is dropped, because the database has been unreachable for too long"
            );
        }
    }
}

/// Writes with one of the pump's connections.
pub(super) async fn write_rows(
    shared: &Arc<PumpContext>,
    gateway: Gateway,
    objectives: &ObjectiveSettings,
    rows: &[(u64, RequestStats)],
) -> Result<(), WriterFailure> {
    let mut lease = shared.migrated_connection().await?;
    let writing = write(&mut lease, shared.grid_id, gateway, objectives, rows);
    let written = tokio::time::timeout(WRITE_WAIT, writing).await;
    end_lease(lease, written).await
}

/// Upserts one gateway's hourly rows. An existing row is replaced only by one with more requests.
pub async fn write(
    connection: &mut PgConnection,
    grid_id: Uuid,
    gateway: Gateway,
    objectives: &ObjectiveSettings,
    rows: &[(u64, RequestStats)],
) -> Result<(), WriteError> {
    let mut transaction = connection.begin().await?;
    check_owner(&mut transaction, grid_id).await?;
    let percent = |percent: Percent| i32::try_from(percent.thousandths()).unwrap_or(i32::MAX);
    for (hour_ms, stats) in rows {
        let (upto_ms, answered): (Vec<i32>, Vec<i64>) = stats
            .latency_buckets
            .iter()
            .map(|(upto_ms, sum)| (upto_ms.cast_signed(), sum.cast_signed()))
            .unzip();
        sqlx::query(
            "INSERT INTO served_requests VALUES ('epoch'::timestamptz + $1 * interval '1 millisecond',
                 $2, $3, 'epoch'::timestamptz + $4 * interval '1 millisecond',
                 $5, $6, $7, $8, $9 / 1000.0, $10, $11 / 1000.0)
             ON CONFLICT (hour, kind, node, started_at) DO UPDATE
             SET requests = excluded.requests, failed = excluded.failed, upto_ms = excluded.upto_ms,
                 answered = excluded.answered
             WHERE served_requests.requests < excluded.requests",
        )
        .bind(hour_ms.cast_signed())
        .bind(&stats.kind)
        .bind(gateway.node.cast_signed())
        .bind(gateway.started_ms.cast_signed())
        .bind(stats.requests().cast_signed())
        .bind(stats.failed.cast_signed())
        .bind(upto_ms)
        .bind(answered)
        .bind(percent(objectives.available_percent))
        .bind(objectives.latency_ms.cast_signed())
        .bind(percent(objectives.in_time_percent))
        .execute(&mut *transaction)
        .await?;
    }
    transaction.commit().await?;
    Ok(())
}
