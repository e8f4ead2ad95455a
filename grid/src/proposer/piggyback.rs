//! Lets submissions that are not urgent wait for the partition's next entry, so that they cost no entry of their own.
//!
//! If no entry comes, gathered commands share one after [`GATHER_WAIT`], and background work waits for a *beat*. Beats are the
//! whole seconds of the grid's clock, so the entries of all partitions and nodes share their writes and syncs.
//!
//! Invariants: submissions are proposed in their order of arrival. None waits here for more than two beats, and fewer than
//! [`WAITING_MAX`] wait.

use std::time::{Duration, Instant};

use grid_core::Timestamp;
use grid_core::entry::ENTRY_DELIVERIES_MAX;

/// The longest wait of a gathered command. Such commands cause at most 20 entries a second.
const GATHER_WAIT: Duration = Duration::from_millis(50);
/// A partition without an entry for this long is unlikely to get one soon, so a gathered command does not wait.
const QUIET_AFTER: Duration = Duration::from_millis(300);
const BEAT_MS: u64 = 1_000;
/// This many submissions are proposed at once, however long they could wait.
const WAITING_MAX: usize = ENTRY_DELIVERIES_MAX;

/// How long a submission may wait for an entry that is proposed anyway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    Immediate,
    /// For [`GATHER_WAIT`], unless the partition is quiet.
    Gathered,
    /// Until the second beat. The first may be too near for another entry to come.
    Background,
}

/// The wait for one entry.
#[derive(Debug)]
pub(super) struct Piggyback {
    last_entry_at: Option<Instant>,
    /// When the waiting submissions get an entry of their own; `None` while there are none.
    pub(super) until: Option<Instant>,
}

impl Piggyback {
    pub(super) fn after(last_entry_at: Option<Instant>) -> Self {
        Self {
            last_entry_at,
            until: None,
        }
    }

    /// Records new submissions, which bring the waiting ones to `count`. Returns whether they must be proposed now. `now` gives
    /// the monotonic time and the grid's time, if that is known.
    pub(super) fn add(
        &mut self,
        urgencies: impl Iterator<Item = Urgency>,
        count: usize,
        now: impl FnOnce() -> (Instant, Option<Timestamp>),
    ) -> bool {
        let urgency = urgencies.min().unwrap_or(Urgency::Immediate);
        if urgency == Urgency::Immediate || count >= WAITING_MAX {
            return true;
        }
        let (now, grid_time) = now();
        let wait = match urgency {
            Urgency::Background => {
                let since_beat_ms = grid_time.map_or(0, |time| time.as_millis() % BEAT_MS);
                Duration::from_millis(2 * BEAT_MS - since_beat_ms)
            }
            _ if self.last_entry_at.is_none_or(|at| at + QUIET_AFTER < now) => return true,
            _ => GATHER_WAIT,
        };
        self.until = self.until.into_iter().chain([now + wait]).min();
        false
    }
}

#[cfg(test)]
mod tests {
    use super::Urgency::{Background, Gathered, Immediate};
    use super::*;

    /// Adds one submission at each time, in ms after an entry on a beat. Returns when they are proposed.
    fn proposed_at(submissions: &[(u64, Urgency)]) -> u128 {
        let beat = Instant::now();
        let mut piggyback = Piggyback::after(Some(beat));
        for (count, &(ms, urgency)) in (1..).zip(submissions) {
            let grid_time = Timestamp::from_millis(7 * BEAT_MS + ms);
            let now = || (beat + Duration::from_millis(ms), Some(grid_time));
            if piggyback.add([urgency].into_iter(), count, now) {
                return ms.into();
            }
        }
        (piggyback.until.expect("a submission waits") - beat).as_millis()
    }

    #[test]
    fn background_work_of_different_partitions_meets_on_one_beat() {
        for ms in [0, 1, 500, 999] {
            assert_eq!(proposed_at(&[(ms, Background)]), 2_000);
        }
        assert_eq!(proposed_at(&[(1_000, Background)]), 3_000);
    }

    #[test]
    fn the_most_urgent_submission_decides_and_later_ones_postpone_nothing() {
        assert_eq!(proposed_at(&[(0, Background), (1_500, Background)]), 2_000);
        assert_eq!(proposed_at(&[(0, Gathered), (40, Gathered)]), 50);
        assert_eq!(proposed_at(&[(0, Background), (10, Gathered)]), 60);
        assert_eq!(proposed_at(&[(0, Gathered), (10, Background)]), 50);
        assert_eq!(proposed_at(&[(0, Background), (10, Immediate)]), 10);
    }

    #[test]
    fn a_command_does_not_wait_on_a_quiet_partition() {
        assert_eq!(proposed_at(&[(300, Gathered)]), 350);
        assert_eq!(proposed_at(&[(301, Gathered)]), 301);
    }

    #[test]
    fn a_full_batch_does_not_wait() {
        assert_eq!(proposed_at(&[(5, Background); WAITING_MAX - 1]), 2_000);
        assert_eq!(proposed_at(&[(5, Background); WAITING_MAX]), 5);
    }
}
