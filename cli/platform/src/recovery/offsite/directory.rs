//! A backup store in a directory, usually a network mount.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use super::catalogue::CONTENTS;
use super::store::{Store, Upload};

/// A key has a folder for its grid, and one for its backup.
const FOLDERS: usize = 2;

pub(super) struct Directory {
    root: PathBuf,
}

/// Adds the path to an error.
fn at(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

/// A node may prune while a command lists.
fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

impl Directory {
    /// The directory is never created: without its mount, backups would fill the node's own disk.
    pub(super) fn open(root: PathBuf) -> io::Result<Self> {
        match fs::read_dir(&root) {
            Ok(_) => Ok(Self { root }),
            Err(error) => Err(io::Error::other(format!(
                "{} cannot be used: {error}; create or mount it",
                root.display()
            ))),
        }
    }
}

impl Store for Directory {
    fn list(&self, folder: &str) -> io::Result<BTreeMap<String, u64>> {
        let path = self.root.join(folder);
        let mut objects = BTreeMap::new();
        let entries = unless_missing(fs::read_dir(&path)).map_err(at(&path))?;
        for entry in entries.into_iter().flatten() {
            let entry = entry.map_err(at(&path))?;
            let key = format!("{folder}{}", entry.file_name().to_string_lossy());
            let Some(found) = unless_missing(entry.metadata()).map_err(at(&path))? else {
                continue;
            };
            // Other folders, such as lost+found, may be unreadable.
            let is_of_grid = !folder.is_empty() || uuid::Uuid::try_parse(&key).is_ok();
            if found.is_file() {
                objects.insert(key, found.len());
            } else if found.is_dir() && is_of_grid && folder.matches('/').count() < FOLDERS {
                match self.list(&format!("{key}/")) {
                    Ok(inner) => objects.extend(inner),
                    Err(error) if folder.is_empty() => return Err(error),
                    // The catalogue fails to read this entry, and so shows the one backup as unusable.
                    Err(_) => {
                        objects.insert(format!("{key}/{CONTENTS}"), 1);
                    }
                }
            }
        }
        Ok(objects)
    }

    fn read(&self, key: &str, offset: u64, length: u64) -> io::Result<Vec<u8>> {
        let path = self.root.join(key);
        let mut file = File::open(&path).map_err(at(&path))?;
        file.seek(SeekFrom::Start(offset))?;
        let mut bytes = Vec::with_capacity(length as usize);
        file.take(length)
            .read_to_end(&mut bytes)
            .map_err(at(&path))?;
        Ok(bytes)
    }

    fn create(&self, key: &str) -> io::Result<Box<dyn Upload + '_>> {
        let (path, partial) = (self.root.join(key), self.root.join(format!("{key}.part")));
        fs::create_dir_all(path.parent().unwrap_or(&self.root)).map_err(at(&path))?;
        let file = File::create(&partial).map_err(at(&path))?;
        Ok(Box::new(FileUpload {
            file,
            partial,
            path,
        }))
    }

    fn delete(&self, key: &str) -> io::Result<()> {
        let path = self.root.join(key);
        unless_missing(fs::remove_file(&path)).map_err(at(&path))?;
        if let Some(folder) = path.parent() {
            // Succeeds with the backup's last file.
            let _ = fs::remove_dir(folder);
        }
        Ok(())
    }
}

struct FileUpload {
    file: File,
    partial: PathBuf,
    path: PathBuf,
}

impl Upload for FileUpload {
    fn append(&mut self, part: Vec<u8>, is_last: bool) -> io::Result<()> {
        let named = at(&self.path);
        self.file.write_all(&part).map_err(&named)?;
        // One sync of a whole large file could stall the log's syncs.
        self.file.sync_all().map_err(&named)?;
        if is_last {
            fs::rename(&self.partial, &self.path).map_err(&named)?;
            for folder in self.path.ancestors().skip(1).take(FOLDERS + 1) {
                match File::open(folder).and_then(|folder| folder.sync_all()) {
                    // Some network file systems cannot sync a directory.
                    Err(error)
                        if matches!(
                            error.kind(),
                            ErrorKind::InvalidInput | ErrorKind::Unsupported
                        ) => {}
                    synced => synced.map_err(&named)?,
                }
            }
        }
        Ok(())
    }
}
