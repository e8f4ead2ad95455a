//! `grid load neighbours`: bid latency alone, and next to other clients that send the most expensive queries.
//!
//! ```text
//!   bidders      ──────────────────────────────────────────────► latency of each phase
//!   neighbours   none │ searches without matches │ long pages │ subscriptions with old cursors
//! ```
//!
//! Both loads follow a fixed schedule. A request that is due while too many are in flight is skipped and counted, so
//! an overloaded grid does not slow down the bidders' schedule.
//!
//! A cursor is old if neither the gateway nor the partition still has the later events in memory. Each cursor here is older than
//! the previous one, so none benefits from another's replay. A small `feed_bytes_max` makes the grid drop events sooner.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;
use uuid::Uuid;

use crate::api::{Api, random_uuid};
use crate::auctions::bidding;
use crate::harness::machine::Machine;
use crate::harness::plan::Plan;
use crate::harness::recorder::Latency;
use crate::harness::session::GatewayAddresses;
use crate::output::{Output, table, with_commas};
use crate::tls;

/// The neighbours' limit of requests in flight. Further requests are skipped.
const IN_FLIGHT_MAX: usize = 64;
/// Auctions that are bid on.
const LOTS: usize = 50;
const CREATES_IN_FLIGHT_MAX: usize = 16;
/// The length of each item's description, typical of real sellers.
const DESCRIPTION_BYTES: usize = 2_000;
const OPEN_HOURS: i64 = 24;
/// The response header with the log position that the response reflects.
const POSITION_HEADER: &str = "grid-position";

#[derive(Debug)]
pub(crate) struct NeighboursPlan {
    /// The bidders, for one phase.
    pub(crate) bidders: Plan,
    /// The number of auctions that list queries scan.
    pub(crate) auctions: usize,
    /// Searches without matches, per second.
    pub(crate) searches_per_s: u32,
    /// Pages of a thousand auctions, per second.
    pub(crate) pages_per_s: u32,
    /// Subscriptions with old cursors, per second.
    pub(crate) resumes_per_s: u32,
}

/// The type of request that neighbours send.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum NeighbourLoad {
    Nobody,
    Searches,
    Pages,
    OldCursors,
}

impl NeighbourLoad {
    const fn name(self) -> &'static str {
        match self {
            Self::Nobody => "no other load",
            Self::Searches => "searches that find nothing",
            Self::Pages => "pages of 1,000 auctions",
            Self::OldCursors => "old cursors",
        }
    }
}

/// The bidders' results under one type of neighbour load.
#[derive(Debug, Serialize)]
struct Phase {
    beside: NeighbourLoad,
    /// The neighbours' target request rate.
    wanted_per_s: u32,
    /// Request counts by outcome: `answered`, `unsent`, or how a subscription was resumed.
    asked: BTreeMap<String, u64>,
    bids_per_s: f64,
    latency: Latency,
    /// The p50 and the p99, as multiples of those without neighbours.
    times_alone: [f64; 2],
}

#[derive(Debug, Serialize)]
pub(crate) struct NeighboursReport {
    machine: Machine,
    auctions: usize,
    phases: Vec<Phase>,
}

/// Counts the neighbours' requests by outcome.
#[derive(Debug, Default)]
struct Tally(Mutex<BTreeMap<String, u64>>);

impl Tally {
    fn count(&self, outcome: &str) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.entry(outcome.to_owned()).or_default() += 1;
    }

    fn take(&self) -> BTreeMap<String, u64> {
        std::mem::take(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// A past position in an auction's event stream.
#[derive(Debug)]
struct OldCursor {
    auction_id: Uuid,
    partition: String,
    /// The log index of the next cursor; each is older than the previous one.
    index: AtomicU64,
}

/// The clients that generate the neighbour load.
struct Neighbours {
    http: reqwest::Client,
    gateways: Vec<String>,
    target: GatewayAddresses,
    old_cursors: Vec<OldCursor>,
    tally: Tally,
}

#[derive(Deserialize)]
struct Created {
    auction_id: Uuid,
}

/// Creates open auctions, with descriptions of realistic length.
async fn create(api: &Api, count: usize) -> anyhow::Result<Vec<Uuid>> {
    let start = Timestamp::now();
    let end = start.checked_add(SignedDuration::from_hours(OPEN_HOURS))?;
    let (start, end) = (start.to_string(), end.to_string());
    let creating = (1..=count).map(|number| {
        let body = json!({
            "item": {
                "name": format!("Load lot {number}"), "category": "load",
                "description": "words ".repeat(DESCRIPTION_BYTES / 6),
                "images": [format!("https://example.com/lots/{number}.jpg")],
            },
            "category": "load", "currency": "EUR", "starting_price": "1.00", "increment": "1.00",
            "start_time": start, "end_time": end,
        });
        async move {
            let created: Created = api.post("/v1/auctions", &body, None).await?;
            anyhow::Ok(created.auction_id)
        }
    });
    stream::iter(creating)
        .buffered(CREATES_IN_FLIGHT_MAX)
        .try_collect()
        .await
}

impl Neighbours {
    fn new(api: &Api) -> anyhow::Result<Self> {
        Ok(Self {
            http: tls::client_builder(api.gateways())?.build()?,
            gateways: api.gateways().to_vec(),
            target: GatewayAddresses::new(api.gateways())?,
            old_cursors: Vec::new(),
            tally: Tally::default(),
        })
    }

    fn gateway(&self, number: usize) -> &str {
        &self.gateways[number % self.gateways.len()]
    }

    /// Records the current positions of these auctions.
    async fn record_cursors(&mut self, auctions: &[Uuid]) -> anyhow::Result<()> {
        for auction_id in auctions {
            let url = format!("{}/v1/auctions/{auction_id}", self.gateway(0));
            let response = self.http.get(url).send().await?.error_for_status()?;
            let position = response.headers().get(POSITION_HEADER);
            let position = position.and_then(|position| position.to_str().ok());
            let mut parts = position
                .context("the response has no position header")?
                .split(':');
            let (partition, index) = (parts.next(), parts.next());
            self.old_cursors.push(OldCursor {
                auction_id: *auction_id,
                partition: partition
                    .context("the position has no partition")?
                    .to_owned(),
                index: AtomicU64::new(index.context("the position has no log index")?.parse()?),
            });
        }
        Ok(())
    }

    async fn list(&self, number: usize, query: &str) {
        let url = format!("{}/v1/auctions?limit=1000{query}", self.gateway(number));
        let answered = async {
            let response = self.http.get(url).send().await?;
            let status = response.status();
            response.bytes().await.map(|_| status)
        };
        match answered.await {
            Ok(status) if status.is_success() => self.tally.count("answered"),
            Ok(status) => self.tally.count(status.as_str()),
            Err(_) => self.tally.count("broken"),
        }
    }

    /// Subscribes with an old cursor on a new connection, like a browser that wakes up.
    async fn resume(&self, number: usize) -> anyhow::Result<()> {
        let old = &self.old_cursors[number % self.old_cursors.len()];
        let index = old.index.fetch_sub(1, Ordering::Relaxed).max(1);
        let request = json!({
            "type": "subscribe", "id": 1, "auction_id": old.auction_id,
            "from": format!("{}:{index}:{}", old.partition, u32::MAX),
        });
        let mut socket = self.target.open(number, random_uuid()?).await?;
        socket.send(request.to_string().into()).await?;
        let answer: Value = serde_json::from_str(socket.receive().await?.as_str())?;
        let outcome = answer["data"]["mode"].as_str().or(answer["code"].as_str());
        self.tally.count(outcome.unwrap_or("something else"));
        Ok(())
    }

    async fn request(self: Arc<Self>, load: NeighbourLoad, number: usize) {
        match load {
            NeighbourLoad::Nobody => {}
            NeighbourLoad::Searches => self.list(number, "&q=no+such+thing").await,
            NeighbourLoad::Pages => self.list(number, "").await,
            NeighbourLoad::OldCursors => {
                if self.resume(number).await.is_err() {
                    self.tally.count("broken");
                }
            }
        }
    }

    /// Sends requests at a fixed rate until the future is dropped.
    async fn send_at_rate(self: &Arc<Self>, load: NeighbourLoad, rate_per_s: u32) {
        if load == NeighbourLoad::Nobody || rate_per_s == 0 {
            return std::future::pending().await;
        }
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / rate_per_s);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
        let mut requests = JoinSet::new();
        for number in 0..usize::MAX {
            ticks.tick().await;
            while requests.try_join_next().is_some() {}
            if requests.len() >= IN_FLIGHT_MAX {
                self.tally.count("unsent");
                continue;
            }
            requests.spawn(Arc::clone(self).request(load, number));
        }
    }
}

pub(crate) async fn run(
    output: Output,
    plan: &NeighboursPlan,
    api: &Api,
) -> anyhow::Result<NeighboursReport> {
    let auctions = create(api, plan.auctions.max(LOTS)).await?;
    let lots = &auctions[..LOTS];
    // This first run creates the history that old cursors point into.
    bidding::run(output, &plan.bidders, api, lots, LOTS).await?;
    let mut neighbours = Neighbours::new(api)?;
    neighbours.record_cursors(lots).await?;
    let neighbours = Arc::new(neighbours);
    let mut phases: Vec<Phase> = Vec::new();
    // The seed determines users and idempotency keys. Each phase needs a new one, or all its bids would be duplicates.
    let mut seeds = plan.bidders.seed + 1..;
    for (beside, wanted_per_s) in [
        (NeighbourLoad::Nobody, 0),
        (NeighbourLoad::Searches, plan.searches_per_s),
        (NeighbourLoad::Pages, plan.pages_per_s),
        (NeighbourLoad::OldCursors, plan.resumes_per_s),
    ] {
        let bidders = Plan {
            seed: seeds.next().unwrap_or_default(),
            ..plan.bidders.clone()
        };
        let bidding = bidding::run(output, &bidders, api, lots, LOTS);
        let (recorder, _) = tokio::select! {
            bid = bidding => bid?,
            () = neighbours.send_at_rate(beside, wanted_per_s) => anyhow::bail!("the neighbour load ended early"),
        };
        let figures = recorder.figures()?;
        anyhow::ensure!(figures.requests_per_s > 0.0, "no bid was answered");
        let alone = phases
            .first()
            .map_or(figures.latency, |phase| phase.latency);
        let times = |now: f64, alone: f64| now / alone.max(1e-3);
        phases.push(Phase {
            beside,
            wanted_per_s,
            asked: neighbours.tally.take(),
            bids_per_s: figures.requests_per_s,
            latency: figures.latency,
            times_alone: [
                times(figures.latency.p50_ms, alone.p50_ms),
                times(figures.latency.p99_ms, alone.p99_ms),
            ],
        });
    }
    Ok(NeighboursReport {
        machine: Machine::read(),
        auctions: auctions.len(),
        phases,
    })
}

impl NeighboursReport {
    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        output.result(&json!(self), || self.text())
    }

    fn text(&self) -> String {
        let mut rows = table([
            "beside",
            "wanted/s",
            "outcomes",
            "bids/s",
            "p50 ms",
            "p99 ms",
            "times alone",
        ]);
        for phase in &self.phases {
            let outcomes = phase.asked.iter();
            let outcomes: Vec<String> = outcomes
                .map(|(outcome, count)| format!("{outcome} {}", with_commas(*count)))
                .collect();
            let [p50, p99] = phase.times_alone;
            rows.add_row([
                phase.beside.name().to_owned(),
                phase.wanted_per_s.to_string(),
                outcomes.join(", "),
                format!("{:.0}", phase.bids_per_s),
                format!("{:.1}", phase.latency.p50_ms),
                format!("{:.1}", phase.latency.p99_ms),
                format!("{p50:.2}, {p99:.2}"),
            ]);
        }
        format!(
            "{}\nbids beside others, {} auctions\n\n{rows}\n",
            self.machine.text(),
            with_commas(self.auctions as u64)
        )
    }
}
