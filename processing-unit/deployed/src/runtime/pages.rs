//! Ends a handler's page of rows while the call still has the fuel and the output size to return it.
//!
//! A module reads a page in small batches. The fuel that it spends between them shows what its rows cost to decode.

use crate::limits::{CALL_PAGE_BYTES_MIN, CALL_PAGES_BYTES_MAX};

/// The rows that are read before their cost is known.
const FIRST_BATCH_ROWS: u64 = 2;
/// Limits the error of the estimate, if later rows cost more than earlier ones.
const BATCH_BYTES_MAX: usize = 4 << 10;
/// The punctuation of `["key",value],`.
const ROW_OVERHEAD_BYTES: usize = 6;

/// The budget of a call's current page.
#[derive(Clone, Copy, Default)]
pub(super) struct PageBudget {
    earlier_pages_bytes: usize,
    fuel_at_start: u64,
    rows: u64,
    bytes: usize,
    /// The values of `rows` and `bytes` that end the current batch. `None` in a scan that reads no page.
    batch_end: Option<(u64, usize)>,
}

impl PageBudget {
    pub(super) fn start_page(&mut self, fuel_left: u64) {
        *self = Self {
            earlier_pages_bytes: self.earlier_pages_bytes + self.bytes,
            fuel_at_start: fuel_left,
            rows: 0,
            bytes: 0,
            batch_end: Some((FIRST_BATCH_ROWS, BATCH_BYTES_MAX)),
        };
    }

    /// A page gets a quarter of the remaining fuel, because the handler has yet to return or rewrite its rows.
    pub(super) fn continue_page(&mut self, fuel_left: u64) {
        let spent = self.fuel_at_start.saturating_sub(fuel_left).max(1);
        let affordable = self.rows * (self.fuel_at_start / 4) / spent;
        self.batch_end = Some((affordable, self.bytes + BATCH_BYTES_MAX));
    }

    pub(super) const fn end_batch(&mut self) {
        self.batch_end = None;
    }

    /// Whether the batch must end before another row. A page always gets its first row, so that its reader advances.
    pub(super) fn is_exhausted(&self, has_migration_fuel: bool) -> bool {
        self.rows > 0
            && self.batch_end.is_some_and(|(rows, bytes)| {
                self.rows >= rows || self.bytes >= bytes || !has_migration_fuel
            })
    }

    /// Counts a row if it fits. A page leaves a third of the remaining bytes for the rest of the output, such as a second page.
    pub(super) fn admit(&mut self, key: &str, value: &str) -> bool {
        if self.batch_end.is_none() {
            return true;
        }
        let escapes = key.matches(['"', '\\']).count();
        let bytes = self.bytes + key.len() + escapes + value.len() + ROW_OVERHEAD_BYTES;
        let bytes_max = CALL_PAGES_BYTES_MAX.saturating_sub(self.earlier_pages_bytes) * 2 / 3;
        let fits = self.rows == 0 || bytes <= bytes_max.max(CALL_PAGE_BYTES_MIN);
        if fits {
            (self.rows, self.bytes) = (self.rows + 1, bytes);
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::PageBudget;
    use crate::limits::CALL_FUEL_MAX;

    /// Reads batches until one is empty, as the SDK does. Returns the number of rows.
    fn read(page: &mut PageBudget, row_bytes: usize, row_fuel: u64) -> u64 {
        let value = "1".repeat(row_bytes);
        page.start_page(CALL_FUEL_MAX);
        loop {
            let before = page.rows;
            while !page.is_exhausted(true) && page.admit("key", &value) {}
            if page.rows == before {
                return before;
            }
            page.continue_page(CALL_FUEL_MAX - page.rows * row_fuel);
        }
    }

    #[test]
    fn a_page_ends_by_bytes_or_fuel_and_is_never_empty() {
        let page = &mut PageBudget::default();
        assert_eq!([(); 3].map(|()| read(page, 4_000, 1)), [10, 3, 1]);
        assert_eq!(read(page, 60_000, 1), 1);
        assert_eq!(read(page, 1, 50_000), 25);
        page.end_batch();
        assert!(!page.is_exhausted(false) && page.admit("key", &"1".repeat(60_000)));
    }
}
