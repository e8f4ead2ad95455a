//! The directory with a node's copies of archived entities. All methods block.
//!
//! A file is named `PARTITION-CREATED-LENGTH-SHA256.packs`. It has the length of its index (32 bits, little-endian), the index, and
//! the encrypted packs. It ends in `.part` until it is complete, verified and synced.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File};
use std::io::{self, BufRead as _, BufReader, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::{DirBuilderExt as _, FileExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use app_rules::archive::ended::{ArchiveRef, Digest};
use app_rules::archive::pump_api::CopyId;
use data_pump::audit::from_hex;
use grid_core::{PartitionId, codec};
use ring::digest::{Context, SHA256};

/// A copy counts as at least this large, so the limit on bytes also limits the number of files.
const COUNTED_BYTES_MIN: u64 = 64 << 10;
/// A partial file is deleted after this long without a new piece.
const STALLED_AFTER: Duration = Duration::from_secs(600);
const COMPLETE: &str = "packs";
const PARTIAL: &str = "part";
const INDEX_OFFSET: u64 = 4;

/// Builds a copy from encrypted packs.
pub(super) fn encode(
    partition: PartitionId,
    created_ms: u64,
    packs: &[(ArchiveRef, &[u8])],
) -> io::Result<(CopyId, Vec<u8>)> {
    let index: Vec<(ArchiveRef, u64)> = packs
        .iter()
        .map(|(pack, bytes)| (*pack, bytes.len() as u64))
        .collect();
    let index = codec::encode(&index).map_err(io::Error::other)?;
    let index_length = u32::try_from(index.len())
        .map_err(io::Error::other)?
        .to_le_bytes();
    let mut parts = vec![&index_length[..], &index];
    parts.extend(packs.iter().map(|(_, bytes)| *bytes));
    let bytes = parts.concat();
    let copy = CopyId {
        partition,
        created_ms,
        length: bytes.len() as u64,
        sha256: Digest::of(&bytes).0,
    };
    Ok((copy, bytes))
}

/// When it is full, it rejects new copies.
#[derive(Debug)]
pub(super) struct Store {
    directory: PathBuf,
    bytes_max: u64,
    is_loaded: bool,
    complete: BTreeSet<CopyId>,
    /// The number of bytes received, and the time of the last piece.
    partial: BTreeMap<CopyId, (u64, Instant)>,
}

impl Store {
    pub(super) const fn new(directory: PathBuf, bytes_max: u64) -> Self {
        Self {
            directory,
            bytes_max,
            is_loaded: false,
            complete: BTreeSet::new(),
            partial: BTreeMap::new(),
        }
    }

    /// Reads the directory, once. Partial files were never synced, and are deleted.
    pub(super) fn load(&mut self) -> io::Result<()> {
        if !self.is_loaded && self.directory.try_exists()? {
            for entry in fs::read_dir(&self.directory)? {
                let path = entry?.path();
                match parse_name(&path) {
                    Some(copy) if path == self.path(copy, COMPLETE) => {
                        _ = self.complete.insert(copy)
                    }
                    Some(copy) if path == self.path(copy, PARTIAL) => remove_file(&path)?,
                    _ => tracing::warn!(path = %path.display(), "an unknown file is ignored"),
                }
            }
        }
        self.is_loaded = true;
        Ok(())
    }

    /// Lists the complete copies, and deletes stalled transfers.
    pub(super) fn list(&mut self) -> io::Result<Vec<CopyId>> {
        for (copy, (_, written_at)) in self.partial.clone() {
            if written_at.elapsed() > STALLED_AFTER {
                self.remove(copy)?;
            }
        }
        Ok(self.complete.iter().copied().collect())
    }

    /// Stores a piece if it is the next one, so several nodes can send the same copy. Returns the offset of the next piece, which is
    /// the copy's length once it is durable. A new copy must fit into `free_bytes`.
    pub(super) fn append(
        &mut self,
        copy: CopyId,
        offset: u64,
        piece: &[u8],
        free_bytes: u64,
    ) -> io::Result<u64> {
        if self.complete.contains(&copy) {
            return Ok(copy.length);
        }
        let received = match self.partial.get(&copy) {
            Some((received, _)) => *received,
            None => self.check_room(copy, free_bytes).map(|()| 0)?,
        };
        if offset != received || piece.is_empty() {
            return Ok(received);
        }
        self.write(copy, offset, piece)
            .or_else(|error| self.remove(copy).and(Err(error)))
    }

    fn check_room(&self, new: CopyId, free_bytes: u64) -> io::Result<()> {
        let all = self
            .complete
            .iter()
            .chain(self.partial.keys())
            .chain([&new]);
        let counted = all.map(|copy| copy.length.max(COUNTED_BYTES_MIN));
        let reason = if counted.fold(0, u64::saturating_add) > self.bytes_max {
            "the copies of the last 25 hours fill pump.pack_copies_bytes_max: raise it, or archive the rest later"
        } else if new.length > free_bytes {
            "the disk is nearly full: free some space"
        } else {
            return Ok(());
        };
        Err(io::Error::new(ErrorKind::StorageFull, reason))
    }

    fn write(&mut self, copy: CopyId, offset: u64, piece: &[u8]) -> io::Result<u64> {
        if !self.directory.try_exists()? {
            DirBuilder::new().mode(0o700).create(&self.directory)?;
            File::open(self.directory.join(".."))?.sync_all()?;
        }
        let path = self.path(copy, PARTIAL);
        let file = File::options()
            .write(true)
            .create(true)
            .truncate(offset == 0)
            .open(&path)?;
        file.write_all_at(piece, offset)?;
        let received = offset + piece.len() as u64;
        if received < copy.length {
            self.partial.insert(copy, (received, Instant::now()));
            return Ok(received);
        }
        if !is_intact(&path, copy)? {
            return Err(damaged());
        }
        file.sync_all()?;
        fs::rename(path, self.path(copy, COMPLETE))?;
        File::open(&self.directory)?.sync_all()?;
        self.partial.remove(&copy);
        self.complete.insert(copy);
        Ok(copy.length)
    }

    pub(super) fn read(&self, copy: CopyId, range: Range<u64>) -> io::Result<Vec<u8>> {
        if range.start > range.end || range.end > copy.length {
            return Err(damaged());
        }
        let mut bytes = vec![0; (range.end - range.start) as usize];
        File::open(self.path(copy, COMPLETE))?.read_exact_at(&mut bytes, range.start)?;
        Ok(bytes)
    }

    /// The packs of a copy, with their positions in the file.
    pub(super) fn index(&self, copy: CopyId) -> io::Result<Vec<(ArchiveRef, Range<u64>)>> {
        let length = self
            .read(copy, 0..INDEX_OFFSET)?
            .try_into()
            .map_err(|_| damaged())?;
        let mut end = INDEX_OFFSET + u64::from(u32::from_le_bytes(length));
        let index: Vec<(ArchiveRef, u64)> =
            codec::decode(&self.read(copy, INDEX_OFFSET..end)?).map_err(|_| damaged())?;
        let placed = index.into_iter().map(|(pack, length)| {
            let start = end;
            end = start.saturating_add(length);
            (pack, start..end)
        });
        Ok(placed.collect())
    }

    pub(super) fn remove(&mut self, copy: CopyId) -> io::Result<()> {
        remove_file(&self.path(copy, PARTIAL))?;
        self.partial.remove(&copy);
        remove_file(&self.path(copy, COMPLETE))?;
        self.complete.remove(&copy);
        Ok(())
    }

    /// Drops a copy whose file is missing or altered, so that another node can send it again.
    pub(super) fn remove_if_damaged(&mut self, copy: CopyId) -> io::Result<()> {
        let path = self.path(copy, COMPLETE);
        if !self.complete.contains(&copy) || path.try_exists()? && is_intact(&path, copy)? {
            return Ok(());
        }
        tracing::error!(path = %path.display(), "a copy of archived entities is damaged, and is dropped; check the disk");
        self.remove(copy)
    }

    fn path(&self, copy: CopyId, extension: &str) -> PathBuf {
        let (partition, sha256) = (copy.partition.0, Digest(copy.sha256));
        self.directory.join(format!(
            "{partition}-{}-{}-{sha256}.{extension}",
            copy.created_ms, copy.length
        ))
    }
}

fn parse_name(path: &Path) -> Option<CopyId> {
    let mut parts = path.file_stem()?.to_str()?.split('-');
    Some(CopyId {
        partition: PartitionId(parts.next()?.parse().ok()?),
        created_ms: parts.next()?.parse().ok()?,
        length: parts.next()?.parse().ok()?,
        sha256: from_hex(parts.next()?)?,
    })
}

fn is_intact(path: &Path, copy: CopyId) -> io::Result<bool> {
    let (mut file, mut hash) = (BufReader::new(File::open(path)?), Context::new(&SHA256));
    while !file.fill_buf()?.is_empty() {
        hash.update(file.buffer());
        file.consume(file.buffer().len());
    }
    Ok(hash.finish().as_ref() == copy.sha256)
}

fn remove_file(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

fn damaged() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "the copy is damaged")
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    const PACK: ArchiveRef = ArchiveRef {
        entity: Uuid::max(),
        digest: Digest([7; 32]),
    };

    fn sample(created_ms: u64) -> (CopyId, Vec<u8>) {
        encode(
            PartitionId(3),
            created_ms,
            &[(PACK, b"first"), (PACK, b"second")],
        )
        .unwrap()
    }

    /// A store with room for two copies.
    fn open(folder: &tempfile::TempDir) -> Store {
        let mut store = Store::new(folder.path().join("packs"), 2 * COUNTED_BYTES_MIN);
        store.load().unwrap();
        store
    }

    #[test]
    fn pieces_may_repeat_and_only_complete_copies_survive_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let (mut store, (copy, bytes)) = (open(&folder), sample(1));
        for (range, next) in [
            (9..20, 0),
            (0..9, 9),
            (0..9, 9),
            (9..bytes.len(), copy.length),
            (0..9, copy.length),
        ] {
            assert_eq!(
                store
                    .append(copy, range.start as u64, &bytes[range], u64::MAX)
                    .unwrap(),
                next
            );
        }
        store.append(sample(2).0, 0, &bytes[..9], u64::MAX).unwrap();
        let mut store = open(&folder);
        assert_eq!(store.list().unwrap(), [copy]);
        assert_eq!(fs::read_dir(&store.directory).unwrap().count(), 1);
        let (pack, range) = store.index(copy).unwrap().remove(1);
        assert_eq!(
            (pack, store.read(copy, range).unwrap()),
            (PACK, b"second".to_vec())
        );
    }

    #[test]
    fn a_full_store_or_disk_rejects_new_copies() {
        let folder = tempfile::tempdir().unwrap();
        let (mut store, (copy, bytes)) = (open(&folder), sample(1));
        assert_eq!(
            store.append(copy, 0, &bytes, 9).unwrap_err().kind(),
            ErrorKind::StorageFull
        );
        store.append(sample(2).0, 0, &bytes, u64::MAX).unwrap();
        store.append(sample(3).0, 0, &bytes[..9], u64::MAX).unwrap();
        assert_eq!(
            store.append(copy, 0, &bytes, u64::MAX).unwrap_err().kind(),
            ErrorKind::StorageFull
        );
        store.remove(sample(2).0).unwrap();
        assert_eq!(
            store.append(copy, 0, &bytes, u64::MAX).unwrap(),
            copy.length
        );
    }

    #[test]
    fn a_damaged_copy_is_neither_accepted_nor_kept() {
        let folder = tempfile::tempdir().unwrap();
        let (mut store, (copy, bytes)) = (open(&folder), sample(1));
        let garbage = vec![0xff; bytes.len()];
        assert!(store.append(copy, 0, &garbage, u64::MAX).is_err());
        store.append(copy, 0, &bytes, u64::MAX).unwrap();
        store.remove_if_damaged(copy).unwrap();
        assert_eq!(store.list().unwrap(), [copy]);
        fs::write(store.path(copy, COMPLETE), garbage).unwrap();
        assert!(store.index(copy).is_err());
        store.remove_if_damaged(copy).unwrap();
        assert_eq!(store.list().unwrap(), []);
    }
}
