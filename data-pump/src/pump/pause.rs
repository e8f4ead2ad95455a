//! A paused partition writer, which only polls the database to see whether it was resumed.
//!
//! The pause is stored in the database (see `control`), and every write checks it. This module only saves the writer from
//! attempting writes that would fail.

use std::time::Duration;

use grid::Leadership;
use grid_core::PartitionId;
use tokio::sync::watch;

use super::checkpoint_poll::POLL_TIMEOUT;
use super::error::{SessionEnd, WriteError, WriterFailure};
use super::shared::{PumpContext, acquire};
use super::status::WriterStatus;
use super::transaction::is_paused;
use crate::database::within;

/// How often a paused writer checks whether it was resumed.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Waits until an operator resumes the partition, this node loses leadership, or the pump stops.
pub(super) async fn wait_while_paused(
    shared: &PumpContext,
    partition: PartitionId,
    status: &watch::Sender<WriterStatus>,
    term: u64,
    leadership: &mut watch::Receiver<Leadership>,
    stop: &mut watch::Receiver<bool>,
) -> Result<SessionEnd, WriterFailure> {
    tracing::info!(partition = partition.0, "the pump is paused");
    status.send_modify(|status| {
        status.paused = true;
        status.clear_error();
    });
    loop {
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return Ok(SessionEnd::Stopped),
            led = leadership.wait_for(|now| !now.is_local || now.term != term) => {
                return Ok(if led.is_ok() { SessionEnd::NotLeader } else { SessionEnd::Stopped });
            }
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
        let mut lease = acquire(shared).await?;
        let paused = within(POLL_TIMEOUT, is_paused(&mut lease, partition.0)).await;
        if !lease.finish(paused).await.map_err(WriteError::from)? {
            status.send_modify(|status| status.paused = false);
            return Ok(SessionEnd::Resumed);
        }
    }
}
