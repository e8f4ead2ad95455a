//! Makes the kernel write the growth of a private server's tables to the disk in small steps.
//!
//! PostgreSQL extends a table through the page cache, and none of its `*_flush_after` settings covers that. Linux would write
//! half a minute of growth at once, and the syncs of the nodes' logs would wait for a fifth of a second.

use std::collections::BTreeMap;
use std::fs::{self, DirEntry};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

const SCAN_INTERVAL: Duration = Duration::from_secs(1);
const STEP_BYTES_MIN: u64 = 1 << 20;

#[derive(Debug, Default)]
pub(super) struct Writeback {
    /// For each existing file, the offset from which its growth is unwritten.
    offsets: BTreeMap<PathBuf, u64>,
    scanned_at: Option<Instant>,
}

impl Writeback {
    /// Starts the writeback of files that have grown. A failure only leaves the writing to the kernel's own schedule.
    pub(super) fn advance(&mut self, data: &Path) {
        if self
            .scanned_at
            .is_some_and(|at| at.elapsed() < SCAN_INTERVAL)
        {
            return;
        }
        self.scanned_at = Some(Instant::now());
        for (path, offset) in self.grown_files(data) {
            if let Err(error) = start_writing(&path, offset) {
                tracing::debug!(%error, file = %path.display(), "cannot start the writeback of a table");
            }
        }
    }

    /// Returns each file that has grown by a step, with the offset of that growth.
    fn grown_files(&mut self, data: &Path) -> Vec<(PathBuf, u64)> {
        let known = std::mem::take(&mut self.offsets);
        let mut grown = Vec::new();
        for file in entries(data.join("base")).flat_map(|database| entries(database.path())) {
            let bytes = file.metadata().map_or(0, |metadata| metadata.len());
            if bytes < STEP_BYTES_MIN {
                continue;
            }
            let path = file.path();
            let mut offset = known.get(&path).map_or(bytes, |offset| bytes.min(*offset));
            if bytes - offset >= STEP_BYTES_MIN {
                grown.push((path.clone(), offset));
                offset = bytes;
            }
            self.offsets.insert(path, offset);
        }
        grown
    }
}

fn entries(directory: PathBuf) -> impl Iterator<Item = DirEntry> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

/// `POSIX_FADV_DONTNEED` starts the write of dirty pages. A sync would also consume a write error that the server has to see.
#[cfg(target_os = "linux")]
fn start_writing(path: &Path, offset: u64) -> std::io::Result<()> {
    use rustix::fs::{Advice, fadvise};

    Ok(fadvise(
        fs::File::open(path)?,
        offset,
        None,
        Advice::DontNeed,
    )?)
}

#[cfg(not(target_os = "linux"))]
fn start_writing(_: &Path, _: u64) -> std::io::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_growth_is_written_and_removed_files_are_forgotten() {
        const HALF_STEP: u64 = STEP_BYTES_MIN / 2;
        let data = tempfile::tempdir().unwrap();
        fs::create_dir_all(data.path().join("base/5")).unwrap();
        let path = data.path().join("base/5/16384");
        let file = fs::File::create(&path).unwrap();
        let mut writeback = Writeback::default();
        let offsets = [10, 11, 12, 12, 4, 6].map(|size| {
            file.set_len(size * HALF_STEP).unwrap();
            let (grown, offset) = writeback.grown_files(data.path()).pop()?;
            start_writing(&grown, offset).unwrap();
            Some(offset / HALF_STEP)
        });
        assert_eq!(offsets, [None, None, Some(10), None, None, Some(4)]);
        fs::remove_file(path).unwrap();
        writeback.advance(data.path());
        assert!(writeback.offsets.is_empty());
    }
}
