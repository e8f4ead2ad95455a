//! The whole grid's activity in the last hour, summed from the pulses of its processes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use grid_config::ObjectiveSettings;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::pulse::{Counts, PERIOD_MS, Pulse};
use crate::process::recent_errors::ErrorLine;

pub(super) const HOUR_MS: u64 = 3_600_000;
/// The window of the hottest entities.
const HOT_MS: u64 = 10_000;
const HOTTEST_MAX: usize = 10;
/// The different errors that are kept. The one that occurred longest ago is dropped.
pub(super) const ERRORS_MAX: usize = 50;
/// A period is complete this long after its end.
pub(super) const SETTLE_MS: u64 = 300;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecentError {
    pub(super) process: String,
    #[serde(flatten)]
    pub(super) line: ErrorLine,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct History {
    /// By the end of the period.
    periods: BTreeMap<u64, Counts>,
    /// Newest first.
    pub(super) errors: Vec<RecentError>,
    #[serde(skip)]
    commands: BTreeMap<(u64, Uuid), (String, u64)>,
}

/// One period, as the charts show it. Rates are per second.
#[derive(Debug, PartialEq, Serialize)]
pub(super) struct Point {
    pub(super) at_ms: u64,
    pub(super) requests: f64,
    pub(super) rejected: f64,
    pub(super) failed: f64,
    /// The upper bounds of the buckets with these percentiles; `None` without requests.
    pub(super) p50_ms: Option<u32>,
    pub(super) p99_ms: Option<u32>,
    pub(super) connections: u64,
    pub(super) pump_lag_ms: Option<u64>,
}

#[derive(Debug, PartialEq, Serialize)]
pub(super) struct Objective {
    name: &'static str,
    target_percent: f64,
    /// The latency up to which a response is in time.
    #[serde(skip_serializing_if = "Option::is_none")]
    within_ms: Option<u32>,
    pub(super) requests: u64,
    pub(super) missed: u64,
    /// The share of the allowed misses that is unused; 0 if all are used.
    pub(super) budget_left_percent: f64,
}

#[derive(Debug, PartialEq, Serialize)]
pub(super) struct HotEntity {
    pub(super) entity: Uuid,
    kind: String,
    pub(super) commands_per_s: f64,
}

impl Counts {
    fn add(&mut self, other: &Self) {
        self.failed += other.failed;
        self.rejected += other.rejected;
        self.connections += other.connections;
        self.pump_lag_ms = self.pump_lag_ms.max(other.pump_lag_ms);
        for &(bound, count) in &other.latency_buckets {
            match self
                .latency_buckets
                .binary_search_by_key(&bound, |(bound, _)| *bound)
            {
                Ok(place) => self.latency_buckets[place].1 += count,
                Err(place) => self.latency_buckets.insert(place, (bound, count)),
            }
        }
    }

    fn answered(&self) -> u64 {
        self.latency_buckets.iter().map(|(_, count)| count).sum()
    }

    fn percentile(&self, percent: u64) -> Option<u32> {
        let mut left = (self.answered() * percent).div_ceil(100);
        let found = self.latency_buckets.iter().find(|(_, count)| {
            left = left.saturating_sub(*count);
            left == 0
        });
        found.map(|(bound, _)| *bound)
    }
}

fn per_s(count: u64, window_ms: u64) -> f64 {
    count as f64 * 1_000.0 / window_ms as f64
}

fn objective(name: &'static str, thousandths: u32, (missed, requests): (u64, u64)) -> Objective {
    let allowed = requests as f64 * f64::from(100_000 - thousandths) / 100_000.0;
    Objective {
        name,
        target_percent: f64::from(thousandths) / 1_000.0,
        within_ms: None,
        requests,
        missed,
        budget_left_percent: match missed {
            0 => 100.0,
            _ => (100.0 * (1.0 - missed as f64 / allowed)).max(0.0),
        },
    }
}

impl History {
    pub(super) fn add(&mut self, pulse: Pulse, now_ms: u64) {
        // A sender with a wrong clock is counted by this node's clock.
        let is_plausible = pulse.at_ms.abs_diff(now_ms) <= 2 * PERIOD_MS;
        let at_ms = if is_plausible { pulse.at_ms } else { now_ms } / PERIOD_MS * PERIOD_MS;
        self.periods.entry(at_ms).or_default().add(&pulse.counts);
        for (entity, kind, count) in pulse.hottest {
            self.commands.entry((at_ms, entity)).or_insert((kind, 0)).1 += count;
        }
        for mut line in pulse.errors {
            let is_same = |known: &mut RecentError| {
                known.process == pulse.process && known.line.message == line.message
            };
            line.times += self
                .errors
                .extract_if(.., is_same)
                .map(|known| known.line.times)
                .sum::<u64>();
            line.at_ms = line.at_ms.min(now_ms);
            self.errors.insert(
                0,
                RecentError {
                    process: pulse.process.clone(),
                    line,
                },
            );
        }
        self.errors.truncate(ERRORS_MAX);
        self.errors
            .retain(|error| error.line.at_ms + HOUR_MS > now_ms);
        // Periods in the future remain after this node's clock was set back.
        let is_within = |at_ms: u64, window_ms| at_ms.abs_diff(now_ms) <= window_ms;
        self.commands
            .retain(|(at_ms, _), _| is_within(*at_ms, HOT_MS + PERIOD_MS));
        while let Some(first) = self
            .periods
            .first_entry()
            .filter(|first| !is_within(*first.key(), HOUR_MS))
        {
            first.remove();
        }
        self.periods.split_off(&(now_ms + 3 * PERIOD_MS));
    }

    /// Takes over the part of a peer's history that precedes this one. Returns whether there was such a part.
    pub(super) fn prepend(&mut self, mut earlier: Self) -> bool {
        let first = self.periods.keys().next().copied().unwrap_or(u64::MAX);
        earlier.periods.split_off(&first);
        let has_more = !earlier.periods.is_empty();
        self.periods.append(&mut earlier.periods);
        earlier
            .errors
            .retain(|error| error.line.at_ms < first.saturating_sub(PERIOD_MS));
        self.errors.append(&mut earlier.errors);
        self.errors.truncate(ERRORS_MAX);
        has_more
    }

    /// The complete periods of the last `window_ms`, oldest first.
    pub(super) fn points(&self, now_ms: u64, window_ms: u64) -> Vec<Point> {
        let end = now_ms.saturating_sub(SETTLE_MS);
        let periods = self.periods.range(end.saturating_sub(window_ms)..=end);
        let point = |(&at_ms, counts): (&u64, &Counts)| Point {
            at_ms,
            requests: per_s(counts.answered() + counts.failed, PERIOD_MS),
            rejected: per_s(counts.rejected, PERIOD_MS),
            failed: per_s(counts.failed, PERIOD_MS),
            p50_ms: counts.percentile(50),
            p99_ms: counts.percentile(99),
            connections: counts.connections,
            pump_lag_ms: counts.pump_lag_ms,
        };
        periods.map(point).collect()
    }

    pub(super) fn objectives(&self, settings: &ObjectiveSettings) -> [Objective; 2] {
        let (mut failed, mut answered, mut late) = (0, 0, 0);
        for counts in self.periods.values() {
            failed += counts.failed;
            for &(bound, count) in &counts.latency_buckets {
                answered += count;
                late += if bound > settings.latency_ms {
                    count
                } else {
                    0
                };
            }
        }
        let availability = settings.available_percent.thousandths();
        let in_time = objective(
            "latency",
            settings.in_time_percent.thousandths(),
            (late, answered),
        );
        [
            objective("availability", availability, (failed, answered + failed)),
            Objective {
                within_ms: Some(settings.latency_ms),
                ..in_time
            },
        ]
    }

    pub(super) fn hottest(&self, now_ms: u64) -> Vec<HotEntity> {
        let mut sums: BTreeMap<Uuid, (&str, u64)> = BTreeMap::new();
        for ((at_ms, entity), (kind, count)) in &self.commands {
            if at_ms + HOT_MS > now_ms {
                sums.entry(*entity).or_insert((kind, 0)).1 += count;
            }
        }
        let mut sums: Vec<_> = sums.into_iter().collect();
        sums.sort_by_key(|(_, (_, count))| Reverse(*count));
        let hot = |(entity, (kind, count)): (Uuid, (&str, u64))| HotEntity {
            entity,
            kind: kind.to_owned(),
            commands_per_s: per_s(count, HOT_MS),
        };
        sums.into_iter().take(HOTTEST_MAX).map(hot).collect()
    }
}
