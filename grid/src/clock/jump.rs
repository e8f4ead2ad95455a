//! Plausibility check of the time that the nodes' clocks agree on.
//!
//! All nodes on one machine share its clock, so they also agree when it is wrong. Trusting a wrong time for a few seconds could
//! close every auction irreversibly. So the time is checked against other evidence:
//!
//! ```text
//!   last grid time ─┬─ same boot ─► the uptime counter gives the current time
//!                   └─ rebooted ──► the current time is later, by an unknown amount
//!   clocks of other machines: their nodes, or a remote database
//! ```
//!
//! The clocks are trusted if any of this evidence confirms them. Otherwise the grid uses another machine's clock, or the time
//! derived from uptime. With neither available, it waits for an operator to confirm the clock.
//!
//! | the clocks show | result |
//! |---|---|
//! | the same time as another machine's clock | trusted: e.g. the machine was off for a week |
//! | within [`STEP_MAX_MS`] of the time derived from uptime | trusted: e.g. the grid was stopped or suspended for a week |
//! | any other time, and another machine's clock shows a plausible earlier one | use that clock |
//! | at most `node.clock_gap_max_s` after the last known time | trusted: an ordinary reboot |
//! | any other time, and uptime gives a time | use the time derived from uptime, and ask an operator |
//! | any other time | wait, and ask an operator |
//!
//! This module ignores the operating system's claim that its clock is synchronised, because a wrong time server causes the same
//! claim. It does not detect repeated steps that each stay within these bounds.

use grid_core::Timestamp;

/// The largest clock step that needs no confirmation. Two clocks within this distance count as agreeing.
pub(super) const STEP_MAX_MS: u64 = 60_000;

/// Evidence of the time from a node's replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogTimes {
    /// The time of the newest entry; zero without one.
    pub(crate) newest: Timestamp,
    /// The earliest pending deadline.
    pub(crate) due: Option<Timestamp>,
}

/// Evidence of the current time that does not depend on a wall clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KnownTime {
    /// The current time, derived from the last grid time and the uptime elapsed in the same boot.
    FromUptime(Timestamp),
    /// The last known grid time, a lower bound for the current time.
    Last(Timestamp),
    /// Only log entries are available, because the previous build stored no clock mark. An idle grid writes no entries, but it
    /// would have fired every deadline that came due while it ran.
    Entries(LogTimes),
}

/// The source to take the grid time from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimeSource {
    /// The clocks are trusted.
    Clocks,
    /// The clocks are not trusted: use this time instead.
    Other(Timestamp),
    /// No source is trustworthy.
    Unknown,
}

pub(super) fn is_near(one: Timestamp, other: Timestamp) -> bool {
    one.as_millis().abs_diff(other.as_millis()) <= STEP_MAX_MS
}

impl KnownTime {
    /// Combines the node's clock mark with its log. The log may be ahead of the mark, because other nodes lead too, and an
    /// operator may have confirmed their clocks.
    pub(super) fn of(from_mark: Option<Self>, entries: LogTimes) -> Option<Self> {
        match from_mark {
            Some(from_mark) if entries.newest.millis_since(from_mark.at()) > STEP_MAX_MS => {
                Some(Self::Last(entries.newest))
            }
            Some(from_mark) => Some(from_mark),
            None if entries.newest == Timestamp::ZERO => None,
            None => Some(Self::Entries(entries)),
        }
    }

    pub(super) fn at(self) -> Timestamp {
        match self {
            Self::FromUptime(at) | Self::Last(at) => at,
            Self::Entries(entries) => entries.newest,
        }
    }

    /// Whether `time` is possible as the current time.
    fn is_possible(self, time: Timestamp) -> bool {
        match self {
            Self::FromUptime(at) => is_near(at, time),
            _ => self.at().millis_since(time) <= STEP_MAX_MS,
        }
    }

    /// Whether `time` is plausible enough to accept without an operator's confirmation.
    pub(super) fn allows(self, time: Timestamp, gap_max_ms: u64) -> bool {
        let is_short_gap = time.millis_since(self.at()) <= gap_max_ms;
        let is_plausible = match self {
            Self::FromUptime(_) => true,
            Self::Last(_) => is_short_gap,
            Self::Entries(entries) => is_short_gap || entries.due.is_none_or(|due| due > time),
        };
        is_plausible && self.is_possible(time)
    }
}

/// Chooses the time source when the clocks agree on `clock_time`. `others` holds readings from other machines, and must include one
/// near `clock_time` only if that is independent confirmation. `known_time` is `None` on a new disk.
pub(super) fn choose_source(
    clock_time: Timestamp,
    known_time: Option<KnownTime>,
    others: &[Timestamp],
    gap_max_ms: u64,
) -> TimeSource {
    let Some(known_time) = known_time else {
        return TimeSource::Clocks;
    };
    let matches_uptime = matches!(known_time, KnownTime::FromUptime(at) if is_near(at, clock_time));
    if matches_uptime || others.iter().any(|other| is_near(*other, clock_time)) {
        return TimeSource::Clocks;
    }
    // Running late is safer than running early, so ignore clocks that are even further ahead.
    let others = others.iter().filter(|other| {
        known_time.is_possible(**other)
            && (**other < clock_time || !known_time.is_possible(clock_time))
    });
    match (others.min(), known_time) {
        (Some(other), _) => TimeSource::Other(*other),
        _ if known_time.allows(clock_time, gap_max_ms) => TimeSource::Clocks,
        (None, KnownTime::FromUptime(at)) => TimeSource::Other(at),
        (None, _) => TimeSource::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000;
    const HOUR: u64 = 60 * MINUTE;
    const DAY: u64 = 24 * HOUR;
    const LAST: Timestamp = Timestamp::from_millis(1_767_225_600_000);

    fn decide(clock_time: Timestamp, known_time: KnownTime, elsewhere: &[Timestamp]) -> TimeSource {
        choose_source(clock_time, Some(known_time), elsewhere, HOUR)
    }

    #[test]
    fn a_node_with_a_new_disk_trusts_the_clocks() {
        assert_eq!(choose_source(LAST, None, &[], HOUR), TimeSource::Clocks);
        assert_eq!(KnownTime::of(None, LogTimes::default()), None);
    }

    #[test]
    fn without_a_reboot_the_uptime_shows_how_long_the_grid_was_stopped() {
        let a_week_later = KnownTime::FromUptime(LAST + 7 * DAY);
        assert_eq!(
            decide(LAST + 7 * DAY, a_week_later, &[]),
            TimeSource::Clocks
        );
        let soon = LAST + MINUTE;
        for wrong in [LAST + 30 * DAY, LAST + HOUR, LAST - 30 * DAY] {
            let verdict = decide(wrong, KnownTime::FromUptime(soon), &[]);
            assert_eq!(verdict, TimeSource::Other(soon), "{wrong}");
        }
    }

    #[test]
    fn after_a_reboot_only_a_long_gap_needs_confirmation() {
        let known_time = KnownTime::Last(LAST);
        for usual in [LAST, LAST + 10 * MINUTE, LAST + HOUR, LAST - 5_000] {
            assert_eq!(
                decide(usual, known_time, &[]),
                TimeSource::Clocks,
                "{usual}"
            );
        }
        for unclear in [LAST + HOUR + 1, LAST + 30 * DAY, LAST - HOUR] {
            assert_eq!(
                decide(unclear, known_time, &[]),
                TimeSource::Unknown,
                "{unclear}"
            );
        }
    }

    #[test]
    fn another_machines_clock_confirms_or_refutes_a_jump() {
        let known_time = KnownTime::Last(LAST);
        let after_a_week = LAST + 7 * DAY;
        assert_eq!(
            decide(after_a_week, known_time, &[after_a_week + 900]),
            TimeSource::Clocks,
            "it was off for a week"
        );
        let true_time = LAST + 2 * HOUR;
        for wrong in [LAST + 30 * DAY, LAST - 30 * DAY] {
            let verdict = decide(wrong, known_time, &[true_time]);
            assert_eq!(verdict, TimeSource::Other(true_time), "{wrong}");
        }
        let soon = LAST + 5 * MINUTE;
        assert_eq!(
            decide(LAST + 40 * MINUTE, known_time, &[soon]),
            TimeSource::Other(soon),
            "half an hour needs no confirmation, but is still wrong"
        );
        let counted = KnownTime::FromUptime(LAST);
        assert_eq!(
            decide(after_a_week, counted, &[after_a_week]),
            TimeSource::Clocks,
            "a virtual machine that was paused"
        );
    }

    #[test]
    fn an_impossible_remote_clock_is_ignored() {
        let clock_time = LAST + 7 * DAY;
        for useless in [LAST + 30 * DAY, LAST - DAY] {
            let verdict = decide(clock_time, KnownTime::Last(LAST), &[useless]);
            assert_eq!(verdict, TimeSource::Unknown, "{useless}");
            let verdict = decide(clock_time, KnownTime::FromUptime(LAST), &[useless]);
            assert_eq!(verdict, TimeSource::Other(LAST), "{useless}");
        }
    }

    #[test]
    fn without_a_mark_only_a_missed_deadline_needs_confirmation() {
        let due = |due| {
            let newest = LAST;
            KnownTime::of(None, LogTimes { newest, due }).expect("there are entries")
        };
        let clock_time = LAST + 3 * DAY;
        assert_eq!(decide(clock_time, due(None), &[]), TimeSource::Clocks);
        let later = due(Some(clock_time + 1));
        assert_eq!(
            decide(clock_time, later, &[]),
            TimeSource::Clocks,
            "the grid may have been idle"
        );
        let missed = due(Some(clock_time - HOUR));
        assert_eq!(decide(clock_time, missed, &[]), TimeSource::Unknown);
        assert_eq!(decide(LAST + HOUR, missed, &[]), TimeSource::Clocks);
        assert_eq!(decide(LAST - DAY, due(None), &[]), TimeSource::Unknown);
    }

    #[test]
    fn newer_log_entries_override_the_clock_mark() {
        let newest = LAST + 30 * DAY;
        let entries = LogTimes { newest, due: None };
        let from_mark = Some(KnownTime::FromUptime(LAST));
        let known_time = KnownTime::of(from_mark, entries).expect("known");
        assert_eq!(decide(newest + 900, known_time, &[]), TimeSource::Clocks);
        let newest = LAST + 900;
        assert_eq!(
            KnownTime::of(from_mark, LogTimes { newest, due: None }),
            from_mark
        );
    }
}
