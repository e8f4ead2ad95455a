//! The simulation's version of `spare`. Taking a spare segment creates the next one synchronously.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use grid_core::Timestamp;

use super::WalOptions;
use super::zeros::{Leftovers, SpareFile, free, make_spare, no_room, remove, remove_left_over};

/// State shared by the writer and the log.
#[derive(Debug, Default)]
pub(super) struct SpareState {
    is_ready: AtomicBool,
}

impl SpareState {
    /// Does nothing: in a simulation only the worker task waits for disk space.
    #[expect(
        clippy::unused_self,
        reason = "the thread's counterpart has something to end"
    )]
    pub(super) fn close(&self) {}

    /// Does nothing: freed segments expire after a day, and no simulation runs that long.
    #[expect(
        clippy::unused_self,
        reason = "the thread's counterpart has something to forget"
    )]
    pub(super) fn delete_expired_freed(&self, _before: Timestamp) {}

    /// Whether a spare waits to be taken.
    pub(super) fn is_ready(&self) -> bool {
        self.is_ready.load(Ordering::Relaxed)
    }
}

/// The ready spare, if any, and the settings and freed segment for creating the next.
#[derive(Debug)]
pub(super) struct Spares {
    state: Arc<SpareState>,
    directory: PathBuf,
    bytes: u64,
    keep_free_bytes: u64,
    freed: Option<SpareFile>,
    ready: Option<SpareFile>,
    made: u64,
}

impl Spares {
    /// Removes the leftover files of an earlier run and creates the first spare.
    pub(super) fn start(options: &WalOptions, state: Arc<SpareState>) -> io::Result<Self> {
        remove_left_over(&options.directory)?;
        let mut spares = Self {
            state,
            directory: options.directory.clone(),
            bytes: options.segment_bytes,
            keep_free_bytes: options.keep_free_bytes,
            freed: None,
            ready: None,
            made: 0,
        };
        spares.prepare();
        Ok(spares)
    }

    /// Creates a spare, unless one is ready or the disk is full.
    pub(super) fn prepare(&mut self) {
        if self.ready.is_none() {
            match self.make() {
                Ok(spare) => self.ready = Some(spare),
                Err(error) => tracing::error!(%error, "no room for the next segment of the log"),
            }
        }
        let is_ready = self.ready.is_some();
        self.state.is_ready.store(is_ready, Ordering::Relaxed);
    }

    fn make(&mut self) -> io::Result<SpareFile> {
        let (name, sizes) = (
            (&*self.directory, self.made),
            (self.bytes, self.bytes + self.keep_free_bytes),
        );
        let spare = make_spare(name, sizes, self.freed.take(), &AtomicBool::new(false))?;
        self.made += 1;
        Ok(spare)
    }

    /// Takes the spare and creates the next one.
    pub(super) fn take(&mut self) -> io::Result<SpareFile> {
        self.prepare();
        let spare = self.ready.take();
        self.prepare();
        spare.ok_or_else(no_room)
    }

    /// The same as [`Self::take`], since this version never waits.
    pub(super) fn take_within(&mut self, _timeout: Duration) -> io::Result<SpareFile> {
        self.take()
    }

    /// Never waits: a simulated segment is fully allocated in advance.
    #[expect(clippy::unused_self, reason = "the thread's counterpart waits")]
    pub(super) fn wait_for_room(&self) -> bool {
        false
    }

    /// Keeps the file of a freed segment for reuse, or deletes it if another one is already kept.
    pub(super) fn recycle(&mut self, segment: &Path, leftovers: Option<Leftovers>) {
        let Some(path) = free(segment) else {
            return;
        };
        if self.freed.is_none() {
            self.freed = Some(SpareFile { path, leftovers });
        } else {
            remove(&path);
        }
    }
}
