//! Buffers the changes that a partition writer has read but not written, and splits them into transactions.
//!
//! A *slice* is the result of one read of the change feed. A *batch* has the changes of one log entry, and a *run* those of one
//! transaction.

use grid::ErasedSlice;
use grid_core::StateHash;
use grid_core::erased::Batch;
use processing_unit::UnitKind;

use crate::projections::values::{LoggedChange, logged_changes};

/// Unwritten changes: usually one feed slice, at most several small ones.
pub(super) struct Pending {
    slices: Vec<ErasedSlice>,
    /// The number of changes in all slices.
    pub(super) changes: usize,
    /// Every entry up to this index was read.
    pub(super) upto_index: u64,
}

impl Pending {
    pub(super) fn new(upto_index: u64) -> Self {
        Self {
            slices: Vec::new(),
            changes: 0,
            upto_index,
        }
    }

    pub(super) fn add(&mut self, slice: ErasedSlice) {
        self.upto_index = self.upto_index.max(slice.upto_index);
        let changes: usize = slice.batches.iter().map(|batch| batch.count()).sum();
        self.changes += changes;
        if changes > 0 {
            self.slices.push(slice);
        }
    }

    /// Discards the entries after `upto_index`.
    pub(super) fn truncate(&mut self, upto_index: u64) {
        let slices = std::mem::take(&mut self.slices);
        self.upto_index = self.upto_index.min(upto_index);
        self.changes = 0;
        let last = self.upto_index;
        for mut slice in slices {
            slice.batches.retain(|batch| batch.index() <= upto_index);
            slice.upto_index = slice.upto_index.min(upto_index);
            self.add(slice);
        }
        self.upto_index = last;
    }

    pub(super) fn oldest_at_ms(&self) -> Option<u64> {
        let first = self.slices.first()?.batches.first()?;
        Some(first.at().as_millis())
    }

    /// The pending entries after `applied_index`, in runs of whole entries.
    pub(super) fn runs(&self, applied_index: u64, changes_max: usize) -> Runs<'_> {
        let entries = self
            .slices
            .iter()
            .flat_map(|slice| &slice.batches)
            .map(|batch| &**batch)
            .filter(|batch| batch.index() > applied_index)
            .collect();
        Runs {
            entries,
            next: 0,
            upto_index: self.upto_index.max(applied_index),
            changes_max,
            is_done: false,
        }
    }
}

/// Splits pending entries into runs, one per transaction. An entry is never split, even if it exceeds `changes_max`.
pub(super) struct Runs<'a> {
    entries: Vec<&'a dyn Batch>,
    next: usize,
    upto_index: u64,
    changes_max: usize,
    is_done: bool,
}

impl<'a> Runs<'a> {
    /// The timestamp of the first entry that has not been returned yet.
    pub(super) fn oldest_at_ms(&self) -> Option<u64> {
        Some(self.entries.get(self.next)?.at().as_millis())
    }

    /// The index and running state hash of the last entry returned.
    pub(super) fn last_hash(&self) -> Option<(u64, StateHash)> {
        let last = self.entries.get(self.next.checked_sub(1)?)?;
        Some((last.index(), last.hash()))
    }

    /// Returns the next run and its new checkpoint index. That is the index of the run's last entry or, for the final run, the
    /// last index read.
    pub(super) fn next_run(
        &mut self,
        kind: &'static dyn UnitKind,
    ) -> Option<(Vec<LoggedChange<'a>>, u64)> {
        if self.is_done {
            return None;
        }
        let mut run: Vec<LoggedChange<'a>> = Vec::new();
        while let Some(entry) = self.entries.get(self.next) {
            if !run.is_empty() && run.len() + entry.count() > self.changes_max {
                let last = self.entries[self.next - 1].index();
                return Some((run, last));
            }
            run.extend(logged_changes(kind, *entry));
            self.next += 1;
        }
        self.is_done = true;
        Some((run, self.upto_index))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use grid_core::{ChangeBatch, Timestamp};
    use processing_unit::NoApps;

    use super::*;
    use crate::pump::tests::units::stored;

    fn slice(entries: &[(u64, usize)], upto_index: u64) -> ErasedSlice {
        let change = stored("a", None);
        ErasedSlice {
            batches: entries
                .iter()
                .map(|&(index, changes)| {
                    Arc::new(ChangeBatch {
                        index,
                        at: Timestamp::from_millis(index),
                        hash: StateHash::default(),
                        changes: vec![change.clone(); changes],
                    }) as _
                })
                .collect(),
            upto_index,
        }
    }

    fn split(pending: &Pending, applied_index: u64, max: usize) -> Vec<(Vec<u64>, u64)> {
        let mut runs = pending.runs(applied_index, max);
        let mut parts = Vec::new();
        while let Some((run, index)) = runs.next_run(&NoApps) {
            let mut entries: Vec<u64> = run.iter().map(|change| change.log_index).collect();
            entries.dedup();
            parts.push((entries, index));
        }
        parts
    }

    #[test]
    fn an_entry_is_never_split() {
        let mut pending = Pending::new(0);
        pending.add(slice(&[(1, 2), (2, 2), (5, 9), (6, 1)], 6));
        pending.add(slice(&[(8, 1)], 10));
        assert_eq!(
            split(&pending, 0, 4),
            [(vec![1, 2], 2), (vec![5], 5), (vec![6, 8], 10)]
        );
        assert_eq!(split(&pending, 0, 100), [(vec![1, 2, 5, 6, 8], 10)]);
    }

    #[test]
    fn entries_that_are_already_written_are_skipped() {
        let mut pending = Pending::new(3);
        pending.add(slice(&[(3, 1), (4, 1)], 4));
        assert_eq!(split(&pending, 3, 10), [(vec![4], 4)]);
    }

    #[test]
    fn truncation_discards_the_entries_after_its_index() {
        let mut pending = Pending::new(0);
        pending.add(slice(&[(1, 2), (4, 2)], 4));
        pending.add(slice(&[(6, 1), (9, 1)], 10));
        pending.truncate(7);
        assert_eq!((pending.changes, pending.upto_index), (5, 7));
        assert_eq!(split(&pending, 0, 100), [(vec![1, 4, 6], 7)]);
    }

    #[test]
    fn entries_without_changes_move_the_checkpoint() {
        let mut pending = Pending::new(3);
        pending.add(slice(&[], 9));
        assert_eq!(split(&pending, 3, 10), [(vec![], 9)]);
    }
}
