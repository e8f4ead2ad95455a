//! The names of units and entities, and the partition keys that follow from them.
//!
//! A *group* is a set of entities, its *members*, whose keys hash to one slot, so that one call can change them atomically. An
//! entity's *plain* key is the hash of its names, before it is adjusted to the group's slot.

use std::cell::RefCell;
use std::fmt;

use grid_core::{Slot, SlotLayout};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use crate::limits::ID_BYTES_MAX;

/// Two names and a separator must fit into a PostgreSQL identifier of 63 bytes.
const NAME_BYTES_MAX: usize = 31;
/// The UUID version that marks the key of a group's member. Other entities' keys have version 8.
const MEMBER_VERSION: uuid::Version = uuid::Version::Sha1;
/// The members' keys that one thread caches.
const CACHED_KEYS_MAX: usize = 4_096;

thread_local! {
    /// Pairs of a plain key and the member's key, indexed by the plain key. A cache miss takes about 10 µs.
    static MEMBER_KEYS: RefCell<Vec<(Uuid, Uuid)>> = RefCell::new(vec![Default::default(); CACHED_KEYS_MAX]);
}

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

    /// The address of an entity of a grouped type. All members of a [group](group_of) have keys in one slot.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn grouped(unit: &str, entity: &str, id: &str) -> Result<Self, String> {
        Self::new(unit, entity, id).map(Self::into_grouped)
    }

    /// [`Self::grouped`] or [`Self::new`], as the entity type declares.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn of(unit: &str, entity: &str, id: &str, grouped: bool) -> Result<Self, String> {
        match grouped {
            true => Self::grouped(unit, entity, id),
            false => Self::new(unit, entity, id),
        }
    }

    /// The same names with the key that they have in a grouped type.
    #[must_use]
    pub fn into_grouped(self) -> Self {
        if self.is_grouped() {
            return self;
        }
        let key = cached_member_key(self.key, (&self.unit, group_of(&self.id)), false);
        Self { key, ..self }
    }

    /// Whether the key is that of a group's member.
    #[must_use]
    pub const fn is_grouped(&self) -> bool {
        self.key.get_version_num() == MEMBER_VERSION as usize
    }

    /// The name within its unit: `type/id`.
    #[must_use]
    pub fn local_name(&self) -> String {
        format!("{}/{}", self.entity, self.id)
    }

    /// Parses `unit/type/id`. For a grouped type, continue with [`Self::into_grouped`].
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

/// The group of an entity of a grouped type: its ID up to the first colon, or all of it.
#[must_use]
pub fn group_of(id: &str) -> &str {
    id.split_once(':').map_or(id, |(group, _)| group)
}

/// A key in the slot of a group's members.
pub(crate) fn group_key(unit: &str, group: &str) -> Uuid {
    key_of(&["spacegrid-group", unit, group])
}

pub(crate) fn cached_member_key(plain: Uuid, (unit, group): (&str, &str), is_space: bool) -> Uuid {
    // Spaces and units derive different groups from the same ID, and may reuse a name, so they need separate cache keys.
    let tag = Uuid::from_u128(plain.as_u128() ^ u128::from(is_space));
    MEMBER_KEYS.with_borrow_mut(|cache| {
        let cached = &mut cache[tag.as_u128() as usize % CACHED_KEYS_MAX];
        if cached.0 != tag {
            *cached = (tag, member_key(plain, Slot::of(group_key(unit, group))));
        }
        cached.1
    })
}

/// Counts up from the plain key until the result lies in `slot`. Stored keys depend on this formula.
fn member_key(plain: Uuid, slot: Slot) -> Uuid {
    let marked = uuid::Builder::from_bytes(plain.into_bytes()).with_version(MEMBER_VERSION);
    let mut candidate = marked.into_uuid().as_u128();
    while Slot::of(Uuid::from_bytes(candidate.to_be_bytes())) != slot {
        candidate += 1;
    }
    Uuid::from_u128(candidate)
}

/// A version 8 UUID from the SHA-256 of the parts, each followed by a slash.
pub(crate) fn key_of(parts: &[&str]) -> Uuid {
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
    let mut home_keys = vec![Uuid::nil(); layout.partitions() as usize];
    let mut missing = home_keys.len();
    let mut candidates = (0_u128..).map(|n| uuid::Builder::from_custom_bytes(n.to_be_bytes()));
    while missing > 0
        && let Some(candidate) = candidates.next()
    {
        let key = candidate.into_uuid();
        let home = &mut home_keys[layout.partition_of(key).0 as usize];
        if home.is_nil() {
            *home = key;
            missing -= 1;
        }
    }
    home_keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_members_of_a_group_share_a_slot_and_keep_their_keys() {
        let branch = Address::grouped("bank", "branch", "north").unwrap();
        assert_eq!(
            branch.key.to_string(),
            "2a4450eb-53fa-52df-b268-80e5d314cb7a"
        );
        for id in ["north", "north:", "north:ann", "north:ann:2", "north:ann"] {
            let plain = Address::new("bank", "account", id).unwrap();
            let member = plain.clone().into_grouped();
            assert!(member.is_grouped() && !plain.is_grouped() && member.key != branch.key);
            assert_eq!(Slot::of(member.key), Slot::of(branch.key));
            assert_eq!(member.clone().into_grouped(), member);
        }
        let other = Address::grouped("bank", "account", "south:ann").unwrap();
        assert_ne!(Slot::of(other.key), Slot::of(branch.key));
    }
}
