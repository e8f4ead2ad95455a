//! Buyers that use every gateway during faults, and the checker of the history that they record.
//!
//! A buyer holds one seat after another, each with its own idempotency key, and retries with that key until it gets a result. Some
//! buyers stay at their gateway, and others fail over to the next. Watchers read the number of held seats. These properties must
//! hold under any fault:
//!
//! * every acknowledged hold exists, a retry with its key returns the same hold, and the number of held seats equals the number
//!   of holds: none is lost or duplicated;
//! * a read reflects every hold acknowledged before it began, none that began after it ended, and never fewer than an earlier
//!   read: the history of the count is linearizable;
//! * a stale read reflects every hold acknowledged longer ago than the age that it reports.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use reqwest::StatusCode;
use serde_json::{Value, json};

use crate::support::{TIMEOUT, person, short_or_full, text, wait_for};

/// The number of buyers at each gateway. Every second buyer fails over to the next gateway if it gets no response.
const BUYERS_EACH: usize = 4;
/// The pause between two requests of a buyer or watcher. Most tests wait for leases and timeouts, and a crowd at the full
/// pace takes a whole core meanwhile.
const PACE_SHORT: Duration = Duration::from_millis(120);
const PACE_FULL: Duration = Duration::from_millis(40);
/// Slightly longer than the gateway's own timeout.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(6);
/// The query string of a stale read, to be followed by its maximum age.
const STALE: &str = "?read=stale&max_age_ms=";
/// The maximum age of the watchers' stale reads.
const STALE_MS_MAX: u64 = 2_000;
/// The maximum number of holds that are retried in the final check.
const RETRIED_MAX: usize = 150;

async fn pause() {
    tokio::time::sleep(short_or_full(PACE_SHORT, PACE_FULL)).await;
}

/// A request with its idempotency key.
#[derive(Clone, Debug)]
struct HoldRequest {
    number: u64,
    /// When it was first sent.
    begun: Instant,
}

impl HoldRequest {
    fn buyer(&self) -> String {
        person(5_000 + u128::from(self.number)).to_string()
    }

    fn key(&self) -> String {
        format!("hold-{}", self.number)
    }
}

/// An acknowledged hold.
#[derive(Clone, Debug)]
struct Hold {
    hold_request: HoldRequest,
    /// When the successful attempt was sent.
    sent_at: Instant,
    ended: Instant,
    /// The node whose gateway acknowledged the hold.
    node: u64,
    hold_id: String,
    seats: Vec<String>,
}

/// One read of the number of held seats.
#[derive(Clone, Copy, Debug)]
struct HeldCount {
    begun: Instant,
    ended: Instant,
    node: u64,
    held: u64,
    /// For a stale read, the reported bound on its age.
    age: Option<Duration>,
}

/// All responses that the buyers and watchers received.
#[derive(Debug, Default)]
pub(crate) struct History {
    holds: Vec<Hold>,
    reads: Vec<HeldCount>,
    /// The node and the send time of each request that got `unavailable`.
    rejected: Vec<(u64, Instant)>,
    unanswered: Vec<HoldRequest>,
}

impl History {
    /// The number of requests to a node's gateway that were both sent and answered between `from` and `until`.
    pub(crate) fn answered_count(&self, node: u64, from: Instant, until: Instant) -> usize {
        let within = |begun: Instant, ended: Instant| begun > from && ended < until;
        let holds = self.holds.iter().filter(|hold| hold.node == node);
        let reads = self.linearizable_reads().filter(|read| read.node == node);
        holds
            .filter(|hold| within(hold.sent_at, hold.ended))
            .count()
            + reads.filter(|read| within(read.begun, read.ended)).count()
    }

    /// How many holds were acknowledged.
    pub(crate) fn holds(&self) -> u64 {
        self.holds.len() as u64
    }

    /// The longest time between two acknowledged holds.
    pub(crate) fn longest_gap(&self) -> Duration {
        let mut ends: Vec<Instant> = self.holds.iter().map(|hold| hold.ended).collect();
        ends.sort();
        let gaps = ends.windows(2).map(|pair| pair[1] - pair[0]);
        gaps.max().unwrap_or_default()
    }

    fn linearizable_reads(&self) -> impl Iterator<Item = &HeldCount> {
        self.reads.iter().filter(|read| read.age.is_none())
    }

    fn check_reads(&self) {
        let mut begun: Vec<Instant> = self
            .holds
            .iter()
            .map(|hold| hold.hold_request.begun)
            .collect();
        let mut ended: Vec<Instant> = self.holds.iter().map(|hold| hold.ended).collect();
        begun.sort();
        ended.sort();
        for read in &self.reads {
            let known = read.begun - read.age.unwrap_or_default();
            let least = ended.partition_point(|at| *at < known) as u64;
            let most = begun.partition_point(|at| *at < read.ended) as u64;
            assert!(
                (least..=most).contains(&read.held),
                "node {} reported that {} seats are held, but at least {least} and at most {most} were; \
                 stale by {:?}",
                read.node,
                read.held,
                read.age
            );
        }
        let mut by_end: Vec<&HeldCount> = self.linearizable_reads().collect();
        by_end.sort_by_key(|read| read.ended);
        let mut by_begin: Vec<&HeldCount> = self.linearizable_reads().collect();
        by_begin.sort_by_key(|read| read.begun);
        let mut earlier = by_end.iter().peekable();
        let mut most = (0, 0);
        for read in &by_begin {
            while let Some(seen) = earlier.next_if(|seen| seen.ended < read.begun) {
                most = most.max((seen.held, seen.node));
            }
            assert!(
                read.held >= most.0,
                "node {} reported {} after node {} had reported {}",
                read.node,
                read.held,
                most.1,
                most.0
            );
        }
    }
}

struct Shared {
    http: reqwest::Client,
    event_id: String,
    urls: BTreeMap<u64, String>,
    is_over: AtomicBool,
    next: AtomicU64,
    history: Mutex<History>,
}

/// A gateway's response.
enum HoldOutcome {
    Hold { hold_id: String, seats: Vec<String> },
    Unavailable,
    NoResponse,
}

impl Shared {
    fn history(&self) -> std::sync::MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The node after this one.
    fn next_node(&self, node: u64) -> u64 {
        let later = self.urls.range(node + 1..).next();
        let (next, _) = later
            .or_else(|| self.urls.first_key_value())
            .expect("a gateway");
        *next
    }

    async fn request_hold(&self, node: u64, hold_request: &HoldRequest) -> HoldOutcome {
        let sent = self
            .http
            .post(format!(
                "{}/v1/events/{}/holds",
                self.urls[&node], self.event_id
            ))
            .header("x-user-id", hold_request.buyer())
            .header("idempotency-key", hold_request.key())
            .header("content-type", "application/json")
            .body(json!({"quantity": 1, "best_available": true}).to_string())
            .timeout(RESPONSE_TIMEOUT)
            .send();
        let Ok(response) = sent.await else {
            return HoldOutcome::NoResponse;
        };
        let status = response.status();
        let Ok(body) = response.bytes().await else {
            return HoldOutcome::NoResponse;
        };
        let body: Value = serde_json::from_slice(&body).expect("JSON");
        match status {
            StatusCode::CREATED => HoldOutcome::Hold {
                hold_id: text(&body["hold_id"]).to_owned(),
                seats: body["seats"]
                    .as_array()
                    .expect("seats")
                    .iter()
                    .map(|seat| text(seat).to_owned())
                    .collect(),
            },
            StatusCode::SERVICE_UNAVAILABLE => HoldOutcome::Unavailable,
            other => panic!("node {node} answered {other}: {body}"),
        }
    }

    /// Sends the request once, and records the outcome.
    async fn attempt(&self, node: u64, hold_request: &HoldRequest) -> bool {
        let sent_at = Instant::now();
        match self.request_hold(node, hold_request).await {
            HoldOutcome::Hold { hold_id, seats } => {
                let hold = Hold {
                    hold_request: hold_request.clone(),
                    sent_at,
                    ended: Instant::now(),
                    node,
                    hold_id,
                    seats,
                };
                self.history().holds.push(hold);
                true
            }
            HoldOutcome::Unavailable => {
                self.history().rejected.push((node, sent_at));
                false
            }
            HoldOutcome::NoResponse => false,
        }
    }

    async fn read(&self, node: u64, query: &str) {
        let begun = Instant::now();
        if let Some((held, age)) = self.held(node, query).await {
            let seen = HeldCount {
                begun,
                ended: Instant::now(),
                node,
                held,
                age,
            };
            self.history().reads.push(seen);
        }
    }

    /// Reads the number of held seats from a node. A stale read also returns the bound on its age.
    async fn held(&self, node: u64, query: &str) -> Option<(u64, Option<Duration>)> {
        let path = format!("/v1/events/{}/seats{query}", self.event_id);
        let url = format!("{}{path}", self.urls[&node]);
        let sent = self
            .http
            .get(url)
            .header("x-user-id", person(1).to_string())
            .timeout(RESPONSE_TIMEOUT)
            .send();
        let response = sent.await.ok()?;
        if response.status() != StatusCode::OK {
            return None;
        }
        let age = response.headers().get("grid-age-ms").map(|age| {
            let age_ms = age.to_str().ok().and_then(|age| age.parse().ok());
            Duration::from_millis(age_ms.expect("a number"))
        });
        assert_eq!(age.is_some(), query.contains("stale"), "{path}");
        let body = response.bytes().await.ok()?;
        let body: Value = serde_json::from_slice(&body).expect("JSON");
        let sections = body["sections"].as_array().expect("sections").iter();
        let held = sections.filter_map(|section| section["held"].as_u64());
        Some((held.sum(), age))
    }

    async fn buy(self: Arc<Self>, home: u64, fails_over: bool) {
        let mut node = home;
        while !self.is_over.load(Ordering::Relaxed) {
            let hold_request = HoldRequest {
                number: self.next.fetch_add(1, Ordering::Relaxed),
                begun: Instant::now(),
            };
            while !self.attempt(node, &hold_request).await {
                if self.is_over.load(Ordering::Relaxed) {
                    self.history().unanswered.push(hold_request);
                    return;
                }
                if fails_over {
                    node = self.next_node(node);
                }
                pause().await;
            }
            pause().await;
        }
    }

    async fn watch(self: Arc<Self>, node: u64) {
        let stale = format!("{STALE}{STALE_MS_MAX}");
        while !self.is_over.load(Ordering::Relaxed) {
            self.read(node, "").await;
            self.read(node, &stale).await;
            pause().await;
        }
    }
}

/// Buyers and watchers at every gateway.
pub(crate) struct Crowd {
    shared: Arc<Shared>,
    tasks: Vec<tokio::task::JoinHandle<()>>,
}

impl Crowd {
    /// Starts the buyers and watchers. No other client may buy seats of this event.
    pub(crate) fn start(urls: &BTreeMap<u64, String>, event_id: &str) -> Self {
        let http = http_client::plain();
        let shared = Arc::new(Shared {
            http,
            event_id: event_id.to_owned(),
            urls: urls.clone(),
            is_over: AtomicBool::new(false),
            next: AtomicU64::new(0),
            history: Mutex::default(),
        });
        let mut tasks = Vec::new();
        for node in urls.keys() {
            for number in 0..BUYERS_EACH {
                let buying = Arc::clone(&shared).buy(*node, number % 2 == 1);
                tasks.push(tokio::spawn(buying));
            }
            tasks.push(tokio::spawn(Arc::clone(&shared).watch(*node)));
        }
        Self { shared, tasks }
    }

    /// Waits until these nodes' gateways have acknowledged `count` holds that were requested after this call. Returns the time at
    /// which they had.
    pub(crate) async fn await_holds(&self, nodes: &[u64], count: usize) -> Instant {
        let since = Instant::now();
        let first = self.shared.history().holds.len();
        wait_for(
            &format!("{count} holds through nodes {nodes:?}"),
            async || {
                let history = self.shared.history();
                let new = history.holds[first..].iter();
                let made = new
                    .filter(|hold| hold.sent_at > since && nodes.contains(&hold.node))
                    .count();
                (made >= count).then_some(())
            },
        )
        .await;
        Instant::now()
    }

    /// Waits until a node's gateway has rejected a hold that was requested after this call.
    pub(crate) async fn await_rejection(&self, node: u64) {
        let since = Instant::now();
        wait_for(&format!("node {node} refuses"), async || {
            let history = self.shared.history();
            let mut rejected = history.rejected.iter().rev();
            rejected
                .any(|(by, sent_at)| *by == node && *sent_at > since)
                .then_some(())
        })
        .await;
    }

    /// Whether a node answers a stale read with this maximum age.
    pub(crate) async fn serves_stale_read(&self, node: u64, age_max: Duration) -> bool {
        let query = format!("{STALE}{}", age_max.as_millis());
        let answer = self.shared.held(node, &query).await;
        answer.is_some_and(|(_, age)| age <= Some(age_max))
    }

    /// Starts `count` concurrent reads at one node, which may answer them late.
    pub(crate) fn spawn_reads(&mut self, node: u64, count: usize) {
        for _ in 0..count {
            let shared = Arc::clone(&self.shared);
            self.tasks
                .push(tokio::spawn(async move { shared.read(node, "").await }));
        }
    }

    /// Stops all clients, resolves the requests with an unknown outcome, and checks the history. Every gateway must be up again.
    pub(crate) async fn close(self) -> History {
        self.shared.is_over.store(true, Ordering::Relaxed);
        for task in self.tasks {
            task.await.expect("no client panicked");
        }
        let shared = self.shared;
        let unanswered = std::mem::take(&mut shared.history().unanswered);
        let first = *shared.urls.first_key_value().expect("a gateway").0;
        for hold_request in unanswered {
            let mut node = first;
            wait_for("the outcome of an unanswered hold", async || {
                node = shared.next_node(node);
                shared.attempt(node, &hold_request).await.then_some(())
            })
            .await;
        }
        let history = std::mem::take(&mut *shared.history());
        shared.check_holds(&history).await;
        history.check_reads();
        history
    }
}

impl Shared {
    async fn check_holds(&self, history: &History) {
        let ids: BTreeSet<&str> = history.holds.iter().map(|hold| &*hold.hold_id).collect();
        assert_eq!(ids.len(), history.holds.len(), "hold IDs are unique");
        let seats = history.holds.iter().flat_map(|hold| &hold.seats);
        let seats: BTreeSet<&String> = seats.collect();
        assert_eq!(seats.len(), history.holds.len(), "no seat has two holders");
        let first = *self.urls.first_key_value().expect("a gateway").0;
        let counting = wait_for("the seats are counted", async || self.held(first, "").await);
        let (held, _) = counting.await;
        assert_eq!(held, history.holds.len() as u64, "none lost, none twice");
        let step = history.holds.len().div_ceil(RETRIED_MAX).max(1);
        let deadline = Instant::now() + TIMEOUT;
        for hold in history.holds.iter().step_by(step) {
            let mut node = hold.node;
            loop {
                if let HoldOutcome::Hold { hold_id, .. } =
                    self.request_hold(node, &hold.hold_request).await
                {
                    assert_eq!(hold_id, hold.hold_id, "the first reply");
                    break;
                }
                assert!(Instant::now() < deadline, "retrying a hold timed out");
                node = self.next_node(node);
                pause().await;
            }
        }
    }
}
