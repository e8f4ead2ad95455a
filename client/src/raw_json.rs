//! JSON that stays text until its type is known.
//!
//! `serde_json`'s `RawValue` rejects an object whose first field is named like [`MARKER`]. One such entry, which any writer can
//! store, would make every message that contains it unreadable.

use std::marker::PhantomData;
use std::ops::Deref;

use serde::de::{Error as _, MapAccess, Unexpected, Visitor};
use serde::{Deserialize, Deserializer};

/// Under this name `serde_json` hands over a value's text.
const MARKER: &str = "$serde_json::private::RawValue";

/// The text of one JSON value; `T` may be a `&str` of the parser's input.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RawJson<T = Box<str>>(pub(crate) T);

impl<T: Deref<Target = str>> RawJson<T> {
    pub(crate) fn get(&self) -> &str {
        &self.0
    }
}

impl Default for RawJson {
    fn default() -> Self {
        Self("null".into())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for RawJson<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_newtype_struct(MARKER, RawJson(PhantomData))
    }
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for RawJson<PhantomData<T>> {
    type Value = RawJson<T>;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("JSON")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<RawJson<T>, M::Error> {
        if map.next_key()? != Some(MARKER) {
            return Err(M::Error::invalid_type(Unexpected::Map, &self));
        }
        map.next_value().map(RawJson)
    }
}
