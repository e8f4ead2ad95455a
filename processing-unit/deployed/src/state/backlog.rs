//! The messages and webhooks that a unit has set aside, because they have failed or must wait. Received requests and replies
//! always pass through here.
//!
//! A message that enters the backlog frees its place in the sender's quota, so it delays no message to another entity. Beyond the
//! backlog's limits it is still stored, but blocks further messages to its receiver until it leaves. Nothing is dropped.
//!
//! Invariant: an entity with messages in the backlog has none in the inbox, which keeps the order of each sender's messages.
//!
//! The *inbox* is the unit's ordinary queue of received messages. A *channel* is the FIFO queue of the waiting tasks from one
//! sender to one receiver. An *allowance* is the number of further timers and messages that a task may cause in a chain; it ends
//! endless loops.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entities::TaskError;
use crate::interface::Kind;
use crate::json::Json;
use crate::limits::{
    BACKGROUND_FUEL_PER_MS, BACKLOG_BYTES_MAX, BACKLOG_BYTES_MAX_WHEN_FULL, RECEIVER_BACKLOG_MAX,
};
use crate::messages::{UnitMessage, Webhook};
use crate::names::{Address, webhook_receiver};
use crate::requests::{RequestHeader, ServiceRequest};

/// A task's logical size beyond its input: its addresses, its error and the nodes of the maps.
const TASK_OVERHEAD_BYTES: u64 = 768;
/// Attempts that end in another wait use at most one part in this many of the unit's share.
const RETRY_SHARE_DIVISOR: u64 = 10;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Received {
    /// The sender's epoch. The message waits until this partition has reached it.
    pub(super) epoch: u64,
    pub(super) message: Arc<UnitMessage>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Payload {
    Message(Received),
    Webhook(Arc<Webhook>),
    /// Never becomes a failed task: its sender gets the error as the response.
    Request(Received, RequestHeader),
    Reply(Arc<ReplyTask>),
    /// A request whose attempts have ended without a usable answer.
    Service(Arc<ServiceRequest>),
    /// Reports that an operator's answer differs from the receiver's. It never runs.
    Contradiction(Arc<ReplyTask>),
}

/// A call of a reply handler.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ReplyTask {
    /// The request's ID.
    pub(super) id: Uuid,
    pub(super) to: Address,
    /// The entity that got the request, as `type/id`.
    pub(super) sender: Option<String>,
    pub(super) name: String,
    pub(super) input: Json,
    pub(super) allowance: u32,
}

impl Payload {
    /// The entity in this partition that the task belongs to.
    pub(super) fn entity(&self) -> &Address {
        match self {
            Self::Message(received) | Self::Request(received, _) => &received.message.to,
            Self::Webhook(webhook) => &webhook.from,
            Self::Reply(reply) | Self::Contradiction(reply) => &reply.to,
            Self::Service(request) => &request.from,
        }
    }

    fn receiver(&self) -> Uuid {
        match self {
            Self::Message(received) | Self::Request(received, _) => received.message.to.key,
            Self::Webhook(webhook) => webhook_receiver(&webhook.from.unit, &webhook.name),
            // These block no sender. New requests wait instead.
            Self::Reply(_) | Self::Service(_) | Self::Contradiction(_) => Uuid::nil(),
        }
    }

    fn input(&self) -> &Json {
        match self {
            Self::Message(received) | Self::Request(received, _) => &received.message.input,
            Self::Webhook(webhook) => &webhook.data,
            Self::Reply(reply) | Self::Contradiction(reply) => &reply.input,
            Self::Service(request) => &request.input,
        }
    }

    /// `None` for a request to a service: under the same idempotency key, another input would be rejected or ignored.
    pub(super) fn input_mut(&mut self) -> Option<&mut Json> {
        match self {
            Self::Message(received) | Self::Request(received, _) => {
                Some(&mut Arc::make_mut(&mut received.message).input)
            }
            Self::Webhook(webhook) => Some(&mut Arc::make_mut(webhook).data),
            Self::Reply(reply) => Some(&mut Arc::make_mut(reply).input),
            Self::Service(_) | Self::Contradiction(_) => None,
        }
    }

    /// The kind, the declared name, the sender as `type/id`, and the input.
    pub(super) fn parts(&self) -> (Kind, &String, Option<String>, &Json) {
        let (kind, name, sender) = match self {
            Self::Message(Received { message, .. }) => (
                Kind::Message,
                &message.name,
                Some(message.from.local_name()),
            ),
            Self::Request(Received { message, .. }, _) => (
                Kind::Request,
                &message.name,
                Some(message.from.local_name()),
            ),
            Self::Webhook(webhook) => (Kind::Webhook, &webhook.name, None),
            Self::Reply(reply) | Self::Contradiction(reply) => {
                (Kind::Reply, &reply.name, reply.sender.clone())
            }
            Self::Service(request) => (Kind::Service, &request.service, None),
        };
        (kind, name, sender, self.input())
    }

    pub(super) fn bytes(&self) -> u64 {
        TASK_OVERHEAD_BYTES + self.input().as_str().len() as u64
    }
}

/// A task that counts towards the backlog.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BacklogTask {
    pub(super) number: u64,
    pub(super) payload: Payload,
    /// Whether the task exceeded the backlog's limits on arrival, and so blocks its sender.
    pub(super) is_blocking: bool,
}

/// The keys of a message's receiver and sender. A reply has its request's ID as the sender, so it delays no other reply.
pub(super) type Channel = (Uuid, Uuid);
/// The time of a channel's next attempt, and a task number that keeps the order of arrival among equal times.
pub(super) type Attempt = (Timestamp, u64, Channel);

/// A background pass that retries or discards the tasks that had failed when it began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct BulkResolution {
    pub(super) discard: bool,
    pub(super) began: Timestamp,
    /// The lowest key of [`Backlog::failed`] that it has not visited.
    pub(super) next: (Uuid, u64),
}

/// The expected length of a wait.
#[derive(Clone, Copy)]
pub(super) enum Wait {
    /// For messages in flight.
    Short,
    /// For memory, or for a failing receiver.
    Long,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Backlog {
    last_number: u64,
    /// By entity and number.
    pub(super) failed: BTreeMap<(Uuid, u64), (BacklogTask, Arc<TaskError>)>,
    waiting: BTreeMap<(Channel, u64), BacklogTask>,
    /// One for each channel in `waiting`.
    pub(super) attempts: BTreeSet<Attempt>,
    /// The number of tasks for each receiver.
    counts: BTreeMap<Uuid, u32>,
    pub(super) bytes: u64,
    #[serde(rename = "pass")]
    pub(super) bulk_resolution: Option<BulkResolution>,
    /// The inbox goes first until it has used as much fuel as the last waiting message did.
    pub(super) inbox_credit: u64,
    /// For each kind of [`Wait`], the time at which the leaky bucket that paces its retries is empty.
    retries_paid_until_us: [u64; 2],
    /// The next check for memory, if a sweep has left out migrations for lack of it.
    pub(super) sweep_again_at: Option<Timestamp>,
}

impl Backlog {
    pub(super) fn has_tasks_for(&self, receiver: Uuid) -> bool {
        self.counts.contains_key(&receiver)
    }

    pub(super) fn waiting_count(&self) -> u64 {
        self.waiting.len() as u64
    }

    /// Counts a new task. The caller passes it on to [`Self::fail`] or [`Self::wait`].
    pub(super) fn admit(&mut self, payload: Payload, is_memory_full: bool) -> BacklogTask {
        let count = self.counts.entry(payload.receiver()).or_default();
        *count += 1;
        self.bytes += payload.bytes();
        self.last_number += 1;
        let bytes_max = match is_memory_full {
            true => BACKLOG_BYTES_MAX_WHEN_FULL,
            false => BACKLOG_BYTES_MAX,
        };
        BacklogTask {
            number: self.last_number,
            payload,
            is_blocking: *count > RECEIVER_BACKLOG_MAX || self.bytes > bytes_max,
        }
    }

    /// Stops counting a task that was taken out.
    pub(super) fn release(&mut self, task: &BacklogTask) {
        self.bytes -= task.payload.bytes();
        super::quotas::decrement(&mut self.counts, &task.payload.receiver());
    }

    pub(super) fn fail(&mut self, task: BacklogTask, error: Arc<TaskError>) {
        let key = (task.payload.entity().key, task.number);
        self.failed.insert(key, (task, error));
    }

    fn first_waiting(&self, channel: Channel) -> Option<&BacklogTask> {
        let mut all = self.waiting.range((channel, 0)..=(channel, u64::MAX));
        all.next().map(|(_, task)| task)
    }

    /// Queues a message. It runs at `at`, unless its channel is waiting already.
    pub(super) fn wait(&mut self, channel: Channel, task: BacklogTask, at: Timestamp) {
        if self.first_waiting(channel).is_none() {
            self.attempts.insert((at, task.number, channel));
        }
        self.waiting.insert((channel, task.number), task);
    }

    /// Returns the channel's first task. End the attempt with [`Self::postpone`] or [`Self::advance`].
    pub(super) fn begin(&mut self, attempt: Attempt) -> Option<BacklogTask> {
        self.attempts.remove(&attempt);
        self.first_waiting(attempt.2).cloned()
    }

    pub(super) fn postpone(&mut self, (_, number, channel): Attempt, at: Timestamp) {
        self.attempts.insert((at, number, channel));
    }

    /// Takes a message out of its channel, and schedules the next one.
    pub(super) fn advance(&mut self, channel: Channel, number: u64, now: Timestamp) {
        self.waiting.remove(&(channel, number));
        let next = self
            .first_waiting(channel)
            .map(|next| (now, next.number, channel));
        self.attempts.extend(next);
    }

    /// Whether the task is waiting or has failed.
    pub(super) fn contains(&self, channel: Channel, number: u64) -> bool {
        self.waiting.contains_key(&(channel, number))
            || self.failed.contains_key(&(channel.0, number))
    }

    /// Drops an outdated reply. Its replacement must already wait in the same channel, and inherits the scheduled attempt.
    pub(super) fn withdraw(&mut self, channel: Channel, number: u64) {
        let failed = self
            .failed
            .remove(&(channel.0, number))
            .map(|(task, _)| task);
        if let Some(task) = failed.or_else(|| self.waiting.remove(&(channel, number))) {
            self.release(&task);
        }
    }

    /// The next attempt of a task that has used `fuel` and must wait. Times are rounded up, so that attempts share log entries.
    pub(super) fn retry_at(&mut self, wait: Wait, now: Timestamp, fuel: u64) -> Timestamp {
        let paid_until_us = &mut self.retries_paid_until_us[wait as usize];
        *paid_until_us = (*paid_until_us).max(now.as_millis() * 1_000)
            + fuel * 1_000 * RETRY_SHARE_DIVISOR / BACKGROUND_FUEL_PER_MS;
        let period_ms = match wait {
            Wait::Short => 200,
            Wait::Long => 1_000,
        };
        Timestamp::from_millis((*paid_until_us / 1_000 + 1).next_multiple_of(period_ms))
    }

    pub(super) fn is_consistent(&self) -> bool {
        let mut recounted = Self::default();
        let failed = self.failed.values().map(|(task, _)| task);
        for task in failed.chain(self.waiting.values()) {
            recounted.admit(task.payload.clone(), false);
        }
        let channels: BTreeSet<_> = self.waiting.keys().map(|(channel, _)| channel).collect();
        (recounted.bytes, &recounted.counts) == (self.bytes, &self.counts)
            && channels.len() == self.attempts.len()
            && channels == self.attempts.iter().map(|attempt| &attempt.2).collect()
    }
}
