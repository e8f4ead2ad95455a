//! Writes a gateway's request statistics to the database, once a minute and at shutdown.
//!
//! ```text
//!   a node's gateway ────── totals ─► hours ─► this node's pump ─► served_requests
//!   a standalone gateway ── totals ─► hours ─► a node ─► its pump ────┘   (deposits)
//! ```
//!
//! The statistics bypass the log and the partition writers, because a node that leads no partition serves clients too. During a
//! database outage the [`hours`] are buffered, and no client waits. A killed process loses its last minute.
//!
//! Invariant: a row's counts only grow, even if a write is repeated or arrives late.

pub(crate) mod deposits;
pub(crate) mod hours;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use grid::RoutingClient;
use grid_config::{ObjectiveSettings, Percent};
use processing_unit::Platform;
use sqlx::{Connection, PgConnection};
use tokio::sync::watch;
use uuid::Uuid;

use super::claim::check_owner;
use super::connections::WRITE_WAIT;
use super::error::{WriteError, WriterFailure};
use super::shared::{PumpContext, end_lease, wall_clock_ms};
use deposits::deposit;
use hours::{HourlyStats, RequestStats};

/// How often the totals are read and written, aligned to full minutes.
const PERIOD_MS: u64 = 60_000;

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
pub type Uploader =
    Box<dyn FnOnce(DatabaseRoute, watch::Receiver<bool>) -> BoxFuture<'static, ()> + Send + Sync>;

impl DatabaseRoute {
    /// Returns whether all rows were written.
    async fn write(
        &self,
        started_ms: u64,
        objectives: &ObjectiveSettings,
        rows: &[(u64, RequestStats)],
    ) -> bool {
        match self {
            Self::Pump(shared) => {
                let node = shared.client.node_id();
                let gateway = Gateway { node, started_ms };
                let written = write_rows(shared, gateway, objectives, rows).await;
                if let Err(error) = &written {
                    tracing::debug!(%error, "cannot write request statistics, and will retry");
                }
                written.is_ok()
            }
            Self::Nodes(client) => deposit(client, started_ms, objectives, rows).await,
        }
    }
}

/// Writes the statistics every minute until `stop`, then flushes the rest.
pub(super) async fn record_request_stats(
    route: DatabaseRoute,
    mut stop: watch::Receiver<bool>,
    objectives: ObjectiveSettings,
    read: impl Fn() -> Vec<RequestStats>,
) {
    let started_ms = wall_clock_ms();
    let mut hours = HourlyStats::new(started_ms);
    let mut has_written = false;
    loop {
        let pause_ms = PERIOD_MS - wall_clock_ms() % PERIOD_MS;
        let is_stopping = tokio::select! {
            _ = stop.wait_for(|stop| *stop) => true,
            () = tokio::time::sleep(Duration::from_millis(pause_ms)) => false,
        };
        let dropped = hours.read(wall_clock_ms(), read());
        if dropped > 0 {
            metrics::counter!("pump_served_hours_dropped_total").increment(dropped);
            // Do not warn on a grid that has never had a database.
            if has_written {
                tracing::warn!(
                    "an hour of request statistics is dropped, because the database has been unreachable for too long"
                );
            }
        }
        let rows: Vec<_> = hours.unwritten().collect();
        if !rows.is_empty() {
            let wait = if is_stopping { STOP_WAIT } else { WRITE_WAIT };
            let writing = route.write(started_ms, &objectives, &rows);
            if tokio::time::timeout(wait, writing).await == Ok(true) {
                hours.mark_written();
                has_written = true;
            }
        }
        if is_stopping {
            return;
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
            .answered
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
