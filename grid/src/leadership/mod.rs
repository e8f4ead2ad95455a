//! Leadership of Raft groups: the current leader, balancing, leadership transfer and failover.

pub(crate) mod abstention;
pub mod balance;
pub(crate) mod balancer;
pub(crate) mod disk_fitness;
pub(crate) mod failover;
pub(crate) mod handover;
pub(crate) mod transfers;

use crate::node_id::NodeId;

/// A partition's leader and term, as this node knows them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The leader, if one is known.
    pub leader: Option<NodeId>,
    /// The Raft term.
    pub term: u64,
    /// Whether this node is the leader.
    pub is_local: bool,
}
