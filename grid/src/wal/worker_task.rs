//! The simulation's version of `worker`, a task instead of a thread. It writes, waits for the simulated disk latency and then
//! syncs, so that a crash can fall between write and sync. It also waits while the disk has no space for the next segment.

use std::io;
use std::sync::mpsc::SendError;
use std::time::Duration;

use tokio::sync::mpsc;

use super::shared::Operation;
use super::writer::Writer;
use crate::platform::simulated;

/// The retry interval when the disk is full.
const SPARE_RETRY: Duration = Duration::from_secs(1);

/// The sending end of the writer's queue.
pub(super) struct Queue(mpsc::UnboundedSender<Operation>);

impl std::fmt::Debug for Queue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Queue")
    }
}

impl Queue {
    pub(super) fn send(&self, operation: Operation) -> Result<(), SendError<Operation>> {
        self.0.send(operation).map_err(|error| SendError(error.0))
    }
}

pub(super) fn queue() -> (Queue, mpsc::UnboundedReceiver<Operation>) {
    let (sender, receiver) = mpsc::unbounded_channel();
    (Queue(sender), receiver)
}

/// A handle to the writer task. The task exits some time after the sender is dropped.
#[derive(Debug)]
pub(super) struct Worker;

impl Worker {
    #[expect(clippy::unnecessary_wraps, reason = "a thread can fail to start")]
    pub(super) fn start(
        writer: Writer,
        operations: mpsc::UnboundedReceiver<Operation>,
    ) -> io::Result<Self> {
        tokio::spawn(run(writer, operations));
        Ok(Self)
    }

    #[expect(clippy::unused_self, reason = "a task cannot be waited for here")]
    pub(super) fn join(self) {}
}

async fn run(mut writer: Writer, mut operations: mpsc::UnboundedReceiver<Operation>) {
    loop {
        let first = tokio::select! {
            biased;
            first = operations.recv() => first,
            () = tokio::time::sleep(SPARE_RETRY) => {
                writer.prepare_spare();
                continue;
            }
        };
        let Some(first) = first else {
            return writer.finish();
        };
        while !writer.has_room_for(&first) {
            tokio::time::sleep(SPARE_RETRY).await;
            writer.prepare_spare();
        }
        let spares = writer.spare_state();
        // Without a spare, write one operation per batch, so that each is first checked for space.
        let batch = writer.write(first, || match spares.is_ready() {
            true => operations.try_recv().ok(),
            false => None,
        });
        tokio::time::sleep(simulated::sync_delay(writer.directory())).await;
        writer.sync_and_complete(batch);
    }
}
