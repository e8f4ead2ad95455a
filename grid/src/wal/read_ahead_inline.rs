//! The simulation's version of `read_ahead`. It has no threads, and reads each segment on demand.

use std::path::PathBuf;
use std::vec::IntoIter;

use super::WalError;
use super::scan::{Buffers, ScannedSegment, scan};

/// Yields scanned segments in the order of the given files.
pub(super) struct ReadAhead {
    files: IntoIter<PathBuf>,
    used: Buffers,
}

impl ReadAhead {
    pub(super) fn start(files: &[PathBuf], _cache_bytes: usize) -> std::io::Result<Self> {
        Ok(Self {
            files: Vec::from(files).into_iter(),
            used: Buffers::default(),
        })
    }

    pub(super) fn next(&mut self) -> Option<Result<ScannedSegment, WalError>> {
        let path = self.files.next()?;
        let buffers = std::mem::take(&mut self.used);
        Some(scan(&path, buffers, self.files.len() == 0))
    }

    pub(super) fn done(&mut self, buffers: Buffers) {
        self.used = buffers;
    }
}
