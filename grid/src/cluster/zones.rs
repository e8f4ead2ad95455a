//! Zones whose loss would cost a Raft group its quorum.

use std::collections::BTreeMap;

use grid_core::PartitionId;
use serde::{Deserialize, Serialize};

use super::map::{ClusterMap, META};
use super::plan::Move;

/// A zone that holds so many replicas of some groups that the other zones have no majority.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZoneRisk {
    /// The zone's name.
    pub zone: String,
    /// The affected groups, in ascending order; [`META`] is the cluster map.
    pub groups: Vec<PartitionId>,
}

impl ZoneRisk {
    /// The affected groups in words, such as `4 partitions and the cluster map`.
    #[must_use]
    pub fn groups_in_words(&self) -> String {
        let has_map = self.groups.contains(&META);
        let partitions = match self.groups.len() - usize::from(has_map) {
            0 => None,
            1 => Some("1 partition".to_owned()),
            count => Some(format!("{count} partitions")),
        };
        let map = has_map.then(|| "the cluster map".to_owned());
        let parts: Vec<String> = partitions.into_iter().chain(map).collect();
        parts.join(" and ")
    }
}

impl ClusterMap {
    /// The zones whose loss would cost a group its quorum, by name.
    ///
    /// A zone with a single replica of a group is not listed: it is no worse than the loss of that node.
    #[must_use]
    pub fn zone_risks(&self) -> Vec<ZoneRisk> {
        let mut risks: BTreeMap<&str, Vec<PartitionId>> = BTreeMap::new();
        for (partition, group) in &self.groups {
            let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
            let nodes = group
                .replicas
                .iter()
                .filter_map(|node| self.nodes.get(node));
            for entry in nodes.filter(|entry| !entry.zone.is_empty()) {
                *counts.entry(&entry.zone).or_default() += 1;
            }
            for (zone, count) in counts {
                if count > 1 && 2 * count >= group.replicas.len() {
                    risks.entry(zone).or_default().push(*partition);
                }
            }
        }
        let risk = |(zone, groups): (&str, _)| ZoneRisk {
            zone: zone.to_owned(),
            groups,
        };
        risks.into_iter().map(risk).collect()
    }

    /// The zone risks that the plan `proposed` adds or widens, compared with the plan `current`. Both start from this map.
    #[must_use]
    pub fn added_zone_risks(&self, current: &[Move], proposed: &[Move]) -> Vec<ZoneRisk> {
        let before = self.after(current).zone_risks();
        let mut after = self.after(proposed).zone_risks();
        after.retain(|risk| {
            let known = before.iter().find(|known| known.zone == risk.zone);
            known.is_none_or(|known| known.groups.len() < risk.groups.len())
        });
        after
    }

    /// The placement after these moves. A move that the map already reflects is skipped.
    pub(super) fn after(&self, moves: &[Move]) -> Self {
        let mut map = self.clone();
        for next in moves {
            if let Some(group) = map.groups.get_mut(&next.partition)
                && next.to.is_none_or(|to| !group.replicas.contains(&to))
            {
                group.replicas = next.applied_to(&group.replicas);
            }
        }
        map
    }
}
