//! The traits and macros with which a domain declares its commands, queries, changes, cross-partition messages, jobs and records.

use grid_core::{CodecError, FeedKey};
use serde::Serialize;
use uuid::Uuid;

use crate::ids::{Actor, UserId};

/// A write request.
pub trait Command {
    /// The entity whose slot applies the command when `by` sends it.
    fn entity(&self, by: UserId) -> Uuid;

    /// The lowest feature level that supports the command with the fields that it uses.
    fn since(&self) -> u16;

    /// Whether it makes its entity grow, so that an entity at its [byte budget](crate::budget) rejects it. A command that
    /// finishes or undoes earlier work does not count as adding, and so must not grow the entity without bound.
    ///
    /// It also decides whether the command is rejected while memory is full, unless the space makes an exception.
    fn adds_data(&self) -> bool;
}

/// The reason why a request was rejected.
pub trait Rejection {
    /// The stable error code that clients get.
    fn code(&self) -> &'static str;
}

/// Declares a domain's `Rejection`. Each variant has an error code, either the domain's own or, if marked `shared_code`, one that
/// several domains use.
#[macro_export]
macro_rules! rejections {
    ($($(#[$attribute:meta])* $Name:ident $(($Payload:ty))? $({$($field:tt)*})?
        => $(shared_code $shared:literal)? $($own:literal)?,)*) => {
        /// The reason why a request was rejected.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
        pub enum Rejection {
            $($(#[$attribute])* $Name $(($Payload))? $({$($field)*})?,)*
        }

        impl Rejection {
            /// The error codes that are specific to this domain.
            pub const CODES: &'static [&'static str] = &[$($($own,)?)*];
        }

        impl $crate::domain::message::Rejection for Rejection {
            fn code(&self) -> &'static str {
                match self {
                    $(Self::$Name { .. } => $($shared)? $($own)?,)*
                }
            }
        }
    };
}

pub use rejections;

/// Declares enums with one variant per message type of a domain. Each enum dereferences to the trait that its variants share.
#[macro_export]
macro_rules! domain_enums {
    ($($(#[$attribute:meta])* $Enum:ident: $Trait:path {
        $($(#[$variant_attribute:meta])* $Name:ident($Part:ty),)*
    })*) => {$(
        $(#[$attribute])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[expect(missing_docs, reason = "each variant is documented by its type")]
        pub enum $Enum {
            $($(#[$variant_attribute])* $Name($Part),)*
        }

        $(impl From<$Part> for $Enum {
            fn from(part: $Part) -> Self {
                Self::$Name(part)
            }
        })*

        impl std::ops::Deref for $Enum {
            type Target = dyn $Trait;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Self::$Name(part) => part,)*
                }
            }
        }
    )*};
}

/// A read request.
pub trait Query {
    /// The entity whose slot answers the query when `by` sends it.
    fn entity(&self, by: UserId) -> Uuid;

    /// Records the caller, for queries whose answer depends on the caller.
    fn set_caller(&mut self, _: Actor) {}
}

/// The body of a cross-partition message from one entity to another.
pub trait Notice {
    /// The lowest feature level at which the message is processed; 0 for all levels.
    fn since(&self) -> u16;
}

/// The body of an outbox job.
pub trait Task {
    /// The kind under which operators see the job.
    fn kind(&self) -> JobKind;
}

/// A change event.
pub trait ChangeEvent {
    /// The change's name, entity and audience.
    fn kind(&self) -> ChangeKind;

    /// The key under which gateways follow the change.
    fn feed_key(&self) -> FeedKey {
        self.kind().audience.feed_key()
    }

    /// The entity's new staff, if this change may have altered it.
    fn staff(&self) -> Option<Vec<UserId>> {
        None
    }

    /// Appends a shorter form of the change for the state hash. `None` if the hash covers its stored form.
    fn encode_for_hash(
        &self,
        _feature_level: u16,
        _out: &mut Vec<u8>,
    ) -> Option<Result<(), CodecError>> {
        None
    }

    /// The heap memory that the change keeps, given the length of the form that the state hash covers.
    fn heap_bytes(&self, encoded_bytes: usize) -> usize {
        encoded_bytes
    }
}

/// The current state of an object: one row in SQL, which a newer record with the same key replaces.
pub trait Record {
    /// The domain's change event type.
    type Change
    where
        Self: Sized;

    /// The record after a change event, or `None` if the change does not affect it.
    fn after(change: &Self::Change) -> Option<Self>
    where
        Self: Sized;

    /// The record's primary key.
    fn key(&self) -> RecordKey;

    /// Whether the object no longer exists, so that its row must be deleted.
    fn is_deleted(&self) -> bool {
        false
    }

    /// The record's content, without its key.
    fn data(&self) -> impl Serialize
    where
        Self: Serialize + Sized,
    {
        self
    }
}

/// A change event's name in SQL, its entity and its audience.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeKind {
    /// The name of the change in SQL and in streams.
    pub name: &'static str,
    /// The entity that changed.
    pub entity: Uuid,
    /// The subscribers who get the change immediately.
    pub audience: Audience,
}

impl ChangeKind {
    /// A change that is sent to no subscriber.
    pub const fn logged(name: &'static str, entity: Uuid) -> Self {
        let audience = Audience::Log;
        Self {
            name,
            entity,
            audience,
        }
    }

    /// A change for all subscribers of the entity's topic.
    pub const fn public(name: &'static str, (topic, entity): (&'static str, Uuid)) -> Self {
        let audience = Audience::Everybody { topic, entity };
        Self {
            name,
            entity,
            audience,
        }
    }

    /// A change for the entity's staff on a topic, except for the member `but`.
    pub const fn for_staff(
        name: &'static str,
        (topic, entity): (&'static str, Uuid),
        but: Option<UserId>,
    ) -> Self {
        let audience = Audience::Staff { topic, entity, but };
        Self {
            name,
            entity,
            audience,
        }
    }

    /// A change for one user.
    pub const fn personal(name: &'static str, user: UserId) -> Self {
        let audience = Audience::Person(user);
        Self {
            name,
            entity: user.0,
            audience,
        }
    }
}

/// The subscribers who get a change event immediately. The log and SQL get every change regardless.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// No subscriber.
    Log,
    /// All subscribers of an entity.
    Everybody {
        /// The name of the topic.
        topic: &'static str,
        /// The ID of the entity.
        entity: Uuid,
    },
    /// The staff of an entity.
    Staff {
        /// The name of the topic.
        topic: &'static str,
        /// The ID of the entity.
        entity: Uuid,
        /// A staff member who is excluded, because the change concerns them as a customer.
        but: Option<UserId>,
    },
    /// One user.
    Person(UserId),
}

impl Audience {
    pub const fn feed_key(self) -> FeedKey {
        match self {
            Self::Log => FeedKey::None,
            Self::Person(user) => FeedKey::One(user.0),
            Self::Staff { entity, .. } | Self::Everybody { entity, .. } => FeedKey::One(entity),
        }
    }
}

/// The primary key of a record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordKey {
    /// The record's type.
    pub kind: &'static str,
    /// The entity that the record belongs to.
    pub entity: Uuid,
    /// Distinguishes the entity's records of this type.
    pub part: String,
}

impl RecordKey {
    pub fn new(kind: &'static str, entity: Uuid, part: &impl ToString) -> Self {
        let part = part.to_string();
        Self { kind, entity, part }
    }
}

/// A kind of outbox job, by the name that operators see and type. An application declares further kinds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct JobKind(pub &'static str);

impl JobKind {
    /// An outgoing webhook.
    pub const WEBHOOK: Self = Self("signal");
    /// A job that this build cannot decode.
    pub const UNKNOWN: Self = Self("unknown");
    /// A deployed unit's request to an outside service.
    pub const REQUEST: Self = Self("request");
}
