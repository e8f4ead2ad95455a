//! The form in which values cross between a module and the grid.
//!
//! Parsing JSON in an interpreter is slow, so the grid converts stored JSON to and from a binary form. A type reads and writes
//! the same JSON as with `serde_json`. Native tests and modules of interface 1 use JSON itself.

mod bytes;
mod decode;
mod encode;
mod error;
mod keys;

use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use bytes::{Lent, padded};
pub use error::Error;

use bytes::{Value, Writer};

#[path = "../finite.rs"]
mod finite;

pub(crate) const IS_BINARY: bool = cfg!(all(target_family = "wasm", not(feature = "interface-1")));

pub(crate) const NULL: &[u8] = match IS_BINARY {
    true => &[bytes::NULL, 0, 0, 0],
    false => b"null",
};
pub(crate) const EMPTY_OBJECT: &[u8] = match IS_BINARY {
    true => &[bytes::OBJECT, 4, 0, 0, 0, 0, 0, 0],
    false => b"{}",
};

#[inline]
pub(crate) fn to_vec<T: ?Sized + Serialize>(value: &T) -> Result<Vec<u8>, Error> {
    if IS_BINARY {
        return to_binary(value);
    }
    finite::to_vec(&value).map_err(Error::new)
}

/// The bytes must be one whole value from the host, or a constant of this module.
#[inline]
#[allow(unsafe_code, reason = "the host has checked the value")]
pub(crate) fn from_slice<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    if IS_BINARY {
        // SAFETY: the grid writes only well-formed values. Checking them again would double the cost of reading.
        return T::deserialize(unsafe { Value::trusted(bytes) });
    }
    serde_json::from_slice(bytes).map_err(Error::new)
}

/// Writes the binary form on any target. The grid's tests compare it with `serde_json`.
#[inline]
pub fn to_binary<T: ?Sized + Serialize>(value: &T) -> Result<Vec<u8>, Error> {
    let mut writer = Writer::new();
    value.serialize(&mut writer)?;
    Ok(writer.finish())
}

/// Checks and reads the binary form on any target.
pub fn from_binary<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    T::deserialize(Value::checked(bytes).ok_or_else(|| Error::new("malformed value"))?)
}
