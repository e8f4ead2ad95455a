//! The log archive: committed entries and snapshots in the database, from which a grid can be restored after losing all nodes.
//!
//! ```text
//!   writer ───► one transaction: checkpoint, rows, and their log entries as encrypted blocks (block, seal)
//!   archiver ─► periodic snapshots, in the background; then expired data is deleted (snapshots)
//!   reader ───► the last snapshot up to an index, and the blocks after it ─► rebuild ─► the state at that index
//!           └─► check: verifies that the archive is complete and intact
//!   restore ──► rebuild all partitions ─► the greatest consistent cut (cut, consistency) ─► takeover (left_out)
//! ```
//!
//! Invariants:
//! - A partition's blocks reach exactly as far as its rows, because they commit together.
//! - Only applied entries are archived, byte for byte and with their directives, so a replay gives the same state and the same
//!   running hash. Every block is checked against that hash.
//! - A gap in the blocks, left by an older build or a manually moved checkpoint, is never skipped. A later snapshot is archived
//!   soon, and a read across the gap fails.
//!
//! The archive is asynchronous: the grid accepts commands before the database has them. Each transaction records how far ahead the
//! grid was, as far as the pump knew.

mod block;
mod check;
pub(crate) mod chunks;
mod consistency;
mod cut;
mod drain_mark;
mod error;
pub(crate) mod left_out;
pub(crate) mod log_archiver;
mod reader;
mod rebuild;
pub(crate) mod safeguards;
mod seal;
pub(crate) mod snapshots;
mod takeover;
mod target;

#[cfg(test)]
mod tests;

pub use block::BlockError;
pub use check::IntegrityReport;
pub use consistency::TornMessage;
pub use cut::{Cut, MessageHistory, Tear, TearKind};
pub(crate) use drain_mark::{DrainedPositions, unmark_drained};
pub use error::ArchiveError;
pub use left_out::DiscardedTail;
pub(crate) use log_archiver::LogArchiver;
pub use reader::{
    ArchiveExtent, ArchiveReader, ArchivedBlock, ArchivedSnapshot, PartitionExtent,
    PartitionReadiness,
};
pub use rebuild::{Progress, RebuiltPartition, rebuild};
pub use safeguards::{ArchivedSafeguards, Heartbeat};
pub use seal::{ArchiveKey, KeyId, Seal, SealError};
pub use takeover::RestoreRecord;
pub use target::Target;
pub(crate) use target::keys_used;
