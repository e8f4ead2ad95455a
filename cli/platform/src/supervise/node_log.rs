//! Rotates a node's log file while the node writes to it.
//!
//! The file is the node's standard error, so no process has to forward lines, and the last lines survive even if `grid up` is
//! killed with the node. Renaming the file would not redirect the node's writes, so rotation copies it over `node.log.1` and
//! truncates it. The node appends, so it continues at the start. A line written between the copy and the truncation is lost.
//!
//! Each of the two files holds at most [`LOG_BYTES_MAX`] plus the output of one [`LOG_CHECK_INTERVAL`].

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;

/// A larger log is rotated.
const LOG_BYTES_MAX: u64 = 64 << 20;
/// How often the log's size is checked.
pub(super) const LOG_CHECK_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub(super) struct NodeLog {
    path: PathBuf,
    bytes_max: u64,
}

impl NodeLog {
    /// `kind` is `node` or `gateway`, and names the file.
    pub(super) fn in_directory(directory: &Path, kind: &str) -> Self {
        Self {
            path: directory.join(format!("{kind}.log")),
            bytes_max: LOG_BYTES_MAX,
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Opens the log for a process that is about to start.
    ///
    /// # Errors
    /// If the log cannot be rotated or opened for writing.
    pub(super) fn open(&self) -> anyhow::Result<File> {
        let name = self.path.display();
        self.rotate_if_full()
            .with_context(|| format!("cannot rotate {name}"))?;
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .mode(0o600)
            .open(&self.path);
        log.with_context(|| format!("cannot write {name}"))
    }

    /// Rotates the log if it is too large.
    ///
    /// # Errors
    /// If the log cannot be truncated. If there is no space for a copy, it is truncated without one: a log must not fill the
    /// grid's disk.
    pub(super) fn rotate_if_full(&self) -> io::Result<()> {
        if !fs::metadata(&self.path).is_ok_and(|found| found.len() > self.bytes_max) {
            return Ok(());
        }
        let rotated = self.path.with_extension("log.1");
        if let Err(error) = fs::copy(&self.path, &rotated) {
            tracing::warn!(%error, "cannot copy {} before truncating it", self.path.display());
            // A partial copy is useless and takes up space.
            let _ = fs::remove_file(&rotated);
        }
        OpenOptions::new().write(true).open(&self.path)?.set_len(0)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn a_log_is_bounded_while_it_is_written() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let log = NodeLog {
            bytes_max: 10,
            ..NodeLog::in_directory(folder.path(), "node")
        };
        let rotated = folder.path().join("node.log.1");
        let text = |path: &Path| fs::read_to_string(path).expect("text");
        let mut process = log.open().expect("a log");
        process.write_all(b"ten bytes.").expect("written");
        log.rotate_if_full().expect("looked at");
        assert!(!rotated.exists(), "it is not too long");
        process.write_all(b"more").expect("written");
        log.rotate_if_full().expect("set aside");
        assert_eq!(
            (text(&rotated).as_str(), text(log.path()).as_str()),
            ("ten bytes.more", "")
        );
        process
            .write_all(b"the same process goes on")
            .expect("written");
        assert_eq!(text(log.path()), "the same process goes on");
        drop(process);
        drop(log.open().expect("a log"));
        assert_eq!(text(&rotated), "the same process goes on");
    }
}
