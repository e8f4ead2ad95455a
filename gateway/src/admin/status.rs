//! The state of every node, and the state hashes of a partition's replicas.

use axum::extract::Path;
use grid::health::GridHealth;
use grid::{NodeId, NodeReport, ReplicaDigest};
use grid_core::PartitionId;
use serde::Serialize;

use crate::connection::http::{self, HttpResult, ok};
use crate::shared::SharedState;

#[derive(Serialize)]
struct Nodes {
    /// The node that serves this request.
    node_id: NodeId,
    health: GridHealth,
    nodes: Vec<NodeReport>,
}

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Digests {
    #[schemars(with = "u32")]
    partition: PartitionId,
    /// Whether all replicas that answered at the same index have the same state.
    agree: bool,
    replicas: Vec<DigestEntry>,
}

#[derive(Serialize, schemars::JsonSchema)]
struct DigestEntry {
    node_id: NodeId,
    applied_index: Option<u64>,
    running_hash: Option<String>,
    digest: Option<String>,
}

pub(super) async fn status(shared: SharedState) -> HttpResult {
    let node = shared.node()?;
    let nodes = node.cluster_status(shared.grid.deadline()).await;
    ok(&Nodes {
        node_id: node.node_id(),
        health: node.assess(&nodes),
        nodes,
    })
}

pub(super) async fn digests(shared: SharedState, Path(partition): Path<String>) -> HttpResult {
    let partition = http::partition(&partition)?;
    let replicas = shared
        .node()?
        .digests(partition, shared.grid.deadline())
        .await?;
    ok(&Digests {
        partition,
        agree: agree(&replicas),
        replicas: replicas
            .into_iter()
            .map(|(node_id, digest)| DigestEntry {
                node_id,
                applied_index: digest.as_ref().map(|digest| digest.applied_index),
                running_hash: digest
                    .as_ref()
                    .map(|digest| digest.running_hash.to_string()),
                digest: digest.as_ref().map(|digest| digest.digest.to_string()),
            })
            .collect(),
    })
}

/// Whether no two replicas at the same index differ.
fn agree(replicas: &[(NodeId, Option<ReplicaDigest>)]) -> bool {
    let known: Vec<_> = replicas
        .iter()
        .filter_map(|(_, digest)| digest.as_ref())
        .collect();
    known.iter().enumerate().all(|(index, one)| {
        known[index + 1..].iter().all(|other| {
            one.applied_index != other.applied_index
                || (one.running_hash == other.running_hash && one.digest == other.digest)
        })
    })
}
