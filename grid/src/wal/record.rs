//! The WAL record format.
//!
//! ```text
//!   length u32 │ crc32c u32 │ number u64 │ synced u64 │ kind u8 │ group u32 │ body … │ zeros to 8 bytes
//! ```
//!
//! Little endian. `length` counts from `number` to the end of the body. The checksum covers the segment's salt, the length and
//! those bytes. `number` is a sequence number without gaps across the whole log. `synced` is the highest number known to be
//! synced when this record was encoded.
//!
//! In a segment with leftovers, `number` is stored XOR the salt. Recovery searches those leftovers for records, and users could
//! otherwise fill them with false headers, each of which costs a checksum.

use bytes::{Buf, BufMut, Bytes};

use super::WalEntry;
use super::header::Header;

/// The bytes before the body, including the length field.
pub(super) const HEADER_BYTES: usize = 29;
const LENGTH_AND_CRC_BYTES: usize = 8;
/// Records begin at multiples of this.
pub(super) const ALIGNMENT: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Entries,
    TruncateAfter,
    Vote,
    Committed,
    PurgeTo,
    /// The checkpoint format of earlier builds, which had no floors.
    CheckpointWithoutFloors,
    /// Every group's vote, committed position, purge mark and floor, at a segment's beginning.
    Checkpoint,
    /// This node no longer holds the group. The body replaces all earlier records of the group.
    Forget,
    /// Follows each write to a segment with leftovers. It has the next record's number, and that record overwrites it.
    End,
}

impl Kind {
    fn code(self) -> u8 {
        match self {
            Self::Entries => 1,
            Self::TruncateAfter => 2,
            Self::Vote => 3,
            Self::Committed => 4,
            Self::PurgeTo => 5,
            Self::CheckpointWithoutFloors => 6,
            Self::Forget => 7,
            Self::Checkpoint => 8,
            Self::End => 9,
        }
    }

    fn from_code(code: u8) -> Option<Self> {
        Some(match code {
            1 => Self::Entries,
            2 => Self::TruncateAfter,
            3 => Self::Vote,
            4 => Self::Committed,
            5 => Self::PurgeTo,
            6 => Self::CheckpointWithoutFloors,
            7 => Self::Forget,
            8 => Self::Checkpoint,
            9 => Self::End,
            _ => return None,
        })
    }

    /// Whether a caller waits for the record to be durable.
    pub(super) fn needs_sync(self) -> bool {
        !matches!(self, Self::Committed)
    }
}

/// A parsed record that borrows its body.
#[derive(Debug)]
pub(super) struct Record<'a> {
    pub(super) number: u64,
    pub(super) synced: u64,
    pub(super) kind: Kind,
    pub(super) group: u32,
    pub(super) body: &'a [u8],
    /// The bytes from the start of this record to the start of the next.
    pub(super) span: usize,
}

fn checksum(salt: u64, covered: &[u8], length: u32) -> u32 {
    let crc = crc32c::crc32c(&salt.to_le_bytes());
    let crc = crc32c::crc32c_append(crc, &length.to_le_bytes());
    crc32c::crc32c_append(crc, covered)
}

fn number_mask(segment: &Header) -> u64 {
    if segment.has_leftovers {
        segment.salt
    } else {
        0
    }
}

/// The size of a record with a body of `body_bytes`, including header and padding.
pub(super) fn span(body_bytes: usize) -> usize {
    (HEADER_BYTES + body_bytes).next_multiple_of(ALIGNMENT)
}

/// Appends a record whose body is `head`, followed by `entries`.
pub(super) fn encode(
    out: &mut Vec<u8>,
    segment: &Header,
    number: u64,
    synced: u64,
    (kind, group): (Kind, u32),
    (head, entries): (&[u8], &[WalEntry]),
) {
    let (start, body_bytes) = (out.len(), body_bytes(head, entries));
    let length = (HEADER_BYTES - LENGTH_AND_CRC_BYTES + body_bytes) as u32;
    out.put_u32_le(length);
    out.put_u32_le(0);
    out.put_u64_le(number ^ number_mask(segment));
    out.put_u64_le(synced);
    out.put_u8(kind.code());
    out.put_u32_le(group);
    out.put_slice(head);
    for entry in entries {
        out.put_u8(entry.meta.len() as u8);
        out.put_u32_le(entry.payload.len() as u32);
        out.put_slice(&entry.meta);
        out.put_slice(&entry.payload);
    }
    let crc = checksum(segment.salt, &out[start + LENGTH_AND_CRC_BYTES..], length);
    out[start + 4..start + 8].copy_from_slice(&crc.to_le_bytes());
    out.resize(start + span(body_bytes), 0);
}

pub(super) fn body_bytes(head: &[u8], entries: &[WalEntry]) -> usize {
    head.len() + entries.iter().map(entry_bytes).sum::<usize>()
}

/// Appends a [`Kind::End`] marker.
pub(super) fn encode_end(out: &mut Vec<u8>, segment: &Header, next_number: u64, synced: u64) {
    encode(
        out,
        segment,
        next_number,
        synced,
        (Kind::End, 0),
        (&[], &[]),
    );
}

/// The result of parsing at a record boundary.
#[derive(Debug)]
pub(super) enum ParsedRecord<'a> {
    Record(Record<'a>),
    /// Zeros: nothing was written here.
    Unwritten,
    /// Bytes that are neither a valid record nor zeros.
    Invalid,
}

/// Reads the record at the beginning of `bytes`.
pub(super) fn read<'a>(bytes: &'a [u8], segment: &Header) -> ParsedRecord<'a> {
    if bytes.len() < HEADER_BYTES {
        return if bytes.iter().all(|byte| *byte == 0) {
            ParsedRecord::Unwritten
        } else {
            ParsedRecord::Invalid
        };
    }
    let mut header = &bytes[..HEADER_BYTES];
    let length = header.get_u32_le();
    let crc = header.get_u32_le();
    let number = header.get_u64_le();
    let synced = header.get_u64_le();
    let kind = header.get_u8();
    let group = header.get_u32_le();
    if length == 0 && crc == 0 && number == 0 {
        return ParsedRecord::Unwritten;
    }
    let end = LENGTH_AND_CRC_BYTES + length as usize;
    if end < HEADER_BYTES || end > bytes.len() {
        return ParsedRecord::Invalid;
    }
    if checksum(segment.salt, &bytes[LENGTH_AND_CRC_BYTES..end], length) != crc {
        return ParsedRecord::Invalid;
    }
    let Some(kind) = Kind::from_code(kind) else {
        return ParsedRecord::Invalid;
    };
    let body = &bytes[HEADER_BYTES..end];
    let span = span(body.len());
    if bytes[end..].iter().take(span - end).any(|byte| *byte != 0) {
        return ParsedRecord::Invalid;
    }
    ParsedRecord::Record(Record {
        number: number ^ number_mask(segment),
        synced,
        kind,
        group,
        body,
        span,
    })
}

/// The size of the record at the start of `bytes` according to its length field, which is not verified.
pub(super) fn claimed_span(mut bytes: &[u8]) -> Option<u64> {
    if bytes.len() < LENGTH_AND_CRC_BYTES {
        return None;
    }
    let length = u64::from(bytes.get_u32_le());
    Some((LENGTH_AND_CRC_BYTES as u64 + length).next_multiple_of(ALIGNMENT as u64))
}

/// How many bytes an entry takes in an entries record.
pub(super) fn entry_bytes(entry: &WalEntry) -> usize {
    entry.meta.len() + entry.payload.len() + 5
}

/// Whether `bytes` could start a record with a number greater than `number`. This cheap filter saves a search from computing a
/// checksum at every offset.
pub(super) fn may_be_after(mut bytes: &[u8], segment: &Header, number: u64) -> bool {
    if bytes.len() < HEADER_BYTES {
        return false;
    }
    let end = LENGTH_AND_CRC_BYTES + bytes.get_u32_le() as usize;
    bytes.advance(4);
    let (found, synced) = (
        bytes.get_u64_le() ^ number_mask(segment),
        bytes.get_u64_le(),
    );
    // A segment holds fewer records than bytes.
    let numbers = number + 1..number.saturating_add(1 << 32);
    end >= HEADER_BYTES && numbers.contains(&found) && synced < found
}

/// Encodes the start of an entries record's body: first index and count. Each entry's length-prefixed meta and payload follow.
pub(super) fn entries_head(entries: &[WalEntry]) -> Vec<u8> {
    let mut head = Vec::with_capacity(12);
    head.put_u64_le(entries.first().map_or(0, |entry| entry.index));
    head.put_u32_le(entries.len() as u32);
    head
}

/// First index and count of an entries record's body.
pub(super) fn entries_range(mut body: &[u8]) -> Option<(u64, u32)> {
    (body.len() >= 12).then(|| (body.get_u64_le(), body.get_u32_le()))
}

/// Decodes the body of an entries record. `None` if it is malformed.
pub(super) fn decode_entries(mut body: Bytes) -> Option<Vec<WalEntry>> {
    let (first, count) = entries_range(&body)?;
    body.advance(12);
    let mut entries = Vec::with_capacity(count.min(65_536) as usize);
    for offset in 0..u64::from(count) {
        if body.len() < 5 {
            return None;
        }
        let meta = usize::from(body.get_u8());
        let payload = body.get_u32_le() as usize;
        if body.len() < meta.saturating_add(payload) {
            return None;
        }
        let meta = body.split_to(meta);
        let payload = body.split_to(payload);
        entries.push(WalEntry {
            index: first + offset,
            meta,
            payload,
        });
    }
    body.is_empty().then_some(entries)
}

/// Encodes the body of a truncation: a flag for whether any entry remains, and the last remaining index.
pub(super) fn encode_truncate(last: Option<u64>) -> Vec<u8> {
    let mut body = vec![u8::from(last.is_some())];
    body.put_u64_le(last.unwrap_or(0));
    body
}

/// Decodes the body of a truncation. `None` if it is malformed.
pub(super) fn decode_truncate(mut body: &[u8]) -> Option<Option<u64>> {
    if body.len() != 9 {
        return None;
    }
    let has_last = body.get_u8() == 1;
    let last = body.get_u64_le();
    Some(has_last.then_some(last))
}

/// Encodes the body of a purge: the last purged index and that entry's meta.
pub(super) fn encode_purge(index: u64, meta: &[u8]) -> Vec<u8> {
    let mut body = Vec::with_capacity(8 + meta.len());
    body.put_u64_le(index);
    body.put_slice(meta);
    body
}

/// Decodes the body of a purge. `None` if it is malformed.
pub(super) fn decode_purge(mut body: &[u8]) -> Option<(u64, Bytes)> {
    (body.len() >= 8).then(|| (body.get_u64_le(), Bytes::copy_from_slice(body)))
}
