//! A domain's index of deadlines, in which the deadlines of single entities can be suspended.
//!
//! An entity is suspended when an operator skips one of its deadlines that panicked; see [`crate::suspension`].

use std::collections::{BTreeMap, BTreeSet};

use grid_core::Timestamp;
use uuid::Uuid;

/// Identifies an object that has a deadline.
pub trait DeadlineKey: Copy + Ord {
    /// The entity that owns the object.
    fn entity(self) -> Uuid;
}

impl DeadlineKey for Uuid {
    fn entity(self) -> Uuid {
        self
    }
}

/// The owning entity, and the object's ID within it.
impl DeadlineKey for (Uuid, Uuid) {
    fn entity(self) -> Uuid {
        self.0
    }
}

/// An ordered set of deadlines. Those of a suspended entity can still be inserted and removed, but never come first.
#[derive(Debug)]
pub struct Deadlines<K> {
    active: BTreeSet<(Timestamp, K)>,
    suspended: BTreeMap<Uuid, BTreeSet<(Timestamp, K)>>,
}

impl<K> Default for Deadlines<K> {
    fn default() -> Self {
        Self {
            active: BTreeSet::new(),
            suspended: BTreeMap::new(),
        }
    }
}

impl<K: DeadlineKey> Deadlines<K> {
    fn set_of(&mut self, key: K) -> &mut BTreeSet<(Timestamp, K)> {
        let suspended = self.suspended.get_mut(&key.entity());
        suspended.unwrap_or(&mut self.active)
    }

    pub fn insert(&mut self, deadline: (Timestamp, K)) {
        self.set_of(deadline.1).insert(deadline);
    }

    pub fn extend(&mut self, deadlines: impl IntoIterator<Item = (Timestamp, K)>) {
        for deadline in deadlines {
            self.insert(deadline);
        }
    }

    pub fn remove(&mut self, deadline: &(Timestamp, K)) {
        self.set_of(deadline.1).remove(deadline);
    }

    pub fn first(&self) -> Option<&(Timestamp, K)> {
        self.active.first()
    }

    pub fn pop_first(&mut self) -> Option<(Timestamp, K)> {
        self.active.pop_first()
    }

    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.first().map(|(at, _)| *at)
    }

    pub fn next_deadline_entity(&self) -> Option<Uuid> {
        self.first().map(|(_, key)| key.entity())
    }

    /// Suspends or resumes all deadlines of an entity. Suspending scans the whole index.
    pub fn set_suspended(&mut self, entity: Uuid, is_suspended: bool) {
        if is_suspended {
            let deadlines = self
                .active
                .extract_if(.., |(_, key)| key.entity() == entity);
            self.suspended.entry(entity).or_default().extend(deadlines);
        } else if let Some(deadlines) = self.suspended.remove(&entity) {
            self.active.extend(deadlines);
        }
    }

    pub fn is_suspended(&self, entity: Uuid) -> bool {
        self.suspended.contains_key(&entity)
    }

    /// Suspended deadlines count too.
    pub fn is_empty(&self) -> bool {
        self.active.is_empty() && self.suspended.values().all(BTreeSet::is_empty)
    }

    /// Whether a deadline of the entity would have fired by now, if it were not suspended.
    pub fn is_overdue(&self, entity: Uuid, now: Timestamp) -> bool {
        let first = self.suspended.get(&entity).and_then(BTreeSet::first);
        first.is_some_and(|(at, _)| *at <= now)
    }

    fn all(&self) -> BTreeSet<&(Timestamp, K)> {
        let suspended = self.suspended.values().flatten();
        self.active.iter().chain(suspended).collect()
    }
}

/// Ignores suspensions, so that an index equals one that is rebuilt from the state.
impl<K: DeadlineKey> PartialEq for Deadlines<K> {
    fn eq(&self, other: &Self) -> bool {
        match self.suspended.is_empty() && other.suspended.is_empty() {
            true => self.active == other.active,
            false => self.all() == other.all(),
        }
    }
}

/// Gives a space the methods that the dispatcher needs to schedule it, from the index in one of its fields.
#[macro_export]
macro_rules! scheduled_by {
    ($Space:ident $(.$field:ident)+) => {
        $crate::scheduled_by!(pub(crate) $Space $(.$field)+);
    };
    ($visibility:vis $Space:ident $(<$Parameter:ident>)? $(.$field:ident)+) => {
        impl $(<$Parameter>)? $Space $(<$Parameter>)? {
            $visibility fn next_deadline(&self) -> Option<grid_core::Timestamp> {
                self$(.$field)+.next_deadline()
            }

            $visibility fn next_deadline_entity(&self) -> Option<uuid::Uuid> {
                self$(.$field)+.next_deadline_entity()
            }

            $visibility fn set_suspended(&mut self, entity: uuid::Uuid, is_suspended: bool) {
                self$(.$field)+.set_suspended(entity, is_suspended);
            }
        }
    };
}

pub use scheduled_by;
