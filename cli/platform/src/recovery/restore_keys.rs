//! The old grid's secret keys that a restored grid needs. They decrypt the log archive in the database, keep tickets and logins
//! valid, and continue the audit trail under the same key.

use std::fs::{self, File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use cli_shared::failure::Failure;
use data_pump::archive::ArchiveKey;

use crate::security::keys::read_archive_keys;

/// The key that signs ticket codes. Every grid has one.
pub(crate) const TICKET_KEY: &str = "ticket.key";
pub(super) const AUDIT_KEY: &str = "audit.key";
/// The names of all key files in a data directory or backup.
pub(super) const FILES: [&str; 3] = [TICKET_KEY, "identity.key", AUDIT_KEY];

/// A key file's name and content.
pub(crate) type RestoreKey = (&'static str, Vec<u8>);

/// The locations of the old grid's secret keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct RestoreKeys {
    /// A directory with some or all of the keys.
    pub(crate) directory: Option<PathBuf>,
    /// A ticket key file, which takes precedence over the directory's.
    pub(crate) ticket_key: Option<PathBuf>,
}

impl RestoreKeys {
    /// Reads the key files.
    ///
    /// # Errors
    /// [`Failure::Usage`] if a file cannot be read, or the directory has no keys.
    pub(crate) fn read(&self) -> Result<Vec<RestoreKey>, Failure> {
        let mut keys = match &self.directory {
            Some(directory) => read_all(directory)?,
            None => Vec::new(),
        };
        if let Some(directory) = &self.directory
            && keys.is_empty()
        {
            let text = format!("{} has none of {}", directory.display(), FILES.join(", "));
            return Err(Failure::Usage(text));
        }
        if let Some(path) = &self.ticket_key {
            let key = fs::read(path).map_err(|error| unreadable(path, &error))?;
            keys.retain(|(name, _)| *name != TICKET_KEY);
            keys.push((TICKET_KEY, key));
        }
        Ok(keys)
    }

    /// The candidate keys for decrypting the old grid's archive. They derive from the directory's ticket key and from the
    /// explicitly given one, which may be newer.
    ///
    /// # Errors
    /// [`Failure::Usage`] if a file holds no valid ticket key.
    pub(crate) fn archive_keys(&self) -> Result<Vec<ArchiveKey>, Failure> {
        let of_folder = self.directory.iter().map(|folder| folder.join(TICKET_KEY));
        of_folder
            .filter(|path| path.exists())
            .chain(self.ticket_key.clone())
            .map(|path| read_archive_keys(&path))
            .collect::<Result<Vec<_>, _>>()
            .map(|keys| keys.concat())
    }
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::Usage(format!("{} cannot be read: {error}", path.display()))
}

/// Reads the key files that exist in a directory.
///
/// # Errors
/// [`Failure::Usage`] if an existing file cannot be read.
pub(crate) fn read_all(directory: &Path) -> Result<Vec<RestoreKey>, Failure> {
    let mut keys = Vec::new();
    for name in FILES {
        let path = directory.join(name);
        match fs::read(&path) {
            Ok(key) => keys.push((name, key)),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(unreadable(&path, &error)),
        }
    }
    Ok(keys)
}

/// Writes the key files, which must not exist yet.
pub(crate) fn write_all(directory: &Path, keys: &[RestoreKey]) -> anyhow::Result<()> {
    keys.iter()
        .try_for_each(|(name, key)| write_synced(&directory.join(name), key))
}

/// The name of an earlier ticket key in a scheduled backup. Numbers begin at 1.
pub(crate) fn earlier_ticket_key(number: usize) -> String {
    format!("earlier-ticket-{number}.key")
}

/// Copies a backup's earlier ticket keys, which decrypt older archived entities, and returns the new files.
pub(crate) fn copy_earlier(backup: &Path, directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut copied = Vec::new();
    loop {
        let name = earlier_ticket_key(copied.len() + 1);
        let (source, target) = (backup.join(&name), directory.join(&name));
        match fs::read(&source) {
            Ok(key) => write_synced(&target, &key)?,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(copied),
            Err(error) => return Err(unreadable(&source, &error).into()),
        }
        copied.push(target);
    }
}

/// Creates a new file that only its owner may read.
pub(crate) fn private_file(path: &Path) -> anyhow::Result<File> {
    OpenOptions::new()
        .create_new(true)
        .write(true)
        .mode(0o600)
        .open(path)
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Writes a new owner-only file, and syncs it.
pub(crate) fn write_synced(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    let mut file = private_file(path)?;
    file.write_all(content)?;
    file.sync_all()?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_read_from_a_folder_and_an_explicit_key_takes_precedence() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let path = |name: &str| folder.path().join(name);
        let empty = RestoreKeys {
            directory: Some(folder.path().to_owned()),
            ticket_key: None,
        };
        assert!(empty.read().is_err(), "it has none");
        for name in ["ticket.key", "audit.key", "other"] {
            fs::write(path(name), name).expect("written");
        }
        let named = RestoreKeys {
            ticket_key: Some(path("other")),
            ..empty
        };
        let keys = named.read().expect("readable");
        let expected: [RestoreKey; 2] = [
            ("audit.key", b"audit.key".to_vec()),
            ("ticket.key", b"other".to_vec()),
        ];
        assert_eq!(keys, expected);
    }
}
