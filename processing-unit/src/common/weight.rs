//! The logical size of a value, for byte budgets.
//!
//! A string or byte string weighs its length, and every string, list, map and number adds [`WORD_BYTES`]. Field names
//! weigh nothing. So the weight does not depend on the codec or the allocator, and is the same on every replica.
//!
//! Budgets decide outcomes: changing a weight needs a new feature level. Unwrap a [`Named`](crate::Named) before weighing
//! it, or its encoding is weighed.

use std::fmt;

use serde::Serialize;
use serde::ser::{self, Serializer};

const WORD_BYTES: u64 = 4;

pub fn logical_size<T: Serialize + ?Sized>(value: &T) -> u64 {
    let mut counter = SizeCounter(0);
    // The counter never fails. A value that fails by itself cannot be stored either, and keeps its weight so far.
    let _ = value.serialize(&mut counter);
    counter.0
}

/// The weight of `count` elements of a fixed weight.
pub const fn times(count: usize, bytes_each: u64) -> u64 {
    count as u64 * bytes_each
}

struct SizeCounter(u64);

impl SizeCounter {
    #[inline]
    fn add_word(&mut self) -> &mut Self {
        self.0 += WORD_BYTES;
        self
    }
}

macro_rules! scalars {
    ($($serialize:ident($($Argument:ty),*);)*) => {$(
        #[inline]
        fn $serialize(self, $(_: $Argument),*) -> fmt::Result {
            self.add_word();
            Ok(())
        }
    )*};
}

macro_rules! container_starts {
    ($($serialize:ident($($Argument:ty),*);)*) => {$(
        #[inline]
        fn $serialize(self, $(_: $Argument),*) -> Result<Self, fmt::Error> {
            Ok(self.add_word())
        }
    )*};
}

impl Serializer for &mut SizeCounter {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    scalars! {
        serialize_bool(bool); serialize_char(char); serialize_f32(f32); serialize_f64(f64);
        serialize_i8(i8); serialize_i16(i16); serialize_i32(i32); serialize_i64(i64); serialize_i128(i128);
        serialize_u8(u8); serialize_u16(u16); serialize_u32(u32); serialize_u64(u64); serialize_u128(u128);
        serialize_none(); serialize_unit(); serialize_unit_struct(&'static str);
        serialize_unit_variant(&'static str, u32, &'static str);
    }

    container_starts! {
        serialize_seq(Option<usize>); serialize_map(Option<usize>); serialize_tuple(usize);
        serialize_struct(&'static str, usize); serialize_tuple_struct(&'static str, usize);
        serialize_tuple_variant(&'static str, u32, &'static str, usize);
        serialize_struct_variant(&'static str, u32, &'static str, usize);
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    #[inline]
    fn serialize_str(self, text: &str) -> fmt::Result {
        self.serialize_bytes(text.as_bytes())
    }

    #[inline]
    fn serialize_bytes(self, bytes: &[u8]) -> fmt::Result {
        self.add_word().0 += bytes.len() as u64;
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> fmt::Result {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> fmt::Result {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        _: &'static str,
        value: &T,
    ) -> fmt::Result {
        value.serialize(self.add_word())
    }
}

macro_rules! containers {
    ($($Container:ident { $($serialize:ident($($Name:ty)?);)* })*) => {$(
        impl ser::$Container for &mut SizeCounter {
            type Ok = ();
            type Error = fmt::Error;

            $(fn $serialize<T: Serialize + ?Sized>(&mut self, $(_: $Name,)? value: &T) -> fmt::Result {
                value.serialize(&mut **self)
            })*

            fn end(self) -> fmt::Result {
                Ok(())
            }
        }
    )*};
}

containers! {
    SerializeSeq { serialize_element(); }
    SerializeTuple { serialize_element(); }
    SerializeTupleStruct { serialize_field(); }
    SerializeTupleVariant { serialize_field(); }
    SerializeMap { serialize_key(); serialize_value(); }
    SerializeStruct { serialize_field(&'static str); }
    SerializeStructVariant { serialize_field(&'static str); }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Serialize)]
    struct Sample {
        a_field_with_a_long_name: u64,
        words: Vec<&'static str>,
    }

    #[test]
    fn text_weighs_its_length_and_names_and_magnitudes_weigh_nothing() {
        let sample = |number| Sample {
            a_field_with_a_long_name: number,
            words: vec!["ten bytes.", ""],
        };
        assert_eq!(logical_size(&sample(0)), 5 * WORD_BYTES + 10);
        assert_eq!(logical_size(&sample(u64::MAX)), logical_size(&sample(0)));
    }
}
