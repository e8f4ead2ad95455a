//! Who leads a group, as all who route, propose or wait are told.

use crate::node_id::NodeId;

/// Who leads a partition, as this node knows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The leader, if one is known.
    pub leader: Option<NodeId>,
    /// The Raft term.
    pub term: u64,
    /// Whether it is this node.
    pub is_local: bool,
}
