//! Serialises a domain's message without the enum variants around it.
//!
//! The grid routes a reply as `Done::Units(Reply::Called(result))`, and the client gets only `result`. Enums inside it keep their tags.

use serde::ser::{Serialize, SerializeStruct, SerializeStructVariant, Serializer};

/// Serialises the content of a value's outer newtype and struct variants.
pub struct Untagged<T>(pub T);

impl<T: Serialize> Serialize for Untagged<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(Unwrapping(serializer))
    }
}

struct Unwrapping<S>(S);

type Name = &'static str;

macro_rules! forward {
    ($($method:ident($($argument:ident: $Type:ty),*) -> $Output:ident;)*) => {$(
        fn $method(self, $($argument: $Type),*) -> Result<S::$Output, S::Error> {
            self.0.$method($($argument),*)
        }
    )*};
}

impl<S: Serializer> Serializer for Unwrapping<S> {
    type Ok = S::Ok;
    type Error = S::Error;
    type SerializeSeq = S::SerializeSeq;
    type SerializeTuple = S::SerializeTuple;
    type SerializeTupleStruct = S::SerializeTupleStruct;
    type SerializeTupleVariant = S::SerializeTupleVariant;
    type SerializeMap = S::SerializeMap;
    type SerializeStruct = S::SerializeStruct;
    type SerializeStructVariant = Unwrapping<S::SerializeStruct>;

    forward! {
        serialize_bool(value: bool) -> Ok;
        serialize_i8(value: i8) -> Ok;
        serialize_i16(value: i16) -> Ok;
        serialize_i32(value: i32) -> Ok;
        serialize_i64(value: i64) -> Ok;
        serialize_u8(value: u8) -> Ok;
        serialize_u16(value: u16) -> Ok;
        serialize_u32(value: u32) -> Ok;
        serialize_u64(value: u64) -> Ok;
        serialize_f32(value: f32) -> Ok;
        serialize_f64(value: f64) -> Ok;
        serialize_char(value: char) -> Ok;
        serialize_str(value: &str) -> Ok;
        serialize_bytes(value: &[u8]) -> Ok;
        serialize_none() -> Ok;
        serialize_unit() -> Ok;
        serialize_unit_struct(name: Name) -> Ok;
        serialize_unit_variant(name: Name, index: u32, variant: Name) -> Ok;
        serialize_seq(length: Option<usize>) -> SerializeSeq;
        serialize_tuple(length: usize) -> SerializeTuple;
        serialize_tuple_struct(name: Name, length: usize) -> SerializeTupleStruct;
        serialize_tuple_variant(name: Name, index: u32, variant: Name, length: usize) -> SerializeTupleVariant;
        serialize_map(length: Option<usize>) -> SerializeMap;
        serialize_struct(name: Name, length: usize) -> SerializeStruct;
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<S::Ok, S::Error> {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: Name,
        value: &T,
    ) -> Result<S::Ok, S::Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        _: Name,
        value: &T,
    ) -> Result<S::Ok, S::Error> {
        value.serialize(self)
    }

    fn serialize_struct_variant(
        self,
        _: Name,
        _: u32,
        variant: Name,
        length: usize,
    ) -> Result<Self::SerializeStructVariant, S::Error> {
        self.0.serialize_struct(variant, length).map(Unwrapping)
    }
}

impl<S: SerializeStruct> SerializeStructVariant for Unwrapping<S> {
    type Ok = S::Ok;
    type Error = S::Error;

    fn serialize_field<T: Serialize + ?Sized>(
        &mut self,
        name: Name,
        value: &T,
    ) -> Result<(), S::Error> {
        self.0.serialize_field(name, value)
    }

    fn end(self) -> Result<S::Ok, S::Error> {
        self.0.end()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[derive(serde::Serialize)]
    enum Message {
        Outer(Option<Box<Self>>),
        Fields { inner: Result<u8, u8> },
        Rates(BTreeMap<&'static str, u8>),
    }

    #[test]
    fn only_the_outer_variants_are_removed() {
        let json = |inner| {
            serde_json::to_string(&Untagged(Message::Outer(Some(Box::new(inner))))).unwrap()
        };
        assert_eq!(
            json(Message::Fields { inner: Ok(1) }),
            r#"{"inner":{"Ok":1}}"#
        );
        assert_eq!(json(Message::Rates([("EUR", 2)].into())), r#"{"EUR":2}"#);
        assert_eq!(json(Message::Outer(None)), "null");
    }
}
