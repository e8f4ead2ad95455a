//! Runs a unit's watch handler again for its current subscribers, and disconnects those whom it no longer admits. Their clients
//! resume their other subscriptions, and get the handler's error for this one.
//!
//! Topics take turns, one caller at a time, so a large audience delays no other topic's check.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use grid_core::PartitionId;
use processing_unit::units::Outcome;
use processing_unit::units::limits::CALLS_FUEL_PER_MS;

use super::hub::Hub;
use super::units::{Check, run_watch};
use crate::protocol::topic::Topic;

/// The least time between two checks of one subscriber.
const SCAN_PERIOD: Duration = Duration::from_millis(500);
/// The checks use at most one part in this many of a unit's share for queries.
const SHARE_DIVISOR: u64 = 5;
/// The cost of a query apart from its handler.
const QUERY_FUEL: u64 = 40_000;
/// A subscriber whose check finds the share used up for this long must subscribe again.
const UNVERIFIED_MAX: Duration = Duration::from_secs(30);

#[derive(Default)]
struct Round {
    checks: Vec<Check>,
    busy_since: Option<Instant>,
}

impl Hub {
    /// Never returns.
    pub(super) async fn readmit_watchers(&self, partition: PartitionId) {
        let mut rounds: BTreeMap<Topic, Round> = BTreeMap::new();
        loop {
            let next_scan = Instant::now() + SCAN_PERIOD;
            let due = self
                .registry(partition)
                .due_checks(|topic| !rounds.contains_key(topic));
            for (topic, checks) in due {
                rounds.entry(topic).or_default().checks = checks;
            }
            while !rounds.is_empty() && Instant::now() < next_scan {
                for (topic, round) in &mut rounds {
                    let fuel = QUERY_FUEL + self.check_next(*topic, round).await;
                    tokio::time::sleep(Duration::from_millis(
                        fuel * SHARE_DIVISOR / CALLS_FUEL_PER_MS,
                    ))
                    .await;
                }
                rounds.retain(|_, round| !round.checks.is_empty());
            }
            tokio::time::sleep_until(next_scan.into()).await;
        }
    }

    /// Returns the fuel.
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
