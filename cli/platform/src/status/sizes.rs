//! The largest entities of a grid, as its leaders report them.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use grid::NodeStatus;
use grid_core::{EntitySize, PartitionId};
use serde::Serialize;

/// From this share of its budget on, an entity is a finding. The alert `EntityNearItsBudget` has the same threshold.
pub(crate) const WARNING_PERCENT: u64 = 70;

#[derive(Debug, Serialize)]
pub(crate) struct PartitionEntity {
    pub(crate) partition: PartitionId,
    #[serde(flatten)]
    pub(crate) size: EntitySize,
}

/// Each entity once, also while two nodes believe that they lead its partition.
pub(crate) fn fullest_first<'a>(
    nodes: impl Iterator<Item = &'a NodeStatus>,
) -> Vec<PartitionEntity> {
    let mut by_id = BTreeMap::new();
    for replica in nodes.flat_map(|node| &node.replicas) {
        for size in replica.largest_entities.iter().cloned() {
            let partition = replica.partition;
            by_id.insert(size.entity, PartitionEntity { partition, size });
        }
    }
    let mut all: Vec<PartitionEntity> = by_id.into_values().collect();
    all.sort_by_key(|listed| Reverse((listed.size.percent(), listed.size.bytes)));
    all
}
