//! The admin route that retries the failed outbox jobs of all nodes.
//!
//! A job has failed when it is no longer retried automatically; its `given_up` then has the reason.

use std::collections::BTreeMap;

use axum::extract::Query;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use grid::{GridClient, LeaderCommand};
use grid_core::PartitionId;
use grid_core::relay::outbox::JobUpdate;
use processing_unit::{LEVEL_PLACEMENT_POLICY, Platform};
use serde::{Deserialize, Serialize};

use crate::connection::http::{HttpResult, ok};
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::{Shared, SharedState};

/// The name under which a node provides its [`FailedJobs`].
pub(crate) const FAILED: &str = "failed_jobs";
/// One request retries at most this many jobs of each kind and node.
const BATCH_MAX: usize = 2_048;
const RETRIES_AT_A_TIME: usize = 128;

/// The partition and number of each failed job, by kind.
type FailedJobs = BTreeMap<String, Vec<(PartitionId, u64)>>;

/// The failed jobs of the partitions that this node leads.
pub(crate) fn failed_jobs(shared: &Shared, node: &GridClient<Platform>) -> FailedJobs {
    let mut failed = FailedJobs::new();
    for partition in node.local_partitions() {
        let open = node.jobs_after(partition, 0).into_iter();
        for job in open.flat_map(|open| open.errands) {
            if job.given_up.is_some() {
                let kind = shared.kind.job_kind(&job.body).0;
                let batch = failed.entry(kind.to_owned()).or_default();
                batch.extend((batch.len() < BATCH_MAX).then_some((partition, job.number)));
            }
        }
    }
    failed
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(super) struct RetryOptions {
    /// Retry only jobs of this kind.
    kind: Option<String>,
}

#[derive(Serialize, schemars::JsonSchema)]
pub(super) struct Retried {
    /// The number of jobs.
    retried: usize,
    /// Whether to send the request again for further jobs.
    has_more: bool,
}

pub(super) async fn retry(shared: SharedState, Query(options): Query<RetryOptions>) -> HttpResult {
    let node = shared.node()?;
    if node.feature_level() < LEVEL_PLACEMENT_POLICY {
        return Err(Failure::needs_upgrade("retrying jobs in bulk").into());
    }
    let kinds = Vec::from_iter(shared.kind.job_kinds().iter().map(|kind| kind.0));
    if options
        .kind
        .as_deref()
        .is_some_and(|kind| !kinds.contains(&kind))
    {
        return Err(Failure::bad_request(format!("`kind` is one of {}", kinds.join(", "))).into());
    }
    let (mut jobs, mut has_more) = (Vec::new(), false);
    for node_id in node.reachable_nodes() {
        let failed = node.fetch(node_id, FAILED, shared.grid.deadline()).await;
        let failed = failed.and_then(|bytes| serde_json::from_slice::<FailedJobs>(&bytes).ok());
        let failed = failed.ok_or_else(|| {
            let text = format!(
                "node {node_id} did not list its failed jobs: try again, or upgrade that node"
            );
            Failure::new(ErrorCode::Unavailable, text)
        })?;
        for (kind, batch) in failed {
            if options.kind.as_ref().is_none_or(|wanted| *wanted == kind) {
                has_more |= batch.len() == BATCH_MAX;
                jobs.extend(batch);
            }
        }
    }
    let retried = jobs.len();
    let retries = stream::iter(jobs).map(|(partition, number)| {
        let command = LeaderCommand::UpdateJob(JobUpdate::Retry { number });
        node.order_leader(partition, command, shared.grid.deadline())
    });
    let results = retries.buffer_unordered(RETRIES_AT_A_TIME);
    let all = results.try_for_each(async |_| Ok(())).await;
    // Other jobs were retried before the error, or at the same time.
    all.map_err(|error| Failure::from(error).after_applied_step())?;
    ok(&Retried { retried, has_more })
}
