//! The errors of requests, administrative operations and node startup, and how a caller should handle each.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// The maximum size of an encoded command, in bytes. It fits into one frame together with the entries that are sent with it.
pub(crate) const COMMAND_BYTES_MAX: usize = 48 << 20;

/// The reason why a command or a query failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GridError {
    /// The partition has no leader, or the leader was not reached before the deadline. The command was
    /// definitely not applied. Retry with the same key.
    #[error("the partition has no reachable leader")]
    Unavailable,
    /// The deadline passed after the command was sent, so it may or may not have been applied. Retry with the
    /// same key to find out.
    #[error("no answer before the deadline; the outcome is unknown")]
    OutcomeUnknown,
    /// The partition's queue is full. Retry with the same key after the given time.
    #[error("the partition is overloaded")]
    Overloaded {
        /// The delay before the retry, in milliseconds.
        retry_after_ms: u64,
    },
    /// The idempotency key was used for a different request. Do not retry.
    #[error("the idempotency key was used for another request")]
    IdempotencyConflict,
    /// The partition's space does not support the request, because the client and the node have different versions.
    #[error("the partition does not understand the request")]
    Malformed,
    /// No such partition or replica. Do not retry.
    #[error("no such partition")]
    UnknownPartition,
    /// The command is too large for the log entries that replicas exchange. It was not applied.
    #[error(
        "the command has more than {COMMAND_BYTES_MAX} bytes when it is encoded: send it in parts"
    )]
    CommandTooLarge,
    /// The answer does not fit a frame between nodes.
    #[error("the answer has more than 64 MiB: ask for less, such as a smaller page")]
    AnswerTooLarge,
    /// The command was already applied with this key, and its large reply is no longer stored. It was not applied again.
    #[error(
        "the request was already executed, and its large reply is no longer kept: read the current state instead"
    )]
    ReplyDropped,
}

impl GridError {
    /// Whether the same request with the same key may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(
            self,
            Self::Unavailable | Self::OutcomeUnknown | Self::Overloaded { .. }
        )
    }
}

/// The reason why an administrative operation failed. After `Unreachable`, `TimedOut` or `Failed` it may still have had an effect.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum OperationError {
    /// The node has no replica of the partition. See `grid partition show`.
    #[error("the node holds no replica of the partition")]
    NotHeld,
    /// The replica is the leader, so there is no better source to rebuild it from.
    #[error("the replica leads its partition; give the leadership to another node first")]
    Leads,
    /// The partition currently has no leader. Retry.
    #[error("the partition has no leader just now")]
    NoLeader,
    /// The replica has diverged from the others, so its state must not be copied. Rebuild it.
    #[error("the replica differs from the others; rebuild it")]
    Diverged,
    /// The node is rebuilding another replica. Retry when that is done.
    #[error("the node rebuilds another replica just now")]
    Busy,
    /// The node cannot be reached. Retry, or check the node.
    #[error("node {node} cannot be reached")]
    Unreachable {
        /// The node's ID.
        node: u64,
    },
    /// The operation timed out. Retry.
    #[error("the operation timed out")]
    TimedOut,
    /// Any other failure, with its description. Retry.
    #[error("{0}")]
    Failed(String),
}

impl OperationError {
    /// Whether the same operation may succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::NotHeld | Self::Leads | Self::Diverged => false,
            Self::NoLeader
            | Self::Busy
            | Self::Unreachable { .. }
            | Self::TimedOut
            | Self::Failed(_) => true,
        }
    }
}

/// The reason why a node did not start. Nothing was changed on disk unless the message says so.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The data directory belongs to another grid or node.
    #[error("{path} belongs to {found}, this node is {expected}; choose another data directory")]
    ForeignData {
        /// The file that records the directory's owner.
        path: PathBuf,
        /// The grid or node that owns the directory.
        found: String,
        /// The grid or node that tried to start.
        expected: String,
    },
    /// The data directory was written by an older version, before grids had a cluster map.
    #[error(
        "{path} has format {found}, this build needs {supported}; start the grid anew, from the database \
         if it has one"
    )]
    OlderFormat {
        /// The file that records the format version.
        path: PathBuf,
        /// The directory's format version.
        found: u32,
        /// The format version that this build needs.
        supported: u32,
    },
    /// The node was removed from the grid, and its data directory is obsolete. Empty the directory to join again.
    #[error("node {node} was removed from the grid; to join again, give it an empty directory")]
    Removed {
        /// The node's ID.
        node: u64,
    },
    /// The disk lacks WAL records that the node has acknowledged: all or part of it was restored from an older copy.
    #[error(
        "the disk is older than the one the grid knows: node {node} had {known} log records, here are {found}; \
         put the newer disk back; or give the node an empty directory, and it gets copies from the others; or, \
         where no other has them, write {known} into {} to continue without the missing records", forgo.display()
    )]
    OlderDisk {
        /// The node's ID.
        node: u64,
        /// The number of WAL records that other nodes know this node to have written.
        known: u64,
        /// The number of WAL records according to this disk.
        found: u64,
        /// The file that an operator writes to accept the loss of the missing records.
        forgo: PathBuf,
    },
    /// The grid uses a higher feature level than this build supports. Start the node with a newer build.
    #[error(
        "the grid is at feature level {followed}, but this build supports only up to {known}; start the node with a \
         newer build"
    )]
    OlderBuild {
        /// The grid's feature level.
        followed: u16,
        /// The highest feature level of this build.
        known: u16,
    },
    /// The data directory was written by a newer version.
    #[error("{path} has format {found}, this build reads up to {supported}; use a newer build")]
    NewerFormat {
        /// The file that records the format version.
        path: PathBuf,
        /// The directory's format version.
        found: u32,
        /// The newest format version that this build reads.
        supported: u32,
    },
    /// The WAL or a snapshot is damaged beyond a torn tail. The message names the file and offset.
    #[error(
        "stored data is damaged: {0}; move the directory away and let the node rejoin its peers"
    )]
    Damaged(String),
    /// An operating system call failed.
    #[error("{what}: {source}")]
    Io {
        /// The operation that failed.
        what: String,
        /// The system's error.
        source: std::io::Error,
    },
    /// The consensus library did not start.
    #[error("a Raft group did not start: {0}")]
    Raft(String),
    /// The options contradict each other.
    #[error("{0}")]
    Options(String),
}

/// Waits for a fatal failure and returns its reason. Never returns if the sender is dropped without reporting one.
pub(crate) async fn await_reason(mut failure: watch::Receiver<Option<String>>) -> String {
    let reason = failure.wait_for(Option::is_some).await;
    match reason.ok().and_then(|reason| reason.clone()) {
        Some(reason) => reason,
        None => std::future::pending().await,
    }
}
