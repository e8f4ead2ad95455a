//! Full disks.

use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::Instant;

use data_pump::database::{DatabaseChoice, DatabaseError, DatabaseOptions, find_or_start};

use super::{
    ALL, Buyer, assert_healthy_and_verified, await_no_leaderships, import, leader_of, partition_of,
    request_hold, status,
};
use crate::support::caller::create_space;
use crate::support::faulty_disk::{REAL_SEGMENTS, SmallDisk};
use crate::support::nodes::Nodes;
use crate::support::sql_proxy::SqlProxy;
use crate::support::wait_for;

/// A small disk for each node.
fn small_disks(folder: &Path, size: &str) -> Option<Vec<SmallDisk>> {
    let directory = |node: u64| folder.join(format!("node-{node}"));
    let disks: Option<Vec<SmallDisk>> = ALL
        .into_iter()
        .map(|node| SmallDisk::mount(&directory(node), size))
        .collect();
    if disks.is_none() {
        test_support::skip!("full disks, because nothing can be mounted here");
    }
    disks
}

/// Three nodes on small disks of their own.
async fn on_small_disks(folder: &Path) -> Option<(Vec<SmallDisk>, Nodes)> {
    let disks = small_disks(folder, "300m")?;
    // Room for two log segments and a reserve of 64 MiB, half of which is kept for emergencies.
    let reserve = [
        ("SPACEGRID_NODE__DISK_RESERVE_BYTES", "67108864"),
        REAL_SEGMENTS,
    ];
    let nodes = Nodes::start_with(folder, "--no-database", &reserve).await;
    Some((disks, nodes))
}

/// Fills a node's disk.
fn fill(nodes: &Nodes, node: u64) -> PathBuf {
    let path = nodes.node_directory(node).join("something-else");
    let file = std::fs::File::create(&path).expect("made");
    let block = vec![1; 1 << 16];
    let mut offset = 0;
    while file.write_all_at(&block, offset).is_ok() {
        offset += block.len() as u64;
    }
    path
}

fn is_writable(nodes: &Nodes, node: u64) -> Option<bool> {
    status(nodes, node)?["wal"]["writable"].as_bool()
}

async fn await_writable(nodes: &Nodes, node: u64, writable: bool) {
    wait_for(
        &format!("node {node} is writable: {writable}"),
        async || (is_writable(nodes, node) == Some(writable)).then_some(()),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_disks_reject_writes_lose_nothing_and_recover_automatically() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some((_disks, mut nodes)) = on_small_disks(folder.path()).await else {
        return;
    };
    let event_id = import(&nodes);
    for node in ALL {
        await_writable(&nodes, node, true).await;
    }
    let full = leader_of(&nodes, partition_of(&event_id)).await;
    let other = full % 3 + 1;
    let buyer = Buyer::start(&nodes, other, &event_id, 1);
    buyer.holds(3).await;

    // One disk of three is full: the other nodes lead, and sales continue.
    let filler = fill(&nodes, full);
    let began = Instant::now();
    await_writable(&nodes, full, false).await;
    await_no_leaderships(&nodes, full).await;
    println!(
        "leaderships left a full disk in {} ms",
        began.elapsed().as_millis()
    );
    let subject = format!("node {full}");
    let finding = nodes
        .await_finding(&ALL, "disk_full", &subject, &["dead_node", "log_failed"])
        .await;
    assert_eq!(finding["severity"], "critical", "{finding}");
    buyer.holds(50).await;
    assert!(nodes.is_running(full), "{}", nodes.log(full));

    // All disks are full: new commands are rejected with a retry delay.
    let rest: Vec<PathBuf> = ALL
        .into_iter()
        .filter(|node| *node != full)
        .map(|node| fill(&nodes, node))
        .collect();
    for node in ALL {
        await_writable(&nodes, node, false).await;
    }
    let url = format!("{}/v1/events/{event_id}/holds", nodes.url(other));
    let rejected = wait_for("new work is refused", async || {
        let (_, answer) = request_hold(&url, 1_000_000).await?;
        (answer["code"] == "overloaded" || answer["error"]["code"] == "overloaded")
            .then_some(answer)
    })
    .await;
    assert!(
        rejected.to_string().contains("retry_after_ms"),
        "{rejected}"
    );
    for node in ALL {
        assert!(nodes.is_running(node), "{}", nodes.log(node));
    }

    for path in rest.into_iter().chain([filler]) {
        std::fs::remove_file(path).expect("ours");
    }
    let began = Instant::now();
    for node in ALL {
        await_writable(&nodes, node, true).await;
    }
    println!(
        "writes were taken again {} ms after there was room",
        began.elapsed().as_millis()
    );
    buyer.holds(20).await;
    drop(buyer);
    nodes.await_no_finding("disk_full").await;
    assert_healthy_and_verified(&nodes).await;
    for node in ALL {
        assert!(nodes.is_running(node), "{}", nodes.log(node));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn disks_that_fill_during_a_database_outage_recover_when_it_ends() {
    // With a third segment of 16 MiB, no node accepts entries. With two, the free space is only just above the reserve.
    let scale: u64 = if cfg!(debug_assertions) { 1 } else { 4 };
    let (size, reserve) = (format!("{}m", 59 * scale), ((24 * scale) << 20).to_string());
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(_disks) = small_disks(folder.path(), &size) else {
        return;
    };
    let mut options = DatabaseOptions::new(folder.path().join("sql"));
    options.choice = DatabaseChoice::Supervised;
    let database = match find_or_start(options).await {
        Err(DatabaseError::NotInstalled) => {
            test_support::skip!("full disks in an outage, because PostgreSQL is not installed");
            return;
        }
        started => started.expect("PostgreSQL starts"),
    };
    let (_, socket_folder) = database.url.split_once("?host=").expect("a socket file");
    let proxy = SqlProxy::in_front_of(Path::new(socket_folder));
    let address = format!("--database-url={}", proxy.url("spacegrid", "postgres"));
    let environment = [
        ("SPACEGRID_NODE__DISK_RESERVE_BYTES", reserve.as_str()),
        ("TEST_SMALL_SEGMENTS", "1"),
    ];
    let nodes = Nodes::start_with(folder.path(), &address, &environment).await;
    create_space(&nodes, "notes", &serde_json::json!({})).await;
    let client = http_client::plain();
    // All writes go to one partition. The quiet ones pin the first segment too.
    let write = async || {
        let request = client.put(format!("{}/v1/spaces/notes/entries/a", nodes.url(1)));
        let request = request.header("content-type", "application/json");
        let response = request
            .body(format!("\"{}\"", "x".repeat(50_000)))
            .send()
            .await;
        response.ok()?.status().is_success().then_some(())
    };

    proxy.set_open(false);
    wait_for("the disks are full", async || {
        while write().await.is_some() {}
        let is_full = |node| is_writable(&nodes, node) == Some(false);
        ALL.into_iter().all(is_full).then_some(())
    })
    .await;

    proxy.set_open(true);
    for node in ALL {
        await_writable(&nodes, node, true).await;
    }
    wait_for("a write succeeds", write).await;
    let verdict = nodes.run(&ALL, &["verify", &address]).done();
    assert_eq!(verdict["ok"], true, "{verdict}");
}
