//! The exchange through which a gateway tells its own faults from shared ones, and learns which other gateways are ready.
//!
//! ```text
//!   gateway ─ to every node: its readiness, the partitions that do not answer it ─► node
//!           ◄─ which of those partitions work there; the readiness of others ───────┘
//! ```
//!
//! A report travels as a broadcast with a prefix, which nodes of older builds acknowledge and discard.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use futures_util::future::join_all;
use grid_core::{PartitionId, codec};
use serde::{Deserialize, Serialize};

use super::gateways::SERVICE_BROADCAST;
use crate::client::Router;
use crate::node::components::Components;
use crate::service::wire::{reply_with, spawn_decoded};
use crate::transport::Replier;

pub(super) const PREFIX: &[u8] = b"readiness:";
/// In a reply's readiness, this ID says that the grid is out of service. No process has it, so older builds ignore it.
const OUT_OF_SERVICE: u64 = 0;
/// How long a node tries to confirm that a partition works. Short, because a late reply counts as none.
const CONFIRM_WAIT: Duration = Duration::from_millis(300);

#[derive(Serialize, Deserialize)]
struct Report {
    is_ready: bool,
    failing: BTreeSet<PartitionId>,
}

#[derive(Serialize, Deserialize)]
struct Reply {
    /// The readiness of the node itself and, for a standalone gateway, of the other standalone gateways.
    readiness: Vec<(u64, bool)>,
    reaches_half: bool,
    working: Vec<PartitionId>,
}

/// The result of [`Router::exchange_readiness`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct PeerReadiness {
    /// Whether this process, and each node that has answered, reaches fewer than half of the nodes.
    pub is_in_minority: bool,
    /// Those of the failing partitions for which another node has just confirmed a leader with a quorum.
    pub working: BTreeSet<PartitionId>,
    /// Whether another gateway of this kind, on a node or standalone, is ready. A load balancer often has only one kind.
    pub is_another_ready: bool,
}

/// Answers a report, given without its prefix.
pub(super) fn serve(components: &Arc<Components>, from: u64, payload: &[u8], reply: Replier) {
    spawn_decoded(components, payload, move |components, report| async move {
        reply_with(reply, &answer(&components, from, report).await);
    });
}

async fn answer(components: &Components, from: u64, report: Report) -> Reply {
    let table = &components.readiness;
    table.record(from, report.is_ready);
    let mut replicas = components.replicas.partitions();
    replicas.retain(|(partition, _)| report.failing.contains(partition));
    let confirming = replicas.into_iter().map(|(partition, member)| async move {
        let current = member.staleness.age_within(Duration::ZERO);
        tokio::time::timeout(CONFIRM_WAIT, current).await.ok()??;
        member.replica.is_in_service().then_some(partition)
    });
    let working = join_all(confirming).await.into_iter().flatten().collect();
    let (nodes, mut readiness) = (components.nodes(), table.recent());
    let is_standalone = |id: &u64| !nodes.contains(id);
    readiness
        .retain(|(id, _)| *id == components.node || (is_standalone(&from) && is_standalone(id)));
    if !components.retirement.borrow().is_serving() {
        readiness.push((OUT_OF_SERVICE, false));
    }
    Reply {
        readiness,
        reaches_half: table.reaches_half.load(Ordering::Relaxed),
        working,
    }
}

impl Router {
    /// Reports the readiness of this process's gateway to the nodes, and asks them about the partitions that do not answer it.
    /// Call it about once a second.
    #[async_recursion]
    pub async fn exchange_readiness(
        &self,
        is_ready: bool,
        failing: BTreeSet<PartitionId>,
        timeout: Duration,
    ) -> PeerReadiness {
        let (view, table) = (&self.grid_view, &self.grid_view.readiness);
        table.record(view.node, is_ready);
        let report = codec::encode(&Report { is_ready, failing }).unwrap_or_default();
        let payload = &[PREFIX, report.as_slice()].concat();
        let pending = view.reachable().into_iter().map(|node| async move {
            if !view.has_elastic_services() {
                return Some((node, None));
            }
            let reply = view.request(node, SERVICE_BROADCAST, payload.clone(), timeout);
            Some((node, codec::decode::<Reply>(&reply.await.ok()?).ok()))
        });
        let replies: Vec<_> = join_all(pending).await.into_iter().flatten().collect();
        let (nodes, is_node) = (view.nodes(), self.node().is_some());
        let reaches_half = 2 * (replies.len() + usize::from(is_node)) >= nodes.len();
        table.reaches_half.store(reaches_half, Ordering::Relaxed);
        let mut answers = replies
            .iter()
            .filter_map(|(_, reply)| reply.as_ref())
            .peekable();
        if !is_node && answers.peek().is_some() {
            view.follow_service(
                answers.all(|reply| !reply.readiness.contains(&(OUT_OF_SERVICE, false))),
            );
        }
        let mut peers = PeerReadiness {
            is_in_minority: !reaches_half,
            ..PeerReadiness::default()
        };
        for (node, reply) in replies {
            // An older build does not report its readiness.
            let reply = reply.unwrap_or_else(|| Reply {
                readiness: vec![(node, true)],
                reaches_half: false,
                working: Vec::new(),
            });
            peers.is_in_minority &= !reply.reaches_half;
            peers.working.extend(reply.working);
            for (id, is_ready) in reply.readiness {
                if id != view.node && id != OUT_OF_SERVICE {
                    table.record(id, is_ready);
                    peers.is_another_ready |= is_ready && nodes.contains(&id) == is_node;
                }
            }
        }
        peers
    }

    /// Those of [`Self::gateways`] that have not reported being unready. `is_ready` is the state of this process's gateway.
    #[must_use]
    pub fn ready_gateways(&self, is_ready: bool) -> Vec<String> {
        let (view, table) = (&self.grid_view, &self.grid_view.readiness);
        let (map, standalone) = (view.current_map(), view.gateways.with_shared_urls());
        let members = map.iter().flat_map(|map| map.members());
        let ready: BTreeSet<&String> = members
            .map(|(id, entry)| (id, &entry.gateway_address))
            .chain(standalone.iter().map(|entry| (entry.id, &entry.url)))
            .filter(|(id, _)| match *id == view.node {
                true => is_ready,
                false => !table.is_unready(*id),
            })
            .map(|(_, url)| url)
            .collect();
        let mut gateways = self.gateways();
        gateways.retain(|url| ready.contains(url));
        gateways
    }
}
