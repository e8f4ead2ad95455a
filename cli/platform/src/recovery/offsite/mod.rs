//! Scheduled, encrypted backups in a store: a directory or an S3 bucket.
//!
//! ```text
//!   leaders ─snapshots─► one node ─age─► GRID_ID/TIME/*.age ─read back─► GRID_ID/TIME/contents.json ─► prune
//! ```
//!
//! The decrypted objects are an ordinary [backup directory](super::backup). Apart from the schedule's loop, the code here blocks,
//! and must not run on an async worker.
//!
//! Invariants:
//! * A backup without `contents.json` does not count. That object is written after all others have been read back.
//! * A complete backup is deleted only after a newer one of the same history is complete.
//! * An object that cannot be read or deleted affects only its own backup.
//! * Nodes have no key that decrypts a backup.

pub(crate) mod catalogue;
mod credentials;
mod directory;
pub(crate) mod encryption;
mod responses;
mod retention;
mod s3;
pub(crate) mod schedule;
pub(crate) mod store;
#[cfg(test)]
mod tests;
pub(crate) mod unpack;
mod upload;
