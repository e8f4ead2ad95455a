//! Scans one segment: reads its bytes, finds each record and verifies its checksum.
//!
//! Scanning is most of the work at startup and is independent of other segments, so several are scanned in parallel. `recovery`
//! then interprets the records in order.

use std::io::Read as _;
use std::path::Path;

use super::WalError;
use super::error::io_error;
use super::header::{HEADER_BYTES, Header};
use super::record::{self, Kind, ParsedRecord};
use crate::platform::fs::{self, File};

/// A record in a segment's bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct FoundRecord {
    pub(super) number: u64,
    pub(super) kind: Kind,
    pub(super) group: u32,
    /// The byte offset from the start of the segment.
    pub(super) offset: u32,
    /// The bytes from the start of this record to the start of the next.
    pub(super) span: u32,
    body_bytes: u32,
    /// The first index and the count of an entries record. `None` for other kinds, or if the body is too short.
    pub(super) entries: Option<(u64, u32)>,
}

impl FoundRecord {
    /// Returns the record's body, given the bytes of its segment.
    pub(super) fn body<'a>(&self, bytes: &'a [u8]) -> &'a [u8] {
        let start = self.offset as usize + record::HEADER_BYTES;
        bytes
            .get(start..start + self.body_bytes as usize)
            .unwrap_or_default()
    }
}

/// The buffers for scanning one segment, reused for later segments.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    pub(super) bytes: Vec<u8>,
    pub(super) records: Vec<FoundRecord>,
}

#[derive(Debug)]
pub(super) struct ScannedSegment {
    pub(super) file: File,
    pub(super) header: Result<Option<Header>, WalError>,
    /// The whole file, and its records in order up to the first offset without a valid record.
    pub(super) buffers: Buffers,
    /// The first offset without a valid record.
    pub(super) end: usize,
    /// Whether `end` holds an invalid record rather than zeros or an end marker.
    pub(super) is_bad: bool,
}

/// Scans a segment. The last segment is read from disk, bypassing the page cache.
///
/// # Errors
/// The file cannot be read. A corrupt header or record is reported in the result, not as an error.
pub(super) fn scan(
    path: &Path,
    mut buffers: Buffers,
    is_last: bool,
) -> Result<ScannedSegment, WalError> {
    let file = read_whole(path, &mut buffers.bytes, is_last)?;
    let header = Header::decode(path, &buffers.bytes);
    buffers.records.clear();
    let mut end = HEADER_BYTES as usize;
    let mut is_bad = false;
    if let Ok(Some(header)) = &header {
        while end < buffers.bytes.len() {
            match record::read(&buffers.bytes[end..], header) {
                ParsedRecord::Record(found) if found.kind == Kind::End => break,
                ParsedRecord::Record(found) => {
                    let is_entries = found.kind == Kind::Entries;
                    buffers.records.push(FoundRecord {
                        number: found.number,
                        kind: found.kind,
                        group: found.group,
                        offset: end as u32,
                        span: found.span as u32,
                        body_bytes: found.body.len() as u32,
                        entries: is_entries
                            .then(|| record::entries_range(found.body))
                            .flatten(),
                    });
                    end += found.span;
                }
                ParsedRecord::Unwritten => break,
                ParsedRecord::Invalid => {
                    is_bad = true;
                    break;
                }
            }
        }
    }
    Ok(ScannedSegment {
        file,
        header,
        buffers,
        end,
        is_bad,
    })
}

/// Reads a whole file. After a failed sync the page cache may hold data that is not on disk. Only the last segment can have had a
/// failed sync, so only its cached pages are dropped.
fn read_whole(path: &Path, bytes: &mut Vec<u8>, is_last: bool) -> Result<File, WalError> {
    let mut file = File::options()
        .read(true)
        .write(true)
        .open(path)
        .map_err(io_error("open", path))?;
    if is_last {
        fs::evict_page_cache(&file);
    }
    bytes.clear();
    file.read_to_end(bytes).map_err(io_error("read", path))?;
    Ok(file)
}
