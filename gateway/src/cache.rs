//! A bounded cache with approximate LRU eviction.

use std::hash::Hash;

use grid_core::FixedHashMap;
use parking_lot::RwLock;

use crate::shards::{SHARDS, Shards};

/// A smaller cache has one shard: it is mostly read, and one of its values may exceed a shard's part of the bytes.
const SHARDED_CAPACITY_MIN: usize = 16_384;

/// Keeps at most `capacity` values in two generations. Values used since the last rotation are young. When the young generation
/// reaches half of the capacity, it replaces the old one. Entries have no order or expiry. Each shard rotates by itself.
#[derive(Debug)]
pub struct Cache<K, V> {
    generation_entries_max: usize,
    generation_bytes_max: usize,
    bytes_of: fn(&V) -> usize,
    shards: Shards<RwLock<Generations<K, V>>>,
}

#[derive(Debug)]
struct Generations<K, V> {
    young: FixedHashMap<K, V>,
    young_bytes: usize,
    old: FixedHashMap<K, V>,
}

impl<K: Eq + Hash + Copy, V: Clone> Cache<K, V> {
    /// For values of a small, bounded size.
    pub fn new(capacity: usize) -> Self {
        Self::within_bytes(capacity, usize::MAX, |_| 0)
    }

    /// For values whose size users choose. A value of more than half of `bytes_max` is a generation by itself.
    pub fn within_bytes(capacity: usize, bytes_max: usize, bytes_of: fn(&V) -> usize) -> Self {
        let count = if capacity < SHARDED_CAPACITY_MIN {
            1
        } else {
            SHARDS
        };
        Self {
            generation_bytes_max: bytes_max / count / 2,
            bytes_of,
            generation_entries_max: (capacity / count).div_ceil(2).max(1),
            shards: Shards::new(count, || {
                RwLock::new(Generations {
                    young: FixedHashMap::default(),
                    young_bytes: 0,
                    old: FixedHashMap::default(),
                })
            }),
        }
    }

    pub fn get(&self, key: K) -> Option<V> {
        let shard = self.shards.of_key(&key);
        {
            let generations = shard.read();
            let young = generations.young.get(&key);
            if young.is_some() || !generations.old.contains_key(&key) {
                return young.cloned();
            }
        }
        let mut generations = shard.write();
        // Another thread may have moved or replaced the value between the two locks.
        if let Some(value) = generations.young.get(&key) {
            return Some(value.clone());
        }
        let value = generations.old.remove(&key)?;
        self.make_young(&mut generations, key, value.clone());
        Some(value)
    }

    pub fn insert(&self, key: K, value: V) {
        self.make_young(&mut self.shards.of_key(&key).write(), key, value);
    }

    fn make_young(&self, generations: &mut Generations<K, V>, key: K, value: V) {
        if let Some(replaced) = generations.young.remove(&key) {
            generations.young_bytes -= (self.bytes_of)(&replaced);
        }
        let bytes = (self.bytes_of)(&value);
        if generations.young.len() >= self.generation_entries_max
            || generations.young_bytes + bytes > self.generation_bytes_max
        {
            generations.old = std::mem::take(&mut generations.young);
            generations.young_bytes = 0;
        }
        generations.young_bytes += bytes;
        generations.young.insert(key, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_values_are_evicted_by_size_before_the_count_limit() {
        let cache = Cache::within_bytes(1_000, 100, |bytes: &usize| *bytes);
        for key in 0..50 {
            cache.insert(key, 20);
            cache.insert(key, 20);
        }
        let generations = cache.shards.of_key(&0).read();
        let cached = generations.young.values().chain(generations.old.values());
        assert_eq!(cached.sum::<usize>(), 80);
    }

    #[test]
    fn shards_share_the_capacity() {
        let (cache, keys) = (Cache::new(SHARDED_CAPACITY_MIN), 2 * SHARDED_CAPACITY_MIN);
        for key in 0..keys {
            cache.insert(key, key);
        }
        let lengths = cache.shards.each().map(|shard| {
            let generations = shard.read();
            generations.young.len() + generations.old.len()
        });
        assert!(
            (SHARDED_CAPACITY_MIN / 2..=SHARDED_CAPACITY_MIN).contains(&lengths.sum::<usize>())
        );
        assert!((keys - 100..keys).all(|key| cache.get(key) == Some(key)));
    }

    #[test]
    fn memory_is_bounded_and_recently_used_entries_stay() {
        let cache = Cache::new(10);
        cache.insert(0, "used");
        for number in 1..100 {
            cache.insert(number, "passing");
            assert_eq!(cache.get(0), Some("used"), "after {number}");
            let generations = cache.shards.of_key(&0).read();
            assert!(generations.young.len() + generations.old.len() <= 10);
        }
        assert_eq!(cache.get(1), None);
    }
}
