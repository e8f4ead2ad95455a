//! Type-erased interfaces to a space, for the code that runs partitions.
//!
//! Code that names the associated types of a [`Space`] is compiled again for each space, in each crate that uses it. The code for
//! logs, elections, snapshots and feeds therefore names none of them. It holds a [`SpaceKind`], and gets partitions, outcomes and
//! batches as trait objects. Only the space and its callers know the concrete types.
//!
//! ```text
//!   S::kind() ──► Box<dyn Partition> ──apply──► Box<dyn Outcomes>, Arc<dyn Batch>
//!                                                   └── callers that know S get the concrete values from them
//! ```
//!
//! Invariant: type erasure does not change the encoding. [`Outcomes::encode`], [`Batch::encode_into`] and
//! [`SpaceKind::encode_answer`] write the same bytes as the codec writes for the concrete value.

use std::any::Any;
use std::fmt;
use std::marker::PhantomData;
use std::ops::ControlFlow;
use std::sync::Arc;

use serde::Serialize;
use uuid::Uuid;

use crate::codec::{self, CodecError};
use crate::demand::Demand;
use crate::directives::Step;
use crate::key::PartitionId;
use crate::partition::{ApplyError, ChangeBatch, EncodedOutcomes, Outcome, PartitionState};
use crate::relay::Post;
use crate::relay::messages::PartitionMessage;
use crate::snapshot::{PartitionView, Restore, RestoreError};
use crate::space::{EntitySize, FeedKey, Part, Preparation, SlowAnswer, Space, SpaceView};
use crate::state_hash::StateHash;
use crate::time::Timestamp;
use crate::wire_codec::Prefix;

/// A type-erased value of one of a space's types. A caller that knows the type downcasts it.
pub type AnyValue = Box<dyn Any + Send + Sync>;

/// A factory for the partitions of one space.
pub trait SpaceKind: fmt::Debug + Send + Sync + 'static {
    /// The newest feature level that this build knows; see [`Space::RULES`].
    fn feature_level(&self) -> u16 {
        #[expect(deprecated, reason = "released implementors define only this method")]
        self.rules()
    }

    /// Former name of [`Self::feature_level`], and still the method to implement.
    #[deprecated(note = "call `feature_level`")]
    fn rules(&self) -> u16;

    /// See [`Space::MEMORY_GUARD_SINCE`].
    fn memory_guard_since(&self) -> u16 {
        u16::MAX
    }

    /// See [`Space::OUTAGES_SINCE`].
    fn outages_since(&self) -> u16 {
        u16::MAX
    }

    /// The [name](Space::name_of) and the entity of an encoded command.
    fn describe_command(&self, body: &[u8]) -> Option<(String, Uuid)> {
        let _ = body;
        None
    }

    /// See [`Space::may_message_wait`].
    fn may_message_wait(&self, message: &PartitionMessage) -> bool {
        let _ = message;
        false
    }

    /// Whether the value has this space's query type. A client of a compatible space gets its queries converted.
    fn is_own_query(&self, query: &dyn Any) -> bool {
        let _ = query;
        true
    }

    /// Decodes a list of change batches from the start of `bytes`.
    ///
    /// # Errors
    /// The bytes are not batches of this space.
    fn decode_batches<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, Vec<Arc<dyn Batch>>> {
        let _ = bytes;
        Err(CodecError::Decode("this space has only typed feeds".into()))
    }

    /// Creates the empty state that precedes the first entry.
    fn begin(&self, partition: PartitionId) -> Box<dyn Partition>;

    /// Starts restoring a state from a snapshot's sections.
    fn restore(&self) -> Box<dyn Restoring>;

    /// Decodes one of the space's queries.
    ///
    /// # Errors
    /// The bytes are not a query of this space.
    fn decode_query(&self, bytes: &[u8]) -> Result<AnyValue, CodecError>;

    /// Encodes one of the space's answers.
    ///
    /// # Errors
    /// The value is not an answer of this space (a bug of the caller), or cannot be encoded (a bug of the space's types).
    fn encode_answer(&self, answer: &dyn Any) -> Result<Vec<u8>, CodecError>;

    /// Appends the encoding of a batch that has only the change events for the keys that `follows` accepts, and returns their
    /// sequence numbers. Appends nothing if there are none.
    ///
    /// # Errors
    /// The batch belongs to another space, or a change cannot be encoded. Both are bugs.
    fn encode_filtered(
        &self,
        batch: &dyn Batch,
        follows: &dyn Fn(Uuid) -> bool,
        out: &mut Vec<u8>,
    ) -> Result<Vec<u32>, CodecError> {
        let _ = follows;
        if batch.count() > 0 {
            batch.encode_into(out)?;
        }
        Ok((0..).take(batch.count()).collect())
    }
}

/// The [`SpaceKind`] of `S`. [`Space::kind`] returns it by default.
#[must_use]
pub const fn kind_of<S: Space>() -> &'static dyn SpaceKind {
    &KindOf::<S>(PhantomData)
}

/// See [`SpaceKind::decode_batches`].
///
/// # Errors
/// The bytes are not batches of `S`.
pub fn decode_batches<S: Space>(bytes: &[u8]) -> Prefix<'_, Vec<Arc<dyn Batch>>> {
    let (batches, rest) = S::wire_codec().decode_batches(bytes)?;
    let erased = batches.into_iter().map(|batch| Arc::new(batch) as _);
    Ok((erased.collect(), rest))
}

struct KindOf<S>(PhantomData<fn() -> S>);

impl<S> fmt::Debug for KindOf<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::any::type_name::<S>())
    }
}

impl<S: Space> SpaceKind for KindOf<S> {
    fn rules(&self) -> u16 {
        S::RULES
    }

    fn memory_guard_since(&self) -> u16 {
        S::MEMORY_GUARD_SINCE
    }

    fn outages_since(&self) -> u16 {
        S::OUTAGES_SINCE
    }

    fn describe_command(&self, body: &[u8]) -> Option<(String, Uuid)> {
        let command = codec::decode(body).ok()?;
        Some((S::name_of(&command), S::entity_of(&command)))
    }

    fn may_message_wait(&self, message: &PartitionMessage) -> bool {
        S::may_message_wait(message)
    }

    fn is_own_query(&self, query: &dyn Any) -> bool {
        query.is::<S::Query>()
    }

    fn decode_batches<'a>(&self, bytes: &'a [u8]) -> Prefix<'a, Vec<Arc<dyn Batch>>> {
        decode_batches::<S>(bytes)
    }

    fn begin(&self, partition: PartitionId) -> Box<dyn Partition> {
        Box::new(PartitionState::<S>::new(partition))
    }

    fn restore(&self) -> Box<dyn Restoring> {
        Box::new(Restore::<S>::default())
    }

    fn decode_query(&self, bytes: &[u8]) -> Result<AnyValue, CodecError> {
        Ok(Box::new(codec::decode::<S::Query>(bytes)?))
    }

    fn encode_answer(&self, answer: &dyn Any) -> Result<Vec<u8>, CodecError> {
        let answer = answer.downcast_ref::<S::Answer>();
        let wrong_space = || CodecError::Encode("an answer of another space".to_owned());
        codec::encode(answer.ok_or_else(wrong_space)?)
    }

    fn encode_filtered(
        &self,
        batch: &dyn Batch,
        follows: &dyn Fn(Uuid) -> bool,
        out: &mut Vec<u8>,
    ) -> Result<Vec<u32>, CodecError> {
        let batch = (batch as &dyn Any).downcast_ref::<ChangeBatch<S::Change>>();
        let wrong_space = || CodecError::Encode("a batch of another space".to_owned());
        let batch = batch.ok_or_else(wrong_space)?;
        let is_followed = |(_, change): &(u32, &S::Change)| match S::feed_key(change) {
            FeedKey::None => false,
            FeedKey::One(key) => follows(key),
            FeedKey::Every => true,
        };
        let (numbers, changes): (Vec<u32>, Vec<&S::Change>) =
            (0..).zip(&batch.changes).filter(is_followed).unzip();
        if !changes.is_empty() {
            let filtered = ChangeBatch {
                index: batch.index,
                at: batch.at,
                hash: batch.hash,
                changes,
            };
            codec::encode_into(&filtered, out)?;
        }
        Ok(numbers)
    }
}

/// The results of applying one entry.
pub struct AppliedEntry {
    /// One outcome per command, in the entry's order.
    pub outcomes: Box<dyn Outcomes>,
    /// The change events for the feed.
    pub batch: Arc<dyn Batch>,
    /// The memory that `batch` retains, in bytes.
    pub batch_bytes: usize,
    /// Work for other threads, which may be skipped.
    pub preparations: Vec<Preparation>,
}

/// Former name of [`AppliedEntry`].
#[deprecated(note = "renamed to `AppliedEntry`")]
pub type Done = AppliedEntry;

impl fmt::Debug for AppliedEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let outcomes = self.outcomes.count();
        write!(f, "{outcomes} outcomes of entry {}", self.batch.index())
    }
}

/// One replica's state of one partition: a type-erased [`PartitionState`].
pub trait Partition: Any + Send + Sync {
    /// See [`PartitionState::apply`].
    ///
    /// # Errors
    /// See [`ApplyError`]; after one, the state must not be used again.
    fn apply(&mut self, index: u64, bytes: &[u8]) -> Result<AppliedEntry, ApplyError>;

    /// See [`PartitionState::apply_blank`].
    fn apply_blank(&mut self, index: u64) -> Result<(), ApplyError>;

    /// See [`PartitionState::mark_restored`].
    fn mark_restored(&mut self, restore: crate::Restore) {
        let _ = restore;
    }

    /// See [`PartitionState::last_step`].
    fn last_step(&self) -> Step {
        Step::Other
    }

    /// The [work](crate::work) of the last applied entry, in steps.
    fn last_work(&self) -> u64 {
        0
    }

    /// The partition's ID.
    fn partition(&self) -> PartitionId;

    /// The index of the last applied entry, 0 before the first.
    fn applied_index(&self) -> u64;

    /// The time of the last applied entry.
    fn clock(&self) -> Timestamp;

    /// The running state hash.
    fn hash(&self) -> StateHash;

    /// The data pump's checkpoint: every change event up to this index is in the database.
    fn pumped_index(&self) -> u64;

    /// The partition's cross-partition message queues and its outbox.
    fn post(&self) -> &Post;

    /// The number of idempotency records.
    fn remembered_commands(&self) -> usize;

    /// The memory of the idempotency records, in bytes.
    fn remembered_bytes(&self) -> usize;

    /// The earliest time at which an entry would free expired idempotency records.
    fn next_record_expiry(&self) -> Option<Timestamp> {
        None
    }

    /// See [`Space::largest_entities`].
    fn largest_entities(&self) -> Vec<EntitySize>;

    /// See [`Space::visit_demand`].
    fn visit_demand(&self, visit: &mut dyn FnMut(Demand)) {
        let _ = visit;
    }

    /// See [`Space::slow_answer`].
    fn slow_answer(&self, query: &dyn Any) -> Option<SlowAnswer<AnyValue>>;

    /// See [`Space::next_deadline`].
    fn next_deadline(&self) -> Option<Timestamp>;

    /// See [`Space::next_tick`].
    fn next_tick(&self) -> Option<Timestamp> {
        self.next_deadline()
    }

    /// Computes the next part of the answer to a query; see [`Space::query_part`]. Returns `None` if the query
    /// belongs to another space.
    fn answer(&self, query: &dyn Any, before: Option<Part<AnyValue>>) -> Option<Part<AnyValue>>;

    /// Takes a view of the whole state at the current position, for a snapshot or a digest.
    fn view(&self) -> Box<dyn View>;

    /// See [`PartitionState::check_invariants`].
    ///
    /// # Errors
    /// A description of the first violated invariant.
    fn check_invariants(&self) -> Result<(), String>;
}

impl<S: Space> Partition for PartitionState<S> {
    fn apply(&mut self, index: u64, bytes: &[u8]) -> Result<AppliedEntry, ApplyError> {
        let mut outcomes = EncodedOutcomes::<S>::for_entry(bytes);
        let applied = self.apply_into(index, bytes, &mut |outcome| outcomes.push(&outcome))?;
        Ok(AppliedEntry {
            outcomes: Box::new(outcomes),
            batch: applied.batch,
            batch_bytes: applied.batch_bytes,
            preparations: applied.preparations,
        })
    }

    fn apply_blank(&mut self, index: u64) -> Result<(), ApplyError> {
        Self::apply_blank(self, index)
    }

    fn mark_restored(&mut self, restore: crate::Restore) {
        Self::mark_restored(self, restore);
    }

    fn last_step(&self) -> Step {
        Self::last_step(self)
    }

    fn last_work(&self) -> u64 {
        Self::last_work(self)
    }

    fn partition(&self) -> PartitionId {
        self.partition
    }

    fn applied_index(&self) -> u64 {
        self.applied_index
    }

    fn clock(&self) -> Timestamp {
        self.clock
    }

    fn hash(&self) -> StateHash {
        self.hash
    }

    fn pumped_index(&self) -> u64 {
        self.pumped_index
    }

    fn post(&self) -> &Post {
        &self.post
    }

    fn visit_demand(&self, visit: &mut dyn FnMut(Demand)) {
        self.space().visit_demand(visit);
    }

    fn remembered_commands(&self) -> usize {
        self.idempotency.len()
    }

    fn remembered_bytes(&self) -> usize {
        self.idempotency.bytes()
    }

    fn next_record_expiry(&self) -> Option<Timestamp> {
        self.idempotency.next_expiry()
    }

    fn largest_entities(&self) -> Vec<EntitySize> {
        self.space.largest_entities()
    }

    fn slow_answer(&self, query: &dyn Any) -> Option<SlowAnswer<AnyValue>> {
        let answer = self.space.slow_answer(query.downcast_ref()?)?;
        Some(Box::new(|| Box::new(answer())))
    }

    fn next_deadline(&self) -> Option<Timestamp> {
        self.space.next_deadline()
    }

    fn next_tick(&self) -> Option<Timestamp> {
        self.space.next_tick()
    }

    fn answer(&self, query: &dyn Any, before: Option<Part<AnyValue>>) -> Option<Part<AnyValue>> {
        let query = query.downcast_ref::<S::Query>()?;
        let before = match before {
            Some(part) => {
                Some(part.try_map(|answer| answer.downcast::<S::Answer>().ok().map(|own| *own))?)
            }
            None => None,
        };
        let part = self.space.query_part(query, before);
        Some(part.map(|answer| Box::new(answer) as AnyValue))
    }

    fn view(&self) -> Box<dyn View> {
        Box::new(Self::view(self))
    }

    fn check_invariants(&self) -> Result<(), String> {
        Self::check_invariants(self)
    }
}

/// The outcomes of one entry's commands.
pub trait Outcomes: Any + Send + Sync {
    /// The number of outcomes, which equals the number of commands.
    fn count(&self) -> usize;

    /// Whether the outcome at `index` is [`Outcome::Deferred`].
    fn is_deferred(&self, index: usize) -> bool;

    /// Moves the outcome at `index` out, as an `Outcome<S::Reply>`. Call it at most once per index.
    fn take(&mut self, index: usize) -> AnyValue;

    /// Appends the encoding of the outcome at `index` to `out`.
    ///
    /// # Errors
    /// When the reply cannot be encoded, which is a bug of the space's types.
    fn encode(&self, index: usize, out: &mut Vec<u8>) -> Result<(), CodecError>;
}

impl<R: Serialize + Send + Sync + 'static> Outcomes for Vec<Outcome<R>> {
    fn count(&self) -> usize {
        self.len()
    }

    fn is_deferred(&self, index: usize) -> bool {
        matches!(self[index], Outcome::Deferred)
    }

    fn take(&mut self, index: usize) -> AnyValue {
        Box::new(std::mem::replace(&mut self[index], Outcome::Malformed))
    }

    fn encode(&self, index: usize, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(&self[index], out)
    }
}

/// The change events of one entry: a type-erased [`ChangeBatch`].
pub trait Batch: Any + Send + Sync {
    /// The entry's log index.
    fn index(&self) -> u64;

    /// The entry's time.
    fn at(&self) -> Timestamp;

    /// The running state hash after the entry.
    fn hash(&self) -> StateHash {
        StateHash::default()
    }

    /// The number of change events.
    fn count(&self) -> usize;

    /// Appends the batch's encoding to `out`.
    ///
    /// # Errors
    /// When a change cannot be encoded, which is a bug of the space's types.
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), CodecError>;
}

impl<C: Serialize + Send + Sync + 'static> Batch for ChangeBatch<C> {
    fn index(&self) -> u64 {
        self.index
    }

    fn at(&self) -> Timestamp {
        self.at
    }

    fn hash(&self) -> StateHash {
        self.hash
    }

    fn count(&self) -> usize {
        self.changes.len()
    }

    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::encode_into(self, out)
    }
}

/// An immutable view of a partition at one log position; see [`PartitionView`].
pub trait View: Send + Sync {
    /// The index of the last entry that the view includes.
    fn applied_index(&self) -> u64;

    /// The running hash at that index.
    fn hash(&self) -> StateHash;

    /// See [`PartitionView::digest`]. Costs a full encoding.
    ///
    /// # Errors
    /// When a value cannot be encoded, a bug of the domain's types.
    fn digest(&self) -> Result<StateHash, CodecError>;

    /// Passes each section's bytes to `sink`, in order, until `sink` returns `Break`.
    ///
    /// # Errors
    /// When a value cannot be encoded, a bug of the domain's types.
    fn each_section(
        &self,
        sink: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<(), CodecError>;
}

/// Why no more sections are written.
enum SectionsStop {
    SinkStopped,
    Codec(CodecError),
}

impl From<CodecError> for SectionsStop {
    fn from(error: CodecError) -> Self {
        Self::Codec(error)
    }
}

impl<V: SpaceView> View for PartitionView<V> {
    fn applied_index(&self) -> u64 {
        self.applied_index
    }

    fn hash(&self) -> StateHash {
        self.hash
    }

    fn digest(&self) -> Result<StateHash, CodecError> {
        Self::digest(self)
    }

    fn each_section(
        &self,
        sink: &mut dyn FnMut(&[u8]) -> ControlFlow<()>,
    ) -> Result<(), CodecError> {
        let written = self.write_sections(|section| match sink(section) {
            ControlFlow::Continue(()) => Ok(()),
            ControlFlow::Break(()) => Err(SectionsStop::SinkStopped),
        });
        match written {
            Ok(()) | Err(SectionsStop::SinkStopped) => Ok(()),
            Err(SectionsStop::Codec(error)) => Err(error),
        }
    }
}

/// Restores a state from a snapshot's sections; see [`Restore`].
pub trait Restoring {
    /// Adds the next section.
    ///
    /// # Errors
    /// [`RestoreError`]. The restore must then be discarded.
    fn section(&mut self, bytes: &[u8]) -> Result<(), RestoreError>;

    /// Returns the restored state.
    ///
    /// # Errors
    /// [`RestoreError::Shape`] if the end section is missing.
    fn finish(self: Box<Self>) -> Result<Box<dyn Partition>, RestoreError>;
}

impl<S: Space> Restoring for Restore<S> {
    fn section(&mut self, bytes: &[u8]) -> Result<(), RestoreError> {
        Self::section(self, bytes)
    }

    fn finish(self: Box<Self>) -> Result<Box<dyn Partition>, RestoreError> {
        Ok(Box::new(Self::finish(*self)?))
    }
}
