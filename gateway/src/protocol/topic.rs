//! The topics that clients subscribe to.

use uuid::Uuid;

/// The topic kind for a user's private events.
pub(crate) const OWN: &str = "own";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Topic {
    Auction(Uuid),
    Event(Uuid),
    /// A topic of a declared domain: its kind and its entity's ID. See [`crate::calls::watched()`].
    Declared(&'static str, Uuid),
}

/// The message fields that identify a topic. `own` has no ID, because released clients expect none.
pub(super) struct Fields {
    pub(super) auction_id: Option<Uuid>,
    pub(super) event_id: Option<Uuid>,
    pub(super) topic: Option<&'static str>,
    pub(super) topic_id: Option<Uuid>,
}

impl Topic {
    /// The ID of the topic's entity, such as an auction, an event or a user.
    pub(crate) const fn id(self) -> Uuid {
        match self {
            Self::Auction(id) | Self::Event(id) | Self::Declared(_, id) => id,
        }
    }

    /// Whether this is the subscriber's private topic, regardless of the ID.
    pub(crate) fn is_own(self) -> bool {
        matches!(self, Self::Declared(OWN, _))
    }

    /// Binds a private topic to the given user. Other topics are unchanged.
    pub(crate) fn of(self, person: Uuid) -> Self {
        match self.is_own() {
            true => Self::Declared(OWN, person),
            false => self,
        }
    }

    pub(super) fn fields(self) -> Fields {
        let (auction_id, event_id, topic, topic_id) = match self {
            Self::Auction(id) => (Some(id), None, None, None),
            Self::Event(id) => (None, Some(id), None, None),
            Self::Declared(OWN, _) => (None, None, Some(OWN), None),
            Self::Declared(kind, id) => (None, None, Some(kind), Some(id)),
        };
        Fields {
            auction_id,
            event_id,
            topic,
            topic_id,
        }
    }
}
