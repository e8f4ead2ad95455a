//! The part of the cluster map that `grid doctor` needs. Each node adds it to its status, because the map's own route
//! needs a quorum, and the doctor matters most without one.

use std::collections::BTreeMap;

use grid::elastic::{LeaderPreferences, Policy};
use grid::{ClusterMap, META, NodeClient, NodeId, Router, ZoneRisk};
use serde::{Deserialize, Serialize};

use crate::status::cluster::ATTACHED_PLACEMENT;

/// One node's view of the cluster map.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Placement {
    /// Of two views, the one with the higher epoch is newer.
    pub(crate) epoch: u64,
    /// The replica count.
    pub(crate) replicas: u32,
    /// The nodes that may hold replicas, with their zones; empty for no zone.
    pub(crate) zones: BTreeMap<NodeId, String>,
    /// The nodes with a replica of the map itself.
    pub(crate) map_replicas: Vec<NodeId>,
    /// The nodes that are due to get replicas which the grid is short of, and how many.
    pub(crate) awaited_replicas: BTreeMap<NodeId, usize>,
    pub(crate) zone_risks: Vec<ZoneRisk>,
    /// Whether preferences, weights or dedicated sales make some nodes lead more partitions than others.
    pub(crate) has_uneven_leaders: bool,
}

impl Placement {
    fn of(map: &ClusterMap, policy: &Policy) -> Self {
        let eligible = map.members().filter(|(_, entry)| entry.is_eligible());
        let meta = map.groups.get(&META);
        Self {
            epoch: map.epoch,
            replicas: map.replicas,
            zones: eligible
                .map(|(node, entry)| (node, entry.zone.clone()))
                .collect(),
            map_replicas: meta.map(|group| group.replicas.clone()).unwrap_or_default(),
            awaited_replicas: map
                .members()
                .map(|(node, _)| (node, map.awaited_replicas(node).len()))
                .filter(|(_, count)| *count > 0)
                .collect(),
            zone_risks: map.zone_risks(),
            has_uneven_leaders: policy.leaders != LeaderPreferences::default()
                || !policy.weights.is_empty()
                || policy.active().any(|reservation| reservation.pin.is_some()),
        }
    }

    /// Adds the current placement to a node's status from now on.
    pub(crate) fn attach(client: &NodeClient) {
        let maps = client.cluster_map();
        let router = Router::clone(client);
        client.attach(ATTACHED_PLACEMENT, move || {
            let placement = maps
                .borrow()
                .as_deref()
                .map(|map| Self::of(map, &router.policy()));
            serde_json::to_value(placement).unwrap_or_default()
        });
    }
}
