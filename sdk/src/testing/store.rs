//! The harness's entities. A call changes them in place, and a journal undoes a rejected call.

use std::collections::{BTreeMap, BTreeSet};

use super::indexes::Index;
use crate::declare::Unit;
use crate::limits::{ENTRY_OVERHEAD_BYTES, INDEX_OVERHEAD_BYTES};
use crate::types::Time;

/// JSON by row key, or row keys by index entry.
pub(super) type Table = BTreeMap<Vec<u8>, String>;
/// A timer's handler name and key.
pub(super) type TimerId = (String, String);
/// A timer's time and input. A failed timer has no time.
type Timer = (Option<Time>, String);

static EMPTY: Table = Table::new();

#[derive(Default)]
pub(super) struct Entity {
    collections: BTreeMap<String, Table>,
    indexes: BTreeMap<&'static str, Table>,
    pub(super) timers: BTreeMap<TimerId, Timer>,
    pub(super) bytes: u64,
}

enum Undo {
    Value {
        collection: String,
        key: String,
        json: Option<String>,
    },
    Timer(TimerId, Option<Timer>),
}

pub(super) struct Store {
    /// By `type/id`.
    pub(super) entities: BTreeMap<String, Entity>,
    pub(super) schedule: BTreeSet<(Time, String, TimerId)>,
    indexes: Vec<Index>,
    /// For each entity that the call has changed: its earlier size, and the way back.
    journal: BTreeMap<String, (u64, Vec<Undo>)>,
}

/// Splits `type/id` or `collection/key`.
pub(super) fn split(name: &str) -> (&str, &str) {
    name.split_once('/').unwrap_or((name, ""))
}

pub(super) fn text(bytes: &[u8]) -> &str {
    str::from_utf8(bytes).expect("keys and JSON are UTF-8")
}

impl Store {
    pub(super) fn new(unit: &Unit) -> Self {
        let indexes = unit.entities.iter().flat_map(|entity| {
            let items = entity.items.iter().filter(|item| item.kind.name == "index");
            items.map(move |item| Index::new(entity, item))
        });
        Self {
            entities: BTreeMap::new(),
            schedule: BTreeSet::new(),
            indexes: indexes.collect(),
            journal: BTreeMap::new(),
        }
    }

    pub(super) fn index(&self, entity_type: &str, name: &str) -> Option<&Index> {
        self.indexes
            .iter()
            .find(|index| index.entity_type == entity_type && index.item.name == name)
    }

    pub(super) fn rows(&self, entity: &str, collection: &str) -> &Table {
        self.entities
            .get(entity)
            .and_then(|entity| entity.collections.get(collection))
            .unwrap_or(&EMPTY)
    }

    pub(super) fn entries(&self, entity: &str, index: &str) -> &Table {
        self.entities
            .get(entity)
            .and_then(|entity| entity.indexes.get(index))
            .unwrap_or(&EMPTY)
    }

    /// Stores or deletes a value. Returns the reason if an index had to leave it out.
    pub(super) fn write(
        &mut self,
        name: &str,
        collection: &str,
        key: &str,
        json: Option<&str>,
    ) -> Option<String> {
        let entity = self.entities.entry(name.to_owned()).or_default();
        let (_, undo) = self
            .journal
            .entry(name.to_owned())
            .or_insert((entity.bytes, Vec::new()));
        let rows = entity.collections.entry(collection.to_owned()).or_default();
        let old = match json {
            Some(json) => rows.insert(key.into(), json.to_owned()),
            None => rows.remove(key.as_bytes()),
        };
        let size = |json: &str| {
            ENTRY_OVERHEAD_BYTES + (collection.len() + 1 + key.len() + json.len()) as u64
        };
        entity.bytes = entity.bytes + json.map_or(0, size) - old.as_deref().map_or(0, size);
        let mut problem = None;
        for index in &self.indexes {
            if (index.entity_type, index.item.collection.unwrap_or(""))
                != (split(name).0, collection)
            {
                continue;
            }
            let entries = entity.indexes.entry(index.item.name).or_default();
            let entry_of = |json| {
                Some(
                    index
                        .values(json)?
                        .map(|values| [&values, key.as_bytes()].concat()),
                )
            };
            let size = |entry: &[u8]| INDEX_OVERHEAD_BYTES + entry.len() as u64;
            if let Some(Ok(entry)) = old.as_deref().and_then(entry_of) {
                entity.bytes -= size(&entry);
                entries.remove(&entry);
            }
            match json.and_then(entry_of) {
                Some(Ok(entry)) => {
                    entity.bytes += size(&entry);
                    entries.insert(entry, key.to_owned());
                }
                Some(Err(reason)) => problem = Some(reason),
                None => {}
            }
        }
        undo.push(Undo::Value {
            collection: collection.to_owned(),
            key: key.to_owned(),
            json: old,
        });
        problem
    }

    /// Sets or cancels a timer, and returns the earlier one.
    pub(super) fn set_timer(
        &mut self,
        name: &str,
        id: TimerId,
        timer: Option<Timer>,
    ) -> Option<Timer> {
        let entity = self.entities.entry(name.to_owned()).or_default();
        let (_, undo) = self
            .journal
            .entry(name.to_owned())
            .or_insert((entity.bytes, Vec::new()));
        let size =
            |input: &str| ENTRY_OVERHEAD_BYTES + (id.0.len() + id.1.len() + input.len()) as u64;
        let scheduled = |at| (at, name.to_owned(), id.clone());
        let old = entity.timers.remove(&id);
        if let Some((at, input)) = &old {
            entity.bytes -= size(input);
            if let Some(at) = at {
                self.schedule.remove(&scheduled(*at));
            }
        }
        if let Some((at, input)) = timer {
            entity.bytes += size(&input);
            self.schedule.extend(at.map(scheduled));
            entity.timers.insert(id.clone(), (at, input));
        }
        undo.push(Undo::Timer(id, old.clone()));
        old
    }

    pub(super) fn delete(&mut self, name: &str) {
        let Some(entity) = self.entities.get(name) else {
            return;
        };
        let (collections, timers) = (entity.collections.clone(), entity.timers.clone());
        for (collection, rows) in collections {
            for key in rows.keys() {
                self.write(name, &collection, text(key), None);
            }
        }
        for id in timers.into_keys() {
            self.set_timer(name, id, None);
        }
    }

    pub(super) fn begin(&mut self) {
        self.journal.clear();
    }

    pub(super) fn check_growth(&self, bytes_max: u64) {
        for (name, (before, _)) in &self.journal {
            let bytes = self.entities[name].bytes;
            assert!(
                bytes <= bytes_max.max(*before),
                "{name} would have {bytes} bytes, and the limit is {bytes_max}"
            );
        }
    }

    /// Undoes the changes since [`Self::begin`].
    pub(super) fn roll_back(&mut self) {
        for (name, (_, steps)) in std::mem::take(&mut self.journal) {
            for step in steps.into_iter().rev() {
                match step {
                    Undo::Value {
                        collection,
                        key,
                        json,
                    } => drop(self.write(&name, &collection, &key, json.as_deref())),
                    Undo::Timer(id, timer) => drop(self.set_timer(&name, id, timer)),
                }
            }
        }
    }
}
