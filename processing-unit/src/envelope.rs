//! The outermost type of the platform's commands, replies, queries and change events.

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::common::named::Named;
use crate::messages::{self, DomainChange, DomainQuery, Done, Issued, Rejection};

/// The stored position of the variant `Domain`, in every space. The other positions belong to the applications.
const DOMAIN_VARIANT: u32 = 3;

pub type Command = Envelope<Issued>;
pub type Reply = Envelope<Result<Done, Rejection>>;
pub type Query = Envelope<DomainQuery>;
pub type Answer = Envelope<messages::Answer>;
pub type Change = Envelope<Box<DomainChange>>;

/// Has the encoding of the variant `Domain` of an application's enum, so that one client serves grids with and without it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Envelope<T> {
    Domain(Named<T>),
}

impl<T> Envelope<T> {
    pub const fn new(content: T) -> Self {
        Self::Domain(Named(content))
    }

    pub fn into_content(self) -> T {
        let Self::Domain(Named(content)) = self;
        content
    }
}

impl<F> From<F> for Change
where
    DomainChange: From<F>,
{
    fn from(change: F) -> Self {
        Self::new(Box::new(change.into()))
    }
}

impl<T: Serialize> Serialize for Envelope<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self::Domain(content) = self;
        serializer.serialize_newtype_variant("Envelope", DOMAIN_VARIANT, "Domain", content)
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Envelope<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        enum Stored<T> {
            Reserved0,
            Reserved1,
            Reserved2,
            Domain(T),
        }

        match Stored::deserialize(deserializer)? {
            Stored::Domain(content) => Ok(Self::Domain(content)),
            _ => Err(D::Error::custom("this message belongs to the applications")),
        }
    }
}
