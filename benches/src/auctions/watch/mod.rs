//! `grid load watch` and `grid load storm`: many watchers of one auction.
//!
//! ```text
//!   publisher ──bids on a fixed schedule──► grid ──► gateways ──► watchers, in worker processes
//!                                                       │             └ arrival time and order of each event
//!                                                       └ processor time and memory, from /proc
//!   bare writer ─────────the same bytes, the same number of sockets──► watchers
//! ```
//!
//! This is an open loop. A bid's amount encodes its scheduled time, so each watcher can compute an event's latency from the
//! event alone, including any delay in the publisher. All processes use the same machine's clock.
//!
//! A run fails if an event is missed or duplicated, or if a watcher cannot connect. Latency is only reported.

pub(crate) mod audience;
pub(crate) mod bare;
mod baselines;
mod frames;
mod publisher;
mod report;
pub(crate) mod sale;
pub(crate) mod storm;
pub(crate) mod watchers;
mod worker_pool;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::ValueEnum as _;
use uuid::Uuid;

use crate::api::Api;
use crate::failure::Failure;
use crate::harness::endpoint::Endpoint;
use crate::harness::usage::Usage;
use crate::output::Output;
use baselines::Baseline;
pub(crate) use baselines::Peer;
use publisher::Publisher;
pub(crate) use report::Latency;
use report::{Cost, Phase, Rounds, WatchReport, latency_ms};
use watchers::Handshake;
use worker_pool::WorkerPool;

/// Watchers per process; stays below the limit of 20,000 open files.
pub(crate) const WATCHERS_PER_PROCESS_MAX: usize = 18_000;
/// Time for the gateways to become idle after all watchers have connected.
const SETTLE: Duration = Duration::from_millis(1_500);
/// The timeout for a burst to arrive.
const BURST_WAIT: Duration = Duration::from_secs(120);
/// If events were missed, a burst counts as finished after this long without any.
const QUIET: Duration = Duration::from_secs(5);
/// The burst and the bare loop alternate this many times; their medians are compared.
const ROUNDS: usize = 3;
/// The first process's source address.
const FIRST_LOCAL: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const POLL_PAUSE: Duration = Duration::from_millis(250);

#[derive(Clone, Debug)]
pub(crate) struct WatchPlan {
    /// The URLs of the gateways to connect to.
    pub(crate) gateways: Vec<String>,
    /// The total number of watchers.
    pub(crate) watchers: usize,
    /// Updates a second.
    pub(crate) rate: f64,
    /// The length of the steady phase.
    pub(crate) duration: Duration,
    /// The number of updates then sent as fast as the auction accepts them, to measure peak throughput.
    pub(crate) burst: u64,
    /// Whether to run the bare write loop as a baseline.
    pub(crate) bare: bool,
    /// Other servers that the gateways are compared with, one update at a time.
    pub(crate) peers: Vec<Peer>,
    /// Disconnected watchers spread their reconnects over this time.
    pub(crate) spread: Duration,
    /// The first source address. The watchers' user IDs grow with it.
    pub(crate) first_local: Ipv4Addr,
}

impl WatchPlan {
    /// A plan that only connects watchers.
    pub(crate) fn of_watchers(gateways: Vec<String>, watchers: usize) -> Self {
        Self {
            gateways,
            watchers,
            rate: 0.0,
            duration: Duration::ZERO,
            burst: 0,
            bare: false,
            peers: Vec::new(),
            spread: Duration::ZERO,
            first_local: FIRST_LOCAL,
        }
    }

    fn addresses(&self) -> Result<Vec<SocketAddr>, Failure> {
        let address = |url: &String| Endpoint::parse(url)?.ipv4_address();
        self.gateways.iter().map(address).collect()
    }

    /// Starts the watcher processes. Each has its own source addresses, from `first_local` on.
    fn start_workers(
        &self,
        gateways: &[String],
        (handshake, auction): (Handshake, Uuid),
        epoch_ms: u64,
    ) -> anyhow::Result<WorkerPool> {
        let processes = self.watchers.div_ceil(WATCHERS_PER_PROCESS_MAX).max(1);
        let workers = (0..processes).map(|number| {
            // The first processes share the remainder.
            let extra = usize::from(number < self.watchers % processes);
            let count = self.watchers / processes + extra;
            let first = number * watchers::source_address_count(WATCHERS_PER_PROCESS_MAX);
            let local = Ipv4Addr::from_bits(self.first_local.to_bits() + u32::try_from(first)?);
            let handshake = handshake.to_possible_value();
            let handshake = handshake.context("every greeting has a name")?;
            worker_pool::start(&[
                "watchers".to_owned(),
                format!("--greeting={}", handshake.get_name()),
                format!("--auction={auction}"),
                format!("--gateways={}", gateways.join(",")),
                format!("--local={local}"),
                format!("--watchers={count}"),
                format!("--epoch-ms={epoch_ms}"),
                format!("--spread-ms={}", self.spread.as_millis()),
            ])
        });
        Ok(WorkerPool(workers.collect::<anyhow::Result<_>>()?))
    }
}

/// Finds the local gateway processes by their listening addresses.
fn gateway_processes(at: &[SocketAddr]) -> Result<Vec<i32>, Failure> {
    let of = |address: &SocketAddr| {
        let wanted = [
            format!("listen={address}"),
            format!("listen=0.0.0.0:{}", address.port()),
        ];
        let processes = std::fs::read_dir("/proc").ok()?;
        processes.flatten().find_map(|entry| {
            let pid: i32 = entry.file_name().to_str()?.parse().ok()?;
            let arguments = std::fs::read(entry.path().join("cmdline")).ok()?;
            let mut arguments = arguments.split(|byte| *byte == 0);
            arguments
                .any(|argument| wanted.iter().any(|end| argument.ends_with(end.as_bytes())))
                .then_some(pid)
        })
    };
    let processes = at.iter().map(|address| {
        of(address).ok_or_else(|| {
            let text =
                format!("the gateway at {address} is not a process of `grid` on this machine");
            Failure::Unreachable(text)
        })
    });
    processes.collect()
}

/// The processes' total CPU time and memory so far.
fn usage(processes: &[i32]) -> anyhow::Result<(Duration, u64)> {
    let mut sum = (Duration::ZERO, 0);
    for pid in processes {
        let usage = Usage::read(*pid).context("a gateway has ended meanwhile")?;
        sum.0 += usage.cpu;
        sum.1 += usage.resident_kib * 1_024;
    }
    Ok(sum)
}

/// The watchers connected to the gateways, and the publisher.
struct WatchedAuction {
    workers: WorkerPool,
    publisher: Publisher,
    processes: Vec<i32>,
    connected: usize,
    /// Counts of failed connections, by reason.
    failures: BTreeMap<String, u64>,
    connect_s: f64,
    resident_before: u64,
    resident_after: u64,
}

impl WatchedAuction {
    async fn open(output: Output, plan: &WatchPlan, api: &Api) -> anyhow::Result<Self> {
        let at = plan.addresses()?;
        let processes = gateway_processes(&at)?;
        let publisher = Publisher::create(api).await?;
        let (_, resident_before) = usage(&processes)?;
        let mut workers = plan.start_workers(
            &plan.gateways,
            (Handshake::Gateway, publisher.auction()),
            publisher.epoch_ms(),
        )?;
        let began = Instant::now();
        let bar = output.bar(0, "watchers connect");
        let connected = workers.connect().await?;
        bar.finish_and_clear();
        let connect_s = began.elapsed().as_secs_f64();
        tokio::time::sleep(SETTLE).await;
        let (_, resident_after) = usage(&processes)?;
        Ok(Self {
            workers,
            publisher,
            processes,
            connected: connected.connected,
            failures: connected.failures,
            connect_s,
            resident_before,
            resident_after,
        })
    }

    fn resident_bytes_a_connection(&self) -> f64 {
        let grown = self.resident_after.saturating_sub(self.resident_before);
        grown as f64 / self.connected.max(1) as f64
    }
}

pub(crate) async fn run(
    output: Output,
    plan: &WatchPlan,
    api: &Api,
) -> anyhow::Result<WatchReport> {
    let mut watched = WatchedAuction::open(output, plan, api).await?;
    // Warm-up: the first event meets cold caches, and the subscriber list is not built yet.
    watched.publisher.publish_now().await?;
    await_deliveries(&mut watched.workers, watched.connected as u64, POLL_PAUSE).await?;

    let (cpu_before, _) = usage(&watched.processes)?;
    let bar = output.bar(plan.duration.as_secs(), "updates");
    let began = Instant::now();
    let published = watched.publisher.publish(plan.rate, plan.duration).await?;
    bar.finish_and_clear();
    let elapsed = began.elapsed();
    let expected = published * watched.connected as u64;
    let stats = await_deliveries(&mut watched.workers, expected, POLL_PAUSE).await?;
    let (cpu_after, _) = usage(&watched.processes)?;
    let offered = Phase::new(&stats, published, elapsed);
    let cost = Cost::new(cpu_after.saturating_sub(cpu_before), stats.delivered);

    let mut bursts = Vec::new();
    let mut bare = match plan.bare {
        true => Some(Baseline::bare(&watched, plan).await?),
        false => None,
    };
    let mut loops = Vec::new();
    let bar = output.bar(ROUNDS as u64, "bursts");
    for _ in 0..ROUNDS {
        if plan.burst > 0 {
            bursts.push(burst(&mut watched, plan.burst).await?);
        }
        if let Some(bare) = &mut bare {
            let offset_ms = watched.publisher.now_ms();
            loops.push(bare.write(offset_ms, plan.burst.max(1)).await?);
        }
        bar.inc(1);
    }
    bar.finish_and_clear();
    let sides = baselines::one_at_a_time(output, &mut watched, plan, bare).await?;
    Ok(WatchReport::new(
        plan,
        &watched,
        (offered, cost),
        Rounds::new(bursts),
        Rounds::new(loops),
    )
    .with_server_results(sides)
    .with_latencies(&latency_ms(&stats.latencies)))
}

/// Sends updates faster than they can be delivered, to measure the gateways' peak throughput.
async fn burst(watched: &mut WatchedAuction, updates: u64) -> anyhow::Result<(Phase, Cost)> {
    let (cpu_before, _) = usage(&watched.processes)?;
    for _ in 0..updates {
        watched.publisher.publish_now().await?;
    }
    let expected = updates * watched.connected as u64;
    let all = await_deliveries(&mut watched.workers, expected, POLL_PAUSE).await?;
    let (cpu_after, _) = usage(&watched.processes)?;
    let cost = Cost::new(cpu_after.saturating_sub(cpu_before), all.delivered);
    Ok((Phase::of_span(&all, updates), cost))
}

/// Waits until the given number of events has arrived, or no more come.
async fn await_deliveries(
    workers: &mut WorkerPool,
    expected: u64,
    pause: Duration,
) -> anyhow::Result<watchers::WatcherStats> {
    let mut all = watchers::WatcherStats::default();
    let (began, mut last_progress) = (Instant::now(), Instant::now());
    while all.delivered < expected
        && began.elapsed() < BURST_WAIT
        && last_progress.elapsed() < QUIET
    {
        tokio::time::sleep(pause).await;
        let stats = workers.report().await?;
        if stats.delivered > 0 {
            last_progress = Instant::now();
        }
        all.add(stats);
    }
    Ok(all)
}
