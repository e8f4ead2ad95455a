//! `grid partition`: shows partitions, rebuilds a replica, moves a leader, and resumes cross-partition messages after a restore.

use std::time::Duration;

use clap::{Args, Subcommand};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{comma_separated, table, with_commas};
use grid::health::PartitionHealth;
use grid::{Rebuilt, ReplicaStatus};
use serde::{Deserialize, Serialize};

use super::halt::{self, HaltCommand};
use super::suspended::{self, SuspendedCommand};
use crate::commands::operations::status::state_cell;
use crate::status::cluster::ClusterStatus;

/// The timeout of one request to a gateway.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// `grid partition …`
#[derive(Debug, Subcommand)]
pub(crate) enum PartitionCommand {
    /// List partitions
    List,
    /// Show a partition and its replicas
    Show {
        /// Partition number
        partition: u32,
    },
    /// Rebuild a replica's state from its leader, keeping its Raft log and vote
    Rebuild(RebuildArgs),
    /// Transfer a partition's leadership to another of its replicas. The balancer may move it again later
    MoveLeader {
        /// Partition number
        partition: u32,
        /// Node that takes over
        #[arg(long, value_name = "N")]
        to: u64,
    },
    /// Resume cross-partition messages between partitions that were restored to different points in time
    Settle,
    #[command(flatten)]
    Halt(HaltCommand),
    #[command(flatten)]
    Suspended(SuspendedCommand),
}

/// Two partitions that disagree on the cross-partition messages sent and received between them.
#[derive(Debug, Deserialize, Serialize)]
struct Disagreement {
    partition: u32,
    with: u32,
}

/// `grid partition rebuild`
#[derive(Debug, Args)]
pub(crate) struct RebuildArgs {
    /// Partition number
    #[arg(long, value_name = "N")]
    partition: u32,
    /// Node whose replica to rebuild; must not be the partition's leader
    #[arg(long, value_name = "N")]
    node: u64,
}

#[derive(Debug, Serialize)]
struct List<'a> {
    partitions: &'a [PartitionHealth],
}

#[derive(Debug, Serialize)]
struct Show<'a> {
    #[serde(flatten)]
    health: &'a PartitionHealth,
    replicas: Vec<ReplicaEntry<'a>>,
}

#[derive(Debug, Serialize)]
struct ReplicaEntry<'a> {
    node_id: u64,
    #[serde(flatten)]
    status: &'a ReplicaStatus,
}

pub(crate) async fn run(context: &Context, command: PartitionCommand) -> anyhow::Result<()> {
    match command {
        PartitionCommand::List => {
            let cluster = ClusterStatus::fetch(&context.api()?).await?;
            let list = List {
                partitions: &cluster.health.partitions,
            };
            context.output.result(&list, || list_text(list.partitions))
        }
        PartitionCommand::Show { partition } => show(context, partition).await,
        PartitionCommand::Rebuild(args) => rebuild(context, &args).await,
        PartitionCommand::MoveLeader { partition, to } => {
            let path = format!("/admin/v1/partitions/{partition}/leader/{to}");
            let moved: serde_json::Value = context
                .api()?
                .admin_request(&path, &serde_json::json!({}))
                .await?;
            context
                .output
                .result(&moved, || format!("node {to} leads partition {partition}"))
        }
        PartitionCommand::Halt(command) => halt::run(context, command).await,
        PartitionCommand::Settle => settle(context).await,
        PartitionCommand::Suspended(command) => suspended::run(context, command).await,
    }
}

async fn show(context: &Context, partition: u32) -> anyhow::Result<()> {
    let cluster = ClusterStatus::fetch(&context.api()?).await?;
    let found = cluster
        .health
        .partitions
        .iter()
        .find(|health| health.partition.0 == partition);
    let health = found.ok_or_else(|| {
        let last = cluster.health.partitions.len().saturating_sub(1);
        Failure::Usage(format!(
            "there is no partition {partition}; they are 0 to {last}"
        ))
    })?;
    let replicas = cluster
        .statuses()
        .filter_map(|status| {
            Some(ReplicaEntry {
                node_id: status.node_id,
                status: status.replica(health.partition)?,
            })
        })
        .collect();
    let show = Show { health, replicas };
    context.output.result(&show, || show_text(&show))
}

async fn rebuild(context: &Context, args: &RebuildArgs) -> anyhow::Result<()> {
    let path = format!("/admin/v1/partitions/{}/rebuild", args.partition);
    let body = serde_json::json!({"node": args.node});
    let waiting = context
        .output
        .spinner("the node copies and loads the leader's snapshot");
    let rebuilt: Rebuilt = context.api()?.long_admin_request(&path, &body).await?;
    drop(waiting);
    context.output.result(&rebuilt, || {
        format!(
            "partition {} on node {} was rebuilt from node {} (snapshot at {}) and serves at {}",
            rebuilt.partition,
            rebuilt.node_id,
            rebuilt.from_node,
            with_commas(rebuilt.snapshot_index),
            with_commas(rebuilt.index)
        )
    })
}

async fn settle(context: &Context) -> anyhow::Result<()> {
    let api = context.api()?;
    if api.gateways().len() < ClusterStatus::fetch(&api).await?.statuses().count() {
        tracing::warn!("only partitions that the named nodes lead are settled: name all in --url");
    }
    let mut settled = Vec::new();
    for gateway in api.gateways() {
        // Each gateway reports on the partitions that its node leads. A node that is down leads none, so errors are ignored.
        let listing =
            api.get_once::<Vec<Disagreement>>(gateway, "/admin/v1/letters", REQUEST_TIMEOUT);
        for found in listing.await.unwrap_or_default() {
            let Disagreement { partition, with } = &found;
            let path = format!("/admin/v1/letters/{partition}/{with}/settle");
            let settling = api.post_once(gateway, &path, REQUEST_TIMEOUT);
            settling.await.map_err(|error| {
                match error.may_be_applied() || !settled.is_empty() {
                    true => Failure::OutcomeUnknown(Failure::from(error).to_string()),
                    false => Failure::from(error),
                }
            })?;
            settled.push(found);
        }
    }
    context.output.result(&settled, || match settled.len() {
        0 => "no partitions disagree".to_owned(),
        count => format!(
            "{count} pairs of partitions exchange messages again; `grid report broken_transfers` lists \
             the transfers that only one side has recorded"
        ),
    })
}

fn list_text(partitions: &[PartitionHealth]) -> String {
    let mut rows = table([
        "partition",
        "state",
        "leader",
        "term",
        "voters",
        "lag",
        "why",
    ]);
    for health in partitions {
        let lag = health.lag_entries.values().max();
        let mut row = vec![
            health.partition.to_string().into(),
            state_cell(health.state),
        ];
        row.extend(
            [
                health
                    .leader
                    .map_or("-".to_owned(), |node| format!("node {node}")),
                health.term.to_string(),
                comma_separated(&health.voters),
                lag.map_or("-".to_owned(), |lag| with_commas(*lag)),
                health.reasons.join("; "),
            ]
            .map(Into::into),
        );
        rows.add_row(row);
    }
    rows.to_string()
}

fn show_text(show: &Show<'_>) -> String {
    let mut rows = table([
        "node",
        "role",
        "log",
        "applied",
        "state hash",
        "snapshot",
        "log from",
        "remembered",
        "fault",
    ]);
    for ReplicaEntry { node_id, status } in &show.replicas {
        let fault = match (&status.divergence, &status.fault) {
            (Some(found), _) => format!("differs from index {} on", found.index),
            (None, Some(fault)) => fault.clone(),
            (None, None) => String::new(),
        };
        rows.add_row([
            node_id.to_string(),
            format!("{:?}", status.role).to_lowercase(),
            with_commas(status.last_log_index),
            with_commas(status.applied_index),
            status.state_hash.chars().take(16).collect(),
            with_commas(status.snapshot_index),
            with_commas(status.purged_index + 1),
            with_commas(status.remembered_commands),
            fault,
        ]);
    }
    let health = show.health;
    let leader = health
        .leader
        .map_or("no leader".to_owned(), |node| format!("led by node {node}"));
    let mut text = format!(
        "partition {} is {}, {leader} in term {}, voters {}\n\n{rows}\n",
        health.partition,
        health.state,
        health.term,
        comma_separated(&health.voters)
    );
    for reason in &health.reasons {
        text.push_str(&format!("{reason}\n"));
    }
    text
}
