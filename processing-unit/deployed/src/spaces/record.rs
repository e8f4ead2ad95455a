//! A borrowed view of a stored or staged entry. Snapshots store these types by field position.

use std::sync::Arc;

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entry::Entry;
use super::lease::Hold;
use super::marks::{EntryKind, Marks, State};
use crate::json::Json;

/// The expiry time of an entry without a TTL.
pub(super) const NEVER: Timestamp = Timestamp::from_millis((1 << 48) - 1);
/// An entry's logical size beyond its key and value. It allows for the allocator's rounding and for vacant cells.
const OVERHEAD_BYTES: u64 = 168;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Header {
    pub(super) version: u64,
    /// The entry's position in the queue for takes: the version at its creation or last release. In a space that
    /// evicts, also at its last write or touch.
    pub(super) arrival: u64,
    pub(super) expires_at: Timestamp,
    /// Zero without a lease or a delay.
    pub(super) leased_until: Timestamp,
    pub(super) deliveries: u32,
    /// Snapshots store it in a section of its own, and likewise the marks.
    #[serde(skip)]
    pub(super) hold: Hold,
    #[serde(skip)]
    pub(super) marks: Marks,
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

    /// A lease or a delay counts until its lapse is applied.
    pub(super) fn state(&self) -> State {
        match (self.leased_until == Timestamp::ZERO, self.marks.kind) {
            (false, _) if self.hold == Hold::Delayed => State::Delayed,
            (false, _) => State::Leased,
            (true, EntryKind::Dead) => State::Dead,
            (true, EntryKind::Result) => State::Result,
            (true, _) => State::Waiting,
        }
    }

    /// Leaves out a lease that has ended by `now`.
    pub(super) fn entry(
        &self,
        key: String,
        value: Json,
        error: Option<&str>,
        now: Timestamp,
    ) -> Entry {
        Entry {
            key,
            value,
            version: self.version,
            expires_at: self.expiry(),
            leased_until: self.lease(now),
            deliveries: self.deliveries,
            marks: self.marks,
            error: error.map(str::to_owned),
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
    /// Snapshots store it with the marks.
    #[serde(skip)]
    pub(super) error: Option<&'a Arc<str>>,
}

impl Record<'_> {
    pub(super) fn json(self) -> Json {
        self.shared
            .map_or_else(|| Json::from_checked(self.value), Json::clone)
    }

    /// The logical size without index entries.
    pub(super) fn size(self) -> u64 {
        let error = self.error.map_or(0, |error| error.len());
        OVERHEAD_BYTES + (self.key.len() + self.value.len() + error) as u64
    }

    pub(super) fn is_live(&self, now: Timestamp) -> bool {
        now < self.header.expires_at
    }

    pub(super) fn is_visible(&self, now: Timestamp) -> bool {
        self.is_live(now) && self.header.marks.kind != EntryKind::HiddenLock
    }

    /// See [`Header::entry`].
    pub(super) fn entry(self, now: Timestamp) -> Entry {
        let error = self.error.map(|error| &**error);
        self.header
            .entry(self.key.to_owned(), self.json(), error, now)
    }
}
