//! A serde deserializer for the bincode format, reading from a slice.
//!
//! bincode's own decoder either trusts length prefixes or enforces a limit that is fixed at compile time and that its
//! encoder ignores. This one accepts the same bytes and compares each length with the remaining input.

use std::fmt;

use serde::de::{self, DeserializeSeed, IntoDeserializer, Visitor};

/// First bytes of a variable-length integer that announce 2, 4, 8 or 16 more bytes. A smaller first byte is the value.
const U16_FOLLOWS: u8 = 251;
const U32_FOLLOWS: u8 = 252;
const U64_FOLLOWS: u8 = 253;
const U128_FOLLOWS: u8 = 254;

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Error(pub(super) Box<str>);

impl de::Error for Error {
    #[cold]
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self(message.to_string().into())
    }
}

#[cold]
fn invalid(reason: &str) -> Error {
    Error(reason.into())
}

#[derive(Debug)]
pub(super) struct Decoder<'de> {
    rest: &'de [u8],
}

impl<'de> Decoder<'de> {
    pub(super) const fn new(bytes: &'de [u8]) -> Self {
        Self { rest: bytes }
    }

    pub(super) const fn rest(&self) -> &'de [u8] {
        self.rest
    }

    #[inline]
    fn take(&mut self, length: usize) -> Result<&'de [u8], Error> {
        let split = self.rest.split_at_checked(length);
        let (taken, rest) = split.ok_or_else(|| invalid("the input ends within a value"))?;
        self.rest = rest;
        Ok(taken)
    }

    #[inline]
    fn array<const LENGTH: usize>(&mut self) -> Result<[u8; LENGTH], Error> {
        let split = self.rest.split_first_chunk();
        let (taken, rest) = split.ok_or_else(|| invalid("the input ends within a value"))?;
        self.rest = rest;
        Ok(*taken)
    }

    #[inline]
    fn byte(&mut self) -> Result<u8, Error> {
        self.array().map(|[byte]| byte)
    }

    /// An integer whose first byte is at most `widest`, so that it fits the caller's type.
    #[inline]
    fn unsigned(&mut self, widest: u8) -> Result<u128, Error> {
        Ok(match self.byte()? {
            small @ ..U16_FOLLOWS => small.into(),
            first if first > widest => return Err(invalid("an integer is too wide for its type")),
            U16_FOLLOWS => u16::from_le_bytes(self.array()?).into(),
            U32_FOLLOWS => u32::from_le_bytes(self.array()?).into(),
            U64_FOLLOWS => u64::from_le_bytes(self.array()?).into(),
            _ => u128::from_le_bytes(self.array()?),
        })
    }

    /// Signed integers are zigzag-encoded.
    #[inline]
    fn signed(&mut self, widest: u8) -> Result<i128, Error> {
        let zigzag = self.unsigned(widest)?;
        Ok((zigzag >> 1) as i128 ^ -((zigzag & 1) as i128))
    }

    #[inline]
    fn length(&mut self) -> Result<usize, Error> {
        usize::try_from(self.unsigned(U64_FOLLOWS)?).map_err(|_| invalid("a length is too large"))
    }

    #[inline]
    fn flag(&mut self) -> Result<bool, Error> {
        match self.byte()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(invalid("a boolean or an option's tag is neither 0 nor 1")),
        }
    }

    #[inline]
    fn bytes(&mut self) -> Result<&'de [u8], Error> {
        let length = self.length()?;
        self.take(length)
    }
}

fn text(bytes: &[u8]) -> Result<&str, Error> {
    str::from_utf8(bytes).map_err(|_| invalid("a string is not UTF-8"))
}

macro_rules! integers {
    ($($deserialize:ident $visit:ident $read:ident($widest:ident) as $Type:ty;)*) => {$(
        #[inline]
        fn $deserialize<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            visitor.$visit(self.$read($widest)? as $Type)
        }
    )*};
}

impl<'de> de::Deserializer<'de> for &mut Decoder<'de> {
    type Error = Error;

    integers! {
        deserialize_u16 visit_u16 unsigned(U16_FOLLOWS) as u16;
        deserialize_u32 visit_u32 unsigned(U32_FOLLOWS) as u32;
        deserialize_u64 visit_u64 unsigned(U64_FOLLOWS) as u64;
        deserialize_i16 visit_i16 signed(U16_FOLLOWS) as i16;
        deserialize_i32 visit_i32 signed(U32_FOLLOWS) as i32;
        deserialize_i64 visit_i64 signed(U64_FOLLOWS) as i64;
    }

    serde::forward_to_deserialize_any! { identifier ignored_any }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(invalid("the format does not describe its own types"))
    }

    fn deserialize_u128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_u128(self.unsigned(U128_FOLLOWS)?)
    }

    fn deserialize_i128<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_i128(self.signed(U128_FOLLOWS)?)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_bool(self.flag()?)
    }

    fn deserialize_u8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_u8(self.byte()?)
    }

    fn deserialize_i8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_i8(self.byte()?.cast_signed())
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_f32(f32::from_le_bytes(self.array()?))
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_f64(f64::from_le_bytes(self.array()?))
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        // The first byte of a UTF-8 sequence has as many leading ones as the sequence has bytes.
        let width = self.rest.first().map_or(1, |first| first.leading_ones());
        let character = text(self.take(width.max(1) as usize)?)?.chars().next();
        visitor.visit_char(character.ok_or_else(|| invalid("a character is missing"))?)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_borrowed_str(text(self.bytes()?)?)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_borrowed_bytes(self.bytes()?)
    }

    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_bytes(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.flag()? {
            true => visitor.visit_some(self),
            false => visitor.visit_none(),
        }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let length = self.length()?;
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        left: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_seq(Elements {
            decoder: self,
            left,
        })
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let left = self.length()?;
        visitor.visit_map(Elements {
            decoder: self,
            left,
        })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_enum(self)
    }
}

/// The elements of a sequence, or the entries of a map.
struct Elements<'a, 'de> {
    decoder: &'a mut Decoder<'de>,
    left: usize,
}

impl<'de> de::SeqAccess<'de> for Elements<'_, 'de> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        seed.deserialize(&mut *self.decoder).map(Some)
    }

    /// Collections reserve this many elements, so a damaged length must not reach them.
    fn size_hint(&self) -> Option<usize> {
        Some(self.left.min(self.decoder.rest.len()))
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
}

impl<'de> de::EnumAccess<'de> for &mut Decoder<'de> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Error> {
        let variant = self.unsigned(U32_FOLLOWS)? as u32;
        let variant = seed.deserialize(IntoDeserializer::<Error>::into_deserializer(variant))?;
        Ok((variant, self))
    }
}

impl<'de> de::VariantAccess<'de> for &mut Decoder<'de> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_tuple(self, length, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        de::Deserializer::deserialize_tuple(self, fields.len(), visitor)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use serde::{Deserialize, Serialize};
    use serde_bytes::ByteBuf;

    use crate::codec::{VALUE_BYTES_MAX, decode, decode_prefix, encode};

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    enum Sample {
        Nothing,
        Unsigned(u8, u16, u32, u64, u128),
        Signed(i8, i16, i32, i64, i128),
        Text { letter: char, words: Option<String> },
        Bytes(ByteBuf),
        Map(BTreeMap<u16, bool>),
    }

    fn sample() -> impl Strategy<Value = Sample> {
        // The shift makes every width of a variable-length integer likely.
        let number = || (any::<i128>(), 0..128u32).prop_map(|(bits, shift)| bits >> shift);
        prop_oneof![
            Just(Sample::Nothing),
            number().prop_map(|n| Sample::Unsigned(n as _, n as _, n as _, n as _, n as _)),
            number().prop_map(|n| Sample::Signed(n as _, n as _, n as _, n as _, n)),
            any::<(char, Option<String>)>()
                .prop_map(|(letter, words)| Sample::Text { letter, words }),
            any::<Vec<u8>>().prop_map(|bytes| Sample::Bytes(bytes.into())),
            any::<BTreeMap<u16, bool>>().prop_map(Sample::Map),
        ]
    }

    proptest! {
        /// Old logs replay identically only if both decoders reject the same commands.
        #[test]
        fn the_decoder_accepts_and_rejects_the_same_bytes_as_bincode(
            samples in prop::collection::vec(sample(), 1..4),
            damage in any::<[(prop::sample::Index, u8); 32]>(),
        ) {
            let intact = encode(&samples).unwrap();
            prop_assert_eq!(&decode::<Vec<Sample>>(&intact).unwrap(), &samples);
            for (index, byte) in damage {
                let mut bytes = intact.clone();
                *index.get_mut(&mut bytes) = byte;
                let limited = bincode::config::standard().with_limit::<VALUE_BYTES_MAX>();
                let expected = bincode::serde::decode_from_slice(&bytes, limited).ok();
                let found = decode_prefix::<Vec<Sample>>(&bytes).ok();
                let found = found.map(|(value, rest)| (value, bytes.len() - rest.len()));
                prop_assert_eq!(found, expected);
            }
        }
    }

    #[test]
    fn a_value_beyond_the_limit_of_older_builds_is_decoded() {
        let large = ByteBuf::from(vec![7; VALUE_BYTES_MAX + 1]);
        assert!(decode::<ByteBuf>(&encode(&large).unwrap()).unwrap() == large);
    }
}
