//! The seat boards of one partition's events, and the messages for new, resuming and slow subscribers.

use std::sync::Arc;
use std::task::Poll;

use app_rules::{Change, UserId};
use bytes::Bytes;
use gateway::protocol::pace::Pace;
use gateway::protocol::topic::Topic;
use gateway::topics::Outlet;
use gateway::topics::registry::{Dispatch, Registry};
use gateway::topics::state::StateTopic;
use gateway::topics::subscribers::{SubscriberKey, Subscribers};
use gateway::topics::subscription::{Delivery, IfSlow};
use grid_core::Cursor;
use processing_unit::AnyChange;
use tokio::time::Instant;
use uuid::Uuid;

use super::board::{Board, MissedChanges};
use super::compact::pause_after;
use super::messages::unseen_message;
use super::seats::{EventTopic, Expiry, LoadedHall, NoBoard, ReplayedChanges};
use crate::topics::table::event_topic;

/// Returns the cursor after which the subscriber gets every event, and whether the board is loaded.
pub(super) fn register_event(
    registry: &mut Registry,
    event_id: Uuid,
    (key, pace): (SubscriberKey, Pace),
    outlet: Arc<Outlet>,
) -> (Cursor, bool) {
    let (of, position) = (event_topic(event_id), registry.cursor().index);
    registry.add_state(of, || Box::new(EventTopic::new(position)));
    let topic: &mut EventTopic = registry.state_mut(of).expect("just added");
    if topic.subscribers.insert(key, pace, outlet) {
        topic.delivered[pace.index()] = position;
    }
    let has_board = topic.board.is_some();
    (registry.cursor(), has_board)
}

/// The messages for resuming after a cursor: one update with the changed seats as of the returned cursor, then the user's
/// hold expiries. `None` if this gateway does not have that range.
pub(super) fn event_since(
    registry: &Registry,
    event_id: Uuid,
    from: Cursor,
    (user, pace): (UserId, Pace),
) -> Option<(Vec<Bytes>, Cursor)> {
    let topic = registry.state::<EventTopic>(event_topic(event_id))?;
    let current = board_cursor(registry, topic);
    // A client that is ahead must not get an older state.
    if from > current {
        return None;
    }
    let (unseen, mut messages) = topic.since(from, user, registry.cursor().index)?;
    let board = topic.board.as_ref()?;
    if let Some(unseen) = unseen {
        let update = unseen_message(event_id, board, &unseen, pace, (current, &registry.epoch));
        messages.insert(0, update);
    }
    Some((messages, current))
}

/// Caches a replay of an event from the grid, which is complete up to `upto`.
pub(super) fn backfill_event(
    registry: &mut Registry,
    event_id: Uuid,
    past: ReplayedChanges,
    upto: Cursor,
) {
    if let Some(topic) = registry.state_mut::<EventTopic>(event_topic(event_id)) {
        topic.backfill(past, upto.index);
    }
}

fn board_cursor(registry: &Registry, topic: &EventTopic) -> Cursor {
    let at = registry.cursor();
    Cursor::after_entry(at.partition, at.index.max(topic.loaded_at))
}

/// Installs an event's board, as read from the grid.
pub(super) fn load_board(
    registry: &mut Registry,
    event_id: Uuid,
    loaded: LoadedHall,
) -> Result<(), NoBoard> {
    let position = registry.cursor().index;
    let topic: &mut EventTopic = registry.state_mut(event_topic(event_id)).ok_or(NoBoard)?;
    let expired = topic.load(loaded, position)?;
    // The follower delivers these with the pending seat update for the same holds.
    let dispatches = Vec::from_iter(expired.iter().map(|one| dispatch(event_id, topic, one)));
    registry.dispatches.extend(dispatches);
    Ok(())
}

/// Reads an event's board together with its cursor.
pub(super) fn with_board<T>(
    registry: &Registry,
    event_id: Uuid,
    read: impl FnOnce(&Board, Cursor) -> T,
) -> Result<T, NoBoard> {
    let topic: &EventTopic = registry.state(event_topic(event_id)).ok_or(NoBoard)?;
    let board = topic.board.as_ref().ok_or(NoBoard)?;
    Ok(read(board, board_cursor(registry, topic)))
}

fn dispatch(event_id: Uuid, topic: &EventTopic, (cursor, buyer, message): &Expiry) -> Dispatch {
    Dispatch {
        delivery: Delivery::new(
            (event_topic(event_id), *cursor),
            message,
            IfSlow::WaitAheadOfState,
        ),
        audience: topic.subscribers.of(*buyer, Pace::all()),
    }
}

/// The board may be ahead of the dispatch position. Those changes are sent again after they are dispatched.
impl StateTopic for EventTopic {
    fn subscribers(&mut self) -> &mut Subscribers {
        &mut self.subscribers
    }

    fn apply(&mut self, topic: Topic, change: &dyn AnyChange, cursor: Cursor) -> Option<Dispatch> {
        let Change::BoxOffice(change) = change.downcast()? else {
            return None;
        };
        let expiry = self.change(change, cursor)?;
        Some(dispatch(topic.id(), self, &expiry))
    }

    fn update(&mut self, topic: Topic, pace: Pace, at: (Cursor, &str)) -> Poll<Option<Bytes>> {
        let Some(board) = &self.board else {
            return Poll::Pending;
        };
        let (paused_until, now) = (&mut self.paused_until[pace.index()], Instant::now());
        if paused_until.is_some_and(|until| now < until) {
            return Poll::Pending;
        }
        let since = std::mem::replace(&mut self.delivered[pace.index()], at.0.index);
        let unseen = board.unseen_since(since);
        let message = unseen.map(|unseen| unseen_message(topic.id(), board, &unseen, pace, at));
        if let Some(message) = message.as_ref().filter(|_| pace.is_compact()) {
            let pause = pause_after(message.len(), self.subscribers.count(pace), pace);
            // A pause of exactly one interval would end just after the next update is due, and so double it.
            let is_longer = Some(pause.as_millis() as u64) > pace.interval_ms();
            *paused_until = is_longer.then(|| now + pause);
        }
        Poll::Ready(message)
    }

    fn catch_up(
        &self,
        topic: Topic,
        (key, outlet): (SubscriberKey, &Outlet),
        at: (Cursor, &str),
    ) -> Option<Bytes> {
        let (board, pace) = (self.board.as_ref()?, self.subscribers.pace_of(&key)?);
        let unseen = board.unseen_since(outlet.catch_up(topic, at.0)?);
        let unseen = unseen.unwrap_or_else(|| MissedChanges::Seats([].into()));
        Some(unseen_message(topic.id(), board, &unseen, pace, at))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use grid_core::PartitionId;
    use serde_json::{Value, json};

    use super::*;
    use crate::topics::codec::AppCodec;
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

    fn resume(registry: &Registry, from: Cursor, user: UserId) -> Option<(Vec<Bytes>, Cursor)> {
        event_since(registry, ID, from, (user, Pace::Immediate))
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
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        let (quick, slow) = (outlet(), outlet());
        register_event(&mut registry, ID, at_once(ANNA, 1), Arc::clone(&quick));
        register_event(&mut registry, ID, at_once(BEN, 2), Arc::clone(&slow));
        let loading = load_board(&mut registry, ID, loaded("aaaaa", at(0)));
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
        let late = registry
            .catch_up(event_topic(ID), (BEN, 2), &slow)
            .expect("behind");
        assert_eq!(first_states(&read(&late)), "haahh");
        let (back, _) = resume(&registry, at(1), BEN).expect("known");
        assert_eq!(first_states(&read(&back[0])), "haahh");
        let (back, _) = resume(&registry, at(2), BEN).expect("known");
        assert_eq!(read(&back[0])["type"], "seats_changed");
    }

    #[tokio::test(start_paused = true)]
    async fn a_compact_subscriber_misses_nothing_during_a_pause_or_when_slow() {
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        let (ben, pace) = (outlet(), Pace::Compact(0));
        register_event(&mut registry, ID, ((BEN, 1), pace), Arc::clone(&ben));
        load_board(&mut registry, ID, loaded("aaaaa", at(0))).expect("complete");
        for connection in 0..300 {
            register_event(&mut registry, ID, ((ANNA, connection), pace), outlet());
        }
        for (index, seat) in [(1, 0), (2, 4)] {
            registry.dispatch(&batch(index, vec![held(seat)]));
            registry.publish(pace);
        }
        assert_eq!(registry.dispatches.len(), 1);
        assert!(registry.pending().eq([pace]));
        tokio::time::advance(std::time::Duration::from_secs(1)).await;
        registry.publish(pace);
        deliver(&mut registry);
        assert_eq!(taken(&ben)[0]["data"], json!({"sections": [[0, "A"]]}));
        let late = registry.catch_up(event_topic(ID), (BEN, 1), &ben);
        let late: Value = serde_json::from_slice(&late.expect("behind")).expect("JSON");
        assert_eq!(late["data"], json!({"sections": [[1, "C"]]}));
    }

    #[test]
    fn changes_to_added_seats_while_the_board_loads_are_not_lost() {
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        let anna = outlet();
        register_event(&mut registry, ID, at_once(ANNA, 1), Arc::clone(&anna));
        registry.dispatch(&batch(1, vec![edited(larger_hall())]));
        registry.dispatch(&batch(2, vec![held(5), held(6)]));
        registry.dispatch(&batch(3, vec![expired(5)]));
        let loading = load_board(&mut registry, ID, loaded("saaaa", at(0)));
        loading.expect("complete");
        assert_eq!(
            received(&mut registry, &anna)[0]["data"]["seats"][0],
            "A-3-1"
        );
        let update = registry
            .catch_up(event_topic(ID), (ANNA, 1), &anna)
            .expect("after her hold");
        let update = serde_json::from_slice(&update).expect("JSON");
        assert_eq!(first_states(&update), "saaah");
    }

    #[test]
    fn an_edit_older_than_the_loaded_board_does_not_revert_it() {
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        let anna = outlet();
        register_event(&mut registry, ID, at_once(ANNA, 1), Arc::clone(&anna));
        let ahead = LoadedHall {
            layout: EventLayout::new(&larger_hall()),
            ..loaded("aaaaash", at(2))
        };
        load_board(&mut registry, ID, ahead).expect("complete");
        registry.dispatch(&batch(1, vec![edited(small_hall())]));
        assert_eq!(first_states(&received(&mut registry, &anna)[0]), "aaash");
    }

    #[test]
    fn a_board_that_is_ahead_of_the_dispatch_never_goes_back() {
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        register_event(&mut registry, ID, at_once(ANNA, 1), outlet());
        registry.dispatch(&batch(1, vec![held(0)]));
        // Read at index 3, where seat 0 is free again and seat 4 held; dispatched so far: 1.
        load_board(
            &mut registry,
            ID,
            loaded("aaaah", Cursor::after_entry(PartitionId(0), 3)),
        )
        .expect("complete");
        registry.dispatch(&batch(2, vec![expired(0)]));
        registry.dispatch(&batch(3, vec![held(4)]));
        registry.dispatch(&batch(4, vec![held(1)]));
        let (json, cursor) = with_board(&registry, ID, |board, cursor| {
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
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        registry.restart(5);
        register_event(&mut registry, ID, at_once(ANNA, 1), outlet());
        let old = Cursor::after_entry(PartitionId(0), 4);
        assert_eq!(
            load_board(&mut registry, ID, loaded("aaaaa", old)),
            Err(NoBoard)
        );
        for index in 0..BOARD_BACKLOG_MAX as u64 {
            registry.dispatch(&batch(6 + index, vec![held(0)]));
        }
        let position = Cursor::after_entry(PartitionId(0), 5);
        assert_eq!(
            load_board(&mut registry, ID, loaded("aaaaa", position)),
            Err(NoBoard)
        );
        let current = registry.cursor();
        assert_eq!(
            load_board(&mut registry, ID, loaded("haaaa", current)),
            Ok(())
        );
    }

    #[test]
    fn a_resuming_buyer_gets_the_seat_changes_and_the_expired_hold() {
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        let (from, _) = register_event(&mut registry, ID, at_once(BEN, 1), outlet());
        assert_eq!(resume(&registry, from, ANNA), None, "no board yet");
        load_board(&mut registry, ID, loaded("aaaaa", from)).expect("complete");
        registry.dispatch(&batch(1, vec![held(0), held(1)]));
        registry.dispatch(&batch(2, vec![expired(0)]));
        let (messages, upto) = resume(&registry, from, ANNA).expect("known");
        assert_eq!((messages.len(), upto.index), (2, 2));
        let (messages, _) = resume(&registry, from, BEN).expect("known");
        assert_eq!(messages.len(), 1);
        let (messages, _) = resume(&registry, upto, BEN).expect("known");
        assert!(messages.is_empty());
        let ahead = Cursor::after_entry(PartitionId(0), 3);
        assert_eq!(resume(&registry, ahead, BEN), None, "seen elsewhere");
    }

    #[test]
    fn an_events_replayed_history_is_cached_for_the_next_subscriber() {
        let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
        registry.restart(20);
        register_event(&mut registry, ID, at_once(BEN, 1), outlet());
        // The board was read slightly ahead of the dispatch position.
        let loading = load_board(&mut registry, ID, loaded("haaah", at(22)));
        loading.expect("complete");
        let past = || {
            let mut expired = ExpiredHolds::after(5);
            expired.push(at(9), ANNA, Bytes::from_static(b"{}"));
            ReplayedChanges {
                from: 5,
                seats: BTreeMap::from([(0, 7)]),
                edited_at: None,
                expired,
            }
        };
        backfill_event(&mut registry, ID, past(), at(20));
        assert_eq!(resume(&registry, at(5), ANNA), None, "21 and 22");
        registry.dispatch(&batch(21, vec![held(4)]));
        registry.dispatch(&batch(22, vec![]));
        let (messages, upto) = resume(&registry, at(5), ANNA).expect("known");
        assert_eq!((messages.len(), upto.index), (2, 22));
        let update: Value = serde_json::from_slice(&messages[0]).expect("JSON");
        let seats = update["data"]["seats"].as_array().expect("seats");
        assert_eq!(seats.len(), 2, "{update}");
        assert_eq!(resume(&registry, at(4), ANNA), None);
    }
}
