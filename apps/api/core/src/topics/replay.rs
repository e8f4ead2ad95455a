//! Rebuilds the events of one auction, ticketed event or sale from its changes.
//!
//! The functions that build live messages also build these, from the same changes, so an auction's messages equal those that
//! a subscriber got, byte for byte. Live seat updates are merged as the gateway finds time. Here there is one per log entry,
//! with the entry's time; merging those between two of a subscriber's cursors gives the subscriber's update.
//!
//! This module reads nothing: the caller supplies the changes in log order, from the first one.

use std::collections::BTreeSet;

use app_rules::auctions::auction;
use app_rules::domains::{Audience, DomainChange};
use app_rules::ticketing::box_office::{self, SeatIndex, SeatStates};
use app_rules::{Change, Currency, Named, UserId};
use bytes::Bytes;
use gateway::calls::Untagged;
use gateway::protocol::message;
use gateway::protocol::topic::Topic;
use grid_core::{Cursor, PartitionId, Timestamp};

use super::board::Board;
use super::layout::EventLayout;
use super::messages::{auction_message, hold_expired_message, seats_message};
use crate::auctions::events::owner;
use crate::ticketing::views::each_seat;
use crate::topics::table::event_topic;

/// The changes do not start with the creation of the auction or event, so its messages cannot be rebuilt. Supply the history from
/// its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the history does not begin with the creation of the auction or event")]
pub struct MissingCreation;

/// Converts the changes of one auction or event into the messages that a subscriber received.
#[derive(Debug)]
pub struct EventReplay {
    viewer: Option<UserId>,
    entity: Option<ReplayedEntity>,
}

#[derive(Debug)]
enum ReplayedEntity {
    Auction(Currency),
    Event(Box<Board>),
}

impl EventReplay {
    /// Replays the messages for `viewer`, or only the public messages if that is `None`.
    #[must_use]
    pub fn new(viewer: Option<UserId>) -> Self {
        Self {
            viewer,
            entity: None,
        }
    }

    /// Returns the messages for one log entry. `changes` has all of the entry's changes to the auction or event, each with its
    /// sequence number within the entry.
    ///
    /// # Errors
    /// [`MissingCreation`] if the creation of the auction or event has not been replayed.
    pub fn entry<'a>(
        &mut self,
        (partition, index): (PartitionId, u64),
        at: Timestamp,
        changes: impl IntoIterator<Item = (u32, &'a Change)>,
    ) -> Result<Vec<Bytes>, MissingCreation> {
        let mut messages = Vec::new();
        let mut touched = None;
        for (seq, change) in changes {
            let cursor = Cursor {
                partition,
                index,
                seq,
            };
            match change {
                Change::Auction(change) => messages.extend(self.auction(change, cursor, at)?),
                // Subscribers of a single auction get no messages about its invoice.
                Change::Domain(Named(change)) if self.entity.is_none() => {
                    messages.extend(sale_message(change, cursor, at));
                }
                Change::BoxOffice(change) => {
                    let (event_id, seats) =
                        touched.get_or_insert_with(|| (change.event_id(), BTreeSet::new()));
                    debug_assert_eq!(*event_id, change.event_id(), "one event at a time");
                    messages.extend(self.seats(index, change, seats)?);
                }
                // These changes produce no message on this topic.
                Change::WaitingRoom(_) | Change::Domain(_) => {}
            }
        }
        if let (Some(ReplayedEntity::Event(board)), Some((event_id, seats))) =
            (&self.entity, touched)
        {
            let cursor = Cursor::after_entry(partition, index);
            let at_ms = Some(at.as_millis());
            if board.is_redrawn_after(index.saturating_sub(1)) {
                let (topic, cursor) = (event_topic(event_id.0), Some(cursor));
                let snapshot = board.snapshot();
                messages.push(message::topic("snapshot", topic, &snapshot, cursor, at_ms));
            } else if !seats.is_empty() {
                messages.push(seats_message(event_id.0, board, &seats, cursor, at_ms));
            }
        }
        Ok(messages)
    }

    fn auction(
        &mut self,
        change: &auction::Change,
        cursor: Cursor,
        at: Timestamp,
    ) -> Result<Option<Bytes>, MissingCreation> {
        if let auction::Change::AuctionCreated { auction, .. } = change {
            self.entity = Some(ReplayedEntity::Auction(auction.currency));
        }
        if matches!(change, auction::Change::ItemCreated { .. }) {
            return Ok(None);
        }
        let Some(ReplayedEntity::Auction(currency)) = self.entity else {
            return Err(MissingCreation);
        };
        let own = self.viewer.is_some() && owner(change) == self.viewer;
        let at_ms = at.as_millis();
        Ok(auction_message(change, currency, cursor, at_ms, own))
    }

    fn seats(
        &mut self,
        index: u64,
        change: &box_office::Change,
        touched: &mut BTreeSet<SeatIndex>,
    ) -> Result<Option<Bytes>, MissingCreation> {
        if let box_office::Change::EventCreated { event, .. } = change {
            let layout = EventLayout::new(event);
            let free = SeatStates {
                first: 0,
                states: vec![b'a'; layout.len()],
                labels: Vec::new(),
            };
            let board = Board::new(layout, free).ok_or(MissingCreation)?;
            self.entity = Some(ReplayedEntity::Event(Box::new(board)));
            return Ok(None);
        }
        let Some(ReplayedEntity::Event(board)) = &mut self.entity else {
            return Err(MissingCreation);
        };
        if let box_office::Change::EventEdited { event, .. } = change {
            board.edit(index, event);
        }
        each_seat(change, |seat, state| {
            board.set(index, seat, state);
            touched.insert(seat);
        });
        let expired = hold_expired_message(change, board.layout());
        Ok(expired.and_then(|(buyer, message)| (Some(buyer) == self.viewer).then_some(message)))
    }
}

/// The public message for a change event of a sale with lots.
fn sale_message(change: &DomainChange, cursor: Cursor, at: Timestamp) -> Option<Bytes> {
    let kind = change.kind();
    let (DomainChange::Saleroom(_), Audience::Everybody { topic, entity }) =
        (change, kind.audience)
    else {
        return None;
    };
    let (topic, cursor) = (Topic::Declared(topic, entity), Some(cursor));
    let at_ms = Some(at.as_millis());
    Some(message::topic(
        kind.name,
        topic,
        &Untagged(change),
        cursor,
        at_ms,
    ))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use app_rules::auctions::auction::{NotSoldReason, Outcome, WithdrawalPolicy};
    use app_rules::ticketing::box_office::{ReleaseReason, RowSeats};
    use app_rules::{AuctionId, BidId, EventId, HoldId, ItemId};
    use smallvec::SmallVec;
    use uuid::Uuid;

    use super::*;
    use crate::topics::fixtures::{edited, held};
    use crate::topics::layout::tests::{concert, larger_hall, section, small_hall};

    const ANNA: UserId = UserId(Uuid::from_u128(10));
    const PARTITION: PartitionId = PartitionId(2);

    fn euro() -> Currency {
        Currency::from_code("EUR").expect("known")
    }

    fn replayed(replay: &mut EventReplay, index: u64, changes: &[Change]) -> Vec<String> {
        let at = Timestamp::from_millis(1_000 + index);
        let messages = replay.entry((PARTITION, index), at, (0..).zip(changes));
        let messages = messages.expect("from the beginning").into_iter();
        messages
            .map(|json| String::from_utf8(json.to_vec()).expect("text"))
            .collect()
    }

    fn created() -> Change {
        Change::Auction(auction::Change::AuctionCreated {
            host: UserId(Uuid::from_u128(1)),
            item_id: ItemId(Uuid::from_u128(2)),
            auction: Box::new(auction::NewAuction {
                auction_id: AuctionId(Uuid::from_u128(3)),
                item: auction::ItemChoice::Existing(ItemId(Uuid::from_u128(2))),
                title: "Clock".to_owned(),
                category: String::new(),
                currency: euro(),
                starting_price: 100,
                reserve_price: None,
                increments: Vec::new(),
                start_time: Timestamp::ZERO,
                end_time: Timestamp::from_millis(9_000),
                soft_close: None,
                withdrawal: WithdrawalPolicy::Forbidden,
            }),
        })
    }

    fn bid() -> Change {
        Change::Auction(auction::Change::BidPlaced {
            auction_id: AuctionId(Uuid::from_u128(3)),
            bid_id: BidId(Uuid::from_u128(4)),
            bidder: ANNA,
            alias: 1,
            amount: 100,
            minimum_next: 200,
            bids: 1,
            reserve_met: true,
        })
    }

    #[test]
    fn an_auction_is_replayed_as_its_subscribers_received_it() {
        let mut for_all = EventReplay::new(None);
        assert_eq!(
            replayed(&mut for_all, 4, &[created()]),
            Vec::<String>::new()
        );
        let ended = Change::Auction(auction::Change::AuctionEnded {
            auction_id: AuctionId(Uuid::from_u128(3)),
            outcome: Outcome::NotSold {
                reason: NotSoldReason::Passed,
            },
        });
        assert_eq!(
            replayed(&mut for_all, 7, &[bid(), ended]),
            [
                r#"{"type":"bid_placed","auction_id":"00000000-0000-0000-0000-000000000003","data":{"bid_id":"00000000-0000-0000-0000-000000000004","user_id":"bidder-1","amount":{"amount":"1.00","currency":"EUR"},"current_price":{"amount":"1.00","currency":"EUR"},"minimum_next":{"amount":"2.00","currency":"EUR"},"bids":1,"reserve_met":true},"cursor":"2:7:0","timestamp":1007}"#,
                r#"{"type":"auction_ended","auction_id":"00000000-0000-0000-0000-000000000003","data":{"sold":false,"reason":"passed"},"cursor":"2:7:1","timestamp":1007}"#,
            ]
        );
        let mut for_anna = EventReplay::new(Some(ANNA));
        replayed(&mut for_anna, 4, &[created()]);
        assert!(replayed(&mut for_anna, 7, &[bid()])[0].contains(r#""own":true"#));
    }

    #[test]
    fn a_history_without_its_beginning_cannot_be_replayed() {
        let changes = [bid()];
        let delivered =
            EventReplay::new(None).entry((PARTITION, 7), Timestamp::ZERO, (0..).zip(&changes));
        assert_eq!(delivered, Err(MissingCreation));
    }

    #[test]
    fn an_edit_that_adds_seats_is_replayed_as_a_snapshot() {
        let created = Change::BoxOffice(box_office::Change::EventCreated {
            host: ANNA,
            event: Arc::new(small_hall()),
        });
        let mut replay = EventReplay::new(None);
        replayed(&mut replay, 1, &[created]);
        assert!(replayed(&mut replay, 2, &[edited(small_hall())]).is_empty());
        let snapshot = replayed(&mut replay, 3, &[edited(larger_hall()), held(5)]);
        assert_eq!(snapshot.len(), 1, "{snapshot:?}");
        assert!(snapshot[0].contains(r#""states":"aaaha""#), "{snapshot:?}");
        assert!(replayed(&mut replay, 4, &[held(6)])[0].contains(r#"[["A-3-2","held"]]"#));
    }

    #[test]
    fn seats_are_replayed_once_per_entry_and_an_expiry_to_its_holder() {
        let event_id = EventId(Uuid::from_u128(5));
        let created = Change::BoxOffice(box_office::Change::EventCreated {
            host: UserId(Uuid::from_u128(1)),
            event: Arc::new(concert(
                event_id,
                vec![section("A", 5_000, &[("1", RowSeats::Count(3))])],
            )),
        });
        let held = |seat| {
            Change::BoxOffice(box_office::Change::SeatsHeld {
                event_id,
                hold_id: HoldId(Uuid::from_u128(6)),
                buyer: ANNA,
                seats: SmallVec::from([seat]),
                expires_at: Timestamp::ZERO,
            })
        };
        let expired = Change::BoxOffice(box_office::Change::SeatsReleased {
            event_id,
            hold_id: HoldId(Uuid::from_u128(6)),
            buyer: ANNA,
            seats: SmallVec::from([0]),
            reason: ReleaseReason::Expired,
        });
        let mut replay = EventReplay::new(Some(ANNA));
        replayed(&mut replay, 1, &[created]);
        assert_eq!(
            replayed(&mut replay, 2, &[held(0), held(1)]),
            [
                r#"{"type":"seats_changed","event_id":"00000000-0000-0000-0000-000000000005","data":{"sections":[{"name":"A","available":1,"held":2,"sold":0}],"seats":[["A-1-1","held"],["A-1-2","held"]]},"cursor":"2:2:4294967295","timestamp":1002}"#
            ]
        );
        let both = replayed(&mut replay, 3, &[expired]);
        assert_eq!(both.len(), 2, "{both:?}");
        assert!(
            both[0].starts_with(r#"{"type":"hold_expired","#),
            "{both:?}"
        );
        assert!(
            both[1].contains(r#""seats":[["A-1-1","available"]]"#),
            "{both:?}"
        );
    }
}
