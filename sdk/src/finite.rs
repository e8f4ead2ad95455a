//! Writes JSON, and rejects NaN and the infinities, which `serde_json` would write as `null`. The Rust client shares this file.

use std::io;

use serde::ser::{self, Error as _, Serialize, Serializer};
use serde_json::ser::Formatter;
use serde_json::{Error, Result};

pub(crate) fn to_vec<T: Serialize>(value: &T) -> Result<Vec<u8>> {
    let (mut json, mut has_null) = (Vec::with_capacity(128), false);
    value.serialize(&mut serde_json::Serializer::with_formatter(
        &mut json,
        NullDetector(&mut has_null),
    ))?;
    // The second pass costs fuel, and most values do not need it.
    if has_null {
        value.serialize(FiniteCheck)?;
    }
    Ok(json)
}

struct NullDetector<'a>(&'a mut bool);

impl Formatter for NullDetector<'_> {
    fn write_null<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        *self.0 = true;
        writer.write_all(b"null")
    }
}

/// Visits each number of a value, and writes nothing.
struct FiniteCheck;

macro_rules! accept {
    ($Output:ty = $output:expr; $($method:ident($($Argument:ty),*))*) => {$(
        fn $method(self $(, _: $Argument)*) -> Result<$Output> {
            Ok($output)
        }
    )*};
}

macro_rules! descend {
    ($Self:ty; $($method:ident($($Argument:ty),*))*) => {$(
        fn $method<T: ?Sized + Serialize>(self: $Self, $(_: $Argument,)* value: &T) -> Result<()> {
            value.serialize(FiniteCheck)
        }
    )*};
}

type Name = &'static str;

impl Serializer for FiniteCheck {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    fn serialize_f32(self, number: f32) -> Result<()> {
        self.serialize_f64(number.into())
    }

    fn serialize_f64(self, number: f64) -> Result<()> {
        match number.is_finite() {
            true => Ok(()),
            false => Err(Error::custom(
                "a number is NaN or infinite: check for a division by zero",
            )),
        }
    }

    accept! { () = ();
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64) serialize_u128(u128)
        serialize_bool(bool) serialize_char(char) serialize_str(&str) serialize_bytes(&[u8])
        serialize_none() serialize_unit() serialize_unit_struct(Name) serialize_unit_variant(Name, u32, Name)
    }
    accept! { Self = Self;
        serialize_seq(Option<usize>) serialize_map(Option<usize>) serialize_tuple(usize)
        serialize_tuple_struct(Name, usize) serialize_tuple_variant(Name, u32, Name, usize)
        serialize_struct(Name, usize) serialize_struct_variant(Name, u32, Name, usize)
    }
    descend! { Self; serialize_some() serialize_newtype_struct(Name) serialize_newtype_variant(Name, u32, Name) }
}

macro_rules! compounds {
    ($($Trait:ident { $($methods:tt)* })*) => {$(
        impl ser::$Trait for FiniteCheck {
            type Ok = ();
            type Error = Error;

            descend! { &mut Self; $($methods)* }
            accept! { () = (); end() }
        }
    )*};
}

compounds! {
    SerializeSeq { serialize_element() }
    SerializeTuple { serialize_element() }
    SerializeTupleStruct { serialize_field() }
    SerializeTupleVariant { serialize_field() }
    SerializeMap { serialize_key() serialize_value() }
    SerializeStruct { serialize_field(Name) }
    SerializeStructVariant { serialize_field(Name) }
}
