//! The topic that a change event belongs to, so that a node sends a gateway only the events that it has subscribers for.

use grid_core::FeedKey;

use crate::common::named::Named;
use crate::messages::Change;

pub(super) fn of(change: &Change) -> FeedKey {
    match change {
        Change::Auction(change) => change
            .auction_id()
            .map_or(FeedKey::None, |id| FeedKey::One(id.0)),
        Change::BoxOffice(change) => FeedKey::One(change.event_id().0),
        // Gateways poll a waiting room's marker.
        Change::WaitingRoom(_) => FeedKey::None,
        Change::Domain(Named(change)) => change.feed_key(),
    }
}
