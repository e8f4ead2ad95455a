//! Nodes leave the grid: over low-bandwidth links, during a database outage, and in their absence.

use std::fs;
use std::path::Path;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use reqwest::Method;
use serde_json::json;
use sqlx::{Connection, PgConnection};

use crate::cluster::network_faults::LoadedCluster;
use crate::storage::restores::server;
use crate::support::link::LinkState;
use crate::support::nodes::{NODES, Nodes};
use crate::support::{Grid, is_running, jobs, person, text, wait_for};

/// The node that is removed. The usual three stay.
const LEAVING: u64 = 4;
/// Enough for the buyers' traffic, but slow for moving a replica.
const BYTES_PER_S: u32 = 256 << 10;
/// The exit code of a node that was removed from the grid.
const REMOVED: i32 = 8;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarts_while_a_node_drains_over_slow_links_lose_no_write() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let all = [&NODES[..], &[LEAVING]].concat();
    let nodes = Nodes::start_with_ids(&all, folder.path(), "--no-database", &[]).await;
    let mut cluster = LoadedCluster::of(nodes).await;
    cluster.nodes.set_all_links(LinkState::Narrow {
        bytes_per_s: BYTES_PER_S,
    });
    let arguments = ["node", "remove", "4", "--drain", "--no-wait"];
    cluster.nodes.run(&NODES, &arguments).done();
    wait_for("a replica is on its way", async || {
        let list = cluster.nodes.run(&NODES, &["node", "list"]).json;
        (!list["moving"].is_null()).then_some(())
    })
    .await;
    for node in NODES {
        cluster.nodes.signal(node, Signal::SIGTERM);
        assert_eq!(
            cluster.nodes.await_exit(node).await,
            Some(0),
            "a clean exit"
        );
        let log = cluster.nodes.log(node);
        let ended = log
            .lines()
            .find(|line| line.contains("the handover has ended"));
        let ended = ended.expect("the log reports the handover");
        assert!(ended.contains("left=0"), "{ended}");
        cluster.crowd.await_holds(&NODES, 1).await;
        cluster.nodes.run_node(node);
        cluster.nodes.await_ready(node).await;
    }
    assert_eq!(cluster.nodes.await_exit(LEAVING).await, Some(REMOVED));
    cluster.nodes.set_all_links(LinkState::Open);
    let history = cluster.close().await;
    println!(
        "MEASURED restarts over narrow lines: longest time without a hold {:.1} s",
        history.longest_gap().as_secs_f64()
    );
}

fn file_count(folder: &Path) -> usize {
    fs::read_dir(folder).expect("a folder").count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_removed_while_down_is_wiped_only_if_the_grid_has_its_quorums() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let all = [&NODES[..], &[LEAVING]].concat();
    let mut nodes = Nodes::start_with_ids(&all, folder.path(), "--no-database", &[]).await;
    let wal = nodes.node_directory(LEAVING).join("wal");
    nodes.await_state("healthy").await;
    nodes.kill(LEAVING);
    nodes
        .run(&NODES, &["node", "remove", "4", "--drain"])
        .done();
    wait_for("node 1 knows of the removal", async || {
        (nodes.status(1).await?["nodes"].as_array()?.len() == NODES.len()).then_some(())
    })
    .await;
    nodes.kill(2);
    nodes.kill(3);
    nodes.run_node(LEAVING);
    assert_eq!(nodes.await_exit(LEAVING).await, Some(REMOVED));
    assert!(nodes.log(LEAVING).contains("grid backup salvage"));
    assert!(wal.join("manifest").exists());

    nodes.run_node(2);
    nodes.await_ready(2).await;
    // The second start must not join as an empty disk.
    for _ in 0..2 {
        nodes.run_node(LEAVING);
        assert_eq!(nodes.await_exit(LEAVING).await, Some(REMOVED));
        assert_eq!(file_count(&wal), 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_and_a_gateway_that_leave_during_a_database_outage_lose_no_record() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (data, sql_dir) = (folder.path().join("grid"), folder.path().join("sql"));
    let Some(database) = server(&sql_dir).await else {
        return;
    };
    let arguments = [
        "--nodes=2",
        "--gateways=1",
        "--partitions=1",
        "--database-url",
        &database.url,
    ];
    let grid =
        Grid::up_without_defaults(&data, &arguments, &[("SPACEGRID_CLUSTER__REPLICAS", "1")]);
    let run = |arguments: &[&str]| grid.run(arguments);
    let holds = format!(
        "/v1/events/{}/holds",
        text(&grid.import_venue()["event_id"])
    );
    database.stop().await.expect("the database stops");
    for (user, gateway) in [(1, grid.gateway(1)), (2, grid.gateway_process(0))] {
        let (status, reply) = grid
            .call_at(
                gateway,
                Method::POST,
                &holds,
                person(user),
                json!({"quantity": 1}),
            )
            .await;
        assert!(status < 300, "{reply}");
    }
    // The only node that stays cannot store purchase records at first.
    let obstacle = data.join("node-1/purchases");
    fs::write(&obstacle, "").expect("written");
    jobs::await_failing(run, "purchase_upload").await;
    jobs::await_failing(run, "purchase_spool").await;
    let pids = [grid.node_pid(2), grid.gateway_process_pid(0)];
    grid.run(&["node", "remove", "2", "--drain", "--no-wait"])
        .done();
    jobs::await_failing(run, "handover").await;
    fs::remove_file(obstacle).expect("removed");
    kill(Pid::from_raw(pids[1]), Signal::SIGTERM).expect("the gateway runs");
    wait_for("both have left", async || {
        (!pids.into_iter().any(is_running)).then_some(())
    })
    .await;
    for name in [
        "node-2/wal",
        "node-2/purchases",
        "node-2/statistics",
        "gateway-1/purchases",
        "gateway-1/statistics",
    ] {
        assert_eq!(file_count(&data.join(name)), 0, "{name}");
    }
    jobs::await_failing(run, "request_statistics").await;

    let database = server(&sql_dir).await.expect("the database starts again");
    let mut sql = PgConnection::connect(&database.url)
        .await
        .expect("a connection");
    wait_for("the records of both are in the database", async || {
        let counts = sqlx::query_as::<_, (i64, i64, i64)>(
            "SELECT (SELECT count(*) FROM purchases), (SELECT count(*) FROM holds),
                    (SELECT count(DISTINCT node = 2) FROM served_requests WHERE node <> 1)",
        );
        (counts.fetch_one(&mut sql).await.ok()? == (2, 2, 2)).then_some(())
    })
    .await;
    for name in [
        "purchase_upload",
        "purchase_spool",
        "handover",
        "request_statistics",
    ] {
        jobs::await_repaired(run, name).await;
    }
    grid.stop().await;
}
