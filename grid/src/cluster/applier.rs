//! Applies the cluster map to this node: updates its peers, and opens and closes its replicas.
//!
//! Each map is persisted before it is applied, so that a restarted node reopens the same replicas and knows its peers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use grid_core::{PartitionId, PartitionState, Space};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::gossip::fetch_update;
use super::map::{ClusterMap, GroupEntry, META, NodeState};
use super::meta::{learn_policy, read_map};
use super::space::MapSpace;
use super::voting_floor;
use crate::error::StartError;
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::monotonic_now;
use crate::replica::member::RaftMember;
use crate::transport::{PeerSpec, PeerTable};

/// How long to wait for a group's initial voters to open their replicas, before initializing the group anyway.
const FOUNDERS_WAIT: Duration = Duration::from_secs(3);
/// Poll interval during [`FOUNDERS_WAIT`].
const FOUNDERS_PAUSE: Duration = Duration::from_millis(20);

/// Replicas restored concurrently at startup. Each needs a core, and memory for its newest snapshot.
const OPENINGS_MAX: usize = 8;

/// Retry interval for a new replica that cannot be opened yet, because its group has no leader or the disk is full.
const OPENING_RETRY: Duration = Duration::from_millis(100);
/// Retry interval for persisting the map on a full disk.
const ROOM_RETRY: Duration = Duration::from_secs(1);

pub(crate) static JOB: JobSpec = JobSpec::internal(
    "cluster_map",
    "opens and closes replicas as the cluster map says",
);

/// Applies each new map until stopped.
pub(crate) async fn apply_maps(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let mut maps = components.map.subscribe();
    let mut epoch = components.local_state.adopted_epoch.load(Ordering::Relaxed);
    loop {
        let next = stop.run_until_cancelled(next_map(&mut maps, epoch)).await;
        let Some(Some(current)) = next else { return };
        job.working();
        match adopt(&components, &current).await {
            Ok(true) => {
                epoch = current.epoch;
                job.succeeded();
            }
            Ok(false) => {
                let pause = crate::platform::pause(OPENING_RETRY);
                if stop.run_until_cancelled(pause).await.is_none() {
                    return;
                }
            }
            Err(error) => {
                tracing::error!(%error, "the node cannot follow the cluster map");
                let text = format!("it cannot follow the cluster map: {error}");
                components.resources.failure.send_replace(Some(text));
                return;
            }
        }
    }
}

/// Waits for a map newer than `epoch`; `None` if the channel is closed. Such a map may already be present, because at startup
/// the meta replica applies entries while the other replicas are still opening.
async fn next_map(
    maps: &mut watch::Receiver<Option<Arc<ClusterMap>>>,
    epoch: u64,
) -> Option<Arc<ClusterMap>> {
    let is_newer =
        |map: &Option<Arc<ClusterMap>>| map.as_ref().is_some_and(|map| map.epoch > epoch);
    let found = maps.wait_for(is_newer).await.ok()?;
    found.clone()
}

/// Applies a map. Returns false if a replica cannot be opened yet, in which case the caller must retry.
///
/// # Errors
/// See [`StartError`]; the node must stop.
pub(crate) async fn adopt(
    components: &Arc<Components>,
    map: &Arc<ClusterMap>,
) -> Result<bool, StartError> {
    store(components, map)
        .await
        .map_err(|source| StartError::Io {
            what: "cannot store the cluster map".to_owned(),
            source,
        })?;
    let (node, incarnation) = (components.node, components.info.incarnation);
    if map.has_removed(node, incarnation) {
        components.note_removed();
        return Ok(true);
    }
    map.check_build(components.kind)?;
    components
        .resources
        .feature_level
        .store(map.rules, Ordering::Relaxed);
    // Until the upgrade is finished, gateways of the older build may still connect.
    let is_upgraded = map.rules >= components.kind.feature_level();
    components.transport.require_gateway_secret(is_upgraded);
    let peers = peer_specs(map, node, &components.local_state.configured_addresses);
    components.transport.set_peers(peers);
    if !map.admits(node, incarnation) {
        let Some(entry) = map.nodes.get(&node) else {
            return Ok(true);
        };
        if entry.returning == Some(incarnation) {
            return Ok(true);
        }
        return Err(StartError::Options(format!(
            "the grid knows node {node} by another disk; give this one an empty directory to join again"
        )));
    }
    let are_open = open_missing(components, map).await?;
    close_surplus(components, map).await;
    if map.is_leaving(node) {
        components.local_state.leaving.request();
    }
    if are_open {
        let adopted = &components.local_state.adopted_epoch;
        adopted.store(map.epoch, Ordering::Relaxed);
    }
    Ok(are_open)
}

/// Persists the map. On a full disk it retries, since space may be freed.
async fn store(components: &Components, map: &Arc<ClusterMap>) -> std::io::Result<()> {
    loop {
        let (directory, stored) = (components.storage.directory.clone(), Arc::clone(map));
        let storing = crate::platform::blocking(move || directory.store_map(&stored)).await;
        match storing.map_err(std::io::Error::other)? {
            Err(error)
                if error.kind() == std::io::ErrorKind::StorageFull
                    && !components.resources.stop.is_cancelled() =>
            {
                tracing::warn!("there is no room on the disk to store the cluster map");
                tokio::time::sleep(ROOM_RETRY).await;
            }
            stored => return stored,
        }
    }
}

/// Builds the transport's peer table: all members except `own`, with any extra configured addresses, and the removed nodes.
pub(crate) fn peer_specs(
    map: &ClusterMap,
    own: NodeId,
    configured_addresses: &BTreeMap<NodeId, String>,
) -> PeerTable {
    let peers: BTreeMap<NodeId, PeerSpec> = map
        .members()
        .filter(|(node, _)| *node != own)
        .map(|(node, entry)| {
            let mut addresses = vec![entry.peer_address.clone()];
            let given = configured_addresses.get(&node);
            addresses.extend(given.filter(|given| **given != entry.peer_address).cloned());
            let incarnation = Some(entry.incarnation);
            let spec = PeerSpec {
                addresses,
                incarnation,
            };
            (node, spec)
        })
        .collect();
    let gone = map
        .nodes
        .iter()
        .filter(|(_, entry)| entry.state == NodeState::Removed);
    PeerTable {
        peers,
        removed: gone
            .map(|(node, entry)| (*node, entry.incarnation))
            .collect(),
    }
}

/// Opens the replicas that the map assigns to this node. Returns whether all of them are now open.
async fn open_missing(components: &Arc<Components>, map: &ClusterMap) -> Result<bool, StartError> {
    let (node, incarnation) = (components.node, components.info.incarnation);
    let mut are_open = true;
    let mut missing = Vec::new();
    for (&partition, group) in &map.groups {
        if !map.is_holder(partition, node, incarnation)
            || components.replicas.group(partition).is_some()
        {
            continue;
        }
        let Some(leadership) = components.leaderships.get(&partition).cloned() else {
            return Err(StartError::Options(format!(
                "the cluster map has a partition {partition} that this grid does not have"
            )));
        };
        // On a full disk a new replica waits, so that the node goes on serving its other replicas.
        if !voting_floor::prepare(components, partition, group).await?
            || !components.resources.try_create_directory(partition)
        {
            are_open = false;
            continue;
        }
        let is_founding = group.epoch == 1;
        if partition == META {
            let opening =
                components
                    .resources
                    .open(MapSpace::kind(), partition, leadership, is_founding);
            let meta = Arc::new(opening.await?);
            components.replicas.set(META, Some(Arc::clone(&meta)));
            follow_meta(components, Arc::clone(&meta));
            if let Some(voters) = founders(node, group) {
                initialize_group(components, &meta, voters);
            }
        } else {
            missing.push((partition, leadership, is_founding));
        }
    }
    let opening = missing
        .into_iter()
        .map(|(partition, leadership, is_founding)| {
            let components = Arc::clone(components);
            async move {
                let opened = tokio::spawn(async move {
                    let Components {
                        resources, kind, ..
                    } = &*components;
                    resources
                        .open(*kind, partition, leadership, is_founding)
                        .await
                });
                let opened = opened.await;
                let opened = opened.map_err(|error| StartError::Damaged(error.to_string()))?;
                Ok::<_, StartError>((partition, Arc::new(opened?)))
            }
        });
    let mut opening = stream::iter(opening).buffered(OPENINGS_MAX);
    while let Some(opened) = opening.next().await {
        let (partition, member) = opened?;
        components
            .replicas
            .set(partition, Some(Arc::clone(&member)));
        if let Some(voters) = map
            .groups
            .get(&partition)
            .and_then(|group| founders(node, group))
        {
            initialize_group(components, &member, voters);
        }
        // A concurrent drain withdraws only the replicas that it finds from elections. The drain sets its flag before listing
        // the replicas, and this code checks the flag after adding one. So at least one side sees the other.
        if components.local_state.is_draining() {
            member.group.leave_elections();
        }
    }
    Ok(are_open)
}

/// The group's initial voters, if this node is the one that initializes the group. That happens only in the founding placement,
/// with the founding disks. Every later replica joins as a learner.
fn founders(node: NodeId, group: &GroupEntry) -> Option<BTreeSet<NodeId>> {
    let is_founding = group.epoch == 1 && group.replicas.first() == Some(&node);
    is_founding.then(|| group.replicas.iter().copied().collect())
}

/// Initializes a group once its initial voters have opened their replicas. Starting earlier would waste an election timeout.
fn initialize_group(components: &Arc<Components>, member: &RaftMember, voters: BTreeSet<NodeId>) {
    let (components, group) = (Arc::clone(components), member.group.clone());
    // A node that restarts with an old map may close this replica again at once. That is no failure.
    let stop = member.stop.clone();
    let tasks = components.resources.tasks.clone();
    tasks.spawn(async move {
        let initializing = async {
            let founders_deadline = monotonic_now() + FOUNDERS_WAIT;
            while !group.is_initialized().await
                && !has_adopted(&components, &voters).await
                && monotonic_now() < founders_deadline
            {
                tokio::time::sleep(FOUNDERS_PAUSE).await;
            }
            group.initialize(voters).await
        };
        if let Some(Err(error)) = stop.run_until_cancelled(initializing).await
            && !stop.is_cancelled()
        {
            tracing::error!(%error, "a group could not be founded");
            let text = format!("a group could not be founded: {error}");
            components.resources.failure.send_replace(Some(text));
        }
    });
}

/// Whether all of these nodes have applied the founding map.
async fn has_adopted(components: &Components, nodes: &BTreeSet<NodeId>) -> bool {
    for node in nodes {
        let adopted = if *node == components.node {
            components.local_state.adopted_epoch.load(Ordering::Relaxed)
        } else {
            fetch_update(components, *node)
                .await
                .map_or(0, |update| update.adopted_epoch)
        };
        if adopted == 0 {
            return false;
        }
    }
    true
}

/// Publishes the map, the policy, the operators and the revocations whenever the local meta replica applies entries.
fn follow_meta(components: &Arc<Components>, meta: Arc<RaftMember>) {
    static FOLLOWER: JobSpec =
        JobSpec::internal("map_follower", "publishes changes of the cluster map");
    let node = Arc::clone(components);
    let stop = meta.stop.clone();
    let task = components.jobs.run(&FOLLOWER, |job| async move {
        let mut applied = meta.replica.applied();
        let following = async {
            loop {
                if let Some(map) = read_map(&meta) {
                    node.learn_map(map);
                }
                learn_policy(&node, &meta);
                meta.replica.read_as(|state: &PartitionState<MapSpace>| {
                    node.local_state.operators.learn(state.space().operators());
                    let current = state.space().revocations();
                    let known = node.revocations.borrow().serial();
                    if current.serial() > known {
                        node.learn_revocations(current.since(known));
                    }
                });
                job.succeeded();
                if applied.changed().await.is_err() {
                    return;
                }
            }
        };
        let _: Option<()> = stop.run_until_cancelled(following).await;
        job.finish();
    });
    components.resources.tasks.spawn(task);
}

async fn close_surplus(components: &Arc<Components>, map: &ClusterMap) {
    let (node, incarnation) = (components.node, components.info.incarnation);
    let is_held = |partition: PartitionId| map.is_holder(partition, node, incarnation);
    for (partition, member) in components.replicas.all() {
        if !is_held(partition) {
            components.replicas.set(partition, None);
            log_removal(
                partition,
                components.resources.close(partition, &member).await,
            );
        }
    }
    for partition in components.resources.unopened() {
        if !is_held(partition) {
            match components.resources.close_unopened(partition).await {
                Ok(false) => {}
                Ok(true) => log_removal(partition, Ok(())),
                Err(error) => log_removal(partition, Err(error)),
            }
        }
    }
}

fn log_removal(partition: PartitionId, closed: std::io::Result<()>) {
    match closed {
        Ok(()) => tracing::info!(%partition, "a replica has left this node"),
        // The removal is retried at the next start.
        Err(error) => tracing::error!(%partition, %error, "a replica could not be removed"),
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::super::plan::initial_map;
    use super::*;

    #[test]
    fn a_map_that_arrives_before_the_wait_is_not_missed() {
        let map = |epoch| {
            let mut map = initial_map(Vec::new(), 1, 1);
            map.epoch = epoch;
            Some(Arc::new(map))
        };
        let sender = watch::Sender::new(map(5));
        let mut maps = sender.subscribe();
        let mut next = |epoch| {
            let next = next_map(&mut maps, epoch).now_or_never();
            next.map(|map| map.map(|map| map.epoch))
        };
        assert_eq!(next(4), Some(Some(5)));
        assert_eq!(next(5), None, "it waits");
        sender.send_replace(map(7));
        assert_eq!(next(5), Some(Some(7)));
        drop(sender);
        assert_eq!(next(7), Some(None), "the node has ended");
    }
}
