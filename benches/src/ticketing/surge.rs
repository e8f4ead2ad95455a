//! Many HTTP clients, each with one request in flight, want more than the grid can serve.
//!
//! A client holds a seat, and then confirms or releases it. It skips the turns that pass while it waits. Afterwards, a new client
//! measures whether latency is back to normal.

use std::time::Duration;

use anyhow::ensure;
use bytes::Bytes;
use hyper::{Method, Request, header};
use serde::Serialize;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use uuid::Uuid;

use crate::api::random_uuid;
use crate::harness::endpoint::Endpoint;
use crate::harness::http_pool::{HttpPool, retry_after};
use crate::harness::identity;
use crate::harness::percentiles::Percentiles;
use crate::harness::seeded_rng::SeededRng;
use crate::harness::steps::Steps;
use crate::harness::wire::HoldReply;

const CONNECT_INTERVAL: Duration = Duration::from_millis(2);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause after a failure that names none.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long after the load a confirmation or release is still retried.
const FINISH_TIMEOUT: Duration = Duration::from_secs(60);
const PAYING_PERCENT: u64 = 10;
const RECOVERY_TIME: Duration = Duration::from_secs(3);
const RECOVERY_SAMPLES: usize = 20;
const RECOVERY_PAUSE: Duration = Duration::from_millis(25);
const HOLD: &str = r#"{"quantity":1}"#;
const CONFIRM: &str = r#"{"payment_reference":"surge"}"#;

#[derive(Clone, Copy, Debug)]
pub(crate) struct SurgePlan {
    pub(crate) event_id: Uuid,
    pub(crate) clients: u32,
    pub(crate) rate: Option<u32>,
    pub(crate) duration: Duration,
    pub(crate) obeys_retry_after: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct SurgeReport {
    pub(crate) ok: bool,
    succeeded_per_s: f64,
    /// Requests that timed out or lost their connection.
    unanswered: u64,
    /// Includes the unanswered requests, and the time to connect.
    rejection: Percentiles,
    /// From the first attempt to the success.
    confirmation: Percentiles,
    /// A hold with its confirmation or release, from three seconds after the load.
    afterwards: Percentiles,
    /// Clients that stopped at an error which a retry cannot change.
    failed_clients: usize,
    pub(crate) first_error: Option<String>,
}

impl SurgeReport {
    pub(crate) fn text(&self) -> String {
        format!(
            "{:.0} requests/s succeeded\n{} were rejected, {} of them without a response, after {}\n\
             confirmations took {}\nafter the load, two requests took {}\n",
            self.succeeded_per_s,
            self.rejection.count,
            self.unanswered,
            self.rejection,
            self.confirmation,
            self.afterwards,
        )
    }
}

#[derive(Default)]
struct Tally {
    succeeded: u64,
    unanswered: u64,
    rejections: Vec<Duration>,
    confirmations: Vec<Duration>,
    errors: Vec<String>,
}

struct Client {
    plan: SurgePlan,
    pool: HttpPool,
    gateway: usize,
    identity: (&'static str, String),
    random: SeededRng,
    end: Instant,
    tally: Tally,
}

impl Client {
    fn new(
        plan: SurgePlan,
        endpoints: &[Endpoint],
        number: u32,
        end: Instant,
    ) -> anyhow::Result<Self> {
        let user = random_uuid()?;
        Ok(Self {
            plan,
            pool: HttpPool::of_user(endpoints, user),
            gateway: number as usize,
            identity: identity::header(user),
            random: SeededRng::new(user.as_u128() as u64),
            end,
            tally: Tally::default(),
        })
    }

    /// Retries with one idempotency key. `None` if the deadline comes first.
    async fn call(
        &mut self,
        method: Method,
        path: &str,
        body: &'static str,
        deadline: Instant,
    ) -> anyhow::Result<Option<Bytes>> {
        let key = self.random.uuid().to_string();
        while Instant::now() < deadline {
            let request = Request::builder()
                .method(method.clone())
                .uri(path)
                .header(self.identity.0, self.identity.1.as_str())
                .header(header::CONTENT_TYPE, "application/json")
                .header("idempotency-key", key.as_str());
            let sent_at = Instant::now();
            let sending = Box::pin(self.pool.send(self.gateway, request, Bytes::from(body)));
            let received = timeout(REQUEST_TIMEOUT, sending).await;
            let pause = match received {
                Ok(Ok(response)) if response.status().is_success() => {
                    self.tally.succeeded += u64::from(Instant::now() < self.end);
                    return Ok(Some(response.into_body()));
                }
                Ok(Ok(response)) => {
                    let is_retryable = matches!(response.status().as_u16(), 429 | 502..=504);
                    ensure!(
                        is_retryable,
                        "{method} {path}: {}",
                        String::from_utf8_lossy(response.body())
                    );
                    match self.plan.obeys_retry_after {
                        true => retry_after(&response).unwrap_or(RETRY_PAUSE),
                        false => Duration::ZERO,
                    }
                }
                _ => {
                    self.tally.unanswered += 1;
                    RETRY_PAUSE
                }
            };
            self.tally.rejections.push(sent_at.elapsed());
            sleep_until(deadline.min(Instant::now() + pause)).await;
        }
        Ok(None)
    }

    async fn hold_and_finish(&mut self) -> anyhow::Result<()> {
        let (path, end) = (format!("/v1/events/{}/holds", self.plan.event_id), self.end);
        let Some(held) = self.call(Method::POST, &path, HOLD, end).await? else {
            return Ok(());
        };
        let HoldReply { hold_id } = serde_json::from_slice(&held)?;
        let (began, pays) = (Instant::now(), self.random.below(100) < PAYING_PERCENT);
        let (method, path, body) = match pays {
            true => (Method::POST, format!("{path}/{hold_id}/confirm"), CONFIRM),
            false => (Method::DELETE, format!("{path}/{hold_id}"), ""),
        };
        let finished = self.call(method, &path, body, end + FINISH_TIMEOUT).await?;
        ensure!(finished.is_some(), "{path} still fails long after the load");
        if pays {
            self.tally.confirmations.push(began.elapsed());
        }
        Ok(())
    }

    async fn run(mut self, connect_at: Instant, start: Instant) -> anyhow::Result<Tally> {
        // The handshake and the token's verification precede the load.
        sleep_until(connect_at).await;
        self.call(Method::GET, "/v1/person", "", start).await?;
        self.tally = Tally::default();
        // A turn has two requests.
        let period = match self.plan.rate {
            Some(rate) => Duration::from_secs(2) * self.plan.clients / rate,
            None => Duration::ZERO,
        };
        let mut turn = start + period.mul_f64(self.random.fraction());
        while turn < self.end {
            sleep_until(turn).await;
            if let Err(error) = self.hold_and_finish().await {
                self.tally.errors.push(format!("{error:#}"));
                break;
            }
            turn = Instant::now().max(turn + period);
        }
        // Closing the connection earlier would add to the measured load.
        sleep_until(self.end).await;
        Ok(self.tally)
    }
}

pub(crate) async fn run(
    plan: SurgePlan,
    endpoints: &[Endpoint],
    steps: &Steps,
) -> anyhow::Result<SurgeReport> {
    let began = Instant::now();
    let start = began + CONNECT_INTERVAL * plan.clients;
    let end = start + plan.duration;
    let mut clients = JoinSet::new();
    for number in 0..plan.clients {
        let client = Client::new(plan, endpoints, number, end)?;
        clients.spawn(client.run(began + CONNECT_INTERVAL * number, start));
    }
    sleep_until(start).await;
    steps.announce("started").await?;

    sleep_until(end + RECOVERY_TIME).await;
    let mut newcomer = Client::new(plan, endpoints, 0, end + FINISH_TIMEOUT)?;
    let (mut afterwards, mut total) = (Vec::new(), Tally::default());
    for _ in 0..RECOVERY_SAMPLES {
        let sent_at = Instant::now();
        if let Err(error) = newcomer.hold_and_finish().await {
            total.errors.push(format!("{error:#}"));
            break;
        }
        afterwards.push(sent_at.elapsed());
        sleep(RECOVERY_PAUSE).await;
    }

    while let Some(tally) = clients.join_next().await {
        let tally = tally??;
        total.succeeded += tally.succeeded;
        total.unanswered += tally.unanswered;
        total.rejections.extend(tally.rejections);
        total.confirmations.extend(tally.confirmations);
        total.errors.extend(tally.errors);
    }
    Ok(SurgeReport {
        ok: total.errors.is_empty(),
        succeeded_per_s: total.succeeded as f64 / plan.duration.as_secs_f64(),
        unanswered: total.unanswered,
        rejection: Percentiles::of(total.rejections),
        confirmation: Percentiles::of(total.confirmations),
        afterwards: Percentiles::of(afterwards),
        failed_clients: total.errors.len(),
        first_error: total.errors.into_iter().next(),
    })
}
