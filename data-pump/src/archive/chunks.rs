//! Splits a snapshot file of any size into compressed, encrypted chunks, and reads them back.
//!
//! Writer and reader are in one file because they share [`CHUNK_BYTES_MAX`].

use std::io::{self, Read};
use std::sync::Arc;

use grid_core::PartitionId;

use super::seal::{KeyRing, SEALED, Seal};
use super::snapshots::chunk_position;

/// Maximum uncompressed size of a chunk. Stored chunks have this size, so it must never shrink.
pub(super) const CHUNK_BYTES_MAX: usize = 1 << 20;
/// zstd's lowest level.
const LEVEL: i32 = 1;

/// Reads, compresses and encrypts the next chunk of a snapshot. Returns `None` at the end of the snapshot.
pub(crate) fn next_chunk(
    snapshot: &mut impl Read,
    seal: &Seal,
    position: &[u8],
) -> io::Result<Option<Vec<u8>>> {
    let mut chunk = Vec::with_capacity(CHUNK_BYTES_MAX);
    snapshot
        .take(CHUNK_BYTES_MAX as u64)
        .read_to_end(&mut chunk)?;
    if chunk.is_empty() {
        return Ok(None);
    }
    let chunk = zstd::bulk::compress(&chunk, LEVEL)?;
    let sealed = seal.seal(position, &[&chunk]);
    sealed
        .map(Some)
        .ok_or_else(|| io::Error::other("the system's random number generator failed"))
}

/// Reads a snapshot's chunks as one byte stream, decrypting and decompressing one chunk at a time.
pub(super) struct Chunks<I> {
    position: (PartitionId, u64),
    remaining: std::iter::Zip<I, std::ops::RangeFrom<u32>>,
    current: io::Cursor<Vec<u8>>,
    keys: Arc<KeyRing>,
}

impl<I: Iterator<Item = Vec<u8>>> Chunks<I> {
    /// `position` is the snapshot's partition and log index.
    pub(super) fn new(position: (PartitionId, u64), chunks: I, keys: Arc<KeyRing>) -> Self {
        Self {
            position,
            remaining: chunks.zip(0..),
            current: io::Cursor::default(),
            keys,
        }
    }
}

impl<I: Iterator<Item = Vec<u8>>> Read for Chunks<I> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.current.read(out)?;
            if read > 0 || out.is_empty() {
                return Ok(read);
            }
            let Some((mut chunk, number)) = self.remaining.next() else {
                return Ok(0);
            };
            // Earlier builds compressed chunks without encrypting them.
            if chunk.first() == Some(&SEALED) {
                let position = chunk_position(self.position.0, self.position.1, number);
                chunk = self
                    .keys
                    .open(&position, &chunk)
                    .map_err(io::Error::other)?;
            }
            self.current = io::Cursor::new(zstd::bulk::decompress(&chunk, CHUNK_BYTES_MAX)?);
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::super::seal::ArchiveKey;
    use super::*;

    #[test]
    fn a_state_of_hundreds_of_full_chunks_is_read_back() {
        let (key, grid_id) = (ArchiveKey::of(&[7; 32]), Uuid::from_u128(77));
        let seal = Seal::new(key.clone(), grid_id);
        let length = (256 << 20) + 1;
        let mut snapshot = io::repeat(9).take(length);
        let chunks = (0..).map_while(|number| {
            let position = chunk_position(PartitionId(3), 40, number);
            next_chunk(&mut snapshot, &seal, &position).expect("in memory")
        });
        let keys = Arc::new(KeyRing::new(vec![key], vec![grid_id]));
        let mut chunks = Chunks::new((PartitionId(3), 40), chunks, keys);
        assert_eq!(io::copy(&mut chunks, &mut io::sink()).ok(), Some(length));
    }
}
