//! Gossip: a node polls its peers round-robin for a newer cluster map, the leaders of groups that it does not hold, and their
//! clocks. It also announces changes of its own addresses, and detects its own removal.
//!
//! The meta leader pushes each new map as well. Polling recovers from a lost push.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use grid_core::Partition;
use tokio_util::sync::CancellationToken;

use super::map::{ClusterMap, GroupEntry, META};
use super::messages::{GossipUpdate, SERVICE_GOSSIP, SERVICE_REVOCATIONS};
use super::meta::{execute_meta, meta_leader};
use super::space::MapCommand;
use crate::clock::{self, LogTimes, MachineTime, NodeCounts};
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, boot_clock_now, monotonic_now, wall_now};
use crate::transport::RejectionReason;

/// Poll interval. Each round polls one peer.
const PERIOD: Duration = Duration::from_millis(1_000);
/// Poll interval while the grid time or the leader of any group is unknown.
const URGENT_PERIOD: Duration = Duration::from_millis(100);
/// Timeout of one request to a peer.
const ANSWER_WAIT: Duration = Duration::from_millis(1_000);
/// Timeout for updating this node's entry in the map.
const ANNOUNCE_WAIT: Duration = Duration::from_millis(3_000);

pub(crate) static JOB: JobSpec = JobSpec::internal(
    "gossip",
    "polls the other nodes for the cluster map, leaders and clocks",
)
.every(PERIOD);

static ANNOUNCEMENT: JobSpec = JobSpec::internal(
    "node_addresses",
    "stores the node's changed addresses and zone in the cluster map",
)
.remedy("correct what the error names, and restart the node")
.on_demand(Duration::from_secs(30));

pub(crate) async fn run_gossip(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut round = 0;
    update_grid_time(&components);
    loop {
        let leaderless = components
            .leaderships
            .values()
            .any(|known| known.borrow().leader.is_none());
        let clock = &components.resources.clock;
        // A clock jump may need an operator's confirmation, so fast polling would not help.
        let lacks_time = clock.now().is_none() && clock.jump().is_none();
        let is_urgent = leaderless || lacks_time;
        let period = if is_urgent { URGENT_PERIOD } else { PERIOD };
        if !platform::sleep_unless_stopped(period, &stop).await {
            return;
        }
        let work = async {
            notice_removal(&components);
            poll_peer(&components, round).await;
            fetch_revocations(&components, round).await;
            update_grid_time(&components);
            announce(&components).await;
        };
        if stop.run_until_cancelled(work).await.is_none() {
            return;
        }
        job.succeeded();
        round += 1;
    }
}

fn notice_removal(components: &Components) {
    let is_removed = components.nodes().into_iter().any(|node| {
        let rejection = components.transport.rejection(node);
        rejection.is_some_and(|rejection| rejection.reason == RejectionReason::Removed)
    });
    if is_removed {
        components.note_removed();
    }
}

async fn poll_peer(components: &Components, round: usize) {
    let peers = components.reachable();
    let Some(peer) = peers.get(round % peers.len().max(1)) else {
        return;
    };
    let sent_at = boot_clock_now();
    let Some(update) = fetch_update(components, *peer).await else {
        return;
    };
    let answered_at = boot_clock_now();
    let about = clock::peer_info(components, *peer).await;
    let clock = &components.resources.clock;
    clock.record(*peer, update.clock, (sent_at, answered_at), about);
    if let Some(map) = update.map {
        components.learn_map(map);
    }
    for (group, leader, term) in update.leaders {
        components.note_leader(group, Some(leader), term);
    }
}

/// Updates the grid time from the known clock readings. This needs the map, which defines the nodes whose clocks count.
fn update_grid_time(components: &Components) {
    let Some(map) = components.current_map() else {
        return;
    };
    let is_peer = |peer: NodeId| {
        let mut nodes = map.members();
        peer != components.node && nodes.any(|(node, _)| node == peer)
    };
    let own = components.node;
    let shared = map
        .groups
        .values()
        .filter(|group| group.holders().any(|node| node == own));
    let group_peers: BTreeSet<NodeId> = shared.flat_map(GroupEntry::holders).collect();
    let node_counts = NodeCounts {
        members: map.members().count(),
        group_peers: group_peers.len(),
    };
    let entries = || log_times(components);
    let clock = &components.resources.clock;
    clock.agree(MachineTime::now(), node_counts, is_peer, entries);
    clock.publish();
}

/// The newest entry timestamp and the earliest deadline across this node's replicas.
fn log_times(components: &Components) -> LogTimes {
    let replicas = components.replicas.all();
    let times = replicas.iter().map(|(_, member)| {
        let read = |state: &dyn Partition| (state.clock(), state.next_deadline());
        member.replica.read(read)
    });
    times.fold(LogTimes::default(), |all, (newest, due)| LogTimes {
        newest: all.newest.max(newest),
        due: all.due.into_iter().chain(due).min(),
    })
}

/// Polls one peer. `None` if the request fails.
pub(super) async fn fetch_update(components: &Components, peer: NodeId) -> Option<GossipUpdate> {
    let epoch = components.current_map().map_or(0, |map| map.epoch);
    components
        .call(peer, SERVICE_GOSSIP, &epoch, ANSWER_WAIT)
        .await
}

/// Updates this node's entry in the map if its addresses, zone or feature level have changed.
async fn announce(components: &Arc<Components>) {
    let Some(map) = components.current_map() else {
        return;
    };
    let is_member = map.admits(components.node, components.info.incarnation);
    // The entry cannot be updated until the meta group has a leader.
    if !is_member || components.info.is_known_to(&map) || components.leader(META).is_none() {
        return;
    }
    let command = MapCommand::Join(components.info.clone());
    match execute_meta(components, &command, monotonic_now() + ANNOUNCE_WAIT).await {
        Ok(decided) => {
            components.jobs.record(&ANNOUNCEMENT, "", &decided);
            if let Ok(epoch) = decided {
                tracing::info!(epoch, "this node has announced its addresses");
            }
        }
        Err(error) => tracing::debug!(%error, "this node's addresses could not be announced"),
    }
}

/// Builds the gossip reply for a peer whose map has this epoch.
pub(super) fn update_since(components: &Components, epoch: u64) -> GossipUpdate {
    let newer = components.current_map().filter(|map| map.epoch > epoch);
    let led = components.leaderships.iter().filter_map(|(group, known)| {
        let known = *known.borrow();
        let leader = known
            .leader
            .filter(|_| components.replicas.is_serving(*group))?;
        Some((*group, leader, known.term))
    });
    GossipUpdate {
        map: newer.map(|map| ClusterMap::clone(&map)),
        adopted_epoch: components.local_state.adopted_epoch.load(Ordering::Relaxed),
        clock: wall_now(),
        leaders: led.collect(),
    }
}

/// Fetches new revocations from the meta leader, unless this node has a current replica of the meta group.
async fn fetch_revocations(components: &Components, round: usize) {
    if components
        .replicas
        .meta()
        .is_some_and(|meta| meta.is_current())
    {
        return;
    }
    let Some(node) = meta_leader(components, round).filter(|node| *node != components.node) else {
        return;
    };
    let known = components.revocations.borrow().serial();
    let response = components.call(node, SERVICE_REVOCATIONS, &known, ANSWER_WAIT);
    if let Some(update) = response.await {
        components.learn_revocations(update);
    }
}
