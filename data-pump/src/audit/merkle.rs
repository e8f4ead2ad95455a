//! Builds and verifies inclusion paths in a Merkle tree over changes, as in RFC 6962.

use processing_unit::merkle::node;

use super::hash::Hash;

/// A Merkle tree with all its nodes, so that many paths cost no more hashing than one.
#[derive(Debug)]
pub(crate) struct Tree {
    /// From the leaves up to the root. A last node without a sibling moves up unchanged.
    levels: Vec<Vec<Hash>>,
}

impl Tree {
    pub(crate) fn new(leaves: Vec<Hash>) -> Self {
        let mut levels = vec![leaves];
        while let Some(level) = levels.last().filter(|level| level.len() > 1) {
            let parents = level.chunks(2).map(|pair| match pair {
                [left, right] => node(left, right),
                alone => alone[0],
            });
            levels.push(parents.collect());
        }
        Self { levels }
    }

    /// The inclusion path of a leaf: the sibling hashes from the leaf up to the root. Returns `None` if `index` is out of range.
    pub(crate) fn path(&self, index: usize) -> Option<Vec<Hash>> {
        self.levels.first()?.get(index)?;
        let levels = self.levels.iter().enumerate();
        let siblings = levels.filter_map(|(height, level)| level.get((index >> height) ^ 1));
        Some(siblings.copied().collect())
    }
}

/// Computes the root from an inclusion path (RFC 9162, 2.1.3.2). Returns `None` if the path does not fit a tree of this size.
pub(crate) fn root_of_path(leaf: Hash, index: u64, leaves: u64, path: &[Hash]) -> Option<Hash> {
    if index >= leaves {
        return None;
    }
    let (mut node_index, mut last) = (index, leaves - 1);
    let mut hash = leaf;
    for other in path {
        if last == 0 {
            return None;
        }
        if node_index % 2 == 1 || node_index == last {
            hash = node(other, &hash);
            while node_index != 0 && node_index.is_multiple_of(2) {
                node_index /= 2;
                last /= 2;
            }
        } else {
            hash = node(&hash, other);
        }
        node_index /= 2;
        last /= 2;
    }
    (last == 0).then_some(hash)
}

#[cfg(test)]
mod tests {
    use processing_unit::merkle::Frontier;
    use proptest::prelude::*;

    use super::super::hash::{from_hex, sha256};
    use super::*;

    /// Computes the root by the recursive definition in RFC 6962.
    fn reference_root(leaves: &[Hash]) -> Hash {
        match leaves {
            [] => sha256(&[]),
            [leaf] => *leaf,
            _ => {
                let (left, right) = leaves.split_at(leaves.len().next_power_of_two() / 2);
                node(&reference_root(left), &reference_root(right))
            }
        }
    }

    fn leaves(count: usize) -> Vec<Hash> {
        (0..count)
            .map(|number| sha256(&[&number.to_be_bytes()]))
            .collect()
    }

    #[test]
    fn the_roots_are_those_of_certificate_transparency() {
        // Test vectors of the reference implementation.
        let inputs: [&[u8]; 3] = [b"", b"\x00", b"\x10"];
        let leaves: Vec<Hash> = inputs.map(|input| sha256(&[&[0], input])).to_vec();
        let root = from_hex("aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77");
        assert_eq!(
            Some(reference_root(&leaves)),
            root,
            "{}",
            hex::encode(reference_root(&leaves))
        );
    }

    proptest! {
        #[test]
        fn every_leaf_has_a_path_and_only_its_own(count in 1_usize..70, other in any::<prop::sample::Index>()) {
            let leaves = leaves(count);
            let root = reference_root(&leaves);
            let mut frontier = Frontier::default();
            for leaf in &leaves {
                frontier.push(*leaf);
            }
            prop_assert_eq!(frontier.root(), root);
            let tree = Tree::new(leaves.clone());
            for index in 0..count {
                let path = tree.path(index).expect("there");
                let found = root_of_path(leaves[index], index as u64, count as u64, &path);
                prop_assert_eq!(found, Some(root));
                let elsewhere = other.index(count);
                if elsewhere != index {
                    let found = root_of_path(leaves[elsewhere], index as u64, count as u64, &path);
                    prop_assert_ne!(found, Some(root));
                    let found = root_of_path(leaves[index], elsewhere as u64, count as u64, &path);
                    prop_assert_ne!(found, Some(root));
                }
            }
            prop_assert_eq!(tree.path(count), None);
        }
    }
}
