//! The audit trail. With the grid's public key and SQL access, an auditor can verify that the database has exactly the changes
//! that the grid wrote, in their order.
//!
//! ```text
//!   change ──► row ──► hash ─┬─► block, one per transaction ──► hash chain, in the checkpoint's row
//!                            └─► Merkle tree over an interval ──► signed root ──► proof of one change
//! ```
//!
//! An attacker with write access to the database can forge blocks, but not signed roots. Tampering with changes older than the
//! newest trusted root is therefore detected. Later changes are protected only by the hash chain until the next root is signed.
//! docs/reference/audit-format.md describes every format.
//!
//! The trail does not encrypt or repair data, and does not prove that the grid was honest when it wrote.

pub(crate) mod block;
mod canonical;
mod change;
pub(crate) mod cut;
mod hash;
mod key;
mod merkle;
mod proof;
mod prover;
pub(crate) mod signing;
mod statement;
mod tables;
mod verify;

#[cfg(test)]
mod tests;

pub use canonical::{canonical_json, indented_json};
pub use change::AuditedChange;
pub(crate) use hash::sha256;
pub use hash::{Hash, from_hex};
pub use key::{AuditKey, AuditPublicKey, KeyFormatError, Signature};
pub use proof::{CheckedProof, Proof, ProofChange, ProofError, ProofRoot, Subject};
pub use prover::{Prover, prove};
pub use signing::SignError;
pub(crate) use signing::Signing;
pub use statement::{SignedRoot, Statement};
pub use verify::{
    AuditError, Fault, Finding, Gap, PartitionReport, Progress, Report, RestoreBoundary, RootRef,
    VerifyOptions, newest_roots, verify,
};
