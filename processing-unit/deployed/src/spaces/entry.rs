//! Entries, their keys, and their change events. Their field names are stored.
//!
//! A *space* is a key-value store of JSON entries. A *take* consumes an entry as from a queue: it deletes the entry, or leases it
//! to the consumer.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::definition::ENTRY_TYPE;
use super::marks::{EntryKind, Marks};
use super::retention::Retention;
use crate::json::Json;
use crate::limits::ID_BYTES_MAX;
use crate::names::{Address, cached_member_key, key_of};
use crate::status::is_default;

/// The feed key of all changes of a space's entries. It is the same in each partition.
#[must_use]
pub fn feed_key(space: &str) -> Uuid {
    key_of(&["spacegrid-space", space])
}

/// The group of a key or a prefix that begins with `{group}`.
#[must_use]
pub fn group_of(key: &str) -> Option<&str> {
    let (group, _) = key.strip_prefix('{')?.split_once('}')?;
    (!group.is_empty()).then_some(group)
}

/// A checked key within one space.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// The key as the caller sent it.
    pub text: String,
    /// The partition key. Those of one group lie in one slot.
    pub id: Uuid,
}

impl Key {
    /// # Errors
    /// A message that states the rule.
    pub fn new(space: &str, text: &str) -> Result<Self, String> {
        Ok(Self {
            id: Self::id_of(space, text)?,
            text: text.to_owned(),
        })
    }

    /// Validates a key, and returns its partition key.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn id_of(space: &str, text: &str) -> Result<Uuid, String> {
        if text.is_empty() || text.len() > ID_BYTES_MAX || text.contains(char::is_control) {
            return Err(format!(
                "a key has 1 to {ID_BYTES_MAX} bytes and no control characters"
            ));
        }
        let plain = key_of(&["spacegrid-entity", space, ENTRY_TYPE, text]);
        Ok(group_of(text).map_or(plain, |group| {
            cached_member_key(plain, (space, group), true)
        }))
    }

    /// See [`group_of`].
    #[must_use]
    pub fn group(&self) -> Option<&str> {
        group_of(&self.text)
    }
}

/// A stored value with its key and state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Unique in the space.
    pub key: String,
    /// Any JSON.
    pub value: Json,
    /// Rises with each write, take and release. It is below 2^53.
    pub version: u64,
    /// From this time on, the entry is absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Timestamp>,
    /// The end of the lease or the delay. Until then the entry cannot be taken.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leased_until: Option<Timestamp>,
    /// The number of times that the entry was leased. From `LEVEL_QUEUES`, a write by anybody but the holder resets it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deliveries: u32,
    /// Its kind and its failures.
    #[serde(default, skip_serializing_if = "is_default")]
    pub marks: Marks,
    /// The error of the job's last failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl Entry {
    pub(crate) fn address(&self, space: &str, key: Uuid) -> Address {
        Address {
            unit: space.to_owned(),
            entity: ENTRY_TYPE.to_owned(),
            id: self.key.clone(),
            key,
        }
    }

    /// The value of its [`Row`](crate::Row): all fields but the key, with times in Unix milliseconds.
    pub(crate) fn row_value(&self) -> Json {
        let mut out = String::with_capacity(self.value.as_str().len() + 128);
        out.extend([r#"{"value":"#, self.value.as_str()]);
        for (name, number) in [
            ("version", self.version),
            (
                "expires_at",
                self.expires_at.map_or(0, Timestamp::as_millis),
            ),
            (
                "leased_until",
                self.leased_until.map_or(0, Timestamp::as_millis),
            ),
            ("deliveries", self.deliveries.into()),
            ("failures", self.marks.failures.into()),
        ] {
            if number > 0 {
                // Writing to a string cannot fail.
                let _ = write!(out, r#","{name}":{number}"#);
            }
        }
        for (name, text) in [
            ("kind", self.marks.kind.name()),
            ("error", self.error.as_deref()),
        ] {
            if let Some(text) = text {
                let _ = write!(out, r#","{name}":{}"#, serde_json::Value::from(text));
            }
        }
        out.push('}');
        Json::from_checked(&out)
    }
}

/// The change event of one entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryChange {
    /// The space's name.
    pub space: String,
    /// The space's [`feed_key`], so that no reader has to hash.
    pub feed: Uuid,
    /// See [`Key::id`].
    pub id: Uuid,
    /// What has happened.
    pub reason: Reason,
    /// The entry afterwards. After a removal it has only its key and a new version, and the value `null`.
    pub entry: Entry,
    /// The earlier values of the indexed fields, by path; `None` for a new entry.
    pub before: Option<BTreeMap<String, Json>>,
    /// Whether the space's definition lets the exporter publish it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_exported: bool,
    /// The space's setting at the time of the change.
    #[serde(default, skip_serializing_if = "Retention::is_audited")]
    pub retention: Retention,
    /// Whether the value is that of the entry's previous change, so that SQL may store `null` instead. Set from `LEVEL_LEASES`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub repeats_value: bool,
}

impl EntryChange {
    /// Whether the value must be taken from the entry's previous change: see [`Self::repeats_value`].
    #[must_use]
    pub fn lacks_value(&self) -> bool {
        self.repeats_value && self.entry.value.as_str() == "null"
    }

    /// Whether the entry can be taken afterwards.
    #[must_use]
    pub const fn is_available(&self) -> bool {
        !self.reason.removes()
            && self.entry.leased_until.is_none()
            && !matches!(self.entry.marks.kind, EntryKind::Dead)
    }
}

/// The cause of an [`EntryChange`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// A write, patch or increment.
    Written,
    /// A take with a lease.
    Leased,
    /// The lease has a new end.
    Renewed,
    /// The taker has ended the lease, or a dead job is retried.
    Released,
    /// The lease or the delay has run out.
    Lapsed,
    /// A delete.
    Deleted,
    /// A take without a lease.
    Taken,
    /// The taker has acknowledged the entry, or released a lock without a value.
    Acknowledged,
    /// The TTL has run out, or the lease of a lock without a value.
    Expired,
    /// The space is being dropped.
    Dropped,
    /// The entry has a new lifetime.
    Touched,
    /// The job's last attempt has failed.
    Dead,
    /// The entry has made room for a newer one.
    Evicted,
}

impl Reason {
    /// The stored name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Written => "written",
            Self::Leased => "leased",
            Self::Renewed => "renewed",
            Self::Released => "released",
            Self::Lapsed => "lapsed",
            Self::Deleted => "deleted",
            Self::Taken => "taken",
            Self::Acknowledged => "acknowledged",
            Self::Expired => "expired",
            Self::Dropped => "dropped",
            Self::Touched => "touched",
            Self::Dead => "dead",
            Self::Evicted => "evicted",
        }
    }

    /// Whether the entry keeps its value.
    #[must_use]
    pub const fn changes_only_lease(self) -> bool {
        matches!(
            self,
            Self::Leased
                | Self::Renewed
                | Self::Released
                | Self::Lapsed
                | Self::Touched
                | Self::Dead
        )
    }

    /// Whether the entry is absent afterwards.
    #[must_use]
    pub const fn removes(self) -> bool {
        matches!(
            self,
            Self::Deleted
                | Self::Taken
                | Self::Acknowledged
                | Self::Expired
                | Self::Dropped
                | Self::Evicted
        )
    }
}
