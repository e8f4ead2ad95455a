//! Many buyers pay at the same time. Measures the time from payment to tickets.
//!
//! ```text
//!   all hold ─► all check out ─► all have a payment page ─► all pay within seconds ─► notified: "paid", with tickets
//!                                                                 └────────── measured ──────────┘
//! ```
//!
//! Each buyer has a connection and subscribes to the `own` topic, as the tickets page does. Like that page, a buyer who returns
//! from paying refreshes the order once.
//!
//! The buyers run in worker processes, because a process may have too few open files for all. A worker reads its [`Share`] as
//! a line of JSON, and answers when its buyers have their pages. The next line lets them pay, and is answered with their outcomes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use futures_util::future::try_join_all;
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use spacegrid_client::{Incoming, Request, Socket};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use super::submit_payment_page;
use crate::harness::identity;
use crate::harness::plan::CONNECTING_MAX;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::GatewayAddresses;
use crate::harness::wire::BestSeatsReply;
use crate::harness::worker::Worker;
use crate::output::Output;

/// The most concurrent requests to payment pages. The process's file descriptors are needed for the buyers' connections.
const PAYING_AT_A_TIME: usize = 8;
const BUYERS_PER_PROCESS_MAX: usize = 8_000;
/// The timeout for any step: longer than a hold lasts during a checkout.
const RUN_TIMEOUT: Duration = Duration::from_secs(1_200);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
const LATENCY_MS_MAX: u64 = 3_600_000;

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct PaymentBurstPlan {
    pub(crate) gateways: Vec<String>,
    pub(crate) event_id: Uuid,
    pub(crate) people: usize,
    /// The seats per buyer.
    pub(crate) seats: u32,
    /// Buyers arrive evenly over this time, however slow the gateways are. `None`: a few connect at a time.
    pub(crate) connect_within: Option<Duration>,
    /// All pay within this time.
    pub(crate) within: Duration,
    pub(crate) seed: u64,
}

/// The buyers of one worker process: every `step`th, from `first` on.
#[derive(Deserialize, Serialize)]
struct Share {
    plan: PaymentBurstPlan,
    first: usize,
    step: usize,
}

#[derive(Debug, Serialize)]
struct Percentiles {
    p50_s: f64,
    p99_s: f64,
    max_s: f64,
}

#[derive(Debug, Serialize)]
pub(crate) struct PaymentBurstReport {
    people: usize,
    /// The time from the first arrival until the last buyer was connected.
    connected_in_s: f64,
    /// Failed connection attempts, and lost connections.
    connection_retries: usize,
    /// The time from a buyer's arrival until the WebSocket is open.
    connect: Percentiles,
    /// The time from then until the seats are held.
    hold: Percentiles,
    /// The time from checkout until the payment page is available.
    page: Percentiles,
    /// The time from payment to tickets.
    tickets: Percentiles,
    /// The number of buyers who paid in time and have no tickets.
    pub(crate) without_tickets: u64,
    /// The final order stages other than "paid".
    told_otherwise: Vec<String>,
}

impl PaymentBurstReport {
    pub(crate) fn text(&self) -> String {
        let took = |times: &Percentiles| {
            format!(
                "p50 {:.2} s, p99 {:.2} s, max {:.2} s",
                times.p50_s, times.p99_s, times.max_s
            )
        };
        format!(
            "{} buyers connected in {:.1} s, with {} retries; each after {}\n\
             they held seats after {}\n\
             they had a page to pay at after {}\n\
             after paying they had their tickets after {}\n\
             {} paid in time and have none\n",
            self.people,
            self.connected_in_s,
            self.connection_retries,
            took(&self.connect),
            took(&self.hold),
            took(&self.page),
            took(&self.tickets),
            self.without_tickets,
        )
    }
}

fn percentiles(times: &[Duration]) -> anyhow::Result<Percentiles> {
    let mut histogram: Histogram<u64> = Histogram::new_with_bounds(1, LATENCY_MS_MAX, 3)?;
    for time in times {
        histogram.saturating_record(u64::try_from(time.as_millis()).unwrap_or(u64::MAX));
    }
    let seconds = |ms: u64| ms as f64 / 1_000.0;
    Ok(Percentiles {
        p50_s: seconds(histogram.value_at_quantile(0.5)),
        p99_s: seconds(histogram.value_at_quantile(0.99)),
        max_s: seconds(histogram.max()),
    })
}

/// A message on the `own` topic.
#[derive(Debug, Deserialize)]
struct OwnEvent {
    data: OwnEventData,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct OwnEventData {
    /// Set in an update.
    order: Option<Order>,
    /// Set in the initial snapshot.
    orders: Vec<Order>,
}

#[derive(Clone, Debug, Deserialize)]
struct Order {
    order_id: Uuid,
    stage: String,
    url: Option<String>,
}

struct Buyer {
    target: Arc<GatewayAddresses>,
    /// Selects the gateway, and grows after a failure.
    gateway: usize,
    attempts: usize,
    user: Uuid,
    socket: Option<Socket>,
    last_request_id: u64,
    /// The latest known state of the buyer's only order.
    order: Option<Order>,
}

/// A gateway's response to a call, as opposed to an order update.
enum CallResponse {
    Reply(String),
    Refused(String, Option<Duration>),
}

impl Buyer {
    /// Connects to any available gateway, and subscribes to the `own` topic.
    async fn connect(&mut self) {
        while self.socket.is_none() {
            self.attempts += 1;
            if let Ok(mut socket) = self.target.open(self.gateway, self.user).await {
                let own = r#"{"type":"subscribe","id":0,"topic":"own"}"#;
                if socket.send(own.into()).await.is_ok() {
                    self.socket = Some(socket);
                    return;
                }
            }
            self.gateway += 1;
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    /// Receives one message, and returns it if it is the response to request `id`. `None` for other messages and for a lost
    /// connection.
    async fn receive(&mut self, id: u64) -> Option<CallResponse> {
        self.connect().await;
        let received = match &mut self.socket {
            Some(socket) => socket.receive().await,
            None => return None,
        };
        let Ok(text) = received else {
            self.socket = None;
            self.gateway += 1;
            return None;
        };
        match spacegrid_client::read(text.as_str()) {
            Incoming::Reply { id: of, data } if of == id => {
                Some(CallResponse::Reply(data.to_owned()))
            }
            Incoming::Refused {
                id: of,
                code,
                retry_after,
                ..
            } if of == id => {
                let wait = code
                    .is_retryable()
                    .then(|| retry_after.unwrap_or(RETRY_PAUSE));
                Some(CallResponse::Refused(text.as_str().to_owned(), wait))
            }
            Incoming::Goodbye { retry_after } => {
                tokio::time::sleep(retry_after).await;
                self.socket = None;
                self.gateway += 1;
                None
            }
            _ => {
                let event = serde_json::from_str::<OwnEvent>(text.as_str()).ok();
                let own = event.map(|event| event.data).unwrap_or_default();
                let newest = own.order.or_else(|| own.orders.into_iter().next());
                self.order = newest.or(self.order.take());
                None
            }
        }
    }

    /// Retries a request with the same idempotency key until it gets a response.
    async fn request(&mut self, text: impl Fn(u64) -> String) -> anyhow::Result<String> {
        self.last_request_id += 1;
        let id = self.last_request_id;
        let text = Utf8Bytes::from(text(id));
        loop {
            self.connect().await;
            let Some(socket) = &mut self.socket else {
                continue;
            };
            if socket.send(text.clone()).await.is_err() {
                self.socket = None;
                continue;
            }
            while self.socket.is_some() {
                match self.receive(id).await {
                    Some(CallResponse::Reply(data)) => return Ok(data),
                    Some(CallResponse::Refused(_, Some(wait))) => {
                        tokio::time::sleep(wait).await;
                        break;
                    }
                    Some(CallResponse::Refused(rejection, None)) => {
                        anyhow::bail!("a buyer was rejected: {rejection}")
                    }
                    None => {}
                }
            }
        }
    }

    /// Waits until the order satisfies `condition`.
    async fn until(&mut self, condition: impl Fn(&Order) -> bool) -> Order {
        loop {
            if let Some(order) = self.order.as_ref().filter(|order| condition(order)) {
                return order.clone();
            }
            self.receive(u64::MAX).await;
        }
    }
}

#[derive(Deserialize, Serialize)]
struct BuyerOutcome {
    /// Since the first arrival.
    connected_at: Duration,
    connection_retries: usize,
    connect: Duration,
    hold: Duration,
    page: Duration,
    tickets: Duration,
    stage: String,
}

struct Shared {
    plan: PaymentBurstPlan,
    first_arrival: Instant,
    http: reqwest::Client,
    connecting: Semaphore,
    paying: Semaphore,
}

/// `part` is the buyer's place in the crowd, from 0 to 1.
async fn buy(
    shared: Arc<Shared>,
    mut buyer: Buyer,
    part: f64,
    at_payment_page: mpsc::Sender<()>,
    mut go: watch::Receiver<Instant>,
) -> anyhow::Result<BuyerOutcome> {
    let event_id = shared.plan.event_id;
    let arrival = shared.plan.connect_within.unwrap_or_default().mul_f64(part);
    tokio::time::sleep_until((shared.first_arrival + arrival).into()).await;
    {
        let _turn = shared.connecting.acquire().await?;
        buyer.connect().await;
    }
    let connected = Instant::now();
    let connected_at = connected.duration_since(shared.first_arrival);
    let quantity = shared.plan.seats;
    let hold = Request::HoldBest {
        event_id,
        section: None,
        quantity,
        pass: None,
    };
    let held = buyer.request(|id| hold.write(id)).await?;
    let BestSeatsReply { hold_id, .. } = serde_json::from_str(&held)?;
    let began = Instant::now();
    let check_out = Request::CheckOut { event_id, hold_id };
    buyer.request(|id| check_out.write(id)).await?;
    let order = buyer
        .until(|order| order.url.is_some() || has_outcome(order))
        .await;
    let url = order.url.clone();
    let url =
        url.with_context(|| format!("an order ended without a payment page: {}", order.stage))?;
    let page = began.elapsed();
    at_payment_page.send(()).await?;
    // Keep reading, or the gateway closes the connection as dead.
    loop {
        tokio::select! {
            began = go.changed() => break began?,
            _ = buyer.receive(u64::MAX) => {}
        }
    }
    let start = *go.borrow_and_update();
    let turn = start + shared.plan.within.mul_f64(part);
    tokio::time::sleep_until(turn.into()).await;
    {
        let _turn = shared.paying.acquire().await?;
        submit_payment_page(&shared.http, &url, "pay").await?;
    }
    let paid = Instant::now();
    let order_id = order.order_id;
    let refresh = move |id: u64| {
        format!(
            r#"{{"type":"look_again","id":{id},"key":"{id}","data":{{"event_id":"{event_id}","order_id":"{order_id}"}}}}"#
        )
    };
    // Errors can be ignored: without the refresh, the update only arrives later.
    let _ = buyer.request(refresh).await;
    let order = buyer.until(has_outcome).await;
    Ok(BuyerOutcome {
        connected_at,
        connection_retries: buyer.attempts - 1,
        connect: connected_at.saturating_sub(arrival),
        hold: began.duration_since(connected),
        page,
        tickets: paid.elapsed(),
        stage: order.stage,
    })
}

/// Whether the payment's outcome is known.
fn has_outcome(order: &Order) -> bool {
    !matches!(order.stage.as_str(), "opening" | "open" | "promised")
}

/// Runs a worker process.
pub(crate) async fn run_payers() -> anyhow::Result<()> {
    const ORPHANED: &str = "`grid load payments`, which starts this process, has ended";
    // The parent process parses the output.
    let output = Output { json: true };
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    let share = lines.next_line().await?.context(ORPHANED)?;
    let Share { plan, first, step } = serde_json::from_str(&share)?;
    let target = Arc::new(GatewayAddresses::new(&plan.gateways)?);
    let people = plan.people;
    let mut sequence = SeededRng::new(plan.seed ^ ((first as u64) << 32));
    let shared = Arc::new(Shared {
        http: http_client::plain(),
        first_arrival: Instant::now(),
        connecting: Semaphore::new(plan.connect_within.map_or(CONNECTING_MAX, |_| people)),
        paying: Semaphore::new(PAYING_AT_A_TIME),
        plan,
    });
    let (at_payment_page, mut arrived) = mpsc::channel(people.max(1));
    let (start, go) = watch::channel(Instant::now());
    let mut buying = JoinSet::new();
    for (gateway, number) in (first..people).step_by(step).enumerate() {
        let buyer = Buyer {
            target: Arc::clone(&target),
            gateway,
            attempts: 0,
            user: sequence.uuid(),
            socket: None,
            last_request_id: 0,
            order: None,
        };
        let (shared, part) = (Arc::clone(&shared), number as f64 / people as f64);
        buying.spawn(buy(
            shared,
            buyer,
            part,
            at_payment_page.clone(),
            go.clone(),
        ));
    }
    let (count, mut at_page) = (buying.len(), 0);
    let mut outcomes = Vec::with_capacity(count);
    while outcomes.len() < count {
        tokio::select! {
            _ = arrived.recv() => {
                at_page += 1;
                if at_page == count {
                    output.result(&count, String::new)?;
                }
            }
            line = lines.next_line() => {
                line?.context(ORPHANED)?;
                start.send_replace(Instant::now());
            }
            Some(bought) = buying.join_next() => outcomes.push(bought??),
        }
    }
    output.result(&outcomes, String::new)
}

impl PaymentBurstReport {
    pub(crate) async fn run(output: Output, plan: &PaymentBurstPlan) -> anyhow::Result<Self> {
        let people = plan.people;
        let step = people.div_ceil(BUYERS_PER_PROCESS_MAX);
        let _spinner = output.spinner("buyers check out and pay");
        let mut workers = Vec::new();
        for first in 0..step {
            let mut command = Command::new(crate::programs::current_exe()?);
            command.args(identity::worker_arguments()).arg("payers");
            let mut worker = Worker::start(command.kill_on_drop(true), RUN_TIMEOUT)?;
            let share = Share {
                plan: plan.clone(),
                first,
                step,
            };
            worker.send(&serde_json::to_string(&share)?).await?;
            workers.push(worker);
        }
        try_join_all(workers.iter_mut().map(Worker::receive::<usize>))
            .await
            .context("some buyers did not get as far as the payment page")?;
        for worker in &mut workers {
            worker.send("pay").await?;
        }
        let outcomes = try_join_all(workers.iter_mut().map(Worker::receive::<Vec<BuyerOutcome>>))
            .await
            .context("some buyers did not learn the outcome of their payment")?;
        let outcomes: Vec<BuyerOutcome> = outcomes.into_iter().flatten().collect();
        ensure!(outcomes.len() == people, "some buyers were lost");
        let of = |time: fn(&BuyerOutcome) -> Duration| {
            percentiles(&outcomes.iter().map(time).collect::<Vec<_>>())
        };
        let others = outcomes.iter().filter(|outcome| outcome.stage != "paid");
        let told_otherwise: Vec<String> = others.map(|outcome| outcome.stage.clone()).collect();
        Ok(Self {
            people,
            connected_in_s: of(|outcome| outcome.connected_at)?.max_s,
            connection_retries: outcomes
                .iter()
                .map(|outcome| outcome.connection_retries)
                .sum(),
            connect: of(|outcome| outcome.connect)?,
            hold: of(|outcome| outcome.hold)?,
            page: of(|outcome| outcome.page)?,
            tickets: of(|outcome| outcome.tickets)?,
            without_tickets: told_otherwise.len() as u64,
            told_otherwise,
        })
    }
}
