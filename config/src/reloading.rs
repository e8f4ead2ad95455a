//! Credentials that follow their files while a process runs.
//!
//! The files are compared at each use, so an operator can revoke the old credential without waiting for an interval.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// The content of each file; `None` if it is unreadable.
type Contents = Vec<Option<Vec<u8>>>;

/// A value that is loaded from files, and again when they have changed. Clones share it. It is never printed.
pub struct Reloading<T>(Arc<Source<T>>);

struct Source<T> {
    files: Vec<PathBuf>,
    load: Box<dyn Fn() -> Result<T, String> + Send + Sync>,
    last: Mutex<Loaded<T>>,
}

struct Loaded<T> {
    contents: Contents,
    value: Arc<T>,
    /// Why `contents` are unusable, so that `value` is of earlier ones.
    error: Option<String>,
}

trait Reload: Send + Sync {
    fn failure(self: Arc<Self>) -> Option<String>;
}

impl<T: Send + Sync + 'static> Reload for Source<T> {
    fn failure(self: Arc<Self>) -> Option<String> {
        let error = self.reload().error.clone()?;
        let files: Vec<_> = self
            .files
            .iter()
            .map(|file| file.to_string_lossy())
            .collect();
        match files.iter().any(|file| error.contains(&**file)) {
            true => Some(error),
            false => Some(format!("{}: {error}", files.join(" and "))),
        }
    }
}

static SOURCES: Mutex<Vec<Weak<dyn Reload>>> = Mutex::new(Vec::new());

/// Checks the files of every [`Reloading`] in the process, and describes those that are unusable.
#[must_use]
pub fn failed_reloads() -> Vec<String> {
    let sources = SOURCES
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone();
    let failures = sources
        .iter()
        .filter_map(|source| source.upgrade()?.failure());
    let mut failures: Vec<String> = failures.collect();
    failures.sort_unstable();
    failures.dedup();
    failures
}

impl<T> Source<T> {
    fn reload(&self) -> MutexGuard<'_, Loaded<T>> {
        let Self { files, load, last } = self;
        let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
        let found = contents(files);
        if found == last.contents {
            return last;
        }
        let mut readable = found.iter().flatten();
        let loaded = match readable.any(|bytes| bytes.trim_ascii().is_empty()) {
            true => Err("a file is empty".to_owned()),
            false => load(),
        };
        last.contents = found;
        match loaded {
            Ok(value) => {
                (last.value, last.error) = (Arc::new(value), None);
                tracing::info!(?files, "credentials were reloaded");
            }
            Err(error) => {
                tracing::error!(?files, %error, "the previous credentials stay in use: correct the files");
                last.error = Some(error);
            }
        }
        last
    }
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

impl<T: Send + Sync + 'static> Reloading<T> {
    /// `load` reads `files`. Its errors are shown to operators, so they must not quote a secret.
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
        let last = Mutex::new(Loaded {
            contents: contents(&files),
            value: Arc::new(load()?),
            error: None,
        });
        let load = Box::new(move || load().map_err(|error| error.to_string()));
        let source = Arc::new(Source { files, load, last });
        let mut sources = SOURCES.lock().unwrap_or_else(PoisonError::into_inner);
        sources.retain(|other| other.strong_count() > 0);
        sources.push(Arc::<Source<T>>::downgrade(&source));
        Ok(Self(source))
    }

    /// The current value. While the files are unusable, such as halfway through their replacement, this is the last good one.
    pub fn get(&self) -> Arc<T> {
        Arc::clone(&self.0.reload().value)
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
        let is_reported = || failed_reloads().concat().contains(path.to_str().unwrap());
        assert!(is_reported());
        for (text, expected) in [("", "one"), ("two", "two"), ("\u{feff}six\r\n", "six")] {
            std::fs::write(&path, text).unwrap();
            assert_eq!(is_reported(), text.is_empty());
            assert_eq!(*secret.get(), expected);
        }
        assert_eq!(*Reloading::secret(&path).unwrap().get(), "six");
    }
}
