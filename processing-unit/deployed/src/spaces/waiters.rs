//! The order in which takes at different gateways get a contended key.
//!
//! Each gateway orders its own waiters, and registers only the first. A free entry is withheld from a waiter while an older one is
//! registered. The partition never grants a lease unasked, so a waiter that has gone costs only [`CLAIM_MS`].

use grid_core::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::messages::Waiter;

/// How long a free entry is withheld for an older waiter.
const CLAIM_MS: u64 = 250;
/// For one space in one partition, at 56 bytes each. Further waiters yield to these, and compete among themselves.
const WAITERS_MAX: usize = 1_024;

/// Snapshots store this type by field position.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Registration {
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

    /// Whether the waiter gets the entry now. If not, it is registered, provided that it has an ID.
    pub(super) fn try_turn(
        &mut self,
        key: Uuid,
        waiter: Waiter,
        is_free: bool,
        now: Timestamp,
    ) -> bool {
        // The first estimate stays, or two waiters of the same age could keep yielding to each other.
        let mut since =
            Timestamp::from_millis(now.as_millis().saturating_sub(waiter.waited_ms.into()));
        if let Some(at) = self.0.iter().position(|other| Some(other.id) == waiter.id) {
            since = self.0.remove(at).since;
        }
        self.0
            .retain(|other| now < other.until && other.claim_by.is_none_or(|end| now < end));
        let is_older = |other: &Registration| other.key == key && other.since < since;
        let has_turn = is_free && !self.0.iter().any(is_older);
        for other in self.0.iter_mut().filter(|other| other.key == key) {
            if has_turn || !is_free {
                other.claim_by = None;
            } else if is_older(other) {
                other.claim_by.get_or_insert(now + CLAIM_MS);
            }
        }
        if !has_turn
            && self.0.len() < WAITERS_MAX
            && let Some(id) = waiter.id
        {
            let until = now + u64::from(waiter.remaining_ms);
            self.0.push(Registration {
                key,
                id,
                since,
                until,
                claim_by: None,
            });
        }
        has_turn
    }
}
