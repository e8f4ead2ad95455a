//! Writes the binary form. Calls are expensive in an interpreter, so nearly everything is inlined.

use serde::ser::{self, Serialize, Serializer};

use super::bytes::{
    F32, F64, FALSE, I64, JSON, LIST, NULL, OBJECT, Opened, RAW_NUMBER, RAW_VALUE, TEXT, TRUE, U64,
    Writer,
};
use super::error::Error;

type Result<T = ()> = std::result::Result<T, Error>;
type Name = &'static str;

const NOT_FINITE: &str = "a number is NaN or infinite: check for a division by zero";

/// An unfinished list or object.
pub(super) struct Compound<'a> {
    writer: &'a mut Writer,
    /// `None` for JSON text, which `serde_json` passes as a struct with one field.
    opened: Option<Opened>,
    /// The object around an enum variant's content.
    variant: Option<Opened>,
    count: u32,
}

impl<'a> Compound<'a> {
    #[inline(always)]
    fn open(writer: &'a mut Writer, variant: Option<Name>) -> Self {
        let variant = variant.map(|name| {
            let opened = writer.open();
            writer.value(TEXT, name.as_bytes());
            opened
        });
        Self {
            opened: Some(writer.open()),
            writer,
            variant,
            count: 0,
        }
    }

    #[inline(always)]
    fn element<T: ?Sized + Serialize>(&mut self, value: &T) -> Result {
        let index = self.count;
        self.count = index.wrapping_add(1);
        value
            .serialize(&mut *self.writer)
            .map_err(|error| error.in_element(index))
    }

    #[inline(always)]
    fn field<T: ?Sized + Serialize>(&mut self, name: Name, value: &T) -> Result {
        if matches!(name, RAW_VALUE | RAW_NUMBER) {
            let start = self.writer.position();
            value.serialize(&mut *self.writer)?;
            *self.writer.tag_at(start) = JSON;
            return Ok(());
        }
        self.count = self.count.wrapping_add(1);
        self.writer.value(TEXT, name.as_bytes());
        value
            .serialize(&mut *self.writer)
            .map_err(|error| error.in_field(name))
    }

    #[inline(always)]
    fn close(self, tag: u8) -> Result {
        if let Some(opened) = self.opened {
            self.writer.close(opened, tag, self.count);
        }
        if let Some(opened) = self.variant {
            self.writer.close(opened, OBJECT, 1);
        }
        Ok(())
    }
}

/// Defines methods that write one tag and one body.
macro_rules! scalars {
    ($($method:ident($($argument:tt: $Type:ty),*) => $tag:expr, $body:expr;)*) => {$(
        #[inline(always)]
        fn $method(self $(, $argument: $Type)*) -> Result {
            self.value($tag, $body);
            Ok(())
        }
    )*};
}

macro_rules! openers {
    ($($method:ident($($argument:tt: $Type:ty),*) => $variant:expr;)*) => {$(
        #[inline(always)]
        fn $method(self $(, $argument: $Type)*) -> Result<Compound<'a>> {
            Ok(Compound::open(self, $variant))
        }
    )*};
}

#[inline(always)]
const fn integer_tag(is_negative: bool) -> u8 {
    if is_negative { I64 } else { U64 }
}

#[inline(always)]
fn float_tag(is_finite: bool, tag: u8) -> Result<u8> {
    is_finite
        .then_some(tag)
        .ok_or_else(|| Error::new(NOT_FINITE))
}

impl<'a> Serializer for &'a mut Writer {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Compound<'a>;
    type SerializeTuple = Compound<'a>;
    type SerializeTupleStruct = Compound<'a>;
    type SerializeTupleVariant = Compound<'a>;
    type SerializeMap = Compound<'a>;
    type SerializeStruct = Compound<'a>;
    type SerializeStructVariant = Compound<'a>;

    scalars! {
        serialize_bool(value: bool) => if value { TRUE } else { FALSE }, &[];
        serialize_u8(value: u8) => U64, &u64::from(value).to_le_bytes();
        serialize_u16(value: u16) => U64, &u64::from(value).to_le_bytes();
        serialize_u32(value: u32) => U64, &u64::from(value).to_le_bytes();
        serialize_u64(value: u64) => U64, &value.to_le_bytes();
        serialize_i8(value: i8) => integer_tag(value < 0), &i64::from(value).to_le_bytes();
        serialize_i16(value: i16) => integer_tag(value < 0), &i64::from(value).to_le_bytes();
        serialize_i32(value: i32) => integer_tag(value < 0), &i64::from(value).to_le_bytes();
        serialize_i64(value: i64) => integer_tag(value < 0), &value.to_le_bytes();
        serialize_u128(value: u128) => JSON, value.to_string().as_bytes();
        serialize_i128(value: i128) => JSON, value.to_string().as_bytes();
        serialize_f32(value: f32) => float_tag(value.is_finite(), F32)?, &value.to_le_bytes();
        serialize_f64(value: f64) => float_tag(value.is_finite(), F64)?, &value.to_le_bytes();
        serialize_char(value: char) => TEXT, value.encode_utf8(&mut [0; 4]).as_bytes();
        serialize_str(value: &str) => TEXT, value.as_bytes();
        serialize_none() => NULL, &[];
        serialize_unit() => NULL, &[];
        serialize_unit_struct(_: Name) => NULL, &[];
        serialize_unit_variant(_: Name, _: u32, variant: Name) => TEXT, variant.as_bytes();
    }

    openers! {
        serialize_seq(_: Option<usize>) => None;
        serialize_map(_: Option<usize>) => None;
        serialize_tuple(_: usize) => None;
        serialize_tuple_struct(_: Name, _: usize) => None;
        serialize_tuple_variant(_: Name, _: u32, variant: Name, _: usize) => Some(variant);
        serialize_struct_variant(_: Name, _: u32, variant: Name, _: usize) => Some(variant);
    }

    #[inline(always)]
    fn serialize_struct(self, name: Name, _: usize) -> Result<Compound<'a>> {
        Ok(match name {
            RAW_VALUE | RAW_NUMBER => Compound {
                writer: self,
                opened: None,
                variant: None,
                count: 0,
            },
            _ => Compound::open(self, None),
        })
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result {
        self.collect_seq(bytes)
    }

    #[inline(always)]
    fn serialize_some<T: ?Sized + Serialize>(self, value: &T) -> Result {
        value.serialize(self)
    }

    #[inline(always)]
    fn serialize_newtype_struct<T: ?Sized + Serialize>(self, _: Name, value: &T) -> Result {
        value.serialize(self)
    }

    #[inline(always)]
    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: Name,
        _: u32,
        variant: Name,
        value: &T,
    ) -> Result {
        let mut object = Compound::open(self, None);
        object.field(variant, value)?;
        object.close(OBJECT)
    }
}

macro_rules! compounds {
    ($($Trait:ident $method:ident($($name:ident)?) => $write:ident, $tag:ident;)*) => {$(
        impl ser::$Trait for Compound<'_> {
            type Ok = ();
            type Error = Error;

            #[inline(always)]
            fn $method<T: ?Sized + Serialize>(&mut self, $($name: Name,)? value: &T) -> Result {
                self.$write($($name,)? value)
            }

            #[inline(always)]
            fn end(self) -> Result {
                self.close($tag)
            }
        }
    )*};
}

compounds! {
    SerializeSeq serialize_element() => element, LIST;
    SerializeTuple serialize_element() => element, LIST;
    SerializeTupleStruct serialize_field() => element, LIST;
    SerializeTupleVariant serialize_field() => element, LIST;
    SerializeStruct serialize_field(name) => field, OBJECT;
    SerializeStructVariant serialize_field(name) => field, OBJECT;
}

impl ser::SerializeMap for Compound<'_> {
    type Ok = ();
    type Error = Error;

    /// The grid puts numbers and booleans in quotes.
    #[inline(always)]
    fn serialize_key<T: ?Sized + Serialize>(&mut self, key: &T) -> Result {
        let start = self.writer.position();
        self.count = self.count.wrapping_add(1);
        key.serialize(&mut *self.writer)?;
        match *self.writer.tag_at(start) {
            NULL | LIST | OBJECT => Err(Error::new("a map's key must be a string or a number")),
            _ => Ok(()),
        }
    }

    #[inline(always)]
    fn serialize_value<T: ?Sized + Serialize>(&mut self, value: &T) -> Result {
        value.serialize(&mut *self.writer)
    }

    #[inline(always)]
    fn end(self) -> Result {
        self.close(OBJECT)
    }
}
