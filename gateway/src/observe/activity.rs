//! A gateway's recent activity, for the console: request totals, connections, and the entities with the most commands.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use uuid::Uuid;

use crate::shards::Shards;

/// The limit on entities that a shard counts between two readings. Once it is full, further entities are ignored: a hot entity is among the
/// first to appear.
const COUNTED_MAX: usize = 1_024;
/// The limit on entities that one reading reports.
const HOTTEST_MAX: usize = 10;

/// One reading of a gateway's activity.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// The requests since the start that failed through the service's own fault.
    pub failed: u64,
    /// The requests since the start that were rejected for another reason, such as a conflict or a rate limit.
    pub rejected: u64,
    /// The latency histogram of all requests since the start that did not fail, as in [`crate::ServedRequests::latency_buckets`].
    pub latency_buckets: Vec<(u32, u64)>,
    /// The open WebSocket connections.
    pub connections: u64,
    /// The entities with the most commands since the previous reading: ID, kind and count.
    pub hottest: Vec<(Uuid, &'static str, u64)>,
}

type Counts = BTreeMap<Uuid, (&'static str, u64)>;

/// Sharded by thread, because an on-sale's commands all name one entity.
#[derive(Debug, Default)]
pub struct CommandCounts(Shards<Mutex<Counts>>);

impl CommandCounts {
    pub fn add(&self, entity: Uuid, kind: &'static str) {
        let mut counts = self.0.of_thread().lock();
        if let Some((_, count)) = counts.get_mut(&entity) {
            *count += 1;
        } else if counts.len() < COUNTED_MAX {
            counts.insert(entity, (kind, 1));
        }
    }

    pub(crate) fn take_hottest(&self) -> Vec<(Uuid, &'static str, u64)> {
        let mut totals = Counts::new();
        for shard in self.0.each() {
            let counts = std::mem::take(&mut *shard.lock());
            for (id, (kind, count)) in counts {
                totals.entry(id).or_insert((kind, 0)).1 += count;
            }
        }
        let mut hottest: Vec<_> = totals
            .into_iter()
            .map(|(id, (kind, count))| (id, kind, count))
            .collect();
        hottest.sort_by_key(|(.., count)| std::cmp::Reverse(*count));
        hottest.truncate(HOTTEST_MAX);
        hottest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hot_entity_is_found_among_many_cold_ones() {
        let counts = CommandCounts::default();
        for cold in 1..=10 * COUNTED_MAX as u128 {
            counts.add(Uuid::from_u128(cold), "other");
            if cold % 20 == 0 {
                counts.add(Uuid::max(), "event");
            }
        }
        assert_eq!(counts.0.of_thread().lock().len(), COUNTED_MAX);
        std::thread::scope(|threads| {
            threads.spawn(|| counts.add(Uuid::max(), "event"));
        });
        let hottest = counts.take_hottest();
        assert_eq!(
            (hottest.len(), hottest[0]),
            (HOTTEST_MAX, (Uuid::max(), "event", 513))
        );
        assert_eq!(counts.take_hottest(), []);
    }
}
