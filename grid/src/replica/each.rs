//! Answers one query for many partitions of this node, for lists that span the grid.

use std::any::Any;
use std::time::Duration;

use grid_core::PartitionId;
use grid_core::erased::AnyValue;

use crate::node::replica_table::ReplicaTable;
use crate::platform::monotonic_now;
use crate::service::wire::Freshness;

/// After this long, the remaining partitions are left to the caller, which queries them concurrently.
const WORK_MAX: Duration = Duration::from_millis(100);
/// The task yields this often, so that commands do not wait behind a list.
const YIELD_PERIOD: Duration = Duration::from_micros(250);

impl ReplicaTable {
    /// Returns a linearizable answer for each partition whose lease this node holds right now, and `None` for the others.
    pub(crate) async fn answer_each(
        &self,
        partitions: &[PartitionId],
        query: &(dyn Any + Send + Sync),
    ) -> Vec<Option<AnyValue>> {
        metrics::counter!("grid_query_batches_total").increment(1);
        let mut yielded_at = monotonic_now();
        let deadline = yielded_at + WORK_MAX;
        let mut answers = Vec::with_capacity(partitions.len());
        for partition in partitions {
            let now = monotonic_now();
            let member = self
                .get(*partition)
                .filter(|member| now < deadline && member.group.holds_lease());
            answers.push(match member {
                // Under the lease, the local state has every acknowledged write.
                Some(member) => member
                    .answer(query, Freshness::Stale, deadline)
                    .await
                    .ok()
                    .map(|read| read.answer),
                None => None,
            });
            if now.saturating_duration_since(yielded_at) > YIELD_PERIOD {
                tokio::task::yield_now().await;
                yielded_at = monotonic_now();
            }
        }
        answers
    }
}
