//! Helpers for the small files beside the WAL, which are replaced atomically and may be absent.

use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use crate::platform::fs;

/// Replaces a file atomically: after a crash it has either the old or the new content. The new content is first written to a file
/// of the same name with the extension `.part`.
pub(crate) fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let part = path.with_extension("part");
    let mut file = fs::File::create(&part)?;
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(&part, path)?;
    match path.parent() {
        Some(directory) => fs::File::open(directory)?.sync_all(),
        None => Ok(()),
    }
}

/// Reads a file. Returns `None` if it does not exist.
pub(crate) fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Ok(content) => Ok(Some(content)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Removes a file if it exists.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Lists a directory. The list is empty if the directory does not exist.
pub(crate) fn list(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };
    let mut paths = Vec::new();
    for entry in entries {
        paths.push(entry?.path());
    }
    Ok(paths)
}

/// Removes the files in a directory, but not the directory itself. Returns whether there were any.
pub(crate) fn remove_all(directory: &Path) -> io::Result<bool> {
    let files = list(directory)?;
    let had_files = !files.is_empty();
    files.into_iter().try_for_each(fs::remove_file)?;
    Ok(had_files)
}
