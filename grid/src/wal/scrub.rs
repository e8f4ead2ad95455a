//! Rereads a segment from disk and verifies every record, incrementally.
//!
//! Only immutable data is verified: an earlier segment, or the synced part of the active one. The file is opened by name, so a
//! deleted file is detected even though the log still has it open.

use std::path::PathBuf;
use std::sync::Arc;

use super::WalError;
use super::error::io_error;
use super::header::{HEADER_BYTES, Header};
use super::record::{self, Kind, ParsedRecord};
use super::segment::Segment;
use crate::platform::fs::{self, File, FileExt as _};

/// The size of one read, unless a record is longer.
const BLOCK_BYTES: u64 = 1 << 20;

/// A segment to verify.
#[derive(Clone, Debug)]
pub(crate) struct ScrubTarget {
    pub(super) segment: Arc<Segment>,
    /// The number of the last record to verify.
    pub(super) last_number: u64,
}

impl ScrubTarget {
    /// The segment's number.
    pub(crate) fn segment(&self) -> u64 {
        self.segment.header.segment
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.segment.path.clone()
    }
}

/// The progress of verifying one segment.
#[derive(Debug)]
pub(crate) struct SegmentCheck {
    target: ScrubTarget,
    file: File,
    bytes: u64,
    offset: u64,
    number: u64,
    block_bytes: u64,
}

impl SegmentCheck {
    /// Opens the file and checks its header.
    ///
    /// # Errors
    /// [`WalError::Corrupt`] or [`WalError::Io`] if the file is corrupt or missing.
    pub(crate) fn open(target: ScrubTarget) -> Result<Self, WalError> {
        let path = &target.segment.path;
        let io = |what: &str| io_error(what, path);
        let file = File::open(path).map_err(io("open"))?;
        // Drop the cached pages, which could hide corruption on disk.
        fs::evict_page_cache(&file);
        let bytes = file.metadata().map_err(io("inspect"))?.len();
        let mut header = [0; HEADER_BYTES as usize];
        let read = file.read_exact_at(&mut header, 0);
        read.map_err(io("read"))?;
        match Header::decode(path, &header)? {
            Some(found) if found == target.segment.header => {}
            _ => {
                return Err(WalError::Corrupt {
                    file: path.clone(),
                    offset: 0,
                    what: "the header is not the one that was written".to_owned(),
                });
            }
        }
        Ok(Self {
            number: target.segment.header.first_number.saturating_sub(1),
            target,
            file,
            bytes,
            offset: HEADER_BYTES,
            block_bytes: BLOCK_BYTES,
        })
    }

    fn corrupt(&self, offset: u64, what: &str) -> WalError {
        WalError::Corrupt {
            file: self.target.segment.path.clone(),
            offset,
            what: what.to_owned(),
        }
    }

    /// Verifies the next block and returns the number of bytes read, or `None` when the whole segment is verified.
    pub(crate) fn step(&mut self) -> Result<Option<u64>, WalError> {
        if self.number >= self.target.last_number {
            return Ok(None);
        }
        let rest = self.bytes.saturating_sub(self.offset);
        let length = self.block_bytes.min(rest);
        let mut block = vec![0; length as usize];
        let read = self.file.read_exact_at(&mut block, self.offset);
        read.map_err(io_error("read", &self.target.segment.path))?;
        let mut at = 0;
        while self.number < self.target.last_number {
            match record::read(&block[at..], &self.target.segment.header) {
                ParsedRecord::Record(found)
                    if found.number == self.number + 1 && found.kind != Kind::End =>
                {
                    self.number = found.number;
                    at += found.span;
                }
                ParsedRecord::Record(_) => {
                    let offset = self.offset + at as u64;
                    return Err(self.corrupt(offset, "a record is missing before this one"));
                }
                // The block may end inside this record, so start the next block here.
                ParsedRecord::Unwritten | ParsedRecord::Invalid if at > 0 => break,
                ParsedRecord::Unwritten => {
                    return Err(self.corrupt(self.offset, "a record is missing"));
                }
                ParsedRecord::Invalid => {
                    let claimed = record::claimed_span(&block).unwrap_or(0);
                    if claimed <= length || claimed > rest {
                        return Err(self.corrupt(self.offset, "a record fails its checksum"));
                    }
                    self.block_bytes = claimed;
                    return Ok(Some(length));
                }
            }
        }
        self.offset += at as u64;
        self.block_bytes = BLOCK_BYTES;
        Ok(Some(length))
    }
}
