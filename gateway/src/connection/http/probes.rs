//! Liveness and readiness, which need no token, and the metrics, which are for operators.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use axum::Router;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use grid_core::PartitionId;
use serde::Serialize;

use super::answer::{json, ok};
use super::problem::HttpResult;
use crate::failure::Failure;
use crate::people::Bearer;
use crate::protocol::code::ErrorCode;
use crate::shared::{Shared, SharedState};

pub(super) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/health", get(health))
        .route("/ready", get(ready))
        .route("/metrics", get(metrics))
}

#[derive(Serialize)]
struct Ready {
    ready: bool,
    partitions: u32,
    /// The partitions that this gateway knows to be unavailable.
    without_leader: Vec<PartitionId>,
    draining: bool,
    /// A clock jump that the grid has not accepted, and its remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    clock: Option<String>,
}

async fn health() -> HttpResult {
    ok(&serde_json::json!({"status": "ok"}))
}

async fn ready(shared: SharedState) -> HttpResult {
    let node = shared.node().ok();
    let partitions = || shared.grid.layout.iter();
    let all_have_leaders = partitions().all(|partition| shared.grid.client.is_ready_for(partition));
    let is_served = shared.readiness.is_ready(all_have_leaders, Instant::now());
    // Every partition has a known leader but none responds, so all have lost their quorum.
    let are_all_lost = all_have_leaders && !is_served;
    let without_leader = partitions()
        .filter(|partition| {
            are_all_lost
                || !shared.grid.client.is_ready_for(*partition)
                || node.is_some_and(|node| node.has_lost_leader(*partition))
        })
        .collect();
    let draining =
        shared.readiness.leaving.load(Ordering::Relaxed) || shared.tasks.stopping.is_cancelled();
    let knows_time = node.is_none_or(|node| node.knows_time());
    let clock = node.and_then(|node| node.clock_jump());
    let is_starting = shared.readiness.starting.load(Ordering::Relaxed);
    let ready = is_served && knows_time && !draining && !is_starting;
    let status = if ready {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    json(
        status,
        &Ready {
            ready,
            partitions: shared.grid.layout.partitions(),
            without_leader,
            draining,
            clock: clock.map(|jump| jump.to_string()),
        },
    )
}

/// In mode `trusted` any local request may read the metrics; otherwise the metrics token or any operator's is needed.
fn may_read_metrics(shared: &Shared, headers: &HeaderMap) -> bool {
    let token = Bearer::of(headers).token();
    let (admin, scraper) = (shared.admin.as_ref(), shared.metrics_token.as_ref());
    shared.identity.is_trusted()
        || scraper
            .zip(token)
            .is_some_and(|(own, text)| own.matches(text))
        || admin.is_some_and(|admin| admin.authenticate(token).is_ok())
}

/// Serves the metrics in the Prometheus text format.
async fn metrics(shared: SharedState, headers: HeaderMap) -> HttpResult {
    if !may_read_metrics(&shared, &headers) {
        let text = "metrics are for operators: header `Authorization: Bearer …`, with the token of \
                    gateway.metrics_token_file, the admin token or an operator's token";
        return Err(Failure::new(ErrorCode::Unauthenticated, text).into());
    }
    let reading = tokio::task::spawn_blocking(move || shared.metrics_text.read());
    let text = reading
        .await
        .ok()
        .flatten()
        .ok_or_else(|| Failure::not_found("this gateway keeps no metrics"))?;
    let kind = HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8");
    Ok(([(header::CONTENT_TYPE, kind)], text).into_response())
}
