//! Most nodes are lost permanently: the survivor's status, and the backup that is salvaged from its directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use grid_core::SlotLayout;
use serde_json::{Value, json};

use super::fleet::{Fleet, GATEWAY, PARTITIONS};
use crate::support::{Grid, Outcome, grid, person, sold, text, wait_for};

/// The checksum of every file under a directory.
fn checksums(directory: &Path) -> BTreeMap<PathBuf, u32> {
    let mut found = BTreeMap::new();
    for entry in std::fs::read_dir(directory).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            found.extend(checksums(&path));
        } else {
            let checksum = crc32c::crc32c(&std::fs::read(&path).expect("readable"));
            found.insert(path, checksum);
        }
    }
    found
}

fn salvage(fleet: &Fleet, backup: &str, options: &[&str]) -> Outcome {
    let (backup, survivor) = (fleet.path(backup), fleet.path("node-1"));
    fleet.run(
        &[
            &["backup", "salvage", &backup, "--node-dir", &survivor],
            options,
        ]
        .concat(),
    )
}

fn restore(fleet: &Fleet, backup: &str) -> Grid {
    let data_dir = fleet.path(&format!("{backup}-restored"));
    let restored = grid(&[
        "--data-dir",
        &data_dir,
        "backup",
        "restore",
        &fleet.path(backup),
        "--nodes=1",
    ])
    .done();
    assert!(
        text(&restored["notice"]).contains("`grid outbox release`"),
        "{restored}"
    );
    assert!(restored["salvage"].is_object(), "{restored}");
    Grid::up_with(Path::new(&data_dir), &["--no-database"])
}

async fn buy(fleet: &Fleet, event_id: &str, buyer: u128) {
    let holds = format!("/v1/events/{event_id}/holds");
    let wanted = json!({"quantity": 1, "best_available": true});
    let hold = fleet.call(buyer, &holds, Some(wanted)).await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    fleet
        .call(buyer, &confirm, Some(json!({"payment_reference": "p"})))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_quorum_is_reported_and_the_survivor_yields_a_backup() {
    let mut fleet = Fleet::new(3, "");
    (1..=3).for_each(|id| fleet.start(id, &[]));
    fleet.await_ready(1..=3).await;
    let led = async |fleet: &Fleet, count: usize| {
        let gauge = fleet.gauge(1, "grid_replica_has_leader").await;
        (gauge.len() == PARTITIONS && gauge.values().sum::<f64>() == count as f64).then_some(())
    };
    wait_for("all partitions have a leader", async || {
        led(&fleet, PARTITIONS).await
    })
    .await;
    // One sale is in a snapshot and two are in the log.
    let event_id = fleet.import_event();
    buy(&fleet, &event_id, 1).await;
    fleet.run(&["snapshot", "take"]).done();

    // With node 3 down, every acknowledged write is on node 1.
    fleet.kill(3);
    buy(&fleet, &event_id, 2).await;
    buy(&fleet, &event_id, 3).await;
    let advice = &fleet.findings("dead_node")[0]["action"];
    assert!(text(advice).contains("add a node"), "{advice}");
    fleet.kill(2);
    wait_for("no partition reports a leader", async || {
        led(&fleet, 0).await
    })
    .await;
    assert_eq!(
        fleet
            .gauge(1, "grid_replica_leader")
            .await
            .values()
            .sum::<f64>(),
        0.0
    );
    fleet.start_gateway();
    let first = wait_for("the gateway listens", async || {
        fleet.readiness(GATEWAY).await
    })
    .await;
    assert_eq!(first["ready"], false, "{first}");
    let report = fleet.run(&["doctor"]).json.to_string();
    assert!(
        report.contains("grid backup salvage") && !report.contains("grid node remove"),
        "{report}"
    );
    let unready = wait_for("the survivor is not ready", async || {
        fleet
            .readiness(1)
            .await
            .filter(|body| body["ready"] == false)
    });
    assert_eq!(unready.await["without_leader"], json!([0, 1, 2, 3]));

    let running = salvage(&fleet, "backup", &["--accept-data-loss"]);
    assert!(
        text(&running.json["error"]["message"]).contains("stop it first"),
        "{running:?}"
    );
    fleet.kill(1);
    let before = checksums(Path::new(&fleet.path("node-1")));
    let unaccepted = salvage(&fleet, "backup", &[]).json;
    assert_eq!(unaccepted["error"]["code"], "data_loss", "{unaccepted}");
    assert!(text(&unaccepted["error"]["message"]).contains("Possible losses and inconsistencies"));
    assert!(!Path::new(&fleet.path("backup")).exists());
    salvage(&fleet, "backup", &["--accept-data-loss"]).done();
    assert_eq!(checksums(Path::new(&fleet.path("node-1"))), before);

    let restored = restore(&fleet, "backup");
    assert_eq!(sold(&restored.run(&["event", "show", &event_id]).done()), 3);
    let wanted = json!({"quantity": 1, "best_available": true});
    restored
        .post(&format!("/v1/events/{event_id}/holds"), person(4), wanted)
        .await;
}

/// A user whose wallet is in a partition.
fn user_in(partition: u64) -> u128 {
    let layout = SlotLayout::new(PARTITIONS as u32).expect("in range");
    let found = (1..).find(|user| u64::from(layout.partition_of(person(*user)).0) == partition);
    found.expect("some user")
}

fn euros(amount: &str) -> Value {
    json!({"amount": amount, "currency": "EUR"})
}

async fn balance_becomes(fleet: &Fleet, user: u128, amount: &str) {
    wait_for("the money arrives", async || {
        let wallets = fleet.call(user, "/v1/wallets", None).await;
        (wallets["wallets"][0]["balance"]["available"] == euros(amount)).then_some(())
    })
    .await;
}

async fn top_up(fleet: &Fleet, user: u128) {
    fleet
        .call(
            user,
            "/v1/wallets/top-up",
            Some(json!({"money": euros("20.00")})),
        )
        .await;
    let page = wait_for("the provider has a page", async || {
        let wallets = fleet.call(user, "/v1/wallets", None).await;
        Some(wallets["payments"][0]["url"].as_str()?.to_owned())
    });
    let form = http_client::plain()
        .post(page.await)
        .body("choice=pay&back=");
    let form = form.header("content-type", "application/x-www-form-urlencoded");
    form.send().await.expect("an answer");
    balance_becomes(fleet, user, "20.00").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn partitions_without_a_surviving_replica_come_from_a_backup_or_start_empty() {
    let book = tempfile::tempdir().expect("temporary directory");
    let sandbox = app_providers::sandbox::start(&book.path().join("payments.jsonl")).await;
    let sandbox = sandbox.expect("the sandbox listens");
    let mut fleet = Fleet::new(
        2,
        &format!(
            "replicas = 1\n[payments]\nprovider_url = '{}'\n",
            sandbox.url
        ),
    );
    (1..=2).for_each(|id| fleet.start(id, &[]));
    fleet.await_ready(1..=2).await;
    let surviving = fleet.gauge(1, "grid_replica_term").await;
    let (surviving, lost): (Vec<u64>, Vec<u64>) =
        (0..PARTITIONS as u64).partition(|one| surviving.contains_key(one));
    let (payer, payee) = (user_in(lost[0]), user_in(surviving[0]));
    top_up(&fleet, payer).await;
    let earlier = fleet.path("earlier");
    fleet.run(&["backup", "create", &earlier]).done();
    let transfer = json!({"to": person(payee), "money": euros("5.00")});
    fleet
        .call(payer, "/v1/wallets/transfer", Some(transfer.clone()))
        .await;
    balance_becomes(&fleet, payee, "5.00").await;

    fleet.kill(2);
    wait_for(
        "the lost partitions still have a series to alert on",
        async || {
            let reachable = fleet.gauge(1, "grid_partition_reachable_replicas").await;
            (reachable[&lost[0]] == 0.0 && reachable[&surviving[0]] == 1.0).then_some(())
        },
    )
    .await;
    fleet.kill(1);
    let missing = salvage(&fleet, "filled", &["--accept-data-loss"]).json;
    assert_eq!(missing["error"]["code"], "partitions_missing", "{missing}");

    let both = ["--accept-data-loss", "--node-dir", &fleet.path("node-2")];
    assert_eq!(
        salvage(&fleet, "whole", &both).done()["salvage"]["mismatches"],
        json!([])
    );

    // The earlier backup has the payer's money, and the survivor has the part that was transferred since.
    let filled = salvage(
        &fleet,
        "filled",
        &["--accept-data-loss", "--fallback", &earlier],
    )
    .done();
    let report = &filled["salvage"];
    assert_eq!(report["partitions"][lost[0] as usize]["source"], "fallback");
    let doubled = json!({"sender": lost[0], "receiver": surviving[0], "behind": "sender"});
    assert_eq!(report["mismatches"], json!([doubled]));
    let restored = restore(&fleet, "filled");
    restored
        .post("/v1/wallets/transfer", person(payer), transfer)
        .await;
    wait_for("after settling, transfers arrive again", async || {
        restored.run(&["partition", "settle"]).done();
        let wallets = restored.get("/v1/wallets", person(payee)).await;
        (wallets["wallets"][0]["balance"]["available"] == euros("10.00")).then_some(())
    })
    .await;
    drop(restored);

    salvage(
        &fleet,
        "emptied",
        &["--accept-data-loss", "--allow-empty-partitions"],
    )
    .done();
    let restored = restore(&fleet, "emptied");
    assert_eq!(
        restored.get("/v1/wallets", person(payer)).await["wallets"],
        json!([])
    );
    restored
        .post(
            "/v1/person/set",
            person(payer),
            json!({"mail": "payer@example.com"}),
        )
        .await;
}
