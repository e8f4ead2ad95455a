//! Snapshots under load.

use std::collections::BTreeMap;
use std::time::Instant;

use crate::cluster::network_faults::LoadedCluster;
use crate::support::nodes::NODES;

/// The number of snapshots per replica.
const ROUNDS: usize = 5;
/// The number of holds between two snapshots, so that each has new data.
const HOLDS_BETWEEN: usize = 50;

/// The term of each partition on each node.
async fn terms(cluster: &LoadedCluster) -> BTreeMap<(u64, u64), u64> {
    let mut terms = BTreeMap::new();
    for node in NODES {
        let status = cluster.nodes.status(node).await.expect("the node's status");
        let own = &status["nodes"][node as usize - 1]["status"];
        for replica in own["replicas"].as_array().expect("replicas") {
            let number = |name: &str| replica[name].as_u64().expect("a number");
            terms.insert((node, number("partition")), number("term"));
        }
    }
    terms
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshots_under_writes_cause_no_election_and_lose_nothing() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let cluster = LoadedCluster::open(folder.path()).await;
    // Wait for the initial balancing: a node that leads one group too many hands it over once, soon after the start.
    cluster.nodes.await_state("healthy").await;
    let before = terms(&cluster).await;
    assert_eq!(
        before.len(),
        12,
        "three replicas of four partitions: {before:?}"
    );
    let mut newest = BTreeMap::new();
    let mut longest = 0;
    for round in 0..ROUNDS {
        let began = Instant::now();
        let taken = tokio::task::block_in_place(|| {
            let taken = cluster.nodes.run(&NODES, &["snapshot", "take"]);
            taken.done()
        });
        longest = longest.max(began.elapsed().as_millis());
        let taken = taken["snapshots"].as_array().expect("a list").clone();
        assert_eq!(taken.len(), 12, "{taken:?}");
        for snapshot in &taken {
            if snapshot["partition"] != cluster.partition {
                continue;
            }
            let (node, index) = (snapshot["node_id"].as_u64(), snapshot["index"].as_u64());
            let earlier = newest.insert(node, index);
            assert!(
                earlier.is_none_or(|earlier| earlier < index),
                "round {round}: {taken:?}"
            );
        }
        cluster.crowd.await_holds(&NODES, HOLDS_BETWEEN).await;
    }
    assert_eq!(
        terms(&cluster).await,
        before,
        "a snapshot caused an election"
    );
    let history = cluster.close().await;
    println!(
        "MEASURED snapshots of twelve replicas at a time: {longest} ms at most; longest time without a hold \
         {:.2} s",
        history.longest_gap().as_secs_f64()
    );
}
