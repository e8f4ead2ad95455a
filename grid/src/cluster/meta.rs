//! Commands to the meta group, from any node.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use grid_core::{IdempotencyKey, Outcome, PartitionState, Space as _, codec};
use serde::{Deserialize, Serialize};

use super::map::{ClusterMap, META};
use super::messages::SERVICE_META;
use super::space::{MapCommand, MapReply, MapSpace, Rejection};
use crate::client::doubt::Doubt;
use crate::error::GridError;
use crate::node::components::Components;
use crate::node_id::NodeId;
use crate::platform::{monotonic_now, remaining, whole_ms};
use crate::proposer::admission::CommandClass;
use crate::proposer::command::EncodedCommand;
use crate::raft::ProposalError;
use crate::replica::member::RaftMember;

/// Timeout of one request to the meta leader.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(2_000);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A node's reply to a map command.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum MetaReply {
    Decided(MapReply),
    NotLeader(Option<NodeId>),
    /// The command may or may not have been committed.
    Unknown,
}

/// Executes a command locally, if this node leads the meta group.
pub(super) async fn execute_locally(
    components: &Components,
    command: &MapCommand,
    deadline: Instant,
) -> MetaReply {
    let Some(meta) = components.replicas.meta() else {
        return MetaReply::NotLeader(components.leader(META));
    };
    if let MapCommand::Join(info) = command
        && let Some(map) = components.current_map()
        && let Some(entry) = map.nodes.get(&info.node)
        && entry.incarnation != info.incarnation
        && (info.node == components.node || components.transport.is_reachable(info.node))
    {
        return MetaReply::Decided(Err(Rejection::InUse {
            node: info.node,
            address: entry.peer_address.clone(),
        }));
    }
    // Map commands are idempotent, so a random idempotency key is enough.
    let (Ok(key), Ok(body)) = (crate::platform::random::u64(), codec::encode(command)) else {
        return MetaReply::NotLeader(None);
    };
    let command = EncodedCommand {
        partition: META,
        key: IdempotencyKey(u128::from(key)),
        fingerprint: 0,
        class: CommandClass::Draining,
        body: Bytes::from(body),
    };
    let executing = meta.execute(command, deadline);
    let decided = executing
        .await
        .map(|decided| decided.read(|bytes| MapSpace::wire_codec().decode_outcome(bytes)));
    match decided {
        Ok(Some((Outcome::Reply { reply, .. }, _))) => MetaReply::Decided(reply),
        Err(ProposalError::NotLeader(leader)) => MetaReply::NotLeader(leader),
        // `NotLeader` makes the caller retry.
        Err(ProposalError::Overloaded { .. }) => MetaReply::NotLeader(None),
        Ok(_) | Err(ProposalError::Unknown) => MetaReply::Unknown,
    }
}

/// Executes a command on the meta leader, retrying until the deadline. Map commands are idempotent.
pub(super) async fn execute_meta(
    components: &Arc<Components>,
    command: &MapCommand,
    deadline: Instant,
) -> Result<MapReply, GridError> {
    let mut doubt = Doubt::default();
    let mut attempt = 0;
    loop {
        let timeout = remaining(deadline).min(ATTEMPT_TIMEOUT);
        let node = meta_leader(components, attempt);
        let reply = if node == Some(components.node) {
            Some(execute_locally(components, command, monotonic_now() + timeout).await)
        } else if let Some(node) = node {
            let remaining_ms = whole_ms(timeout);
            let payload =
                codec::encode(&(command, remaining_ms)).map_err(|_| GridError::Malformed)?;
            let response = components
                .request(node, SERVICE_META, payload, timeout)
                .await;
            match response {
                Ok(bytes) => Some(codec::decode(&bytes).unwrap_or(MetaReply::Unknown)),
                Err(error) => {
                    if error.may_have_been_sent() {
                        doubt.raise();
                    }
                    None
                }
            }
        } else {
            None
        };
        match reply {
            // Each attempt has its own key, so an earlier one may be the cause of this rejection.
            Some(MetaReply::Decided(Err(_))) if doubt.is_raised() => {
                return Err(GridError::OutcomeUnknown);
            }
            Some(MetaReply::Decided(reply)) => return Ok(reply),
            Some(MetaReply::NotLeader(leader)) => components.note_leader(META, leader, 0),
            Some(MetaReply::Unknown) => doubt.raise(),
            None => components.note_leader(META, None, 0),
        }
        if remaining(deadline).is_zero() {
            return Err(doubt.resolve(GridError::Unavailable));
        }
        attempt += 1;
        tokio::time::sleep(RETRY_PAUSE.min(remaining(deadline))).await;
    }
}

/// The node to try next: the meta leader if known, otherwise the reachable meta replicas in turn.
pub(super) fn meta_leader(components: &Components, attempt: usize) -> Option<NodeId> {
    if let Some(leader) = components.leader(META) {
        return Some(leader);
    }
    let holders: Vec<NodeId> = components
        .holders(META)
        .into_iter()
        .filter(|node| *node != components.node && components.transport.is_reachable(*node))
        .collect();
    holders.get(attempt % holders.len().max(1)).copied()
}

/// Reads the map from a local meta replica; `None` before the grid is founded.
pub(super) fn read_map(meta: &RaftMember) -> Option<ClusterMap> {
    let read = |state: &PartitionState<MapSpace>| state.space().map().cloned();
    meta.replica.read_as(read).flatten()
}

/// Updates the node's copy of the placement policy from a local meta replica.
pub(super) fn learn_policy(components: &Components, meta: &RaftMember) {
    let cached_serial = components.current_policy().serial;
    let newer = |state: &PartitionState<MapSpace>| {
        let stored = state.space().policy();
        (stored.serial > cached_serial).then(|| serde_json::from_str(&stored.json))
    };
    match meta.replica.read_as(newer).flatten() {
        Some(Ok(policy)) => components.learn_policy(policy),
        Some(Err(error)) => tracing::error!(%error, "the placement policy cannot be read"),
        None => {}
    }
}
