//! The replica count changes under writes, and metrics and settings follow it.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fleet::{Fleet, PARTITIONS, node};
use crate::support::buyers::Crowd;
use crate::support::{await_verified, text, wait_for};

/// Changes the count, and checks Raft's own membership rather than the cluster map.
async fn set_replicas(fleet: &Fleet, crowd: &Crowd, replicas: usize) {
    let changed = fleet
        .run(&["node", "replicas", &replicas.to_string()])
        .done();
    assert_eq!(changed["done"], true, "{changed}");
    wait_for("every partition has that many voters", async || {
        let status = fleet.run(&["status"]).json;
        let nodes = status["nodes"].as_array()?.iter();
        let held: Vec<&Value> = nodes
            .filter_map(|node| node["status"]["replicas"].as_array())
            .flatten()
            .collect();
        let has_voters = |one: &&Value| one["voters"].as_array().map(Vec::len) == Some(replicas);
        (held.len() == replicas * PARTITIONS && held.iter().all(has_voters)).then_some(())
    })
    .await;
    crowd.await_holds(&[1, 2], 5).await;
}

async fn series_are_those_of_local_replicas(fleet: &Fleet) {
    let list = fleet.await_settled("nothing moves", |_| true).await;
    let groups = list["groups"].as_array().expect("groups");
    for id in 1..=5 {
        let local = groups.iter().filter(|group| {
            group["replicas"]
                .as_array()
                .is_some_and(|all| all.contains(&id.into()))
        });
        let local: BTreeSet<u64> = local
            .filter_map(|group| group["partition"].as_u64())
            .collect();
        let mut series = fleet.partition_series(id).await;
        series.retain(|one| {
            one.name != "grid_partition_reachable_replicas" && one.partition < PARTITIONS as u64
        });
        let exported: BTreeSet<u64> = series.iter().map(|one| one.partition).collect();
        assert_eq!(exported, local, "node {id}");
    }
    // Two followers for each partition, on its leader alone.
    wait_for("former followers have no series", async || {
        let mut lags = 0;
        for id in 1..=5 {
            let series = fleet.partition_series(id).await;
            lags += series
                .iter()
                .filter(|one| one.name == "grid_replication_lag_entries")
                .count();
        }
        (lags == 2 * PARTITIONS).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_replica_count_goes_from_one_to_five_and_back_to_three_under_writes() {
    let mut fleet = Fleet::new(4, "replicas = 1\n");
    (1..=4).for_each(|id| fleet.start(id, &[]));
    fleet.await_ready(1..=4).await;
    assert_eq!(fleet.findings("setting_ignored"), [Value::Null; 0]);
    let urls = [1, 2].map(|id| (id, fleet.url(id))).into();
    let crowd = Crowd::start(&urls, &fleet.import_event());
    crowd.await_holds(&[1, 2], 5).await;

    for (replicas, reason) in [("2", "1, 3, 5 or 7"), ("5", "add nodes first")] {
        let rejected = fleet.run(&["node", "replicas", replicas]);
        assert!(
            text(&rejected.json["error"]["message"]).contains(reason),
            "{rejected:?}"
        );
    }
    set_replicas(&fleet, &crowd, 3).await;
    let ignored = fleet.findings("setting_ignored");
    assert_eq!(ignored[0]["subject"], "cluster.replicas", "{ignored:?}");

    // The new node's `cluster.replicas` differs from that of the others, and from the grid's.
    fleet.configure(&format!(
        "[cluster]\npartitions = {PARTITIONS}\nreplicas = 5\n"
    ));
    fleet.start(5, &[]);
    fleet
        .await_settled("node 5 has joined", |list| {
            node(list, 5)["replicas"].as_u64() > Some(0)
        })
        .await;
    set_replicas(&fleet, &crowd, 5).await;
    for id in 1..=5 {
        assert_eq!(fleet.gauge(id, "grid_replica_term").await.len(), PARTITIONS);
    }
    set_replicas(&fleet, &crowd, 3).await;
    series_are_those_of_local_replicas(&fleet).await;
    let to_one = fleet.run(&["node", "replicas", "1", "--dry-run"]).done();
    assert_eq!(to_one["warnings"][0]["code"], "single_replica");
    crowd.close().await;

    fleet.configure("[cluster]\npartitions = 8\nreplicas = 3\n");
    fleet.kill(5);
    fleet.start(5, &[]);
    fleet.await_ready([5]).await;
    assert!(
        fleet
            .log(5)
            .contains("the setting cluster.partitions has no effect")
    );
    wait_for("the doctor reports the partition count", async || {
        let ignored = fleet.findings("setting_ignored");
        ignored
            .iter()
            .any(|one| one["subject"] == "cluster.partitions")
            .then_some(())
    })
    .await;
    await_verified(|| fleet.run(&["verify", "--no-database"])).await;
}
