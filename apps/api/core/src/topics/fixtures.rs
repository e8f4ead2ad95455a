//! Fixtures for the hub's tests: an auction and an event with the same ID, two users, change events, and outlets that record
//! their messages.

use std::sync::Arc;

use app_rules::auctions::auction;
use app_rules::ticketing::box_office::{self, NewEvent, ReleaseReason, SeatIndex, SeatStates};
use app_rules::{AuctionId, BidId, Change, EventId, HoldId, UserId};
use gateway::protocol::pace::Pace;
use gateway::topics::Outlet;
use gateway::topics::codec::NumberedBatch;
use gateway::topics::registry::Registry;
use gateway::topics::subscribers::SubscriberKey;
use grid_core::{ChangeBatch, Cursor, PartitionId, StateHash, Timestamp};
use serde_json::Value;
use smallvec::SmallVec;
use uuid::Uuid;

use super::layout::tests::two_sections;
use super::seats::LoadedHall;
use crate::topics::table::{auction_topic, event_topic};

pub(super) const ID: Uuid = Uuid::from_u128(1);
pub(super) const ANNA: UserId = UserId(Uuid::from_u128(10));
pub(super) const BEN: UserId = UserId(Uuid::from_u128(11));

pub(super) fn batch(index: u64, changes: Vec<Change>) -> NumberedBatch {
    let batch = ChangeBatch {
        index,
        at: Timestamp::from_millis(1_000 + index),
        hash: StateHash::default(),
        changes,
    };
    (Arc::new(batch), Vec::new())
}

pub(super) fn bid_of(bidder: UserId, auction: Uuid, amount: i64) -> Change {
    Change::Auction(auction::Change::BidPlaced {
        auction_id: AuctionId(auction),
        bid_id: BidId(ID),
        bidder,
        alias: 1,
        amount,
        minimum_next: amount + 100,
        bids: 1,
        reserve_met: false,
    })
}

pub(super) fn held(seat: SeatIndex) -> Change {
    Change::BoxOffice(box_office::Change::SeatsHeld {
        event_id: EventId(ID),
        hold_id: HoldId(ID),
        buyer: ANNA,
        seats: SmallVec::from([seat]),
        expires_at: Timestamp::ZERO,
    })
}

pub(super) fn expired(seat: SeatIndex) -> Change {
    Change::BoxOffice(box_office::Change::SeatsReleased {
        event_id: EventId(ID),
        hold_id: HoldId(ID),
        buyer: ANNA,
        seats: SmallVec::from([seat]),
        reason: ReleaseReason::Expired,
    })
}

pub(super) fn edited(event: NewEvent) -> Change {
    Change::BoxOffice(box_office::Change::EventEdited {
        event: Arc::new(event),
        hall_version: 1,
        seats: Box::default(),
    })
}

/// A subscriber that gets each event immediately.
pub(super) fn at_once(user: UserId, connection: u64) -> (SubscriberKey, Pace) {
    ((user, connection), Pace::Immediate)
}

pub(super) fn taken(outlet: &Outlet) -> Vec<Value> {
    std::iter::from_fn(|| outlet.take())
        .map(|delivery| serde_json::from_slice(&delivery.frame.payload()).expect("JSON"))
        .collect()
}

/// An outlet that is subscribed to both topics from the start of the log.
pub(super) fn outlet() -> Arc<Outlet> {
    let outlet = Arc::new(Outlet::queue_only((16, 16), metrics::Gauge::noop()));
    for topic in [auction_topic(ID), event_topic(ID)] {
        assert!(outlet.begin(topic));
        let start = Cursor::after_entry(PartitionId(0), 0);
        outlet.opened(topic, start).expect("current");
    }
    assert!(outlet.release_writer());
    outlet
}

pub(super) fn deliver(registry: &mut Registry) {
    for dispatch in registry.take_dispatches() {
        for outlet in dispatch.audience.iter() {
            outlet.push(&dispatch.delivery);
        }
    }
}

/// A hall of two sections, with these seat states at a cursor.
pub(super) fn loaded(letters: &str, at: Cursor) -> LoadedHall {
    LoadedHall {
        seats: SeatStates {
            first: 0,
            states: letters.as_bytes().to_vec(),
            labels: Vec::new(),
        },
        seats_at: at.index,
        layout: two_sections(),
        layout_at: at.index,
    }
}
