//! The hashed form of a change event, which is one row of `changes`. Stored formats and reports call it a "fact".

use std::fmt::Write as _;

use uuid::Uuid;

use super::hash::{Hash, sha256};

/// Domain separation prefix for a leaf hash, as in RFC 6962.
const LEAF: &[u8] = &[0];

/// The hashed fields of a change event. They include its partition and log position, so moving a row changes its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditedChange<'a> {
    /// The partition that emitted the change.
    pub partition: i32,
    /// The index of its entry in the partition's log.
    pub log_index: i64,
    /// Sequence number among the entry's changes, starting at 0.
    pub seq: i32,
    /// Time of the change, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The type of change, such as `bid_placed`.
    pub kind: &'a str,
    /// ID of the entity that changed.
    pub entity: Uuid,
    /// The complete change event, in canonical JSON.
    pub payload: &'a str,
}

impl AuditedChange<'_> {
    /// The text that is hashed: `spacegrid-fact-1`, then one field per line, with the payload last.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = String::with_capacity(128 + self.payload.len());
        // Writing to a string cannot fail.
        let _ = write!(
            text,
            "spacegrid-fact-1\n{}\n{}\n{}\n{}\n{}\n{}\n{}",
            self.partition,
            self.log_index,
            self.seq,
            self.at_ms,
            self.kind,
            self.entity,
            self.payload
        );
        text
    }

    /// The change's leaf hash in the Merkle tree.
    #[must_use]
    pub fn leaf(&self) -> Hash {
        sha256(&[LEAF, self.text().as_bytes()])
    }
}
