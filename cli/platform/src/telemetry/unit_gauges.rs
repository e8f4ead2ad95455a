//! The gauges of deployed units and spaces, for the partitions that a node leads.

use std::collections::{BTreeMap, BTreeSet};

use grid::GridClient;
use grid_core::PartitionId;
use metrics::gauge;
use processing_unit::units::{Answer, Query, UnitStatus};
use processing_unit::{Platform, UnitKind};
use uuid::Uuid;

/// The names of the units in each partition that the node leads. A space is `space NAME`, since a unit may take over its name.
pub(super) type LedUnits = BTreeMap<u32, BTreeSet<String>>;

/// Updates the gauges, and returns the units whose series are current. It reads the local state and sends no query to another
/// node, so it works at every feature level.
pub(super) fn publish(kind: &dyn UnitKind, client: &GridClient<Platform>) -> LedUnits {
    // `home` only routes a query.
    let query = Query::Status { home: Uuid::nil() };
    let mut led = LedUnits::new();
    for partition in client.local_partitions() {
        let answer =
            client.inspect_if_leader(partition, |state| Some(kind.units(state)?.query(&query)));
        let Some(Answer::Status(statuses)) = answer.flatten() else {
            continue;
        };
        for status in statuses {
            let name = if status.is_space {
                publish_space(partition, &status);
                format!("space {}", status.unit)
            } else {
                publish_unit(partition, &status);
                status.unit
            };
            led.entry(partition.0).or_default().insert(name);
        }
    }
    led
}

fn publish_space(partition: PartitionId, status: &UnitStatus) {
    let labels = [
        ("partition", partition.to_string()),
        ("space", status.unit.clone()),
    ];
    let set = |name: &'static str, value: u64| gauge!(name, &labels).set(value as f64);
    let indexes = || status.indexes.values();
    set("grid_space_entries", status.entities);
    set("grid_space_waiting_entries", status.waiting);
    set("grid_space_delayed_entries", status.delayed);
    set("grid_space_leased_entries", status.leased);
    set("grid_space_dead_entries", status.dead);
    set("grid_space_bytes", status.bytes);
    set("grid_space_budget_bytes", status.limits.unit_bytes());
    set(
        "grid_space_unfilled_indexes",
        indexes().map(|index| index.unfilled).sum(),
    );
    set(
        "grid_space_unindexed_entries",
        indexes().map(|index| index.skipped).sum(),
    );
}

fn publish_unit(partition: PartitionId, status: &UnitStatus) {
    let labels = [
        ("partition", partition.to_string()),
        ("unit", status.unit.clone()),
    ];
    let set = |name: &'static str, value: u64| gauge!(name, &labels).set(value as f64);
    set("grid_unit_version", status.version.unwrap_or(0).into());
    set("grid_unit_entities", status.entities);
    set("grid_unit_bytes", status.bytes);
    set("grid_unit_unmigrated_entities", status.unmigrated);
    set("grid_unit_timers", status.timers);
    set("grid_unit_waiting_messages", status.messages);
    set("grid_unit_failed_tasks", status.failed);
    set("grid_unit_waiting_webhooks", status.webhooks);
    let indexes = || status.indexes.values();
    set("grid_unit_budget_bytes", status.limits.unit_bytes());
    set("grid_unit_unmigrated_rows", status.unmigrated_rows);
    set("grid_unit_deleting_rows", status.deleting);
    set("grid_unit_overdue_requests", status.overdue_requests);
    set("grid_unit_open_requests", status.requests);
    set(
        "grid_unit_unfilled_indexes",
        indexes().map(|index| index.unfilled).sum(),
    );
    set(
        "grid_unit_unindexed_rows",
        indexes().map(|index| index.skipped).sum(),
    );
}
