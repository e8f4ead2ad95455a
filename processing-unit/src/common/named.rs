//! Values that are stored by field name, inside containers that are stored by field position.
//!
//! The log, snapshots and messages between nodes store types by position, so such types can gain
//! no field. A [`Named`] value is MessagePack with names: its type can leave out a field that is `None`, and reject unknown ones.

use std::cell::Cell;

use grid_core::CodecError;
use grid_core::codec::Appending;
use rmp_serde::encode::write_named;
use serde::de::{DeserializeOwned, Error as _};
use serde::ser::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::msgpack;

/// Room for most values, in bytes, so that their buffer need not grow.
const INITIAL_CAPACITY_BYTES: usize = 384;
/// A smaller initial capacity for messages and outbox jobs, which stay in memory.
const MESSAGE_BYTES: usize = 128;
/// A thread frees a larger buffer after its use.
const SCRATCH_BYTES_MAX: usize = 64 << 10;

thread_local! {
    /// An empty buffer for the next [`Named`] value. A nested value finds it taken, and allocates its own.
    static SCRATCH: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// A value that is stored with its field names. In JSON it is the value alone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Named<T>(pub T);

impl<T: Serialize> Serialize for Named<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return self.0.serialize(serializer);
        }
        let mut bytes = SCRATCH.take();
        bytes.reserve(INITIAL_CAPACITY_BYTES);
        write_named(&mut Appending(&mut bytes), &self.0).map_err(S::Error::custom)?;
        let result = serializer.serialize_bytes(&bytes);
        if bytes.capacity() <= SCRATCH_BYTES_MAX {
            bytes.clear();
            SCRATCH.set(bytes);
        }
        result
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Named<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return T::deserialize(deserializer).map(Self);
        }
        let bytes: std::borrow::Cow<'de, [u8]> = serde_bytes::deserialize(deserializer)?;
        from_bytes(&bytes).map(Self).map_err(D::Error::custom)
    }
}

/// Serialises a value as text in JSON, and as a number in storage. `$read` parses the text.
#[macro_export]
macro_rules! text_in_json {
    ($Value:ident($Stored:ty), $read:expr, $expected:literal, $schema:tt) => {
        impl serde::Serialize for $Value {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match serializer.is_human_readable() {
                    true => serializer.collect_str(self),
                    false => self.0.serialize(serializer),
                }
            }
        }

        impl<'de> serde::Deserialize<'de> for $Value {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                if !deserializer.is_human_readable() {
                    return <$Stored>::deserialize(deserializer).map(Self);
                }
                let text = std::borrow::Cow::<str>::deserialize(deserializer)?;
                let unexpected = serde::de::Unexpected::Str(&text);
                $read(&text).ok_or_else(|| serde::de::Error::invalid_value(unexpected, &$expected))
            }
        }

        impl schemars::JsonSchema for $Value {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                stringify!($Value).into()
            }

            fn inline_schema() -> bool {
                true
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::json_schema!($schema)
            }
        }
    };
}

pub use text_in_json;

/// For `#[serde(skip_serializing_if)]`.
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Encodes a value as MessagePack.
pub fn to_bytes<T: Serialize>(value: &T) -> Result<Vec<u8>, CodecError> {
    let mut bytes = Vec::with_capacity(MESSAGE_BYTES);
    let written = write_named(&mut Appending(&mut bytes), value);
    written.map_err(|error| CodecError::Encode(error.to_string()))?;
    Ok(bytes)
}

/// Decodes a MessagePack value that takes up all of `bytes`.
pub fn from_bytes<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    msgpack::decode(bytes).map_err(|error| CodecError::Decode(error.to_string()))
}

/// The enum variants that wrap an encoded value, such as `Wallet.Credit`. It reads no field, so it reveals no data.
pub fn variant_path(mut bytes: &[u8]) -> String {
    const MAP_OF_ONE: u8 = 0x81;
    const SHORT_STRING: u8 = 0xa0;

    let mut names = Vec::new();
    while let [MAP_OF_ONE, marker @ SHORT_STRING..=0xbf, rest @ ..] = bytes
        && let Some((name, content)) = rest.split_at_checked(usize::from(marker - SHORT_STRING))
        && name.first().is_some_and(u8::is_ascii_uppercase)
    {
        names.push(String::from_utf8_lossy(name));
        bytes = content;
    }
    names.join(".")
}

#[cfg(test)]
mod tests {
    use grid_core::codec;

    use super::*;

    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Old {
        number: u64,
    }

    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct New {
        number: u64,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        note: Option<String>,
    }

    #[test]
    fn old_builds_reject_new_fields_and_new_builds_read_old_values() {
        let old = codec::encode(&Named(Old { number: 7 })).expect("plain");
        let note = None;
        assert_eq!(
            codec::encode(&Named(New { number: 7, note })).expect("plain"),
            old
        );
        let read: Named<New> = codec::decode(&old).expect("without a note");
        assert_eq!(read.0.number, 7);
        let note = Some("hello".to_owned());
        let new = codec::encode(&Named(New { number: 7, note })).expect("plain");
        codec::decode::<Named<Old>>(&new).expect_err("an unknown field");
        assert_eq!(
            codec::decode::<Named<New>>(&new).expect("plain").0.number,
            7
        );
    }

    #[test]
    fn trailing_bytes_are_rejected() {
        let bytes = to_bytes(&Old { number: 7 }).expect("plain");
        assert_eq!(from_bytes::<Old>(&bytes).expect("plain").number, 7);
        for byte in 0..=u8::MAX {
            let longer = [&bytes[..], &[byte]].concat();
            from_bytes::<Old>(&longer).expect_err("one byte more");
        }
    }
}
