//! Converts the change events of a partition's feed into WebSocket messages for subscribers.
//!
//! A *topic* is what a client subscribes to, such as one auction. The codec finds an event's topic, and serialises the event once
//! as a [`RingEvent`], which is both delivered and cached for clients that resume.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use grid_core::Cursor;
use grid_core::erased::Batch;
use processing_unit::messages::Audience;
use processing_unit::{AnyChange, NoApps, UnitKind, units};

use super::ring::RingEvent;
use super::subscription::{Delivery, IfSlow};
use super::units::event_message;
use crate::protocol::topic::{OWN, Topic};

/// The change events of one log entry, and each one's sequence number within that entry. The numbers are needed if the feed has
/// filtered out some events. Otherwise the list is empty, and the events count from 0.
pub type NumberedBatch = (Arc<dyn Batch>, Vec<u32>);

/// Routes and serialises the application's change events. The gateway handles those of deployed units itself.
pub trait EventCodec: Debug + Sync {
    /// The application's state machine, which extracts the change events from a type-erased batch.
    fn kind(&self) -> &'static dyn UnitKind;

    /// The topic of an event that declares no audience.
    fn topic_of(&self, _: &dyn AnyChange) -> Option<Topic> {
        None
    }

    /// Whether the change withdraws earlier events of its topic, so that they must not be replayed.
    fn ends_replay(&self, _: &dyn AnyChange) -> bool {
        false
    }

    /// Serialises an event; `None` if subscribers get no message for it.
    fn encode(&self, _: &dyn AnyChange, _: EventContext<'_>) -> Option<RingEvent> {
        None
    }
}

/// The codec of a build without built-in applications.
impl EventCodec for NoApps {
    fn kind(&self) -> &'static dyn UnitKind {
        &Self
    }
}

/// What the application's codec needs to know about a topic, beyond its change events. The first subscriber supplies it.
pub type CodecData = Arc<dyn Any + Send + Sync>;

#[derive(Clone, Copy, Debug)]
pub struct EventContext<'a> {
    pub topic: Topic,
    pub data: Option<&'a CodecData>,
    pub cursor: Cursor,
    /// The time of the event's log entry, in Unix milliseconds.
    pub at_ms: u64,
}

impl dyn EventCodec {
    /// The topic whose subscribers get the event; `None` if no client does. [`OWN`] is a user's private topic.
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

    /// Serialises an event of a deployed unit or of the application.
    pub(super) fn ring_event(
        &self,
        change: &dyn AnyChange,
        context: EventContext<'_>,
    ) -> Option<RingEvent> {
        let Some(units::Change::Event(event)) = change.as_unit_change() else {
            return self.encode(change, context);
        };
        // A unit's event has no private version, is never merged (`update`), and is queued for slow clients.
        let json = event_message(event, context.topic, context.cursor, context.at_ms);
        Some(RingEvent {
            public: Delivery::new((context.topic, context.cursor), &json, IfSlow::Wait),
            private: None,
            update: None,
        })
    }
}
