//! The entities that were seen to be large, so that a status lists the largest without walking a whole partition.
//!
//! The list is not replicated state: it decides no outcome, and is rebuilt by a restore.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use uuid::Uuid;

/// An entity is watched from this fraction of its budget on: 64 KiB of the default.
const WATCHED_FROM_DIVISOR: u64 = 2_048;
/// When more are watched, the emptier half is dropped.
const WATCHED_MAX: usize = 1_024;

/// Entities with the millionths of their budget that they had used when they were last seen.
#[derive(Debug, Default)]
pub struct WatchList(BTreeMap<Uuid, u64>);

impl WatchList {
    /// Records an entity's current size, unless it is too small to be listed.
    pub fn note(&mut self, entity: Uuid, bytes: u64, budget_bytes: u64) {
        if bytes == 0 || bytes < budget_bytes / WATCHED_FROM_DIVISOR {
            return;
        }
        self.0.insert(entity, used_millionths(bytes, budget_bytes));
        if self.0.len() > WATCHED_MAX {
            let mut all: Vec<_> = std::mem::take(&mut self.0).into_iter().collect();
            all.sort_by_key(|(_, share)| Reverse(*share));
            self.0.extend(all.into_iter().take(WATCHED_MAX / 2));
        }
    }

    /// The `limit` fullest entities, each with its bytes and its budget as `measure` gives them now.
    pub fn fullest(
        &self,
        limit: usize,
        measure: impl Fn(Uuid) -> (u64, u64),
    ) -> Vec<(Uuid, (u64, u64))> {
        let sizes = self.0.keys().map(|entity| (*entity, measure(*entity)));
        let mut sizes: Vec<_> = sizes.filter(|(_, (bytes, _))| *bytes > 0).collect();
        sizes.sort_by_key(|(_, (bytes, budget_bytes))| {
            Reverse(used_millionths(*bytes, *budget_bytes))
        });
        sizes.truncate(limit);
        sizes
    }
}

const fn used_millionths(bytes: u64, budget_bytes: u64) -> u64 {
    bytes.saturating_mul(1_000_000) / budget_bytes
}
