//! A partition writer: the task that writes one partition while this node leads it.
//!
//! ```text
//!   wait until we lead ──► open: read the checkpoint ────────► follow the feed from there ──► write …
//!         ▲                          ▲                                                       │
//!         └── no longer leader ──────┴────────── backoff ◄──── anything other than a clean commit
//! ```
//!
//! Every failure takes the same recovery path: the writer discards uncommitted changes, reopens, and reads them again from the
//! feed. A writer reads ahead only while it collects a batch, writes or rests (`pacing` bounds the total that writers buffer). A
//! database outage therefore does not affect clients.
//!
//! A *session* lasts from one open to the next. The *checkpoint* is the last log index in the database. A *rest* is a pause that
//! leaves the CPU to clients. A *refill* rewrites the tables from memory. A *root* is a signed hash of the audit trail.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use grid::Leadership;
use grid::jobs::{Job, JobSpec};
use grid_core::{Cursor, PartitionId};
use sqlx::PgConnection;
use tokio::sync::watch;

use super::backoff::Backoff;
use super::batching::Batching;
use super::checkpoint_poll::{POLL_INTERVAL, check_checkpoint};
use super::connections::WRITE_WAIT;
use super::error::{SessionEnd, WriteError, WriterFailure};
use super::error_kind::{WriterErrorKind, access_error};
use super::jobs::{DATABASE_FINDINGS, DATABASE_REMEDY};
use super::pacing::{BUFFERED_CHANGES_MAX, Latencies, PacingInput, WriterBacklog};
use super::pause::wait_while_paused;
use super::pending::Pending;
use super::position_report::PositionReporter;
use super::reader::{Reader, read_while};
use super::shared::{PumpContext, acquire, end_lease};
use super::signing::RootSchedule;
use super::status::WriterStatus;
use super::transaction::WritePosition;
use super::view_keeper::affects_views;
use crate::archive::unmark_drained;
use crate::database::AccessError;
use crate::projections::rows::WriteOutcome;
use crate::schema::SchemaError;

/// The checkpoint moves over entries without changes at most this often.
const IDLE_CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a writer waits for the schema before it reports the wait in its status.
const SCHEMA_REPORT_AFTER: Duration = Duration::from_secs(5);
/// With this much unwritten log, a busy partition ends its batch early, because large changes would need too much memory.
const LONG_BATCH_BYTES_MAX: u64 = 4 << 20;
/// How often a resting writer checks whether clients are still active.
const REST_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The minimum batching delay for a single-connection database, where each round opens a new connection.
const SINGLE_FLUSH_INTERVAL: Duration = Duration::from_millis(200);

/// The grace period covers a transaction that is retried successfully, however slowly.
pub(super) static JOB: JobSpec = JobSpec::new(
    "sql_writer",
    "writes changes to the database",
    DATABASE_REMEDY,
)
.grace(WRITE_WAIT)
.explained_by(DATABASE_FINDINGS);

/// The task that writes one partition's changes.
pub(super) struct PartitionWriter {
    pub(super) shared: Arc<PumpContext>,
    pub(super) partition: PartitionId,
    pub(super) status: watch::Sender<WriterStatus>,
    job: Job,
    metrics: WriterMetrics,
    pub(super) reporter: PositionReporter,
    /// The last checkpoint that this writer read or committed; `None` while it does not lead.
    pub(super) confirmed_index: Option<u64>,
}

struct WriterMetrics {
    flush_seconds: metrics::Histogram,
    flush_rows: metrics::Histogram,
    retries: metrics::Counter,
    dead_letters: metrics::Counter,
    missing_rows: metrics::Counter,
}

impl PartitionWriter {
    pub(super) fn new(
        shared: Arc<PumpContext>,
        partition: PartitionId,
        status: watch::Sender<WriterStatus>,
        job: Job,
    ) -> Self {
        let label = partition.to_string();
        Self {
            shared,
            partition,
            status,
            job,
            metrics: WriterMetrics {
                flush_seconds: metrics::histogram!("pump_flush_seconds", "partition" => label.clone()),
                flush_rows: metrics::histogram!("pump_flush_rows", "partition" => label.clone()),
                retries: metrics::counter!("pump_retries_total", "partition" => label.clone()),
                dead_letters: metrics::counter!("pump_dead_letters_total", "partition" => label.clone()),
                missing_rows: metrics::counter!("pump_missing_rows_total", "partition" => label),
            },
            reporter: PositionReporter::default(),
            confirmed_index: None,
        }
    }

    pub(super) async fn run(mut self) {
        let Ok(mut leadership) = self.shared.client.leadership(self.partition) else {
            let text = "the grid has no such partition";
            self.set_error_status(text, true, WriterErrorKind::Transient, None);
            return;
        };
        let mut stop = self.shared.stop.clone();
        let settings = &self.shared.settings;
        let mut backoff = Backoff::new(settings.retry_min_ms, settings.retry_max_ms);
        loop {
            // Also reset after a session that ended with an error, as it does when a new leader first writes.
            if !leadership.borrow().is_local {
                self.reset_after_step_down();
            }
            let term = tokio::select! {
                _ = stop.wait_for(|stop| *stop) => return,
                led = leadership.wait_for(|leadership| leadership.is_local) => match led {
                    Ok(leadership) => leadership.term,
                    Err(_) => return,
                },
            };
            self.status.send_modify(|status| status.active = true);
            let written_before = self.status.borrow().checkpoint_index;
            self.shared.active_writers.fetch_add(1, Ordering::Relaxed);
            let outcome = self.session(term, &mut leadership, &mut stop).await;
            self.shared.active_writers.fetch_sub(1, Ordering::Relaxed);
            match outcome {
                Ok(SessionEnd::Stopped) => return,
                Ok(SessionEnd::NotLeader) => {
                    self.reset_after_step_down();
                    backoff.reset();
                    continue;
                }
                Ok(SessionEnd::Resumed) => {
                    tracing::info!(partition = self.partition.0, "the pump is resumed");
                    backoff.reset();
                    continue;
                }
                Ok(SessionEnd::Refilled) => {
                    tracing::info!(partition = self.partition.0, "the tables are filled");
                    backoff.reset();
                    continue;
                }
                // The next session finds the pause in the checkpoint row.
                Err(WriterFailure::Write(WriteError::Paused { .. })) => continue,
                Err(error) => {
                    if let Some(WriteError::Replaced(successor)) = error.session_refusal() {
                        self.shared.client.retire(*successor);
                    }
                    self.set_error_status(
                        &error.to_string(),
                        error.needs_operator(),
                        WriterErrorKind::of(&error),
                        access_error(&error),
                    );
                    self.job.failed(error);
                }
            }
            if self.status.borrow().checkpoint_index > written_before {
                backoff.reset();
            }
            self.metrics.retries.increment(1);
            tokio::select! {
                _ = stop.wait_for(|stop| *stop) => return,
                () = tokio::time::sleep(backoff.next()) => {}
                () = self.early_retry() => {}
            }
        }
    }

    /// Shortens the backoff once the database is back. The minimum delay remains, in case it accepts only some connections.
    async fn early_retry(&self) {
        let minimum = Duration::from_millis(self.shared.settings.retry_min_ms);
        tokio::join!(
            self.shared.connections.outage_ended(),
            tokio::time::sleep(minimum)
        );
    }

    fn reset_after_step_down(&mut self) {
        self.status
            .send_modify(|status| *status = status.after_step_down());
        self.confirmed_index = None;
        self.job.idle();
    }

    /// Opens at the database's checkpoint and writes until the session ends or fails.
    async fn session(
        &mut self,
        term: u64,
        leadership: &mut watch::Receiver<Leadership>,
        stop: &mut watch::Receiver<bool>,
    ) -> Result<SessionEnd, WriterFailure> {
        let mut position = tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return Ok(SessionEnd::Stopped),
            // Opening may wait hours for a schema migration.
            led = leadership.wait_for(|now| !now.is_local || now.term != term) => {
                return Ok(if led.is_ok() { SessionEnd::NotLeader } else { SessionEnd::Stopped });
            }
            opened = self.open(term) => opened?,
        };
        self.record_opened_checkpoint(position.applied_index);
        if position.is_paused || position.is_refill_requested {
            // The request has ended the previous session with an error, and the next write may be hours away.
            self.job.idle();
        }
        if position.is_paused {
            let (shared, status) = (&self.shared, &self.status);
            return wait_while_paused(shared, self.partition, status, term, leadership, stop).await;
        }
        position.dead_letters_max = self.shared.settings.parked_changes_max;
        if position.is_refill_requested {
            return self.refill(position, term, leadership, stop).await;
        }
        let from = Cursor::after_entry(self.partition, position.applied_index);
        let mut reader = Reader::new(&self.shared, from);
        let mut pending = Pending::new(position.applied_index);
        let mut roots = RootSchedule::new(&self.shared, &self.status);
        let interval_ms = self.shared.settings.flush_interval_ms;
        let partitions = self.shared.client.layout().partitions();
        let mut batching = Batching::new(interval_ms, self.partition.0, partitions, Instant::now());
        let mut checkpoint_at = Instant::now();
        let mut polled_at = Instant::now();
        loop {
            self.shared
                .client
                .note_checkpoint(self.partition, position.applied_index);
            let idle_at = checkpoint_at + IDLE_CHECKPOINT_INTERVAL;
            let has_progress =
                pending.upto_index > position.applied_index || self.reporter.unreported() > 0;
            let mut is_root_due = false;
            let is_stopping = tokio::select! {
                biased;
                _ = stop.wait_for(|stop| *stop) => true,
                led = leadership.wait_for(|now| !now.is_local || now.term != term) => {
                    return Ok(if led.is_ok() { SessionEnd::NotLeader } else { SessionEnd::Stopped });
                }
                () = roots.due(&self.shared, &position) => {
                    is_root_due = true;
                    false
                }
                // First write the changes that were read ahead during a rest.
                () = std::future::ready(()), if pending.changes > 0 => false,
                slice = reader.next() => {
                    pending.add(slice?);
                    false
                }
                () = tokio::time::sleep_until(idle_at.into()), if has_progress => false,
                () = tokio::time::sleep_until((polled_at + POLL_INTERVAL).into()) => false,
            };
            if is_stopping {
                return self.drain(position, pending, reader, stop).await;
            }
            if polled_at.elapsed() >= POLL_INTERVAL {
                check_checkpoint(&self.shared, &position).await?;
                polled_at = Instant::now();
                self.reporter.include_idle_entries(position.applied_index);
            }
            if is_root_due {
                roots.sign(&self.shared, &position, &self.status).await;
                continue;
            }
            if pending.changes > 0 {
                self.gather(&batching, &mut pending, &mut reader, stop)
                    .await?;
                batching.close(pending.changes, Instant::now(), grid::time::now_ms());
            } else if checkpoint_at.elapsed() < IDLE_CHECKPOINT_INTERVAL {
                continue;
            }
            if pending.upto_index > position.applied_index {
                pending = self
                    .flush(&mut position, pending, &mut reader, stop)
                    .await?;
            } else {
                self.reporter.send(&self.shared.client, self.partition);
            }
            checkpoint_at = Instant::now();
        }
    }

    /// Writes all remaining changes at shutdown, then records the final position.
    async fn drain(
        &mut self,
        mut position: WritePosition,
        mut pending: Pending,
        mut reader: Reader,
        stop: &mut watch::Receiver<bool>,
    ) -> Result<SessionEnd, WriterFailure> {
        self.reporter
            .close(&self.shared.client, self.partition)
            .await;
        let applied = |writer: &Self| writer.shared.client.applied_index(writer.partition);
        while let Some(applied) = applied(self)
            && applied > position.applied_index
        {
            while pending.upto_index < applied {
                pending.add(reader.next().await?);
            }
            pending = self
                .flush(&mut position, pending, &mut reader, stop)
                .await?;
        }
        let drained = &self.shared.drained;
        drained.add(self.partition, position.epoch, position.applied_index);
        Ok(SessionEnd::Stopped)
    }

    /// Compares the checkpoint with its last known value and counts the outcome. That value is this writer's last commit, or the
    /// position last reported to the grid.
    fn record_opened_checkpoint(&mut self, index: u64) {
        let client = &self.shared.client;
        let reported_index = client.pumped_index(self.partition).unwrap_or(0);
        let is_caught_up = client.applied_index(self.partition) == Some(index);
        if is_caught_up {
            self.job.succeeded();
        }
        let last_confirmed = self.confirmed_index.replace(index);
        let mut name = "";
        self.status.send_modify(|status| {
            status.checkpoint_index = Some(index);
            if is_caught_up {
                // The last commit succeeded, even if its acknowledgement was lost.
                status.oldest_unwritten_at_ms = None;
            }
            status.opened(is_caught_up);
            name = status
                .comparisons
                .count(index, last_confirmed, reported_index);
        });
        let label = self.partition.to_string();
        metrics::counter!("pump_fence_total", "partition" => label, "outcome" => name).increment(1);
        if name == "behind" {
            tracing::warn!(
                partition = self.partition.0,
                index,
                told = reported_index,
                "the database is behind where it was; the missing changes are written again"
            );
        }
    }

    /// Starts every session: waits for the schema, acquires a connection and claims the checkpoint.
    async fn open(&self, term: u64) -> Result<WritePosition, WriterFailure> {
        self.await_schema().await?;
        let shared = &self.shared;
        let mut lease = acquire(shared).await?;
        let opened =
            tokio::time::timeout(WRITE_WAIT, self.claim_checkpoint(&mut lease, term)).await;
        let opened = end_lease(lease, opened).await;
        if opened.is_err() {
            shared.forget_schema();
        } else if self.partition.0 == 0 {
            // The first partition records deployments. Its previous session may have ended just after writing one.
            shared.units_changed.notify_one();
        }
        opened
    }

    /// Waits until the schema exists, and reports a long wait in the status.
    async fn await_schema(&self) -> Result<(), SchemaError> {
        let mut migration = std::pin::pin!(self.shared.ensure_schema());
        loop {
            if let Ok(result) = tokio::time::timeout(SCHEMA_REPORT_AFTER, &mut migration).await {
                return result;
            }
            if self.shared.is_migrating.load(Ordering::Relaxed) {
                let text = "the tables are brought up to date, which takes long where there are many changes";
                self.set_error_status(text, false, WriterErrorKind::Transient, None);
                self.job.idle();
            }
        }
    }

    async fn claim_checkpoint(
        &self,
        connection: &mut PgConnection,
        term: u64,
    ) -> Result<WritePosition, WriteError> {
        let epoch = i64::try_from(term).unwrap_or(i64::MAX);
        let position =
            WritePosition::open(connection, self.shared.grid_id, self.partition.0, epoch).await?;
        unmark_drained(connection, self.partition).await?;
        Ok(position)
    }

    /// Collects more changes, until the batch is due or nearly full.
    async fn gather(
        &self,
        batching: &Batching,
        pending: &mut Pending,
        reader: &mut Reader,
        stop: &mut watch::Receiver<bool>,
    ) -> Result<(), WriterFailure> {
        self.status.send_modify(|status| {
            if status.oldest_unwritten_at_ms.is_none() {
                status.oldest_unwritten_at_ms = pending.oldest_at_ms();
            }
        });
        let settings = &self.shared.settings;
        let mut wait = batching.short_wait(self.shared.active_writers.load(Ordering::Relaxed));
        if self.shared.connections.is_single() {
            wait = wait.max(SINGLE_FLUSH_INTERVAL);
        }
        // Changes read during a rest or a write have already used part of the delay.
        let waited = pending.oldest_at_ms().map_or(Duration::ZERO, age);
        let short_deadline = Instant::now() + wait.saturating_sub(waited);
        let (client, written_index) = (&self.shared.client, self.confirmed_index.unwrap_or(0));
        // The last slice needs room, or its end would become a small transaction of its own.
        let nearly_full = settings.batch_changes_max - settings.batch_changes_max / 8;
        while pending.changes < nearly_full {
            let deadline = match client.log_bytes_after(self.partition, written_index) {
                LONG_BATCH_BYTES_MAX.. => short_deadline,
                _ => short_deadline.max(batching.next_at()),
            };
            tokio::select! {
                _ = stop.wait_for(|stop| *stop) => return Ok(()),
                () = tokio::time::sleep_until(deadline.into()) => return Ok(()),
                slice = reader.next() => pending.add(slice?),
            }
        }
        Ok(())
    }

    /// Writes the pending changes, never splitting an entry across transactions. Other writers can take the connection between
    /// transactions. Returns the changes that were read ahead meanwhile.
    pub(super) async fn flush(
        &mut self,
        position: &mut WritePosition,
        pending: Pending,
        reader: &mut Reader,
        stop: &mut watch::Receiver<bool>,
    ) -> Result<Pending, WriterFailure> {
        let shared = Arc::clone(&self.shared);
        let mut ahead = Pending::new(pending.upto_index);
        let mut unwritten = pending.changes;
        let mut backlog = WriterBacklog::new(Arc::clone(&shared.backlog));
        let mut changes_max = shared.settings.batch_changes_max;
        if shared.shares_machine {
            let behind = pending.oldest_at_ms().map_or(Duration::ZERO, age);
            changes_max = self.latencies().transaction_changes(behind, changes_max);
        }
        let mut runs = pending.runs(position.applied_index, changes_max);
        while let Some((changes, new_index)) = runs.next_run(shared.application.kind()) {
            self.job.working();
            let mut lease = acquire(&shared).await?;
            let started = Instant::now();
            let archiver = shared.log_archiver(runs.last_hash());
            let write = position.write(
                shared.application,
                &mut lease,
                &changes,
                new_index,
                &archiver,
            );
            let write = tokio::time::timeout(WRITE_WAIT, write);
            let ahead_max = shared.settings.batch_changes_max;
            let (written, read) = read_while(write, reader, &mut ahead, ahead_max).await;
            let written = end_lease(lease, written).await?;
            let took = started.elapsed();
            if changes.iter().any(|logged| affects_views(logged.change)) {
                shared.units_changed.notify_one();
            }
            self.confirmed_index = Some(position.applied_index);
            self.record_write(position.applied_index, &written, took);
            grid::trace::note_written(self.partition, position.applied_index);
            unwritten = unwritten.saturating_sub(changes.len());
            if !changes.is_empty() {
                self.reporter.reportable_index = position.applied_index;
            }
            self.reporter.send(&self.shared.client, self.partition);
            read?;
            let oldest_at_ms = runs.oldest_at_ms().or(ahead.oldest_at_ms());
            self.status
                .send_modify(|status| status.oldest_unwritten_at_ms = oldest_at_ms);
            if shared.shares_machine {
                let behind = oldest_at_ms.map_or(Duration::ZERO, age);
                let ahead_max = match backlog.set(unwritten + ahead.changes) {
                    BUFFERED_CHANGES_MAX.. => 0,
                    _ => ahead_max,
                };
                let situation = PacingInput {
                    latencies: self.latencies(),
                    took,
                    writers: backlog.writers(),
                    lag: behind,
                };
                tracing::trace!(
                    partition = self.partition.0,
                    ?situation,
                    "a transaction is written"
                );
                let time = situation.rest();
                if !time.is_zero() {
                    self.status.send_modify(|status| status.resting = true);
                    let is_over = || !self.latencies().should_throttle(behind);
                    let ahead = (&mut ahead, ahead_max);
                    let rested = rest(time, reader, ahead, is_over, stop).await;
                    self.status.send_modify(|status| status.resting = false);
                    rested?;
                }
            }
        }
        self.status
            .send_modify(|status| status.oldest_unwritten_at_ms = ahead.oldest_at_ms());
        Ok(ahead)
    }

    fn latencies(&self) -> Latencies {
        Latencies {
            entries: self.shared.client.commit_delay(self.partition),
            commands: self.shared.client.command_delay(),
        }
    }

    fn record_write(&self, index: u64, written: &WriteOutcome, took: Duration) {
        self.job.succeeded();
        self.metrics.flush_seconds.record(took.as_secs_f64());
        self.metrics.flush_rows.record(written.rows as f64);
        self.metrics.dead_letters.increment(written.dead_lettered);
        self.metrics.missing_rows.increment(written.missing);
        if written.missing > 0 {
            tracing::warn!(
                partition = self.partition.0,
                index,
                rows = written.missing,
                "updates of rows that are not in the database; see dead_letter"
            );
        }
        self.status.send_modify(|status| {
            status.checkpoint_index = Some(index);
            status.dead_lettered += written.dead_lettered;
            status.dead_lettered_in_all = written.dead_lettered_in_all;
            status.clear_error();
        });
    }

    /// `stuck` means that the writer cannot continue without an operator.
    fn set_error_status(
        &self,
        error: &str,
        stuck: bool,
        error_kind: WriterErrorKind,
        access: Option<AccessError>,
    ) {
        self.status.send_modify(|status| {
            status.paused = false;
            status.filling = false;
            status.last_error = Some(error.to_owned());
            status.error_kind = Some(error_kind);
            status.access = access;
            status.stuck = stuck;
        });
    }
}

/// Rests for `time` and reads ahead up to about `ahead_max` changes. Ends early when `is_over` returns true.
async fn rest(
    time: Duration,
    reader: &mut Reader,
    (ahead, ahead_max): (&mut Pending, usize),
    is_over: impl Fn() -> bool,
    stop: &mut watch::Receiver<bool>,
) -> Result<(), WriterFailure> {
    let until = Instant::now() + time;
    while Instant::now() < until && !is_over() {
        let next_poll_at = until.min(Instant::now() + REST_POLL_INTERVAL);
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return Ok(()),
            () = tokio::time::sleep_until(next_poll_at.into()) => {}
            slice = reader.next(), if ahead.changes < ahead_max => ahead.add(slice?),
        }
    }
    Ok(())
}

/// How long ago a log entry was stamped.
fn age(at_ms: u64) -> Duration {
    Duration::from_millis(grid::time::now_ms().saturating_sub(at_ms))
}
