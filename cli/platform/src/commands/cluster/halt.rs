//! `grid partition skip` and `retry`: decides about the entry at which a partition has halted, and waits for the result.

use std::time::Duration;

use clap::{Args, Subcommand};
use cli_shared::api::Api;
use cli_shared::context::Context;
use cli_shared::failure::Failure;
use grid::Decision;
use grid_core::directives::Step;

use crate::status::cluster::ClusterStatus;

const POLL: Duration = Duration::from_millis(300);
/// The command gives up after so many polls in which no replica was loading its state.
const IDLE_POLLS_MAX: u32 = 100;

#[derive(Debug, Subcommand)]
pub(crate) enum HaltCommand {
    /// Skip the command, deadline or message at which a partition has halted. The rest of its log entry is applied
    Skip {
        #[command(flatten)]
        at: EntryArgs,
        /// Skip although the command may have been acknowledged: a voter does not answer, or has failed only in a replay
        #[arg(long)]
        accept_data_loss: bool,
    },
    /// Apply the entry at which a partition has halted again, after installing a fixed build
    Retry(EntryArgs),
}

#[derive(Debug, Args)]
pub(crate) struct EntryArgs {
    /// Partition number
    partition: u32,
    /// Log index of the entry, from `grid doctor`
    #[arg(long, value_name = "INDEX")]
    entry: u64,
}

pub(super) async fn run(context: &Context, command: HaltCommand) -> anyhow::Result<()> {
    let (EntryArgs { partition, entry }, action) = match command {
        HaltCommand::Skip {
            at,
            accept_data_loss: true,
        } => (at, "skip-accepting-data-loss"),
        HaltCommand::Skip { at, .. } => (at, "skip"),
        HaltCommand::Retry(at) => (at, "retry"),
    };
    let api = context.api()?;
    let path = format!("/admin/v1/partitions/{partition}/entries/{entry}/{action}");
    let decision: Decision = api.admin_request(&path, &serde_json::json!({})).await?;
    let waiting = context.output.spinner("the replicas load their state");
    wait_for_service(&api, &decision).await?;
    drop(waiting);
    context.output.result(&decision, || {
        let (verb, advice) = match decision.skip {
            None => ("applied", ""),
            Some(Step::Command(_)) => (
                "skipped",
                "\nthe command's retries are rejected with command_skipped",
            ),
            Some(_) => (
                "skipped",
                "\n`grid partition suspended` lists the work that waits for a fixed build",
            ),
        };
        format!(
            "{verb} {} in entry {entry}; partition {partition} serves again{advice}",
            decision.description
        )
    })
}

async fn wait_for_service(api: &Api, decision: &Decision) -> anyhow::Result<()> {
    let (partition, mut idle_polls) = (decision.partition, 0);
    let failure = |problem: String| Failure::Refused {
        code: "partition_halted".to_owned(),
        message: format!(
            "the decision is recorded, but partition {partition} {problem}; see `grid doctor`"
        ),
    };
    while idle_polls < IDLE_POLLS_MAX {
        let cluster = ClusterStatus::fetch(api).await?;
        if cluster
            .health
            .partitions
            .iter()
            .any(|health| health.partition == partition && health.leader.is_some())
        {
            return Ok(());
        }
        let replicas = || {
            cluster
                .statuses()
                .filter_map(|status| status.replica(partition))
        };
        let new_halts = replicas().map(|replica| {
            replica
                .halt
                .as_ref()
                .filter(|halt| halt.after_decision >= decision.serial)
        });
        if let Some([halt, ..]) = new_halts.collect::<Option<Vec<_>>>().as_deref() {
            return Err(failure(format!("has halted again: {halt}")).into());
        }
        let has_room = cluster
            .statuses()
            .filter_map(|status| status.memory.as_ref())
            .all(|memory| !memory.has_overflowed);
        idle_polls += u32::from(!(has_room && replicas().any(|replica| replica.is_unloaded)));
        tokio::time::sleep(POLL).await;
    }
    Err(failure("does not serve yet".to_owned()).into())
}
