//! `grid load ycsb`: YCSB's workloads A, B and C on a space, on etcd or on Redis.
//!
//! One closed loop drives all three: each connection has one batch in flight. An update replaces the whole record (YCSB's
//! `writeallfields`), because etcd cannot change a part of a value.

mod client;
mod etcd;
mod frames;
mod redis;
mod space;
mod workload;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use hdrhistogram::Histogram;
use serde::Serialize;
use spacegrid_client::Identity;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::api::random_uuid;
use crate::context::Context;
use crate::harness::identity::{service_token, user_token};
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::GatewayAddresses;
use client::Client;
use etcd::Etcd;
use frames::Frames;
use redis::Redis;
use space::{Routes, Space};
pub(crate) use workload::Workload;
use workload::{Operation, Records};

const BATCH_TIMEOUT: Duration = Duration::from_secs(30);
const SIGNIFICANT_DIGITS: u8 = 2;

#[derive(Debug)]
pub(crate) enum Target {
    Grid,
    /// The grid, with one token of the role `service` for all connections.
    Service,
    Etcd(Vec<SocketAddr>),
    Redis {
        master: SocketAddr,
        waits_for_replica: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Via {
    /// Send each operation to its leader's gateway; like `spread` for batches and older grids
    Leaders,
    /// Spread the connections over the gateways, as a load balancer does
    Spread,
    /// Use only the first gateway
    One,
    /// Share one Rust client, which routes and batches; --connections counts its callers
    Client,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct YcsbPlan {
    pub(crate) workload: Workload,
    pub(crate) records: u64,
    pub(crate) fields: u8,
    /// The workload `load` ends after this many writes, and the others after `duration`.
    pub(crate) writes: u64,
    pub(crate) duration: Duration,
    pub(crate) connections: usize,
    pub(crate) batch: u64,
    pub(crate) via: Via,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Report {
    operations: u64,
    retries: u64,
    /// The bytes of the written keys and values.
    written_bytes: usize,
    seconds: f64,
    /// The latency of a batch.
    p50_ms: f64,
    p99_ms: f64,
}

impl Report {
    pub(crate) fn text(&self) -> String {
        format!(
            "{:.0} operations/s for {:.1} s, p50 {:.2} ms, p99 {:.2} ms, {} retries",
            self.operations as f64 / self.seconds,
            self.seconds,
            self.p50_ms,
            self.p99_ms,
            self.retries
        )
    }
}

enum Connection {
    Space(Space),
    Client(Client),
    Etcd(Etcd),
    Redis(Redis),
}

impl Connection {
    /// Returns the number of retries.
    async fn execute(&mut self, batch: &[Operation]) -> anyhow::Result<u64> {
        match self {
            Self::Space(space) => space.execute(batch).await,
            Self::Client(client) => client.execute(batch).await.map(|()| 0),
            Self::Etcd(etcd) => etcd.execute(batch).await.map(|()| 0),
            Self::Redis(redis) => redis.execute(batch).await.map(|()| 0),
        }
    }
}

async fn dial(address: SocketAddr) -> anyhow::Result<TcpStream> {
    let stream = TcpStream::connect(address)
        .await
        .with_context(|| format!("cannot connect to {address}"))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Connects as `service` if it has a token, and otherwise as new users.
async fn open_sockets(
    urls: &[String],
    service: Uuid,
    token: Option<String>,
    plan: YcsbPlan,
) -> anyhow::Result<Vec<Connection>> {
    let gateways = GatewayAddresses::new(urls)?;
    let routes = match plan.via == Via::Leaders && plan.batch == 1 && urls.len() > 1 {
        true => Routes::ask(&gateways, urls.len()).await?,
        false => None,
    };
    let mut all = Vec::new();
    for number in 0..plan.connections {
        let chosen = match (&routes, plan.via) {
            (Some(_), _) => 0..urls.len(),
            (None, Via::One) => 0..1,
            (None, _) => number..number + 1,
        };
        let user = match token {
            Some(_) => service,
            None => random_uuid()?,
        };
        let mut sockets = Vec::new();
        for gateway in chosen {
            let token = token.clone().or_else(|| user_token(user));
            let opening = Box::pin(Frames::open(gateways.endpoint(gateway), user, token));
            sockets.push(
                tokio::time::timeout(BATCH_TIMEOUT, opening)
                    .await?
                    .context("no connection to the gateway")?,
            );
        }
        all.push(Connection::Space(Space::new(
            sockets,
            routes.clone(),
            number,
        )));
    }
    Ok(all)
}

async fn connect(
    context: &Context,
    target: &Target,
    plan: YcsbPlan,
) -> anyhow::Result<Vec<Connection>> {
    let mut all = Vec::new();
    match target {
        Target::Grid | Target::Service => {
            let api = context.api()?;
            let service = random_uuid()?;
            let token = matches!(target, Target::Service)
                .then(|| service_token(service).context("--service needs --identity-key"))
                .transpose()?;
            if plan.workload == Workload::Load {
                space::create(&api, token.is_some()).await?;
            }
            if plan.via != Via::Client {
                return Box::pin(open_sockets(api.gateways(), service, token, plan)).await;
            }
            let token = token.or_else(|| user_token(service));
            let identity = token.map_or(Identity::trusted(service), Identity::token);
            let client = Box::pin(Client::connect(api.gateways(), identity)).await?;
            all.resize_with(plan.connections, || Connection::Client(client.clone()));
        }
        Target::Etcd(members) => {
            for member in members.iter().cycle().take(plan.connections) {
                all.push(Connection::Etcd(Etcd::open(dial(*member).await?).await?));
            }
        }
        Target::Redis {
            master,
            waits_for_replica,
        } => {
            for _ in 0..plan.connections {
                all.push(Connection::Redis(Redis::new(
                    dial(*master).await?,
                    *waits_for_replica,
                )));
            }
        }
    }
    Ok(all)
}

/// The state that the connections share.
struct Run {
    plan: YcsbPlan,
    records: Records,
    next_write: AtomicU64,
    start: Instant,
}

impl Run {
    /// Returns `None` when the run is over.
    fn next_batch(&self, rng: &mut SeededRng) -> Option<Vec<Operation>> {
        let plan = &self.plan;
        if plan.workload != Workload::Load {
            let has_time = self.start.elapsed() < plan.duration;
            return has_time.then(|| self.records.draw(plan.workload, plan.batch, rng));
        }
        let first = self.next_write.fetch_add(plan.batch, Ordering::Relaxed);
        let numbers = first..plan.writes.min(first + plan.batch);
        (first < plan.writes).then(|| {
            numbers
                .map(|number| self.records.write(number, rng))
                .collect()
        })
    }
}

/// Returns one connection's counts, and its latencies in µs.
async fn drive(
    run: Arc<Run>,
    mut connection: Connection,
    seed: u64,
) -> anyhow::Result<(Report, Histogram<u64>)> {
    let (mut counts, mut rng) = (Report::default(), SeededRng::new(seed));
    let mut latencies = Histogram::<u64>::new(SIGNIFICANT_DIGITS)?;
    while let Some(batch) = run.next_batch(&mut rng) {
        let sent = Instant::now();
        let outcome = tokio::time::timeout(BATCH_TIMEOUT, connection.execute(&batch)).await;
        counts.retries += outcome.context("the server does not answer")??;
        latencies.record(sent.elapsed().as_micros() as u64)?;
        counts.operations += batch.len() as u64;
        for Operation { key, record } in batch {
            counts.written_bytes += record.map_or(0, |record| key.len() + record.len());
        }
    }
    Ok((counts, latencies))
}

/// Fails at the first operation that fails.
pub(crate) async fn run(
    context: &Context,
    target: &Target,
    plan: YcsbPlan,
) -> anyhow::Result<Report> {
    let connections = Box::pin(connect(context, target, plan)).await?;
    let mut rng = SeededRng::new(random_uuid()?.as_u128() as u64);
    let run = Arc::new(Run {
        plan,
        records: Records::new(plan.records, plan.fields, &mut rng),
        next_write: AtomicU64::new(0),
        start: Instant::now(),
    });
    let mut tasks = JoinSet::new();
    for connection in connections {
        tasks.spawn(drive(Arc::clone(&run), connection, rng.below(u64::MAX)));
    }
    let mut report = Report::default();
    let mut latencies = Histogram::<u64>::new(SIGNIFICANT_DIGITS)?;
    while let Some(ended) = tasks.join_next().await {
        let (counts, own) = ended??;
        report.operations += counts.operations;
        report.retries += counts.retries;
        report.written_bytes += counts.written_bytes;
        latencies.add(&own)?;
    }
    report.seconds = run.start.elapsed().as_secs_f64();
    report.p50_ms = latencies.value_at_quantile(0.5) as f64 / 1e3;
    report.p99_ms = latencies.value_at_quantile(0.99) as f64 / 1e3;
    Ok(report)
}
