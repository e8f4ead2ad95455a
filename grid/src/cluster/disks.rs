//! Detects a node that restarts with an outdated copy of its disk.
//!
//! A restored copy of a node's directory looks like a clean shutdown, but lacks the entries that the node has acknowledged and
//! the votes that it has cast since. Only its peers can detect that. WAL records are numbered consecutively, so each node
//! reports its number of synced records, and its peers remember the maximum:
//!
//! ```text
//!   node ── "my WAL has 3,000 records" ──► peer       remembers the count, and persists it
//!        ◄── "the previous maximum was …" ──  3,000 or fewer: the peer vouches for the disk
//!                                             more: the disk is outdated, and the node stops
//! ```
//!
//! Invariant: a restarted node neither accepts Raft messages nor requests votes from a peer that has not vouched for its disk.
//! So no member of a quorum that includes the node has seen a newer disk.
//!
//! Limits: an outdated disk goes undetected if the copy was made after the last report that the reachable peers received. And
//! the sole voter of a group needs no peer, so it waits for verdicts only during the startup check.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use grid_core::codec;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};

use crate::node_id::NodeId;
use crate::platform;
use crate::storage::files;

/// Format version of the stored file.
const FORMAT: u16 = 1;

/// The length of the WAL on one disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct WalLength {
    /// Identifies the disk.
    pub(super) incarnation: u64,
    /// The number of the last synced record.
    pub(super) records: u64,
}

/// A node's report of its own WAL length.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct DiskReport {
    pub(super) node: NodeId,
    pub(super) extent: WalLength,
}

/// The peers that have vouched for this node's disk since it was started.
#[derive(Debug, Default)]
pub(crate) struct DiskApprovals {
    /// The disk was empty at startup, so it cannot be outdated.
    is_new: bool,
    pub(super) peers: RwLock<BTreeSet<NodeId>>,
}

impl DiskApprovals {
    /// Starts with no peers. A new disk needs none.
    pub(crate) fn new(is_new: bool) -> Self {
        Self {
            is_new,
            peers: RwLock::default(),
        }
    }

    /// Whether this node may exchange Raft messages with `peer`.
    pub(crate) fn is_approved_by(&self, peer: NodeId) -> bool {
        self.is_new || self.peers.read().contains(&peer)
    }
}

/// The highest WAL length reported by each peer.
#[derive(Debug, Default)]
pub(crate) struct Disks {
    path: PathBuf,
    pub(super) known: Mutex<BTreeMap<NodeId, WalLength>>,
    /// Peers that last reported an outdated disk, with the length that they reported.
    outdated: Mutex<BTreeMap<NodeId, WalLength>>,
}

impl Disks {
    /// Loads the state stored at `path`. An unreadable file counts as empty, because the check is only an extra safeguard.
    pub(crate) fn open(path: PathBuf) -> Self {
        let stored = files::read(&path).map_err(|error| error.to_string());
        let known = stored.and_then(|bytes| match bytes {
            None => Ok(BTreeMap::new()),
            Some(bytes) => match codec::decode(&bytes) {
                Ok((FORMAT, known)) => Ok(known),
                Ok((found, _)) => Err(format!("format {found}")),
                Err(error) => Err(error.to_string()),
            },
        });
        let known = known.unwrap_or_else(|error| {
            tracing::warn!(file = %path.display(), error, "the record of other nodes' disks is lost");
            BTreeMap::new()
        });
        Self {
            path,
            known: Mutex::new(known),
            outdated: Mutex::default(),
        }
    }

    /// Records a report. Returns the previous maximum for that disk, or the reported count for an unknown disk.
    pub(super) fn record(&self, report: &DiskReport) -> u64 {
        let DiskReport { node, extent } = *report;
        let mut known = self.known.lock();
        let highest = known.entry(node).or_insert(extent);
        if highest.incarnation != extent.incarnation {
            *highest = extent;
        }
        let before = highest.records;
        highest.records = before.max(extent.records);
        let mut outdated = self.outdated.lock();
        if extent.records >= before {
            outdated.remove(&node);
        } else if outdated.insert(node, extent).is_none() {
            tracing::error!(
                node,
                known = before,
                has = extent.records,
                "a node came with an older disk than it had; it must not vote"
            );
        }
        before
    }

    /// A message for operators if the node's disk is outdated.
    pub(crate) fn problem(&self, node: NodeId) -> Option<String> {
        let reported = self.outdated.lock().get(&node)?.records;
        let known = self.known.lock().get(&node)?.records;
        Some(format!(
            "its disk is older than the one it had: {reported} log records of {known}; put the newer one back, or \
             give it an empty directory"
        ))
    }

    pub(super) async fn store(&self) -> std::io::Result<()> {
        let (path, known) = (self.path.clone(), self.known.lock().clone());
        let storing = platform::blocking(move || {
            let bytes = codec::encode(&(FORMAT, known)).map_err(std::io::Error::other)?;
            files::replace(&path, &bytes)
        });
        storing.await.map_err(std::io::Error::other)?
    }
}

#[cfg(not(feature = "sim"))]
#[cfg(test)]
mod tests {
    use super::*;

    fn report(incarnation: u64, records: u64) -> DiskReport {
        DiskReport {
            node: 1,
            extent: WalLength {
                incarnation,
                records,
            },
        }
    }

    #[tokio::test]
    async fn the_highest_reported_record_count_of_a_disk_is_remembered() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("disks");
        let disks = Disks::open(path.clone());
        assert_eq!(
            disks.record(&report(7, 100)),
            100,
            "the first report counts"
        );
        assert_eq!(disks.record(&report(7, 300)), 100);
        disks.store().await.expect("stored");

        let disks = Disks::open(path.clone());
        assert_eq!(disks.record(&report(7, 200)), 300, "an old disk");
        assert!(disks.problem(1).is_some_and(|text| text.contains("200")));
        assert_eq!(disks.record(&report(7, 301)), 300);
        assert_eq!(disks.problem(1), None);
        assert_eq!(disks.record(&report(8, 5)), 5, "another disk");

        std::fs::write(&path, b"rubbish").expect("written");
        assert_eq!(Disks::open(path).record(&report(7, 1)), 1);
    }
}
