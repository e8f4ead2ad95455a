//! Whether load balancers should send clients to this gateway: the rule. [`super::prober`] supplies the observations.
//!
//! A gateway reports "not ready" only for a fault of its own, because its clients gain nothing from moving if all gateways share the
//! fault. A partition that does not answer is the gateway's fault if the gateway is on the minority side of a network partition, or
//! if that partition works for another node. A gateway that no partition answers is not ready either.
//!
//! Only quorums are checked. A leader that is overloaded or has a full disk reports that on each request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use grid::PeerReadiness;
use grid_core::PartitionId;
use parking_lot::Mutex;

/// After this long without an answer, a partition counts as lost. Longer than several elections, and shorter than the request
/// timeout.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// The gateway reports "not ready" for two faulty rounds that are at least this far apart, so that it ignores a single hiccup.
const FAULT_SPAN_MIN: Duration = Duration::from_millis(900);
/// Faults are forgotten after this long without another.
const FAULT_RETENTION: Duration = Duration::from_secs(60);
/// How long the gateway stays unready after its last fault, so that a flapping link does not keep drawing clients.
const COOLDOWN: Duration = Duration::from_secs(10);
/// The cooldown if a fault recurs after the gateway has become ready again.
const RELAPSE_COOLDOWN: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(crate) struct Readiness {
    pub(super) history: Mutex<ProbeHistory>,
    /// The time and the result of the last replica check.
    pub(super) missing_replicas: tokio::sync::Mutex<Option<(Instant, Vec<PartitionId>)>>,
    /// Whether start-up checks still keep the gateway out of service.
    pub(crate) starting: AtomicBool,
    /// Whether the gateway is about to stop, while it still serves.
    pub(crate) leaving: AtomicBool,
}

impl Readiness {
    /// Whether the probes allow clients.
    pub(crate) fn is_serving(&self) -> bool {
        self.history.lock().unready_reason(Instant::now()).is_none()
    }
}

/// The observations of one round of probes.
#[derive(Debug, Default)]
pub(super) struct Round {
    pub(super) has_answer: bool,
    pub(super) failing: BTreeSet<PartitionId>,
    pub(super) halted: BTreeSet<PartitionId>,
    pub(super) peers: PeerReadiness,
    /// The process was too busy to keep its timeouts. Reporting "not ready" for that would pass the overload on to the others.
    pub(super) is_late: bool,
}

/// A series of the gateway's own faults.
#[derive(Clone, Copy, Debug)]
struct Faults {
    first: Instant,
    last: Instant,
    /// Counted from `last`; zero until the gateway reports "not ready".
    cooldown: Duration,
    reason: &'static str,
}

#[derive(Debug, Default)]
pub(super) struct ProbeHistory {
    /// Whether each partition has once answered or counted as unavailable.
    has_started: bool,
    answered_at: Option<Instant>,
    /// The partitions that fail, and since when they have failed while others answered.
    pub(super) failing: BTreeMap<PartitionId, Instant>,
    /// The partitions that are halted, or lost through no fault of this gateway.
    pub(super) unavailable: BTreeSet<PartitionId>,
    /// The partitions that failed in the last round although they worked for another node.
    failing_only_here: BTreeSet<PartitionId>,
    faults: Option<Faults>,
}

impl ProbeHistory {
    /// Why the gateway should get no clients.
    pub(super) fn unready_reason(&self, now: Instant) -> Option<&'static str> {
        if let Some(faults) = self
            .faults
            .filter(|faults| now - faults.last < faults.cooldown)
        {
            Some(faults.reason)
        } else if self.answered_at.is_none_or(|at| now - at > SILENCE_MAX) {
            Some("no partition answers")
        } else {
            (!self.has_started).then_some("some partitions have not answered yet")
        }
    }

    /// Whether the gateway has had a fault of its own lately.
    pub(super) fn has_recent_fault(&self) -> bool {
        self.faults.is_some()
    }

    pub(super) fn record(&mut self, round: &Round, now: Instant) {
        let peers = &round.peers;
        if round.has_answer {
            self.answered_at = Some(now);
        }
        let can_compare = round.has_answer && !peers.is_in_minority;
        self.failing.retain(|id, _| {
            can_compare && round.failing.contains(id) && !peers.working.contains(id)
        });
        self.unavailable.clone_from(&round.halted);
        for &partition in &round.failing {
            if now - *self.failing.entry(partition).or_insert(now) >= SILENCE_MAX {
                self.unavailable.insert(partition);
            }
        }
        self.faults
            .take_if(|faults| now - faults.last > FAULT_RETENTION);
        match self.own_fault(round) {
            Some(reason) if self.has_started && !round.is_late => self.record_fault(reason, now),
            Some(_) => {}
            None => {
                self.has_started |= round.has_answer && round.failing.is_subset(&self.unavailable);
                // The fault was shared after all, and the clients have no better gateway.
                if !peers.is_in_minority && !peers.is_another_ready {
                    self.faults = None;
                }
            }
        }
    }

    fn own_fault(&mut self, round: &Round) -> Option<&'static str> {
        let only_here = &round.failing & &round.peers.working;
        // One such round is normal after an election: the voters know the new leader first.
        let is_repeated = !only_here.is_disjoint(&self.failing_only_here);
        self.failing_only_here = only_here;
        if round.peers.is_in_minority && !round.failing.is_empty() {
            Some("it has recently been cut off from most nodes")
        } else {
            is_repeated
                .then_some("it has recently failed to reach partitions that other nodes reach")
        }
    }

    fn record_fault(&mut self, reason: &'static str, now: Instant) {
        let faults = self.faults.get_or_insert(Faults {
            first: now,
            last: now,
            cooldown: Duration::ZERO,
            reason,
        });
        if faults.cooldown.is_zero() {
            if now - faults.first >= FAULT_SPAN_MIN {
                faults.cooldown = COOLDOWN;
            }
        } else if now - faults.last >= faults.cooldown {
            faults.cooldown = RELAPSE_COOLDOWN;
        }
        (faults.last, faults.reason) = (now, reason);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plays one round a second, and returns `+` for each after which the gateway is ready.
    ///
    /// In a round, all partitions answer (`.`), also while no other gateway is ready (`a`), or none does (`n`). Or one fails:
    /// it is lost (`l`), halted (`h`) or works elsewhere (`w`), or the gateway is in a minority (`m`), and also overloaded (`o`).
    fn play(rounds: &str) -> String {
        let (mut history, mut now) = (ProbeHistory::default(), Instant::now());
        let states = rounds.chars().map(|kind| {
            let one_if =
                |kinds: &str| BTreeSet::from_iter(kinds.contains(kind).then_some(PartitionId(0)));
            let mut round = Round {
                has_answer: kind != 'n',
                failing: one_if("nlhwmo"),
                halted: one_if("h"),
                is_late: kind == 'o',
                peers: PeerReadiness::default(),
            };
            round.peers.working = one_if("w");
            round.peers.is_in_minority = "mo".contains(kind);
            round.peers.is_another_ready = kind != 'a';
            now += Duration::from_secs(1);
            history.record(&round, now);
            history.unready_reason(now).map_or('+', |_| '-')
        });
        states.collect()
    }

    #[test]
    fn a_shared_fault_keeps_a_gateway_ready_and_lets_it_start() {
        assert_eq!(play(".lllllllw."), "++++++++++");
        assert_eq!(play("lllllll"), "-----++");
        assert_eq!(play("h"), "+");
        assert_eq!(play("nnnnnnl."), "-------+", "the first elections");
    }

    #[test]
    fn a_gateway_without_any_answer_is_not_ready() {
        assert_eq!(play(".nnnnnn."), "++++++-+");
    }

    #[test]
    fn a_gateway_steps_aside_for_its_own_fault_but_not_for_a_hiccup_or_overload() {
        assert_eq!(play(".mm"), "++-");
        assert_eq!(play(".lwww"), "++++-");
        assert_eq!(play("mmmmmmmwwwwwww."), "--------------+");
        assert_eq!(play(".m..oooo"), "++++++++");
    }

    #[test]
    fn a_flapping_gateway_stays_out_unless_no_other_is_ready() {
        assert_eq!(play(".m..m....m.........."), "++++---------------+");
        assert_eq!(
            play(".mm..........m..........."),
            "++----------+------------"
        );
        assert_eq!(play(".mm.a"), "++--+");
    }
}
