//! A bounded cache with approximate LRU eviction.

use std::hash::Hash;

use grid_core::FixedHashMap;
use parking_lot::Mutex;

/// Keeps at most `capacity` values in two generations. Values used since the last rotation are young. When the young generation
/// reaches half of the capacity, it replaces the old one. Entries have no order or expiry.
#[derive(Debug)]
pub struct Cache<K, V> {
    generation_entries_max: usize,
    generation_bytes_max: usize,
    bytes_of: fn(&V) -> usize,
    generations: Mutex<Generations<K, V>>,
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
        Self {
            generation_bytes_max: bytes_max / 2,
            bytes_of,
            generation_entries_max: capacity.div_ceil(2).max(1),
            generations: Mutex::new(Generations {
                young: FixedHashMap::default(),
                young_bytes: 0,
                old: FixedHashMap::default(),
            }),
        }
    }

    pub fn get(&self, key: K) -> Option<V> {
        let mut generations = self.generations.lock();
        if let Some(value) = generations.young.get(&key) {
            return Some(value.clone());
        }
        let value = generations.old.remove(&key)?;
        self.make_young(&mut generations, key, value.clone());
        Some(value)
    }

    pub fn insert(&self, key: K, value: V) {
        self.make_young(&mut self.generations.lock(), key, value);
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
        let generations = cache.generations.lock();
        let cached = generations.young.values().chain(generations.old.values());
        assert_eq!(cached.sum::<usize>(), 80);
    }

    #[test]
    fn memory_is_bounded_and_recently_used_entries_stay() {
        let cache = Cache::new(10);
        cache.insert(0, "used");
        for number in 1..100 {
            cache.insert(number, "passing");
            assert_eq!(cache.get(0), Some("used"), "after {number}");
            let generations = cache.generations.lock();
            assert!(generations.young.len() + generations.old.len() <= 10);
        }
        assert_eq!(cache.get(1), None);
    }
}
