//! A partition's tombstones, in a few large arrays.
//!
//! Tombstones stay for ever, and are created while a busy node's heap is at its largest. In a small allocation for each slot, they
//! would keep pages all over that heap from being returned to the system.

use std::sync::Arc;

use grid_core::{CodecError, Slot, SlotMap};
use uuid::Uuid;

use super::state::{ArchiveSlot, Tombstone};
use crate::common::named::Named;
use crate::common::slots::{SlotState as _, SlotsView};

/// With a million tombstones in the grid, an array has 1 MB, which an insertion moves or copies.
const SLOTS_PER_ARRAY: u16 = 64;

/// Each array is sorted by slot, then by entity, and is shared with views until it is written.
#[derive(Clone, Debug, Default)]
pub struct Tombstones(Vec<Arc<Vec<(Slot, Tombstone)>>>);

fn array_of(slot: Slot) -> usize {
    usize::from(slot.number() / SLOTS_PER_ARRAY)
}

fn search(array: &[(Slot, Tombstone)], key: (Slot, Uuid)) -> Result<usize, usize> {
    array.binary_search_by_key(&key, |(slot, tombstone)| (*slot, tombstone.entity))
}

impl Tombstones {
    fn array(&self, slot: Slot) -> &[(Slot, Tombstone)] {
        self.0.get(array_of(slot)).map_or(&[], |array| array)
    }

    pub fn get(&self, entity: Uuid) -> Option<&Tombstone> {
        let slot = Slot::of(entity);
        let array = self.array(slot);
        Some(&array[search(array, (slot, entity)).ok()?].1)
    }

    pub fn in_slot(&self, slot: Slot) -> impl Iterator<Item = &Tombstone> {
        let array = self.array(slot);
        let from_first = array[array.partition_point(|(other, _)| *other < slot)..].iter();
        from_first.map_while(move |(other, tombstone)| (*other == slot).then_some(tombstone))
    }

    pub(super) fn has_any(&self, slot: Slot) -> bool {
        self.in_slot(slot).next().is_some()
    }

    pub fn iter(&self) -> impl Iterator<Item = &(Slot, Tombstone)> {
        self.0.iter().flat_map(|array| array.iter())
    }

    pub fn put(&mut self, tombstone: Tombstone) {
        let slot = Slot::of(tombstone.entity);
        if self.0.len() <= array_of(slot) {
            self.0.resize(array_of(slot) + 1, Arc::default());
        }
        let array = Arc::make_mut(&mut self.0[array_of(slot)]);
        match search(array, (slot, tombstone.entity)) {
            Ok(place) => array[place].1 = tombstone,
            Err(place) => {
                if array.len() == array.capacity() {
                    array.reserve_exact(array.len() / 8 + 1);
                }
                array.insert(place, (slot, tombstone));
            }
        }
    }
}

/// Puts the tombstones back into their slots for a snapshot.
#[derive(Debug)]
pub(super) struct ArchiveView {
    pub(super) slots: SlotMap<Named<ArchiveSlot>>,
    pub(super) tombstones: Tombstones,
}

impl SlotsView for ArchiveView {
    fn slots(&self) -> Vec<Slot> {
        let mut slots: Vec<Slot> = self.tombstones.iter().map(|(slot, _)| *slot).collect();
        slots.extend(self.slots.slots());
        slots.sort();
        slots.dedup();
        slots
    }

    fn has(&self, slot: Slot) -> bool {
        self.slots.has(slot) || self.tombstones.has_any(slot)
    }

    fn encode_slot(&self, slot: Slot, out: &mut Vec<u8>) -> Result<(), CodecError> {
        let mut stored = self.slots.get(slot).cloned().unwrap_or_default();
        stored.0.remains.extend(self.tombstones.in_slot(slot));
        stored.encode(out)
    }
}
