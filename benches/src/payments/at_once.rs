//! Many buyers pay at the same time. Measures the time from payment to tickets.
//!
//! ```text
//!   all hold ─► all check out ─► all have a payment page ─► all pay within seconds ─► notified: "paid", with tickets
//!                                                                 └────────── measured ──────────┘
//! ```
//!
//! Each buyer has a connection and subscribes to the `own` topic, as the tickets page does. Like that page, a buyer who returns
//! from paying refreshes the order once.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use spacegrid_client::{Incoming, Request, Socket};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::Utf8Bytes;
use uuid::Uuid;

use super::Provider;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::session::GatewayAddresses;
use crate::harness::wire::BestSeatsReply;
use crate::output::Output;

/// The most concurrent requests to payment pages. The process's file descriptors are needed for the buyers' connections.
const PAYING_AT_A_TIME: usize = 8;
/// The most concurrent connection attempts.
const CONNECTING_MAX: usize = 64;
/// The timeout for any step: longer than a hold lasts during a checkout.
const RUN_TIMEOUT: Duration = Duration::from_secs(1_200);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
const LATENCY_MS_MAX: u64 = 3_600_000;

#[derive(Clone, Debug)]
pub(crate) struct PaymentBurstPlan {
    pub(crate) gateways: Vec<String>,
    pub(crate) event_id: Uuid,
    pub(crate) people: usize,
    /// The seats per buyer.
    pub(crate) seats: u32,
    /// All pay within this time.
    pub(crate) within: Duration,
    pub(crate) seed: u64,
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
            "{} buyers at once; a page to pay at after {}\n\
             after paying they had their tickets after {}\n\
             {} paid in time and have none\n",
            self.people,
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
    number: usize,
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
            if let Ok(mut socket) = self.target.open(self.number, self.user).await {
                let own = r#"{"type":"subscribe","id":0,"topic":"own"}"#;
                if socket.send(own.into()).await.is_ok() {
                    self.socket = Some(socket);
                    return;
                }
            }
            self.number += 1;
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
            self.number += 1;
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
                Some(CallResponse::Refused(format!("{code:?}"), wait))
            }
            Incoming::Goodbye { retry_after } => {
                tokio::time::sleep(retry_after).await;
                self.socket = None;
                self.number += 1;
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
                    Some(CallResponse::Refused(code, None)) => {
                        anyhow::bail!("a buyer was refused: {code}")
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

struct BuyerOutcome {
    page: Duration,
    tickets: Duration,
    stage: String,
}

struct Shared {
    plan: PaymentBurstPlan,
    provider: Arc<Provider>,
    connecting: Semaphore,
    paying: Semaphore,
}

async fn buy(
    shared: Arc<Shared>,
    mut buyer: Buyer,
    at_payment_page: mpsc::Sender<()>,
    mut go: watch::Receiver<Instant>,
) -> anyhow::Result<BuyerOutcome> {
    let event_id = shared.plan.event_id;
    {
        let _turn = shared.connecting.acquire().await?;
        buyer.connect().await;
    }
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
    let part = buyer.number as f64 / shared.plan.people as f64;
    let turn = start + shared.plan.within.mul_f64(part.fract());
    tokio::time::sleep_until(turn.into()).await;
    {
        let _turn = shared.paying.acquire().await?;
        shared.provider.pay(&url).await?;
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
        page,
        tickets: paid.elapsed(),
        stage: order.stage,
    })
}

/// Whether the payment's outcome is known.
fn has_outcome(order: &Order) -> bool {
    !matches!(order.stage.as_str(), "opening" | "open" | "promised")
}

impl PaymentBurstReport {
    pub(crate) async fn run(
        output: Output,
        provider: Arc<Provider>,
        plan: PaymentBurstPlan,
    ) -> anyhow::Result<Self> {
        let target = Arc::new(GatewayAddresses::new(&plan.gateways)?);
        let people = plan.people;
        let mut sequence = SeededRng::new(plan.seed);
        let shared = Arc::new(Shared {
            plan,
            provider,
            connecting: Semaphore::new(CONNECTING_MAX),
            paying: Semaphore::new(PAYING_AT_A_TIME),
        });
        let (at_payment_page, mut arrived) = mpsc::channel(people.max(1));
        let (start, go) = watch::channel(Instant::now());
        let mut buying = JoinSet::new();
        for number in 0..people {
            let buyer = Buyer {
                target: Arc::clone(&target),
                number,
                user: sequence.uuid(),
                socket: None,
                last_request_id: 0,
                order: None,
            };
            let shared = Arc::clone(&shared);
            buying.spawn(buy(shared, buyer, at_payment_page.clone(), go.clone()));
        }
        drop((at_payment_page, go));
        let all = async {
            let bar = output.bar(people as u64, "buyers at the payment page");
            for _ in 0..people {
                tokio::select! {
                    _ = arrived.recv() => bar.inc(1),
                    Some(ended) = buying.join_next() => {
                        ended?.context("a buyer did not get as far as the payment page")?;
                    }
                }
            }
            bar.finish_and_clear();
            start.send_replace(Instant::now());
            let bar = output.bar(people as u64, "payments completed");
            let mut outcomes = Vec::with_capacity(people);
            while let Some(bought) = buying.join_next().await {
                outcomes.push(bought??);
                bar.inc(1);
            }
            bar.finish_and_clear();
            anyhow::Ok(outcomes)
        };
        let outcomes = tokio::time::timeout(RUN_TIMEOUT, all)
            .await
            .context("timed out waiting for the outcome of some payments")??;
        ensure!(outcomes.len() == people, "some buyers were lost");
        let of = |time: fn(&BuyerOutcome) -> Duration| {
            percentiles(&outcomes.iter().map(time).collect::<Vec<_>>())
        };
        let others = outcomes.iter().filter(|outcome| outcome.stage != "paid");
        let told_otherwise: Vec<String> = others.map(|outcome| outcome.stage.clone()).collect();
        Ok(Self {
            people,
            page: of(|outcome| outcome.page)?,
            tickets: of(|outcome| outcome.tickets)?,
            without_tickets: told_otherwise.len() as u64,
            told_otherwise,
        })
    }
}
