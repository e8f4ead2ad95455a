//! A serde deserializer for MessagePack, reading from a slice.
//!
//! rmp-serde's deserializer compiles a match over all markers, and every method of the visitor, for each struct, enum
//! and collection. This one reads markers and builds errors in non-generic functions, and calls only the visitor
//! methods that such a type implements. Values are still encoded by rmp-serde.
//!
//! Invariant: it accepts the same bytes as rmp-serde 1.3, with equal values, because released builds use rmp-serde and
//! all replicas must agree on which commands are malformed. That includes forms that our encoder never writes, such as
//! a struct as an array, a field by its index, or a sequence as a binary string. Only the error texts differ, and these
//! cases, which no stored type reaches:
//!
//! * Enums with data nest at most [`DEPTH_MAX`] deep. rmp-serde sets no limit for newtype variants.
//! * An extension value can be skipped, but not read as rmp-serde's pair of tag and bytes.
//! * In a struct with a `flatten` field, a key must be an unsigned integer or a string, and a string arrives as bytes.
//! * A hand-written visitor gets only sequences from `deserialize_seq`, only maps from `deserialize_map`, either from
//!   `deserialize_struct`, names only as bytes, and any value from the methods for numbers. It must not recover from
//!   an error.

mod deserializer;

use std::fmt;

use serde::de::{self, Deserialize};

/// The deepest nesting of arrays and maps that rmp-serde accepts.
const DEPTH_MAX: u16 = 1023;

const EMPTY_ARRAY: u8 = 0x90;
const NIL: u8 = 0xc0;
const BIN_8: u8 = 0xc4;
const UINT_16: u8 = 0xcd;
const UINT_32: u8 = 0xce;

/// Decodes a value that takes up all of `bytes`.
pub(super) fn decode<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> Result<T, Error> {
    let mut decoder = Decoder {
        rest: bytes,
        depth: 0,
        enum_depth: 0,
        is_in_binary: false,
        has_surplus: false,
    };
    let value = T::deserialize(&mut decoder);
    decoder.finish(value.is_ok())?;
    value
}

/// Boxed twice to be one word wide, which keeps the results of all generic functions small.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Error(Box<Box<str>>);

impl de::Error for Error {
    #[cold]
    #[inline(never)]
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self(Box::new(message.to_string().into()))
    }
}

#[cold]
#[inline(never)]
fn invalid(reason: &str) -> Error {
    Error(Box::new(reason.into()))
}

#[cold]
#[inline(never)]
fn truncated() -> Error {
    invalid("the input ends within a value")
}

/// A whole scalar value, or the length of an array or map.
enum Token<'de> {
    Nil,
    Bool(bool),
    Unsigned(u64),
    /// Written with a signed marker, even if it is not negative.
    Signed(i64),
    Single(f32),
    /// The bits of a double-precision number.
    Double(u64),
    /// Not yet checked to be UTF-8.
    Text(&'de [u8]),
    Binary(&'de [u8]),
    Extension(&'de [u8]),
    Array(usize),
    Map(usize),
}

struct Decoder<'de> {
    rest: &'de [u8],
    /// The number of open arrays and maps.
    depth: u16,
    /// The number of open enums. Counted apart, so that the limit on `depth` stays that of rmp-serde.
    enum_depth: u16,
    /// A binary string is being read as a sequence: each byte is an integer, without a marker.
    is_in_binary: bool,
    /// An array or map had more elements than its type. See [`Self::close`].
    has_surplus: bool,
}

impl<'de> Decoder<'de> {
    #[inline]
    fn take(&mut self, length: usize) -> Result<&'de [u8], Error> {
        let (taken, rest) = self.rest.split_at_checked(length).ok_or_else(truncated)?;
        self.rest = rest;
        Ok(taken)
    }

    #[inline]
    fn array<const LENGTH: usize>(&mut self) -> Result<[u8; LENGTH], Error> {
        let (taken, rest) = self.rest.split_first_chunk().ok_or_else(truncated)?;
        self.rest = rest;
        Ok(*taken)
    }

    /// A big-endian length of 1, 2 or 4 bytes.
    fn length(&mut self, width: usize) -> Result<usize, Error> {
        let bytes = self.take(width)?.iter();
        Ok(bytes.fold(0, |length, byte| length << 8 | usize::from(*byte)))
    }

    /// Bytes that follow their length.
    fn length_prefixed(&mut self, width: usize) -> Result<&'de [u8], Error> {
        let length = self.length(width)?;
        self.take(length)
    }

    /// The data of an extension value, without the tag before it.
    fn extension(&mut self, length: usize) -> Result<Token<'de>, Error> {
        self.take(1)?;
        self.take(length).map(Token::Extension)
    }

    /// The most frequent markers are decoded in the caller.
    #[inline(always)]
    fn token(&mut self) -> Result<Token<'de>, Error> {
        let [marker] = self.array()?;
        Ok(match marker {
            _ if self.is_in_binary => Token::Unsigned(marker.into()),
            0x00..=0x7f => Token::Unsigned(marker.into()),
            0x80..=0x8f => Token::Map((marker & 0x0f).into()),
            0x90..=0x9f => Token::Array((marker & 0x0f).into()),
            0xa0..=0xbf => Token::Text(self.take((marker & 0x1f).into())?),
            _ => self.other_token(marker)?,
        })
    }

    /// The markers from 0xc0 up. Within each range, the width doubles from one marker to the next.
    #[inline(never)]
    fn other_token(&mut self, marker: u8) -> Result<Token<'de>, Error> {
        Ok(match marker {
            NIL => Token::Nil,
            0xc2 => Token::Bool(false),
            0xc3 => Token::Bool(true),
            BIN_8..=0xc6 => Token::Binary(self.length_prefixed(1 << (marker - BIN_8))?),
            0xc7..=0xc9 => {
                let length = self.length(1 << (marker - 0xc7))?;
                self.extension(length)?
            }
            0xca => Token::Single(f32::from_be_bytes(self.array()?)),
            0xcb => Token::Double(u64::from_be_bytes(self.array()?)),
            0xcc => Token::Unsigned(u8::from_be_bytes(self.array()?).into()),
            UINT_16 => Token::Unsigned(u16::from_be_bytes(self.array()?).into()),
            UINT_32 => Token::Unsigned(u32::from_be_bytes(self.array()?).into()),
            0xcf => Token::Unsigned(u64::from_be_bytes(self.array()?)),
            0xd0 => Token::Signed(i8::from_be_bytes(self.array()?).into()),
            0xd1 => Token::Signed(i16::from_be_bytes(self.array()?).into()),
            0xd2 => Token::Signed(i32::from_be_bytes(self.array()?).into()),
            0xd3 => Token::Signed(i64::from_be_bytes(self.array()?)),
            0xd4..=0xd8 => self.extension(1 << (marker - 0xd4))?,
            0xd9..=0xdb => Token::Text(self.length_prefixed(1 << (marker - 0xd9))?),
            0xdc..=0xdd => Token::Array(self.length(2 << (marker - 0xdc))?),
            0xde..=0xdf => Token::Map(self.length(2 << (marker - 0xde))?),
            0xe0..=0xff => Token::Signed(marker.cast_signed().into()),
            _ => return Err(invalid("a marker is reserved")),
        })
    }

    /// Consumes the next byte if it is this marker.
    #[inline]
    fn skip(&mut self, marker: u8) -> bool {
        match self.rest {
            [first, rest @ ..] if *first == marker && !self.is_in_binary => {
                self.rest = rest;
                true
            }
            _ => false,
        }
    }

    /// rmp-serde does not read a byte of a binary string as an option, a newtype or an enum.
    #[inline]
    fn check_not_in_binary(&self) -> Result<(), Error> {
        match self.is_in_binary {
            true => Err(invalid("a binary string holds only integers")),
            false => Ok(()),
        }
    }

    #[inline(never)]
    fn is_none(&mut self) -> Result<bool, Error> {
        self.check_not_in_binary()?;
        Ok(self.skip(NIL))
    }

    #[inline(never)]
    fn nil(&mut self) -> Result<(), Error> {
        match self.skip(NIL) {
            true => Ok(()),
            false => Err(invalid("nil was expected")),
        }
    }

    /// A 128-bit integer: an ordinary one, or 16 big-endian bytes.
    fn wide_integer(&mut self) -> Result<i128, Error> {
        if self.skip(BIN_8) {
            let bytes = self.length_prefixed(1)?.try_into();
            let bytes = bytes.map_err(|_| invalid("a 128-bit integer does not have 16 bytes"))?;
            return Ok(i128::from_be_bytes(bytes));
        }
        match self.token()? {
            Token::Unsigned(number) => Ok(number.into()),
            Token::Signed(number) => Ok(number.into()),
            _ => Err(invalid("an integer was expected")),
        }
    }

    #[inline(never)]
    fn identifier(&mut self) -> Result<Identifier<'de>, Error> {
        match self.token()? {
            Token::Text(name) | Token::Binary(name) => Ok(Identifier::Name(name)),
            Token::Unsigned(index) => Ok(Identifier::Index(index)),
            _ => Err(invalid("the name of a field or variant was expected")),
        }
    }

    fn check_depth(&self) -> Result<(), Error> {
        match self.depth < DEPTH_MAX {
            true => Ok(()),
            false => Err(invalid("values are nested too deeply")),
        }
    }

    /// Enters an array or map. Collections reserve room for `length` elements, so a damaged length must not reach them.
    fn open(&mut self, length: usize) -> Result<usize, Error> {
        self.check_depth()?;
        if length > self.rest.len() {
            return Err(truncated());
        }
        self.depth += 1;
        Ok(length)
    }

    /// Enters the array, map or binary string that holds a struct's fields.
    #[inline(never)]
    fn open_struct(&mut self) -> Result<Layout, Error> {
        let start = self.rest;
        match self.token()? {
            Token::Map(length) => self.open(length).map(Layout::Map),
            Token::Array(length) => self.open(length).map(Layout::Sequence),
            Token::Binary(bytes) => {
                // Steps back to the first byte after the length.
                self.rest = &start[start.len() - self.rest.len() - bytes.len()..];
                self.is_in_binary = true;
                Ok(Layout::Sequence(bytes.len()))
            }
            _ => Err(invalid("an array or a map was expected")),
        }
    }

    #[inline(never)]
    fn open_sequence(&mut self) -> Result<usize, Error> {
        match self.open_struct()? {
            Layout::Sequence(length) => Ok(length),
            Layout::Map(_) => Err(invalid("an array was expected")),
        }
    }

    #[inline(never)]
    fn open_map(&mut self) -> Result<usize, Error> {
        match self.open_struct()? {
            Layout::Map(length) => Ok(length),
            Layout::Sequence(_) => Err(invalid("a map was expected")),
        }
    }

    /// Leaves an array, map or binary string of which `left` elements were not read.
    ///
    /// Surplus bytes of a binary string are skipped. Surplus elements are an error, but [`Self::finish`] reports it, so
    /// that the generic callers need no code to drop the value that they have just built.
    #[inline(never)]
    fn close(&mut self, left: usize) {
        if self.is_in_binary {
            self.is_in_binary = false;
            self.rest = self.rest.get(left..).unwrap_or_default();
            return;
        }
        self.depth = self.depth.saturating_sub(1);
        self.has_surplus |= left > 0;
    }

    /// Enters an enum. Returns whether it is a map from the variant to its data, rather than the variant alone.
    #[inline(never)]
    fn open_enum(&mut self) -> Result<bool, Error> {
        self.check_not_in_binary()?;
        let is_map = matches!(self.rest.first(), Some(0x80..=0x8f | 0xde..=0xdf));
        if is_map && !matches!(self.token()?, Token::Map(1)) {
            return Err(invalid("an enum's map does not have exactly one entry"));
        }
        if is_map && self.enum_depth >= DEPTH_MAX {
            return Err(invalid("enums are nested too deeply"));
        }
        self.enum_depth += 1;
        Ok(is_map)
    }

    /// The checks after the outermost value. An error of that value comes first.
    #[inline(never)]
    fn finish(&self, is_decoded: bool) -> Result<(), Error> {
        match (is_decoded, self.has_surplus, self.rest) {
            (false, ..) | (true, false, []) => Ok(()),
            (true, true, _) => Err(invalid("an array or map has too many elements")),
            (true, false, _) => Err(invalid("bytes follow the value")),
        }
    }
}

/// A field or a variant.
enum Identifier<'de> {
    Name(&'de [u8]),
    Index(u64),
}

/// How a struct was written, with the number of its elements or entries.
enum Layout {
    Sequence(usize),
    Map(usize),
}

#[cfg(test)]
mod tests;
