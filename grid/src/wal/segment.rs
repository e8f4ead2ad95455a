//! A segment: one file of the log.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bytes::Bytes;

use super::header::Header;
use super::locations::RecordLocation;
use super::record::{self, ParsedRecord};
use super::zeros::{Leftovers, SpareFile};
use super::{WalEntry, WalError, WalOptions};
use crate::platform::fs::{self, File, FileExt as _};
use crate::platform::random;

#[derive(Debug)]
pub(super) struct Segment {
    pub(super) path: PathBuf,
    pub(super) file: File,
    pub(super) header: Header,
    pub(super) bytes: u64,
    /// Set when the writer leaves a segment that it has also begun.
    pub(super) records: OnceLock<Leftovers>,
}

impl Segment {
    pub(super) fn path(directory: &Path, segment: u64) -> PathBuf {
        directory.join(format!("wal-{segment:016x}.seg"))
    }

    /// Parses the segment number from a file name.
    pub(super) fn number_of(path: &Path) -> Option<u64> {
        let digits = path
            .file_name()?
            .to_str()?
            .strip_prefix("wal-")?
            .strip_suffix(".seg")?;
        u64::from_str_radix(digits, 16).ok()
    }

    /// Turns a spare file into the next segment. The file is renamed only after its header is synced.
    pub(super) fn create(
        options: &WalOptions,
        spare: &SpareFile,
        segment: u64,
        first_number: u64,
    ) -> io::Result<Self> {
        let file = File::options().read(true).write(true).open(&spare.path)?;
        let mut salt = [0; 8];
        random::fill(&mut salt).map_err(|error| io::Error::other(error.to_string()))?;
        let header = Header {
            grid_id: options.grid_id,
            node_id: options.node_id,
            segment,
            salt: u64::from_le_bytes(salt),
            first_number,
            has_leftovers: spare.leftovers.is_some(),
        };
        let mut start = header.encode();
        if header.has_leftovers {
            record::encode_end(&mut start, &header, first_number, 0);
        }
        file.write_all_at(&start, 0)?;
        file.sync_all()?;
        let path = Self::path(&options.directory, segment);
        fs::rename(&spare.path, &path)?;
        File::open(&options.directory)?.sync_all()?;
        Ok(Self {
            path,
            file,
            header,
            bytes: options.segment_bytes,
            records: OnceLock::new(),
        })
    }

    /// Reads one record's entries, except those that have been truncated.
    pub(super) fn read_entries(
        &self,
        location: &RecordLocation,
    ) -> Result<Vec<WalEntry>, WalError> {
        let corrupt = |what: &str| WalError::Corrupt {
            file: self.path.clone(),
            offset: u64::from(location.offset),
            what: what.to_owned(),
        };
        let mut bytes = vec![0; location.span as usize];
        self.file
            .read_exact_at(&mut bytes, u64::from(location.offset))
            .map_err(|source| WalError::Io {
                what: format!("cannot read {}", self.path.display()),
                source,
            })?;
        let ParsedRecord::Record(found) = record::read(&bytes, &self.header) else {
            return Err(corrupt("a record fails its checksum"));
        };
        let body = Bytes::copy_from_slice(found.body);
        let mut entries =
            record::decode_entries(body).ok_or_else(|| corrupt("a record is malformed"))?;
        entries.truncate(location.count as usize);
        match entries.first() {
            Some(first) if first.index == location.first_index => Ok(entries),
            _ => Err(corrupt("a record is not the one that was written there")),
        }
    }
}
