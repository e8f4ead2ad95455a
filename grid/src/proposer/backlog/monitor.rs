//! Periodically measures how much log of this node's replicas waits for the data pump, and updates the [`Backlog`].

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use grid_core::PartitionId;
use tokio_util::sync::CancellationToken;

use super::Backlog;
use crate::health::status::BacklogState;
use crate::jobs::{Job, JobSpec};
use crate::node::replica_table::ReplicaTable;
use crate::platform;

/// Interval between measurements.
const PERIOD: Duration = Duration::from_millis(500);

pub(crate) static JOB: JobSpec = JobSpec::internal(
    "backpressure",
    "measures the log that waits for the database",
);

/// Measures until `stop` is cancelled. Must not run if no pump reads the changes.
pub(crate) async fn run(
    backlog: Arc<Backlog>,
    replica_table: Arc<ReplicaTable>,
    stop: CancellationToken,
    job: Job,
) {
    let mut pumped_before: BTreeMap<PartitionId, u64> = BTreeMap::new();
    let mut checked_at = platform::monotonic_now();
    let mut before = BacklogState::Open;
    while job.next_round(PERIOD, &stop).await {
        let now = platform::monotonic_now();
        let elapsed = now.saturating_duration_since(checked_at);
        checked_at = now;
        let (mut bytes, mut drained, mut led_count, mut replica_count) = (0, 0.0, 0, 0);
        for (partition, member) in replica_table.partitions() {
            replica_count += 1;
            let (applied, pumped) = member
                .replica
                .read(|state| (state.applied_index(), state.pumped_index()));
            let entries = applied.saturating_sub(pumped);
            let waiting = match entries {
                0 => 0,
                _ => member.wal.bytes_after(partition.0, pumped),
            };
            bytes += waiting;
            let pumped_entries = pumped_before
                .insert(partition, pumped)
                .map_or(0, |before| pumped.saturating_sub(before));
            if member.leadership.borrow().is_local {
                led_count += 1;
                // Assume that the drained entries had the same average size as those still waiting.
                drained += pumped_entries as f64 * waiting as f64 / entries.max(1) as f64;
            }
        }
        let drained_per_s = drained / elapsed.as_secs_f64().max(1e-3);
        backlog.update(bytes, drained_per_s as u64, led_count, replica_count);
        let status = backlog.status();
        if status.state != before {
            tracing::warn!(
                state = ?status.state,
                bytes,
                drained_bytes_per_s = status.drained_bytes_per_s,
                "the data pump's backlog has crossed a limit"
            );
            before = status.state;
        }
    }
}
