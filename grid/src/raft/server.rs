//! Serves the Raft requests of a group's other replicas: votes and appends.

use std::sync::Arc;

use futures_util::StreamExt;
use grid_core::codec;

use super::group::Group;
use super::types::Append;
#[cfg(feature = "planted-bugs")]
use super::types::AppendResult;
use super::wire::{self, RaftRequest};
use crate::platform::monotonic_now;
use crate::transport::{Replier, StreamReceiver, StreamSender};

/// Decodes a peer's request and the number of the group that it addresses.
pub(crate) fn decode_envelope(payload: &[u8]) -> Option<(u32, RaftRequest)> {
    codec::decode(payload).ok()
}

impl Group {
    /// Serves a request from another replica of this group.
    pub(crate) async fn serve(&self, request: RaftRequest, reply: Replier) {
        // Without a response the replier is dropped, which the peer sees as a failure.
        if let Some(bytes) = self.respond(request).await {
            reply.send(bytes.into());
        }
    }

    async fn respond(&self, request: RaftRequest) -> Option<Vec<u8>> {
        let encoded = match request {
            RaftRequest::Append(request) => {
                self.contact.record();
                let request = Append::from(request);
                if !request.entries.is_empty() && !self.log.wait_for_room().await {
                    return None;
                }
                let (leader, committed) = (request.vote.leader_id.voted_for, request.leader_commit);
                let arrived_at = monotonic_now();
                let result = self.raft.append_entries(request).await.ok()?;
                if result.is_ok() {
                    self.record_heartbeat(leader, arrived_at, committed);
                }
                codec::encode(&wire::AppendReply::from(result))
            }
            // Deny the vote as if this replica still had its dropped entries; see [`LogStore::floor`].
            RaftRequest::Vote(request) | RaftRequest::PreVote(request)
                if self
                    .log
                    .must_deny_vote(request.last.map(Into::into).as_ref()) =>
            {
                return None;
            }
            RaftRequest::Vote(request) => {
                self.lease.await_prior_lease_expiry().await;
                let followed = self.raft.with_raft_state(|state| *state.vote_ref()).await;
                let reply = self
                    .raft
                    .vote(request.for_voter(followed.ok()))
                    .await
                    .ok()?;
                codec::encode(&wire::VoteReply::from(reply))
            }
            RaftRequest::PreVote(request) => {
                let reply = self.raft.pre_vote(request.for_voter(None)).await.ok()?;
                codec::encode(&wire::VoteReply::from(reply))
            }
            RaftRequest::TransferLeader(_) if !self.accepts_leadership().await => return None,
            RaftRequest::TransferLeader(request) => {
                let reply = self.raft.handle_transfer_leader(request.into()).await;
                codec::encode(&reply.ok()?.map_err(wire::TransferRejection::from))
            }
        };
        encoded.ok()
    }

    /// Serves a stream of append requests. If the disk is full, the stream ends without accepting the entries. The leader still
    /// gets responses to its heartbeats, and sends the entries again.
    pub(crate) async fn serve_appends(&self, sender: StreamSender, receiver: StreamReceiver) {
        let log = self.log.clone();
        let requests =
            futures_util::stream::unfold((receiver, log), |(mut receiver, log)| async move {
                let bytes = receiver.recv().await?.ok()?;
                let request = Append::from(codec::decode::<wire::Append>(&bytes).ok()?);
                if !request.entries.is_empty() && !log.wait_for_room().await {
                    return None;
                }
                Some((request, (receiver, log)))
            });
        let contact = Arc::clone(&self.contact);
        let requests = requests.inspect(move |_| contact.record());
        #[cfg(feature = "planted-bugs")]
        if crate::platform::simulated::is_planted("reply-before-commit") {
            return self.serve_appends_too_early(sender, requests).await;
        }
        let replies = self.raft.stream_append(requests);
        futures_util::pin_mut!(replies);
        while let Some(Ok(result)) = replies.next().await {
            let Ok(bytes) = codec::encode(&wire::StreamReply::from(result)) else {
                return;
            };
            if sender.send(bytes.into()).await.is_err() {
                return;
            }
        }
    }

    /// A planted bug: acknowledges entries on receipt, before they are checked and synced.
    #[cfg(feature = "planted-bugs")]
    async fn serve_appends_too_early(
        &self,
        sender: StreamSender,
        requests: impl futures_util::Stream<Item = Append> + Send + 'static,
    ) {
        let (forward, received) = tokio::sync::mpsc::channel(64);
        let received = futures_util::stream::unfold(received, |mut received| async move {
            Some((received.recv().await?, received))
        });
        let raft = self.raft.clone();
        tokio::spawn(async move {
            let replies = raft.stream_append(received);
            futures_util::pin_mut!(replies);
            while replies.next().await.is_some() {}
        });
        futures_util::pin_mut!(requests);
        while let Some(request) = requests.next().await {
            let early: AppendResult = Ok(super::types::last_of(&request));
            if forward.send(request).await.is_err() {
                return;
            }
            let Ok(bytes) = codec::encode(&wire::StreamReply::from(early)) else {
                return;
            };
            if sender.send(bytes.into()).await.is_err() {
                return;
            }
        }
    }
}
