//! All spaces of one partition, and their part of a slot's snapshot.
//!
//! A partition's *home* key selects the slot that stores its partition-wide state.

use std::collections::BTreeMap;
use std::ops::Bound;

use grid_core::{CodecError, Slot, SlotMap, Timestamp, codec};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::definition::Space;
use super::entry::Entry;
use super::heap::Heap;
use super::lease::Hold;
use super::marks::Marks;
use super::record::Record;
use super::retention::Retention;
use super::table::{Clock, IndexCoverage, Settings, SlotRecords, Table};
use super::waiters::Waiters;
use crate::limits::ID_BYTES_MAX;

/// The partition-wide state, which a snapshot stores in the home slot.
type HomeState = (Clock, Vec<(String, Settings, Vec<IndexCoverage>)>);
/// A slot's part of a snapshot, with the records of each space.
type SlotSnapshot<'a, H> = (Option<H>, Vec<(&'a str, Vec<Record<'a>>)>);

/// The state that `LEVEL_LEASES` adds to one space in a slot. Snapshots store this type by field position.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LeaseSection {
    space: String,
    holds: Vec<(Uuid, Hold)>,
    /// Only in the home slot.
    waiters: Option<Waiters>,
}

/// The state that `LEVEL_QUEUES` adds to one space in a slot: its name, and the marks and errors by partition key.
pub(crate) type MarkSection = (String, Vec<(Uuid, Marks, Option<String>)>);

#[derive(Debug, Default)]
pub(crate) struct Spaces {
    /// The clock outlasts every space, so a new space of the same name repeats no version.
    clock: Clock,
    tables: BTreeMap<String, Table>,
}

impl Spaces {
    pub(crate) const fn now(&self) -> Timestamp {
        self.clock.now
    }

    pub(crate) fn table(&self, name: &str) -> Option<&Table> {
        self.tables.get(name)
    }

    /// Returns a space's table for writing, and advances the clock to the log entry's time.
    pub(crate) fn open(&mut self, name: &str, now: Timestamp) -> Option<(&mut Table, &mut Clock)> {
        let table = self.tables.get_mut(name)?;
        self.clock.now = self.clock.now.max(now);
        Some((table, &mut self.clock))
    }

    fn get_or_create(&mut self, name: &str) -> &mut Table {
        self.tables
            .entry(name.to_owned())
            .or_insert_with(|| Table::new(name))
    }

    /// Applies the definition of a unit's new active version. `None` drops the space, if there is one.
    pub(crate) fn apply_definition(&mut self, name: &str, space: Option<&Space>) {
        if space.is_some() || self.tables.contains_key(name) {
            self.get_or_create(name).apply_definition(space);
        }
    }

    pub(crate) fn remove(&mut self, name: &str) {
        self.tables.remove(name);
    }

    /// A slot's entries in the order of their partition keys, each with its space. As in SQL, expired entries remain until their
    /// removal is emitted, and spaces outside SQL are left out.
    pub(crate) fn entries(
        &self,
        slot: Slot,
        start: Bound<Uuid>,
    ) -> impl Iterator<Item = (Uuid, &str, impl FnOnce() -> Entry)> {
        let in_sql = self
            .tables
            .iter()
            .filter(|(_, table)| table.settings.outputs.retention != Retention::NoSql);
        let sources = in_sql.filter_map(|(name, table)| {
            let handles = table.slots.get(slot)?.records.handles(&table.heap, start);
            let records = handles.map(move |handle| table.heap.get(handle));
            Some((name.as_str(), records.peekable()))
        });
        let mut sources: Vec<_> = sources.collect();
        std::iter::from_fn(move || {
            let heads = sources
                .iter_mut()
                .filter_map(|source| Some((source.1.peek()?.id, source)));
            let (id, (name, records)) = heads.min_by_key(|(id, _)| *id)?;
            let record = records.next()?;
            Some((id, *name, move || record.entry(Timestamp::ZERO)))
        })
    }

    pub(crate) fn view(&self) -> SpacesView {
        let settings = self.tables.iter().map(|(name, table)| {
            let indexes = table.indexes.iter().map(|index| index.coverage.clone());
            (name.clone(), table.settings, indexes.collect())
        });
        SpacesView {
            home: (self.clock, settings.collect()),
            waiters: self
                .tables
                .values()
                .map(|table| table.waiters.clone())
                .collect(),
            records: self
                .tables
                .values()
                .map(|table| (table.slots.clone(), table.heap.view()))
                .collect(),
        }
    }

    /// Returns the remaining bytes.
    pub(crate) fn restore_slot<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let ((home, spaces), rest): (SlotSnapshot<'_, HomeState>, _) =
            codec::decode_borrowed_prefix(bytes)?;
        if let Some((clock, all)) = home {
            self.clock = clock;
            for (name, settings, indexes) in all {
                let table = self.get_or_create(&name);
                table.settings = settings;
                indexes
                    .into_iter()
                    .for_each(|index| table.restore_index(index));
            }
        }
        for (name, records) in spaces {
            let invalid =
                || CodecError::Decode(format!("an entry of the space `{name}` is invalid"));
            let table = self.get_or_create(name);
            for record in records {
                if !(1..=ID_BYTES_MAX).contains(&record.key.len()) {
                    return Err(invalid());
                }
                table.restore(record);
            }
        }
        Ok(rest)
    }

    /// Follows [`Self::restore_slot`]. Returns the remaining bytes.
    pub(crate) fn restore_leases<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (sections, rest): (Vec<LeaseSection>, _) = codec::decode_prefix(bytes)?;
        let orphan = || CodecError::Decode("a lease has no space or no entry".to_owned());
        for section in sections {
            let table = self.tables.get_mut(&section.space).ok_or_else(orphan)?;
            for (id, hold) in section.holds {
                table
                    .complete(id, |copy| copy.header.hold = hold)
                    .ok_or_else(orphan)?;
            }
            if let Some(waiters) = section.waiters {
                table.waiters = waiters;
            }
        }
        Ok(rest)
    }

    /// Follows [`Self::restore_leases`]. Returns the remaining bytes.
    pub(crate) fn restore_marks<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8], CodecError> {
        let (sections, rest): (Vec<MarkSection>, _) = codec::decode_prefix(bytes)?;
        let orphan = || CodecError::Decode("a mark has no space or no entry".to_owned());
        for (space, all) in sections {
            let table = self.tables.get_mut(&space).ok_or_else(orphan)?;
            for (id, marks, error) in all {
                let completed = table.complete(id, |copy| {
                    (copy.header.marks, copy.error) = (marks, error.map(Into::into));
                });
                completed.ok_or_else(orphan)?;
            }
        }
        Ok(rest)
    }

    pub(crate) fn check(&self, has_unit: impl Fn(&str) -> bool) -> Result<(), String> {
        let mut tables = self.tables.iter();
        match tables.find(|(name, table)| !has_unit(name) || !table.is_consistent(self.clock)) {
            Some((name, _)) => Err(format!(
                "the space `{name}` has no unit, or its orderings differ from its entries"
            )),
            None => Ok(()),
        }
    }
}

/// An immutable view of a partition's spaces.
#[derive(Debug)]
pub(crate) struct SpacesView {
    home: HomeState,
    /// For each space in `home`.
    records: Vec<(SlotMap<SlotRecords>, Heap)>,
    /// For each space in `home`.
    waiters: Vec<Waiters>,
}

impl SpacesView {
    /// The slots with entries, in no order and with repeats.
    pub(crate) fn slots(&self) -> impl Iterator<Item = Slot> {
        self.records
            .iter()
            .flat_map(|(slots, _)| slots.iter())
            .map(|(slot, _)| slot)
    }

    /// Whether the slot has data to encode. Always false in a partition that never had a space.
    pub(crate) fn has(&self, slot: Slot, is_home: bool) -> bool {
        (is_home && (self.home.0 != Clock::default() || !self.records.is_empty()))
            || self
                .records
                .iter()
                .any(|(slots, _)| slots.get(slot).is_some())
    }

    /// Empty if the slot needs no newer format than that of `LEVEL_SPACES`.
    pub(crate) fn lease_sections(&self, slot: Slot, is_home: bool) -> Vec<LeaseSection> {
        let mut sections = Vec::new();
        let spaces = self.home.1.iter().zip(&self.records).zip(&self.waiters);
        for (((name, ..), (slots, heap)), waiters) in spaces {
            let holds: Vec<_> = slots
                .get(slot)
                .into_iter()
                .flat_map(|slot| slot.records.handles(heap, Bound::Unbounded))
                .filter(|handle| heap.header(*handle).hold != Hold::Plain)
                .map(|handle| (heap.get(handle).id, heap.header(handle).hold))
                .collect();
            let waiters = (is_home && !waiters.is_empty()).then(|| waiters.clone());
            if !holds.is_empty() || waiters.is_some() {
                sections.push(LeaseSection {
                    space: name.clone(),
                    holds,
                    waiters,
                });
            }
        }
        sections
    }

    /// Empty if no entry of the slot has marks or an error.
    pub(crate) fn mark_sections(&self, slot: Slot) -> Vec<MarkSection> {
        let spaces = self.home.1.iter().zip(&self.records);
        let sections = spaces.filter_map(|((name, ..), (slots, heap))| {
            let handles = slots.get(slot)?.records.handles(heap, Bound::Unbounded);
            let marked: Vec<_> = handles
                .map(|handle| heap.get(handle))
                .filter(|record| record.header.marks != Marks::default() || record.error.is_some())
                .map(|record| {
                    (
                        record.id,
                        record.header.marks,
                        record.error.map(ToString::to_string),
                    )
                })
                .collect();
            (!marked.is_empty()).then(|| (name.clone(), marked))
        });
        sections.collect()
    }

    pub(crate) fn encode_slot(
        &self,
        slot: Slot,
        is_home: bool,
        out: &mut Vec<u8>,
    ) -> Result<(), CodecError> {
        let spaces =
            self.home
                .1
                .iter()
                .zip(&self.records)
                .filter_map(|((name, ..), (slots, heap))| {
                    let handles = slots.get(slot)?.records.handles(heap, Bound::Unbounded);
                    Some((
                        name.as_str(),
                        handles.map(|handle| heap.get(handle)).collect(),
                    ))
                });
        let encoded: SlotSnapshot<'_, &HomeState> =
            (is_home.then_some(&self.home), spaces.collect());
        codec::encode_into(&encoded, out)
    }
}
