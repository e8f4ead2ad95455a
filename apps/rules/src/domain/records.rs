//! One page of a partition's records, bounded in count and in bytes.

use crate::common::weight::weigh;
use crate::messages::Record;

/// Collects records after skipping some, until it is full. A record is built only if it belongs on the page.
#[derive(Debug)]
pub(crate) struct RecordPage {
    pub(crate) records: Vec<Record>,
    /// How many records of the current slot were skipped or taken.
    pub(crate) passed: u64,
    /// Whether a record was left out for lack of room.
    pub(crate) is_cut: bool,
    skip: u64,
    bytes_left: u64,
}

impl RecordPage {
    /// The page takes records until their weight reaches `bytes_max`, so it always takes the first.
    pub(crate) const fn new(skip: u64, bytes_max: u64) -> Self {
        Self {
            records: Vec::new(),
            passed: 0,
            is_cut: false,
            skip,
            bytes_left: bytes_max,
        }
    }

    pub(crate) const fn begin_next_slot(&mut self) {
        (self.skip, self.passed) = (0, 0);
    }

    pub(crate) fn add(&mut self, record: impl FnOnce() -> Record) {
        if self.bytes_left == 0 {
            self.is_cut = true;
            return;
        }
        self.passed += 1;
        if self.passed > self.skip {
            self.push(record());
        }
    }

    fn push(&mut self, record: Record) {
        self.bytes_left = self.bytes_left.saturating_sub(weigh(&record));
        self.records.push(record);
    }
}
