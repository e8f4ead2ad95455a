//! Deletes the data of a removed node, because no process would ever purge erased personal data from it.
//!
//! Invariants:
//! * The file `wiped` is synced before anything is deleted. While it names the disk in `node.json`, a start only finishes the wipe.
//!   It says nothing about a later disk in the same directory.
//! * Only files that a node creates are deleted, by name. Folders may be mount points or links, so none is renamed or removed.
//! * Files that may exist nowhere else stay, and the report names them.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use cli_shared::{membership, private_file};
pub(super) use data_pump::pump::spool_files::remove;
use data_pump::pump::spool_files::{self, MOVE_BY_HAND};
use grid::NodeId;
use serde::Deserialize;
use uuid::Uuid;

use super::node_pump::PACK_COPIES;
use super::process::lock;

/// Holds the incarnation of the disk that is wiped.
const MARKER: &str = "wiped";
/// Small files that belong to the replicas. `node.json` and `cluster.map` stay: they identify the disk and its former peers.
const STATE_FILES: [&str; 4] = ["disks", "forgone-records", "operators", "planted"];
/// Older builds renamed the log before they deleted it.
const LOG_FOLDERS: [&str; 2] = ["wal", "wal.discarded"];
/// The extensions, or whole names, of the files in those folders.
const LOG_FILES: [&str; 6] = ["seg", "free", "spare", "part", "manifest", "lock"];

/// The fields of `node.json` that identify a disk.
#[derive(Debug, Deserialize)]
pub(crate) struct Disk {
    grid_id: Uuid,
    node_id: NodeId,
    pub(crate) incarnation: String,
}

impl Disk {
    /// `None` if the file is missing or damaged. A node reports damage when it starts.
    pub(super) fn read(node_dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(node_dir.join("node.json")).ok()?).ok()
    }

    pub(crate) fn is_of(&self, grid_id: Uuid, node_id: NodeId) -> bool {
        (self.grid_id, self.node_id) == (grid_id, node_id)
    }
}

/// Whether the directory's present disk is wiped, wholly or in part.
pub(super) fn has_begun(node_dir: &Path) -> bool {
    let marker = fs::read_to_string(node_dir.join(MARKER));
    Disk::read(node_dir).is_some_and(|disk| marker.is_ok_and(|text| text == disk.incarnation))
}

/// Lets a node start in a wiped directory.
pub(super) fn allow_new_disk(node_dir: &Path) -> io::Result<()> {
    remove(&node_dir.join(MARKER))
}

/// Wipes a node whose removal is committed, and returns a report for the operator. The caller holds the directory's lock.
pub(super) fn wipe(node_dir: &Path) -> String {
    report(node_dir, delete_replicas(node_dir))
}

/// Like [`wipe`], for a node whose copies of archived entities are on other nodes.
pub(super) fn wipe_with_packs(node_dir: &Path) -> String {
    let delete_packs = |()| {
        delete_files(&node_dir.join(PACK_COPIES), |ending| {
            ["packs", "part"].contains(&ending)
        })
    };
    report(node_dir, delete_replicas(node_dir).and_then(delete_packs))
}

/// Like [`wipe`], from another process. `None` if the directory has another disk, or stays locked.
pub(crate) async fn wipe_after_exit(
    node_dir: &Path,
    is_removed: impl Fn(&Disk) -> bool,
) -> Option<String> {
    Disk::read(node_dir).filter(&is_removed)?;
    let _lock = lock(node_dir, "node").await.ok()?;
    // The autoscaler may have reused the directory meanwhile.
    Disk::read(node_dir).filter(&is_removed)?;
    Some(wipe(node_dir))
}

/// For `grid up`, which starts no removed node: finishes interrupted wipes, and names the directories that were never wiped.
pub(crate) fn finish_interrupted(data_dir: &Path) {
    for node_dir in entries(data_dir).unwrap_or_default() {
        let is_left_out = Disk::read(&node_dir).is_some_and(|disk| {
            node_dir.ends_with(format!("node-{}", disk.node_id))
                && membership::was_removed(&node_dir, disk.grid_id)
        });
        if !is_left_out || membership::is_running(&node_dir) {
            continue;
        }
        if has_begun(&node_dir) {
            if let Err(error) = delete_replicas(&node_dir) {
                tracing::warn!("a removed node cannot be wiped: {error:#}");
            }
        } else if node_dir.join("cluster.map").exists() && has_files(&node_dir.join("wal")) {
            tracing::warn!(
                "{} still holds the data of a removed node; once the grid is healthy, delete its folders `wal` and `snapshots`",
                node_dir.display()
            );
        }
    }
}

/// Idempotent. Without its log, the directory counts as an empty disk.
pub(super) fn delete_replicas(node_dir: &Path) -> anyhow::Result<()> {
    if let Some(disk) = Disk::read(node_dir).filter(|_| !has_begun(node_dir)) {
        private_file::replace(&node_dir.join(MARKER), disk.incarnation.as_bytes())?;
    }
    for name in LOG_FOLDERS {
        delete_files(&node_dir.join(name), |ending| LOG_FILES.contains(&ending))?;
    }
    for group in entries(&node_dir.join("snapshots"))? {
        let name = group.file_name().unwrap_or_default().to_string_lossy();
        let is_partition = name
            .strip_prefix('p')
            .is_some_and(|number| number.parse::<u32>().is_ok());
        if is_partition || name == "meta" {
            delete_files(&group, |_| true)?;
        }
    }
    for name in STATE_FILES {
        delete(&node_dir.join(name))?;
    }
    // Only a closed file has a name of its own, under which it can move to another node.
    spool_files::rotate(&node_dir.join(spool_files::PURCHASE_LOG_DIR))
        .context("cannot close the purchase log")?;
    Ok(File::open(node_dir)?.sync_all()?)
}

/// Durably deletes those files of a folder whose extension, or else whole name, is selected.
fn delete_files(folder: &Path, is_selected: impl Fn(&str) -> bool) -> anyhow::Result<()> {
    let files = entries(folder)?;
    for file in &files {
        let ending = file.extension().or(file.file_name()).unwrap_or_default();
        if !file.is_dir() && is_selected(&ending.to_string_lossy()) {
            delete(file)?;
        }
    }
    if !files.is_empty() {
        File::open(folder)?.sync_all()?;
    }
    Ok(())
}

fn delete(file: &Path) -> anyhow::Result<()> {
    remove(file).with_context(|| format!("cannot delete {}", file.display()))
}

fn entries(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let listed: io::Result<Vec<PathBuf>> = match fs::read_dir(folder) {
        Ok(entries) => entries
            .map(|entry| entry.map(|entry| entry.path()))
            .collect(),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error),
    };
    listed.with_context(|| format!("cannot list {}", folder.display()))
}

/// An unreadable folder may have files.
fn has_files(folder: &Path) -> bool {
    !entries(folder).is_ok_and(|files| files.is_empty())
}

fn report(node_dir: &Path, deleted: anyhow::Result<()>) -> String {
    let directory = node_dir.display();
    let mut sentences = vec![match deleted {
        Ok(()) => format!(
            "The log and snapshots in {directory} are deleted; backups and keys are not touched."
        ),
        Err(error) => format!(
            "{directory} may still hold personal data ({error:#}): correct that, and start the node again."
        ),
    }];
    for name in spool_files::FOLDERS {
        if has_files(&node_dir.join(name)) {
            sentences.push(format!(
                "`{name}` keeps records that the database lacks: {MOVE_BY_HAND}."
            ));
        }
    }
    if has_files(&node_dir.join(PACK_COPIES)) {
        sentences.push(format!("`{PACK_COPIES}` keeps copies of archived entities: delete it after the next database backup."));
    }
    if fs::metadata(node_dir.join("audit.log")).is_ok_and(|file| file.len() > 0) {
        sentences
            .push("`audit.log*` is kept, and has IP addresses: archive or delete it.".to_owned());
    }
    sentences.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    const GRID: Uuid = Uuid::from_u128(7);
    const DATA: [&str; 7] = [
        "wal/wal-01.seg",
        "wal/wal-00.free",
        "wal/manifest",
        "snapshots/p0/01.snap",
        "snapshots/p12/01.damaged",
        "snapshots/meta/01.snap",
        "operators",
    ];

    fn write(node_dir: &Path, names: &[&str]) {
        for name in names {
            let path = node_dir.join(name);
            fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            fs::write(path, "Ann Lee").expect("written");
        }
    }

    fn count(node_dir: &Path, names: &[&str]) -> usize {
        names
            .iter()
            .filter(|name| node_dir.join(name).exists())
            .count()
    }

    fn new_disk(data_dir: &Path, incarnation: &str) -> PathBuf {
        let node_dir = data_dir.join("node-4");
        write(&node_dir, &DATA);
        let identity = serde_json::json!({"grid_id": GRID.simple().to_string(), "node_id": 4, "incarnation": incarnation});
        fs::write(node_dir.join("node.json"), identity.to_string()).expect("written");
        node_dir
    }

    #[test]
    fn a_wipe_deletes_only_replicas_and_names_what_it_keeps() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let node_dir = new_disk(folder.path(), "a");
        // The log is on another volume.
        fs::rename(node_dir.join("wal"), folder.path().join("fast")).expect("moved");
        std::os::unix::fs::symlink(folder.path().join("fast"), node_dir.join("wal"))
            .expect("linked");
        let kept = [
            "audit.log",
            "ticket.key",
            "backups/1/p0.snap",
            "wal/notes.txt",
            "snapshots/private/01.snap",
            "packs/1.packs",
        ];
        write(&node_dir, &kept);
        write(&node_dir, &["purchases/present.jsonl"]);
        let text = wipe(&node_dir);
        assert_eq!(
            (count(&node_dir, &DATA), count(&node_dir, &kept)),
            (0, kept.len())
        );
        for name in ["`audit.log*`", "`packs`", "`purchases`"] {
            assert!(text.contains(name), "{text}");
        }
        let movable = spool_files::closed_files(&node_dir.join("purchases"));
        assert_eq!(movable.expect("listed").len(), 1);
        assert!(!wipe_with_packs(&node_dir).contains("`packs`"));
    }

    #[test]
    fn an_interrupted_wipe_is_finished_but_spares_a_later_disk() {
        let folder = tempfile::tempdir().expect("temporary directory");
        let node_dir = new_disk(folder.path(), "a");
        membership::mark_removed(&node_dir, GRID).expect("marked");
        finish_interrupted(folder.path());
        assert_eq!(count(&node_dir, &DATA), DATA.len(), "that mark is no proof");

        // A file in place of a folder stops the wipe halfway.
        write(&node_dir, &["wal.discarded"]);
        assert!(wipe(&node_dir).contains("may still hold personal data"));
        assert!(has_begun(&node_dir) && count(&node_dir, &DATA) > 0);
        fs::remove_file(node_dir.join("wal.discarded")).expect("removed");
        finish_interrupted(folder.path());
        assert_eq!(count(&node_dir, &DATA), 0);

        new_disk(folder.path(), "b");
        finish_interrupted(folder.path());
        assert!(!has_begun(&node_dir));
        assert_eq!(count(&node_dir, &DATA), DATA.len());
    }
}
