//! Tracks how much of its log a replica would replay after a restart.
//!
//! ```text
//!   applied ─► + entry      view taken ─► mark      snapshot on disk ─► covered up to the mark
//! ```
//!
//! The cost is the size of the entries in bytes, plus a fixed overhead per entry, plus their work: a short command may compute
//! for long, or write many rows.
//!
//! Invariant: covered never exceeds applied.

use std::sync::atomic::{AtomicU64, Ordering};

/// The fixed cost of looking up an entry, reading it and passing it to the state machine.
const ENTRY_OVERHEAD_BYTES: u64 = 256;
/// So many [steps of work](grid_core::work) take about as long as a byte of typical log.
const STEPS_PER_BYTE: u64 = 4;

/// One replica's cost counters, in bytes since the replica was opened.
#[derive(Debug, Default)]
pub(crate) struct ReplayCost {
    applied: AtomicU64,
    covered: AtomicU64,
}

/// The value of the `applied` counter when a snapshot's view was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReplayMark(u64);

impl ReplayCost {
    /// Counts an applied entry of size `bytes`.
    pub(crate) fn applied(&self, bytes: usize, steps: u64) {
        let cost = ENTRY_OVERHEAD_BYTES + bytes as u64 + steps / STEPS_PER_BYTE;
        self.applied.fetch_add(cost, Ordering::Relaxed);
    }

    /// Returns the current position. Call it together with taking the view, while no entry is being applied.
    pub(crate) fn mark(&self) -> ReplayMark {
        ReplayMark(self.applied.load(Ordering::Relaxed))
    }

    /// Records that the snapshot taken at `mark` is on disk.
    pub(crate) fn covered(&self, mark: ReplayMark) {
        self.covered.fetch_max(mark.0, Ordering::Relaxed);
    }

    /// The cost of the entries that a restart would replay.
    pub(crate) fn bytes(&self) -> u64 {
        let covered = self.covered.load(Ordering::Relaxed);
        self.applied.load(Ordering::Relaxed).saturating_sub(covered)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_covers_the_entries_applied_before_its_view() {
        let cost = ReplayCost::default();
        cost.applied(1_000, 0);
        let mark = cost.mark();
        cost.applied(10, 0);
        cost.applied(0, 0);
        assert_eq!(cost.bytes(), 1_010 + 3 * ENTRY_OVERHEAD_BYTES);
        cost.covered(mark);
        assert_eq!(cost.bytes(), 10 + 2 * ENTRY_OVERHEAD_BYTES);
        let newer = cost.mark();
        cost.covered(newer);
        cost.covered(mark);
        assert_eq!(cost.bytes(), 0, "an older snapshot takes nothing back");
    }
}
