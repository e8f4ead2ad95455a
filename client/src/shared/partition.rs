//! Finds a call's partition by the grid's own formula. A wrong result costs only a hop, since every gateway forwards.

use std::borrow::Cow;

use serde::Deserialize;
use sha2::{Digest as _, Sha256};
use xxhash_rust::xxh3::xxh3_64;

const SLOTS: u64 = 4_096;

/// The fields of a call that decide its partition.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Target<'a> {
    #[serde(borrow)]
    space: Cow<'a, str>,
    #[serde(borrow)]
    key: Cow<'a, str>,
    #[serde(borrow)]
    entity: Cow<'a, str>,
    operations: Vec<Operation>,
    stale: bool,
}

#[derive(Deserialize)]
struct Operation {
    key: String,
}

/// Takes are left out, because they may wait, and an abandoned one is released on its connection.
pub(super) fn is_routable(name: &str) -> bool {
    match name.strip_prefix("space_") {
        Some(operation) => !matches!(operation, "take" | "query" | "count"),
        None => matches!(name, "unit_command" | "unit_query"),
    }
}

impl Target<'_> {
    /// `unit/type`, if the call is for a unit's entity.
    pub(super) fn entity_type(&self) -> Option<&str> {
        let (end, _) = self.entity.match_indices('/').nth(1)?;
        Some(&self.entity[..end])
    }

    /// `None` if the call needs no leader. `is_grouped` describes the [entity type](Self::entity_type).
    pub(super) fn partition(&self, partitions: u16, is_grouped: bool) -> Option<u16> {
        if self.stale {
            return None;
        }
        let slot = if self.entity.is_empty() {
            self.entry_slot()
        } else if is_grouped {
            let mut parts = self.entity.splitn(3, '/');
            let (unit, id) = (parts.next()?, parts.nth(1)?);
            slot_of(&["spacegrid-group", unit, id.split(':').next()?])
        } else {
            slot_of(&["spacegrid-entity", &self.entity])
        };
        Some((slot * u64::from(partitions) / SLOTS) as u16)
    }

    fn entry_slot(&self) -> u64 {
        let key: &str = match self.operations.first() {
            Some(operation) => &operation.key,
            None => &self.key,
        };
        match key.strip_prefix('{').and_then(|rest| rest.split_once('}')) {
            None | Some(("", _)) => slot_of(&["spacegrid-entity", &self.space, "entry", key]),
            Some((group, _)) => slot_of(&["spacegrid-group", &self.space, group]),
        }
    }
}

fn slot_of(parts: &[&str]) -> u64 {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update(part);
        hash.update("/");
    }
    let hash = hash.finalize();
    let key = uuid::Builder::from_custom_bytes(std::array::from_fn(|index| hash[index]));
    xxh3_64(key.into_uuid().as_bytes()) % SLOTS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_have_the_grids_slots() {
        let cases = include_str!("../../tests/slots.json");
        let cases: Vec<(Target<'_>, bool, u16)> = serde_json::from_str(cases).unwrap();
        for (target, is_grouped, slot) in cases {
            assert_eq!(target.partition(4_096, is_grouped), Some(slot));
            assert_eq!(target.partition(16, is_grouped), Some(slot / 256));
        }
    }
}
