//! Audit blocks. A block holds the hashes of the changes that one pump transaction wrote, and is chained to the previous block.
//!
//! A block lists every audited change of its log entries, also those that the database rejected. A dead-lettered change therefore
//! already has its position in the chain if it is written later. An entry is never split across blocks, so two small integers per
//! entry locate all changes.
//!
//! A block without entries is a *gap*: the database has no changes for its log indexes, because the tables were refilled from the
//! grid's memory. Gaps are chained and signed like other blocks, so they cannot be hidden or forged.

use std::ops::Range;

use uuid::Uuid;

use super::change::AuditedChange;
use super::hash::{HASH_BYTES, Hash, sha256};
use crate::varint::{put_varint, take_varint};

/// Domain separation prefix for the hash of a chain link.
const LINK: &[u8] = &[2];

/// The current end of a partition's hash chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// Number of blocks so far, which is also the last block's number.
    pub(crate) blocks: i64,
    /// Number of changes so far.
    pub leaves: i64,
    /// The last block's chain hash.
    pub(crate) chain: Hash,
}

impl Head {
    /// The head before a partition's first block. Changes up to `base_index` predate the trail and are in no block.
    pub(crate) fn genesis(grid_id: Uuid, partition: i32, base_index: i64) -> Self {
        let text = format!("spacegrid-chain-1\n{grid_id}\n{partition}\n{base_index}\n");
        Self {
            blocks: 0,
            leaves: 0,
            chain: sha256(&[LINK, text.as_bytes()]),
        }
    }

    /// Returns the head after appending `block`.
    pub(crate) fn after(&self, block: &Block) -> Self {
        Self {
            blocks: block.number,
            leaves: block.first_leaf.saturating_add(block.rows()),
            chain: block.link(&self.chain),
        }
    }
}

read_by_name! {
    /// A row of `audit_block`, without its chain hash.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub(crate) struct Block {
        pub(crate) partition: i32,
        /// Sequence number within the partition, starting at 1.
        pub(crate) number: i64,
        /// Number of the partition's changes before this block.
        pub(crate) first_leaf: i64,
        pub(crate) first_index: i64,
        pub(crate) last_index: i64,
        /// Two LEB128 integers per entry: the distance from the previous entry's index (from `first_index` for the first entry), and
        /// the number of changes. A run of changes that follows unaudited ones has four: the distance, 0, the number of
        /// skipped changes, and its own number.
        pub(crate) entries: Vec<u8>,
        /// The concatenated hashes of the changes.
        pub(crate) leaves: Vec<u8>,
    }
}

impl Block {
    /// Builds the block that follows `head` from one transaction's changes, in log order. Returns `None` if there are no changes.
    pub(crate) fn of<'a>(
        head: &Head,
        partition: i32,
        changes: impl Iterator<Item = AuditedChange<'a>>,
    ) -> Option<Self> {
        let mut runs: Vec<(i64, Range<i32>)> = Vec::new();
        let mut leaves = Vec::new();
        for change in changes {
            match runs.last_mut() {
                Some((index, run)) if (*index, run.end) == (change.log_index, change.seq) => {
                    run.end += 1
                }
                _ => runs.push((change.log_index, change.seq..change.seq + 1)),
            }
            leaves.extend_from_slice(&change.leaf());
        }
        let (first_index, last_index) = (runs.first()?.0, runs.last()?.0);
        let mut encoded = Vec::with_capacity(3 * runs.len());
        let (mut before, mut end) = (first_index, 0);
        for (index, run) in runs {
            put_varint(&mut encoded, index.abs_diff(before));
            let skipped = run.start.abs_diff(if index == before { end } else { 0 });
            if skipped > 0 {
                put_varint(&mut encoded, 0);
                put_varint(&mut encoded, u64::from(skipped));
            }
            put_varint(&mut encoded, run.len() as u64);
            (before, end) = (index, run.end);
        }
        Some(Self {
            partition,
            number: head.blocks.saturating_add(1),
            first_leaf: head.leaves,
            first_index,
            last_index,
            entries: encoded,
            leaves,
        })
    }

    /// Builds a gap block after `head`, which records that the database has no changes for this range of log indexes.
    pub(crate) fn gap(head: &Head, partition: i32, first_index: i64, last_index: i64) -> Self {
        Self {
            partition,
            number: head.blocks.saturating_add(1),
            first_leaf: head.leaves,
            first_index,
            last_index,
            entries: Vec::new(),
            leaves: Vec::new(),
        }
    }

    pub(crate) fn is_gap(&self) -> bool {
        self.entries.is_empty() && self.leaves.is_empty()
    }

    /// Number of changes in the block.
    pub(crate) fn rows(&self) -> i64 {
        i64::try_from(self.leaves.len() / HASH_BYTES).unwrap_or(i64::MAX)
    }

    /// Computes this block's chain hash from the previous block's.
    pub(crate) fn link(&self, before: &Hash) -> Hash {
        let text = format!(
            "spacegrid-block-1\n{}\n{}\n{}\n{}\n{}\n{}\n",
            self.partition,
            self.number,
            self.first_leaf,
            self.first_index,
            self.last_index,
            self.rows()
        );
        sha256(&[LINK, before, text.as_bytes(), &self.leaves, &self.entries])
    }

    /// The leaf hashes, in log order.
    pub(crate) fn hashes(&self) -> impl ExactSizeIterator<Item = Hash> {
        self.leaves.as_chunks::<HASH_BYTES>().0.iter().copied()
    }

    /// Decodes each change's position: its log index and its sequence number within the entry. Returns `None` if the block's
    /// fields are inconsistent.
    pub(crate) fn positions(&self) -> Option<Vec<(i64, i32)>> {
        let rows = usize::try_from(self.rows()).ok()?;
        if self.leaves.len() != rows * HASH_BYTES {
            return None;
        }
        if self.is_gap() {
            return (self.first_index <= self.last_index).then(Vec::new);
        }
        let mut positions = Vec::with_capacity(rows);
        let mut encoded = self.entries.as_slice();
        let (mut index, mut end) = (self.first_index, 0_u64);
        while !encoded.is_empty() {
            let step = take_varint(&mut encoded)?;
            let (skipped, changes) = match take_varint(&mut encoded)? {
                0 => (
                    take_varint(&mut encoded).filter(|skipped| *skipped > 0)?,
                    take_varint(&mut encoded)?,
                ),
                changes => (0, changes),
            };
            let is_in_order = match positions.is_empty() {
                true => step == 0,
                false => step > 0 || skipped > 0,
            };
            if changes == 0 || changes > (rows - positions.len()) as u64 || !is_in_order {
                return None;
            }
            index = index.checked_add_unsigned(step)?;
            let start = skipped.checked_add(if step == 0 { end } else { 0 })?;
            end = start.checked_add(changes)?;
            for seq in start..end {
                positions.push((index, i32::try_from(seq).ok()?));
            }
        }
        (index == self.last_index && positions.len() == rows).then_some(positions)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn change_at(log_index: i64, seq: i32) -> AuditedChange<'static> {
        AuditedChange {
            partition: 3,
            log_index,
            seq,
            at_ms: 5,
            kind: "bid_placed",
            entity: Uuid::nil(),
            payload: "{}",
        }
    }

    proptest! {
        #[test]
        fn a_block_stores_the_positions_of_its_changes(
            steps in prop::collection::vec((1_i64..1 << 40, 1_i32..300), 1..40),
            first in 0_i64..1 << 40,
            skipped in prop::collection::vec(0_i32..300, 0..200),
        ) {
            let mut index = first;
            let mut positions = Vec::new();
            for (step, rows) in steps {
                index += step;
                let audited = (0..rows).filter(|seq| !skipped.contains(seq)).chain([rows]);
                positions.extend(audited.map(|seq| (index, seq)));
            }
            let head = Head::genesis(Uuid::nil(), 3, 0);
            let changes = positions.iter().map(|(index, seq)| change_at(*index, *seq));
            let block = Block::of(&head, 3, changes).expect("not empty");
            prop_assert_eq!(block.rows() as usize, positions.len());
            prop_assert_eq!(block.positions(), Some(positions));
        }

        #[test]
        fn any_bytes_are_read_or_refused(entries in prop::collection::vec(any::<u8>(), 0..40), rows in 0_usize..9) {
            let block = Block {
                partition: 1, number: 1, first_leaf: 0, first_index: 5, last_index: 9,
                entries, leaves: vec![0; rows * HASH_BYTES],
            };
            if let Some(positions) = block.positions() {
                prop_assert_eq!(positions.len(), rows);
            }
        }
    }

    #[test]
    fn every_part_of_a_block_is_in_its_link() {
        let head = Head::genesis(Uuid::nil(), 3, 0);
        let block =
            Block::of(&head, 3, [change_at(7, 0), change_at(9, 0)].into_iter()).expect("not empty");
        let link = block.link(&head.chain);
        let changes: [fn(&mut Block); 7] = [
            |block| block.partition += 1,
            |block| block.number += 1,
            |block| block.first_leaf += 1,
            |block| block.first_index += 1,
            |block| block.last_index += 1,
            |block| block.entries[0] += 1,
            |block| block.leaves[40] ^= 1,
        ];
        for (number, change) in changes.into_iter().enumerate() {
            let mut changed = block.clone();
            change(&mut changed);
            assert_ne!(changed.link(&head.chain), link, "{number}");
        }
        assert_ne!(block.link(&Head::genesis(Uuid::nil(), 4, 0).chain), link);
        assert_ne!(block.link(&Head::genesis(Uuid::nil(), 3, 1).chain), link);
    }
}
