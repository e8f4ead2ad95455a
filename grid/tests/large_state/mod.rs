//! Snapshots of a large state: when they are taken, when they are removed, and installs that fail.

use futures_util::FutureExt;
use grid_config::NodeSettings;

use crate::support::{Cluster, Command, P0, far_deadline, panics_left, request, set_panics, until};

const STATE_BYTES: usize = 5 << 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_state_takes_a_snapshot_only_after_log_or_work_in_proportion_to_its_size() {
    let settings = NodeSettings {
        snapshot_every_entries: 4,
        replay_bytes_max: 1_000,
        ..NodeSettings::default()
    };
    let cluster = Cluster::start(1, 2, settings).await;
    let (client, small) = (cluster.client(1), grid_core::PartitionId(1));
    let run = async |partition, key, command| {
        client
            .execute(partition, request(key, command), far_deadline())
            .await
            .expect("applied")
            .position
            .index
    };
    let snapshots = |partition| -> Vec<u64> {
        let status = client.status();
        status
            .replica(partition)
            .expect("held")
            .snapshots
            .iter()
            .map(|snapshot| snapshot.index)
            .collect()
    };
    let grown = run(P0, 0, Command::Grow(STATE_BYTES)).await;
    client
        .take_snapshot(1, P0, far_deadline())
        .await
        .expect("taken");
    // The small partition shows that the node has considered snapshots, and has cleaned up.
    for key in 1..3 {
        run(P0, key, Command::Fill("x".repeat(100_000))).await;
        let index = run(small, key, Command::Fill("x".repeat(100_000))).await;
        until("the small state has one new snapshot", || {
            snapshots(small) == [index]
        })
        .await;
    }
    assert_eq!(snapshots(P0), [grown]);
    let worked = run(P0, 9, Command::Work(4 * STATE_BYTES as u64)).await;
    until("a short but costly command causes a snapshot", || {
        snapshots(P0) == [worked]
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_install_stops_no_node_and_is_repeated() {
    const TOTAL: u64 = 7_200_010;
    let mut cluster = Cluster::start(3, 1, NodeSettings::default()).await;
    let client = cluster.client(1);
    let run = async |key, command| {
        client
            .execute(P0, request(key, command), far_deadline())
            .await
            .expect("applied")
            .position
            .index
    };
    let index = run(1, Command::Grow(STATE_BYTES)).await;
    until("node 3 has a state", || {
        cluster.client(3).applied_index(P0) >= Some(index)
    })
    .await;
    cluster.stop(3).await;
    let index = run(2, Command::Add(TOTAL)).await;
    for node in [1, 2] {
        until("applied", || {
            cluster.client(node).applied_index(P0) >= Some(index)
        })
        .await;
        client
            .take_snapshot(node, P0, far_deadline())
            .await
            .expect("taken");
        until("the log is purged", || {
            cluster.client(node).status().replicas[0].purged_index >= index
        })
        .await;
    }
    set_panics(TOTAL, 1);
    cluster.restart(3).await;
    until("node 3 has the snapshot", || {
        cluster.client(3).applied_index(P0) >= Some(index)
    })
    .await;
    assert_eq!(panics_left(TOTAL), 0, "the first install has failed");
    assert_eq!(cluster.nodes[&3].failed().now_or_never(), None);
}
