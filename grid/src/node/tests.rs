//! Tests that reach into a running node.

use std::net::TcpListener;
use std::time::Duration;

use grid_config::{ClusterSettings, NodeSettings};
use grid_core::PartitionId;
use tokio::time::timeout;

use super::{GridNode, NodeOptions};
use crate::cluster::MapSpace;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_corrects_a_routing_hint_that_erased_its_leader() {
    let directory = tempfile::tempdir().expect("a directory");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("bound").to_string();
    let starting = GridNode::<MapSpace>::start(NodeOptions {
        grid_id: 7,
        node_id: 1,
        members: [(1, address)].into(),
        seeds: Vec::new(),
        peer_address: None,
        gateway_address: String::new(),
        listener,
        cluster: ClusterSettings {
            partitions: 1,
            ..ClusterSettings::default()
        },
        settings: NodeSettings {
            data_dir: directory.path().join("node"),
            ..NodeSettings::default()
        },
        keep_for_pump: false,
    });
    let node = starting.await.expect("started");
    let components = &node.node.components;
    let mut leadership = components.leaderships[&PartitionId(0)].subscribe();
    for _ in 0..10 {
        let leading = leadership.wait_for(|known| known.is_local);
        assert!(timeout(Duration::from_secs(60), leading).await.is_ok());
        components.record_leader(PartitionId(0), None, 0);
    }
    node.shutdown().await;
}
