//! `grid load scale`: one node joins the grid, and another is drained and removed, during an on-sale.
//!
//! The new node remains a member, and keeps running after this command has ended.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::api::Api;
use crate::cluster::scenario::{Goal, Phase, ScenarioResult, ScriptEnv, phases_text};
use crate::failure::Failure;
use crate::harness::recorder::Recorder;
use crate::programs::GRID;
use crate::rolling::{HEALTHY_WAIT, RESTART_WAIT, await_healthy};
use crate::view::NodeId;

/// The target for the p99 latency of every phase, in ms.
const P99_GOAL_MS: f64 = 200.0;
/// The estimated duration of the run, used to pace the on-sale.
pub(crate) const SCALE_TIME: Duration = Duration::from_secs(30);
/// The timeout for the replica moves of one step.
const MOVES_WAIT: Duration = Duration::from_secs(600);
const POLL_PAUSE: Duration = Duration::from_millis(200);

#[derive(Clone, Debug)]
pub(crate) struct ScalePlan {
    /// The node to remove; by default the existing node with the lowest ID.
    pub(crate) remove: Option<NodeId>,
    /// The configuration of the node that joins.
    pub(crate) config: Option<PathBuf>,
}

#[derive(Debug, Serialize)]
pub(crate) struct ScaleReport {
    joined: NodeId,
    /// The process ID of the node that joined.
    pid: i64,
    removed: NodeId,
    phases: Vec<Phase>,
    goal: Goal,
}

/// The fields of `GET /admin/v1/members` that this workload needs.
#[derive(Debug, Deserialize)]
struct Members {
    nodes: Vec<Member>,
    moving: Option<Value>,
    moves: Vec<Value>,
}

#[derive(Debug, Deserialize)]
struct Member {
    node_id: NodeId,
    state: String,
    replicas: u64,
}

/// The line that `grid node join` prints.
#[derive(Debug, Deserialize)]
struct JoinedNode {
    node_id: NodeId,
    pid: i64,
}

impl Members {
    fn find(&self, node: NodeId) -> Option<&Member> {
        self.nodes.iter().find(|member| member.node_id == node)
    }
}

/// Adds a node, then removes one.
pub(crate) async fn script(
    env: ScriptEnv<'_>,
    plan: &ScalePlan,
    recorder: &Recorder,
) -> anyhow::Result<ScaleReport> {
    await_healthy(env.api, HEALTHY_WAIT).await?;
    let before = members(env.api).await?;
    let mut active = before.nodes.iter().filter(|node| node.state == "active");
    let removed = match plan.remove {
        Some(node) => node,
        None => active.next().context("no node is active")?.node_id,
    };
    tokio::time::sleep(env.calm).await;
    let mut phases = vec![Phase::close(recorder, "before")?];

    let joined = join(env, plan).await?;
    let node = joined.node_id;
    await_members(
        env.api,
        "timed out waiting for the new node's replicas",
        |members| {
            let is_stable = members.moving.is_none() && members.moves.is_empty();
            is_stable && members.find(node).is_some_and(|node| node.replicas > 0)
        },
    )
    .await?;
    await_healthy(env.api, RESTART_WAIT).await?;
    phases.push(Phase::close(recorder, format!("node {node} joins"))?);
    tokio::time::sleep(env.calm).await;
    phases.push(Phase::close(recorder, "between")?);

    let path = format!("/admin/v1/members/{removed}/remove");
    let request = json!({"drain": true, "dry_run": false});
    env.api.post::<Value>(&path, &request, None).await?;
    await_members(
        env.api,
        "timed out draining the node to remove",
        |members| {
            members
                .find(removed)
                .is_some_and(|node| node.state == "removed")
        },
    )
    .await?;
    phases.push(Phase::close(recorder, format!("node {removed} goes"))?);
    tokio::time::sleep(env.calm).await;
    phases.push(Phase::close(recorder, "afterwards")?);

    let p99s = phases.iter().map(|phase| phase.window.latency.p99_ms);
    let worst = p99s.fold(0.0, f64::max);
    Ok(ScaleReport {
        joined: node,
        pid: joined.pid,
        removed,
        phases,
        goal: Goal::new("p99 of the slowest phase", P99_GOAL_MS, worst),
    })
}

/// Starts one more node, which outlives this command, and waits until it is a member.
async fn join(env: ScriptEnv<'_>, plan: &ScalePlan) -> anyhow::Result<JoinedNode> {
    let log_path = env.data_dir.path().join("joined.log");
    let log = std::fs::File::create(&log_path)
        .with_context(|| format!("{} cannot be written", log_path.display()))?;
    let mut command = Command::new(GRID.find()?);
    command
        .arg("--json")
        .arg("--data-dir")
        .arg(env.data_dir.path())
        .args(["node", "join"]);
    if let Some(config) = &plan.config {
        command.arg("--config").arg(config);
    }
    let mut process = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(log)
        // Ctrl-C ends this command, not the node.
        .process_group(0)
        .spawn()
        .context("cannot start a node")?;
    let output = process.stdout.take().context("the node has no output")?;
    let mut lines = BufReader::new(output).lines();
    let line = tokio::time::timeout(RESTART_WAIT, lines.next_line()).await;
    let ready = line.ok().and_then(Result::ok).flatten();
    ready
        .and_then(|line| serde_json::from_str(&line).ok())
        .ok_or_else(|| {
            let text = format!("the new node did not join; see {}", log_path.display());
            Failure::NodeStopped(text).into()
        })
}

async fn members(api: &Api) -> anyhow::Result<Members> {
    api.get("/admin/v1/members").await
}

async fn await_members(
    api: &Api,
    timeout_message: &'static str,
    is_done: impl Fn(&Members) -> bool,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + MOVES_WAIT;
    while !is_done(&members(api).await?) {
        if Instant::now() > deadline {
            let text = format!("{timeout_message}; see `grid node list`");
            return Err(Failure::NodeStopped(text).into());
        }
        tokio::time::sleep(POLL_PAUSE).await;
    }
    Ok(())
}

impl ScenarioResult for ScaleReport {
    fn text(&self) -> String {
        format!(
            "{}\nnode {} joined and goes on as process {}; node {} was removed\n{}",
            phases_text(&self.phases),
            self.joined,
            self.pid,
            self.removed,
            self.goal.text()
        )
    }
}
