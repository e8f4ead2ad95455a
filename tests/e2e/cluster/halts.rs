//! A planted panic halts one partition. After the operator's skip, replicas, restores and the audit trail agree.

use std::cell::Cell;
use std::path::Path;

use grid_core::SlotLayout;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::operations::metrics::Scrape;
use crate::pump::authors::await_act;
use crate::storage::restores::{restore, server, verify};
use crate::support::{Client, Grid, grid as run_grid, person, text, wait_for};

fn partition_of(auction: &str) -> String {
    let layout = SlotLayout::new(4).expect("valid");
    layout
        .partition_of(auction.parse().expect("an ID"))
        .to_string()
}

fn create(grid: &Grid, arguments: &[&str]) -> String {
    let created = grid
        .run(
            &[
                &["auction", "create", "Clock", "--starting-price", "1"],
                arguments,
            ]
            .concat(),
        )
        .done();
    text(&created["auction_id"]).to_owned()
}

fn show(grid: &Grid, auction: &str) -> Value {
    grid.run(&["auction", "show", auction]).done()
}

/// The amount is also the idempotency key.
async fn bid(client: &mut Client, auction: &str, amount: u32) -> Value {
    let data = json!({"auction_id": auction, "amount": amount.to_string()});
    client.send(&json!({"id": amount, "type": "place_bid", "key": format!("bid-{amount}"), "data": data})).await;
    loop {
        let message = client.next().await;
        if message["id"] == amount {
            return message;
        }
    }
}

/// Waits until all three replicas have halted, and returns the doctor's finding and its command for a skip.
async fn halted(grid: &Grid) -> (Value, Vec<String>) {
    let finding = wait_for("the doctor finds the halt on all nodes", async || {
        let findings = grid.run(&["doctor"]).json["findings"].take();
        let is_on_all_nodes = |finding: &&Value| {
            let third = finding["evidence"][2].as_str();
            finding["code"] == "partition_halted"
                && third.is_some_and(|line| !line.starts_with("job "))
        };
        findings.as_array()?.iter().find(is_on_all_nodes).cloned()
    })
    .await;
    let command = text(&finding["action"])
        .split('`')
        .nth(1)
        .expect("a command");
    let arguments = command.split(' ').skip(1).map(str::to_owned).collect();
    (finding, arguments)
}

fn run(grid: &Grid, arguments: &[String]) -> crate::support::Outcome {
    grid.run(&arguments.iter().map(String::as_str).collect::<Vec<_>>())
}

fn plant(file: &Path, ids: &[&str]) {
    let part = file.with_extension("part");
    std::fs::write(&part, ids.join("\n")).expect("written");
    std::fs::rename(part, file).expect("renamed");
}

/// Halts a partition with a bid, and skips it. Returns the auction.
async fn skip_a_command(grid: &Grid, bidder: Uuid) -> String {
    let auction = create(grid, &[]);
    let other = std::iter::repeat_with(|| create(grid, &[]))
        .find(|other| partition_of(other) != partition_of(&auction))
        .expect("endless");
    let (mut faulty, mut healthy) = (
        grid.connect(0, bidder).await,
        [
            grid.connect(0, person(2)).await,
            grid.connect(1, person(3)).await,
        ],
    );
    assert_eq!(bid(&mut healthy[0], &auction, 5).await["type"], "reply");
    let (is_skipped, bids) = (Cell::new(false), Cell::new(0_u32));
    let bidding = async {
        while !is_skipped.get() {
            let number = bids.get() + 1;
            let reply = bid(&mut healthy[number as usize % 2], &other, 10_000 * number).await;
            assert_eq!(reply["type"], "reply", "{reply}");
            bids.set(number);
        }
    };
    let operating = async {
        let lost = bid(&mut faulty, &auction, 50).await;
        assert_eq!(lost["type"], "error", "{lost}");
        let (finding, skip) = halted(grid).await;
        assert!(
            text(&finding["cause"]).contains("Bid") && text(&finding["cause"]).contains(&auction),
            "{finding}"
        );
        let series = format!(
            "grid_replica_halted{{partition=\"{}\",entry=\"{}\"",
            skip[2], skip[4]
        );
        assert_eq!(Scrape::of(grid.gateway(0)).await.values(&series), [1.0]);
        let ready = http_client::plain()
            .get(format!("{}/ready", grid.gateway(0)))
            .send()
            .await;
        assert_eq!(
            ready.expect("a response").status(),
            200,
            "load balancers keep the node"
        );
        // The next bid may have been sent before the halt.
        let wanted = bids.get() + 2;
        wait_for("the other partition takes bids", async || {
            (bids.get() >= wanted).then_some(())
        })
        .await;
        run(grid, &skip).done();
        wait_for("the alert ends", async || {
            Scrape::of(grid.gateway(0))
                .await
                .values(&series)
                .is_empty()
                .then_some(())
        })
        .await;
        is_skipped.set(true);
    };
    tokio::join!(bidding, operating);
    let retried = bid(&mut faulty, &auction, 50).await;
    assert!(retried.to_string().contains("command_skipped"), "{retried}");
    assert_eq!(
        bid(&mut healthy[1], &auction, 20).await["type"],
        "reply",
        "the half-applied bid of 50 is gone"
    );
    auction
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_skipped_command_and_deadline_stay_skipped_in_replicas_restores_and_the_audit() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(database) = server(folder.path()).await else {
        return;
    };
    let path = |name: &str| folder.path().join(name).to_str().expect("plain").to_owned();
    let (file, bidder) = (path("panics"), person(1).to_string());
    let environment = [("TEST_PANIC_FILE", file.as_str()), ("RUST_BACKTRACE", "0")];
    plant(file.as_ref(), &[&bidder]);
    let grid = Grid::up_with_env(
        path("first").as_ref(),
        &["--database-url", &database.url],
        &environment,
    );
    let pids = [1, 2, 3].map(|node| grid.node_pid(node));
    let auction = skip_a_command(&grid, person(1)).await;

    let ending = create(&grid, &["--duration", "4s"]);
    plant(file.as_ref(), &[&bidder, &ending]);
    let (finding, skip) = halted(&grid).await;
    assert!(
        text(&finding["cause"]).contains(&format!("a deadline of {ending}")),
        "{finding}"
    );
    let early = grid.run(&["partition", "retry", &skip[2], "--entry", &skip[4]]);
    assert_eq!(early.json["error"]["code"], "partition_halted", "{early:?}");
    run(&grid, &skip).done();
    assert_eq!(
        [1, 2, 3].map(|node| grid.node_pid(node)),
        pids,
        "no node has stopped"
    );
    let log_of = |node| {
        std::fs::read_to_string(path(&format!("first/node-{node}/audit.log"))).unwrap_or_default()
    };
    assert!((1..=3).any(|node| log_of(node).contains(&format!("/entries/{}/skip", skip[4]))));
    let act = format!("_% skip_log_entry {}:{} ok", skip[2], skip[4]);
    await_act(&database.url, &act).await;

    let state = |grid: &Grid| {
        (
            show(grid, &auction)["bids"].take(),
            grid.run(&["partition", "suspended"]).done(),
        )
    };
    let before = state(&grid);
    assert!(
        before.0 == 2 && before.1.to_string().contains(&ending),
        "{before:?}"
    );
    verify(&grid);
    assert_eq!(grid.run(&["audit", "verify"]).done()["ok"], true);
    grid.run(&["backup", "create", &path("backup")]).done();
    grid.stop().await;

    // These run without the bug, so they would apply any step whose skip they lack.
    run_grid(&[
        "--data-dir",
        &path("second"),
        "backup",
        "restore",
        &path("backup"),
        "--nodes",
        "1",
    ])
    .done();
    restore(
        &database,
        path("third").as_ref(),
        &["--keys", &path("first"), "--nodes", "1"],
    )
    .done();
    for name in ["second", "third"] {
        let grid = Grid::up_with(path(name).as_ref(), &["--no-database"]);
        assert_eq!(state(&grid), before, "{name}");
        let suspended = show(&grid, &ending);
        grid.run(&["partition", "resume", &ending]).done();
        // Its end fell into the outage before the restore.
        let extended = wait_for("the resumed auction is extended", async || {
            Some(show(&grid, &ending)).filter(|now| now["end_time"] != suspended["end_time"])
        })
        .await;
        assert_eq!(extended["status"], suspended["status"], "{name}");
    }
    database.stop().await.expect("stops");
}
