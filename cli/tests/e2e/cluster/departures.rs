//! Nodes are removed or briefly stopped while replicas move over low-bandwidth links.

use nix::sys::signal::Signal;

use crate::cluster::network_faults::Scene;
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
async fn nodes_restarted_while_another_is_emptied_over_narrow_lines_lose_nothing() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let all = [&NODES[..], &[LEAVING]].concat();
    let nodes = Nodes::start_of(&all, folder.path(), "--no-database", &[]).await;
    let mut scene = Scene::of(nodes).await;
    scene.nodes.set_all_ways(LinkState::Narrow {
        bytes_per_s: BYTES_PER_S,
    });
    let order = ["node", "remove", "4", "--drain", "--no-wait"];
    scene.nodes.run(&NODES, &order).done();
    wait_for("a replica is on its way", async || {
        let list = scene.nodes.run(&NODES, &["node", "list"]).json;
        (!list["moving"].is_null()).then_some(())
    })
    .await;
    for node in NODES {
        scene.nodes.signal(node, Signal::SIGTERM);
        assert_eq!(scene.nodes.ends(node).await, Some(0), "in good order");
        let log = scene.nodes.log(node);
        let ended = log
            .lines()
            .find(|line| line.contains("the handover has ended"));
        let ended = ended.expect("it was handed over");
        assert!(ended.contains("left=0"), "{ended}");
        scene.nodes.run_node(node);
        scene.nodes.becomes_ready(node).await;
    }
    assert_eq!(scene.nodes.ends(LEAVING).await, Some(REMOVED));
    scene.nodes.set_all_ways(LinkState::Open);
    let history = scene.close().await;
    println!(
        "MEASURED restarts over narrow lines: longest time without a hold {:.1} s",
        history.longest_gap().as_secs_f64()
    );
}
