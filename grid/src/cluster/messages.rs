//! Service IDs and message types of the node-to-node cluster protocol.

use grid_core::{PartitionId, Timestamp};
use serde::{Deserialize, Serialize};

use super::map::{ClusterMap, NodeInfo};
use super::space::Rejection;
use super::step::GroupView;
use crate::node_id::NodeId;
use crate::raft::{MembershipChange, MembershipError};

/// Discovery, open to non-members: returns an [`IntroductionReply`].
pub(super) const SERVICE_INTRODUCE: u8 = 20;
/// A join request, open to non-members: returns a [`JoinReply`].
pub(super) const SERVICE_JOIN: u8 = 21;
/// Returns a [`GossipUpdate`] for the sender's map epoch.
pub(super) const SERVICE_GOSSIP: u8 = 22;
/// Pushes a newer cluster map.
pub(super) const SERVICE_MAP: u8 = 23;
/// Forwards a map command to the meta leader.
pub(super) const SERVICE_META: u8 = 24;
/// Reads or changes a group's Raft membership on its leader.
pub(super) const SERVICE_GROUP: u8 = 25;
/// Forwards an operator's request to the meta leader.
pub(super) const SERVICE_ADMIN: u8 = 26;
/// Returns the revocations after a given serial.
pub(super) const SERVICE_REVOCATIONS: u8 = 27;
/// Reports the sender's WAL length. Older builds do not support it.
pub(super) const SERVICE_DISK: u8 = 28;
/// Reads or changes the placement policy on the meta leader.
pub(super) const SERVICE_POLICY: u8 = 29;
/// Polls or pushes the list of operators.
pub(super) const SERVICE_OPERATORS: u8 = 46;
/// Stores a spool file. An empty payload only asks whether the node would. Older builds do not support it.
pub(super) const SERVICE_SPOOL_FILE: u8 = 60;
/// Exchanges the grid's retirement. Older builds do not support it.
pub(super) const SERVICE_RETIREMENT: u8 = 61;

/// The reply to a discovery request.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum IntroductionReply {
    /// The node has no cluster map yet.
    Blank(NodeInfo),
    /// The node's current cluster map.
    Founded(ClusterMap),
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum JoinReply {
    /// The join is recorded. The map shows whether the node is already admitted.
    Noted(ClusterMap),
    Refused(Rejection),
    /// The join could not be completed now, for example without a quorum. The node should retry.
    NotNow,
}

/// The reply to a gossip poll.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct GossipUpdate {
    /// The responder's map, if it is newer than the requester's.
    pub(crate) map: Option<ClusterMap>,
    /// The epoch of the last map that the responder has applied.
    pub(super) adopted_epoch: u64,
    /// The responder's wall clock. A gateway gets the grid time instead, which is zero while it is unknown, except from builds up to 1.0.0.
    pub(crate) clock: Timestamp,
    /// Group, leader and term, according to the responder's own replicas.
    pub(crate) leaders: Vec<(PartitionId, NodeId, u64)>,
}

/// A membership request to a group's leader.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct GroupRequest {
    pub(super) group: PartitionId,
    /// `None` only reads the membership.
    pub(super) change: Option<MembershipChange>,
}

/// The membership for a read, or `None` after a change.
pub(super) type GroupReply = Result<Option<GroupView>, MembershipError>;
