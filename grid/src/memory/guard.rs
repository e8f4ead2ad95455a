//! Samples a node's memory, notifies the other nodes while it is full, and unloads a replica as the last resort.

use std::sync::Arc;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use tokio_util::sync::CancellationToken;

use super::{MemoryLevel, MemoryStatus, feeds};
use crate::jobs::{Job, JobSpec};
use crate::node::components::Components;
use crate::platform::{self, MemoryReading, monotonic_now};
use crate::replica::member::RaftMember;
use crate::service::wire::SERVICE_MEMORY;

/// The next sample comes before the state can become full at this rate of growth.
const GROWTH_BYTES_PER_MS_MAX: u64 = 500_000;
const SAMPLE_MS_MIN: u64 = 100;
const SAMPLE_MS_MAX: u64 = 1_000;
const NOTIFY_PERIOD: Duration = Duration::from_secs(1);
/// A full node accepts growth again once it is this far below the threshold, in percent of the limit.
const HYSTERESIS_PERCENT: u64 = 2;
/// With fragmentation or many threads, the system charges more than is allocated. At this share the node is full regardless.
const CHARGED_FULL_PERCENT: u64 = 88;
/// At this charged share the process is about to be killed.
const CHARGED_UNLOAD_PERCENT: u64 = 97;
/// A state takes at most about this many times its encoded size. The rest of the process's memory belongs to no replica.
const EXPANSION_MAX: u64 = 12;

pub(crate) static JOB: JobSpec = JobSpec::internal("memory_guard", "watches the node's memory");

/// Runs until `stop` is cancelled.
pub(crate) async fn run(components: Arc<Components>, stop: CancellationToken, job: Job) {
    let memory = &components.resources.memory;
    let mut notified_at: Option<Instant> = None;
    loop {
        feeds::trim(&components).await;
        let mut reading = memory.read();
        if reading.is_charged(CHARGED_FULL_PERCENT - HYSTERESIS_PERCENT) {
            let _ = platform::blocking(platform::release_memory).await;
            reading = memory.read();
        }
        let status = update(&components, reading);
        let is_full = status.level == MemoryLevel::Full;
        if notified_at.map_or(is_full, |at| {
            !is_full || platform::since(at) >= NOTIFY_PERIOD
        }) {
            notify_peers(&components, &status);
            notified_at = is_full.then(monotonic_now);
        }
        if reading.is_exhausted(CHARGED_UNLOAD_PERCENT) {
            unload_largest(&components, &status).await;
        }
        let room = status.full_bytes().saturating_sub(reading.charged_bytes);
        let pause_ms = (room / GROWTH_BYTES_PER_MS_MAX).clamp(SAMPLE_MS_MIN, SAMPLE_MS_MAX);
        if !job.next_round(Duration::from_millis(pause_ms), &stop).await {
            return;
        }
    }
}

fn update(components: &Components, reading: MemoryReading) -> MemoryStatus {
    let memory = &components.resources.memory;
    let (before, copy_bytes) = (memory.status(), memory.copy_bytes());
    let replicas = components.replicas.partitions();
    let loaded = replicas
        .iter()
        .filter(|(_, member)| member.replica.outage().is_none());
    let sizes = loaded.map(|(partition, member)| (*partition, encoded_bytes(member)));
    let mut status = MemoryStatus {
        used_bytes: reading.allocated_bytes,
        limit_bytes: reading.limit_bytes,
        limit_source: reading.source.to_owned(),
        replica_bytes: apportion(
            reading.allocated_bytes.saturating_sub(copy_bytes),
            sizes.collect(),
        ),
        ..before
    };
    status.level = next_level(&status, reading, copy_bytes);
    if status.level != before.level {
        let (level, used_bytes, limit_bytes) =
            (status.level, status.used_bytes, status.limit_bytes);
        tracing::warn!(
            ?level,
            used_bytes,
            limit_bytes,
            limit_source = reading.source,
            "the node's memory level has changed"
        );
    }
    memory.status.lock().clone_from(&status);
    status
}

/// The newest snapshot, and an allowance for the growth since then.
fn encoded_bytes(member: &RaftMember) -> u64 {
    member.snapshots.newest_bytes() + member.replica.replay_cost().bytes()
}

/// Divides `used_bytes` among the replicas in proportion to their encoded sizes.
fn apportion(used_bytes: u64, mut sizes: Vec<(PartitionId, u64)>) -> Vec<(PartitionId, u64)> {
    let sum: u64 = sizes.iter().map(|(_, bytes)| bytes).sum();
    let expansion = (used_bytes as f64 / sum.max(1) as f64).min(EXPANSION_MAX as f64);
    for (_, bytes) in &mut sizes {
        *bytes = (*bytes as f64 * expansion) as u64;
    }
    sizes
}

/// `status` has the previous level. Running copies already occupy the room that is reserved for one.
fn next_level(status: &MemoryStatus, reading: MemoryReading, copy_bytes: u64) -> MemoryLevel {
    let largest = status.largest_bytes().saturating_sub(copy_bytes);
    let margin = |level| {
        if status.level >= level {
            HYSTERESIS_PERCENT
        } else {
            0
        }
    };
    let reaches = |level, bytes| status.used_bytes + status.share(margin(level)) >= bytes;
    if reaches(MemoryLevel::Full, status.full_bytes_with(largest))
        || reading.is_charged(CHARGED_FULL_PERCENT - margin(MemoryLevel::Full))
    {
        MemoryLevel::Full
    } else if reaches(MemoryLevel::Warning, status.warning_bytes_with(largest)) {
        MemoryLevel::Warning
    } else {
        MemoryLevel::Ok
    }
}

fn notify_peers(components: &Arc<Components>, status: &MemoryStatus) {
    // Below that level, a peer may run a build without the service.
    if components
        .current_map()
        .is_none_or(|map| map.rules < components.kind.memory_guard_since())
    {
        return;
    }
    let replicas = status
        .replica_bytes
        .iter()
        .filter(|_| status.level == MemoryLevel::Full);
    let full: Vec<PartitionId> = replicas.map(|(partition, _)| *partition).collect();
    for peer in components.reachable() {
        let (view, full) = (Arc::clone(&components.grid_view), full.clone());
        tokio::spawn(async move {
            view.call::<()>(peer, SERVICE_MEMORY, &full, NOTIFY_PERIOD)
                .await
        });
    }
}

/// Rejecting growth does not help a node that catches up on growth from its absence, or whose limit has fallen.
async fn unload_largest(components: &Components, status: &MemoryStatus) {
    let worthwhile = status
        .replica_bytes
        .iter()
        .filter(|(_, bytes)| *bytes >= status.share(1));
    let largest = worthwhile.max_by_key(|(_, bytes)| *bytes);
    if let Some(member) = largest.and_then(|(partition, _)| components.replicas.get(*partition)) {
        let reason = components.resources.memory.overflow().to_string();
        let _ = platform::blocking(move || member.replica.unload(&reason)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use MemoryLevel::{Full, Ok, Warning};

    #[test]
    fn a_node_warns_at_70_percent_and_is_full_before_the_pump_lacks_room_for_a_copy() {
        for (level, used_bytes, charged_bytes, largest, copies, expected) in [
            (Ok, 69, 80, 5, 0, Ok),
            (Ok, 70, 80, 5, 0, Warning),
            (Warning, 74, 80, 5, 0, Warning),
            (Warning, 75, 80, 5, 0, Full),
            (Full, 73, 80, 5, 0, Full),
            (Full, 72, 80, 5, 0, Warning),
            (Ok, 50, 88, 5, 0, Full),
            (Ok, 55, 60, 30, 0, Full),
            (Ok, 65, 70, 30, 30, Ok),
        ] {
            let reading = MemoryReading {
                allocated_bytes: used_bytes,
                charged_bytes,
                limit_bytes: 100,
                source: "cgroup",
            };
            let status = MemoryStatus {
                level,
                used_bytes,
                limit_bytes: 100,
                reserves_copy: true,
                replica_bytes: vec![(PartitionId(0), largest)],
                ..MemoryStatus::default()
            };
            assert_eq!(next_level(&status, reading, copies), expected, "{status:?}");
        }
    }
}
