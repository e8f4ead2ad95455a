//! A topic that is told event by event, with those who watch it on this gateway: an auction, a desk, what is a person's own.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use grid_core::Cursor;
use processing_unit::domains::{Audience, DomainChange};
use processing_unit::{Change, Currency, Named, units};

use super::messages::auction_message;
use super::outlet::EndReason;
use super::price::Price;
use super::ring::{Ring, RingEvent};
use super::subscribers::{SubscriberKey, Subscribers};
use super::subscription::{Delivery, IfSlow};
use super::units::event_message;
use crate::api::auctions;
use crate::calls::plain;
use crate::protocol::message;
use crate::protocol::topic::{OWN, Topic};

/// How a topic stands, in the type of its kind.
pub(super) type Snapshot = Arc<dyn Any + Send + Sync>;

#[derive(Debug)]
pub(super) struct Stream {
    /// Of the amounts in its changes, where those do not say it.
    pub(super) currency: Option<Currency>,
    pub(super) subscribers: Subscribers,
    /// Those of them who may watch by their login, whoever runs what it is about.
    pub(super) by_login: BTreeSet<SubscriberKey>,
    pub(super) ring: Ring,
    /// The price since the last event that was told by itself, and where it was changed last.
    pub(super) price: Option<(Price, Cursor)>,
    /// How it stood at a cursor, where that is the same for everybody.
    snapshot: Option<(Snapshot, Cursor)>,
    /// Its last change, as far as it was seen here.
    changed: Cursor,
}

impl Stream {
    /// One that is watched from `position` on.
    pub(super) fn new(currency: Option<Currency>, position: Cursor) -> Self {
        Self {
            currency,
            subscribers: Subscribers::default(),
            by_login: BTreeSet::new(),
            ring: Ring::new(position),
            price: None,
            snapshot: None,
            changed: position,
        }
    }

    /// Notes a change, whether or not anybody is told of it, and sends away whoever is not of the staff after it. They may come
    /// back to what else they watched.
    pub(super) fn change(&mut self, change: &Change, cursor: Cursor) {
        self.changed = cursor.max(self.changed);
        if let Change::Domain(Named(fact)) = change
            && let Some(staff) = fact.staff()
        {
            let by_login = &self.by_login;
            let may = |key: &SubscriberKey| staff.contains(&key.0) || by_login.contains(key);
            for outlet in self.subscribers.take_out_others(may) {
                outlet.end(EndReason::Resync);
            }
        }
    }

    /// Remembers the latest event.
    pub(super) fn push(&mut self, delivered: RingEvent) {
        let earlier = self.price.map(|(price, _)| price);
        self.price = delivered
            .price
            .map(|price| (price.after(earlier), delivered.cursor()));
        self.ring.push(delivered);
    }

    /// Keeps how it stood at a cursor.
    pub(super) fn keep(&mut self, snapshot: Snapshot, position: Cursor) {
        if self
            .snapshot
            .as_ref()
            .is_none_or(|(_, kept)| *kept < position)
        {
            self.snapshot = Some((snapshot, position));
        }
    }

    /// How it stands: what was kept, unless something has happened since.
    pub(super) fn snapshot(&self) -> Option<(Snapshot, Cursor)> {
        let kept = self.snapshot.as_ref();
        kept.filter(|(_, position)| self.changed <= *position)
            .cloned()
    }
}

/// Who watches a change event by event.
pub(super) fn topic_of(change: &Change) -> Option<Topic> {
    match change {
        Change::Auction(change) => Some(Topic::Auction(change.auction_id()?.0)),
        // Seats are told as they stand; whoever waits is told by the lobby, from the room's marker.
        Change::BoxOffice(_) | Change::WaitingRoom(_) => None,
        Change::Domain(Named(fact)) => match fact.kind().audience {
            Audience::Log => None,
            Audience::Person(user) => Some(Topic::Declared(OWN, user.0)),
            Audience::Staff { topic, entity, .. } | Audience::Everybody { topic, entity } => {
                Some(Topic::Declared(topic, entity))
            }
        },
    }
}

/// A change as its topic tells it; `None` when it does not.
pub(super) fn ring_event(
    (topic, currency): (Topic, Option<Currency>),
    change: &Change,
    cursor: Cursor,
    at_ms: u64,
) -> Option<RingEvent> {
    let delivery = |json: &[u8]| Delivery::new((topic, cursor), json, IfSlow::Wait);
    match change {
        Change::Auction(change) => {
            let currency = currency?;
            let delivery = |own| {
                Some(delivery(&auction_message(
                    change, currency, cursor, at_ms, own,
                )?))
            };
            Some(RingEvent {
                shared: delivery(false)?,
                own: auctions::owner(change).map(|owner| (owner, delivery(true))),
                price: Price::of(change, currency, at_ms),
            })
        }
        Change::Domain(Named(change))
            if let DomainChange::Units(units::Change::Event(event)) = &**change =>
        {
            Some(RingEvent {
                shared: delivery(&event_message(event, topic, cursor, at_ms)),
                own: None,
                price: None,
            })
        }
        Change::Domain(Named(fact)) => {
            let (kind, at) = (fact.kind(), Some(cursor.to_string()));
            Some(RingEvent {
                shared: delivery(&message::topic(
                    kind.name,
                    topic,
                    &plain(fact),
                    at,
                    Some(at_ms),
                )),
                own: match kind.audience {
                    Audience::Staff { but, .. } => but.map(|user| (user, None)),
                    Audience::Log | Audience::Person(_) | Audience::Everybody { .. } => None,
                },
                price: None,
            })
        }
        Change::BoxOffice(_) | Change::WaitingRoom(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use grid_core::PartitionId;
    use processing_unit::UserId;
    use processing_unit::desk::{
        self, DESK_ID, DeskRequest, DeskRole, DeskSet, DeskSettings, RequestChanged, RequestStatus,
        Staff, TOPIC,
    };
    use uuid::Uuid;

    use super::*;
    use crate::protocol::pace::Pace;
    use crate::topics::Outlet;
    use crate::topics::fixtures::{ANNA, BEN, ID, batch, deliver, taken};
    use crate::topics::registry::Registry;

    const DESK: Topic = Topic::Declared(TOPIC, DESK_ID);
    const EVE: UserId = UserId(Uuid::from_u128(12));

    fn changed(client: UserId) -> Change {
        let request = DeskRequest {
            request_id: ID,
            desk_id: DESK_ID,
            number: 1,
            client,
            about: None,
            status: RequestStatus::New,
            weight: 1,
            assigned_to: None,
            assigned_at: None,
            why: None,
            filed_at: Default::default(),
            answered_at: None,
            solved_at: None,
            waits_since: None,
            messages: 1,
            notes: 0,
            text_bytes: 5,
            unread: 1,
            refunds: Vec::new(),
        };
        desk::Change::Changed(RequestChanged { request }).into()
    }

    fn staffed(staff: &[UserId]) -> Change {
        let staff = staff.iter().map(|user| Staff {
            user: *user,
            role: DeskRole::Agent,
        });
        let settings = DeskSettings {
            name: None,
            staff: staff.collect(),
            close_after_hours: 72,
            answer_within_minutes: 15,
            weights: Default::default(),
        };
        let set = DeskSet {
            desk_id: DESK_ID,
            by: EVE,
            settings,
            receivers: Vec::new(),
        };
        desk::Change::DeskSet(set).into()
    }

    /// Somebody who watches the desk.
    fn watcher(registry: &mut Registry, user: UserId, is_manager: bool) -> Arc<Outlet> {
        let outlet = Arc::new(Outlet::detached(16));
        let generation = outlet.begin(DESK).expect("room");
        let live_after = registry.register(
            (DESK, None),
            ((user, 1), Pace::AsItComes),
            is_manager,
            Arc::clone(&outlet),
        );
        outlet
            .opened(DESK, generation, live_after)
            .expect("current");
        assert!(outlet.rest_pen());
        outlet
    }

    #[test]
    fn staff_hear_of_a_request_but_whoever_asked_it() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let (anna, ben) = (
            watcher(&mut registry, ANNA, false),
            watcher(&mut registry, BEN, false),
        );
        let from = registry.cursor();
        registry.dispatch(&batch(1, vec![changed(ANNA), changed(EVE)]));
        deliver(&mut registry);
        let (for_anna, for_ben) = (taken(&anna), taken(&ben));
        assert_eq!((for_anna.len(), for_ben.len()), (1, 2));
        assert_eq!(for_ben[0]["type"], "request_changed");
        assert_eq!(for_ben[0]["topic"], "desk");
        assert_eq!(for_ben[0]["topic_id"], DESK_ID.to_string());
        assert_eq!(for_ben[0]["data"]["request"]["number"], 1);
        // The same to those who come back.
        let missed = |user| {
            let delivered = registry.since(DESK, from, (user, Pace::AsItComes));
            delivered.expect("known").0.len()
        };
        assert_eq!((missed(ANNA), missed(BEN)), (1, 2));
    }

    #[test]
    fn who_leaves_the_staff_hears_nothing_more() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let anna = watcher(&mut registry, ANNA, false);
        let ben = watcher(&mut registry, BEN, false);
        let eve = watcher(&mut registry, EVE, true);
        registry.dispatch(&batch(1, vec![staffed(&[BEN])]));
        deliver(&mut registry);
        assert_eq!(anna.ended(), Some(EndReason::Resync));
        assert_eq!((ben.ended(), eve.ended()), (None, None), "she manages");
        let heard = [&anna, &ben, &eve].map(|outlet| taken(outlet).len());
        assert_eq!(heard, [0, 1, 1]);
    }
}
