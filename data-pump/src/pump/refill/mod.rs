//! Refills a partition's tables from the grid's memory. A refill is needed if the database is new to an existing grid, if it is
//! further behind than the log reaches, or if its rows cannot be repaired from the table `changes`.
//!
//! ```text
//!   request in the partition's row ──► a snapshot at S ──► the database advances to S: from the log, or with a gap
//!        ▲                                                     │
//!        └── restart after a crash ◄── the state at S, one batch per transaction ──► request done ──► normal writes
//! ```
//!
//! The database advances to S first, so that the changes after S are kept however often the refill restarts. Rows overwrite
//! existing ones, which makes a restart harmless. The grid keeps serving commands, and their changes wait in the log. Readers of
//! the partition's tables see the partly filled state.
//!
//! A refill does not invent history. `changes` lacks the changes in a gap, the audit trail records the gap in a signed block, and
//! unknown times stay null.

mod write;

use std::fs::File;
use std::io::BufReader;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grid::backup::read_snapshot_as;
use grid::{FeedError, Leadership};
use grid_core::{Cursor, Partition, PartitionId};
use tokio::sync::watch;

use super::connections::WRITE_WAIT;
use super::error::{SessionEnd, WriterFailure};
use super::partition_writer::PartitionWriter;
use super::pending::Pending;
use super::reader::Reader;
use super::shared::{PumpContext, acquire, end_lease};
use super::transaction::WritePosition;

/// The timeout for taking the snapshot.
const SNAPSHOT_WAIT: Duration = Duration::from_secs(60);

impl PartitionWriter {
    /// Runs a requested refill of the partition's tables.
    pub(super) async fn refill(
        &mut self,
        mut position: WritePosition,
        term: u64,
        leadership: &watch::Receiver<Leadership>,
        stop: &mut watch::Receiver<bool>,
    ) -> Result<SessionEnd, WriterFailure> {
        let partition = self.partition;
        tracing::info!(%partition, "the tables are filled from the grid's memory");
        self.status.send_modify(|status| {
            status.filling = true;
            status.clear_error();
        });
        let state = tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return Ok(SessionEnd::Stopped),
            state = snapshot(&self.shared, partition) => state?,
        };
        let index = state.applied_index();
        let mut state_rows = self.shared.application.refill(state);
        if index < position.applied_index {
            return Err(WriterFailure::DatabaseAhead);
        }
        self.advance_to(&mut position, index, stop).await?;
        let total = state_rows.total();
        let shared = Arc::clone(&self.shared);
        if let Some(end) = interrupted(term, leadership, stop) {
            return Ok(end);
        }
        let mut lease = acquire(&shared).await?;
        let begun =
            tokio::time::timeout(WRITE_WAIT, position.begin_refill(&mut lease, total)).await;
        end_lease(lease, begun).await?;
        while let Some(batch) = state_rows.next_batch(shared.settings.batch_changes_max) {
            if let Some(end) = interrupted(term, leadership, stop) {
                return Ok(end);
            }
            let started = Instant::now();
            let mut lease = acquire(&shared).await?;
            let filling = position.fill(&mut lease, &batch, total);
            let filled = tokio::time::timeout(WRITE_WAIT, filling).await;
            end_lease(lease, filled).await?;
            if shared.shares_machine {
                tokio::time::sleep(started.elapsed()).await;
            }
        }
        if let Some(end) = interrupted(term, leadership, stop) {
            return Ok(end);
        }
        let mut lease = acquire(&shared).await?;
        let ending = position.end_refill(&mut lease, total);
        let ended = tokio::time::timeout(WRITE_WAIT, ending).await;
        end_lease(lease, ended).await?;
        self.reporter.reportable_index = position.applied_index;
        self.status.send_modify(|status| status.filling = false);
        Ok(SessionEnd::Refilled)
    }

    /// Advances the database to a log index. Replays the log if it still has the entries, and otherwise records a gap.
    async fn advance_to(
        &mut self,
        position: &mut WritePosition,
        index: u64,
        stop: &mut watch::Receiver<bool>,
    ) -> Result<(), WriterFailure> {
        let from = Cursor::after_entry(self.partition, position.applied_index);
        let mut reader = Reader::new(&self.shared, from);
        let mut pending = Pending::new(position.applied_index);
        while position.applied_index < index && !*stop.borrow() {
            if pending.upto_index <= position.applied_index {
                match reader.next().await {
                    Ok(slice) => pending.add(slice),
                    Err(FeedError::CursorTooOld) => return self.skip_to(position, index).await,
                    Err(error) => return Err(error.into()),
                }
            }
            pending.truncate(index);
            pending = self.flush(position, pending, &mut reader, stop).await?;
        }
        Ok(())
    }

    async fn skip_to(
        &mut self,
        position: &mut WritePosition,
        index: u64,
    ) -> Result<(), WriterFailure> {
        let (partition, left) = (self.partition, position.applied_index);
        tracing::warn!(%partition, left, index, "the changes in the gap will not be in the database");
        let shared = &self.shared;
        let mut lease = acquire(shared).await?;
        let archiver = shared.log_archiver(None);
        let skipping = position.skip_to(&mut lease, index, &archiver);
        let skipped = tokio::time::timeout(WRITE_WAIT, skipping).await;
        end_lease(lease, skipped).await?;
        self.confirmed_index = Some(index);
        self.status
            .send_modify(|status| status.checkpoint_index = Some(index));
        Ok(())
    }
}

/// Returns the reason to abort the refill, if there is one.
fn interrupted(
    term: u64,
    leadership: &watch::Receiver<Leadership>,
    stop: &watch::Receiver<bool>,
) -> Option<SessionEnd> {
    if *stop.borrow() {
        return Some(SessionEnd::Stopped);
    }
    let now = leadership.borrow();
    (!now.is_local || now.term != term).then_some(SessionEnd::NotLeader)
}

/// Takes a snapshot of the partition on this node and loads its state.
async fn snapshot(
    shared: &PumpContext,
    partition: PartitionId,
) -> Result<Box<dyn Partition>, WriterFailure> {
    let failed = |error: &dyn std::fmt::Display| WriterFailure::Snapshot(error.to_string());
    let client = &shared.client;
    let deadline = Instant::now() + SNAPSHOT_WAIT;
    client
        .take_snapshot(client.node_id(), partition, deadline)
        .await
        .map_err(|error| failed(&error))?;
    let (_, path) = client
        .newest_snapshot(partition)
        .ok_or_else(|| failed(&"there is none"))?;
    let grid_id = shared.grid_id.as_u128();
    let space = shared.application.kind().space();
    let reading = tokio::task::spawn_blocking(move || {
        let name = path.display().to_string();
        let mut input = BufReader::new(File::open(&path)?);
        read_snapshot_as(space, &mut input, &name, grid_id, partition)
    });
    let read = reading.await.map_err(|error| failed(&error))?;
    read.map_err(|error| failed(&error))
}
