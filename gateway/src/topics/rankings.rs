//! Lets concurrent takers share one comparison of all partitions, so that a take reads one partition however many there are.
//!
//! A ranking is only a hint: each taker checks its partition, and compares them all if that fails.
//!
//! A *taker* is a `space_take` request, which removes or leases the first matching entry of a space in index order. A *ranking*
//! lists the partitions whose first entries tied for the lowest (best) indexed values.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use grid_core::PartitionId;
use parking_lot::Mutex;
use tokio::time::Instant;

/// The longest time for which competing takers can overlook a better entry.
const LIFETIME: Duration = Duration::from_millis(100);
const RANKINGS_MAX: usize = 1_024;

/// The sort key (*rank*) of a partition's first matching entry, and that partition. A rank is the entry's indexed values, then 8
/// bytes for its order of arrival.
pub(crate) type Offer = (Vec<u8>, PartitionId);

fn values_of(rank: &[u8]) -> &[u8] {
    &rank[..rank.len().saturating_sub(size_of::<u64>())]
}

#[derive(Debug, Default)]
pub(crate) struct Ranking {
    /// The lowest indexed values.
    values: Vec<u8>,
    /// The partitions that had an entry with those values.
    partitions: VecDeque<PartitionId>,
    expires_at: Option<Instant>,
}

impl Ranking {
    pub(crate) fn new(sorted: &[Offer], now: Instant) -> Self {
        let values = sorted.first().map(|offer| values_of(&offer.0));
        let best = sorted
            .iter()
            .filter(|offer| Some(values_of(&offer.0)) == values);
        Self {
            values: values.unwrap_or_default().to_vec(),
            partitions: best.map(|offer| offer.1).collect(),
            expires_at: Some(now + LIFETIME),
        }
    }

    /// The next partition to try, round robin to spread the load; `None` if the ranking is empty or has expired.
    pub(crate) fn suggest(&mut self, now: Instant) -> Option<PartitionId> {
        let partition = self.partitions.pop_front()?;
        self.partitions.push_back(partition);
        (Some(now) < self.expires_at).then_some(partition)
    }

    /// Whether the partition's offer is still among the best. If not, the partition gets no further turn.
    pub(crate) fn confirm(&mut self, partition: PartitionId, offer: Option<&Offer>) -> bool {
        let is_best = offer.is_some_and(|offer| values_of(&offer.0) <= self.values.as_slice());
        if !is_best {
            self.partitions.retain(|other| *other != partition);
        }
        is_best
    }
}

/// The rankings, by a hash of the takers' space, filter and roles.
#[derive(Debug, Default)]
pub(crate) struct Rankings(Mutex<BTreeMap<u64, Arc<Mutex<Ranking>>>>);

impl Rankings {
    /// Returns the shared ranking, and whether another taker is using it.
    pub(crate) fn join(&self, hash: u64) -> (Arc<Mutex<Ranking>>, bool) {
        let mut all = self.0.lock();
        if all.len() >= RANKINGS_MAX {
            all.clear();
        }
        let ranking = all.entry(hash).or_default();
        let is_contended = Arc::strong_count(ranking) > 1;
        (Arc::clone(ranking), is_contended)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn competing_takers_alternate_among_the_partitions_with_the_lowest_values() {
        let all = Rankings::default();
        let first = all.join(7);
        assert!(!first.1 && all.join(7).1 && !all.join(8).1);
        drop(first);
        assert!(!all.join(7).1, "a lone taker keeps the exact order");

        let offer = |value: u8, arrival: u8, partition: u32| {
            (
                vec![value, 0, 0, 0, 0, 0, 0, 0, arrival],
                PartitionId(partition),
            )
        };
        let now = Instant::now();
        let mut ranking = Ranking::new(&[offer(1, 2, 5), offer(1, 3, 4), offer(2, 1, 6)], now);
        for partition in [5, 4, 5, 4] {
            assert_eq!(ranking.suggest(now), Some(PartitionId(partition)));
        }
        assert!(ranking.confirm(PartitionId(4), Some(&offer(1, 9, 4))));
        assert!(!ranking.confirm(PartitionId(5), Some(&offer(2, 4, 5))));
        assert_eq!(ranking.suggest(now), Some(PartitionId(4)));
        assert_eq!(ranking.suggest(now + LIFETIME), None);
        assert!(!ranking.confirm(PartitionId(4), None));
        assert_eq!(ranking.suggest(now), None);
    }
}
