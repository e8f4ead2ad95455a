//! A stored entry: its header, key and value in one allocation. Snapshots store these bytes.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::sync::Arc;

use grid_core::Timestamp;
use uuid::Uuid;

use super::entry::Entry;
use crate::json::Json;

/// The deadline of an entry without a lifetime. It fits into the 48 bits that a tree has for a time.
pub(super) const NEVER: Timestamp = Timestamp::from_millis((1 << 48) - 1);
/// The partition key, the [`Header`] and the key's length.
const KEY_START: usize = 53;
/// An entry's logical size beyond its key and value, which is about its real one.
const OVERHEAD_BYTES: u64 = 168;

#[derive(Clone, Copy, Debug)]
pub(super) struct Header {
    pub(super) version: u64,
    /// Its place among the entries to take: the version at its creation or last release.
    pub(super) arrival: u64,
    pub(super) expires_at: Timestamp,
    /// Zero without a lease.
    pub(super) leased_until: Timestamp,
    pub(super) deliveries: u32,
}

impl Header {
    pub(super) fn expiry(&self) -> Option<Timestamp> {
        (self.expires_at != NEVER).then_some(self.expires_at)
    }

    pub(super) fn lease(&self, now: Timestamp) -> Option<Timestamp> {
        (now < self.leased_until).then_some(self.leased_until)
    }
}

/// Records compare by their partition keys.
#[derive(Clone, Debug)]
pub(super) struct Record(Arc<[u8]>);

impl Record {
    pub(super) fn new(id: Uuid, header: Header, key: &str, value: &str) -> Self {
        let parts: [&[u8]; 9] = [
            id.as_bytes(),
            &header.version.to_le_bytes(),
            &header.arrival.to_le_bytes(),
            &header.expires_at.as_millis().to_le_bytes(),
            &header.leased_until.as_millis().to_le_bytes(),
            &header.deliveries.to_le_bytes(),
            &[key.len() as u8],
            key.as_bytes(),
            value.as_bytes(),
        ];
        Self(parts.concat().into())
    }

    /// Checks bytes from a snapshot.
    pub(super) fn parse(bytes: &[u8]) -> Option<Self> {
        let texts = str::from_utf8(bytes.get(KEY_START..)?).ok()?;
        texts
            .is_char_boundary(bytes[KEY_START - 1].into())
            .then(|| Self(bytes.into()))
    }

    pub(super) fn with(&self, header: Header) -> Self {
        Self::new(self.id(), header, self.key(), self.value())
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }

    fn field<const N: usize>(&self, at: usize) -> &[u8; N] {
        self.0[at..]
            .first_chunk()
            .expect("a record has a whole header")
    }

    pub(super) fn id(&self) -> Uuid {
        Uuid::from_bytes(*self.field(0))
    }

    pub(super) fn header(&self) -> Header {
        let number = |at| u64::from_le_bytes(*self.field(at));
        Header {
            version: number(16),
            arrival: number(24),
            expires_at: Timestamp::from_millis(number(32)),
            leased_until: Timestamp::from_millis(number(40)),
            deliveries: u32::from_le_bytes(*self.field(48)),
        }
    }

    pub(super) fn key_bytes(&self) -> &[u8] {
        &self.0[KEY_START..KEY_START + self.0[KEY_START - 1] as usize]
    }

    pub(super) fn key(&self) -> &str {
        str::from_utf8(self.key_bytes()).expect("a record is made of texts")
    }

    pub(super) fn value(&self) -> &str {
        str::from_utf8(&self.0[KEY_START + self.key_bytes().len()..])
            .expect("a record is made of texts")
    }

    /// The logical size without index entries.
    pub(super) fn size(&self) -> u64 {
        OVERHEAD_BYTES + (self.0.len() - KEY_START) as u64
    }

    pub(super) fn is_live(&self, now: Timestamp) -> bool {
        now < self.header().expires_at
    }

    /// Leaves out a lease that has ended by `now`.
    pub(super) fn entry(&self, now: Timestamp) -> Entry {
        let header = self.header();
        Entry {
            key: self.key().to_owned(),
            value: Json::from_checked(self.value()),
            version: header.version,
            expires_at: header.expiry(),
            leased_until: header.lease(now),
            deliveries: header.deliveries,
        }
    }
}

impl Borrow<uuid::Bytes> for Record {
    fn borrow(&self) -> &uuid::Bytes {
        self.field(0)
    }
}

impl Ord for Record {
    fn cmp(&self, other: &Self) -> Ordering {
        self.id().cmp(&other.id())
    }
}

impl PartialOrd for Record {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Record {
    fn eq(&self, other: &Self) -> bool {
        self.id() == other.id()
    }
}

impl Eq for Record {}
