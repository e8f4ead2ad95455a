//! Rolling restart of the nodes on this machine, while the grid keeps serving.
//!
//! ```text
//!   the grid is healthy ─► SIGTERM ─► the node transfers leadership, announces its shutdown, exits
//!                       ─► `grid up` restarts it ─► its gateway is ready, its replicas are caught up
//! ```
//!
//! A node is stopped only while every partition has a leader and the other nodes have all their replicas, so no partition ever
//! lacks more than one replica. A halted partition has a leader, and does not hold up a restart.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::Serialize;

use crate::api::Api;
use crate::data_dir::{DataDir, NodeEntry};
use crate::failure::Failure;
use crate::view::{ClusterView, NodeId, ReplicaView, Role};

/// How long to wait for the grid to become healthy before stopping a node.
pub const HEALTHY_WAIT: Duration = Duration::from_secs(60);
/// How long a node may take to exit after SIGTERM.
const EXIT_WAIT: Duration = Duration::from_secs(30);
/// How long a node may take to restart, including reading its log.
pub const RESTART_WAIT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Longer than a node's check of its replicas.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// A replica that lags by more entries could not take over immediately.
const LAG_ENTRIES_MAX: u64 = 64;

/// The result of restarting one node.
#[derive(Debug, Serialize)]
pub struct Restarted {
    /// The restarted node.
    pub node: NodeId,
    /// The ID of the new process.
    pub pid: i32,
    /// The time from the signal until the old process exited.
    pub stopped_in_ms: u64,
    /// The time from that exit until the gateway was ready and the replicas had caught up.
    pub back_in_ms: u64,
}

/// The reasons why stopping a node is unsafe now; empty if the grid is healthy.
#[must_use]
pub fn health_problems(cluster: &ClusterView) -> Vec<String> {
    let silent = cluster.nodes.iter().filter(|node| node.status.is_none());
    let mut problems: Vec<String> = silent
        .map(|node| format!("node {} does not answer", node.node_id))
        .collect();
    for partition in cluster.partitions() {
        let of_partition = |replica: &&ReplicaView| replica.partition == partition;
        // If two replicas claim to lead, the higher term wins.
        let leaders = cluster.leaders();
        let leader = leaders
            .filter(|(_, replica)| of_partition(replica))
            .max_by_key(|(_, replica)| replica.term);
        let Some((leader, led)) = leader else {
            problems.push(format!("partition {partition} has no leader"));
            continue;
        };
        for status in cluster.statuses().filter(|status| status.node_id != leader) {
            for replica in status.replicas.iter().filter(of_partition) {
                let lag = led.last_log_index.saturating_sub(replica.last_log_index);
                if replica.role != Role::Follower || lag > LAG_ENTRIES_MAX {
                    let node = status.node_id;
                    problems.push(format!(
                        "node {node} is {lag} entries behind in partition {partition}"
                    ));
                }
            }
        }
    }
    problems
}

/// [`health_problems`] sees only the partitions' replicas that exist. The cluster map shows those that a node has yet to get, and
/// the probes of this machine's nodes also cover the map's own replicas, and states that are still loading.
async fn obstacles_to_stop(
    data_dir: &DataDir,
    api: &Api,
    stopping: NodeId,
) -> anyhow::Result<Vec<String>> {
    let cluster = ClusterView::fetch(api).await?;
    let mut problems = health_problems(&cluster);
    let local = data_dir.read()?.map(|grid| grid.nodes).unwrap_or_default();
    for id in cluster.nodes.iter().map(|node| node.node_id) {
        if id == stopping || !problems.is_empty() {
            continue;
        }
        let mut maps = cluster
            .statuses()
            .flat_map(|status| &status.attached.placement);
        if maps.any(|map| map.awaited_replicas.contains_key(&id)) {
            problems.push(format!("node {id} has yet to get its replicas"));
        } else if let Some(node) = local.iter().find(|node| node.id == id) {
            let url = format!("{}/ready?replicas", node.gateway_url());
            if !passes_probe(&url).await {
                problems.push(format!(
                    "node {id} is not ready or lacks replicas ({url} has the reason)"
                ));
            }
        }
    }
    Ok(problems)
}

async fn passes_probe(url: &str) -> bool {
    let request = http_client::plain().get(url).timeout(REQUEST_TIMEOUT);
    let response = request.send().await;
    response.is_ok_and(|response| response.status().is_success())
}

/// A duration in whole milliseconds.
#[must_use]
pub fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Waits until the grid is healthy, restarts one node, and waits until the grid is healthy again.
///
/// # Errors
/// If the grid does not become healthy in time, or the node does not run on this machine, exit or restart.
pub async fn restart(data_dir: &DataDir, api: &Api, node: &NodeEntry) -> anyhow::Result<Restarted> {
    let obstacles = || obstacles_to_stop(data_dir, api, node.id);
    await_no_problems(HEALTHY_WAIT, obstacles)
        .await
        .with_context(|| {
            format!(
                "node {} is not restarted, because the grid could lose a partition",
                node.id
            )
        })?;
    let old = process_id(data_dir, node.id).ok_or_else(|| {
        Failure::Unreachable(format!(
            "node {} does not run on this machine; start the grid with `grid up`",
            node.id
        ))
    })?;
    let signalled = Instant::now();
    kill(Pid::from_raw(old), Signal::SIGTERM).context("the node cannot be signalled")?;
    wait_for(EXIT_WAIT, "its process does not exit", async || {
        (process_id(data_dir, node.id) != Some(old)).then_some(())
    })
    .await
    .with_context(|| format!("node {}", node.id))?;
    let ended = Instant::now();
    let pid = await_restarted(data_dir, api, node, old).await?;
    Ok(Restarted {
        node: node.id,
        pid,
        stopped_in_ms: millis(ended - signalled),
        back_in_ms: millis(ended.elapsed()),
    })
}

/// Waits until `grid up` has replaced the node's process `old`, its gateway is ready and the grid is healthy. Returns the new
/// process ID.
///
/// # Errors
/// [`Failure::NodeStopped`] if a step times out.
pub async fn await_restarted(
    data_dir: &DataDir,
    api: &Api,
    node: &NodeEntry,
    old: i32,
) -> anyhow::Result<i32> {
    let pid = wait_for(RESTART_WAIT, "`grid up` does not restart it", async || {
        process_id(data_dir, node.id).filter(|pid| *pid != old)
    })
    .await
    .with_context(|| format!("node {}", node.id))?;
    let ready = format!("{}/ready", node.gateway_url());
    wait_for(
        RESTART_WAIT,
        "its gateway does not become ready",
        async || passes_probe(&ready).await.then_some(()),
    )
    .await
    .with_context(|| format!("node {}", node.id))?;
    await_healthy(api, RESTART_WAIT).await.with_context(|| {
        format!(
            "node {} is back, but the grid has not fully recovered",
            node.id
        )
    })?;
    Ok(pid)
}

/// Waits until every node answers, every partition has a leader and every replica is caught up.
///
/// # Errors
/// [`Failure::Refused`] on timeout, listing the remaining problems.
pub async fn await_healthy(api: &Api, timeout: Duration) -> anyhow::Result<()> {
    let problems = || async move { Ok(health_problems(&ClusterView::fetch(api).await?)) };
    await_no_problems(timeout, problems).await
}

async fn await_no_problems<F: Future<Output = anyhow::Result<Vec<String>>>>(
    timeout: Duration,
    find: impl Fn() -> F,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + timeout;
    loop {
        let problems = find().await?;
        if problems.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            let message = format!("{}; see `grid status`", problems.join("; "));
            let refused = Failure::refused("not_whole", message);
            return Err(refused.into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn wait_for<T>(
    timeout: Duration,
    otherwise: &'static str,
    mut poll: impl AsyncFnMut() -> Option<T>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + timeout;
    loop {
        if let Some(found) = poll().await {
            return Ok(found);
        }
        if Instant::now() > deadline {
            return Err(Failure::NodeStopped(otherwise.to_owned()).into());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The process ID of a running node. The process's command line is checked, because the ID in `node.pid` may have been reused.
#[must_use]
pub fn process_id(data_dir: &DataDir, node: NodeId) -> Option<i32> {
    let path = data_dir.node(node).join("node.pid");
    let pid: i32 = std::fs::read_to_string(path).ok()?.trim().parse().ok()?;
    let (arguments, separator) = if cfg!(target_os = "linux") {
        (std::fs::read(format!("/proc/{pid}/cmdline")).ok()?, 0)
    } else {
        let mut ps = std::process::Command::new("ps");
        ps.args(["-ww", "-o", "args=", "-p", &pid.to_string()]);
        (ps.output().ok()?.stdout, b' ')
    };
    let wanted = format!("--node-id={node}");
    arguments
        .trim_ascii_end()
        .split(|byte| *byte == separator)
        .any(|argument| argument == wanted.as_bytes())
        .then_some(pid)
}
