//! A node's memory report, and the thresholds that the guard and the replica planner share.

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

/// The rest of the limit is for the allocator's overhead, caches, requests, and the work that goes on while memory is full.
const FULL_PERCENT: u64 = 75;
const WARNING_PERCENT: u64 = 70;
/// The state may reach this share of the limit together with a copy of one replica, or with a replica that repairs a partition.
pub(crate) const CEILING_PERCENT: u64 = 85;

/// How close a node is to its memory limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MemoryLevel {
    /// Below the warning.
    #[default]
    Ok,
    /// The node will soon be full.
    Warning,
    /// The node's partitions reject growth.
    Full,
}

/// A node's use of memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemoryStatus {
    /// The guard's assessment.
    pub level: MemoryLevel,
    /// The bytes that the process has allocated.
    pub used_bytes: u64,
    /// The tightest limit on the process.
    pub limit_bytes: u64,
    /// `setting`, `cgroup`, `rlimit`, `machine` or `none`.
    pub limit_source: String,
    /// Whether the node keeps room for a copy of its largest replica, which the data pump needs to catch up.
    pub reserves_copy: bool,
    /// Whether a replica has recently not fitted. The node then gets no new replicas.
    pub has_overflowed: bool,
    /// An estimate of each replica's part of `used_bytes`.
    pub replica_bytes: Vec<(PartitionId, u64)>,
}

impl MemoryStatus {
    /// The use from which the node's partitions reject growth.
    #[must_use]
    pub fn full_bytes(&self) -> u64 {
        self.full_bytes_with(self.largest_bytes())
    }

    /// The estimate for one replica; 0 if the node has not loaded it.
    pub(crate) fn bytes_of(&self, partition: PartitionId) -> u64 {
        let found = self.replica_bytes.iter().find(|(own, _)| *own == partition);
        found.map_or(0, |(_, bytes)| *bytes)
    }

    pub(crate) fn share(&self, percent: u64) -> u64 {
        self.limit_bytes / 100 * percent
    }

    pub(super) fn largest_bytes(&self) -> u64 {
        self.replica_bytes
            .iter()
            .map(|(_, bytes)| *bytes)
            .max()
            .unwrap_or(0)
    }

    /// The memory that no replica accounts for.
    pub(crate) fn other_bytes(&self) -> u64 {
        self.used_bytes
            .saturating_sub(self.replica_bytes.iter().map(|(_, bytes)| bytes).sum())
    }

    pub(super) fn full_bytes_with(&self, largest_bytes: u64) -> u64 {
        let reserve = if self.reserves_copy { largest_bytes } else { 0 };
        self.share(FULL_PERCENT)
            .min(self.share(CEILING_PERCENT).saturating_sub(reserve))
    }

    pub(crate) fn warning_bytes_with(&self, largest_bytes: u64) -> u64 {
        self.full_bytes_with(largest_bytes)
            .saturating_sub(self.share(FULL_PERCENT - WARNING_PERCENT))
    }
}
