//! One partition's subscribers and what its changes are for them.
//!
//! All of a registry is behind one lock, taken once a batch: a subscriber that registers knows exactly
//! which entries were dispatched before it. Dispatching makes [`Parcel`]s, each a message with those who
//! get it; delivering them is the follower's, without the lock.
//!
//! What merges is told at its time, by [`telling`].
//!
//! What was watched stays for a while when nobody watches it any more, so that everybody who is cut off at
//! once and comes back finds the recent past here.

mod telling;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use grid_core::{ChangeBatch, Cursor, PartitionId};
use processing_unit::box_office::{self, SeatIndex, SeatStates};
use processing_unit::{Change, Currency, UserId};
use uuid::Uuid;

use super::board::Board;
use super::messages::{hold_expired_message, seats_message};
use super::outlet::{EndReason, Outlet};
use super::ring::{Told, as_told};
use super::seats::{EventPast, EventTopic, NoBoard};
use super::stream::{self, Snapshot, Stream};
use super::subscribers::{Audience, SubscriberKey, Subscribers};
use super::subscription::{Delivery, IfSlow};
use crate::grid::EventLayout;
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;
use crate::seats;

/// Auctions and events of one partition that nobody watches any more and that are kept for those who come
/// back; the one left longest goes first.
const IDLE_TOPICS_MAX: usize = 64;
/// And for how long they are kept.
const IDLE_TOPIC_MS_MAX: u64 = 120_000;

/// A message and those who get it.
#[derive(Debug)]
pub(super) struct Parcel {
    pub(super) delivery: Arc<Delivery>,
    pub(super) audience: Audience,
}

/// What has changed since those of each pace were told.
type Untold = [BTreeSet<Topic>; Pace::COUNT];

#[derive(Debug)]
pub(crate) struct Registry {
    partition: PartitionId,
    /// Every entry up to this index has been dispatched.
    position: u64,
    streams: BTreeMap<Topic, Stream>,
    events: BTreeMap<Uuid, EventTopic>,
    untold: Untold,
    /// Made, and not yet taken to be delivered.
    parcels: Vec<Parcel>,
}

impl Registry {
    pub(crate) fn new(partition: PartitionId) -> Self {
        Self {
            partition,
            position: 0,
            streams: BTreeMap::new(),
            events: BTreeMap::new(),
            untold: Default::default(),
            parcels: Vec::new(),
        }
    }

    /// After everything that has been dispatched.
    pub(crate) fn cursor(&self) -> Cursor {
        Cursor::after_entry(self.partition, self.position)
    }

    pub(crate) fn advance(&mut self, index: u64) {
        self.position = self.position.max(index);
    }

    /// The feed begins elsewhere: every subscriber must resume, nothing of the past can be trusted.
    pub(crate) fn restart(&mut self, index: u64) {
        let streams = std::mem::take(&mut self.streams).into_values();
        let events = std::mem::take(&mut self.events).into_values();
        let all = streams
            .map(|topic| topic.subscribers)
            .chain(events.map(|topic| topic.subscribers));
        for outlet in all.flat_map(Subscribers::into_outlets) {
            outlet.end(EndReason::Resync);
        }
        self.untold = Default::default();
        self.parcels.clear();
        self.position = index;
    }

    /// Returns the cursor after which the subscriber gets every event. Who watches `by_login` need not be of the topic's staff.
    pub(crate) fn register(
        &mut self,
        (topic, currency): (Topic, Option<Currency>),
        (key, pace): (SubscriberKey, Pace),
        by_login: bool,
        outlet: Arc<Outlet>,
    ) -> Cursor {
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

    /// Returns the cursor after which the subscriber gets every event, and whether the board is there.
    pub(crate) fn register_event(
        &mut self,
        event_id: Uuid,
        layout: &Arc<EventLayout>,
        (key, pace): (SubscriberKey, Pace),
        outlet: Arc<Outlet>,
    ) -> (Cursor, bool) {
        let position = self.position;
        let topic = self
            .events
            .entry(event_id)
            .or_insert_with(|| EventTopic::new(Arc::clone(layout), position));
        if topic.subscribers.insert(key, pace, outlet) {
            topic.told[pace.place()] = position;
        }
        let has_board = topic.board.is_some();
        (self.cursor(), has_board)
    }

    pub(crate) fn unregister(&mut self, topic: Topic, key: SubscriberKey) {
        let subscribers = match topic {
            Topic::Event(id) => self.events.get_mut(&id).map(|event| &mut event.subscribers),
            _ => self.streams.get_mut(&topic).map(|stream| {
                stream.by_login.remove(&key);
                &mut stream.subscribers
            }),
        };
        let Some(subscribers) = subscribers else {
            return;
        };
        subscribers.remove(key);
        match subscribers.idle_since() {
            // Of people nothing is kept here: how they stand says all that they may have missed.
            Some(_) if topic.is_own() => drop(self.streams.remove(&topic)),
            Some(_) => self.forget_idle(),
            None => {}
        }
    }

    /// Lets go of what nobody has watched for long, and of what was left first where that is too much.
    fn forget_idle(&mut self) {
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
            match topic {
                Topic::Event(id) => drop(self.events.remove(id)),
                _ => drop(self.streams.remove(topic)),
            }
        }
    }

    /// The events of a topic other than an event's seats after a cursor, as that person gets them at that pace, and the cursor up to
    /// which that is all; `None` when this gateway does not have them all.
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
        Some((as_told(ring.since(from)?, (user, pace)), present))
    }

    /// Takes what the grid told of a topic's past: every event after `from` and up to `upto`.
    pub(super) fn extend_back(
        &mut self,
        topic: Topic,
        (from, upto): (Cursor, Cursor),
        older: &[Told],
    ) {
        if let Some(stream) = self.streams.get_mut(&topic) {
            stream.ring.extend_back(from, upto, older);
        }
    }

    /// Keeps how a topic stood at a cursor, for the next who subscribes.
    pub(super) fn keep(&mut self, topic: Topic, snapshot: Snapshot, position: Cursor) {
        if let Some(stream) = self.streams.get_mut(&topic) {
            stream.keep(snapshot, position);
        }
    }

    /// How a topic stands at a cursor, if that is known here.
    pub(super) fn snapshot(&self, topic: Topic) -> Option<(Snapshot, Cursor)> {
        let (snapshot, position) = self.streams.get(&topic)?.snapshot()?;
        Some((snapshot, position.max(self.cursor())))
    }

    /// The seats of an event after a cursor: a message about those that changed, as they stand at the
    /// returned cursor, and what that person was told in between. `None` when that is not known here.
    pub(crate) fn event_since(
        &self,
        event_id: Uuid,
        from: Cursor,
        user: UserId,
    ) -> Option<(Vec<Bytes>, Cursor)> {
        let topic = self.events.get(&event_id)?;
        let present = self.board_cursor(topic);
        // Whoever has seen more would be told again what is older.
        if from > present {
            return None;
        }
        let (seats, mut messages) = topic.since(from, user, self.position)?;
        let board = topic.board.as_ref()?;
        if !seats.is_empty() {
            let update = seats_message(event_id, board, &seats, present, None);
            messages.insert(0, update);
        }
        Some((messages, present))
    }

    /// Takes what the grid told of an event's past, up to `upto`.
    pub(super) fn extend_event_back(&mut self, event_id: Uuid, past: EventPast, upto: Cursor) {
        if let Some(topic) = self.events.get_mut(&event_id) {
            topic.extend_back(past, upto.index);
        }
    }

    /// What a slow subscriber has missed of an event's seats, as one message; it goes on from there.
    pub(crate) fn catch_up(&self, event_id: Uuid, outlet: &Outlet) -> Option<Bytes> {
        let topic = self.events.get(&event_id)?;
        let board = topic.board.as_ref()?;
        // The board may be ahead: what is dispatched later is told again.
        let present = self.cursor();
        let since = outlet.catch_up(Topic::Event(event_id), present)?;
        let seats = board.changed_since(since);
        Some(seats_message(event_id, board, &seats, present, None))
    }

    fn board_cursor(&self, topic: &EventTopic) -> Cursor {
        Cursor::after_entry(self.partition, self.position.max(topic.loaded_at))
    }

    /// Gives an event its board: `seats` as they stood at `position`, then what waited.
    pub(crate) fn load_board(
        &mut self,
        event_id: Uuid,
        seats: SeatStates,
        position: Cursor,
    ) -> Result<(), NoBoard> {
        let topic = self.events.get_mut(&event_id).ok_or(NoBoard)?;
        topic.load(seats, position.index, self.position)
    }

    /// Reads an event's board together with the cursor it stands at.
    pub(crate) fn with_board<T>(
        &self,
        event_id: Uuid,
        read: impl FnOnce(&Board, Cursor) -> T,
    ) -> Result<T, NoBoard> {
        let topic = self.events.get(&event_id).ok_or(NoBoard)?;
        let board = topic.board.as_ref().ok_or(NoBoard)?;
        Ok(read(board, self.board_cursor(topic)))
    }

    /// Dispatches a batch. What merges is to be told later (see [`Self::untold`]).
    pub(crate) fn dispatch(&mut self, batch: &ChangeBatch<Change>) {
        if !self.streams.is_empty() || !self.events.is_empty() {
            for (seq, change) in batch.changes.iter().enumerate() {
                let cursor = Cursor {
                    partition: self.partition,
                    index: batch.index,
                    seq: u32::try_from(seq).unwrap_or(u32::MAX),
                };
                match change {
                    Change::BoxOffice(change) => self.dispatch_box_office(change, cursor),
                    _ => self.dispatch_each(change, cursor, batch.at.as_millis()),
                }
            }
        }
        self.advance(batch.index);
    }

    /// What is to be delivered, in this order.
    pub(super) fn take_parcels(&mut self) -> Vec<Parcel> {
        std::mem::take(&mut self.parcels)
    }

    fn dispatch_each(&mut self, change: &Change, cursor: Cursor, at_ms: u64) {
        let Some(of) = stream::topic_of(change) else {
            return;
        };
        let Some(topic) = self.streams.get_mut(&of) else {
            return;
        };
        topic.change(change, cursor);
        let Some(told) = stream::told((of, topic.currency), change, cursor, at_ms) else {
            return;
        };
        let merges = told.price.is_some();
        let waiting = topic.price_before(of, &told, &mut self.untold);
        self.parcels.extend(waiting);
        if !of.is_own() {
            topic.push(told.clone());
        }
        if topic.subscribers.idle_since().is_some() {
            return;
        }
        // Their own comes first, after which the one for everybody is nothing new to them.
        if let Some((owner, Some(own))) = &told.own {
            self.parcels.push(Parcel {
                delivery: Arc::clone(own),
                audience: topic.subscribers.of(*owner, Pace::all()),
            });
        }
        for pace in Pace::all() {
            if !topic.subscribers.has(pace) {
                continue;
            }
            if merges && pace != Pace::AsItComes {
                self.untold[pace.place()].insert(of);
                continue;
            }
            self.parcels.push(Parcel {
                delivery: Arc::clone(&told.shared),
                audience: match told.own {
                    Some((user, None)) => topic.subscribers.but(user, pace),
                    _ => topic.subscribers.at(pace),
                },
            });
        }
    }

    fn dispatch_box_office(&mut self, change: &box_office::Change, cursor: Cursor) {
        let event_id = change.event_id();
        let Some(topic) = self.events.get_mut(&event_id.0) else {
            return;
        };
        if matches!(change, box_office::Change::EventCreated { .. }) {
            return;
        }
        seats::each_seat(change, |seat: SeatIndex, state| {
            topic.set(cursor.index, seat, state);
        });
        if let Some((buyer, message)) = hold_expired_message(change, &topic.layout) {
            self.parcels.push(Parcel {
                delivery: Delivery::new((Topic::Event(event_id.0), cursor), &message, IfSlow::Wait),
                audience: topic.subscribers.of(buyer, Pace::all()),
            });
            topic.expired.push(cursor, buyer, message);
        }
        for pace in Pace::all().filter(|pace| topic.subscribers.has(*pace)) {
            self.untold[pace.place()].insert(Topic::Event(event_id.0));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::grid::event_layout::tests::two_sections;
    use crate::topics::expired::ExpiredHolds;
    use crate::topics::fixtures::{
        ANNA, BEN, ID, at_once, batch, bid_of, deliver, expired, held, outlet, states, taken,
    };
    use crate::topics::seats::BOARD_BACKLOG_MAX;

    fn bid(auction: Uuid) -> Change {
        bid_of(ANNA, auction, 10_000)
    }

    #[test]
    fn everybody_gets_an_auction_event_and_its_owner_their_own() {
        let mut registry = Registry::new(PartitionId(3));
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
    fn a_board_that_is_ahead_of_the_dispatch_never_goes_back() {
        let mut registry = Registry::new(PartitionId(0));
        let layout = Arc::new(two_sections());
        registry.register_event(ID, &layout, at_once(ANNA, 1), outlet());
        registry.dispatch(&batch(1, vec![held(0)]));
        // Read at index 3, where seat 0 is free again and seat 4 held; dispatched so far: 1.
        registry
            .load_board(ID, states("aaaah"), Cursor::after_entry(PartitionId(0), 3))
            .expect("complete");
        registry.dispatch(&batch(2, vec![expired(0)]));
        registry.dispatch(&batch(3, vec![held(4)]));
        registry.dispatch(&batch(4, vec![held(1)]));
        let (json, cursor) = registry
            .with_board(ID, |board, cursor| {
                (
                    serde_json::to_value(board.snapshot()).expect("plain"),
                    cursor,
                )
            })
            .expect("there");
        assert_eq!(json["sections"][0]["states"], "aha");
        assert_eq!(json["sections"][1]["states"], "ah");
        assert_eq!(cursor.index, 4);
    }

    #[test]
    fn a_board_that_would_miss_a_change_is_refused() {
        let mut registry = Registry::new(PartitionId(0));
        let layout = Arc::new(two_sections());
        registry.restart(5);
        registry.register_event(ID, &layout, at_once(ANNA, 1), outlet());
        let old = Cursor::after_entry(PartitionId(0), 4);
        assert_eq!(registry.load_board(ID, states("aaaaa"), old), Err(NoBoard));
        for index in 0..BOARD_BACKLOG_MAX as u64 {
            registry.dispatch(&batch(6 + index, vec![held(0)]));
        }
        let position = Cursor::after_entry(PartitionId(0), 5);
        assert_eq!(
            registry.load_board(ID, states("aaaaa"), position),
            Err(NoBoard)
        );
        let present = registry.cursor();
        assert_eq!(registry.load_board(ID, states("haaaa"), present), Ok(()));
    }

    #[test]
    fn a_feed_that_begins_anew_sends_everybody_away() {
        let mut registry = Registry::new(PartitionId(0));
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
    fn those_who_come_back_find_the_recent_past_though_everybody_was_gone() {
        let mut registry = Registry::new(PartitionId(0));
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
        assert_eq!(registry.take_parcels().len(), 2, "nobody gets the second");
        registry.register(
            (Topic::Auction(ID), Some(euro)),
            at_once(ANNA, 2),
            false,
            outlet(),
        );
        let (events, upto) = registry
            .since(Topic::Auction(ID), from, (ANNA, Pace::AsItComes))
            .expect("known");
        assert_eq!((events.len(), upto.index), (2, 2));
        let event: Value = serde_json::from_slice(&events[1]).expect("JSON");
        assert_eq!(event["data"]["own"], true, "as Anna gets it");
        let before = Cursor::after_entry(PartitionId(0), 0);
        let unknown = Cursor { seq: 0, ..before };
        assert_eq!(
            registry.since(Topic::Auction(ID), unknown, (ANNA, Pace::AsItComes)),
            None
        );
    }

    #[test]
    fn what_nobody_watches_is_kept_within_bounds() {
        let mut registry = Registry::new(PartitionId(0));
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

    #[test]
    fn a_buyer_who_comes_back_is_told_of_the_seats_and_of_the_hold() {
        let mut registry = Registry::new(PartitionId(0));
        let layout = Arc::new(two_sections());
        let (from, _) = registry.register_event(ID, &layout, at_once(BEN, 1), outlet());
        assert_eq!(registry.event_since(ID, from, ANNA), None, "no board yet");
        registry
            .load_board(ID, states("aaaaa"), from)
            .expect("complete");
        registry.dispatch(&batch(1, vec![held(0), held(1)]));
        registry.dispatch(&batch(2, vec![expired(0)]));
        let (messages, upto) = registry.event_since(ID, from, ANNA).expect("known");
        assert_eq!((messages.len(), upto.index), (2, 2));
        let (messages, _) = registry.event_since(ID, from, BEN).expect("known");
        assert_eq!(messages.len(), 1);
        let (messages, _) = registry.event_since(ID, upto, BEN).expect("known");
        assert!(messages.is_empty());
        let ahead = Cursor::after_entry(PartitionId(0), 3);
        assert_eq!(registry.event_since(ID, ahead, BEN), None, "seen elsewhere");
    }

    #[test]
    fn what_the_grid_told_of_an_events_past_is_known_to_the_next() {
        let at = |index| Cursor::after_entry(PartitionId(0), index);
        let mut registry = Registry::new(PartitionId(0));
        registry.restart(20);
        let layout = Arc::new(two_sections());
        registry.register_event(ID, &layout, at_once(BEN, 1), outlet());
        // Read a little later than the dispatch is.
        let loaded = registry.load_board(ID, states("haaah"), at(22));
        loaded.expect("complete");
        let past = || {
            let mut expired = ExpiredHolds::after(5);
            expired.push(at(9), ANNA, Bytes::from_static(b"{}"));
            EventPast {
                from: 5,
                seats: BTreeMap::from([(0, 7)]),
                expired,
            }
        };
        registry.extend_event_back(ID, past(), at(20));
        assert_eq!(registry.event_since(ID, at(5), ANNA), None, "21 and 22");
        registry.dispatch(&batch(21, vec![held(4)]));
        registry.dispatch(&batch(22, vec![]));
        let (messages, upto) = registry.event_since(ID, at(5), ANNA).expect("known");
        assert_eq!((messages.len(), upto.index), (2, 22));
        let update: Value = serde_json::from_slice(&messages[0]).expect("JSON");
        let seats = update["data"]["seats"].as_array().expect("seats");
        assert_eq!(seats.len(), 2, "{update}");
        assert_eq!(registry.event_since(ID, at(4), ANNA), None);
    }
}
