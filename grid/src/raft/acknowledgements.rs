//! Tracks when each voter last acknowledged this replica as leader. The leader lease is based on these times.
//!
//! openraft infers such times from log positions. This module credits each response only to its own request, as of the time that
//! request was sent. That matters for a leader that was paused: on resuming, it finds old responses in its sockets. If it credited
//! one to a new request, it would serve reads under a lease that it does not have.
//!
//! The times are those of `boot_clock_now`, so that a lease also runs out while the leader's machine is suspended.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::sync::futures::Notified;

/// The latest acknowledgement of each peer.
#[derive(Debug, Default)]
pub(crate) struct Acknowledgements {
    /// Per node: the leader's term, and when the acknowledged request was sent.
    latest: Mutex<BTreeMap<u64, (u64, Instant)>>,
    changed: Notify,
}

impl Acknowledgements {
    /// Records that `node` accepted a request that the leader of `term` sent at `sent`.
    pub(super) fn record(&self, node: u64, term: u64, sent: Instant) {
        let mut latest = self.latest.lock();
        let known = latest.entry(node).or_insert((term, sent));
        *known = (*known).max((term, sent));
        drop(latest);
        self.changed.notify_waiters();
    }

    /// Whether a majority of each voter set has acknowledged requests of `term` that were sent later than `now - length`. `own`
    /// counts as having acknowledged in each set that contains it.
    pub(super) fn are_within(
        &self,
        length: Duration,
        now: Instant,
        (own, term): (u64, u64),
        voters: &[BTreeSet<u64>],
    ) -> bool {
        let latest = self.latest.lock();
        is_majority(&latest, (own, term), voters, |sent| now < sent + length)
    }

    /// The send time of the latest request of `term` that `node` accepted.
    pub(super) fn latest_of(&self, node: u64, term: u64) -> Option<Instant> {
        let latest = self.latest.lock();
        let (acked_term, sent) = latest.get(&node)?;
        (*acked_term == term).then_some(*sent)
    }

    /// The latest time such that a majority of each voter set accepted requests of `term` sent at or after it. `None` if there is
    /// no such majority, or if no peer has acknowledged, as in a group with a single voter.
    pub(super) fn latest_of_majority(
        &self,
        (own, term): (u64, u64),
        voters: &[BTreeSet<u64>],
    ) -> Option<Instant> {
        let latest = self.latest.lock();
        let moments = latest
            .values()
            .filter(|(acked_term, _)| *acked_term == term);
        moments
            .map(|(_, moment)| *moment)
            .filter(|moment| is_majority(&latest, (own, term), voters, |sent| sent >= *moment))
            .max()
    }

    /// Completes at the next acknowledgement.
    pub(super) fn next(&self) -> Notified<'_> {
        self.changed.notified()
    }
}

/// Whether `counts` holds for the latest acknowledgements of a majority of each voter set. `own` always counts.
fn is_majority(
    latest: &BTreeMap<u64, (u64, Instant)>,
    (own, term): (u64, u64),
    voters: &[BTreeSet<u64>],
    counts: impl Fn(Instant) -> bool,
) -> bool {
    let counts = |node: &&u64| {
        let known = latest.get(node);
        **node == own
            || known.is_some_and(|(acked_term, sent)| *acked_term == term && counts(*sent))
    };
    voters
        .iter()
        .all(|voters| 2 * voters.iter().filter(counts).count() > voters.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH: Duration = Duration::from_secs(1);

    fn sets<const N: usize>(sets: [&[u64]; N]) -> Vec<BTreeSet<u64>> {
        sets.iter()
            .map(|set| set.iter().copied().collect())
            .collect()
    }

    #[test]
    fn acknowledgements_need_a_majority_of_each_voter_set_and_count_from_the_send_time() {
        let acknowledged = Acknowledgements::default();
        let began = Instant::now();
        let holds = |after_ms: u64, voters: &[BTreeSet<u64>]| {
            let now = began + Duration::from_millis(after_ms);
            acknowledged.are_within(LENGTH, now, (1, 7), voters)
        };
        let three = sets([&[1, 2, 3]]);
        assert!(holds(0, &sets([&[1]])), "a single voter needs no peer");
        assert!(!holds(0, &three));
        acknowledged.record(2, 7, began);
        assert!(holds(999, &three) && !holds(1_000, &three));
        assert!(!holds(0, &sets([&[1, 2, 3], &[1, 4, 5]])), "each set");
        assert!(!holds(0, &sets([&[2, 3, 4]])), "it does not vote itself");
        acknowledged.record(4, 7, began);
        assert!(holds(0, &sets([&[1, 2, 3], &[1, 4, 5]])));
    }

    #[test]
    fn another_terms_leader_and_older_requests_change_nothing() {
        let acknowledged = Acknowledgements::default();
        let began = Instant::now();
        let later = began + LENGTH / 2;
        let voters = sets([&[1, 2, 3]]);
        acknowledged.record(2, 6, later);
        assert!(!acknowledged.are_within(LENGTH, later, (1, 7), &voters));
        acknowledged.record(2, 7, later);
        acknowledged.record(2, 7, began);
        acknowledged.record(2, 6, later + LENGTH);
        let now = began + LENGTH;
        assert!(acknowledged.are_within(LENGTH, now, (1, 7), &voters));
    }

    #[test]
    fn a_majority_has_been_silent_since_its_slowest_member_was_asked() {
        let acknowledged = Acknowledgements::default();
        let began = Instant::now();
        let at = |ms: u64| began + Duration::from_millis(ms);
        let majority_time =
            |term, voters: &[BTreeSet<u64>]| acknowledged.latest_of_majority((1, term), voters);
        let five = sets([&[1, 2, 3, 4, 5]]);
        acknowledged.record(2, 7, at(10));
        assert_eq!(majority_time(7, &five), None, "two of five");
        acknowledged.record(3, 7, at(30));
        acknowledged.record(4, 7, at(20));
        assert_eq!(majority_time(7, &five), Some(at(20)));
        assert_eq!(
            majority_time(7, &sets([&[1, 2, 3], &[1, 4, 5]])),
            Some(at(20))
        );
        assert_eq!(majority_time(8, &five), None, "another term's");
        assert_eq!(acknowledged.latest_of(3, 7), Some(at(30)));
        assert_eq!(
            (acknowledged.latest_of(3, 8), acknowledged.latest_of(5, 7)),
            (None, None)
        );
    }
}
