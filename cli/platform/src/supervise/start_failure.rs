//! Records why a process of `grid up` failed to start, for commands that inspect the grid from outside.
//!
//! The reason applies only to the process that gave it, and is ignored once another process replaces that one.

use std::path::Path;

use cli_shared::private_file;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
struct StartFailure {
    pid: u32,
    reason: String,
}

/// Saves a process's startup error. If that fails, as on a full disk, only `grid up` knows the error.
pub(super) fn save(directory: &Path, kind: &str, pid: u32, reason: &str) {
    let failure = StartFailure {
        pid,
        reason: reason.to_owned(),
    };
    let saved = serde_json::to_vec(&failure)
        .map_err(anyhow::Error::from)
        .and_then(|text| private_file::replace(&directory.join(format!("{kind}.refusal")), &text));
    if let Err(error) = saved {
        tracing::debug!(%error, "the reason for the failed start cannot be saved");
    }
}

/// The startup error of the directory's latest process; `None` if that process reported none.
pub(crate) fn start_failure_in(directory: &Path, kind: &str) -> Option<String> {
    let text = std::fs::read(directory.join(format!("{kind}.refusal"))).ok()?;
    let failure: StartFailure = serde_json::from_slice(&text).ok()?;
    let last = std::fs::read_to_string(directory.join(format!("{kind}.pid"))).ok()?;
    (last.trim().parse::<u32>() == Ok(failure.pid)).then_some(failure.reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_failure_applies_until_another_process_starts() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let pid = folder.path().join("node.pid");
        let failure = || start_failure_in(folder.path(), "node");
        std::fs::write(&pid, "7").expect("written");
        assert_eq!(failure(), None);
        save(folder.path(), "node", 7, "it is damaged");
        assert_eq!(failure().as_deref(), Some("it is damaged"));
        std::fs::write(&pid, "8").expect("written");
        assert_eq!(failure(), None);
    }
}
