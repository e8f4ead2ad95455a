//! The spool files, which hold purchase records until they are in the database. Each line is one record in JSON.
//!
//! A kill, a full disk or a power cut can damage lines. The reader skips them, and all other records keep their line numbers.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use app_projections::purchases::{Purchase, RECORDS_MAX, Records};
use data_pump::line_files::end_partial_line;
use data_pump::pump::spool_files::{self, CURRENT_FILE};
use uuid::Uuid;

/// The current file is rotated at this size, because a restarted process uploads a file from its first line.
const FILE_BYTES_MAX: u64 = 16 << 20;

#[derive(Debug)]
pub(super) struct Spool {
    pub(super) folder: PathBuf,
}

impl Spool {
    /// Appends records to the current file. Returns the number dropped because the spool is full.
    pub(super) fn append(&self, purchases: &[Purchase]) -> io::Result<usize> {
        if purchases.is_empty() {
            return Ok(0);
        }
        fs::create_dir_all(&self.folder)?;
        if spool_files::is_full(&self.folder)? {
            return Ok(purchases.len());
        }
        let mut file = OpenOptions::new()
            .create(true)
            .read(true)
            .append(true)
            .open(self.folder.join(CURRENT_FILE))?;
        end_partial_line(&mut file)?;
        let mut lines = Vec::new();
        for purchase in purchases {
            purchase.write_line(&mut lines)?;
        }
        file.write_all(&lines)?;
        if file.metadata()?.len() >= FILE_BYTES_MAX {
            spool_files::rotate(&self.folder)?;
        }
        Ok(0)
    }
}

/// Reads a closed file in one pass.
pub(super) struct BatchReader {
    file: Uuid,
    lines: io::Split<BufReader<File>>,
    next_line: u32,
    pub(super) damaged_lines: u32,
}

impl BatchReader {
    pub(super) fn open(file: Uuid, path: &Path) -> io::Result<Self> {
        Ok(Self {
            file,
            lines: BufReader::new(File::open(path)?).split(b'\n'),
            next_line: 0,
            damaged_lines: 0,
        })
    }

    /// Returns `None` at the end of the file. A batch ends at a damaged line, because its line numbers must be consecutive.
    pub(super) fn next_batch(&mut self) -> io::Result<Option<Records>> {
        let mut first_line = self.next_line;
        let mut purchases = Vec::new();
        while purchases.len() < RECORDS_MAX
            && let Some(line) = self.lines.next()
        {
            self.next_line += 1;
            if let Some(purchase) = Purchase::from_line(&line?) {
                purchases.push(purchase);
                continue;
            }
            self.damaged_lines += 1;
            if !purchases.is_empty() {
                break;
            }
            first_line = self.next_line;
        }
        Ok((!purchases.is_empty()).then_some(Records {
            file: self.file,
            first_line,
            purchases,
        }))
    }
}
