//! The encoding of values in the log, in snapshots and between nodes.
//!
//! The format is that of bincode 2 in its standard configuration: little endian, variable-length integers. Every stored
//! container carries its own format version; the codec has none. Mark byte strings with `serde_bytes`, or they are encoded
//! one element at a time.
//!
//! Invariant: every value that was encoded can be decoded. The decoder has no size limit of its own. It checks each length
//! against the remaining input, so a damaged length is an error and never a request for memory.

mod decoder;

use serde::Serialize;
use serde::de::{Deserialize, DeserializeOwned};

use decoder::Decoder;

/// The size, in bytes, up to which builds before feature level 16 decode a value.
pub const VALUE_BYTES_MAX: usize = 64 << 20;
/// The size, in bytes, up to which builds before feature level 16 decode one slot of a snapshot.
pub const SLOT_BYTES_MAX: usize = 256 << 20;

/// Initial buffer size in bytes: enough for a typical command or reply.
const INITIAL_CAPACITY_BYTES: usize = 128;

/// Invalid input, which the caller must not use. From a peer, it closes the connection. From a disk, it is corruption. From a
/// log, it stops the replica.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// The bytes do not decode.
    #[error("cannot decode: {0}")]
    Decode(String),
    /// The value decoded, but bytes were left over.
    #[error("{0} bytes are left after the value")]
    Trailing(usize),
    /// The value cannot be encoded; only a type that serde cannot describe does this.
    #[error("cannot encode: {0}")]
    Encode(String),
    /// The container was written by another version of the format.
    #[error("format version {found}, this build reads {supported}")]
    Version {
        /// The version in the bytes.
        found: u16,
        /// The version this build reads.
        supported: u16,
    },
}

/// An encoder's output buffer. Most writes are one byte, for which a call of `memcpy` costs several times the copy.
#[derive(Debug)]
pub struct Appending<'a>(pub &'a mut Vec<u8>);

impl Appending<'_> {
    #[inline(always)]
    fn append(&mut self, bytes: &[u8]) {
        match bytes {
            [byte] => self.0.push(*byte),
            _ => self.0.extend_from_slice(bytes),
        }
    }
}

impl bincode::enc::write::Writer for Appending<'_> {
    #[inline(always)]
    fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
        self.append(bytes);
        Ok(())
    }
}

impl std::io::Write for Appending<'_> {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.append(bytes);
        Ok(bytes.len())
    }

    #[inline(always)]
    fn write_all(&mut self, bytes: &[u8]) -> std::io::Result<()> {
        self.append(bytes);
        Ok(())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Encodes a value into a new buffer.
///
/// # Errors
/// [`CodecError::Encode`] when serde cannot describe the value.
pub fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, CodecError> {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY_BYTES);
    encode_into(value, &mut bytes).map(|()| bytes)
}

/// Appends a value's encoding to `out`.
///
/// # Errors
/// [`CodecError::Encode`] when serde cannot describe the value; `out` may then hold a partial value.
pub fn encode_into<T: Serialize>(value: &T, out: &mut Vec<u8>) -> Result<(), CodecError> {
    bincode::serde::encode_into_writer(value, Appending(out), bincode::config::standard())
        .map_err(|error| CodecError::Encode(error.to_string()))
}

/// Checks that nothing follows a value.
pub fn check_end(rest: &[u8]) -> Result<(), CodecError> {
    match rest.len() {
        0 => Ok(()),
        left => Err(CodecError::Trailing(left)),
    }
}

/// Decodes a value that takes up all of `bytes`.
///
/// # Errors
/// [`CodecError::Decode`] or [`CodecError::Trailing`].
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let (value, rest) = decode_prefix(bytes)?;
    check_end(rest).map(|()| value)
}

/// Decodes a value that borrows from `bytes` and takes up all of them.
///
/// # Errors
/// [`CodecError::Decode`] or [`CodecError::Trailing`].
pub fn decode_borrowed<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, CodecError> {
    let (value, rest) = decode_borrowed_prefix(bytes)?;
    check_end(rest).map(|()| value)
}

/// Decodes a value that borrows from the start of `bytes`. Returns the value and the remaining bytes.
pub fn decode_borrowed_prefix<'a, T: Deserialize<'a>>(
    bytes: &'a [u8],
) -> Result<(T, &'a [u8]), CodecError> {
    let mut decoder = Decoder::new(bytes);
    let value = T::deserialize(&mut decoder).map_err(|error| CodecError::Decode(error.0.into()))?;
    Ok((value, decoder.rest()))
}

/// Decodes one value from the start of `bytes`. Returns the value and the remaining bytes.
pub fn decode_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, &[u8]), CodecError> {
    decode_borrowed_prefix(bytes)
}

/// The same as [`decode_prefix`].
#[deprecated = "the decoder has no size limit: use `decode_prefix`"]
pub fn decode_prefix_within<const BYTES_MAX: usize, T: DeserializeOwned>(
    bytes: &[u8],
) -> Result<(T, &[u8]), CodecError> {
    decode_prefix(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hostile_length_is_refused_without_allocating_it() {
        let mut bytes = vec![0xfd];
        bytes.extend_from_slice(&u64::MAX.to_le_bytes());
        assert!(decode::<Vec<u8>>(&bytes).is_err());
        assert!(decode::<String>(&bytes).is_err());
        assert!(decode::<serde_bytes::ByteBuf>(&bytes).is_err());
    }

    #[test]
    fn left_over_bytes_are_an_error() {
        let mut bytes = encode(&7u32).expect("plain value");
        bytes.push(0);
        assert!(matches!(
            decode::<u32>(&bytes),
            Err(CodecError::Trailing(1))
        ));
    }
}
