//! Finds out where a peer's log of a group ends.

use std::time::Duration;

use grid_core::codec;
use openraft::raft::VoteResponse;

use super::types::{LogId, TypeConfig, Vote};
use super::wire::{self, RaftRequest, SERVICE_RAFT};
use crate::node_id::NodeId;
use crate::transport::{Lane, Transport};

/// Returns the ID of `peer`'s last entry in a group. `None` if it has no entry or does not respond within `wait`.
pub(crate) async fn fetch_end_of_log(
    transport: &Transport,
    own: NodeId,
    peer: NodeId,
    group: u32,
    wait: Duration,
) -> Option<LogId> {
    fetch_vote_and_log(transport, own, peer, group, wait)
        .await?
        .1
}

/// The peer's vote and the ID of its last entry.
pub(super) async fn fetch_vote_and_log(
    transport: &Transport,
    own: NodeId,
    peer: NodeId,
    group: u32,
    wait: Duration,
) -> Option<(Vote, Option<LogId>)> {
    // A pre-vote response contains the voter's last log ID, and a pre-vote changes no state. This holds for all versions. The
    // request claims a log longer than any real one, because a candidate with a shorter log may get no response. Its term is
    // below every leader's, so no voter grants it.
    let request = RaftRequest::PreVote(wire::VoteRequest {
        vote: Vote::new(0, own).into(),
        last: Some(wire::LogId {
            term: u64::MAX,
            index: u64::MAX,
        }),
        is_transfer: false,
    });
    let payload = codec::encode(&(group, request)).ok()?;
    let reply = transport
        .request(peer, Lane::Control, SERVICE_RAFT, payload.into(), wait)
        .await;
    let reply: wire::VoteReply = codec::decode(&reply.ok()?).ok()?;
    let reply = VoteResponse::<TypeConfig>::from(reply);
    Some((reply.vote, reply.last_log_id))
}
