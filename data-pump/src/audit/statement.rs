//! The statement that the audit key signs: a Merkle root over a range of a partition's changes.

use uuid::Uuid;

use super::hash::{Hash, sha256};
use super::key::{AuditKey, AuditPublicKey, Signature};

read_by_name! {
    /// A Merkle root over the changes since the previous root, and the metadata that is signed with it.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Statement {
        /// ID of the grid that signed the root.
        pub grid_id: Uuid,
        /// The partition that emitted the changes.
        pub partition: i32,
        /// The root's sequence number within the partition: consecutive, starting at 1.
        pub number: i64,
        /// Number of the partition's changes before those that this root covers.
        pub first_leaf: i64,
        /// Number of changes that this root covers.
        pub leaves: i64,
        /// Number of the first block covered.
        pub first_block: i64,
        /// Number of the last block covered.
        pub last_block: i64,
        /// Log index of the last change covered.
        pub last_index: i64,
        /// The Merkle root.
        pub root: Hash,
        /// The last block's chain hash.
        pub chain: Hash,
        /// Hash of the previous statement; all zeros for the first.
        pub previous: Hash,
        /// When the root was signed, in milliseconds since the Unix epoch, by the signing node's clock.
        pub signed_at_ms: i64,
    }
}

impl Statement {
    /// The text that is signed.
    #[must_use]
    pub fn text(&self) -> String {
        format!(
            "spacegrid-root-1\ngrid {}\npartition {}\nnumber {}\nfirst_leaf {}\nleaves {}\nfirst_block {}\n\
             last_block {}\nlast_index {}\nroot {}\nchain {}\nprevious {}\nsigned_at_ms {}\n",
            self.grid_id,
            self.partition,
            self.number,
            self.first_leaf,
            self.leaves,
            self.first_block,
            self.last_block,
            self.last_index,
            hex::encode(self.root),
            hex::encode(self.chain),
            hex::encode(self.previous),
            self.signed_at_ms
        )
    }

    /// The hash that the next statement stores in `previous`.
    #[must_use]
    pub fn hash(&self) -> Hash {
        sha256(&[self.text().as_bytes()])
    }

    pub(crate) fn sign(self, key: &AuditKey) -> SignedRoot {
        let signature = key.sign(self.text().as_bytes());
        SignedRoot {
            statement: self,
            public_key: key.public(),
            signature,
        }
    }
}

/// A statement with its signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignedRoot {
    /// The signed content.
    pub statement: Statement,
    /// The key that the signature claims to be from.
    pub public_key: AuditPublicKey,
    /// The signature over the statement's text.
    pub signature: Signature,
}

impl SignedRoot {
    /// Whether the signature is valid for `public_key`. The caller must still check that this key is trusted.
    #[must_use]
    pub fn is_signed(&self) -> bool {
        self.public_key
            .verifies(self.statement.text().as_bytes(), &self.signature)
    }
}
