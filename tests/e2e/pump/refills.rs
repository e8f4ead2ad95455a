//! `grid pump resync` when the log does not reach back to the database's checkpoint: a grid restored from a backup gets an empty
//! database, and fills it from memory.

use serde_json::{Value, json};

use crate::support::{Grid, grid as run_grid, person, text, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_empty_database_of_an_old_grid_is_filled_from_its_memory() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let path = |name: &str| folder.path().join(name).to_str().expect("plain").to_owned();
    let grid = Grid::up(&folder.path().join("first"));
    if !grid.has_database() {
        return;
    }
    let event = grid.import_venue();
    let holds = format!("/v1/events/{}/holds", text(&event["event_id"]));
    let body = json!({"quantity": 4, "best_available": true});
    let hold = grid.post(&holds, person(1), body.clone()).await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    let payment = json!({"payment_reference": "p"});
    grid.post(&confirm, person(1), payment).await;
    let auction = ["auction", "create", "Clock", "--starting-price", "10.00"];
    let auction = grid.run(&auction).done();
    let bids = format!("/v1/auctions/{}/bids", text(&auction["auction_id"]));
    grid.post(&bids, person(2), json!({"amount": "10.00"}))
        .await;
    grid.run(&["backup", "create", &path("backup")]).done();
    grid.stop().await;
    let (second, backup) = (path("second"), path("backup"));
    run_grid(&[
        "--data-dir",
        &second,
        "backup",
        "restore",
        &backup,
        "--nodes",
        "3",
    ])
    .done();

    let grid = Grid::up(&folder.path().join("second"));
    wait_for("every pump has read its checkpoint", async || {
        let status = grid.run(&["pump", "status"]).json;
        let partitions = status["partitions"].as_array()?.clone();
        let has_read_checkpoint =
            |pump: &Value| pump["trouble"] == "resync_needed" || pump["behind_entries"] == 0;
        (partitions.len() == 4 && partitions.iter().all(has_read_checkpoint)).then_some(())
    })
    .await;
    let report = grid.run(&["doctor"]).json;
    let findings = report["findings"].as_array().expect("a list");
    let stuck = findings
        .iter()
        .find(|finding| finding["code"] == "pump_stuck");
    let action = text(&stuck.expect("found")["action"]);
    assert!(action.contains("grid pump resync --repair"), "{action}");

    let preview = grid.run(&["pump", "resync"]);
    assert_eq!(preview.code, 1, "{preview:?}");
    let fills = preview.json["fills"].as_array().expect("a list");
    assert!(!fills.is_empty(), "{preview:?}");
    assert!(
        fills.iter().all(|fill| fill["filled"] == false),
        "{preview:?}"
    );

    let filled = grid.run(&["pump", "resync", "--repair"]).done();
    assert_eq!(filled["ok"], true, "{filled}");
    assert_eq!(filled["differences"], json!([]));
    grid.post(&holds, person(3), body).await;
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    let trail = grid.run(&["audit", "verify"]).done();
    let partitions = trail["partitions"].as_array().expect("a list");
    let gaps = partitions
        .iter()
        .flat_map(|partition| partition["gaps"].as_array());
    let gaps: Vec<_> = gaps.flatten().collect();
    assert_eq!(gaps.len(), fills.len(), "{trail}");
    assert!(gaps.iter().all(|gap| gap["first_index"] == 1), "{trail}");
    grid.stop().await;
}
