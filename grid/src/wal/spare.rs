//! Keeps one spare segment ready, so that a rotation does not wait.
//!
//! A thread zeroes a file, syncs it and offers it to the writer. Once the writer takes it, the thread starts on the next. It
//! reuses a freed segment if there is one, and leaves its recent records in place. Every spare has a unique name, so the thread never
//! opens a file that may have become a segment.
//!
//! On a full disk the thread retries until there is space or the log closes, and a rotation waits for it. The thread removes
//! partial files, because other writers need the remaining space.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{JoinHandle, park_timeout};
use std::time::Duration;

use grid_core::Timestamp;
use parking_lot::{Condvar, Mutex};

use super::WalOptions;
use super::zeros::{Leftovers, SpareFile, free, make_spare, no_room, remove, remove_left_over};

/// The retry interval when the disk is full.
const SPARE_RETRY: Duration = Duration::from_secs(1);
/// How often a waiting rotation checks whether the log is closing.
const CLOSING_POLL: Duration = Duration::from_millis(200);
/// A round of snapshots frees many segments at once. So many are kept while they can be reused without zeroing, and otherwise one.
const FREED_SEGMENTS_MAX: usize = 8;

fn saves_zeroing(freed: &SpareFile) -> bool {
    freed
        .leftovers
        .is_some_and(|leftovers| !leftovers.has_expired())
}

/// State shared by the spare thread, the writer and the log.
#[derive(Debug, Default)]
pub(super) struct SpareState {
    /// The freed segments that await reuse, oldest first, and the times when they were freed.
    freed: Mutex<VecDeque<(SpareFile, Timestamp)>>,
    ready: Mutex<Option<SpareFile>>,
    /// Notified when `ready` or `stop` changes.
    changed: Condvar,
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

    /// Deletes the freed segments that have awaited reuse since before `before`, so that their purged data does not stay on disk.
    /// Also deletes those that a log no longer needs because it has become quiet.
    pub(super) fn delete_expired_freed(&self, before: Timestamp) {
        let take_expired = || {
            let mut freed = self.freed.lock();
            let (oldest, since) = freed.front()?;
            let is_surplus = freed.len() > 1 && !saves_zeroing(oldest);
            (*since < before || is_surplus).then(|| freed.pop_front())?
        };
        while let Some((expired, _)) = take_expired() {
            remove(&expired.path);
        }
    }

    /// Whether a spare waits to be taken.
    pub(super) fn is_ready(&self) -> bool {
        self.ready.lock().is_some()
    }

    /// Waits until the spare is taken. Returns it if the thread must stop, or if its leftovers expire first.
    fn offer(&self, spare: SpareFile) -> Option<SpareFile> {
        let expires_at = spare.leftovers.map(|leftovers| leftovers.expires_at);
        let mut ready = self.ready.lock();
        *ready = Some(spare);
        self.changed.notify_all();
        let is_waiting =
            |ready: &mut Option<_>| ready.is_some() && !self.stop.load(Ordering::Relaxed);
        match expires_at {
            Some(end) => _ = self.changed.wait_while_until(&mut ready, is_waiting, end),
            None => self.changed.wait_while(&mut ready, is_waiting),
        }
        ready.take()
    }
}

/// The spare thread's handle; dropping it stops the thread and waits for it.
#[derive(Debug)]
pub(super) struct Spares {
    state: Arc<SpareState>,
    thread: Option<JoinHandle<()>>,
}

impl Spares {
    /// Removes the leftover files of an earlier run and starts the thread.
    pub(super) fn start(options: &WalOptions, state: Arc<SpareState>) -> io::Result<Self> {
        remove_left_over(&options.directory)?;
        let maker = SpareMaker {
            directory: options.directory.clone(),
            bytes: options.segment_bytes,
            keep_free_bytes: options.keep_free_bytes,
        };
        let shared = Arc::clone(&state);
        let thread = std::thread::Builder::new()
            .name("wal-spare".to_owned())
            .spawn(move || prepare(&maker, &shared))?;
        Ok(Self {
            state,
            thread: Some(thread),
        })
    }

    /// Takes a spare, and waits for it without a timeout.
    ///
    /// # Errors
    /// The log closes while no spare is ready.
    pub(super) fn take(&mut self) -> io::Result<SpareFile> {
        let mut has_logged = false;
        loop {
            match self.take_within(CLOSING_POLL) {
                Err(_) if !self.state.is_closing() => {
                    if !has_logged {
                        tracing::error!("the log waits for room for its next segment");
                        has_logged = true;
                    }
                }
                taken => return taken,
            }
        }
    }

    /// Takes a spare, and waits for it for at most `timeout`.
    pub(super) fn take_within(&mut self, timeout: Duration) -> io::Result<SpareFile> {
        let (mut ready, changed) = (self.state.ready.lock(), &self.state.changed);
        changed.wait_while_for(&mut ready, |ready| ready.is_none(), timeout);
        changed.notify_all();
        ready.take().ok_or_else(no_room)
    }

    /// Waits briefly for space on a full disk. Returns `false` if the log is closing.
    pub(super) fn wait_for_room(&self) -> bool {
        park_timeout(CLOSING_POLL);
        !self.state.is_closing()
    }

    /// Keeps the file of a freed segment for reuse, or deletes it if enough are kept.
    pub(super) fn recycle(&mut self, segment: &Path, leftovers: Option<Leftovers>) {
        let Some(path) = free(segment) else {
            return;
        };
        let (file, mut freed) = (SpareFile { path, leftovers }, self.state.freed.lock());
        if freed.is_empty() || (freed.len() < FREED_SEGMENTS_MAX && saves_zeroing(&file)) {
            freed.push_back((file, crate::time::now()));
            drop(freed);
            if let Some(thread) = &self.thread {
                thread.thread().unpark();
            }
        } else {
            drop(freed);
            remove(&file.path);
        }
    }
}

impl Drop for Spares {
    fn drop(&mut self) {
        self.state.stop.store(true, Ordering::Relaxed);
        self.state.ready.lock().take();
        self.state.changed.notify_all();
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            if thread.join().is_err() {
                tracing::error!("the thread that prepares segments panicked");
            }
        }
    }
}

/// The settings with which the thread creates spares.
struct SpareMaker {
    directory: PathBuf,
    bytes: u64,
    keep_free_bytes: u64,
}

impl SpareMaker {
    /// The first spare after startup ignores `keep_free_bytes`. It either takes the space of the previous run's spare, or is the
    /// first segment of a new log.
    fn make(
        &self,
        number: u64,
        expired: Option<SpareFile>,
        state: &SpareState,
    ) -> io::Result<SpareFile> {
        let keep_free_bytes = if number == 0 { 0 } else { self.keep_free_bytes };
        let freed = expired.or_else(|| Some(state.freed.lock().pop_front()?.0));
        let sizes = (self.bytes, self.bytes + keep_free_bytes);
        make_spare((&self.directory, number), sizes, freed, &state.stop)
    }
}

fn prepare(maker: &SpareMaker, state: &SpareState) {
    let (mut number, mut expired, mut has_logged) = (0, None, false);
    while !state.stop.load(Ordering::Relaxed) {
        match maker.make(number, expired.take(), state) {
            Ok(spare) => (number, expired, has_logged) = (number + 1, state.offer(spare), false),
            Err(_) if state.stop.load(Ordering::Relaxed) => return,
            Err(error) => {
                if !std::mem::replace(&mut has_logged, true) {
                    tracing::error!(%error, "the log's next segment cannot be created; retrying");
                }
                park_timeout(SPARE_RETRY);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::monotonic_now;

    #[test]
    fn a_busy_log_keeps_several_freed_segments_and_a_quiet_one_keeps_one() {
        let directory = tempfile::tempdir().expect("a directory");
        let files = || {
            std::fs::read_dir(directory.path())
                .expect("a directory")
                .count()
        };
        let mut spares = Spares {
            state: Arc::default(),
            thread: None,
        };
        for number in 0..2 * FREED_SEGMENTS_MAX {
            let path = directory.path().join(format!("{number}.seg"));
            std::fs::write(&path, [7]).expect("written");
            spares.recycle(&path, Some(Leftovers::new(1, monotonic_now())));
        }
        spares.state.delete_expired_freed(Timestamp::ZERO);
        assert_eq!(files(), FREED_SEGMENTS_MAX);
        for (freed, _) in &mut *spares.state.freed.lock() {
            freed.leftovers = None;
        }
        spares.state.delete_expired_freed(Timestamp::ZERO);
        assert_eq!(files(), 1);
        spares.state.delete_expired_freed(crate::time::now() + 1);
        assert_eq!(files(), 0);
    }

    #[test]
    fn a_spare_whose_leftovers_expire_is_taken_back_and_zeroed() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("1.spare");
        std::fs::write(&path, [7; 100]).expect("written");
        let leftovers = Some(Leftovers {
            bytes: 100,
            expires_at: monotonic_now(),
        });
        let state = SpareState::default();
        let expired = state.offer(SpareFile { path, leftovers });
        assert!(expired.is_some() && !state.is_ready());
        let maker = SpareMaker {
            directory: directory.path().to_owned(),
            bytes: 100,
            keep_free_bytes: 0,
        };
        let spare = maker.make(2, expired, &state).expect("made");
        assert!(spare.leftovers.is_none());
        assert_eq!(std::fs::read(spare.path).expect("read"), [0; 100]);
    }
}
