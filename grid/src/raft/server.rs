//! Serves the Raft requests of a group's other replicas: votes and appends.

use std::sync::Arc;

use futures_util::StreamExt;
use grid_core::codec;
use openraft::raft::AppendEntriesRequest;

use super::group::Group;
use super::network::{RaftEnvelope, RaftRequest};
#[cfg(feature = "planted-bugs")]
use super::types::AppendResult;
use super::types::TypeConfig;
use crate::transport::{Replier, StreamReceiver, StreamSender};

/// Decodes a peer's request and the number of the group that it addresses.
pub(crate) fn decode_envelope(payload: &[u8]) -> Option<(u32, RaftRequest)> {
    let envelope: RaftEnvelope = codec::decode(payload).ok()?;
    Some((envelope.group, envelope.request))
}

impl Group {
    /// Serves a request from another replica of this group.
    pub(crate) async fn serve(&self, request: RaftRequest, reply: Replier) {
        if matches!(request, RaftRequest::Append(_)) {
            self.contact.record();
        }
        let bytes = match request {
            RaftRequest::Append(request)
                if !request.entries.is_empty() && !self.log.wait_for_room().await =>
            {
                None
            }
            RaftRequest::Append(request) => self
                .raft
                .append_entries(request)
                .await
                .ok()
                .map(|reply| codec::encode(&reply)),
            // Deny the vote as if this replica still had its dropped entries; see [`LogStore::floor`].
            RaftRequest::Vote(request) | RaftRequest::PreVote(request)
                if self.log.must_deny_vote(request.last_log_id.as_ref()) =>
            {
                None
            }
            RaftRequest::Vote(request) => {
                self.lease.await_prior_lease_expiry().await;
                let reply = self.raft.vote(request).await;
                reply.ok().map(|reply| codec::encode(&reply))
            }
            RaftRequest::PreVote(request) => self
                .raft
                .pre_vote(request)
                .await
                .ok()
                .map(|reply| codec::encode(&reply)),
            RaftRequest::TransferLeader(_) if !self.accepts_leadership().await => None,
            RaftRequest::TransferLeader(request) => self
                .raft
                .handle_transfer_leader(request)
                .await
                .ok()
                .map(|reply| codec::encode(&reply)),
        };
        // Without a response the replier is dropped, which the peer sees as a failure.
        if let Some(Ok(bytes)) = bytes {
            reply.send(bytes.into());
        }
    }

    /// Serves a stream of append requests. If the disk is full, the stream ends without accepting the entries. The leader still
    /// gets responses to its heartbeats, and sends the entries again.
    pub(crate) async fn serve_appends(&self, sender: StreamSender, receiver: StreamReceiver) {
        let log = self.log.clone();
        let requests =
            futures_util::stream::unfold((receiver, log), |(mut receiver, log)| async move {
                let bytes = receiver.recv().await?.ok()?;
                let request: AppendEntriesRequest<TypeConfig> = codec::decode(&bytes).ok()?;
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
            let Ok(bytes) = codec::encode(&result) else {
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
        requests: impl futures_util::Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + 'static,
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
            let last = request.entries.last().map(|entry| entry.log_id);
            let early: AppendResult = Ok(last.or(request.prev_log_id));
            if forward.send(request).await.is_err() {
                return;
            }
            let Ok(bytes) = codec::encode(&early) else {
                return;
            };
            if sender.send(bytes.into()).await.is_err() {
                return;
            }
        }
    }
}
