//! Value types for units, and the traits that [`unit!`](crate::unit) implements for a unit's own types.

use std::borrow::Cow;
use std::ops::Add;
use std::time::{Duration, SystemTime};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A point in time, in milliseconds since the Unix epoch. SQL views show it as `timestamptz`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Time(pub u64);

impl Add<Duration> for Time {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        let millis = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        Self(self.0.saturating_add(millis))
    }
}

/// Date libraries convert from `SystemTime`: `DateTime::<Utc>::from(SystemTime::from(context.now()))`.
impl From<Time> for SystemTime {
    fn from(time: Time) -> Self {
        Self::UNIX_EPOCH + Duration::from_millis(time.0)
    }
}

/// Rounds down to milliseconds. Times before 1970 become 0.
impl From<SystemTime> for Time {
    fn from(time: SystemTime) -> Self {
        Self(0)
            + time
                .duration_since(SystemTime::UNIX_EPOCH)
                .unwrap_or_default()
    }
}

impl JsonSchema for Time {
    fn schema_name() -> Cow<'static, str> {
        "Time".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "integer", "format": "unix-millis", "minimum": 0})
    }
}

/// Marks personal data or a secret. The grid refuses to deploy a unit whose exported events contain one.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Personal<T>(pub T);

impl<T: JsonSchema> JsonSchema for Personal<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("Personal_{}", T::schema_name()).into()
    }

    fn schema_id() -> Cow<'static, str> {
        format!("Personal<{}>", T::schema_id()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = T::json_schema(generator);
        schema.insert("x-personal".to_owned(), true.into());
        schema
    }
}

/// A class of callers. A handler declared `for Host | Manager` accepts callers with either role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Every caller, also anonymous ones where the grid admits them.
    Anyone,
    /// Every authenticated caller.
    User,
    /// An account with the role `bidder`.
    Bidder,
    /// A guest with the role `buyer`.
    Buyer,
    /// An account with the role `host`.
    Host,
    /// An account with the role `manager` or `admin`.
    Manager,
    /// An account with the role `admin`.
    Admin,
    /// An account with the role `cashier`.
    Cashier,
    /// An account with the role `steward`.
    Steward,
}

impl Role {
    /// The role's name in manifests and tokens.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Anyone => "anyone",
            Self::User => "user",
            Self::Bidder => "bidder",
            Self::Buyer => "buyer",
            Self::Host => "host",
            Self::Manager => "manager",
            Self::Admin => "admin",
            Self::Cashier => "cashier",
            Self::Steward => "steward",
        }
    }
}

/// A role that the unit declares. A token grants it as `UNIT:NAME`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnRole(#[doc(hidden)] pub &'static str);

/// The state of an entity type that is declared `as grouped`.
#[diagnostic::on_unimplemented(note = "declare it in `unit!` as `entity NAME({Self}) as grouped`")]
pub trait Member: Default + Serialize + DeserializeOwned {
    /// The entity type.
    const ENTITY: &'static str;
}

/// A type that is declared as an `event`.
pub trait Event: Serialize {
    /// The declared name.
    const NAME: &'static str;
}

/// A type that is declared as the input of a `timer`.
pub trait Timer: Serialize {
    /// The name of its handler.
    const NAME: &'static str;
}

/// A type that is declared as the input of a `message`.
pub trait Message: Serialize {
    /// The entity type that receives it.
    const ENTITY: &'static str;
    /// The name of its handler.
    const NAME: &'static str;
}

/// A type that is declared as a `webhook`.
pub trait Webhook: Serialize {
    /// The declared name, to which the operator assigns a URL.
    const NAME: &'static str;
}

/// A type that is declared as the row of a `collection`.
#[diagnostic::on_unimplemented(
    note = "declare it in `unit!` as `collection NAME({Self});`, or go through the collection's constant"
)]
pub trait Row: Serialize + DeserializeOwned {
    /// The collection's name.
    const COLLECTION: &'static str;
}
