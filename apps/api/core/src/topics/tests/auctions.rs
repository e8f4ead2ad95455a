//! An auction's events.

use std::sync::Arc;

use app_rules::{Change, Currency};
use gateway::protocol::pace::Pace;
use gateway::topics::EndReason;
use gateway::topics::registry::Registry;
use grid_core::{Cursor, PartitionId};
use serde_json::Value;
use uuid::Uuid;

use crate::topics::codec::AppCodec;
use crate::topics::fixtures::{ANNA, BEN, ID, at_once, batch, bid_of, deliver, outlet, taken};
use crate::topics::table::auction_topic;

fn bid(auction: Uuid) -> Change {
    bid_of(ANNA, auction, 10_000)
}

#[test]
fn every_subscriber_gets_an_auction_event_and_its_owner_a_personal_version() {
    let mut registry = Registry::new(PartitionId(3), "epoch", &AppCodec);
    let euro = Currency::from_code("EUR").expect("known");
    let (anna, ben) = (outlet(), outlet());
    registry.restart(7);
    let from = registry.register(
        (auction_topic(ID), Some(Arc::new(euro))),
        at_once(ANNA, 1),
        false,
        Arc::clone(&anna),
    );
    assert_eq!(from, Cursor::after_entry(PartitionId(3), 7));
    registry.register(
        (auction_topic(ID), Some(Arc::new(euro))),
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

    registry.unregister(auction_topic(ID), (BEN, 2));
    registry.dispatch(&batch(9, vec![bid(ID)]));
    deliver(&mut registry);
    assert_eq!((taken(&anna).len(), taken(&ben).len()), (1, 0));
    assert_eq!(registry.cursor().index, 9);
}

#[test]
fn a_feed_restart_disconnects_all_subscribers() {
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
    let euro = Currency::from_code("EUR").expect("known");
    let anna = outlet();
    registry.register(
        (auction_topic(ID), Some(Arc::new(euro))),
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
    let mut registry = Registry::new(PartitionId(0), "epoch", &AppCodec);
    let euro = Currency::from_code("EUR").expect("known");
    let from = registry.register(
        (auction_topic(ID), Some(Arc::new(euro))),
        at_once(BEN, 1),
        false,
        outlet(),
    );
    registry.dispatch(&batch(1, vec![bid(ID)]));
    registry.unregister(auction_topic(ID), (BEN, 1));
    registry.dispatch(&batch(2, vec![bid(ID)]));
    assert_eq!(
        registry.take_dispatches().len(),
        2,
        "the second event has no subscriber"
    );
    registry.register(
        (auction_topic(ID), Some(Arc::new(euro))),
        at_once(ANNA, 2),
        false,
        outlet(),
    );
    let (events, upto) = registry
        .since(auction_topic(ID), from, (ANNA, Pace::Immediate))
        .expect("known");
    assert_eq!((events.len(), upto.index), (2, 2));
    let event: Value = serde_json::from_slice(&events[1]).expect("JSON");
    assert_eq!(event["data"]["own"], true, "as Anna gets it");
    let before = Cursor::after_entry(PartitionId(0), 0);
    let unknown = Cursor { seq: 0, ..before };
    assert_eq!(
        registry.since(auction_topic(ID), unknown, (ANNA, Pace::Immediate)),
        None
    );
}
