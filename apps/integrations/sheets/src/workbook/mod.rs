//! Reads the sheets of `.xlsx`, `.xls` and `.ods` workbooks, with their number formats, merged cells and hidden parts.
//!
//! A few bytes of a workbook can declare a range that fills all memory, so each reader pays for its cells from one [`Budget`].

mod ods;
mod sheet;
mod xls;
mod xlsx;
mod xml;

use std::io::{self, Cursor, Read as _};

use sheet::{Budget, Workbook, unreadable};
pub(crate) use sheet::{Sheet, VisibleRows};
use xml::Archive;

/// The largest unpacked workbook, and the most memory for its cells, in bytes.
const UNPACKED_BYTES_MAX: u64 = 256 << 20;
/// The same for an upload.
const UPLOAD_BYTES_MAX: u64 = 32 << 20;

/// Reads the named sheet, or else all visible ones.
pub(crate) fn read(bytes: &[u8], named: Option<&str>, is_upload: bool) -> Result<Workbook, String> {
    let bytes_max = match is_upload {
        true => UPLOAD_BYTES_MAX,
        false => UNPACKED_BYTES_MAX,
    };
    let mut workbook = Workbook::new(named, Budget::new(bytes_max));
    if !bytes.starts_with(b"PK") {
        // The reader of this format expands all formulas, in memory that we cannot bound.
        if is_upload {
            return Err(
                "an .xls file, or one with a password, cannot be uploaded: save it as .xlsx, without a password".to_owned(),
            );
        }
        xls::read(bytes, &mut workbook)?;
        return Ok(workbook);
    }
    let mut archive = Archive::new(Cursor::new(bytes)).map_err(unreadable)?;
    if !unpacks_within(&mut archive, bytes_max) {
        return Err(format!("unpacks to more than {} MiB", bytes_max >> 20));
    }
    match archive.index_for_name(ods::CONTENT) {
        Some(_) => ods::read(&mut archive, &mut workbook)?,
        None => xlsx::read(bytes, &mut archive, &mut workbook)?,
    }
    Ok(workbook)
}

/// Unpacks the files of an archive to count their bytes, because the sizes that it declares can be false.
fn unpacks_within(archive: &mut Archive<'_>, mut room: u64) -> bool {
    for place in 0..archive.len() {
        // A damaged file is reported by the reader of the workbook.
        if let Ok(file) = archive.by_index(place) {
            let mut limited = file.take(room + 1);
            let _ = io::copy(&mut limited, &mut io::sink());
            let Some(left) = limited.limit().checked_sub(1) else {
                return false;
            };
            room = left;
        }
    }
    true
}

#[cfg(test)]
mod builder;
#[cfg(test)]
mod tests;
