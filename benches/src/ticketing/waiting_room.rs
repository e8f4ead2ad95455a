//! `grid load rush`: many users join a waiting room at once, and those admitted buy seats.
//!
//! ```text
//!   arrivals on a fixed schedule  ──► POST …/queue ──► number, pseudonym
//!   the marker shows who is next  ──► GET …/queue ──► pass ──► POST …/holds ──► …/confirm
//!   afterwards: no number is missing, the order matches the lottery, no seat has two tickets
//! ```
//!
//! This is an open loop: an arrival's latency is measured from its scheduled time, and admitted users buy immediately, while
//! others are still arriving. One process may not be allowed 50,000 sockets, so users share HTTP connections and each request
//! names its user. Live queue positions over WebSockets are measured elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;
use hyper::{Method, Request};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use uuid::Uuid;

use crate::api::Api;
use crate::draw::{self, WaitingRoomStatus};
use crate::harness::fault::Fault;
use crate::harness::http_pool::HttpPool;
use crate::harness::identity;
use crate::harness::seeded_rng::SeededRng;
use crate::output::Output;

/// The most concurrent buyers; further admitted users wait.
const BUYING_MAX: usize = 2_000;
/// The interval for polling the waiting room's admission marker.
const POLL_PAUSE: Duration = Duration::from_millis(200);
const RETRY_PAUSE: Duration = Duration::from_millis(50);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long one request is retried.
const REQUEST_DEADLINE: Duration = Duration::from_secs(60);
/// The run fails if no user is admitted for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Debug)]
pub(crate) struct CrowdPlan {
    /// The gateways, used round-robin.
    pub(crate) gateways: Vec<String>,
    /// The event, which has a waiting room.
    pub(crate) event_id: Uuid,
    /// The number of users.
    pub(crate) arrivals: usize,
    /// How long they take to arrive.
    pub(crate) over: Duration,
    /// The number of HTTP connections, which limits the concurrent joins.
    pub(crate) connections: usize,
    /// Makes the user IDs differ between runs.
    pub(crate) seed: u64,
    /// A node to kill meanwhile.
    pub(crate) fault: Option<Arc<Fault>>,
}

/// A user's place in the queue, as the gateway returned it.
#[derive(Clone, Debug, Deserialize)]
struct QueuePlace {
    number: u32,
    pseudonym: String,
    state: String,
    pass: Option<String>,
}

#[derive(Debug, Deserialize)]
struct HoldResponse {
    hold_id: Uuid,
}

#[derive(Debug, Deserialize)]
struct Bought {
    tickets: Vec<Ticket>,
}

#[derive(Debug, Deserialize)]
struct Ticket {
    seat: String,
}

#[derive(Debug, Default)]
pub(crate) struct CrowdStats {
    /// How long joining took, from its time in the schedule, in microseconds.
    pub(crate) joins_us: Vec<u64>,
    /// How long holding took for those who were admitted, in microseconds.
    pub(crate) holds_us: Vec<u64>,
    /// The seats of the acknowledged tickets.
    seats: Vec<String>,
    /// Users whose request never got a response.
    pub(crate) unanswered: u64,
    /// Admitted users who were rejected, by code.
    pub(crate) refused: BTreeMap<String, u64>,
}

#[derive(Debug)]
struct Crowd {
    pool: HttpPool,
    turn: AtomicUsize,
    queue: String,
    holds: String,
    retries: AtomicU64,
    figures: Mutex<CrowdStats>,
    /// The users by queue number, as far as their joins have been acknowledged.
    people: Mutex<BTreeMap<u32, Uuid>>,
    /// Whether all joins have completed.
    have_all_joined: AtomicBool,
}

/// The reason why a request did not succeed.
#[derive(Debug)]
enum RequestError {
    /// The grid rejected it with this code.
    Rejected(String),
    /// No gateway responded in time.
    TimedOut,
}

impl Crowd {
    fn figures(&self) -> MutexGuard<'_, CrowdStats> {
        self.figures.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn people(&self) -> MutexGuard<'_, BTreeMap<u32, Uuid>> {
        self.people.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Tries one gateway after another until the response is final. The idempotency key `key` makes the retries safe.
    async fn request<T: serde::de::DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        user: Uuid,
        body: Option<Value>,
        key: &str,
    ) -> Result<T, RequestError> {
        let started = Instant::now();
        let body = body.map_or_else(Bytes::new, |body| body.to_string().into());
        while started.elapsed() < REQUEST_DEADLINE {
            let turn = self.turn.fetch_add(1, Ordering::Relaxed);
            let (name, value) = identity::header(user);
            let request = Request::builder()
                .method(method.clone())
                .uri(path)
                .header(name, value)
                .header("idempotency-key", key)
                .header("content-type", "application/json");
            let attempt = self.pool.request(turn, request, body.clone());
            match tokio::time::timeout(ATTEMPT_TIMEOUT, attempt).await {
                Ok(Ok((200..=299, bytes))) => {
                    if let Ok(value) = serde_json::from_slice(&bytes) {
                        return Ok(value);
                    }
                }
                Ok(Ok((400..=428 | 430..=499, bytes))) => {
                    let problem: Value = serde_json::from_slice(&bytes).unwrap_or_default();
                    let code = problem["code"].as_str().unwrap_or("unknown");
                    return Err(RequestError::Rejected(code.to_owned()));
                }
                _ => {}
            }
            self.retries.fetch_add(1, Ordering::Relaxed);
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        Err(RequestError::TimedOut)
    }

    async fn join(&self, user: Uuid, due: Instant) -> Option<QueuePlace> {
        tokio::time::sleep_until(due.into()).await;
        let joined: Result<QueuePlace, _> = self
            .request(Method::POST, &self.queue, user, None, "join")
            .await;
        if let Ok(place) = &joined {
            self.people().insert(place.number, user);
        }
        let mut figures = self.figures();
        match joined {
            Ok(place) => {
                figures.joins_us.push(micros(due.elapsed()));
                Some(place)
            }
            Err(error) => {
                figures.count_error(error);
                None
            }
        }
    }

    /// An admitted user gets the pass, holds the best seat, and pays.
    async fn buy(&self, user: Uuid) {
        if let Err(error) = self.try_to_buy(user).await {
            self.figures().count_error(error);
        }
    }

    async fn try_to_buy(&self, user: Uuid) -> Result<(), RequestError> {
        let place: QueuePlace = self
            .request(Method::GET, &self.queue, user, None, "look")
            .await?;
        let Some(pass) = place.pass else {
            return Err(RequestError::Rejected(format!(
                "not_admitted_{}",
                place.state
            )));
        };
        let body = json!({"quantity": 1, "best_available": true, "pass": pass});
        let started = Instant::now();
        let held: HoldResponse = self
            .request(Method::POST, &self.holds, user, Some(body), "hold")
            .await?;
        let took_us = micros(started.elapsed());
        self.figures().holds_us.push(took_us);
        let path = format!("{}/{}/confirm", self.holds, held.hold_id);
        let body = json!({"payment_reference": "rush"});
        let bought: Bought = self
            .request(Method::POST, &path, user, Some(body), "confirm")
            .await?;
        let seats = bought.tickets.into_iter().map(|ticket| ticket.seat);
        self.figures().seats.extend(seats);
        Ok(())
    }
}

impl CrowdStats {
    fn count_error(&mut self, error: RequestError) {
        match error {
            RequestError::Rejected(code) => *self.refused.entry(code).or_default() += 1,
            RequestError::TimedOut => self.unanswered += 1,
        }
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

/// A percentile in milliseconds; 0 if there are no samples.
pub(crate) fn percentile_ms(times_us: &mut [u64], percent: usize) -> f64 {
    times_us.sort_unstable();
    let place = (times_us.len() * percent).div_ceil(100).max(1) - 1;
    times_us
        .get(place)
        .map_or(0.0, |time_us| *time_us as f64 / 1_000.0)
}

/// Runs the arrivals and the purchases, then checks the result.
pub(crate) async fn run(output: Output, plan: &CrowdPlan, api: &Api) -> anyhow::Result<Value> {
    let crowd = Arc::new(Crowd {
        pool: HttpPool::new(&plan.gateways)?,
        turn: AtomicUsize::new(0),
        queue: format!("/v1/events/{}/queue", plan.event_id),
        holds: format!("/v1/events/{}/holds", plan.event_id),
        retries: AtomicU64::new(0),
        figures: Mutex::default(),
        people: Mutex::default(),
        have_all_joined: AtomicBool::new(false),
    });
    let mut sequence = SeededRng::new(plan.seed);
    let people: Arc<Vec<Uuid>> = Arc::new((0..plan.arrivals).map(|_| sequence.uuid()).collect());
    let start = Instant::now();
    let event = plan.event_id.to_string();
    let injecting = async {
        match &plan.fault {
            Some(fault) => fault.inject(start).await,
            None => Ok(()),
        }
    };
    let arriving = async {
        let joined = arrive(output, plan, &crowd, &people, start).await?;
        crowd.have_all_joined.store(true, Ordering::Relaxed);
        Ok((joined, start.elapsed().as_secs_f64()))
    };
    let purchases = run_purchases(api, &event, &crowd);
    let ((), (joined, arrived_s), served) = tokio::try_join!(injecting, arriving, purchases)?;
    let room = WaitingRoomStatus::read(api, &event).await?;
    let rows = draw::read_early_entries(api, &event).await?;
    let proof = draw::verify(&room, &rows)?;
    let checks = check(api, &event, &crowd, &joined, &room, &rows).await?;
    let mut figures = std::mem::take(&mut *crowd.figures());
    let p99_hold_ms = percentile_ms(&mut figures.holds_us, 99);
    let is_ok = proof.ok && checks.values().all(|count| *count == 0) && figures.unanswered == 0;
    Ok(json!({
        "ok": is_ok,
        "event_id": plan.event_id,
        "way": "HTTP, each request naming its own person; no WebSockets",
        "connections": plan.connections,
        "arrivals": plan.arrivals,
        "over_s": plan.over.as_secs_f64(),
        "arrived_s": arrived_s,
        "joined": figures.joins_us.len(),
        "join_p50_ms": percentile_ms(&mut figures.joins_us, 50),
        "join_p99_ms": percentile_ms(&mut figures.joins_us, 99),
        "early": room.early,
        "admitted": room.admitted,
        "served_s": served.as_secs_f64(),
        "held": figures.holds_us.len(),
        "hold_p50_ms": percentile_ms(&mut figures.holds_us, 50),
        "hold_p99_ms": p99_hold_ms,
        "hold_p99_goal_ms": 100,
        "hold_p99_reached": p99_hold_ms < 100.0,
        "sold": figures.seats.len(),
        "unsold": room.unsold,
        "retries": crowd.retries.load(Ordering::Relaxed),
        "unanswered": figures.unanswered,
        "refused": figures.refused,
        "order": proof,
        "check": checks,
        "killed": plan.fault.as_ref().and_then(|fault| fault.killed()),
    }))
}

/// All users join on schedule. Returns their places in the queue, by user index.
async fn arrive(
    output: Output,
    plan: &CrowdPlan,
    crowd: &Arc<Crowd>,
    people: &Arc<Vec<Uuid>>,
    start: Instant,
) -> anyhow::Result<Vec<Option<QueuePlace>>> {
    let bar = output.bar(plan.arrivals as u64, "arrivals");
    let mut tasks = JoinSet::new();
    for lane in 0..plan.connections.min(plan.arrivals) {
        let (crowd, people, bar) = (Arc::clone(crowd), Arc::clone(people), bar.clone());
        let (step, over) = (plan.connections, plan.over);
        tasks.spawn(async move {
            let mut places = Vec::new();
            for number in (lane..people.len()).step_by(step) {
                let due = start + over.mul_f64(number as f64 / people.len() as f64);
                places.push((number, crowd.join(people[number], due).await));
                bar.inc(1);
            }
            places
        });
    }
    let mut joined = vec![None; people.len()];
    while let Some(lane) = tasks.join_next().await {
        for (number, place) in lane? {
            joined[number] = place;
        }
    }
    bar.finish_and_clear();
    Ok(joined)
}

/// Starts a purchase for each admitted user, until the seats are sold or the queue is empty. Returns the elapsed time.
async fn run_purchases(api: &Api, event: &str, crowd: &Arc<Crowd>) -> anyhow::Result<Duration> {
    let started = Instant::now();
    let mut drawn: Option<Vec<u32>> = None;
    let mut next = 0;
    let mut last_progress = Instant::now();
    let buying_slots = Arc::new(Semaphore::new(BUYING_MAX));
    let mut buying = JoinSet::new();
    loop {
        let have_all_joined = crowd.have_all_joined.load(Ordering::Relaxed);
        let room = WaitingRoomStatus::read(api, event).await?;
        if drawn.is_none() && room.phase == "open" {
            drawn = Some(drawn_order(api, event, &room).await?);
        }
        while let Some(drawn) = &drawn
            && next < room.next_rank
        {
            // Users who arrived after the lottery are admitted in order of arrival.
            let number = drawn.get(next as usize).copied().unwrap_or(next);
            let user = crowd.people().get(&number).copied();
            if let Some(user) = user {
                let permit = Arc::clone(&buying_slots).acquire_owned().await?;
                let crowd = Arc::clone(crowd);
                buying.spawn(async move {
                    crowd.buy(user).await;
                    drop(permit);
                });
            } else if !have_all_joined {
                // The response to this user's join has not arrived yet.
                break;
            }
            next += 1;
            last_progress = Instant::now();
        }
        while buying.try_join_next().is_some() {}
        let is_over = room.unsold == 0 || have_all_joined && room.waiting == 0;
        if is_over && buying.is_empty() {
            return Ok(started.elapsed());
        }
        anyhow::ensure!(
            last_progress.elapsed() < STALL_TIMEOUT,
            "the waiting room has stopped admitting users"
        );
        tokio::time::sleep(POLL_PAUSE).await;
    }
}

/// The queue numbers of the lottery's participants, in the order that was drawn.
async fn drawn_order(api: &Api, event: &str, room: &WaitingRoomStatus) -> anyhow::Result<Vec<u32>> {
    let mut numbers = vec![0; room.early as usize];
    for row in draw::read_early_entries(api, event).await? {
        if let Some(place) = row.rank.and_then(|rank| numbers.get_mut(rank as usize)) {
            *place = row.number;
        }
    }
    Ok(numbers)
}

/// Counts the violations of each kind; all are 0 in a correct run.
async fn check(
    api: &Api,
    event: &str,
    crowd: &Crowd,
    joined: &[Option<QueuePlace>],
    room: &WaitingRoomStatus,
    rows: &[draw::EarlyEntry],
) -> anyhow::Result<BTreeMap<&'static str, usize>> {
    let mut numbers = BTreeSet::new();
    let (mut lost, mut given_twice) = (0, 0);
    for place in joined.iter().flatten() {
        given_twice += usize::from(!numbers.insert(place.number));
        let is_there = match rows.get(place.number as usize) {
            Some(row) => row.pseudonym == place.pseudonym,
            None => place.number < room.entries,
        };
        lost += usize::from(!is_there);
    }
    let tickets: Vec<Ticket> = api.list(&format!("/v1/events/{event}/tickets")).await?;
    let mut listed = BTreeSet::new();
    let twice = tickets
        .iter()
        .filter(|ticket| !listed.insert(ticket.seat.as_str()))
        .count();
    let figures = crowd.figures();
    let mut acknowledged = BTreeSet::new();
    let acknowledged_twice = figures
        .seats
        .iter()
        .filter(|seat| !acknowledged.insert(seat.as_str()))
        .count();
    let missing = acknowledged
        .iter()
        .filter(|seat| !listed.contains(**seat))
        .count();
    Ok([
        ("places_lost", lost),
        ("places_given_twice", given_twice),
        (
            "never_joined",
            joined.iter().filter(|place| place.is_none()).count(),
        ),
        ("seats_sold_twice", twice + acknowledged_twice),
        ("acknowledged_but_missing", missing),
    ]
    .into_iter()
    .collect())
}

#[cfg(test)]
mod tests {
    use super::percentile_ms;

    #[test]
    fn percentiles_use_the_nearest_rank() {
        let mut times: Vec<u64> = (1..=200).rev().map(|ms| ms * 1_000).collect();
        assert_eq!(percentile_ms(&mut times, 99), 198.0);
        assert_eq!(percentile_ms(&mut times, 50), 100.0);
        assert_eq!(percentile_ms(&mut [7_000], 99), 7.0);
        assert_eq!(percentile_ms(&mut [], 99), 0.0);
    }
}
