//! Reads segments in parallel, ahead of recovery.
//!
//! ```text
//!   segment 1, 3, 5 … ─► reader ─┐
//!   segment 2, 4, 6 … ─► reader ─┴─in order─► recovery
//! ```
//!
//! Startup reads the whole log. Most of the time goes into reading and verifying, so several threads handle one segment each.
//! Memory holds at most one segment per thread, plus the one that recovery is processing. Buffers are reused.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::{Builder, available_parallelism};

use super::WalError;
use super::scan::{Buffers, ScannedSegment, scan};

/// More threads would only wait for the disk or for recovery.
const READERS_MAX: usize = 4;
/// The log's cache is sized by the node's memory limit, so a node with a small cache has room for few readers.
const CACHE_BYTES_PER_READER: usize = 16 << 20;

struct Reader {
    read: Receiver<Result<ScannedSegment, WalError>>,
    used: SyncSender<Buffers>,
}

/// Yields scanned segments in the order of the given files.
pub(super) struct ReadAhead {
    readers: Vec<Reader>,
    /// The number of segments returned so far.
    taken: usize,
}

impl ReadAhead {
    /// Starts the reader threads. The last file is read from disk, bypassing the page cache.
    pub(super) fn start(files: &[PathBuf], cache_bytes: usize) -> std::io::Result<Self> {
        let cores = available_parallelism().map_or(1, usize::from);
        let count = cores
            .min(cache_bytes / CACHE_BYTES_PER_READER)
            .clamp(1, READERS_MAX)
            .min(files.len());
        let reader = |index: usize| {
            // A rendezvous channel: a reader holds its scanned segment until recovery takes it.
            let (sender, read) = sync_channel(0);
            let (used, buffers) = sync_channel(1);
            let files: Vec<_> = files
                .iter()
                .enumerate()
                .skip(index)
                .step_by(count)
                .map(|(index, path)| (path.clone(), index + 1 == files.len()))
                .collect();
            Builder::new()
                .name("wal-reader".to_owned())
                .spawn(move || read_all(files, &sender, &buffers))?;
            Ok(Reader { read, used })
        };
        let readers = (0..count).map(reader).collect::<std::io::Result<_>>()?;
        Ok(Self { readers, taken: 0 })
    }

    /// The next segment; `None` after the last.
    pub(super) fn next(&mut self) -> Option<Result<ScannedSegment, WalError>> {
        let reader = self.readers.get(self.taken % self.readers.len().max(1))?;
        self.taken += 1;
        reader.read.recv().ok()
    }

    /// Returns the buffers of the latest segment to its reader for reuse.
    pub(super) fn done(&mut self, buffers: Buffers) {
        let index = self.taken.saturating_sub(1) % self.readers.len().max(1);
        if let Some(reader) = self.readers.get(index) {
            // The send fails if the reader has finished, and then the buffers are not needed.
            let _ = reader.used.try_send(buffers);
        }
    }
}

fn read_all(
    files: Vec<(PathBuf, bool)>,
    sender: &SyncSender<Result<ScannedSegment, WalError>>,
    buffers: &Receiver<Buffers>,
) {
    for (path, is_last) in files {
        let buffers = buffers.try_recv().unwrap_or_default();
        // Recovery drops the receiver at the first corrupt segment.
        if sender.send(scan(&path, buffers, is_last)).is_err() {
            return;
        }
    }
}
