//! Kills the leader of the busiest partition during a run.

use std::sync::Mutex;
use std::sync::PoisonError;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use grid_core::SlotLayout;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde::Serialize;
use uuid::Uuid;

use crate::api::Api;
use crate::data_dir::DataDir;
use crate::failure::Failure;
use crate::rolling::{await_restarted, process_id};
use crate::view::{ClusterView, NodeId};

/// How long the partitions are observed to find the busiest.
pub(crate) const OBSERVATION_TIME: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Serialize)]
pub(crate) struct KillRecord {
    node: u64,
    pid: i32,
    /// The busiest partition, which the node led.
    partition: u32,
    /// Seconds after the first request.
    at_s: f64,
}

impl KillRecord {
    pub(crate) fn text(&self) -> String {
        format!(
            "killed node {} (kill -9 {}), the leader of the busiest partition {}, {:.1} s after the start\n",
            self.node, self.pid, self.partition, self.at_s
        )
    }
}

/// A scheduled kill.
#[derive(Debug)]
pub(crate) struct Fault {
    api: Api,
    data_dir: DataDir,
    after: Duration,
    killed: Mutex<Option<KillRecord>>,
}

impl Fault {
    /// Schedules the kill of a node in `data_dir`, at `after` from the first request.
    pub(crate) fn new(api: Api, data_dir: DataDir, after: Duration) -> Self {
        Self {
            api,
            data_dir,
            after,
            killed: Mutex::default(),
        }
    }

    pub(crate) fn killed(&self) -> Option<KillRecord> {
        self.killed
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Waits for the scheduled time and kills the node. Fails if it cannot, because the run would be meaningless.
    pub(crate) async fn inject(&self, start: Instant) -> anyhow::Result<()> {
        let watched_from = start + self.after.saturating_sub(OBSERVATION_TIME);
        tokio::time::sleep_until(watched_from.into()).await;
        let (partition, node) = busiest(&self.api, (start + self.after).into()).await?;
        let at_s = start.elapsed().as_secs_f64();
        let pid = kill_node(&self.data_dir, node)?;
        let killed = KillRecord {
            node,
            pid,
            partition,
            at_s,
        };
        *self.killed.lock().unwrap_or_else(PoisonError::into_inner) = Some(killed);
        Ok(())
    }
}

/// The partition with the most writes between now and `until`, and its leader at that time.
pub(crate) async fn busiest(
    api: &Api,
    until: tokio::time::Instant,
) -> anyhow::Result<(u32, NodeId)> {
    let before: ClusterView = api.get("/admin/v1/status").await?;
    tokio::time::sleep_until(until).await;
    let now: ClusterView = api.get("/admin/v1/status").await?;
    now.busiest_since(&before)
        .context("no partition has a leader")
}

/// The node that leads an entity's partition.
pub(crate) async fn leader_of(api: &Api, partitions: u32, entity: Uuid) -> anyhow::Result<NodeId> {
    let layout = SlotLayout::new(partitions).context("the grid has no partitions")?;
    let partition = layout.partition_of(entity).0;
    let status = ClusterView::fetch(api).await?;
    let mut replicas = status.statuses().flat_map(|node| &node.replicas);
    let leader =
        replicas.find_map(|replica| replica.leader.filter(|_| replica.partition == partition));
    leader.with_context(|| format!("partition {partition} has no leader"))
}

/// Kills a node, and waits until it is back and the grid has fully recovered.
pub(crate) async fn kill_and_await_recovery(
    data_dir: &DataDir,
    api: &Api,
    node: NodeId,
) -> anyhow::Result<()> {
    let pid = kill_node(data_dir, node)?;
    let nodes = data_dir
        .read()?
        .context("the data directory has no grid")?
        .nodes;
    let entry = nodes.iter().find(|entry| entry.id == node);
    let entry = entry.with_context(|| format!("node {node} does not run on this machine"))?;
    await_restarted(data_dir, api, entry, pid).await.map(drop)
}

/// Sends SIGKILL to a local node, and returns its process ID.
pub(crate) fn kill_node(data_dir: &DataDir, node: NodeId) -> anyhow::Result<i32> {
    let pid = process_id(data_dir, node).ok_or_else(|| {
        Failure::Unreachable(format!(
            "node {node} leads the busiest partition, and no process of it is known: only nodes that \
             `grid up` runs on this machine, in {}, can be killed",
            data_dir.path().display()
        ))
    })?;
    kill(Pid::from_raw(pid), Signal::SIGKILL).context("the node cannot be killed")?;
    Ok(pid)
}
