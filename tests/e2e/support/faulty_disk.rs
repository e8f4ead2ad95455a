//! Small, slow and failing disks for unmodified processes.
//!
//! A small disk is a tmpfs, which needs the permission to mount. A slow or failing disk is a preload library that wraps `fsync` and
//! `fdatasync` (see [`crate::support::preload`]). On a machine that lacks either, those tests are reported as skipped.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::preload;

/// The variable that gives a node log segments of 64 MiB, for which the small disks are sized.
pub(crate) const REAL_SEGMENTS: (&str, &str) = ("TEST_SMALL_SEGMENTS", "0");

/// A small tmpfs. Dropping it unmounts it.
pub(crate) struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Returns `None` if the machine does not allow the mount.
    pub(crate) fn mount(path: &Path, size: &str) -> Option<Self> {
        std::fs::create_dir_all(path).expect("made");
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &format!("size={size}"), "tmpfs"])
            .arg(path)
            .status();
        mounted
            .is_ok_and(|status| status.success())
            .then(|| Self(path.to_owned()))
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // The node that used the disk has been killed. Unmounting discards the remaining files.
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

const FAULTY_SYNC: &str = include_str!("faulty_disk.c");

/// The delay that hangs all syncs and file writes, also those to the log file.
pub(crate) const HUNG: i32 = -2;

/// Injects delays and failures into the nodes' syncs.
pub(crate) struct FaultySync {
    library: PathBuf,
    directory: PathBuf,
}

impl FaultySync {
    /// Builds the library. Returns `None` without a C compiler.
    pub(crate) fn build(directory: &Path) -> Option<Self> {
        let library = preload::build(directory, "sync", FAULTY_SYNC)?;
        Some(Self {
            library,
            directory: directory.to_owned(),
        })
    }

    /// The environment that loads the library into a node.
    pub(crate) fn environment(&self) -> [(String, String); 2] {
        let control = self.directory.join("sync-{id}");
        [
            (
                preload::VARIABLE.to_owned(),
                self.library.display().to_string(),
            ),
            ("FAULTY_DISK".to_owned(), control.display().to_string()),
        ]
    }

    /// Delays a node's syncs by `wait_ms`, and fails them with `error` unless that is 0.
    pub(crate) fn set(&self, node: u64, wait_ms: i32, error: i32) {
        let control = self.directory.join(format!("sync-{node}"));
        let part = control.with_extension("part");
        std::fs::write(&part, format!("{wait_ms} {error}")).expect("written");
        std::fs::rename(part, control).expect("renamed");
    }
}
