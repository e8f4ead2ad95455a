//! The snapshot file format.
//!
//! ```text
//!   magic │ frame(header) │ frame(section) … │ frame(end)      frame = length u32 │ crc32c u32 │ bytes
//! ```
//!
//! Every frame has its own checksum, so a file can be verified and read incrementally. A section may have any size: if it exceeds
//! a frame, it continues in the next. `grid_core::snapshot` defines the sections.

use std::io::{self, BufReader, Read, Write};
use std::ops::ControlFlow;
use std::path::Path;

use grid_core::erased::View;
use grid_core::{Partition, PartitionId, SpaceKind, codec};
use serde::{Deserialize, Serialize};

use crate::platform::fs::File;
use crate::raft::SnapshotPosition;

const MAGIC: &[u8; 8] = b"SGSNAP\r\n";
/// The newest format that this build reads.
pub(crate) const FORMAT: u16 = 1;
/// The maximum frame length. A greater length means corruption.
const FRAME_BYTES_MAX: usize = 256 << 20;
/// A special length value: the frame holds [`FRAME_BYTES_MAX`] bytes, and its section continues in the next frame.
const CONTINUED: u32 = u32::MAX;

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Header {
    pub(crate) format: u16,
    pub(crate) grid_id: u128,
    pub(crate) partition: PartitionId,
    pub(crate) position: SnapshotPosition,
}

/// Builds an `InvalidData` error that names the file.
pub(crate) fn damaged(path: &Path, detail: impl std::fmt::Display) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!("{}: {detail}", path.display()),
    )
}

/// Writes one section as one or more frames.
pub(crate) fn write_frame(out: &mut impl Write, section: &[u8]) -> io::Result<()> {
    write_frames(out, section, FRAME_BYTES_MAX)
}

fn write_frames(out: &mut dyn Write, mut rest: &[u8], frame_bytes_max: usize) -> io::Result<()> {
    loop {
        let bytes;
        (bytes, rest) = rest.split_at(rest.len().min(frame_bytes_max));
        let length = if rest.is_empty() {
            bytes.len() as u32
        } else {
            CONTINUED
        };
        out.write_all(&length.to_le_bytes())?;
        out.write_all(&crc32c::crc32c(bytes).to_le_bytes())?;
        out.write_all(bytes)?;
        if rest.is_empty() {
            return Ok(());
        }
    }
}

/// Reads one section that [`write_frame`] wrote; `None` at the file's end.
pub(crate) fn read_frame(input: &mut impl Read, path: &Path) -> io::Result<Option<Vec<u8>>> {
    read_frames(input, path, FRAME_BYTES_MAX)
}

fn read_frames(
    input: &mut dyn Read,
    path: &Path,
    frame_bytes_max: usize,
) -> io::Result<Option<Vec<u8>>> {
    let mut section = Vec::new();
    loop {
        let mut prefix = [0; 8];
        match input.read_exact(&mut prefix) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof && section.is_empty() => {
                return Ok(None);
            }
            result => result?,
        }
        let [a, b, c, d, e, f, g, h] = prefix;
        let length_field = u32::from_le_bytes([a, b, c, d]);
        let length = if length_field == CONTINUED {
            frame_bytes_max
        } else {
            length_field as usize
        };
        if length > frame_bytes_max {
            return Err(damaged(path, "a section's length is impossible"));
        }
        let mut bytes = vec![0; length];
        input.read_exact(&mut bytes)?;
        if crc32c::crc32c(&bytes) != u32::from_le_bytes([e, f, g, h]) {
            return Err(damaged(path, "a section's checksum is wrong"));
        }
        match section.is_empty() {
            true => section = bytes,
            false => section.append(&mut bytes),
        }
        if length_field != CONTINUED {
            return Ok(Some(section));
        }
    }
}

/// Writes the magic bytes and the header frame.
pub(crate) fn write_header(out: &mut impl Write, header: &Header) -> io::Result<()> {
    out.write_all(MAGIC)?;
    let header = codec::encode(header).map_err(|error| io::Error::other(error.to_string()))?;
    write_frame(out, &header)
}

/// Writes the sections of a state, which follow the header.
pub(crate) fn write_sections(view: &dyn View, out: &mut impl Write) -> io::Result<()> {
    let mut written = Ok(());
    let encoded = view.each_section(&mut |section| {
        written = write_frame(out, section);
        match written {
            Ok(()) => ControlFlow::Continue(()),
            Err(_) => ControlFlow::Break(()),
        }
    });
    encoded.map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error.to_string()))?;
    written
}

/// Opens a file and reads its header; the sections follow.
pub(crate) fn open(
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> io::Result<(Header, BufReader<File>)> {
    let mut input = BufReader::with_capacity(1 << 18, File::open(path)?);
    let header = read_header(&mut input, path, grid_id, partition)?;
    Ok((header, input))
}

/// Reads and validates the magic bytes and the header. `path` is used only in error messages.
pub(crate) fn read_header(
    input: &mut impl Read,
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> io::Result<Header> {
    let mut magic = [0; MAGIC.len()];
    input.read_exact(&mut magic)?;
    if &magic != MAGIC {
        return Err(damaged(path, "not a snapshot"));
    }
    let header = read_frame(input, path)?.ok_or_else(|| damaged(path, "no header"))?;
    let header: Header = codec::decode(&header).map_err(|error| damaged(path, error))?;
    if header.format > FORMAT {
        return Err(damaged(
            path,
            format!("format {} is newer than {FORMAT}", header.format),
        ));
    }
    if header.grid_id != grid_id || header.partition != partition {
        return Err(damaged(
            path,
            "the snapshot is of another grid or partition",
        ));
    }
    Ok(header)
}

/// Reads a whole snapshot.
///
/// # Errors
/// The file is corrupt, belongs to another grid or partition, or has a newer format.
pub(crate) fn restore(
    kind: &dyn SpaceKind,
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> io::Result<(Box<dyn Partition>, SnapshotPosition)> {
    let mut input = BufReader::with_capacity(1 << 18, File::open(path)?);
    restore_from(kind, &mut input, path, grid_id, partition)
}

/// Reads a whole snapshot from any reader. `path` is used only in error messages.
pub(crate) fn restore_from(
    kind: &dyn SpaceKind,
    mut input: &mut dyn Read,
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> io::Result<(Box<dyn Partition>, SnapshotPosition)> {
    let header = read_header(&mut input, path, grid_id, partition)?;
    let state = restore_sections(kind, input, path, &|| Ok(()))?;
    Ok((state, header.position))
}

/// Reads the sections after the header, and calls `check` before each.
pub(super) fn restore_sections(
    kind: &dyn SpaceKind,
    mut input: &mut dyn Read,
    path: &Path,
    check: &dyn Fn() -> io::Result<()>,
) -> io::Result<Box<dyn Partition>> {
    let mut restore = kind.restore();
    while let Some(section) = read_frame(&mut input, path)? {
        check()?;
        restore
            .section(&section)
            .map_err(|error| damaged(path, error))?;
    }
    restore.finish().map_err(|error| damaged(path, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_section_longer_than_a_frame_is_read_whole_and_never_in_part() {
        const FRAME_BYTES: usize = 10;
        let read = |mut bytes: &[u8]| read_frames(&mut bytes, Path::new("test"), FRAME_BYTES);
        for length in [0, 9, 10, 11, 20, 35] {
            let (section, mut file): (Vec<u8>, _) = ((0..length).collect(), Vec::new());
            write_frames(&mut file, &section, FRAME_BYTES).unwrap();
            assert_eq!(read(&file).unwrap(), Some(section));
            for cut in 0..file.len() {
                assert!(
                    !matches!(read(&file[..cut]), Ok(Some(_))),
                    "{cut} of {length}"
                );
            }
        }
    }
}
