//! Names, zeroes, frees and reuses the files that become segments.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::platform::fs::{self, File, FileExt as _};
use crate::platform::monotonic_now;

const SPARE_EXTENSION: &str = "spare";
const FREED_EXTENSION: &str = "free";
/// A file is zeroed unless it is reused within this time after its first record. So erased data stays hardly longer on the disk, and
/// only a busy log, for which zeroing is costly, has leftovers.
const LEFTOVERS_AGE_MAX: Duration = Duration::from_secs(300);

/// The records that a freed segment leaves in its file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leftovers {
    /// Their end. Older leftovers may follow, which must not survive a second reuse.
    pub(super) bytes: u64,
    pub(super) expires_at: Instant,
}

impl Leftovers {
    pub(super) fn new(bytes: u64, written_since: Instant) -> Self {
        Self {
            bytes,
            expires_at: written_since + LEFTOVERS_AGE_MAX,
        }
    }

    pub(super) fn has_expired(self) -> bool {
        self.expires_at <= monotonic_now()
    }
}

/// A freed segment or a spare.
#[derive(Debug)]
pub(super) struct SpareFile {
    pub(super) path: PathBuf,
    /// What need not be zeroed.
    pub(super) leftovers: Option<Leftovers>,
}

/// Creates the spare with this number, from a freed segment if there is one. `room` is the free space that a new file needs.
pub(super) fn make_spare(
    (directory, number): (&Path, u64),
    (bytes, room): (u64, u64),
    freed: Option<SpareFile>,
    stop: &AtomicBool,
) -> io::Result<SpareFile> {
    let path = spare_path(directory, number);
    let leftovers = freed
        .as_ref()
        .and_then(|freed| freed.leftovers)
        .filter(|it| !it.has_expired());
    let begun = match freed {
        Some(freed) => take_freed(directory, &freed.path, &path),
        None => check_room(directory, room),
    };
    let start = leftovers.map_or(0, |it| it.bytes);
    begun
        .and_then(|()| fill_with_zeros(&path, start..bytes, stop))
        .inspect_err(|_| remove_part(&path))?;
    Ok(SpareFile { path, leftovers })
}

/// The path of a spare. Each spare has a unique number.
fn spare_path(directory: &Path, number: u64) -> PathBuf {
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
fn remove_part(path: &Path) {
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
fn check_room(directory: &Path, bytes: u64) -> io::Result<()> {
    match fs::disk_space(directory) {
        Some(room) if room.free_bytes < bytes => Err(no_room()),
        _ => Ok(()),
    }
}

/// Renames a freed segment to a spare. Syncs the directory before the file is overwritten, so that after a crash the segment cannot
/// reappear under its old name without its records.
fn take_freed(directory: &Path, freed: &Path, spare: &Path) -> io::Result<()> {
    fs::rename(freed, spare)?;
    File::open(directory)?.sync_all()
}

/// Zeroes a file's end, which is `range`, and syncs it.
fn fill_with_zeros(path: &Path, range: Range<u64>, stop: &AtomicBool) -> io::Result<()> {
    const BLOCK_BYTES: usize = 1 << 20;
    let file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    let block = vec![0; BLOCK_BYTES.min(range.end.saturating_sub(range.start) as usize)];
    for offset in range.clone().step_by(BLOCK_BYTES) {
        if stop.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let part = block.len().min((range.end - offset) as usize);
        file.write_all_at(&block[..part], offset)?;
        // Sync each block: one sync of the whole file would stall the WAL's own syncs.
        file.sync_data()?;
    }
    // Linux caches these large writes in large folios, and each later small write or sync would walk a whole folio.
    fs::evict_page_cache(&file);
    file.set_len(range.end)?;
    file.sync_all()
}
