//! Runs a unit's watch handler again for its current subscribers, and disconnects those whom it no longer admits. Their clients
//! resume their other subscriptions, and get the handler's error for this one.
//!
//! Topics take turns, one caller at a time, so a large audience delays no other topic's check.
//!
//! A *watch handler* is the function of a deployed unit that authorises a subscription. A *check* runs it for one caller, and a
//! *round* is the checks of all callers of one topic. *Fuel* measures the WebAssembly instructions that a check executes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use grid::Read;
use grid_core::PartitionId;
use processing_unit::units::{Answer, Limits, Outcome, Query};

use super::hub::Hub;
use super::units::{Check, run_watch};
use crate::protocol::topic::Topic;
use crate::units::query;

/// The least time between two checks of one subscriber.
const SCAN_PERIOD: Duration = Duration::from_millis(500);
/// The checks use at most one part in this many of a unit's fuel budget for queries (its *share*).
const SHARE_DIVISOR: u64 = 5;
/// The least time between two checks in a partition.
const CHECK_PAUSE: Duration = Duration::from_millis(2);
/// A subscriber whose check finds the share used up for this long must subscribe again.
const UNVERIFIED_MAX: Duration = Duration::from_secs(30);

struct Round {
    checks: Vec<Check>,
    busy_since: Option<Instant>,
}

/// The rounds of one unit. Each unit pauses by itself, so that a small share delays no other unit.
struct UnitRounds {
    rounds: VecDeque<(Topic, Round)>,
    limits: Limits,
    ready_at: Instant,
}

fn pause_after(fuel: u64, limits: &Limits) -> Duration {
    Duration::from_millis(fuel * SHARE_DIVISOR / limits.call_share())
}

impl Hub {
    /// Runs the partition's checks as they become due. Never returns.
    pub(super) async fn reauthorise_watchers(&self, partition: PartitionId) {
        let mut units: BTreeMap<String, UnitRounds> = BTreeMap::new();
        loop {
            self.start_rounds(partition, &mut units);
            Box::pin(self.read_limits(&mut units)).await;
            let next_scan = Instant::now() + SCAN_PERIOD;
            while let Some(unit) = next_unit(&mut units, next_scan) {
                tokio::time::sleep_until(unit.ready_at.into()).await;
                let Some((topic, mut round)) = unit.rounds.pop_front() else {
                    break;
                };
                let fuel = self.check_next(topic, &mut round).await;
                unit.ready_at = Instant::now() + pause_after(fuel, &unit.limits);
                if !round.checks.is_empty() {
                    unit.rounds.push_back((topic, round));
                }
                tokio::time::sleep(CHECK_PAUSE).await;
            }
            tokio::time::sleep_until(next_scan.into()).await;
        }
    }

    fn start_rounds(&self, partition: PartitionId, units: &mut BTreeMap<String, UnitRounds>) {
        let now = Instant::now();
        units.retain(|_, unit| !unit.rounds.is_empty() || unit.ready_at > now);
        let running = units.values().flat_map(|unit| &unit.rounds);
        let running: BTreeSet<Topic> = running.map(|(topic, _)| *topic).collect();
        let due = self
            .registry(partition)
            .due_checks(|topic| !running.contains(topic));
        for (topic, checks) in due {
            let Some(name) = checks.first().map(|check| check.call.to.unit.clone()) else {
                continue;
            };
            let unit = units.entry(name).or_insert(UnitRounds {
                rounds: VecDeque::new(),
                limits: Limits::default(),
                ready_at: now,
            });
            let busy_since = None;
            unit.rounds.push_back((topic, Round { checks, busy_since }));
        }
    }

    /// Reads the shares that operators have set. The known ones stay if no replica answers.
    async fn read_limits(&self, units: &mut BTreeMap<String, UnitRounds>) {
        let first = units.values().find_map(|unit| unit.rounds.front());
        let Some(home) = first.map(|(topic, _)| topic.id()) else {
            return;
        };
        let answer = query(&self.grid, Query::Status { home }, Read::Stale).await;
        if let Ok((Answer::Status(statuses), _)) = answer {
            for status in statuses {
                if let Some(unit) = units.get_mut(&status.unit) {
                    unit.limits = status.limits;
                }
            }
        }
    }

    /// Runs the round's next check, and returns the WebAssembly fuel that it used.
    async fn check_next(&self, topic: Topic, round: &mut Round) -> u64 {
        let Some(check) = round.checks.pop() else {
            return 0;
        };
        let position = self.registry_of(topic.id()).cursor();
        let Ok((called, _)) = run_watch(&self.grid, &check.call, position).await else {
            // A partition that does not answer sends no events either.
            round.checks.push(check);
            tokio::time::sleep(SCAN_PERIOD).await;
            return 0;
        };
        round.busy_since = matches!(called.outcome, Outcome::Busy(_))
            .then(|| round.busy_since.unwrap_or_else(Instant::now));
        match called.outcome {
            Outcome::Done(_) => {}
            _ if round
                .busy_since
                .is_some_and(|since| since.elapsed() < UNVERIFIED_MAX) =>
            {
                round.checks.push(check)
            }
            _ => self
                .registry_of(topic.id())
                .disconnect(topic, &check.subscribers),
        }
        called.fuel
    }
}

/// The unit whose turn comes first, if that is before `until`.
fn next_unit(units: &mut BTreeMap<String, UnitRounds>, until: Instant) -> Option<&mut UnitRounds> {
    let waiting = units.values_mut().filter(|unit| !unit.rounds.is_empty());
    let first = waiting.min_by_key(|unit| unit.ready_at)?;
    (first.ready_at < until).then_some(first)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checks_use_a_fifth_of_the_share_that_the_operator_has_set() {
        for (call_share, pause_ms) in [(None, 50), (Some(1_000), 5_000), (Some(1_000_000), 5)] {
            let limits = Limits {
                call_share,
                ..Limits::default()
            };
            assert_eq!(pause_after(1_000_000, &limits).as_millis(), pause_ms);
        }
    }
}
