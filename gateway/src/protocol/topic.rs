//! The topics that clients subscribe to.

use uuid::Uuid;

/// The topic kind for a user's private events.
pub const OWN: &str = "own";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// The released protocol names this and the next kind by fields of their own. Only the application serves them.
    Auction(Uuid),
    Event(Uuid),
    /// A topic of a declared domain: its kind and its entity's ID.
    Declared(&'static str, Uuid),
}

/// The message fields that identify a topic. `own` has no ID, because released clients expect none.
pub struct Fields {
    pub auction_id: Option<Uuid>,
    pub event_id: Option<Uuid>,
    pub topic: Option<&'static str>,
    pub(super) topic_id: Option<Uuid>,
}

impl Topic {
    /// The ID of the topic's entity.
    pub const fn id(self) -> Uuid {
        match self {
            Self::Auction(id) | Self::Event(id) | Self::Declared(_, id) => id,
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

    pub fn fields(self) -> Fields {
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
