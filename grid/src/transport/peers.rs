//! The peers that this node dials and accepts connections from.

use std::collections::BTreeMap;

use parking_lot::RwLock;

use super::handshake::{HandshakeRejection, Hello, RejectionReason, Role};

/// A peer, as recorded in the cluster map.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PeerSpec {
    /// Addresses as `host:port`, tried in turn.
    pub(crate) addresses: Vec<String>,
    /// The expected ID of the peer's disk; `None` until a cluster map specifies it.
    pub(crate) incarnation: Option<u64>,
}

/// All peers, and those that were removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PeerTable {
    /// The peers by node ID, excluding this node.
    pub(crate) peers: BTreeMap<u64, PeerSpec>,
    /// The incarnation that each removed node had when it was removed, by node ID.
    pub(crate) removed: BTreeMap<u64, u64>,
}

/// The current peer table, shared by the acceptor and the diallers.
#[derive(Debug, Default)]
pub(super) struct Peers {
    table: RwLock<PeerTable>,
}

impl Peers {
    pub(super) fn new(table: PeerTable) -> Self {
        Self {
            table: RwLock::new(table),
        }
    }

    pub(super) fn set(&self, table: PeerTable) {
        *self.table.write() = table;
    }

    /// Checks whether the sender of `hello` may connect to node `own`.
    pub(super) fn authorise(&self, own: u64, hello: &Hello) -> Result<(), HandshakeRejection> {
        match hello.role {
            Role::Guest | Role::Gateway => Ok(()),
            Role::Member => self.authorise_member(own, hello.from, hello.incarnation),
        }
    }

    /// Checks whether a node with this incarnation is a member.
    pub(super) fn authorise_member(
        &self,
        own: u64,
        node: u64,
        incarnation: u64,
    ) -> Result<(), HandshakeRejection> {
        let table = self.table.read();
        let refuse = |reason, detail: String| Err(HandshakeRejection::new(reason, detail));
        if table.removed.get(&node) == Some(&incarnation) {
            return refuse(
                RejectionReason::Removed,
                format!("node {node} was removed from the grid"),
            );
        }
        let Some(spec) = table.peers.get(&node) else {
            return refuse(
                RejectionReason::UnknownNode,
                format!("node {node} is not a member known to node {own}"),
            );
        };
        match spec.incarnation {
            Some(known) if known != incarnation => refuse(
                RejectionReason::Incarnation,
                format!(
                    "node {node} has another disk ({incarnation:016x}) than node {own} knows it by \
                     ({known:016x}); it must join again"
                ),
            ),
            _ => Ok(()),
        }
    }
}
