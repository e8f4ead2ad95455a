//! The requests that the driver sends to nodes, and their results.
//!
//! The network between a client and a node is not simulated: a request reaches its node at once, or is lost when the node crashes.

use app_rules::{Answer, Change, Command, Query, Reply};
use grid::elastic::{LeaderPreferences, ScalingSettings};
use grid::{Answered, CommandRequest, Executed, FeedSlice, GridError, MemberAction, Read, Remedy};
use grid_core::PartitionId;

/// Matches a result to its request.
pub(crate) type RequestId = u64;

/// How long a node may take for a request, in simulated milliseconds.
pub(crate) const REQUEST_TIMEOUT_MS: u64 = 3_000;

#[derive(Clone, Debug)]
pub(crate) enum Operation {
    Execute(CommandRequest<Command>),
    Query(Query, Read),
    /// Record the pump's checkpoint.
    Pumped(u64),
    ChangeMembers(MemberAction),
    /// Read the autoscaler's state, after replacing its settings if some are given.
    Scale(Option<ScalingSettings>),
    SetLeaderPreferences(LeaderPreferences),
    /// Skip or retry the entry at this index.
    ResolveHalt(u64, Remedy),
}

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) request_id: RequestId,
    pub(crate) partition: PartitionId,
    pub(crate) operation: Operation,
}

#[derive(Clone, Debug)]
pub(crate) enum Response {
    Executed(Result<Executed<Reply>, GridError>),
    Answered(Result<Answered<Answer>, GridError>),
    Pumped,
    /// The response to an operator's request, as text.
    #[expect(dead_code, reason = "only printed in the trace")]
    Ordered(String),
    /// The node stopped while the request was in flight.
    NodeStopped,
}

/// Change events delivered by a node's feed.
#[derive(Debug)]
pub(crate) struct FeedBatch {
    pub(crate) partition: PartitionId,
    /// The feed's number on its node.
    pub(crate) feed: u64,
    /// The log index after which the subscription started.
    pub(crate) began_after: u64,
    pub(crate) slice: FeedSlice<Change>,
}
