//! JSON that is passed on as text, so that no number is rounded.
//!
//! These types replace `serde_json`'s `RawValue`. That type scans each text a second time, to reject an object whose first field
//! is named like [`MARKER`]. Users may have stored such an object, and must be able to read it.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{self, MapAccess, Unexpected, Visitor};
use serde::ser::SerializeStruct as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Under this name `serde_json` reads and writes a value as its text.
const MARKER: &str = "$serde_json::private::RawValue";

/// The text of one JSON value. Only `serde_json` can read or write it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawJson(Box<str>);

/// A [`RawJson`] that borrows from the parser's input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RawJsonRef<'a>(pub(super) &'a str);

impl RawJson {
    /// # Errors
    /// If the value cannot be written as JSON.
    pub fn of(value: &(impl Serialize + ?Sized)) -> serde_json::Result<Self> {
        serde_json::to_string(value).map(|text| Self(text.into()))
    }

    /// # Errors
    /// If the text is not one JSON value.
    pub fn parse(text: impl AsRef<str>) -> serde_json::Result<Self> {
        serde_json::from_str(text.as_ref())
    }

    /// The text, without the blanks around it.
    #[must_use]
    pub fn get(&self) -> &str {
        &self.0
    }

    /// For a collection that also holds values of the parser's input.
    #[must_use]
    pub fn borrowed(&self) -> RawJsonRef<'_> {
        RawJsonRef(&self.0)
    }
}

impl Default for RawJson {
    fn default() -> Self {
        Self("null".into())
    }
}

impl<'a> RawJsonRef<'a> {
    /// The text, without the blanks around it.
    #[must_use]
    pub const fn get(self) -> &'a str {
        self.0
    }
}

impl Serialize for RawJson {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.borrowed().serialize(to)
    }
}

impl Serialize for RawJsonRef<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut raw = to.serialize_struct(MARKER, 1)?;
        raw.serialize_field(MARKER, self.0)?;
        raw.end()
    }
}

impl<'de> Deserialize<'de> for RawJson {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = from.deserialize_newtype_struct(MARKER, TextVisitor(PhantomData));
        text.map(Self)
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for RawJsonRef<'a> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = from.deserialize_newtype_struct(MARKER, TextVisitor(PhantomData));
        text.map(Self)
    }
}

struct TextVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for TextVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any valid JSON value")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<T, M::Error> {
        match map.next_key()? {
            Some(MARKER) => map.next_value(),
            _ => Err(de::Error::invalid_type(Unexpected::Map, &self)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_keeps_its_text() {
        let marked = format!(r#"{{"{MARKER}":"[1,"}}"#);
        for text in ["1.50", "[1, 2e400]", r#""a\n""#, &marked] {
            let list = format!("[ {text} ]");
            let [borrowed]: [RawJsonRef<'_>; 1] = serde_json::from_str(&list).unwrap();
            let [owned]: [RawJson; 1] = serde_json::from_reader(list.as_bytes()).unwrap();
            assert_eq!((borrowed.get(), owned.get()), (text, text));
            assert_eq!(RawJson::of(&[owned]).unwrap().get(), format!("[{text}]"));
        }
        assert!(RawJson::parse("1,2").is_err());
    }

    /// RUSTSEC-2026-0650: the marker let a text restart the parser's count of levels.
    #[test]
    fn a_marker_within_a_marker_is_not_expanded() {
        let marked = |json: &str| serde_json::json!({MARKER: json}).to_string();
        assert!(serde_json::from_str::<serde_json::Value>(&marked(&marked("1"))).is_err());
    }
}
