//! Publishes merged updates, to all subscribers of one pace at once: an event's seat states and an auction's price.
//!
//! Invariant: at every pace, a message's cursor covers everything before it. A pending price update is therefore sent before
//! any event that is sent immediately.

use std::iter;

use uuid::Uuid;

use super::{Dispatch, PendingUpdates, Registry};
use crate::protocol::pace::Pace;
use crate::protocol::topic::Topic;
use crate::topics::messages::unseen_message;
use crate::topics::ring::RingEvent;
use crate::topics::stream::Stream;
use crate::topics::subscribers::Audience;
use crate::topics::subscription::{Delivery, IfSlow};

impl Registry {
    /// The paces that have pending updates.
    pub(crate) fn pending(&self) -> impl Iterator<Item = Pace> {
        Pace::all().filter(|pace| !self.pending[pace.place()].is_empty())
    }

    /// Publishes the pending updates of a pace: one message per changed topic, with its current state.
    pub(crate) fn publish(&mut self, pace: Pace) {
        for topic in std::mem::take(&mut self.pending[pace.place()]) {
            match topic {
                Topic::Event(id) => self.publish_seats(id, pace),
                _ => {
                    if let Some(stream) = self.streams.get_mut(&topic) {
                        let audience = stream.subscribers.at(pace);
                        self.dispatches
                            .extend(stream.publish_price(topic, audience));
                    }
                }
            }
        }
    }

    fn publish_seats(&mut self, event_id: Uuid, pace: Pace) {
        // The board may be ahead of the dispatch position. Those changes are sent again after they are dispatched.
        let (cursor, position) = (self.cursor(), self.position);
        let Some(topic) = self.events.get_mut(&event_id) else {
            return;
        };
        if !topic.subscribers.has(pace) {
            return;
        }
        let Some(board) = &topic.board else {
            // The update stays pending until the board is loaded.
            self.pending[pace.place()].insert(Topic::Event(event_id));
            return;
        };
        let since = std::mem::replace(&mut topic.delivered[pace.place()], position);
        let Some(unseen) = board.unseen_since(since) else {
            return;
        };
        let message = unseen_message(event_id, board, &unseen, (cursor, &self.epoch));
        self.dispatches.push(Dispatch {
            delivery: Delivery::new((Topic::Event(event_id), cursor), &message, IfSlow::CatchUp),
            audience: topic.subscribers.at(pace),
        });
    }
}

impl Stream {
    /// Flushes the pending price update to the subscribers that are about to get `next` immediately.
    pub(super) fn price_before(
        &mut self,
        of: Topic,
        next: &RingEvent,
        pending: &mut PendingUpdates,
    ) -> Vec<Dispatch> {
        let mut dispatches = Vec::new();
        for pace in Pace::merged() {
            let pending = &mut pending[pace.place()];
            let audience = match (&next.price, &next.own) {
                (None, _) if pending.remove(&of) => self.subscribers.at(pace),
                (Some(_), Some((owner, _))) if pending.contains(&of) => {
                    self.subscribers.of(*owner, iter::once(pace))
                }
                _ => continue,
            };
            dispatches.extend(self.publish_price(of, audience));
        }
        dispatches
    }

    /// The latest price update; `None` if the last event was unmergeable or the audience is empty.
    fn publish_price(&self, of: Topic, audience: Audience) -> Option<Dispatch> {
        let (price, cursor) = self.price.filter(|_| !audience.is_empty())?;
        let message = price.message(of, cursor);
        Some(Dispatch {
            delivery: Delivery::new((of, cursor), &message, IfSlow::KeepLatest),
            audience,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use app_rules::auctions::auction::{self, NotSoldReason, Outcome};
    use app_rules::{AuctionId, Change, Currency, UserId};
    use grid_core::{PartitionId, Timestamp};
    use serde_json::{Value, json};

    use super::*;
    use crate::topics::Outlet;
    use crate::topics::fixtures::{
        ANNA, BEN, ID, at_once, batch, bid_of, deliver, expired, held, loaded, outlet, taken,
    };

    const MERGED: Pace = Pace::Merged(1);

    fn extended(end_ms: u64) -> Change {
        Change::Auction(auction::Change::AuctionExtended {
            auction_id: AuctionId(ID),
            end_time: Timestamp::from_millis(end_ms),
            extensions: 1,
        })
    }

    fn ended() -> Change {
        Change::Auction(auction::Change::AuctionEnded {
            auction_id: AuctionId(ID),
            outcome: Outcome::NotSold {
                reason: NotSoldReason::Passed,
            },
        })
    }

    /// Subscribes a user to the auction at a pace.
    fn watcher(registry: &mut Registry, user: UserId, pace: Pace) -> Arc<Outlet> {
        let euro = Currency::from_code("EUR").expect("known");
        let outlet = outlet();
        registry.register(
            (Topic::Auction(ID), Some(euro)),
            ((user, 1), pace),
            false,
            Arc::clone(&outlet),
        );
        outlet
    }

    /// The type and price of each message.
    fn prices<'a>(messages: &'a [Value]) -> Vec<(&'a str, &'a str)> {
        let price = |message: &'a Value| {
            let amount = &message["data"]["current_price"]["amount"];
            let text = |value: &'a Value| value.as_str().unwrap_or_default();
            (text(&message["type"]), text(amount))
        };
        messages.iter().map(price).collect()
    }

    #[test]
    fn prices_are_merged_on_request_and_the_result_follows_the_last_price() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let each = watcher(&mut registry, ANNA, Pace::Immediate);
        let merged = watcher(&mut registry, BEN, MERGED);
        registry.dispatch(&batch(1, vec![bid_of(ANNA, ID, 10_000), extended(9_000)]));
        registry.dispatch(&batch(2, vec![bid_of(ANNA, ID, 10_100)]));
        assert!(registry.pending().eq([MERGED]));
        deliver(&mut registry);
        assert_eq!((taken(&each).len(), taken(&merged).len()), (3, 0));

        registry.publish(MERGED);
        assert_eq!(registry.pending().count(), 0);
        deliver(&mut registry);
        let delivered = taken(&merged);
        assert_eq!(prices(&delivered), [("price_changed", "101.00")]);
        assert_eq!(delivered[0]["cursor"], "0:2:0");
        assert_eq!(delivered[0]["data"]["end_time"], "1970-01-01T00:00:09.000Z");

        registry.dispatch(&batch(3, vec![bid_of(ANNA, ID, 10_200), ended()]));
        assert_eq!(registry.pending().count(), 0);
        deliver(&mut registry);
        let delivered = taken(&merged);
        assert_eq!(
            prices(&delivered),
            [("price_changed", "102.00"), ("auction_ended", "")]
        );
        assert!(
            taken(&each)
                .iter()
                .all(|message| message["type"] != "price_changed")
        );
    }

    #[test]
    fn own_bids_are_sent_individually_among_merged_prices() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let ben = watcher(&mut registry, BEN, MERGED);
        let from = registry.cursor();
        let bids = [
            (ANNA, 10_000),
            (ANNA, 10_100),
            (BEN, 10_200),
            (ANNA, 10_300),
        ];
        for (index, (bidder, amount)) in (1..).zip(bids) {
            registry.dispatch(&batch(index, vec![bid_of(bidder, ID, amount)]));
        }
        registry.publish(MERGED);
        deliver(&mut registry);
        let expected = [
            ("price_changed", "101.00"),
            ("bid_placed", "102.00"),
            ("price_changed", "103.00"),
        ];
        let delivered = taken(&ben);
        assert_eq!(prices(&delivered), expected);

        // A resuming client gets the same messages.
        let since = |user| {
            let (past, _) = registry
                .since(Topic::Auction(ID), from, (user, MERGED))
                .expect("known");
            let messages = past
                .iter()
                .map(|json| serde_json::from_slice(json).expect("JSON"));
            messages.collect::<Vec<Value>>()
        };
        assert_eq!(since(BEN), delivered);
        assert_eq!(since(UserId(ID)).len(), 1, "a stranger has no bids");
    }

    #[test]
    fn each_pace_gets_all_seat_changes_since_its_last_update() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let (anna, ben) = (outlet(), outlet());
        let (from, _) = registry.register_event(ID, at_once(ANNA, 1), Arc::clone(&anna));
        registry.register_event(ID, ((BEN, 2), MERGED), Arc::clone(&ben));
        registry
            .load_board(ID, loaded("aaaaa", from))
            .expect("complete");
        let delivered = |registry: &mut Registry, outlet: &Outlet, pace| {
            registry.publish(pace);
            deliver(registry);
            let updates = taken(outlet);
            assert!(outlet.release_writer());
            updates
                .iter()
                .map(|update| update["data"]["seats"].clone())
                .collect::<Vec<_>>()
        };
        registry.dispatch(&batch(1, vec![held(0)]));
        let first = json!(["A-1-1", "held"]);
        assert_eq!(
            delivered(&mut registry, &anna, Pace::Immediate),
            [json!([first])]
        );
        registry.dispatch(&batch(2, vec![held(1)]));
        let second = json!(["A-1-2", "held"]);
        assert_eq!(
            delivered(&mut registry, &anna, Pace::Immediate),
            [json!([second])]
        );
        assert_eq!(
            delivered(&mut registry, &ben, MERGED),
            [json!([first, second])]
        );
        assert!(delivered(&mut registry, &ben, MERGED).is_empty());
    }

    #[test]
    fn seat_changes_are_merged_and_an_expired_hold_is_sent_to_its_holder() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let (anna, ben) = (outlet(), outlet());
        let (from, has_board) = registry.register_event(ID, at_once(ANNA, 1), Arc::clone(&anna));
        registry.register_event(ID, at_once(BEN, 2), Arc::clone(&ben));
        assert!(!has_board);
        registry
            .load_board(ID, loaded("aaaaa", from))
            .expect("complete");
        registry.dispatch(&batch(1, vec![held(0), held(1)]));
        registry.dispatch(&batch(2, vec![expired(0)]));
        assert!(registry.pending().eq([Pace::Immediate]));
        registry.publish(Pace::Immediate);
        deliver(&mut registry);
        let for_ben = taken(&ben);
        assert_eq!(for_ben.len(), 1);
        assert_eq!(
            for_ben[0]["data"]["seats"],
            json!([["A-1-1", "available"], ["A-1-2", "held"]])
        );
        let kinds: Vec<_> = taken(&anna)
            .iter()
            .map(|message| message["type"].to_string())
            .collect();
        assert_eq!(kinds, [r#""hold_expired""#]);
        assert_eq!(
            anna.behind(),
            Some(Topic::Event(ID)),
            "her seats follow the queued update"
        );
        registry.publish(Pace::Immediate);
        deliver(&mut registry);
        assert!(taken(&ben).is_empty());
    }

    #[test]
    fn a_slow_watcher_gets_one_update_about_all_it_missed() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let ben = outlet();
        let (from, _) = registry.register_event(ID, at_once(BEN, 1), Arc::clone(&ben));
        registry
            .load_board(ID, loaded("aaaaa", from))
            .expect("complete");
        let delivered = |registry: &mut Registry, index, change| {
            registry.dispatch(&batch(index, vec![change]));
            registry.publish(Pace::Immediate);
            deliver(registry);
        };
        delivered(&mut registry, 1, held(0));
        delivered(&mut registry, 2, held(1));
        delivered(&mut registry, 3, expired(1));
        assert_eq!(taken(&ben).len(), 1, "the first waits in its queue");
        assert_eq!(ben.behind(), Some(Topic::Event(ID)));
        let merged = registry.catch_up(ID, &ben).expect("behind");
        let merged: Value = serde_json::from_slice(&merged).expect("JSON");
        assert_eq!(merged["data"]["seats"], json!([["A-1-2", "available"]]));
        assert_eq!(merged["cursor"], "0:3:4294967295");
        assert!(ben.release_writer());
        delivered(&mut registry, 4, held(2));
        assert_eq!(taken(&ben).len(), 1);
    }
}
