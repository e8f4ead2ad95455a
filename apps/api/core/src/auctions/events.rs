//! Converts an auction's change events to the events that subscribers receive.

use app_rules::auctions::auction::{Change, Outcome};
use app_rules::{Currency, UserId};
use gateway::convert::time;

use super::views::outcome;
use crate::convert::{alias, money};
use crate::protocol::view::AuctionEventData as Data;

/// The bidder or winner whom a change concerns. That user's event is marked as their own.
pub(crate) fn owner(change: &Change) -> Option<UserId> {
    match change {
        Change::BidPlaced { bidder, .. } | Change::BidWithdrawn { bidder, .. } => Some(*bidder),
        Change::AuctionEnded {
            outcome: Outcome::Sold { winner, .. },
            ..
        } => Some(*winner),
        _ => None,
    }
}

/// The type and data of the event for a change. `own` selects the version for the user that [`owner`] returns. `None`
/// for changes that are not sent to subscribers.
pub(crate) fn auction_event(
    change: &Change,
    currency: Currency,
    own: bool,
) -> Option<(&'static str, Data)> {
    Some(match change {
        Change::ItemCreated { .. } | Change::AuctionCreated { .. } => return None,
        Change::AuctionStarted { start_time, .. } => (
            "auction_started",
            Data::Started {
                start_time: time(*start_time),
            },
        ),
        Change::BidPlaced {
            bid_id,
            alias: number,
            amount,
            minimum_next,
            bids,
            reserve_met,
            ..
        } => (
            "bid_placed",
            Data::BidPlaced {
                bid_id: bid_id.0,
                user_id: alias(*number),
                amount: money(*amount, currency),
                current_price: money(*amount, currency),
                minimum_next: money(*minimum_next, currency),
                bids: *bids,
                reserve_met: *reserve_met,
                own,
            },
        ),
        Change::BidWithdrawn {
            bid_id,
            alias: number,
            current_price,
            minimum_next,
            bids,
            ..
        } => (
            "bid_withdrawn",
            Data::BidWithdrawn {
                bid_id: bid_id.0,
                user_id: alias(*number),
                current_price: current_price.map(|price| money(price, currency)),
                minimum_next: money(*minimum_next, currency),
                bids: *bids,
                own,
            },
        ),
        Change::AuctionExtended {
            end_time,
            extensions,
            ..
        } => (
            "auction_extended",
            Data::Extended {
                end_time: time(*end_time),
                extensions: *extensions,
            },
        ),
        Change::AuctionEnded { outcome: ended, .. } => {
            ("auction_ended", Data::Ended(outcome(ended, currency, own)))
        }
        Change::AuctionCancelled { .. } => ("auction_cancelled", Data::Cancelled {}),
    })
}
