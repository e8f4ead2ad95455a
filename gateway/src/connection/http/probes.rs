//! Liveness and readiness, which need no token, and the metrics, which are for operators.
//!
//! | probe | question |
//! |---|---|
//! | `/health` | Should the process keep running? Peers do not count, so that a shared fault restarts no node |
//! | `/ready` | Should the gateway get clients? |
//! | `/ready?replicas` | May another node be stopped? Older builds ignore the query, so the same manifests serve a rollback |

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::response::IntoResponse;
use axum::routing::get;
use grid_core::PartitionId;
use serde::Serialize;

use super::answer::{json, ok};
use super::problem::HttpResult;
use crate::auth::Bearer;
use crate::failure::Failure;
use crate::protocol::code::ErrorCode;
use crate::shared::{Shared, SharedState};

/// How long the result of a replica check is reused. The probe needs no token, and each check sends requests to the leaders.
const REPLICA_CHECK_LIFETIME: Duration = Duration::from_millis(200);

pub(super) fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/health", get(health))
        .route("/ready", get(ready))
        .route("/metrics", get(metrics))
}

#[derive(Serialize)]
struct Ready {
    ready: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_replicas: Option<Vec<PartitionId>>,
    partitions: u32,
    /// The partitions that this gateway knows to be unavailable.
    without_leader: Vec<PartitionId>,
    draining: bool,
    /// A clock jump that the grid has not accepted, and its remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    clock: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    out_of_service: bool,
}

fn has_parameter(uri: &Uri, name: &str) -> bool {
    let mut parameters = uri.query().unwrap_or_default().split('&');
    parameters.any(|one| one.split('=').next() == Some(name))
}

async fn health(shared: SharedState, uri: Uri) -> HttpResult {
    let mut health = serde_json::json!({"status": "ok"});
    if let Some(now) = grid::time::if_agreed().filter(|_| has_parameter(&uri, "time")) {
        health["time"] = crate::convert::time(now).into();
    }
    if has_parameter(&uri, "lineage") {
        health["lineage"] = shared.lineage.as_str().into();
        health["stage"] = serde_json::json!(shared.grid.client.retirement().stage);
    }
    if grid_core::restore::is_staging_id(shared.grid.client.grid_id()) {
        health["staging"] = true.into();
    }
    ok(&health)
}

/// `None` on a standalone gateway.
async fn missing_replicas(shared: &Shared) -> Option<Vec<PartitionId>> {
    let node = shared.node().ok()?;
    let mut cached = shared.readiness.missing_replicas.lock().await;
    cached.take_if(|(at, _)| at.elapsed() > REPLICA_CHECK_LIFETIME);
    if cached.is_none() {
        let unavailable = shared.readiness.history.lock().unavailable.clone();
        let missing = node.missing_replicas(&unavailable).await;
        *cached = Some((Instant::now(), missing));
    }
    cached.as_ref().map(|(_, missing)| missing.clone())
}

async fn ready(shared: SharedState, uri: Uri) -> HttpResult {
    let missing_replicas = match has_parameter(&uri, "replicas") {
        true => missing_replicas(&shared).await,
        false => None,
    };
    let lacks_replicas = missing_replicas.as_ref().is_some_and(|all| !all.is_empty());
    let reason = shared.unready_reason();
    // A ready gateway may reach leaders that its node's replicas have lost contact with.
    let is_serving = reason.is_none();
    let reason = reason.or(lacks_replicas.then_some("the node lacks replicas; stop no other node"));
    let node = shared.node().ok();
    let failing = shared.readiness.history.lock().failing.clone();
    let partitions = shared.grid.layout.iter();
    let without_leader = partitions
        .filter(|partition| {
            failing.contains_key(partition)
                || !shared.grid.client.is_ready_for(*partition)
                || node.is_some_and(|node| !is_serving && node.has_lost_leader(*partition))
        })
        .collect();
    let clock = node.and_then(|node| node.clock_jump());
    let ready = reason.is_none();
    let status = if ready {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    json(
        status,
        &Ready {
            ready,
            reason,
            missing_replicas,
            partitions: shared.grid.layout.partitions(),
            without_leader,
            draining: shared.is_draining(),
            clock: clock.map(|jump| jump.to_string()),
            out_of_service: shared.out_of_service().is_some(),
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
            .is_some_and(|(own, text)| own.get().iter().any(|own| own.matches(text)))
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
