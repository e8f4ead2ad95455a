//! Admin routes for open outbox jobs, and the errors that hold them up.
//!
//! An outbox job is an external side effect, such as an email or a webhook, that its partition's leader runs and retries. An
//! open job is unfinished. It is failing if its last attempt failed, and failed (`given_up`) once it is no longer retried.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::{Path, Query};
use futures_util::future::join_all;
use grid::{GridClient, LeaderCommand};
use grid_core::relay::outbox::{JobUpdate, OutboxJob};
use grid_core::{PartitionId, Timestamp};
use processing_unit::Platform;
use processing_unit::messages::JobKind;
use processing_unit::units::RawJson;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use uuid::Uuid;

use super::job_progress::JobProgress;
use crate::acts::Author;
use crate::connection::http::{self, HttpResult, ok};
use crate::convert;
use crate::failure::Failure;
use crate::shared::{Shared, SharedState};

/// The limit on listed jobs per partition, oldest first. It applies separately to failed jobs and to the others.
const LISTED_MAX: usize = 1_000;
/// The limit on failing jobs per node. Jobs that wait for an operator come first.
const FAILING_MAX: usize = 100;
/// The names under which other nodes fetch this node's lists; see [`provide`].
pub(crate) const OPEN: &str = "open_jobs";
pub(crate) const FAILING: &str = "failing_jobs";
/// The jobs of a node that does not respond within this time are left out.
const NODE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Serialize, schemars::JsonSchema)]
#[schemars(rename = "OutboxJob")]
pub(crate) struct OpenJob {
    #[schemars(with = "u32")]
    partition: PartitionId,
    number: u64,
    /// The entity that created the job.
    entity: Uuid,
    opened_at: String,
    /// The reason why the job failed permanently.
    #[serde(skip_serializing_if = "Option::is_none")]
    given_up: Option<String>,
    /// Whether the job waits for an operator's release, because this grid is a copy of the one that created it.
    is_held: bool,
    #[schemars(with = "String")]
    kind: JobKind,
    /// The money that the job would move, in words.
    #[serde(skip_serializing_if = "Option::is_none")]
    effect: Option<String>,
    /// The number of attempts since this node became the partition's leader.
    tries: u32,
    /// The error of the last failed attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<String>,
    /// The time of the next attempt. Absent while an attempt is running, or if none is scheduled.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_try_at: Option<String>,
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(super) struct ListOptions {
    /// List the jobs of all reachable nodes that have failed, or whose last attempt did; at most 100 of each node.
    #[serde(default)]
    failing: bool,
    /// Return an object instead, with each reachable node's list by its ID, or null if the node sends none.
    #[serde(default)]
    all: bool,
}

#[derive(schemars::JsonSchema)]
#[serde(untagged)]
#[expect(
    dead_code,
    reason = "other nodes' lists are passed on as JSON, and this only describes them"
)]
pub(super) enum JobLists {
    One(Vec<OpenJob>),
    ByNode(BTreeMap<String, Option<Vec<OpenJob>>>),
}

/// Lists the open jobs of the partitions that this node leads.
pub(super) async fn list(shared: SharedState, Query(options): Query<ListOptions>) -> HttpResult {
    let node = shared.node()?;
    if options.all {
        let (nodes, deadline) = (node.reachable_nodes(), Instant::now() + NODE_TIMEOUT);
        let fetches = nodes.clone().into_iter();
        let lists = join_all(fetches.map(|other| node.fetch(other, OPEN, deadline))).await;
        let lists = lists.into_iter();
        let lists = lists.map(|list| serde_json::from_slice::<RawJson>(&list?).ok());
        return ok(&BTreeMap::from_iter(nodes.into_iter().zip(lists)));
    }
    if !options.failing {
        return ok(&open_jobs(&shared, node));
    }
    let deadline = Instant::now() + NODE_TIMEOUT;
    let fetches = node.reachable_nodes().into_iter();
    let lists = join_all(fetches.map(|other| node.fetch(other, FAILING, deadline))).await;
    let lists = lists.into_iter().flatten();
    let lists = lists.filter_map(|list| serde_json::from_slice::<Vec<Value>>(&list).ok());
    ok(&lists.flatten().collect::<Vec<_>>())
}

/// Lets other nodes fetch a list of this node's jobs, as JSON.
pub(crate) fn provide<T: Default + Serialize + 'static>(
    shared: &Arc<Shared>,
    name: &'static str,
    list: fn(&Shared, &GridClient<Platform>) -> T,
) {
    let Ok(node) = shared.node() else { return };
    let shared = Arc::downgrade(shared);
    node.provide(name, move || {
        let shared = shared.upgrade();
        let jobs = shared.and_then(|shared| Some(list(&shared, shared.node().ok()?)));
        serde_json::to_vec(&jobs.unwrap_or_default()).unwrap_or_default()
    });
}

pub(crate) fn failing_jobs(shared: &Shared, node: &GridClient<Platform>) -> Vec<OpenJob> {
    let mut jobs = jobs_where(shared, node, |partition, job| {
        job.given_up.is_some()
            || progress_of(shared, partition, job.number)
                .is_some_and(|progress| progress.last_error.is_some())
    });
    // A job may have succeeded since it was selected.
    jobs.retain(|job| job.last_error.is_some());
    jobs.sort_by_key(|job| job.given_up.is_none());
    jobs.truncate(FAILING_MAX);
    jobs
}

fn progress_of(shared: &Shared, partition: PartitionId, number: u64) -> Option<JobProgress> {
    (shared.job_progress.get()?.0)(partition, number)
}

pub(crate) fn open_jobs(shared: &Shared, node: &GridClient<Platform>) -> Vec<OpenJob> {
    jobs_where(shared, node, |_, _| true)
}

/// Only wanted jobs count towards [`LISTED_MAX`].
fn oldest<'a>(
    jobs: impl Iterator<Item = &'a OutboxJob>,
    is_wanted: impl Fn(&OutboxJob) -> bool,
) -> impl Iterator<Item = &'a OutboxJob> {
    let mut counts = [0; 2];
    jobs.filter(move |job| {
        let count = &mut counts[usize::from(job.given_up.is_some())];
        let is_listed = *count < LISTED_MAX && is_wanted(job);
        *count += usize::from(is_listed);
        is_listed
    })
}

fn jobs_where(
    shared: &Shared,
    node: &GridClient<Platform>,
    is_wanted: impl Fn(PartitionId, &OutboxJob) -> bool,
) -> Vec<OpenJob> {
    let now_ms = convert::now().as_millis();
    let mut all = Vec::new();
    for partition in node.local_partitions() {
        let Some(open) = node.jobs_after(partition, 0) else {
            continue;
        };
        let is_held = open.grid.is_some_and(|grid| grid != node.grid_id());
        let listed = oldest(open.errands.iter().map(Arc::as_ref), |job| {
            is_wanted(partition, job)
        });
        all.extend(listed.map(|job| {
            let progress = progress_of(shared, partition, job.number).unwrap_or_default();
            let next_at = progress.next_in.map(|next_in| {
                let next_ms = now_ms.saturating_add(next_in.as_millis() as u64);
                convert::time(Timestamp::from_millis(next_ms))
            });
            OpenJob {
                partition,
                number: job.number,
                entity: job.entity,
                opened_at: convert::time(job.at),
                given_up: job.given_up.clone(),
                is_held,
                kind: shared.kind.job_kind(&job.body),
                effect: shared.kind.job_effect(&job.body),
                tries: progress.tries,
                last_error: progress.last_error.or_else(|| job.given_up.clone()),
                next_try_at: next_at,
            }
        }));
    }
    all
}

/// Retries, suspends or drops one job, or releases all jobs that a copied grid holds in the partition.
pub(super) async fn act_on_job(
    shared: SharedState,
    author: Author,
    Path((partition, number, step)): Path<(String, u64, String)>,
) -> HttpResult {
    let node = shared.node()?;
    let partition = http::partition(&partition)?;
    let update = match step.as_str() {
        "retry" => JobUpdate::Retry { number },
        "suspend" => {
            let progress = progress_of(&shared, partition, number);
            let reason = match progress.and_then(|progress| progress.last_error) {
                Some(error) => format!("suspended by an operator after this error: {error}"),
                None => "suspended by an operator".to_owned(),
            };
            JobUpdate::GivenUp { number, reason }
        }
        "drop" => JobUpdate::Drop { number },
        "release" if grid_core::restore::is_staging_id(node.grid_id()) => {
            return Err(Failure::bad_request("a staging copy cannot be released").into());
        }
        "release" => JobUpdate::RunBy {
            grid: node.grid_id(),
        },
        _ => {
            return Err(Failure::bad_request("the step is retry, suspend, drop or release").into());
        }
    };
    let command = LeaderCommand::UpdateJob(update);
    let grid = &shared.grid;
    let updating = Box::pin(async move {
        let updated = node.order_leader(partition, command, grid.deadline());
        updated.await.map_err(Failure::from)
    });
    let act = (step == "drop").then_some("drop_outbox_job");
    let target = format!("{}:{number}", partition.0);
    author.record(grid, act, &target, updating).await?;
    ok(&serde_json::json!({}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wanted_job_is_listed_behind_a_full_list_of_others() {
        let last = LISTED_MAX as u64 + 1;
        let job = |number| OutboxJob {
            number,
            entity: Uuid::nil(),
            key: Uuid::nil(),
            at: Timestamp::ZERO,
            given_up: None,
            body: Vec::new(),
        };
        let jobs: Vec<_> = (1..=last).map(job).collect();
        assert_eq!(oldest(jobs.iter(), |job| job.number == last).count(), 1);
        assert_eq!(oldest(jobs.iter(), |_| true).count(), LISTED_MAX);
    }
}
