//! `grid load year`: simulates busy months, and archives the finished events and auctions after each. Memory must not grow from
//! month to month, and every ticket and bid must remain readable.
//!
//! A month takes a minute here, so the nodes would still have all its idempotency records, which they keep for ten minutes. Before
//! measuring memory, after the first and the last month, the run therefore waits and then writes a little to each partition.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::json;
use uuid::Uuid;

use crate::api::Api;
use crate::beside::GRID;
use crate::context::Context;
use crate::harness::usage::Usage;
use crate::output::{grouped, table};
use crate::rolling::process;
use crate::view::NodeId;

/// The seats per row; each party buys a whole row.
const PARTY_SEATS: u32 = 8;
/// Rows of a section.
const SECTION_ROWS: u32 = 25;
const BIDS_OF_AUCTION: u128 = 5;
/// The size of the pool of users who buy and bid.
const PEOPLE: u128 = 50_000;
const IN_FLIGHT_MAX: usize = 192;
const READS_IN_FLIGHT_MAX: usize = 16;
/// The time until an event starts. Its on-sale continues after that.
const BEGINS_AFTER: SignedDuration = SignedDuration::from_secs(5);
/// The items written per partition after a pause: enough that random placement reaches every partition.
const STIRRED_ITEMS: usize = 16;
/// The allocator returns free memory to the system after ten seconds.
const PURGE_WAIT: Duration = Duration::from_secs(25);
/// The target for the memory after the last month, as a multiple of that after the first.
const GROWTH_GOAL: f64 = 1.1;

#[derive(Debug)]
pub(crate) struct YearPlan {
    pub(crate) months: u32,
    /// The total over all months.
    pub(crate) events: u32,
    pub(crate) auctions: u32,
    /// The number of parties per event.
    pub(crate) parties: u32,
    /// The pause before memory is read.
    pub(crate) settle: Duration,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) partitions: u32,
}

#[derive(Debug, Serialize)]
pub(crate) struct Year {
    months: Vec<Month>,
    /// The largest node's memory after the first and the last month's pause, in megabytes.
    settled_mb: [f64; 2],
    /// The number that could be read back.
    tickets: u64,
    bids: u64,
    /// Events and auctions with missing tickets or bids.
    missing: Vec<Uuid>,
    /// Whether memory met the growth target. Missing it does not fail the run.
    met: bool,
}

#[derive(Debug, Serialize)]
struct Month {
    events: usize,
    auctions: usize,
    selling_s: f64,
    archiving_s: f64,
}

#[derive(Deserialize)]
struct CreatedId {
    #[serde(alias = "event_id", alias = "auction_id", alias = "hold_id")]
    id: Uuid,
}

#[derive(Deserialize)]
struct Ticket {
    ticket_id: Uuid,
}

#[derive(Deserialize)]
struct Tickets {
    tickets: Vec<Ticket>,
}

#[derive(Deserialize)]
struct Bid {
    bid_id: Uuid,
}

/// The number of an entity's tickets or bids, and the sum of their IDs as a checksum.
type Tally = (u64, u128);

fn add((count, sum): Tally, id: Uuid) -> Tally {
    (count + 1, sum.wrapping_add(id.as_u128()))
}

fn person(number: u128) -> Uuid {
    Uuid::from_u128(0x7ea4 << 64 | (number % PEOPLE))
}

async fn sell(api: &Api, parties: u32) -> anyhow::Result<(Uuid, Tally)> {
    let rows: Vec<_> = (1..=parties)
        .map(|row| json!({"name": row.to_string(), "seats": PARTY_SEATS}))
        .collect();
    let sections = (1..).zip(rows.chunks(SECTION_ROWS as usize));
    let sections = sections
        .map(|(name, rows)| json!({"name": format!("S{name}"), "price": "49.00", "rows": rows}));
    let now = Timestamp::now();
    let event = json!({
        "name": "Load concert", "currency": "EUR", "max_seats_per_buyer": PARTY_SEATS,
        "on_sale_at": (now - BEGINS_AFTER).to_string(), "starts_at": (now + BEGINS_AFTER).to_string(),
        "sections": sections.collect::<Vec<_>>(),
    });
    let CreatedId { id } = api.post("/v1/events", &event, None).await?;
    let buying = (0..parties).map(async |party| {
        let api = api.as_user(person(id.as_u128() % PEOPLE + u128::from(party)));
        let holds = format!("/v1/events/{id}/holds");
        let hold: CreatedId = api
            .post(&holds, &json!({"quantity": PARTY_SEATS}), None)
            .await?;
        let confirm = format!("{holds}/{}/confirm", hold.id);
        api.post::<Tickets>(&confirm, &json!({"payment_reference": "load"}), None)
            .await
    });
    let sales = stream::iter(buying).buffer_unordered(IN_FLIGHT_MAX);
    let sales: Vec<Tickets> = sales.try_collect().await?;
    let tickets = sales.iter().flat_map(|sale| &sale.tickets);
    Ok((id, tickets.map(|sold| sold.ticket_id).fold((0, 0), add)))
}

async fn auction(api: &Api) -> anyhow::Result<(Uuid, Tally)> {
    let now = Timestamp::now();
    let lot = json!({
        "item": {"name": "Load lot", "description": "As it was found. ".repeat(20)},
        "currency": "EUR", "starting_price": "1.00", "increment": "1.00",
        "start_time": now.to_string(), "end_time": (now + SignedDuration::from_hours(1)).to_string(),
    });
    let CreatedId { id } = api.post("/v1/auctions", &lot, None).await?;
    let mut tally = (0, 0);
    for number in 1..=BIDS_OF_AUCTION {
        let bidder = api.as_user(person(id.as_u128() % PEOPLE + number));
        let (bids, amount) = (format!("/v1/auctions/{id}/bids"), number.to_string());
        let bid: Bid = bidder.post(&bids, &json!({"amount": amount}), None).await?;
        tally = add(tally, bid.bid_id);
    }
    api.post::<IgnoredAny>(&format!("/v1/auctions/{id}/close"), &json!({}), None)
        .await?;
    Ok((id, tally))
}

/// Runs `grid event archive --all` or `grid auction archive --all` until `left` entities are archived.
async fn archive(context: &Context, kind: &str, mut left: usize) -> anyhow::Result<()> {
    #[derive(Deserialize)]
    struct Outcome {
        archived: usize,
        staying: Vec<serde_json::Value>,
    }
    while left > 0 {
        let mut command = tokio::process::Command::new(GRID.find()?);
        let words = ["--json", kind, "archive", "--all"];
        command.args(context.arguments()).args(words);
        let said = command.stderr(Stdio::inherit()).output().await?;
        let text = String::from_utf8_lossy(&said.stdout);
        let outcome: Outcome = serde_json::from_str(&text).context(text.to_string())?;
        if let Some(staying) = outcome.staying.first() {
            ensure!(outcome.archived > 0, "something stays: {staying}");
        }
        left = left.saturating_sub(outcome.archived);
    }
    Ok(())
}

/// The largest node's resident memory once the idempotency records have expired, in megabytes.
async fn settled_mb(context: &Context, api: &Api, plan: &YearPlan) -> anyhow::Result<f64> {
    if !plan.settle.is_zero() {
        let bar = context.output.bar(plan.settle.as_secs(), "seconds of rest");
        for _ in 0..plan.settle.as_secs() {
            tokio::time::sleep(Duration::from_secs(1)).await;
            bar.inc(1);
        }
        for _ in 0..STIRRED_ITEMS * plan.partitions as usize {
            api.post::<IgnoredAny>("/v1/items", &json!({"name": "Load item"}), None)
                .await?;
        }
        tokio::time::sleep(PURGE_WAIT).await;
        bar.finish_and_clear();
    }
    let usage = |node: &NodeId| Usage::read(process(&context.data_dir, *node)?);
    let largest = plan.nodes.iter().filter_map(usage);
    let kib = largest.map(|usage| usage.resident_kib).max();
    Ok(kib.context("the nodes do not run on this machine")? as f64 * 1_024.0 / 1e6)
}

/// Reads all tickets or bids. Returns their number, and the entities whose tally differs from the expected one.
async fn read_back(
    api: &Api,
    expected: &BTreeMap<Uuid, Tally>,
    path: impl Fn(&Uuid) -> String,
) -> anyhow::Result<(u64, Vec<Uuid>)> {
    #[derive(Deserialize)]
    struct Row {
        #[serde(alias = "ticket_id", alias = "bid_id")]
        id: Uuid,
    }
    let reading = expected.iter().map(async |(id, tally)| {
        let rows: Vec<Row> = api.list(&path(id)).await?;
        let found = rows.iter().map(|row| row.id).fold((0, 0), add);
        anyhow::Ok((found.0, (found != *tally).then_some(*id)))
    });
    let read = stream::iter(reading).buffer_unordered(READS_IN_FLIGHT_MAX);
    let read: Vec<_> = read.try_collect().await?;
    let missing = read.iter().filter_map(|(_, missing)| *missing).collect();
    Ok((read.iter().map(|(count, _)| count).sum(), missing))
}

pub(crate) async fn run(context: &Context, api: &Api, plan: &YearPlan) -> anyhow::Result<Year> {
    let (mut events, mut auctions) = (BTreeMap::new(), BTreeMap::new());
    let (mut months, mut first_mb) = (Vec::new(), None);
    let bar = context.output.bar(plan.months.into(), "months");
    for month in 1..=u64::from(plan.months) {
        let due = |all: u32| (u64::from(all) * month).div_ceil(plan.months.into()) as usize;
        let (sold, offered) = (
            due(plan.events) - events.len(),
            due(plan.auctions) - auctions.len(),
        );
        let start = Instant::now();
        for _ in 0..sold {
            events.extend([sell(api, plan.parties).await?]);
        }
        let lots = stream::iter(0..offered).map(|_| auction(api));
        let lots: Vec<_> = lots.buffer_unordered(IN_FLIGHT_MAX).try_collect().await?;
        auctions.extend(lots);
        let selling_s = start.elapsed().as_secs_f64();
        archive(context, "auction", offered).await?;
        archive(context, "event", sold).await?;
        months.push(Month {
            events: sold,
            auctions: offered,
            selling_s,
            archiving_s: start.elapsed().as_secs_f64() - selling_s,
        });
        bar.inc(1);
        if first_mb.is_none() {
            first_mb = Some(settled_mb(context, api, plan).await?);
        }
    }
    bar.finish_and_clear();
    let settled_mb = [
        first_mb.unwrap_or_default(),
        settled_mb(context, api, plan).await?,
    ];
    let of_events = read_back(api, &events, |id| format!("/v1/events/{id}/tickets"));
    let (tickets, mut missing) = of_events.await?;
    let of_auctions = read_back(api, &auctions, |id| format!("/v1/auctions/{id}/bids"));
    let (bids, more) = of_auctions.await?;
    missing.extend(more);
    Ok(Year {
        months,
        settled_mb,
        tickets,
        bids,
        missing,
        met: settled_mb[1] <= settled_mb[0] * GROWTH_GOAL,
    })
}

impl Year {
    /// Whether everything was read back.
    pub(crate) fn is_whole(&self) -> bool {
        self.missing.is_empty()
    }

    pub(crate) fn text(&self) -> String {
        let mut rows = table(["month", "events", "auctions", "selling", "archiving"]);
        for (number, month) in (1..).zip(&self.months) {
            rows.add_row([
                format!("{number}"),
                grouped(month.events as u64),
                grouped(month.auctions as u64),
                format!("{:.0} s", month.selling_s),
                format!("{:.0} s", month.archiving_s),
            ]);
        }
        let [first, last] = self.settled_mb;
        format!(
            "{rows}\n\nthe largest node: {first:.0} MB after the first month, {last:.0} MB after the last ({:.2} times)\n\
             read back: {} tickets, {} bids; events and auctions that lack any: {}",
            last / first,
            grouped(self.tickets),
            grouped(self.bids),
            self.missing.len()
        )
    }
}
