//! Decisions of the grid that change how one entry is applied.
//!
//! They are stored in front of the encoded [`Entry`](crate::Entry). Every reader of those bytes (a replica, a feed replay, a
//! restore, an audit) therefore follows them without a second source.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::{self, CodecError};
use crate::idempotency::IdempotencyKey;

/// The first byte of an entry with directives. A plain entry starts with its format version, 1 or 2.
const MARKER: u8 = 3;

/// A part of an entry that runs code of the space.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Work that cannot be skipped, such as the migration to a new feature level.
    #[default]
    Other,
    /// A deadline of this entity.
    Deadline(Uuid),
    /// A cross-partition message.
    Message {
        /// Its position among the messages that the entry delivers.
        number: u32,
        /// The sending entity.
        from: Uuid,
        /// The receiving entity.
        to: Uuid,
    },
    /// The result of the outbox job with this key.
    JobResult(Uuid),
    /// The command with this key.
    Command(#[serde(with = "key_as_uuid")] IdempotencyKey),
}

/// Operators read steps as JSON, whose readers lose digits of a 128-bit number.
mod key_as_uuid {
    use super::{Deserialize, IdempotencyKey, Serialize, Uuid};

    pub(super) fn serialize<S: serde::Serializer>(
        key: &IdempotencyKey,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        Uuid::from_u128(key.0).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: serde::Deserializer<'de>>(
        deserializer: D,
    ) -> Result<IdempotencyKey, D::Error> {
        Uuid::deserialize(deserializer).map(|id| IdempotencyKey(id.as_u128()))
    }
}

/// The directives of one entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directives {
    /// See [`ApplyContext::is_memory_full`](crate::ApplyContext::is_memory_full).
    pub is_memory_full: bool,
    /// Steps that panicked, and that an operator has decided to skip.
    pub skips: Vec<Step>,
}

impl Directives {
    /// Splits stored bytes into the directives and the plain entry.
    ///
    /// # Errors
    /// The directives are damaged.
    pub fn split(bytes: &[u8]) -> Result<(Self, &[u8]), CodecError> {
        match bytes {
            [MARKER, rest @ ..] => codec::decode_prefix(rest),
            _ => Ok((Self::default(), bytes)),
        }
    }

    /// Adds these directives to those of an encoded entry. Adding them twice gives the same bytes.
    pub fn add_to(&self, entry: &[u8]) -> Result<Vec<u8>, CodecError> {
        let (mut all, plain) = Self::split(entry)?;
        all.is_memory_full |= self.is_memory_full;
        for step in &self.skips {
            if !all.skips.contains(step) {
                all.skips.push(*step);
            }
        }
        let mut bytes = vec![MARKER];
        codec::encode_into(&all, &mut bytes)?;
        bytes.extend_from_slice(plain);
        Ok(bytes)
    }
}
