//! Predicts the nodes' memory under a placement, for the replica planner and the autoscaler. Pure.

use std::collections::BTreeMap;

use grid_core::PartitionId;

use super::map::{ClusterMap, META};
use crate::memory::{CEILING_PERCENT, MemoryStatus};
use crate::node_id::NodeId;

/// An optional move leaves its target this far below the warning, in percent of the limit, so that the replica can stay there.
const MARGIN_PERCENT: u64 = 7;

/// The nodes' memory reports. A node without one, such as that of an older build, counts as having room.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Capacity {
    nodes: BTreeMap<NodeId, MemoryStatus>,
    /// The mean of the estimates for each partition's replicas.
    partitions: BTreeMap<PartitionId, u64>,
}

/// One node's predicted memory.
pub(super) struct Usage<'a> {
    status: &'a MemoryStatus,
    bytes: u64,
    largest_bytes: u64,
}

impl Usage<'_> {
    pub(super) fn is_over_warning(&self) -> bool {
        self.bytes >= self.status.warning_bytes_with(self.largest_bytes)
    }

    /// Whether moving a replica away would make a noticeable difference.
    pub(super) fn is_relieved_by(&self, bytes: u64) -> bool {
        self.is_over_warning() && bytes >= self.status.share(1) / 10
    }

    /// Whether a replica fits at all. The node may become full, so that an equal node can replace a full one.
    pub(super) fn fits(&self, bytes: u64) -> bool {
        bytes == 0
            || (!self.status.has_overflowed
                && self.bytes + bytes <= self.status.share(CEILING_PERCENT))
    }

    pub(super) fn fits_easily(&self, bytes: u64) -> bool {
        self.fits(bytes)
            && self.bytes + bytes <= target_bytes_max(self.status, self.largest_bytes.max(bytes))
    }
}

/// The most memory that an optional move may leave in use on its target.
fn target_bytes_max(status: &MemoryStatus, largest_bytes: u64) -> u64 {
    status
        .warning_bytes_with(largest_bytes)
        .saturating_sub(status.share(MARGIN_PERCENT))
}

impl Capacity {
    /// Of two reports from one node, the later counts.
    pub(crate) fn of(reports: impl IntoIterator<Item = (NodeId, MemoryStatus)>) -> Self {
        let mut nodes = BTreeMap::new();
        nodes.extend(reports);
        let mut sums: BTreeMap<PartitionId, (u64, u64)> = BTreeMap::new();
        for (partition, bytes) in nodes
            .values()
            .flat_map(|status: &MemoryStatus| &status.replica_bytes)
        {
            let (sum, count) = sums.entry(*partition).or_default();
            (*sum, *count) = (*sum + bytes, *count + 1);
        }
        let means = sums
            .into_iter()
            .map(|(partition, (sum, count))| (partition, sum / count));
        Self {
            nodes,
            partitions: means.collect(),
        }
    }

    pub(super) fn bytes_of(&self, partition: PartitionId) -> u64 {
        self.partitions.get(&partition).copied().unwrap_or(0)
    }

    /// The memory of one replica of every partition.
    pub(super) fn state_bytes(&self) -> u64 {
        self.partitions.values().sum()
    }

    pub(super) fn has_overflowed(&self, node: NodeId, group: PartitionId) -> bool {
        group != META
            && self
                .nodes
                .get(&node)
                .is_some_and(|status| status.has_overflowed)
    }

    /// Each node's memory once the replicas are where `map` wants them.
    pub(super) fn usage(&self, map: &ClusterMap) -> BTreeMap<NodeId, Usage<'_>> {
        let empty = |status| Usage {
            status,
            bytes: MemoryStatus::other_bytes(status),
            largest_bytes: 0,
        };
        let mut all: BTreeMap<_, _> = self
            .nodes
            .iter()
            .map(|(node, status)| (*node, empty(status)))
            .collect();
        for (partition, group) in &map.groups {
            for node in &group.replicas {
                if let Some(usage) = all.get_mut(node) {
                    let own = Some(usage.status.bytes_of(*partition)).filter(|bytes| *bytes > 0);
                    let bytes = own.unwrap_or_else(|| self.bytes_of(*partition));
                    usage.bytes += bytes;
                    usage.largest_bytes = usage.largest_bytes.max(bytes);
                }
            }
        }
        all
    }

    /// The fewest nodes like the smallest current one that hold all replicas within `fill_percent` of [`target_bytes_max`].
    /// A replica that exceeds that size gets a node of its own, because more nodes would not help it.
    pub(super) fn nodes_needed(&self, replicas: u32, fill_percent: u64) -> u32 {
        let Some(node) = self.nodes.values().min_by_key(|status| status.limit_bytes) else {
            return 0;
        };
        // Memory outside the replicas, such as that of connections, must not make the room vanish.
        let other_bytes = node.other_bytes().min(node.share(25));
        let mut sizes: Vec<u64> = self.partitions.values().copied().collect();
        sizes.sort_unstable_by(|one, other| other.cmp(one));
        let is_enough = |count: &usize| {
            // Each node's bytes, and its first and therefore largest replica.
            let mut nodes = vec![(0, 0); *count];
            sizes.iter().all(|&bytes| {
                nodes.sort_unstable();
                nodes
                    .iter_mut()
                    .take(replicas as usize)
                    .all(|(used, largest)| {
                        (*used, *largest) = (*used + bytes, bytes.max(*largest));
                        *used == *largest
                            || *used + other_bytes
                                <= target_bytes_max(node, *largest) / 100 * fill_percent
                    })
            })
        };
        let nodes_max = sizes.len() * replicas as usize;
        (replicas as usize..nodes_max)
            .find(is_enough)
            .unwrap_or(nodes_max) as u32
    }
}
