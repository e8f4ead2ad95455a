//! The watchers of a live sale, and the bare write loop that they are compared with.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;
use uuid::Uuid;

use super::baselines::Baseline;
use super::report::{Latency, latency_ms};
use super::watchers::{Arrivals, Handshake, WatcherStats, source_address_count};
use super::worker_pool::WorkerPool;
use super::{WatchPlan, await_deliveries};

/// The interval for polling whether all watchers have the latest step.
const POLL_PAUSE: Duration = Duration::from_millis(50);

/// The time at which each measured step was requested, in µs since the Unix epoch, by step number.
pub(crate) type SendTimes = BTreeMap<u64, u64>;

/// Subscribers of a sale, spread over the gateways. They resume from their cursors when a gateway dies.
pub(crate) struct Audience {
    plan: WatchPlan,
    workers: WorkerPool,
    sale_id: Uuid,
    /// The sale's step when they subscribed.
    first_step: u64,
    stats: WatcherStats,
}

/// The totals of the steps that an audience has received.
#[derive(Debug, Serialize)]
pub(crate) struct Delivery {
    pub(crate) watchers: usize,
    pub(crate) expected: u64,
    pub(crate) delivered: u64,
    /// Steps that arrived after a gap.
    pub(crate) missed: u64,
    /// Steps that arrived twice, or after a later one.
    pub(crate) doubled: u64,
    /// Subscriptions that resumed with a snapshot in place of the missed steps.
    pub(crate) snapshots: u64,
    /// Subscriptions that resumed with the missed steps.
    pub(crate) resumed: u64,
}

impl Delivery {
    fn new(watchers: usize, steps: u64, stats: &WatcherStats) -> Self {
        Self {
            watchers,
            expected: steps * watchers as u64,
            delivered: stats.delivered,
            missed: stats.missed,
            doubled: stats.doubled,
            snapshots: stats.snapshots,
            resumed: stats.replayed,
        }
    }

    /// Whether every watcher received every step once and in order.
    pub(crate) fn has_every_step(&self) -> bool {
        self.delivered == self.expected && self.missed + self.doubled == 0
    }
}

/// Pairs of delay in µs and count, for the arrivals of the measured steps.
fn delays<'a>(arrivals: impl Iterator<Item = &'a Arrivals>, sent: &SendTimes) -> Vec<(u64, u64)> {
    let delay = |run: &Arrivals| {
        let delay_us = (run.at_ms * 1_000).saturating_sub(*sent.get(&run.step)?);
        Some((delay_us, run.count))
    };
    arrivals.filter_map(delay).collect()
}

impl Audience {
    /// Subscribes to a sale that stays at the given step meanwhile.
    pub(crate) async fn connect(
        gateways: &[String],
        start: (Uuid, u64),
        watchers: usize,
    ) -> anyhow::Result<Self> {
        Self::open(WatchPlan::of_watchers(gateways.to_vec(), watchers), start).await
    }

    /// Connects one more subscriber to each gateway. A gateway writes in the order of user IDs, and theirs come last.
    pub(crate) async fn connect_last_in_line(&self) -> anyhow::Result<Self> {
        let used = u32::try_from(source_address_count(self.plan.watchers))?;
        let plan = WatchPlan {
            watchers: self.plan.gateways.len(),
            first_local: Ipv4Addr::from_bits(self.plan.first_local.to_bits() + used),
            ..self.plan.clone()
        };
        Self::open(plan, (self.sale_id, self.first_step)).await
    }

    async fn open(plan: WatchPlan, (sale_id, first_step): (Uuid, u64)) -> anyhow::Result<Self> {
        let watchers = plan.watchers;
        let mut workers = plan.start_workers(&plan.gateways, (Handshake::Saleroom, sale_id), 0)?;
        let opened = workers.connect().await?;
        anyhow::ensure!(
            opened.connected == watchers,
            "only {} of {watchers} watchers can connect; check `ulimit -n`: {:?}",
            opened.connected,
            opened.failures
        );
        Ok(Self {
            plan,
            workers,
            sale_id,
            first_step,
            stats: WatcherStats::default(),
        })
    }

    /// Waits until every watcher has the sale's steps up to `last_step`, or no more come.
    pub(crate) async fn catch_up(&mut self, last_step: u64) -> anyhow::Result<Delivery> {
        let (watchers, steps) = (self.plan.watchers, last_step - self.first_step);
        self.stats.add(self.workers.report().await?);
        let left = (steps * watchers as u64).saturating_sub(self.stats.delivered);
        self.stats
            .add(await_deliveries(&mut self.workers, left, POLL_PAUSE).await?);
        Ok(Delivery::new(watchers, steps, &self.stats))
    }

    /// The delay of these steps, over all watchers.
    pub(crate) fn delay(&self, sent: &SendTimes) -> Latency {
        latency_ms(&delays(self.stats.arrivals.iter(), sent))
    }

    /// The delay of these steps to their first watcher: the part that precedes the fan-out.
    pub(crate) fn first_delay(&self, sent: &SendTimes) -> Latency {
        let first = |step: &u64| {
            let runs = self.stats.arrivals.iter().filter(|run| run.step == *step);
            let first = runs.min_by_key(|run| run.at_ms)?;
            Some(Arrivals { count: 1, ..*first })
        };
        let firsts: Vec<Arrivals> = sent.keys().filter_map(first).collect();
        latency_ms(&delays(firsts.iter(), sent))
    }

    /// Starts a bare write loop with as many sockets, and messages of the average size so far.
    pub(crate) async fn bare_loop(&self) -> anyhow::Result<BareLoop> {
        let bytes = self.stats.bytes / self.stats.delivered.max(1);
        Ok(BareLoop {
            baseline: Baseline::bare_with_sockets(&self.plan, (self.plan.watchers, bytes), 0)
                .await?,
            latencies: Vec::new(),
        })
    }
}

/// See [`Audience::bare_loop`].
pub(crate) struct BareLoop {
    baseline: Baseline,
    latencies: Vec<(u64, u64)>,
}

impl BareLoop {
    /// Writes one message to every socket, and waits at least `pause` for its arrival.
    pub(crate) async fn write(&mut self, pause: Duration) -> anyhow::Result<()> {
        let now_ms = Timestamp::now().as_millisecond().cast_unsigned();
        let (_, _, stats) = self.baseline.broadcast(now_ms, 1, pause).await?;
        self.latencies.extend(stats.latencies);
        Ok(())
    }

    pub(crate) fn delay(&self) -> Latency {
        latency_ms(&self.latencies)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn delivery_of(steps: &[u64]) -> Delivery {
        let (mut stats, mut last) = (WatcherStats::default(), None);
        steps.iter().for_each(|step| stats.count(&mut last, *step));
        Delivery::new(1, 3, &stats)
    }

    #[test]
    fn a_missing_repeated_or_reordered_step_fails_the_delivery() {
        assert!(delivery_of(&[4, 5, 6]).has_every_step());
        let faulty: [&[u64]; 6] = [
            &[5, 6],
            &[4, 6],
            &[4, 5],
            &[4, 5, 5],
            &[4, 6, 5],
            &[4, 5, 6, 6],
        ];
        for steps in faulty {
            assert!(!delivery_of(steps).has_every_step(), "{steps:?}");
        }
    }

    #[test]
    fn a_delay_counts_from_the_request_of_its_own_step() {
        let mut stats = WatcherStats::default();
        for (step, at_us) in [
            (1, 10_100),
            (1, 10_900),
            (2, 11_000),
            (3, 12_000),
            (1, 30_000),
        ] {
            stats.note_arrival(step, at_us);
        }
        let sent = SendTimes::from([(1, 1_000), (2, 9_000)]);
        assert_eq!(
            delays(stats.arrivals.iter(), &sent),
            [(10_000, 2), (2_000, 1), (29_000, 1)]
        );
    }
}
