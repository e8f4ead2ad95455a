//! Graceful removal: a node hands over its files and disconnects its clients before it is removed.
//!
//! ```text
//!   map: marked for removal, no replicas ─► RunningNode::leaving ─► handover, and `goodbye` to the clients
//!                                                                      │ RunningNode::clients_are_gone
//!   map: removed ◄── the node requests its removal ◄───────────────────┘
//! ```
//!
//! Until the removal, peers still execute commands from this node's clients. Afterwards they all reject the node. If the node
//! is unreachable, or takes too long without [saying why](NodeClient::postpone_removal), the meta leader removes it without a
//! request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use bytes::Bytes;
use futures_util::future::join_all;
use grid_core::codec;
use tokio_util::sync::CancellationToken;

use super::applier::peer_specs;
use super::map::ClusterMap;
use super::messages::{IntroductionReply, SERVICE_INTRODUCE};
use super::meta::execute_meta;
use super::space::MapCommand;
use crate::client::NodeClient;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now};

/// The entry in a node's status that makes the meta leader wait.
const ATTACHED_HANDOVER: &str = "handing_over";
/// Timeout of one request.
const REQUEST_WAIT: Duration = Duration::from_millis(3_000);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Requests this node's removal once it is drained and has no clients. Runs until stopped.
pub(crate) async fn leave(components: Arc<Components>, stop: CancellationToken) {
    let leaving = async {
        components.local_state.leaving.wait_until_requested().await;
        components.local_state.leaving.clients_gone().await;
        loop {
            let map = components.current_map();
            if map.is_some_and(|map| map.is_leaving(components.node)) {
                let command = MapCommand::Remove {
                    node: components.node,
                };
                let response =
                    execute_meta(&components, &command, monotonic_now() + REQUEST_WAIT).await;
                tracing::info!(asked = ?response, "this node has asked to be removed");
                // If the reply is lost, the peers' rejections confirm the removal.
                if let Ok(Ok(_)) = response {
                    components.note_removed();
                    std::future::pending::<()>().await;
                }
            }
            platform::pause(RETRY_PAUSE).await;
        }
    };
    stop.run_until_cancelled(leaving).await;
}

/// Whether `command` would remove a node that is still handing over its files.
pub(super) async fn interrupts_handover(components: &Components, command: &MapCommand) -> bool {
    match command {
        MapCommand::Remove { node } if components.transport.is_reachable(*node) => {
            let status = components.status_of(*node, REQUEST_WAIT).await;
            status.is_some_and(|status| status.attached.contains_key(ATTACHED_HANDOVER))
        }
        _ => false,
    }
}

impl NodeClient {
    /// Makes the meta leader wait for this node's own removal request for as long as the node answers. The caller must limit
    /// that time. A meta leader of an older build does not wait.
    pub fn postpone_removal(&self) {
        self.attach(ATTACHED_HANDOVER, || true.into());
    }

    /// Whether the disk of this removed node may be needed for a salvage. That is so if the node was removed in its absence, and
    /// some group now lacks a quorum of nodes that answer.
    #[async_recursion]
    pub async fn may_hold_last_copy(&self) -> bool {
        let components = &*self.components;
        let Some(own) = components
            .current_map()
            .filter(|map| map.holds_anything(components.node))
        else {
            return false;
        };
        let maps = fetch_maps(components, &own).await;
        let Some(newest) = maps.into_values().max_by_key(|map| map.epoch) else {
            return true;
        };
        // The members may have changed since this node last ran.
        let answering = fetch_maps(components, &newest).await.into_keys().collect();
        newest.admits(components.node, components.info.incarnation)
            || !has_quorums(&newest, &answering)
    }
}

/// Asks the members of `map` for their own maps, as a guest. A member that has lost its disk has none.
async fn fetch_maps(components: &Components, map: &ClusterMap) -> BTreeMap<NodeId, ClusterMap> {
    let table = peer_specs(
        map,
        components.node,
        &components.local_state.configured_addresses,
    );
    let mut visits = Vec::new();
    for (node, peer) in table.peers {
        for address in peer.addresses {
            visits.push(fetch_map(components, node, address));
        }
    }
    join_all(visits).await.into_iter().flatten().collect()
}

async fn fetch_map(
    components: &Components,
    node: NodeId,
    address: String,
) -> Option<(NodeId, ClusterMap)> {
    let visit = components
        .transport
        .visit(&address, SERVICE_INTRODUCE, Bytes::new(), REQUEST_WAIT);
    let reply = tokio::time::timeout(REQUEST_WAIT, Box::pin(visit))
        .await
        .ok()?
        .ok()?;
    match codec::decode::<IntroductionReply>(&reply).ok()? {
        IntroductionReply::Founded(map) => Some((node, map)),
        IntroductionReply::Blank(_) => None,
    }
}

fn has_quorums(map: &ClusterMap, answering: &BTreeSet<NodeId>) -> bool {
    map.groups.values().all(|group| {
        let present = group.holders().filter(|node| answering.contains(node));
        present.count() > group.holders().count() / 2
    })
}
