//! One partition's subscribers, and the routing of its change events to them.
//!
//! One lock protects the registry and is taken once per batch, so a new subscriber knows exactly which entries were dispatched
//! before it. Dispatching produces [`Dispatch`]es, each a message with its audience. The follower delivers them outside the lock.
//!
//! [`merged_updates`] publishes the throttled updates, and [`seat_boards`] keeps the seat states of events.
//!
//! A topic is retained for a while after its last subscriber leaves, so that a wave of reconnections can resume from memory.

mod merged_updates;
mod seat_boards;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use app_rules::{Change, Currency, UserId, units};
use bytes::Bytes;
use grid::{FeedKeys, FilteredBatch, KeyLease};
use grid_core::{Cursor, PartitionId};
use uuid::Uuid;

use super::outlet::{EndReason, Outlet};
use super::ring::{Ring, RingEvent, as_delivered};
use super::seats::EventTopic;
use super::stream::{self, Snapshot, Stream};
use super::subscribers::{Audience, SubscriberKey, Subscribers};
use super::subscription::Delivery;
use super::units::{Check, Watchers, unit_change};
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;

/// The limit on retained topics without subscribers, per partition. The one that has been idle longest is evicted first.
const IDLE_TOPICS_MAX: usize = 64;
/// How long a topic without subscribers is retained.
const IDLE_TOPIC_MS_MAX: u64 = 120_000;

/// A message and its audience.
#[derive(Debug)]
pub(super) struct Dispatch {
    pub(super) delivery: Arc<Delivery>,
    pub(super) audience: Audience,
}

/// For each pace, the topics that have changed since its last update.
type PendingUpdates = [BTreeSet<Topic>; Pace::COUNT];

#[derive(Debug)]
pub(crate) struct Registry {
    partition: PartitionId,
    /// Identifies the history that the cursors belong to.
    epoch: String,
    /// Every entry up to this index has been dispatched.
    position: u64,
    streams: BTreeMap<Topic, Stream>,
    events: BTreeMap<Uuid, EventTopic>,
    keys: Arc<FeedKeys>,
    /// One for each entry of `streams` and `events`.
    leases: BTreeMap<Topic, KeyLease>,
    /// The topics among those whose event is known to be published.
    public: BTreeSet<Topic>,
    /// The index of the last entry that edited a draft. It may not be dispatched yet.
    draft_edited_at: u64,
    pending: PendingUpdates,
    /// Messages that the follower has not yet taken for delivery.
    dispatches: Vec<Dispatch>,
}

impl Registry {
    pub(crate) fn new(partition: PartitionId, epoch: &str) -> Self {
        Self {
            partition,
            epoch: epoch.to_owned(),
            position: 0,
            streams: BTreeMap::new(),
            events: BTreeMap::new(),
            keys: Arc::default(),
            leases: BTreeMap::new(),
            public: BTreeSet::new(),
            draft_edited_at: 0,
            pending: Default::default(),
            dispatches: Vec::new(),
        }
    }

    /// The keys that the partition's feed must deliver.
    pub(super) fn keys(&self) -> Arc<FeedKeys> {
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
        match topic {
            Topic::Event(id) => drop(self.events.remove(&id)),
            _ => drop(self.streams.remove(&topic)),
        }
    }

    /// The cursor after the last dispatched entry.
    pub(crate) fn cursor(&self) -> Cursor {
        Cursor::after_entry(self.partition, self.position)
    }

    pub(crate) fn advance(&mut self, index: u64) {
        self.position = self.position.max(index);
    }

    /// Resets the registry after a gap in the feed. All cached state is dropped, and every subscriber must resume.
    pub(crate) fn restart(&mut self, index: u64) {
        let streams = std::mem::take(&mut self.streams).into_values();
        let events = std::mem::take(&mut self.events).into_values();
        let all = streams
            .map(|topic| topic.subscribers)
            .chain(events.map(|topic| topic.subscribers));
        for outlet in all.flat_map(Subscribers::into_outlets) {
            outlet.end(EndReason::Resync);
        }
        self.leases.clear();
        self.public.clear();
        self.draft_edited_at = 0;
        self.pending = Default::default();
        self.dispatches.clear();
        self.position = index;
    }

    /// Returns the cursor after which the subscriber gets every event. With `by_login`, the subscriber's own role grants access,
    /// so it need not be on the topic's staff.
    pub(crate) fn register(
        &mut self,
        (topic, currency): (Topic, Option<Currency>),
        (key, pace): (SubscriberKey, Pace),
        by_login: bool,
        outlet: Arc<Outlet>,
    ) -> Cursor {
        self.keep_following(topic);
        let position = self.cursor();
        let new = || Stream::new(currency, position);
        let stream = self.streams.entry(topic).or_insert_with(new);
        stream.subscribers.insert(key, pace, outlet);
        match by_login {
            true => stream.by_login.insert(key),
            false => stream.by_login.remove(&key),
        };
        position
    }

    pub(crate) fn unregister(&mut self, topic: Topic, key: SubscriberKey) {
        let subscribers = match topic {
            Topic::Event(id) => self.events.get_mut(&id).map(|event| &mut event.subscribers),
            _ => self.streams.get_mut(&topic).map(|stream| {
                stream.by_login.remove(&key);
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
            Some(_) => self.forget_idle(),
            None => {}
        }
    }

    /// Evicts topics that have been idle too long, and the longest idle ones beyond [`IDLE_TOPICS_MAX`].
    pub(super) fn forget_idle(&mut self) {
        let streams = self
            .streams
            .iter()
            .map(|(of, stream)| (*of, &stream.subscribers));
        let events = self
            .events
            .iter()
            .map(|(id, event)| (Topic::Event(*id), &event.subscribers));
        let idle = streams
            .chain(events)
            .filter_map(|(of, those)| Some((those.idle_since()?, of)));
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
    pub(crate) fn since(
        &self,
        topic: Topic,
        from: Cursor,
        (user, pace): (UserId, Pace),
    ) -> Option<(Vec<Bytes>, Cursor)> {
        let present = self.cursor();
        if from > present {
            return None;
        }
        let ring = &self.streams.get(&topic)?.ring;
        Some((as_delivered(ring.since(from)?, (user, pace)), present))
    }

    /// Caches a replay from the grid, which must have every event of the topic after `from` and up to `upto`.
    pub(super) fn extend_back(
        &mut self,
        topic: Topic,
        (from, upto): (Cursor, Cursor),
        older: &[RingEvent],
    ) {
        if let Some(stream) = self.streams.get_mut(&topic) {
            stream.ring.extend_back(from, upto, older);
        }
    }

    /// Caches a topic's snapshot for the next subscriber.
    pub(super) fn keep(&mut self, topic: Topic, snapshot: Snapshot, position: Cursor) {
        if let Some(stream) = self.streams.get_mut(&topic) {
            stream.keep(snapshot, position);
        }
    }

    /// A topic's cached snapshot and its cursor, if it is still current.
    pub(super) fn snapshot(&self, topic: Topic) -> Option<(Snapshot, Cursor)> {
        let (snapshot, position) = self.streams.get(&topic)?.snapshot()?;
        Some((snapshot, position.max(self.cursor())))
    }

    /// The position that a new subscriber's visibility check must include; `None` if the topic is public.
    pub(super) fn visibility_check_due(&self, topic: Topic) -> Option<Cursor> {
        let index = self.position.max(self.draft_edited_at);
        (!self.public.contains(&topic)).then(|| Cursor::after_entry(self.partition, index))
    }

    /// Caches the result of a check at `position`, unless the event may have been unpublished meanwhile.
    pub(super) fn mark_public(&mut self, topic: Topic, position: Cursor) {
        if self.draft_edited_at <= position.index && self.leases.contains_key(&topic) {
            self.public.insert(topic);
        }
    }

    /// Records that these topics belong to a draft at `position`, and returns their subscribers.
    pub(super) fn mark_draft(&mut self, topics: &[Topic], position: Cursor) -> Vec<Arc<Outlet>> {
        self.draft_edited_at = position.index;
        let mut outlets = Vec::new();
        for topic in topics {
            self.public.remove(topic);
            let subscribers = match topic {
                Topic::Event(id) => self.events.get(id).map(|event| &event.subscribers),
                _ => self.streams.get(topic).map(|stream| &stream.subscribers),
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
    pub(crate) fn dispatch(&mut self, filtered: &FilteredBatch<Change>) {
        let batch = &filtered.batch;
        if !self.streams.is_empty() || !self.events.is_empty() {
            for (seq, change) in filtered.changes() {
                let cursor = Cursor {
                    partition: self.partition,
                    index: batch.index,
                    seq,
                };
                if let Some(change) = unit_change(change) {
                    self.note_unit_change(change, cursor);
                }
                match change {
                    Change::BoxOffice(change) => self.dispatch_box_office(change, cursor),
                    _ => self.dispatch_each(change, cursor, batch.at.as_millis()),
                }
            }
        }
        self.advance(batch.index);
    }

    /// A write or a new version may change whom a watch handler admits.
    fn note_unit_change(&mut self, change: &units::Change, cursor: Cursor) {
        let topic = |key| Topic::Declared(units::TOPIC, key);
        let affected = match change {
            units::Change::Activated(activation) if activation.changes_watchers => {
                return self.end_unit_subscriptions();
            }
            units::Change::Activated(_) => topic(Uuid::nil())..=topic(Uuid::max()),
            units::Change::Stored(row) => topic(row.of.key)..=topic(row.of.key),
            units::Change::Event(_) | units::Change::Deployed(_) => return,
        };
        for (_, stream) in self.streams.range_mut(affected) {
            stream.changed = cursor;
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
        let [first, last] =
            [Uuid::nil(), Uuid::max()].map(|key| Topic::Declared(units::TOPIC, key));
        let streams = self
            .streams
            .range_mut(first..=last)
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
            for outlet in stream
                .subscribers
                .take_out_others(|key| !keys.contains(key))
            {
                outlet.end(EndReason::Resync);
            }
        }
    }

    /// Disconnects all subscribers of unit topics. Their clients resume, and so are authorised again.
    fn end_unit_subscriptions(&mut self) {
        let is_of_unit = |topic: &Topic| matches!(topic, Topic::Declared(units::TOPIC, _));
        for (_, stream) in self
            .streams
            .iter_mut()
            .filter(|(topic, _)| is_of_unit(topic))
        {
            for outlet in stream.subscribers.take_out_others(|_| false) {
                outlet.end(EndReason::Resync);
            }
        }
    }

    /// Takes the pending messages, in delivery order.
    pub(super) fn take_dispatches(&mut self) -> Vec<Dispatch> {
        std::mem::take(&mut self.dispatches)
    }

    fn dispatch_each(&mut self, change: &Change, cursor: Cursor, at_ms: u64) {
        let Some(of) = stream::topic_of(change) else {
            return;
        };
        let Some(topic) = self.streams.get_mut(&of) else {
            return;
        };
        topic.change(change, cursor);
        let Some(delivered) = stream::ring_event((of, topic.currency), change, cursor, at_ms)
        else {
            return;
        };
        let merges = delivered.price.is_some();
        let waiting = topic.price_before(of, &delivered, &mut self.pending);
        self.dispatches.extend(waiting);
        if stream::ends_replay(change) {
            topic.ring = Ring::new(cursor);
        } else if !of.is_own() {
            topic.push(delivered.clone());
        }
        if topic.subscribers.idle_since().is_some() {
            return;
        }
        // The user's private version goes first. The public one has the same cursor, so that user's subscriptions then skip it.
        if let Some((owner, Some(own))) = &delivered.own {
            self.dispatches.push(Dispatch {
                delivery: Arc::clone(own),
                audience: topic.subscribers.of(*owner, Pace::all()),
            });
        }
        for pace in Pace::all() {
            if !topic.subscribers.has(pace) {
                continue;
            }
            if merges && pace != Pace::Immediate {
                self.pending[pace.place()].insert(of);
                continue;
            }
            self.dispatches.push(Dispatch {
                delivery: Arc::clone(&delivered.shared),
                audience: match delivered.own {
                    Some((user, None)) => topic.subscribers.except(user, pace),
                    _ => topic.subscribers.at(pace),
                },
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::topics::fixtures::{ANNA, BEN, ID, at_once, batch, bid_of, deliver, outlet, taken};

    fn bid(auction: Uuid) -> Change {
        bid_of(ANNA, auction, 10_000)
    }

    #[test]
    fn every_subscriber_gets_an_auction_event_and_its_owner_a_personal_version() {
        let mut registry = Registry::new(PartitionId(3), "epoch");
        let euro = Currency::from_code("EUR").expect("known");
        let (anna, ben) = (outlet(), outlet());
        registry.restart(7);
        let from = registry.register(
            (Topic::Auction(ID), Some(euro)),
            at_once(ANNA, 1),
            false,
            Arc::clone(&anna),
        );
        assert_eq!(from, Cursor::after_entry(PartitionId(3), 7));
        registry.register(
            (Topic::Auction(ID), Some(euro)),
            at_once(BEN, 2),
            false,
            Arc::clone(&ben),
        );
        let other = Uuid::from_u128(2);
        registry.dispatch(&batch(8, vec![bid(other), bid(ID)]));
        deliver(&mut registry);
        let (for_anna, for_ben) = (taken(&anna), taken(&ben));
        assert_eq!(for_anna[0]["data"]["own"], true);
        assert_eq!(for_ben[0]["data"].get("own"), None);
        assert_eq!(for_ben[0]["cursor"], "3:8:1");
        assert_eq!(for_ben[0]["timestamp"], 1_008);

        registry.unregister(Topic::Auction(ID), (BEN, 2));
        registry.dispatch(&batch(9, vec![bid(ID)]));
        deliver(&mut registry);
        assert_eq!((taken(&anna).len(), taken(&ben).len()), (1, 0));
        assert_eq!(registry.cursor().index, 9);
    }

    #[test]
    fn a_feed_restart_disconnects_all_subscribers() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let euro = Currency::from_code("EUR").expect("known");
        let anna = outlet();
        registry.register(
            (Topic::Auction(ID), Some(euro)),
            at_once(ANNA, 1),
            false,
            Arc::clone(&anna),
        );
        registry.restart(100);
        assert_eq!(anna.ended(), Some(EndReason::Resync));
        assert_eq!(registry.cursor().index, 100);
    }

    #[test]
    fn recent_events_stay_cached_after_the_last_subscriber_leaves() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let euro = Currency::from_code("EUR").expect("known");
        let from = registry.register(
            (Topic::Auction(ID), Some(euro)),
            at_once(BEN, 1),
            false,
            outlet(),
        );
        registry.dispatch(&batch(1, vec![bid(ID)]));
        registry.unregister(Topic::Auction(ID), (BEN, 1));
        registry.dispatch(&batch(2, vec![bid(ID)]));
        assert_eq!(
            registry.take_dispatches().len(),
            2,
            "the second event has no subscriber"
        );
        registry.register(
            (Topic::Auction(ID), Some(euro)),
            at_once(ANNA, 2),
            false,
            outlet(),
        );
        let (events, upto) = registry
            .since(Topic::Auction(ID), from, (ANNA, Pace::Immediate))
            .expect("known");
        assert_eq!((events.len(), upto.index), (2, 2));
        let event: Value = serde_json::from_slice(&events[1]).expect("JSON");
        assert_eq!(event["data"]["own"], true, "as Anna gets it");
        let before = Cursor::after_entry(PartitionId(0), 0);
        let unknown = Cursor { seq: 0, ..before };
        assert_eq!(
            registry.since(Topic::Auction(ID), unknown, (ANNA, Pace::Immediate)),
            None
        );
    }

    #[test]
    fn idle_topics_are_bounded() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let euro = Currency::from_code("EUR").expect("known");
        for number in 0..IDLE_TOPICS_MAX as u128 + 2 {
            let id = Uuid::from_u128(100 + number);
            registry.register(
                (Topic::Auction(id), Some(euro)),
                at_once(ANNA, 1),
                false,
                outlet(),
            );
            registry.unregister(Topic::Auction(id), (ANNA, 1));
        }
        assert_eq!(registry.streams.len(), IDLE_TOPICS_MAX);
        assert!(
            !registry
                .streams
                .contains_key(&Topic::Auction(Uuid::from_u128(100)))
        );
    }
}
