//! The exporter against a real NATS server: the stream has each chosen event once and in order.
//!
//! The streams that a test creates forget message IDs after 100 ms, so the broker's deduplication hides no repeated event.

pub(crate) mod broker;
mod emitter;

use std::path::Path;
use std::time::Instant;

use data_pump::database::{DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start};
use futures_util::future::join_all;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use super::deploy;
use crate::support::{
    Grid, grid as run_grid, is_full_run, jobs, person, short_or_full, sigkill, text, wait_for,
};
use broker::{Broker, Consumer, SECRET};
use emitter::{BATCH, Caller, MODULE, OrderChecker};

/// Starts the grid in `folder/name`.
fn start(folder: &Path, name: &str, config: &str, arguments: &[&str]) -> Grid {
    let file = folder.join("spacegrid.toml");
    std::fs::write(&file, config).expect("written");
    let file = file.to_str().expect("a plain path");
    let arguments = [&["--config", file], arguments].concat();
    tokio::task::block_in_place(|| Grid::up_without_defaults(&folder.join(name), &arguments, &[]))
}

/// Waits until every partition's status passes the test, and returns the statuses.
async fn until_all(grid: &Grid, condition: &str, passes: impl Fn(&Value) -> bool) -> Vec<Value> {
    wait_for(condition, async || {
        let status = tokio::task::block_in_place(|| grid.run(&["export", "status"]));
        assert!(!status.json.to_string().contains(SECRET));
        let partitions = status.json["partitions"].as_array()?.clone();
        let covers_all = status.json["not_exported"] == json!([]);
        (covers_all && partitions.iter().all(&passes)).then_some(partitions)
    })
    .await
}

async fn until_exported(grid: &Grid) -> Vec<Value> {
    let is_done = |one: &Value| one["state"] == "running" && one["behind_entries"] == 0;
    until_all(grid, "the export is complete", is_done).await
}

async fn until_failing(grid: &Grid, reason: &str) {
    let fails = |one: &Value| one["last_error"].to_string().contains(reason);
    until_all(grid, reason, fails).await;
}

/// The node that exports the first partition.
async fn first_exporter(grid: &Grid) -> u64 {
    let partitions = until_all(grid, "every partition has a leader", |_| true).await;
    partitions[0]["node_id"].as_u64().expect("a node")
}

/// Prints the median delays from a command's reply to the consumer and to a watcher. A negative delay is an event that has
/// overtaken the reply.
async fn print_delays(grid: &Grid, consumer: &mut Consumer, order: &mut OrderChecker) {
    let mut caller = Caller::new(grid, "timed");
    let mut watcher = grid.connect(0, person(1)).await;
    let entity = "emitter/source/timed";
    let subscribe = json!({"type": "subscribe", "id": 1, "topic": "unit", "entity": entity});
    watcher.send(&subscribe).await;
    watcher.next_of_type("snapshot").await;
    let (mut to_consumer, mut to_watcher) = (Vec::new(), Vec::new());
    for _ in 0..short_or_full(21, 501) {
        let start = Instant::now();
        let ms = || start.elapsed().as_secs_f64() * 1_000.0;
        let (replied, consumed, watched) = tokio::join!(
            async {
                caller.call("one").await;
                ms()
            },
            async {
                order.check(&consumer.next().await.event);
                ms()
            },
            async {
                watcher.next_of_type("unit_event").await;
                ms()
            },
        );
        to_consumer.push(consumed - replied);
        to_watcher.push(watched - replied);
    }
    let median = |delays: &mut Vec<f64>| {
        delays.sort_by(f64::total_cmp);
        delays[delays.len() / 2]
    };
    println!(
        "median delay after the reply: {:.2} ms to a JetStream consumer, {:.2} ms to a WebSocket watcher",
        median(&mut to_consumer),
        median(&mut to_watcher)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn events_arrive_once_and_in_order_while_the_broker_and_leaders_are_killed() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(mut broker) = Broker::with_token(folder.path()).await else {
        return;
    };
    broker.set_message_bytes_max(-1).await;
    let config = broker.settings(&["unit.emitter.source.tick"]);
    let mut arguments = vec!["--partitions", "4"];
    arguments.extend((!is_full_run()).then_some("--no-database"));
    let grid = start(folder.path(), "grid", &config, &arguments);
    deploy(&grid, &MODULE, &[]);
    let (mut consumer, mut order) = (broker.consumer(), OrderChecker::default());
    print_delays(&grid, &mut consumer, &mut order).await;

    let mut callers: Vec<_> = (0..8)
        .map(|number| Caller::new(&grid, &format!("source-{number}")))
        .collect();
    let (faults, calls) = short_or_full((4, 1), (20, 25));
    let total = order.count + faults * calls * callers.len() * BATCH;
    let started = Instant::now();
    let (progress, mut consumed) = tokio::sync::watch::channel(order.count);
    let consuming = tokio::spawn(async move {
        while order.count < total {
            order.check(&consumer.next().await.event);
            progress.send_replace(order.count);
        }
    });
    for fault in 0..faults {
        let leader = grid.node_pid(first_exporter(&grid).await);
        let before = total - (faults - fault) * calls * callers.len() * BATCH;
        let calling = join_all(callers.iter_mut().map(async |caller| {
            for _ in 0..calls {
                caller.call("batch").await;
            }
        }));
        // Each fault strikes when this round's first events arrive, while most are still on their way.
        let injecting = async {
            let arrived = consumed.wait_for(|count| *count > before).await.is_ok();
            assert!(arrived, "the consumer has failed");
            match fault % 4 {
                0 | 3 => broker.restart().await,
                1 => sigkill(leader),
                _ => depose(&grid, leader).await,
            }
        };
        tokio::join!(calling, injecting);
        wait_for("all nodes are ready", async || {
            for gateway in 0..3 {
                let ready = http_client::plain()
                    .get(format!("{}/ready", grid.gateway(gateway)))
                    .send()
                    .await;
                ready.and_then(reqwest::Response::error_for_status).ok()?;
            }
            Some(())
        })
        .await;
    }
    consuming.await.expect("every event, in order");
    until_exported(&grid).await;
    assert_eq!(broker.message_count().await, total, "no event is repeated");
    println!(
        "{total} events and {faults} faults in {:?}",
        started.elapsed()
    );
    grid.stop().await;
}

/// Freezes a node until other nodes lead its partitions. The node then continues with the events that it was publishing.
async fn depose(grid: &Grid, pid: i32) {
    let frozen = (1..=3).find(|node| grid.node_pid(*node) == pid);
    let frozen = frozen.expect("a running node");
    kill(Pid::from_raw(pid), Signal::SIGSTOP).expect("our node");
    let other = grid.gateway(frozen as usize % 3);
    let mut successor = Caller::at(other, "unexported");
    // These entities cover all partitions.
    for number in 0..16 {
        successor.entity = format!("unexported-{number}");
        successor.call("quiet").await;
    }
    kill(Pid::from_raw(pid), Signal::SIGCONT).expect("our node");
}

/// Waits until the broker has the checkpoint of a grid with one partition.
pub(crate) async fn until_checkpointed(grid: &Grid, broker: &Broker) {
    let exported = until_exported(grid).await[0]["exported_index"].as_u64();
    wait_for("the checkpoint is stored", async || {
        let position = &broker.checkpoint().await["position"];
        (position["index"].as_u64() >= exported && position["seq"] == u32::MAX).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_export_resumes_after_a_rejection_a_purge_and_a_restore_from_the_database() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(mut broker) = Broker::with_token(folder.path()).await else {
        return;
    };
    broker.set_message_bytes_max(1_500).await;
    let mut options = DatabaseOptions::new(folder.path().join("sql"));
    options.choice = DatabaseChoice::Supervised;
    let database = match find_or_start(options).await {
        Err(DatabaseError::NotInstalled) => {
            test_support::skip!("the export from SQL, because PostgreSQL is not installed");
            return;
        }
        provided => provided.expect("a database"),
    };
    let config = broker.settings(&["unit.*", "ticketing.seats_held"]);
    let arguments = ["--nodes=1", "--database-url", &database.url];
    let first_start = [&arguments[..], &["--partitions=1"]].concat();
    let grid = start(folder.path(), "old", &config, &first_start);
    deploy(&grid, &MODULE, &[]);
    let (mut consumer, mut order) = (broker.consumer(), OrderChecker::default());

    // The stream rejects the large event in the middle of a batch, and must not take the small ones behind it.
    let mut caller = Caller::new(&grid, "a b.*>/é");
    caller.call("quiet").await;
    caller.call("batch").await;
    until_failing(&grid, "check its limits").await;
    assert_eq!(broker.message_count().await, emitter::LARGE_AT);
    let finding = jobs::await_failing(|arguments| grid.run(arguments), "export").await;
    assert!(
        finding.to_string().contains("grid export status"),
        "{finding}"
    );
    broker.set_message_bytes_max(-1).await;
    jobs::await_repaired(|arguments| grid.run(arguments), "export").await;
    let first = consumer.next().await;
    assert_eq!(first.subject, "spacegrid.0.unit.emitter.source.tick");
    assert_eq!(first.event["specversion"], "1.0");
    assert_eq!(first.event["id"], first.message_id);
    assert_eq!(first.event["type"], "spacegrid.unit.emitter.source.tick");
    assert_eq!(first.event["subject"], "emitter/source/a b.*>/é");
    order.check(&first.event);
    consumer.check(&mut order, BATCH - 1).await;

    // Without the stream's last message, the next leader has only the checkpoint.
    until_checkpointed(&grid, &broker).await;
    broker.purge().await;
    broker.kill();

    // Sales and SQL continue without the broker. The backlog is longer than one page of SQL.
    let event = grid.import_venue();
    let holds = format!("/v1/events/{}/holds", text(&event["event_id"]));
    let wanted = json!({"quantity": 2, "best_available": true});
    grid.post(&holds, person(7), wanted).await;
    let emitted = 17 * BATCH;
    for _ in 0..emitted / BATCH {
        caller.call("batch").await;
    }
    until_failing(&grid, "the broker is unavailable").await;
    grid.stop().await;

    // The restored grid's log lacks the backlog.
    let path = |name: &str| folder.path().join(name).display().to_string();
    let restore = [
        "--data-dir",
        &path("new"),
        "restore",
        "--keys",
        &path("old"),
    ];
    run_grid(&[&restore[..], &arguments].concat()).done();
    let grid = start(folder.path(), "new", &config, &arguments);
    grid.run(&["outbox", "release"]).done();
    Caller::new(&grid, "later").call("one").await;
    broker.start().await;
    let held = consumer.next().await.event;
    assert_eq!(held["type"], "spacegrid.ticketing.seats_held");
    assert_eq!(held["subject"], event["event_id"]);
    let seats = held["data"]["seats"].as_array().expect("seats");
    assert_eq!((seats.len(), &held["data"]), (2, &json!({"seats": seats})));
    consumer.check(&mut order, emitted + 1).await;
    assert_eq!(until_exported(&grid).await[0]["last_gap"], Value::Null);
    assert_eq!(broker.message_count().await, 1 + emitted + 1);
    let log = std::fs::read_to_string(folder.path().join("new/node-1/node.log")).expect("a log");
    assert!(log.contains("caught up from the database"), "{log}");
    assert!(!log.contains(SECRET));
    grid.stop().await;
    database.stop().await.expect("stops");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_the_grid_is_refused_and_lost_events_are_reported_as_a_gap() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(mut broker) = Broker::with_tls_and_password(folder.path()).await else {
        return;
    };
    let path = |name: &str| folder.path().join(name).display().to_string();
    let config = broker.settings(&["unit.*"]);
    let arguments = ["--nodes=1", "--partitions=1", "--no-database"];
    let grid = start(folder.path(), "old", &config, &arguments);
    deploy(&grid, &MODULE, &[]);
    until_checkpointed(&grid, &broker).await;
    broker.kill();
    Caller::new(&grid, "lost").call("batch").await;
    grid.run(&["backup", "create", &path("backup")]).done();
    grid.stop().await;

    let (copy, backup) = (path("copy"), path("backup"));
    run_grid(&[
        "--data-dir",
        &copy,
        "backup",
        "restore",
        &backup,
        "--nodes=1",
    ])
    .done();
    broker.start().await;
    let grid = start(folder.path(), "copy", &config, &arguments);
    Caller::new(&grid, "kept").call("one").await;
    grid.run(&["outbox", "release"]).done();
    until_failing(&grid, "its own export.stream").await;
    assert_eq!(broker.message_count().await, 0);

    // With the checkpoint as its own, the copy is a grid whose log was purged during an outage.
    let file = std::fs::read(folder.path().join("copy/grid.json")).expect("written");
    let file: Value = serde_json::from_slice(&file).expect("JSON");
    let exported = broker.give_checkpoint_to(text(&file["grid_id"])).await;
    let mut consumer = broker.consumer();
    let gap = consumer.next().await.event;
    assert_eq!(gap["type"], "spacegrid.export.gap");
    assert_eq!(gap["data"]["first_index"], exported + 1);
    assert_eq!(until_exported(&grid).await[0]["last_gap"], gap["data"]);
    let next = consumer.next().await.event;
    assert_eq!(next["subject"], "emitter/source/kept");

    // The loss of the stream is noticed without a new event. The log has only a part of its events.
    broker.delete_stream().await;
    until_refilled(&grid).await;
    let mut consumer = broker.consumer();
    assert_eq!(consumer.next().await.event["data"]["first_index"], 1);
    assert_eq!(consumer.next().await.event, next);
    grid.stop().await;
}

async fn until_refilled(grid: &Grid) -> Vec<Value> {
    until_all(grid, "the loss is reported", |one| {
        one["stream_lost_at_ms"].is_u64()
    })
    .await;
    until_exported(grid).await
}

/// With NATS 2.12.1 or later on the `PATH`, this covers atomic batches.
#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_stream_returns_with_its_replicas_and_its_events_in_order() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(servers) = Box::pin(Broker::cluster(folder.path())).await else {
        return;
    };
    let broker = &servers[0];
    let config = broker.settings(&["unit.*"]) + "replicas = 3";
    let arguments = ["--nodes=1", "--partitions=2", "--no-database"];
    let grid = start(folder.path(), "grid", &config, &arguments);
    deploy(&grid, &MODULE, &[]);
    // These entities cover both partitions. The partition that notices the loss later finds the other's events in the stream.
    let entities = 16;
    for number in 0..entities {
        Caller::new(&grid, &format!("source-{number}"))
            .call("one")
            .await;
    }
    let status = until_exported(&grid).await;
    assert_eq!(status[0]["is_pipelined"], broker.has_atomic_batches().await);

    broker.delete_stream().await;
    Caller::new(&grid, "later").call("batch").await;
    let statuses = until_refilled(&grid).await;
    assert!(statuses.iter().all(|one| one["last_gap"].is_null()));
    assert_eq!(broker.replicas().await, 3);
    assert_eq!(broker.message_count().await, entities + BATCH);
    let (mut consumer, mut order) = (broker.consumer(), OrderChecker::default());
    consumer.check(&mut order, entities + BATCH).await;
    grid.stop().await;
}

#[test]
fn a_choice_that_names_no_exportable_event_is_refused_with_the_list() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (_closed, address) = crate::support::closed_port();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let config = format!("[export]\nnats_urls = ['nats://{address}']\nevents = ['wallet.*']");
    std::fs::write(path("config"), config).expect("written");
    let (data_dir, config) = (path("grid"), path("config"));
    let rejected = run_grid(&[
        "--data-dir",
        &data_dir,
        "up",
        "--port=0",
        "--config",
        &config,
    ]);
    let output = format!("{} {}", rejected.json, rejected.errors);
    assert_eq!(rejected.code, 2, "{output}");
    assert!(output.contains("auction.bid_placed"), "{output}");
}
