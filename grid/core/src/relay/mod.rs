//! The relay's state: cross-partition messages, and the transactional outbox for side effects outside the grid.
//!
//! ```text
//!   apply ──► queued message ──leader──► batch in the receiver's log ──► Space::deliver
//!                 ▲                                   │ mark: received up to here
//!                 └─── receipt in the sender's log ◄──┘
//!
//!   apply ──► outbox job ──leader──► external service ──► result in the partition's log ──► Space::finish_errand
//! ```
//!
//! Messages and jobs are replicated state and change only through log entries, so a leader's crash loses none of them. A leader
//! proposes each such change as a [`Delivery`], which is applied before the entry's commands.
//!
//! Invariants: a message is delivered once and in order ([`messages`]), and a job finishes once ([`outbox`]). Both queues are
//! bounded, and a space can check for room before it changes any state.

pub mod messages;
pub mod outbox;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::CodecError;
use crate::key::{PartitionId, SlotLayout};
use crate::time::Timestamp;
use messages::{MessageBatch, MessageQueues, PartitionMessage, Receipt};
use outbox::{JobUpdate, Outbox, OutboxJob};

/// An input other than a command that a leader writes to its partition's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Delivery {
    /// A batch of messages from another partition, or from this one.
    Parcel(MessageBatch),
    /// Another partition's acknowledgement of this partition's messages.
    Receipt(Receipt),
    /// The result of an outbox job, or an operator's decision about the outbox.
    Errand(JobUpdate),
    /// Resumes delivery to a partition whose mark does not match the messages that were sent to it.
    Settle {
        /// The receiving partition.
        with: PartitionId,
        /// The slot layout, which determines the messages that are addressed to that partition.
        layout: SlotLayout,
    },
}

/// A partition's cross-partition message queues and its outbox.
#[derive(Clone, Debug, Default)]
pub struct Post {
    pub(crate) messages: MessageQueues,
    pub(crate) outbox: Outbox,
}

/// One snapshot section of a [`Post`].
#[derive(Serialize, Deserialize)]
pub(crate) enum PostSection {
    Letters(messages::MessagesSection),
    Errands(outbox::OutboxSection),
}

impl Post {
    /// The state of incoming and outgoing cross-partition messages.
    #[must_use]
    pub fn messages(&self) -> &MessageQueues {
        &self.messages
    }

    /// The unfinished outbox jobs.
    #[must_use]
    pub fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    /// Whether the partition has never used messages or the outbox.
    pub(crate) fn is_unused(&self) -> bool {
        self.messages.is_unused() && self.outbox.is_unused()
    }

    /// Passes the snapshot sections to `sink`. Each has a bounded size.
    pub(crate) fn each_section<E>(
        &self,
        mut sink: impl FnMut(&PostSection) -> Result<(), E>,
    ) -> Result<(), E> {
        if self.is_unused() {
            return Ok(());
        }
        self.messages
            .each_section(|section| sink(&PostSection::Letters(section)))?;
        self.outbox
            .each_section(|section| sink(&PostSection::Errands(section)))
    }

    /// Restores a section that [`Self::each_section`] wrote. Call it in the same order.
    pub(crate) fn restore(&mut self, section: PostSection) -> Result<(), CodecError> {
        match section {
            PostSection::Letters(section) => self.messages.restore(section),
            PostSection::Errands(section) => self.outbox.load_section(section),
        }
    }

    /// Moves the pending messages and jobs into the replicated state.
    pub(crate) fn enqueue(&mut self, at: Timestamp, sending: &mut PendingSends) {
        for message in sending.messages.drain(..) {
            self.messages.send(at, message);
        }
        for job in sending.jobs.drain(..) {
            self.outbox.open(at, job);
        }
        self.update_capacity(sending);
    }

    /// Updates `sending` with the remaining capacity for requests and jobs.
    pub(crate) fn update_capacity(&self, sending: &mut PendingSends) {
        sending.requests_left = self.messages.capacity_left();
        sending.jobs_left = self.outbox.capacity_left();
    }
}

/// The messages and jobs that the space produces while it handles one command, deadline or message.
#[derive(Debug)]
pub(crate) struct PendingSends {
    pub(crate) messages: Vec<PartitionMessage>,
    pub(crate) jobs: Vec<OutboxJob>,
    requests_left: usize,
    jobs_left: usize,
}

impl Default for PendingSends {
    fn default() -> Self {
        Self {
            messages: Vec::new(),
            jobs: Vec::new(),
            requests_left: messages::REQUESTS_OPEN_MAX,
            jobs_left: outbox::JOBS_OPEN_MAX,
        }
    }
}

impl PendingSends {
    pub(crate) fn may_request(&self) -> bool {
        self.requests_left > 0
    }

    pub(crate) fn may_open_job(&self) -> bool {
        self.jobs_left > 0
    }

    pub(crate) fn jobs_left(&self) -> usize {
        self.jobs_left
    }

    pub(crate) fn may_open_minor_job(&self) -> bool {
        self.jobs_left > outbox::JOBS_OPEN_MAX / 2
    }

    pub(crate) fn send(&mut self, message: PartitionMessage) {
        if !message.is_answer {
            self.requests_left = self.requests_left.saturating_sub(1);
        }
        self.messages.push(message);
    }

    pub(crate) fn open(&mut self, entity: Uuid, key: Uuid, body: Vec<u8>) {
        self.jobs_left = self.jobs_left.saturating_sub(1);
        self.jobs.push(OutboxJob::new(entity, key, body));
    }
}
