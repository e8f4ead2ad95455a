//! Key files of another step of a rotation than the grid's.

use std::path::Path;

use nix::sys::signal::Signal;

use crate::support::nodes::{NODES, Nodes};
use crate::support::{jobs, text};

/// The states of the old key and the new one: before a rotation, and after each of its steps.
const STEPS: [&[&str]; 4] = [
    &[""],
    &["", "accepted"],
    &["accepted", ""],
    &["withdrawn", ""],
];

fn write_keys(folder: &Path, step: usize) {
    let lines = ["07", "08"]
        .iter()
        .zip(STEPS[step])
        .map(|(byte, state)| format!("{} {state}\n", byte.repeat(32)));
    std::fs::write(folder.join("ticket.key"), lines.collect::<String>()).expect("written");
}

async fn restart_at(nodes: &mut Nodes, folder: &Path, node: u64, step: usize) {
    if nodes.is_running(node) {
        nodes.kill(node);
    }
    write_keys(folder, step);
    nodes.run_node(node);
}

async fn assert_ends_with(nodes: &mut Nodes, node: u64, advice: &str) {
    assert_ne!(nodes.await_exit(node).await, Some(0));
    let log = nodes.log(node);
    assert!(
        log.lines().last().is_some_and(|line| line.contains(advice)),
        "{log}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_serves_only_with_the_keys_of_the_grids_step_or_a_neighbouring_one() {
    let folder = tempfile::tempdir().expect("temporary directory");
    let folder = folder.path();
    let mut nodes = Nodes::start(folder, "--no-database").await;
    restart_at(&mut nodes, folder, 3, 2).await;
    assert_ends_with(&mut nodes, 3, "take each step on every machine").await;

    // Node 3 sleeps through the first two steps, and the others go on without it.
    restart_at(&mut nodes, folder, 3, 0).await;
    nodes.await_ready(3).await;
    nodes.signal(3, Signal::SIGSTOP);
    for (node, step) in [(1, 1), (2, 1), (1, 2), (2, 2)] {
        restart_at(&mut nodes, folder, node, step).await;
        nodes.await_ready(node).await;
    }
    nodes.signal(3, Signal::SIGCONT);
    assert_ends_with(&mut nodes, 3, "copy the current ticket.key").await;

    for node in [1, 2] {
        restart_at(&mut nodes, folder, node, 3).await;
        nodes.await_ready(node).await;
    }
    std::fs::write(folder.join("ticket.key"), "09".repeat(32)).expect("written");
    nodes.run_node_with(3, "--new-keys");
    assert_ends_with(&mut nodes, 3, "which is running").await;
    restart_at(&mut nodes, folder, 3, 1).await;
    assert_ends_with(&mut nodes, 3, "a key that the grid has withdrawn").await;
    restart_at(&mut nodes, folder, 3, 2).await;
    nodes.await_ready(3).await;
    let finding = nodes
        .await_finding(&NODES, "keys_differ", "the grid", &[])
        .await;
    assert!(
        text(&finding["evidence"][0]).contains("node 3"),
        "{finding}"
    );
    jobs::await_failing(|arguments| nodes.run(&NODES, arguments), "keys").await;
    restart_at(&mut nodes, folder, 3, 3).await;
    nodes.await_ready(3).await;
    nodes.await_no_finding("keys_differ").await;
}
