//! Converts change events into the events of topics.

use std::fmt::Debug;
use std::sync::Arc;

use grid_core::Cursor;
use grid_core::erased::Batch;
use processing_unit::messages::Audience;
use processing_unit::{AnyChange, Currency, NoApps, UnitKind, units};

use super::ring::RingEvent;
use super::subscription::{Delivery, IfSlow};
use super::units::event_message;
use crate::protocol::topic::{OWN, Topic};

/// A batch of the feed with the sequence numbers of its events. A complete batch has none, and counts from 0.
pub type NumberedBatch = (Arc<dyn Batch>, Vec<u32>);

/// Routes and serialises the application's change events. The gateway handles those of deployed units itself.
pub trait EventCodec: Debug + Sync {
    fn kind(&self) -> &'static dyn UnitKind;

    /// The topic of an event that declares no audience.
    fn topic_of(&self, _: &dyn AnyChange) -> Option<Topic> {
        None
    }

    /// Whether the change withdraws earlier events of its topic, so that they must not be replayed.
    fn ends_replay(&self, _: &dyn AnyChange) -> bool {
        false
    }

    fn encode(&self, _: &dyn AnyChange, _: EventContext) -> Option<RingEvent> {
        None
    }
}

impl EventCodec for NoApps {
    fn kind(&self) -> &'static dyn UnitKind {
        &Self
    }
}

#[derive(Clone, Copy, Debug)]
pub struct EventContext {
    pub topic: Topic,
    /// The currency of a topic whose change events have bare amounts.
    pub currency: Option<Currency>,
    pub cursor: Cursor,
    pub at_ms: u64,
}

impl dyn EventCodec {
    pub(super) fn route(&self, change: &dyn AnyChange) -> Option<Topic> {
        let Some(change) = change.as_domain_event() else {
            return self.topic_of(change);
        };
        match change.kind().audience {
            Audience::Log => None,
            Audience::Person(user) => Some(Topic::Declared(OWN, user.0)),
            Audience::Staff { topic, entity, .. } | Audience::Everybody { topic, entity } => {
                Some(Topic::Declared(topic, entity))
            }
        }
    }

    pub(super) fn ring_event(&self, change: &dyn AnyChange, at: EventContext) -> Option<RingEvent> {
        let Some(units::Change::Event(event)) = change.as_unit_change() else {
            return self.encode(change, at);
        };
        let json = event_message(event, at.topic, at.cursor, at.at_ms);
        Some(RingEvent {
            shared: Delivery::new((at.topic, at.cursor), &json, IfSlow::Wait),
            own: None,
            update: None,
        })
    }
}
