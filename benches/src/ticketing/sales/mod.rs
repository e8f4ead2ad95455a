//! `grid load sales`: on-sales with a fixed mix of requests.
//!
//! `grid load onsale` paces purchases by the clock, so a slower server gets a larger share of them. Here the share is fixed, and
//! the rates of different servers can be compared.

mod map_age;
mod steps;

use std::pin::pin;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use serde::Serialize;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::api::Api;
use crate::harness::check::Check;
use crate::harness::plan::Plan;
use crate::harness::recorder::{RunStats, Window};
use crate::harness::session::GatewayAddresses;
use crate::output::Output;
use crate::pump::await_events_written;
use crate::seat_map::SeatMap;
use crate::ticketing::ledger::AcknowledgedWrites;
use crate::ticketing::onsale::{EventOnSale, PaymentMode, RunningSales, SalePace};
use crate::ticketing::venue::create;
use map_age::{MapAge, Subscriber};
use steps::Steps;

const ROW_SEATS: u32 = 25;
const SECTION_ROWS: usize = 40;
const SEATS_PER_BUYER_MAX: u32 = 8;
/// Holds must outlast the run and its check.
const HOLD_SECONDS: u32 = 86_400;
/// The resolution of the report's timeline.
const WINDOW: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(crate) struct SalesPlan {
    pub(crate) load: Plan,
    pub(crate) events: u32,
    /// The seats of each event.
    pub(crate) seats: u32,
    pub(crate) paying_percent: u64,
    pub(crate) watches_seat_map: bool,
    pub(crate) is_stepwise: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct SalesReport {
    figures: RunStats,
    windows: Vec<Window>,
    seat_map_age: Option<MapAge>,
    pub(crate) check: Option<Check>,
}

impl SalesReport {
    pub(crate) fn is_ok(&self) -> bool {
        self.check.as_ref().is_none_or(|check| check.ok)
            && self.seat_map_age.as_ref().is_none_or(|age| age.missed == 0)
    }

    pub(crate) fn print(&self, output: Output) -> anyhow::Result<()> {
        let mut document = serde_json::to_value(self)?;
        document["ok"] = self.is_ok().into();
        output.result(&document, || self.text())
    }

    fn text(&self) -> String {
        let (figures, latency) = (&self.figures, &self.figures.latency);
        let mut text = format!(
            "{:.0} requests/s, p50 {:.1} ms, p99 {:.1} ms; {} retries, {} requests failed\n",
            figures.requests_per_s, latency.p50_ms, latency.p99_ms, figures.retries, figures.failed
        );
        if let Some(age) = &self.seat_map_age {
            text.push_str(&format!(
                "age of the seat map: p50 {:.0} ms, p99 {:.0} ms, max {:.0} ms; {} sold seats never appeared\n",
                age.p50_ms, age.p99_ms, age.max_ms, age.missed
            ));
        }
        text.extend(self.check.as_ref().map(|check| check.text("tickets")));
        text
    }
}

/// The request body that creates an event.
fn new_event(number: u32, seats: u32) -> Value {
    let rows: Vec<Value> = (0..seats.div_ceil(ROW_SEATS))
        .map(|row| json!({"name": (row + 1).to_string(), "seats": ROW_SEATS.min(seats - row * ROW_SEATS)}))
        .collect();
    let sections: Vec<Value> = (1..)
        .zip(rows.chunks(SECTION_ROWS))
        .map(|(name, rows)| json!({"name": format!("S{name}"), "price": "50.00", "rows": rows}))
        .collect();
    let now = Timestamp::now();
    json!({
        "name": format!("Load {number}"),
        "currency": "EUR",
        "starts_at": (now + SignedDuration::from_hours(24 * 30)).to_string(),
        "on_sale_at": now.to_string(),
        "max_seats_per_buyer": SEATS_PER_BUYER_MAX,
        "hold_seconds": HOLD_SECONDS,
        "sections": sections,
    })
}

/// Returns the report, still without its check, and each event's acknowledged writes.
pub(crate) async fn run(
    output: Output,
    api: &Api,
    plan: &SalesPlan,
) -> anyhow::Result<(SalesReport, Vec<(Uuid, AcknowledgedWrites)>)> {
    let mut events_on_sale = Vec::new();
    for number in 1..=plan.events {
        let event_id = create(api, &new_event(number, plan.seats)).await?;
        events_on_sale.push(EventOnSale {
            event_id,
            limit: SEATS_PER_BUYER_MAX,
            map: SeatMap::read(api, event_id).await?,
        });
    }
    await_events_written(api).await?;
    let mut steps = Steps::new(plan.is_stepwise);
    let first = &events_on_sale[0];
    steps
        .pause_at(&format!("created {}", first.event_id))
        .await?;
    let mut subscriber = None;
    if plan.watches_seat_map {
        let target = GatewayAddresses::new(&plan.load.gateways)?;
        subscriber = Some(Subscriber::open(&target, first).await?);
    }

    let pacing = SalePace {
        over: plan.load.duration,
        share: 1.0,
        payment_mode: PaymentMode::ShopUnpaced {
            percent: plan.paying_percent,
        },
    };
    let mut selling = RunningSales::open(&plan.load, events_on_sale, pacing).await?;
    tokio::time::sleep_until(selling.start.into()).await;
    steps.announce("started").await?;
    let tasks = selling.take_tasks();
    let mut buyers = pin!(
        plan.load
            .watch(output, "on sale, seconds", selling.start, tasks)
    );
    let mut ticks = tokio::time::interval_at((selling.start + WINDOW).into(), WINDOW);
    let mut windows = Vec::new();
    loop {
        tokio::select! {
            ended = &mut buyers => break ended?,
            _ = ticks.tick() => windows.push(selling.recorder.take_window()?),
            stopped = steps.await_line("stop") => stopped.map(|()| plan.load.stop.end())?,
            Some(received) = async { Some(subscriber.as_mut()?.receive().await) } => received?,
        }
    }

    let event_writes = selling.close();
    let seat_map_age = match subscriber {
        Some(subscriber) => Some(subscriber.finish(&event_writes[0].1.tickets).await?),
        None => None,
    };
    steps.pause_at("ended").await?;
    let report = SalesReport {
        figures: selling.recorder.figures()?,
        windows,
        seat_map_age,
        check: None,
    };
    Ok((report, event_writes))
}
