//! Invariant `redundancy`: the autoscaler and the balancer never take a replica or a zone away from a partition.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::PartitionId;

use super::check::{Invariant, RunEvent};
use crate::history::History;

#[derive(Default)]
pub(super) struct Redundancy {
    epoch: u64,
    /// The number of zones of each partition's replicas, in the map of that epoch.
    zones: BTreeMap<PartitionId, usize>,
}

impl Invariant for Redundancy {
    fn name(&self) -> &'static str {
        "redundancy"
    }

    fn check(&mut self, _history: &History, run_event: &RunEvent<'_>) -> Result<(), String> {
        let RunEvent::Map { map, .. } = run_event else {
            return Ok(());
        };
        if map.epoch <= self.epoch {
            return Ok(());
        }
        self.epoch = map.epoch;
        for (partition, group) in &map.groups {
            let members = map
                .members()
                .filter(|(node, _)| group.replicas.contains(node));
            let zones: Vec<&str> = members.map(|(_, entry)| entry.zone.as_str()).collect();
            let distinct = zones.iter().collect::<BTreeSet<_>>().len();
            let before = self.zones.insert(*partition, distinct).unwrap_or(0);
            if zones.len() < map.replicas as usize || distinct < before {
                return Err(format!(
                    "partition {partition} was in {before} zones, and is now in {zones:?}: {group:?}"
                ));
            }
        }
        Ok(())
    }
}
