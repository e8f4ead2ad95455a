//! One unit's counters and indexes in a partition. They are derived from its entities, so snapshots do not store them.
//!
//! A *shape* is a schema of stored state, identified by the unit version that introduced it. An entity's *generation* is the
//! version of its type's set of indexes up to which it is backfilled. *Remains* are the data of a deleted entity that is not
//! freed yet.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use grid_core::Timestamp;
use uuid::Uuid;

use crate::ordering::push_owner;
use crate::store::cell::{SHARED, UNINDEXED, abbreviated_key};
use crate::store::{CellRef, EntityName, Totals};

/// An entity's logical size beyond its names and cells: its places in the maps.
const ENTITY_OVERHEAD_BYTES: u64 = 80;
/// Below `LEVEL_LARGE_UNITS`: its logical size beyond its values and timers.
const LEGACY_ENTITY_OVERHEAD_BYTES: u64 = 640;
/// A timer's place in the schedule.
const SCHEDULE_BYTES: u64 = 80;
/// Entities are ranked in steps of this size, so that most calls and all small entities leave the ranking alone.
const SIZE_STEP_BYTES: u64 = 16 << 10;

/// The logical bytes that an entity counts towards its unit's size limit.
pub(super) const fn footprint(names: EntityName<'_>, totals: &Totals) -> u64 {
    let schedule = SCHEDULE_BYTES * (totals.timers + totals.failed_timers);
    ENTITY_OVERHEAD_BYTES + names.bytes() + totals.bytes() + totals.shared_bytes + schedule
}

/// The progress of an entity towards the active version.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UpgradeStage {
    pub(super) entity: String,
    /// The entity's shape, then those of its unconverted rows.
    pub(super) shapes: Vec<u32>,
    pub(super) generation: u32,
}

/// An entry of an index over all entities, preceded by its [`abbreviated_key`].
type TypeIndexEntry = (u128, Box<[u8]>);

pub(super) fn index_entry(bytes: &[u8]) -> TypeIndexEntry {
    (abbreviated_key(bytes), bytes.into())
}

fn shapes(totals: &Totals) -> impl Iterator<Item = u32> {
    std::iter::once(totals.shape.0).chain(totals.unconverted.iter().map(|(shape, _)| *shape))
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct UnitSummary {
    keys: BTreeSet<Uuid>,
    data_bytes: u64,
    /// Includes the remains of deleted entities.
    footprint: u64,
    pub(super) timers: u64,
    pub(super) failed_timers: u64,
    pub(super) with_failed_timers: BTreeSet<Uuid>,
    /// The earliest timer of each entity.
    pub(super) due: BTreeSet<(Timestamp, Uuid)>,
    /// The entities by their size, in whole multiples of [`SIZE_STEP_BYTES`] from 1.
    pub(super) by_size: BTreeSet<(u64, Uuid)>,
    /// The number of entities at each stage.
    stages: BTreeMap<UpgradeStage, u64>,
    /// The number of rows whose shape is not their entity's.
    pub(super) unconverted: u64,
    /// By index number: the entries (`false`) and the skipped rows (`true`). Includes those of remains, as does `type_indexes`.
    pub(super) entries: BTreeMap<(u32, bool), u64>,
    /// The indexes over all entities of a type. Each [entry](crate::ordering) follows the number of its index.
    pub(super) type_indexes: BTreeSet<TypeIndexEntry>,
    /// The keys of deleted entities that have remains.
    pub(super) deleted: BTreeSet<Uuid>,
    pub(super) deleted_rows: u64,
}

impl UnitSummary {
    pub(super) fn len(&self) -> u64 {
        self.keys.len() as u64
    }

    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty() && self.deleted.is_empty()
    }

    /// The unit's logical size.
    pub(super) fn bytes(&self, has_large_units: bool) -> u64 {
        match has_large_units {
            true => self.footprint,
            false => self.data_bytes + LEGACY_ENTITY_OVERHEAD_BYTES * self.len(),
        }
    }

    pub(super) fn keys_after(&self, after: Option<Uuid>) -> impl Iterator<Item = Uuid> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.keys.range((start, Bound::Unbounded)).copied()
    }

    /// The shapes that entities or rows have, each with its entity type.
    pub(super) fn shapes(&self) -> impl Iterator<Item = (String, u32)> {
        let stages = self.stages.keys();
        stages.flat_map(|stage| {
            stage
                .shapes
                .iter()
                .map(|shape| (stage.entity.clone(), *shape))
        })
    }

    pub(super) fn count_entities(&self, is_counted: impl Fn(&UpgradeStage) -> bool) -> u64 {
        let stages = self.stages.iter().filter(|(stage, _)| is_counted(stage));
        stages.map(|(_, count)| count).sum()
    }

    /// Whether an entity of the type still lacks its entries in the index with this number.
    pub(super) fn is_filling(&self, entity: &str, number: u32) -> bool {
        self.stages
            .keys()
            .any(|stage| stage.entity == entity && stage.generation < number)
    }

    /// Updates `entries` and `type_indexes` from the added and removed cells of the entity `id`.
    pub(super) fn track_entries<'a>(
        &mut self,
        id: &str,
        changes: impl Iterator<Item = (CellRef<'a>, bool)>,
    ) {
        for (entry, exists) in changes.filter_map(|(cell, exists)| Some((cell.entry()?, exists))) {
            let class = (entry.number, entry.scope == UNINDEXED);
            let count = self.entries.entry(class).or_default();
            *count = if exists { *count + 1 } else { *count - 1 };
            if *count == 0 {
                self.entries.remove(&class);
            }
            if entry.scope != SHARED {
                continue;
            }
            let mut encoded = Vec::with_capacity(128);
            encoded.extend(entry.number.to_be_bytes());
            encoded.extend_from_slice(entry.sort_key);
            match entry.sort_key {
                [] => encoded.extend_from_slice(id.as_bytes()),
                _ => push_owner(&mut encoded, id, entry.row_key),
            }
            match exists {
                true => self.type_indexes.insert(index_entry(&encoded)),
                false => self.type_indexes.remove(&index_entry(&encoded)),
            };
        }
    }

    pub(super) fn update_deleted_totals(
        &mut self,
        names: EntityName<'_>,
        totals: [Option<&Totals>; 2],
    ) {
        let [before, after] = totals
            .map(|totals| totals.map_or((0, 0), |totals| (footprint(names, totals), totals.rows)));
        self.footprint = self.footprint + after.0 - before.0;
        self.deleted_rows = self.deleted_rows + after.1 - before.1;
    }

    pub(super) fn update_totals(
        &mut self,
        key: Uuid,
        names: EntityName<'_>,
        [before, after]: [Option<&Totals>; 2],
    ) {
        let total = |field: &dyn Fn(&Totals) -> u64, total: &mut u64| {
            *total = *total + after.map_or(0, field) - before.map_or(0, field);
        };
        total(&|entity| entity.data_bytes, &mut self.data_bytes);
        total(&|entity| footprint(names, entity), &mut self.footprint);
        total(&|entity| entity.timers, &mut self.timers);
        total(&|entity| entity.failed_timers, &mut self.failed_timers);
        total(
            &|entity| entity.unconverted.iter().map(|(_, rows)| rows).sum(),
            &mut self.unconverted,
        );
        match after.is_some_and(|entity| entity.failed_timers > 0) {
            true => self.with_failed_timers.insert(key),
            false => self.with_failed_timers.remove(&key),
        };
        let steps = [before, after].map(|entity| entity.map_or(0, Totals::bytes) / SIZE_STEP_BYTES);
        if steps[0] != steps[1] {
            self.by_size.remove(&(steps[0], key));
            if steps[1] > 0 {
                self.by_size.insert((steps[1], key));
            }
        }
        let deadlines = [before, after].map(|entity| Some((entity?.due?, key)));
        if deadlines[0] != deadlines[1] {
            deadlines[0].map(|due| self.due.remove(&due));
            self.due.extend(deadlines[1]);
        }
        match (before, after) {
            (Some(old), Some(new))
                if old.generation == new.generation && shapes(old).eq(shapes(new)) =>
            {
                return;
            }
            (_, Some(_)) => self.keys.insert(key),
            (_, None) => self.keys.remove(&key),
        };
        let stage = |totals: &Totals| UpgradeStage {
            entity: names.entity.to_owned(),
            shapes: shapes(totals).collect(),
            generation: totals.generation,
        };
        if let Some(old) = before {
            *self.stages.entry(stage(old)).or_insert(1) -= 1;
            self.stages.retain(|_, count| *count > 0);
        }
        if let Some(new) = after {
            *self.stages.entry(stage(new)).or_default() += 1;
        }
    }
}
