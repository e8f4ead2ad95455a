//! Handles snapshots outside a running grid: reads and verifies them, and plants them for a restore. To plant a snapshot is to
//! write it, or a state derived from it, into the directory of a node that has never been started.
//!
//! The restored grid has a new ID and new voters, so a planted snapshot gets a new header. It keeps the index but has term 0,
//! which is below any term of the new grid. The state is copied byte for byte. Until the grid is founded, a marker file makes the
//! node keep the snapshots although it has no log (see `identity`).
//!
//! This module does not merge a backup with a node's existing data. It also ignores the database, whose position differs from the
//! backup's.

use std::any::Any;
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use grid_core::erased::Partition;
use grid_core::snapshot::{SnapshotSummary, is_end, summary};
use grid_core::{PartitionId, PartitionState, Space, SpaceKind};
use parking_lot::Mutex;

use crate::cluster::elastic::policy::Policy;
use crate::cluster::initial_replicas;
use crate::node::identity::NodeDirectory;
use crate::node_id::NodeId;
use crate::platform::fs::{self, File};
use crate::raft::SnapshotPosition;
use crate::snapshot::{self, Header};
use crate::storage::files;

/// The placement policy of a restored grid, in a node's directory. It is ignored once the meta group has a policy.
const POLICY_FILE: &str = "restored-policy.json";

/// Serializes writes of the marker file. Two concurrent writers would share one temporary file.
static MARKER_LOCK: Mutex<()> = Mutex::new(());

/// The position and state hash of a verified snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckedSnapshot {
    /// The index of the last log entry that the snapshot includes.
    pub index: u64,
    /// The running state hash at `index`, in hexadecimal.
    pub state_hash: String,
    /// The pump had written all changes up to this log index to the database.
    pub pumped_index: u64,
}

/// Why a snapshot cannot be read or planted. Retrying with the same files does not help.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The file cannot be read or written, or is corrupt.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The state violates an invariant of its domain, or its index differs from the header's.
    #[error("{}: {what}", path.display())]
    Broken {
        /// The snapshot file.
        path: PathBuf,
        /// A description of the violation.
        what: String,
    },
    /// The node already has a snapshot of the partition. Choose an empty node directory.
    #[error("{} exists already", .0.display())]
    Exists(PathBuf),
}

/// Returns the nodes that hold a partition's replicas in a new grid without zones. The initial leader comes first.
#[must_use]
pub fn founding_holders(
    partition: PartitionId,
    nodes: &[NodeId],
    partitions: u32,
    replicas: u32,
) -> Vec<NodeId> {
    initial_replicas(partition, nodes, partitions, replicas)
}

/// Reads a whole snapshot and verifies its checksums, its structure and the invariants of its domain.
pub fn check_snapshot<S: Space>(
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> Result<CheckedSnapshot, BackupError> {
    check_snapshot_as(S::kind(), path, grid_id, partition)
}

/// [`check_snapshot`] for a type-erased space.
pub fn check_snapshot_as(
    kind: &dyn SpaceKind,
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> Result<CheckedSnapshot, BackupError> {
    let (state, position) = snapshot::restore(kind, path, grid_id, partition)?;
    let broken = |what: String| BackupError::Broken {
        path: path.to_owned(),
        what,
    };
    state.check_invariants().map_err(broken)?;
    if position.index() != state.applied_index() {
        return Err(broken(
            "its header names another index than its state".to_owned(),
        ));
    }
    Ok(CheckedSnapshot {
        index: state.applied_index(),
        state_hash: state.hash().to_string(),
        pumped_index: state.pumped_index(),
    })
}

/// Reads a snapshot's summary from its first section, without reading the rest of the file.
pub fn summarize_snapshot(
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> Result<SnapshotSummary, BackupError> {
    let (_, mut input) = snapshot::open(path, grid_id, partition)?;
    let head = snapshot::read_frame(&mut input, path)?
        .ok_or_else(|| snapshot::damaged(path, "it has no sections"))?;
    Ok(summary(&head).map_err(|error| snapshot::damaged(path, error))?)
}

/// Like [`summarize_snapshot`], and also verifies that the file is complete and has valid checksums. Unlike [`check_snapshot`],
/// it holds only one section in memory.
pub fn scan_snapshot(
    path: &Path,
    grid_id: u128,
    partition: PartitionId,
) -> Result<SnapshotSummary, BackupError> {
    let mut input = io::BufReader::new(File::open(path)?);
    scan_snapshot_from(&mut input, &path.to_string_lossy(), grid_id, partition)
}

/// [`scan_snapshot`] for any reader. `name` identifies the snapshot in error messages.
pub fn scan_snapshot_from(
    mut input: &mut dyn Read,
    name: &str,
    grid_id: u128,
    partition: PartitionId,
) -> Result<SnapshotSummary, BackupError> {
    let path = Path::new(name);
    snapshot::read_header(&mut input, path, grid_id, partition)?;
    let head = snapshot::read_frame(&mut input, path)?.unwrap_or_default();
    while let Some(section) = snapshot::read_frame(&mut input, path)? {
        if is_end(&section) {
            return Ok(summary(&head).map_err(|error| snapshot::damaged(path, error))?);
        }
    }
    Err(snapshot::damaged(path, "its end is missing").into())
}

/// Restores a state from a snapshot in any reader. `name` identifies the snapshot in error messages.
pub fn read_snapshot<S: Space>(
    mut input: impl Read,
    name: &str,
    grid_id: u128,
    partition: PartitionId,
) -> Result<PartitionState<S>, BackupError> {
    let state = read_snapshot_as(S::kind(), &mut input, name, grid_id, partition)?;
    let name = Path::new(name);
    let state = (state as Box<dyn Any>).downcast::<PartitionState<S>>();
    let state = state.map_err(|_| snapshot::damaged(name, "the state is of another space"))?;
    Ok(*state)
}

/// [`read_snapshot`] for a type-erased space.
pub fn read_snapshot_as(
    kind: &dyn SpaceKind,
    input: &mut dyn Read,
    name: &str,
    grid_id: u128,
    partition: PartitionId,
) -> Result<Box<dyn Partition>, BackupError> {
    Ok(snapshot::restore_from(kind, input, Path::new(name), grid_id, partition)?.0)
}

/// The source grid and the destination of a snapshot that is planted for a restore.
#[derive(Clone, Copy, Debug)]
pub struct Planting<'a> {
    /// The ID of the grid that wrote the snapshot.
    pub from_grid: u128,
    /// The ID of the new grid.
    pub grid_id: u128,
    /// The partition that the snapshot belongs to, in both grids.
    pub partition: PartitionId,
    /// The partition's voters in the new grid.
    pub voters: &'a [NodeId],
}

/// Copies a snapshot into the directory of a node that has never run. Verifies the checksums while copying.
pub fn plant_snapshot(
    source: &Path,
    node_dir: &Path,
    planting: Planting<'_>,
) -> Result<(), BackupError> {
    let (header, mut input) = snapshot::open(source, planting.from_grid, planting.partition)?;
    let index = header.position.index();
    plant(node_dir, planting, index, |out| {
        while let Some(section) = snapshot::read_frame(&mut input, source)? {
            snapshot::write_frame(out, &section)?;
        }
        Ok(())
    })?;
    Ok(())
}

/// Writes a state as a snapshot into the directory of a node that has never run. Returns the file's path, which
/// [`plant_snapshot`] can take as the source for other nodes.
pub fn plant_state<S: Space>(
    state: &PartitionState<S>,
    node_dir: &Path,
    planting: Planting<'_>,
) -> Result<PathBuf, BackupError> {
    plant_partition(state, node_dir, planting)
}

/// [`plant_state`] for a type-erased state.
pub fn plant_partition(
    state: &dyn Partition,
    node_dir: &Path,
    planting: Planting<'_>,
) -> Result<PathBuf, BackupError> {
    let view = state.view();
    plant(node_dir, planting, state.applied_index(), |out| {
        snapshot::write_sections(&*view, out)
    })
}

/// Removes a planted snapshot, so that another one can be planted.
pub fn remove_planted(node_dir: &Path, partition: PartitionId) -> Result<(), BackupError> {
    files::remove_all(&snapshot::directory(node_dir, partition))?;
    Ok(())
}

/// Writes a placement policy into the directory of a node that has never run. The new grid's meta leader commits it.
pub fn plant_policy(policy: &Policy, node_dir: &Path) -> Result<(), BackupError> {
    let json = serde_json::to_vec_pretty(policy).map_err(io::Error::other)?;
    fs::create_dir_all(node_dir)?;
    Ok(files::replace(&node_dir.join(POLICY_FILE), &json)?)
}

/// The policy that [`plant_policy`] wrote, if any, as the first policy of its grid.
pub(crate) fn planted_policy(node_dir: &Path) -> Option<Policy> {
    let path = node_dir.join(POLICY_FILE);
    let json = files::read(&path).transpose()?;
    match json.and_then(|json| Ok(serde_json::from_slice(&json)?)) {
        Ok(policy) => Some(Policy {
            serial: 0,
            ..policy
        }),
        Err(error) => {
            tracing::error!(%error, file = %path.display(), "the restored placement policy is unreadable; set it again");
            None
        }
    }
}

/// Writes the snapshot atomically: the file gets its final name only when it is complete.
fn plant(
    node_dir: &Path,
    planting: Planting<'_>,
    index: u64,
    write_sections: impl FnOnce(&mut BufWriter<File>) -> io::Result<()>,
) -> Result<PathBuf, BackupError> {
    let partition = planting.partition;
    let directory = snapshot::directory(node_dir, partition);
    if !files::list(&directory)?.is_empty() {
        return Err(BackupError::Exists(directory));
    }
    fs::create_dir_all(&directory)?;
    let header = Header {
        format: snapshot::FORMAT,
        grid_id: planting.grid_id,
        partition,
        position: SnapshotPosition::founding(index, planting.voters),
    };
    let temporary = directory.join(format!("{index:016x}.part"));
    let mut out = BufWriter::with_capacity(1 << 18, File::create(&temporary)?);
    snapshot::write_header(&mut out, &header)?;
    write_sections(&mut out)?;
    out.flush()?;
    out.get_ref().sync_all()?;
    let path = directory.join(format!("{index:016x}.snap"));
    fs::rename(&temporary, &path)?;
    File::open(&directory)?.sync_all()?;
    // Partitions may be planted concurrently, and they share their node's marker file.
    let _guard = MARKER_LOCK.lock();
    NodeDirectory::new(node_dir.to_owned()).mark_planted()?;
    Ok(path)
}
