//! The entities of all units in a partition, by slot.
//!
//! A deleted entity leaves its *remains*, which no handler sees. They are freed cell by cell, with a change event for each row.
//! Invariant: an entity and the remains of its predecessors have no row or index entry in common. A late change event therefore
//! never deletes a successor's row from SQL.
//!
//! A *cell* is one key-value pair of an entity: a row, a timer, a row count or an index entry.

use std::collections::BTreeMap;

use grid_core::{Slot, SlotMap};
use imbl::OrdMap;
use uuid::Uuid;

use super::summary::{UnitSummary, footprint};
use crate::json::Json;
use crate::messages::Row;
use crate::names::Address;
pub(super) use crate::store::TaskError;
use crate::store::cell::{self, RowRef};
use crate::store::{Draft, Entity, EntityName, Patch, Totals};

/// The change event or record of a row.
pub(super) fn row_record(of: Address, row: RowRef<'_>, exists: bool) -> Row {
    Row {
        of,
        key: row.key.to_owned(),
        state_version: row.shape.1,
        value: Json::from_checked(if exists { row.value } else { "null" }),
        is_deleted: !exists,
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct SlotEntities {
    pub(super) live: OrdMap<Uuid, Entity>,
    /// For each key, the oldest first.
    pub(super) remains: OrdMap<Uuid, Vec<Entity>>,
    /// The logical size of `live`.
    pub(super) bytes: u64,
}

impl SlotEntities {
    pub(super) fn all_remains(&self) -> impl Iterator<Item = (&Uuid, &Entity)> {
        self.remains
            .iter()
            .flat_map(|(key, all)| all.iter().map(move |one| (key, one)))
    }
}

/// Invariant: `summaries` is derived from `slots`.
#[derive(Debug, Default)]
pub(super) struct Entities {
    slots: SlotMap<SlotEntities>,
    summaries: BTreeMap<String, UnitSummary>,
    /// For a unit without entities.
    empty: UnitSummary,
}

impl Entities {
    pub(super) const fn slots(&self) -> &SlotMap<SlotEntities> {
        &self.slots
    }

    pub(super) fn slot(&self, key: Uuid) -> Option<&SlotEntities> {
        self.slots.get(Slot::of(key))
    }

    pub(super) fn get(&self, key: Uuid) -> Option<&Entity> {
        self.slot(key)?.live.get(&key)
    }

    pub(super) fn remains(&self, key: Uuid) -> &[Entity] {
        let found = self.slot(key).and_then(|slot| slot.remains.get(&key));
        found.map_or(&[], Vec::as_slice)
    }

    pub(super) fn summary(&self, unit: &str) -> &UnitSummary {
        self.summaries.get(unit).unwrap_or(&self.empty)
    }

    /// Creates the slot and the summary if they are missing. Call [`Self::drop_empty`] after removing anything.
    fn slot_and_summary_mut(
        &mut self,
        unit: &str,
        key: Uuid,
    ) -> (&mut SlotEntities, &mut UnitSummary) {
        if !self.summaries.contains_key(unit) {
            self.summaries
                .insert(unit.to_owned(), UnitSummary::default());
        }
        let slot = self.slots.get_mut(Slot::of(key));
        (
            slot,
            self.summaries.get_mut(unit).expect("it was just inserted"),
        )
    }

    fn drop_empty(&mut self, unit: &str, key: Uuid) {
        if self
            .slot(key)
            .is_some_and(|slot| slot.live.is_empty() && slot.remains.is_empty())
        {
            self.slots.clear(Slot::of(key));
        }
        if self.summary(unit).is_empty() {
            self.summaries.remove(unit);
        }
    }

    /// Stores the changes of a draft. The caller deletes an entity that ends up without values and timers.
    pub(super) fn apply(&mut self, mut patch: Patch) {
        let (key, is_empty) = (patch.address.key, patch.totals.data_bytes == 0);
        if is_empty && self.get(key).is_none() {
            return;
        }
        for position in (0..self.remains(key).len()).rev() {
            self.shrink_remains(key, position, |_, draft| {
                patch
                    .changes()
                    .for_each(|(cell, _)| draft.remove(cell.key()));
            });
        }
        let (slot, summary) = self.slot_and_summary_mut(&patch.address.unit, key);
        summary.track_entries(&patch.address.id, patch.changes());
        let stored = slot.live.get_mut(&key);
        let before = stored.as_deref().map(Entity::totals);
        match stored {
            Some(entity) => patch.apply(entity),
            None => drop(slot.live.insert(key, patch.create())),
        }
        if before.as_ref() != Some(&patch.totals) {
            let names = EntityName::of(&patch.address);
            summary.update_totals(key, names, [before.as_ref(), Some(&patch.totals)]);
            slot.bytes += footprint(names, &patch.totals);
            slot.bytes -= before.map_or(0, |totals| footprint(names, &totals));
        }
    }

    /// Turns an entity into remains, and returns their position.
    pub(super) fn delete(&mut self, key: Uuid) -> Option<usize> {
        let entity = self.get(key)?.clone();
        let (names, totals) = (entity.names(), entity.totals());
        let (slot, summary) = self.slot_and_summary_mut(names.unit, key);
        slot.live.remove(&key);
        slot.bytes -= footprint(names, &totals);
        summary.update_totals(key, names, [Some(&totals), None]);
        self.add_remains(key, entity);
        Some(self.remains(key).len() - 1)
    }

    fn add_remains(&mut self, key: Uuid, entity: Entity) {
        let (slot, summary) = self.slot_and_summary_mut(entity.names().unit, key);
        summary.update_deleted_totals(entity.names(), [None, Some(&entity.totals())]);
        summary.deleted.insert(key);
        slot.remains.entry(key).or_default().push(entity);
    }

    /// Lets `remove` take cells out of a deleted entity.
    pub(super) fn shrink_remains(
        &mut self,
        key: Uuid,
        position: usize,
        remove: impl FnOnce(&Entity, &mut Draft),
    ) -> Option<()> {
        let entity = self.remains(key).get(position)?;
        let before = entity.totals();
        let mut draft = Draft::new(entity.address(key), Some(entity), before.shape, None);
        remove(entity, &mut draft);
        let mut patch = draft.finish();
        let (slot, summary) = self.slot_and_summary_mut(&patch.address.unit, key);
        let all = slot.remains.get_mut(&key)?;
        summary.track_entries(&patch.address.id, patch.changes());
        patch.apply(&mut all[position]);
        let after = (all[position].cell_count() > 0).then_some(&patch.totals);
        summary.update_deleted_totals(EntityName::of(&patch.address), [Some(&before), after]);
        if after.is_none() {
            all.remove(position);
        }
        if all.is_empty() {
            slot.remains.remove(&key);
            summary.deleted.remove(&key);
            self.drop_empty(&patch.address.unit, key);
        }
        Some(())
    }

    /// Adds one slot's entities and remains, from a snapshot.
    pub(super) fn restore(&mut self, mut live: Vec<(Uuid, Entity)>, remains: Vec<(Uuid, Entity)>) {
        for (key, entity) in live.iter().chain(&remains) {
            let entries = entity.cells(cell::ENTRIES).map(|cell| (cell, true));
            let names = entity.names();
            self.slot_and_summary_mut(names.unit, *key)
                .1
                .track_entries(names.id, entries);
        }
        for (key, entity) in &live {
            let (names, totals) = (entity.names(), entity.totals());
            let (slot, summary) = self.slot_and_summary_mut(names.unit, *key);
            slot.bytes += footprint(names, &totals);
            summary.update_totals(*key, names, [None, Some(&totals)]);
        }
        // Sorted input fills the map's nodes completely.
        live.sort_by_key(|(key, _)| *key);
        if let Some(&(key, _)) = live.first() {
            self.slots.get_mut(Slot::of(key)).live = live.into_iter().collect();
        }
        for (key, entity) in remains {
            self.add_remains(key, entity);
        }
    }

    /// Recounts all totals. `check_live` checks an entity against its unit.
    pub(super) fn check(
        &self,
        check_live: impl Fn(Uuid, &Entity) -> Result<(), &'static str>,
    ) -> Result<(), String> {
        let mut recounted = Self::default();
        for (number, slot) in self.slots.iter() {
            for (key, entity) in slot.live.iter().chain(slot.all_remains()) {
                let totals = entity.totals();
                if totals
                    != Totals::of(
                        entity.names().id,
                        (totals.shape, totals.generation),
                        entity.cells(cell::ALL),
                    )
                {
                    return Err(format!("{} has wrong totals", entity.address(*key)));
                }
            }
            for (key, entity) in &slot.live {
                let mut deleted = self
                    .remains(*key)
                    .iter()
                    .flat_map(|remains| remains.cells(cell::ALL));
                match deleted.any(|cell| entity.get(cell.key()).is_some()) {
                    true => Err("shares a cell with a deleted entity"),
                    false => check_live(*key, entity),
                }
                .map_err(|reason| format!("{} {reason}", entity.address(*key)))?;
            }
            let copy = |(key, entity): (&Uuid, &Entity)| (*key, entity.clone());
            recounted.restore(
                slot.live.iter().map(copy).collect(),
                slot.all_remains().map(copy).collect(),
            );
            if recounted.slots.get(number).map(|slot| slot.bytes) != Some(slot.bytes) {
                return Err(format!("slot {} has a wrong size", number.number()));
            }
        }
        match recounted.summaries == self.summaries {
            true => Ok(()),
            false => Err("the totals of the deployed units differ from their entities".to_owned()),
        }
    }
}
