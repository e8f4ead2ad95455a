//! Admin routes for the open outbox jobs of this node's partitions, and the errors that hold them up.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use grid_core::relay::outbox::JobUpdate;
use grid_core::{PartitionId, Timestamp};
use processing_unit::domains::JobKind;
use serde::Serialize;
use uuid::Uuid;

use crate::connection::http::{self, Problem, ok};
use crate::convert;
use crate::failure::Failure;
use crate::shared::Shared;

/// The limit on listed jobs per partition. The oldest are listed.
const LISTED_MAX: usize = 1_000;

#[derive(Serialize)]
struct OpenJob {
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
    kind: JobKind,
    /// The number of attempts since this node became the partition's leader.
    tries: u32,
    /// The error of the last failed attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<String>,
    /// The time of the next attempt. Absent while an attempt is running, or if none is scheduled.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_try_at: Option<String>,
}

/// Lists the open jobs of the partitions that this node leads.
pub(super) async fn list(State(shared): State<Arc<Shared>>) -> Result<Response, Problem> {
    let node = shared.node()?;
    let now_ms = convert::now().as_millis();
    let mut all = Vec::new();
    for partition in node.local_partitions() {
        let Some(open) = node.jobs_after(partition, 0) else {
            continue;
        };
        let is_held = open.grid.is_some_and(|grid| grid != node.grid_id());
        all.extend(open.errands.iter().take(LISTED_MAX).map(|errand| {
            let known = shared.job_progress.get();
            let course = known.and_then(|known| (known.0)(partition, errand.number));
            let next_in = course.as_ref().and_then(|course| course.next_in);
            let next_at = next_in.map(|next_in| {
                let next_ms = now_ms.saturating_add(next_in.as_millis() as u64);
                convert::time(Timestamp::from_millis(next_ms))
            });
            let tries = course.as_ref().map_or(0, |course| course.tries);
            let last_error = course.and_then(|course| course.last_error);
            OpenJob {
                partition,
                number: errand.number,
                entity: errand.entity,
                opened_at: convert::time(errand.at),
                given_up: errand.given_up.clone(),
                is_held,
                kind: JobKind::of(&errand.body),
                tries,
                last_error: last_error.or_else(|| errand.given_up.clone()),
                next_try_at: next_at,
            }
        }));
    }
    ok(&all)
}

/// Retries or drops one job, or releases all jobs that a copied grid holds in the partition.
pub(super) async fn step(
    State(shared): State<Arc<Shared>>,
    Path((partition, number, step)): Path<(String, u64, String)>,
) -> Result<Response, Problem> {
    let node = shared.node()?;
    let partition = http::partition(&partition)?;
    let news = match step.as_str() {
        "retry" => JobUpdate::Retry { number },
        "drop" => JobUpdate::Drop { number },
        "release" => JobUpdate::RunBy {
            grid: node.grid_id(),
        },
        _ => return Err(Failure::bad_request("retry, drop or release").into()),
    };
    let returned = node.update_job(partition, news, shared.grid.deadline());
    returned.await?;
    ok(&serde_json::json!({}))
}
