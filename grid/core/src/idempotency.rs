//! Idempotency records: the first reply for each idempotency key, kept for a limited time in bounded memory.
//!
//! Records are stored in chunks of 1,024, in order of arrival. A chunk is evicted as a whole: when its newest
//! record is older than [`LIFETIME_MS`], or when the records exceed [`RECORDS_MAX`] or [`REPLIES_BYTES_MAX`].
//! Eviction depends only on the entry's time and these totals, so every replica evicts the same record at the
//! same entry. After that, a retry with the same key is a new command.
//!
//! Every command leaves a record, so records are most of a busy partition's growth. A chunk packs its replies and
//! its times, and the index stores only a record's number. A record costs about 37 bytes plus its reply;
//! 24 of them are its key and fingerprint. Large replies are stored separately, in `large_replies`.
//!
//! Invariant: all chunks but the newest are full. A record's number, counted from the first record ever, therefore determines its
//! chunk and its offset in that chunk.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use hashbrown::HashTable;
use serde::de::{Error, SeqAccess, Visitor};
use serde::ser::SerializeSeq;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_bytes::{ByteBuf, Bytes};

pub use crate::large_replies::LARGE_REPLIES_BYTES_MAX;
use crate::large_replies::{LargeReplies, LargeReply};
use crate::packed_bytes::PackedBytes;
use crate::packed_times::PackedTimes;
use crate::time::Timestamp;

/// How long a record is kept: ten minutes, unless [`RECORDS_MAX`] or [`REPLIES_BYTES_MAX`] evicts it earlier.
pub const LIFETIME_MS: u64 = 600_000;

/// The maximum number of records per partition, about 20 MB plus their replies. At 10,000 commands per second on one partition,
/// the oldest record is 52 s old.
pub const RECORDS_MAX: usize = 1 << 19;

/// The maximum total size of the replies in a partition's records, in bytes. Applies from [`crate::Space::BUDGETS_SINCE`] on.
pub const REPLIES_BYTES_MAX: usize = 128 << 20;

/// A reply of more bytes than this is stored separately from its record. Applies from [`crate::Space::BUDGETS_SINCE`] on.
pub const SMALL_REPLY_BYTES_MAX: usize = 1 << 10;

const CHUNK_RECORDS: usize = 1024;

/// A record's usual share of its chunk's times, and of index tables that are five eighths full.
const TIME_AND_INDEX_BYTES: usize = 1 + 8;

/// The index is split into 2^8 tables that grow independently. Resizing one table of half a million entries
/// would stall the partition for 100 ms.
const TABLE_BITS: u32 = 8;

/// 2^64 divided by the golden ratio. Multiplying by it spreads a difference in a few bits over the high bits (Knuth, The Art of
/// Computer Programming, volume 3, section 6.4).
const SPREADING_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

/// A 128-bit hash of the caller's ID and the key that the client chose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct IdempotencyKey(pub u128);

/// The secret that binds idempotency keys to their callers. Without it, an attacker cannot find a key that collides with another
/// caller's past or future request.
#[derive(Clone)]
pub struct KeySecret([u8; 32]);

impl fmt::Debug for KeySecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KeySecret(..)")
    }
}

impl KeySecret {
    /// Derives the secret from `seed`. The same seed gives the same secret, and the secret does not reveal the seed.
    #[must_use]
    pub fn derive(seed: &[u8; 32]) -> Self {
        Self(blake3::derive_key(
            "spacegrid keys of commands, bound to callers",
            seed,
        ))
    }

    /// Returns the idempotency key for the `key` that `caller` chose.
    #[must_use]
    pub fn bind(&self, caller: uuid::Uuid, key: &[u8]) -> IdempotencyKey {
        // Most keys fit into one block, and need no streaming hasher with its 2 KiB of state.
        let mut block = [0; blake3::BLOCK_LEN];
        let hash = match block.get_mut(..16 + key.len()) {
            Some(input) => {
                input[..16].copy_from_slice(caller.as_bytes());
                input[16..].copy_from_slice(key);
                blake3::keyed_hash(&self.0, input)
            }
            None => blake3::keyed_hash(&self.0, &[caller.as_bytes(), key].concat()),
        };
        let mut half = [0; 16];
        half.copy_from_slice(&hash.as_bytes()[..16]);
        IdempotencyKey(u128::from_le_bytes(half))
    }
}

impl IdempotencyKey {
    /// Returns the idempotency key as builds without [`KeySecret`] compute it. The hash is not keyed, so a caller that can choose
    /// keys freely can find a collision with another caller's key.
    #[must_use]
    pub fn derive(caller: uuid::Uuid, key: &[u8]) -> Self {
        let mut hasher = xxhash_rust::xxh3::Xxh3::with_seed(0x5370_6163);
        hasher.update(caller.as_bytes());
        hasher.update(key);
        Self(hasher.digest128())
    }
}

/// The record of one command. Its time and reply are in the chunk. Byte arrays avoid padding.
#[derive(Clone, Copy, Debug)]
struct Record {
    key: [u8; 16],
    fingerprint: [u8; 8],
    /// The offset in the chunk's replies at which the reply ends. It starts at the end of the previous reply.
    reply_end: u32,
}

impl Record {
    const fn key(&self) -> IdempotencyKey {
        IdempotencyKey(u128::from_le_bytes(self.key))
    }
}

/// Records in the order of arrival, at most 1,024.
///
/// A snapshot holds it as a list of key, fingerprint, time and reply.
#[derive(Clone, Debug, Default)]
pub struct Chunk {
    records: Vec<Record>,
    times: PackedTimes,
    replies: PackedBytes,
}

/// A record as a snapshot holds it.
#[derive(Serialize, Deserialize)]
struct StoredRecord<R> {
    key: IdempotencyKey,
    fingerprint: u64,
    at: Timestamp,
    reply: R,
}

impl Chunk {
    fn is_full(&self) -> bool {
        self.records.len() >= CHUNK_RECORDS
    }

    fn push(&mut self, key: IdempotencyKey, fingerprint: u64, at: Timestamp, reply: &[u8]) {
        self.replies.push(reply);
        self.times.push(at);
        self.records.push(Record {
            key: key.0.to_le_bytes(),
            fingerprint: fingerprint.to_le_bytes(),
            reply_end: self.replies.len() as u32,
        });
        if self.is_full() {
            // A chunk that was copied for a snapshot has grown by doubling.
            self.records.shrink_to_fit();
            self.times.shrink_to_fit();
            self.replies.shrink_to_fit();
        }
    }

    fn reply(&self, offset: usize) -> &[u8] {
        let start = match offset.checked_sub(1) {
            Some(before) => self.records[before].reply_end,
            None => 0,
        };
        self.replies
            .get(start as usize..self.records[offset].reply_end as usize)
    }

    fn stored_records(&self) -> impl Iterator<Item = StoredRecord<&Bytes>> {
        let timed = self.records.iter().zip(self.times.iter()).enumerate();
        timed.map(|(offset, (record, at))| StoredRecord {
            key: record.key(),
            fingerprint: u64::from_le_bytes(record.fingerprint),
            at,
            reply: Bytes::new(self.reply(offset)),
        })
    }
}

impl Serialize for Chunk {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(Some(self.records.len()))?;
        for record in self.stored_records() {
            list.serialize_element(&record)?;
        }
        list.end()
    }
}

impl<'de> Deserialize<'de> for Chunk {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(ChunkVisitor)
    }
}

struct ChunkVisitor;

impl<'de> Visitor<'de> for ChunkVisitor {
    type Value = Chunk;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of idempotency records")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Chunk, A::Error> {
        let mut chunk = Chunk::default();
        let length_hint = list.size_hint().unwrap_or(0);
        chunk.records.reserve_exact(length_hint.min(CHUNK_RECORDS));
        while let Some(record) = list.next_element::<StoredRecord<ByteBuf>>()? {
            if chunk.is_full() {
                return Err(A::Error::custom("more records than a chunk holds"));
            }
            chunk.push(record.key, record.fingerprint, record.at, &record.reply);
        }
        Ok(chunk)
    }
}

/// Hashes a key cheaply: keys are already hashes, except in tests.
fn hash_of(key: IdempotencyKey) -> u32 {
    let folded = (key.0 >> 64) as u64 ^ (key.0 as u64).rotate_left(32);
    (folded.wrapping_mul(SPREADING_FACTOR) >> 32) as u32
}

/// Selects a table by the hash's highest bits, because the tables use the lower ones.
fn table_of(hash: u32) -> usize {
    (hash >> (u32::BITS - TABLE_BITS)) as usize
}

/// Widens the hash, because a table uses both the lowest and the highest bits of 64.
fn spread(hash: u32) -> u64 {
    u64::from(hash).wrapping_mul(SPREADING_FACTOR)
}

/// The result of looking up an idempotency key.
#[derive(Debug)]
pub enum KeyLookup<'a> {
    /// The key has no record. Apply the command.
    Never,
    /// The command was already applied and gave this encoded reply. The bytes are empty if a large reply has been dropped.
    Before(&'a [u8]),
    /// The key was used for a different request.
    Conflict,
}

/// Former name of [`KeyLookup`].
pub use KeyLookup as Seen;

/// The idempotency records of one partition.
#[derive(Debug)]
pub struct IdempotencyRecords {
    chunks: VecDeque<Arc<Chunk>>,
    /// The low 32 bits of each record's number. That is enough, because far fewer records are kept at a time.
    tables: Vec<HashTable<u32>>,
    /// The number of the oldest record kept.
    first_number: u64,
    len: usize,
    /// The total size of the replies in `chunks`.
    reply_bytes: usize,
    large: LargeReplies,
}

impl Default for IdempotencyRecords {
    fn default() -> Self {
        Self {
            chunks: VecDeque::new(),
            tables: (0..1 << TABLE_BITS).map(|_| HashTable::new()).collect(),
            first_number: 0,
            len: 0,
            reply_bytes: 0,
            large: LargeReplies::default(),
        }
    }
}

/// Returns the index of a record's chunk and the record's index in that chunk.
fn resolve(first_number: u64, number: u32) -> (usize, usize) {
    let offset = number.wrapping_sub(first_number as u32) as usize;
    (offset / CHUNK_RECORDS, offset % CHUNK_RECORDS)
}

fn key_of(chunks: &VecDeque<Arc<Chunk>>, first_number: u64, number: u32) -> IdempotencyKey {
    let (chunk, offset) = resolve(first_number, number);
    chunks[chunk].records[offset].key()
}

/// Rebuilds a table with room for `capacity` records. Each key misses the processor's cache; in a loop of their own, the misses overlap.
fn resize(table: &mut HashTable<u32>, capacity: usize, key: impl Fn(u32) -> IdempotencyKey) {
    let hash = |number: &u32| spread(hash_of(key(*number)));
    let hashes: Vec<u64> = table.iter().map(hash).collect();
    let mut resized = HashTable::with_capacity(capacity);
    for (number, known) in table.iter().zip(hashes) {
        resized.insert_unique(known, *number, hash);
    }
    *table = resized;
}

impl IdempotencyRecords {
    /// Looks up a command's key, and compares `fingerprint` with that of the stored record.
    #[must_use]
    pub fn look_up(&self, key: IdempotencyKey, fingerprint: u64) -> KeyLookup<'_> {
        let hash = hash_of(key);
        let has_key = |number: &u32| key_of(&self.chunks, self.first_number, *number) == key;
        let Some(&number) = self.tables[table_of(hash)].find(spread(hash), has_key) else {
            return KeyLookup::Never;
        };
        let (chunk, offset) = resolve(self.first_number, number);
        let chunk = &self.chunks[chunk];
        if chunk.records[offset].fingerprint != fingerprint.to_le_bytes() {
            return KeyLookup::Conflict;
        }
        match chunk.reply(offset) {
            [] => KeyLookup::Before(self.large.get(key).unwrap_or_default()),
            reply => KeyLookup::Before(reply),
        }
    }

    /// Records the reply to a command for which [`Self::look_up`] has just returned [`KeyLookup::Never`].
    pub fn remember(&mut self, key: IdempotencyKey, fingerprint: u64, at: Timestamp, reply: &[u8]) {
        #[cfg(feature = "planted-bugs")]
        if crate::planted::forgets(key.0) {
            return;
        }
        self.append(key, fingerprint, at, reply);
    }

    /// Like [`Self::remember`], but stores a large reply separately from its record.
    pub(crate) fn remember_within_budget(
        &mut self,
        key: IdempotencyKey,
        fingerprint: u64,
        at: Timestamp,
        reply: &[u8],
    ) {
        if reply.len() <= SMALL_REPLY_BYTES_MAX {
            return self.remember(key, fingerprint, at, reply);
        }
        self.append(key, fingerprint, at, &[]);
        let bytes = reply.to_vec();
        self.large.push(LargeReply { key, bytes });
    }

    fn append(&mut self, key: IdempotencyKey, fingerprint: u64, at: Timestamp, reply: &[u8]) {
        if self.chunks.back().is_none_or(|chunk| chunk.is_full()) {
            self.chunks.push_back(Arc::new(Chunk {
                records: Vec::with_capacity(CHUNK_RECORDS),
                ..Chunk::default()
            }));
        }
        self.add_to_index(key);
        self.reply_bytes += reply.len();
        if let Some(chunk) = self.chunks.back_mut() {
            Arc::make_mut(chunk).push(key, fingerprint, at, reply);
        }
    }

    /// Adds the next record to the index. All earlier records must be in `chunks`.
    fn add_to_index(&mut self, key: IdempotencyKey) {
        let hash = hash_of(key);
        let number = self.first_number.wrapping_add(self.len as u64) as u32;
        let key_at = |number| key_of(&self.chunks, self.first_number, number);
        let table = &mut self.tables[table_of(hash)];
        if table.len() == table.capacity() {
            // A table that is full of deleted entries need not grow.
            resize(table, table.len() + table.len() / 4 + 1, key_at);
        }
        table.insert_unique(spread(hash), number, |other| {
            spread(hash_of(key_at(*other)))
        });
        self.len += 1;
    }

    /// Evicts the oldest chunks while they are expired at `now` or the records exceed [`RECORDS_MAX`].
    pub fn expire(&mut self, now: Timestamp) {
        self.expire_within(now, usize::MAX);
    }

    /// Like [`Self::expire`], and also evicts the oldest records while the replies exceed `reply_bytes_max`.
    pub(crate) fn expire_within(&mut self, now: Timestamp, reply_bytes_max: usize) {
        while let Some(chunk) = self.chunks.front() {
            let is_expired = self.next_expiry().is_some_and(|expiry| now >= expiry);
            let is_over_limit = self.len > RECORDS_MAX || self.reply_bytes > reply_bytes_max;
            if !(chunk.is_full() && (is_expired || is_over_limit)) {
                return;
            }
            for (offset, record) in chunk.records.iter().enumerate() {
                let hash = hash_of(record.key());
                let number = self.first_number.wrapping_add(offset as u64) as u32;
                let table = &mut self.tables[table_of(hash)];
                if let Ok(found) = table.find_entry(spread(hash), |other| *other == number) {
                    found.remove();
                }
                self.large.expire(record.key());
                // Release the capacity that a burst of commands left behind.
                if table.len() < table.capacity() / 4 {
                    let key_at = |number| key_of(&self.chunks, self.first_number, number);
                    resize(table, table.len(), key_at);
                }
            }
            self.len -= chunk.records.len();
            self.reply_bytes -= chunk.replies.len();
            self.first_number += chunk.records.len() as u64;
            self.chunks.pop_front();
        }
    }

    /// The earliest time at which [`Self::expire`] evicts records because of their age.
    pub(crate) fn next_expiry(&self) -> Option<Timestamp> {
        let oldest = self.chunks.front().filter(|chunk| chunk.is_full())?;
        Some(oldest.times.last() + (LIFETIME_MS + 1))
    }

    /// The number of records.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether there are no records.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The memory that the records and their replies take, in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let record_bytes = size_of::<Record>() + TIME_AND_INDEX_BYTES;
        self.len * record_bytes + self.reply_bytes + self.large.bytes()
    }

    /// The large replies for a snapshot, oldest first. They are shared, not copied.
    pub(crate) fn large_view(&self) -> Vec<Arc<LargeReply>> {
        self.large.view()
    }

    /// Adds a large reply from a snapshot. Call it in the snapshot's order.
    pub(crate) fn restore_large(&mut self, reply: LargeReply) {
        self.large.push(reply);
    }

    /// The chunks for a snapshot, oldest first. They are shared, not copied.
    #[must_use]
    pub fn view(&self) -> Vec<Arc<Chunk>> {
        self.chunks.iter().cloned().collect()
    }

    /// Adds the records of a chunk from a snapshot. Call it in the snapshot's order.
    pub fn restore_chunk(&mut self, chunk: Chunk) {
        if !chunk.records.is_empty() && self.chunks.back().is_none_or(|newest| newest.is_full()) {
            let chunk = Arc::new(chunk);
            self.chunks.push_back(Arc::clone(&chunk));
            self.reply_bytes += chunk.replies.len();
            for record in &chunk.records {
                self.add_to_index(record.key());
            }
            return;
        }
        for record in chunk.stored_records() {
            self.append(record.key, record.fingerprint, record.at, record.reply);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(number: usize) -> IdempotencyKey {
        IdempotencyKey(number as u128)
    }

    #[test]
    fn a_bound_key_depends_on_the_caller_and_the_grid() {
        let [ann, bob] = [1, 2].map(uuid::Uuid::from_u128);
        let [here, there] = [[1; 32], [2; 32]].map(|seed| KeySecret::derive(&seed));
        let key = here.bind(ann, b"order-17");
        assert_eq!(key, KeySecret::derive(&[1; 32]).bind(ann, b"order-17"));
        assert_ne!(key, here.bind(ann, b"order-18"));
        assert_ne!(key, here.bind(bob, b"order-17"));
        assert_ne!(key, there.bind(ann, b"order-17"));
        assert_ne!(key, IdempotencyKey::derive(ann, b"order-17"));
        assert!(!format!("{here:?}").contains('1'));
    }

    #[test]
    fn the_first_reply_is_kept_and_another_request_conflicts() {
        let mut records = IdempotencyRecords::default();
        records.remember(key(1), 5, Timestamp::ZERO, b"first");
        assert!(matches!(
            records.look_up(key(1), 5),
            KeyLookup::Before(b"first")
        ));
        assert!(matches!(records.look_up(key(1), 6), KeyLookup::Conflict));
        assert!(matches!(records.look_up(key(2), 5), KeyLookup::Never));
    }

    #[test]
    fn memory_is_bounded_by_count_and_by_age() {
        let mut records = IdempotencyRecords::default();
        for number in 0..RECORDS_MAX + 5000 {
            records.remember(key(number), 0, Timestamp::ZERO, b"");
            records.expire(Timestamp::ZERO);
        }
        assert!(records.len() <= RECORDS_MAX && records.len() > RECORDS_MAX - CHUNK_RECORDS);
        assert!(matches!(records.look_up(key(0), 0), KeyLookup::Never));
        assert!(matches!(
            records.look_up(key(RECORDS_MAX + 4999), 0),
            KeyLookup::Before(_)
        ));

        records.expire(Timestamp::from_millis(LIFETIME_MS + 1));
        assert!(records.len() < CHUNK_RECORDS);
        let fullest = records.tables.iter().map(HashTable::len).max();
        assert!(fullest.is_some_and(|most| most <= 2 * records.len() / records.tables.len() + 8));
        let indexed: usize = records.tables.iter().map(HashTable::len).sum();
        assert_eq!(indexed, records.len());
    }

    /// The model's tuples also pin the released encoding of a chunk.
    #[test]
    fn records_behave_and_encode_like_a_plain_list() {
        const REPLY_BYTES_MAX: usize = 130_000;
        let mut records = IdempotencyRecords {
            first_number: u64::from(u32::MAX) - 2_000,
            ..IdempotencyRecords::default()
        };
        let mut model: Vec<(IdempotencyKey, u64, Timestamp, Vec<u8>)> = Vec::new();
        let (mut now, mut view, mut bytes) = (Timestamp::ZERO, Vec::new(), 0);
        for step in 1..=30_000_u64 {
            let random = xxhash_rust::xxh3::xxh3_64(&step.to_le_bytes());
            // Bursts reach the limit of bytes, and slow phases that of age.
            now = now + random % [2, 900][(step / 8_000 % 2) as usize];
            let key = IdempotencyKey(xxhash_rust::xxh3::xxh3_128(
                &((random >> 16) % 12_000).to_le_bytes(),
            ));
            let (fingerprint, reply) = (
                u64::MAX - (random >> 63),
                vec![step as u8; (step % 70) as usize],
            );
            match (
                records.look_up(key, fingerprint),
                model.iter().find(|record| record.0 == key),
            ) {
                (KeyLookup::Never, None) => {
                    records.remember(key, fingerprint, now, &reply);
                    bytes += reply.len();
                    model.push((key, fingerprint, now, reply));
                }
                (KeyLookup::Before(first), Some(record)) => {
                    assert_eq!((fingerprint, first), (record.1, &record.3[..]))
                }
                (KeyLookup::Conflict, Some(record)) => assert_ne!(fingerprint, record.1),
                other => panic!("step {step}: {other:?}"),
            }
            records.expire_within(now, REPLY_BYTES_MAX);
            while let Some(last) = model.get(CHUNK_RECORDS - 1)
                && (now > last.2 + LIFETIME_MS || bytes > REPLY_BYTES_MAX)
            {
                bytes -= model
                    .drain(..CHUNK_RECORDS)
                    .map(|record| record.3.len())
                    .sum::<usize>();
            }
            assert_eq!(records.len(), model.len());
            if step.is_multiple_of(700) {
                view = records.view();
            }
            if step.is_multiple_of(7_000) {
                records = IdempotencyRecords::default();
                for (chunk, plain) in view.iter().zip(model.chunks(CHUNK_RECORDS)) {
                    let bytes = crate::codec::encode(&**chunk).unwrap();
                    assert_eq!(bytes, crate::codec::encode(&plain).unwrap());
                    records.restore_chunk(crate::codec::decode(&bytes).unwrap());
                }
            }
        }
    }

    #[test]
    fn bound_keys_of_every_length_keep_their_released_values() {
        let (secret, caller) = (KeySecret::derive(&[7; 32]), uuid::Uuid::from_u128(9));
        for length in 0..=u8::MAX {
            let key: Vec<u8> = (0..length).collect();
            let hash = blake3::Hasher::new_keyed(&secret.0)
                .update(caller.as_bytes())
                .update(&key)
                .finalize();
            assert_eq!(
                secret.bind(caller, &key).0.to_le_bytes(),
                hash.as_bytes()[..16]
            );
        }
    }
}
