//! `grid load sales`: on-sales with a fixed mix of requests.
//!
//! `grid load onsale` paces purchases by the clock, so a slower server gets a larger share of them. Here the share is fixed, and
//! the rates of different servers can be compared.

mod map_age;
mod timeline;
mod watchers;

use std::pin::pin;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::api::Api;
use crate::failure::Failure;
use crate::harness::check::Check;
use crate::harness::identity;
use crate::harness::plan::Plan;
use crate::harness::recorder::RunStats;
use crate::harness::report::Stopwatch;
use crate::harness::session::GatewayAddresses;
use crate::harness::steps::Steps;
use crate::output::Output;
use crate::pump::await_events_written;
use crate::seat_map::SeatMap;
use crate::ticketing::ledger::AcknowledgedWrites;
use crate::ticketing::onsale::{EventOnSale, FixedMix, RunningSales};
use crate::ticketing::venue::{UNLIMITED_SEATS, create};
use crate::view::ClusterView;
use map_age::{MapAge, Subscriber};
use timeline::{SalesWindow, SqlLag, Timeline, WINDOW, lag_samples};
use watchers::{WatcherStats, Watchers};

const ROW_SEATS: u32 = 25;
const SECTION_ROWS: usize = 40;
const SEATS_PER_BUYER_MAX: u32 = 8;
/// Holds must outlast the run and its check.
const HOLD_SECONDS: u32 = 86_400;
/// The request rate for which a run without `--rate` gets successive events.
const SATURATED_RATE: f64 = 25_000.0;
const EVENTS_MAX: usize = 10_000;
/// Small events are created concurrently, up to this many seats and this many events.
const CREATING_SEATS_MAX: u32 = 50_000;
const CREATING_MAX: u32 = 8;
/// The limits of a sustained rate: the p99 of latency and of the database's lag, the successful share of `--rate`, and the share
/// of lag samples that may be missed, for example while a leadership moves.
const SUSTAINED_LATENCY_MS: f64 = 250.0;
const SUSTAINED_LAG_MS: u64 = 2_000;
const SUSTAINED_SUCCESSES: f64 = 0.9;
const SUSTAINED_MISSED: f64 = 0.05;

#[derive(Debug)]
pub(crate) struct SalesPlan {
    /// Its duration includes the warm-up.
    pub(crate) load: Plan,
    pub(crate) warm_up: Duration,
    /// The number of simultaneous on-sales.
    pub(crate) events: u32,
    /// The seats of each event.
    pub(crate) seats: u32,
    pub(crate) mix: FixedMix,
    pub(crate) watchers: usize,
    pub(crate) has_compact_maps: bool,
    pub(crate) measures_map_age: bool,
    pub(crate) samples_sql_lag: bool,
    pub(crate) gives_up: bool,
    pub(crate) is_stepwise: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct SalesReport {
    succeeded_per_s: f64,
    /// `None` if the database's lag was not sampled.
    sustained: Option<bool>,
    gave_up: bool,
    ran_out_of_seats: bool,
    events: usize,
    /// Includes those of the warm-up.
    tickets: usize,
    own_cpu_us_per_request: f64,
    figures: RunStats,
    sql_lag: Option<SqlLag>,
    watchers: Option<WatcherStats>,
    windows: Vec<SalesWindow>,
    seat_map_age: Option<MapAge>,
    pub(crate) check: Option<Check>,
}

impl SalesReport {
    fn is_sustained(&self, rate: Option<f64>) -> Option<bool> {
        let SqlLag { lags, missed } = self.sql_lag.as_ref()?;
        let conditions = [
            self.figures.latency.p99_ms < SUSTAINED_LATENCY_MS,
            lags.p99_ms < SUSTAINED_LAG_MS,
            (*missed as f64) < lags.samples as f64 * SUSTAINED_MISSED,
            self.succeeded_per_s
                >= rate.unwrap_or(self.figures.requests_per_s) * SUSTAINED_SUCCESSES,
            self.figures.failed == 0,
            self.watchers
                .as_ref()
                .is_none_or(|all| all.disconnects == 0),
            !(self.gave_up || self.ran_out_of_seats || self.is_forbidden()),
        ];
        Some(!conditions.contains(&false))
    }

    fn is_forbidden(&self) -> bool {
        self.figures.refusals.contains_key("forbidden")
    }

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
        text.push_str(&format!(
            "{:.0} successful requests/s, {} tickets\n",
            self.succeeded_per_s, self.tickets
        ));
        let known = figures.refusals.iter().chain(&figures.errors);
        text.extend(known.map(|(code, count)| format!("rejected as {code}: {count}\n")));
        let others = figures.other_errors.iter();
        text.extend(others.map(|(code, count)| format!("other includes {code}: {count}\n")));
        if let Some(SqlLag { lags, missed }) = &self.sql_lag {
            text.push_str(&format!("SQL lag over {}; {missed} missed\n", lags.text()));
        }
        if let Some(watchers) = &self.watchers {
            text.push_str(&format!(
                "{} watchers received {} MiB, and lost {} connections\n",
                watchers.count,
                watchers.bytes >> 20,
                watchers.disconnects
            ));
        }
        let remarks = [
            (
                self.is_forbidden(),
                "purchases need gateway.identity.buyers_may_confirm\n",
            ),
            (
                self.ran_out_of_seats,
                "seats ran out: raise --seats, or use --successive with --rate\n",
            ),
            (self.gave_up, "ended early: lower --rate\n"),
            (self.sustained == Some(true), "the rate was sustained\n"),
            (
                self.sustained == Some(false),
                "the rate was NOT sustained\n",
            ),
        ];
        text.extend(
            remarks
                .into_iter()
                .filter_map(|(applies, remark)| applies.then_some(remark)),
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
fn new_event(number: usize, seats: u32, limit: u32) -> Value {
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
        "max_seats_per_buyer": limit,
        "hold_seconds": HOLD_SECONDS,
        "sections": sections,
    })
}

/// Creates the events of each on-sale in advance, as an organiser does. Also returns the first one with its seats.
async fn create_events(
    api: &Api,
    plan: &SalesPlan,
) -> anyhow::Result<(EventOnSale, Vec<Vec<Uuid>>)> {
    let requests = plan.load.rate.unwrap_or(SATURATED_RATE) * plan.load.duration.as_secs_f64();
    let seats = plan.mix.seats_for(requests / f64::from(plan.events));
    let in_turn = match plan.mix.is_successive {
        true => ((seats / f64::from(plan.seats)).ceil() as usize).max(1),
        false => 1,
    };
    let count = in_turn.saturating_mul(plan.events as usize);
    if count > EVENTS_MAX {
        let text = format!("this run needs {count} events, more than {EVENTS_MAX}: raise --seats");
        return Err(Failure::Usage(text).into());
    }
    let limit = match plan.mix.purchases {
        1 => SEATS_PER_BUYER_MAX,
        _ => UNLIMITED_SEATS,
    };
    let event_ids: Vec<Uuid> = stream::iter(1..=count)
        .map(|number| async move { create(api, &new_event(number, plan.seats, limit)).await })
        .buffered((CREATING_SEATS_MAX / plan.seats).clamp(1, CREATING_MAX) as usize)
        .try_collect()
        .await?;
    let first = EventOnSale {
        event_id: event_ids[0],
        limit,
        map: SeatMap::read(api, event_ids[0]).await?,
    };
    await_events_written(api).await?;
    Ok((
        first,
        event_ids.chunks(in_turn).map(<[Uuid]>::to_vec).collect(),
    ))
}

/// Returns the report, still without its check, and each event's acknowledged writes.
pub(crate) async fn run(
    output: Output,
    api: &Api,
    plan: &SalesPlan,
) -> anyhow::Result<(SalesReport, Vec<(Uuid, AcknowledgedWrites)>)> {
    if plan.samples_sql_lag
        && !ClusterView::fetch(api)
            .await?
            .pumps()
            .any(|pump| pump.wanted)
    {
        return Err(Failure::Usage("--sql-lag needs a grid with a database".to_owned()).into());
    }
    let load = &plan.load;
    let requests = load.rate.unwrap_or(0.0) * load.duration.as_secs_f64();
    // The plan's own seed would repeat the first connection's user.
    identity::prepare_users(plan.mix.new_users_for(requests), !load.seed, load.duration);
    let (first, series) = create_events(api, plan).await?;
    let mut steps = Steps::new(plan.is_stepwise);
    steps
        .pause_at(&format!("created {}", first.event_id))
        .await?;
    let target = GatewayAddresses::new(&load.gateways)?;
    let first_ids: Vec<Uuid> = series.iter().map(|event_ids| event_ids[0]).collect();
    let watchers = Watchers::open(target, &first_ids, plan.watchers, plan.has_compact_maps).await?;
    // It subscribes last, so that it has no head start on the watchers.
    let mut subscriber = None;
    if plan.measures_map_age {
        let target = GatewayAddresses::new(&load.gateways)?;
        subscriber = Some(Subscriber::open(&target, &first, plan.has_compact_maps).await?);
    }

    let mut selling =
        RunningSales::open_series(load, &first, &series, plan.mix, plan.warm_up).await?;
    let tasks = selling.take_tasks();
    let mut buyers = pin!(load.watch(output, "on sale, seconds", selling.start, tasks));
    let mut ticks = tokio::time::interval_at((selling.start + plan.warm_up).into(), WINDOW);
    let mut samples = Box::pin(lag_samples(api));
    let (mut timeline, mut stopwatch) = (Timeline::default(), Stopwatch::start());
    let (mut has_started, mut gave_up) = (false, false);
    loop {
        tokio::select! {
            ended = &mut buyers => break ended?,
            _ = ticks.tick() => {
                watchers.follow(selling.current_events());
                if has_started {
                    timeline.add_window(selling.recorder.take_window()?, selling.tickets());
                } else {
                    (has_started, stopwatch) = (true, Stopwatch::start());
                    steps.announce("started").await?;
                }
                if plan.gives_up && timeline.is_hopeless() {
                    gave_up = true;
                    load.stop.end();
                }
            }
            Some(sample) = samples.next(), if has_started && plan.samples_sql_lag => timeline.add_sample(sample),
            stopped = steps.await_line("stop") => stopped.map(|()| load.stop.end())?,
            Some(received) = async { Some(subscriber.as_mut()?.receive().await) } => received?,
        }
    }

    let measured = stopwatch.stop(&selling.recorder, load)?;
    let watchers = watchers.close();
    let event_writes = selling.close();
    let seat_map_age = match subscriber {
        Some(subscriber) => Some(subscriber.finish(&event_writes[0].1.tickets).await?),
        None => None,
    };
    steps.pause_at("ended").await?;
    let mut report = SalesReport {
        succeeded_per_s: measured.figures.succeeded_per_s.values().sum(),
        sustained: None,
        gave_up,
        ran_out_of_seats: selling.has_run_out(),
        events: series.iter().map(Vec::len).sum(),
        tickets: selling.tickets(),
        own_cpu_us_per_request: measured.own_cpu_us_per_request,
        figures: measured.figures,
        sql_lag: plan.samples_sql_lag.then(|| timeline.sql_lag()),
        watchers,
        windows: timeline.windows,
        seat_map_age,
        check: None,
    };
    report.sustained = report.is_sustained(load.rate);
    Ok((report, event_writes))
}
