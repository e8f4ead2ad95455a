//! The manifest records the oldest and the newest segment, so that recovery detects a lost segment even if the others are
//! consistent without it. It also records the newest segment's file length, to detect a shortened file.
//!
//! ```text
//!   slot 0 │ slot 1      slot = magic │ sequence u64 │ oldest u64 │ newest u64 │ newest's bytes u64 │ crc32c u32
//! ```
//!
//! Little endian. The slots are written alternately and synced, so a torn write leaves the other slot intact.
//!
//! A new segment is recorded after it has its header and its name, and before any of its records is acknowledged. The oldest
//! segment is recorded before earlier ones are freed. So an intact log has every segment that its manifest lists.
//!
//! A missing or unreadable manifest is ignored in a log from an earlier build, which had none. Any other log then fails to open
//! (see [`super::WalOptions`]).

use std::io;
use std::path::{Path, PathBuf};

use bytes::{Buf, BufMut};

use crate::platform::fs::{self, File, FileExt as _};

const MAGIC: &[u8; 8] = b"SGWALM\r\n";
/// Each slot has its own disk sector.
const SLOT_BYTES: u64 = 512;
const SLOTS: u64 = 2;
const FIELDS_BYTES: usize = 44;

/// The inclusive range of segments that must exist.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Bounds {
    pub(super) oldest: u64,
    pub(super) newest: u64,
    /// The length of the newest segment's file.
    pub(super) newest_bytes: u64,
}

pub(super) fn path(directory: &Path) -> PathBuf {
    directory.join("manifest")
}

fn encode(sequence: u64, bounds: Bounds) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(FIELDS_BYTES);
    bytes.put_slice(MAGIC);
    bytes.put_u64_le(sequence);
    bytes.put_u64_le(bounds.oldest);
    bytes.put_u64_le(bounds.newest);
    bytes.put_u64_le(bounds.newest_bytes);
    let crc = crc32c::crc32c(&bytes);
    bytes.put_u32_le(crc);
    bytes
}

fn decode(slot: &[u8]) -> Option<(u64, Bounds)> {
    let (covered, mut crc) = slot.get(..FIELDS_BYTES)?.split_at(FIELDS_BYTES - 4);
    if crc32c::crc32c(covered) != crc.get_u32_le() {
        return None;
    }
    let mut fields = covered.strip_prefix(MAGIC.as_slice())?;
    let sequence = fields.get_u64_le();
    let bounds = Bounds {
        oldest: fields.get_u64_le(),
        newest: fields.get_u64_le(),
        newest_bytes: fields.get_u64_le(),
    };
    Some((sequence, bounds))
}

fn newest_slot(bytes: &[u8]) -> Option<(u64, Bounds)> {
    bytes
        .chunks(SLOT_BYTES as usize)
        .filter_map(decode)
        .max_by_key(|(sequence, _)| *sequence)
}

/// Reads the bounds. Returns `None` if the manifest is missing or has no valid slot.
pub(super) fn read(directory: &Path) -> io::Result<Option<Bounds>> {
    let path = path(directory);
    let bytes = match fs::read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let found = newest_slot(&bytes);
    if found.is_none() {
        tracing::warn!(file = %path.display(), "the log's manifest is unreadable");
    }
    Ok(found.map(|(_, bounds)| bounds))
}

#[derive(Debug)]
pub(super) struct Manifest {
    file: File,
    sequence: u64,
    bounds: Bounds,
}

impl Manifest {
    /// Opens or creates the manifest, and stores `bounds` in it.
    pub(super) fn open(directory: &Path, bounds: Bounds) -> io::Result<Self> {
        let path = path(directory);
        let stored = match fs::read(&path) {
            Ok(bytes) => newest_slot(&bytes),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let file = File::options()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(&path)?;
        let mut manifest = Self {
            file,
            sequence: stored.map_or(0, |(sequence, _)| sequence),
            bounds: stored.map_or(Bounds::default(), |(_, bounds)| bounds),
        };
        if stored.is_none() {
            manifest.file.set_len(SLOTS * SLOT_BYTES)?;
            manifest.write(bounds)?;
            manifest.file.sync_all()?;
            File::open(directory)?.sync_all()?;
        }
        manifest.set(bounds)?;
        Ok(manifest)
    }

    /// Stores new bounds durably.
    ///
    /// # Errors
    /// Any I/O error. The file then holds either the old or the new bounds.
    pub(super) fn set(&mut self, bounds: Bounds) -> io::Result<()> {
        if bounds == self.bounds {
            return Ok(());
        }
        self.write(bounds)
    }

    /// Stores the number of the oldest segment durably.
    pub(super) fn set_oldest(&mut self, oldest: u64) -> io::Result<()> {
        self.set(Bounds {
            oldest,
            ..self.bounds
        })
    }

    /// Stores the number and the file length of the newest segment durably.
    pub(super) fn set_newest(&mut self, newest: u64, newest_bytes: u64) -> io::Result<()> {
        self.set(Bounds {
            newest,
            newest_bytes,
            ..self.bounds
        })
    }

    fn write(&mut self, bounds: Bounds) -> io::Result<()> {
        self.sequence += 1;
        let offset = self.sequence % SLOTS * SLOT_BYTES;
        self.file
            .write_all_at(&encode(self.sequence, bounds), offset)?;
        self.file.sync_data()?;
        self.bounds = bounds;
        Ok(())
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use super::*;

    fn bounds(oldest: u64, newest: u64) -> Bounds {
        Bounds {
            oldest,
            newest,
            newest_bytes: 4_096,
        }
    }

    #[test]
    fn the_manifest_returns_the_last_written_bounds() {
        let directory = tempfile::tempdir().expect("a directory");
        assert_eq!(read(directory.path()).expect("readable"), None);
        let mut manifest = Manifest::open(directory.path(), bounds(1, 1)).expect("made");
        manifest.set_newest(2, 4_096).expect("stored");
        manifest.set_newest(3, 4_096).expect("stored");
        manifest.set_oldest(2).expect("stored");
        assert_eq!(
            read(directory.path()).expect("readable"),
            Some(bounds(2, 3))
        );
        drop(manifest);
        Manifest::open(directory.path(), bounds(3, 4)).expect("opened");
        assert_eq!(
            read(directory.path()).expect("readable"),
            Some(bounds(3, 4))
        );
    }

    #[test]
    fn a_torn_write_leaves_the_previous_bounds_and_garbage_gives_none() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut manifest = Manifest::open(directory.path(), bounds(1, 1)).expect("made");
        manifest.set_newest(2, 4_096).expect("stored");
        let before = std::fs::read(path(directory.path())).expect("readable");
        manifest.set_newest(3, 4_096).expect("stored");
        let after = std::fs::read(path(directory.path())).expect("readable");
        let at = (0..before.len())
            .find(|at| before[*at] != after[*at])
            .expect("a difference");
        let mut torn = after.clone();
        torn[at] ^= 0x40;
        std::fs::write(path(directory.path()), &torn).expect("written");
        assert_eq!(
            read(directory.path()).expect("readable"),
            Some(bounds(1, 2))
        );
        std::fs::write(path(directory.path()), b"rubbish").expect("written");
        assert_eq!(read(directory.path()).expect("readable"), None);
    }
}
