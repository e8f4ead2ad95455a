//! The task that exports one partition while this node leads it.
//!
//! Every failure ends the session and discards its buffered events. The next session asks the broker where to resume.
//!
//! A *gap* is a range of entries that neither the log nor the database still has. A *refill* publishes events again after the
//! NATS stream has lost them. A cursor whose `seq` is `u32::MAX` is at the end of its entry.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use async_recursion::async_recursion;
use grid::jobs::Job;
use grid::{ErasedSlice, FeedError};
use grid_core::{Cursor, PartitionId};
use tokio::sync::watch;
use tokio::time::Instant;

use super::Shared;
use super::broker::{BURST_MAX, Connection, Pipelining};
use super::checkpoint::{Checkpoint, CheckpointStore};
use super::cloud_event::Message;
use super::error::ExportError;
use super::publisher::Publisher;
use super::status::{ExportState, Gap, Progress};
use crate::pump::backoff::Backoff;

/// The bounds of the delay before a new session, in ms.
const RETRY_MIN_MS: u64 = 20;
const RETRY_MAX_MS: u64 = 2_000;
/// A checkpoint that has changed is stored this often.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// The streams are checked this often, so that a loss or an outage is noticed without new events.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);

pub(super) struct PartitionExporter {
    shared: Arc<Shared>,
    partition: PartitionId,
    progress: watch::Sender<Progress>,
    job: Job,
    published: metrics::Counter,
    retries: metrics::Counter,
    gaps: metrics::Counter,
}

impl PartitionExporter {
    pub(super) fn new(
        shared: Arc<Shared>,
        partition: PartitionId,
        progress: watch::Sender<Progress>,
        job: Job,
    ) -> Self {
        let label = partition.to_string();
        // The alert sees the first refill only if the series was 0 before.
        metrics::counter!("pump_export_refills_total", "partition" => label.clone()).increment(0);
        Self {
            shared,
            partition,
            progress,
            job,
            published: metrics::counter!("pump_export_events_total", "partition" => label.clone()),
            retries: metrics::counter!("pump_export_retries_total", "partition" => label.clone()),
            gaps: metrics::counter!("pump_export_gaps_total", "partition" => label),
        }
    }

    pub(super) async fn run(self) {
        let Ok(mut leadership) = self.shared.client.leadership(self.partition) else {
            return self.job.finish();
        };
        self.job.idle();
        while leadership.wait_for(|now| now.is_local).await.is_ok() {
            self.set_state(ExportState::Starting);
            tokio::select! {
                never = self.lead() => match never {},
                _ = leadership.wait_for(|now| !now.is_local) => {}
            }
            self.progress.send_modify(|progress| progress.state = None);
            self.job.idle();
        }
        self.job.finish();
    }

    fn set_state(&self, state: ExportState) {
        self.progress.send_modify(|progress| {
            progress.state = Some(state);
            progress.last_error = None;
        });
    }

    /// Runs one session after another.
    #[async_recursion]
    async fn lead(&self) -> Infallible {
        let mut backoff = Backoff::new(RETRY_MIN_MS, RETRY_MAX_MS);
        let mut was_unavailable = false;
        loop {
            let error = match self.shared.broker.connect().await {
                Ok(connection) => {
                    let Err(error) = self.session(&connection, was_unavailable).await;
                    if matches!(
                        error,
                        ExportError::Unavailable(_) | ExportError::Reconfigured
                    ) {
                        self.shared.broker.discard(&connection).await;
                    }
                    error
                }
                Err(error) => error,
            };
            was_unavailable = matches!(error, ExportError::Unavailable(_));
            self.retries.increment(1);
            self.job.failed(&error);
            let error = error.to_string();
            self.progress.send_modify(|progress| {
                if progress.state.replace(ExportState::Failing) != Some(ExportState::Failing) {
                    backoff.reset();
                }
                progress.last_error = Some(error);
            });
            tokio::time::sleep(backoff.next()).await;
        }
    }

    async fn session(
        &self,
        connection: &Arc<Connection>,
        was_unavailable: bool,
    ) -> Result<Infallible, ExportError> {
        let remembered = self.progress.borrow().checkpoint;
        let (store, checkpoint) =
            CheckpointStore::open(&self.shared, connection, self.partition, remembered).await?;
        let mut session = Session {
            exporter: self,
            connection,
            publisher: Publisher::new(Arc::clone(connection)),
            store,
            checkpoint,
            save_at: Instant::now(),
            publishing_state: ExportState::Running,
            is_new: checkpoint.is_new(),
        };
        self.progress.send_modify(|progress| {
            progress.checkpoint = Some(checkpoint);
            progress.is_pipelined = Some(connection.pipelining != Pipelining::Off);
        });
        // The first checkpoint claims the subject prefix for this grid.
        session.save().await?;
        // Any other error stays in the status until the export advances.
        if was_unavailable {
            self.set_state(ExportState::Starting);
        }
        tokio::select! {
            failed = session.run() => failed,
            failed = self.probe(connection) => failed,
        }
    }

    #[async_recursion]
    async fn probe(&self, connection: &Connection) -> Result<Infallible, ExportError> {
        loop {
            tokio::time::sleep(PROBE_INTERVAL).await;
            connection.checkpoints.state().await?;
            let checkpoint = self.progress.borrow().checkpoint;
            if let Some(checkpoint) = checkpoint
                && checkpoint.has_lost_events(&connection.events).await?
            {
                return Err(ExportError::Conflict);
            }
        }
    }
}

/// An export from one resume to the next failure.
struct Session<'a> {
    exporter: &'a PartitionExporter,
    connection: &'a Connection,
    publisher: Publisher,
    store: CheckpointStore,
    checkpoint: Checkpoint,
    save_at: Instant,
    /// The state to report while events are published.
    publishing_state: ExportState,
    /// A new export starts with the oldest stored event, so earlier events are no gap.
    is_new: bool,
}

impl Session<'_> {
    async fn run(&mut self) -> Result<Infallible, ExportError> {
        loop {
            self.follow_feed().await?;
            self.catch_up().await?;
        }
    }

    /// Publishes from the change feed. Returns if the log no longer reaches back to the position.
    #[async_recursion]
    async fn follow_feed(&mut self) -> Result<(), ExportError> {
        let (client, partition) = (&self.exporter.shared.client, self.exporter.partition);
        let position = self.checkpoint.position;
        self.publishing_state = ExportState::Running;
        let applied = Cursor::after_entry(partition, client.applied_index(partition).unwrap_or(0));
        if position == applied {
            self.advance(position).await?;
        }
        let space = self.exporter.shared.encoder.application.kind().space();
        // A replay for the exporter must not delay one for the pump.
        let mut feed = client.follow_in_background(partition, position);
        loop {
            let is_saved = self.store.has(&self.checkpoint);
            let slice = tokio::select! {
                slice = feed.next_erased(space) => Some(slice),
                () = tokio::time::sleep_until(self.save_at), if !is_saved => None,
            };
            match slice {
                None => self.save().await?,
                Some(Err(FeedError::CursorTooOld)) => return Ok(()),
                Some(slice) => self.publish_slice(&slice?).await?,
            }
        }
    }

    async fn publish_slice(&mut self, slice: &ErasedSlice) -> Result<(), ExportError> {
        let (encoder, partition) = (&self.exporter.shared.encoder, self.exporter.partition);
        self.is_new = false;
        let mut messages = Vec::new();
        for batch in &slice.batches {
            for (seq, change) in (0..).zip(encoder.application.kind().changes(&**batch)) {
                let cursor = Cursor {
                    partition,
                    index: batch.index(),
                    seq,
                };
                if cursor > self.checkpoint.position
                    && !self.checkpoint.skips(cursor, batch.at().as_millis())
                {
                    messages.extend(encoder.encode((cursor, batch.at()), change)?);
                }
                if messages.len() == BURST_MAX {
                    self.publish(&std::mem::take(&mut messages)).await?;
                }
            }
        }
        self.publish(&messages).await?;
        if let Some(batch) = slice.batches.last() {
            self.set_complete_at(batch.at().as_millis());
        }
        self.advance(Cursor::after_entry(partition, slice.upto_index))
            .await
    }

    /// Publishes from the database, as far as the pump has written. Skips the entries that neither source has.
    #[async_recursion]
    async fn catch_up(&mut self) -> Result<(), ExportError> {
        let (shared, partition) = (&self.exporter.shared, self.exporter.partition);
        let from = self.checkpoint.position;
        self.publishing_state = ExportState::CatchingUp;
        while let Some(page) = (shared.backlog)
            .page(&shared.encoder, &self.checkpoint)
            .await?
        {
            self.publish(&page.messages).await?;
            match page.incomplete_upto {
                Some(index) if page.upto == Cursor::after_entry(partition, index) => {
                    self.skip(from, index).await?;
                }
                _ => self.advance(page.upto).await?,
            }
            // Under load the pump always has a few more changes, which the feed delivers sooner.
            if page.is_last {
                tracing::info!(partition = partition.0, %from, "the exporter has caught up from the database");
                return Ok(());
            }
        }
        if self.checkpoint.position == from {
            let index = self.log_start().await?;
            self.skip(from, index).await?;
        }
        Ok(())
    }

    /// The lowest index after which the feed can be read, by binary search.
    async fn log_start(&self) -> Result<u64, ExportError> {
        let (client, partition) = (&self.exporter.shared.client, self.exporter.partition);
        let space = self.exporter.shared.encoder.application.kind().space();
        let mut low = self.checkpoint.position.index;
        let mut high = client.applied_index(partition).ok_or(FeedError::Stopped)?;
        while low < high {
            let middle = low.midpoint(high);
            let from = Cursor::after_entry(partition, middle);
            let mut feed = client.follow_in_background(partition, from);
            match feed.next_erased(space).await {
                Ok(_) => high = middle,
                Err(FeedError::CursorTooOld) => low = middle + 1,
                Err(error) => return Err(error.into()),
            }
        }
        Ok(low)
    }

    /// Moves past the entry `last_index`, and reports the entries after `from` as a gap.
    async fn skip(&mut self, from: Cursor, last_index: u64) -> Result<(), ExportError> {
        let exporter = self.exporter;
        let upto = Cursor::after_entry(exporter.partition, last_index);
        if !self.is_new && upto > self.checkpoint.position {
            let gap = Gap {
                first_index: from.index + u64::from(from.seq == u32::MAX),
                last_index,
            };
            let message = exporter.shared.encoder.gap(upto, gap)?;
            self.publish(&[message]).await?;
            self.checkpoint.last_gap = Some(gap);
            self.save_at = Instant::now();
            exporter.gaps.increment(1);
            tracing::error!(
                partition = exporter.partition.0,
                first_index = gap.first_index,
                last_index,
                "the export has a gap: neither the log nor the database has all events of these entries"
            );
        }
        self.advance(upto).await
    }

    async fn publish(&mut self, mut messages: &[Message]) -> Result<(), ExportError> {
        while !messages.is_empty() {
            let sequences = self.publisher.publish(messages, &self.checkpoint).await?;
            let (stored, rest) = messages.split_at(sequences.len());
            messages = rest;
            if let Some(last) = stored.last() {
                self.exporter.published.increment(stored.len() as u64);
                self.checkpoint.last_event = Some(last.id.cursor);
                self.checkpoint.last_sequence = sequences.last().copied();
                self.set_complete_at(last.at.as_millis());
                self.advance(last.id.cursor).await?;
            }
        }
        Ok(())
    }

    fn set_complete_at(&self, at_ms: u64) {
        let progress = &self.exporter.progress;
        progress.send_modify(|progress| progress.complete_at_ms = at_ms);
    }

    /// Records that every selected event up to `position` is in the stream.
    async fn advance(&mut self, position: Cursor) -> Result<(), ExportError> {
        self.checkpoint.position = position.max(self.checkpoint.position);
        self.exporter.set_state(self.publishing_state);
        match &self.connection.too_few_replicas {
            Some(problem) => self.exporter.job.failed(problem),
            None => self.exporter.job.succeeded(),
        }
        let progress = &self.exporter.progress;
        progress.send_modify(|progress| progress.checkpoint = Some(self.checkpoint));
        if Instant::now() >= self.save_at {
            self.save().await?;
        }
        Ok(())
    }

    async fn save(&mut self) -> Result<(), ExportError> {
        self.save_at = Instant::now() + CHECKPOINT_INTERVAL;
        self.store.save(self.connection, self.checkpoint).await
    }
}
