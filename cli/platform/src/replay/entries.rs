//! Groups change events by the log entry that produced them.

use std::ops::ControlFlow;

use grid_core::{PartitionId, Timestamp};
use processing_unit::AnyChange;

/// The change events of one log entry for the replayed entity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry<C = Box<dyn AnyChange>> {
    pub partition: PartitionId,
    /// The log index.
    pub index: u64,
    pub at: Timestamp,
    /// Each change event with its sequence number among all of the entry's changes.
    pub changes: Vec<(u32, C)>,
}

/// Collects change events and emits complete entries.
///
/// Invariant: entries are emitted in ascending order. Duplicate changes are skipped, so a source may be reread from an earlier
/// position.
pub(crate) struct Entries<'a> {
    pending: Option<Entry>,
    last: Option<(u64, u32)>,
    take: &'a mut dyn FnMut(Entry) -> anyhow::Result<ControlFlow<()>>,
    outcome: Option<anyhow::Result<()>>,
}

impl<'a> Entries<'a> {
    /// Entries go to `take` until it returns `Break` or an error.
    pub(crate) fn new(take: &'a mut dyn FnMut(Entry) -> anyhow::Result<ControlFlow<()>>) -> Self {
        Self {
            pending: None,
            last: None,
            take,
            outcome: None,
        }
    }

    /// Whether no change has been pushed yet.
    pub(crate) fn is_empty(&self) -> bool {
        self.last.is_none()
    }

    /// Adds a change; returns `Break` if no more are wanted.
    pub(crate) fn push(
        &mut self,
        (partition, index, seq): (PartitionId, u64, u32),
        at: Timestamp,
        change: Box<dyn AnyChange>,
    ) -> ControlFlow<()> {
        if self.last.is_some_and(|last| (index, seq) <= last) {
            return ControlFlow::Continue(());
        }
        self.last = Some((index, seq));
        if let Some(pending) = &mut self.pending
            && pending.index == index
        {
            pending.changes.push((seq, change));
            return ControlFlow::Continue(());
        }
        self.emit()?;
        self.pending = Some(Entry {
            partition,
            index,
            at,
            changes: vec![(seq, change)],
        });
        ControlFlow::Continue(())
    }

    fn emit(&mut self) -> ControlFlow<()> {
        if self.outcome.is_some() {
            return ControlFlow::Break(());
        }
        let Some(entry) = self.pending.take() else {
            return ControlFlow::Continue(());
        };
        match (self.take)(entry) {
            Ok(ControlFlow::Continue(())) => return ControlFlow::Continue(()),
            Ok(ControlFlow::Break(())) => self.outcome = Some(Ok(())),
            Err(error) => self.outcome = Some(Err(error)),
        }
        ControlFlow::Break(())
    }

    /// Whether `take` has returned `Break` or an error.
    pub(crate) fn has_ended(&self) -> bool {
        self.outcome.is_some()
    }

    /// Emits the pending entry.
    pub(crate) fn finish(mut self) -> anyhow::Result<()> {
        let _ = self.emit();
        self.outcome.unwrap_or(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use processing_unit::{Change, suspension};

    use super::*;

    fn change() -> Box<dyn AnyChange> {
        let key = String::new();
        Box::new(Change::from(suspension::Change::CommandSkipped { key }))
    }

    fn entries(places: &[(u64, u32)], enough: usize) -> Vec<(u64, usize)> {
        let mut seen = Vec::new();
        let mut take = |entry: Entry| {
            seen.push((entry.index, entry.changes.len()));
            Ok(if seen.len() == enough {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            })
        };
        let mut all = Entries::new(&mut take);
        for &(index, seq) in places {
            let at = Timestamp::from_millis(index);
            if all
                .push((PartitionId(0), index, seq), at, change())
                .is_break()
            {
                break;
            }
        }
        all.finish().expect("taken");
        seen
    }

    #[test]
    fn changes_are_grouped_by_entry_without_duplicates() {
        let places = [(1, 0), (1, 3), (4, 0), (1, 3), (4, 0), (4, 1), (9, 0)];
        assert_eq!(entries(&places, 9), [(1, 2), (4, 2), (9, 1)]);
    }

    #[test]
    fn delivery_stops_when_the_consumer_is_done() {
        assert_eq!(entries(&[(1, 0), (2, 0), (3, 0)], 1), [(1, 1)]);
    }
}
