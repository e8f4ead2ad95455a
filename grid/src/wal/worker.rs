//! The WAL's writer thread and its queue.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SendError, Sender, SyncSender, channel, sync_channel};
use std::thread::JoinHandle;

use super::record::Kind;
use super::shared::Operation;
use super::writer::Writer;

/// The sending end of the writer's queue.
#[derive(Debug)]
pub(super) struct Queue {
    operations: Sender<Operation>,
    alarm: Arc<Alarm>,
}

/// The receiving end. The writer sleeps on `wake_ups`, so queueing an operation does not wake it.
pub(super) struct Inbox {
    operations: Receiver<Operation>,
    wake_ups: Receiver<()>,
}

#[derive(Debug)]
struct Alarm {
    wake_ups: SyncSender<()>,
    is_scheduled: AtomicBool,
}

impl Alarm {
    fn ring(&self) {
        // If the channel is full, a wake-up is pending already.
        let _ = self.wake_ups.try_send(());
    }
}

/// Wakes the writer when it is dropped, also if the runtime drops its task unfinished.
struct ScheduledWakeUp(std::sync::Weak<Alarm>);

impl Drop for ScheduledWakeUp {
    fn drop(&mut self) {
        if let Some(alarm) = self.0.upgrade() {
            alarm.is_scheduled.swap(false, Ordering::AcqRel);
            alarm.ring();
        }
    }
}

impl Queue {
    /// Never blocks. On a runtime, entries wake the writer only after the other ready tasks have run, so that
    /// the entries of all groups share one wake-up and one sync.
    pub(super) fn send(&self, operation: Operation) -> Result<(), SendError<Operation>> {
        let may_wait = operation.kind == Kind::Entries;
        self.operations.send(operation)?;
        match tokio::runtime::Handle::try_current() {
            Ok(runtime) if may_wait => {
                if !self.alarm.is_scheduled.swap(true, Ordering::AcqRel) {
                    let wake_up = ScheduledWakeUp(Arc::downgrade(&self.alarm));
                    runtime.spawn(async move {
                        tokio::task::yield_now().await;
                        drop(wake_up);
                    });
                }
            }
            _ => self.alarm.ring(),
        }
        Ok(())
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        self.alarm.ring();
    }
}

pub(super) fn queue() -> (Queue, Inbox) {
    let (sender, operations) = channel();
    let (waker, wake_ups) = sync_channel(1);
    let alarm = Arc::new(Alarm {
        wake_ups: waker,
        is_scheduled: AtomicBool::new(false),
    });
    (
        Queue {
            operations: sender,
            alarm,
        },
        Inbox {
            operations,
            wake_ups,
        },
    )
}

/// A handle to the writer thread.
#[derive(Debug)]
pub(super) struct Worker(JoinHandle<()>);

impl Worker {
    /// Starts the thread. It exits once the sender is dropped and the queue is drained.
    pub(super) fn start(mut writer: Writer, inbox: Inbox) -> io::Result<Self> {
        let Inbox {
            operations,
            wake_ups,
        } = inbox;
        let run = move || {
            for () in wake_ups {
                while let Ok(first) = operations.try_recv() {
                    let batch = writer.write(first, || operations.try_recv().ok());
                    writer.sync_and_complete(batch);
                }
            }
            writer.finish();
        };
        std::thread::Builder::new()
            .name("wal-writer".to_owned())
            .spawn(run)
            .map(Self)
    }

    pub(super) fn join(self) {
        if self.0.join().is_err() {
            tracing::error!("the log's writer panicked");
        }
    }
}
