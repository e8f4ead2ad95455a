//! Sends batches of cross-partition messages, and reads and updates outbox jobs.

use std::sync::Arc;
use std::time::Instant;

use grid_core::relay::messages::MessageBatch;
use grid_core::relay::outbox::{JobUpdate, OutboxJob};
use grid_core::{Delivery, PartitionId, codec};
use tokio::sync::watch;

use super::await_commit;
use super::{NodeClient, Router};
use crate::error::GridError;
use crate::proposer::piggyback::Urgency;
use crate::service::wire::{BATCH_TIMEOUT, BatchAck, BatchReply, SERVICE_MESSAGE_BATCH};

/// The unfinished outbox jobs of a partition that this node leads.
#[derive(Clone, Debug)]
pub struct OpenJobs {
    /// The ID of the grid that may run the jobs, once it is set. If it is not this grid's ID, the state is a
    /// copy and its jobs are paused.
    pub grid: Option<u128>,
    /// The unfinished jobs, oldest first.
    pub errands: Vec<Arc<OutboxJob>>,
}

impl Router {
    /// Makes one attempt to deliver a batch. Returns `None` if the batch may not have arrived.
    pub(crate) async fn send_batch(
        &self,
        to: PartitionId,
        batch: MessageBatch,
    ) -> Option<BatchAck> {
        let leader = self.leader(to).ok()??;
        if leader == self.grid_view.node {
            let components = self.components.as_ref()?;
            let member = components.replicas.get(to)?;
            let accepting = member.accept_batch(&components.resources.clock, batch);
            return tokio::time::timeout(BATCH_TIMEOUT, accepting)
                .await
                .ok()?
                .ok();
        }
        let payload = codec::encode(&(to, batch)).ok()?;
        let request = self
            .grid_view
            .request(leader, SERVICE_MESSAGE_BATCH, payload, BATCH_TIMEOUT);
        let Ok(reply) = request.await else {
            self.redirect(to, Some(leader), None);
            return None;
        };
        match codec::decode(&reply).ok()? {
            BatchReply::Told(ack) => Some(ack),
            BatchReply::NotLeader(hint) => {
                self.redirect(to, Some(leader), hint);
                None
            }
            BatchReply::NotNow => None,
        }
    }
}

impl NodeClient {
    /// A partition's unfinished outbox jobs with numbers above `number`, or `None` if this node is not the leader.
    #[must_use]
    pub fn jobs_after(&self, partition: PartitionId, number: u64) -> Option<OpenJobs> {
        let member = self.replica(partition)?;
        if !member.leadership.borrow().is_local {
            return None;
        }
        member.replica.read_loaded(|state| {
            let outbox = state.post().outbox();
            OpenJobs {
                grid: outbox.grid(),
                errands: outbox.after(number).cloned().collect(),
            }
        })
    }

    /// The restore that created this grid. `None` also if this node has no loaded replica of the partition.
    #[must_use]
    pub fn restore(&self, partition: PartitionId) -> Option<grid_core::Restore> {
        let member = self.replica(partition)?;
        member.replica.read(|state| state.post().outbox().restore())
    }

    /// The outbox job with this number. Returns `None` if it is finished or dead-lettered, or if this node is not the leader.
    #[must_use]
    pub fn job(&self, partition: PartitionId, number: u64) -> Option<Arc<OutboxJob>> {
        let member = self.replica(partition)?;
        let leads = member.leadership.borrow().is_local;
        let job = member
            .replica
            .read(|state| state.post().outbox().get(number).cloned());
        job.filter(|job| leads && job.given_up.is_none())
    }

    /// The partitions whose received messages do not match those that `partition` sent. Delivery to them is suspended. The list
    /// is empty if this node does not lead `partition`.
    #[must_use]
    pub fn disagreeing(&self, partition: PartitionId) -> Vec<PartitionId> {
        let member = self.replica(partition);
        let Some(member) = member.filter(|member| member.leadership.borrow().is_local) else {
            return Vec::new();
        };
        member.replica.read(|state| {
            let messages = state.post().messages();
            messages.disagreements().map(|(with, _)| with).collect()
        })
    }

    /// Watches the total number of outbox jobs that a partition has opened. Returns `None` without a local replica.
    #[must_use]
    pub fn jobs_opened(&self, partition: PartitionId) -> Option<watch::Receiver<u64>> {
        Some(self.replica(partition)?.replica.jobs_opened())
    }

    /// Commits a job's result, or an operator's decision about the outbox, to a partition that this node leads.
    pub async fn update_job(
        &self,
        partition: PartitionId,
        update: JobUpdate,
        deadline: Instant,
    ) -> Result<(), GridError> {
        let delivery = (Delivery::Errand(update), Urgency::Immediate);
        self.deliver(partition, delivery, deadline).await
    }

    /// Like [`Self::update_job`], but in a busy partition the result waits up to 50 ms for the next log entry.
    pub async fn update_job_piggybacked(
        &self,
        partition: PartitionId,
        update: JobUpdate,
        deadline: Instant,
    ) -> Result<(), GridError> {
        let delivery = (Delivery::Errand(update), Urgency::Gathered);
        self.deliver(partition, delivery, deadline).await
    }

    /// Like [`Self::update_job`], for a result that no caller waits for. It joins the partition's next entry, or gets one within
    /// two seconds. It is lost if this node fails before then, or loses the partition without a handover.
    ///
    /// # Errors
    /// This node does not lead the partition, or cannot accept the update now.
    pub fn queue_job_update(
        &self,
        partition: PartitionId,
        update: JobUpdate,
    ) -> Result<(), GridError> {
        let member = self.replica(partition).ok_or(GridError::UnknownPartition)?;
        let submitted = member.submit_delivery(Delivery::Errand(update), Urgency::Background);
        submitted.map(drop).map_err(|_| GridError::Unavailable)
    }

    /// Resumes message delivery from `partition`, which this node must lead, to `with`, after a restore of either caused a
    /// mismatch. Lost messages stay lost, and delivered messages are not delivered again.
    pub async fn settle_messages(
        &self,
        partition: PartitionId,
        with: PartitionId,
        deadline: Instant,
    ) -> Result<(), GridError> {
        let layout = self.layout();
        let delivery = (Delivery::Settle { with, layout }, Urgency::Immediate);
        self.deliver(partition, delivery, deadline).await
    }

    async fn deliver(
        &self,
        partition: PartitionId,
        (delivery, urgency): (Delivery, Urgency),
        deadline: Instant,
    ) -> Result<(), GridError> {
        let member = self.replica(partition);
        let member = member.ok_or(GridError::UnknownPartition)?;
        let submitted = member.submit_delivery(delivery, urgency);
        await_commit(submitted.map_err(|_| GridError::Unavailable)?, deadline).await
    }
}

/// Commits an update of an outbox job on the partition's leader.
pub(super) async fn commit_update(
    member: &crate::replica::member::RaftMember,
    update: JobUpdate,
    wait: std::time::Duration,
) -> Result<(), GridError> {
    let submitted = member.submit_delivery(Delivery::Errand(update), Urgency::Immediate);
    await_commit(
        submitted.map_err(|_| GridError::Unavailable)?,
        crate::platform::monotonic_now() + wait,
    )
    .await
}
