//! Gauges that are computed on each scrape, so that they cost nothing between scrapes.
//!
//! The only labels are partitions (at most 256), nodes and halts. Counters and histograms are recorded where their events
//! happen; docs/reference/metrics.md lists all metrics.

use metrics::gauge;

use crate::health::status::{BacklogState, NodeStatus, ReplicaRole, ReplicaStatus};
use crate::memory::MemoryLevel;
use crate::node::components::Components;

/// Sets this node's gauges.
pub(crate) fn publish(components: &Components) {
    let status = components.status();
    publish_node(&status);
    for replica in &status.replicas {
        let has_leader = components.has_live_leader(replica.partition);
        publish_replica(replica, has_leader == Some(true));
    }
    for (partition, member) in components.replicas.partitions() {
        gauge!("grid_proposal_queue_bytes", "partition" => partition.to_string())
            .set(member.admission.waiting_bytes() as f64);
    }
    if let Some(map) = components.current_map() {
        gauge!("grid_cluster_map_epoch").set(map.epoch as f64);
        // For every partition: one whose replicas are all lost has no other series left to alert on.
        for partition in components.layout.iter() {
            gauge!("grid_partition_reachable_replicas", "partition" => partition.to_string())
                .set(components.reachable_replicas(partition) as f64);
        }
    }
    let moving_for = components.local_state.reconciling.lock().moving_for();
    gauge!("grid_moving_seconds").set(moving_for.as_secs_f64());
}

fn flag(value: bool) -> f64 {
    f64::from(u8::from(value))
}

fn publish_node(status: &NodeStatus) {
    gauge!("grid_uptime_seconds").set(status.uptime_ms as f64 / 1_000.0);
    if let Some(start) = status.start {
        let phase = |phase: &'static str, took_ms: u64| {
            gauge!("grid_start_seconds", "phase" => phase).set(took_ms as f64 / 1_000.0);
        };
        phase("log", start.log_ms);
        phase("replicas", start.replicas_ms);
        gauge!("grid_start_replayed_entries").set(start.replayed_entries as f64);
    }
    gauge!("grid_peers_unreachable").set(status.unreachable.len() as f64);
    for link in status.links() {
        let peer = [("peer", link.node_id.to_string())];
        gauge!("grid_peer_link_up", &peer).set(flag(link.is_working));
        gauge!("grid_peer_round_trip_seconds", &peer)
            .set(link.round_trip_us.unwrap_or(0) as f64 / 1e6);
    }
    if let Some(memory) = &status.memory {
        gauge!("grid_memory_used_bytes").set(memory.used_bytes as f64);
        gauge!("grid_memory_limit_bytes").set(memory.limit_bytes as f64);
        gauge!("grid_memory_warning").set(flag(memory.level >= MemoryLevel::Warning));
        gauge!("grid_memory_full").set(flag(memory.level == MemoryLevel::Full));
        for replica in &status.replicas {
            gauge!("grid_replica_memory_bytes", "partition" => replica.partition.to_string())
                .set(memory.bytes_of(replica.partition) as f64);
        }
    }
    let wal = &status.wal;
    gauge!("grid_wal_segments").set(wal.segments as f64);
    gauge!("grid_wal_bytes").set(wal.bytes as f64);
    gauge!("grid_wal_writable").set(flag(wal.writable));
    if let Some(median_us) = wal.usual_sync_us {
        gauge!("grid_wal_usual_fsync_seconds").set(median_us as f64 / 1e6);
    }
    gauge!("grid_backlog_bytes").set(status.backlog.bytes as f64);
    gauge!("grid_backlog_drained_bytes_per_second").set(status.backlog.drained_bytes_per_s as f64);
    let is_open = status.backlog.state == BacklogState::Open;
    gauge!("grid_backlog_slows").set(flag(!is_open));
    gauge!("grid_disk_fit_to_lead").set(flag(wal.trouble.is_none()));
    gauge!("grid_scrub_passes").set(wal.scrub.passes as f64);
    gauge!("grid_scrub_checked_bytes").set(wal.scrub.checked_bytes as f64);
    let damaged = wal.scrub.damaged.iter();
    let unrepaired = damaged.filter(|found| found.repaired_at_ms.is_none());
    gauge!("grid_scrub_damaged_files").set(unrepaired.count() as f64);
    gauge!("grid_wal_slowest_fsync_seconds").set(wal.slowest_sync_us as f64 / 1e6);
    // The partition whose old entries keep the oldest segment; -1 for none.
    gauge!("grid_wal_pinning_partition").set(wal.pinned_by.map_or(-1.0, f64::from));
    if let Some(free) = wal.disk_free_bytes {
        gauge!("grid_disk_free_bytes").set(free as f64);
    }
    if let Some(total) = wal.disk_total_bytes {
        gauge!("grid_disk_bytes").set(total as f64);
    }
}

fn publish_replica(replica: &ReplicaStatus, has_leader: bool) {
    let partition = replica.partition.to_string();
    let set = |name: &'static str, value: f64| {
        gauge!(name, "partition" => partition.clone()).set(value);
    };
    set(
        "grid_replica_leader",
        flag(replica.role == ReplicaRole::Leader && has_leader),
    );
    set("grid_replica_has_leader", flag(has_leader));
    set("grid_replica_term", replica.term as f64);
    set("grid_replica_log_index", replica.last_log_index as f64);
    set("grid_replica_applied_index", replica.applied_index as f64);
    set("grid_replica_pumped_index", replica.pumped_index as f64);
    set("grid_replica_diverged", flag(replica.divergence.is_some()));
    set("grid_replica_unloaded", flag(replica.is_unloaded));
    set(
        "grid_replica_stopped",
        flag(replica.fault.is_some() && !replica.is_unloaded && replica.halt.is_none()),
    );
    if let Some(halt) = &replica.halt {
        let (entry, step) = (halt.index.to_string(), halt.description.clone());
        gauge!("grid_replica_halted", "partition" => partition.clone(), "entry" => entry, "step" => step).set(1.0);
    }
    set("grid_replica_learners", replica.learners.len() as f64);
    set(
        "grid_remembered_commands",
        replica.remembered_commands as f64,
    );
    set(
        "grid_proposal_queue_commands",
        replica.proposal_queue as f64,
    );
    set("grid_letters_waiting", replica.post.letters_waiting as f64);
    set("grid_errands_open", replica.post.errands_open as f64);
    set(
        "grid_errands_given_up",
        replica.post.errands_given_up as f64,
    );
    set("grid_remembered_bytes", replica.remembered_bytes as f64);
    set("grid_feed_bytes", replica.feed_bytes as f64);
    let fullest = replica.largest_entities.first();
    set(
        "grid_entity_budget_used_ratio",
        fullest.map_or(0.0, |size| size.bytes as f64 / size.budget_bytes as f64),
    );
    set(
        "grid_snapshot_failing",
        flag(replica.snapshot_failure.is_some()),
    );
    let snapshot = replica.snapshots.last();
    set(
        "grid_snapshot_bytes",
        snapshot.map_or(0.0, |newest| newest.bytes as f64),
    );
    for follower in &replica.followers {
        let lag = replica
            .last_log_index
            .saturating_sub(follower.matched_index);
        gauge!(
            "grid_replication_lag_entries",
            "partition" => partition.clone(),
            "node" => follower.node_id.to_string()
        )
        .set(lag as f64);
    }
}
