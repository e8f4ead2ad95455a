//! Crash recovery for append-only files with one record in each line.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;

/// Ends a last line that a crash or a full disk cut short, so that it does not damage the next record.
///
/// # Errors
/// If the file cannot be read or appended to.
pub fn end_partial_line(file: &mut File) -> io::Result<()> {
    let Some(offset) = file.metadata()?.len().checked_sub(1) else {
        return Ok(());
    };
    let mut last = [0];
    file.read_exact_at(&mut last, offset)?;
    if last != *b"\n" {
        file.write_all(b"\n")?;
    }
    Ok(())
}
