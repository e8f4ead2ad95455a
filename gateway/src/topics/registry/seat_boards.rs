//! The seat boards of one partition's events, and the messages for new, resuming and slow subscribers.

use std::sync::Arc;

use app_rules::UserId;
use app_rules::ticketing::box_office;
use bytes::Bytes;
use grid_core::Cursor;
use uuid::Uuid;

use super::{Dispatch, Registry};
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;
use crate::topics::board::{Board, Unseen};
use crate::topics::messages::unseen_message;
use crate::topics::outlet::Outlet;
use crate::topics::seats::{EventPast, EventTopic, Expiry, Loaded, NoBoard};
use crate::topics::subscribers::SubscriberKey;
use crate::topics::subscription::{Delivery, IfSlow};

impl Registry {
    /// Returns the cursor after which the subscriber gets every event, and whether the board is loaded.
    pub(crate) fn register_event(
        &mut self,
        event_id: Uuid,
        (key, pace): (SubscriberKey, Pace),
        outlet: Arc<Outlet>,
    ) -> (Cursor, bool) {
        self.keep_following(Topic::Event(event_id));
        let position = self.position;
        let topic = self
            .events
            .entry(event_id)
            .or_insert_with(|| EventTopic::new(position));
        if topic.subscribers.insert(key, pace, outlet) {
            topic.delivered[pace.place()] = position;
        }
        let has_board = topic.board.is_some();
        (self.cursor(), has_board)
    }

    /// The messages for resuming after a cursor: one update with the changed seats as of the returned cursor, then the user's
    /// hold expiries. `None` if this gateway does not have that range.
    pub(crate) fn event_since(
        &self,
        event_id: Uuid,
        from: Cursor,
        user: UserId,
    ) -> Option<(Vec<Bytes>, Cursor)> {
        let topic = self.events.get(&event_id)?;
        let present = self.board_cursor(topic);
        // A client that is ahead must not get an older state.
        if from > present {
            return None;
        }
        let (unseen, mut messages) = topic.since(from, user, self.position)?;
        let board = topic.board.as_ref()?;
        if let Some(unseen) = unseen {
            let update = unseen_message(event_id, board, &unseen, (present, &self.epoch));
            messages.insert(0, update);
        }
        Some((messages, present))
    }

    /// Caches a replay of an event from the grid, which is complete up to `upto`.
    pub(in crate::topics) fn extend_event_back(
        &mut self,
        event_id: Uuid,
        past: EventPast,
        upto: Cursor,
    ) {
        if let Some(topic) = self.events.get_mut(&event_id) {
            topic.extend_back(past, upto.index);
        }
    }

    /// One message with all seat changes that a slow subscriber has missed. Live updates continue after it.
    pub(crate) fn catch_up(&self, event_id: Uuid, outlet: &Outlet) -> Option<Bytes> {
        let topic = self.events.get(&event_id)?;
        let board = topic.board.as_ref()?;
        // The board may be ahead of the dispatch position. Those changes are sent again after they are dispatched.
        let present = self.cursor();
        let since = outlet.catch_up(Topic::Event(event_id), present)?;
        let unseen = board.unseen_since(since);
        let unseen = unseen.unwrap_or_else(|| Unseen::Seats([].into()));
        let at = (present, self.epoch.as_str());
        Some(unseen_message(event_id, board, &unseen, at))
    }

    fn board_cursor(&self, topic: &EventTopic) -> Cursor {
        Cursor::after_entry(self.partition, self.position.max(topic.loaded_at))
    }

    /// Installs an event's board, as read from the grid.
    pub(crate) fn load_board(&mut self, event_id: Uuid, loaded: Loaded) -> Result<(), NoBoard> {
        let topic = self.events.get_mut(&event_id).ok_or(NoBoard)?;
        let expired = topic.load(loaded, self.position)?;
        // The follower delivers these with the pending seat update for the same holds.
        let dispatches = expired.iter().map(|one| dispatch(event_id, topic, one));
        self.dispatches.extend(dispatches);
        Ok(())
    }

    /// Reads an event's board together with its cursor.
    pub(crate) fn with_board<T>(
        &self,
        event_id: Uuid,
        read: impl FnOnce(&Board, Cursor) -> T,
    ) -> Result<T, NoBoard> {
        let topic = self.events.get(&event_id).ok_or(NoBoard)?;
        let board = topic.board.as_ref().ok_or(NoBoard)?;
        Ok(read(board, self.board_cursor(topic)))
    }

    pub(super) fn dispatch_box_office(&mut self, change: &box_office::Change, cursor: Cursor) {
        let event_id = change.event_id().0;
        let Some(topic) = self.events.get_mut(&event_id) else {
            return;
        };
        if let Some(expiry) = topic.change(change, cursor) {
            self.dispatches.push(dispatch(event_id, topic, &expiry));
        }
        for pace in Pace::all().filter(|pace| topic.subscribers.has(*pace)) {
            self.pending[pace.place()].insert(Topic::Event(event_id));
        }
    }
}

fn dispatch(event_id: Uuid, topic: &EventTopic, (cursor, buyer, message): &Expiry) -> Dispatch {
    Dispatch {
        delivery: Delivery::new((Topic::Event(event_id), *cursor), message, IfSlow::Wait),
        audience: topic.subscribers.of(*buyer, Pace::all()),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use grid_core::PartitionId;
    use serde_json::{Value, json};

    use super::*;
    use crate::topics::expired_holds::ExpiredHolds;
    use crate::topics::fixtures::{
        ANNA, BEN, ID, at_once, batch, deliver, edited, expired, held, loaded, outlet, taken,
    };
    use crate::topics::layout::EventLayout;
    use crate::topics::layout::tests::{larger_hall, small_hall};
    use crate::topics::seats::BOARD_BACKLOG_MAX;

    fn at(index: u64) -> Cursor {
        Cursor::after_entry(PartitionId(0), index)
    }

    fn received(registry: &mut Registry, outlet: &Outlet) -> Vec<Value> {
        registry.publish(Pace::Immediate);
        deliver(registry);
        taken(outlet)
    }

    /// The seat states of the first section in a snapshot message.
    fn first_states(message: &Value) -> &Value {
        assert_eq!(message["type"], "snapshot", "{message}");
        &message["data"]["sections"][0]["states"]
    }

    #[test]
    fn added_seats_reach_fast_slow_and_resuming_subscribers_in_one_snapshot() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let (quick, slow) = (outlet(), outlet());
        registry.register_event(ID, at_once(ANNA, 1), Arc::clone(&quick));
        registry.register_event(ID, at_once(BEN, 2), Arc::clone(&slow));
        let loading = registry.load_board(ID, loaded("aaaaa", at(0)));
        loading.expect("complete");
        registry.dispatch(&batch(1, vec![held(0)]));
        assert_eq!(received(&mut registry, &quick).len(), 1);
        assert!(quick.release_writer());
        registry.dispatch(&batch(2, vec![edited(larger_hall()), held(6)]));
        let messages = received(&mut registry, &quick);
        assert_eq!(messages.len(), 1);
        assert_eq!(first_states(&messages[0]), "haaah");
        assert_eq!(messages[0]["epoch"], "epoch");
        assert!(quick.release_writer());
        registry.dispatch(&batch(3, vec![held(5)]));
        let messages = received(&mut registry, &quick);
        assert_eq!(messages[0]["data"]["seats"], json!([["A-3-1", "held"]]));

        let read = |json: &[u8]| serde_json::from_slice::<Value>(json).expect("JSON");
        let late = registry.catch_up(ID, &slow).expect("behind");
        assert_eq!(first_states(&read(&late)), "haahh");
        let (back, _) = registry.event_since(ID, at(1), BEN).expect("known");
        assert_eq!(first_states(&read(&back[0])), "haahh");
        let (back, _) = registry.event_since(ID, at(2), BEN).expect("known");
        assert_eq!(read(&back[0])["type"], "seats_changed");
    }

    #[test]
    fn changes_to_added_seats_while_the_board_loads_are_not_lost() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let anna = outlet();
        registry.register_event(ID, at_once(ANNA, 1), Arc::clone(&anna));
        registry.dispatch(&batch(1, vec![edited(larger_hall())]));
        registry.dispatch(&batch(2, vec![held(5), held(6)]));
        registry.dispatch(&batch(3, vec![expired(5)]));
        let loading = registry.load_board(ID, loaded("saaaa", at(0)));
        loading.expect("complete");
        assert_eq!(
            received(&mut registry, &anna)[0]["data"]["seats"][0],
            "A-3-1"
        );
        let update = registry.catch_up(ID, &anna).expect("after her hold");
        let update = serde_json::from_slice(&update).expect("JSON");
        assert_eq!(first_states(&update), "saaah");
    }

    #[test]
    fn an_edit_older_than_the_loaded_board_does_not_revert_it() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let anna = outlet();
        registry.register_event(ID, at_once(ANNA, 1), Arc::clone(&anna));
        let ahead = Loaded {
            layout: EventLayout::new(&larger_hall()),
            ..loaded("aaaaash", at(2))
        };
        registry.load_board(ID, ahead).expect("complete");
        registry.dispatch(&batch(1, vec![edited(small_hall())]));
        assert_eq!(first_states(&received(&mut registry, &anna)[0]), "aaash");
    }

    #[test]
    fn a_board_that_is_ahead_of_the_dispatch_never_goes_back() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        registry.register_event(ID, at_once(ANNA, 1), outlet());
        registry.dispatch(&batch(1, vec![held(0)]));
        // Read at index 3, where seat 0 is free again and seat 4 held; dispatched so far: 1.
        registry
            .load_board(ID, loaded("aaaah", Cursor::after_entry(PartitionId(0), 3)))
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
        let mut registry = Registry::new(PartitionId(0), "epoch");
        registry.restart(5);
        registry.register_event(ID, at_once(ANNA, 1), outlet());
        let old = Cursor::after_entry(PartitionId(0), 4);
        assert_eq!(registry.load_board(ID, loaded("aaaaa", old)), Err(NoBoard));
        for index in 0..BOARD_BACKLOG_MAX as u64 {
            registry.dispatch(&batch(6 + index, vec![held(0)]));
        }
        let position = Cursor::after_entry(PartitionId(0), 5);
        assert_eq!(
            registry.load_board(ID, loaded("aaaaa", position)),
            Err(NoBoard)
        );
        let present = registry.cursor();
        assert_eq!(registry.load_board(ID, loaded("haaaa", present)), Ok(()));
    }

    #[test]
    fn a_resuming_buyer_gets_the_seat_changes_and_the_expired_hold() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let (from, _) = registry.register_event(ID, at_once(BEN, 1), outlet());
        assert_eq!(registry.event_since(ID, from, ANNA), None, "no board yet");
        registry
            .load_board(ID, loaded("aaaaa", from))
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
    fn an_events_replayed_history_is_cached_for_the_next_subscriber() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        registry.restart(20);
        registry.register_event(ID, at_once(BEN, 1), outlet());
        // The board was read slightly ahead of the dispatch position.
        let loading = registry.load_board(ID, loaded("haaah", at(22)));
        loading.expect("complete");
        let past = || {
            let mut expired = ExpiredHolds::after(5);
            expired.push(at(9), ANNA, Bytes::from_static(b"{}"));
            EventPast {
                from: 5,
                seats: BTreeMap::from([(0, 7)]),
                edited_at: None,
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
