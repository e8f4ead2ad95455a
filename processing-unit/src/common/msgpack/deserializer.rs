//! The generic part of the decoder, which is compiled again for every type and therefore kept small.

use serde::de::value::BorrowedBytesDeserializer;
use serde::de::{self, DeserializeSeed, Visitor};

use super::{Decoder, EMPTY_ARRAY, Error, Identifier, Layout, Token, UINT_16, UINT_32, invalid};

impl<'de> Decoder<'de> {
    #[inline(always)]
    fn visit_sequence<V: Visitor<'de>>(
        &mut self,
        mut left: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let value = visitor.visit_seq(Elements {
            decoder: self,
            left: &mut left,
        });
        self.close(left);
        value
    }

    #[inline(always)]
    fn visit_map<V: Visitor<'de>>(
        &mut self,
        mut left: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let value = visitor.visit_map(Elements {
            decoder: self,
            left: &mut left,
        });
        self.close(left);
        value
    }
}

impl<'de> de::Deserializer<'de> for &mut Decoder<'de> {
    type Error = Error;

    // These have one visitor for each primitive type, not one for each of our types.
    serde::forward_to_deserialize_any! {
        bool u8 u16 u32 u64 i8 i16 i32 i64 f32 char str string bytes byte_buf ignored_any
    }

    /// rmp-serde says `false`, except for the bytes of a binary string, which it hands to a deserializer of serde's that
    /// says `true`. This decoder must accept the same input, so it does the same.
    fn is_human_readable(&self) -> bool {
        self.is_in_binary
    }

    #[inline(never)]
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let start = self.rest;
        match self.token()? {
            Token::Nil => visitor.visit_unit(),
            Token::Bool(value) => visitor.visit_bool(value),
            // Within an untagged enum, serde accepts a u8 or u64 as a field's index, but not a u16 or u32. So keep the width.
            Token::Unsigned(number) => match (start.first(), self.is_in_binary) {
                (Some(&UINT_16), false) => visitor.visit_u16(number as u16),
                (Some(&UINT_32), false) => visitor.visit_u32(number as u32),
                _ => visitor.visit_u64(number),
            },
            Token::Signed(number) => visitor.visit_i64(number),
            Token::Single(number) => visitor.visit_f32(number),
            Token::Double(bits) => visitor.visit_f64(f64::from_le_bytes(bits.to_le_bytes())),
            Token::Text(bytes) => match str::from_utf8(bytes) {
                Ok(text) => visitor.visit_borrowed_str(text),
                Err(_) => visitor.visit_borrowed_bytes(bytes),
            },
            Token::Binary(bytes) => visitor.visit_borrowed_bytes(bytes),
            Token::Extension(bytes) => {
                self.check_depth()?;
                visitor.visit_newtype_struct(BorrowedBytesDeserializer::new(bytes))
            }
            Token::Array(length) => {
                let length = self.open(length)?;
                self.visit_sequence(length, visitor)
            }
            Token::Map(length) => {
                let length = self.open(length)?;
                self.visit_map(length, visitor)
            }
        }
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn deserialize_i128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_i128(self.wide_integer()?)
    }

    /// A negative number wraps around, as in rmp-serde.
    fn deserialize_u128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_u128(self.wide_integer()?.cast_unsigned())
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.is_none()? {
            true => visitor.visit_none(),
            false => visitor.visit_some(self),
        }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.nil()?;
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        if !self.skip(EMPTY_ARRAY) {
            self.nil()?;
        }
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.check_not_in_binary()?;
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let length = self.open_sequence()?;
        self.visit_sequence(length, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let length = self.open_map()?;
        self.visit_map(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self.open_struct()? {
            Layout::Map(length) => self.visit_map(length, visitor),
            Layout::Sequence(length) => self.visit_sequence(length, visitor),
        }
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let has_data = self.open_enum()?;
        let value = visitor.visit_enum(Variant {
            decoder: self,
            has_data,
        });
        self.enum_depth -= 1;
        value
    }

    /// A derived visitor matches a name as bytes just as it does as text. Bytes need no check for UTF-8, which saves
    /// about a quarter of the decoding time.
    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.identifier()? {
            Identifier::Name(name) => visitor.visit_bytes(name),
            Identifier::Index(index) => visitor.visit_u64(index),
        }
    }
}

/// The elements of a sequence, or the entries of a map.
struct Elements<'a, 'de> {
    decoder: &'a mut Decoder<'de>,
    left: &'a mut usize,
}

impl<'de> de::SeqAccess<'de> for Elements<'_, 'de> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        if *self.left == 0 {
            return Ok(None);
        }
        *self.left -= 1;
        seed.deserialize(&mut *self.decoder).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(*self.left)
    }
}

impl<'de> de::MapAccess<'de> for Elements<'_, 'de> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Error> {
        de::SeqAccess::next_element_seed(self, seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        seed.deserialize(&mut *self.decoder)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(*self.left)
    }
}

/// An enum's variant. One type serves both forms, so that each enum's visitor is compiled once.
struct Variant<'a, 'de> {
    decoder: &'a mut Decoder<'de>,
    has_data: bool,
}

impl<'a, 'de> Variant<'a, 'de> {
    #[inline]
    fn data(self) -> Result<&'a mut Decoder<'de>, Error> {
        match self.has_data {
            true => Ok(self.decoder),
            false => Err(invalid("a variant lacks its data")),
        }
    }
}

impl<'de> de::EnumAccess<'de> for Variant<'_, 'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        Ok((seed.deserialize(&mut *self.decoder)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for Variant<'_, 'de> {
    type Error = Error;

    #[inline(never)]
    fn unit_variant(self) -> Result<(), Error> {
        match self.has_data {
            true => self.decoder.nil(),
            false => Ok(()),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self.data()?)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_seq(self.data()?, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_struct(self.data()?, "", fields, visitor)
    }
}
