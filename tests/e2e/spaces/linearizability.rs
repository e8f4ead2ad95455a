//! The checker `porcupine-rs` judges a history of calls to a space, made while leaders are cut off, paused, suspended and killed.
//!
//! A command with an unknown outcome is repeated under its idempotency key until it is answered. It enters the history once, from
//! its first attempt to that answer, so a retry that applies twice is a violation too. Only failed reads are left out.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use grid_core::SlotLayout;
use nix::sys::signal::Signal;
use porcupine_rs::{CheckResult, Model, Operation, check_operations_timeout};
use processing_unit::units::spaces::Key;
use serde_json::{Value, json};
use tokio::time::{Interval, MissedTickBehavior};

use crate::cluster::clocks::FaultyClocks;
use crate::support::caller::{ATTEMPT_TIMEOUT, Caller, create_space, is_transient, next_answer};
use crate::support::link::LinkState;
use crate::support::nodes::{NODES, Nodes};
use crate::support::{Grid, TIMEOUT, person, short_or_full, wait_for};

const SPACE: &str = "registers";
const KEYS: usize = 6;
/// The writers leave out the last key. It is never absent, so an outdated read of it cannot be right by chance.
const CONTENDED_KEYS: usize = KEYS - 1;
const WRITERS: usize = 9;
/// All clients call on this beat. That makes their calls overlap, and bounds the history and so the search.
const BEAT: Duration = Duration::from_millis(20);
/// The calls that must complete before, during and after each fault.
const PROGRESS_CALLS: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Entry {
    value: i64,
    version: u64,
}

#[derive(Clone, Copy, Debug)]
enum Request {
    Read,
    StaleRead,
    Write { if_version: Option<u64> },
    Take,
    Delete,
}

/// A request with its result.
#[derive(Clone, Copy, Debug)]
enum Step {
    Read(Option<Entry>),
    StaleRead(Option<Entry>),
    Written {
        entry: Entry,
        if_version: Option<u64>,
        created: bool,
    },
    Conflict {
        expected: u64,
        found: u64,
    },
    Taken(Option<Entry>),
    Deleted(bool),
}

impl Step {
    const KINDS: usize = 8;

    fn kind(self) -> &'static str {
        match self {
            Self::Read(_) => "reads",
            Self::StaleRead(_) => "stale reads",
            Self::Written {
                if_version: None, ..
            } => "writes",
            Self::Written { .. } => "conditional writes",
            Self::Conflict { .. } => "conflicts",
            Self::Taken(Some(_)) => "takes",
            Self::Taken(None) => "empty takes",
            Self::Deleted(_) => "deletes",
        }
    }

    /// The entry's version afterwards; 0 if it is absent.
    fn version(self) -> u64 {
        match self {
            Self::Read(entry) | Self::StaleRead(entry) => entry.map_or(0, |entry| entry.version),
            Self::Written { entry, .. } => entry.version,
            Self::Conflict { found, .. } => found,
            Self::Taken(_) | Self::Deleted(_) => 0,
        }
    }
}

/// The sequential specification of one key.
#[derive(Clone, Debug)]
struct Register;

impl Model for Register {
    /// The entry, and the highest version so far: a fencing token must also rise across a deletion.
    type State = (Option<Entry>, u64);
    /// The key's number, and the step.
    type Op = (usize, Step);
    type Metadata = ();

    fn partition_operations(history: &[Operation<Self>]) -> Vec<Vec<Operation<Self>>> {
        let mut by_key = vec![Vec::new(); KEYS];
        for operation in history {
            by_key[operation.op.0].push(operation.clone());
        }
        by_key.retain(|operations| !operations.is_empty());
        by_key
    }

    fn init() -> Self::State {
        (None, 0)
    }

    fn step(state: &Self::State, op: &Self::Op) -> (bool, Self::State) {
        let (stored, highest) = *state;
        let version = stored.map_or(0, |entry| entry.version);
        match op.1 {
            Step::Read(entry) | Step::StaleRead(entry) => (entry == stored, *state),
            Step::Written {
                entry,
                if_version,
                created,
            } => {
                let is_legal = if_version.is_none_or(|expected| expected == version)
                    && created == stored.is_none()
                    && entry.version > highest;
                (is_legal, (Some(entry), entry.version))
            }
            Step::Conflict { expected, found } => (found == version && expected != version, *state),
            Step::Taken(entry) => (entry == stored, (None, highest)),
            Step::Deleted(existed) => (existed == stored.is_some(), (None, highest)),
        }
    }
}

fn key_name(key: usize) -> String {
    format!("key-{key}")
}

struct Call {
    key: usize,
    request: Request,
    /// Unique, so it also serves as the message's ID, the idempotency key and the written value.
    time: i64,
}

impl Call {
    fn message(&self) -> Value {
        let (kind, mut data) = match self.request {
            Request::Read => ("space_read", json!({})),
            Request::StaleRead => ("space_read", json!({"stale": true})),
            Request::Write { if_version } => (
                "space_write",
                json!({"value": self.time, "if_version": if_version}),
            ),
            Request::Take => ("space_take", json!({})),
            Request::Delete => ("space_delete", json!({})),
        };
        data["space"] = SPACE.into();
        data["key"] = key_name(self.key).into();
        let mut message = json!({"type": kind, "id": self.time, "data": data});
        if kind != "space_read" {
            message["key"] = self.time.to_string().into();
        }
        message
    }

    /// Returns `None` for an answer that the request must not get.
    fn step(&self, answer: &Value) -> Option<Step> {
        let data = &answer["data"];
        let found = || match data.get("entry")? {
            Value::Null => Some(None),
            entry => Some(Some(Entry {
                value: entry["value"].as_i64()?,
                version: entry["version"].as_u64()?,
            })),
        };
        Some(match self.request {
            Request::Read => Step::Read(found()?),
            Request::StaleRead => Step::StaleRead(found()?),
            Request::Write { if_version } if answer["code"] == "version_conflict" => {
                Step::Conflict {
                    expected: if_version?,
                    found: answer["detail"]["version"].as_u64()?,
                }
            }
            Request::Write { if_version } => Step::Written {
                entry: Entry {
                    value: self.time,
                    version: data["version"].as_u64()?,
                },
                if_version,
                created: data["created"].as_bool()?,
            },
            Request::Take => Step::Taken(found()?),
            Request::Delete => Step::Deleted(data["deleted"].as_bool()?),
        })
    }
}

#[derive(Default)]
struct History {
    /// A logical clock, which orders all calls and returns.
    clock: AtomicI64,
    operations: Mutex<Vec<Operation<Register>>>,
    is_closed: AtomicBool,
}

impl History {
    fn begin(&self, key: usize, request: Request) -> Call {
        let time = self.clock.fetch_add(1, Ordering::SeqCst);
        Call { key, request, time }
    }

    fn record(&self, call: &Call, answer: &Value) -> Step {
        let step = call
            .step(answer)
            .unwrap_or_else(|| panic!("{}: {answer}", call.message()));
        self.operations.lock().expect("no panic").push(Operation {
            client_id: None,
            call_time: call.time,
            return_time: self.clock.fetch_add(1, Ordering::SeqCst),
            op: (call.key, step),
            metadata: None,
        });
        step
    }

    async fn call(&self, caller: &mut Caller, key: usize, request: Request) -> Step {
        let call = self.begin(key, request);
        let answer = caller.call(&call.message()).await;
        self.record(&call, &answer)
    }

    async fn call_each_key(&self, nodes: &Nodes, via: &[u64], request: Request) {
        let calls = (0..KEYS)
            .map(|key| async move { self.call(&mut Caller::new(nodes, via), key, request).await });
        join_all(calls).await;
    }

    async fn await_progress(&self) {
        let count = || self.operations.lock().expect("no panic").len();
        let goal = count() + PROGRESS_CALLS;
        wait_for("calls complete", async || (count() >= goal).then_some(())).await;
    }
}

fn beat() -> Interval {
    let mut beat = tokio::time::interval(BEAT);
    beat.set_missed_tick_behavior(MissedTickBehavior::Skip);
    beat
}

async fn keep_writing(history: Arc<History>, mut caller: Caller, number: usize) {
    let mut random = blake3::hash(&number.to_le_bytes());
    let (mut beat, mut key, mut version) = (beat(), 0, 0);
    while !history.is_closed.load(Ordering::SeqCst) {
        beat.tick().await;
        random = blake3::hash(random.as_bytes());
        let [kind, other_key, ..] = *random.as_bytes();
        let request = match kind % 10 {
            0..=3 => Request::Write {
                if_version: Some(version),
            },
            4 | 5 => Request::Write { if_version: None },
            6 | 7 => Request::Take,
            8 => Request::Delete,
            _ => Request::Read,
        };
        // A conditional write stays with the key whose version the last call returned.
        if !matches!(
            request,
            Request::Write {
                if_version: Some(_)
            }
        ) {
            key = usize::from(other_key) % CONTENDED_KEYS;
        }
        caller.fail_back();
        version = history.call(&mut caller, key, request).await.version();
    }
}

/// Reads at one node, also while that node is cut off.
async fn keep_reading(history: Arc<History>, mut caller: Caller) {
    let (mut beat, mut key) = (beat(), 0);
    while !history.is_closed.load(Ordering::SeqCst) {
        beat.tick().await;
        key = (key + 1) % KEYS;
        let call = history.begin(key, Request::Read);
        if let Some(answer) = caller.attempt(&call.message(), ATTEMPT_TIMEOUT).await {
            history.record(&call, &answer);
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    CutOff,
    Pause,
    Kill,
    OnlySends,
    OnlyReceives,
    /// A pause that the node's monotonic clock, and so its timers, do not show.
    Suspension,
}

/// Strikes the leader of a key's partition, and repairs the fault once the other nodes have overwritten every key.
async fn inject(
    (nodes, clocks): (&mut Nodes, &FaultyClocks),
    history: &History,
    fault: Fault,
    key: usize,
) {
    let id = Key::new(SPACE, &key_name(key)).expect("a valid key").id;
    let partition = SlotLayout::new(4).expect("in range").partition_of(id).0;
    let leader = wait_for("the partition is led", async || {
        nodes.leader(1, partition).await
    })
    .await;
    let others: Vec<u64> = NODES.into_iter().filter(|node| *node != leader).collect();
    // A gateway that is cut off serves stale reads only of a space that it already knows.
    history.call_each_key(nodes, &[leader], Request::Read).await;
    let mut at_leader = Grid::connect_at(nodes.url(leader), person(1)).await;
    println!("{fault:?} of node {leader} at time {:?}", history.clock);
    match fault {
        Fault::Pause | Fault::Suspension => nodes.signal(leader, Signal::SIGSTOP),
        Fault::Kill => nodes.kill(leader),
        Fault::CutOff | Fault::OnlySends | Fault::OnlyReceives => {
            for other in &others {
                if fault != Fault::OnlySends {
                    nodes.set_link(leader, *other, LinkState::Silent);
                }
                if fault != Fault::OnlyReceives {
                    nodes.set_link(*other, leader, LinkState::Silent);
                }
            }
        }
    }
    let struck_at = Instant::now();
    history
        .call_each_key(nodes, &others, Request::Write { if_version: None })
        .await;
    // These reads reach a node whose state is certainly outdated, and which may believe that it still leads.
    let reads: Vec<Call> = (0..2 * KEYS)
        .map(|number| history.begin(number % KEYS, Request::Read))
        .collect();
    let mut messages: Vec<Value> = reads.iter().map(Call::message).collect();
    let batched = messages.split_off(KEYS);
    messages.push(json!({"type": "batch", "id": "all", "calls": batched}));
    for message in &messages {
        at_leader.try_send(message).await;
    }
    if fault == Fault::CutOff {
        history
            .call_each_key(nodes, &[leader], Request::StaleRead)
            .await;
    }
    history.await_progress().await;
    match fault {
        Fault::Pause => nodes.signal(leader, Signal::SIGCONT),
        Fault::Suspension => {
            // A beat is left, because the signal has taken a moment to stop all threads.
            clocks.hide_stop(leader, struck_at.elapsed().saturating_sub(BEAT));
            nodes.signal(leader, Signal::SIGCONT);
        }
        Fault::Kill => nodes.run_node(leader),
        _ => nodes.set_all_links(LinkState::Open),
    }
    for _ in &messages {
        let Some(answer) = next_answer(&mut at_leader).await else {
            break;
        };
        let batched = answer["data"]["answers"].as_array();
        let answers = batched.map_or(std::slice::from_ref(&answer), Vec::as_slice);
        for answer in answers.iter().filter(|answer| !is_transient(answer)) {
            let read = reads.iter().find(|read| answer["id"] == read.time);
            history.record(read.expect("a known ID"), answer);
        }
    }
    nodes.await_ready(leader).await;
    history.call_each_key(nodes, &[leader], Request::Read).await;
    history.await_progress().await;
}

/// Otherwise the history would not cover the reads that a gateway answers from its own node's replica.
async fn await_local_reads(nodes: &Nodes, counter: &str) {
    let http = http_client::plain();
    wait_for(counter, async || {
        for node in NODES {
            let request = http.get(format!("{}/metrics", nodes.url(node)));
            let response = request.send().await.ok()?;
            let text = response.text().await.ok()?;
            let (_, count) = text.split_once(&format!("\n{counter} "))?;
            if !count.starts_with('0') {
                return Some(());
            }
        }
        None
    })
    .await;
}

/// A search that times out fails too. A failure leaves the checker's drawing of the key's history.
fn assert_linearizable(history: &[Operation<Register>]) {
    for of_key in Register::partition_operations(history) {
        let verdict = check_operations_timeout(&of_key, TIMEOUT);
        if verdict != CheckResult::Ok {
            let path = concat!(env!("CARGO_TARGET_TMPDIR"), "/space-history.html");
            let (_, info) = porcupine_rs::check_operations_info_timeout(&of_key, TIMEOUT);
            porcupine_rs::visualize_path(&info, path.as_ref()).expect("written");
            panic!("the verdict is {verdict:?}: see {path}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_space_is_linearizable_under_faults_and_its_stale_reads_are_not() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(clocks) = FaultyClocks::build(folder.path()) else {
        return;
    };
    let quiet = [("RUST_LOG", "info,openraft=warn")];
    let mut nodes = clocks.start_nodes_with(&quiet).await;
    create_space(&nodes, SPACE, &json!({})).await;
    let history = Arc::new(History::default());
    history
        .call_each_key(&nodes, &NODES, Request::Write { if_version: None })
        .await;
    let mut clients = Vec::new();
    for number in 0..WRITERS {
        let caller = Caller::numbered(&nodes, number);
        clients.push(tokio::spawn(keep_writing(
            Arc::clone(&history),
            caller,
            number,
        )));
    }
    for node in NODES {
        let caller = Caller::new(&nodes, &[node]);
        clients.push(tokio::spawn(keep_reading(Arc::clone(&history), caller)));
    }
    history.await_progress().await;
    for counter in ["gateway_direct_reads_total", "gateway_follower_reads_total"] {
        Box::pin(await_local_reads(&nodes, counter)).await;
    }
    let faults = [
        Fault::CutOff,
        Fault::Pause,
        Fault::Kill,
        Fault::OnlySends,
        Fault::OnlyReceives,
        Fault::Suspension,
    ];
    let rounds = short_or_full(3, faults.len() * KEYS);
    for round in 0..rounds {
        Box::pin(inject(
            (&mut nodes, &clocks),
            &history,
            faults[round % faults.len()],
            (round + round / faults.len()) % KEYS,
        ))
        .await;
    }
    history.is_closed.store(true, Ordering::SeqCst);
    for client in clients {
        client.await.expect("every command has its answer");
    }
    history.call_each_key(&nodes, &NODES, Request::Read).await;

    let with_stale_reads = history.operations.lock().expect("no panic").clone();
    let mut counts = BTreeMap::<&str, usize>::new();
    for operation in &with_stale_reads {
        *counts.entry(operation.op.1.kind()).or_default() += 1;
    }
    assert_eq!(
        counts.len(),
        Step::KINDS,
        "every outcome occurs: {counts:?}"
    );
    let mut without = with_stale_reads.clone();
    without.retain(|operation| !matches!(operation.op.1, Step::StaleRead(_)));
    assert_linearizable(&without);
    assert_eq!(
        check_operations_timeout(&with_stale_reads, TIMEOUT),
        CheckResult::Illegal
    );
    println!(
        "MEASURED linearizability: {} calls under {rounds} faults: {counts:?}",
        without.len()
    );
}
