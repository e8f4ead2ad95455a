//! Converts change events into messages for subscribers.

use std::collections::BTreeSet;

use app_rules::auctions::auction;
use app_rules::ticketing::box_office::{self, ReleaseReason, SeatIndex};
use app_rules::{Currency, UserId};
use bytes::Bytes;
use gateway::convert::now;
use gateway::protocol::message::{self, SubscribedHead};
use gateway::protocol::pace::Pace;
use grid_core::Cursor;
use uuid::Uuid;

use super::board::{Board, MissedChanges};
use super::compact;
use super::layout::EventLayout;
use crate::auctions::events::auction_event;
use crate::protocol::view::HoldExpiredData;
use crate::topics::table::{auction_topic, event_topic};

/// The message for an auction's change: the version for the user concerned if `own` is set, or else the public one.
pub(crate) fn auction_message(
    change: &auction::Change,
    currency: Currency,
    cursor: Cursor,
    at_ms: u64,
    own: bool,
) -> Option<Bytes> {
    let topic = auction_topic(change.auction_id()?.0);
    let (kind, data) = auction_event(change, currency, own)?;
    let cursor = Some(cursor);
    Some(message::topic(kind, topic, &data, cursor, Some(at_ms)))
}

/// The `hold_expired` notification and its buyer, if the change is an expiry. It has no cursor, because earlier seat changes may
/// be sent after it.
pub(crate) fn hold_expired_message(
    change: &box_office::Change,
    layout: &EventLayout,
) -> Option<(UserId, Bytes)> {
    let box_office::Change::SeatsReleased {
        event_id,
        hold_id,
        buyer,
        seats,
        reason: ReleaseReason::Expired,
    } = change
    else {
        return None;
    };
    let data = HoldExpiredData {
        hold_id: hold_id.0,
        seats: seats.iter().map(|seat| layout.label(*seat)).collect(),
    };
    let topic = event_topic(event_id.0);
    let message = message::topic("hold_expired", topic, &data, None, None);
    Some((*buyer, message))
}

/// The current states of these seats. The board must include every change up to the cursor.
pub(crate) fn seats_message(
    event_id: Uuid,
    board: &Board,
    seats: &BTreeSet<SeatIndex>,
    cursor: Cursor,
    at_ms: Option<u64>,
) -> Bytes {
    let topic = event_topic(event_id);
    let update = board.update(seats);
    let cursor = Some(cursor);
    message::topic("seats_changed", topic, &update, cursor, at_ms)
}

/// A seat update or snapshot that covers a subscriber's missed changes. The board must include every change up to the cursor.
pub(crate) fn unseen_message(
    event_id: Uuid,
    board: &Board,
    unseen: &MissedChanges,
    pace: Pace,
    (cursor, epoch): (Cursor, &str),
) -> Bytes {
    match unseen {
        MissedChanges::Seats(seats) if pace.is_compact() => {
            let (topic, update) = (event_topic(event_id), compact::update(board, seats));
            message::topic("seats_packed", topic, &update, Some(cursor), None)
        }
        MissedChanges::Seats(seats) => seats_message(event_id, board, seats, cursor, None),
        MissedChanges::Everything => {
            let head = SubscribedHead {
                id: None,
                topic: event_topic(event_id),
                epoch,
                updates_per_s: None,
            };
            snapshot_message(head, board, pace, cursor)
        }
    }
}

/// An event's snapshot, in the form for this pace.
pub(super) fn snapshot_message(
    head: SubscribedHead<'_>,
    board: &Board,
    pace: Pace,
    cursor: Cursor,
) -> Bytes {
    match pace.is_compact() {
        true => message::snapshot(head, &compact::snapshot(board), cursor, now().as_millis()),
        false => message::snapshot(head, &board.snapshot(), cursor, now().as_millis()),
    }
}

#[cfg(test)]
mod tests {
    use app_rules::auctions::auction::{Change, NotSoldReason, Outcome};
    use app_rules::{AuctionId, BidId};
    use grid_core::{PartitionId, Timestamp};

    use super::*;
    use crate::topics::fixtures::{ANNA, ID};

    /// The messages must match those of released builds, byte for byte.
    #[test]
    fn auction_events_keep_their_released_format() {
        let (auction_id, bid_id) = (AuctionId(ID), BidId(ID));
        let end_time = Timestamp::from_millis(1_760_000_000_123);
        let changes = [
            Change::AuctionStarted {
                auction_id,
                start_time: end_time,
            },
            Change::BidPlaced {
                auction_id,
                bid_id,
                bidder: ANNA,
                alias: 3,
                amount: 15_000,
                minimum_next: 15_100,
                bids: 7,
                reserve_met: false,
            },
            Change::BidWithdrawn {
                auction_id,
                bid_id,
                bidder: ANNA,
                alias: 3,
                current_price: None,
                minimum_next: 100,
                bids: 0,
            },
            Change::AuctionExtended {
                auction_id,
                end_time,
                extensions: 2,
            },
            Change::AuctionEnded {
                auction_id,
                outcome: Outcome::Sold {
                    bid_id,
                    winner: ANNA,
                    alias: 3,
                    amount: 15_000,
                },
            },
            Change::AuctionEnded {
                auction_id,
                outcome: Outcome::NotSold {
                    reason: NotSoldReason::ReserveNotMet,
                },
            },
            Change::AuctionCancelled { auction_id },
        ];
        let euro = Currency::from_code("EUR").expect("known");
        let cursor = Cursor {
            partition: PartitionId(2),
            index: 5,
            seq: 0,
        };
        let messages = changes.iter().map(|change| {
            let message = auction_message(change, euro, cursor, 9, true).expect("a message");
            String::from_utf8(message.to_vec()).expect("text")
        });
        let id = ID.to_string();
        let tail = r#","cursor":"2:5:0","timestamp":9}"#;
        let delivered = messages.map(|message| {
            let message = message.replace(&id, "ID");
            message
                .strip_suffix(tail)
                .expect("the cursor and timestamp")
                .to_owned()
        });
        let expected = [
            r#"{"type":"auction_started","auction_id":"ID","data":{"start_time":"2025-10-09T08:53:20.123Z"}"#,
            r#"{"type":"bid_placed","auction_id":"ID","data":{"bid_id":"ID","user_id":"bidder-3","amount":{"amount":"150.00","currency":"EUR"},"current_price":{"amount":"150.00","currency":"EUR"},"minimum_next":{"amount":"151.00","currency":"EUR"},"bids":7,"reserve_met":false,"own":true}"#,
            r#"{"type":"bid_withdrawn","auction_id":"ID","data":{"bid_id":"ID","user_id":"bidder-3","current_price":null,"minimum_next":{"amount":"1.00","currency":"EUR"},"bids":0,"own":true}"#,
            r#"{"type":"auction_extended","auction_id":"ID","data":{"end_time":"2025-10-09T08:53:20.123Z","extensions":2}"#,
            r#"{"type":"auction_ended","auction_id":"ID","data":{"sold":true,"winner":"bidder-3","amount":{"amount":"150.00","currency":"EUR"},"bid_id":"ID","own":true}"#,
            r#"{"type":"auction_ended","auction_id":"ID","data":{"sold":false,"reason":"reserve_not_met","own":true}"#,
            r#"{"type":"auction_cancelled","auction_id":"ID","data":{}"#,
        ];
        assert_eq!(delivered.collect::<Vec<_>>(), expected);
    }
}
