//! Killed processes: no acknowledged write is lost, and the grid recovers.

use serde_json::{Value, json};

use crate::support::sale::RunningSale;
use crate::support::{
    EIGHT_WORKERS, Grid, grid as run_grid, is_running, person, sigkill, text, wait_for,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_node_loses_no_acknowledged_write() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with_env(folder.path(), &[], &[EIGHT_WORKERS]);
    let sale = RunningSale::start(&grid, 20, 100).await;
    let victim = leader_of_most(&grid);
    let before = grid.node_pid(victim);
    sigkill(before);
    let survivor = grid.gateway(victim as usize % 3);
    sale.await_purchases(survivor).await;
    wait_for("the node serves again", async || {
        (grid.node_pid(victim) != before && grid.run(&["status"]).json["state"] == "healthy")
            .then_some(())
    })
    .await;
    let report = sale.finish();
    let (figures, check) = (&report["figures"], &report["check"]);
    assert!(figures["disconnects"].as_u64() > Some(0), "{figures:#}");
    assert_eq!(
        (&check["sold_twice"], &check["acknowledged_but_missing"]),
        (&json!(0), &json!(0)),
        "{check}"
    );
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    grid.stop().await;
}

/// The node that leads most partitions.
fn leader_of_most(grid: &Grid) -> u64 {
    let status = grid.run(&["status"]).done();
    let nodes = status["nodes"].as_array().expect("nodes");
    let leads = |node: &&Value| {
        let replicas = node["status"]["replicas"].as_array();
        replicas.map_or(0, |all| {
            all.iter()
                .filter(|replica| replica["role"] == "leader")
                .count()
        })
    };
    nodes
        .iter()
        .max_by_key(leads)
        .and_then(|node| node["node_id"].as_u64())
        .expect("a node")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_grid_recovers_after_all_its_processes_are_killed() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    let holds = format!("/v1/events/{event_id}/holds");
    let mut tickets = Vec::new();
    for buyer in 0..10 {
        let hold = json!({"quantity": 2, "best_available": true});
        let hold = grid.post(&holds, person(buyer), hold).await;
        let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
        let bought = grid
            .post(&confirm, person(buyer), json!({"payment_reference": "p"}))
            .await;
        tickets.push(bought["tickets"].clone());
    }
    let held = grid
        .post(&holds, person(99), json!({"seats": ["Floor A-T-1"]}))
        .await;
    let second = run_grid(&["--data-dir", folder.path().to_str().expect("plain"), "up"]);
    assert_eq!(second.code, 6, "a second `grid up` is refused: {second:?}");

    let gateways = grid.ready["gateways"].clone();
    let nodes: Vec<i32> = (1..=3).map(|node| grid.node_pid(node)).collect();
    sigkill(grid.up_pid());
    nodes.iter().copied().for_each(sigkill);
    drop(grid);
    let grid = Grid::up(folder.path());
    assert_eq!(
        grid.ready["gateways"], gateways,
        "the grid keeps its addresses"
    );
    for (buyer, bought) in (0..).zip(&tickets) {
        let mine = grid.get("/v1/me/tickets", person(buyer)).await;
        let ids = |list: &Value| -> Vec<String> {
            let list = list.as_array().expect("a list");
            let mut ids: Vec<String> = list
                .iter()
                .map(|ticket| text(&ticket["ticket_id"]).to_owned())
                .collect();
            ids.sort();
            ids
        };
        assert_eq!(ids(&mine["items"]), ids(bought), "{mine}");
    }
    let open = grid.get("/v1/me/holds", person(99)).await;
    assert_eq!(open["items"][0]["hold_id"], held["hold_id"], "{open}");
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");

    // Nodes and database do not outlive a `grid up` that is killed.
    let nodes: Vec<i32> = (1..=3).map(|node| grid.node_pid(node)).collect();
    sigkill(grid.up_pid());
    wait_for("the nodes end", async || {
        (!nodes.iter().copied().any(is_running)).then_some(())
    })
    .await;
    drop(grid);
    Grid::up(folder.path()).stop().await;
}
