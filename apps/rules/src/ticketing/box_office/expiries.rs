//! A partition's open holds, in the order in which they expire.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use grid_core::Timestamp;
use uuid::Uuid;

use crate::ids::{EventId, HoldId};

type Expiry = (Timestamp, EventId, HoldId);

/// An ordered set. The holds of one log entry and event expire together, so they share a small set, and an insert rarely searches
/// the large one. Hold IDs are stored as numbers, which have the same order and compare faster.
///
/// Invariant: no inner set is empty.
type Groups = BTreeMap<(Timestamp, EventId), BTreeSet<u128>>;

/// Works like [`Deadlines`](crate::common::deadlines::Deadlines), with faster inserts.
#[derive(Debug, Default)]
pub struct Expiries {
    active: Groups,
    suspended: BTreeMap<Uuid, Groups>,
}

impl Expiries {
    fn groups_of(&mut self, event_id: EventId) -> &mut Groups {
        let suspended = self.suspended.get_mut(&event_id.0);
        suspended.unwrap_or(&mut self.active)
    }

    pub fn insert(&mut self, (at, event_id, hold_id): Expiry) {
        let groups = self.groups_of(event_id);
        let holds = match groups.last_entry() {
            Some(last) if *last.key() == (at, event_id) => last.into_mut(),
            _ => groups.entry((at, event_id)).or_default(),
        };
        holds.insert(hold_id.0.as_u128());
    }

    pub fn remove(&mut self, &(at, event_id, hold_id): &Expiry) {
        if let Entry::Occupied(mut holds) = self.groups_of(event_id).entry((at, event_id)) {
            holds.get_mut().remove(&hold_id.0.as_u128());
            if holds.get().is_empty() {
                holds.remove();
            }
        }
    }

    pub fn first(&self) -> Option<Expiry> {
        let (&(at, event_id), holds) = self.active.first_key_value()?;
        Some((at, event_id, HoldId(Uuid::from_u128(*holds.first()?))))
    }

    pub(super) fn next_deadline(&self) -> Option<Timestamp> {
        self.first().map(|(at, ..)| at)
    }

    pub(super) fn next_deadline_entity(&self) -> Option<Uuid> {
        self.first().map(|(_, event_id, _)| event_id.0)
    }

    pub(super) fn set_suspended(&mut self, entity: Uuid, is_suspended: bool) {
        if is_suspended {
            let own = self.active.extract_if(.., |(_, id), _| id.0 == entity);
            self.suspended.entry(entity).or_default().extend(own);
        } else if let Some(own) = self.suspended.remove(&entity) {
            self.active.extend(own);
        }
    }

    pub(super) fn agrees_with(&self, recounted: &Self) -> bool {
        let all = self.active.iter().chain(self.suspended.values().flatten());
        BTreeMap::from_iter(all).into_iter().eq(&recounted.active)
    }
}
