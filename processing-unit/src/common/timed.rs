//! A store of values that each belong to an entity and have at most one deadline.

use std::fmt::Debug;
use std::ops::RangeInclusive;
use std::sync::Arc;

use grid_core::{CodecError, ShardedMap, Slot, SlotMap, Timestamp};
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use crate::common::deadlines::Deadlines;
use crate::common::named::Named;
use crate::common::slots::{Entities, SlotsView, remove_and_free, restore_slot};
use crate::common::weight::logical_size;
use crate::domain::Domain;

/// The owning entity, which determines the slot, and the value's ID within that entity.
pub type Key = (Uuid, Uuid);

/// A value of [`DeadlineMap`], which may have a deadline.
pub trait HasDeadline:
    Clone + Debug + Serialize + DeserializeOwned + Send + Sync + 'static
{
    /// The next deadline.
    fn due(&self) -> Option<Timestamp>;
}

/// Invariant: `due` has the deadline of each value in `slots`, and `bytes` the logical size of each entity in them.
#[derive(Debug)]
pub struct DeadlineMap<T> {
    slots: SlotMap<Entities<Key, Named<T>>>,
    pub due: Deadlines<Key>,
    bytes: ShardedMap<Uuid, u64>,
}

impl<T: HasDeadline> Default for DeadlineMap<T> {
    fn default() -> Self {
        Self {
            slots: SlotMap::default(),
            due: Deadlines::default(),
            bytes: ShardedMap::default(),
        }
    }
}

fn key_range(entity: Uuid) -> RangeInclusive<Key> {
    (entity, Uuid::nil())..=(entity, Uuid::max())
}

impl<T: HasDeadline> DeadlineMap<T> {
    pub fn get(&self, key: Key) -> Option<&T> {
        let slot = self.slots.get(Slot::of(key.0))?;
        slot.get(&key).map(|stored| &stored.0)
    }

    /// An entity's values, in key order.
    pub fn of(&self, entity: Uuid) -> impl DoubleEndedIterator<Item = (Key, &T)> {
        let slot = self.slots.get(Slot::of(entity)).into_iter();
        let all = slot.flat_map(move |slot| slot.range(key_range(entity)));
        all.map(|(key, stored)| (*key, &stored.0))
    }

    /// At most `limit` keys of an entity, from `first` on.
    pub fn keys_from(&self, first: Key, limit: usize) -> Vec<Key> {
        let slot = self.slots.get(Slot::of(first.0)).into_iter();
        let all = slot.flat_map(|slot| slot.range(first..=(first.0, Uuid::max())));
        all.map(|(key, _)| *key).take(limit).collect()
    }

    pub fn in_slot(&self, slot: Slot) -> impl Iterator<Item = &T> {
        let all = self.slots.get(slot).into_iter().flatten();
        all.map(|(_, stored)| &stored.0)
    }

    pub fn all(&self) -> impl Iterator<Item = &T> {
        self.slots
            .iter()
            .flat_map(|(_, slot)| slot.values())
            .map(|stored| &stored.0)
    }

    /// Inserts or replaces a value.
    pub fn put(&mut self, key: Key, value: T) {
        self.unindex(key);
        self.due.extend(value.due().map(|at| (at, key)));
        *self.bytes.get_or_insert_with(key.0, || 0) += logical_size(&(key, &value));
        let slot = self.slots.get_mut(Slot::of(key.0));
        slot.insert(key, Arc::new(Named(value)));
    }

    pub fn remove(&mut self, key: Key) {
        if self.unindex(key) {
            remove_and_free(self.slots.get_mut(Slot::of(key.0)), &key);
        }
    }

    /// Takes a value out of `due` and `bytes`, and returns whether it exists.
    fn unindex(&mut self, key: Key) -> bool {
        let Some((due, bytes)) = self
            .get(key)
            .map(|value| (value.due(), logical_size(&(key, value))))
        else {
            return false;
        };
        match self.bytes.get_mut(&key.0) {
            Some(total) if *total > bytes => *total -= bytes,
            _ => drop(self.bytes.remove(&key.0)),
        }
        if let Some(at) = due {
            self.due.remove(&(at, key));
        }
        true
    }

    /// The value with the earliest deadline. The caller must put it back with a later deadline, or remove it.
    pub fn first_due(&self) -> Option<(Key, T)> {
        let (_, key) = self.due.first()?;
        Some((*key, self.get(*key)?.clone()))
    }
}

impl<T: HasDeadline> Domain for DeadlineMap<T> {
    fn view(&self) -> Box<dyn SlotsView> {
        Box::new(self.slots.clone())
    }

    fn restore_slot<'a>(&mut self, slot: Slot, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let rest = restore_slot(&mut self.slots, slot, bytes)?;
        let all = self.slots.get(slot).into_iter().flatten();
        let due = all.filter_map(|(key, stored)| Some((stored.0.due()?, *key)));
        self.due.extend(due);
        for (key, stored) in self.slots.get(slot).into_iter().flatten() {
            *self.bytes.get_or_insert_with(key.0, || 0) += logical_size(&(key, &stored.0));
        }
        Ok(rest)
    }

    fn bytes_of(&self, _: Slot, entity: Uuid) -> u64 {
        self.bytes.get(&entity).copied().unwrap_or(0)
    }
}

/// Implements `Domain` for a type whose state is the [`DeadlineMap`] in one field.
#[macro_export]
macro_rules! timed_domain {
    ($Space:ident.$field:ident) => {
        $crate::common::deadlines::scheduled_by!($Space.$field.due);

        impl $crate::domain::Domain for $Space {
            fn view(&self) -> Box<dyn $crate::common::slots::SlotsView> {
                self.$field.view()
            }

            fn restore_slot<'a>(
                &mut self,
                slot: grid_core::Slot,
                bytes: &'a [u8],
            ) -> Result<&'a [u8], grid_core::CodecError> {
                self.$field.restore_slot(slot, bytes)
            }

            fn bytes_of(&self, slot: grid_core::Slot, entity: uuid::Uuid) -> u64 {
                self.$field.bytes_of(slot, entity)
            }
        }
    };
}

pub use timed_domain;
