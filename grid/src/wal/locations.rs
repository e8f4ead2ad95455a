//! The disk locations of one group's durable records, in index order.
//!
//! A log may hold tens of millions of records, and startup collects the location of each. So locations are compact and grouped by
//! segment, and adding more never moves those of earlier segments.
//!
//! Invariants: records ascend in index and in segment, and no run is empty. The caller must ensure that there are no gaps between
//! the purged prefix and the truncated suffix.

use std::collections::VecDeque;

/// The position of a record of entries on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RecordLocation {
    pub(super) first_index: u64,
    pub(super) segment: u64,
    pub(super) offset: u32,
    pub(super) span: u32,
    /// The number of its entries, from the first, that have not been truncated.
    pub(super) count: u32,
}

impl RecordLocation {
    /// One past the index of its last entry that has not been truncated.
    pub(super) fn end(&self) -> u64 {
        self.first_index + u64::from(self.count)
    }
}

/// A compact [`RecordLocation`], without the fields that a run shares.
#[derive(Clone, Copy, Debug)]
struct Record {
    /// The record's first index minus the run's base.
    after_base: u32,
    offset: u32,
    span: u32,
    count: u32,
}

/// Records of one segment.
#[derive(Debug)]
struct Run {
    segment: u64,
    /// A lower bound for the first index of every record in the run.
    base: u64,
    records: VecDeque<Record>,
}

impl Run {
    fn first_index(&self, record: &Record) -> u64 {
        self.base + u64::from(record.after_base)
    }

    fn end(&self, record: &Record) -> u64 {
        self.first_index(record) + u64::from(record.count)
    }

    fn location(&self, record: &Record) -> RecordLocation {
        RecordLocation {
            first_index: self.first_index(record),
            segment: self.segment,
            offset: record.offset,
            span: record.span,
            count: record.count,
        }
    }

    fn first(&self) -> Option<RecordLocation> {
        self.records.front().map(|record| self.location(record))
    }

    fn last(&self) -> Option<RecordLocation> {
        self.records.back().map(|record| self.location(record))
    }
}

/// The entries of a group that one segment holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SegmentRange {
    pub(super) segment: u64,
    pub(super) first_index: u64,
    /// One past the last index.
    pub(super) end: u64,
}

#[derive(Debug, Default)]
pub(super) struct Locations {
    runs: VecDeque<Run>,
}

impl Locations {
    pub(super) fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    pub(super) fn first(&self) -> Option<RecordLocation> {
        self.runs.front()?.first()
    }

    pub(super) fn last(&self) -> Option<RecordLocation> {
        self.runs.back()?.last()
    }

    /// Adds a record after the last one.
    pub(super) fn push(&mut self, location: RecordLocation) {
        let after_base = |run: &Run| {
            let after = location.first_index.checked_sub(run.base)?;
            let is_same_segment = run.segment == location.segment;
            u32::try_from(after).ok().filter(|_| is_same_segment)
        };
        let record = |after_base| Record {
            after_base,
            offset: location.offset,
            span: location.span,
            count: location.count,
        };
        match self.runs.back_mut() {
            Some(run) if let Some(after) = after_base(run) => run.records.push_back(record(after)),
            _ => self.runs.push_back(Run {
                segment: location.segment,
                base: location.first_index,
                records: VecDeque::from([record(0)]),
            }),
        }
    }

    /// Removes the entries from index `end` on.
    pub(super) fn truncate(&mut self, end: u64) {
        while let Some(run) = self.runs.back_mut() {
            while let Some(last) = run.records.back_mut() {
                let first_index = run.base + u64::from(last.after_base);
                if first_index < end {
                    let remaining = u32::try_from(end - first_index).unwrap_or(u32::MAX);
                    last.count = last.count.min(remaining);
                    return;
                }
                run.records.pop_back();
            }
            self.runs.pop_back();
        }
    }

    /// Removes the records that have no entry after `index`.
    pub(super) fn purge_to(&mut self, index: u64) {
        while let Some(run) = self.runs.front_mut() {
            while let Some(first) = run.records.front() {
                if run.end(first).saturating_sub(1) > index {
                    return;
                }
                run.records.pop_front();
            }
            self.runs.pop_front();
        }
    }

    /// The last record that begins at `index` or before.
    pub(super) fn at(&self, index: u64) -> Option<RecordLocation> {
        let begins_before = |run: &Run| run.first().is_some_and(|at| at.first_index <= index);
        let run = self.runs.partition_point(begins_before).checked_sub(1)?;
        let run = self.runs.get(run)?;
        let after = run
            .records
            .partition_point(|record| run.first_index(record) <= index);
        let record = run.records.get(after.checked_sub(1)?)?;
        Some(run.location(record))
    }

    /// Estimates the bytes of the records that have entries after `index`. Measures the first `measured_max` records and
    /// extrapolates to the rest.
    pub(super) fn bytes_after(&self, index: u64, measured_max: usize) -> u64 {
        let ends_before = |run: &Run| run.last().is_some_and(|last| last.end() <= index + 1);
        let first_run = self.runs.partition_point(ends_before);
        let Some(run) = self.runs.get(first_run) else {
            return 0;
        };
        let skipped = run
            .records
            .partition_point(|record| run.end(record) <= index + 1);
        let runs = || self.runs.iter().skip(first_run);
        let count = runs().map(|run| run.records.len()).sum::<usize>() - skipped;
        let records = runs().flat_map(|run| run.records.iter()).skip(skipped);
        let spans = records.take(measured_max);
        let bytes: u64 = spans.map(|record| u64::from(record.span)).sum();
        match count.min(measured_max) {
            0 => 0,
            measured => bytes.saturating_mul(count as u64) / measured as u64,
        }
    }

    /// The range of indexes in each segment, in order.
    pub(super) fn segment_ranges(&self) -> impl Iterator<Item = SegmentRange> {
        self.runs.iter().filter_map(|run| {
            Some(SegmentRange {
                segment: run.segment,
                first_index: run.first()?.first_index,
                end: run.last()?.end(),
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// An operation that the log performs on a group's locations.
    #[derive(Clone, Debug)]
    enum Operation {
        /// Appends `count` entries, starting `back` entries before the end.
        Append {
            count: u32,
            back: u64,
        },
        NextSegment,
        /// The position within the current range of indexes, in 256ths.
        Truncate(u8),
        Purge(u8),
    }

    fn operations() -> impl Strategy<Value = Vec<Operation>> {
        let operation = prop_oneof![
            8 => (1..40_u32, prop_oneof![9 => Just(0), 1 => 0..60_u64])
                .prop_map(|(count, back)| Operation::Append { count, back }),
            2 => Just(Operation::NextSegment),
            1 => any::<u8>().prop_map(Operation::Truncate),
            1 => any::<u8>().prop_map(Operation::Purge),
        ];
        prop::collection::vec(operation, 1..120)
    }

    fn truncate(model: &mut Vec<RecordLocation>, end: u64) {
        model.retain(|location| location.first_index < end);
        if let Some(last) = model.last_mut() {
            last.count = last.count.min((end - last.first_index) as u32);
        }
    }

    fn check(locations: &Locations, model: &[RecordLocation]) {
        assert_eq!(locations.is_empty(), model.is_empty());
        assert_eq!(locations.first(), model.first().copied());
        assert_eq!(locations.last(), model.last().copied());
        let end = model.last().map_or(5, RecordLocation::end) + 2;
        for index in 0..end {
            let at = model.iter().rfind(|location| location.first_index <= index);
            assert_eq!(locations.at(index), at.copied(), "at {index}");
            let after = model.iter().filter(|location| location.end() > index + 1);
            let spans = after.map(|location| u64::from(location.span));
            assert_eq!(locations.bytes_after(index, usize::MAX), spans.sum::<u64>());
        }
        let ranges: Vec<SegmentRange> = locations.segment_ranges().collect();
        for range in &ranges {
            let mut within = model
                .iter()
                .filter(|location| location.segment == range.segment);
            let first = within.clone().next().expect("no run is empty");
            assert_eq!(first.first_index, range.first_index);
            assert_eq!(within.next_back().map(RecordLocation::end), Some(range.end));
        }
        let segments = model.chunk_by(|one, two| one.segment == two.segment);
        assert_eq!(ranges.len(), segments.count());
    }

    proptest! {
        #[test]
        fn locations_behave_like_a_plain_list(operations in operations()) {
            let (mut locations, mut model) = (Locations::default(), Vec::<RecordLocation>::new());
            let (mut segment, mut offset, mut purged) = (1, 64_u32, 0);
            for operation in operations {
                let first = model.first().map_or(purged + 1, |location| location.first_index);
                let end = model.last().map_or(purged + 1, RecordLocation::end);
                let part = |of: u8| first + (end - first) * u64::from(of) / 256;
                match operation {
                    Operation::NextSegment => (segment, offset) = (segment + 1, 64),
                    Operation::Append { count, back } => {
                        let first_index = end.saturating_sub(back).max(purged + 1);
                        let span = 16 * count;
                        let location = RecordLocation { first_index, segment, offset, span, count };
                        offset += span;
                        locations.truncate(first_index);
                        truncate(&mut model, first_index);
                        locations.push(location);
                        model.push(location);
                    }
                    Operation::Truncate(of) => {
                        let end = part(of).max(purged + 1);
                        locations.truncate(end);
                        truncate(&mut model, end);
                    }
                    Operation::Purge(of) => {
                        purged = purged.max(part(of).saturating_sub(1));
                        locations.purge_to(purged);
                        model.retain(|location| location.end() > purged + 1);
                    }
                }
                check(&locations, &model);
            }
        }
    }

    #[test]
    fn unmeasured_entries_are_estimated_from_the_measured_ones() {
        let mut locations = Locations::default();
        for first_index in 1..=10 {
            locations.push(RecordLocation {
                first_index,
                segment: 1 + first_index / 4,
                offset: 0,
                span: if first_index <= 5 { 10 } else { 1_000 },
                count: 1,
            });
        }
        assert_eq!(locations.bytes_after(0, 5), 100);
        assert_eq!(locations.bytes_after(9, 5), 1_000);
        assert_eq!(locations.bytes_after(10, 5), 0);
    }
}
