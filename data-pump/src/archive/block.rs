//! Encodes consecutive log entries as a block, which is stored in one row.
//!
//! ```text
//!   sealed( length u32 │ zstd( entry … ) )                         entry = varint │ bytes
//!   1u8 │ length u32 │ crc32c u32 │ zstd( entry … )                unencrypted, from earlier builds
//! ```
//!
//! `length` is the uncompressed size of the entries. The varint is 0 for a blank entry, and otherwise the payload's length plus
//! one. The authentication tag and the checksum also cover the partition and the index range, so a moved row is detected like an
//! altered one.
//!
//! Blocks use zstd's lowest level. Entries are small and half random (keys, IDs), so higher levels gain little and take CPU time
//! from requests. Entries without changes are archived too, because the state hash covers them and log indexes must be preserved.
//!
//! *Sealed* means encrypted and authenticated. A *blank* entry has no payload, like a new Raft leader's first entry.

use bytes::Bytes;
use grid::LoggedEntry;

use super::seal::{KeyRing, SEALED, Seal, SealError};
use crate::varint::{put_varint, take_varint};

/// The format byte of an unencrypted block.
const UNENCRYPTED: u8 = 1;
const LENGTH_BYTES: usize = 4;
const CHECKSUM_BYTES: usize = 4;
/// The zstd compression level.
const LEVEL: i32 = 1;
/// Maximum payload bytes collected in one block. A larger entry is still archived, in a block of its own.
pub(crate) const BLOCK_ENTRY_BYTES: usize = 1 << 20;
/// Maximum entries per block. Blank entries have no payload, so the byte limit alone would not bound them.
pub(crate) const BLOCK_ENTRIES_MAX: u64 = 4_096;
/// Maximum uncompressed size of a block, enforced by both writer and reader.
const RAW_BYTES_MAX: usize = 128 << 20;
// A nearly full block must still have room for the largest entry that a replica can decode.
const _: () = assert!(2 * BLOCK_ENTRY_BYTES + grid_core::codec::VALUE_BYTES_MAX <= RAW_BYTES_MAX);

/// Why a block cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlockError {
    /// A newer build wrote it. Use that build.
    #[error("its format is {0}, this build reads up to {SEALED}; use a newer build")]
    NewerFormat(u8),
    /// Decryption failed.
    #[error(transparent)]
    Seal(#[from] SealError),
    /// The block was altered, truncated, or moved to another position.
    #[error("{0}")]
    Damaged(&'static str),
}

/// A range of one partition's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Range {
    pub(crate) partition: u32,
    pub(crate) first_index: u64,
    pub(crate) last_index: u64,
}

impl Range {
    fn bytes(self) -> [u8; 20] {
        let mut bytes = [0; 20];
        bytes[..4].copy_from_slice(&self.partition.to_le_bytes());
        bytes[4..12].copy_from_slice(&self.first_index.to_le_bytes());
        bytes[12..].copy_from_slice(&self.last_index.to_le_bytes());
        bytes
    }

    /// The checksum of an unencrypted block.
    fn checksum(self, length: [u8; LENGTH_BYTES], compressed: &[u8]) -> [u8; CHECKSUM_BYTES] {
        let crc = crc32c::crc32c_append(crc32c::crc32c(&self.bytes()), &length);
        crc32c::crc32c_append(crc, compressed).to_le_bytes()
    }
}

/// Compresses and encrypts entries as a block. Returns `None` if they exceed the size limit, which entries from a real log never
/// do, or if compression or encryption fails.
pub(crate) fn encode(range: Range, entries: &[LoggedEntry], seal: &Seal) -> Option<Vec<u8>> {
    let bytes: usize = entries.iter().map(payload_bytes).sum();
    let mut raw = Vec::with_capacity(bytes + entries.len() * 2);
    for entry in entries {
        match &entry.payload {
            Some(payload) => {
                put_varint(&mut raw, payload.len() as u64 + 1);
                raw.extend_from_slice(payload);
            }
            None => raw.push(0),
        }
    }
    if raw.len() > RAW_BYTES_MAX {
        return None;
    }
    let length = u32::try_from(raw.len()).ok()?.to_le_bytes();
    let compressed = zstd::bulk::compress(&raw, LEVEL).ok()?;
    seal.seal(&range.bytes(), &[&length, &compressed])
}

/// The size of an entry's payload; 0 for a blank entry.
pub(crate) fn payload_bytes(entry: &LoggedEntry) -> usize {
    entry.payload.as_ref().map_or(0, Bytes::len)
}

/// Decodes a stored block, encrypted or not, into its entries.
pub(crate) fn decode(
    range: Range,
    block: &[u8],
    keys: &KeyRing,
) -> Result<Vec<LoggedEntry>, BlockError> {
    let cut_off = || BlockError::Damaged("it is cut off");
    let opened;
    let (length, compressed) = match block.split_first().ok_or_else(cut_off)? {
        (&UNENCRYPTED, rest) => {
            let (&length, rest) = rest.split_first_chunk().ok_or_else(cut_off)?;
            let (&checksum, compressed) = rest.split_first_chunk().ok_or_else(cut_off)?;
            if range.checksum(length, compressed) != checksum {
                return Err(BlockError::Damaged("its checksum is wrong"));
            }
            (length, compressed)
        }
        (&SEALED, _) => {
            opened = keys.open(&range.bytes(), block)?;
            let (&length, compressed) = opened.split_first_chunk().ok_or_else(cut_off)?;
            (length, compressed)
        }
        (&format, _) => return Err(BlockError::NewerFormat(format)),
    };
    let length = u32::from_le_bytes(length) as usize;
    if length > RAW_BYTES_MAX {
        return Err(BlockError::Damaged("its length is impossible"));
    }
    let raw = zstd::bulk::decompress(compressed, length)
        .map_err(|_| BlockError::Damaged("it cannot be decompressed"))?;
    if raw.len() != length {
        return Err(BlockError::Damaged("its length is wrong"));
    }
    split(range, &Bytes::from(raw))
}

fn split(range: Range, raw: &Bytes) -> Result<Vec<LoggedEntry>, BlockError> {
    let mut rest: &[u8] = raw;
    let mut entries = Vec::new();
    for index in range.first_index..=range.last_index {
        let cut_off = BlockError::Damaged("its entries are cut off");
        let Some(number) = take_varint(&mut rest).and_then(|number| u32::try_from(number).ok())
        else {
            return Err(cut_off);
        };
        let payload = match number.checked_sub(1) {
            Some(length) => {
                let (payload, after) = rest.split_at_checked(length as usize).ok_or(cut_off)?;
                rest = after;
                Some(raw.slice_ref(payload))
            }
            None => None,
        };
        entries.push(LoggedEntry { index, payload });
    }
    if rest.is_empty() {
        Ok(entries)
    } else {
        Err(BlockError::Damaged("bytes follow its last entry"))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use uuid::Uuid;

    use super::super::seal::ArchiveKey;
    use super::*;

    const GRID: Uuid = Uuid::from_u128(77);

    /// Encodes an unencrypted block, as earlier builds did.
    pub(in super::super) fn unsealed(range: Range, entries: &[LoggedEntry]) -> Vec<u8> {
        let keys = KeyRing::new(vec![ArchiveKey::of(&[1; 32])], vec![GRID]);
        let seal = Seal::new(ArchiveKey::of(&[1; 32]), GRID);
        let sealed = encode(range, entries, &seal).expect("small");
        let content = keys.open(&range.bytes(), &sealed).expect("just sealed");
        let (length, compressed) = content.split_first_chunk().expect("whole");
        let checksum = range.checksum(*length, compressed);
        [&[UNENCRYPTED], length.as_slice(), &checksum, compressed].concat()
    }

    fn range(first_index: u64, entries: &[LoggedEntry]) -> Range {
        Range {
            partition: 3,
            first_index,
            last_index: first_index + entries.len() as u64 - 1,
        }
    }

    fn entries(first_index: u64) -> Vec<LoggedEntry> {
        let payloads = [
            None,
            Some(Bytes::new()),
            Some(Bytes::from_static(b"a hold")),
            None,
            Some(Bytes::from(vec![7; 300])),
            Some(Bytes::from(vec![9; 70_000])),
        ];
        (first_index..)
            .zip(payloads)
            .map(|(index, payload)| LoggedEntry { index, payload })
            .collect()
    }

    /// The `Seal` that encrypts and the `KeyRing` that decrypts, for a grid with this ticket key.
    fn keys(ticket_key: u8) -> (Seal, KeyRing) {
        let key = ArchiveKey::of(&[ticket_key; 32]);
        (
            Seal::new(key.clone(), GRID),
            KeyRing::new(vec![key], vec![GRID]),
        )
    }

    #[test]
    fn a_block_decodes_to_its_entries() {
        let (seal, keys) = keys(7);
        for first_index in [0, 1, u64::from(u32::MAX)] {
            let entries = entries(first_index);
            let range = range(first_index, &entries);
            let block = encode(range, &entries, &seal).expect("small");
            assert!(block.len() < 500, "{}", block.len());
            assert_eq!(decode(range, &block, &keys), Ok(entries.clone()));
            let again = encode(range, &entries, &seal).expect("small");
            assert_ne!(again, block, "each is sealed with a key of its own");
            let earlier = unsealed(range, &entries);
            assert_eq!(decode(range, &earlier, &KeyRing::default()), Ok(entries));
        }
    }

    #[test]
    fn the_largest_block_that_is_written_is_read() {
        let (seal, keys) = keys(7);
        let entry = |bytes: usize| {
            let payload = Some(Bytes::from(vec![0; bytes]));
            [LoggedEntry { index: 1, payload }]
        };
        // The entry's length takes four bytes.
        let (largest, too_large) = (entry(RAW_BYTES_MAX - 4), entry(RAW_BYTES_MAX - 3));
        let range = range(1, &largest);
        let block = encode(range, &largest, &seal).expect("within the limit");
        assert!(decode(range, &block, &keys).is_ok_and(|entries| entries == largest));
        assert_eq!(encode(range, &too_large, &seal), None);
    }

    #[test]
    fn a_block_of_a_released_build_is_decoded() {
        let stored = "013f000000a6b7ed6928b52ffd203ff90100200104fd46633a93a2010000fed7db9c27ad02e654f31bfd19648001c5011b001f01\
                      04fd47633a93a2010000fe14cf2babd03883102ed99019b2c69da00000";
        let stored = crate::audit::from_hex::<81>(stored).expect("digits");
        let range = Range {
            partition: 1,
            first_index: 36,
            last_index: 37,
        };
        let entries = decode(range, &stored, &KeyRing::default()).expect("as it was");
        assert_eq!(
            entries.iter().map(payload_bytes).collect::<Vec<_>>(),
            [31, 30]
        );
    }

    #[test]
    fn every_altered_bit_every_cut_and_every_move_is_damage() {
        let (seal, keys) = keys(7);
        let entries = entries(10);
        let range = range(10, &entries);
        for block in [
            encode(range, &entries, &seal).expect("small"),
            unsealed(range, &entries),
        ] {
            for at in 0..block.len() {
                let mut altered = block.clone();
                altered[at] ^= 1 << (at % 8);
                decode(range, &altered, &keys).expect_err("altered");
                decode(range, &block[..at], &keys).expect_err("cut");
            }
            for moved in [
                Range {
                    partition: 4,
                    ..range
                },
                Range {
                    first_index: 11,
                    last_index: range.last_index + 1,
                    ..range
                },
                Range {
                    last_index: range.last_index - 1,
                    ..range
                },
            ] {
                decode(moved, &block, &keys).expect_err("moved");
            }
            let mut newer = block;
            newer[0] = SEALED + 1;
            let rejection = Err(BlockError::NewerFormat(SEALED + 1));
            assert_eq!(decode(range, &newer, &keys), rejection);
        }
    }

    #[test]
    fn a_sealed_block_opens_with_its_grids_key_and_in_its_grids_database() {
        let entries = entries(10);
        let range = range(10, &entries);
        let (seal, _) = keys(7);
        let (_, other) = keys(8);
        let block = encode(range, &entries, &seal).expect("small");
        let id = ArchiveKey::of(&[7; 32]).id();
        let rejection = |keys: &KeyRing| match decode(range, &block, keys) {
            Err(BlockError::Seal(error)) => error,
            decoded => panic!("{decoded:?}"),
        };
        assert_eq!(rejection(&other), SealError::OtherKey(id));
        let elsewhere = KeyRing::new(vec![ArchiveKey::of(&[7; 32])], vec![Uuid::from_u128(78)]);
        assert_eq!(rejection(&elsewhere), SealError::OtherGrid(GRID));
        assert_eq!(id.to_string(), "76eac560085d7d5c", "archives have it");
    }

    #[test]
    fn varints_of_any_length_round_trip() {
        for number in [0, 1, 127, 128, 16_383, 16_384, u32::MAX.into(), u64::MAX] {
            let mut bytes = Vec::new();
            put_varint(&mut bytes, number);
            assert_eq!(take_varint(&mut bytes.as_slice()), Some(number));
            assert_eq!(take_varint(&mut &bytes[..bytes.len() - 1]), None);
        }
        assert_eq!(take_varint(&mut [0xff; 6].as_slice()), None);
    }
}
