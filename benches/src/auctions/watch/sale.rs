//! `grid load watch-sale`: compares watching a sale whose lots close every two seconds with watching a single auction.
//!
//! Both groups have the same size and stay connected. They take turns to receive the same number of messages on the same schedule,
//! and the order alternates each round.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde::Serialize;

use super::watchers::{Handshake, WatcherStats};
use super::worker_pool::WorkerPool;
use super::{POLL_PAUSE, SETTLE, WatchPlan, WatchedAuction, await_deliveries, usage};
use crate::api::{Api, random_uuid};
use crate::auctions::lots::{Bidder, KEEP_OPEN_LOT, STEP_MINOR, Sale};
use crate::output::{Output, table, with_commas};

/// From one lot's end to the next one's.
pub(crate) const PACE: Duration = Duration::from_secs(2);
/// The delay between adding a round's lots and starting the round, so that all watchers receive the new lots first.
const ROUND_DELAY: Duration = Duration::from_secs(2);
/// The target maximum for the sale's CPU time per message, as a multiple of the auction's.
const RATIO_GOAL: f64 = 1.1;

/// The size of the benchmark.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RoundPlan {
    pub(crate) rounds: u32,
    /// The number of lots that close in a round.
    pub(crate) lots: u32,
    /// The number of bids between two closings.
    pub(crate) bids: u32,
}

/// The results for the watchers of the sale, or of the auction.
#[derive(Debug, Default, Serialize)]
struct Side {
    connected: usize,
    /// The number of messages expected per watcher.
    messages: u64,
    delivered: u64,
    missed: u64,
    doubled: u64,
    lost_connections: u64,
    bytes_a_message: u64,
    /// The gateways' CPU time per message, over all rounds.
    cpu_us_a_message: f64,
    rounds_cpu_us_a_message: Vec<f64>,
    #[serde(skip)]
    bytes: u64,
    /// The rounds' total CPU time and number of delivered messages.
    #[serde(skip)]
    measured: (Duration, u64),
}

impl Side {
    /// Waits until every watcher has `messages` in total, or no more come. Returns how many came.
    async fn catch_up(&mut self, workers: &mut WorkerPool, messages: u64) -> anyhow::Result<u64> {
        self.messages = messages;
        let left = (messages * self.connected as u64).saturating_sub(self.delivered);
        Ok(self.add_stats(&await_deliveries(workers, left, POLL_PAUSE).await?))
    }

    fn add_stats(&mut self, stats: &WatcherStats) -> u64 {
        self.delivered += stats.delivered;
        self.missed += stats.missed;
        self.doubled += stats.doubled;
        self.lost_connections += stats.lost;
        self.bytes += stats.bytes;
        self.bytes_a_message = self.bytes / self.delivered.max(1);
        stats.delivered
    }

    fn add_cpu_time(&mut self, cpu: Duration, delivered: u64) {
        let each =
            |cpu: Duration, delivered: u64| cpu.as_secs_f64() * 1e6 / delivered.max(1) as f64;
        self.measured = (self.measured.0 + cpu, self.measured.1 + delivered);
        self.rounds_cpu_us_a_message.push(each(cpu, delivered));
        self.cpu_us_a_message = each(self.measured.0, self.measured.1);
    }

    fn is_complete(&self, watchers: usize) -> bool {
        self.connected == watchers
            && self.delivered == self.messages * watchers as u64
            && self.missed + self.doubled + self.lost_connections == 0
    }
}

/// The report of `grid load watch-sale`.
#[derive(Debug, Serialize)]
pub(crate) struct WatchSaleReport {
    /// Whether every watcher received every message once and in order. The ratio depends on the machine, so it is not checked.
    pub(crate) ok: bool,
    sale: Side,
    auction: Side,
    /// Lots that ended in their turn.
    lots_closed: u32,
    /// The sale's CPU time per message, divided by the auction's.
    ratio: f64,
}

/// The sale, with its watchers and bidders.
struct Saleroom<'a> {
    sale: Sale<'a>,
    workers: WorkerPool,
    bidders: [Bidder; 2],
    /// By lot.
    bids: BTreeMap<u32, u64>,
    side: Side,
    closed: u32,
}

impl Saleroom<'_> {
    async fn catch_up(&mut self) -> anyhow::Result<Vec<u32>> {
        let (step, open) = self.sale.progress().await?;
        self.side.catch_up(&mut self.workers, step).await?;
        Ok(open)
    }

    async fn round(&mut self, round_plan: RoundPlan, processes: &[i32]) -> anyhow::Result<()> {
        let slot = PACE / (round_plan.bids + 1);
        let (start, start_time) = (Instant::now() + ROUND_DELAY, Timestamp::now() + ROUND_DELAY);
        // An end takes the place of a bid, so that no two messages share a write.
        let ends = (1..=round_plan.lots).map(|nth| start_time + (PACE * nth - slot));
        let first = self.sale.add(&ends.collect::<Vec<_>>()).await?;
        self.catch_up().await?;
        tokio::time::sleep_until(start.into()).await;

        let (cpu_before, _) = usage(processes)?;
        let mut messages = self.side.messages + u64::from(round_plan.lots);
        for nth in 0..round_plan.lots {
            // Skip the lot that closes next, because a late bid would be rejected.
            let lot = if nth + 1 < round_plan.lots {
                first + nth + 1
            } else {
                KEEP_OPEN_LOT
            };
            for bid in 0..round_plan.bids {
                tokio::time::sleep_until((start + PACE * nth + slot * bid).into()).await;
                let bids = self.bids.entry(lot).or_default();
                let bidder = &mut self.bidders[usize::from(bids.is_multiple_of(2))];
                let accepted = bidder.bid(lot, (*bids + 1) * STEP_MINOR, false).await?;
                *bids += u64::from(accepted.is_some());
                messages += u64::from(accepted.is_some());
            }
        }
        tokio::time::sleep_until((start + (PACE * round_plan.lots - slot)).into()).await;
        let delivered = self.side.catch_up(&mut self.workers, messages).await?;
        self.side
            .add_cpu_time(usage(processes)?.0.saturating_sub(cpu_before), delivered);

        // A lot that was reached too late would end during the auction's turn.
        let late = self.catch_up().await?;
        for lot in &late {
            self.sale.withdraw(*lot).await?;
        }
        self.closed += round_plan.lots.saturating_sub(u32::try_from(late.len())?);
        self.catch_up().await.map(drop)
    }
}

async fn auction_round(
    watched: &mut WatchedAuction,
    side: &mut Side,
    rate: f64,
    round_plan: RoundPlan,
) -> anyhow::Result<()> {
    let (cpu_before, _) = usage(&watched.processes)?;
    let published = watched
        .publisher
        .publish(rate, PACE * round_plan.lots)
        .await?;
    let delivered = side
        .catch_up(&mut watched.workers, side.messages + published)
        .await?;
    side.add_cpu_time(
        usage(&watched.processes)?.0.saturating_sub(cpu_before),
        delivered,
    );
    Ok(())
}

pub(crate) async fn run(
    output: Output,
    (plan, round_plan): (&WatchPlan, RoundPlan),
    api: &Api,
) -> anyhow::Result<WatchSaleReport> {
    let sale = Sale::open(api, 0, None).await?;
    let bidders = [
        sale.register(random_uuid()?).await?,
        sale.register(random_uuid()?).await?,
    ];
    let mut workers = plan.start_workers(&plan.gateways, (Handshake::Saleroom, sale.id), 0)?;
    let side = |connected| Side {
        connected,
        ..Side::default()
    };
    let mut saleroom = Saleroom {
        side: side(workers.connect().await?.connected),
        sale,
        workers,
        bidders,
        bids: BTreeMap::new(),
        closed: 0,
    };
    let mut watched = WatchedAuction::open(output, plan, api).await?;
    let mut auction = side(watched.connected);
    // Warm up the caches. For the sale, the messages about its added lots do that.
    watched.publisher.publish_now().await?;
    auction.catch_up(&mut watched.workers, 1).await?;

    let bar = output.bar(round_plan.rounds.into(), "rounds");
    for round in 0..round_plan.rounds {
        for is_of_sale in [round.is_multiple_of(2), !round.is_multiple_of(2)] {
            match is_of_sale {
                true => saleroom.round(round_plan, &watched.processes).await?,
                false => auction_round(&mut watched, &mut auction, plan.rate, round_plan).await?,
            }
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    saleroom.sale.withdraw(KEEP_OPEN_LOT).await?;
    saleroom.catch_up().await?;
    // A duplicate may arrive last.
    tokio::time::sleep(SETTLE).await;
    let mut sale = saleroom.side;
    sale.add_stats(&saleroom.workers.report().await?);
    auction.add_stats(&watched.workers.report().await?);
    Ok(WatchSaleReport {
        ok: sale.is_complete(plan.watchers) && auction.is_complete(plan.watchers),
        ratio: sale.cpu_us_a_message / auction.cpu_us_a_message,
        lots_closed: saleroom.closed,
        sale,
        auction,
    })
}

impl WatchSaleReport {
    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(self, || {
            let mut rows = table([
                "", "watchers", "messages each", "delivered", "missed", "twice", "cut off", "bytes",
                "µs a message", "by round",
            ]);
            for (name, side) in [("sale", &self.sale), ("auction", &self.auction)] {
                let rounds = side.rounds_cpu_us_a_message.iter();
                let rounds: Vec<String> = rounds.map(|cpu_us| format!("{cpu_us:.1}")).collect();
                let counts = [
                    side.connected as u64, side.messages, side.delivered, side.missed, side.doubled,
                    side.lost_connections, side.bytes_a_message,
                ];
                let costs = [format!("{:.1}", side.cpu_us_a_message), rounds.join(" ")];
                rows.add_row([name.to_owned()].into_iter().chain(counts.map(with_commas)).chain(costs));
            }
            format!(
                "{rows}\n\n{} lots closed; a message of the sale costs {:.2} times one of the auction (goal: at most {RATIO_GOAL})\n{}",
                self.lots_closed,
                self.ratio,
                match self.ok {
                    true => "every watcher received every step once, in order",
                    false => "NOT every watcher received every step once, in order",
                }
            )
        })
    }
}
