//! The operators' part of the client: node statuses and administrative commands.

use std::time::{Duration, Instant};

// Used to box exported futures, so that other crates do not compile them again.
use async_recursion::async_recursion;
use grid_core::{PartitionId, Timestamp, codec};
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;

use crate::client::NodeClient;
use crate::clock::GridClock;
use crate::cluster::{Deposit, Inquiry};
use crate::error::{GridError, OperationError};
use crate::health::gauges;
use crate::health::status::{NodeReport, NodeStatus, ReplicaDigest};
use crate::health::{self, GridHealth};
use crate::node_id::NodeId;
use crate::platform::{self, monotonic_now, remaining, wall_now, whole_ms};
use crate::proposer::piggyback::Urgency;
use crate::recovery::rebuild::{self, Rebuilt};
use crate::replica::member::RaftMember;
use crate::service::wire::{DigestReply, SERVICE_DIGEST, SERVICE_REBUILD, SERVICE_TAKE_SNAPSHOT};

/// The timeout for a node's status. A slower node counts as unhealthy.
const STATUS_WAIT: Duration = Duration::from_millis(2_000);
/// How long to wait, once the requested time has come, for the log to pass it and for the node to write its snapshots.
const SYNC_POINT_TIMEOUT: Duration = Duration::from_secs(3_600);

impl NodeClient {
    /// This node's current status.
    #[must_use]
    pub fn status(&self) -> NodeStatus {
        self.components.status()
    }

    /// Includes the result of `provider` in this node's status under `name`, replacing any earlier callback of that name. `provider` must
    /// not block, and must not request the status itself.
    pub fn attach(
        &self,
        name: &'static str,
        provider: impl Fn() -> serde_json::Value + Send + Sync + 'static,
    ) {
        self.components
            .attached
            .write()
            .insert(name, Box::new(provider));
    }

    /// The current result of the callback that was [attached](Self::attach) under `name`.
    #[must_use]
    pub fn attached(&self, name: &str) -> Option<serde_json::Value> {
        self.components
            .attached
            .read()
            .get(name)
            .map(|provider| provider())
    }

    /// Receives the deposits that gateways send to this node from now on. A previous receiver gets no more of them.
    #[must_use]
    pub fn deposits(&self) -> mpsc::Receiver<Deposit> {
        self.components.deposits.register_consumer()
    }

    /// Receives the requests that [`Router::inquire`](crate::Router::inquire) sends to this node from now on. A
    /// previous receiver gets no more of them.
    #[must_use]
    pub fn inquiries(&self) -> mpsc::Receiver<Inquiry> {
        self.components.inquiries.register_consumer()
    }

    /// The index of the last entry that this node's replica of a partition has applied.
    #[must_use]
    pub fn applied_index(&self, partition: PartitionId) -> Option<u64> {
        let member = self.replica(partition)?;
        member.replica.read_loaded(|state| state.applied_index())
    }

    /// The data pump's checkpoint according to this node's replica: the database has the partition up to at least this index.
    #[must_use]
    pub fn pumped_index(&self, partition: PartitionId) -> Option<u64> {
        let member = self.replica(partition)?;
        member.replica.read_loaded(|state| state.pumped_index())
    }

    /// Notes that the database has every change event up to `index`, without writing to the log. Nodes that must free log use it;
    /// see also [`Self::record_pumped`].
    pub fn note_checkpoint(&self, partition: PartitionId, index: u64) {
        // A database that is ahead of this replica may hold another history.
        if Some(index) <= self.applied_index(partition) {
            self.components
                .storage
                .checkpoints
                .lock()
                .insert(partition.0, index);
        }
    }

    /// The approximate size of the partition's entries after `index` in this node's WAL, in bytes.
    #[must_use]
    pub fn log_bytes_after(&self, partition: PartitionId, index: u64) -> u64 {
        self.components.storage.wal.bytes_after(partition.0, index)
    }

    /// Whether this node has evidence that a partition has no working leader: its own replica has none, or it reaches no
    /// replica at all.
    #[must_use]
    pub fn has_lost_leader(&self, partition: PartitionId) -> bool {
        match self.components.has_live_leader(partition) {
            Some(is_live) => !is_live,
            None => self.components.reachable_replicas(partition) == 0,
        }
    }

    /// Updates this node's gauges; call it before each scrape.
    pub fn publish_gauges(&self) {
        gauges::publish(&self.components);
    }

    /// Requests the status of all nodes concurrently. Each request times out after two seconds, or at
    /// `deadline` if that is earlier.
    #[async_recursion]
    pub async fn cluster_status(&self, deadline: Instant) -> Vec<NodeReport> {
        let wait = remaining(deadline).min(STATUS_WAIT);
        let pending = self
            .components
            .nodes()
            .into_iter()
            .map(|node_id| async move {
                if node_id == self.components.node {
                    return NodeReport {
                        node_id,
                        status: Some(self.status()),
                        round_trip_ms: Some(0),
                        clock_ahead_ms: Some(0),
                    };
                }
                let (requested_at, started) = (wall_now().as_millis(), monotonic_now());
                let status = self.components.status_of(node_id, wait).await;
                let round_trip = whole_ms(platform::since(started));
                let local_ms = requested_at.saturating_add(round_trip / 2);
                NodeReport {
                    node_id,
                    round_trip_ms: status.as_ref().map(|_| round_trip),
                    clock_ahead_ms: status
                        .as_ref()
                        .filter(|status| status.clock_ms > 0)
                        .map(|status| ahead_ms(status.clock_ms, local_ms)),
                    status,
                }
            });
        futures_util::future::join_all(pending).await
    }

    /// The state digests of a partition's replicas; `None` for one that does not answer.
    ///
    /// # Errors
    /// [`GridError::UnknownPartition`].
    #[async_recursion]
    pub async fn digests(
        &self,
        partition: PartitionId,
        deadline: Instant,
    ) -> Result<Vec<(NodeId, Option<ReplicaDigest>)>, GridError> {
        self.check_partition(partition)?;
        let holders = self.components.holders(partition);
        let pending = holders.into_iter().map(|node_id| async move {
            let reply = if node_id == self.components.node {
                match self.replica(partition) {
                    Some(member) => digest_of(&member).await,
                    None => None,
                }
            } else {
                let wait = remaining(deadline);
                let response = self
                    .components
                    .call(node_id, SERVICE_DIGEST, &partition, wait);
                response.await
            };
            let digest = reply.map(|reply| ReplicaDigest {
                node_id,
                applied_index: reply.applied_index,
                running_hash: reply.running_hash,
                digest: reply.digest,
            });
            (node_id, digest)
        });
        Ok(futures_util::future::join_all(pending).await)
    }

    /// The grid's health according to these reports.
    #[must_use]
    pub fn assess(&self, reports: &[NodeReport]) -> GridHealth {
        health::assess(reports, self.layout().partitions())
    }

    /// The nodes that hold a replica of a partition according to the cluster map, including those about to give theirs up.
    #[must_use]
    pub fn holders(&self, partition: PartitionId) -> Vec<NodeId> {
        self.components.holders(partition)
    }

    /// Rebuilds a node's replica from the leader's state. The replica keeps its Raft log and its vote.
    #[async_recursion]
    pub async fn rebuild(
        &self,
        node: NodeId,
        partition: PartitionId,
        deadline: Instant,
    ) -> Result<Rebuilt, OperationError> {
        if node == self.components.node {
            return rebuild::rebuild(&self.components, partition).await;
        }
        self.call_operation(node, SERVICE_REBUILD, partition, deadline)
            .await
    }

    /// Takes a snapshot of a node's replica at its current position, unless one exists there. Returns the snapshot's log index.
    #[async_recursion]
    pub async fn take_snapshot(
        &self,
        node: NodeId,
        partition: PartitionId,
        deadline: Instant,
    ) -> Result<u64, OperationError> {
        if node != self.components.node {
            return self
                .call_operation(node, SERVICE_TAKE_SNAPSHOT, partition, deadline)
                .await;
        }
        let member = self.replica(partition);
        rebuild::take_snapshot(&*member.ok_or(OperationError::NotHeld)?).await
    }

    /// The log index and file of the newest snapshot of this node's replica. Open the file immediately: it may
    /// be deleted once a newer snapshot exists.
    #[must_use]
    pub fn newest_snapshot(&self, partition: PartitionId) -> Option<(u64, std::path::PathBuf)> {
        let member = self.replica(partition)?;
        if member.replica.has_diverged() {
            return None;
        }
        let (position, file) = member.snapshots.newest()?;
        Some((position.index(), file.path))
    }

    /// Takes a snapshot at the future time `at`, of a partition that this node leads. Returns its log index and file. The
    /// snapshots of all partitions for the same time are consistent with each other.
    #[async_recursion]
    pub async fn snapshot_of_moment(
        &self,
        partition: PartitionId,
        at: Timestamp,
    ) -> Result<(u64, std::path::PathBuf), OperationError> {
        let member = self.replica(partition).ok_or(OperationError::NotHeld)?;
        let index = snapshot_at(&member, &self.components.resources.clock, at).await?;
        let stored = member.snapshots.oldest_from(index);
        let stored = stored.filter(|(position, _)| position.index() == index);
        let (_, file) = stored.ok_or_else(|| {
            OperationError::Failed("a newer snapshot has taken its place: try again".to_owned())
        })?;
        Ok((index, file.path))
    }

    async fn call_operation<T: DeserializeOwned>(
        &self,
        node: NodeId,
        service: u8,
        partition: PartitionId,
        deadline: Instant,
    ) -> Result<T, OperationError> {
        if !self.components.nodes().contains(&node) {
            return Err(OperationError::NotHeld);
        }
        let failed = OperationError::Failed;
        let payload = codec::encode(&partition).map_err(|error| failed(error.to_string()))?;
        let wait = remaining(deadline);
        let reply = self.components.request(node, service, payload, wait).await;
        let reply = reply.map_err(|error| match error.may_have_been_sent() {
            false => OperationError::Unreachable { node },
            // The node may still finish the operation, so this is no failure.
            true => OperationError::TimedOut,
        })?;
        codec::decode::<Result<T, OperationError>>(&reply)
            .map_err(|error| failed(error.to_string()))?
    }
}

/// Hashes a replica's whole state. Returns `None` if the state is not loaded, or cannot be encoded, which is a bug.
pub(crate) async fn digest_of(member: &RaftMember) -> Option<DigestReply> {
    let view = member.replica.read_loaded(|state| state.view())?;
    let digesting = platform::blocking(move || {
        let digest = view.digest();
        digest.map(|digest| DigestReply {
            applied_index: view.applied_index(),
            running_hash: view.hash(),
            digest,
        })
    });
    match digesting.await.ok()? {
        Ok(digest) => Some(digest),
        Err(error) => {
            tracing::error!(%error, "a state could not be digested");
            None
        }
    }
}

fn ahead_ms(remote_ms: u64, local_ms: u64) -> i64 {
    let difference = i128::from(remote_ms) - i128::from(local_ms);
    i64::try_from(difference).unwrap_or(if difference < 0 { i64::MIN } else { i64::MAX })
}

/// Takes a snapshot at the future time `at` on the partition's leader, and returns its log index.
async fn snapshot_at(
    member: &RaftMember,
    clock: &GridClock,
    at: Timestamp,
) -> Result<u64, OperationError> {
    member.check_in_service()?;
    let stored = member.replica.pending_sync_point().request(at);
    if member.replica.read(|state| state.clock()) > at {
        let text = "the partition's log has passed that moment: choose a later one";
        return Err(OperationError::Failed(text.to_owned()));
    }
    member.flush().await;
    clock
        .sleep_until(Timestamp::from_millis(at.as_millis() + 1))
        .await;
    // An idle partition would never pass `at`, so propose an entry.
    let committed = member
        .submit_pumped(0, Urgency::Immediate)
        .ok_or(OperationError::Busy)?;
    match committed.await {
        Ok(Ok(())) => {}
        Ok(Err(_)) | Err(_) => return Err(OperationError::NoLeader),
    }
    let stored = tokio::time::timeout(SYNC_POINT_TIMEOUT, stored).await;
    stored
        .map_err(|_| OperationError::TimedOut)?
        .map_err(|_| OperationError::Failed("the snapshot could not be written".to_owned()))
}
