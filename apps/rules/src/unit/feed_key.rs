//! The topic that a change event belongs to, so that a node sends a gateway only the events that it has subscribers for.

use grid_core::FeedKey;

use crate::common::named::Named;
use crate::domains::{Audience, DomainChange};
use crate::messages::Change;
use crate::units;

pub(super) fn of(change: &Change) -> FeedKey {
    match change {
        Change::Auction(change) => change
            .auction_id()
            .map_or(FeedKey::None, |id| FeedKey::One(id.0)),
        Change::BoxOffice(change) => FeedKey::One(change.event_id().0),
        // Gateways poll a waiting room's marker.
        Change::WaitingRoom(_) => FeedKey::None,
        // A deployment may change the roles that can watch any entity of its unit.
        Change::Domain(Named(change))
            if matches!(**change, DomainChange::Units(units::Change::Activated(_))) =>
        {
            FeedKey::Every
        }
        // A write may end a subscriber's right to watch its entity.
        Change::Domain(Named(change))
            if let DomainChange::Units(units::Change::Stored(row)) = &**change =>
        {
            FeedKey::One(row.of.key)
        }
        Change::Domain(Named(change)) => match change.kind().audience {
            Audience::Log => FeedKey::None,
            Audience::Person(user) => FeedKey::One(user.0),
            Audience::Staff { entity, .. } | Audience::Everybody { entity, .. } => {
                FeedKey::One(entity)
            }
        },
    }
}
