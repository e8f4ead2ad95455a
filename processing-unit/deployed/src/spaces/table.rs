//! One space's records in a partition, with the orderings that follow from them.
//!
//! A *record* is a stored entry. A *position* is an entry's sort key: its encoded indexed values, if any, then its key. *Fuel*
//! measures work: one unit is about one WebAssembly instruction.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use grid_core::{Slot, SlotMap, Timestamp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::entry::{EntryChange, Reason, feed_key};
use super::filter::{MAX_BYTE, position, prefix_range};
use super::heap::{Directory, Handle, Heap};
use super::lease::Hold;
use super::marks::{EntryKind, Marks};
use super::record::{Header, NEVER, Record};
use super::retention::Outputs;
use super::summary::{Predicate, share_of};
use super::tree::{Indexed, Item, Tree};
use super::waiters::Waiters;
use crate::json::Json;
use crate::ordering::{Index, extract};

/// An index entry's logical size beyond its position.
const INDEXED_OVERHEAD_BYTES: u64 = 88;
/// The cost of changing a record or an index entry.
pub(super) const CHANGE_FUEL: u64 = 500;
/// Scanning or copying this many bytes costs one unit of fuel.
pub(super) const BYTES_PER_FUEL: u64 = 4;
/// More versions than a partition can issue in one millisecond.
const VERSIONS_PER_MS: u64 = 1_000;
/// The year 2223. Even after a clock has jumped beyond it, 10^15 versions remain below 2^53.
const VERSION_MS_MAX: u64 = 8_000_000_000_000;

/// The log's time and the last version, for all spaces of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Clock {
    /// The time of the last log entry for any space. Every deadline causes such an entry, so reads need no other clock.
    pub(super) now: Timestamp,
    pub(super) last_version: u64,
}

impl Clock {
    /// The counter never lags behind the time. After any restore it therefore jumps above the versions that were lost.
    pub(super) fn next_version(&mut self) -> u64 {
        let floor = self.now.as_millis().min(VERSION_MS_MAX) * VERSIONS_PER_MS;
        self.last_version = floor.max(self.last_version + 1);
        self.last_version
    }
}

/// The context in which a command or a background step is applied. `fuel` accumulates its cost.
pub(crate) struct StepContext<'a> {
    pub(crate) clock: &'a mut Clock,
    pub(crate) is_memory_full: bool,
    pub(crate) has_leases: bool,
    pub(crate) has_queues: bool,
    /// See [`Definition::attempts`](super::Definition::attempts).
    pub(crate) attempts_max: Option<u32>,
    pub(crate) emit: &'a mut dyn FnMut(EntryChange),
    pub(crate) fuel: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct SlotRecords {
    pub(super) records: Directory,
    pub(super) bytes: u64,
}

/// Snapshots store this type and [`IndexCoverage`] by field position.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Settings {
    pub(super) is_dropped: bool,
    pub(super) outputs: Outputs,
    /// The backfill of indexes is paused until this time, because memory was full.
    pub(super) paused_until: Timestamp,
}

/// An index holds the records whose keys lie below `end`. `end` rises during the backfill, and falls after removal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct IndexCoverage {
    pub(super) index: Index,
    pub(super) end: Vec<u8>,
    pub(super) is_declared: bool,
}

#[derive(Debug)]
pub(super) struct IndexTree {
    pub(super) coverage: IndexCoverage,
    pub(super) tree: Tree<Indexed>,
    pub(super) entries: u64,
    /// The records that are older than the index, and whose first field it cannot hold.
    pub(super) skipped: u64,
    bytes: u64,
}

impl IndexTree {
    pub(super) fn new(coverage: IndexCoverage) -> Self {
        Self {
            coverage,
            tree: Tree::default(),
            entries: 0,
            skipped: 0,
            bytes: 0,
        }
    }

    pub(super) fn is_ready(&self) -> bool {
        self.coverage.is_declared && self.coverage.end == [MAX_BYTE]
    }

    fn covers(&self, record: Record<'_>) -> bool {
        record.key.as_bytes() < &self.coverage.end[..]
    }

    /// Adds a record to the totals, or subtracts it. Returns its position.
    fn update_totals(&mut self, record: Record<'_>, adjust: fn(&mut u64, u64)) -> Option<Vec<u8>> {
        let (index, value) = (&self.coverage.index, record.value);
        let Some(position) = position(Some(index), record.key, |path| extract::field(value, path))
        else {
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

    pub(super) fn add(&mut self, heap: &Heap, handle: Handle) {
        if let Some(position) =
            self.update_totals(heap.get(handle), |total, amount| *total += amount)
        {
            self.tree.insert(heap, (position[..].into(), handle));
        }
    }

    pub(super) fn remove(&mut self, heap: &Heap, handle: Handle) {
        if let Some(position) =
            self.update_totals(heap.get(handle), |total, amount| *total -= amount)
        {
            self.tree.remove(heap, &position);
        }
    }
}

/// A change of one record, with the content of its change event.
#[derive(Clone)]
pub(super) struct Mutation {
    pub(super) id: Uuid,
    pub(super) header: Header,
    pub(super) key: String,
    pub(super) value: Json,
    pub(super) error: Option<Arc<str>>,
    pub(super) reason: Reason,
}

impl Mutation {
    pub(super) fn set_header(record: Record<'_>, header: Header, reason: Reason) -> Self {
        Self {
            id: record.id,
            header,
            key: record.key.to_owned(),
            value: record.json(),
            error: record.error.cloned(),
            reason,
        }
    }

    pub(super) fn remove(record: Record<'_>, reason: Reason, clock: &mut Clock) -> Self {
        let header = Header {
            version: clock.next_version(),
            arrival: 0,
            expires_at: NEVER,
            leased_until: Timestamp::ZERO,
            deliveries: 0,
            hold: Hold::Plain,
            marks: Marks::default(),
        };
        Self {
            id: record.id,
            header,
            key: record.key.to_owned(),
            value: Json::null(),
            error: None,
            reason,
        }
    }

    /// Records a failed attempt. After the last one, the job is dead.
    pub(super) fn count_failure(&mut self, error: &str, attempts_max: Option<u32>) {
        let marks = &mut self.header.marks;
        marks.failures = marks.failures.saturating_add(1);
        self.error = Some(error.into());
        if marks.kind == EntryKind::Plain && attempts_max.is_some_and(|max| marks.failures >= max) {
            (marks.kind, self.reason) = (EntryKind::Dead, Reason::Dead);
        }
    }

    /// Makes the entry a new job, which has no past.
    pub(super) fn start_afresh(&mut self, kind: EntryKind) {
        let marks = Marks {
            kind,
            ..Marks::default()
        };
        (self.header.deliveries, self.header.marks, self.error) = (0, marks, None);
    }

    /// The record after the mutation; `None` if it is removed.
    pub(super) fn result(&self) -> Option<Record<'_>> {
        (!self.reason.removes()).then(|| Record {
            id: self.id,
            header: self.header,
            key: &self.key,
            value: self.value.as_str(),
            shared: Some(&self.value),
            error: self.error.as_ref(),
        })
    }
}

#[derive(Debug, Default)]
pub(crate) struct Table {
    name: String,
    feed: Uuid,
    pub(super) settings: Settings,
    pub(super) heap: Heap,
    pub(super) slots: SlotMap<SlotRecords>,
    pub(super) keys: Tree<Handle>,
    pub(super) indexes: Vec<IndexTree>,
    /// The end of each lease, with the record's partition key.
    pub(super) leases: BTreeSet<(Timestamp, Uuid)>,
    pub(super) waiters: Waiters,
    pub(super) len: u64,
}

impl Table {
    pub(super) fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            feed: feed_key(name),
            ..Self::default()
        }
    }

    fn find(&self, id: Uuid) -> Option<Handle> {
        self.slots.get(Slot::of(id))?.records.find(&self.heap, id)
    }

    /// The record may have expired.
    pub(super) fn get(&self, id: Uuid) -> Option<Record<'_>> {
        Some(self.heap.get(self.find(id)?))
    }

    /// The logical size, with the indexes.
    pub(super) fn bytes(&self) -> u64 {
        self.keys.totals.bytes + self.indexes.iter().map(|index| index.bytes).sum::<u64>()
    }

    /// Replaces the record with this partition key. `old` is the result of [`Self::find`].
    fn set(&mut self, id: Uuid, old: Option<Handle>, new: Option<Record<'_>>) {
        let (heap, slot) = (&mut self.heap, self.slots.get_mut(Slot::of(id)));
        let lease = |record: Record<'_>| Some((record.header.lease(Timestamp::ZERO)?, id));
        if let Some(handle) = old {
            let record = heap.get(handle);
            slot.bytes -= record.size();
            self.len -= 1;
            if let Some(ended) = lease(record) {
                self.leases.remove(&ended);
            }
            for index in self.indexes.iter_mut().filter(|index| index.covers(record)) {
                index.remove(heap, handle);
            }
            if new.is_none() {
                self.keys.remove(heap, record.key.as_bytes());
                slot.records.remove(heap, id);
                heap.remove(handle);
            }
        }
        if let Some(record) = new {
            let handle = if let Some(handle) = old {
                let before = share_of(heap.get(handle));
                heap.replace(handle, record);
                self.keys
                    .refresh(heap, record.key.as_bytes(), &before, &share_of(record));
                handle
            } else {
                let handle = heap.insert(record);
                slot.records.insert(heap, handle);
                self.keys.insert(heap, handle);
                handle
            };
            slot.bytes += record.size();
            self.len += 1;
            self.leases.extend(lease(record));
            for index in self.indexes.iter_mut().filter(|index| index.covers(record)) {
                index.add(heap, handle);
            }
        }
        if slot.bytes == 0 {
            self.slots.clear(Slot::of(id));
        }
    }

    /// Stores a record without a change event.
    pub(super) fn restore(&mut self, record: Record<'_>) {
        self.set(record.id, self.find(record.id), Some(record));
    }

    /// Completes a restored record. Returns `None` if it is absent.
    pub(super) fn complete(&mut self, id: Uuid, add: impl FnOnce(&mut Mutation)) -> Option<()> {
        let record = self.get(id)?;
        let mut copy = Mutation::set_header(record, record.header, Reason::Written);
        add(&mut copy);
        self.restore(copy.result()?);
        Some(())
    }

    /// Applies a mutation, and emits its change event.
    pub(super) fn commit(&mut self, work: &mut StepContext<'_>, mutation: Mutation) {
        let (handle, new) = (self.find(mutation.id), mutation.result());
        let old = handle.map(|handle| self.heap.get(handle));
        let bytes = new.or(old).map_or(0, Record::size);
        work.fuel += (CHANGE_FUEL + bytes / BYTES_PER_FUEL) * (1 + self.indexes.len() as u64);
        let before = old.map(|old| self.indexed_values(old));
        self.set(mutation.id, handle, new);
        (work.emit)(EntryChange {
            space: self.name.clone(),
            feed: self.feed,
            id: mutation.id,
            reason: mutation.reason,
            entry: mutation.header.entry(
                mutation.key,
                mutation.value,
                mutation.error.as_deref(),
                Timestamp::ZERO,
            ),
            before,
            is_exported: self.settings.outputs.is_exported,
            retention: self.settings.outputs.retention,
            repeats_value: false,
        });
    }

    pub(super) fn declared_indexes(&self) -> impl Iterator<Item = &Index> {
        let all = self.indexes.iter().map(|index| &index.coverage);
        all.filter(|coverage| coverage.is_declared)
            .map(|coverage| &coverage.index)
    }

    fn indexed_values(&self, record: Record<'_>) -> BTreeMap<String, Json> {
        let fields = self.declared_indexes().flat_map(|index| &index.fields);
        let values = fields.filter_map(|field| {
            let value = extract::field(record.value, &field.path)?;
            field.encode(value, &mut Vec::new()).ok()?;
            Some((field.path.clone(), Json::from_checked(value)))
        });
        values.collect()
    }

    fn handles(&self) -> impl Iterator<Item = Handle> {
        let slots = self.slots.iter();
        slots.flat_map(|(_, slot)| slot.records.handles(&self.heap, Bound::Unbounded))
    }

    /// Builds an index from a snapshot, whose slots come in any order.
    pub(super) fn restore_index(&mut self, coverage: IndexCoverage) {
        let mut index = IndexTree::new(coverage);
        for handle in self.handles() {
            if index.covers(self.heap.get(handle)) {
                index.add(&self.heap, handle);
            }
        }
        self.indexes.push(index);
    }

    /// Whether all derived state follows from the records.
    pub(super) fn is_consistent(&self, clock: Clock) -> bool {
        let mut rebuilt = Self::default();
        for handle in self.handles() {
            rebuilt.restore(self.heap.get(handle));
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
        let heaps = [&self.heap, &rebuilt.heap];
        self.handles()
            .all(|handle| self.heap.header(handle).version <= clock.last_version)
            && (totals(self), &self.leases) == (totals(&rebuilt), &rebuilt.leases)
            && trees_match([&self.keys, &rebuilt.keys], heaps)
            && indexes.all(|(a, b)| {
                (a.entries, a.skipped) == (b.entries, b.skipped)
                    && trees_match([&a.tree, &b.tree], heaps)
            })
    }
}

fn trees_match<T: Item>(trees: [&Tree<T>; 2], heaps: [&Heap; 2]) -> bool {
    let all = prefix_range(&[]);
    let [found, expected] = [0, 1].map(|side| {
        let heap = heaps[side];
        let items = trees[side].range(heap, &all, Predicate::All, false);
        items.map(move |item| (item.position(heap), heap.get(item.handle()).id))
    });
    trees[0].is_valid(heaps[0]) && found.eq(expected)
}
