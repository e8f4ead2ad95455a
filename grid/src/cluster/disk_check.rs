//! Reports this node's WAL length to its peers, and stops the node if a peer has seen a longer one. See [`super::disks`].

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use grid_config::WalSync;
use grid_core::codec;
use tokio_util::sync::CancellationToken;

use super::applier::peer_specs;
use super::disks::{DiskReport, WalLength};
use super::gossip;
use super::map::ClusterMap;
use super::messages::SERVICE_DISK;
use crate::error::StartError;
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now};
use crate::transport::TransportError;

/// Interval between reports.
const PERIOD: Duration = Duration::from_millis(1_000);
/// Interval between reports while some peers have not yet vouched for this disk.
const URGENT_PERIOD: Duration = Duration::from_millis(100);
/// Timeout of one report.
const ANSWER_WAIT: Duration = Duration::from_millis(1_000);
/// How long a starting node waits for its peers' verdicts before it opens its replicas. Peers that have not responded by then
/// are retried, and the node exchanges no Raft messages with them until they vouch.
const START_WAIT: Duration = Duration::from_millis(300);
/// Pause between retries during [`START_WAIT`].
const START_PAUSE: Duration = Duration::from_millis(10);
/// Retry interval for a peer whose build does not support disk reports.
const EARLIER_BUILD_PERIOD: Duration = Duration::from_secs(300);
/// How often the peers' reports are persisted.
const STORE_PERIOD: Duration = Duration::from_secs(10);

pub(crate) static JOB: JobSpec = JobSpec::new(
    "disk_reports",
    "records the other nodes' log lengths, to detect an outdated disk",
    "make the node's directory writable, and free space on its disk",
)
.every(STORE_PERIOD)
.explained_by(&["disk_full", "disk_low"]);

/// A peer's response to this node's disk report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DiskVerdict {
    Vouches,
    /// The peer's build does not track disks, which counts as vouching.
    IsEarlierBuild,
    /// The peer has seen this many records, more than the disk has.
    SawMoreRecords(u64),
}

fn report(components: &Components) -> DiskReport {
    // An unsynced WAL may lose its tail in a power failure. The operator accepted that by choosing the setting.
    let is_synced = components.resources.cluster.wal_sync == WalSync::Always;
    let synced = components.storage.wal.synced_records();
    DiskReport {
        node: components.node,
        extent: WalLength {
            incarnation: components.info.incarnation,
            records: if is_synced {
                synced.max(components.storage.accepted_loss_upto)
            } else {
                0
            },
        },
    }
}

async fn fetch_verdict(components: &Components, peer: NodeId) -> Option<DiskVerdict> {
    let mut is_ready = false;
    loop {
        let report = report(components);
        let payload = codec::encode(&report).ok()?;
        let reply = components.request(peer, SERVICE_DISK, payload, ANSWER_WAIT);
        match reply.await {
            Ok(reply) => {
                let known: u64 = codec::decode(&reply).ok()?;
                #[cfg(feature = "planted-bugs")]
                if platform::simulated::is_planted("old-disk") {
                    return Some(DiskVerdict::Vouches);
                }
                return Some(match known > report.extent.records {
                    true => DiskVerdict::SawMoreRecords(known),
                    false => DiskVerdict::Vouches,
                });
            }
            Err(TransportError::Rejected { .. }) if is_ready => {
                return Some(DiskVerdict::IsEarlierBuild);
            }
            // A peer that is still starting also rejects the request. A reply to gossip rules that out, so retry once after it.
            Err(TransportError::Rejected { .. }) => {
                gossip::fetch_update(components, peer).await?;
                is_ready = true;
            }
            Err(_) => return None,
        }
    }
}

/// Reports this node's WAL length to `peers`, and records which of them vouch. Returns the peers with an older build.
async fn report_to(components: &Components, peers: &[NodeId]) -> Result<Vec<NodeId>, StartError> {
    let pending = peers.iter().map(async |peer| {
        let peer_verdict = match fetch_verdict(components, *peer).await {
            None => return Ok(None),
            Some(DiskVerdict::SawMoreRecords(known)) => {
                return Err(StartError::OlderDisk {
                    node: components.node,
                    known,
                    found: components.storage.wal.synced_records(),
                    forgo: components.storage.directory.accepted_loss_path(),
                });
            }
            Some(peer_verdict) => peer_verdict,
        };
        components
            .resources
            .disk_approvals
            .peers
            .write()
            .insert(*peer);
        Ok((peer_verdict == DiskVerdict::IsEarlierBuild).then_some(*peer))
    });
    // Fail as soon as one peer has seen more records, without waiting for slower peers.
    let older_builds = try_join_all(pending).await?;
    Ok(older_builds.into_iter().flatten().collect())
}

fn unconfirmed_peers(components: &Components) -> Vec<NodeId> {
    let mut peers = components.nodes();
    peers.retain(|peer| {
        *peer != components.node && !components.resources.disk_approvals.is_approved_by(*peer)
    });
    peers
}

/// Checks the disk with the peers at startup, before any replica is opened.
pub(crate) async fn check(components: &Components, map: &ClusterMap) -> Result<(), StartError> {
    let peers = peer_specs(
        map,
        components.node,
        &components.local_state.configured_addresses,
    );
    components.transport.set_peers(peers);
    let deadline = tokio::time::Instant::now() + START_WAIT;
    loop {
        let unconfirmed_peers = unconfirmed_peers(components);
        if unconfirmed_peers.is_empty() || tokio::time::Instant::now() >= deadline {
            return Ok(());
        }
        let reported =
            tokio::time::timeout_at(deadline, report_to(components, &unconfirmed_peers)).await;
        reported.unwrap_or_else(|_| Ok(Vec::new()))?;
        tokio::time::sleep(START_PAUSE).await;
    }
}

/// Periodically sends disk reports and persists the peers' reports. Runs until stopped.
pub(crate) async fn exchange_disk_reports(
    components: Arc<Components>,
    stop: CancellationToken,
    job: Job,
) {
    let mut older_builds: BTreeMap<NodeId, Instant> = BTreeMap::new();
    let mut stored = (
        components.local_state.disks.known.lock().clone(),
        monotonic_now(),
    );
    let mut last_report = None;
    loop {
        let now = monotonic_now();
        older_builds
            .retain(|_, since| now.saturating_duration_since(*since) < EARLIER_BUILD_PERIOD);
        let mut peers = components.reachable();
        let is_due = last_report
            .is_none_or(|last_report| now.saturating_duration_since(last_report) >= PERIOD);
        let disk_approvals = &components.resources.disk_approvals;
        peers.retain(|peer| {
            !older_builds.contains_key(peer) && (is_due || !disk_approvals.is_approved_by(*peer))
        });
        if is_due {
            last_report = Some(now);
        }
        match stop
            .run_until_cancelled(report_to(&components, &peers))
            .await
        {
            None => break,
            Some(Ok(found)) => older_builds.extend(found.into_iter().map(|peer| (peer, now))),
            Some(Err(error)) => {
                tracing::error!(%error, "the node stops");
                components
                    .resources
                    .failure
                    .send_replace(Some(error.to_string()));
                break;
            }
        }
        if now.saturating_duration_since(stored.1) >= STORE_PERIOD {
            let known = components.local_state.disks.known.lock().clone();
            let result = match known == stored.0 {
                true => Ok(()),
                false => components.local_state.disks.store().await,
            };
            if job.report(result).is_some() {
                stored = (known, now);
            }
        }
        let is_urgent = !unconfirmed_peers(&components).is_empty();
        let pause = platform::pause(if is_urgent { URGENT_PERIOD } else { PERIOD });
        if stop.run_until_cancelled(pause).await.is_none() {
            break;
        }
    }
    job.report(components.local_state.disks.store().await);
}
