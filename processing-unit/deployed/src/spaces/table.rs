//! One space's records in a partition, with the orderings that follow from them.

use std::collections::{BTreeMap, BTreeSet};

use grid_core::{Slot, SlotMap, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entry::{Entry, EntryChange, Reason, feed_key};
use super::filter::{LAST, position, starting_with};
use super::record::Record;
use super::tree::{Indexed, Item, Tree, Wanted};
use crate::json::Json;
use crate::ordering::{Index, extract};

/// An index entry's logical size beyond its position.
const INDEXED_OVERHEAD_BYTES: u64 = 88;
/// The cost of changing a record or an index entry.
pub(super) const CHANGE_FUEL: u64 = 500;
/// Scanning or copying this many bytes costs one unit of fuel.
pub(super) const BYTES_PER_FUEL: u64 = 4;
/// More than a partition can issue.
const VERSIONS_PER_MS: u64 = 1_000;
/// The year 2223. Even after a clock has jumped beyond it, 10^15 versions remain below 2^53.
const VERSION_MS_MAX: u64 = 8_000_000_000_000;

/// The log's time and the last version, for all spaces of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Clock {
    /// The time of the last entry that has worked on a space. Every deadline causes one, so reads need no other clock.
    pub(super) now: Timestamp,
    last_version: u64,
}

impl Clock {
    /// The counter never lags behind the time. After any restore it therefore jumps above the versions that were lost.
    pub(super) fn next_version(&mut self) -> u64 {
        let floor = self.now.as_millis().min(VERSION_MS_MAX) * VERSIONS_PER_MS;
        self.last_version = floor.max(self.last_version + 1);
        self.last_version
    }
}

/// A command or a background step while it is applied.
pub(crate) struct Work<'a> {
    pub(crate) clock: &'a mut Clock,
    pub(crate) is_memory_full: bool,
    pub(crate) emit: &'a mut dyn FnMut(EntryChange),
    pub(crate) fuel: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct SlotRecords {
    pub(super) records: BTreeSet<Record>,
    pub(super) bytes: u64,
}

/// Snapshots store this type and [`Coverage`] by field position.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) is_dropped: bool,
    pub(super) is_exported: bool,
    /// New indexes wait for memory until then.
    pub(super) paused_until: Timestamp,
}

/// An index holds the records whose keys lie below `end`. That grows while the index is declared, and shrinks afterwards.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Coverage {
    pub(super) index: Index,
    pub(super) end: Vec<u8>,
    pub(super) is_declared: bool,
}

#[derive(Debug)]
pub(super) struct IndexTree {
    pub(super) coverage: Coverage,
    pub(super) tree: Tree<Indexed>,
    pub(super) entries: u64,
    /// The records that are older than the index, and whose first field it cannot hold.
    pub(super) skipped: u64,
    bytes: u64,
}

impl IndexTree {
    pub(super) fn new(coverage: Coverage) -> Self {
        Self {
            coverage,
            tree: Tree::default(),
            entries: 0,
            skipped: 0,
            bytes: 0,
        }
    }

    pub(super) fn is_ready(&self) -> bool {
        self.coverage.is_declared && self.coverage.end == [LAST]
    }

    fn covers(&self, record: &Record) -> bool {
        record.key_bytes() < &self.coverage.end[..]
    }

    /// Adds a record to the totals, or subtracts it. Returns its position.
    fn count(&mut self, record: &Record, adjust: fn(&mut u64, u64)) -> Option<Vec<u8>> {
        let (index, value) = (&self.coverage.index, record.value());
        let Some(position) = position(Some(index), record.key(), |path| {
            extract::field(value, path)
        }) else {
            let has_field = extract::field(value, &index.fields.first()?.path).is_some();
            adjust(&mut self.skipped, has_field.into());
            return None;
        };
        adjust(&mut self.entries, 1);
        adjust(
            &mut self.bytes,
            INDEXED_OVERHEAD_BYTES + position.len() as u64,
        );
        Some(position)
    }

    pub(super) fn replace(&mut self, old: Option<&Record>, new: Option<&Record>) {
        let from = old.and_then(|old| self.count(old, |total, amount| *total -= amount));
        let to = new.and_then(|new| self.count(new, |total, amount| *total += amount));
        if let Some(from) = from.filter(|from| Some(from) != to.as_ref()) {
            self.tree.remove(&from);
        }
        if let Some((to, new)) = to.zip(new) {
            self.tree.insert((to[..].into(), new.clone()));
        }
    }
}

/// A change of one record.
pub(super) struct Step {
    /// The new record, or the one to remove.
    pub(super) record: Record,
    pub(super) reason: Reason,
    /// The version in the change event.
    pub(super) version: u64,
}

impl Step {
    pub(super) fn store(record: Record, reason: Reason) -> Self {
        Self {
            version: record.header().version,
            record,
            reason,
        }
    }

    pub(super) fn remove(record: &Record, reason: Reason, clock: &mut Clock) -> Self {
        Self {
            record: record.clone(),
            reason,
            version: clock.next_version(),
        }
    }

    pub(super) fn result(&self) -> Option<&Record> {
        (!self.reason.removes()).then_some(&self.record)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Table {
    name: String,
    feed: Uuid,
    pub(super) settings: Settings,
    pub(super) slots: SlotMap<SlotRecords>,
    pub(super) keys: Tree<Record>,
    pub(super) indexes: Vec<IndexTree>,
    /// The end of each lease, with the record's partition key.
    pub(super) leases: BTreeSet<(Timestamp, Uuid)>,
    pub(super) len: u64,
    record_bytes: u64,
}

impl Table {
    pub(super) fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            feed: feed_key(name),
            ..Self::default()
        }
    }

    /// The record may have expired.
    pub(super) fn get(&self, id: Uuid) -> Option<&Record> {
        self.slots.get(Slot::of(id))?.records.get(id.as_bytes())
    }

    /// The logical size, with the indexes.
    pub(super) fn bytes(&self) -> u64 {
        self.record_bytes + self.indexes.iter().map(|index| index.bytes).sum::<u64>()
    }

    /// Stores or removes a record, and returns the earlier one.
    pub(super) fn set(&mut self, record: &Record, exists: bool) -> Option<Record> {
        let (id, new) = (record.id(), exists.then_some(record));
        let slot = self.slots.get_mut(Slot::of(id));
        let old = if exists {
            self.keys.insert(record.clone());
            slot.records.replace(record.clone())
        } else {
            self.keys.remove(record.key_bytes());
            slot.records.take(record)
        };
        let (before, after) = (
            old.as_ref().map_or(0, Record::size),
            new.map_or(0, Record::size),
        );
        slot.bytes = slot.bytes + after - before;
        if slot.records.is_empty() {
            self.slots.clear(Slot::of(id));
        }
        self.record_bytes = self.record_bytes + after - before;
        self.len = self.len + u64::from(exists) - u64::from(old.is_some());
        let lease = |record: &Record| Some((record.header().lease(Timestamp::ZERO)?, id));
        if let Some(ended) = old.as_ref().and_then(lease) {
            self.leases.remove(&ended);
        }
        self.leases.extend(new.and_then(lease));
        for index in self.indexes.iter_mut().filter(|index| index.covers(record)) {
            index.replace(old.as_ref(), new);
        }
        old
    }

    /// Applies a step, and emits its change event.
    pub(super) fn commit(&mut self, work: &mut Work<'_>, step: &Step) {
        let Step {
            record,
            reason,
            version,
        } = step;
        let old = self.set(record, !reason.removes());
        work.fuel +=
            (CHANGE_FUEL + record.size() / BYTES_PER_FUEL) * (1 + self.indexes.len() as u64);
        let entry = match reason.removes() {
            false => record.entry(Timestamp::ZERO),
            true => Entry {
                key: record.key().to_owned(),
                value: Json::null(),
                version: *version,
                expires_at: None,
                leased_until: None,
                deliveries: 0,
            },
        };
        (work.emit)(EntryChange {
            space: self.name.clone(),
            feed: self.feed,
            id: record.id(),
            reason: *reason,
            entry,
            before: old.map(|old| self.indexed_values(&old)),
            is_exported: self.settings.is_exported,
        });
    }

    pub(super) fn declared_indexes(&self) -> impl Iterator<Item = &Index> {
        let all = self.indexes.iter().map(|index| &index.coverage);
        all.filter(|coverage| coverage.is_declared)
            .map(|coverage| &coverage.index)
    }

    fn indexed_values(&self, record: &Record) -> BTreeMap<String, Json> {
        let fields = self.declared_indexes().flat_map(|index| &index.fields);
        let values = fields.filter_map(|field| {
            let value = extract::field(record.value(), &field.path)?;
            field.encode(value, &mut Vec::new()).ok()?;
            Some((field.path.clone(), Json::from_checked(value)))
        });
        values.collect()
    }

    fn records(&self) -> impl Iterator<Item = &Record> {
        self.slots.iter().flat_map(|(_, slot)| &slot.records)
    }

    /// Builds an index from a snapshot, whose slots come in any order.
    pub(super) fn restore_index(&mut self, coverage: Coverage) {
        let mut index = IndexTree::new(coverage);
        for record in self.records() {
            index.replace(None, index.covers(record).then_some(record));
        }
        self.indexes.push(index);
    }

    /// Whether all derived state follows from the records.
    pub(super) fn is_consistent(&self, clock: Clock) -> bool {
        let mut rebuilt = Self::default();
        for record in self.records() {
            rebuilt.set(record, true);
        }
        for index in &self.indexes {
            rebuilt.restore_index(index.coverage.clone());
        }
        let totals = |table: &Self| {
            let slots: Vec<_> = table
                .slots
                .iter()
                .map(|(number, slot)| (number, slot.bytes))
                .collect();
            (table.len, table.bytes(), slots)
        };
        let mut indexes = self.indexes.iter().zip(&rebuilt.indexes);
        self.records()
            .all(|record| record.header().version <= clock.last_version)
            && (totals(self), &self.leases) == (totals(&rebuilt), &rebuilt.leases)
            && is_same(&self.keys, &rebuilt.keys)
            && indexes.all(|(a, b)| {
                (a.entries, a.skipped) == (b.entries, b.skipped) && is_same(&a.tree, &b.tree)
            })
    }
}

fn is_same<T: Item>(tree: &Tree<T>, rebuilt: &Tree<T>) -> bool {
    let all = starting_with(&[]);
    let [found, expected] = [tree, rebuilt].map(|tree| {
        let items = tree.range(&all, Wanted::All, false);
        items.map(|item| (item.position(), item.record().bytes()))
    });
    tree.is_sound() && found.eq(expected)
}
