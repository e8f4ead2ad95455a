//! Bootstrap of a node with an empty disk: it founds the grid, waits for another node to found it, or joins.
//!
//! ```text
//!   query all known nodes ─┬─ one has a cluster map ─┬─ that lists this disk ─► adopt the map
//!                          │                         └─ that does not ────────► request to join, and wait
//!                          └─ all are founding nodes with empty disks ─► the lowest node ID founds the grid
//! ```
//!
//! Founding requires a reply from every founding node. So a founding node that returns with an empty disk cannot found a second
//! grid: either the other nodes report the existing grid, or they do not respond and the node waits.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::future::join_all;
use grid_core::codec;
use tokio_util::sync::CancellationToken;

use super::map::{ClusterMap, NodeInfo};
use super::messages::{IntroductionReply, JoinReply, SERVICE_INTRODUCE, SERVICE_JOIN};
use super::plan;
use super::space::Rejection;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now};
use crate::transport::{RejectionReason, VisitError};

/// Pause between two rounds of discovery requests.
const ROUND_PAUSE: Duration = Duration::from_millis(100);
/// Timeout of a discovery request.
const ANSWER_WAIT: Duration = Duration::from_millis(1_000);
const JOIN_WAIT: Duration = Duration::from_millis(6_000);
/// How long to retry a join while the node ID is in use. The previous process may still be shutting down.
const IN_USE_WAIT: Duration = Duration::from_secs(20);

/// Bootstrap configuration of a node with an empty disk.
pub(crate) struct Bootstrap {
    /// The founding nodes and their addresses. A node that is not among them joins instead.
    pub(crate) first: BTreeMap<NodeId, String>,
    /// Additional addresses to contact.
    pub(crate) seeds: Vec<String>,
    pub(crate) partitions: u32,
    pub(crate) replicas: u32,
}

/// The outcome of one discovery round.
enum BootstrapRound {
    /// The node is a member of this map.
    Admitted(ClusterMap),
    /// No result yet: retry.
    Retry,
    /// The grid has removed a node with this ID.
    Removed,
    /// Bootstrap has failed permanently, for this reason.
    Failed(String),
}

impl Bootstrap {
    /// Runs until the node is a member or is stopped. A permanent failure stops the node.
    pub(crate) async fn run(self, components: Arc<Components>, stop: CancellationToken) {
        let started = monotonic_now();
        loop {
            let round = stop.run_until_cancelled(self.round(&components, started));
            match round.await {
                None => return,
                Some(BootstrapRound::Admitted(map)) => return components.learn_map(map),
                Some(BootstrapRound::Removed) => return components.note_removed(),
                Some(BootstrapRound::Failed(why)) => {
                    components.resources.failure.send_replace(Some(why));
                    return;
                }
                Some(BootstrapRound::Retry) => {}
            }
            let pause = tokio::time::sleep(ROUND_PAUSE);
            if stop.run_until_cancelled(pause).await.is_none() {
                return;
            }
        }
    }

    /// The map of a new single-node grid, if this is the only founding node and has no seeds.
    pub(crate) fn single_node_map(&self, own: &NodeInfo) -> Option<ClusterMap> {
        let is_alone = self.first.len() == 1 && self.first.contains_key(&own.node);
        let is_alone = is_alone && self.seeds.is_empty();
        is_alone.then(|| plan::initial_map(vec![own.clone()], self.partitions, self.replicas))
    }

    fn addresses(&self, own: NodeId) -> Vec<String> {
        let first = self.first.iter().filter(|(node, _)| **node != own);
        let mut addresses: Vec<String> = first.map(|(_, address)| address.clone()).collect();
        addresses.extend(self.seeds.iter().cloned());
        addresses
    }

    async fn round(&self, components: &Arc<Components>, started: Instant) -> BootstrapRound {
        let own = &components.info;
        let addresses = self.addresses(own.node);
        let pending = addresses.iter().map(|address| async move {
            let response = components
                .transport
                .visit(address, SERVICE_INTRODUCE, Bytes::new(), ANSWER_WAIT)
                .await;
            (address, response)
        });
        let mut new_nodes = vec![own.clone()];
        let mut unanswered = 0;
        for (address, response) in join_all(pending).await {
            let reply = match response {
                Ok(reply) => codec::decode::<IntroductionReply>(&reply).ok(),
                Err(VisitError::Refused(rejection)) => {
                    tracing::warn!(address, refusal = %rejection, "a peer refuses to admit this node");
                    let is_misconfigured = matches!(
                        rejection.reason,
                        RejectionReason::GridId
                            | RejectionReason::Fingerprint
                            | RejectionReason::Version
                    );
                    // A founding node keeps retrying, because the misconfiguration may be on the other nodes and get fixed.
                    if is_misconfigured && !self.first.contains_key(&own.node) {
                        return BootstrapRound::Failed(format!("it cannot join: {rejection}"));
                    }
                    None
                }
                Err(error) => {
                    tracing::debug!(%error, "a peer does not answer");
                    None
                }
            };
            match reply {
                Some(IntroductionReply::Founded(map)) if map.admits(own.node, own.incarnation) => {
                    return BootstrapRound::Admitted(map);
                }
                Some(IntroductionReply::Founded(map)) => {
                    let awaits_readmission = map
                        .nodes
                        .get(&own.node)
                        .is_some_and(|entry| entry.returning == Some(own.incarnation));
                    return if awaits_readmission {
                        BootstrapRound::Retry
                    } else {
                        join(components, address, started).await
                    };
                }
                Some(IntroductionReply::Blank(info)) => new_nodes.push(info),
                None => unanswered += 1,
            }
        }
        // A node that did not respond may belong to an existing grid.
        if unanswered > 0 {
            return BootstrapRound::Retry;
        }
        self.found(components, new_nodes)
    }

    /// Founds the grid if all founding nodes have responded and this node has the lowest ID.
    fn found(&self, components: &Components, mut new_nodes: Vec<NodeInfo>) -> BootstrapRound {
        let own = components.info.node;
        new_nodes.retain(|info| self.first.contains_key(&info.node));
        new_nodes.sort_by_key(|info| info.node);
        new_nodes.dedup_by_key(|info| info.node);
        let is_complete = new_nodes.len() == self.first.len();
        if !is_complete || self.first.keys().next() != Some(&own) {
            return BootstrapRound::Retry;
        }
        let map = plan::initial_map(new_nodes, self.partitions, self.replicas);
        // Persist the map before publishing it. Otherwise the founder could crash and then found a second grid.
        if let Err(error) = components.storage.directory.store_map(&map) {
            return BootstrapRound::Failed(format!("it cannot store the cluster map: {error}"));
        }
        tracing::info!(nodes = self.first.len(), "the grid is founded");
        BootstrapRound::Admitted(map)
    }
}

async fn join(components: &Arc<Components>, address: &str, started: Instant) -> BootstrapRound {
    let Ok(payload) = codec::encode(&components.info) else {
        return BootstrapRound::Retry;
    };
    let response = components
        .transport
        .visit(address, SERVICE_JOIN, payload.into(), JOIN_WAIT)
        .await;
    let joined = response
        .ok()
        .and_then(|reply| codec::decode::<JoinReply>(&reply).ok());
    let own = &components.info;
    match joined {
        Some(JoinReply::Noted(map)) if map.admits(own.node, own.incarnation) => {
            BootstrapRound::Admitted(map)
        }
        Some(JoinReply::Noted(_)) => {
            tracing::info!(
                "the grid removes this node's old disk from its groups before it admits the new one"
            );
            BootstrapRound::Retry
        }
        Some(JoinReply::Refused(Rejection::InUse { .. } | Rejection::NotFounded))
            if platform::since(started) < IN_USE_WAIT =>
        {
            BootstrapRound::Retry
        }
        Some(JoinReply::Refused(Rejection::Removed { .. })) => BootstrapRound::Removed,
        Some(JoinReply::Refused(rejection)) => {
            BootstrapRound::Failed(format!("it cannot join: {rejection}"))
        }
        Some(JoinReply::NotNow) | None => BootstrapRound::Retry,
    }
}
