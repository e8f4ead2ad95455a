//! The order in which takes at different gateways get contended entries.
//!
//! Each gateway orders its own waiters for a key or a filter, and registers only the first. One free entry is withheld for each older
//! registration, so a backlog is never held up. The partition grants no lease unasked, so a waiter that has gone costs only a short delay.

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::{Source, Waiter};
use super::rejection::Rejection;
use super::table::Table;
use crate::names::key_of;

/// How long a free entry is withheld for an older waiter.
const KEY_CLAIM_MS: u64 = 250;
/// Shorter, because such a waiter has often been served by another partition.
const FILTER_CLAIM_MS: u64 = 100;
/// For one space in one partition, at 56 bytes each. Further waiters yield to these, and compete among themselves.
const WAITERS_MAX: usize = 1_024;

/// Snapshots store this type by field position.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Registration {
    /// The entry's partition key, or the hash of a filter.
    key: Uuid,
    id: u64,
    since: Timestamp,
    until: Timestamp,
    /// Set once a younger waiter has yielded the free entry.
    claim_by: Option<Timestamp>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Waiters(Vec<Registration>);

impl Waiters {
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Table {
    /// Whether the waiter gets an entry now. If not, it is registered, provided that it has an ID.
    pub(super) fn try_turn(
        &mut self,
        source: &Source,
        waiter: Waiter,
        now: Timestamp,
    ) -> Result<bool, Rejection> {
        let (key, claim_ms) = match source {
            Source::Key(key) | Source::Lock(key) => (key.id, KEY_CLAIM_MS),
            Source::Filter { filter, .. } => {
                let json = serde_json::to_string(filter).unwrap_or_default();
                (key_of(&["spacegrid-filter", &json]), FILTER_CLAIM_MS)
            }
        };
        let rivals = self
            .waiters
            .0
            .iter()
            .filter(|other| other.key == key)
            .count();
        let available = self.count_available(source, rivals + 1, now)?;
        let all = &mut self.waiters.0;
        // The first estimate stays, or two waiters of the same age could keep yielding to each other.
        let mut since =
            Timestamp::from_millis(now.as_millis().saturating_sub(waiter.waited_ms.into()));
        if let Some(at) = all
            .iter()
            .position(|other| other.key == key && Some(other.id) == waiter.id)
        {
            since = all.remove(at).since;
        }
        all.retain(|other| now < other.until && other.claim_by.is_none_or(|end| now < end));
        let older = all
            .iter()
            .filter(|other| other.key == key && other.since < since)
            .count();
        let has_turn = older < available;
        for other in all.iter_mut().filter(|other| other.key == key) {
            if available == usize::from(has_turn) {
                // No entry is left to claim.
                other.claim_by = None;
            } else if other.since < since {
                other.claim_by.get_or_insert(now + claim_ms);
            }
        }
        if !has_turn
            && all.len() < WAITERS_MAX
            && let Some(id) = waiter.id
        {
            let until = now + u64::from(waiter.remaining_ms);
            all.push(Registration {
                key,
                id,
                since,
                until,
                claim_by: None,
            });
        }
        Ok(has_turn)
    }
}
