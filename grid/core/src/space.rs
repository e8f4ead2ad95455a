//! The traits that a business domain implements to run in the grid.

use std::fmt::Debug;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::{self, CodecError};
use crate::demand::Demand;
use crate::erased::{self, SpaceKind};
use crate::idempotency::IdempotencyKey;
use crate::key::{PartitionId, Slot};
use crate::relay::PendingSends;
use crate::relay::messages::PartitionMessage;
use crate::relay::outbox::OutboxJob;
use crate::restore::Restore;
use crate::time::Timestamp;
use crate::wire_codec::{self, WireCodec};

/// A domain's state machine: the state of one partition and the logic that changes it.
///
/// State changes only while a log entry is applied: in `apply`, `fire_due`, `deliver`, `finish_errand` and `follow_newer`. These
/// methods must be deterministic. The same state, context and input must give the same reply, change events and next state on
/// every replica and on every replay. A rejection is a reply, not an error: an error would mean that replicas might disagree,
/// which cannot happen in a pure function.
pub trait Space: Default + Send + Sync + 'static {
    /// The highest feature level that this build supports. Levels start at [`LEVEL_FIRST`](crate::entry::LEVEL_FIRST).
    ///
    /// Increment it whenever a build decides or encodes anything differently from the previous build. Keep the old behaviour when
    /// [`ApplyContext::feature_level`] is lower, because a rolling upgrade mixes builds and old logs are replayed. A build must
    /// support every level up to its own.
    const RULES: u16;

    /// The feature level from which the grid applies the [work budget](crate::work) and the byte limits of
    /// [idempotency records](crate::idempotency) to this space. No reply of such a space may encode to zero bytes.
    const BUDGETS_SINCE: u16 = u16::MAX;

    /// The feature level from which the grid tells this space that [memory is full](ApplyContext::is_memory_full).
    const MEMORY_GUARD_SINCE: u16 = u16::MAX;

    /// The feature level from which the grid tells this space of [outages](ApplyContext::outage_ends_at).
    const OUTAGES_SINCE: u16 = u16::MAX;

    /// A client's write request. It is stored in the log.
    type Command: Serialize + DeserializeOwned + Debug + Send + Sync + 'static;
    /// The result of a command, which may be a rejection. It is stored in the idempotency records.
    type Reply: Serialize + DeserializeOwned + Clone + Debug + Send + Sync + 'static;
    /// A change event, emitted while an entry is applied. The change feed consists of exactly these events.
    type Change: Serialize + DeserializeOwned + Clone + Debug + Send + Sync + 'static;
    /// A read-only request.
    type Query: Serialize + DeserializeOwned + Debug + Send + Sync + 'static;
    /// The answer to a query.
    type Answer: Serialize + DeserializeOwned + Debug + Send + Sync + 'static;
    /// An immutable view of the whole space, cheap to take.
    type View: SpaceView;

    /// The type-erased form of this space, for the code that runs partitions.
    ///
    /// The default is compiled in each crate that calls it. To compile it once, override this with an `#[inline(never)]` function
    /// that returns `erased::kind_of::<Self>()`.
    #[must_use]
    fn kind() -> &'static dyn SpaceKind {
        erased::kind_of::<Self>()
    }

    /// The codec that clients use for this space's types.
    ///
    /// The default is compiled in each crate that calls it. To compile it once, override this with an `#[inline(never)]`
    /// function that returns [`wire_codec::codec_of`].
    #[must_use]
    fn wire_codec() -> &'static dyn WireCodec<Self> {
        wire_codec::codec_of::<Self>()
    }

    /// Whether the command exists at this feature level. A command from a higher level counts as malformed, as it does in a build
    /// that cannot decode it, and never reaches [`Self::apply`].
    fn is_known(feature_level: u16, command: &Self::Command) -> bool {
        let _ = (feature_level, command);
        true
    }

    /// Decodes the command that is applied next, or returns `None` for malformed bytes. A space overrides this to use a
    /// command that it has decoded ahead, with [`ApplyContext::prepare`]. The result must equal that of [`codec::decode`].
    fn decode_command(&mut self, body: &[u8]) -> Option<Self::Command> {
        codec::decode(body).ok()
    }

    /// The entity that a command targets. The work budget defers an entity with expensive commands in favour of other entities.
    fn entity_of(command: &Self::Command) -> Uuid {
        let _ = command;
        Uuid::nil()
    }

    /// Appends the bytes that represent a change event in the state hash. They are never decoded, so a space may write a shorter
    /// form from some feature level on. Different events must give different bytes.
    fn encode_for_hash(
        feature_level: u16,
        change: &Self::Change,
        out: &mut Vec<u8>,
    ) -> Result<(), CodecError> {
        let _ = feature_level;
        codec::encode_into(change, out)
    }

    /// The heap memory that a change event retains, in bytes, given its encoded length. It counts towards the feed's memory.
    fn heap_bytes_of(change: &Self::Change, encoded_bytes: usize) -> usize {
        let _ = change;
        encoded_bytes
    }

    /// The key under which a change event is sent to readers that follow only some keys.
    fn feed_key(change: &Self::Change) -> FeedKey {
        let _ = change;
        FeedKey::Every
    }

    /// Applies one command and returns its reply. Emit change events through `context`.
    fn apply(
        &mut self,
        context: &mut ApplyContext<'_, Self::Change>,
        command: Self::Command,
    ) -> Self::Reply;

    /// Whether a reply only asks the caller to try again later, and its command has had no effect that a retry could repeat. The
    /// grid stores no idempotency record for it, so a retry with the same key runs the command.
    fn is_transient(reply: &Self::Reply) -> bool {
        let _ = reply;
        false
    }

    /// Migrates the state when the partition's feature level rises. Called once per partition and upgrade, with
    /// the previous level in `before`.
    fn follow_newer(&mut self, context: &mut ApplyContext<'_, Self::Change>, before: u16) {
        let _ = (context, before);
    }

    /// The time of the earliest deadline, such as the end of an auction or an expiry.
    fn next_deadline(&self) -> Option<Timestamp>;

    /// The time at which the leader proposes a tick, unless an entry has fired the due deadlines before. A space postpones it
    /// beyond [`Self::next_deadline`] for deadlines that no client waits for. No outcome may depend on it.
    fn next_tick(&self) -> Option<Timestamp> {
        self.next_deadline()
    }

    /// Fires up to `limit` deadlines that are due at `context.now()`, earliest first. The remaining ones fire at the next tick.
    fn fire_due(&mut self, context: &mut ApplyContext<'_, Self::Change>, limit: usize);

    /// Handles a message from an entity in this or another partition. Delivery cannot fail: to reject a request, send an answer
    /// with [`ApplyContext::answer`].
    fn deliver(
        &mut self,
        context: &mut ApplyContext<'_, Self::Change>,
        message: &PartitionMessage,
    ) {
        let _ = (context, message);
    }

    /// Whether no client waits for a message. It then waits up to a second for the next message to the same partition, so that one
    /// entry delivers both.
    fn may_message_wait(message: &PartitionMessage) -> bool {
        let _ = message;
        false
    }

    /// Handles the result of an outbox job. `result` is `None` if an operator dropped the job.
    fn finish_errand(
        &mut self,
        context: &mut ApplyContext<'_, Self::Change>,
        job: &OutboxJob,
        result: Option<&[u8]>,
    ) {
        let _ = (context, job, result);
    }

    /// The command's name for operators, without its arguments, which may be secret.
    fn name_of(command: &Self::Command) -> String {
        let _ = command;
        "a command".to_owned()
    }

    /// The entity whose deadline [`Self::fire_due`] would fire next. Without it, a deadline that panics cannot be skipped.
    fn next_deadline_entity(&self) -> Option<Uuid> {
        None
    }

    /// Runs in place of a step that panicked and that an operator has skipped, at any feature level.
    ///
    /// For a command, return the rejection that its retries get too. With `None`, the command counts as malformed.
    fn skip(
        &mut self,
        context: &mut ApplyContext<'_, Self::Change>,
        skipped: Skipped<'_>,
    ) -> Option<Self::Reply> {
        let _ = (context, skipped);
        None
    }

    /// Answers a query from the current state in one call, however long that takes.
    fn query(&self, query: &Self::Query) -> Self::Answer;

    /// Answers a query incrementally. Each call scans a bounded number of entities, so applying an entry waits for at most one
    /// call. `before` is the result of the previous call. The state may change between calls.
    fn query_part(
        &self,
        query: &Self::Query,
        before: Option<Part<Self::Answer>>,
    ) -> Part<Self::Answer> {
        let _ = before;
        Part::whole(self.query(query))
    }

    /// For a query that takes long: captures the state that it needs, so that the answer is computed while the partition
    /// applies further entries. `None` for the queries that [`Self::query_part`] should answer.
    fn slow_answer(&self, query: &Self::Query) -> Option<SlowAnswer<Self::Answer>> {
        let _ = query;
        None
    }

    /// The entities that have used the largest share of their byte budgets, fullest first.
    fn largest_entities(&self) -> Vec<EntitySize> {
        Vec::new()
    }

    /// Calls `visit` for each entity that has a peak of traffic, past or future. The leader calls this every second, and applies
    /// no entry meanwhile.
    fn visit_demand(&self, visit: &mut dyn FnMut(Demand)) {
        let _ = visit;
    }

    /// Takes a view for a snapshot. This must take only microseconds, regardless of the size of the state.
    fn view(&self) -> Self::View;

    /// Restores one slot from the bytes that [`SpaceView::encode_slot`] wrote, and rebuilds derived state such
    /// as indexes and deadlines.
    ///
    /// # Errors
    /// The bytes are not a valid slot. The space is then unusable and must be dropped.
    fn restore_slot(&mut self, slot: Slot, bytes: &[u8]) -> Result<(), CodecError>;

    /// Checks every invariant of the domain over the whole state.
    ///
    /// # Errors
    /// A description of the first violated invariant. The caller must stop serving.
    fn check_invariants(&self) -> Result<(), String>;
}

/// The input of a skipped step; see [`Space::skip`].
#[derive(Clone, Copy, Debug)]
pub enum Skipped<'a> {
    /// A command. It is not decoded, because decoding may have caused the panic.
    Command(IdempotencyKey),
    /// A deadline of this entity. It would fire again, so the space must suspend the entity's deadlines.
    Deadline(Uuid),
    /// A cross-partition message. It may carry money, so the space should keep it for operators.
    Message(&'a PartitionMessage),
    /// An outbox job with its result, which the space should keep too.
    JobResult(&'a OutboxJob, Option<&'a [u8]>),
}

/// The readers of a filtered feed that receive a change event; see [`Space::feed_key`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FeedKey {
    /// No filtered reader.
    None,
    /// The readers that follow this key. It must belong to the event's partition.
    One(Uuid),
    /// All readers.
    Every,
}

/// Computes an answer from captured state; see [`Space::slow_answer`].
pub type SlowAnswer<A> = Box<dyn FnOnce() -> A + Send + Sync>;

/// Work that a space wants to run on another thread, outside `apply`; see [`ApplyContext::prepare`].
pub struct Preparation(Box<dyn FnOnce() + Send + Sync>);

impl Preparation {
    /// Does the work, which may take seconds.
    pub fn run(self) {
        self.0();
    }
}

impl Debug for Preparation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Preparation")
    }
}

/// An entity's logical size and its budget.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntitySize {
    /// The entity's ID.
    pub entity: Uuid,
    /// The kind of entity, as the space names it.
    pub kind: String,
    /// The entity's logical size.
    pub bytes: u64,
    /// The size from which commands that add to it are rejected.
    pub budget_bytes: u64,
}

impl EntitySize {
    /// The used share of the budget, rounded down. Work that finishes an entity may take it above 100.
    #[must_use]
    pub fn percent(&self) -> u64 {
        self.bytes.saturating_mul(100) / self.budget_bytes.max(1)
    }
}

/// A complete or partial answer to a query; see [`Space::query_part`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part<A> {
    /// The results so far.
    pub answer: A,
    /// The key of the last entity scanned, or `None` if the answer is complete.
    pub looked_upto: Option<u128>,
}

impl<A> Part<A> {
    /// Wraps a complete answer.
    pub const fn whole(answer: A) -> Self {
        Self {
            answer,
            looked_upto: None,
        }
    }

    /// Converts the answer and keeps the scan position.
    pub fn map<B>(self, change: impl FnOnce(A) -> B) -> Part<B> {
        Part {
            answer: change(self.answer),
            looked_upto: self.looked_upto,
        }
    }

    /// Like [`Self::map`], but returns `None` if `change` does.
    pub fn try_map<B>(self, change: impl FnOnce(A) -> Option<B>) -> Option<Part<B>> {
        let Self {
            answer,
            looked_upto,
        } = self;
        let answer = change(answer)?;
        Some(Part {
            answer,
            looked_upto,
        })
    }
}

/// A view of a space at one log position, to be encoded slot by slot in the background.
pub trait SpaceView: Send + Sync + 'static {
    /// The non-empty slots, in ascending order.
    fn slots(&self) -> Vec<Slot>;

    /// Appends the encoding of one slot's state. Equal states give equal bytes.
    ///
    /// # Errors
    /// When a value cannot be encoded, which is a bug of the domain's types.
    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError>;
}

/// The context for applying one entry. It provides time, log position and entropy, and collects change events, cross-partition
/// messages and outbox jobs.
#[derive(Debug)]
pub struct ApplyContext<'a, C> {
    feature_level: u16,
    now: Timestamp,
    partition: PartitionId,
    index: u64,
    entropy: u128,
    drawn: u64,
    is_memory_full: bool,
    restore: Option<Restore>,
    outage_ends_at: Option<Timestamp>,
    /// The work that was reported with [`Self::spend`].
    pub(crate) steps: u64,
    pub(crate) changes: &'a mut Vec<C>,
    pub(crate) sending: PendingSends,
    pub(crate) preparations: Vec<Preparation>,
}

impl<'a, C> ApplyContext<'a, C> {
    /// Creates the context for one entry. `entropy` is the leader's random number for that entry.
    pub fn new(
        feature_level: u16,
        now: Timestamp,
        partition: PartitionId,
        index: u64,
        entropy: u128,
        changes: &'a mut Vec<C>,
    ) -> Self {
        Self {
            feature_level,
            now,
            partition,
            index,
            entropy,
            drawn: 0,
            is_memory_full: false,
            restore: None,
            outage_ends_at: None,
            steps: 0,
            changes,
            sending: PendingSends::default(),
            preparations: Vec::new(),
        }
    }

    /// Sets [`Self::restore`].
    #[must_use]
    pub fn with_restore(mut self, restore: Option<Restore>) -> Self {
        self.restore = restore;
        self
    }

    /// The restore that created this grid, if any. It is known from the grid's first entry on.
    #[must_use]
    pub fn restore(&self) -> Option<Restore> {
        self.restore
    }

    /// Sets [`Self::outage_ends_at`].
    #[must_use]
    pub fn with_outage(mut self, ends_at: Option<Timestamp>) -> Self {
        self.outage_ends_at = ends_at;
        self
    }

    /// If the entry's deadlines fell due while clients could not reach the partition: a later time, by which they will be back.
    #[must_use]
    pub fn outage_ends_at(&self) -> Option<Timestamp> {
        self.outage_ends_at.filter(|at| *at > self.now)
    }

    /// Sets [`Self::is_memory_full`].
    #[must_use]
    pub fn with_memory_full(mut self, is_memory_full: bool) -> Self {
        self.is_memory_full = is_memory_full;
        self
    }

    /// Whether a replica of the partition was short of memory when the leader proposed the entry. Give a command that adds data
    /// a [transient](Space::is_transient) rejection, unless it settles earlier work, and postpone background work that adds data.
    #[must_use]
    pub fn is_memory_full(&self) -> bool {
        self.is_memory_full
    }

    /// The feature level at which the entry must be applied; at most [`Space::RULES`].
    #[must_use]
    pub fn feature_level(&self) -> u16 {
        self.feature_level
    }

    /// The entry's time: never earlier than that of an earlier entry of the partition.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.now
    }

    /// The partition the entry belongs to.
    #[must_use]
    pub fn partition(&self) -> PartitionId {
        self.partition
    }

    /// The entry's log index.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Emits a change event. The order of these calls determines the sequence numbers within the entry.
    pub fn emit(&mut self, change: impl Into<C>) {
        self.changes.push(change.into());
    }

    /// Reports work that shows in no command, reply or change, such as a search. See [`crate::work`].
    pub fn spend(&mut self, steps: u64) {
        self.steps += steps;
    }

    /// Runs `work` on another thread of each replica, to fill a cache that a later command uses.
    ///
    /// No outcome may depend on it: a replay skips it, and a slow replica may not have finished it. The later
    /// command then does the same work itself.
    pub fn prepare(&mut self, work: impl FnOnce() + Send + Sync + 'static) {
        self.preparations.push(Preparation(Box::new(work)));
    }

    /// Whether the partition has room for another cross-partition request. Check this before changing any state. If there is no
    /// room, reject the command so that the client retries later.
    #[must_use]
    pub fn may_request(&self) -> bool {
        self.sending.may_request()
    }

    /// Sends a request to an entity in any partition. It is delivered in a later entry, never in this one.
    pub fn request(&mut self, from: Uuid, to: Uuid, body: Vec<u8>) {
        self.sending.send(PartitionMessage {
            from,
            to,
            is_answer: false,
            body,
        });
    }

    /// Sends an answer to the sender of `request`. Answer each request at most once.
    pub fn answer(&mut self, request: &PartitionMessage, body: Vec<u8>) {
        self.sending.send(PartitionMessage {
            from: request.to,
            to: request.from,
            is_answer: true,
            body,
        });
    }

    /// Whether the outbox has room for another job. Check this before changing any state, as with [`Self::may_request`].
    #[must_use]
    pub fn may_open_job(&self) -> bool {
        self.sending.may_open_job()
    }

    /// Whether the outbox has room for an optional job. Half of its capacity is reserved for essential jobs.
    #[must_use]
    pub fn may_open_minor_job(&self) -> bool {
        self.sending.may_open_minor_job()
    }

    /// The number of further jobs that the outbox has room for, of [`JOBS_OPEN_MAX`](crate::relay::outbox::JOBS_OPEN_MAX).
    #[must_use]
    pub fn jobs_left(&self) -> usize {
        self.sending.jobs_left()
    }

    /// Adds a job for `entity` to the outbox. Returns the job's idempotency key, with which the external service detects retries.
    pub fn open_job(&mut self, entity: Uuid, body: Vec<u8>) -> Uuid {
        let key = self.mint_id();
        self.sending.open(entity, key, body);
        key
    }

    /// Returns the entry's next random number, which is the same on every replica.
    pub fn draw(&mut self) -> u128 {
        self.drawn += 1;
        let mut input = [0u8; 36];
        input[..16].copy_from_slice(&self.entropy.to_le_bytes());
        input[16..24].copy_from_slice(&self.index.to_le_bytes());
        input[24..32].copy_from_slice(&self.drawn.to_le_bytes());
        input[32..].copy_from_slice(&self.partition.0.to_le_bytes());
        xxhash_rust::xxh3::xxh3_128(&input)
    }

    /// Generates a version 4 UUID from the entry's entropy. It is the same on every replica.
    pub fn mint_id(&mut self) -> Uuid {
        uuid::Builder::from_random_bytes(self.draw().to_be_bytes()).into_uuid()
    }
}
