//! The pump engine: writes every change of the partitions that this node leads to PostgreSQL.
//!
//! Each partition's [`partition_writer`] reads the feed, the [`SqlApplication`] turns changes into rows, and
//! one [`transaction`] writes the rows together with the checkpoint. A writer is active only on the partition's leader. The Raft
//! term in the checkpoint fences off late writes of a deposed leader.
//!
//! The pump never delays other consumers of changes. The log is its queue, so it does not buffer changes during a database outage,
//! and a throttled writer reads ahead only a bounded amount.

pub(crate) mod backoff;
mod batching;
mod checkpoint_poll;
pub(crate) mod claim;
mod clock;
pub(crate) mod connections;
mod control;
mod dead_letter_tracker;
mod dead_letters;
mod error;
mod error_kind;
mod heartbeat;
mod jobs;
mod months;
mod pacing;
mod partition_writer;
mod pause;
mod pending;
mod position_report;
mod reader;
mod refill;
pub(crate) mod service_stats;
mod shared;
mod signing;
mod snapshot_archiver;
mod status;
mod takeover_watch;
mod tasks;
pub(crate) mod thread;
mod trail;
pub(crate) mod transaction;
mod view_keeper;

#[cfg(test)]
pub(crate) mod tests;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::time::Duration;

use async_recursion::async_recursion;
use grid::GridClient;
use grid::jobs::{Job, JobSpec, Task};
use grid_config::{ObjectiveSettings, PumpSettings};
use processing_unit::Platform;
use tokio::sync::{Mutex, Notify, watch};
use tokio::task::{JoinHandle, JoinSet};
use uuid::Uuid;

use crate::application::SqlApplication;
use crate::archive::{ArchiveKey, Seal};
use crate::audit::AuditKey;
use connections::Connections;
pub use connections::WRITE_WAIT;
pub use control::{OperatorError, PartitionControl, PumpOperator};
pub use dead_letters::{
    ChangePosition, DeadLetterFilter, DeadLetteredChange, DeadLetteredEntity, DropTarget,
    RejectedChange, RetryOutcome,
};
pub use error::{WriteError, WriterFailure};
pub use error_kind::WriterErrorKind;
pub use jobs::{DATABASE_FINDINGS, DATABASE_REMEDY, MAINTENANCE_GRACE, MAINTENANCE_TIMEOUT};
use partition_writer::PartitionWriter;
pub use service_stats::hours::RequestStats;
pub use service_stats::uploads::StatsReporter;
pub use service_stats::{DatabaseRoute, Uploader, spool_files};
pub use shared::PumpContext;
pub use status::{CheckpointComparisons, WriterState, WriterStatus};
pub use takeover_watch::check_for_takeover;
pub use tasks::{ApplicationTasks, StartTasks};
use thread::{PumpThread, writer_threads};
#[cfg(test)]
pub(crate) use transaction::WritePosition;

/// How long a shutdown waits for the writers' last transactions.
const SHUTDOWN_WAIT: Duration = Duration::from_secs(5);
/// How long a shutdown then waits to record the clean shutdown in the database.
const MARK_WAIT: Duration = Duration::from_secs(2);
/// How often the lag is published.
const LAG_INTERVAL: Duration = Duration::from_secs(1);

static LAG_JOB: JobSpec =
    JobSpec::internal("sql_lag", "measures the database's lag").every(LAG_INTERVAL);
/// Stores the uploads of standalone gateways. The gateway, not this job, reports and retries a failed upload.
static GATEWAY_UPLOADS_JOB: JobSpec =
    JobSpec::internal("deposits", "receives the records of standalone gateways");

/// The configuration for [`Pump::start`].
pub struct PumpOptions {
    pub application: &'static dyn SqlApplication,
    pub start_tasks: Option<StartTasks>,
    /// The grid to read.
    pub client: GridClient<Platform>,
    /// The grid's ID. The pump does not write to a database that holds another grid's data.
    pub grid_id: Uuid,
    /// The URL of the target database, which need not be reachable yet.
    pub database_url: String,
    /// Whether the database serves only one connection at a time.
    pub single_connection: bool,
    /// Whether the database shares this machine with the nodes. If so, writers throttle themselves while client latency is high
    /// (see [`pacing`]).
    pub shares_machine: bool,
    /// Batch sizes, intervals and connection limits.
    pub settings: PumpSettings,
    /// The directory for this node's copies of newly archived entities. It is created on first use.
    pub copies_directory: PathBuf,
    /// The archive's encryption key. All nodes of a grid use the same key.
    pub archive_key: ArchiveKey,
    /// The grid's signing key for the audit trail. Without it, changes are still hash-chained, but no root is signed.
    pub audit_key: Option<AuditKey>,
}

/// Why the pump could not start.
#[derive(Debug, thiserror::Error)]
pub enum PumpError {
    /// The database URL cannot be parsed. Correct it.
    #[error("the database URL is wrong: {0}")]
    Url(#[source] sqlx::Error),
    /// The operating system could not create the pump's thread. Retry later.
    #[error("cannot start the pump's thread: {0}")]
    Thread(#[source] std::io::Error),
}

/// A running pump.
#[derive(Debug)]
pub struct Pump {
    tasks: Option<Arc<dyn ApplicationTasks>>,
    shared: Arc<PumpContext>,
    stop: watch::Sender<bool>,
    writers: JoinSet<()>,
    lag_publisher: JoinHandle<()>,
    statuses: Statuses,
    thread: PumpThread,
}

#[derive(Clone, Debug)]
struct Statuses {
    client: GridClient<Platform>,
    writers: Arc<Vec<watch::Receiver<WriterStatus>>>,
    /// For each writer: see [`WriterStatus::update_lag`]. Zero while it has no such backlog.
    unread_since_ms: Arc<Vec<AtomicU64>>,
}

impl Pump {
    /// Starts a writer for every partition and returns immediately. The writers connect and create the schema in the background,
    /// and wait if the database is unavailable.
    pub fn start(options: PumpOptions) -> Result<Self, PumpError> {
        let threads = writer_threads(options.settings.connections_max);
        let thread = PumpThread::start(threads).map_err(PumpError::Thread)?;
        let entered = thread.handle().enter();
        let connections = Connections::new(
            &options.database_url,
            options.single_connection,
            options.settings.connections_max,
        )
        .map_err(PumpError::Url)?;
        connections.restrict_to(options.grid_id);
        let earlier_keys = read_earlier_keys(&options.settings.earlier_ticket_key_files);
        let (stop, stopped) = watch::channel(false);
        let layout = options.client.layout();
        let shared = Arc::new(PumpContext {
            client: options.client.clone(),
            grid_id: options.grid_id,
            connections,
            is_schema_ready: Mutex::new(false),
            is_migrating: AtomicBool::new(false),
            shares_machine: options.shares_machine,
            backlog: Arc::default(),
            drained: Default::default(),
            seal: Seal::new(options.archive_key, options.grid_id).with_earlier_keys(earlier_keys),
            application: options.application,
            settings: options.settings,
            audit_key: options.audit_key,
            stop: stopped,
            active_writers: AtomicUsize::new(0),
            has_stale_views: AtomicBool::new(false),
            units_changed: Notify::new(),
        });
        let jobs = options.client.jobs().clone();
        let context = || Arc::clone(&shared);
        let (mut job_tasks, mut receivers, mut writer_jobs) = (Vec::new(), Vec::new(), Vec::new());
        for partition in layout.iter() {
            let (status, receiver) = watch::channel(WriterStatus::new(partition));
            receivers.push(receiver);
            let job = jobs.register_for(&partition_writer::JOB, format!("partition {partition}"));
            job_tasks.push(
                job.run(PartitionWriter::new(context(), partition, status, job.clone()).run()),
            );
            writer_jobs.push(job);
        }
        let tasks = options
            .start_tasks
            .map(|start| start(context(), options.copies_directory, &mut job_tasks));
        let uploads = options.client.deposits();
        job_tasks.extend([
            jobs.run(&months::JOB, |job| months::run(context(), job)),
            jobs.run(&view_keeper::JOB, |job| view_keeper::run(context(), job)),
            jobs.run(&GATEWAY_UPLOADS_JOB, |_| {
                service_stats::uploads::store_uploads(context(), tasks.clone(), uploads)
            }),
            jobs.run(&snapshot_archiver::JOB, |job| {
                snapshot_archiver::run(context(), job)
            }),
            jobs.run(&heartbeat::JOB, |job| heartbeat::run(context(), job)),
            jobs.run(&takeover_watch::JOB, |job| {
                takeover_watch::run(context(), job)
            }),
            jobs.run(&clock::JOB, |job| clock::report_time(context(), job)),
        ]);
        let statuses = Statuses {
            client: options.client,
            unread_since_ms: Arc::new(receivers.iter().map(|_| AtomicU64::new(0)).collect()),
            writers: Arc::new(receivers),
        };
        let lag_publisher = jobs.start(&LAG_JOB, |job| {
            publish_lag(statuses.clone(), writer_jobs, job)
        });
        drop(entered);
        let mut pump = Self {
            tasks,
            shared,
            stop,
            writers: JoinSet::new(),
            lag_publisher,
            statuses,
            thread,
        };
        job_tasks.into_iter().for_each(|task| pump.start_job(task));
        Ok(pump)
    }

    /// Runs a job on the pump's thread. It must return when the pump stops.
    fn start_job(&mut self, task: Task) {
        let stop = self.shared.stop.clone();
        // A closed channel means that the pump was dropped.
        let task = task.may_end_if(move || stop.has_changed().is_err() || *stop.borrow());
        self.writers.spawn_on(task, self.thread.handle());
    }

    /// Starts recording the request statistics of this node's gateway, for the report `slo_by_day`. `read` returns the totals
    /// since the gateway started, always with the same kinds, order and bucket bounds. Call this only once.
    pub fn record_request_stats(
        &mut self,
        objectives: ObjectiveSettings,
        read: impl Fn() -> Vec<RequestStats> + Send + Sync + 'static,
    ) {
        let route = DatabaseRoute::Pump(Arc::clone(&self.shared));
        let task = service_stats::record_request_stats(
            route,
            self.shared.client.spool_root().to_owned(),
            self.shared.stop.clone(),
            objectives,
            read,
        );
        self.start_job(task);
    }

    /// Runs the uploader of this node's gateway until the pump stops.
    pub fn spawn_uploader(&mut self, uploader: Uploader) {
        let route = DatabaseRoute::Pump(Arc::clone(&self.shared));
        let task = uploader(route, self.shared.stop.clone());
        self.start_job(task);
    }

    /// Returns the status of every writer, in partition order.
    #[must_use]
    pub fn status(&self) -> Vec<WriterStatus> {
        self.statuses.read()
    }

    /// Returns a function that reads the writers' status without borrowing the pump.
    pub fn status_reader(&self) -> impl Fn() -> Vec<WriterStatus> + Clone + Send + Sync + 'static {
        let statuses = self.statuses.clone();
        move || statuses.read()
    }

    /// Takes a few seconds at most to send this node's copies of archived entities to the nodes that now hold their partitions. Call
    /// this before a drained node stops or is removed. Returns whether a majority of those nodes has each copy; if not, call again.
    #[async_recursion]
    pub async fn hand_over(&self) -> bool {
        match &self.tasks {
            Some(tasks) => tasks.hand_over().await,
            None => true,
        }
    }

    /// Gives the writers a few seconds to flush pending changes, then closes the connections.
    #[async_recursion]
    pub async fn shutdown(self) {
        self.drain().await.close().await;
    }

    /// Gives the writers a few seconds to flush pending changes. Call [`Drained::mark`] on the result once the node has stopped.
    #[async_recursion]
    pub async fn drain(mut self) -> Drained {
        self.lag_publisher.abort();
        self.stop.send_replace(true);
        let finish = async { while self.writers.join_next().await.is_some() {} };
        if tokio::time::timeout(SHUTDOWN_WAIT, finish).await.is_err() {
            tracing::warn!("the pump's last transactions did not end in time");
            self.writers.shutdown().await;
        }
        Drained {
            shared: self.shared,
            thread: self.thread,
        }
    }
}

/// A pump whose writers have stopped.
#[derive(Debug)]
pub struct Drained {
    shared: Arc<PumpContext>,
    /// Drives the connections' I/O until they are closed.
    thread: PumpThread,
}

impl Drained {
    /// Marks the partitions for which the database has every change that the grid accepted, then closes the connections. Call
    /// this after the node has stopped, so that it cannot accept more commands.
    #[async_recursion]
    pub async fn mark(self) {
        let marking =
            tokio::time::timeout(MARK_WAIT, snapshot_archiver::mark_drained(&self.shared));
        match marking.await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::warn!(%error, "cannot record the clean shutdown in the database")
            }
            Err(_) => tracing::warn!("the database took too long to record the clean shutdown"),
        }
        self.close().await;
    }

    async fn close(self) {
        self.shared.connections.close().await;
        drop(self.thread);
    }
}

impl Statuses {
    fn read(&self) -> Vec<WriterStatus> {
        let now_ms = grid::time::now_ms();
        let mut statuses = Vec::with_capacity(self.writers.len());
        for (writer, unread_since_ms) in self.writers.iter().zip(&*self.unread_since_ms) {
            let mut status = writer.borrow().clone();
            let applied = self.client.applied_index(status.partition);
            if let (true, Some(applied)) = (status.active, applied) {
                // Until the writer has read its checkpoint, use the position last reported to the grid.
                let reported_index = || self.client.pumped_index(status.partition).unwrap_or(0);
                let checkpoint = status.checkpoint_index.unwrap_or_else(reported_index);
                status.behind_entries = Some(applied.saturating_sub(checkpoint));
                let bytes = self.client.log_bytes_after(status.partition, checkpoint);
                status.behind_bytes = Some(bytes);
            }
            status.update_lag(now_ms, unread_since_ms);
            statuses.push(status);
        }
        statuses
    }
}

async fn publish_lag(statuses: Statuses, writers: Vec<Job>, job: Job) {
    let mut ticks = tokio::time::interval(LAG_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        job.succeeded();
        for (status, writer) in statuses.read().into_iter().zip(&writers) {
            writer.set_backlog(status.behind_entries.unwrap_or(0));
            let partition = status.partition.to_string();
            if let Some(entries) = status.behind_entries {
                metrics::gauge!("pump_lag_entries", "partition" => partition.clone())
                    .set(entries as f64);
            }
            if let Some(bytes) = status.behind_bytes {
                metrics::gauge!("pump_lag_bytes", "partition" => partition.clone())
                    .set(bytes as f64);
            }
            metrics::gauge!("pump_lag_seconds", "partition" => partition.clone())
                .set(status.behind_ms as f64 / 1_000.0);
            // These are zero for a partition that another node leads. That node reports the real values.
            metrics::gauge!("pump_parked_changes", "partition" => partition.clone())
                .set(status.dead_lettered_in_all as f64);
            metrics::gauge!("pump_paused", "partition" => partition)
                .set(f64::from(u8::from(status.paused)));
        }
    }
}

/// Reads the keys in these files. An unreadable key is logged and skipped, so that old archives cannot stop the pump.
fn read_earlier_keys(files: &[PathBuf]) -> Vec<ArchiveKey> {
    let read = |file: &PathBuf| {
        let text = std::fs::read_to_string(file).map_err(|error| error.to_string());
        let key = text.and_then(|text| text.parse::<grid_config::KeyRing>());
        let file = file.display();
        key.inspect_err(|why| tracing::error!(%file, why, "an earlier ticket key cannot be read"))
            .ok()
    };
    let rings: Vec<_> = files.iter().filter_map(read).collect();
    rings
        .iter()
        .flat_map(|ring| ring.all().map(ArchiveKey::of))
        .collect()
}
