//! `grid up` when some nodes fail to start: the others serve, and the output names the nodes, the cause and the remedy.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::{Grid, grid as run_grid, person, text, wait_for};

/// The public URL of all nodes.
const PUBLIC: &str = "https://tickets.example";
/// Each node reports its disk's progress to its peers every second, so all have done so within this time.
const REPORT_WAIT: Duration = Duration::from_millis(2_500);

async fn hold(grid: &Grid, event_id: &str, buyers: std::ops::Range<u128>) {
    let holds = format!("/v1/events/{event_id}/holds");
    for buyer in buyers {
        let seat_request = json!({"quantity": 1, "best_available": true});
        grid.post(&holds, person(buyer), seat_request).await;
    }
}

/// The number of held seats, by a linearizable read.
async fn held(grid: &Grid, event_id: &str) -> u64 {
    let seats = grid
        .get(&format!("/v1/events/{event_id}/seats"), person(0))
        .await;
    let sections = seats["sections"].as_array().expect("sections").iter();
    sections
        .filter_map(|section| section["held"].as_u64())
        .sum()
}

/// Flips a bit in the second record of a node's log. A second call restores it.
fn flip_log_bit(node: &Path) {
    let files = std::fs::read_dir(node.join("wal")).expect("a log");
    let files = files.map(|file| file.expect("a file").path());
    let segment: PathBuf = files
        .filter(|path| path.extension().is_some_and(|end| end == "seg"))
        .min()
        .expect("a segment");
    let file = std::fs::File::options()
        .read(true)
        .write(true)
        .open(segment)
        .expect("ours");
    let (mut byte, offset) = ([0], 64 + 32 + 8);
    file.read_exact_at(&mut byte, offset).expect("long enough");
    byte[0] ^= 1;
    file.write_all_at(&byte, offset).expect("written");
}

/// Copies a node's directory, keeping sparse files sparse.
fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-a").args([from, to]).status();
    assert!(copied.expect("cp").success());
}

/// For each node, the reason in the ready line why it is not serving.
fn start_failures(grid: &Grid) -> Vec<Option<String>> {
    let nodes = grid.ready["nodes"].as_array().expect("nodes").iter();
    nodes
        .map(|node| node["stays_out"].as_str().map(str::to_owned))
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_grid_starts_without_a_failing_node_which_rejoins_later() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let node = |id: u64| folder.path().join(format!("node-{id}"));
    let up = || Grid::up_with(folder.path(), &["--no-database", "--public-url", PUBLIC]);

    let grid = up();
    assert_eq!(start_failures(&grid), [None, None, None]);
    let sale = json!({
        "name": "Concert", "starts_at": "2099-01-01T00:00:00Z", "on_sale_at": "2020-01-01T00:00:00Z",
        "currency": "EUR", "max_seats_per_buyer": 8, "hold_seconds": 3_600,
        "sections": [{"name": "A", "price": "50.00", "rows": [{"name": "1", "seats": 100}]}]
    });
    let event = grid.post("/v1/events", person(0), sale).await;
    let event_id = text(&event["event_id"]).to_owned();
    hold(&grid, &event_id, 0..3).await;
    grid.stop().await;

    let old = folder.path().join("old");
    copy(&node(3), &old);
    let grid = up();
    hold(&grid, &event_id, 3..20).await;
    tokio::time::sleep(REPORT_WAIT).await;
    grid.stop().await;

    // Replace one node's disk with an outdated copy.
    std::fs::rename(node(3), folder.path().join("newer")).expect("ours");
    std::fs::rename(&old, node(3)).expect("ours");
    let grid = up();
    // The node stops at its start, or as soon as a peer reports that its disk is outdated.
    assert_eq!(start_failures(&grid)[..2], [None, None]);
    assert_eq!(held(&grid, &event_id).await, 20);
    hold(&grid, &event_id, 20..25).await;
    let status = wait_for("the status lists the failed node", async || {
        let status = grid.run(&["status"]).done();
        (status["not_started"][0]["node_id"] == 3).then_some(status)
    })
    .await;
    let reported = text(&status["not_started"][0]["reason"]);
    for words in [
        "older than the one the grid knows",
        "put the newer disk back",
    ] {
        assert!(reported.contains(words), "{reported}");
    }
    let routes = grid.get("/v1/route", person(1)).await;
    let urls: Vec<&Value> = routes["gateways"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|place| &place["url"])
        .collect();
    assert_eq!(urls, [PUBLIC], "all nodes share one public URL");
    // The suggested remedy works: with an empty directory, the node gets replicas from the others.
    std::fs::rename(node(3), folder.path().join("older")).expect("ours");
    wait_for("the node has a vote everywhere", async || {
        let list = grid.run(&["node", "list"]).json;
        let status = grid.run(&["status"]).done();
        let partitions = status["health"]["partitions"]
            .as_array()
            .expect("partitions");
        let has_all_voters =
            |partition: &Value| partition["voters"].as_array().map(Vec::len) == Some(3);
        let is_settled = list["moving"].is_null() && list["moves"] == json!([]);
        (is_settled && status["state"] == "healthy" && partitions.iter().all(has_all_voters))
            .then_some(())
    })
    .await;
    let verdict = grid.run(&["verify", "--no-database"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    grid.stop().await;

    // Two damaged logs of three leave no majority.
    flip_log_bit(&node(2));
    flip_log_bit(&node(3));
    let path = folder.path().to_str().expect("a plain path");
    let rejected = run_grid(&["--data-dir", path, "up", "--port", "0", "--no-database"]);
    assert_eq!(rejected.code, 7, "{rejected:?}");
    let message = text(&rejected.json["error"]["message"]);
    assert!(message.contains("is damaged at offset 96"), "{message}");

    flip_log_bit(&node(3));
    let grid = up();
    let failures = start_failures(&grid);
    let reason = failures[1].as_deref().expect("node 2 failed to start");
    assert!(reason.contains("move the directory away"), "{reason}");
    assert_eq!((&failures[0], &failures[2]), (&None, &None));
    assert_eq!(held(&grid, &event_id).await, 25);
    grid.stop().await;
}
