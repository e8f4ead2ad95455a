//! Stores a desk's requests by number, in blocks of consecutive numbers. A block is the unit of archiving, and of copying on write.

use std::collections::BTreeMap;
use std::sync::Arc;

/// The request numbers in one block. The IDs of stored packs depend on it, so it must never change.
pub const BLOCK_REQUESTS: u32 = 128;

/// Numbers start at 1, and blocks at 0.
pub(super) const fn block_of(number: u32) -> u32 {
    number.saturating_sub(1) / BLOCK_REQUESTS
}

/// Invariants: each block is sorted by number and not empty; `len` counts the values of all blocks.
#[derive(Clone, Debug)]
pub(super) struct Blocks<T> {
    by_block: BTreeMap<u32, Arc<Vec<(u32, T)>>>,
    len: usize,
}

impl<T> Default for Blocks<T> {
    fn default() -> Self {
        Self {
            by_block: BTreeMap::new(),
            len: 0,
        }
    }
}

fn index_of<T>(block: &[(u32, T)], number: u32) -> Result<usize, usize> {
    block.binary_search_by_key(&number, |(known, _)| *known)
}

impl<T: Clone> Blocks<T> {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, number: u32) -> Option<&T> {
        let block = self.by_block.get(&block_of(number))?;
        Some(&block[index_of(block, number).ok()?].1)
    }

    /// Returns the value that was replaced.
    pub(super) fn insert(&mut self, number: u32, value: T) -> Option<T> {
        let block = Arc::make_mut(self.by_block.entry(block_of(number)).or_default());
        match index_of(block, number) {
            Ok(index) => Some(std::mem::replace(&mut block[index].1, value)),
            Err(index) => {
                block.insert(index, (number, value));
                self.len += 1;
                None
            }
        }
    }

    /// Removes the values of one block that `keeps` does not accept, and frees their memory.
    pub(super) fn retain_in(&mut self, block: u32, keeps: impl Fn(&T) -> bool) {
        let before = self.by_block.remove(&block).unwrap_or_default();
        let rest: Vec<_> = before
            .iter()
            .filter(|(_, value)| keeps(value))
            .cloned()
            .collect();
        self.len -= before.len() - rest.len();
        if !rest.is_empty() {
            self.by_block.insert(block, Arc::new(rest));
        }
    }

    /// All values, by ascending number.
    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &T> {
        let all = self.by_block.values().flat_map(|block| block.iter());
        all.map(|(_, value)| value)
    }

    pub(super) fn blocks(&self) -> impl Iterator<Item = u32> {
        self.by_block.keys().copied()
    }

    pub(super) fn in_block(&self, block: u32) -> impl Iterator<Item = &T> {
        let all = self
            .by_block
            .get(&block)
            .into_iter()
            .flat_map(|block| block.iter());
        all.map(|(_, value)| value)
    }
}
