//! A diverged replica is detected, stops serving, stays marked across a restart, and is rebuilt.
//!
//! This is a single test, because the space's non-determinism depends on one process-wide flag.

use std::time::Duration;

use grid::{Divergence, OperationError, Read};
use grid_config::NodeSettings;

use crate::support::{Cluster, Command, P0, far_deadline, request, until};

/// The divergence, if any, of each node's replica of the partition.
fn divergences(cluster: &Cluster) -> Vec<(u64, Option<Divergence>)> {
    cluster
        .nodes
        .keys()
        .map(|node| {
            let status = cluster.client(*node).status();
            (*node, status.replicas[0].divergence.clone())
        })
        .collect()
}

/// Waits until exactly one replica is outvoted, and returns its node.
async fn wait_for_diverged_node(cluster: &Cluster) -> u64 {
    let deadline = far_deadline();
    loop {
        assert!(
            std::time::Instant::now() < deadline,
            "no divergence was detected"
        );
        let found = divergences(cluster);
        let decided = |(_, divergence): &&(u64, Option<Divergence>)| {
            divergence.as_ref().is_some_and(|found| found.decided)
        };
        if let Some((node, Some(divergence))) = found.iter().find(decided) {
            assert_ne!(divergence.own_hash, divergence.other_hash);
            assert_eq!(found.iter().filter(decided).count(), 1, "only one is wrong");
            return *node;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_differs_stops_serving_and_is_rebuilt() {
    let mut cluster = Cluster::start(3, 1, NodeSettings::default()).await;
    cluster.founded().await;
    let writer = cluster.client(1);
    for key in 0..20 {
        let command = match key {
            10 => Command::AddImpurely(1),
            _ => Command::Add(1),
        };
        let done = writer
            .execute(P0, request(key, command), far_deadline())
            .await;
        done.expect("the command is executed");
    }
    // A handle would keep the log of a stopped node open.
    drop(writer);
    let diverged = wait_for_diverged_node(&cluster).await;
    // The other replicas continue under a leader that has not diverged. A client on the diverged node is still served.
    let survivor = (1..=3).find(|node| *node != diverged).expect("two more");
    let client = cluster.client(survivor);
    let done = client
        .execute(P0, request(100, Command::Add(1)), far_deadline())
        .await;
    let total = done.expect("the command is executed").reply;
    let leader = client.leadership(P0).expect("a replica").borrow().leader;
    assert_ne!(leader, Some(diverged));
    let on_diverged = cluster.client(diverged);
    for read in [Read::Linearizable, Read::Stale] {
        let answer = on_diverged.query(P0, (), read, far_deadline()).await;
        assert!(answer.is_ok(), "another replica answers: {answer:?}");
    }
    assert!(on_diverged.newest_snapshot(P0).is_none());
    let refused = client.take_snapshot(diverged, P0, far_deadline()).await;
    assert_eq!(refused, Err(OperationError::Diverged));
    let refused = client
        .rebuild(leader.expect("known"), P0, far_deadline())
        .await;
    assert_eq!(refused, Err(OperationError::Leads));

    // The divergence survives a restart.
    drop(on_diverged);
    cluster.stop(diverged).await;
    cluster.restart(diverged).await;
    let remembered = cluster.client(diverged).status().replicas[0]
        .divergence
        .clone();
    assert!(remembered.is_some_and(|found| found.decided));

    let client = cluster.client(survivor);
    let rebuilt = loop {
        match client.rebuild(diverged, P0, far_deadline()).await {
            Ok(rebuilt) => break rebuilt,
            // The rebuild fails until the restarted node knows its leader.
            Err(error) => assert!(error.is_retryable(), "{error}"),
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    assert_eq!(rebuilt.node_id, diverged);
    assert_eq!(
        cluster.client(diverged).status().replicas[0].divergence,
        None
    );
    let again = client
        .execute(P0, request(101, Command::Add(1)), far_deadline())
        .await;
    let position = again.expect("the command is executed").position;
    let answer = cluster
        .client(diverged)
        .query(P0, (), Read::AtLeast(position), far_deadline())
        .await;
    assert_eq!(answer.expect("it serves again").answer, total + 1);
    until("the rebuilt replica is compared and equal", || {
        divergences(&cluster)
            .iter()
            .all(|(_, found)| found.is_none())
            && (1..=3).any(|node| {
                let status = cluster.client(node).status();
                let compared = status.replicas[0].compared_index;
                compared.is_some_and(|index| index >= position.index)
            })
    })
    .await;
    let digests = client.digests(P0, far_deadline()).await.expect("known");
    let digests: Vec<_> = digests.into_iter().filter_map(|(_, found)| found).collect();
    assert_eq!(digests.len(), 3);
    assert!(
        digests
            .iter()
            .all(|found| found.digest == digests[0].digest)
    );

    // After a restart, the replica starts from the rebuilt state.
    cluster.stop(diverged).await;
    cluster.restart(diverged).await;
    let answer = cluster
        .client(diverged)
        .query(P0, (), Read::AtLeast(position), far_deadline())
        .await;
    assert_eq!(answer.expect("still serves").answer, total + 1);
}
