//! Stores a table's records in copy-on-write blocks, and finds them by partition key.
//!
//! A record has no small allocation of its own. Those would lie between the change events of the same burst of writes, and keep
//! the events' pages resident after the feed has dropped them.

use std::collections::BTreeSet;
use std::ops::{Bound, Range};
use std::sync::Arc;

use grid_core::{CowVec, Timestamp};
use smallvec::SmallVec;
use uuid::Uuid;

use super::lease::Hold;
use super::marks::Marks;
use super::record::{Header, Record};
use crate::json::Json;
use crate::limits::ID_BYTES_MAX;

/// With its reference counts, a block then fills an allocation of 2 KiB.
const BLOCK_CELLS: usize = 35;
/// A longer value is not copied: the command, the record, the change event and all reads share one allocation.
const PACKED_VALUE_BYTES_MAX: usize = 256;
/// Limits the bytes that an insertion into a [`Directory`] moves.
const RUN_RECORDS_MAX: usize = 512;

const _: () = {
    assert!(size_of::<Block>() + 2 * size_of::<usize>() <= 2 << 10);
    assert!(ID_BYTES_MAX <= u8::MAX as usize);
    assert!(BLOCK_CELLS * (ID_BYTES_MAX + PACKED_VALUE_BYTES_MAX) <= u16::MAX as usize);
};

/// A record's address until its removal. Handles differ between replicas, so no outcome may depend on them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handle(u32);

impl Handle {
    /// The numbers of the block and of the cell.
    const fn split(self) -> (usize, usize) {
        (self.0 as usize / BLOCK_CELLS, self.0 as usize % BLOCK_CELLS)
    }
}

/// The fixed-size part of a record. It inlines [`Header`], so that `text_end` and `key_bytes` fit into that type's padding.
#[derive(Clone, Copy, Debug, Default)]
struct Cell {
    id: Uuid,
    version: u64,
    arrival: u64,
    expires_at: Timestamp,
    leased_until: Timestamp,
    deliveries: u32,
    text_end: u16,
    /// Zero in a vacant cell.
    key_bytes: u8,
}

/// The parts of a record that most records lack.
#[derive(Clone, Debug, Default, PartialEq)]
struct Extra {
    hold: Hold,
    marks: Marks,
    error: Option<Arc<str>>,
}

#[derive(Clone, Debug)]
struct Block {
    cells: [Cell; BLOCK_CELLS],
    /// Each cell's key and short value, without gaps.
    text: String,
    /// Indexed by cell. The list is empty until the first long value.
    long_values: Vec<Option<Json>>,
    /// Indexed by cell. The list is empty until the first record that needs it.
    extras: Vec<Extra>,
}

impl Default for Block {
    fn default() -> Self {
        Self {
            cells: [Cell::default(); BLOCK_CELLS],
            text: String::new(),
            long_values: Vec::new(),
            extras: Vec::new(),
        }
    }
}

impl Block {
    fn span(&self, at: usize) -> Range<usize> {
        let start = self.cells[..at].last().map_or(0, |cell| cell.text_end);
        start.into()..self.cells[at].text_end.into()
    }

    fn vacancy(&self) -> Option<usize> {
        self.cells.iter().position(|cell| cell.key_bytes == 0)
    }

    fn set_texts(&mut self, at: usize, key: &str, packed: &str, long: Option<Json>) {
        let (old, length) = (self.span(at), key.len() + packed.len());
        let key_end = old.start + usize::from(self.cells[at].key_bytes);
        self.text.reserve_exact(length.saturating_sub(old.len()));
        self.text.replace_range(key_end..old.end, packed);
        self.text.replace_range(old.start..key_end, key);
        self.cells[at].key_bytes = key.len() as u8;
        if length != old.len() {
            for cell in &mut self.cells[at..] {
                cell.text_end = cell.text_end - old.len() as u16 + length as u16;
            }
        }
        if self.text.len() < self.text.capacity() / 8 * 7 {
            self.text.shrink_to_fit();
        }
        if long.is_some() || !self.long_values.is_empty() {
            self.long_values.resize(BLOCK_CELLS, None);
            self.long_values[at] = long;
        }
    }

    fn set_extra(&mut self, at: usize, extra: Extra) {
        if extra != Extra::default() || !self.extras.is_empty() {
            self.extras.resize(BLOCK_CELLS, Extra::default());
            self.extras[at] = extra;
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Heap {
    /// `None` for a block without records.
    blocks: CowVec<Option<Arc<Block>>>,
    /// The blocks with a vacant cell. The lowest is filled first, so that the others can drain.
    free_list: BTreeSet<usize>,
}

impl Heap {
    /// A copy for reading, which shares all blocks.
    pub(super) fn view(&self) -> Self {
        Self {
            blocks: self.blocks.clone(),
            free_list: BTreeSet::new(),
        }
    }

    fn locate(&self, handle: Handle) -> (&Block, usize) {
        let (number, at) = handle.split();
        let block = self.blocks.get(number).and_then(Option::as_deref);
        (block.expect("a handle names a stored record"), at)
    }

    fn block_entry(&mut self, number: usize) -> &mut Option<Arc<Block>> {
        self.blocks.get_mut(number).expect("the list never shrinks")
    }

    fn block_mut(&mut self, number: usize) -> &mut Block {
        Arc::make_mut(self.block_entry(number).get_or_insert_default())
    }

    fn id(&self, handle: Handle) -> Uuid {
        let (block, at) = self.locate(handle);
        block.cells[at].id
    }

    pub(super) fn header(&self, handle: Handle) -> Header {
        let (block, at) = self.locate(handle);
        let (cell, extra) = (&block.cells[at], block.extras.get(at));
        Header {
            version: cell.version,
            arrival: cell.arrival,
            expires_at: cell.expires_at,
            leased_until: cell.leased_until,
            deliveries: cell.deliveries,
            hold: extra.map(|extra| extra.hold).unwrap_or_default(),
            marks: extra.map(|extra| extra.marks).unwrap_or_default(),
        }
    }

    pub(super) fn key(&self, handle: Handle) -> &[u8] {
        let (block, at) = self.locate(handle);
        &block.text.as_bytes()[block.span(at)][..block.cells[at].key_bytes.into()]
    }

    pub(super) fn get(&self, handle: Handle) -> Record<'_> {
        let (block, at) = self.locate(handle);
        let (key, packed) = block.text[block.span(at)].split_at(block.cells[at].key_bytes.into());
        let shared = block.long_values.get(at).and_then(Option::as_ref);
        Record {
            id: block.cells[at].id,
            header: self.header(handle),
            key,
            value: shared.map_or(packed, Json::as_str),
            shared,
            error: block.extras.get(at).and_then(|extra| extra.error.as_ref()),
        }
    }

    /// The key must have 1 to [`ID_BYTES_MAX`] bytes.
    pub(super) fn insert(&mut self, record: Record<'_>) -> Handle {
        let number = self.free_list.first().copied().unwrap_or(self.blocks.len());
        if number == self.blocks.len() {
            self.blocks.push(None);
            self.free_list.insert(number);
        }
        let at = self.block_mut(number).vacancy();
        let address = number * BLOCK_CELLS + at.expect("the block has room");
        let handle = Handle(u32::try_from(address).expect("a table has fewer than 2^32 records"));
        self.replace(handle, record);
        if self.block_mut(number).vacancy().is_none() {
            self.free_list.remove(&number);
        }
        handle
    }

    pub(super) fn replace(&mut self, handle: Handle, record: Record<'_>) {
        let (number, at) = handle.split();
        let (block, header) = (self.block_mut(number), record.header);
        match record.value.len() <= PACKED_VALUE_BYTES_MAX {
            true => block.set_texts(at, record.key, record.value, None),
            false => block.set_texts(at, record.key, "", Some(record.json())),
        }
        let extra = Extra {
            hold: header.hold,
            marks: header.marks,
            error: record.error.cloned(),
        };
        block.set_extra(at, extra);
        block.cells[at] = Cell {
            id: record.id,
            version: header.version,
            arrival: header.arrival,
            expires_at: header.expires_at,
            leased_until: header.leased_until,
            deliveries: header.deliveries,
            ..block.cells[at]
        };
    }

    pub(super) fn remove(&mut self, handle: Handle) {
        let (number, at) = handle.split();
        let block = self.block_mut(number);
        block.set_texts(at, "", "", None);
        block.set_extra(at, Extra::default());
        if block.text.is_empty() {
            *self.block_entry(number) = None;
        }
        self.free_list.insert(number);
    }
}

/// The records of one slot, sorted by partition key, in runs that are never empty.
///
/// Each handle comes with the first 32 bits of its key, so a search reads only the record that it finds. Most slots have one run,
/// which is inline to save a cache miss.
#[derive(Clone, Debug, Default)]
pub(super) struct Directory(SmallVec<Vec<(u32, Handle)>, 1>);

fn prefix_of(id: Uuid) -> u32 {
    (id.as_u128() >> 96) as u32
}

impl Directory {
    /// The run for this key, and the result of a binary search in it.
    fn search(&self, heap: &Heap, id: Uuid) -> (usize, Result<usize, usize>) {
        let compare = |(prefix, handle): &(u32, Handle)| {
            let by_prefix = prefix.cmp(&prefix_of(id));
            by_prefix.then_with(|| heap.id(*handle).cmp(&id))
        };
        let Some(after_first) = self.0.get(1..) else {
            return (0, Err(0));
        };
        let run = after_first.partition_point(|run| compare(&run[0]).is_le());
        (run, self.0[run].binary_search_by(compare))
    }

    pub(super) fn find(&self, heap: &Heap, id: Uuid) -> Option<Handle> {
        let (run, found) = self.search(heap, id);
        found.ok().map(|at| self.0[run][at].1)
    }

    /// The record's key must be new.
    pub(super) fn insert(&mut self, heap: &Heap, handle: Handle) {
        let id = heap.id(handle);
        let (run, Ok(at) | Err(at)) = self.search(heap, id);
        if self.0.is_empty() {
            self.0.push(Vec::new());
        }
        self.0[run].insert(at, (prefix_of(id), handle));
        if self.0[run].len() == RUN_RECORDS_MAX {
            let upper = self.0[run].split_off(RUN_RECORDS_MAX / 2);
            self.0.insert(run + 1, upper);
        }
    }

    pub(super) fn remove(&mut self, heap: &Heap, id: Uuid) {
        let (run, Ok(at)) = self.search(heap, id) else {
            return;
        };
        let records = &mut self.0[run];
        records.remove(at);
        if records.is_empty() {
            self.0.remove(run);
        } else if records.len() < records.capacity() / 4 {
            records.shrink_to_fit();
        }
    }

    pub(super) fn handles<'a>(
        &'a self,
        heap: &Heap,
        start: Bound<Uuid>,
    ) -> impl Iterator<Item = Handle> + use<'a> {
        let (run, found) = match start {
            Bound::Included(id) | Bound::Excluded(id) => self.search(heap, id),
            Bound::Unbounded => (0, Err(0)),
        };
        let skipped = match (found, start) {
            (Ok(at), Bound::Excluded(_)) => at + 1,
            (Ok(at) | Err(at), _) => at,
        };
        let records = self.0[run..].iter().flatten().skip(skipped);
        records.map(|(_, handle)| *handle)
    }
}
