//! A topic that is delivered event by event, with its subscribers on this gateway: an auction, a desk, or a user's own topic.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use app_rules::auctions::saleroom::{self, LotEvent};
use app_rules::domains::{Audience, DomainChange};
use app_rules::ticketing::show;
use app_rules::{Change, Currency, EventId, Named, units};
use grid_core::Cursor;

use super::messages::auction_message;
use super::outlet::EndReason;
use super::price::Price;
use super::ring::{Ring, RingEvent};
use super::subscribers::{SubscriberKey, Subscribers};
use super::subscription::{Delivery, IfSlow};
use super::units::{Watchers, event_message};
use crate::api::auctions;
use crate::calls::Untagged;
use crate::protocol::message;
use crate::protocol::topic::{OWN, Topic};

/// A topic's current state. The concrete type depends on the kind of topic.
pub(super) type Snapshot = Arc<dyn Any + Send + Sync>;

#[derive(Debug)]
pub(super) struct Stream {
    /// The currency of amounts in change events that do not carry one.
    pub(super) currency: Option<Currency>,
    pub(super) subscribers: Subscribers,
    /// Subscribers whose own role grants access, regardless of the entity's staff list.
    pub(super) by_login: BTreeSet<SubscriberKey>,
    /// For an entity of a deployed unit.
    pub(super) watchers: Option<Box<Watchers>>,
    pub(super) ring: Ring,
    /// The merged price since the last unmergeable event, and the cursor of its last change.
    pub(super) price: Option<(Price, Cursor)>,
    /// A cached snapshot with its cursor, for topics whose snapshot is the same for all subscribers.
    snapshot: Option<(Snapshot, Cursor)>,
    /// The cursor of the last change that this gateway has seen.
    pub(super) changed: Cursor,
}

impl Stream {
    /// Starts tracking a topic after `position`.
    pub(super) fn new(currency: Option<Currency>, position: Cursor) -> Self {
        Self {
            currency,
            subscribers: Subscribers::default(),
            by_login: BTreeSet::new(),
            watchers: None,
            ring: Ring::new(position),
            price: None,
            snapshot: None,
            changed: position,
        }
    }

    /// Records a change, even if it produces no message, and disconnects the subscribers that it removes from the staff. They can
    /// reconnect and resume their other subscriptions.
    pub(super) fn change(&mut self, change: &Change, cursor: Cursor) {
        self.changed = cursor.max(self.changed);
        if let Change::Domain(Named(domain_change)) = change
            && let Some(staff) = domain_change.staff()
        {
            let by_login = &self.by_login;
            let may = |key: &SubscriberKey| staff.contains(&key.0) || by_login.contains(key);
            for outlet in self.subscribers.take_out_others(may) {
                outlet.end(EndReason::Resync);
            }
        }
    }

    /// Appends an event to the ring, and updates the merged price.
    pub(super) fn push(&mut self, delivered: RingEvent) {
        let earlier = self.price.map(|(price, _)| price);
        self.price = delivered
            .price
            .map(|price| (price.after(earlier), delivered.cursor()));
        self.ring.push(delivered);
    }

    /// Caches a snapshot, unless the cached one is at least as new.
    pub(super) fn keep(&mut self, snapshot: Snapshot, position: Cursor) {
        if self
            .snapshot
            .as_ref()
            .is_none_or(|(_, cached)| *cached < position)
        {
            self.snapshot = Some((snapshot, position));
        }
    }

    /// The cached snapshot, unless the topic has changed since.
    pub(super) fn snapshot(&self) -> Option<(Snapshot, Cursor)> {
        let cached = self.snapshot.as_ref();
        cached
            .filter(|(_, position)| self.changed <= *position)
            .cloned()
    }
}

/// The stream topic that a change belongs to, if any.
pub(super) fn topic_of(change: &Change) -> Option<Topic> {
    match change {
        Change::Auction(change) => Some(Topic::Auction(change.auction_id()?.0)),
        // Seats are sent as current state. The lobby notifies waiting users, based on the room's marker.
        Change::BoxOffice(_) | Change::WaitingRoom(_) => None,
        Change::Domain(Named(domain_change)) => match domain_change.kind().audience {
            Audience::Log => None,
            Audience::Person(user) => Some(Topic::Declared(OWN, user.0)),
            Audience::Staff { topic, entity, .. } | Audience::Everybody { topic, entity } => {
                Some(Topic::Declared(topic, entity))
            }
        },
    }
}

/// The event that a change leaves as a draft.
pub(super) fn edited_draft(change: &Change) -> Option<EventId> {
    match change {
        Change::Domain(Named(change))
            if let DomainChange::Show(show::Change::Changed(show)) = &**change =>
        {
            show.draft.then_some(show.event_id)
        }
        _ => None,
    }
}

/// Whether a client that resumes from before this change gets a snapshot instead. A replay would show the state of a draft, or
/// an amount that a cancelled live bid drew from a secret maximum.
pub(super) fn ends_replay(change: &Change) -> bool {
    match change {
        Change::Domain(Named(change))
            if let DomainChange::Saleroom(saleroom::Change::Step(step)) = &**change =>
        {
            step.now.live.is_some()
                && matches!(step.event, LotEvent::Undone | LotEvent::BidWithdrawn)
        }
        _ => edited_draft(change).is_some(),
    }
}

/// Serialises a change for its topic; `None` if it produces no message.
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
        Change::Domain(Named(domain_change)) => {
            let (kind, at) = (domain_change.kind(), Some(cursor.to_string()));
            Some(RingEvent {
                shared: delivery(&message::topic(
                    kind.name,
                    topic,
                    &Untagged(domain_change),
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
    use app_rules::UserId;
    use app_rules::desk::{
        self, DESK_ID, DeskRequest, DeskRole, DeskSet, DeskSettings, RequestChanged, RequestStatus,
        Staff, TOPIC,
    };
    use grid_core::PartitionId;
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
        desk::Change::Changed(RequestChanged {
            request: Box::new(request),
        })
        .into()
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

    /// Subscribes a user to the desk.
    fn watcher(registry: &mut Registry, user: UserId, is_manager: bool) -> Arc<Outlet> {
        let outlet = Arc::new(Outlet::detached(16));
        assert!(outlet.begin(DESK));
        let live_after = registry.register(
            (DESK, None),
            ((user, 1), Pace::Immediate),
            is_manager,
            Arc::clone(&outlet),
        );
        outlet.opened(DESK, live_after).expect("current");
        assert!(outlet.release_writer());
        outlet
    }

    #[test]
    fn a_request_is_sent_to_all_staff_except_its_author() {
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
        // Resuming clients get the same messages.
        let missed = |user| {
            let delivered = registry.since(DESK, from, (user, Pace::Immediate));
            delivered.expect("known").0.len()
        };
        assert_eq!((missed(ANNA), missed(BEN)), (1, 2));
    }

    #[test]
    fn a_removed_staff_member_gets_no_further_events() {
        let mut registry = Registry::new(PartitionId(0), "epoch");
        let anna = watcher(&mut registry, ANNA, false);
        let ben = watcher(&mut registry, BEN, false);
        let eve = watcher(&mut registry, EVE, true);
        registry.dispatch(&batch(1, vec![staffed(&[BEN])]));
        deliver(&mut registry);
        assert_eq!(anna.ended(), Some(EndReason::Resync));
        assert_eq!((ben.ended(), eve.ended()), (None, None), "she manages");
        let received = [&anna, &ben, &eve].map(|outlet| taken(outlet).len());
        assert_eq!(received, [0, 1, 1]);
    }
}
