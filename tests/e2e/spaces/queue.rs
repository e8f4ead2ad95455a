//! A space as a job queue, while workers and leaders are killed and a watcher keeps a copy.
//!
//! A worker is a task with its own connection. If it is killed while its acknowledgement is under way, its successor repeats that
//! request under the same idempotency key. So the test knows the outcome of every acknowledgement.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::support::caller::{Caller, create_space};
use crate::support::nodes::{NODES, Nodes};
use crate::support::{short_or_full, text, wait_for};

const SPACE: &str = "jobs";
const LEASE_MS: u64 = 2_000;
const WRITES_PER_BATCH: usize = 100;
/// One job in this many crashes its first worker.
const CRASH_EVERY: usize = 97;
/// One job in this many leaves a result, so that the copy is not compared with an empty space.
const RESULT_EVERY: usize = 5;

#[derive(Clone, Copy, Debug)]
struct Lease {
    job: usize,
    version: u64,
}

impl Lease {
    fn ack(self) -> Value {
        let Self { job, version } = self;
        let data = json!({"space": SPACE, "key": format!("job/{job}"), "version": version});
        json!({"type": "space_ack", "id": 1, "key": format!("ack-{job}-{version}"), "data": data})
    }
}

/// The observations of the workers and the watcher.
#[derive(Default)]
struct Ledger {
    takes: u64,
    /// Each job that a worker got, with the number of that delivery.
    deliveries: BTreeSet<(usize, u64)>,
    acknowledged: BTreeSet<usize>,
    /// The acknowledgements without an answer, by worker.
    under_way: BTreeMap<usize, Lease>,
    /// The leases of crashed workers, by job.
    abandoned: BTreeMap<usize, Lease>,
    late_acks_rejected: usize,
    copy: BTreeMap<String, Value>,
    is_synced: bool,
    subscriptions: usize,
    snapshots: usize,
}

#[derive(Clone, Default)]
struct SharedLedger(Arc<Mutex<Ledger>>);

impl SharedLedger {
    fn lock(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().expect("no task has failed")
    }

    fn next_take(&self) -> Value {
        let mut ledger = self.lock();
        ledger.takes += 1;
        let data = json!({"space": SPACE, "where": {"status": "open"}, "lease_ms": LEASE_MS, "wait_ms": 500});
        json!({"type": "space_take", "id": 1, "key": format!("take-{}", ledger.takes), "data": data})
    }

    async fn await_acknowledged(&self, count: usize) {
        wait_for(&format!("{count} jobs are acknowledged"), async || {
            (self.lock().acknowledged.len() >= count).then_some(())
        })
        .await;
    }
}

async fn produce(producer: &mut Caller, jobs: Range<usize>) {
    let write = |job: usize| {
        let (key, value) = (format!("job/{job}"), json!({"status": "open", "job": job}));
        json!({"type": "space_write", "id": job, "key": key, "data": {"space": SPACE, "key": key, "value": value}})
    };
    let writes: Vec<Value> = jobs.map(write).collect();
    for calls in writes.chunks(WRITES_PER_BATCH) {
        let reply = producer
            .done(&json!({"type": "batch", "id": 1, "calls": calls}))
            .await;
        for answer in reply["answers"].as_array().expect("a list") {
            assert_eq!(answer["data"]["created"], true, "{answer}");
        }
    }
}

async fn finish_ack(ledger: &SharedLedger, caller: &mut Caller, worker: usize) {
    let Some(lease) = ledger.lock().under_way.get(&worker).copied() else {
        return;
    };
    let answer = caller.call(&lease.ack()).await;
    let mut ledger = ledger.lock();
    ledger.under_way.remove(&worker);
    if answer["code"] != "lease_lost" {
        assert_eq!(answer["data"]["deleted"], true, "{answer}");
        assert!(
            ledger.acknowledged.insert(lease.job),
            "acknowledged twice: {lease:?}"
        );
    }
}

async fn work(ledger: SharedLedger, mut caller: Caller, worker: usize) {
    loop {
        finish_ack(&ledger, &mut caller, worker).await;
        let reply = caller.done(&ledger.next_take()).await;
        let entry = &reply["entry"];
        if entry.is_null() {
            continue;
        }
        let job = entry["value"]["job"].as_u64().expect("a job") as usize;
        let version = entry["version"].as_u64().expect("a version");
        let delivery = entry["deliveries"].as_u64().expect("a count");
        let lease = Lease { job, version };
        assert!(
            ledger.lock().deliveries.insert((job, delivery)),
            "two workers got {entry}"
        );
        if delivery == 1 && job.is_multiple_of(CRASH_EVERY) {
            ledger.lock().abandoned.insert(job, lease);
            caller.fail_over();
            continue;
        }
        // The crashed worker's acknowledgement arrives after all, while this worker has the job.
        let abandoned = ledger.lock().abandoned.remove(&job);
        if let Some(old) = abandoned {
            let answer = caller.call(&old.ack()).await;
            assert_eq!(
                answer["code"], "lease_lost",
                "{old:?} after {lease:?}: {answer}"
            );
            ledger.lock().late_acks_rejected += 1;
        }
        if job.is_multiple_of(RESULT_EVERY) {
            let value = json!({"status": "done", "worker": worker});
            let data = json!({"space": SPACE, "key": format!("result/{job}"), "value": value});
            let key = format!("result-{job}-{version}");
            caller
                .done(&json!({"type": "space_write", "id": 1, "key": key, "data": data}))
                .await;
        }
        ledger.lock().under_way.insert(worker, lease);
    }
}

/// Keeps a copy of the space, and resumes at the next gateway when its own dies.
async fn watch(ledger: SharedLedger, mut caller: Caller) {
    let mut cursor: Option<String> = None;
    loop {
        let mut subscribe = json!({"type": "subscribe", "id": 1, "topic": "space", "space": SPACE});
        if let Some(from) = &cursor {
            subscribe["from"] = from.as_str().into();
        }
        caller.done(&subscribe).await;
        ledger.lock().subscriptions += 1;
        while let Some(message) = caller.next_message().await {
            let mut ledger = ledger.lock();
            assert_ne!(message["type"], "space_ended", "{message}");
            if message["type"] != "space_changes" {
                continue;
            }
            if message["data"]["reset"] == true {
                ledger.copy.clear();
                ledger.snapshots += 1;
                cursor = None;
            }
            for change in message["data"]["changes"].as_array().expect("a list") {
                let key = text(&change["key"]);
                match change.get("removed") {
                    Some(_) => ledger.copy.remove(key),
                    None => ledger.copy.insert(key.to_owned(), change.clone()),
                };
            }
            ledger.is_synced = message["data"]["synced"] == true;
            cursor = message["cursor"].as_str().map(str::to_owned).or(cursor);
        }
        caller.fail_over();
    }
}

async fn query_all(caller: &mut Caller) -> BTreeMap<String, Value> {
    let (mut entries, mut after) = (BTreeMap::new(), Value::Null);
    loop {
        let data = json!({"space": SPACE, "limit": short_or_full(100, 500), "after": after});
        let mut page = caller
            .done(&json!({"type": "space_query", "id": 1, "data": data}))
            .await;
        for entry in page["items"].as_array().expect("a list") {
            let earlier = entries.insert(text(&entry["key"]).to_owned(), entry.clone());
            assert_eq!(earlier, None, "listed twice");
        }
        after = page["next"].take();
        if after.is_null() {
            return entries;
        }
    }
}

/// Stops a task wherever it is. Its connection ends without a closing message, like that of a killed process.
async fn kill(task: &mut JoinHandle<()>) {
    task.abort();
    let end = task.await.expect_err("the task never returns");
    assert!(end.is_cancelled(), "{end}");
}

async fn leader_of(nodes: &Nodes, partition: usize) -> u64 {
    wait_for("the partition is led", async || {
        nodes.leader(1, partition as u32).await
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_job_is_acknowledged_once_while_workers_and_leaders_are_killed() {
    let (jobs, worker_count, rounds): (usize, usize, usize) =
        short_or_full((800, 12, 2), (100_000, 50, 10));
    let folder = tempfile::tempdir().expect("temporary directory");
    let quiet = [("RUST_LOG", "info,openraft=warn")];
    let mut nodes = Nodes::start_with(folder.path(), "--no-database", &quiet).await;
    create_space(&nodes, SPACE, &json!({"indexes": [["status"]]})).await;
    let (ledger, start) = (SharedLedger::default(), Instant::now());
    let start_worker = |nodes: &Nodes, worker: usize| {
        tokio::spawn(work(
            ledger.clone(),
            Caller::numbered(nodes, worker),
            worker,
        ))
    };
    let mut workers: Vec<_> = (0..worker_count)
        .map(|worker| start_worker(&nodes, worker))
        .collect();
    // The watcher begins at the node that is killed first.
    let first = leader_of(&nodes, 0).await as usize - 1;
    let mut watcher = tokio::spawn(watch(ledger.clone(), Caller::numbered(&nodes, first)));
    let mut producer = Caller::new(&nodes, &NODES);
    let quarter = jobs / rounds / 4;
    for round in 0..rounds {
        let mark = |quarters: usize| (round * 4 + quarters) * quarter;
        let leader = leader_of(&nodes, round % 4).await;
        produce(&mut producer, mark(0)..mark(2)).await;
        ledger.await_acknowledged(mark(1)).await;
        nodes.kill(leader);
        produce(&mut producer, mark(2)..mark(4)).await;
        for (worker, task) in workers.iter_mut().enumerate().skip(round % 2).step_by(2) {
            kill(task).await;
            *task = start_worker(&nodes, worker);
        }
        ledger.await_acknowledged(mark(3)).await;
        nodes.run_node(leader);
        nodes.await_ready(leader).await;
    }
    ledger.await_acknowledged(jobs).await;
    let seconds = start.elapsed().as_secs_f64();
    for (worker, task) in workers.iter_mut().enumerate() {
        kill(task).await;
        finish_ack(&ledger, &mut producer, worker).await;
    }

    let stored = wait_for("the watcher's copy equals the query's result", async || {
        let stored = query_all(&mut producer).await;
        let ledger = ledger.lock();
        (ledger.is_synced && ledger.copy == stored).then_some(stored)
    })
    .await;
    kill(&mut watcher).await;
    assert_eq!(stored.keys().find(|key| key.starts_with("job/")), None);
    assert_eq!(stored.len(), jobs / RESULT_EVERY);
    let verdict = nodes.run(&NODES, &["verify", "--no-database"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    let ledger = ledger.lock();
    assert!(ledger.acknowledged.iter().copied().eq(0..jobs));
    assert!(ledger.late_acks_rejected > 0, "no abandoned job returned");
    println!(
        "MEASURED queue: {jobs} jobs through {worker_count} workers in {seconds:.0} s, with {rounds} leaders and {} workers \
         killed; {} deliveries, {} late acknowledgements rejected; the watcher had {} subscriptions and {} snapshots",
        rounds * worker_count / 2,
        ledger.deliveries.len(),
        ledger.late_acks_rejected,
        ledger.subscriptions,
        ledger.snapshots
    );
}
