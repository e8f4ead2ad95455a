//! `grid node`: runs a node, lists the members of a running grid, and changes its membership or replica count.

use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::membership;
use cli_shared::output::{Output, table};
use grid::NodeId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::join::{self, JoinArgs};
use crate::application::Build;
use crate::commands::server::node::{self, NodeArgs};
use crate::commands::server::wipe::{self, Disk};
use crate::common::confirm;

/// How often the progress of the moves is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// `grid node`
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct NodeCommand {
    #[command(subcommand)]
    action: Option<NodeAction>,
    #[command(flatten)]
    run: Option<NodeArgs>,
}

/// The subcommands of `grid node`.
#[derive(Debug, Subcommand)]
enum NodeAction {
    /// Start a node in the foreground on this machine and join it to a running grid
    Join(Box<JoinArgs>),
    /// List nodes and replica moves
    List,
    /// Move a node's replicas to other nodes
    Drain(DrainArgs),
    /// Stop draining a node, so that it holds its share of replicas again
    Activate(NodeChangeArgs),
    /// Remove a node from the grid
    Remove(RemoveArgs),
    /// Move a node's replicas to another node, then remove it
    Replace(ReplaceArgs),
    /// Change the number of replicas of each partition, one replica at a time
    Replicas(ReplicasArgs),
}

/// Arguments of the commands that change one node.
#[derive(Clone, Copy, Debug, Args)]
struct NodeChangeArgs {
    /// Node ID
    #[arg(value_name = "NODE")]
    node: NodeId,
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(Debug, Args)]
struct ReplicasArgs {
    /// New replica count: 1, 3, 5 or 7
    #[arg(value_name = "COUNT")]
    replicas: u32,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Options of every membership change.
#[derive(Clone, Copy, Debug, Args)]
struct ChangeArgs {
    /// Show the planned moves and warnings without changing anything
    #[arg(long)]
    dry_run: bool,
    /// Do not prompt when the change reduces fault tolerance
    #[arg(long)]
    yes: bool,
    /// Do not wait for the change to finish
    #[arg(long)]
    no_wait: bool,
    /// Stop waiting after this many seconds without progress; the change continues
    #[arg(long = "patience", visible_alias = "timeout", value_name = "SECONDS", default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..))]
    timeout: u64,
}

#[derive(Debug, Args)]
struct DrainArgs {
    #[command(flatten)]
    target: NodeChangeArgs,
    /// Allow fewer remaining nodes than the replica count, which leaves each partition with fewer replicas
    #[arg(long)]
    fewer_copies: bool,
}

#[derive(Debug, Args)]
struct RemoveArgs {
    #[command(flatten)]
    target: NodeChangeArgs,
    /// First move the node's replicas to other nodes, even if the node is down
    #[arg(long)]
    drain: bool,
    /// Allow fewer remaining nodes than the replica count, which leaves each partition with fewer replicas
    #[arg(long)]
    fewer_copies: bool,
}

#[derive(Debug, Args)]
struct ReplaceArgs {
    #[command(flatten)]
    target: NodeChangeArgs,
    /// Replacement node, which must have joined already
    #[arg(long, value_name = "NODE")]
    with: NodeId,
}

impl NodeCommand {
    /// Whether it runs a node in this process.
    pub(crate) fn runs_a_node(&self) -> bool {
        matches!(self.action, None | Some(NodeAction::Join(_)))
    }

    /// The value of `--threads`; `None` for one thread per core.
    pub(crate) fn threads(&self) -> Option<usize> {
        let args = self.run.as_ref()?;
        args.threads.map(NonZeroUsize::get)
    }

    pub(crate) fn logs_json(&self) -> bool {
        match (&self.action, &self.run) {
            (Some(NodeAction::Join(args)), _) => args.log_json,
            (_, Some(args)) => args.log_json,
            _ => false,
        }
    }
}

/// The fields of `GET /admin/v1/members` that are used here. `--json` prints the whole response.
#[derive(Debug, Deserialize)]
pub struct Members {
    pub(crate) grid_id: String,
    pub(crate) partitions: u32,
    replicas: u32,
    pub rules: u16,
    pub(crate) nodes: Vec<Node>,
    #[serde(default)]
    groups: Vec<Group>,
    moving: Option<Value>,
    activity: Option<String>,
    moves: Vec<Move>,
}

/// A partition, or the cluster map.
#[derive(Debug, Deserialize)]
struct Group {
    replicas: Vec<NodeId>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Node {
    pub(crate) node_id: NodeId,
    pub(crate) state: String,
    reachable: bool,
    zone: String,
    pub(crate) peer_address: String,
    gateway_address: String,
    #[serde(default)]
    incarnation: String,
    returning: bool,
    remove_when_empty: bool,
    replicas: u32,
    pub rules: u16,
}

#[derive(Debug, Deserialize, Serialize)]
struct Move {
    partition: Value,
    from: Option<NodeId>,
    to: Option<NodeId>,
    reason: String,
}

#[derive(Debug, Deserialize)]
struct MembershipChange {
    epoch: u64,
    moves: Vec<Move>,
    /// Gateways of older builds send none.
    #[serde(default)]
    warnings: Vec<Warning>,
}

#[derive(Debug, Deserialize, Serialize)]
struct Warning {
    code: String,
    message: String,
}

impl MembershipChange {
    fn warnings_text(&self) -> String {
        let warnings = self.warnings.iter();
        warnings
            .map(|warning| format!("WARNING: {}\n", warning.message))
            .collect()
    }
}

/// Fetches the members from a gateway, both parsed and as raw JSON.
pub async fn read(api: &Api) -> anyhow::Result<(Members, Value)> {
    let document: Value = api.get("/admin/v1/members").await?;
    Ok((serde_json::from_value(document.clone())?, document))
}

pub(crate) async fn run(
    build: Build,
    context: Context,
    command: NodeCommand,
) -> anyhow::Result<()> {
    let Some(action) = command.action else {
        let Some(args) = command.run else {
            let text = "give the options of a node to run, or a subcommand: see `grid node --help`";
            return Err(Failure::Usage(text.to_owned()).into());
        };
        return node::run(build, &context, args, None).await;
    };
    match action {
        NodeAction::Join(args) => join::run(build, context, *args).await,
        NodeAction::List => {
            let (members, document) = read(&context.api()?).await?;
            context.output.result(&document, || text(&members))
        }
        NodeAction::Drain(args) => {
            let body = json!({"fewer_copies": args.fewer_copies});
            change_node(&context, "drain", args.target, body, is_empty).await
        }
        NodeAction::Activate(args) => {
            let at_rest = |_: &Node, members: &Members| members.has_no_moves();
            change_node(&context, "activate", args, json!({}), at_rest).await
        }
        NodeAction::Remove(args) => {
            let body = json!({"fewer_copies": args.fewer_copies, "drain": args.drain});
            change_node(&context, "remove", args.target, body, is_removed).await
        }
        NodeAction::Replace(args) => {
            let body = json!({"with": args.with});
            change_node(&context, "replace", args.target, body, is_removed).await
        }
        NodeAction::Replicas(ReplicasArgs { replicas, change }) => {
            let request = Request {
                path: "/admin/v1/replicas".to_owned(),
                body: json!({"replicas": replicas}),
                document: json!({"action": "replicas", "replicas": replicas}),
            };
            submit(&context, request, change, |members| {
                members.has_replicas(replicas)
            })
            .await
        }
    }
}

impl Members {
    fn has_quorums(&self) -> bool {
        self.groups.iter().all(|group| {
            let present = |node: &&Node| {
                node.reachable && !node.returning && group.replicas.contains(&node.node_id)
            };
            self.nodes.iter().filter(present).count() > group.replicas.len() / 2
        })
    }

    fn has_no_moves(&self) -> bool {
        self.moving.is_none() && self.moves.is_empty()
    }

    /// Whether every group has reached a replica count. An empty plan does not show that: no move is planned onto a node
    /// that is down.
    fn has_replicas(&self, replicas: u32) -> Result<bool, Failure> {
        if self.replicas != replicas {
            let message = format!("the replica count was set to {} meanwhile", self.replicas);
            return Err(Failure::refused("superseded", message));
        }
        let active = self.nodes.iter().filter(|node| node.state == "active");
        let wanted = active.count().min(replicas as usize);
        Ok(self.has_no_moves()
            && self
                .groups
                .iter()
                .all(|group| group.replicas.len() == wanted))
    }
}

fn is_empty(node: &Node, members: &Members) -> bool {
    node.replicas == 0 && members.moving.is_none()
}

fn is_removed(node: &Node, _members: &Members) -> bool {
    node.state == "removed"
}

/// Changes a node, and waits until `is_done`.
async fn change_node(
    context: &Context,
    action: &str,
    NodeChangeArgs { node, change }: NodeChangeArgs,
    body: Value,
    is_done: impl Fn(&Node, &Members) -> bool,
) -> anyhow::Result<()> {
    let request = Request {
        path: format!("/admin/v1/members/{node}/{action}"),
        body,
        document: json!({"node_id": node, "action": action}),
    };
    submit(context, request, change, |members| {
        let found = members.nodes.iter().find(|entry| entry.node_id == node);
        let gone = || Failure::Unreachable(format!("there is no node {node} any more"));
        mark_if_removed(context, node, members);
        Ok(is_done(found.ok_or_else(gone)?, members))
    })
    .await
}

/// A membership change for the admin API.
struct Request {
    path: String,
    body: Value,
    /// The fields of the `--json` output that describe the change.
    document: Value,
}

/// Submits a change, after asking at a terminal if it has warnings, and waits until `is_done`.
async fn submit(
    context: &Context,
    request: Request,
    args: ChangeArgs,
    is_done: impl Fn(&Members) -> Result<bool, Failure>,
) -> anyhow::Result<()> {
    let (path, mut body, mut document) = (request.path, request.body, request.document);
    let (api, output) = (context.api()?, context.output);
    let should_prompt = !args.dry_run && !args.yes && confirm::is_interactive(output);
    if should_prompt {
        body["dry_run"] = true.into();
        let planned: MembershipChange = api.post(&path, &body, None).await?;
        let warnings = planned.warnings_text();
        if !warnings.is_empty() && !confirm::prompt(&format!("{warnings}Continue?")).await? {
            return Err(Failure::refused("cancelled", "nothing was changed").into());
        }
    }
    body["dry_run"] = args.dry_run.into();
    let changed: MembershipChange = api.post(&path, &body, None).await?;
    if !should_prompt && !changed.warnings.is_empty() {
        // Print the warnings before waiting, while the change can still be reverted.
        output.print(changed.warnings_text().trim_end())?;
    }
    let waits = !args.dry_run && !args.no_wait;
    if waits {
        let progress = StallDetector::new(Duration::from_secs(args.timeout));
        let members = wait(&api, output, changed.moves.len(), progress, is_done).await?;
        let node = members
            .nodes
            .iter()
            .find(|node| document["node_id"] == node.node_id);
        if let Some(node) = node.filter(|node| is_removed(node, &members)) {
            document["files"] = wipe_if_local(context, node, &members).await.into();
        }
    }
    document["dry_run"] = args.dry_run.into();
    document["done"] = waits.into();
    document["epoch"] = changed.epoch.into();
    document["moves"] = json!(changed.moves);
    document["warnings"] = json!(changed.warnings);
    output.result(&document, || {
        let mut text = moves_text(&changed.moves);
        text.push_str(match (args.dry_run, args.no_wait) {
            (true, _) => "Nothing was changed; leave --dry-run out to do it.\n",
            (false, true) => "The change has started; `grid node list` shows its progress.\n",
            (false, false) => "Done.\n",
        });
        text.extend(document["files"].as_str().map(|files| format!("{files}\n")));
        text
    })
}

/// Detects moves that have stalled.
struct StallDetector {
    stall_timeout: Duration,
    seen: Option<LastProgress>,
}

/// The last observed progress.
struct LastProgress {
    at: Instant,
    moves_left: usize,
    moving: Option<Value>,
    activity: Option<String>,
}

impl StallDetector {
    fn new(stall_timeout: Duration) -> Self {
        let seen = None;
        Self {
            stall_timeout,
            seen,
        }
    }

    /// # Errors
    /// When nothing has changed for too long.
    fn observe(&mut self, members: &Members, now: Instant) -> Result<(), Failure> {
        let is_same = |seen: &&LastProgress| {
            seen.moves_left == members.moves.len()
                && seen.moving == members.moving
                && seen.activity == members.activity
        };
        match self.seen.as_ref().filter(is_same) {
            Some(seen) if now.duration_since(seen.at) >= self.stall_timeout => {
                let activity = members.activity.as_deref();
                Err(Failure::Refused {
                    code: "no_progress".to_owned(),
                    message: format!(
                        "nothing has moved for {} s ({}); the change remains pending: `grid node list` \
                         shows its progress, `grid doctor` the cause",
                        self.stall_timeout.as_secs(),
                        activity.unwrap_or("no move is in progress")
                    ),
                })
            }
            Some(_) => Ok(()),
            None => {
                self.seen = Some(LastProgress {
                    at: now,
                    moves_left: members.moves.len(),
                    moving: members.moving.clone(),
                    activity: members.activity.clone(),
                });
                Ok(())
            }
        }
    }
}

/// Marks a removed node's directory. A dead node cannot do so itself, and `grid up` would start it.
fn mark_if_removed(context: &Context, node: NodeId, members: &Members) {
    let found = members.nodes.iter().find(|found| found.node_id == node);
    let directory = context
        .local_data_dir()
        .map(|directory| directory.node(node));
    let (Some(directory), Ok(grid_id)) = (directory, members.grid_id.parse()) else {
        return;
    };
    if found.is_some_and(|found| found.state == "removed")
        && directory.exists()
        && let Err(error) = membership::mark_removed(&directory, grid_id)
    {
        tracing::warn!("`grid up` will start this node again: {error:#}");
    }
}

/// Wipes a removed node in the data directory, since `grid up` never starts a dead one again. Says what became of its files.
async fn wipe_if_local(context: &Context, node: &Node, members: &Members) -> String {
    let is_removed_disk = |disk: &Disk| {
        let grid_id = uuid::Uuid::try_parse(&members.grid_id);
        grid_id.is_ok_and(|id| disk.is_of(id, node.node_id)) && disk.incarnation == node.incarnation
    };
    if let Some(data_dir) = context.local_data_dir()
        && members.has_quorums()
        && let Some(report) =
            wipe::wipe_after_exit(&data_dir.node(node.node_id), is_removed_disk).await
    {
        return report;
    }
    "The node wipes its data as it exits, and logs which files it keeps. If it is down, start it once more or delete its directory.".to_owned()
}

async fn wait(
    api: &Api,
    output: Output,
    planned: usize,
    mut progress: StallDetector,
    is_done: impl Fn(&Members) -> Result<bool, Failure>,
) -> anyhow::Result<Members> {
    let bar = output.bar(planned as u64, "moving replicas");
    loop {
        let (members, _) = read(api).await?;
        if is_done(&members)? {
            bar.finish_and_clear();
            return Ok(members);
        }
        progress.observe(&members, Instant::now())?;
        bar.set_position(planned.saturating_sub(members.moves.len()) as u64);
        if let Some(activity) = &members.activity {
            bar.set_message(activity.clone());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn name(partition: &Value) -> String {
    match partition {
        Value::String(name) => name.clone(),
        other => other.to_string(),
    }
}

fn moves_text(moves: &[Move]) -> String {
    if moves.is_empty() {
        return "No replica needs to move.\n".to_owned();
    }
    let mut rows = table(["partition", "from", "to", "why"]);
    for planned in moves {
        let node = |node: Option<NodeId>| node.map_or_else(|| "-".to_owned(), |n| n.to_string());
        rows.add_row([
            name(&planned.partition),
            node(planned.from),
            node(planned.to),
            planned.reason.replace('_', " "),
        ]);
    }
    format!("{rows}\n")
}

fn text(members: &Members) -> String {
    let mut nodes = table(["node", "state", "zone", "replicas", "address", "gateway"]);
    for node in &members.nodes {
        let mut state = node.state.clone();
        if node.returning {
            state.push_str(", returning with an empty disk");
        }
        if node.remove_when_empty && node.state != "removed" {
            state.push_str(", then removed");
        }
        if !node.reachable && node.state != "removed" {
            state.push_str(", does not answer");
        }
        nodes.add_row([
            node.node_id.to_string(),
            state,
            node.zone.clone(),
            node.replicas.to_string(),
            node.peer_address.clone(),
            node.gateway_address.clone(),
        ]);
    }
    let mut text = format!(
        "{nodes}\n{} partitions, {} copies of each wanted\n",
        members.partitions, members.replicas
    );
    if let Some(moving) = &members.moving {
        let activity = members.activity.as_deref().unwrap_or("begins");
        text.push_str(&format!("moving {}: {activity}\n", name(moving)));
    }
    if !members.moves.is_empty() {
        text.push_str(&format!("\nto be moved:\n{}", moves_text(&members.moves)));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(activity: &str, moves: usize) -> Members {
        let planned = json!({"partition": 1, "from": 1, "to": 2, "reason": "leaving"});
        let document = json!({
            "grid_id": "g", "partitions": 4, "replicas": 3, "rules": 1, "nodes": [], "moving": 1,
            "activity": activity, "moves": vec![planned; moves],
        });
        serde_json::from_value(document).expect("members")
    }

    #[test]
    fn waiting_times_out_without_progress() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut progress = StallDetector::new(Duration::from_secs(10));
        let catching_up = members("group 1: 5 behind", 2);
        assert!(progress.observe(&catching_up, at(0)).is_ok());
        assert!(progress.observe(&catching_up, at(9)).is_ok());
        let further = members("group 1: 4 behind", 2);
        assert!(
            progress.observe(&further, at(11)).is_ok(),
            "the move makes progress"
        );
        assert!(progress.observe(&further, at(20)).is_ok());
        let error = progress
            .observe(&further, at(21))
            .expect_err("for ten seconds");
        assert!(error.to_string().contains("4 behind"), "{error}");
        assert!(
            progress.observe(&members("", 1), at(22)).is_ok(),
            "one is done"
        );
    }
}
