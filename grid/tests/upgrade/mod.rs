//! Nodes of two builds in one grid, over real sockets and files in one process. The second build counts every number double
//! once its feature level is active.

use grid::{GridClient, GridNode, Rejection, StartError};
use grid_config::NodeSettings;

use crate::support::{Cluster, Command, P0, Sum, far_deadline, request, until};

/// Adds a number and returns the sum.
async fn add<const BUILD: u16>(client: &GridClient<Sum<BUILD>>, key: u128, number: u64) -> u64 {
    let added = client.execute(P0, request(key, Command::Add(number)), far_deadline());
    added.await.expect("the command is executed").reply
}

/// A replica's applied index and running state hash.
fn position<const BUILD: u16>(client: &GridClient<Sum<BUILD>>) -> Option<(u64, String)> {
    let status = client.status();
    let replica = status.replicas.into_iter().next()?;
    Some((replica.applied_index, replica.state_hash))
}

async fn agree<const ONE: u16, const OTHER: u16>(
    one: &GridClient<Sum<ONE>>,
    other: &GridClient<Sum<OTHER>>,
) {
    until(
        "two replicas are at the same index with the same hash",
        || {
            let position = position(one);
            position.is_some() && position == self::position(other)
        },
    )
    .await;
}

/// Waits until the client's cluster map shows that all of `nodes` support feature level 2.
async fn wait_for_level_2_support<const BUILD: u16>(
    client: &GridClient<Sum<BUILD>>,
    nodes: &[u64],
) {
    let mut map = client.cluster_map();
    let known = map.wait_for(|map| {
        map.as_ref()
            .is_some_and(|map| nodes.iter().all(|node| map.nodes[node].rules == 2))
    });
    tokio::time::timeout_at(far_deadline().into(), known)
        .await
        .expect("the nodes announce their level in time")
        .expect("the node runs");
}

async fn restart_upgraded(cluster: &Cluster, node: u64) -> GridNode<Sum<2>> {
    cluster
        .try_restart::<2>(node)
        .await
        .expect("the node starts")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn builds_are_mixed_until_the_upgrade_is_finished_and_each_node_can_go_back() {
    let mut cluster = Cluster::start(3, 1, NodeSettings::default()).await;
    cluster.founded().await;
    assert_eq!(add(&cluster.client(1), 1, 1).await, 1);

    // Two of three nodes run the newer build. They lead, at the feature level that all nodes support.
    cluster.stop(1).await;
    let first = restart_upgraded(&cluster, 1).await;
    assert_eq!(add(&first.client(), 2, 1).await, 2);
    cluster.stop(2).await;
    let second = restart_upgraded(&cluster, 2).await;
    cluster.stop(3).await;
    assert_eq!(add(&second.client(), 3, 5).await, 7);
    cluster.restart(3).await;
    agree(&cluster.client(3), &first.client()).await;
    wait_for_level_2_support(&second.client(), &[1, 2]).await;
    let early = second.client().raise_feature_level(far_deadline()).await;
    let rejection = early.expect("answered").expect_err("node 3 is older");
    let older = Rejection::OlderNodes {
        rules: 2,
        nodes: vec![3],
    };
    assert_eq!(rejection, older);

    // One node is downgraded and still takes part, even as the leader of a log that the newer build wrote.
    first.shutdown().await;
    cluster.restart(1).await;
    second.shutdown().await;
    assert_eq!(add(&cluster.client(1), 4, 1).await, 8);
    let second = restart_upgraded(&cluster, 2).await;
    agree(&cluster.client(1), &second.client()).await;

    // All nodes run the newer build. The grid keeps the old feature level until it is raised explicitly.
    cluster.stop(1).await;
    let first = restart_upgraded(&cluster, 1).await;
    cluster.stop(3).await;
    let third = restart_upgraded(&cluster, 3).await;
    wait_for_level_2_support(&first.client(), &[1, 2, 3]).await;
    assert_eq!(add(&third.client(), 5, 1).await, 9);
    let followed = third.client().raise_feature_level(far_deadline()).await;
    assert_eq!(followed.expect("answered"), Ok(2));
    for node in [&first, &second, &third] {
        let client = node.client();
        until("the node has learnt of the upgrade", || {
            client.status().rules_followed == 2
        })
        .await;
    }
    assert_eq!(add(&third.client(), 6, 5).await, 19);
    agree(&first.client(), &second.client()).await;

    // From now on, a downgrade is rejected.
    third.shutdown().await;
    let refused = cluster.try_restart::<1>(3).await.err();
    let is_older = |error: &StartError| {
        matches!(
            error,
            StartError::OlderBuild {
                followed: 2,
                known: 1
            }
        )
    };
    assert!(refused.as_ref().is_some_and(is_older), "{refused:?}");
    let third = restart_upgraded(&cluster, 3).await;
    assert_eq!(add(&first.client(), 7, 1).await, 21);
    agree(&third.client(), &first.client()).await;
}
