//! The waiting room: a crowd queues for a small event while a leader is killed. Both `grid waitingroom proof` and the published
//! script verify the order.

use std::process::Command;

use serde_json::Value;

use crate::support::nodes::NODES;
use crate::support::{Grid, wait_for};

/// The script that checks an order without any code of this project.
const SCRIPT: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../apps/web/api/verify_order.py"
);

fn other_event(grid: &Grid, known: &Value) -> Option<String> {
    let list = grid.run(&["event", "list"]).json;
    let mut events = list["events"].as_array()?.iter();
    let other = events.find(|event| event["event_id"] != known["event_id"])?;
    other["event_id"].as_str().map(str::to_owned)
}

/// Sells seats to a crowd, and returns the report. The room admits hardly anyone until the leader has been killed.
async fn rush_with_a_kill(grid: &Grid) -> Value {
    let original = grid.import_venue();
    let pids = || NODES.map(|node| grid.node_pid(node));
    let before = pids();
    let load = grid.spawn(&[
        "load",
        "rush",
        "--arrivals=60",
        "--over=4s",
        "--rate=20",
        "--kill-node-after=2s",
    ]);
    wait_for("the killed node is started again", async || {
        (pids() != before).then_some(())
    })
    .await;
    let copy = wait_for("the load's copy of the event is listed", async || {
        other_event(grid, &original)
    })
    .await;
    let room = grid.run(&["waitingroom", "show", &copy]).done();
    grid.run(&["waitingroom", "rate", &copy, "60000"]).done();
    let output = load.wait_with_output().expect("our child");
    assert!(output.status.success(), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    let waiting = room["waiting"].as_u64();
    assert!(
        waiting > Some(0) && report["sold"].as_u64() >= waiting,
        "users who waited through the kill buy afterwards: {room} {report:#}"
    );
    for wrong in report["check"].as_object().expect("counts") {
        assert_eq!(wrong.1, 0, "{report:#}");
    }
    assert_eq!(report["joined"], 60, "{report:#}");
    assert_eq!(report["order"]["ok"], true, "{report:#}");
    report
}

async fn verify_order(grid: &Grid, event: &str) {
    // This gateway may belong to the killed node.
    let ready = format!("{}/ready", grid.gateway(0));
    wait_for("the gateway that the script asks is ready", async || {
        let response = http_client::plain().get(&ready).send().await.ok()?;
        response.status().is_success().then_some(())
    })
    .await;
    let proof = grid.run(&["waitingroom", "proof", event]).done();
    assert_eq!(proof["ok"], true, "{proof}");
    let commitment = proof["commitment"].as_str().expect("a commitment");
    let script = |commitment: &str| {
        Command::new("python3")
            .args([SCRIPT, grid.gateway(0), event, commitment])
            .output()
    };
    let Ok(checked) = script(commitment) else {
        return test_support::skip!("verify_order.py, because there is no python3");
    };
    assert!(checked.status.success(), "{checked:?}");
    let other = script(&"0".repeat(64)).expect("Python is installed");
    assert_eq!(
        other.status.code(),
        Some(1),
        "another commitment: {other:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_room_positions_survive_a_killed_leader() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--no-database"]);
    let report = rush_with_a_kill(&grid).await;
    assert!(report["killed"]["pid"].is_i64(), "{report:#}");
    assert!(report["early"].as_u64() > Some(0), "{report:#}");
    let event = report["event_id"].as_str().expect("an event");
    verify_order(&grid, event).await;
    let shown = grid.run(&["waitingroom", "show", event]).done();
    assert_eq!(shown["entries"], 60, "{shown}");
    grid.stop().await;
}
