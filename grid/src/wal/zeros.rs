//! Names, zeroes, frees and reuses the files that become segments.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::platform::fs::{self, File};

const SPARE_EXTENSION: &str = "spare";
const FREED_EXTENSION: &str = "free";

/// The path of a spare. Each spare has a unique number.
pub(super) fn spare_path(directory: &Path, number: u64) -> PathBuf {
    directory.join(format!("{number}.{SPARE_EXTENSION}"))
}

/// Removes the spare and freed files of an earlier run.
pub(super) fn remove_left_over(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let extension = path.extension();
        if extension.is_some_and(|e| e == SPARE_EXTENSION || e == FREED_EXTENSION) {
            fs::remove_file(&path)?;
        }
    }
    Ok(())
}

/// Renames a segment so that it is no longer part of the log. Returns `None` if the rename fails and the file stays.
pub(super) fn free(segment: &Path) -> Option<PathBuf> {
    let freed = segment.with_extension(FREED_EXTENSION);
    match fs::rename(segment, &freed) {
        Ok(()) => Some(freed),
        Err(error) => {
            tracing::warn!(%error, file = %segment.display(), "cannot free a segment");
            None
        }
    }
}

/// Removes a file. A failure is only logged.
pub(super) fn remove(path: &Path) {
    if let Err(error) = fs::remove_file(path) {
        tracing::warn!(%error, file = %path.display(), "cannot remove a file of the log");
    }
}

/// Removes the partial file of a spare that could not be created, if there is one.
pub(super) fn remove_part(path: &Path) {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            tracing::warn!(%error, file = %path.display(), "cannot remove a partial segment");
        }
        _ => {}
    }
}

/// The error for a disk without space for the next segment.
pub(super) fn no_room() -> io::Error {
    io::Error::new(
        io::ErrorKind::StorageFull,
        "there is no room for the next segment",
    )
}

/// Fails early if the disk is known to have less than `bytes` free.
pub(super) fn check_room(directory: &Path, bytes: u64) -> io::Result<()> {
    match fs::disk_space(directory) {
        Some(room) if room.free_bytes < bytes => Err(no_room()),
        _ => Ok(()),
    }
}

/// Renames a freed segment to a spare. Syncs the directory before the file is zeroed, so that after a crash the segment cannot
/// reappear under its old name without its records.
pub(super) fn take_freed(directory: &Path, freed: &Path, spare: &Path) -> io::Result<()> {
    fs::rename(freed, spare)?;
    File::open(directory)?.sync_all()
}

/// Fills a file with zeros up to `bytes` and syncs it.
pub(super) fn fill_with_zeros(path: &Path, bytes: u64, stop: &AtomicBool) -> io::Result<()> {
    const BLOCK_BYTES: usize = 1 << 20;
    let mut file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    let block = vec![0; BLOCK_BYTES.min(bytes as usize)];
    let mut left = bytes;
    while left > 0 {
        if stop.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let part = left.min(BLOCK_BYTES as u64) as usize;
        file.write_all(&block[..part])?;
        // Sync each block: one sync of the whole file would stall the WAL's own syncs.
        file.sync_data()?;
        left -= part as u64;
    }
    // Linux caches these large writes in large folios, and each later small write or sync would walk a whole folio.
    fs::evict_page_cache(&file);
    file.set_len(bytes)?;
    file.sync_all()
}
