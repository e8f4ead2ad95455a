//! Merged prices and seat states.

use std::sync::Arc;

use app_rules::auctions::auction::{self, NotSoldReason, Outcome};
use app_rules::{AuctionId, Change, Currency, UserId};
use gateway::protocol::pace::Pace;
use gateway::topics::Outlet;
use gateway::topics::registry::Registry;
use grid_core::{PartitionId, Timestamp};
use serde_json::{Value, json};

use crate::topics::codec::AppCodec;
use crate::topics::fixtures::{
    ANNA, BEN, ID, at_once, batch, bid_of, deliver, expired, held, loaded, outlet, taken,
};
use crate::topics::seat_boards::{load_board, register_event};
use crate::topics::table::{auction_topic, event_topic};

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
        (auction_topic(ID), Some(Arc::new(euro))),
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
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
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
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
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
            .since(auction_topic(ID), from, (user, MERGED))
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
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
    let (anna, ben) = (outlet(), outlet());
    let (from, _) = register_event(&mut registry, ID, at_once(ANNA, 1), Arc::clone(&anna));
    register_event(&mut registry, ID, ((BEN, 2), MERGED), Arc::clone(&ben));
    load_board(&mut registry, ID, loaded("aaaaa", from)).expect("complete");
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
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
    let (anna, ben) = (outlet(), outlet());
    let (from, has_board) = register_event(&mut registry, ID, at_once(ANNA, 1), Arc::clone(&anna));
    register_event(&mut registry, ID, at_once(BEN, 2), Arc::clone(&ben));
    assert!(!has_board);
    load_board(&mut registry, ID, loaded("aaaaa", from)).expect("complete");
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
        Some(event_topic(ID)),
        "her seats follow the queued update"
    );
    registry.publish(Pace::Immediate);
    deliver(&mut registry);
    assert!(taken(&ben).is_empty());
}

#[test]
fn a_slow_watcher_gets_one_update_about_all_it_missed() {
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
    let ben = outlet();
    let (from, _) = register_event(&mut registry, ID, at_once(BEN, 1), Arc::clone(&ben));
    load_board(&mut registry, ID, loaded("aaaaa", from)).expect("complete");
    let delivered = |registry: &mut Registry, index, change| {
        registry.dispatch(&batch(index, vec![change]));
        registry.publish(Pace::Immediate);
        deliver(registry);
    };
    delivered(&mut registry, 1, held(0));
    delivered(&mut registry, 2, held(1));
    delivered(&mut registry, 3, expired(1));
    assert_eq!(taken(&ben).len(), 1, "the first waits in its queue");
    assert_eq!(ben.behind(), Some(event_topic(ID)));
    let merged = registry
        .catch_up(event_topic(ID), (BEN, 1), &ben)
        .expect("behind");
    let merged: Value = serde_json::from_slice(&merged).expect("JSON");
    assert_eq!(merged["data"]["seats"], json!([["A-1-2", "available"]]));
    assert_eq!(merged["cursor"], "0:3:4294967295");
    assert!(ben.release_writer());
    delivered(&mut registry, 4, held(2));
    assert_eq!(taken(&ben).len(), 1);
}
