//! The hashes of an RFC 6962 Merkle tree, and its root as the tree grows.

use serde::{Deserialize, Serialize};
use serde_bytes::ByteArray;
use sha2::{Digest as _, Sha256};

pub type Hash = [u8; 32];

#[must_use]
pub fn leaf(record: &[u8]) -> Hash {
    let hash = Sha256::new_with_prefix([0]).chain_update(record);
    hash.finalize().into()
}

#[must_use]
pub fn node(left: &Hash, right: &Hash) -> Hash {
    let hash = Sha256::new_with_prefix([1]).chain_update(left);
    hash.chain_update(right).finalize().into()
}

/// An append-only tree that keeps only the hash of each complete subtree, at most 64 in total. Its field names are stored.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Frontier {
    /// From left to right: one for each bit that is set in `leaves`.
    subtrees: Vec<ByteArray<32>>,
    leaves: u64,
}

impl Frontier {
    #[must_use]
    pub const fn leaves(&self) -> u64 {
        self.leaves
    }

    pub fn push(&mut self, leaf: Hash) {
        let unmerged = self.subtrees.len();
        let unmerged = unmerged.saturating_sub(self.leaves.trailing_ones() as usize);
        let merged = self.subtrees.drain(unmerged..);
        let grown = merged.rfold(leaf, |right, left| node(&left, &right));
        self.subtrees.push(ByteArray::new(grown));
        self.leaves += 1;
    }

    /// The root of an empty tree is the hash of the empty string.
    #[must_use]
    pub fn root(&self) -> Hash {
        let subtrees = self.subtrees.iter().rev().map(|hash| hash.into_array());
        let root = subtrees.reduce(|right, left| node(&left, &right));
        root.unwrap_or_else(|| Sha256::digest([]).into())
    }
}
