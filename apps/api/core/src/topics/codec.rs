//! Routes the applications' change events to their topics, and serialises them.

use std::fmt::Debug;
use std::sync::Arc;

use app_rules::auctions::saleroom::{self, LotEvent};
use app_rules::domains::{Audience, DomainChange};
use app_rules::ticketing::show;
use app_rules::{Change, EventId, Named, WithApps};
use gateway::calls::Untagged;
use gateway::protocol::message;
use gateway::protocol::topic::Topic;
use gateway::topics::codec::{EventCodec, EventContext};
use gateway::topics::ring::RingEvent;
use gateway::topics::subscription::{Delivery, IfSlow};
use processing_unit::{AnyChange, UnitKind};

use super::messages::auction_message;
use super::price::PriceUpdate;
use crate::auctions::events;
use crate::topics::table::{auction_topic, event_topic};

#[derive(Debug)]
pub(super) struct AppCodec;

impl EventCodec for AppCodec {
    fn kind(&self) -> &'static dyn UnitKind {
        &WithApps
    }

    fn topic_of(&self, change: &dyn AnyChange) -> Option<Topic> {
        match change.downcast()? {
            Change::Auction(change) => Some(auction_topic(change.auction_id()?.0)),
            Change::BoxOffice(change) => Some(event_topic(change.event_id().0)),
            Change::WaitingRoom(_) | Change::Domain(_) => None,
        }
    }

    fn ends_replay(&self, change: &dyn AnyChange) -> bool {
        change.downcast().is_some_and(ends_replay)
    }

    fn encode(&self, change: &dyn AnyChange, at: EventContext<'_>) -> Option<RingEvent> {
        ring_event(change.downcast()?, at)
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
pub(super) fn ring_event(change: &Change, at: EventContext<'_>) -> Option<RingEvent> {
    let (topic, cursor, at_ms) = (at.topic, at.cursor, at.at_ms);
    let delivery = |json: &[u8]| Delivery::new((topic, cursor), json, IfSlow::Wait);
    match change {
        Change::Auction(change) => {
            let currency: app_rules::Currency = *at.data?.downcast_ref()?;
            let delivery = |own| {
                Some(delivery(&auction_message(
                    change, currency, cursor, at_ms, own,
                )?))
            };
            Some(RingEvent {
                public: delivery(false)?,
                private: events::owner(change).map(|owner| (owner, delivery(true))),
                update: PriceUpdate::of(change, currency, at_ms).map(|price| Arc::new(price) as _),
            })
        }
        Change::Domain(Named(domain_change)) => {
            let (kind, data) = (domain_change.kind(), Untagged(domain_change));
            let json = message::topic(kind.name, topic, &data, Some(cursor), Some(at_ms));
            Some(RingEvent {
                public: delivery(&json),
                private: match kind.audience {
                    Audience::Staff { but, .. } => but.map(|user| (user, None)),
                    Audience::Log | Audience::Person(_) | Audience::Everybody { .. } => None,
                },
                update: None,
            })
        }
        Change::BoxOffice(_) | Change::WaitingRoom(_) => None,
    }
}
