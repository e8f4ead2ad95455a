//! `grid snapshot`: takes and lists snapshots of the running grid's replicas.

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::{table, with_commas};
use grid::SnapshotStatus;
use grid::time::now_ms;
use serde::{Deserialize, Serialize};

use crate::status::cluster::ClusterStatus;

/// `grid snapshot …`
#[derive(Debug, Subcommand)]
pub(crate) enum SnapshotCommand {
    /// Take a snapshot of all replicas or of the selected ones, to speed up restarts
    Take(TakeArgs),
    /// List the snapshots on the nodes' disks
    List,
}

/// `grid snapshot take`
#[derive(Debug, Args)]
pub(crate) struct TakeArgs {
    /// Snapshot only this partition
    #[arg(long, value_name = "N")]
    partition: Option<u32>,
    /// Snapshot only the replicas on this node
    #[arg(long, value_name = "N")]
    node: Option<u64>,
}

#[derive(Debug, Deserialize, Serialize)]
struct TakenSnapshot {
    partition: u32,
    node_id: u64,
    /// The snapshot's log index.
    index: u64,
}

#[derive(Debug, Serialize)]
struct SnapshotList<T> {
    snapshots: Vec<T>,
}

#[derive(Debug, Serialize)]
struct Entry {
    partition: u32,
    node_id: u64,
    #[serde(flatten)]
    snapshot: SnapshotStatus,
}

pub(crate) async fn run(context: &Context, command: SnapshotCommand) -> anyhow::Result<()> {
    match command {
        SnapshotCommand::Take(args) => take(context, &args).await,
        SnapshotCommand::List => list(context).await,
    }
}

async fn take(context: &Context, args: &TakeArgs) -> anyhow::Result<()> {
    let api = context.api()?;
    let cluster = ClusterStatus::fetch(&api).await?;
    let mut places: Vec<(u32, u64)> = cluster
        .statuses()
        .flat_map(|status| {
            let replicas = status.replicas.iter();
            replicas.map(|replica| (replica.partition.0, status.node_id))
        })
        .filter(|(partition, node)| {
            args.partition.is_none_or(|only| only == *partition)
                && args.node.is_none_or(|only| only == *node)
        })
        .collect();
    places.sort_unstable();
    if places.is_empty() {
        let text = "no reachable node holds such a replica; see `grid partition list`";
        return Err(Failure::Usage(text.to_owned()).into());
    }
    let bar = context.output.bar(places.len() as u64, "snapshots");
    let nodes: BTreeSet<u64> = places.iter().map(|(_, node)| *node).collect();
    let of_each_node = nodes.iter().enumerate().map(async |(rank, node)| {
        let mut own: Vec<_> = places.iter().filter(|(_, other)| other == node).collect();
        // The nodes work at the same time, but on different partitions.
        let first = rank * own.len() / nodes.len();
        own.rotate_left(first);
        let mut taken = Vec::new();
        for (partition, node) in own {
            let path = format!("/admin/v1/partitions/{partition}/snapshot");
            let body = serde_json::json!({"node": node});
            taken.push(
                api.long_admin_request::<TakenSnapshot>(&path, &body)
                    .await?,
            );
            bar.inc(1);
        }
        anyhow::Ok(taken)
    });
    let mut snapshots: Vec<_> = futures_util::future::try_join_all(of_each_node)
        .await?
        .into_iter()
        .flatten()
        .collect();
    snapshots.sort_by_key(|taken| (taken.partition, taken.node_id));
    bar.finish_and_clear();
    let list = SnapshotList { snapshots };
    context.output.result(&list, || {
        let mut rows = table(["partition", "node", "index"]);
        for taken in &list.snapshots {
            rows.add_row([
                taken.partition.to_string(),
                taken.node_id.to_string(),
                with_commas(taken.index),
            ]);
        }
        rows.to_string()
    })
}

async fn list(context: &Context) -> anyhow::Result<()> {
    let cluster = ClusterStatus::fetch(&context.api()?).await?;
    let mut snapshots: Vec<Entry> = Vec::new();
    for status in cluster.statuses() {
        for replica in &status.replicas {
            snapshots.extend(replica.snapshots.iter().map(|snapshot| Entry {
                partition: replica.partition.0,
                node_id: status.node_id,
                snapshot: snapshot.clone(),
            }));
        }
    }
    snapshots.sort_by_key(|entry| (entry.partition, entry.node_id, entry.snapshot.index));
    let listed = SnapshotList { snapshots };
    context.output.result(&listed, || text(&listed))
}

fn text(listed: &SnapshotList<Entry>) -> String {
    let now_ms = now_ms();
    let mut rows = table(["partition", "node", "index", "bytes", "age"]);
    for entry in &listed.snapshots {
        let age_s = now_ms.saturating_sub(entry.snapshot.written_at_ms) / 1_000;
        rows.add_row([
            entry.partition.to_string(),
            entry.node_id.to_string(),
            with_commas(entry.snapshot.index),
            with_commas(entry.snapshot.bytes),
            format!("{} s", with_commas(age_s)),
        ]);
    }
    rows.to_string()
}
