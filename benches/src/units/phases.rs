//! The phases of `grid load units`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use grid_core::SlotLayout;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use spacegrid_client::{Code, Incoming, Request, Socket, read};
use tokio::task::JoinSet;
use uuid::Uuid;

use super::UnitsPlan;
use crate::api::{Api, random_uuid};
use crate::context::Context;
use crate::failure::Failure;
use crate::harness::http_pool::HttpPool;
use crate::harness::identity;
use crate::harness::plan::{CONNECTING_MAX, Plan, START_PAUSE};
use crate::harness::recorder::{Kind, Recorder, RunStats};
use crate::harness::session::{GatewayAddresses, Outcome};
use crate::harness::usage::Usage;
use crate::rolling::process_id;
use crate::seat_map::SeatMap;
use crate::ticketing::closed_loop;
use crate::ticketing::onsale::{self, EventOnSale};
use crate::ticketing::venue::{EventView, create};

const UNITS: [&str; 4] = ["counter", "load_spin", "seats", "features"];
const ADD_ONE: &str = r#"{"amount":1}"#;
const STALL_MAX: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The connections that share the calls to the faulty unit. A gateway limits each connection's rate.
const SPIN_CONNECTIONS: u32 = 60;

/// The answers of the faulty unit.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct FaultyUnitCalls {
    pub(super) ran: u64,
    pub(super) refused: u64,
}

pub(super) struct Phases<'a> {
    context: &'a Context,
    pub(super) plan: &'a UnitsPlan,
    pub(super) api: Api,
    pub(super) layout: SlotLayout,
    pub(super) pids: Vec<i32>,
    next_seed: AtomicU64,
    event: EventView,
    map: SeatMap,
}

impl<'a> Phases<'a> {
    /// Checks that the grid has none of the benchmark's units.
    pub(super) async fn prepare(
        context: &'a Context,
        plan: &'a UnitsPlan,
        event_id: Uuid,
    ) -> anyhow::Result<Self> {
        let (api, grid) = (context.api()?, context.grid_file()?);
        let pids: Option<_> = grid
            .nodes
            .iter()
            .map(|node| process_id(&context.data_dir, node.id))
            .collect();
        let phases = Self {
            layout: SlotLayout::new(grid.partitions).context("the grid has no partitions")?,
            pids: pids.context("every node must run on this machine")?,
            event: EventView::read(&api, event_id).await?,
            map: SeatMap::read(&api, event_id).await?,
            next_seed: AtomicU64::new(plan.phase.seed),
            context,
            plan,
            api,
        };
        if let Some(unit) = phases.deployed_units().await?.first() {
            let unit = &unit["status"]["unit"];
            return Err(Failure::Usage(format!(
                "the benchmark would replace and remove the unit {unit}: use another grid"
            ))
            .into());
        }
        Ok(phases)
    }

    /// Polls until the entries of all the benchmark's units satisfy `is_done`.
    pub(super) async fn wait_until(
        &self,
        what: &str,
        is_done: impl Fn(&Value) -> bool,
    ) -> anyhow::Result<()> {
        let (mut last, mut changed_at) = (Vec::new(), Instant::now());
        loop {
            let units = self.deployed_units().await?;
            if units.iter().all(&is_done) {
                return Ok(());
            }
            if units != last {
                (last, changed_at) = (units, Instant::now());
            }
            ensure!(
                changed_at.elapsed() < STALL_MAX,
                "{what} makes no progress: see `grid unit list` and `grid doctor`"
            );
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// A figure of the units' status, summed over all of them.
    pub(super) async fn status(&self, name: &str) -> anyhow::Result<u64> {
        let units = self.deployed_units().await?;
        Ok(units
            .iter()
            .filter_map(|unit| unit["status"][name].as_u64())
            .sum())
    }

    /// `query` is empty, or the query string of the deployment.
    pub(super) async fn deploy(&self, module: &[u8], query: &str) -> anyhow::Result<()> {
        let _: Value = self
            .api
            .send(&format!("/admin/v1/units{query}"), module)
            .await?;
        self.wait_until("the deployment", |unit| unit["pending"].is_null())
            .await
    }

    /// Completes an operator's action, such as `rollback`.
    pub(super) async fn change(
        &self,
        unit: &str,
        action: &str,
        body: &Value,
    ) -> anyhow::Result<()> {
        let path = format!("/admin/v1/units/{unit}/{action}");
        let _: Value = self.api.post(&path, body, None).await?;
        self.wait_until(action, |unit| unit["pending"].is_null())
            .await
    }

    /// The grid's entries for the benchmark's units.
    async fn deployed_units(&self) -> anyhow::Result<Vec<Value>> {
        let started = Instant::now();
        // Sums without a busy partition would look like finished work.
        let list = loop {
            let list: Value = self.api.get("/admin/v1/units").await?;
            if list["unreachable"][0].is_null() {
                break list;
            }
            ensure!(
                started.elapsed() < STALL_MAX,
                "a partition does not answer: see `grid status`"
            );
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        let all = list["units"].as_array().into_iter().flatten();
        Ok(all
            .filter(|unit| UNITS.iter().any(|name| unit["status"]["unit"] == *name))
            .cloned()
            .collect())
    }

    pub(super) async fn remove_units(&self) -> anyhow::Result<()> {
        for unit in self.deployed_units().await? {
            let name = unit["status"]["unit"].as_str().unwrap_or_default();
            self.change(name, "remove", &json!({})).await?;
        }
        Ok(())
    }

    pub(super) fn processor_time(&self) -> Duration {
        self.pids
            .iter()
            .filter_map(|pid| Usage::read(*pid))
            .map(|usage| usage.cpu)
            .sum()
    }

    /// Each phase has users of its own, because their idempotency keys start again at 1.
    pub(super) fn phase(&self, rate: Option<u32>) -> Plan {
        let seed = self.next_seed.fetch_add(1, Ordering::Relaxed);
        Plan {
            seed,
            rate: rate.map(f64::from),
            ..self.plan.phase.clone()
        }
    }

    /// The processor time per request in µs, and the requests per second.
    pub(super) fn cost(&self, before: Duration, recorder: &Recorder) -> anyhow::Result<(f64, f64)> {
        let (used, figures) = (
            self.processor_time().saturating_sub(before),
            recorder.figures()?,
        );
        let done = successes(&figures)? as f64;
        Ok((used.as_secs_f64() * 1e6 / done, done / figures.seconds))
    }

    pub(super) async fn holds(&self) -> anyhow::Result<(f64, f64)> {
        let (plan, mut before) = (self.phase(None), Duration::ZERO);
        let on_start = || before = self.processor_time();
        let (recorder, _) = closed_loop::run(
            self.context.output,
            &plan,
            &self.api,
            (&self.event, &self.map),
            on_start,
        )
        .await?;
        self.cost(before, &recorder)
    }

    /// Runs a closed loop of unit calls. `data` gets a connection's number and its count of replies so far, and may end the
    /// connection's work. `is_right` gets that count with the next reply. `on_start` runs once all connections are open.
    pub(super) async fn unit_calls<T: DeserializeOwned + Send + 'static>(
        &self,
        plan: &Plan,
        name: &'static str,
        data: impl Fn(u64, u64) -> Option<String> + Clone + Send + Sync + 'static,
        is_right: fn(u64, &T) -> bool,
        on_start: impl FnOnce(),
    ) -> anyhow::Result<Arc<Recorder>> {
        let warm_up = Arc::new(Recorder::new(Instant::now(), plan.duration, 1)?);
        let sessions = plan.connect(&warm_up).await?;
        on_start();
        let start = Instant::now() + START_PAUSE;
        let recorder = Arc::new(Recorder::new(start, plan.duration, 1)?);
        let (mut tasks, wrong) = (JoinSet::new(), Arc::new(AtomicU64::new(0)));
        for (number, session) in sessions.into_iter().enumerate() {
            let mut session = session.with_recorder(Arc::clone(&recorder));
            let (mut pace, wrong, data) =
                (plan.pace(number, start), Arc::clone(&wrong), data.clone());
            tasks.spawn(async move {
                let mut replies = 0;
                while let Some(due) = session.next_due(&mut pace).await {
                    let Some(data) = data(number as u64, replies) else {
                        return;
                    };
                    let request = Request::Call { name, data: &data };
                    match session.request::<T>(Kind::Unit, request, due).await {
                        Outcome::Reply(reply) if is_right(replies, &reply) => replies += 1,
                        _ => {
                            wrong.fetch_add(1, Ordering::Relaxed);
                            return;
                        }
                    }
                }
            });
        }
        plan.watch(self.context.output, "unit calls, seconds", start, tasks)
            .await?;
        let RunStats {
            refusals, errors, ..
        } = recorder.figures()?;
        ensure!(
            wrong.load(Ordering::Relaxed) == 0,
            "a unit call failed or got a wrong reply (rejections: {refusals:?}, errors: {errors:?})"
        );
        Ok(recorder)
    }

    /// Each connection adds to a counter of its own. Each reply must equal the number of the connection's acknowledged commands.
    /// The counters lie in all partitions, or in that of the event `beside`.
    pub(super) async fn counters(
        &self,
        round: u32,
        beside: Option<Uuid>,
    ) -> anyhow::Result<(f64, f64)> {
        let (plan, mut before) = (self.phase(None), Duration::ZERO);
        let mut calls = Vec::new();
        for number in 0..plan.connections {
            let mut entity = format!("counter/counter/{round}-{number}");
            if let Some(event_id) = beside {
                entity = self.entity_beside(&format!("{entity}-"), event_id)?;
            }
            calls.push(call_data(&entity, "add", ADD_ONE));
        }
        let calls = Arc::new(calls);
        let data = move |number: u64, _: u64| calls.get(number as usize).cloned();
        let is_right = |replies: u64, reply: &CounterReply| reply.value == replies + 1;
        let on_start = || before = self.processor_time();
        let recorder = self
            .unit_calls::<CounterReply>(&plan, "unit_command", data, is_right, on_start)
            .await?;
        self.cost(before, &recorder)
    }

    /// Like [`Self::counters`], over HTTP.
    pub(super) async fn http_counters(&self) -> anyhow::Result<(f64, f64)> {
        let plan = &self.plan.phase;
        let mut clients = Vec::new();
        for gateway in 0..plan.connections {
            let user = random_uuid()?;
            clients.push(HttpCounter {
                pool: HttpPool::new(&plan.gateways)?,
                gateway,
                path: format!("/v1/units/counter/counter/{user}/add"),
                identity: identity::header(user),
                value: 0,
            });
        }
        // The first command opens the connection, and is not measured.
        for some in clients.chunks_mut(CONNECTING_MAX) {
            let first: Vec<_> = some.iter_mut().map(HttpCounter::add).collect();
            futures_util::future::try_join_all(first).await?;
        }
        let (before, start) = (self.processor_time(), Instant::now());
        let (end, mut tasks) = (start + plan.duration, JoinSet::new());
        for mut client in clients {
            tasks.spawn(async move {
                while Instant::now() < end {
                    client.add().await?;
                }
                anyhow::Ok(client.value - 1)
            });
        }
        let counts = tasks.join_all().await;
        let done = counts.into_iter().sum::<anyhow::Result<u64>>()? as f64;
        let used = self.processor_time().saturating_sub(before);
        ensure!(done > 0.0, "no command was sent: raise --duration");
        Ok((
            used.as_secs_f64() * 1e6 / done,
            done / start.elapsed().as_secs_f64(),
        ))
    }

    pub(super) async fn copy_event(&self, round: u32) -> anyhow::Result<Uuid> {
        create(&self.api, &self.event.copy(&self.map, round, true)).await
    }

    /// Sells a copy of the event, and returns the median latency in ms.
    pub(super) async fn sale(
        &self,
        event_id: Uuid,
        spin_rate: u32,
    ) -> anyhow::Result<(f64, FaultyUnitCalls)> {
        let on_sale = EventOnSale {
            event_id,
            limit: self.event.max_seats_per_buyer,
            map: SeatMap::read(&self.api, event_id).await?,
        };
        let (entity, target) = (
            self.entity_beside("load_spin/thing/", event_id)?,
            GatewayAddresses::new(self.api.gateways())?,
        );
        let stop = tokio_util::sync::CancellationToken::new();
        let mut spinners = JoinSet::new();
        for number in (0..SPIN_CONNECTIONS).filter(|_| spin_rate > 0) {
            let socket = target.open(number as usize, random_uuid()?).await?;
            let interval = Duration::from_secs(SPIN_CONNECTIONS.into()) / spin_rate;
            let ticks = tokio::time::interval_at(
                (Instant::now() + interval * number / SPIN_CONNECTIONS).into(),
                interval,
            );
            spinners.spawn(spin(socket, entity.clone(), ticks, stop.clone()));
        }
        let (recorder, _) = onsale::run(
            self.context.output,
            &self.phase(Some(self.plan.sale_rate)),
            on_sale,
        )
        .await?;
        stop.cancel();
        let mut total = FaultyUnitCalls::default();
        for calls in spinners.join_all().await {
            let FaultyUnitCalls { ran, refused } = calls?;
            (total.ran, total.refused) = (total.ran + ran, total.refused + refused);
        }
        ensure!(spin_rate == 0 || total.ran > 0, "the faulty unit never ran");
        let figures = recorder.figures()?;
        successes(&figures)?;
        Ok((figures.latency.p50_ms, total))
    }

    /// The entity `prefix` + a number, in the event's partition.
    pub(super) fn entity_beside(&self, prefix: &str, event_id: Uuid) -> anyhow::Result<String> {
        let mut ids = (0_u32..).map(|id| format!("{prefix}{id}"));
        let found = ids.find(|entity| {
            self.layout.partition_of(key_of(entity)) == self.layout.partition_of(event_id)
        });
        found.context("no entity lies in the event's partition")
    }
}

/// Counts a phase's successful requests. A phase without any has no cost and no median, so it fails.
pub(super) fn successes(figures: &RunStats) -> anyhow::Result<u64> {
    let count = figures.succeeded.values().sum();
    ensure!(
        count > 0,
        "no request of a phase succeeded (rejections: {:?}, errors: {:?}): check the grid with `grid doctor`, and run on an idle machine",
        figures.refusals,
        figures.errors
    );
    Ok(count)
}

/// The `data` of a unit call. It is formatted by hand, to leave the processors to the grid.
pub(super) fn call_data(entity: &str, name: &str, input: &str) -> String {
    format!(r#"{{"entity":"{entity}","name":"{name}","input":{input}}}"#)
}

#[derive(serde::Deserialize)]
struct CounterReply {
    value: u64,
}

/// One user's HTTP connection and counter.
struct HttpCounter {
    pool: HttpPool,
    gateway: usize,
    path: String,
    identity: (&'static str, String),
    value: u64,
}

impl HttpCounter {
    async fn add(&mut self) -> anyhow::Result<()> {
        self.value += 1;
        let request = hyper::Request::post(self.path.as_str())
            .header(self.identity.0, self.identity.1.as_str())
            .header("idempotency-key", format!("add-{}", self.value))
            .header("content-type", "application/json");
        let response = self.pool.request(self.gateway, request, ADD_ONE.into());
        let (status, body) = tokio::time::timeout(STALL_MAX, response)
            .await
            .context("a counter command got no response: see `grid status`")??;
        let reply = serde_json::from_slice::<CounterReply>(&body);
        ensure!(
            reply.is_ok_and(|reply| reply.value == self.value),
            "a counter should be at {}, but the response is {status} {}",
            self.value,
            String::from_utf8_lossy(&body)
        );
        Ok(())
    }
}

/// An entity's partition key, as `docs/reference/units.md` defines it.
fn key_of(entity: &str) -> Uuid {
    use sha2::Digest as _;

    let hash = sha2::Sha256::digest(format!("spacegrid-entity/{entity}/"));
    uuid::Builder::from_custom_bytes(std::array::from_fn(|index| hash[index])).into_uuid()
}

/// Calls the faulty unit on a fixed schedule, without waiting for answers and without heeding them.
async fn spin(
    mut socket: Socket,
    entity: String,
    mut ticks: tokio::time::Interval,
    stop: tokio_util::sync::CancellationToken,
) -> anyhow::Result<FaultyUnitCalls> {
    let data = json!({"entity": entity, "name": "spin"}).to_string();
    let (mut calls, mut id) = (FaultyUnitCalls::default(), 0);
    loop {
        tokio::select! {
            () = stop.cancelled() => return Ok(calls),
            _ = ticks.tick() => {
                id += 1;
                socket.send(Request::Call { name: "unit_command", data: &data }.write(id).into()).await?;
            }
            text = socket.receive() => match read(&text?) {
                Incoming::Refused { code: Code::Overloaded, .. } => calls.refused += 1,
                Incoming::Refused { code: Code::RateLimited, .. } => anyhow::bail!("a gateway rate-limited the calls: lower --faulty-rate"),
                _ => calls.ran += 1,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use app_rules::units::{Address, module};

    #[test]
    fn the_key_and_the_module_are_those_that_the_grid_expects() {
        let entity = "load_spin/thing/7";
        assert_eq!(super::key_of(entity), Address::parse(entity).unwrap().key);
        assert_eq!(
            module::prepare(&crate::units::modules::spin())
                .unwrap()
                .1
                .name,
            "load_spin"
        );
    }
}
