//! Keeps one zeroed spare segment ready, so that a rotation does not wait.
//!
//! A thread zeroes a file, syncs it and offers it to the writer. Once the writer takes it, the thread starts on the next. It
//! reuses a freed segment if there is one. Every spare has a unique name, so the thread never opens a file that may have become a
//! segment.
//!
//! On a full disk the thread retries until there is space or the log closes, and a rotation waits for it. The thread removes
//! partial files, because other writers need the remaining space.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::{JoinHandle, park_timeout};
use std::time::Duration;

use grid_core::Timestamp;
use parking_lot::Mutex;

use super::WalOptions;
use super::zeros::{
    check_room, fill_with_zeros, free, no_room, remove, remove_left_over, remove_part, spare_path,
    take_freed,
};
use crate::platform::wall_now;

/// The retry interval when the disk is full.
const SPARE_RETRY: Duration = Duration::from_secs(1);
/// How often a waiting rotation checks whether the log is closing.
const CLOSING_POLL: Duration = Duration::from_millis(200);

/// State shared by the spare thread, the writer and the log.
#[derive(Debug, Default)]
pub(super) struct SpareState {
    /// A freed segment that awaits reuse, and the time when it was freed.
    freed: Mutex<Option<(PathBuf, Timestamp)>>,
    is_ready: AtomicBool,
    stop: AtomicBool,
    /// Set when the log is closing, to end all waits for disk space.
    is_closing: AtomicBool,
}

impl SpareState {
    /// Ends all waits for disk space.
    pub(super) fn close(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }

    fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Relaxed)
    }

    /// Deletes a freed segment that has awaited reuse since before `before`, so that its purged data does not stay on disk.
    pub(super) fn delete_expired_freed(&self, before: Timestamp) {
        let expired = self.freed.lock().take_if(|(_, since)| *since < before);
        if let Some((freed, _)) = expired {
            remove(&freed);
        }
    }

    /// Whether a spare waits to be taken.
    pub(super) fn is_ready(&self) -> bool {
        self.is_ready.load(Ordering::Relaxed)
    }
}

/// The spare thread's handle; dropping it stops the thread and waits for it.
#[derive(Debug)]
pub(super) struct Spares {
    state: Arc<SpareState>,
    ready: Option<Receiver<PathBuf>>,
    thread: Option<JoinHandle<()>>,
}

impl Spares {
    /// Removes the leftover files of an earlier run and starts the thread.
    pub(super) fn start(options: &WalOptions, state: Arc<SpareState>) -> io::Result<Self> {
        remove_left_over(&options.directory)?;
        // A rendezvous channel: the thread starts the next spare only after this one is taken.
        let (offer, ready) = sync_channel(0);
        let maker = SpareMaker {
            directory: options.directory.clone(),
            bytes: options.segment_bytes,
            keep_free_bytes: options.keep_free_bytes,
        };
        let shared = Arc::clone(&state);
        let thread = std::thread::Builder::new()
            .name("wal-spare".to_owned())
            .spawn(move || prepare(&maker, &shared, &offer))?;
        Ok(Self {
            state,
            ready: Some(ready),
            thread: Some(thread),
        })
    }

    /// Takes a spare, and waits for it without a timeout.
    ///
    /// # Errors
    /// The log closes while no spare is ready.
    pub(super) fn take(&mut self) -> io::Result<PathBuf> {
        let mut has_logged = false;
        loop {
            match self.receive(CLOSING_POLL) {
                Err(RecvTimeoutError::Timeout) if !self.state.is_closing() => {
                    if !has_logged {
                        tracing::error!("the log waits for room for its next segment");
                        has_logged = true;
                    }
                }
                received => return received.map_err(|_| no_room()),
            }
        }
    }

    /// Takes a spare, and waits for it for at most `timeout`.
    pub(super) fn take_within(&mut self, timeout: Duration) -> io::Result<PathBuf> {
        self.receive(timeout).map_err(|_| no_room())
    }

    fn receive(&self, timeout: Duration) -> Result<PathBuf, RecvTimeoutError> {
        match &self.ready {
            Some(ready) => ready.recv_timeout(timeout),
            None => Err(RecvTimeoutError::Disconnected),
        }
    }

    /// Waits briefly for space on a full disk. Returns `false` if the log is closing.
    pub(super) fn wait_for_room(&self) -> bool {
        park_timeout(CLOSING_POLL);
        !self.state.is_closing()
    }

    /// Keeps the file of a freed segment for reuse, or deletes it if another one is already kept.
    pub(super) fn recycle(&mut self, segment: &Path) {
        let Some(freed) = free(segment) else {
            return;
        };
        let mut slot = self.state.freed.lock();
        if slot.is_none() {
            *slot = Some((freed, wall_now()));
            drop(slot);
            if let Some(thread) = &self.thread {
                thread.thread().unpark();
            }
        } else {
            drop(slot);
            remove(&freed);
        }
    }
}

impl Drop for Spares {
    fn drop(&mut self) {
        self.state.stop.store(true, Ordering::Relaxed);
        self.ready.take();
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            if thread.join().is_err() {
                tracing::error!("the thread that prepares segments panicked");
            }
        }
        self.state.is_ready.store(false, Ordering::Relaxed);
    }
}

/// The settings with which the thread creates spares.
struct SpareMaker {
    directory: PathBuf,
    bytes: u64,
    keep_free_bytes: u64,
}

impl SpareMaker {
    /// Creates a spare at `path`, from a freed segment if there is one.
    ///
    /// The first spare after startup ignores `keep_free_bytes`. It either takes the space of the previous run's spare, or is the
    /// first segment of a new log.
    fn make(&self, number: u64, path: &Path, state: &SpareState) -> io::Result<()> {
        let keep_free_bytes = if number == 0 { 0 } else { self.keep_free_bytes };
        let freed = state.freed.lock().take();
        let begun = match freed {
            Some((freed, _)) => take_freed(&self.directory, &freed, path),
            None => check_room(&self.directory, self.bytes + keep_free_bytes),
        };
        let made = begun.and_then(|()| fill_with_zeros(path, self.bytes, &state.stop));
        if made.is_err() {
            remove_part(path);
        }
        made
    }
}

fn prepare(maker: &SpareMaker, state: &SpareState, offer: &SyncSender<PathBuf>) {
    for number in 0_u64.. {
        let path = spare_path(&maker.directory, number);
        let mut has_logged = false;
        loop {
            match maker.make(number, &path, state) {
                Ok(()) => break,
                Err(_) if state.stop.load(Ordering::Relaxed) => return,
                Err(error) => {
                    if !has_logged {
                        tracing::error!(%error, "the log's next segment cannot be created; retrying");
                        has_logged = true;
                    }
                    park_timeout(SPARE_RETRY);
                }
            }
        }
        state.is_ready.store(true, Ordering::Relaxed);
        let taken = offer.send(path);
        state.is_ready.store(false, Ordering::Relaxed);
        if taken.is_err() {
            return;
        }
    }
}
