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
    /// How often the entry has been leased since it was written as a new job.
    #[serde(default)]
    pub deliveries: u32,
    /// The job's failed attempts.
    #[serde(default)]
    pub failures: u32,
    /// The error of the last one.
    pub error: Option<String>,
    /// `result`, `dead`, or `lock` for a lock without a value.
    pub kind: Option<String>,
    /// Whether the attempt starts only with a renewal.
    #[serde(default)]
    pub(super) tentative: bool,
}

impl<T> Entry<T> {
    pub(super) fn with_value<U>(&self, value: U) -> Entry<U> {
        Entry {
            key: self.key.clone(),
            value,
            version: self.version,
            expires_at: self.expires_at.clone(),
            leased_until: self.leased_until.clone(),
            deliveries: self.deliveries,
            failures: self.failures,
            error: self.error.clone(),
            kind: self.kind.clone(),
            tentative: self.tentative,
        }
    }
}

/// The number of matching entries in each [`State`](super::State).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
#[expect(missing_docs, reason = "see `State`")]
pub struct Counts {
    /// The sum of the others.
    pub entries: u64,
    pub waiting: u64,
    pub delayed: u64,
    pub leased: u64,
    pub dead: u64,
    pub results: u64,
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
    /// Whether a touch has found the entry.
    pub touched: bool,
    /// Whether a retry has found a dead job.
    pub retried: bool,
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
