//! Applies the parts of one log entry in order (deadlines, deliveries, commands) and counts their work.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::{self, CodecError};
use crate::directives::Step;
use crate::entry::{CommandRecord, Entry, TICK_DEADLINES_MAX};
use crate::idempotency::{IdempotencyRecords, KeyLookup};
#[cfg(any(debug_assertions, feature = "planted-bugs"))]
use crate::planted_panic::check as check_planted;
use crate::relay::messages::PartitionMessage;
use crate::relay::outbox::OutboxJob;
use crate::relay::{Delivery, Post};
use crate::space::{ApplyContext, Skipped, Space};
use crate::state_hash::StateHash;
use crate::time::Timestamp;
use crate::work::{ENTRY_STEPS_MAX, EntryWork};

/// An output buffer shrinks to this capacity, in bytes, after an entry that fits into it.
const BUFFER_BYTES_RETAINED: usize = 64 << 10;
/// After a larger entry it shrinks to this capacity, because an idle partition may not apply another entry for long.
const BUFFER_BYTES_RETAINED_MAX: usize = 512 << 10;

#[cfg(not(any(debug_assertions, feature = "planted-bugs")))]
const fn check_planted(_: Step, _: &[u8]) {}

/// The result of one command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome<R> {
    /// The command was applied, by this entry or an earlier one.
    Reply {
        /// The space's reply.
        reply: R,
        /// Whether it is the stored reply of an earlier command.
        replayed: bool,
    },
    /// The idempotency key was already used for a different request. The command was not applied.
    IdempotencyConflict,
    /// The bytes are not a command that the space supports at this feature level. The command was not applied.
    Malformed,
    /// Earlier commands used up the entry's [work budget](crate::work). The command was not applied; propose it again.
    Deferred,
    /// The command was already applied, and its large reply is no longer stored. It was not applied again.
    ReplyDropped,
}

/// An [`Outcome`] whose reply is available in encoded form.
pub(crate) enum RawOutcome<'a, R> {
    /// The reply to a command that has just been applied, and its encoding.
    Applied(R, &'a [u8]),
    /// The stored reply of an earlier command.
    Replayed(&'a [u8]),
    WithoutReply(Outcome<R>),
}

impl<R: DeserializeOwned> RawOutcome<'_, R> {
    pub(super) fn into_typed(self) -> Result<Outcome<R>, CodecError> {
        let (reply, replayed) = match self {
            Self::Applied(reply, _) => (reply, false),
            Self::Replayed(encoded) => (codec::decode(encoded)?, true),
            Self::WithoutReply(outcome) => return Ok(outcome),
        };
        Ok(Outcome::Reply { reply, replayed })
    }
}

/// Receives each command's outcome in order.
pub(crate) type OutcomeSink<'a, R> = &'a mut dyn FnMut(RawOutcome<'_, R>) -> Result<(), CodecError>;

/// The encoded outputs of one entry, for the state hash. The hash has all changes after everything else.
#[derive(Debug, Default)]
pub(super) struct Outputs {
    /// Replies, cross-partition messages and outbox jobs.
    replies: Vec<u8>,
    changes: Vec<u8>,
    /// How many of the entry's changes are in `changes`.
    changes_encoded: usize,
    heap_bytes: usize,
    /// The part of the entry that is being applied. It is stored here so that it outlives a panic.
    pub(super) step: Step,
    /// The [work](crate::work) of the last entry.
    pub(super) work: u64,
}

impl Outputs {
    /// The heap memory that the entry's changes keep.
    pub(super) const fn heap_bytes(&self) -> usize {
        self.heap_bytes
    }

    /// Chains the entry's outputs to the hash, and empties the buffers for the next entry.
    pub(super) fn finish(&mut self, hash: StateHash, index: u64, now: Timestamp) -> StateHash {
        self.replies.extend_from_slice(&self.changes);
        let hash = hash.chain(index, now.as_millis(), &self.replies);
        for buffer in [&mut self.replies, &mut self.changes] {
            let retained_capacity = match buffer.len() <= BUFFER_BYTES_RETAINED {
                true => BUFFER_BYTES_RETAINED,
                false => BUFFER_BYTES_RETAINED_MAX,
            };
            buffer.clear();
            buffer.shrink_to(retained_capacity);
        }
        (self.changes_encoded, self.heap_bytes) = (0, 0);
        hash
    }
}

/// A partition's state while one entry is applied to it.
pub(super) struct EntryApplier<'a, S: Space> {
    pub(super) space: &'a mut S,
    pub(super) idempotency: &'a mut IdempotencyRecords,
    pub(super) post: &'a mut Post,
    pub(super) outputs: &'a mut Outputs,
    pub(super) outcomes: OutcomeSink<'a, S::Reply>,
    pub(super) context: ApplyContext<'a, S::Change>,
    pub(super) skips: &'a [Step],
    pub(super) messages_delivered: u32,
    /// See [`Space::BUDGETS_SINCE`].
    pub(super) has_budgets: bool,
}

impl<S: Space> EntryApplier<'_, S> {
    /// `level_before` is the feature level of the previous entry.
    pub(super) fn run(&mut self, entry: Entry<'_>, level_before: u16) -> Result<(), CodecError> {
        self.post.update_capacity(&mut self.context.sending);
        if level_before < self.context.feature_level() {
            self.space.follow_newer(&mut self.context, level_before);
        }
        for step in self.skips {
            if let Step::Deadline(entity) = step {
                self.space
                    .skip(&mut self.context, Skipped::Deadline(*entity));
            }
        }
        self.fire_due()?;
        for delivery in entry.deliveries {
            self.deliver(delivery)?;
        }
        // Each look-up misses the processor's cache. In a loop of their own, the misses overlap.
        for record in &entry.commands {
            std::hint::black_box(self.idempotency.look_up(record.key, record.fingerprint));
        }
        let mut work = EntryWork::new(self.has_budgets);
        entry
            .commands
            .iter()
            .try_for_each(|record| self.apply_command(record, &mut work))?;
        self.outputs.work = self.work_done();
        Ok(())
    }

    /// Records that a step begins. Returns `false` if it must be skipped.
    fn begin(&mut self, step: Step) -> bool {
        self.outputs.step = step;
        !self.skips.contains(&step)
    }

    /// The work of the entry so far, in steps, without the bytes that it has decoded.
    fn work_done(&self) -> u64 {
        self.context.steps + (self.outputs.replies.len() + self.outputs.changes.len()) as u64
    }

    /// Encodes the changes, messages and jobs that the space has produced since the last call.
    fn encode_outputs(&mut self) -> Result<(), CodecError> {
        let outputs = &mut *self.outputs;
        for change in &self.context.changes[outputs.changes_encoded..] {
            let start = outputs.changes.len();
            S::encode_for_hash(self.context.feature_level(), change, &mut outputs.changes)?;
            outputs.heap_bytes += S::heap_bytes_of(change, outputs.changes.len() - start);
        }
        outputs.changes_encoded = self.context.changes.len();
        let (now, sending) = (self.context.now(), &mut self.context.sending);
        if !sending.messages.is_empty() || !sending.jobs.is_empty() {
            codec::encode_into(&sending.messages, &mut outputs.replies)?;
            codec::encode_into(&sending.jobs, &mut outputs.replies)?;
            self.post.enqueue(now, sending);
        }
        Ok(())
    }

    /// Deadlines that do not fit into the budget stay due, and fire in the next entry.
    fn fire_due(&mut self) -> Result<(), CodecError> {
        if !self.has_budgets {
            self.space.fire_due(&mut self.context, TICK_DEADLINES_MAX);
            return self.encode_outputs();
        }
        let mut is_due = self.has_due_deadline();
        for _ in 0..TICK_DEADLINES_MAX {
            let entity = is_due.then(|| self.space.next_deadline_entity()).flatten();
            self.outputs.step = entity.map_or(Step::Other, Step::Deadline);
            self.space.fire_due(&mut self.context, 1);
            check_planted(self.outputs.step, &[]);
            self.encode_outputs()?;
            is_due = self.has_due_deadline();
            if !is_due || self.work_done() >= ENTRY_STEPS_MAX {
                break;
            }
        }
        Ok(())
    }

    fn has_due_deadline(&self) -> bool {
        let next = self.space.next_deadline();
        next.is_some_and(|at| at <= self.context.now())
    }

    fn deliver_message(&mut self, message: &PartitionMessage) {
        let step = Step::Message {
            number: self.messages_delivered,
            from: message.from,
            to: message.to,
        };
        self.messages_delivered += 1;
        if self.begin(step) {
            self.space.deliver(&mut self.context, message);
            check_planted(step, &message.body);
        } else {
            self.space
                .skip(&mut self.context, Skipped::Message(message));
        }
    }

    fn finish_job(&mut self, job: &OutboxJob, result: Option<&[u8]>) {
        if self.begin(Step::JobResult(job.key)) {
            self.space.finish_errand(&mut self.context, job, result);
            check_planted(self.outputs.step, &job.body);
        } else {
            self.space
                .skip(&mut self.context, Skipped::JobResult(job, result));
        }
    }

    fn deliver(&mut self, delivery: Delivery) -> Result<(), CodecError> {
        self.outputs.step = Step::Other;
        match delivery {
            Delivery::Parcel(batch) => {
                let from = batch.from;
                for sent in self.post.messages.accept_batch(batch) {
                    self.deliver_message(&sent.letter);
                    let messages = self.context.sending.messages.iter();
                    let answers = messages.filter(|message| message.is_answer).count();
                    self.post.messages.count_answers(from, answers as u64);
                    self.encode_outputs()?;
                }
            }
            Delivery::Receipt(receipt) => self.post.messages.apply_receipt(&receipt),
            Delivery::Settle { with, layout } => self.post.messages.settle(with, layout),
            Delivery::Errand(update) => {
                if let Some((job, result)) = self.post.outbox.update(update) {
                    self.finish_job(&job, result.as_deref());
                    self.encode_outputs()?;
                }
            }
        }
        self.post.update_capacity(&mut self.context.sending);
        Ok(())
    }

    fn apply_command(
        &mut self,
        record: &CommandRecord<'_>,
        work: &mut EntryWork,
    ) -> Result<(), CodecError> {
        let is_skipped = !self.begin(Step::Command(record.key));
        // A command that is not applied contributes one marker byte to the state hash.
        let (marker, outcome) = match self.idempotency.look_up(record.key, record.fingerprint) {
            KeyLookup::Before([]) if self.has_budgets => (b'-', Outcome::ReplyDropped),
            KeyLookup::Before(reply) if work.admits_bytes(reply.len()) => {
                work.charge(Uuid::nil(), reply.len() as u64);
                self.outputs.replies.push(b'=');
                return (self.outcomes)(RawOutcome::Replayed(reply));
            }
            KeyLookup::Conflict => (b'!', Outcome::IdempotencyConflict),
            KeyLookup::Never if is_skipped => match self
                .space
                .skip(&mut self.context, Skipped::Command(record.key))
            {
                Some(reply) => return self.finish_command(record, reply),
                None => {
                    self.encode_outputs()?;
                    (b'?', Outcome::Malformed)
                }
            },
            KeyLookup::Never if work.admits_bytes(record.body.len()) => {
                let command = self.space.decode_command(record.body);
                match command.filter(|command| S::is_known(self.context.feature_level(), command)) {
                    None => (b'?', Outcome::Malformed),
                    Some(command) => match S::entity_of(&command) {
                        entity if work.admits_entity(entity) => {
                            let before = self.work_done();
                            let reply = self.space.apply(&mut self.context, command);
                            check_planted(self.outputs.step, record.body);
                            self.finish_command(record, reply)?;
                            work.charge(
                                entity,
                                self.work_done() - before + record.body.len() as u64,
                            );
                            return Ok(());
                        }
                        _ => (b'>', Outcome::Deferred),
                    },
                }
            }
            KeyLookup::Before(_) | KeyLookup::Never => (b'>', Outcome::Deferred),
        };
        self.outputs.replies.push(marker);
        (self.outcomes)(RawOutcome::WithoutReply(outcome))
    }

    fn finish_command(
        &mut self,
        record: &CommandRecord<'_>,
        reply: S::Reply,
    ) -> Result<(), CodecError> {
        let start = self.outputs.replies.len();
        codec::encode_into(&reply, &mut self.outputs.replies)?;
        let remember = match self.has_budgets {
            true => IdempotencyRecords::remember_within_budget,
            false => IdempotencyRecords::remember,
        };
        let (now, encoded) = (self.context.now(), &self.outputs.replies[start..]);
        if !S::is_transient(&reply) {
            remember(
                self.idempotency,
                record.key,
                record.fingerprint,
                now,
                encoded,
            );
        }
        (self.outcomes)(RawOutcome::Applied(reply, encoded))?;
        self.encode_outputs()
    }
}
