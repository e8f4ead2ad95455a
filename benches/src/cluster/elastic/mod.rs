//! A compressed day under the autoscaler. The workload never adds or removes a node; it only sets the autoscaler's periods to
//! seconds, and restores them afterwards.
//!
//! ```text
//!   morning ─► lead time ─► scheduled on-sale ─► afternoon ─► unannounced rush ─► night
//!    3 nodes    grows to 6                        shrinks      grows to 6          shrinks
//! ```
//!
//! A few buyers are active all day. From the on-sale on, some are connected to the added nodes, and stay while those are removed.

pub(crate) mod chart;
mod day;

use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::scenario::{self, ScenarioReport};
use crate::api::Api;
use crate::failure::Failure;
use crate::harness::pace::StopSignal;
use crate::harness::plan::{DRAIN_WAIT, Plan};
use crate::harness::recorder::Recorder;
use crate::output::Output;
use crate::seat_map::SeatMap;
use crate::ticketing::ledger::AcknowledgedWrites;
use crate::ticketing::onsale::{EventOnSale, PaymentMode, RunningSales, SalePace};
use crate::ticketing::venue::create;
use crate::tls;
use day::{Day, NODES_AT_PEAK, NODES_AT_REST, Observer, SCALE_PATH, Size};

/// The load of a peak and of the steady buyers, in capacities of one node. Together they need six nodes.
const PEAK_LOAD: f64 = 5.2;
const STEADY_LOAD: f64 = 0.2;
/// The autoscaler expects one buyer for each seat, so an event with this many seats for each command/s of a node's capacity
/// needs 5.5 nodes.
const SEATS_PER_CAPACITY: u32 = 11;
const USER_COMMANDS_PER_MIN: u32 = 30;
const SEATS_PER_ROW: u32 = 50;
const SEATS_PER_BUYER: u32 = 4;
const RUSH_EVENTS: usize = 4;

pub(crate) struct DayPlan {
    pub(crate) capacity: u32,
    pub(crate) lead_s: u32,
    pub(crate) peak_s: u32,
    /// The connections of a peak.
    pub(crate) buyers: Plan,
}

impl DayPlan {
    fn settings(&self) -> Value {
        json!({
            "nodes_min": NODES_AT_REST,
            "nodes_max": NODES_AT_PEAK + 2,
            "node_commands_per_s": self.capacity,
            "user_commands_per_min": USER_COMMANDS_PER_MIN,
            // The nodes share one machine, so more of them would not shorten a queue.
            "queue_delay_ms": 5_000,
            "lead_s": self.lead_s,
            "peak_s": self.peak_s,
            "freeze_s": (self.lead_s / 8).min(self.peak_s / 2),
            "grow_after_s": (self.peak_s / 10).max(1),
            "shrink_after_s": self.peak_s / 2,
        })
    }

    fn peak(&self) -> Duration {
        Duration::from_secs(self.peak_s.into())
    }

    /// A group of buyers, whose number is in proportion to their load.
    fn wave(&self, number: u64, load: f64, gateways: Vec<String>) -> Plan {
        let connections = (self.buyers.connections as f64 * load / PEAK_LOAD) as usize;
        Plan {
            connections: connections.max(gateways.len()),
            gateways,
            rate: Some(load * f64::from(self.capacity)),
            seed: self.buyers.seed.wrapping_add(number),
            stop: StopSignal::default(),
            ..self.buyers.clone()
        }
    }

    async fn event(
        &self,
        api: &Api,
        name: &str,
        on_sale_at: Timestamp,
    ) -> anyhow::Result<EventOnSale> {
        let seats = self.capacity * SEATS_PER_CAPACITY;
        let row = |first: u32| {
            let numbers: Vec<String> = (1..=SEATS_PER_ROW.min(seats - first))
                .map(|seat| seat.to_string())
                .collect();
            json!({"name": (first / SEATS_PER_ROW + 1).to_string(), "seats": numbers})
        };
        let rows: Vec<Value> = (0..seats)
            .step_by(SEATS_PER_ROW as usize)
            .map(row)
            .collect();
        let body = json!({
            "name": format!("{name} (load)"),
            "artist": "Load",
            "venue": "Load hall",
            "currency": "EUR",
            "starts_at": (Timestamp::now() + SignedDuration::from_hours(24 * 90)).to_string(),
            "on_sale_at": on_sale_at.to_string(),
            "max_seats_per_buyer": SEATS_PER_BUYER,
            "hold_seconds": 86_400,
            "sections": [{"name": "A", "price": "50.00", "rows": rows}],
        });
        let event_id = create(api, &body).await?;
        Ok(EventOnSale {
            event_id,
            limit: SEATS_PER_BUYER,
            map: SeatMap::read(api, event_id).await?,
        })
    }

    /// An event whose on-sale is long past, so that the autoscaler expects no peak.
    async fn old_event(&self, api: &Api, name: &str) -> anyhow::Result<EventOnSale> {
        self.event(api, name, Timestamp::now() - SignedDuration::from_hours(48))
            .await
    }
}

/// Plays the day, and restores the autoscaler's settings.
pub(crate) async fn run(
    output: Output,
    api: &Api,
    plan: &DayPlan,
) -> anyhow::Result<ScenarioReport<Day>> {
    let before: Value = api.get(SCALE_PATH).await?;
    let settings = &before["policy"]["scaling"];
    if settings["enabled"] != true || Size::of(&before).nodes != NODES_AT_REST {
        let text = format!(
            "this workload needs a grid of {NODES_AT_REST} nodes that `grid up --autoscale` has started"
        );
        return Err(Failure::Usage(text).into());
    }
    let configure = async |settings: &Value| {
        api.admin_request::<Value>(SCALE_PATH, &json!({"settings": settings}))
            .await
    };
    configure(&plan.settings()).await?;
    let report = tokio::select! {
        report = Box::pin(play(output, api, plan)) => report,
        _ = tokio::signal::ctrl_c() => Err(anyhow::anyhow!("interrupted")),
    };
    let restored = configure(settings).await;
    report.and_then(|report| restored.map(|_| report))
}

async fn play(output: Output, api: &Api, plan: &DayPlan) -> anyhow::Result<ScenarioReport<Day>> {
    let steady = plan.wave(0, STEADY_LOAD, api.gateways().to_vec());
    let events_on_sale = vec![plan.old_event(api, "All day").await?];
    let mut event_writes = Vec::new();
    let expected = 20 * plan.peak();
    let mut report = scenario::play(
        &steady,
        events_on_sale,
        expected,
        async |recorder, start| {
            let mut observer = Observer::new(output, api, recorder, start);
            event_writes = Box::pin(script(api, plan, recorder, &mut observer)).await?;
            Ok(observer.finish())
        },
    )
    .await?;
    report.include(event_writes, plan.buyers.connections);
    Ok(report)
}

async fn script(
    api: &Api,
    plan: &DayPlan,
    recorder: &Arc<Recorder>,
    observer: &mut Observer<'_>,
) -> anyhow::Result<Vec<(Uuid, AcknowledgedWrites)>> {
    let start = async |number, load, events_on_sale| {
        Wave::start(
            plan.wave(number, load, gateways(api).await?),
            events_on_sale,
            recorder,
            plan,
        )
        .await
    };
    let (quiet, lead) = (plan.peak() / 2, Duration::from_secs(plan.lead_s.into()));
    let late_events = vec![plan.old_event(api, "Late buyers").await?];
    let mut rush_events = Vec::new();
    for _ in 0..RUSH_EVENTS {
        rush_events.push(plan.old_event(api, "Rush").await?);
    }
    let (on_sale_at, opens) = (
        Timestamp::now() + quiet + lead,
        Instant::now() + quiet + lead,
    );
    let tour = plan.event(api, "Tour", on_sale_at).await?;
    observer.watch_until(opens - lead).await?;
    observer.end_phase("morning")?;
    observer.watch_until(opens).await?;
    observer.note_opening().await?;
    observer.end_phase("lead time")?;

    let on_sale = start(1, PEAK_LOAD, vec![tour]).await?;
    let late = start(2, STEADY_LOAD, late_events).await?;
    observer.watch_until(opens + plan.peak()).await?;
    let mut event_writes = on_sale.stop().await?;
    observer.end_phase("on-sale")?;
    observer
        .await_size(|size| size.nodes == NODES_AT_REST)
        .await?;
    observer.watch_until(Instant::now() + quiet).await?;
    observer.end_phase("afternoon")?;

    let rush = start(3, PEAK_LOAD, rush_events).await?;
    observer
        .await_size(|size| size.nodes >= NODES_AT_PEAK)
        .await?;
    observer.watch_until(Instant::now() + plan.peak()).await?;
    event_writes.extend(rush.stop().await?);
    observer.end_phase("rush")?;
    observer
        .await_size(|size| size.nodes == NODES_AT_REST)
        .await?;
    observer.watch_until(Instant::now() + quiet).await?;
    event_writes.extend(late.stop().await?);
    observer.end_phase("night")?;
    Ok(event_writes)
}

/// The gateways that the grid currently advertises. A run over TLS never turns to plain HTTP.
async fn gateways(api: &Api) -> anyhow::Result<Vec<String>> {
    #[derive(Deserialize)]
    struct Route {
        gateways: Vec<Gateway>,
    }
    #[derive(Deserialize)]
    struct Gateway {
        url: String,
    }
    let route: Route = api.get("/v1/route").await?;
    let mut urls: Vec<String> = route
        .gateways
        .into_iter()
        .map(|gateway| gateway.url)
        .collect();
    if tls::any_https(api.gateways()) {
        urls.retain(|url| tls::is_https(url));
        if urls.is_empty() {
            tracing::warn!(
                "no gateway advertises an https:// address, so added gateways get no load; set their public_url"
            );
            return Ok(api.gateways().to_vec());
        }
    }
    Ok(urls)
}

/// Buyers who are active for a part of the day.
struct Wave {
    selling: RunningSales,
    stop: StopSignal,
}

impl Wave {
    async fn start(
        plan: Plan,
        events_on_sale: Vec<EventOnSale>,
        recorder: &Arc<Recorder>,
        day: &DayPlan,
    ) -> anyhow::Result<Self> {
        let pacing = SalePace {
            over: 2 * day.peak(),
            share: 0.25,
            payment_mode: PaymentMode::Shop,
        };
        Ok(Self {
            selling: RunningSales::open_with_recorder(
                Some(Arc::clone(recorder)),
                &plan,
                events_on_sale,
                pacing,
            )
            .await?,
            stop: plan.stop,
        })
    }

    async fn stop(mut self) -> anyhow::Result<Vec<(Uuid, AcknowledgedWrites)>> {
        self.stop.end();
        let ended = tokio::time::timeout(DRAIN_WAIT, self.selling.ended()).await;
        ended.map_err(|_| anyhow::anyhow!("some requests were never answered"))??;
        Ok(self.selling.close())
    }
}
