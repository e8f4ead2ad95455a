//! Typed IDs, which cannot be mixed up, and the actor of a command.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The user who sends a command or a query, and the roles that the gateway vouches for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actor {
    /// The caller's user ID.
    pub user: UserId,
    /// Whether they may act for any host (roles manager and admin).
    pub is_manager: bool,
    /// The user has neither the role host nor manager, and so has no rights over the events and sales that they host.
    ///
    /// Auctions and waiting rooms store an actor by position and leave this field out: their calls need the role anyway.
    /// Messages that are stored by name keep it, with `with_roles`.
    #[serde(skip)]
    pub lacks_host_role: bool,
    /// The operator requires a second factor of the named staff of events, sales and desks, and this login has none. It is stored
    /// like `lacks_host_role`.
    #[serde(skip)]
    pub lacks_second_factor: bool,
}

impl Actor {
    /// An anonymous caller.
    pub const NOBODY: Self = Self::new(UserId(Uuid::nil()), false);

    /// An actor who has the rights of a host over their own events and sales.
    #[must_use]
    pub const fn new(user: UserId, is_manager: bool) -> Self {
        Self {
            user,
            is_manager,
            lacks_host_role: false,
            lacks_second_factor: false,
        }
    }
}

/// Encodes an [`Actor`] with all its fields, inside a message that is stored by name. Older builds ignore the added fields.
pub mod with_roles {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{Actor, UserId};
    use crate::common::named::is_default;

    #[derive(Serialize, Deserialize)]
    #[serde(remote = "Actor")]
    struct AllFields {
        user: UserId,
        is_manager: bool,
        #[serde(default, skip_serializing_if = "is_default")]
        lacks_host_role: bool,
        #[serde(default, skip_serializing_if = "is_default")]
        lacks_second_factor: bool,
    }

    pub fn serialize<S: Serializer>(actor: &Actor, to: S) -> Result<S::Ok, S::Error> {
        AllFields::serialize(actor, to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Actor, D::Error> {
        AllFields::deserialize(from)
    }
}

/// Declares a typed ID.
#[macro_export]
macro_rules! id {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
            JsonSchema,
        )]
        #[schemars(inline)]
        pub struct $name(pub Uuid);

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                self.0.fmt(f)
            }
        }

        impl From<Uuid> for $name {
            fn from(id: Uuid) -> Self {
                Self(id)
            }
        }
    };
}

id!(
    /// A user's ID.
    UserId
);
