//! Sends a group's Raft RPCs to its peers over the node's transport.
//!
//! Votes, heartbeats and leadership transfers are single requests. Appends use a [stream](super::append_stream), and
//! snapshots use one on the bulk lane.
//!
//! openraft sends a heartbeat as a stream of one append. Opening a stream for each would dominate an idle node's work, so
//! heartbeat clients ([`PeerPurpose::Heartbeats`]) send single requests instead.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, TryStreamExt};
use grid_core::codec;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::storage::Snapshot;
use serde::Serialize;
use serde::de::DeserializeOwned;
#[cfg(not(feature = "sim"))]
use tokio::io::AsyncReadExt;

use super::acknowledgements::Acknowledgements;
use super::append_stream::Follower;
use super::types::{AppendResult, SnapshotMeta, SnapshotPosition, TypeConfig, Vote, last_of};
use super::wire::{self, RaftRequest, SERVICE_RAFT, SERVICE_SNAPSHOT, SnapshotHeader};
use crate::cluster::disks::DiskApprovals;
use crate::platform::{self, AsyncFile, Utilisation, boot_clock_now, monotonic_now};
use crate::snapshot::SnapshotFile;
use crate::transport::{Lane, Transport, TransportError};

const SNAPSHOT_CHUNK_BYTES: usize = 128 << 10;
/// The most unacknowledged chunks of a snapshot transfer.
const SNAPSHOT_CHUNKS_IN_FLIGHT_MAX: usize = 64;
/// A peer that sends neither a chunk, an acknowledgement nor a sign that it is installing for this long has failed.
pub(super) const SNAPSHOT_STALL: Duration = Duration::from_secs(10);

/// Creates a group's RPC clients, one per peer and purpose.
#[derive(Clone)]
pub(crate) struct PeerNetwork {
    pub(crate) transport: Transport,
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
            let reply = receiver
                .reply_within(SNAPSHOT_STALL)
                .await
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

impl RaftNetworkV2<TypeConfig> for Peer {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<AppendResult, RPCError<TypeConfig>> {
        let (term, sent) = (rpc.vote.leader_id.term, boot_clock_now());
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
        let follower = Follower {
            transport: self.network.transport.clone(),
            node: self.target,
            group: self.network.group,
            acknowledged: Arc::clone(&self.network.acknowledged),
        };
        let results = follower.replicate(input, Arc::clone(&self.network.utilisation));
        let results: BoxStream<'s, _> = Box::pin(results.map_err(|error| rpc_error(&error)));
        Box::pin(std::future::ready(Ok(results)))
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
