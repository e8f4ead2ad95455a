//! What the peers have reported about their links and replicas. With it, a process routes around its own broken link or stale
//! replica. The table is empty while all is well; `client::route_finder` fills it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use grid_core::PartitionId;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};

use super::messages::{
    SERVICE_ADMIN, SERVICE_GROUP, SERVICE_META, SERVICE_POLICY, SERVICE_REVOCATIONS,
};
use crate::node_id::NodeId;
use crate::service::wire::{
    SERVICE_EXECUTE, SERVICE_EXECUTE_GATHERED, SERVICE_EXECUTE_TRACED, SERVICE_FORWARD,
    SERVICE_FORWARD_FOR_NODE, SERVICE_LEADER_COMMAND, SERVICE_MESSAGE_BATCH, SERVICE_QUERY,
    SERVICE_QUERY_EACH, SERVICE_STATUS,
};

/// The service through which a peer forwards requests to `service`, if any. The receiver sees that peer as the sender, so no
/// listed service may depend on the sender, and those that gateways may not use have a forwarding service of their own.
pub(crate) fn forwarding_service(service: u8) -> Option<u8> {
    match service {
        SERVICE_EXECUTE
        | SERVICE_EXECUTE_GATHERED
        | SERVICE_EXECUTE_TRACED
        | SERVICE_QUERY
        | SERVICE_QUERY_EACH => Some(SERVICE_FORWARD),
        SERVICE_MESSAGE_BATCH
        | SERVICE_LEADER_COMMAND
        | SERVICE_STATUS
        | SERVICE_META
        | SERVICE_GROUP
        | SERVICE_ADMIN
        | SERVICE_POLICY
        | SERVICE_REVOCATIONS => Some(SERVICE_FORWARD_FOR_NODE),
        _ => None,
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct RouteReport {
    /// The nodes that answer the reporter, and the reporter itself.
    pub(crate) reaches: BTreeSet<NodeId>,
    /// The term and the leader of each fresh replica whose leader is among those nodes.
    pub(crate) fresh: BTreeMap<PartitionId, (u64, NodeId)>,
}

#[derive(Debug, Default)]
pub(crate) struct Routes {
    reports: RwLock<BTreeMap<NodeId, RouteReport>>,
    /// For some seconds, this process has had no route to a majority of the nodes.
    is_in_minority: AtomicBool,
    /// A request has waited for long, so its node may have been replaced as leader.
    pub(crate) has_slow_request: AtomicBool,
}

impl Routes {
    pub(crate) fn replace(&self, reports: BTreeMap<NodeId, RouteReport>) {
        *self.reports.write() = reports;
    }

    pub(crate) fn set_in_minority(&self, is_in_minority: bool) {
        self.is_in_minority.store(is_in_minority, Ordering::Relaxed);
    }

    pub(crate) fn is_in_minority(&self) -> bool {
        self.is_in_minority.load(Ordering::Relaxed)
    }

    /// The peer that forwards requests to `node`; `None` if the direct link works, or no other does.
    pub(crate) fn detour(
        &self,
        node: NodeId,
        is_responsive: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        let reports = self.reports.read();
        if reports.is_empty() || is_responsive(node) {
            return None;
        }
        let peers = reports
            .iter()
            .filter(|(_, report)| report.reaches.contains(&node));
        peers
            .map(|(peer, _)| *peer)
            .find(|peer| is_responsive(*peer))
    }

    /// The highest reported term of a group, and its leader.
    pub(crate) fn leader(&self, group: PartitionId) -> Option<(u64, NodeId)> {
        let reports = self.reports.read();
        reports
            .values()
            .filter_map(|report| report.fresh.get(&group))
            .max()
            .copied()
    }

    pub(crate) fn fresh_replicas(&self, group: PartitionId) -> Vec<NodeId> {
        let reports = self.reports.read();
        let fresh = reports
            .iter()
            .filter(|(_, report)| report.fresh.contains_key(&group));
        fresh.map(|(node, _)| *node).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::may_request;
    use super::*;

    #[test]
    fn forwarding_opens_no_further_service_to_gateways_and_takes_one_hop() {
        for service in 0..=u8::MAX {
            if let Some(forwarding) = forwarding_service(service) {
                assert_eq!(may_request(forwarding), may_request(service), "{service}");
                assert_eq!(forwarding_service(forwarding), None);
            }
        }
    }

    #[test]
    fn a_detour_replaces_only_a_broken_link_and_the_newest_leader_counts() {
        let (routes, partition) = (Routes::default(), PartitionId(0));
        let report = |reaches: &[NodeId], leader| RouteReport {
            reaches: reaches.iter().copied().collect(),
            fresh: [(partition, leader)].into(),
        };
        routes.replace([(2, report(&[2], (8, 2))), (3, report(&[3, 4], (7, 4)))].into());
        assert_eq!(routes.detour(4, |_| true), None);
        assert_eq!(routes.detour(4, |node| node != 4), Some(3));
        assert_eq!(routes.detour(4, |node| node == 2), None);
        assert_eq!(routes.leader(partition), Some((8, 2)));
    }
}
