//! The trait that each invariant implements, with its input and its error.

use app_rules::{Answer, Query, Reply};
use grid::{Answered, ClusterMap, Executed, GridError, NodeStatus, Read};
use grid_core::{IdempotencyKey, PartitionId, StateHash};

use crate::history::{Committed, History};
use crate::requests::FeedBatch;

/// An event of the run that the invariants check.
pub(crate) enum RunEvent<'a> {
    /// A node applied an entry. Another node may have applied it earlier.
    Applied {
        node: u64,
        partition: PartitionId,
        index: u64,
        entry: Option<&'a [u8]>,
        hash: StateHash,
    },
    /// A node opened a replica, which invalidates earlier events of that partition on that node.
    Opened { node: u64, partition: PartitionId },
    /// A node reported its cluster map.
    Map { node: u64, map: &'a ClusterMap },
    /// A node installed a snapshot.
    Restored {
        node: u64,
        partition: PartitionId,
        index: u64,
        hash: StateHash,
    },
    /// An entry was applied for the first time.
    Committed(&'a Committed),
    /// A client got its reply.
    Executed {
        partition: PartitionId,
        key: IdempotencyKey,
        executed: &'a Executed<Reply>,
        /// The highest log index acknowledged to any client before this request was first sent.
        floor: u64,
    },
    /// Every attempt of a command failed with an error that guarantees it was not executed.
    NotExecuted {
        partition: PartitionId,
        key: IdempotencyKey,
    },
    /// A client got an error.
    Failed(&'a GridError),
    /// A client got the answer to a query.
    Answered {
        partition: PartitionId,
        query: &'a Query,
        read: Read,
        answered: &'a Answered<Answer>,
        floor: u64,
    },
    /// A node reported its status.
    Status { node: u64, status: &'a NodeStatus },
    /// The domains' own invariants were checked on a replica's state.
    Inspected {
        node: u64,
        partition: PartitionId,
        verdict: Result<(), String>,
    },
    /// A change feed delivered a batch.
    FeedDelivered { node: u64, delivered: &'a FeedBatch },
    /// A node was switched off.
    Crashed { node: u64 },
    /// A node stopped by itself. `is_expected` is set if faults were injected into its disk.
    Stopped {
        node: u64,
        reason: &'a str,
        is_expected: bool,
    },
    /// The run has ended: all faults are healed and the cluster is idle.
    Settled { replicas: &'a [ReplicaState] },
}

/// The final position and hashes of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReplicaState {
    pub(crate) node: u64,
    pub(crate) partition: PartitionId,
    pub(crate) index: u64,
    pub(crate) hash: StateHash,
    /// A hash of the whole encoded state.
    pub(crate) digest: StateHash,
}

/// A property that must hold throughout a run.
pub(crate) trait Invariant {
    /// The name that violations are reported under.
    fn name(&self) -> &'static str;

    /// Checks one run event.
    ///
    /// # Errors
    ///
    /// A description of the violation.
    fn check(&mut self, history: &History, run_event: &RunEvent<'_>) -> Result<(), String>;
}

/// A failed invariant check.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{invariant}: {detail}")]
pub struct Violation {
    /// The name of the invariant.
    pub invariant: &'static str,
    /// A description for the person who debugs the run.
    pub detail: String,
}
