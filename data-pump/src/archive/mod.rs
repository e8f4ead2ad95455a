//! The log in the database: committed entries and states, from which the grid can be made anew when none
//! of its nodes is left.
//!
//! ```text
//!   writer ─► its transaction: checkpoint, rows, and the entries they came from, as blocks ([`block`]), sealed ([`seal`])
//!   keeper ─► now and then a whole state, off the writers' way; then what is too old goes ([`bases`])
//!   reader ─► state at or before a place, blocks after it ─► [`rebuild`] ─► the state at that place
//!         └─► [`check`]: whether all of it is what was written
//! ```
//!
//! Invariants: the blocks of a partition reach exactly as far as its rows do, because they commit together;
//! entries are archived as they stand in the log, so that applying them gives the same state and the same
//! running hash, which every block is checked against; a gap in the blocks (a database of an older build, a
//! checkpoint that was moved by hand) is never passed over: a state after it is archived soon, and whoever
//! reads across it is told.
//!
//! What it deliberately does not do: keep a grid from accepting what the database does not have yet. How
//! far the grid was ahead, as far as its pump knew, is written with each transaction.

pub(crate) mod bases;
mod block;
mod check;
pub(crate) mod chunks;
mod drained;
mod error;
mod passage;
mod reader;
mod rebuild;
mod seal;
mod takeover;
mod target;

#[cfg(test)]
mod tests;

pub use block::BlockError;
pub use check::ArchiveLook;
pub(crate) use drained::{DrainedPlaces, unmark_drained};
pub use error::ArchiveError;
pub(crate) use passage::Passage;
pub use reader::{
    ArchiveReach, ArchiveReader, ArchivedBase, ArchivedBlock, PartitionReach, PartitionReadiness,
};
pub use rebuild::{Progress, RebuiltPartition, rebuild};
pub(crate) use seal::Seal;
pub use seal::{ArchiveKey, KeyId, SealError};
pub use takeover::{RestoreRecord, TakeOver};
pub use target::Target;
pub(crate) use target::keys_used;
