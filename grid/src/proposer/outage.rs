//! Decides which entries carry the [mark of an outage](grid_core::outage).

use grid_core::{Restore, Timestamp};

/// A deadline that is this late, after no entry for as long, fell due in an outage.
const SILENCE_MS_MAX: u64 = 1_000;
/// The time that clients get to reconnect and to act.
const RETURN_MS: u64 = 30_000;
/// The time that an operator gets after a restore, to start the nodes and to move the traffic.
const REOPENING_MS: u64 = 600_000;

#[derive(Debug, Default)]
pub(super) struct OutageWatch {
    last_entry_at: Timestamp,
    /// The deadlines up to this time fell due in an outage. They may need several entries.
    missed_upto: Timestamp,
    /// The end of the reopening, in a restored grid.
    reopens_at: Timestamp,
}

impl OutageWatch {
    pub(super) fn note_restore(&mut self, restore: Option<Restore>) {
        let restore = restore.filter(|restore| !restore.is_staging);
        self.reopens_at = restore.map_or(Timestamp::ZERO, |restore| {
            restore.restored_at + REOPENING_MS
        });
    }

    /// The mark for the next entry. `due` is the partition's earliest deadline.
    pub(super) fn mark(&mut self, now: Timestamp, due: Option<Timestamp>) -> Option<Timestamp> {
        let last_entry_at = std::mem::replace(&mut self.last_entry_at, now);
        // The reopening counts from another machine's clock, which may have been fast.
        let is_reopening =
            (RETURN_MS..=REOPENING_MS + RETURN_MS).contains(&self.reopens_at.millis_since(now));
        if is_reopening {
            return Some(self.reopens_at);
        }
        let due = due?;
        if now.millis_since(due.max(last_entry_at)) > SILENCE_MS_MAX {
            self.missed_upto = now;
        }
        (due <= self.missed_upto).then(|| now + RETURN_MS)
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn mark(watch: &mut OutageWatch, now_ms: u64, due_ms: u64) -> Option<u64> {
        let [now, due] = [now_ms, due_ms].map(Timestamp::from_millis);
        watch.mark(now, Some(due)).map(Timestamp::as_millis)
    }

    #[test]
    fn deadlines_that_were_missed_are_marked_and_a_backlog_is_not() {
        let watch = &mut OutageWatch::default();
        for now_ms in (10_000..20_000).step_by(500) {
            assert_eq!(mark(watch, now_ms, 10_000), None);
        }
        assert_eq!(mark(watch, 50_000, 49_500), None, "an idle partition");
        assert_eq!(mark(watch, 70_000, 60_000), Some(100_000));
        assert_eq!(mark(watch, 70_010, 69_999), Some(100_010));
        assert_eq!(mark(watch, 70_020, 70_015), None);
    }

    #[test]
    fn a_restored_grid_waits_for_its_traffic() {
        let at = Timestamp::from_millis(9_000_000);
        let restore = |is_staging| Some(Restore::new(Uuid::max(), Uuid::nil(), at, at, is_staging));
        let watch = &mut OutageWatch::default();
        watch.note_restore(restore(false));
        assert_eq!(mark(watch, 1_000_000, 1_000_000), None, "a fast clock");
        assert_eq!(mark(watch, 9_100_000, 9_100_000), Some(9_600_000));
        assert_eq!(mark(watch, 9_599_000, 9_599_000), None);
        watch.note_restore(restore(true));
        assert_eq!(mark(watch, 9_100_000, 9_100_000), None);
    }
}
