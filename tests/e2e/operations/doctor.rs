//! `grid doctor` names the cause: a dead node, a full disk, a stopped database, an isolated node, or a diverged replica.

use std::path::Path;

use serde_json::{Value, json};

use crate::cluster::probes::await_status;
use crate::support::faulty_disk::{REAL_SEGMENTS, SmallDisk};
use crate::support::link::LinkState;
use crate::support::nodes::Nodes;
use crate::support::{Grid, closed_port, person, text, wait_for};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_distinguishes_an_isolated_node_a_dead_node_and_a_stopped_database() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let (_socket, address) = closed_port();
    let database = format!("--database-url=postgres://nobody@{address}/nothing");
    let mut nodes = Nodes::start(folder.path(), &database).await;
    let all = [1, 2, 3];
    let others = [
        "partitioned_node",
        "dead_node",
        "disk_full",
        "diverged_replica",
    ];
    let stopped = nodes
        .await_finding(&all, "database_stopped", "the database", &others)
        .await;
    assert!(!stopped["evidence"].as_array().expect("a list").is_empty());

    // Node 2 has only node 1's word that node 3 runs.
    nodes.set_link(2, 3, LinkState::Refused);
    let half_cut = nodes
        .await_finding(&[2], "partitioned_node", "node 3", &["dead_node"])
        .await;
    assert!(text(&half_cut["cause"]).contains("from some"), "{half_cut}");
    wait_for("the other four links have a round trip", async || {
        let links = nodes.run(&all, &["doctor"]).json["links"].take();
        let measured = links
            .as_array()?
            .iter()
            .filter(|link| link["round_trip_us"].is_u64());
        (measured.count() == 4).then_some(())
    })
    .await;
    // Node 3 serves through node 1, but does not count for the quorums that node 2 leads.
    await_status(nodes.url(3), "/ready?replicas", 503).await;
    await_status(nodes.url(3), "/ready", 200).await;

    nodes.set_reachable(3, false);
    let cut_off = nodes
        .await_finding(
            &all,
            "partitioned_node",
            "node 3",
            &["dead_node", "silent_node"],
        )
        .await;
    assert!(
        text(&cut_off["cause"]).contains("its process runs"),
        "{cut_off}"
    );
    nodes.await_state("degraded").await;
    nodes.set_reachable(3, true);
    nodes.await_no_finding("partitioned_node").await;

    nodes.kill(3);
    let dead = nodes
        .await_finding(&all, "dead_node", "node 3", &["partitioned_node"])
        .await;
    assert!(text(&dead["action"]).contains("--node-id 3"), "{dead}");
    // Also when only one gateway is named, and the dead node's is not known.
    nodes.await_finding(&[1], "dead_node", "node 3", &[]).await;

    nodes.kill(2);
    nodes
        .await_finding(
            &all,
            "no_quorum",
            "4 of the partitions",
            &["partitioned_node"],
        )
        .await;
    nodes.await_state("read-only").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_doctor_reports_a_full_disk() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let directory = folder.path().join("node-2");
    // One segment of the log fits, the next one does not.
    let Some(_disk) = SmallDisk::mount(&directory, "90m") else {
        test_support::skip!("a full disk, because nothing can be mounted here");
        return;
    };
    let nodes = Nodes::start_with(folder.path(), "--no-database", &[REAL_SEGMENTS]).await;
    let full = nodes
        .await_finding(
            &[1, 2, 3],
            "disk_full",
            "node 2",
            &["dead_node", "log_failed"],
        )
        .await;
    assert_eq!(full["severity"], "critical", "{full}");
    drop(nodes);
}

/// Changes the state hash in a snapshot and fixes the checksum, to simulate a diverged replica.
fn alter_state_hash(path: &Path) {
    const MAGIC_BYTES: usize = 8;
    const FRAME_PREFIX_BYTES: usize = 8;
    let mut bytes = std::fs::read(path).expect("a snapshot");
    let length = |bytes: &[u8], at: usize| {
        let length: [u8; 4] = bytes[at..at + 4].try_into().expect("four bytes");
        u32::from_le_bytes(length) as usize
    };
    // The first frame is the file's header. The second is the state's head, which ends with the 32-byte hash and an integer of one
    // to nine bytes.
    let head = MAGIC_BYTES + FRAME_PREFIX_BYTES + length(&bytes, MAGIC_BYTES);
    let start = head + FRAME_PREFIX_BYTES;
    let end = start + length(&bytes, head);
    bytes[end - 20] ^= 1;
    let checksum = crc32c::crc32c(&bytes[start..end]).to_le_bytes();
    bytes[head + 4..start].copy_from_slice(&checksum);
    std::fs::write(path, bytes).expect("written");
}

/// The newest snapshot of a node's replica.
fn newest_snapshot(data_dir: &Path, node: u64, partition: u64) -> std::path::PathBuf {
    let directory = data_dir.join(format!("node-{node}/snapshots/p{partition}"));
    let files = std::fs::read_dir(directory).expect("a directory");
    files
        .map(|file| file.expect("an entry").path())
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == "snap")
        })
        .max()
        .expect("a snapshot")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_diverged_replica_is_named_and_rebuilt() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let grid = Grid::up(folder.path());
    let event = grid.import_venue();
    let event_id = text(&event["event_id"]).to_owned();
    let hold = json!({"quantity": 2, "best_available": true});
    let held = grid
        .post(&format!("/v1/events/{event_id}/holds"), person(1), hold)
        .await;
    let status = grid.run(&["status"]).done();
    let busiest = status["nodes"][0]["status"]["replicas"]
        .as_array()
        .expect("replicas");
    let busiest = busiest
        .iter()
        .max_by_key(|replica| replica["applied_index"].as_u64());
    let partition = busiest.expect("a partition")["partition"]
        .as_u64()
        .expect("a number");
    grid.run(&["snapshot", "take"]).done();
    grid.stop().await;
    alter_state_hash(&newest_snapshot(folder.path(), 3, partition));

    let grid = Grid::up(folder.path());
    let subject = format!("partition {partition} on node 3");
    let finding: Value = wait_for("the doctor finds the replica", async || {
        let outcome = grid.run(&["doctor"]);
        let findings = outcome.json["findings"].as_array()?.clone();
        findings.into_iter().find(|finding| {
            finding["code"] == "diverged_replica" && finding["subject"] == subject.as_str()
        })
    })
    .await;
    let command = format!("grid partition rebuild --partition {partition} --node 3");
    assert!(text(&finding["action"]).contains(&command), "{finding}");
    let shown = grid
        .run(&["partition", "show", &partition.to_string()])
        .done();
    assert_eq!(shown["state"], "degraded", "{shown}");
    assert_ne!(shown["leader"], 3, "{shown}");

    let number = partition.to_string();
    let rebuild = [
        "partition",
        "rebuild",
        "--partition",
        &number,
        "--node",
        "3",
    ];
    let rebuilt = grid.run(&rebuild).done();
    assert_eq!(rebuilt["node_id"], 3, "{rebuilt}");
    wait_for("the doctor has no finding", async || {
        let outcome = grid.run(&["doctor"]);
        (outcome.code == 0).then_some(())
    })
    .await;
    let open = grid.get("/v1/me/holds", person(1)).await;
    assert_eq!(open["items"][0]["hold_id"], held["hold_id"], "{open}");
    assert_eq!(grid.run(&["verify", "--no-database"]).done()["ok"], true);
    grid.stop().await;
}
