//! The names of units and entities, and the partition keys that follow from them.

use std::fmt;

use grid_core::SlotLayout;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use crate::limits::ID_BYTES_MAX;

/// Two names and a separator must fit into a PostgreSQL identifier of 63 bytes.
const NAME_BYTES_MAX: usize = 31;

/// Checks the name of a unit, an entity type, a handler or an error code.
///
/// # Errors
/// A message that states the rule.
pub fn check_name(name: &str) -> Result<(), String> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
    let starts_with_letter = name.starts_with(|first: char| first.is_ascii_lowercase());
    if starts_with_letter && name.len() <= NAME_BYTES_MAX && name.bytes().all(is_allowed) {
        return Ok(());
    }
    Err(format!(
        "{:?} is not a valid name: use up to {NAME_BYTES_MAX} lower-case letters, digits and underscores, starting with a letter",
        truncate(name, 2 * NAME_BYTES_MAX)
    ))
}

/// The longest prefix of at most `bytes_max` bytes.
pub(crate) fn truncate(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

/// The full name of an entity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    /// The unit's name.
    pub unit: String,
    /// The entity type.
    pub entity: String,
    /// The ID that callers have chosen.
    pub id: String,
    /// The partition key. It is a hash of the three names, so no caller can address another unit's entity or a built-in one.
    pub key: Uuid,
}

impl Address {
    /// # Errors
    /// A message that names the invalid part.
    pub fn new(unit: &str, entity: &str, id: &str) -> Result<Self, String> {
        check_name(unit)?;
        check_name(entity)?;
        // URLs cannot carry a path segment of dots.
        let is_dots = matches!(id, "." | "..");
        if id.is_empty() || id.len() > ID_BYTES_MAX || id.contains(char::is_control) || is_dots {
            return Err(format!(
                "an entity's ID has 1 to {ID_BYTES_MAX} bytes and no control characters, and is not `.` or `..`"
            ));
        }
        Ok(Self {
            unit: unit.to_owned(),
            entity: entity.to_owned(),
            id: id.to_owned(),
            key: key_of(&["spacegrid-entity", unit, entity, id]),
        })
    }

    /// The name within its unit: `type/id`.
    #[must_use]
    pub fn local_name(&self) -> String {
        format!("{}/{}", self.entity, self.id)
    }

    /// Parses `unit/type/id`.
    pub fn parse(text: &str) -> Result<Self, String> {
        match text.splitn(3, '/').collect::<Vec<_>>()[..] {
            [unit, entity, id] => Self::new(unit, entity, id),
            _ => Err("write an entity as UNIT/TYPE/ID, such as counter/counter/visits".to_owned()),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.unit, self.entity, self.id)
    }
}

/// A version 8 UUID from the SHA-256 of the parts, each followed by a slash.
fn key_of(parts: &[&str]) -> Uuid {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update(part);
        hash.update("/");
    }
    let hash = hash.finalize();
    uuid::Builder::from_custom_bytes(std::array::from_fn(|index| hash[index])).into_uuid()
}

/// The receiver ID of a unit's webhook, from which its signing secret is derived.
#[must_use]
pub fn webhook_receiver(unit: &str, webhook: &str) -> Uuid {
    key_of(&["spacegrid-webhook", unit, webhook])
}

/// One key in each partition, in the order of the partitions. A partition keeps its modules and queues in that key's slot. The
/// first partition coordinates deployments.
#[must_use]
pub fn home_keys(layout: SlotLayout) -> Vec<Uuid> {
    let mut homes = vec![Uuid::nil(); layout.partitions() as usize];
    let mut missing = homes.len();
    let mut candidates = (0_u128..).map(|n| uuid::Builder::from_custom_bytes(n.to_be_bytes()));
    while missing > 0
        && let Some(candidate) = candidates.next()
    {
        let key = candidate.into_uuid();
        let home = &mut homes[layout.partition_of(key).0 as usize];
        if home.is_nil() {
            *home = key;
            missing -= 1;
        }
    }
    homes
}
