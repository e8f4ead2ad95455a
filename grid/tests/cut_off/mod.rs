//! A node without a majority: its feeds stop, and its requests fail at once.

use std::sync::Arc;

use futures_util::FutureExt;
use grid::{FeedError, FeedKeys, GridError, Read};
use grid_config::NodeSettings;

use crate::support::{Cluster, Command, P0, far_deadline, request, until};

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_is_cut_off_says_so_and_recovers() {
    let mut cluster = Cluster::start(3, 1, NodeSettings::default()).await;
    cluster.founded().await;
    let node = cluster.client(1);
    let client = node.routing().failing_fast();
    let add = |key| client.execute(P0, request(key, Command::Add(1)), far_deadline());
    let is_fresh = || node.status().stale_partitions().is_empty();
    add(1).await.expect("executed");
    until("the replica is fresh", is_fresh).await;
    let keys = Arc::<FeedKeys>::default();
    let mut feed = client.follow_keys(P0, None, &keys);
    feed.next().await.expect("a first slice");

    cluster.stop(2).await;
    cluster.stop(3).await;
    let stopping = async { while feed.next().await.is_ok() {} };
    tokio::time::timeout_at(far_deadline().into(), stopping)
        .await
        .expect("the feed stops");
    until("the node is cut off", || client.is_cut_off()).await;
    let mut reopened = client.follow_keys(P0, feed.position(), &keys);
    assert_eq!(reopened.next().await.err(), Some(FeedError::Stopped));
    let rejected = add(2).now_or_never().expect("the command does not wait");
    assert_eq!(rejected.err(), Some(GridError::Unavailable));
    client
        .query(P0, (), Read::Stale, far_deadline())
        .await
        .expect("a stale read needs no leader");
    let links = node.status().links();
    assert!(
        links.len() == 2 && links.iter().all(|link| !link.is_working),
        "{links:?}"
    );

    cluster.restart(2).await;
    until("the node has a majority", || !client.is_cut_off()).await;
    assert_eq!(
        add(3).await.expect("executed").reply,
        2,
        "the rejected command is absent"
    );
    until("the replica is fresh again", is_fresh).await;
}
