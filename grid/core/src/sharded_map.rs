//! A hash map that grows without a pause.
//!
//! A full hash table moves all of its entries into a table of twice the size. With half a million entries, that stalls a
//! partition for 100 ms, on every replica at the same log entry. This map splits itself into many tables while that is still
//! cheap. The tables fill up at different times and grow independently, so the pauses are short and spread out.
//!
//! Like [`FixedHashMap`], it is for look-ups only: its iteration order depends on the history of its table sizes.

use std::hash::{BuildHasher, Hash};

use rustc_hash::FxBuildHasher;

use crate::FixedHashMap;

/// A map splits when it grows beyond this many entries. Until then it is a single table, without extra memory.
const UNSPLIT_ENTRIES_MAX: usize = 2_048;
const SHARDS: usize = 256;
/// The position of the shard number in a key's hash. Tables of these sizes do not use those bits.
const SHARD_SHIFT: u32 = 44;

/// A hash map that splits into independently growing shards, to avoid long pauses for resizing.
#[derive(Clone, Debug)]
pub struct ShardedMap<K, V> {
    /// One table before the split, and [`SHARDS`] tables after it.
    shards: Vec<FixedHashMap<K, V>>,
    len: usize,
}

impl<K, V> Default for ShardedMap<K, V> {
    fn default() -> Self {
        Self {
            shards: vec![FixedHashMap::default()],
            len: 0,
        }
    }
}

impl<K: Hash + Eq, V> ShardedMap<K, V> {
    fn shard_of(&self, key: &K) -> usize {
        if self.shards.len() == 1 {
            0
        } else {
            (FxBuildHasher.hash_one(key) >> SHARD_SHIFT) as usize % SHARDS
        }
    }

    fn split(&mut self) {
        let unsplit = std::mem::take(&mut self.shards);
        self.shards
            .resize_with(SHARDS, || FixedHashMap::with_hasher(FxBuildHasher));
        for (key, value) in unsplit.into_iter().flatten() {
            let shard = self.shard_of(&key);
            self.shards[shard].insert(key, value);
        }
    }

    fn shard_to_grow(&mut self, key: &K) -> usize {
        if self.shards.len() == 1 && self.len >= UNSPLIT_ENTRIES_MAX {
            self.split();
        }
        self.shard_of(key)
    }

    /// The value of a key.
    #[must_use]
    pub fn get(&self, key: &K) -> Option<&V> {
        self.shards[self.shard_of(key)].get(key)
    }

    /// Returns the value of a key for writing.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        let shard = self.shard_of(key);
        self.shards[shard].get_mut(key)
    }

    /// Returns the value of a key, inserting the result of `make` first if the key is absent.
    pub fn get_or_insert_with(&mut self, key: K, make: impl FnOnce() -> V) -> &mut V {
        let shard = self.shard_to_grow(&key);
        self.shards[shard].entry(key).or_insert_with(|| {
            self.len += 1;
            make()
        })
    }

    /// Inserts a value and returns the key's previous value, if any.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let shard = self.shard_to_grow(&key);
        let before = self.shards[shard].insert(key, value);
        self.len += usize::from(before.is_none());
        before
    }

    /// Removes a key and returns its value, if any.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let shard = self.shard_of(key);
        let table = &mut self.shards[shard];
        let before = table.remove(key);
        // Release the capacity that a peak left behind.
        if table.len() < table.capacity() / 8 {
            table.shrink_to(2 * table.len());
        }
        self.len -= usize::from(before.is_some());
        before
    }

    /// The number of keys in all shards.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the map has no keys.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// All entries, in unspecified order. Use it only where order does not matter, such as for sums and comparisons.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.shards.iter().flatten()
    }
}

impl<K: Hash + Eq, V> FromIterator<(K, V)> for ShardedMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = Self::default();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

impl<K: Hash + Eq, V: Eq> Eq for ShardedMap<K, V> {}

impl<K: Hash + Eq, V: PartialEq> PartialEq for ShardedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len
            && self
                .iter()
                .all(|(key, value)| other.get(key) == Some(value))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_sharded_map_behaves_like_an_ordered_map(
            steps in prop::collection::vec((0..3_u8, 0..6_000_u64, any::<u32>()), 1..9_000)
        ) {
            let mut map = ShardedMap::<u64, u32>::default();
            let mut model = BTreeMap::new();
            for (kind, key, value) in steps {
                match kind {
                    0 => prop_assert_eq!(map.insert(key, value), model.insert(key, value)),
                    1 => prop_assert_eq!(map.remove(&key), model.remove(&key)),
                    _ => {
                        let of_map = map.get_or_insert_with(key, u32::default);
                        *of_map = of_map.wrapping_add(1);
                        let of_model = model.entry(key).or_default();
                        *of_model = of_model.wrapping_add(1);
                    }
                }
                prop_assert_eq!(map.len(), model.len());
                prop_assert_eq!(map.get(&key), model.get(&key));
            }
            let copy: ShardedMap<u64, u32> = model.iter().map(|(key, value)| (*key, *value)).collect();
            prop_assert!(map == copy);
            let ordered: BTreeMap<_, _> = map.iter().map(|(key, value)| (*key, *value)).collect();
            prop_assert_eq!(ordered, model);
        }
    }

    #[test]
    fn shards_stay_small_and_balanced() {
        let mut map = ShardedMap::default();
        for number in 0..SHARDS as u128 * 1_000 {
            let key = xxhash_rust::xxh3::xxh3_128(&number.to_le_bytes());
            map.insert(key, ());
        }
        let largest = map.shards.iter().map(FixedHashMap::len).max();
        assert!(
            largest.is_some_and(|entries| entries < 1_300),
            "{largest:?}"
        );

        // Sequential keys, such as a slab allocates.
        let mut map = ShardedMap::default();
        for number in 0..SHARDS as u64 * 1_000 {
            map.insert(number, ());
        }
        let largest = map.shards.iter().map(FixedHashMap::len).max();
        assert!(
            largest.is_some_and(|entries| entries < 2_000),
            "{largest:?}"
        );
    }
}
