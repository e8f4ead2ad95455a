//! Sends a group's Raft RPCs to its peers over the node's transport.
//!
//! Votes, heartbeats and leadership transfers are single requests. Appends use a stream, so that entries are sent while earlier
//! ones are still being synced. Snapshots use their own lane, so that they never delay a heartbeat.
//!
//! openraft sends a heartbeat as a stream of one append. Opening a stream for each would dominate an idle node's work, so
//! heartbeat clients ([`PeerPurpose::Heartbeats`]) send single requests instead.

use std::collections::VecDeque;
use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures_util::{Stream, stream};
use grid_core::codec;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{
    NetworkError, RPCError, ReplicationClosed, StreamingError, Timeout, Unreachable,
};
use openraft::network::{
    RPCOption, RPCTypes, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential,
};
use openraft::raft::{
    AppendEntriesRequest, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::storage::Snapshot;
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
#[cfg(not(feature = "sim"))]
use tokio::io::AsyncReadExt;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::acknowledgements::Acknowledgements;
use super::pacing::{FollowerProgress, PacedAppends};
use super::types::{AppendResult, SnapshotMeta, SnapshotPosition, TypeConfig, Vote, last_of};
use super::wire::{self, RaftRequest, SnapshotHeader};
use crate::cluster::disks::DiskApprovals;
use crate::platform::{self, AsyncFile, Utilisation, monotonic_now};
use crate::snapshot::SnapshotFile;
use crate::transport::{Lane, StreamReceiver, Transport, TransportError};

/// Service: one [`RaftRequest`], one reply.
pub(crate) const SERVICE_RAFT: u8 = 1;
/// Service: a stream of append requests, a reply to each.
pub(crate) const SERVICE_APPEND_STREAM: u8 = 2;
/// Service: a snapshot in chunks, acknowledged one by one.
pub(crate) const SERVICE_SNAPSHOT: u8 = 3;

/// The most unanswered append requests per peer.
const APPENDS_IN_FLIGHT_MAX: usize = 64;
const SNAPSHOT_CHUNK_BYTES: usize = 1 << 20;
/// The most unacknowledged chunks of a snapshot transfer.
const SNAPSHOT_CHUNKS_IN_FLIGHT_MAX: usize = 8;
/// A peer that sends neither a chunk, an acknowledgement nor a sign that it is installing for this long has failed.
pub(super) const SNAPSHOT_STALL: Duration = Duration::from_secs(10);
/// The minimum timeout of an append, because a peer under load may be slow to sync.
const APPEND_TIMEOUT_MIN: Duration = Duration::from_millis(2_000);

/// Creates a group's RPC clients, one per peer and purpose.
#[derive(Clone)]
pub(crate) struct PeerNetwork {
    pub(crate) transport: Transport,
    pub(crate) node: u64,
    pub(crate) group: u32,
    pub(crate) lease: Duration,
    pub(crate) acknowledged: Arc<Acknowledgements>,
    /// The peers that have vouched for this node's disk. Only their votes count.
    pub(crate) disk_approvals: Arc<DiskApprovals>,
    pub(crate) utilisation: Arc<Utilisation>,
}

impl RaftNetworkFactory<TypeConfig> for PeerNetwork {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, (): &()) -> Peer {
        self.peer(target, PeerPurpose::Everything)
    }

    async fn new_heartbeat_client(&mut self, target: u64, (): &()) -> Peer {
        self.peer(target, PeerPurpose::Heartbeats)
    }
}

impl PeerNetwork {
    fn peer(&self, target: u64, purpose: PeerPurpose) -> Peer {
        Peer {
            network: self.clone(),
            target,
            purpose,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PeerPurpose {
    /// Entries, votes and snapshots. Appends are pipelined.
    Everything,
    /// Empty appends, one at a time.
    Heartbeats,
}

/// One group's RPC client for one peer.
pub(crate) struct Peer {
    network: PeerNetwork,
    target: u64,
    purpose: PeerPurpose,
}

fn rpc_error(error: &TransportError) -> RPCError<TypeConfig> {
    match error {
        TransportError::Unreachable { .. }
        | TransportError::UnknownPeer { .. }
        | TransportError::Overloaded { .. }
        | TransportError::ShutDown => RPCError::Unreachable(Unreachable::new(error)),
        _ => RPCError::Network(NetworkError::new(error)),
    }
}

fn decoded<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, RPCError<TypeConfig>> {
    codec::decode(bytes).map_err(|error| RPCError::Network(NetworkError::new(&error)))
}

fn encoded<T: Serialize>(value: &T) -> Result<Bytes, RPCError<TypeConfig>> {
    let bytes = codec::encode(value);
    bytes
        .map(Bytes::from)
        .map_err(|error| RPCError::Network(NetworkError::new(&error)))
}

impl Peer {
    /// Fails if the peer has not vouched for this node's disk, so that its vote is not requested.
    fn check_voucher(&self) -> Result<(), RPCError<TypeConfig>> {
        let peer = self.target;
        match self.network.disk_approvals.is_approved_by(peer) {
            true => Ok(()),
            false => Err(rpc_error(&TransportError::Unreachable { peer })),
        }
    }

    async fn call<T: DeserializeOwned>(
        &self,
        request: RaftRequest,
        timeout: Duration,
    ) -> Result<T, RPCError<TypeConfig>> {
        let payload = encoded(&(self.network.group, request))?;
        let reply = self
            .network
            .transport
            .request(self.target, Lane::Control, SERVICE_RAFT, payload, timeout)
            .await
            .map_err(|error| rpc_error(&error))?;
        decoded(&reply)
    }

    fn timed_out(&self, timeout: Duration) -> RPCError<TypeConfig> {
        RPCError::Timeout(Timeout {
            action: RPCTypes::AppendEntries,
            id: self.network.node,
            target: self.target,
            timeout,
        })
    }

    async fn send_snapshot(
        &self,
        vote: Vote,
        meta: SnapshotMeta,
        snapshot: &SnapshotFile,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let io = |error: std::io::Error| StreamingError::from(NetworkError::new(&error));
        let stream_error = |error: TransportError| StreamingError::from(rpc_error(&error));
        let mut file = AsyncFile::open(&snapshot.path).await.map_err(io)?;
        let bytes = file.metadata().await.map_err(io)?.len();
        let header = SnapshotHeader {
            group: self.network.group,
            vote: vote.into(),
            position: SnapshotPosition(meta),
            bytes,
        };
        let (sender, mut receiver) = self
            .network
            .transport
            .open_stream(self.target, Lane::Bulk, SERVICE_SNAPSHOT, encoded(&header)?)
            .map_err(stream_error)?;
        let sent_bytes = metrics::counter!("grid_snapshot_sent_bytes_total");
        let mut unacknowledged = 0;
        let mut left = bytes;
        loop {
            while left > 0 && unacknowledged < SNAPSHOT_CHUNKS_IN_FLIGHT_MAX {
                let mut chunk = vec![0; SNAPSHOT_CHUNK_BYTES.min(left as usize)];
                file.read_exact(&mut chunk).await.map_err(io)?;
                left -= chunk.len() as u64;
                sent_bytes.increment(chunk.len() as u64);
                unacknowledged += 1;
                sender.send(chunk.into()).await.map_err(stream_error)?;
            }
            let reply = tokio::time::timeout(SNAPSHOT_STALL, receiver.recv())
                .await
                .map_err(|_| StreamingError::from(self.timed_out(SNAPSHOT_STALL)))?
                .ok_or_else(|| stream_error(TransportError::StreamClosed))?
                .map_err(stream_error)?;
            // An empty message acknowledges a chunk, or shows that the install goes on.
            // The final, non-empty message is the Raft response.
            if reply.is_empty() {
                unacknowledged = unacknowledged.saturating_sub(1);
            } else {
                return Ok(SnapshotResponse::new(decoded::<wire::Vote>(&reply)?.into()));
            }
        }
    }
}

/// The receiving half of an append stream. Dropping it stops the sending half.
struct AppendReplies {
    receiver: StreamReceiver,
    /// The term of each request that has no reply yet, and when it was sent.
    in_flight: Arc<Mutex<VecDeque<(u64, Instant)>>>,
    target: u64,
    acknowledged: Arc<Acknowledgements>,
    progress: Arc<FollowerProgress>,
    seconds: metrics::Histogram,
    window: Arc<Semaphore>,
    timeout: Duration,
    /// Cancelled when no more requests will be sent. The stream then ends after the last outstanding reply.
    input_ended: CancellationToken,
    stop: CancellationToken,
}

impl Drop for AppendReplies {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl AppendReplies {
    /// The next reply, or `None` when the stream has ended. The timeout applies only while a reply is outstanding.
    async fn next(&mut self) -> Option<Result<AppendResult, Option<TransportError>>> {
        loop {
            let ended = self.input_ended.is_cancelled();
            if ended && self.in_flight.lock().is_empty() {
                return None;
            }
            let received = tokio::select! {
                biased;
                received = tokio::time::timeout(self.timeout, self.receiver.recv()) => received,
                () = self.input_ended.cancelled(), if !ended => continue,
            };
            match received {
                Ok(None) => return None,
                Ok(Some(Err(error))) => return Some(Err(Some(error))),
                Ok(Some(Ok(bytes))) => {
                    // Replies come in the order of the requests.
                    let answered = self.in_flight.lock().pop_front();
                    self.window.add_permits(1);
                    let result = codec::decode::<wire::StreamReply>(&bytes)
                        .map(AppendResult::from)
                        .map_err(|_| None);
                    if let Some((term, sent)) = answered {
                        let took = platform::since(sent);
                        self.seconds.record(took.as_secs_f64());
                        if let Ok(Ok(matched)) = result {
                            self.progress.acknowledge(matched);
                            self.acknowledged.record(self.target, term, sent);
                        }
                    }
                    return Some(result);
                }
                Err(_) if self.in_flight.lock().is_empty() => {}
                Err(_) => return Some(Err(None)),
            }
        }
    }
}

impl RaftNetworkV2<TypeConfig> for Peer {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<AppendResult, RPCError<TypeConfig>> {
        let (term, sent) = (rpc.vote.leader_id.term, monotonic_now());
        let (previous, last) = (rpc.prev_log_id, last_of(&rpc));
        // openraft suggests the heartbeat interval as the timeout, but a later reply still renews the lease.
        let pending =
            self.call::<wire::AppendReply>(RaftRequest::Append(rpc.into()), self.network.lease);
        let result = pending.await?.into_result(previous, last);
        let result =
            result.ok_or_else(|| rpc_error(&TransportError::Rejected { peer: self.target }))?;
        if result.is_ok() {
            self.network.acknowledged.record(self.target, term, sent);
        }
        Ok(result)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<BoxStream<'s, Result<AppendResult, RPCError<TypeConfig>>>, RPCError<TypeConfig>>,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        if self.purpose == PeerPurpose::Heartbeats {
            return stream_append_sequential(self, input, option);
        }
        Box::pin(async move {
            let header = encoded(&self.network.group)?;
            let (sender, receiver) = self
                .network
                .transport
                .open_stream(self.target, Lane::Control, SERVICE_APPEND_STREAM, header)
                .map_err(|error| rpc_error(&error))?;
            let replies = AppendReplies {
                receiver,
                in_flight: Arc::default(),
                target: self.target,
                acknowledged: Arc::clone(&self.network.acknowledged),
                progress: Arc::default(),
                seconds: metrics::histogram!("grid_replicate_seconds"),
                window: Arc::new(Semaphore::new(APPENDS_IN_FLIGHT_MAX)),
                timeout: option.hard_ttl().max(APPEND_TIMEOUT_MIN),
                input_ended: CancellationToken::new(),
                stop: CancellationToken::new(),
            };
            let (in_flight, window) = (Arc::clone(&replies.in_flight), Arc::clone(&replies.window));
            let (stop, input_ended) = (replies.stop.clone(), replies.input_ended.clone());
            let mut input = PacedAppends::new(input, Arc::clone(&replies.progress));
            let utilisation = Arc::clone(&self.network.utilisation);
            tokio::spawn(stop.run_until_cancelled_owned(async move {
                while let Some(request) = input.next(utilisation.share()).await {
                    let Ok(permit) = window.acquire().await else {
                        return;
                    };
                    permit.forget();
                    let term = request.vote.leader_id.term;
                    in_flight.lock().push_back((term, monotonic_now()));
                    let Ok(bytes) = encoded(&wire::Append::from(request)) else {
                        return;
                    };
                    if sender.send(bytes).await.is_err() {
                        return;
                    }
                }
                input_ended.cancel();
                // Dropping the sender would end the stream before the outstanding replies are read.
                std::future::pending::<()>().await;
            }));
            let replies = stream::unfold(Some(replies), move |state| async move {
                let mut replies = state?;
                match replies.next().await? {
                    Ok(result) => {
                        let continues = result.is_ok();
                        Some((Ok(result), continues.then_some(replies)))
                    }
                    Err(error) => {
                        let error = error.unwrap_or(TransportError::StreamClosed);
                        Some((Err(rpc_error(&error)), None))
                    }
                }
            });
            let replies: BoxStream<'s, _> = Box::pin(replies);
            Ok(replies)
        })
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.check_voucher()?;
        let request = RaftRequest::Vote(rpc.into());
        let reply: wire::VoteReply = self.call(request, option.hard_ttl()).await?;
        Ok(reply.into())
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.check_voucher()?;
        let request = RaftRequest::PreVote(rpc.into());
        let reply: wire::VoteReply = self.call(request, option.hard_ttl()).await?;
        Ok(reply.into())
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot<super::types::LeaderTerm, super::types::Members, SnapshotFile>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let began = monotonic_now();
        let sent = tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.send_snapshot(vote, snapshot.meta, &snapshot.snapshot) => sent,
        };
        if sent.is_ok() {
            let took = platform::since(began);
            metrics::histogram!("grid_snapshot_transfer_seconds").record(took.as_secs_f64());
        }
        sent
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let request = RaftRequest::TransferLeader(request.into());
        let reply: Result<(), wire::TransferRejection> =
            self.call(request, option.hard_ttl()).await?;
        Ok(reply.map_err(Into::into))
    }
}
