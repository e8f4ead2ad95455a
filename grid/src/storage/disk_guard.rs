//! Monitors a node's disk. Reports the free space to the WAL, and transfers the node's leaderships away while the disk is full or
//! much slower than another node's.
//!
//! ```text
//!   free bytes ─► level ─► WAL rejects, retention frees            ┐
//!   own syncs ─► suspicious? ─► query the peers ─► slow for long? ─┴► transfer each leadership to the caught-up follower
//!                                                                     with a healthy disk and the fewest leaderships
//! ```
//!
//! A node with a disk problem still votes and runs for election: if its peers fail, a slow leader is better than none. It
//! transfers any leadership that it wins. While the disk is rated slow, the node times syncs of a small probe file, because an
//! idle WAL yields no measurements.
//!
//! One loop measures and another acts, because a measurement hangs with the disk. `leadership::disk_fitness` rates the disk, and
//! `retention` frees space.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::client::NodeClient;
use crate::cluster::META;
use crate::health::status::{DiskProblem, NodeStatus};
use crate::jobs::{Job, JobSpec};
use crate::leadership::disk_fitness::{self, SlowDiskDetector};
use crate::leadership::handover;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, fs, monotonic_now};
use crate::replica::member::RaftMember;
use crate::storage::{Storage, retention};
use crate::wal::FreeSpaceLevel;

const PERIOD: Duration = Duration::from_millis(1_000);
/// The timeout for status requests to the other nodes.
const REQUEST_WAIT: Duration = Duration::from_millis(1_000);
/// The WAL may lack its next segment for this many consecutive checks before the disk counts as full.
const LOW_SPACE_CHECKS_MAX: u32 = 3;
/// The size of the write that measures sync latency.
const PROBE_BYTES: usize = 4_096;

pub(crate) static JOB: JobSpec =
    JobSpec::internal("disk_guard", "watches the disk's space and speed");

/// Measures the free disk space and reports the resulting level to the WAL. Blocking.
pub(crate) fn check_disk_space(storage: &Storage, reserve: u64) {
    let room = fs::disk_space(storage.directory.path());
    *storage.space.lock() = room;
    if let Some(room) = room {
        storage
            .forecast
            .lock()
            .record(monotonic_now(), room.free_bytes);
    }
    let mut fullness = storage.fullness.lock();
    let (before, level) = (fullness.level, fullness.record(room, reserve));
    if level != before {
        let free_bytes = room.map_or(0, |room| room.free_bytes);
        tracing::warn!(
            ?level,
            free_bytes,
            reserve,
            "the disk's free space level has changed"
        );
    }
    storage.wal.set_disk_level(level);
}

/// Writes and syncs a small file on the WAL's disk. Returns the sync time in microseconds, or `None` on failure.
fn probe(directory: &Path) -> Option<u64> {
    let path = directory.join("disk.probe");
    let mut file = fs::File::create(&path).ok()?;
    file.write_all(&[1; PROBE_BYTES]).ok()?;
    let started = monotonic_now();
    file.sync_data().ok()?;
    let took = platform::since(started);
    // A failed removal is harmless, since each probe recreates the file.
    let _ = fs::remove_file(&path);
    u64::try_from(took.as_micros()).ok()
}

/// Checks the disk every [`PERIOD`] until `stop` is cancelled.
pub(crate) async fn run(client: NodeClient, stop: CancellationToken, job: Job) {
    let probed_us = Mutex::new(None);
    let measuring = stop.run_until_cancelled(keep_measuring(&client.components, &probed_us));
    futures_util::future::join(measuring, keep_rating(&client, &probed_us, &stop, job)).await;
}

/// Does all of the guard's file I/O. `probed_us` receives the result of the latest probe.
async fn keep_measuring(components: &Components, probed_us: &Mutex<Option<u64>>) {
    let reserve = components.resources.settings.disk_reserve_bytes;
    loop {
        platform::pause(PERIOD).await;
        let storage = Arc::clone(&components.storage);
        let mut measuring = platform::blocking(move || {
            retention::delete_freed_segments(&storage.wal);
            check_disk_space(&storage, reserve);
            let is_slow = *storage.problem.lock() == Some(DiskProblem::Slow);
            is_slow.then(|| probe(storage.directory.path())).flatten()
        });
        let measured = match tokio::time::timeout(PERIOD, &mut measuring).await {
            Ok(measured) => measured,
            Err(_) => {
                *probed_us.lock() = Some(platform::whole_ms(PERIOD) * 1_000);
                measuring.await
            }
        };
        *probed_us.lock() = measured.ok().flatten();
    }
}

async fn keep_rating(
    client: &NodeClient,
    probed_us: &Mutex<Option<u64>>,
    stop: &CancellationToken,
    job: Job,
) {
    let components = &*client.components;
    let mut low_space_checks = 0;
    let mut detector = SlowDiskDetector::new(components.resources.settings.slow_sync_ms);
    while job.next_round(PERIOD, stop).await {
        let own_us = components
            .storage
            .wal
            .stats()
            .usual_sync_us
            .or(*probed_us.lock());
        let others = check_sync_latency(client, &mut detector, own_us).await;
        let level = components.storage.fullness.lock().level;
        // A brief shortage is normal while the next segment is being prepared. A lasting one means that it cannot be created.
        let is_short = components.storage.wal.free_space_level() > FreeSpaceLevel::Plenty;
        low_space_checks = if is_short { low_space_checks + 1 } else { 0 };
        let problem = if level > FreeSpaceLevel::Plenty || low_space_checks > LOW_SPACE_CHECKS_MAX {
            Some(DiskProblem::Full)
        } else {
            detector.is_slow().then_some(DiskProblem::Slow)
        };
        let before = std::mem::replace(&mut *components.storage.problem.lock(), problem);
        if before != problem {
            tracing::warn!(
                trouble = ?problem,
                sync_us = own_us,
                "the disk's fitness to lead has changed"
            );
        }
        let Some(problem) = problem else { continue };
        if components.local_state.is_draining() || !leads_any(components) {
            continue;
        }
        let others = match others {
            Some(others) => others,
            None => peer_statuses(client).await,
        };
        let fit: Vec<NodeId> = others
            .iter()
            .filter(|other| disk_fitness::is_better(other, problem, own_us.unwrap_or(0)))
            .map(|other| other.node_id)
            .collect();
        transfer_leaderships(components, &fit).await;
    }
}

/// Rates this node's sync latency. Queries the other nodes only if the latency is suspicious.
async fn check_sync_latency(
    client: &NodeClient,
    detector: &mut SlowDiskDetector,
    own_us: Option<u64>,
) -> Option<Vec<NodeStatus>> {
    if !detector.exceeds_threshold(own_us) {
        detector.record(own_us, false);
        return None;
    }
    let others = peer_statuses(client).await;
    detector.record(
        own_us,
        disk_fitness::any_much_faster(&others, own_us.unwrap_or(0)),
    );
    Some(others)
}

async fn peer_statuses(client: &NodeClient) -> Vec<NodeStatus> {
    let own = client.node_id();
    let answers = client.cluster_status(monotonic_now() + REQUEST_WAIT).await;
    let others = answers.into_iter().filter(|report| report.node_id != own);
    others.filter_map(|report| report.status).collect()
}

fn leads_any(components: &Components) -> bool {
    let replicas = components.replicas.all();
    replicas
        .iter()
        .any(|(_, member)| member.leadership.borrow().is_local)
}

/// Transfers each leadership to the eligible node in `fit` with the fewest leaderships. The transfers run together: this node sees
/// a new leader only after it has synced its vote, which may never happen. The next check repeats those that have not begun.
async fn transfer_leaderships(components: &Components, fit: &[NodeId]) {
    let mut leads = handover::leads(components);
    let mut transfers = Vec::new();
    for (partition, member) in components.replicas.all() {
        let Some(to) = choose_successor(components, &member, fit, &leads) else {
            continue;
        };
        *leads.entry(to).or_insert(0) += u32::from(partition != META);
        metrics::counter!("grid_leaderships_moved_off_disk_total").increment(1);
        tracing::info!(%partition, to, "a leadership is moved off this node's disk");
        transfers
            .push(async move { handover::transfer_leadership(&member, components.node, to).await });
    }
    let _ = tokio::time::timeout(PERIOD, futures_util::future::join_all(transfers)).await;
}

/// Chooses the next leader for a group that this node leads.
fn choose_successor(
    components: &Components,
    member: &RaftMember,
    fit: &[NodeId],
    leads: &BTreeMap<NodeId, u32>,
) -> Option<NodeId> {
    if !member.leadership.borrow().is_local {
        return None;
    }
    let candidates = handover::candidates(components, member).into_iter();
    let rank = |node: NodeId| components.rank(member.replica.partition(), node);
    candidates
        .filter(|node| fit.contains(node))
        .min_by_key(|node| (rank(*node), leads.get(node).copied().unwrap_or(0), *node))
}
