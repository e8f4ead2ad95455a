//! Failing and slow syncs.

use std::path::Path;
use std::time::Instant;

use super::{
    ALL, Buyer, assert_healthy_and_verified, await_no_leaderships, import, leader_of, led_by,
    partition_of, terms,
};
use crate::support::faulty_disk::{FaultySync, HUNG};
use crate::support::nodes::Nodes;
use crate::support::{text, wait_for};

/// Input/output error.
const EIO: i32 = 5;

/// A directory in memory, so that the only sync delays are the injected ones.
fn in_memory_directory() -> tempfile::TempDir {
    tempfile::tempdir_in("/dev/shm")
        .or_else(|_| tempfile::tempdir())
        .expect("temporary directory")
}

fn faulty_sync(folder: &Path) -> Option<FaultySync> {
    let built = FaultySync::build(folder);
    if built.is_none() {
        test_support::skip!("slow and failing disks, because there is no C compiler here");
    }
    built
}

async fn start_under(folder: &Path, faulty: &FaultySync) -> Nodes {
    let environment = faulty.environment();
    let environment = environment
        .each_ref()
        .map(|(name, value)| (name.as_str(), value.as_str()));
    Nodes::start_with(folder, "--no-database", &environment).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_sync_stops_the_node_which_logs_the_cause_and_can_restart() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let Some(faulty) = faulty_sync(folder.path()) else {
        return;
    };
    let mut nodes = start_under(folder.path(), &faulty).await;
    let event_id = import(&nodes);
    let victim = leader_of(&nodes, partition_of(&event_id)).await;
    let other = victim % 3 + 1;
    let buyer = Buyer::start(&nodes, other, &event_id, 1);
    buyer.holds(3).await;
    faulty.set(victim, 0, EIO);
    assert_eq!(nodes.await_exit(victim).await, Some(7));
    let log = nodes.log(victim);
    assert!(log.contains("the log failed at"), "{log}");
    assert!(log.contains("Input/output error"), "{log}");
    buyer.holds(3).await;
    faulty.set(victim, 0, 0);
    nodes.run_node(victim);
    nodes.await_ready(victim).await;
    buyer.holds(3).await;
    drop(buyer);
    assert_healthy_and_verified(&nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaders_leave_a_slow_disk_without_an_election_storm_and_may_come_back() {
    let folder = in_memory_directory();
    let Some(faulty) = faulty_sync(folder.path()) else {
        return;
    };
    let nodes = start_under(folder.path(), &faulty).await;
    let event_id = import(&nodes);
    let slow = leader_of(&nodes, partition_of(&event_id)).await;
    let other = slow % 3 + 1;
    let buyer = Buyer::start(&nodes, other, &event_id, 1);
    buyer.holds(3).await;
    let led = led_by(&nodes, slow).expect("the node's status");
    let before = terms(&nodes, other).expect("the node's status");

    faulty.set(slow, 500, 0);
    let began = Instant::now();
    await_no_leaderships(&nodes, slow).await;
    let took = began.elapsed().as_millis();
    println!(
        "{} leaderships left a disk with syncs of 500 ms in {took} ms",
        led.len()
    );
    let finding = nodes
        .await_finding(&ALL, "slow_disk", &format!("node {slow}"), &["dead_node"])
        .await;
    assert!(
        text(&finding["cause"]).contains("leads nothing"),
        "{finding}"
    );
    let after = terms(&nodes, other).expect("the node's status");
    for (partition, term) in &after {
        // One handover each, and no election.
        let most = before[partition] + u64::from(led.contains(partition));
        assert!(
            *term <= most,
            "partition {partition}: {before:?}, {after:?}"
        );
    }

    // Now it is a slow follower.
    for _ in 0..5 {
        buyer.holds(20).await;
        assert_eq!(led_by(&nodes, slow), Some(Vec::new()));
    }
    assert_eq!(terms(&nodes, other), Some(after));

    faulty.set(slow, 0, 0);
    nodes.await_no_finding("slow_disk").await;
    wait_for("the node leads again", async || {
        led_by(&nodes, slow).filter(|led| !led.is_empty())
    })
    .await;
    drop(buyer);
    assert_healthy_and_verified(&nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_disk_and_log_file_hang_hands_over_and_keeps_serving() {
    let folder = in_memory_directory();
    let Some(faulty) = faulty_sync(folder.path()) else {
        return;
    };
    let nodes = start_under(folder.path(), &faulty).await;
    let event_id = import(&nodes);
    let hung = leader_of(&nodes, partition_of(&event_id)).await;
    let buyer = Buyer::start(&nodes, hung, &event_id, 1);
    buyer.holds(3).await;

    faulty.set(hung, HUNG, 0);
    for partition in 0..4 {
        wait_for("another node leads", async || {
            let leader = nodes.leader(hung, partition).await;
            leader.filter(|leader| *leader != hung)
        })
        .await;
    }
    buyer.holds(10).await;

    faulty.set(hung, 0, 0);
    wait_for("the delayed lines are logged", async || {
        nodes.log(hung).find("moved off this node's disk")
    })
    .await;
    buyer.holds(3).await;
}
