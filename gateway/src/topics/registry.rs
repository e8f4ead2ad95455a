//! One partition's subscribers, and the routing of its change events to them.
//!
//! One lock protects the registry and is taken once per batch, so a new subscriber knows exactly which entries were dispatched
//! before it. Dispatching produces [`Dispatch`]es, each a message with its audience. The follower delivers them outside the lock.
//!
//! [`merged_updates`] publishes the throttled updates.
//!
//! A topic is retained for a while after its last subscriber leaves, so that a wave of reconnections can resume from memory.
//!
//! A *stream* topic delivers events, and a *state* topic only its current state. A *pace* is a subscriber's update rate. A *watch
//! handler* is the function of a deployed unit that authorises a subscription.

mod merged_updates;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use grid::{FeedKeys, KeyLease};
use grid_core::{Cursor, PartitionId};
use processing_unit::{AnyChange, UserId, units};
use uuid::Uuid;

use super::codec::{CodecData, EventCodec, EventContext, NumberedBatch};
use super::outlet::Outlet;
use super::ring::{Ring, RingEvent, replay_messages};
use super::state::StateTopic;
use super::stream::{Snapshot, Stream};
use super::subscribers::{Audience, SubscriberKey, Subscribers};
use super::subscription::Delivery;
use super::units::{Check, Watchers};
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;

/// The limit on retained topics without subscribers, per partition. The one that has been idle longest is evicted first.
const IDLE_TOPICS_MAX: usize = 64;
/// How long a topic without subscribers is retained.
const IDLE_TOPIC_MS_MAX: u64 = 120_000;
const UNIT_TOPICS: RangeInclusive<Topic> =
    Topic::Declared(units::TOPIC, Uuid::nil())..=Topic::Declared(units::TOPIC, Uuid::max());

/// A message and its audience.
#[derive(Debug)]
pub struct Dispatch {
    pub delivery: Arc<Delivery>,
    pub audience: Audience,
}

/// For each pace, the topics that have changed since its last update.
type PendingUpdates = [BTreeSet<Topic>; Pace::COUNT];

#[derive(Debug)]
pub struct Registry {
    partition: PartitionId,
    /// Identifies the history that the cursors belong to.
    pub epoch: String,
    /// Every entry up to this index has been dispatched.
    position: u64,
    streams: BTreeMap<Topic, Stream>,
    states: BTreeMap<Topic, Box<dyn StateTopic>>,
    codec: &'static dyn EventCodec,
    keys: Arc<FeedKeys>,
    /// Keep each topic of `streams` and `states` in the feed's filter.
    leases: BTreeMap<Topic, KeyLease>,
    /// The followed topics whose entity is known to be published, and so is not a draft.
    public: BTreeSet<Topic>,
    /// The index of the last entry that edited a draft. It may not be dispatched yet.
    draft_edited_at: u64,
    pending: PendingUpdates,
    /// Messages that the follower has not yet taken for delivery.
    pub dispatches: Vec<Dispatch>,
}

impl Registry {
    pub fn new(partition: PartitionId, epoch: &str, codec: &'static dyn EventCodec) -> Self {
        Self {
            partition,
            epoch: epoch.to_owned(),
            position: 0,
            streams: BTreeMap::new(),
            states: BTreeMap::new(),
            codec,
            keys: Arc::default(),
            leases: BTreeMap::new(),
            public: BTreeSet::new(),
            draft_edited_at: 0,
            pending: Default::default(),
            dispatches: Vec::new(),
        }
    }

    /// The keys that the partition's feed must deliver.
    pub fn keys(&self) -> Arc<FeedKeys> {
        Arc::clone(&self.keys)
    }

    fn keep_following(&mut self, topic: Topic) {
        self.leases
            .entry(topic)
            .or_insert_with(|| self.keys.lease(topic.id()));
    }

    fn remove(&mut self, topic: Topic) {
        self.leases.remove(&topic);
        self.public.remove(&topic);
        self.states.remove(&topic);
        self.streams.remove(&topic);
    }

    /// The cursor after the last dispatched entry.
    pub fn cursor(&self) -> Cursor {
        Cursor::after_entry(self.partition, self.position)
    }

    pub(crate) fn advance(&mut self, index: u64) {
        self.position = self.position.max(index);
    }

    /// Resets the registry after a gap in the feed. All cached state is dropped, and every subscriber must resume.
    pub fn restart(&mut self, index: u64) {
        for mut stream in std::mem::take(&mut self.streams).into_values() {
            stream.subscribers.disconnect_unless(|_| false);
        }
        for mut state in std::mem::take(&mut self.states).into_values() {
            state.subscribers().disconnect_unless(|_| false);
        }
        self.leases.clear();
        self.public.clear();
        self.draft_edited_at = 0;
        self.pending = Default::default();
        self.dispatches.clear();
        self.position = index;
    }

    /// The connection of each subscription.
    pub(super) fn outlets(&mut self) -> Vec<Arc<Outlet>> {
        let streams = self.streams.values().map(|stream| &stream.subscribers);
        let states = self.states.values_mut().map(|state| &*state.subscribers());
        streams
            .chain(states)
            .flat_map(Subscribers::outlets)
            .cloned()
            .collect()
    }

    /// Returns the cursor after which the subscriber gets every event. With `admitted_by_role`, the subscriber's own role grants access,
    /// so it need not be on the topic's staff.
    pub fn register(
        &mut self,
        (topic, codec_data): (Topic, Option<CodecData>),
        (key, pace): (SubscriberKey, Pace),
        admitted_by_role: bool,
        outlet: Arc<Outlet>,
    ) -> Cursor {
        self.keep_following(topic);
        let position = self.cursor();
        let new = || Stream::new(codec_data, position);
        let stream = self.streams.entry(topic).or_insert_with(new);
        stream.subscribers.insert(key, pace, outlet);
        match admitted_by_role {
            true => stream.admitted_by_role.insert(key),
            false => stream.admitted_by_role.remove(&key),
        };
        position
    }

    /// Follows a state topic, which `new` creates if the registry does not have it.
    pub fn add_state(&mut self, topic: Topic, new: impl FnOnce() -> Box<dyn StateTopic>) {
        self.keep_following(topic);
        self.states.entry(topic).or_insert_with(new);
    }

    pub fn state<T: StateTopic>(&self, topic: Topic) -> Option<&T> {
        (&**self.states.get(&topic)? as &dyn Any).downcast_ref()
    }

    pub fn state_mut<T: StateTopic>(&mut self, topic: Topic) -> Option<&mut T> {
        (&mut **self.states.get_mut(&topic)? as &mut dyn Any).downcast_mut()
    }

    pub fn catch_up(&self, topic: Topic, key: SubscriberKey, outlet: &Outlet) -> Option<Bytes> {
        let state = self.states.get(&topic)?;
        state.catch_up(topic, (key, outlet), (self.cursor(), &self.epoch))
    }

    pub fn unregister(&mut self, topic: Topic, key: SubscriberKey) {
        let subscribers = match self.states.get_mut(&topic) {
            Some(state) => Some(state.subscribers()),
            None => self.streams.get_mut(&topic).map(|stream| {
                stream.admitted_by_role.remove(&key);
                if let Some(watchers) = &mut stream.watchers {
                    watchers.callers.remove(&key);
                }
                &mut stream.subscribers
            }),
        };
        let Some(subscribers) = subscribers else {
            return;
        };
        subscribers.remove(key);
        match subscribers.idle_since() {
            // A user's own topic is not retained: its snapshot covers all missed events.
            Some(_) if topic.is_own() => self.remove(topic),
            Some(_) => self.evict_idle(),
            None => {}
        }
    }

    /// Evicts topics that have been idle too long, and the longest idle ones beyond [`IDLE_TOPICS_MAX`].
    pub(super) fn evict_idle(&mut self) {
        let streams = self
            .streams
            .iter()
            .map(|(topic, stream)| (*topic, &stream.subscribers));
        let states = self
            .states
            .iter_mut()
            .map(|(topic, state)| (*topic, &*state.subscribers()));
        let idle = streams
            .chain(states)
            .filter_map(|(topic, subscribers)| Some((subscribers.idle_since()?, topic)));
        let mut idle: Vec<(Instant, Topic)> = idle.collect();
        idle.sort_unstable();
        let too_many = idle.len().saturating_sub(IDLE_TOPICS_MAX);
        let too_old = idle.partition_point(|(since, _)| {
            since.elapsed() >= Duration::from_millis(IDLE_TOPIC_MS_MAX)
        });
        for (_, topic) in idle.iter().take(too_many.max(too_old)) {
            self.remove(*topic);
        }
    }

    /// A stream topic's messages after a cursor, for this user and pace, and the cursor up to which they are complete. `None` if
    /// this gateway does not have them all.
    pub fn since(
        &self,
        topic: Topic,
        from: Cursor,
        (user, pace): (UserId, Pace),
    ) -> Option<(Vec<Bytes>, Cursor)> {
        let position = self.cursor();
        if from > position {
            return None;
        }
        let ring = &self.streams.get(&topic)?.ring;
        Some((replay_messages(ring.since(from)?, (user, pace)), position))
    }

    /// Caches a replay from the grid, which must have every event of the topic after `from` and up to `upto`.
    pub fn backfill(&mut self, topic: Topic, (from, upto): (Cursor, Cursor), older: &[RingEvent]) {
        if let Some(stream) = self.streams.get_mut(&topic) {
            stream.ring.backfill(from, upto, older);
        }
    }

    /// Caches a topic's snapshot for the next subscriber.
    pub fn cache_snapshot(&mut self, topic: Topic, snapshot: Snapshot, position: Cursor) {
        if let Some(stream) = self.streams.get_mut(&topic) {
            stream.cache_snapshot(snapshot, position);
        }
    }

    /// A topic's cached snapshot and its cursor, if it is still current.
    pub fn snapshot(&self, topic: Topic) -> Option<(Snapshot, Cursor)> {
        let (snapshot, position) = self.streams.get(&topic)?.snapshot()?;
        Some((snapshot, position.max(self.cursor())))
    }

    /// The position that a new subscriber's visibility check must include; `None` if the topic is public.
    pub fn visibility_check_due(&self, topic: Topic) -> Option<Cursor> {
        let index = self.position.max(self.draft_edited_at);
        (!self.public.contains(&topic)).then(|| Cursor::after_entry(self.partition, index))
    }

    /// Caches the result of a check at `position`, unless the entity may have been unpublished meanwhile.
    pub fn mark_public(&mut self, topic: Topic, position: Cursor) {
        if self.draft_edited_at <= position.index && self.leases.contains_key(&topic) {
            self.public.insert(topic);
        }
    }

    /// Records that these topics belong to a draft at `position`, and returns their subscribers.
    pub fn mark_draft(&mut self, topics: &[Topic], position: Cursor) -> Vec<Arc<Outlet>> {
        self.draft_edited_at = position.index;
        let mut outlets = Vec::new();
        for topic in topics {
            self.public.remove(topic);
            let subscribers = match self.states.get_mut(topic) {
                Some(state) => Some(&*state.subscribers()),
                None => self.streams.get(topic).map(|stream| &stream.subscribers),
            };
            outlets.extend(
                subscribers
                    .into_iter()
                    .flat_map(Subscribers::outlets)
                    .cloned(),
            );
        }
        outlets
    }

    /// Dispatches a batch. Mergeable changes are published later (see [`Self::pending`]).
    pub fn dispatch(&mut self, (batch, seqs): &NumberedBatch) {
        if !self.streams.is_empty() || !self.states.is_empty() {
            for (offset, change) in (0..).zip(self.codec.kind().changes(&**batch)) {
                let cursor = Cursor {
                    partition: self.partition,
                    index: batch.index(),
                    seq: seqs.get(offset as usize).copied().unwrap_or(offset),
                };
                if let Some(change) = change.as_unit_change() {
                    self.note_unit_change(change, cursor);
                }
                self.dispatch_change(change, cursor, batch.at().as_millis());
            }
        }
        self.advance(batch.index());
    }

    /// A write or a new version may change whom a watch handler admits. A removal takes effect before the next event is routed.
    fn note_unit_change(&mut self, change: &units::Change, cursor: Cursor) {
        let topic = |key| Topic::Declared(units::TOPIC, key);
        match change {
            units::Change::Activated(activation) => {
                for (_, stream) in self.streams.range_mut(UNIT_TOPICS) {
                    // A topic's unit is unknown until its first subscriber is admitted.
                    let watchers = stream.watchers.as_ref();
                    if watchers.is_some_and(|watchers| watchers.unit() != activation.unit) {
                        continue;
                    }
                    match activation.changes_watchers {
                        true => stream.subscribers.disconnect_unless(|_| false),
                        false => stream.changed = cursor,
                    }
                }
            }
            units::Change::Stored(row) => {
                if let Some(stream) = self.streams.get_mut(&topic(row.of.key)) {
                    stream.changed = cursor;
                }
            }
            units::Change::Event(event) => {
                if let Some(user) = event.removed_subscriber()
                    && let Some(stream) = self.streams.get_mut(&topic(event.of.key))
                {
                    stream.subscribers.disconnect_user(UserId(user));
                }
            }
            units::Change::Deployed(_) | units::Change::Space(_) => {}
        }
    }

    /// Records that a watch handler has admitted a registered subscriber at this position.
    pub(super) fn add_watcher(
        &mut self,
        topic: Topic,
        key: SubscriberKey,
        call: &units::Call,
        position: Cursor,
    ) {
        if let Some(stream) = self.streams.get_mut(&topic)
            && stream.subscribers.contains(&key)
        {
            let new = || Box::new(Watchers::new(call, position));
            stream
                .watchers
                .get_or_insert_with(new)
                .add(key, call, position);
        }
    }

    /// Starts the due rounds of checks among the topics that `is_wanted` accepts.
    pub(super) fn due_checks(
        &mut self,
        is_wanted: impl Fn(&Topic) -> bool,
    ) -> Vec<(Topic, Vec<Check>)> {
        let streams = self
            .streams
            .range_mut(UNIT_TOPICS)
            .filter(|(topic, _)| is_wanted(topic));
        streams
            .filter_map(|(topic, stream)| {
                Some((
                    *topic,
                    stream.watchers.as_mut()?.due_checks(stream.changed)?,
                ))
            })
            .collect()
    }

    pub(super) fn disconnect(&mut self, topic: Topic, keys: &BTreeSet<SubscriberKey>) {
        if let Some(stream) = self.streams.get_mut(&topic) {
            stream
                .subscribers
                .disconnect_unless(|key| !keys.contains(key));
        }
    }

    /// Takes the pending messages, in delivery order.
    pub fn take_dispatches(&mut self) -> Vec<Dispatch> {
        std::mem::take(&mut self.dispatches)
    }

    fn dispatch_change(&mut self, change: &dyn AnyChange, cursor: Cursor, at_ms: u64) {
        let Some(topic) = self.codec.route(change) else {
            return;
        };
        if let Some(state) = self.states.get_mut(&topic) {
            self.dispatches.extend(state.apply(topic, change, cursor));
            let subscribers = state.subscribers();
            for pace in Pace::all().filter(|pace| subscribers.has(*pace)) {
                self.pending[pace.index()].insert(topic);
            }
            return;
        }
        let Some(stream) = self.streams.get_mut(&topic) else {
            return;
        };
        stream.record_change(change, cursor);
        let at = EventContext {
            topic,
            data: stream.codec_data.as_ref(),
            cursor,
            at_ms,
        };
        let Some(event) = self.codec.ring_event(change, at) else {
            return;
        };
        let merges = event.update.is_some();
        let waiting = stream.flush_merged_before(topic, &event, &mut self.pending);
        self.dispatches.extend(waiting);
        if self.codec.ends_replay(change) {
            stream.ring = Ring::new(cursor);
        } else if !topic.is_own() {
            stream.push(event.clone());
        }
        if stream.subscribers.idle_since().is_some() {
            return;
        }
        // The user's private version goes first. The public one has the same cursor, so that user's subscriptions then skip it.
        if let Some((owner, Some(own))) = &event.private {
            self.dispatches.push(Dispatch {
                delivery: Arc::clone(own),
                audience: stream.subscribers.of(*owner, Pace::all()),
            });
        }
        for pace in Pace::all() {
            if !stream.subscribers.has(pace) {
                continue;
            }
            if merges && pace != Pace::Immediate {
                self.pending[pace.index()].insert(topic);
                continue;
            }
            self.dispatches.push(Dispatch {
                delivery: Arc::clone(&event.public),
                audience: match event.private {
                    Some((user, None)) => stream.subscribers.except(user, pace),
                    _ => stream.subscribers.at(pace),
                },
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_topics_are_bounded() {
        let mut registry = Registry::new(PartitionId(0), "epoch", &processing_unit::NoApps);
        let key = (UserId(Uuid::nil()), 1);
        for number in 0..IDLE_TOPICS_MAX as u128 + 2 {
            let id = Uuid::from_u128(100 + number);
            registry.register(
                (Topic::Declared("chat", id), None),
                (key, Pace::Immediate),
                false,
                Arc::new(Outlet::detached(16)),
            );
            registry.unregister(Topic::Declared("chat", id), key);
        }
        assert_eq!(registry.streams.len(), IDLE_TOPICS_MAX);
        assert!(
            !registry
                .streams
                .contains_key(&Topic::Declared("chat", Uuid::from_u128(100)))
        );
    }
}
