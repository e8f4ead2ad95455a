//! A segment: one file of the log.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bytes::{Buf, BufMut, Bytes};

use super::locations::RecordLocation;
use super::record::{self, Kind, ParsedRecord};
use super::zeros::{Leftovers, SpareFile};
use super::{WalEntry, WalError, WalOptions};
use crate::platform::fs::{self, File, FileExt as _};
use crate::platform::random;

const MAGIC: &[u8; 8] = b"SGWAL\r\n\0";
/// The newest format version, which allows leftovers. This build also reads older versions.
pub(super) const FORMAT: u32 = 3;
/// The version of a segment without leftovers, which earlier builds can read. It added checkpoints with floors.
const FORMAT_ZEROED: u32 = 2;
/// The offset of the first record.
pub(super) const HEADER_BYTES: u64 = 64;

/// The first bytes of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) grid_id: u128,
    pub(super) node_id: u64,
    pub(super) segment: u64,
    pub(super) salt: u64,
    /// The number of the segment's first record.
    pub(super) first_number: u64,
    /// Whether bytes of the file's previous use follow the records, in place of zeros.
    pub(super) has_leftovers: bool,
}

impl Header {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(HEADER_BYTES as usize);
        bytes.put_slice(MAGIC);
        bytes.put_u32_le(if self.has_leftovers {
            FORMAT
        } else {
            FORMAT_ZEROED
        });
        bytes.put_u128_le(self.grid_id);
        bytes.put_u64_le(self.node_id);
        bytes.put_u64_le(self.segment);
        bytes.put_u64_le(self.salt);
        bytes.put_u64_le(self.first_number);
        let crc = crc32c::crc32c(&bytes);
        bytes.put_u32_le(crc);
        bytes
    }

    /// Decodes a header. Returns `Ok(None)` if the header was never written.
    pub(super) fn decode(file: &Path, bytes: &[u8]) -> Result<Option<Self>, WalError> {
        let bad = |what: &str| WalError::Corrupt {
            file: file.to_owned(),
            offset: 0,
            what: what.to_owned(),
        };
        let Some(bytes) = bytes.get(..HEADER_BYTES as usize) else {
            return Err(bad("the file is too short for a segment"));
        };
        if bytes.iter().all(|byte| *byte == 0) {
            return Ok(None);
        }
        let (covered, mut crc) = bytes.split_at(HEADER_BYTES as usize - 4);
        let mut fields = covered;
        if &fields[..8] != MAGIC {
            return Err(bad("not a segment of a log"));
        }
        fields.advance(8);
        let found = fields.get_u32_le();
        if found > FORMAT {
            let file = file.to_owned();
            return Err(WalError::NewerFormat {
                file,
                found,
                supported: FORMAT,
            });
        }
        if crc32c::crc32c(covered) != crc.get_u32_le() {
            return Err(bad("the segment's header fails its checksum"));
        }
        Ok(Some(Self {
            grid_id: fields.get_u128_le(),
            node_id: fields.get_u64_le(),
            segment: fields.get_u64_le(),
            salt: fields.get_u64_le(),
            first_number: fields.get_u64_le(),
            has_leftovers: found > FORMAT_ZEROED,
        }))
    }
}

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
            record::encode(&mut start, &header, first_number, 0, (Kind::End, 0), &[]);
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
