//! Throttles snapshot writes to protect request latency: writes in pieces, with a pause after each.
//!
//! A snapshot may be as large as all of memory, and it shares its disk with the WAL. Writing and syncing it at once would stall
//! the WAL's syncs. Encoding it at once would take a core away from serving requests. So after each piece the writer pauses for a
//! multiple of the time that the piece took, regardless of the cause. This caps its share of the disk and of a core, and slows it
//! further when they are busy.

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::{Duration, Instant};

use crate::platform::fs::File;
use crate::platform::{self, monotonic_now};

/// The bytes encoded and written between two pauses.
const PIECE_BYTES: usize = 256 << 10;
const SYNC_EVERY_BYTES: usize = 1 << 20;
/// The length of a pause, as a multiple of the time that its piece took.
const PAUSE_FACTOR: u32 = 2;
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// Pauses in proportion to the time since `began`.
pub(super) fn throttle_since(began: Instant) {
    platform::sleep_blocking((platform::since(began) * PAUSE_FACTOR).min(PAUSE_MAX));
}

/// A file writer that throttles itself.
#[derive(Debug)]
pub(super) struct PacedFile {
    out: BufWriter<PieceWriter>,
}

#[derive(Debug)]
struct PieceWriter {
    file: File,
    unsynced: usize,
    /// Bytes written since the last pause.
    piece: usize,
    began: Instant,
}

impl PacedFile {
    /// Creates the file, or truncates an existing one.
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        let pieces = PieceWriter {
            file: File::create(path)?,
            unsynced: 0,
            piece: 0,
            began: monotonic_now(),
        };
        Ok(Self {
            out: BufWriter::with_capacity(PIECE_BYTES, pieces),
        })
    }

    /// Flushes the buffer and syncs the file.
    pub(super) fn finish(self) -> io::Result<()> {
        let pieces = self.out.into_inner();
        pieces.map_err(|error| error.into_error())?.file.sync_all()
    }
}

impl Write for PacedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

impl Write for PieceWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // A long section arrives in one call. Write at most one piece; the caller then passes the rest.
        let left = PIECE_BYTES - self.piece;
        let written = self.file.write(&bytes[..bytes.len().min(left)])?;
        self.piece += written;
        self.unsynced += written;
        if self.unsynced >= SYNC_EVERY_BYTES {
            self.file.sync_data()?;
            self.unsynced = 0;
        }
        if self.piece >= PIECE_BYTES {
            throttle_since(self.began);
            self.piece = 0;
            self.began = monotonic_now();
        }
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use super::*;

    #[test]
    fn a_long_section_is_written_in_pieces_and_arrives_whole() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("paced");
        let bytes: Vec<u8> = (0..5 * PIECE_BYTES + 777)
            .map(|n| (n % 251) as u8)
            .collect();
        let mut paced = PacedFile::create(&path).expect("a file");
        paced.write_all(&bytes[..5]).expect("written");
        paced.write_all(&bytes[5..]).expect("written");
        assert!(paced.out.get_ref().unsynced < SYNC_EVERY_BYTES);
        paced.finish().expect("synced");
        let written = std::fs::read(&path).expect("a file");
        assert!(
            written == bytes,
            "{} of {} bytes",
            written.len(),
            bytes.len()
        );

        let mut paced = PacedFile::create(&path).expect("a file");
        let pieces = paced.out.get_mut();
        let longest = pieces.write(&bytes).expect("written");
        assert_eq!((longest, pieces.piece), (PIECE_BYTES, 0));
        let short = pieces.write(&bytes[..9]).expect("written");
        let rest = pieces.write(&bytes).expect("written");
        assert_eq!((short, rest), (9, PIECE_BYTES - 9));
    }
}
