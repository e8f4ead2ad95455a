//! Credentials that follow their files while a process runs.
//!
//! The files are compared at each use. So no background job is needed, and an operator can revoke the old credential without
//! waiting for an interval.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

/// The content of each file; `None` if it is unreadable.
type Contents = Vec<Option<Vec<u8>>>;

/// A value that is loaded from files, and again when they have changed. Clones share it. It is never printed.
pub struct Reloading<T>(Arc<Source<T>>);

struct Source<T> {
    files: Vec<PathBuf>,
    load: Box<dyn Fn() -> Result<T, String> + Send + Sync>,
    last: Mutex<(Contents, Arc<T>)>,
}

impl<T> Clone for Reloading<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> fmt::Debug for Reloading<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Reloading").field(&self.0.files).finish()
    }
}

fn contents(files: &[PathBuf]) -> Contents {
    files.iter().map(|file| std::fs::read(file).ok()).collect()
}

impl<T: 'static> Reloading<T> {
    /// `load` reads `files`. Its errors are logged, so they must not quote a secret.
    ///
    /// # Errors
    /// If the first load fails.
    pub fn new<E: fmt::Display + 'static>(
        mut files: Vec<PathBuf>,
        load: impl Fn() -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<Self, E> {
        // A pipe can be read only once.
        files.retain(|file| file.is_file());
        // The contents come first, so that a change during the load is noticed at the next use.
        let last = Mutex::new((contents(&files), Arc::new(load()?)));
        let load = Box::new(move || load().map_err(|error| error.to_string()));
        Ok(Self(Arc::new(Source { files, load, last })))
    }

    /// The current value. While the files are unusable, such as halfway through their replacement, this is the last good one.
    pub fn get(&self) -> Arc<T> {
        let Source { files, load, last } = &*self.0;
        let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
        let found = contents(files);
        if found != last.0 {
            let has_empty_file = found
                .iter()
                .flatten()
                .any(|bytes| bytes.trim_ascii().is_empty());
            last.0 = found;
            let loaded = match has_empty_file {
                true => Err("a file is empty".to_owned()),
                false => load(),
            };
            match loaded {
                Ok(value) => {
                    last.1 = Arc::new(value);
                    tracing::info!(?files, "credentials were reloaded");
                }
                Err(error) => {
                    tracing::error!(?files, %error, "the previous credentials stay in use: correct the files")
                }
            }
        }
        Arc::clone(&last.1)
    }
}

/// The text of a file, without a byte order mark and surrounding whitespace.
///
/// # Errors
/// If the file is unreadable.
pub fn read_trimmed(path: &Path) -> std::io::Result<String> {
    let text = std::fs::read_to_string(path)?;
    Ok(text.trim_start_matches('\u{feff}').trim().to_owned())
}

impl Reloading<String> {
    /// The text of one file, as [`read_trimmed`] returns it.
    ///
    /// # Errors
    /// If the file is unreadable or empty.
    pub fn secret(path: &Path) -> std::io::Result<Self> {
        let path = path.to_owned();
        Self::new(vec![path.clone()], move || {
            match read_trimmed(&path)?.as_str() {
                "" => Err(std::io::Error::other("the file contains no secret")),
                secret => Ok(secret.to_owned()),
            }
        })
    }

    /// Like [`Self::secret`], for a secret without which the process can start.
    ///
    /// # Errors
    /// If the file is unreadable.
    pub fn secret_or_empty(path: &Path) -> std::io::Result<Self> {
        let path = path.to_owned();
        Self::new(vec![path.clone()], move || {
            let secret = read_trimmed(&path)?;
            if secret.is_empty() {
                tracing::warn!(file = %path.display(), "the file is empty: write the secret into it");
            }
            Ok(secret)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_follows_its_file_and_outlasts_a_missing_or_empty_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        assert!(Reloading::secret(&path).is_err());
        std::fs::write(&path, "\n").unwrap();
        assert!(Reloading::secret(&path).is_err());
        let secret = Reloading::secret_or_empty(&path).unwrap();
        std::fs::write(&path, "one\n").unwrap();
        assert_eq!(*secret.get(), "one");
        std::fs::remove_file(&path).unwrap();
        assert_eq!(*secret.get(), "one");
        for (text, expected) in [("", "one"), ("two", "two"), ("\u{feff}six\r\n", "six")] {
            std::fs::write(&path, text).unwrap();
            assert_eq!(*secret.get(), expected);
        }
        assert_eq!(*Reloading::secret(&path).unwrap().get(), "six");
    }
}
