//! Whether a node's disk is the newest that the grid knows of it.
//!
//! An older copy of a node's directory that is put back looks like a disk that was stopped well, but it
//! lacks what the node has acknowledged since, and whom it has voted for. Nothing on it says so; the others
//! can. A log numbers its records through, so each node tells the others how many of its own are synced,
//! and they remember the most they heard:
//!
//! ```text
//!   node ── "my log has 3,000 records" ──► peer       remembers it, on its own disk too
//!        ◄── "the most I knew of is …" ───  3,000 or fewer: it vouches for the disk
//!                                           more: the disk is an old one, and the node stops
//! ```
//!
//! Invariant: a node that was started again takes no word of Raft from a peer that has not vouched for its
//! disk, and asks it for no vote. So whatever majority it becomes part of, none of that majority knows of a
//! newer disk.
//!
//! What it cannot notice: an old disk of which nobody it meets has heard more, since the copy was made
//! after their last word from it. And the only voter of a group asks nobody: it waits for the others' word
//! only as long as a start does.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use grid_config::WalSync;
use grid_core::codec;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::keeper::peer_specs;
use super::map::ClusterMap;
use super::messages::SERVICE_DISK;
use super::news;
use crate::error::StartError;
use crate::files;
use crate::members::Members;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now};
use crate::transport::TransportError;

/// How often the others are told.
const PERIOD: Duration = Duration::from_millis(1_000);
/// And while some have not vouched for this disk.
const URGENT_PERIOD: Duration = Duration::from_millis(100);
/// How long a peer may take.
const ANSWER_WAIT: Duration = Duration::from_millis(1_000);
/// How long a node that starts waits for the others' word before it opens its replicas. Those that are
/// silent are asked on, and until then it does without them.
const START_WAIT: Duration = Duration::from_millis(300);
/// The pause between two rounds of that.
const START_PAUSE: Duration = Duration::from_millis(10);
/// How often a peer is asked again whose build does not know the question.
const EARLIER_BUILD_PERIOD: Duration = Duration::from_secs(300);
/// How often what was heard is stored.
const STORE_PERIOD: Duration = Duration::from_secs(10);
/// The format of the stored file.
const FORMAT: u16 = 1;

/// How far the log on a disk has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Extent {
    /// Stands for the disk.
    incarnation: u64,
    /// The number of the last synced record.
    records: u64,
}

/// What a node says of its own disk.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct DiskReport {
    node: NodeId,
    extent: Extent,
}

/// The peers that have vouched for this node's disk since it was started.
#[derive(Debug, Default)]
pub(crate) struct Vouchers {
    /// It was empty then, so there is nothing that it could lack.
    is_new: bool,
    peers: RwLock<BTreeSet<NodeId>>,
}

impl Vouchers {
    /// Nobody yet; a new disk needs none.
    pub(crate) fn new(is_new: bool) -> Self {
        Self {
            is_new,
            peers: RwLock::default(),
        }
    }

    /// Whether this node may take part in a group together with `peer`.
    pub(crate) fn include(&self, peer: NodeId) -> bool {
        self.is_new || self.peers.read().contains(&peer)
    }
}

/// What is known of the other nodes' disks.
#[derive(Debug, Default)]
pub(crate) struct Disks {
    path: PathBuf,
    known: Mutex<BTreeMap<NodeId, Extent>>,
    /// Nodes that came with an older disk than is known, and how far that has come.
    outdated: Mutex<BTreeMap<NodeId, Extent>>,
}

impl Disks {
    /// Takes up what was stored in `path`. What cannot be read is as good as not known: it only ever helps.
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
            tracing::warn!(file = %path.display(), error, "what was known of other nodes' disks is lost");
            BTreeMap::new()
        });
        Self {
            path,
            known: Mutex::new(known),
            outdated: Mutex::default(),
        }
    }

    /// Notes how far a node's disk has come. Returns the most that was known of it.
    pub(super) fn hear(&self, report: &DiskReport) -> u64 {
        let DiskReport { node, extent } = *report;
        let mut known = self.known.lock();
        let most = known.entry(node).or_insert(extent);
        if most.incarnation != extent.incarnation {
            *most = extent;
        }
        let before = most.records;
        most.records = before.max(extent.records);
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

    /// What an operator should know of a node's disk.
    pub(crate) fn trouble(&self, node: NodeId) -> Option<String> {
        let has = self.outdated.lock().get(&node)?.records;
        let known = self.known.lock().get(&node)?.records;
        Some(format!(
            "its disk is older than the one it had: {has} log records of {known}; put the newer one back, or \
             give it an empty directory"
        ))
    }

    async fn store(&self) {
        let (path, known) = (self.path.clone(), self.known.lock().clone());
        let storing = platform::blocking(move || {
            let bytes = codec::encode(&(FORMAT, known)).map_err(std::io::Error::other)?;
            files::replace(&path, &bytes)
        });
        let stored = storing.await.map_err(std::io::Error::other);
        if let Err(error) = stored.and_then(|stored| stored) {
            tracing::warn!(%error, "what is known of other nodes' disks cannot be stored");
        }
    }
}

/// A peer's word on this node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Word {
    Vouches,
    /// It vouches for whatever comes: its build does not remember disks.
    IsEarlierBuild,
    /// It knows of so many records, which are more.
    KnowsMore(u64),
}

fn report(members: &Members) -> DiskReport {
    // A log that is not synced may lose its end in a power cut, which was accepted when that was chosen.
    let is_synced = members.opener.cluster.wal_sync == WalSync::Always;
    let synced = members.wal.synced_records();
    DiskReport {
        node: members.node,
        extent: Extent {
            incarnation: members.info.incarnation,
            records: if is_synced {
                synced.max(members.forgone_records)
            } else {
                0
            },
        },
    }
}

async fn ask(members: &Members, peer: NodeId) -> Option<Word> {
    let mut is_ready = false;
    loop {
        let report = report(members);
        let payload = codec::encode(&report).ok()?;
        let reply = members.request(peer, SERVICE_DISK, payload, ANSWER_WAIT);
        match reply.await {
            Ok(reply) => {
                let known: u64 = codec::decode(&reply).ok()?;
                #[cfg(feature = "planted-bugs")]
                if platform::simulated::is_planted("old-disk") {
                    return Some(Word::Vouches);
                }
                return Some(match known > report.extent.records {
                    true => Word::KnowsMore(known),
                    false => Word::Vouches,
                });
            }
            Err(TransportError::Rejected { .. }) if is_ready => return Some(Word::IsEarlierBuild),
            // So does a node answer that is about to start. One that answers something else is not.
            Err(TransportError::Rejected { .. }) => {
                news::ask(members, peer).await?;
                is_ready = true;
            }
            Err(_) => return None,
        }
    }
}

/// Tells these peers how far this node's disk has come, and takes their word on it. Returns those of an
/// earlier build.
async fn tell(members: &Members, peers: &[NodeId]) -> Result<Vec<NodeId>, StartError> {
    let asking = peers.iter().map(async |peer| {
        let word = match ask(members, *peer).await {
            None => return Ok(None),
            Some(Word::KnowsMore(known)) => {
                return Err(StartError::OlderDisk {
                    node: members.node,
                    known,
                    found: members.wal.synced_records(),
                    forgo: members.directory.forgone_path(),
                });
            }
            Some(word) => word,
        };
        members.opener.vouchers.peers.write().insert(*peer);
        Ok((word == Word::IsEarlierBuild).then_some(*peer))
    });
    // The first that knows more decides, however long others take.
    let earlier = try_join_all(asking).await?;
    Ok(earlier.into_iter().flatten().collect())
}

fn silent(members: &Members) -> Vec<NodeId> {
    let mut peers = members.nodes();
    peers.retain(|peer| *peer != members.node && !members.opener.vouchers.include(*peer));
    peers
}

/// Asks the others before anything is opened.
///
/// # Errors
/// [`StartError::OlderDisk`].
pub(crate) async fn check(members: &Members, map: &ClusterMap) -> Result<(), StartError> {
    let peers = peer_specs(map, members.node, &members.given_addresses);
    members.transport.set_peers(peers);
    let deadline = tokio::time::Instant::now() + START_WAIT;
    loop {
        let silent = silent(members);
        if silent.is_empty() || tokio::time::Instant::now() >= deadline {
            return Ok(());
        }
        let told = tokio::time::timeout_at(deadline, tell(members, &silent)).await;
        told.unwrap_or_else(|_| Ok(Vec::new()))?;
        tokio::time::sleep(START_PAUSE).await;
    }
}

/// Tells the others again and again, and keeps what they tell, until stopped.
pub(crate) async fn vouch(members: Arc<Members>, stop: CancellationToken) {
    let mut earlier: BTreeMap<NodeId, Instant> = BTreeMap::new();
    let mut stored = (members.disks.known.lock().clone(), monotonic_now());
    let mut told = None;
    loop {
        let now = monotonic_now();
        earlier.retain(|_, since| now.saturating_duration_since(*since) < EARLIER_BUILD_PERIOD);
        let mut peers = members.reachable();
        let is_due = told.is_none_or(|told| now.saturating_duration_since(told) >= PERIOD);
        let vouchers = &members.opener.vouchers;
        peers.retain(|peer| !earlier.contains_key(peer) && (is_due || !vouchers.include(*peer)));
        if is_due {
            told = Some(now);
        }
        match stop.run_until_cancelled(tell(&members, &peers)).await {
            None => break,
            Some(Ok(found)) => earlier.extend(found.into_iter().map(|peer| (peer, now))),
            Some(Err(error)) => {
                tracing::error!(%error, "the node stops");
                members.opener.failure.send_replace(Some(error.to_string()));
                break;
            }
        }
        if now.saturating_duration_since(stored.1) >= STORE_PERIOD {
            let known = members.disks.known.lock().clone();
            if known != stored.0 {
                members.disks.store().await;
            }
            stored = (known, now);
        }
        let is_urgent = !silent(&members).is_empty();
        let pause = platform::pause(if is_urgent { URGENT_PERIOD } else { PERIOD });
        if stop.run_until_cancelled(pause).await.is_none() {
            break;
        }
    }
    members.disks.store().await;
}

#[cfg(all(test, not(feature = "sim")))]
mod tests {
    use super::*;

    fn report(incarnation: u64, records: u64) -> DiskReport {
        DiskReport {
            node: 1,
            extent: Extent {
                incarnation,
                records,
            },
        }
    }

    #[tokio::test]
    async fn the_most_that_was_heard_of_a_disk_is_remembered() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("disks");
        let disks = Disks::open(path.clone());
        assert_eq!(disks.hear(&report(7, 100)), 100, "the first word counts");
        assert_eq!(disks.hear(&report(7, 300)), 100);
        disks.store().await;

        let disks = Disks::open(path.clone());
        assert_eq!(disks.hear(&report(7, 200)), 300, "an old disk");
        assert!(disks.trouble(1).is_some_and(|text| text.contains("200")));
        assert_eq!(disks.hear(&report(7, 301)), 300);
        assert_eq!(disks.trouble(1), None);
        assert_eq!(disks.hear(&report(8, 5)), 5, "another disk");

        std::fs::write(&path, b"rubbish").expect("written");
        assert_eq!(Disks::open(path).hear(&report(7, 1)), 1);
    }
}
