//! The spool files, which hold purchase records until they are in the database. Each line is one record in JSON.
//!
//! A kill, a full disk or a power cut can damage lines. The reader skips them, and all other records keep their line numbers.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use data_pump::line_files::end_partial_line;
use uuid::Uuid;

use super::records::{Purchase, RECORDS_MAX, Records};

/// The size limit of all spool files. Beyond it, new records are dropped and an error is logged.
const SPOOL_BYTES_MAX: u64 = 4 << 30;
/// The current file is rotated at this size, because a restarted process uploads a file from its first line.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// The file that is being written. A rotation renames it after a new ID.
pub(super) const CURRENT_FILE: &str = "present.jsonl";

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
        if self.bytes()? > SPOOL_BYTES_MAX {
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
            serde_json::to_writer(&mut lines, purchase)?;
            lines.push(b'\n');
        }
        file.write_all(&lines)?;
        if file.metadata()?.len() >= FILE_BYTES_MAX {
            self.rotate()?;
        }
        Ok(0)
    }

    fn bytes(&self) -> io::Result<u64> {
        let files = fs::read_dir(&self.folder)?;
        files.map(|file| Ok(file?.metadata()?.len())).sum()
    }

    /// Closes the current file, if there is one.
    pub(super) fn rotate(&self) -> io::Result<()> {
        let closed = self.folder.join(format!("{}.jsonl", Uuid::new_v4()));
        match fs::rename(self.folder.join(CURRENT_FILE), closed) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            renamed => renamed,
        }
    }

    pub(super) fn closed_files(&self) -> io::Result<Vec<(Uuid, PathBuf)>> {
        let mut closed = Vec::new();
        let files = match fs::read_dir(&self.folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(closed),
            files => files?,
        };
        for file in files {
            let path = file?.path();
            let name = path.file_stem().and_then(|name| name.to_str());
            if let Some(id) = name.and_then(|name| Uuid::try_parse(name).ok()) {
                closed.push((id, path));
            }
        }
        Ok(closed)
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
            if let Ok(purchase) = serde_json::from_slice(&line?) {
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
