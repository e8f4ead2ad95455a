//! The items of a proposer's queue, and the callbacks that receive their results.

use std::time::Instant;

use bytes::Bytes;
use grid_core::erased::Outcomes;
use grid_core::{Delivery, IdempotencyKey};

use super::piggyback::Urgency;
use crate::raft::ProposalError;

/// The result of proposing a command.
pub(crate) type ProposalResult<'a> = Result<OutcomeRef<'a>, ProposalError>;

/// A reference to one command's outcome among the outcomes of its entry.
pub(crate) struct OutcomeRef<'a> {
    pub(crate) outcomes: &'a dyn Outcomes,
    /// The command's position in `outcomes`.
    pub(crate) position: usize,
    /// The entry's log index.
    pub(crate) index: u64,
    /// When the entry was handed to the Raft group.
    pub(crate) proposed_at: Instant,
}

pub(super) type OutcomeCallback = Box<dyn FnOnce(ProposalResult<'_>) + Send>;

/// Receives whether a submission that has no outcome was committed.
pub(crate) type CommitCallback = Box<dyn FnOnce(Result<(), ProposalError>) + Send>;

/// An item in the proposer's queue.
pub(crate) enum Submission {
    /// A client's command.
    Command {
        key: IdempotencyKey,
        fingerprint: u64,
        body: Bytes,
        deadline: Instant,
        queued: Instant,
        urgency: Urgency,
        on_result: OutcomeCallback,
    },
    /// The pump's checkpoint.
    Pumped {
        index: u64,
        urgency: Urgency,
        on_result: CommitCallback,
    },
    /// Input from the relay or the outbox, such as a message batch, a receipt or a job's result.
    Delivery {
        delivery: Delivery,
        /// Approximate size of the delivery.
        bytes: usize,
        urgency: Urgency,
        on_result: CommitCallback,
    },
    /// Ends the wait of earlier submissions. Without any, it causes no entry, and its callback is dropped.
    Flush { on_result: CommitCallback },
}

impl Submission {
    pub(super) fn urgency(&self) -> Urgency {
        match self {
            Self::Command { urgency, .. }
            | Self::Pumped { urgency, .. }
            | Self::Delivery { urgency, .. } => *urgency,
            Self::Flush { .. } => Urgency::Immediate,
        }
    }

    /// How many commands this counts as for batching. A cross-partition message costs as much as a command. Background work
    /// does not count, or a lone command that carries it would look like a stream, and delay the next one.
    pub(super) fn weight(&self) -> usize {
        match self {
            Self::Delivery {
                delivery: Delivery::Parcel(message_batch),
                ..
            } => message_batch.letters.len(),
            _ => usize::from(self.urgency() != Urgency::Background),
        }
    }

    pub(super) fn reject(self, error: ProposalError) {
        match self {
            Self::Command { on_result, .. } => on_result(Err(error)),
            Self::Pumped { on_result, .. }
            | Self::Delivery { on_result, .. }
            | Self::Flush { on_result } => on_result(Err(error)),
        }
    }
}
