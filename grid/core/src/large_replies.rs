//! The large replies of idempotency records, in a pool of their own.
//!
//! When the pool is full, the oldest reply is dropped and its record stays. A retry is then still recognised and never
//! runs twice, and large replies cannot push out the records of other clients.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::idempotency::IdempotencyKey;

/// The total size of a partition's large replies, in bytes. The newest one is kept at any size.
pub const LARGE_REPLIES_BYTES_MAX: usize = 32 << 20;

/// One encoded reply, as a snapshot holds it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LargeReply {
    pub(crate) key: IdempotencyKey,
    #[serde(with = "serde_bytes")]
    pub(crate) bytes: Vec<u8>,
}

/// Invariant: `by_key` and `oldest_first` hold the same replies, and their order is that of their records.
#[derive(Debug, Default)]
pub(crate) struct LargeReplies {
    oldest_first: VecDeque<Arc<LargeReply>>,
    by_key: BTreeMap<IdempotencyKey, Arc<LargeReply>>,
    bytes: usize,
}

impl LargeReplies {
    pub(crate) fn get(&self, key: IdempotencyKey) -> Option<&[u8]> {
        self.by_key.get(&key).map(|reply| &reply.bytes[..])
    }

    pub(crate) fn push(&mut self, reply: LargeReply) {
        while self.bytes + reply.bytes.len() > LARGE_REPLIES_BYTES_MAX && self.pop_oldest() {}
        self.bytes += reply.bytes.len();
        let reply = Arc::new(reply);
        self.by_key.insert(reply.key, Arc::clone(&reply));
        self.oldest_first.push_back(reply);
    }

    /// Drops the reply of a record that expires, if it has one here. Records expire oldest first.
    pub(crate) fn expire(&mut self, key: IdempotencyKey) {
        if self
            .oldest_first
            .front()
            .is_some_and(|oldest| oldest.key == key)
        {
            self.pop_oldest();
        }
    }

    fn pop_oldest(&mut self) -> bool {
        let Some(oldest) = self.oldest_first.pop_front() else {
            return false;
        };
        self.by_key.remove(&oldest.key);
        self.bytes -= oldest.bytes.len();
        true
    }

    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn view(&self) -> Vec<Arc<LargeReply>> {
        self.oldest_first.iter().cloned().collect()
    }
}
