//! A borrowed view of a stored or staged entry. Snapshots store these types by field position.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entry::Entry;
use super::lease::Hold;
use crate::json::Json;

/// The expiry time of an entry without a TTL.
pub(super) const NEVER: Timestamp = Timestamp::from_millis((1 << 48) - 1);
/// An entry's logical size beyond its key and value. It allows for the allocator's rounding and for vacant cells.
const OVERHEAD_BYTES: u64 = 168;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Header {
    pub(super) version: u64,
    /// The entry's position in the queue for takes: the version at its creation or last release.
    pub(super) arrival: u64,
    pub(super) expires_at: Timestamp,
    /// Zero without a lease or a delay.
    pub(super) leased_until: Timestamp,
    pub(super) deliveries: u32,
    /// Snapshots store it in a section of its own.
    #[serde(skip)]
    pub(super) hold: Hold,
}

impl Header {
    pub(super) fn expiry(&self) -> Option<Timestamp> {
        (self.expires_at != NEVER).then_some(self.expires_at)
    }

    /// The end of the lease or the delay that keeps takes away at `now`.
    pub(super) fn lease(&self, now: Timestamp) -> Option<Timestamp> {
        [self.leased_until, self.not_before()]
            .into_iter()
            .find(|end| now < *end)
    }

    /// Leaves out a lease that has ended by `now`.
    pub(super) fn entry(&self, key: String, value: Json, now: Timestamp) -> Entry {
        Entry {
            key,
            value,
            version: self.version,
            expires_at: self.expiry(),
            leased_until: self.lease(now),
            deliveries: self.deliveries,
        }
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Record<'a> {
    /// The partition key.
    pub(super) id: Uuid,
    pub(super) header: Header,
    pub(super) key: &'a str,
    pub(super) value: &'a str,
    /// The allocation of `value`, if it has one of its own.
    #[serde(skip)]
    pub(super) shared: Option<&'a Json>,
}

impl Record<'_> {
    pub(super) fn json(self) -> Json {
        self.shared
            .map_or_else(|| Json::from_checked(self.value), Json::clone)
    }

    /// The logical size without index entries.
    pub(super) fn size(self) -> u64 {
        OVERHEAD_BYTES + (self.key.len() + self.value.len()) as u64
    }

    pub(super) fn is_live(&self, now: Timestamp) -> bool {
        now < self.header.expires_at
    }

    /// See [`Header::entry`].
    pub(super) fn entry(self, now: Timestamp) -> Entry {
        self.header.entry(self.key.to_owned(), self.json(), now)
    }
}
