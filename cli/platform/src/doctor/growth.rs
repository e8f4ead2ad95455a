//! Findings about growth: nodes short of memory, entities near their byte budgets, failing snapshots, and the database's size.

use cli_shared::output::with_commas;
use data_pump::verify::DatabaseSize;
use grid::{MemoryLevel, NodeStatus};

use super::finding::{Finding, Severity};
use super::observations::{DatabaseObservation, Observations, node_list};
use crate::status::sizes::{PartitionEntity, WARNING_PERCENT, fullest_first};

const DATABASE_WARNING_PERCENT: u64 = 80;
const DATABASE_CRITICAL_PERCENT: u64 = 95;
/// How far the database's growth is projected.
const FORECAST_DAYS: u64 = 30;
/// A database of unknown capacity is reported once its projected size reaches this.
const UNWATCHED_BYTES_MAX: u64 = 20 << 30;

pub(super) fn check(observed: &Observations, findings: &mut Vec<Finding>) {
    let largest = fullest_first(observed.statuses().map(|(_, status)| status));
    let near = largest
        .iter()
        .filter(|listed| listed.size.percent() >= WARNING_PERCENT);
    findings.extend(near.map(near_budget));
    findings.extend(
        observed
            .statuses()
            .filter_map(|(_, status)| short_of_memory(status)),
    );
    findings.extend(failed_snapshots(observed));
    if let DatabaseObservation::Running { size, .. } = &observed.database {
        findings.extend(size.and_then(growing_database));
    }
}

fn growing_database(size: DatabaseSize) -> Option<Finding> {
    let projected = size.bytes + size.daily_bytes * FORECAST_DAYS;
    let (severity, cause) = match size.capacity_bytes {
        None if projected < UNWATCHED_BYTES_MAX => return None,
        None => (
            Severity::Notice,
            "its capacity is unknown, so it may fill its disk without a warning".to_owned(),
        ),
        Some(capacity) => {
            let percent = size.bytes * 100 / capacity.max(1);
            if percent < DATABASE_WARNING_PERCENT && projected < capacity {
                return None;
            }
            let days = capacity
                .saturating_sub(size.bytes)
                .checked_div(size.daily_bytes);
            let forecast = days.map_or_else(String::new, |days| {
                format!(", and will be full in {days} days")
            });
            (
                Severity::critical_if(percent >= DATABASE_CRITICAL_PERCENT),
                format!(
                    "it has used {percent} % of its {} GiB{forecast}",
                    capacity >> 30
                ),
            )
        }
    };
    let [used, daily] = [size.bytes, size.daily_bytes].map(|bytes| with_commas(bytes >> 20));
    Some(Finding {
        code: "database_growing",
        severity,
        subject: "the database".to_owned(),
        cause,
        evidence: vec![format!("{used} MiB, growing by {daily} MiB a day")],
        action: "state its space in SQL: `UPDATE database_capacity SET gib = N`. If that is \
                 short, enlarge its disk, or lower pump.archive_keep_hours or \
                 pump.retention_changes_days"
            .to_owned(),
    })
}

fn short_of_memory(status: &NodeStatus) -> Option<Finding> {
    let memory = status.memory.as_ref()?;
    let (code, severity, cause) = match memory.level {
        MemoryLevel::Ok => return None,
        MemoryLevel::Warning => (
            "memory_low",
            Severity::Warning,
            "its memory will soon be full",
        ),
        MemoryLevel::Full if status.rules_followed < processing_unit::LEVEL_FAULT_ISOLATION => (
            "memory_full",
            Severity::Critical,
            "its memory is full, and nothing stops further growth before `grid upgrade finish`",
        ),
        MemoryLevel::Full => (
            "memory_full",
            Severity::Critical,
            "its memory is full, so its partitions reject commands that add data",
        ),
    };
    let [used, limit, full] = [memory.used_bytes, memory.limit_bytes, memory.full_bytes()]
        .map(|bytes| with_commas(bytes >> 20));
    let mut evidence = vec![format!(
        "{used} of {limit} MiB ({}) are allocated; the node is full at {full} MiB at the latest",
        memory.limit_source
    )];
    let largest = memory.replica_bytes.iter().max_by_key(|(_, bytes)| bytes);
    evidence.extend(largest.map(|(partition, bytes)| {
        format!(
            "partition {partition} is the largest, with about {} MiB",
            with_commas(bytes >> 20)
        )
    }));
    Some(Finding {
        code,
        severity,
        subject: format!("node {}", status.node_id),
        cause: cause.to_owned(),
        evidence,
        action: "archive ended events and sales, delete units' data, add nodes, or raise the limit (docs/operating/memory.md)".to_owned(),
    })
}

fn near_budget(PartitionEntity { partition, size }: &PartitionEntity) -> Finding {
    let (code, severity, cause) = match size.percent() {
        100.. => (
            "entity_full",
            Severity::Critical,
            "it has reached its byte budget, and rejects additions".to_owned(),
        ),
        percent => (
            "entity_near_budget",
            Severity::Warning,
            format!(
                "it has used {percent} % of its byte budget, and will reject additions at 100 %"
            ),
        ),
    };
    Finding {
        code,
        severity,
        subject: format!("{} {}", size.kind, size.entity),
        cause,
        evidence: vec![format!(
            "{} of {} bytes, in partition {partition}",
            with_commas(size.bytes),
            with_commas(size.budget_bytes)
        )],
        action:
            "finish and archive it, or have a manager raise its budget with `grid call set_budget`"
                .to_owned(),
    }
}

/// One finding for the grid: a full disk fails the snapshots of many partitions at once.
fn failed_snapshots(observed: &Observations) -> Option<Finding> {
    const EVIDENCE_MAX: usize = 8;
    let (mut nodes, mut evidence) = (Vec::new(), Vec::new());
    for (id, status) in observed.statuses() {
        for replica in &status.replicas {
            if let Some(failure) = &replica.snapshot_failure {
                nodes.push(id);
                evidence.push(format!(
                    "partition {} on node {id}: {}",
                    replica.partition, failure.reason
                ));
            }
        }
    }
    nodes.dedup();
    evidence.truncate(EVIDENCE_MAX);
    (!nodes.is_empty()).then(|| Finding {
        code: "snapshot_failed",
        severity: Severity::Warning,
        subject: node_list(&nodes),
        cause: "a snapshot cannot be written or read back, so the log grows, restarts take longer, and backups may fail".to_owned(),
        evidence,
        action: "remove the cause that the evidence names, then `grid snapshot take`; report a snapshot that cannot be decoded \
                 as a bug"
            .to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_database_is_reported_before_it_is_full() {
        for (gib, daily_gib, capacity_gib, expected) in [
            (1_u64, 0_u64, None::<u64>, None),
            (1, 1, None, Some(Severity::Notice)),
            (50, 1, Some(100), None),
            (50, 2, Some(100), Some(Severity::Warning)),
            (80, 0, Some(100), Some(Severity::Warning)),
            (120, 1, Some(100), Some(Severity::Critical)),
        ] {
            let size = DatabaseSize {
                bytes: gib << 30,
                daily_bytes: daily_gib << 30,
                capacity_bytes: capacity_gib.map(|gib| gib << 30),
            };
            let severity = growing_database(size).map(|finding| finding.severity);
            assert_eq!(severity, expected, "{size:?}");
        }
    }
}
