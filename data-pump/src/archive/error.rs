//! Errors from reading the archive, and their remedies.

use grid_core::PartitionId;
use uuid::Uuid;

use super::block::BlockError;
use super::seal::{KeyId, SealError};
use crate::database::explain;

/// Why an operation on the archive failed.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The database is unreachable or rejected a query. Retry, or see its error message.
    #[error("the database failed: {}", explain(.0))]
    Database(#[from] sqlx::Error),
    /// The database has no archive. An older build wrote it, or no pump has written to it.
    #[error("the database has no archive of a grid's log")]
    NoArchive,
    /// The checkpoints name more than one grid. An operator must investigate.
    #[error("the database holds partitions of different grids: {0} and {1}")]
    TwoGrids(Uuid, Uuid),
    /// There is no starting point at or before the target. Choose a later target.
    #[error(
        "partition {partition} has no archived state at or before {wanted}, and its log does not begin there; {earliest}"
    )]
    TooEarly {
        partition: PartitionId,
        /// The requested target, formatted for display.
        wanted: String,
        /// A description of the earliest archived snapshot.
        earliest: String,
    },
    /// Entries are missing. Choose a target before the gap, or at or after the next archived snapshot.
    #[error(
        "partition {partition}: the entries from {first_missing} to {last_missing} are not in the archive"
    )]
    Gap {
        partition: PartitionId,
        /// Log index of the first missing entry.
        first_missing: u64,
        /// Log index of the last missing entry.
        last_missing: u64,
    },
    /// A required part is encrypted with a key that is unavailable. Supply the ticket key of the grid that wrote it.
    #[error(
        "the archive of partition {partition} is sealed with the key {key}, which was not provided"
    )]
    NoKey {
        partition: PartitionId,
        /// ID of the missing key.
        key: KeyId,
    },
    /// A block is damaged, or a newer build wrote it. Restore the database from its own backup.
    #[error(
        "partition {partition}: the block of entries {first_index} to {last_index} cannot be used: {source}"
    )]
    Block {
        partition: PartitionId,
        /// Log index of the block's first entry.
        first_index: u64,
        /// Log index of the block's last entry.
        last_index: u64,
        source: BlockError,
    },
    /// A snapshot is damaged, or a newer build wrote it. Restore the database from its own backup.
    #[error("partition {partition}: the state archived at entry {index} cannot be used: {what}")]
    Base {
        partition: PartitionId,
        /// The snapshot's log index.
        index: u64,
        /// Why the snapshot is unusable.
        what: String,
    },
    /// Replay produced a different state hash than the grid did. The entries were altered, or this build applies them
    /// differently. Use the build that wrote them.
    #[error(
        "partition {partition}: applying entry {index} gives a state that differs from the grid's"
    )]
    Differs {
        partition: PartitionId,
        /// Log index at which the mismatch was detected.
        index: u64,
    },
    /// An entry cannot be applied. Use the build that wrote it.
    #[error("partition {partition}: {source}")]
    Apply {
        partition: PartitionId,
        /// Why applying the entry failed.
        source: grid_core::ApplyError,
    },
    /// This build panics on an entry that the grid applied.
    #[error(
        "partition {partition}: applying entry {index} panicked in the step {step:?}: {message}. Restore with the build that \
         wrote the entry or a fixed one, or to an earlier time with --until"
    )]
    Panicked {
        partition: PartitionId,
        /// The entry's log index.
        index: u64,
        /// The part of the entry that was running.
        step: grid_core::directives::Step,
        /// The panic's message.
        message: String,
    },
    /// Blocks must be rewritten, and cannot be encrypted.
    #[error(
        "leaving entries out needs the ticket key, to encrypt the archive; name it with --keys, or add --keep-all"
    )]
    CannotSeal,
    /// The tables cannot be migrated, which is necessary before rows are reverted.
    #[error(transparent)]
    Schema(#[from] crate::schema::SchemaError),
    /// The rebuilt state violates a domain invariant.
    #[error("partition {partition}: the state violates an invariant: {what}")]
    Broken {
        partition: PartitionId,
        /// The violated invariant.
        what: String,
    },
    /// Nodes of the old grid are connected from these addresses.
    #[error(
        "the database's grid is running: its nodes are connected from {}. For a rehearsal, add --staging, which only reads the \
         database. Otherwise stop all old nodes; the sessions of a lost machine end within about a minute",
        .0.join(", ")
    )]
    GridRunning(Vec<String>),
    /// A pump wrote to the database during the restore. Stop the old grid, and try again.
    #[error(
        "the checkpoint of partition {0} has moved meanwhile: the old grid still runs; stop it"
    )]
    Moved(PartitionId),
    /// The thread that loads the snapshot or applies entries ended unexpectedly. This is a bug.
    #[error("the restore of partition {0} has ended by itself")]
    Ended(PartitionId),
}

impl ArchiveError {
    /// Whether a block could not be decrypted because its key is unavailable.
    pub(super) fn is_missing_key(&self) -> bool {
        matches!(
            self,
            Self::Block {
                source: BlockError::Seal(SealError::OtherKey(_)),
                ..
            }
        )
    }

    /// Whether a later retry may succeed without operator action.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Database(_))
    }
}
