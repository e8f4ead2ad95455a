//! Planned stops: the grid keeps serving during a rolling restart.

use std::path::Path;
use std::process::Command;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::json;

use crate::support::sale::RunningSale;
use crate::support::{Client, Grid, is_running, person, short_or_full, sigkill, text, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_fails_no_request_and_a_stopping_node_transfers_leadership() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    restart_all(&grid).await;
    stop_one(&grid, folder.path(), &event_id).await;
    grid.stop().await;
}

/// A package upgrade replaces the executable while the old one runs.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_are_started_again_after_an_upgrade_has_replaced_the_program() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let program = folder.path().join("grid");
    let built = env!("CARGO_BIN_EXE_grid");
    let install = || std::fs::copy(built, &program).expect("copied");
    install();
    let alone = ["--nodes", "1", "--partitions", "1", "--no-database"];
    let grid = Grid::up_with_program(Command::new(&program), folder.path(), &alone, &[]);
    let before = grid.node_pid(1);
    std::fs::remove_file(&program).expect("ours");
    install();
    sigkill(before);
    wait_for("the node runs again", async || {
        let now = grid.node_pid(1);
        (now != before && is_running(now)).then_some(())
    })
    .await;
    grid.stop().await;
}

/// A rolling restart under load.
async fn restart_all(grid: &Grid) {
    let before: Vec<i32> = (1..=3).map(|node| grid.node_pid(node)).collect();
    let sale = RunningSale::start(grid, 40, short_or_full(75, 150)).await;
    let restarted = grid.run(&["restart", "--rolling"]).done();
    let nodes = restarted["restarted"].as_array().expect("a list");
    assert_eq!(nodes.len(), 3, "{restarted}");
    for (node, before) in (1..).zip(before) {
        assert_ne!(grid.node_pid(node), before, "{restarted}");
        assert!(!is_running(before));
    }
    sale.await_purchases(grid.gateway(0)).await;
    let report = sale.finish();
    let figures = &report["figures"];
    assert!(figures["goodbyes"].as_u64() > Some(0), "{figures:#}");
    assert_eq!(figures["failed"], 0, "{figures:#}");
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
}

/// A stopping node sends `goodbye` to its clients after it has handed over its leadership.
async fn stop_one(grid: &Grid, data_dir: &Path, event_id: &str) {
    let mut client: Client = grid.connect(0, person(1)).await;
    wait_for("the node leads a partition", async || {
        let status = grid.run(&["status"]).json;
        let own = &status["nodes"][0]["status"]["replicas"];
        let mut replicas = own.as_array()?.iter();
        replicas
            .any(|replica| replica["role"] == "leader")
            .then_some(())
    })
    .await;
    let first = grid.node_pid(1);
    kill(Pid::from_raw(first), Signal::SIGTERM).expect("our grandchild");
    // Every request before the goodbye is answered.
    let mut request_id = 0;
    let goodbye = loop {
        request_id += 1;
        let hold = json!({
            "type": "hold_seats", "id": request_id, "key": format!("k{request_id}"), "event_id": event_id,
            "seats": [format!("Floor A-A-{}", 1 + request_id % 20)],
        });
        client.send(&hold).await;
        let response = client.next().await;
        if response["type"] == "goodbye" {
            break response;
        }
        assert_eq!(response["id"], request_id, "{response}");
    };
    assert_eq!(goodbye["data"]["reason"], "draining", "{goodbye}");
    assert!(
        goodbye["data"]["retry_after_ms"].as_u64() > Some(0),
        "{goodbye}"
    );
    wait_for("the node is started again", async || {
        (grid.node_pid(1) != first && is_running(grid.node_pid(1))).then_some(())
    })
    .await;
    let log = std::fs::read_to_string(data_dir.join("node-1/node.log")).expect("a log");
    let ended = log
        .lines()
        .rfind(|line| line.contains("the handover has ended"));
    let ended = ended.expect("the log reports the handover");
    assert!(ended.contains("left=0"), "{ended}");
    assert!(
        !ended.contains("handed_over=0"),
        "the node led a partition: {ended}"
    );

    let rejected = grid.run(&["restart", "--node", "9"]);
    assert_eq!(rejected.code, 2, "{rejected:?}");
}
