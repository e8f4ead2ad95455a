//! Leaves stale series out of a scrape: those of replicas that have moved away, and of units that are removed or led elsewhere.
//!
//! The recorder cannot delete a series, and its idle timeout would also delete counters that are merely quiet. So the
//! rendered text is filtered, which covers every metric with a `partition` label, whichever crate records it.

use std::collections::{BTreeMap, BTreeSet};

use grid::{META, NodeId, NodeStatus};

use super::unit_gauges::LedUnits;

/// Exported for every partition of the grid, not only for the local replicas.
const OF_ALL_PARTITIONS: &str = "grid_partition_reachable_replicas";

/// The label values whose series are current.
#[derive(Debug)]
pub(crate) struct LocalReplicas {
    /// The groups that a node holds, each with its followers while the node leads it.
    groups: BTreeMap<u32, BTreeSet<NodeId>>,
    units: LedUnits,
    /// The labels of the current halts.
    halts: Vec<String>,
}

impl LocalReplicas {
    pub(super) fn of(status: &NodeStatus, holds_map: bool, units: LedUnits) -> Self {
        let partitions = status.replicas.iter().map(|replica| {
            let followers = replica.followers.iter().map(|follower| follower.node_id);
            (replica.partition.0, followers.collect())
        });
        let map = holds_map.then(|| (META.0, BTreeSet::new()));
        let groups = partitions.chain(map).collect();
        let halts = status.replicas.iter().filter_map(|replica| {
            let (partition, halt) = (replica.partition, replica.halt.as_ref()?);
            Some(format!(
                "partition=\"{partition}\",entry=\"{}\"",
                halt.index
            ))
        });
        Self {
            groups,
            units,
            halts: halts.collect(),
        }
    }

    /// Prometheus text without the series of other partitions, former followers, former units and resolved halts.
    pub(super) fn retain_current(&self, text: &str) -> String {
        let lines = text.split_inclusive('\n');
        lines.filter(|line| self.is_current(line)).collect()
    }

    fn is_current(&self, line: &str) -> bool {
        let Some((name, labels)) = line.split_once('{').filter(|_| !line.starts_with('#')) else {
            return true;
        };
        if name == "grid_replica_halted" {
            return self.halts.iter().any(|halt| labels.starts_with(halt));
        }
        let Some(partition) = label(labels, "partition").filter(|_| name != OF_ALL_PARTITIONS)
        else {
            return true;
        };
        let space = || label::<String>(labels, "space").map(|name| format!("space {name}"));
        if let Some(unit) = label::<String>(labels, "unit").or_else(space) {
            let units = self.units.get(&partition);
            return units.is_some_and(|units| units.contains(&unit));
        }
        self.groups.get(&partition).is_some_and(|followers| {
            label(labels, "node").is_none_or(|node| followers.contains(&node))
        })
    }
}

/// The value of a label in `a="1",b="2"} 3`.
fn label<T: std::str::FromStr>(labels: &str, name: &str) -> Option<T> {
    labels.split([',', '}']).find_map(|pair| {
        let value = pair.strip_prefix(name)?.strip_prefix('=')?;
        value.trim_matches('"').parse().ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_series_of_local_replicas_and_current_followers_and_units_stay() {
        let local = LocalReplicas {
            halts: Vec::new(),
            groups: [(1, [2].into()), (3, [].into())].into(),
            units: [(1, ["parking".to_owned()].into())].into(),
        };
        let kept = "# TYPE grid_replica_term gauge\n\
                    grid_replica_term{partition=\"1\"} 4\n\
                    grid_replication_lag_entries{partition=\"1\",node=\"2\"} 0\n\
                    grid_partition_reachable_replicas{partition=\"10\"} 3\n\
                    grid_certificate_seconds{certificate=\"node\"} 9\n\
                    grid_unit_bytes{partition=\"1\",unit=\"parking\"} 64\n\
                    grid_unit_fuel_total{unit=\"removed\"} 5\n\
                    grid_wal_bytes 7\n";
        let stale = "grid_replica_term{partition=\"10\"} 4\n\
                     grid_replication_lag_entries{partition=\"1\",node=\"3\"} 8\n\
                     grid_unit_bytes{partition=\"1\",unit=\"removed\"} 64\n\
                     grid_unit_bytes{partition=\"3\",unit=\"parking\"} 64\n\
                     pump_flush_rows_bucket{partition=\"0\",le=\"1\"} 5\n";
        assert_eq!(local.retain_current(&format!("{stale}{kept}")), kept);
    }
}
