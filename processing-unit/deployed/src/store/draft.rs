//! Uncommitted changes of one entity. Dropping a draft undoes them.
//!
//! A *cell* is one key-value pair of an entity: a row, a timer, a row count or an index entry. A *shape* is a schema of stored
//! state, identified by the unit version that introduced it. An entity's *generation* is the version of its type's set of indexes
//! up to which it is backfilled.

use std::sync::Arc;

use super::cell::{self, COUNT, Cell, CellRef, KeyRange, RowRef, ShapeId, TIMER, Timer, TimerId};
use super::entity::{Changes, Entity, EntityName, merge};
use super::indexes::Indexes;
use super::totals::Totals;
use crate::names::Address;

/// The cost of adding or removing an index entry.
const ENTRY_FUEL: u64 = 400;

/// The changes of a finished [`Draft`]. It does not refer to the stored entity, which can therefore change in place.
#[derive(Clone, Debug)]
pub(crate) struct Patch {
    pub(crate) address: Address,
    pub(crate) totals: Totals,
    /// Whether the stored entity is deleted first.
    pub(crate) is_replacement: bool,
    changes: Changes,
}

impl Patch {
    /// Each changed cell, and whether it exists afterwards, in the order of their keys.
    pub(crate) fn changes(&self) -> impl Iterator<Item = (CellRef<'_>, bool)> {
        self.changes
            .iter()
            .map(|(cell, exists)| (cell.view(), *exists))
    }

    pub(crate) fn apply(&mut self, entity: &mut Entity) {
        entity.apply(
            EntityName::of(&self.address),
            &self.totals,
            std::mem::take(&mut self.changes),
        );
    }

    /// Builds the entity of a draft that had no stored one.
    pub(crate) fn create(&self) -> Entity {
        Entity::new(
            EntityName::of(&self.address),
            &self.totals,
            self.changes.keys().map(Cell::view),
        )
    }
}

/// Invariant: each change differs from `base`.
#[derive(Clone, Debug)]
pub(crate) struct Draft {
    base: Option<Entity>,
    patch: Patch,
    pub(crate) indexes: Option<Arc<Indexes>>,
    /// The cost of maintaining the indexes, until the caller takes it.
    pub(crate) fuel: u64,
}

impl Draft {
    /// `shape` applies only to an entity that does not exist yet.
    pub(crate) fn new(
        address: Address,
        base: Option<&Entity>,
        shape: ShapeId,
        indexes: Option<Arc<Indexes>>,
    ) -> Self {
        let totals = base.map_or_else(|| Totals::new(shape, 0), Entity::totals);
        let mut draft = Self {
            base: base.cloned(),
            patch: Patch {
                address,
                totals,
                is_replacement: false,
                changes: Changes::new(),
            },
            indexes,
            fuel: 0,
        };
        if base.is_none() {
            draft.mark_indexed();
        }
        draft
    }

    pub(crate) const fn address(&self) -> &Address {
        &self.patch.address
    }

    pub(crate) const fn totals(&self) -> &Totals {
        &self.patch.totals
    }

    pub(crate) const fn base(&self) -> Option<&Entity> {
        self.base.as_ref()
    }

    pub(crate) fn finish(mut self) -> Patch {
        // Most new timers are later than the first, which saves the search.
        let (mut changed, due) = (
            self.patch.changes.range::<[u8], _>(cell::SCHEDULED),
            self.totals().due,
        );
        if changed
            .next()
            .is_some_and(|(cell, _)| due.is_none() || cell.view().due() <= due)
        {
            let first = self.cells(cell::SCHEDULED, false).flatten().next();
            self.patch.totals.due = first.and_then(CellRef::due);
        }
        self.patch
    }

    /// Ends this draft, and begins another on its result.
    pub(crate) fn split(self) -> (Patch, Self) {
        let (mut base, indexes) = (self.base.clone(), self.indexes.clone());
        let patch = self.finish();
        match &mut base {
            _ if patch.totals.data_bytes == 0 => base = None,
            Some(entity) => patch.clone().apply(entity),
            None => base = Some(patch.create()),
        }
        let next = Self::new(
            patch.address.clone(),
            base.as_ref(),
            patch.totals.shape,
            indexes,
        );
        (patch, next)
    }

    /// Deletes the entity. Later writes create its successor.
    pub(crate) fn clear(&mut self) {
        *self = Self::new(
            self.address().clone(),
            None,
            self.totals().shape,
            self.indexes.take(),
        );
        self.patch.is_replacement = true;
    }

    pub(crate) fn reshape(&mut self, shape: ShapeId) {
        self.patch.totals.reshape(shape);
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<CellRef<'_>> {
        match self.patch.changes.get_key_value(key) {
            Some((cell, exists)) => exists.then(|| cell.view()),
            None => self.base.as_ref()?.get(key),
        }
    }

    pub(crate) fn row(&self, key: &str) -> Option<RowRef<'_>> {
        self.get(key.as_bytes())?.row()
    }

    /// A cell that this draft has removed appears as `None`.
    pub(crate) fn cells<'a>(
        &'a self,
        range: KeyRange<'_>,
        reverse: bool,
    ) -> impl Iterator<Item = Option<CellRef<'a>>> + use<'a> {
        let stored = self.base.as_ref().map(|base| base.cells(range));
        let changes = self
            .patch
            .changes
            .range::<[u8], _>(cell::empty_if_inverted(range));
        merge(
            cell::in_direction(stored.into_iter().flatten(), reverse),
            cell::in_direction(changes, reverse),
            reverse,
        )
    }

    /// The number of rows in a collection.
    pub(crate) fn count(&self, collection: &str) -> u64 {
        let found = self.get(&[&[COUNT], collection.as_bytes()].concat());
        found.and_then(CellRef::value).unwrap_or(0)
    }

    /// Replaces or removes one cell, and none that derives from it. `new` has this key. Returns the cell that was there.
    fn replace(&mut self, key: &[u8], new: Option<&Cell>) -> Option<Cell> {
        let Patch {
            address,
            totals,
            changes,
            ..
        } = &mut self.patch;
        let stored = self.base.as_ref().and_then(|base| match new {
            Some(new) => base.find(new),
            None => base.get(key),
        });
        let changed = match new {
            Some(new) => changes.remove_entry(new),
            None => changes.remove_entry(key),
        };
        let old = match changed {
            Some((cell, exists)) => exists.then_some(cell),
            None => stored.map(CellRef::to_cell),
        };
        for (cell, is_added) in [(old.as_ref(), false), (new, true)] {
            if let Some(cell) = cell {
                totals.count(&address.id, cell.view(), is_added);
            }
        }
        match new {
            Some(new) if Some(new.view()) == stored => {}
            Some(new) => changes.extend([(new.clone(), true)]),
            None => changes.extend(stored.map(|cell| (cell.to_cell(), false))),
        }
        old
    }

    fn insert(&mut self, cell: &Cell) {
        self.replace(cell.key(), Some(cell));
    }

    /// Removes one cell, and none that derives from it.
    pub(crate) fn remove(&mut self, key: &[u8]) {
        self.replace(key, None);
    }

    /// Writes or deletes a row in the entity's shape. Returns the reason if an index cannot hold the row. It is then marked as
    /// unindexed, so the caller may keep the write or drop the draft.
    pub(crate) fn write(&mut self, key: &str, value: Option<&str>) -> Option<String> {
        self.write_as(self.totals().shape, key, value)
    }

    fn write_as(&mut self, shape: ShapeId, key: &str, value: Option<&str>) -> Option<String> {
        let new = value.map(|value| Cell::row(key, shape, value));
        let old = self.replace(key.as_bytes(), new.as_ref());
        if old.is_some() != new.is_some()
            && let Some((collection, _)) = key.split_once('/')
        {
            let count =
                self.count(collection) + u64::from(new.is_some()) - u64::from(old.is_some());
            let cell = Cell::new(&[&[COUNT], collection.as_bytes()], &count);
            self.replace(cell.key(), (count > 0).then_some(&cell));
        }
        self.indexes.as_ref()?;
        let old = old.as_ref().and_then(|cell| cell.view().row());
        self.index_row(key, old.map(|row| row.value), value)
    }

    /// Replaces the index entries of a row's old value with those of its new one. Returns the reason if indexing fails.
    pub(crate) fn index_row(
        &mut self,
        key: &str,
        old: Option<&str>,
        new: Option<&str>,
    ) -> Option<String> {
        let (indexes, mut error) = (self.indexes.clone()?, None);
        for (index, row_key) in indexes.covering(key) {
            self.fuel += (old.map_or(0, str::len) + new.map_or(0, str::len)) as u64;
            let before = old.and_then(|value| index.entry(row_key, value, &mut None));
            let after = new.and_then(|value| index.entry(row_key, value, &mut error));
            if before == after && self.totals().generation >= index.number {
                continue;
            }
            if let Some(entry) = before {
                self.fuel += ENTRY_FUEL;
                self.remove(entry.key());
            }
            if let Some(entry) = after {
                self.fuel += ENTRY_FUEL;
                self.insert(&entry);
            }
        }
        error
    }

    /// Records that every row has its entries in the active indexes, and adds the entity to its type's listing.
    pub(crate) fn mark_indexed(&mut self) {
        let Some(indexes) = self.indexes.clone() else {
            return;
        };
        self.patch.totals.generation = indexes.generation;
        for listing in indexes.all.iter().filter(|index| index.order.is_none()) {
            self.insert(&Cell::entry(listing.prefix(), &[], ""));
        }
    }

    /// Checks the stored entity's counts, schedule and index entries against its rows and timers.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        let mut rebuilt = Self::new(
            self.address().clone(),
            None,
            self.totals().shape,
            self.indexes.clone(),
        );
        for row in self
            .cells(cell::ROWS, false)
            .flatten()
            .filter_map(CellRef::row)
        {
            rebuilt.write_as(row.shape, row.key, Some(row.value));
        }
        for (id, timer) in self
            .cells(cell::TIMERS, false)
            .flatten()
            .filter_map(CellRef::timer)
        {
            rebuilt.set_timer(&id, Some(&timer));
        }
        let generation = self.totals().generation;
        let is_active = |number| {
            self.indexes
                .iter()
                .flat_map(|indexes| &indexes.all)
                .any(|index| index.number == number)
        };
        let is_dropped = |number| generation != rebuilt.totals().generation && !is_active(number);
        let contains = |all: &Self, part: &Self, may_differ: &dyn Fn(u32) -> bool| {
            let mut cells = part.cells(cell::ALL, false).flatten();
            cells.all(|cell| {
                all.get(cell.key()) == Some(cell)
                    || cell.entry().is_some_and(|entry| may_differ(entry.number))
            })
        };
        match contains(&rebuilt, self, &is_dropped)
            && contains(self, &rebuilt, &|number| number > generation)
        {
            _ if self.totals().data_bytes == 0 => Err("is empty"),
            true => Ok(()),
            false => Err("has a wrong count, schedule or index"),
        }
    }

    pub(crate) fn set_timer(&mut self, id: &TimerId, timer: Option<&Timer>) {
        let key = cell::timer_key(TIMER, id);
        let new = timer.map(|timer| Cell::new(&[&key], timer));
        if let Some(at) = self
            .replace(&key, new.as_ref())
            .and_then(|old| old.view().value())
        {
            self.remove(Cell::schedule(id, at).key());
        }
        if let Some(timer) = timer {
            self.insert(&Cell::schedule(id, timer.at));
        }
    }
}
