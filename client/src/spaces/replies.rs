//! Entries, and the results of operations on them.

use serde::Deserialize;
use serde_json::Number;

/// A value with its key and version.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Entry<T> {
    /// From 1 to 128 bytes. Keys that begin with the same `{group}` can change atomically.
    pub key: String,
    /// Up to 64 KiB of JSON.
    pub value: T,
    /// Grows with each write and take, also across deletions, so it serves as a fencing token.
    /// After a restore, that needs a clock that is past the lost grid's last write.
    pub version: u64,
    /// The end of the entry's lifetime, in RFC 3339.
    pub expires_at: Option<String>,
    /// The end of the current lease, in RFC 3339.
    pub leased_until: Option<String>,
    /// How often the entry has been leased.
    #[serde(default)]
    pub deliveries: u32,
}

/// The result of a write or a patch.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Written {
    /// The entry's new version.
    pub version: u64,
    /// Whether the entry was absent before.
    pub created: bool,
    /// The end of the entry's lifetime, in RFC 3339.
    pub expires_at: Option<String>,
}

/// The result of an increment.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Incremented {
    /// The sum.
    pub value: Number,
    /// The entry's new version.
    pub version: u64,
    /// The end of the entry's lifetime, in RFC 3339.
    pub expires_at: Option<String>,
}

/// The result of one operation in an atomic batch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct BatchResult {
    /// The new version; `None` for a deletion or a check.
    pub version: Option<u64>,
    /// Whether the operation has created the entry.
    pub created: bool,
    /// Whether a deletion has found the entry.
    pub deleted: bool,
    /// The sum of an increment.
    pub value: Option<Number>,
}

/// One page of a query.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Page<T> {
    /// May be fewer than the limit, or none, although more follow.
    pub items: Vec<Entry<T>>,
    /// The cursor for [`Query::after`](super::Query::after); `None` on the last page.
    pub next: Option<String>,
    /// With [`Query::partial`](super::Query::partial): whether entries may be missing.
    #[serde(default)]
    pub is_partial: bool,
}
