//! The commands of operators, hosts and managers that no other test covers.

use serde_json::{Value, json};

use crate::support::{Grid, is_running, text, wait_for};

/// Auctions from their creation to each final state.
fn auctions(grid: &Grid) {
    let create = |title: &str| {
        let start = "--start=2099-01-01T00:00:00Z";
        let command = ["auction", "create", title, "--starting-price=10.00", start];
        text(&grid.run(&command).done()["auction_id"]).to_owned()
    };
    let listed = |status: &str| -> Vec<String> {
        let list = grid.run(&["auction", "list", "--status", status]).done();
        let auctions = list["auctions"].as_array().expect("auctions").iter();
        auctions
            .map(|auction| text(&auction["title"]).to_owned())
            .collect()
    };
    let step = |step: &str, auction: &str| grid.run(&["auction", step, auction]);
    let (sold, cancelled) = (create("Vase"), create("Clock"));
    assert_eq!(listed("scheduled").len(), 2);
    assert_eq!(step("start", &sold).done()["status"], "open");
    assert_eq!(
        (listed("open"), listed("scheduled")),
        (vec!["Vase".to_owned()], vec!["Clock".to_owned()])
    );
    assert_eq!(step("close", &sold).done()["status"], "ended");
    assert_eq!(step("cancel", &cancelled).done()["status"], "cancelled");
    assert_eq!(
        (listed("ended"), listed("cancelled")),
        (vec!["Vase".to_owned()], vec!["Clock".to_owned()])
    );
    let again = step("start", &cancelled);
    assert_eq!(again.code, 1, "{again:?}");
}

/// A catalogue is imported repeatedly, the last time with a corrected line.
fn catalogue(grid: &Grid) {
    let folder = tempfile::tempdir().expect("temporary directory");
    let import = |text: &str, more: &[&str]| {
        let path = folder.path().join("lots.csv");
        std::fs::write(&path, text).expect("written");
        let path = path.to_str().expect("a plain path");
        grid.run(&[&["import", "lots", path, "--duration=1h"], more].concat())
            .done()
    };
    let titles = || -> Vec<String> {
        let list = grid.run(&["auction", "list", "--status=open", "--query=Lot "]);
        let list = list.done();
        let auctions = list["auctions"].as_array().expect("auctions").iter();
        let mut titles: Vec<String> = auctions
            .map(|auction| text(&auction["title"]).to_owned())
            .collect();
        titles.sort();
        titles
    };
    let first = "lot,title,starting_price\n1,Clock,10\n2,Oak chiar,10\n3,Cup,10\n";
    let corrected = first.replace("chiar", "chair");
    assert_eq!(import(first, &[])["created"], 3);
    assert_eq!(import(first, &[])["known"], 3);
    let report = import(&corrected, &[]);
    assert_eq!(
        (&report["created"], &report["known"]),
        (&json!(0), &json!(2))
    );
    assert_eq!(report["changed"][0]["fields"], json!(["title"]), "{report}");
    assert_eq!(titles()[1], "Lot 2: Oak chiar");
    let replaced = import(&corrected, &["--replace"]);
    assert_eq!(replaced["replaced"].as_array().map(Vec::len), Some(1));
    assert_eq!(import(&corrected, &["--replace"])["known"], 3);
    assert_eq!(titles(), ["Lot 1: Clock", "Lot 2: Oak chair", "Lot 3: Cup"]);
    assert_eq!(import(first, &["--batch=other"])["created"], 3);
    assert_eq!(import(&corrected, &["--batch=other"])["known"], 3);
}

/// A waiting room from its creation to its lottery.
fn waiting_room(grid: &Grid) {
    let event = grid.import_venue();
    let run = |step: &str, more: &[&str]| {
        let command = ["waitingroom", step, text(&event["event_id"])];
        grid.run(&[&command[..], more].concat()).done()
    };
    let room = run("create", &["--rate=30", "--opens-at=2099-01-01T00:00:00Z"]);
    assert_eq!(
        (&room["rate_per_minute"], &room["paused"]),
        (&json!(30), &json!(false))
    );
    assert_eq!(run("pause", &[])["paused"], true);
    assert_eq!(run("resume", &[])["paused"], false);
    assert_eq!(run("rate", &["90"])["rate_per_minute"], 90);
    assert_eq!(
        (&room["phase"], &run("open", &[])["phase"]),
        (&json!("gathering"), &json!("open"))
    );
}

fn upgrade(grid: &Grid) {
    let status = grid.run(&["upgrade", "status"]).done();
    assert_eq!(
        status["nodes"].as_array().map(Vec::len),
        Some(4),
        "{status}"
    );
    // All nodes run the same build, so the grid starts at its newest feature level.
    assert_eq!(
        (&status["followed"], &status["can_finish"]),
        (&status["newest"], &json!(false))
    );
    let finished = grid.run(&["upgrade", "finish"]).done();
    assert_eq!(
        (&finished["before"], &finished["followed"]),
        (&status["newest"], &status["newest"])
    );
}

/// The second node replaces the first.
async fn replace(grid: &Grid) {
    let command = ["node", "replace", "1", "--with", "2"];
    let plan = grid.run(&[&command[..], &["--dry-run"]].concat()).done();
    assert_eq!(plan["done"], false, "{plan}");
    let pid = grid.node_pid(1);
    let replaced = tokio::task::block_in_place(|| grid.run(&command)).done();
    assert_eq!(replaced["moves"], plan["moves"]);
    wait_for("the replaced node ends", async || {
        (!is_running(pid)).then_some(())
    })
    .await;
    let list = grid.run(&["node", "list"]).done();
    let nodes = list["nodes"].as_array().expect("nodes");
    let state = |place: usize| (&nodes[place]["state"], &nodes[place]["replicas"]);
    assert_eq!(state(0), (&json!("removed"), &json!(0)), "{list}");
    let groups = list["groups"].as_array().expect("groups").len();
    assert_eq!(state(1), (&json!("active"), &Value::from(groups)), "{list}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn auction_import_waiting_room_upgrade_and_replace_commands_take_effect() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--nodes=4", "--no-database"]);
    auctions(&grid);
    catalogue(&grid);
    waiting_room(&grid);
    upgrade(&grid);
    replace(&grid).await;
    let verdict = grid.run(&["verify", "--no-database"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    grid.stop().await;
}
