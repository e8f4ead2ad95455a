//! The budget that a node's change feeds share. Without it, each partition would keep a full feed for ten minutes after its rush.

use crate::node::components::Components;

/// The budget, as a multiple of one feed's limit.
const FULL_FEEDS_MAX: usize = 2;
/// Younger changes stay even beyond the budget, for subscribers that reconnect.
const AGE_MS_MIN: u64 = 30_000;

/// Trims the feeds that reach back furthest, until all fit into the budget. Changes that the pump has not written stay, because a
/// replay would take more memory than they do.
pub(super) async fn trim(components: &Components) {
    let (resources, mut replicas) = (&components.resources, components.replicas.partitions());
    let total: usize = replicas
        .iter()
        .map(|(_, member)| member.replica.feed_bytes())
        .sum();
    let budget = resources
        .settings
        .feed_bytes_max
        .saturating_mul(FULL_FEEDS_MAX);
    let mut excess = total.saturating_sub(budget);
    if excess == 0 {
        return;
    }
    let has_pump = resources.memory.status().reserves_copy;
    let before = crate::time::now() - AGE_MS_MIN;
    replicas.sort_by_cached_key(|(_, member)| member.replica.feed_starts_at());
    for (_, member) in replicas {
        let upto_index = match has_pump {
            true => member.replica.read(|state| state.pumped_index()),
            false => u64::MAX,
        };
        let freed = member.replica.trim_feed(excess, upto_index, before);
        excess = excess.saturating_sub(freed);
        if freed > 0 {
            tokio::task::yield_now().await;
        }
    }
}
