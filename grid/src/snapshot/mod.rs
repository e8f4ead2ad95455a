//! A replica's snapshot files. Each is written atomically, and decoded once before it is relied on.
//!
//! A file (see `format`) is written under a temporary name, synced, decoded (see `trial_decode`) and renamed. Then its directory
//! is synced. Up to three snapshots are retained (see `kinds`). The newest makes a restart fast. The *replay base* is one that
//! the pump has passed: every change event that the pump may still need can be replayed from it. The third is the next base.
//!
//! If the newest file is corrupt, it is set aside (renamed to `.damaged`). An older snapshot is used instead, since the log
//! reaches back to the base.
//!
//! `retention` decides when a snapshot is taken.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use grid_core::erased::View;
use grid_core::{Partition, PartitionId, SpaceKind};
use parking_lot::Mutex;

use crate::health::status::{Divergence, SnapshotFailure, SnapshotStatus};
use crate::platform;
use crate::platform::fs::{self, File};
use crate::raft::SnapshotPosition;
use crate::storage::files;

mod check;
mod format;
mod kinds;
mod loading;
mod paced_file;
#[cfg(all(test, not(feature = "sim")))]
mod tests;
pub(crate) mod transfer;
mod trial_decode;

pub(crate) use check::SnapshotCheck;
pub(crate) use format::{
    FORMAT, Header, damaged, open, read_frame, read_header, restore, restore_from, write_frame,
    write_header, write_sections,
};

pub(crate) use kinds::LogMargin;

use kinds::RetainedIndexes;
use paced_file::PacedFile;

/// The marker file that records that the replica has diverged from the others.
pub(crate) const DIVERGED_FILE: &str = "diverged.json";
/// The backoff after a failed snapshot, in ms. It does not apply to a full disk, which is cheap to detect.
const RETRY_AFTER_MS: u64 = 10_000;

/// The directory of a partition's snapshots, within a node's directory.
pub(crate) fn directory(node_directory: &Path, partition: PartitionId) -> PathBuf {
    match partition {
        crate::cluster::META => node_directory.join("snapshots/meta"),
        _ => node_directory.join(format!("snapshots/p{partition}")),
    }
}

/// A complete snapshot on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SnapshotFile {
    pub(crate) path: PathBuf,
}

#[derive(Debug)]
struct RetainedSnapshot {
    position: SnapshotPosition,
    file: SnapshotFile,
    bytes: u64,
    written_at_ms: u64,
    /// Whether this process has decoded the file.
    is_decoded: bool,
}

impl RetainedSnapshot {
    fn new(position: SnapshotPosition, file: SnapshotFile, is_decoded: bool) -> Self {
        let found = File::open(&file.path).and_then(|found| found.metadata());
        Self {
            position,
            bytes: found.map_or(0, |found| found.len()),
            written_at_ms: fs::modified_ms(&file.path).unwrap_or(0),
            file,
            is_decoded,
        }
    }
}

struct Inner {
    directory: PathBuf,
    /// When the directory was last changed before it was opened, in ms since the Unix epoch.
    directory_modified_ms: u64,
    grid_id: u128,
    partition: PartitionId,
    /// The type of space that the partition runs.
    kind: &'static dyn SpaceKind,
    /// Never held during file I/O, because the async thread takes it.
    retained: Mutex<BTreeMap<u64, RetainedSnapshot>>,
    /// A corrupt file that no new snapshot has replaced yet.
    unreplaced_file: Mutex<Option<PathBuf>>,
    /// The number of failed snapshot writes.
    failures: AtomicU64,
    /// The latest attempt's failure, and the earliest time of a retry in ms since the Unix epoch.
    failure: Mutex<Option<(SnapshotFailure, u64)>>,
    /// Held during a write. A backup's snapshot and a scheduled one may have the same temporary file.
    writing: Mutex<()>,
    /// See [`SnapshotStore::reserve`].
    reserved: Mutex<Weak<u64>>,
    loading: tokio::sync::Mutex<()>,
    decoded: Mutex<Option<Box<dyn Partition>>>,
}

/// One replica's snapshots; clones share them.
#[derive(Clone)]
pub(crate) struct SnapshotStore {
    inner: Arc<Inner>,
}

impl SnapshotStore {
    /// Opens a snapshot directory. Removes partly written files and sets corrupt ones aside.
    pub(crate) fn open(
        directory: PathBuf,
        grid_id: u128,
        partition: PartitionId,
        kind: &'static dyn SpaceKind,
    ) -> io::Result<Self> {
        fs::create_dir_all(&directory)?;
        reinstate_intact_files(&directory, grid_id, partition)?;
        let mut retained = BTreeMap::new();
        for entry in fs::read_dir(&directory)? {
            let path = entry?.path();
            match path.extension().and_then(|extension| extension.to_str()) {
                Some("snap") => match open(&path, grid_id, partition) {
                    Ok((header, _)) => {
                        let position = header.position;
                        let file = SnapshotFile { path };
                        retained.insert(
                            position.index(),
                            RetainedSnapshot::new(position, file, false),
                        );
                    }
                    Err(error) => set_aside(&path, &error),
                },
                Some("part") => fs::remove_file(&path)?,
                _ => {}
            }
        }
        let inner = Inner {
            directory_modified_ms: fs::modified_ms(&directory).unwrap_or(0),
            directory,
            grid_id,
            partition,
            kind,
            retained: Mutex::new(retained),
            unreplaced_file: Mutex::default(),
            failures: AtomicU64::new(0),
            failure: Mutex::default(),
            writing: Mutex::default(),
            reserved: Mutex::default(),
            loading: tokio::sync::Mutex::default(),
            decoded: Mutex::default(),
        };
        Ok(Self {
            inner: Arc::new(inner),
        })
    }

    /// The type of space that the partition runs.
    pub(crate) fn kind(&self) -> &'static dyn SpaceKind {
        self.inner.kind
    }

    /// Writes a view as a snapshot. On success the file is synced, has been decoded, and has its final name.
    ///
    /// # Errors
    /// An I/O or codec error. The earlier snapshots stay in use.
    pub(crate) fn write(
        &self,
        view: &dyn View,
        position: &SnapshotPosition,
    ) -> io::Result<SnapshotFile> {
        let _writing = self.inner.writing.lock();
        let temporary = self
            .inner
            .directory
            .join(format!("{:016x}.part", position.index()));
        let written = self
            .write_file(&temporary, view, position)
            .and_then(|()| self.decode(&temporary))
            .and_then(|()| self.publish(&temporary, position));
        if let Err(error) = &written {
            let at_ms = crate::time::now_ms();
            let pause_ms = if error.kind() == io::ErrorKind::StorageFull {
                0
            } else {
                RETRY_AFTER_MS
            };
            let reason = error.to_string();
            *self.inner.failure.lock() =
                Some((SnapshotFailure { reason, at_ms }, at_ms + pause_ms));
            self.inner.failures.fetch_add(1, Ordering::Relaxed);
            discard(&temporary);
        }
        written
    }

    fn write_file(
        &self,
        temporary: &Path,
        view: &dyn View,
        position: &SnapshotPosition,
    ) -> io::Result<()> {
        self.check_room(self.newest_bytes())?;
        let mut out = PacedFile::create(temporary)?;
        let header = Header {
            format: FORMAT,
            grid_id: self.inner.grid_id,
            partition: self.inner.partition,
            position: position.clone(),
        };
        write_header(&mut out, &header)?;
        write_sections(view, &mut out)?;
        out.finish()
    }

    /// Checks that `bytes` fit on the disk. A write that fails halfway would take up space that other writers need.
    ///
    /// # Errors
    /// [`io::ErrorKind::StorageFull`].
    pub(crate) fn check_room(&self, bytes: u64) -> io::Result<()> {
        match fs::disk_space(&self.inner.directory) {
            Some(room) if room.free_bytes < bytes => Err(io::ErrorKind::StorageFull.into()),
            _ => Ok(()),
        }
    }

    pub(crate) fn is_writing(&self) -> bool {
        self.inner.writing.is_locked()
    }

    /// The size of the newest snapshot; 0 without one.
    pub(crate) fn newest_bytes(&self) -> u64 {
        self.inner
            .retained
            .lock()
            .values()
            .next_back()
            .map_or(0, |retained| retained.bytes)
    }

    /// The number of failed snapshot writes since the store was opened.
    pub(crate) fn failures(&self) -> u64 {
        self.inner.failures.load(Ordering::Relaxed)
    }

    /// Why the latest snapshot failed; `None` once one has succeeded.
    pub(crate) fn failure(&self) -> Option<SnapshotFailure> {
        self.inner
            .failure
            .lock()
            .clone()
            .map(|(failure, _)| failure)
    }

    /// Whether the backoff after a failed snapshot is still running.
    pub(crate) fn is_backing_off(&self) -> bool {
        let failure = self.inner.failure.lock();
        let is_within = |(failure, until_ms): &(SnapshotFailure, u64)| {
            (failure.at_ms..*until_ms).contains(&crate::time::now_ms())
        };
        failure.as_ref().is_some_and(is_within)
    }

    fn decode(&self, path: &Path) -> io::Result<()> {
        trial_decode::decode(
            self.inner.kind,
            path,
            self.inner.grid_id,
            self.inner.partition,
        )
    }

    fn note_decoded(&self, index: u64) {
        if let Some(retained) = self.inner.retained.lock().get_mut(&index) {
            retained.is_decoded = true;
        }
    }

    /// The snapshots after `purged_index` that were found at startup and have not been decoded yet.
    pub(crate) fn undecoded_after(&self, purged_index: u64) -> Vec<(u64, SnapshotFile)> {
        let retained = self.inner.retained.lock();
        let undecoded = retained
            .range(purged_index + 1..)
            .filter(|(_, retained)| !retained.is_decoded);
        undecoded
            .map(|(index, retained)| (*index, retained.file.clone()))
            .collect()
    }

    /// Decodes one of [`Self::undecoded_after`], and sets it aside if it is corrupt. Blocking.
    pub(crate) fn verify_decodes(&self, index: u64, file: &SnapshotFile) {
        match self.decode(&file.path) {
            Ok(()) => self.note_decoded(index),
            Err(error) => drop(self.set_aside(index, &error)),
        }
    }

    /// The indexes of the snapshots, oldest first.
    pub(crate) fn indexes(&self) -> Vec<u64> {
        self.inner.retained.lock().keys().copied().collect()
    }

    /// Starts verifying the checksums of the snapshot at `index`. `None` if there is no such snapshot.
    pub(crate) fn begin_check(&self, index: u64) -> Option<SnapshotCheck> {
        let retained = self.inner.retained.lock();
        let file = retained.get(&index)?.file.clone();
        Some(SnapshotCheck::new(
            file,
            self.inner.grid_id,
            self.inner.partition,
        ))
    }

    /// Takes a corrupt snapshot out of use. Returns `false` if it was no longer in use.
    pub(crate) fn set_aside(&self, index: u64, error: &io::Error) -> bool {
        let Some(retained) = self.inner.retained.lock().remove(&index) else {
            return false;
        };
        set_aside(&retained.file.path, error);
        *self.inner.unreplaced_file.lock() = Some(retained.file.path);
        true
    }

    /// The path of a corrupt file that no new snapshot has replaced yet.
    pub(crate) fn unreplaced_file(&self) -> Option<String> {
        let unreplaced_file = self.inner.unreplaced_file.lock();
        unreplaced_file
            .as_ref()
            .map(|path| path.display().to_string())
    }

    /// The temporary file for a snapshot from a peer, until [`Self::adopt`].
    pub(crate) fn incoming(&self) -> SnapshotFile {
        SnapshotFile {
            path: self.inner.directory.join("incoming.part"),
        }
    }

    /// Installs a received and verified snapshot, and removes all others.
    pub(crate) fn adopt(&self, file: &SnapshotFile, position: &SnapshotPosition) -> io::Result<()> {
        self.publish(&file.path, position)?;
        delete(self.take_where(|index| index != position.index()));
        Ok(())
    }

    /// Records on disk that the replica has diverged, so that the mark survives a restart.
    pub(crate) fn mark_diverged(&self, divergence: &Divergence) -> io::Result<()> {
        let text = serde_json::to_vec_pretty(divergence).map_err(io::Error::other)?;
        files::replace(&self.inner.directory.join(DIVERGED_FILE), &text)
    }

    /// Removes the marker file that [`Self::mark_diverged`] wrote.
    pub(crate) fn unmark_diverged(&self) -> io::Result<()> {
        files::remove(&self.inner.directory.join(DIVERGED_FILE))?;
        File::open(&self.inner.directory)?.sync_all()
    }

    /// Reads the divergence that [`Self::mark_diverged`] recorded, if any.
    pub(crate) fn diverged(&self) -> io::Result<Option<Divergence>> {
        let path = self.inner.directory.join(DIVERGED_FILE);
        let text = files::read(&path)?;
        text.map(|text| serde_json::from_slice(&text).map_err(|error| damaged(&path, error)))
            .transpose()
    }

    /// The snapshots, oldest first.
    pub(crate) fn list(&self) -> Vec<SnapshotStatus> {
        let retained = self.inner.retained.lock();
        retained
            .iter()
            .map(|(index, retained)| SnapshotStatus {
                index: *index,
                bytes: retained.bytes,
                written_at_ms: retained.written_at_ms,
            })
            .collect()
    }

    /// The index of the newest snapshot written before `before_ms` (ms since the Unix epoch), or 0 if there is none.
    pub(crate) fn expired_upto(&self, before_ms: u64) -> u64 {
        let retained = self.inner.retained.lock();
        let mut old = retained.iter().rev();
        let old = old.find(|(_, retained)| (1..before_ms).contains(&retained.written_at_ms));
        old.map_or(0, |(index, _)| *index)
    }

    /// Whether no snapshot has been written since `before_ms` (ms since the Unix epoch).
    pub(crate) fn is_older_than(&self, before_ms: u64) -> bool {
        let retained = self.inner.retained.lock();
        let since_ms = match retained.values().next_back() {
            Some(newest) => newest.written_at_ms,
            // Without snapshots, the directory's modification time is normally its creation time.
            None => self.inner.directory_modified_ms,
        };
        (1..before_ms).contains(&since_ms)
    }

    pub(crate) fn newest(&self) -> Option<(SnapshotPosition, SnapshotFile)> {
        let retained = self.inner.retained.lock();
        retained
            .values()
            .next_back()
            .map(|retained| (retained.position.clone(), retained.file.clone()))
    }

    /// Removes the snapshots before `index`. Call it with the log's purged index: a removed file can reappear after a power
    /// failure, and the log no longer continues from it.
    pub(crate) fn forget_before(&self, index: u64) {
        delete(self.take_where(|retained| retained < index));
    }

    /// Removes the snapshots at and after `index`.
    pub(crate) fn forget_from(&self, index: u64) {
        delete(self.take_where(|retained| retained >= index));
    }

    pub(crate) fn newest_index(&self) -> Option<u64> {
        self.inner.retained.lock().keys().next_back().copied()
    }

    pub(crate) fn oldest(&self) -> Option<(SnapshotPosition, SnapshotFile)> {
        self.oldest_from(0)
    }

    /// The oldest snapshot at or after `index`.
    pub(crate) fn oldest_from(&self, index: u64) -> Option<(SnapshotPosition, SnapshotFile)> {
        let retained = self.inner.retained.lock();
        let (_, retained) = retained.range(index..).next()?;
        Some((retained.position.clone(), retained.file.clone()))
    }

    /// Keeps the snapshot at `index` for a backup, even if a newer one is written, until the result is dropped.
    pub(crate) fn reserve(&self, index: u64) -> Arc<u64> {
        let reservation = Arc::new(index);
        *self.inner.reserved.lock() = Arc::downgrade(&reservation);
        reservation
    }

    /// Takes the snapshots out of use that are not needed with the pump at `pumped_index`, see [`RetainedIndexes`]. Returns the
    /// index up to which the log may be purged, which is the replay base's if the pump has passed it, and the files to [`delete`].
    pub(crate) fn retain(
        &self,
        pumped_index: u64,
        margin: LogMargin<'_>,
    ) -> (Option<u64>, Vec<SnapshotFile>) {
        let indexes = self.indexes();
        let reserved = self.inner.reserved.lock().upgrade().map(|index| *index);
        let pumped_index = pumped_index.min(reserved.unwrap_or(u64::MAX));
        let chosen = RetainedIndexes::of(&indexes, pumped_index, margin);
        let keep = [chosen.base, chosen.next_base, chosen.newest, reserved];
        // A snapshot may have been finished meanwhile.
        let obsolete =
            self.take_where(|index| indexes.contains(&index) && !keep.contains(&Some(index)));
        (chosen.base.filter(|base| *base <= pumped_index), obsolete)
    }

    fn take_where(&self, is_obsolete: impl Fn(u64) -> bool) -> Vec<SnapshotFile> {
        let mut retained = self.inner.retained.lock();
        let obsolete = retained.extract_if(.., |index, _| is_obsolete(*index));
        obsolete.map(|(_, snapshot)| snapshot.file).collect()
    }

    fn publish(&self, temporary: &Path, position: &SnapshotPosition) -> io::Result<SnapshotFile> {
        let path = self
            .inner
            .directory
            .join(format!("{:016x}.snap", position.index()));
        fs::date_by_grid_time(temporary);
        fs::rename(temporary, &path)?;
        File::open(&self.inner.directory)?.sync_all()?;
        let file = SnapshotFile { path };
        let retained = RetainedSnapshot::new(position.clone(), file.clone(), true);
        self.inner
            .retained
            .lock()
            .insert(position.index(), retained);
        *self.inner.unreplaced_file.lock() = None;
        *self.inner.failure.lock() = None;
        Ok(file)
    }
}

/// Deletes snapshots that are out of use. Blocking.
pub(crate) fn delete(obsolete: Vec<SnapshotFile>) {
    for file in obsolete {
        // Freeing a large file's blocks takes long, and happens when its last handle is closed.
        let _handle = platform::DeferredDrop::new(File::open(&file.path));
        if let Err(error) = fs::remove_file(&file.path) {
            tracing::warn!(%error, "an old snapshot could not be removed");
        }
    }
}

/// Removes a partly written snapshot. The write may have failed because the disk is full.
pub(crate) fn discard(path: &Path) {
    if let Err(error) = files::remove(path) {
        tracing::warn!(%error, file = %path.display(), "a partial snapshot could not be removed");
    }
}

/// Reinstates files that were set aside although all their checksums are valid. Builds before feature level 16 set a snapshot
/// aside when a section was too large for their decoder, and it may be the only copy of its partition.
fn reinstate_intact_files(
    directory: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> io::Result<()> {
    let paths = fs::read_dir(directory)?.map(|entry| Ok(entry?.path()));
    for path in paths.collect::<io::Result<Vec<PathBuf>>>()? {
        let restored = path.with_extension("snap");
        if path
            .extension()
            .is_none_or(|extension| extension != "damaged")
            || File::open(&restored).is_ok()
        {
            continue;
        }
        let file = SnapshotFile { path: path.clone() };
        if SnapshotCheck::new(file, grid_id, partition)
            .finish()
            .is_ok()
        {
            tracing::warn!(file = %path.display(), "a snapshot that was set aside is sound, and is used again");
            fs::rename(&path, &restored)?;
        }
    }
    Ok(())
}

fn set_aside(path: &Path, error: &io::Error) {
    tracing::error!(%error, "a damaged snapshot is set aside");
    if let Err(error) = fs::rename(path, path.with_extension("damaged")) {
        tracing::error!(%error, "the damaged snapshot could not be renamed");
    }
}
