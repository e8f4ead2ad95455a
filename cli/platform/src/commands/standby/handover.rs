//! `grid standby handover`: retires a grid without losing a write.
//!
//! ```text
//!   check the standby ─► pause every node ─► wait until the standby has all writes ─► retire ─► mark the database
//!                              └──── a failure or Ctrl-C resumes the grid ────┘
//! ```
//!
//! The mark lets a promotion skip its search for the old site, so it comes only after the retirement, which cannot be undone.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use clap::Args;
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use cli_shared::output::comma_separated;
use data_pump::archive::{ArchiveReader, Heartbeat};
use data_pump::standby::{ServerState, SiteDatabase};
use grid::{NodeStatus, ReplicaRole, Retirement, ServiceStage};
use grid_core::PartitionId;
use serde::Deserialize;
use serde_json::json;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use crate::application::Build;
use crate::common::to_failure::ToFailure;
use crate::recovery::restore_survey::assess;
use crate::status::cluster::ClusterStatus;

/// How long the standby may take to catch up: once while the grid sells, and once while it is paused.
const CATCH_UP_WAIT: Duration = Duration::from_secs(20);
const POLL_PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug, Args)]
pub(crate) struct HandoverArgs {
    /// URL of this site's PostgreSQL server (or set DATABASE_URL)
    #[arg(long, value_name = "URL")]
    database_url: Option<String>,
    /// URL of the second site's server, which replicates this one
    #[arg(long, value_name = "URL", required_unless_present = "cancel")]
    standby_url: Option<String>,
    /// Serve again after a handover that was interrupted before the retirement
    #[arg(long, conflicts_with = "standby_url")]
    cancel: bool,
}

#[derive(Deserialize)]
struct StageReply {
    stage: ServiceStage,
    unconfirmed_nodes: Vec<u64>,
}

fn refused(text: String) -> anyhow::Error {
    Failure::refused("handover_refused", text).into()
}

async fn step(api: &Api, name: &str) -> anyhow::Result<StageReply> {
    api.admin_request(&format!("/admin/v1/retirement/{name}"), &json!({}))
        .await
}

pub(super) async fn run(
    build: Build,
    context: &Context,
    args: &HandoverArgs,
) -> anyhow::Result<()> {
    let api = context.api()?;
    let Some(standby_url) = &args.standby_url else {
        if step(&api, "resume").await?.stage == ServiceStage::Retired {
            let text = "the grid is retired, which is final: finish the handover, or restore it with `grid restore`";
            return Err(refused(text.to_owned()));
        }
        return context
            .output
            .result(&json!({"stage": ServiceStage::Serving}), || {
                "the grid serves".to_owned()
            });
    };
    let url = super::database_url(context, args.database_url.as_deref())?;
    let (mut primary, own) = super::open(&url, "this site's database").await?;
    let (mut standby, other) = super::open(standby_url, "the standby's database").await?;
    let cluster = ClusterStatus::fetch(&api).await?;
    check_sites(&cluster, &own, &other)?;
    let spinner = context.output.spinner("waiting for the standby");
    let paused_at = match cluster
        .statuses()
        .any(|status| !Retirement::of(status).is_serving())
    {
        true => Instant::now(),
        false => check_standby(build, &cluster, standby_url, &mut standby).await?,
    };
    if !own
        .heartbeat
        .is_some_and(|heartbeat| heartbeat.is_handed_over)
    {
        pause_and_drain(&api, &mut standby).await?;
        let finishing = async {
            step(&api, "retire").await?;
            anyhow::Ok(
                primary
                    .mark_handed_over(own.owner)
                    .await
                    .map_err(ToFailure::failure)?,
            )
        };
        finishing.await.map_err(|error| {
            error.context(
                "the standby has every write, but the handover is not finished: run it again",
            )
        })?;
    }
    timeout(CATCH_UP_WAIT, await_heartbeat(&mut standby, |heartbeat| heartbeat.is_handed_over)).await.map_err(|_| {
        refused("the grid is retired, and the standby has every write, but not the handover's mark: check the replication, and run this again".to_owned())
    })??;
    spinner.finish_and_clear();
    let paused_s = paused_at.elapsed().as_secs_f64();
    context.output.result(&json!({"stage": ServiceStage::Retired, "grid_id": own.owner, "paused_s": paused_s}), || {
        format!(
            "The grid is retired, and the standby has every write. Sales have paused for {paused_s:.1} s so far.\n\
             At the second site, run `pg_ctl promote` and `grid standby promote` now. Then stop this site's nodes, gateways and PostgreSQL."
        )
    })
}

fn check_sites(
    cluster: &ClusterStatus,
    own: &ServerState,
    standby: &ServerState,
) -> anyhow::Result<()> {
    let grid_id = cluster
        .statuses()
        .find_map(|status| Uuid::try_parse(&status.grid_id).ok());
    let problem = if Some(own.owner) != grid_id || own.is_replica {
        "--database-url is not the server that this grid writes to".to_owned()
    } else if standby.owner != own.owner || !standby.is_replica {
        "--standby-url is no replica of this grid's database".to_owned()
    } else if let Some(node) = cluster.nodes.iter().find(|node| node.status.is_none()) {
        format!(
            "node {} does not answer, and could go on selling: start it, or remove it from the grid",
            node.node_id
        )
    } else {
        return Ok(());
    };
    Err(refused(format!("nothing is changed: {problem}")))
}

/// Checks that the standby keeps up and can be restored, while the grid still sells. Returns when it ended.
async fn check_standby(
    build: Build,
    cluster: &ClusterStatus,
    url: &str,
    standby: &mut SiteDatabase,
) -> anyhow::Result<Instant> {
    timeout(CATCH_UP_WAIT, await_writes(cluster, standby)).await.map_err(|_| {
        let seconds = CATCH_UP_WAIT.as_secs();
        refused(format!("nothing is changed: the standby is more than {seconds} s behind. See `grid doctor`, and check the replication"))
    })??;
    let mut reader = ArchiveReader::connect(build.apps.sql(), url, Vec::new())
        .await
        .map_err(ToFailure::failure)?;
    assess(&reader.extent().await.map_err(ToFailure::failure)?)?;
    reader.close().await;
    Ok(Instant::now())
}

async fn pause_and_drain(api: &Api, standby: &mut SiteDatabase) -> anyhow::Result<()> {
    let draining = async {
        let unconfirmed = step(api, "pause").await?.unconfirmed_nodes;
        if !unconfirmed.is_empty() {
            return Err(refused(format!(
                "nodes {} did not confirm the pause",
                comma_separated(unconfirmed)
            )));
        }
        loop {
            let cluster = ClusterStatus::fetch(api).await?;
            if let Some(before) = log_ends(&cluster) {
                await_writes(&cluster, standby).await?;
                // An entry that was on its way at the pause, or an election, has moved a log's end.
                if log_ends(&ClusterStatus::fetch(api).await?) == Some(before) {
                    return Ok(());
                }
            }
            sleep(POLL_PAUSE).await;
        }
    };
    let error = tokio::select! {
        drained = timeout(CATCH_UP_WAIT, draining) => match drained {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => error,
            Err(_) => refused("the standby did not catch up in time: see `grid doctor`, and check the replication".to_owned()),
        },
        _ = tokio::signal::ctrl_c() => refused("it was interrupted".to_owned()),
    };
    Err(
        error.context(match step(api, "resume").await.map(|reply| reply.stage) {
            Ok(ServiceStage::Serving) => "the handover is cancelled, and the grid serves again",
            Ok(_) => "the grid is retired, but the standby may lack writes: run this again",
            Err(_) => "the grid may still be paused: run this again, or with --cancel",
        }),
    )
}

/// The last index of each partition; `None` unless each has a leader that has applied its whole log.
fn log_ends(cluster: &ClusterStatus) -> Option<BTreeMap<PartitionId, u64>> {
    let replicas = cluster.statuses().flat_map(|status| &status.replicas);
    let idle = replicas
        .filter(|one| one.role == ReplicaRole::Leader && one.applied_index == one.last_log_index);
    let ends: BTreeMap<_, _> = idle
        .map(|one| (one.partition, one.last_log_index))
        .collect();
    cluster
        .health
        .partitions
        .iter()
        .all(|health| ends.contains_key(&health.partition))
        .then_some(ends)
}

/// Waits until the standby has every write that was acknowledged when `cluster` was read.
async fn await_writes(cluster: &ClusterStatus, standby: &mut SiteDatabase) -> Result<(), Failure> {
    let now_ms = cluster.statuses().map(NodeStatus::grid_time_ms).max();
    await_heartbeat(standby, |heartbeat| {
        heartbeat.complete_at.map(|at| at.as_millis()) > now_ms
    })
    .await
}

async fn await_heartbeat(
    standby: &mut SiteDatabase,
    is_done: impl Fn(&Heartbeat) -> bool,
) -> Result<(), Failure> {
    while !standby
        .state()
        .await
        .map_err(ToFailure::failure)?
        .heartbeat
        .as_ref()
        .is_some_and(&is_done)
    {
        sleep(POLL_PAUSE).await;
    }
    Ok(())
}
