//! Rebuilds partitions offline from the directories of stopped nodes, for a grid that has lost its quorum for good.
//!
//! A partition is rebuilt from a snapshot and the *whole* log after it. A follower learns of a commit later than the
//! client does, so its uncommitted tail may hold acknowledged writes; Raft would keep that tail too if this replica won
//! an election. The tail may also hold commands whose clients never got a reply.
//!
//! A survivor's directory may be the last copy, so it is never written to. Opening a log repairs it in place, which is why
//! the log is read from a scratch copy.

use std::any::Any;
use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grid_core::{Partition, PartitionId, PartitionState, Space, SpaceKind};

use crate::cluster::META;
use crate::cluster::MapSpace;
use crate::cluster::elastic::Policy;
use crate::error::StartError;
use crate::node::identity::NodeRecord;
use crate::node_id::NodeId;
use crate::raft::{LogStore, SnapshotPosition};
use crate::replica::halt::{HaltFile, apply_caught};
use crate::snapshot::{self, Header};
use crate::storage::files;
use crate::wal::{Recovered, Wal, WalOptions};

/// Bytes of log entries that are read at once.
const READ_BYTES_MAX: usize = 4 << 20;
/// The lock file in a log's directory.
const LOG_LOCK: &str = "lock";

/// Why a directory or a replica cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SalvageError {
    /// The directory has no identity or no cluster map.
    #[error("{} is not the directory of a node that has been part of a grid", .0.display())]
    NotANode(PathBuf),
    /// A process holds the log's lock.
    #[error("the node in {} is running; stop it first", .0.display())]
    Running(PathBuf),
    /// The directory is damaged, or needs a newer build.
    #[error(transparent)]
    Directory(#[from] StartError),
    /// A file cannot be read or written.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A replica's files do not yield a valid state.
    #[error("{0}")]
    Replica(String),
}

/// The directory of a stopped node.
pub struct Survivor {
    kind: &'static dyn SpaceKind,
    directory: PathBuf,
    record: NodeRecord,
    /// The scratch copy of the log, or why it does not open.
    log: Result<(Arc<Wal>, Recovered), String>,
}

/// A partition rebuilt from one survivor's files.
pub struct Salvaged {
    /// The state after the last entry of the log.
    pub state: Box<dyn Partition>,
    /// The number of applied entries that the replica did not know to be committed.
    pub unconfirmed_entries: u64,
    /// Whether the replica was still catching up with its leader, and so may lack many entries.
    pub was_catching_up: bool,
}

impl Survivor {
    /// Opens a node's directory, and copies its log into `scratch`, which must not exist. The caller removes `scratch`
    /// after dropping the survivor.
    ///
    /// # Errors
    /// See [`SalvageError`]. A corrupt log is not an error, since the snapshots are still usable: see [`Self::log_damage`].
    pub fn open(
        kind: &'static dyn SpaceKind,
        directory: &Path,
        scratch: &Path,
    ) -> Result<Self, SalvageError> {
        let record = NodeRecord::read(directory)?;
        let record = record.ok_or_else(|| SalvageError::NotANode(directory.to_owned()))?;
        record.map.check_build(kind)?;
        let log = match copy_log(directory, scratch)? {
            true => open_log(&record, scratch),
            false => Err("it has no segments".to_owned()),
        };
        Ok(Self {
            kind,
            directory: directory.to_owned(),
            record,
            log,
        })
    }

    /// The node's identity and last cluster map.
    #[must_use]
    pub fn record(&self) -> &NodeRecord {
        &self.record
    }

    /// The reason why the log cannot be opened, if any. In that case only the snapshots are used.
    #[must_use]
    pub fn log_damage(&self) -> Option<&str> {
        self.log.as_ref().err().map(String::as_str)
    }

    /// The term and index of the newest entry of a partition here; `None` without a replica. As in a Raft election, the
    /// survivor with the greatest pair has the most complete history.
    #[must_use]
    pub fn position(&self, partition: PartitionId) -> Option<(u64, u64)> {
        let of_log = self.log_of(partition).and_then(|log| log.end().ok()?);
        let snapshots = self.snapshots(partition).into_iter();
        let of_snapshots = snapshots.map(|(position, _)| (position.term(), position.index()));
        of_snapshots.chain(of_log).max()
    }

    /// Rebuilds a partition from the newest snapshot that the log continues. Blocking.
    ///
    /// # Errors
    /// When no snapshot and log yield a valid state, or the replica had diverged from the others.
    pub fn rebuild(&self, partition: PartitionId) -> Result<Salvaged, SalvageError> {
        let directory = snapshot::directory(&self.directory, partition);
        if directory.join(snapshot::DIVERGED_FILE).exists() {
            let text = "its state had diverged from the other replicas".to_owned();
            return Err(SalvageError::Replica(text));
        }
        let snapshots = self.snapshots(partition);
        let newest_first = snapshots.iter().rev().map(|(_, path)| Some(path.as_path()));
        let from_empty_state = self.log_of(partition).map(|_| None);
        let mut first_error = None;
        for base in newest_first.chain(from_empty_state) {
            match self.rebuild_from(partition, base) {
                Ok(salvaged) => return Ok(salvaged),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        let no_data = || SalvageError::Replica("it has no snapshot and no log".to_owned());
        Err(first_error.unwrap_or_else(no_data))
    }

    /// The placement policy; `None` if the grid had none, or this node has no replica of the meta group. Blocking.
    ///
    /// # Errors
    /// As for [`Self::rebuild`].
    pub fn policy(&self) -> Result<Option<Policy>, SalvageError> {
        let policy = self.safeguards()?.unwrap_or_default().policy();
        policy.map_err(|error| SalvageError::Replica(error.to_string()))
    }

    /// `None` if this node has no replica of the meta group. Blocking.
    ///
    /// # Errors
    /// As for [`Self::rebuild`].
    pub fn safeguards(&self) -> Result<Option<crate::Safeguards>, SalvageError> {
        if self.position(META).is_none() {
            return Ok(None);
        }
        let state: Box<dyn Any> = self.rebuild(META)?.state;
        let state = state.downcast_ref::<PartitionState<MapSpace>>();
        Ok(state.map(|state| state.space().safeguards()))
    }

    fn rebuild_from(
        &self,
        partition: PartitionId,
        base: Option<&Path>,
    ) -> Result<Salvaged, SalvageError> {
        let kind = if partition == META {
            MapSpace::kind()
        } else {
            self.kind
        };
        let (mut state, first) = match base {
            Some(path) => {
                let (state, at) = snapshot::restore(kind, path, self.record.grid_id, partition)?;
                (state, at.index() + 1)
            }
            None => (kind.begin(partition), 0),
        };
        let (mut unconfirmed_entries, mut was_catching_up) = (0, false);
        if let Some(log) = self.log_of(partition) {
            let halts = HaltFile::open(&snapshot::directory(&self.directory, partition))?;
            let log = log.with_skips(Arc::new(halts));
            let committed = log.committed_index().max(state.applied_index());
            replay(kind, &log, first, &mut *state)?;
            unconfirmed_entries = state.applied_index().saturating_sub(committed);
            was_catching_up = log.is_below_floor();
        }
        state.check_invariants().map_err(SalvageError::Replica)?;
        Ok(Salvaged {
            state,
            unconfirmed_entries,
            was_catching_up,
        })
    }

    /// The partition's log, if it has or had entries here.
    fn log_of(&self, partition: PartitionId) -> Option<LogStore> {
        let (wal, recovered) = self.log.as_ref().ok()?;
        let group = recovered.groups.get(&partition.0);
        let log = LogStore::open(Arc::clone(wal), partition.0, group).ok()?;
        log.end().ok()?.map(|_| log)
    }

    /// The snapshots with a readable header, oldest first.
    fn snapshots(&self, partition: PartitionId) -> Vec<(SnapshotPosition, PathBuf)> {
        let paths =
            files::list(&snapshot::directory(&self.directory, partition)).unwrap_or_default();
        let mut found: Vec<_> = paths
            .into_iter()
            .filter(|path| has_extension(path, "snap"))
            .filter_map(|path| {
                let (header, _) = snapshot::open(&path, self.record.grid_id, partition).ok()?;
                Some((header.position, path))
            })
            .collect();
        found.sort_by_key(|(position, _)| position.index());
        found
    }
}

fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|found| found == extension)
}

/// Copies the log while holding its lock. Returns whether it has any segment.
fn copy_log(directory: &Path, scratch: &Path) -> Result<bool, SalvageError> {
    let source = directory.join("wal");
    let lock = File::open(source.join(LOG_LOCK)).ok();
    let locking = lock.as_ref().map(File::try_lock_shared);
    if matches!(locking, Some(Err(fs::TryLockError::WouldBlock))) {
        return Err(SalvageError::Running(directory.to_owned()));
    }
    fs::create_dir(scratch)?;
    let paths = files::list(&source)?;
    for path in paths.iter().filter(|path| path.is_file()) {
        if let Some(name) = path.file_name().filter(|name| *name != LOG_LOCK) {
            // Not `fs::copy`, which would keep the mode of a read-only source.
            io::copy(
                &mut File::open(path)?,
                &mut File::create(scratch.join(name))?,
            )?;
        }
    }
    Ok(paths.iter().any(|path| has_extension(path, "seg")))
}

fn open_log(record: &NodeRecord, scratch: &Path) -> Result<(Arc<Wal>, Recovered), String> {
    let opened = Wal::open(WalOptions {
        directory: scratch.to_owned(),
        grid_id: record.grid_id,
        node_id: record.node_id,
        has_manifest: record.has_manifest,
        sync: false,
        ..WalOptions::default()
    });
    let (wal, recovered) = opened.map_err(|error| error.to_string())?;
    Ok((Arc::new(wal), recovered))
}

/// Applies the log from index `next` to its end.
fn replay(
    kind: &dyn SpaceKind,
    log: &LogStore,
    mut next: u64,
    state: &mut dyn Partition,
) -> Result<(), SalvageError> {
    let Some((_, last)) = log.end()? else {
        return Ok(());
    };
    while next <= last {
        let entries = log.read_for_replay(next, last, READ_BYTES_MAX)?;
        if entries.is_empty() {
            return Err(SalvageError::Replica(format!("the log lacks entry {next}")));
        }
        for (index, payload) in entries {
            let applied = match payload {
                Some(bytes) => apply_caught(kind, state, index, &bytes).map(drop),
                None => state.apply_blank(index).map_err(Into::into),
            };
            applied.map_err(|error| SalvageError::Replica(format!("entry {index}: {error}")))?;
            next = index + 1;
        }
    }
    Ok(())
}

/// Creates an empty partition to replace a lost one.
///
/// # Errors
/// [`SalvageError::Replica`] if the space rejects a blank first entry.
pub fn empty_partition(
    kind: &dyn SpaceKind,
    partition: PartitionId,
) -> Result<Box<dyn Partition>, SalvageError> {
    let mut state = kind.begin(partition);
    // Index 0 means "nothing applied", which a snapshot cannot represent.
    let applied = state.apply_blank(1);
    applied.map_err(|error| SalvageError::Replica(error.to_string()))?;
    Ok(state)
}

/// Writes a state to `file` as a snapshot for a backup, and syncs it.
pub fn write_snapshot(state: &dyn Partition, grid_id: u128, file: File) -> io::Result<()> {
    // A placeholder: a restore rewrites the header with the voters of the new grid.
    const VOTERS: [NodeId; 1] = [1];
    let header = Header {
        format: snapshot::FORMAT,
        grid_id,
        partition: state.partition(),
        position: SnapshotPosition::founding(state.applied_index(), &VOTERS),
    };
    let mut out = BufWriter::new(file);
    snapshot::write_header(&mut out, &header)?;
    snapshot::write_sections(&*state.view(), &mut out)?;
    out.flush()?;
    out.get_ref().sync_all()
}
