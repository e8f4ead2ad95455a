//! One page of a partition's records, bounded in count and in bytes.
//!
//! A record is the current state of an object, as one row in SQL. A page's cursor is a slot and the number of its records to skip.

use grid_core::Slot;
use grid_core::key::SLOT_COUNT;
use serde::Serialize;

use crate::common::weight::logical_size;

/// A page ends with the slot that brings it to this many records.
const PAGE_RECORDS_TARGET: usize = 1_000;
/// The response to a `RecordPage` query also ends within a slot, at this logical size in bytes.
pub const RECORD_PAGE_BYTES_MAX: u64 = 1 << 20;

/// Collects records after skipping some, until it is full. A record is built only if it belongs on the page.
#[derive(Debug)]
pub struct RecordPage<Record> {
    pub records: Vec<Record>,
    /// How many records of the current slot were skipped or taken.
    slot_offset: u64,
    /// Whether a record was left out for lack of room.
    is_truncated: bool,
    skip: u64,
    bytes_left: u64,
    includes_unit_rows: bool,
}

impl<Record: Serialize> RecordPage<Record> {
    /// The page takes records until their weight reaches `bytes_max`, so it always takes the first.
    pub const fn new(skip: u64, bytes_max: u64) -> Self {
        Self {
            records: Vec::new(),
            slot_offset: 0,
            is_truncated: false,
            skip,
            bytes_left: bytes_max,
            includes_unit_rows: true,
        }
    }

    /// A page without a size limit. It leaves out the rows of deployed units, of which one slot may have millions.
    pub const fn without_unit_rows() -> Self {
        let mut page = Self::new(0, u64::MAX);
        page.includes_unit_rows = false;
        page
    }

    pub(crate) const fn takes_unit_rows(&self) -> bool {
        self.includes_unit_rows && !self.is_truncated
    }

    /// Fills the page, starting at slot `first`. Returns its records, and the slot and skip count of the next page.
    pub fn fill(
        mut self,
        first: u16,
        add_slot: impl Fn(Slot, &mut Self),
    ) -> (Vec<Record>, Option<(u16, u64)>) {
        for slot in (first..SLOT_COUNT).filter_map(Slot::new) {
            add_slot(slot, &mut self);
            if self.is_truncated {
                return (self.records, Some((slot.number(), self.slot_offset)));
            }
            if self.records.len() >= PAGE_RECORDS_TARGET {
                return (self.records, Some((slot.number() + 1, 0)));
            }
            (self.skip, self.slot_offset) = (0, 0);
        }
        (self.records, None)
    }

    pub fn add(&mut self, record: impl FnOnce() -> Record) {
        if self.bytes_left == 0 {
            self.is_truncated = true;
            return;
        }
        self.slot_offset += 1;
        if self.slot_offset > self.skip {
            self.push(record());
        }
    }

    fn push(&mut self, record: Record) {
        self.bytes_left = self.bytes_left.saturating_sub(logical_size(&record));
        self.records.push(record);
    }
}
