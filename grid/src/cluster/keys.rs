//! Detects a process whose copy of a grid-wide secret key differs from the grid's.
//!
//! The meta group stores each key's ID, a hash that does not reveal the secret. So a key that was lost and regenerated, on one
//! machine or on all, is detected before it does harm: tickets signed with it would be rejected at the doors.
//!
//! This module does not store the keys themselves or know their purpose.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::space::Rejection;

/// Maximum number of stored key IDs. Further keys are rejected.
const KEYS_MAX: usize = 16;
const NAME_BYTES_MAX: usize = 32;

/// The first 16 bytes of a hash that identifies a key.
pub type KeyId = [u8; 16];

/// The operation to perform with a key ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyOperation {
    /// Compare the ID with the stored one.
    Compare,
    /// Compare the ID, and store it if the grid has none under that name.
    Introduce,
    /// Store the ID, overwriting any previous one.
    Replace,
}

/// The result of checking a key ID against the stored one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyVerdict {
    /// The ID matches. Also returned by [`KeyOperation::Compare`] if no ID is stored under that name yet.
    Known,
    /// The grid uses a different key.
    Other,
    /// The ID could not be checked: some nodes may run a build without key IDs, or the table is full.
    Unknown,
}

/// The replicated key IDs, by key name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Keys(pub(super) BTreeMap<String, KeyId>);

impl Keys {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Compares or stores a key ID, depending on `order`.
    pub(super) fn apply(
        &mut self,
        name: String,
        id: KeyId,
        order: KeyOperation,
    ) -> Result<(), Rejection> {
        let stored = self.0.get(&name);
        if order != KeyOperation::Replace && stored.is_some_and(|stored| *stored != id) {
            return Err(Rejection::OtherKey { name });
        }
        if order == KeyOperation::Compare || stored == Some(&id) {
            return Ok(());
        }
        if name.len() > NAME_BYTES_MAX || (self.0.len() >= KEYS_MAX && stored.is_none()) {
            return Err(Rejection::Invalid {
                what: "the key's name".to_owned(),
            });
        }
        self.0.insert(name, id);
        Ok(())
    }
}

/// A gateway's request to compare a key ID.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct KeyRequest {
    pub(super) name: String,
    pub(super) id: KeyId,
    pub(super) remaining_ms: u64,
}

#[cfg(test)]
mod tests {
    use grid_core::{Space, SpaceView};

    use super::super::space::{MapCommand, MapSpace};
    use super::*;

    #[test]
    fn the_first_key_counts_until_it_is_replaced() {
        let mut keys = Keys::default();
        let mut apply = |id: u8, order| keys.apply("tickets".to_owned(), [id; 16], order).is_ok();
        assert!(apply(1, KeyOperation::Compare), "there is none yet");
        assert!(apply(2, KeyOperation::Introduce));
        assert!(!apply(1, KeyOperation::Introduce));
        assert!(!apply(1, KeyOperation::Compare));
        assert!(apply(2, KeyOperation::Introduce));
        assert!(apply(1, KeyOperation::Replace));
        assert!(!apply(2, KeyOperation::Compare));
    }

    #[test]
    fn keys_are_bounded() {
        let mut keys = Keys::default();
        let mut apply = |name: String| keys.apply(name, [1; 16], KeyOperation::Introduce);
        assert!(apply("x".repeat(NAME_BYTES_MAX + 1)).is_err());
        for number in 0..KEYS_MAX {
            apply(number.to_string()).expect("room");
        }
        assert!(apply("one more".to_owned()).is_err());
        assert!(
            apply("0".to_owned()).is_ok(),
            "an existing key needs no room"
        );
    }

    #[test]
    fn a_snapshot_has_the_keys_and_none_where_there_are_none() {
        let mut space = MapSpace::default();
        let before = space.slots().len();
        let name = "tickets".to_owned();
        let order = KeyOperation::Introduce;
        let id = [7; 16];
        let noted = space.apply_command(MapCommand::CheckKey { name, id, order });
        noted.expect("the first");
        let slots = space.slots();
        assert_eq!(slots.len(), before + 1);
        let mut restored = MapSpace::default();
        for slot in slots {
            let mut bytes = Vec::new();
            space.encode_slot(slot, &mut bytes).expect("encoded");
            restored.restore_slot(slot, &bytes).expect("restored");
        }
        let name = "tickets".to_owned();
        let order = KeyOperation::Compare;
        let id = [8; 16];
        let other = restored.apply_command(MapCommand::CheckKey { name, id, order });
        assert!(
            matches!(other, Err(Rejection::OtherKey { .. })),
            "{other:?}"
        );
    }
}
