//! The header of a segment's file.

use std::path::Path;

use bytes::{Buf, BufMut};

use super::WalError;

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
