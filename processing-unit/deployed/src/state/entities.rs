//! The entities of all units in a partition, by slot, with a derived index for each unit.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use grid_core::{Slot, SlotMap, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::json::Json;
use crate::limits::ENTRY_OVERHEAD_BYTES;
use crate::messages::Row;
use crate::names::{Address, truncate};
use crate::runtime::Values;

/// A timer's handler name and key.
pub(super) type TimerId = (String, String);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Timer {
    /// `None` once its handler has failed.
    pub(super) at: Option<Timestamp>,
    pub(super) input: Json,
    /// See [`crate::limits::CHAIN_MAX`].
    pub(super) allowance: u32,
    /// Stored apart from the entity; see [`super::snapshot`].
    #[serde(skip)]
    pub(super) error: Option<Arc<TaskError>>,
}

/// The stored part of an error. The unit's log has more of it.
const ERROR_BYTES_MAX: usize = 300;

/// The last failure of a timer, message or webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TaskError {
    pub(super) at: Option<Timestamp>,
    pub(super) text: String,
}

impl TaskError {
    pub(super) fn new(at: Timestamp, text: &str) -> Arc<Self> {
        let text = truncate(text, ERROR_BYTES_MAX).to_owned();
        Arc::new(Self { at: Some(at), text })
    }

    /// For a task that failed below `LEVEL_FAULT_ISOLATION`, which stored no error.
    pub(super) fn unrecorded() -> Arc<Self> {
        let text = "it failed before the grid's upgrade: retry it to see the error".to_owned();
        Arc::new(Self { at: None, text })
    }
}

/// An entity exists while it has a value or a timer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entity {
    pub(super) address: Address,
    /// See [`super::versions`].
    pub(super) shape: u32,
    pub(super) state_version: u32,
    pub(super) values: Arc<Values>,
    timers: BTreeMap<TimerId, Timer>,
    /// The timers that have not failed, earliest first.
    schedule: BTreeSet<(Timestamp, TimerId)>,
    /// The logical size of the values and timers.
    bytes: u64,
}

pub(super) fn value_bytes(key: &str, value: Option<&Json>) -> u64 {
    value.map_or(0, |value| {
        ENTRY_OVERHEAD_BYTES + (key.len() + value.as_str().len()) as u64
    })
}

pub(super) fn timer_bytes((name, key): &TimerId, input: Option<&Json>) -> u64 {
    input.map_or(0, |_| name.len() as u64 + value_bytes(key, input))
}

impl Entity {
    pub(super) fn new(address: Address, (shape, state_version): (u32, u32)) -> Self {
        Self {
            address,
            shape,
            state_version,
            values: Arc::default(),
            timers: BTreeMap::new(),
            schedule: BTreeSet::new(),
            bytes: 0,
        }
    }

    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns whether the value has changed.
    pub(super) fn write(&mut self, key: &Arc<str>, value: Option<&Json>) -> bool {
        let before = self.values.get(key);
        if before == value {
            return false;
        }
        self.bytes = self.bytes + value_bytes(key, value) - value_bytes(key, before);
        crate::runtime::write_to(Arc::make_mut(&mut self.values), key, value);
        true
    }

    pub(super) fn timer(&self, id: &TimerId) -> Option<&Timer> {
        self.timers.get(id)
    }

    pub(super) fn next_timer(&self) -> Option<&(Timestamp, TimerId)> {
        self.schedule.first()
    }

    pub(super) fn timers(&self) -> impl ExactSizeIterator<Item = (&TimerId, &Timer)> {
        self.timers.iter()
    }

    pub(super) fn failed_timers(&self) -> impl Iterator<Item = (&TimerId, &Timer)> {
        let failed = self.timers().filter(|(_, timer)| timer.at.is_none());
        failed.take(self.timers.len() - self.schedule.len())
    }

    pub(super) fn set_timer(&mut self, id: &TimerId, timer: Option<Timer>) {
        if let Some(before) = self.timers.remove(id) {
            self.bytes -= timer_bytes(id, Some(&before.input));
            if let Some(at) = before.at {
                self.schedule.remove(&(at, id.clone()));
            }
        }
        if let Some(timer) = timer {
            self.bytes += timer_bytes(id, Some(&timer.input));
            self.schedule.extend(timer.at.map(|at| (at, id.clone())));
            self.timers.insert(id.clone(), timer);
        }
    }

    /// The change event or record of one key.
    pub(super) fn row(&self, key: &str, value: Option<&Json>) -> Row {
        Row {
            of: self.address.clone(),
            key: key.to_owned(),
            state_version: self.state_version,
            value: value.cloned().unwrap_or_else(Json::null),
            is_deleted: value.is_none(),
        }
    }

    fn summary(&self) -> Option<Summary> {
        (self.bytes > 0).then(|| Summary {
            shape: self.shape,
            bytes: self.bytes + ENTITY_OVERHEAD_BYTES,
            timers: self.schedule.len() as u64,
            failed_timers: (self.timers.len() - self.schedule.len()) as u64,
            due: self.next_timer().map(|(at, _)| *at),
        })
    }
}

/// An entity's logical size beyond its values and timers: its names, and the nodes of its maps.
const ENTITY_OVERHEAD_BYTES: u64 = 640;

/// An entity's contribution to its unit's [`Index`].
#[derive(Clone, Copy, PartialEq, Eq)]
struct Summary {
    shape: u32,
    bytes: u64,
    timers: u64,
    failed_timers: u64,
    due: Option<Timestamp>,
}

/// One unit's totals and orderings.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Index {
    keys: BTreeSet<Uuid>,
    pub(super) bytes: u64,
    pub(super) timers: u64,
    pub(super) failed_timers: u64,
    pub(super) with_failed_timers: BTreeSet<Uuid>,
    /// The earliest timer of each entity.
    pub(super) due: BTreeSet<(Timestamp, Uuid)>,
    /// The number of entities of each type and shape.
    pub(super) shapes: BTreeMap<(String, u32), u64>,
}

static EMPTY: Index = Index {
    keys: BTreeSet::new(),
    bytes: 0,
    timers: 0,
    failed_timers: 0,
    with_failed_timers: BTreeSet::new(),
    due: BTreeSet::new(),
    shapes: BTreeMap::new(),
};

impl Index {
    pub(super) fn len(&self) -> u64 {
        self.keys.len() as u64
    }

    pub(super) fn keys_after(&self, after: Option<Uuid>) -> impl Iterator<Item = Uuid> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.keys.range((start, Bound::Unbounded)).copied()
    }

    fn replace(&mut self, address: &Address, before: Option<Summary>, after: Option<Summary>) {
        let key = address.key;
        let total = |field: fn(Summary) -> u64, total: &mut u64| {
            *total = *total + after.map_or(0, field) - before.map_or(0, field);
        };
        total(|entity| entity.bytes, &mut self.bytes);
        total(|entity| entity.timers, &mut self.timers);
        total(|entity| entity.failed_timers, &mut self.failed_timers);
        match after.is_some_and(|entity| entity.failed_timers > 0) {
            true => self.with_failed_timers.insert(key),
            false => self.with_failed_timers.remove(&key),
        };
        let deadlines = [before, after].map(|entity| Some((entity?.due?, key)));
        if deadlines[0] != deadlines[1] {
            deadlines[0].map(|due| self.due.remove(&due));
            self.due.extend(deadlines[1]);
        }
        let shapes = [before, after].map(|entity| Some(entity?.shape));
        if shapes[0] == shapes[1] {
            return;
        }
        if let Some(shape) = shapes[0] {
            self.keys.remove(&key);
            *self
                .shapes
                .entry((address.entity.clone(), shape))
                .or_insert(1) -= 1;
            self.shapes.retain(|_, count| *count > 0);
        }
        if let Some(shape) = shapes[1] {
            self.keys.insert(key);
            *self
                .shapes
                .entry((address.entity.clone(), shape))
                .or_default() += 1;
        }
    }
}

pub(super) type SlotEntities = BTreeMap<Uuid, Arc<Entity>>;

/// Invariant: `indexes` follows from `slots`.
#[derive(Debug, Default)]
pub(super) struct Entities {
    slots: SlotMap<SlotEntities>,
    indexes: BTreeMap<String, Index>,
}

impl Entities {
    pub(super) const fn slots(&self) -> &SlotMap<SlotEntities> {
        &self.slots
    }

    pub(super) fn get(&self, key: Uuid) -> Option<&Arc<Entity>> {
        self.slots.get(Slot::of(key))?.get(&key)
    }

    pub(super) fn index(&self, unit: &str) -> &Index {
        self.indexes.get(unit).unwrap_or(&EMPTY)
    }

    /// Changes an entity, which is created with `shape` if it does not exist, and dropped if it ends up empty.
    pub(super) fn update(
        &mut self,
        address: &Address,
        shape: (u32, u32),
        change: impl FnOnce(&mut Entity),
    ) {
        let slot = Slot::of(address.key);
        let entities = self.slots.get_mut(slot);
        let new = || Arc::new(Entity::new(address.clone(), shape));
        let entity = Arc::make_mut(entities.entry(address.key).or_insert_with(new));
        let before = entity.summary();
        change(entity);
        let after = entity.summary();
        if after.is_none() {
            entities.remove(&address.key);
            if entities.is_empty() {
                self.slots.clear(slot);
            }
        }
        if before == after {
            return;
        }
        if !self.indexes.contains_key(&address.unit) {
            self.indexes.insert(address.unit.clone(), Index::default());
        }
        if let Some(index) = self.indexes.get_mut(&address.unit) {
            index.replace(address, before, after);
            if index.keys.is_empty() {
                self.indexes.remove(&address.unit);
            }
        }
    }

    /// Inserts or replaces a whole entity.
    pub(super) fn put(&mut self, entity: Entity) {
        self.update(&entity.address.clone(), (0, 0), |old| *old = entity);
    }

    pub(super) fn check(&self, is_known: impl Fn(&str) -> bool) -> Result<(), String> {
        let mut indexes: BTreeMap<String, Index> = BTreeMap::new();
        for entity in self.slots.iter().flat_map(|(_, slot)| slot.values()) {
            let values = entity
                .values
                .iter()
                .map(|(key, value)| value_bytes(key, Some(value)));
            let timers = entity
                .timers
                .iter()
                .map(|(id, timer)| timer_bytes(id, Some(&timer.input)));
            let address = &entity.address;
            if values.chain(timers).sum::<u64>() != entity.bytes || !is_known(&address.unit) {
                return Err(format!("{address} has a wrong size, or no unit"));
            }
            let index = indexes.entry(address.unit.clone()).or_default();
            index.replace(address, None, entity.summary());
        }
        match indexes == self.indexes {
            true => Ok(()),
            false => Err("the index of the deployed units differs from their entities".to_owned()),
        }
    }
}
