//! A partition's replicated state: a space, plus the log position, idempotency records, state hash, messages and outbox.

mod applier;
mod encoded_outcomes;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::codec::CodecError;
use crate::directives::{Directives, Step};
use crate::entry::{Entry, LEVEL_FIRST};
use crate::idempotency::{IdempotencyRecords, REPLIES_BYTES_MAX};
use crate::key::PartitionId;
use crate::relay::Post;
use crate::restore::Restore;
use crate::snapshot::PartitionView;
use crate::space::{ApplyContext, Preparation, Space};
use crate::state_hash::StateHash;
use crate::time::Timestamp;
pub use applier::Outcome;
use applier::{EntryApplier, OutcomeSink, Outputs};
pub(crate) use encoded_outcomes::EncodedOutcomes;

/// The change events of one entry, in order. This is the unit of the change feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeBatch<C> {
    /// The entry's log index.
    pub index: u64,
    /// The entry's time.
    pub at: Timestamp,
    /// The running state hash after the entry.
    pub hash: StateHash,
    /// The change events. An event's sequence number is its index in this list.
    pub changes: Vec<C>,
}

/// The results of applying one entry.
#[derive(Debug)]
pub struct Applied<S: Space> {
    /// One outcome per command, in the entry's order.
    pub outcomes: Vec<Outcome<S::Reply>>,
    /// The change events for the feed.
    pub batch: Arc<ChangeBatch<S::Change>>,
    /// The memory that `batch` retains, in bytes.
    pub batch_bytes: usize,
    /// Work for other threads, which may be skipped.
    pub preparations: Vec<Preparation>,
}

/// The entry cannot be applied. The replica must stop, because continuing could make it diverge from the others.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// The entry's bytes are not an entry of a format this build knows.
    #[error("entry {index} is unreadable: {source}")]
    Unreadable {
        /// The log index.
        index: u64,
        /// The decoding error.
        source: CodecError,
    },
    /// The entry needs a higher feature level than this build supports. Start the node with a newer build.
    #[error(
        "entry {index} needs feature level {needed}, but this build supports only up to {known}"
    )]
    NewerRules {
        /// The log index.
        index: u64,
        /// The entry's feature level.
        needed: u16,
        /// The highest feature level of this build.
        known: u16,
    },
    /// The entry does not directly follow the last applied entry.
    #[error("entry {index} does not follow entry {applied}")]
    OutOfOrder {
        /// The log index.
        index: u64,
        /// The last applied index.
        applied: u64,
    },
    /// A reply or a change event cannot be encoded, which is a bug of the space's types.
    #[error("entry {index} gave outputs that cannot be encoded: {source}")]
    Unencodable {
        /// The log index.
        index: u64,
        /// The encoding error.
        source: CodecError,
    },
}

/// One replica's state of one partition.
///
/// Invariants: `applied_index`, `clock` and `feature_level` never decrease; `pumped_index <= applied_index`; `hash` is the hash
/// chain over all outputs of entries `1..=applied_index`.
#[derive(Debug)]
pub struct PartitionState<S: Space> {
    pub(crate) partition: PartitionId,
    pub(crate) space: S,
    pub(crate) idempotency: IdempotencyRecords,
    pub(crate) applied_index: u64,
    pub(crate) clock: Timestamp,
    pub(crate) hash: StateHash,
    pub(crate) pumped_index: u64,
    /// The highest feature level of any applied entry. A leader that has not yet learned of an upgrade
    /// therefore cannot downgrade its partition.
    pub(crate) feature_level: u16,
    pub(crate) post: Post,
    outputs: Outputs,
}

impl<S: Space> PartitionState<S> {
    /// Creates the empty state that precedes the first entry.
    #[must_use]
    pub fn new(partition: PartitionId) -> Self {
        Self {
            partition,
            space: S::default(),
            idempotency: IdempotencyRecords::default(),
            applied_index: 0,
            clock: Timestamp::ZERO,
            hash: StateHash::default(),
            pumped_index: 0,
            feature_level: LEVEL_FIRST,
            post: Post::default(),
            outputs: Outputs::default(),
        }
    }

    /// Applies the entry at `index`: first the deadlines that are due at its time, then its deliveries, then
    /// its commands in order.
    ///
    /// # Errors
    /// See [`ApplyError`]; after one, the state must not be used again.
    pub fn apply(&mut self, index: u64, bytes: &[u8]) -> Result<Applied<S>, ApplyError> {
        let mut outcomes = Vec::new();
        let applied = self.apply_into(index, bytes, &mut |outcome| {
            outcomes.push(outcome.into_typed()?);
            Ok(())
        })?;
        Ok(Applied {
            outcomes,
            ..applied
        })
    }

    /// Like [`Self::apply`], but hands the outcomes to `outcomes` instead of returning them.
    pub(crate) fn apply_into(
        &mut self,
        index: u64,
        bytes: &[u8],
        outcomes: OutcomeSink<'_, S::Reply>,
    ) -> Result<Applied<S>, ApplyError> {
        let unencodable = |source| ApplyError::Unencodable { index, source };
        self.advance_to(index)?;
        self.outputs.step = Step::Other;
        let unreadable = |source| ApplyError::Unreadable { index, source };
        let (directives, bytes) = Directives::split(bytes).map_err(unreadable)?;
        let (logged_restore, bytes) = Restore::split(bytes).map_err(unreadable)?;
        let (outage_ends_at, bytes) = crate::outage::split(bytes).map_err(unreadable)?;
        if let Some(restore) = logged_restore {
            self.post.outbox.mark_restored(restore, true);
        }
        let restore = self.post.outbox.restore();
        let entry = Entry::decode(bytes).map_err(unreadable)?;
        let feature_level = self.feature_level.max(entry.rules);
        if feature_level > S::RULES {
            return Err(ApplyError::NewerRules {
                index,
                needed: feature_level,
                known: S::RULES,
            });
        }
        let level_before = std::mem::replace(&mut self.feature_level, feature_level);
        self.clock = self.clock.max(entry.now);
        if let Some(pumped) = entry.pumped_index {
            self.pumped_index = self.pumped_index.max(pumped.min(index));
        }
        let has_budgets = feature_level >= S::BUDGETS_SINCE;
        let reply_bytes_max = match has_budgets {
            true => REPLIES_BYTES_MAX,
            false => usize::MAX,
        };
        self.idempotency.expire_within(self.clock, reply_bytes_max);

        // Most commands emit one change event.
        let mut changes = Vec::with_capacity(entry.commands.len());
        let (now, partition) = (self.clock, self.partition);
        let mut applier = EntryApplier {
            space: &mut self.space,
            idempotency: &mut self.idempotency,
            post: &mut self.post,
            outputs: &mut self.outputs,
            outcomes,
            context: ApplyContext::new(
                feature_level,
                now,
                partition,
                index,
                entry.entropy,
                &mut changes,
            )
            .with_memory_full(directives.is_memory_full)
            .with_restore(restore)
            .with_outage(outage_ends_at),
            skips: &directives.skips,
            messages_delivered: 0,
            has_budgets,
        };
        applier.run(entry, level_before).map_err(unencodable)?;
        let preparations = applier.context.preparations;
        let heap_bytes = self.outputs.heap_bytes();
        self.hash = self.outputs.finish(self.hash, index, now);
        // The feed retains the batch for a while, so release unused capacity.
        if changes.len() < changes.capacity() / 2 {
            changes.shrink_to_fit();
        }
        let batch_bytes = heap_bytes + changes.capacity() * size_of::<S::Change>();
        let batch = ChangeBatch {
            index,
            at: self.clock,
            hash: self.hash,
            changes,
        };
        Ok(Applied {
            outcomes: Vec::new(),
            batch: Arc::new(batch),
            batch_bytes,
            preparations,
        })
    }

    /// Advances past an entry without a payload for the space: a membership change, or a new leader's no-op entry.
    ///
    /// # Errors
    /// [`ApplyError::OutOfOrder`].
    pub fn apply_blank(&mut self, index: u64) -> Result<(), ApplyError> {
        self.advance_to(index)?;
        self.hash = self.hash.chain(index, self.clock.as_millis(), &[]);
        Ok(())
    }

    /// Makes this the first state of a restored grid, and holds its outbox.
    pub fn mark_restored(&mut self, restore: Restore) {
        self.post.outbox.mark_restored(restore, false);
    }

    fn advance_to(&mut self, index: u64) -> Result<(), ApplyError> {
        // The log of a group starts at index 0 or 1 depending on the consensus library.
        let first = self.applied_index == 0 && index <= 1;
        if !first && index != self.applied_index + 1 {
            return Err(ApplyError::OutOfOrder {
                index,
                applied: self.applied_index,
            });
        }
        self.applied_index = index;
        Ok(())
    }

    /// The step that ran last. After a panic in [`Self::apply`], only this method may be used.
    #[must_use]
    pub fn last_step(&self) -> Step {
        self.outputs.step
    }

    pub(crate) fn last_work(&self) -> u64 {
        self.outputs.work
    }

    /// The space, for queries.
    #[must_use]
    pub fn space(&self) -> &S {
        &self.space
    }

    /// The partition's ID.
    #[must_use]
    pub fn partition(&self) -> PartitionId {
        self.partition
    }

    /// The index of the last applied entry, 0 before the first.
    #[must_use]
    pub fn applied_index(&self) -> u64 {
        self.applied_index
    }

    /// The time of the last applied entry.
    #[must_use]
    pub fn clock(&self) -> Timestamp {
        self.clock
    }

    /// The running state hash.
    #[must_use]
    pub fn hash(&self) -> StateHash {
        self.hash
    }

    /// The partition's current feature level; see [`ApplyContext::feature_level`].
    #[must_use]
    pub fn feature_level(&self) -> u16 {
        self.feature_level
    }

    /// The data pump's checkpoint: every change event up to this index is in the database.
    #[must_use]
    pub fn pumped_index(&self) -> u64 {
        self.pumped_index
    }

    /// The partition's cross-partition message queues and its outbox.
    #[must_use]
    pub fn post(&self) -> &Post {
        &self.post
    }

    /// The number of idempotency records.
    #[must_use]
    pub fn remembered_commands(&self) -> usize {
        self.idempotency.len()
    }

    /// The memory of the idempotency records, in bytes.
    #[must_use]
    pub fn remembered_bytes(&self) -> usize {
        self.idempotency.bytes()
    }

    /// See [`Space::next_deadline`].
    #[must_use]
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.space.next_deadline()
    }

    /// Takes a view of the whole state at the current position, for a snapshot or a digest.
    #[must_use]
    pub fn view(&self) -> PartitionView<S::View> {
        PartitionView {
            partition: self.partition,
            applied_index: self.applied_index,
            clock: self.clock,
            hash: self.hash,
            pumped_index: self.pumped_index,
            feature_level: self.feature_level,
            idempotency: self.idempotency.view(),
            large_replies: self.idempotency.large_view(),
            post: self.post.clone(),
            space: self.space.view(),
        }
    }

    /// Checks the space's invariants and this struct's own.
    ///
    /// # Errors
    /// A description of the first violated invariant.
    pub fn check_invariants(&self) -> Result<(), String> {
        if self.pumped_index > self.applied_index {
            return Err(format!(
                "pumped index {} is beyond applied index {}",
                self.pumped_index, self.applied_index
            ));
        }
        self.post.messages.check_invariants()?;
        self.space.check_invariants()
    }
}
