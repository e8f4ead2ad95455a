//! Owner-only files and directories, and atomic replacement of small files.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use anyhow::Context as _;

/// Replaces a file atomically and durably, through a temporary file with the suffix `.part`.
///
/// # Errors
/// If the file cannot be written.
pub fn replace(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    replace_io(path, content).with_context(|| format!("cannot write {}", path.display()))
}

fn replace_io(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut part = path.as_os_str().to_owned();
    part.push(".part");
    let mut file = OpenOptions::new()
        .create(true)
        .truncate(true)
        .write(true)
        .mode(0o600)
        .open(&part)?;
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(&part, path)?;
    match path.parent() {
        Some(directory) => File::open(directory)?.sync_all(),
        None => Ok(()),
    }
}

/// Warns if a secret file is accessible to all users. Group access is allowed, because container volumes rely on it.
pub fn warn_if_world_accessible(path: &Path) {
    if is_world_readable(path) {
        tracing::warn!(
            path = %path.display(),
            "every account of this machine may read this secret; restrict the file with chmod 600"
        );
    }
}

fn is_world_readable(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.mode() & BY_EVERYBODY != 0)
}

/// The permission bits for users other than the owner and the group.
const BY_EVERYBODY: u32 = 0o007;
/// The permission bits for all users except the owner.
const BY_OTHERS: u32 = 0o077;
const OWN_DIRECTORY: u32 = 0o700;
/// Also lets other users traverse the directory, to reach their own subdirectories.
const TRAVERSABLE_DIRECTORY: u32 = 0o711;
/// Set on world-writable directories such as `/tmp`.
const STICKY: u32 = 0o1000;

/// Recursively restricts a directory to its owner. Symbolic links are not followed.
///
/// # Errors
/// Any file system error.
pub fn restrict_tree(directory: &Path) -> io::Result<()> {
    restrict(directory)?;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        let restricted = if kind.is_dir() {
            restrict_tree(&entry.path())
        } else if kind.is_file() {
            restrict(&entry.path())
        } else {
            Ok(())
        };
        ignore_not_found(restricted)?;
    }
    Ok(())
}

/// Restricts a directory and its files to the owner. Subdirectories are skipped, because another user may own them: PostgreSQL
/// does not run as root. A sticky directory such as `/tmp` is left unchanged.
///
/// # Errors
/// Any file system error.
pub fn restrict_files(directory: &Path) -> io::Result<()> {
    let found = fs::metadata(directory)?;
    if found.mode() & STICKY != 0 {
        return Ok(());
    }
    let mode = match found.uid() {
        0 => TRAVERSABLE_DIRECTORY,
        _ => OWN_DIRECTORY,
    };
    fs::set_permissions(directory, fs::Permissions::from_mode(mode))?;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            ignore_not_found(restrict(&entry.path()))?;
        }
    }
    Ok(())
}

fn restrict(path: &Path) -> io::Result<()> {
    let mode = fs::metadata(path)?.permissions().mode();
    match mode & BY_OTHERS {
        0 => Ok(()),
        _ => fs::set_permissions(path, fs::Permissions::from_mode(mode & !BY_OTHERS)),
    }
}

/// Ignores missing files, because a running grid replaces files concurrently.
fn ignore_not_found(outcome: io::Result<()>) -> io::Result<()> {
    match outcome {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        outcome => outcome,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_world_readable_secret_is_detected() {
        let file = tempfile::NamedTempFile::new().expect("temporary file");
        for (mode, is_open_then) in [(0o600, false), (0o440, false), (0o644, true)] {
            let permissions = fs::Permissions::from_mode(mode);
            fs::set_permissions(file.path(), permissions).expect("set");
            assert_eq!(is_world_readable(file.path()), is_open_then, "{mode:o}");
        }
    }

    #[test]
    fn permissions_of_other_accounts_are_removed() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let node = folder.path().join("node-1");
        let (wal, shared) = (node.join("wal"), folder.path().join("postgres"));
        fs::create_dir_all(&wal).expect("made");
        fs::create_dir_all(&shared).expect("made");
        let files = [
            wal.join("1.log"),
            node.join("node.log"),
            folder.path().join("up.lock"),
        ];
        for file in &files {
            fs::write(file, "").expect("written");
            fs::set_permissions(file, fs::Permissions::from_mode(0o644)).expect("set");
        }
        for directory in [folder.path(), &node, &wal, &shared] {
            fs::set_permissions(directory, fs::Permissions::from_mode(0o755)).expect("set");
        }
        restrict_files(folder.path()).expect("closed");
        restrict_tree(&node).expect("closed");
        let mode = |path: &Path| fs::metadata(path).expect("there").mode() & 0o777;
        for file in &files {
            assert_eq!(mode(file), 0o600, "{}", file.display());
        }
        assert_eq!([mode(&node), mode(&wal)], [0o700; 2]);
        assert_eq!(
            mode(folder.path()) & 0o066,
            0,
            "other accounts cannot list the directory"
        );
        assert_eq!(mode(&shared), 0o755, "another account may have it");
    }
}
