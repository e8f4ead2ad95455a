//! Nodes that run as separate processes join a running grid, leave it, and return with an empty disk.

use std::path::Path;
use std::process::Child;

use serde_json::{Value, json};

use crate::support::{
    Grid, await_verified, is_running, person, ready_line, sigkill, text, wait_for,
};

/// The process of a joining node. Dropping it kills it.
pub(crate) struct JoinProcess {
    process: Child,
    pub(crate) ready: Value,
}

impl JoinProcess {
    pub(crate) fn start(grid: &Grid, arguments: &[&str]) -> Self {
        Self::start_command(grid, &[&["node", "join"], arguments].concat())
    }

    /// Takes the whole command line. If the node cannot join, `ready` has its error.
    pub(crate) fn start_command(grid: &Grid, arguments: &[&str]) -> Self {
        let mut process = grid.spawn(arguments);
        let ready = ready_line(&mut process);
        Self { process, ready }
    }
}

impl Drop for JoinProcess {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn node(list: &Value, id: u64) -> &Value {
    let nodes = list["nodes"].as_array().expect("nodes");
    let found = nodes.iter().find(|node| node["node_id"] == id);
    found.unwrap_or_else(|| panic!("node {id}: {list}"))
}

/// Waits until no replica moves and the members satisfy `wanted`.
async fn await_settled(grid: &Grid, condition: &str, wanted: impl Fn(&Value) -> bool) -> Value {
    wait_for(condition, async || {
        let list = grid.run(&["node", "list"]).done();
        let is_settled = list["moving"].is_null() && list["moves"] == json!([]);
        (is_settled && wanted(&list)).then_some(list)
    })
    .await
}

pub(crate) async fn buy(grid: &Grid, event_id: &str, buyer: u128) {
    let holds = format!("/v1/events/{event_id}/holds");
    let hold = json!({"quantity": 1, "best_available": true});
    let hold = grid.post(&holds, person(buyer), hold).await;
    let confirm = format!("{holds}/{}/confirm", text(&hold["hold_id"]));
    grid.post(&confirm, person(buyer), json!({"payment_reference": "p"}))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fourth_node_joins_and_another_is_drained_and_removed_while_selling() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();

    let public = ["--zone", "b", "--public-url", "https://four.example/"];
    let joined = JoinProcess::start(&grid, &public);
    assert_eq!(joined.ready["node_id"], 4, "{}", joined.ready);
    // The drain is possible only with the new node, although the others are still connecting to it.
    grid.run(&["node", "drain", "2", "--dry-run"]).done();
    let mut buyers = 0_u128;
    let mut sell = async || {
        buy(&grid, &event_id, buyers).await;
        buyers += 1;
    };
    sell().await;
    let list = await_settled(&grid, "the fourth node holds its share", |list| {
        node(list, 4)["replicas"].as_u64() > Some(2)
    })
    .await;
    assert_eq!(node(&list, 4)["zone"], "b");
    assert_eq!(node(&list, 4)["gateway_address"], "https://four.example");
    sell().await;

    let early = grid.run(&["node", "remove", "2"]);
    assert_eq!(early.code, 1, "{early:?}");
    assert_eq!(early.json["error"]["code"], "membership_refused");
    let unknown = grid.run(&["node", "drain", "9"]);
    assert_eq!(unknown.code, 1, "{unknown:?}");
    let plan = grid.run(&["node", "drain", "2", "--dry-run"]).done();
    let planned = plan["moves"].as_array().expect("moves").len() as u64;
    assert_eq!(Some(planned), node(&list, 2)["replicas"].as_u64());
    let unchanged = grid.run(&["node", "list"]).done();
    assert_eq!(unchanged["epoch"], list["epoch"]);

    grid.run(&["node", "drain", "2"]).done();
    sell().await;
    let pid = grid.node_pid(2);
    let removed = grid.run(&["node", "remove", "2"]).done();
    assert!(text(&removed["files"]).contains("are deleted"), "{removed}");
    wait_for("the removed node ends", async || {
        (!is_running(pid)).then_some(())
    })
    .await;
    // Three nodes are left, the minimum for three replicas.
    let rejected = grid.run(&["node", "drain", "3"]);
    assert_eq!(rejected.code, 1, "{rejected:?}");
    let message = text(&rejected.json["error"]["message"]);
    assert!(message.contains("--fewer-copies"), "{message}");
    sell().await;

    let overview = grid.get(&format!("/v1/events/{event_id}"), person(0)).await;
    let sold: u128 = overview["sections"]
        .as_array()
        .expect("sections")
        .iter()
        .filter_map(|section| section["sold"].as_u64().map(u128::from))
        .sum();
    assert_eq!(sold, buyers);
    let verdict = grid.run(&["verify"]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
    grid.stop().await;
    drop(joined);

    // The grid restarts without the removed node and with the joined one. Joining again with that node's ID is allowed.
    let grid = Grid::up(folder.path());
    let joined = JoinProcess::start(&grid, &["--node-id", "4"]);
    assert_eq!(joined.ready["node_id"], 4);
    let list = await_settled(&grid, "node 4 is reachable again", |list| {
        node(list, 4)["reachable"] == true
    })
    .await;
    assert_eq!(node(&list, 2)["state"], "removed");
    buy(&grid, &event_id, buyers).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_killed_node_with_an_emptied_directory_is_rebuilt() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    buy(&grid, &event_id, 1).await;
    let before = grid.run(&["node", "list"]).done();
    // Node 1 founded the grid, and is started again at once after it is killed.
    wipe_node_data(&folder.path().join("node-1"));
    sigkill(grid.node_pid(1));
    let after = await_settled(&grid, "node 1 is rebuilt", |list| {
        let (now, then) = (node(list, 1), node(&before, 1));
        now["incarnation"] != then["incarnation"] && now["replicas"] == then["replicas"]
    })
    .await;
    assert_eq!(after["grid_id"], before["grid_id"]);
    buy(&grid, &event_id, 2).await;
    await_verified(|| grid.run(&["verify"])).await;
}

/// Otherwise the node would retain its log for a database that never appears.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_joins_a_grid_without_a_database_wants_none() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up_with(folder.path(), &["--nodes=1", "--no-database"]);
    let _joined = JoinProcess::start(&grid, &[]);
    let wanted = wait_for(
        "both nodes report whether they expect a database",
        async || {
            let status = grid.run(&["status"]).done();
            let nodes = status["nodes"].as_array().expect("nodes");
            let wanted = |node: &Value| node["status"]["attached"]["pump"]["wanted"].as_bool();
            let reported: Vec<bool> = nodes.iter().filter_map(wanted).collect();
            (reported.len() == 2).then_some(reported)
        },
    )
    .await;
    assert_eq!(wanted, [false, false]);
}

fn wipe_node_data(directory: &Path) {
    std::fs::remove_dir_all(directory.join("wal")).expect("removed");
    std::fs::remove_dir_all(directory.join("snapshots")).expect("removed");
    std::fs::remove_file(directory.join("node.json")).expect("removed");
    std::fs::remove_file(directory.join("cluster.map")).expect("removed");
}
