//! The topics that clients subscribe to.

use serde::Serialize;
use uuid::Uuid;

/// The topic kind for a user's private events.
pub const OWN: &str = "own";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// An application's topic that messages name by an ID field alone, without `topic`.
    ByField(IdField, Uuid),
    /// A topic of a declared domain: its kind and its entity's ID.
    Declared(&'static str, Uuid),
}

/// The released protocol's fields that name a topic. The list is closed: a new kind of topic is a [`crate::calls::TopicKind`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum IdField {
    AuctionId,
    EventId,
}

/// The message fields that identify a topic. `own` has no ID, because released clients expect none.
#[derive(Serialize)]
#[serde(untagged)]
pub(super) enum TopicFields {
    Auction { auction_id: Uuid },
    Event { event_id: Uuid },
    Own { topic: &'static str },
    Declared { topic: &'static str, topic_id: Uuid },
}

impl Topic {
    /// The ID of the topic's entity.
    pub const fn id(self) -> Uuid {
        match self {
            Self::ByField(_, id) | Self::Declared(_, id) => id,
        }
    }

    /// Whether this is the subscriber's private topic, regardless of the ID.
    pub fn is_own(self) -> bool {
        matches!(self, Self::Declared(OWN, _))
    }

    /// Binds a private topic to the given user. Other topics are unchanged.
    pub fn of(self, person: Uuid) -> Self {
        match self.is_own() {
            true => Self::Declared(OWN, person),
            false => self,
        }
    }

    pub(super) fn fields(self) -> TopicFields {
        match self {
            Self::ByField(IdField::AuctionId, auction_id) => TopicFields::Auction { auction_id },
            Self::ByField(IdField::EventId, event_id) => TopicFields::Event { event_id },
            Self::Declared(OWN, _) => TopicFields::Own { topic: OWN },
            Self::Declared(topic, topic_id) => TopicFields::Declared { topic, topic_id },
        }
    }
}
