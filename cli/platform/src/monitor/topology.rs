//! The nodes and partitions as the console draws them, from the local cluster map and the nodes' reports.

use grid::elastic::GridLoad;
use grid::health::{GridHealth, HealthState};
use grid::{ClusterMap, LinkStatus, NodeId, NodeReport, NodeState, NodeStatus};
use serde::Serialize;

use crate::status::cluster;

#[derive(Debug, Serialize)]
pub(super) struct NodeView<'a> {
    id: NodeId,
    zone: &'a str,
    state: NodeState,
    /// `None` if the node did not answer.
    version: Option<&'a str>,
    /// The highest that the node's build supports.
    feature_level: Option<u16>,
    health: HealthState,
    reasons: &'a [String],
    /// The address for clients, which nodes may share.
    gateway: &'a str,
    /// The node's own listeners; `None` if it did not answer.
    url: Option<String>,
    tls_url: Option<String>,
    reports_jobs: bool,
    /// The working link with the longest round trip.
    slowest_link: Option<LinkStatus>,
}

#[derive(Debug, Serialize)]
struct Moving {
    partition: u32,
    from: Option<NodeId>,
    /// `None` once the new replica votes.
    to: Option<NodeId>,
}

#[derive(Debug, Serialize)]
pub(super) struct PartitionView<'a> {
    id: u32,
    health: HealthState,
    reasons: &'a [String],
    leader: Option<NodeId>,
    replicas: Vec<NodeId>,
    moving: Option<Moving>,
    /// `None` if the autoscaler's measurements are unavailable.
    commands_per_s: Option<u64>,
}

pub(super) fn nodes<'a>(
    map: &'a ClusterMap,
    reports: &'a [NodeReport],
    health: &'a GridHealth,
) -> Vec<NodeView<'a>> {
    let views = map.members().map(|(id, entry)| {
        let report = reports.iter().find(|report| report.node_id == id);
        let health = health.nodes.iter().find(|health| health.node_id == id);
        let status = report.and_then(|report| report.status.as_ref());
        NodeView {
            id,
            zone: &entry.zone,
            state: entry.state,
            version: status.map(|status| status.version.as_str()),
            feature_level: status.map(|status| status.rules_known),
            health: health.map_or(HealthState::Unavailable, |health| health.state),
            reasons: health.map_or(&[][..], |health| &health.reasons),
            gateway: &entry.gateway_address,
            url: status.and_then(cluster::gateway_url),
            tls_url: status.and_then(|status| cluster::gateway(status)?.tls_url),
            reports_jobs: status.is_some_and(|status| !status.jobs.is_empty()),
            slowest_link: status
                .into_iter()
                .flat_map(NodeStatus::links)
                .filter(|link| link.round_trip_us.is_some())
                .max_by_key(|link| link.round_trip_us),
        }
    });
    views.collect()
}

pub(super) fn partitions<'a>(
    map: &ClusterMap,
    health: &'a GridHealth,
    load: Option<&GridLoad>,
) -> Vec<PartitionView<'a>> {
    let views = health.partitions.iter().map(|health| {
        let group = map.groups.get(&health.partition);
        let mut replicas = health.voters.clone();
        replicas.extend(group.into_iter().flat_map(|group| &group.replicas));
        replicas.sort_unstable();
        replicas.dedup();
        let moving = group.filter(|group| !group.settled).map(|group| Moving {
            partition: health.partition.0,
            from: group.leaving.first().copied(),
            to: group
                .replicas
                .iter()
                .copied()
                .find(|node| !health.voters.contains(node)),
        });
        let load = load.and_then(|load| load.partitions.get(&health.partition));
        PartitionView {
            id: health.partition.0,
            health: health.state,
            reasons: &health.reasons,
            leader: health.leader,
            replicas,
            moving,
            commands_per_s: load.map(|load| load.commands_per_s),
        }
    });
    views.collect()
}
