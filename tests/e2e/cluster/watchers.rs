//! Watchers follow an auction and an event while their nodes are killed. A watcher that resumes at another node never goes back in
//! time, misses no event, and receives none twice.
//!
//! Few rounds by default. For fifty, and a minute of faults after them:
//! `TEST_WATCHER_ROUNDS=50 cargo test -p grid-cli --test e2e watchers -- --nocapture`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use grid_core::{Cursor, SlotLayout};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::nodes::leader_in;
use crate::support::{Client, Grid, TIMEOUT, person, short_or_full, sigkill, text, wait_for};

const ROUNDS_VARIABLE: &str = "TEST_WATCHER_ROUNDS";
const ROUNDS_SHORT: u32 = 1;
/// Enough for every combination of victim and next gateway.
const ROUNDS_FULL: u32 = 6;
/// The duration of the final phase of random faults, per round.
const STORM_PER_ROUND: Duration = Duration::from_millis(1_200);
const STORM_WATCHERS: u64 = 8;
/// The longest time that a watcher stays at one gateway.
const STAY_MS_MAX: u64 = 900;
const NODES: u64 = 3;
/// The pause between two bids, and between two purchases.
const PACE: Duration = Duration::from_millis(60);
/// A client tries another gateway after this time without a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
const ROWS: usize = 100;
const SEATS_PER_ROW: usize = 100;

#[derive(Clone, Debug)]
struct Topics {
    auction: String,
    event: String,
}

/// The kind of update that a watcher waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum UpdateKind {
    Bid,
    Seats,
}

/// Deterministic pseudo-random numbers (Knuth's MMIX generator).
struct SeededRandom(u64);

impl SeededRandom {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// Counts the outcomes of resumed subscriptions.
#[derive(Debug, Default)]
struct ResumeCounts {
    replayed: u64,
    with_a_snapshot: u64,
    /// Rejections by gateways that were behind the watcher's cursor.
    rejected: u64,
}

/// One subscriber, and the state built from its messages. A message that contradicts this state fails the test.
struct Watcher {
    user: Uuid,
    topics: Topics,
    epoch: Option<String>,
    /// The last cursor of each topic.
    cursors: BTreeMap<String, Cursor>,
    /// The number of bids according to the latest message.
    bids: u64,
    /// The state of each seat, which only advances: available, held, sold.
    seats: Vec<u8>,
    events: u64,
    resumed: ResumeCounts,
}

fn rank(state: &str) -> u8 {
    match state {
        "available" | "a" => 0,
        "held" | "h" => 1,
        "sold" | "s" => 2,
        other => panic!("no state of a seat: {other}"),
    }
}

/// `A-3-7` is the seventh seat of the third row.
fn seat_index(label: &str) -> usize {
    let mut parts = label.split('-').skip(1);
    let mut number = || -> usize { parts.next().expect("a part").parse().expect("a number") };
    (number() - 1) * SEATS_PER_ROW + number() - 1
}

impl Watcher {
    fn new(user: Uuid, topics: &Topics) -> Self {
        Self {
            user,
            topics: topics.clone(),
            epoch: None,
            cursors: BTreeMap::new(),
            bids: 0,
            seats: vec![0; ROWS * SEATS_PER_ROW],
            events: 0,
            resumed: ResumeCounts::default(),
        }
    }

    /// Connects to a gateway, and resumes from the last cursors. Returns `None` if the gateway is down.
    async fn connect(&mut self, gateway: &str) -> Option<Client> {
        let opening = tokio::time::timeout(RESPONSE_TIMEOUT, Client::open(gateway, self.user));
        let mut client = opening.await.ok()??;
        for (field, id) in [
            ("auction_id", self.topics.auction.clone()),
            ("event_id", self.topics.event.clone()),
        ] {
            let mut subscribe = json!({"type": "subscribe", "id": field});
            subscribe[field] = json!(id);
            if let Some(cursor) = self.cursors.get(&id) {
                subscribe["from"] = cursor.to_string().into();
                subscribe["epoch"] = self.epoch.clone().into();
            }
            client.try_send(&subscribe).await.then_some(())?;
        }
        Some(client)
    }

    /// Processes the next message. Returns `None` if the watcher must switch gateways.
    async fn listen(&mut self, client: &mut Client) -> Option<Option<UpdateKind>> {
        let next = tokio::time::timeout(RESPONSE_TIMEOUT, client.next_text()).await;
        let message: Value = serde_json::from_str(&next.ok()??).expect("JSON");
        self.receive(&message)
    }

    fn receive(&mut self, message: &Value) -> Option<Option<UpdateKind>> {
        let data = &message["data"];
        let kind = text(&message["type"]);
        if let Some(epoch) = message["epoch"].as_str() {
            let known = self.epoch.get_or_insert_with(|| epoch.to_owned());
            assert_eq!(known, epoch, "the grid has one history");
        }
        let update = match kind {
            "snapshot" if message["auction_id"].is_string() => {
                let bids = data["bids"].as_u64().expect("a number");
                assert!(bids >= self.bids, "back from {} bids: {message}", self.bids);
                self.bids = bids;
                self.advance_cursor(message, false);
                None
            }
            "snapshot" => {
                let sections = data["sections"].as_array().expect("sections");
                let states = text(&sections[0]["states"]);
                for place in 0..states.len() {
                    self.seat(place, rank(&states[place..=place]));
                }
                self.advance_cursor(message, false);
                None
            }
            "resumed" => {
                match text(&data["mode"]) {
                    "replayed" => self.resumed.replayed += 1,
                    _ => self.resumed.with_a_snapshot += 1,
                }
                None
            }
            "bid_placed" => {
                self.advance_cursor(message, true);
                // No duplicate and no gap.
                assert_eq!(
                    data["bids"],
                    self.bids + 1,
                    "after {}: {message}",
                    self.bids
                );
                self.bids += 1;
                Some(UpdateKind::Bid)
            }
            "seats_changed" => {
                self.advance_cursor(message, true);
                for seat in data["seats"].as_array().expect("seats") {
                    self.seat(seat_index(text(&seat[0])), rank(text(&seat[1])));
                }
                Some(UpdateKind::Seats)
            }
            "error" => {
                let code = text(&message["code"]);
                assert!(matches!(code, "unavailable" | "overloaded"), "{message}");
                self.resumed.rejected += 1;
                return None;
            }
            "goodbye" => return None,
            _ => None,
        };
        self.events += u64::from(update.is_some());
        Some(update)
    }

    /// The cursor of a topic never goes back, and each event has a later one.
    fn advance_cursor(&mut self, message: &Value, is_event: bool) {
        let id = message["auction_id"]
            .as_str()
            .or(message["event_id"].as_str());
        let id = id.expect("a topic").to_owned();
        let cursor: Cursor = text(&message["cursor"]).parse().expect("a cursor");
        if let Some(before) = self.cursors.insert(id, cursor) {
            let is_later = cursor > before || (cursor == before && !is_event);
            assert!(is_later, "{cursor} after {before}: {message}");
        }
    }

    fn seat(&mut self, place: usize, state: u8) {
        let known = &mut self.seats[place];
        assert!(
            state >= *known,
            "seat {place} went back from {known} to {state}"
        );
        *known = state;
    }

    /// Watches, starting at gateway `from`, until `is_enough` returns true. Returns the last gateway and its open connection.
    async fn watch(
        &mut self,
        gateways: &[String],
        from: usize,
        mut is_enough: impl FnMut(&Self, Option<UpdateKind>) -> bool,
    ) -> (usize, Client) {
        let until = Instant::now() + TIMEOUT;
        for turn in from.. {
            assert!(Instant::now() < until, "watcher {} timed out", self.user);
            let place = turn % gateways.len();
            if let Some(mut client) = self.connect(&gateways[place]).await {
                while let Some(update) = self.listen(&mut client).await {
                    if is_enough(self, update) {
                        return (place, client);
                    }
                }
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        unreachable!("the loop is endless")
    }
}

/// A client that bids and buys continuously, at any gateway that responds.
struct Crowd {
    stop: Arc<AtomicBool>,
    tasks: Vec<tokio::task::JoinHandle<()>>,
    bids: Arc<AtomicU64>,
}

/// Retries a POST with one idempotency key until it succeeds, and returns the response.
async fn post_with_retries(
    http: &reqwest::Client,
    gateways: &[String],
    path: &str,
    user: Uuid,
    body: &Value,
) -> Value {
    let until = Instant::now() + TIMEOUT;
    let key = Uuid::from_u128(user.as_u128() ^ path.len() as u128).to_string();
    for turn in 0.. {
        assert!(Instant::now() < until, "no gateway accepts {path}");
        let sent = http
            .post(format!("{}{path}", gateways[turn % gateways.len()]))
            .header("x-user-id", user.to_string())
            .header("idempotency-key", &key)
            .header("content-type", "application/json")
            .body(body.to_string())
            .timeout(RESPONSE_TIMEOUT)
            .send()
            .await;
        let Ok(response) = sent else { continue };
        let status = response.status();
        let Ok(response) = response.text().await else {
            continue;
        };
        if status.is_success() {
            return serde_json::from_str(&response).expect("JSON");
        }
        assert!(status.is_server_error(), "{path}: {status} {response}");
        tokio::time::sleep(PACE).await;
    }
    unreachable!("the loop is endless")
}

impl Crowd {
    fn start(gateways: &[String], topics: &Topics) -> Self {
        let (stop, bids) = (
            Arc::new(AtomicBool::new(false)),
            Arc::new(AtomicU64::new(0)),
        );
        let http = http_client::plain();
        let bidding = {
            let (http, gateways, topics) = (http.clone(), gateways.to_owned(), topics.clone());
            let (stop, bids) = (Arc::clone(&stop), Arc::clone(&bids));
            async move {
                let path = format!("/v1/auctions/{}/bids", topics.auction);
                while !stop.load(Ordering::Relaxed) {
                    let number = bids.load(Ordering::Relaxed) + 1;
                    let bid = json!({"amount": format!("{number}.00")});
                    post_with_retries(
                        &http,
                        &gateways,
                        &path,
                        person(100_000 + u128::from(number)),
                        &bid,
                    )
                    .await;
                    bids.store(number, Ordering::Relaxed);
                    tokio::time::sleep(PACE).await;
                }
            }
        };
        let buying = {
            let (gateways, topics, stop) = (gateways.to_owned(), topics.clone(), Arc::clone(&stop));
            async move {
                let holds = format!("/v1/events/{}/holds", topics.event);
                for buyer in 500_000.. {
                    if stop.load(Ordering::Relaxed) {
                        return;
                    }
                    let seat_request = json!({"quantity": 1, "best_available": true});
                    let hold =
                        post_with_retries(&http, &gateways, &holds, person(buyer), &seat_request)
                            .await;
                    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
                    let payment = json!({"payment_reference": "card"});
                    post_with_retries(&http, &gateways, &confirm, person(buyer), &payment).await;
                    tokio::time::sleep(PACE).await;
                }
            }
        };
        let tasks = vec![tokio::spawn(bidding), tokio::spawn(buying)];
        Self { stop, tasks, bids }
    }

    /// Waits for a bid that was sent after this call. The next one may be in flight already.
    async fn await_new_bid(&self) {
        let wanted = self.bids.load(Ordering::Relaxed) + 2;
        wait_for("a new bid", async || {
            (self.bids.load(Ordering::Relaxed) >= wanted).then_some(())
        })
        .await;
    }

    /// Stops after the requests in flight, and returns the number of bids.
    async fn finish(self) -> u64 {
        self.stop.store(true, Ordering::Relaxed);
        for task in self.tasks {
            task.await.expect("the crowd's requests succeed");
        }
        self.bids.load(Ordering::Relaxed)
    }
}

async fn open(grid: &Grid) -> Topics {
    let auction = json!({
        "item": {"name": "Clock"}, "currency": "EUR", "starting_price": "1.00",
        "start_time": "2020-01-01T00:00:00Z",
        "end_time": (jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24)).to_string(),
    });
    let auction = grid.post("/v1/auctions", person(0), auction).await;
    let rows: Vec<Value> = (1..=ROWS)
        .map(|row| json!({"name": row.to_string(), "seats": SEATS_PER_ROW}))
        .collect();
    let event = json!({
        "name": "Concert", "currency": "EUR", "max_seats_per_buyer": 8, "hold_seconds": 3_600,
        "starts_at": "2099-01-01T00:00:00Z", "on_sale_at": "2020-01-01T00:00:00Z",
        "sections": [{"name": "A", "price": "50.00", "rows": rows}],
    });
    let event = grid.post("/v1/events", person(0), event).await;
    Topics {
        auction: text(&auction["auction_id"]).to_owned(),
        event: text(&event["event_id"]).to_owned(),
    }
}

async fn is_ready(gateway: &str) -> bool {
    let request = http_client::plain().get(format!("{gateway}/ready")).send();
    let response = tokio::time::timeout(RESPONSE_TIMEOUT, request).await;
    matches!(response, Ok(Ok(response)) if response.status().is_success())
}

/// Waits until the node serves from a process other than `before`.
async fn await_restart(grid: &Grid, node: u64, before: i32) {
    let gateway = grid.gateway(node as usize - 1);
    wait_for("the node is back", async || {
        (grid.node_pid(node) != before && is_ready(gateway).await).then_some(())
    })
    .await;
}

/// The leader of the watched entity's partition, which emits its events before the followers do.
async fn leader(grid: &Grid, watched: &str) -> u64 {
    let id: Uuid = watched.parse().expect("an id");
    let partition = SlotLayout::new(4).expect("in range").partition_of(id).0;
    wait_for("the partition is led", async || {
        leader_in(&grid.run(&["status"]).json, partition)
    })
    .await
}

/// Kills the node that has just delivered an event, and resumes the watcher at another one at once. Returns the outcomes of the
/// resumed subscriptions.
async fn rounds(
    grid: &Grid,
    gateways: &[String],
    topics: &Topics,
    update: UpdateKind,
    rounds: u32,
) -> ResumeCounts {
    let mut watcher = Watcher::new(person(1), topics);
    let watched = match update {
        UpdateKind::Bid => &topics.auction,
        UpdateKind::Seats => &topics.event,
    };
    for round in 0..rounds {
        let leader = leader(grid, watched).await;
        // Every third round uses a follower.
        let node = if round % 3 == 2 {
            leader % NODES + 1
        } else {
            leader
        };
        let from = node as usize - 1;
        let mut seen = 0;
        let is_done = |_: &Watcher, received: Option<UpdateKind>| {
            seen += u32::from(received == Some(update));
            // By then the watcher has caught up, and receives live events.
            seen > 2 + round % 4
        };
        let (place, client) = watcher.watch(gateways, from, is_done).await;
        let victim = place as u64 + 1;
        let pid = grid.node_pid(victim);
        sigkill(pid);
        drop(client);
        let next = place + 1 + round as usize % 2;
        let is_done = |_: &Watcher, received: Option<UpdateKind>| received == Some(update);
        drop(watcher.watch(gateways, next, is_done).await);
        await_restart(grid, victim, pid).await;
    }
    watcher.resumed
}

/// Watchers switch gateways at random while nodes are killed, stopped and paused.
async fn storm(
    grid: &Grid,
    gateways: &[String],
    topics: &Topics,
    crowd: &Crowd,
    duration: Duration,
) -> (Vec<Watcher>, u64) {
    let until = Instant::now() + duration;
    let is_over = Arc::new(AtomicBool::new(false));
    let watching: Vec<_> = (0..STORM_WATCHERS)
        .map(|number| {
            let (gateways, topics) = (gateways.to_owned(), topics.clone());
            let is_over = Arc::clone(&is_over);
            tokio::spawn(async move {
                let mut random = SeededRandom(number);
                let mut watcher = Watcher::new(person(10 + u128::from(number)), &topics);
                while !is_over.load(Ordering::Relaxed) {
                    let from = random.below(NODES) as usize;
                    let leaves = Instant::now() + Duration::from_millis(random.below(STAY_MS_MAX));
                    let is_done = |_: &Watcher, _: Option<UpdateKind>| Instant::now() > leaves;
                    // The connection is dropped at an arbitrary point of the stream.
                    drop(watcher.watch(&gateways, from, is_done).await);
                }
                watcher
            })
        })
        .collect();
    let (mut random, mut faults) = (SeededRandom(7), 0);
    while faults == 0 || Instant::now() < until {
        let node = random.below(NODES) + 1;
        let pid = grid.node_pid(node);
        let signal = |signal: Signal| {
            // The process may still be exiting after the last fault.
            let _ = kill(Pid::from_raw(pid), signal);
        };
        match random.below(3) {
            0 => signal(Signal::SIGKILL),
            1 => signal(Signal::SIGTERM),
            _ => {
                signal(Signal::SIGSTOP);
                tokio::time::sleep(Duration::from_millis(random.below(2_000))).await;
                signal(Signal::SIGCONT);
            }
        }
        faults += 1;
        crowd.await_new_bid().await;
        wait_for("the node serves", async || {
            is_ready(&gateways[node as usize - 1]).await.then_some(())
        })
        .await;
    }
    is_over.store(true, Ordering::Relaxed);
    let mut watchers = Vec::new();
    for task in watching {
        watchers.push(task.await.expect("no watcher went back in time"));
    }
    (watchers, faults)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watchers_of_killed_nodes_resume_elsewhere_without_gaps_or_repeats() {
    let usual = short_or_full(ROUNDS_SHORT, ROUNDS_FULL);
    let count =
        std::env::var(ROUNDS_VARIABLE).map_or(usual, |text| text.parse().expect("a number"));
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database"]);
    let gateways: Vec<String> = (0..NODES as usize)
        .map(|place| grid.gateway(place).to_owned())
        .collect();
    let topics = open(&grid).await;
    let crowd = Crowd::start(&gateways, &topics);
    for update in [UpdateKind::Bid, UpdateKind::Seats] {
        let resumed = rounds(&grid, &gateways, &topics, update, count).await;
        println!("MEASURED {count} nodes killed after {update:?}: {resumed:?}");
    }
    let (watchers, faults) =
        storm(&grid, &gateways, &topics, &crowd, count * STORM_PER_ROUND).await;

    // In the end, every watcher has received every event.
    let bids = crowd.finish().await;
    let path = format!("/v1/events/{}/seats/A", topics.event);
    let states = grid.get(&path, person(0)).await["states"].clone();
    let states: Vec<u8> = text(&states)
        .chars()
        .map(|state| rank(&state.to_string()))
        .collect();
    let (mut events, mut resumed) = (0, 0);
    for (place, mut watcher) in watchers.into_iter().enumerate() {
        let knows_all = |current: &Watcher, _: Option<UpdateKind>| {
            current.bids == bids && current.seats == states
        };
        drop(watcher.watch(&gateways, place, knows_all).await);
        events += watcher.events;
        resumed += watcher.resumed.replayed + watcher.resumed.with_a_snapshot;
    }
    println!(
        "MEASURED {faults} faults in {:?}: {STORM_WATCHERS} watchers resumed {resumed} times and received {events} \
         events of {bids} bids",
        count * STORM_PER_ROUND
    );
    grid.stop().await;
}
