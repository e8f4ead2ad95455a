//! The record of the restore that created a grid.
//!
//! A restore writes the record into each partition's state. Leaders also put it in front of their entries until one of them is
//! applied, so that a replay from a state of the old grid learns of the restore at the same entry.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::codec::{self, CodecError};
use crate::time::Timestamp;

/// The first byte of an entry with a record. It is far from the format versions, and any [directives](crate::directives) precede it.
const MARKER: u8 = 0x7f;
/// The first half of a staging copy's ID. It has UUID version 8, which no random ID has.
const STAGING_PREFIX: u128 = 0x57a6_1260_0000_8000;
/// The bits of a grid's ID that a restore keeps. They are in the middle, because outputs abbreviate an ID to its first or last digits.
const LINEAGE_BITS: u128 = (u64::MAX as u128) << 32;

/// The latest restore in a grid's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Restore {
    /// The grid that the restore created. It also tells two restores of one backup apart.
    pub grid: Uuid,
    /// The grid whose state was restored.
    pub from_grid: Uuid,
    /// The time up to which the state is complete. The lost period begins no earlier.
    pub state_at: Timestamp,
    /// When the restore ran, by its machine's clock.
    pub restored_at: Timestamp,
    /// Whether the grid is a staging copy, which never affects the outside world.
    pub is_staging: bool,
}

impl Restore {
    /// Creates a record from its fields.
    #[must_use]
    pub const fn new(
        grid: Uuid,
        from_grid: Uuid,
        state_at: Timestamp,
        restored_at: Timestamp,
        is_staging: bool,
    ) -> Self {
        Self {
            grid,
            from_grid,
            state_at,
            restored_at,
            is_staging,
        }
    }

    /// Puts the record in front of an encoded entry that has no directives yet.
    pub fn add_to(&self, entry: &[u8]) -> Result<Vec<u8>, CodecError> {
        let mut bytes = vec![MARKER];
        codec::encode_into(self, &mut bytes)?;
        bytes.extend_from_slice(entry);
        Ok(bytes)
    }

    pub(crate) fn split(bytes: &[u8]) -> Result<(Option<Self>, &[u8]), CodecError> {
        let [MARKER, rest @ ..] = bytes else {
            return Ok((None, bytes));
        };
        let (restore, entry): (Self, _) = codec::decode_prefix(rest)?;
        Ok((Some(restore), entry))
    }
}

/// Turns a random ID into that of a grid that is restored from `from_grid`, and so has its [`lineage`].
#[must_use]
pub fn successor_id(random: Uuid, from_grid: Uuid) -> Uuid {
    Uuid::from_u128((random.as_u128() & !LINEAGE_BITS) | lineage(from_grid.as_u128()))
}

/// The bits that a grid's ID shares with the IDs of the grids that it was restored from. Clients recognise a restored grid by them.
#[must_use]
pub const fn lineage(grid_id: u128) -> u128 {
    grid_id & LINEAGE_BITS
}

/// Turns a random ID into that of a staging copy. Even a node with an empty disk then knows what it joins before it starts.
#[must_use]
pub fn staging_id(random: Uuid) -> Uuid {
    Uuid::from_u128((STAGING_PREFIX << 64) | (random.as_u128() & u128::from(u64::MAX)))
}

/// Whether a grid's ID comes from [`staging_id`].
#[must_use]
pub const fn is_staging_id(grid_id: u128) -> bool {
    (grid_id >> 64) == STAGING_PREFIX
}
