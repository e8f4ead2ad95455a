//! Nodes are removed or briefly stopped while replicas move over low-bandwidth links.

use nix::sys::signal::Signal;

use crate::cluster::network_faults::LoadedCluster;
use crate::support::link::LinkState;
use crate::support::nodes::{NODES, Nodes};
use crate::support::wait_for;

/// The node that is removed. The usual three stay.
const LEAVING: u64 = 4;
/// Enough for the buyers' traffic, but slow for moving a replica.
const BYTES_PER_S: u32 = 256 << 10;
/// The exit code of a node that was removed from the grid.
const REMOVED: i32 = 8;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn restarts_while_a_node_drains_over_slow_links_lose_no_write() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let all = [&NODES[..], &[LEAVING]].concat();
    let nodes = Nodes::start_with_ids(&all, folder.path(), "--no-database", &[]).await;
    let mut cluster = LoadedCluster::of(nodes).await;
    cluster.nodes.set_all_links(LinkState::Narrow {
        bytes_per_s: BYTES_PER_S,
    });
    let arguments = ["node", "remove", "4", "--drain", "--no-wait"];
    cluster.nodes.run(&NODES, &arguments).done();
    wait_for("a replica is on its way", async || {
        let list = cluster.nodes.run(&NODES, &["node", "list"]).json;
        (!list["moving"].is_null()).then_some(())
    })
    .await;
    for node in NODES {
        cluster.nodes.signal(node, Signal::SIGTERM);
        assert_eq!(
            cluster.nodes.await_exit(node).await,
            Some(0),
            "a clean exit"
        );
        let log = cluster.nodes.log(node);
        let ended = log
            .lines()
            .find(|line| line.contains("the handover has ended"));
        let ended = ended.expect("the log reports the handover");
        assert!(ended.contains("left=0"), "{ended}");
        cluster.nodes.run_node(node);
        cluster.nodes.await_ready(node).await;
    }
    assert_eq!(cluster.nodes.await_exit(LEAVING).await, Some(REMOVED));
    cluster.nodes.set_all_links(LinkState::Open);
    let history = cluster.close().await;
    println!(
        "MEASURED restarts over narrow lines: longest time without a hold {:.1} s",
        history.longest_gap().as_secs_f64()
    );
}
