//! Inclusion proofs. A proof shows that a signed root covers one change, to a verifier who trusts only the grid's key.
//!
//! A proof is a JSON document with the change's fields, the Merkle path from its leaf to the root, and the signed statement.
//! Checking it needs SHA-256 and Ed25519, but no database.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::change::AuditedChange;
use super::hash::{Hash, from_hex};
use super::key::AuditPublicKey;
use super::merkle::root_of_path;
use super::statement::{SignedRoot, Statement};
use crate::database::explain;
use crate::pump::ChangePosition;

/// The value of a proof's `format` field.
pub(super) const FORMAT: &str = "spacegrid-proof-1";
/// A longer path would imply a tree of more than 2^64 leaves.
const PATH_MAX: usize = 64;

/// Selects the change to prove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The change that wrote a row. `query` selects its partition, log index and `seq`, given `id` as `$1`.
    Row { query: &'static str, id: Uuid },
    /// Any change, by its log position.
    Change(ChangePosition),
}

/// Why a proof could not be created, or is invalid.
#[derive(Debug, thiserror::Error)]
pub enum ProofError {
    /// The database is unreachable or rejected a query. Retry, or see its error message.
    #[error("{}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// The change is not in the database. The pump may not have written it yet.
    #[error("the database has no such change; the pump may not have written it yet")]
    Unknown,
    /// The change predates the audit trail, or retention has dropped its month.
    #[error("{0} is in no block: it is from before the audit trail, or was dropped for its age")]
    NoBlock(ChangePosition),
    /// No signed root covers the change yet. Retry after `pump.audit_root_interval_s`. Signing requires an audit key.
    #[error(
        "{0} is under no signed root yet: ask again after pump.audit_root_interval_s (60 s), and see \
         `grid audit key` whether the grid signs at all"
    )]
    NotSigned(ChangePosition),
    /// The stored row, blocks and root are inconsistent. Run `grid audit verify`.
    #[error("{0} cannot be proved: {1}; see `grid audit verify`")]
    Broken(ChangePosition, &'static str),
    /// The document is not a well-formed proof.
    #[error("this is no proof: {0}")]
    Format(String),
    /// The Merkle path or the signature does not match: the document was altered, or was never valid.
    #[error("the proof is WRONG: {0}")]
    Wrong(&'static str),
    /// The proof is consistent, but is signed by an untrusted key.
    #[error("the proof is WRONG: it is signed by key {found}, which is not the key to be trusted")]
    ForeignKey {
        /// ID of the key that signed the proof.
        found: String,
    },
}

/// The change that a proof covers. The fields are those of [`AuditedChange`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProofChange {
    pub partition: i32,
    pub log_index: i64,
    pub seq: i32,
    pub at_ms: i64,
    pub kind: String,
    pub entity: Uuid,
    /// Canonical JSON as a string, which is hashed verbatim.
    pub payload: String,
}

/// The JSON form of a signed root. The fields are those of [`Statement`], with hashes in hexadecimal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProofRoot {
    pub grid_id: Uuid,
    pub partition: i32,
    pub number: i64,
    pub first_leaf: i64,
    pub leaves: i64,
    pub first_block: i64,
    pub last_block: i64,
    pub last_index: i64,
    pub root: String,
    pub chain: String,
    pub previous: String,
    pub signed_at_ms: i64,
    pub public_key: String,
    pub signature: String,
}

/// A proof, as written to a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Proof {
    /// Always `spacegrid-proof-1`.
    pub format: String,
    /// The change whose inclusion is proved.
    pub fact: ProofChange,
    /// The change's position among the root's leaves, starting at 0.
    pub leaf_index: i64,
    /// The sibling hashes from the leaf to the root, in hexadecimal.
    pub path: Vec<String>,
    /// The signed root that covers the change.
    pub root: ProofRoot,
}

/// The contents of a proof that passed verification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CheckedProof {
    /// The change that was proved.
    pub fact: ProofChange,
    /// ID of the grid that signed the root.
    pub grid_id: Uuid,
    /// When the root was signed, in milliseconds since the Unix epoch.
    pub signed_at_ms: i64,
    /// ID of the signing key.
    pub key_id: String,
}

impl From<&SignedRoot> for ProofRoot {
    fn from(root: &SignedRoot) -> Self {
        let statement = &root.statement;
        Self {
            grid_id: statement.grid_id,
            partition: statement.partition,
            number: statement.number,
            first_leaf: statement.first_leaf,
            leaves: statement.leaves,
            first_block: statement.first_block,
            last_block: statement.last_block,
            last_index: statement.last_index,
            root: hex::encode(statement.root),
            chain: hex::encode(statement.chain),
            previous: hex::encode(statement.previous),
            signed_at_ms: statement.signed_at_ms,
            public_key: root.public_key.to_string(),
            signature: hex::encode(root.signature),
        }
    }
}

impl ProofRoot {
    /// Decodes the signed root, without verifying its signature.
    ///
    /// # Errors
    /// [`ProofError::Format`] if a hash, the key or the signature is not hexadecimal or has the wrong length.
    pub fn read(&self) -> Result<SignedRoot, ProofError> {
        let wrong = |what: &str| ProofError::Format(format!("{what} is not hexadecimal"));
        let hash = |text: &str, what| from_hex(text).ok_or_else(|| wrong(what));
        Ok(SignedRoot {
            statement: Statement {
                grid_id: self.grid_id,
                partition: self.partition,
                number: self.number,
                first_leaf: self.first_leaf,
                leaves: self.leaves,
                first_block: self.first_block,
                last_block: self.last_block,
                last_index: self.last_index,
                root: hash(&self.root, "root.root")?,
                chain: hash(&self.chain, "root.chain")?,
                previous: hash(&self.previous, "root.previous")?,
                signed_at_ms: self.signed_at_ms,
            },
            public_key: self
                .public_key
                .parse()
                .map_err(|_| wrong("root.public_key"))?,
            signature: from_hex(&self.signature).ok_or_else(|| wrong("root.signature"))?,
        })
    }
}

impl Proof {
    /// Parses a proof from JSON, without verifying it.
    ///
    /// # Errors
    /// [`ProofError::Format`].
    pub fn parse(text: &str) -> Result<Self, ProofError> {
        serde_json::from_str(text).map_err(|error| ProofError::Format(error.to_string()))
    }

    /// Verifies the Merkle path and the signature, and that the signing key is one of the trusted `keys`.
    ///
    /// # Errors
    /// [`ProofError::Format`], [`ProofError::Wrong`], [`ProofError::ForeignKey`].
    pub fn check(&self, keys: &[AuditPublicKey]) -> Result<CheckedProof, ProofError> {
        if self.format != FORMAT {
            return Err(ProofError::Format(format!("its format is not {FORMAT}")));
        }
        let root = self.root.read()?;
        let statement = &root.statement;
        let path: Option<Vec<Hash>> = self.path.iter().map(|hash| from_hex(hash)).collect();
        let path = path.filter(|path| path.len() <= PATH_MAX).ok_or_else(|| {
            ProofError::Format("path holds something else than hashes".to_owned())
        })?;
        let fact = &self.fact;
        let leaf = AuditedChange {
            partition: fact.partition,
            log_index: fact.log_index,
            seq: fact.seq,
            at_ms: fact.at_ms,
            kind: &fact.kind,
            entity: fact.entity,
            payload: &fact.payload,
        }
        .leaf();
        let leaf_index = u64::try_from(self.leaf_index).ok();
        let found = leaf_index
            .zip(u64::try_from(statement.leaves).ok())
            .and_then(|(leaf_index, leaves)| root_of_path(leaf, leaf_index, leaves, &path));
        if found != Some(statement.root) || fact.partition != statement.partition {
            return Err(ProofError::Wrong("the fact is not under the root"));
        }
        if !root.is_signed() {
            return Err(ProofError::Wrong("the signature does not fit"));
        }
        if !keys.contains(&root.public_key) {
            let found = root.public_key.id();
            return Err(ProofError::ForeignKey { found });
        }
        Ok(CheckedProof {
            fact: fact.clone(),
            grid_id: statement.grid_id,
            signed_at_ms: statement.signed_at_ms,
            key_id: root.public_key.id(),
        })
    }
}
